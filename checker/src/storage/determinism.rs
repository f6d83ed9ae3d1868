//! What a deterministic run stores beyond other runs.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};

use super::RESULTS;
use super::error::read;

/// The file with two bytes of the hash after each call.
pub const CHECKPOINTS: &str = "calls.bin";

/// The default file for the calls of a replay, as text.
pub const TRACE: &str = "calls.txt";

/// The settings of a deterministic run: the field `deterministic` of `test.json`.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Determinism {
    /// Selects one of the orders of threads for the seed. A new run has 0.
    pub order: u64,
    /// The time of day at the start, in seconds since 1970.
    pub date_s: u64,
    /// Whether clock faults change the monotonic clock, whatever the system.
    pub sets_monotonic_clock: bool,
    /// With `--clean-env`: the variables of the run, except for secret ones.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub environment: Option<BTreeMap<String, String>>,
    /// If the settings are those of an earlier run: the names in its [`Calls::environment`], and the paths in
    /// its [`Calls::programs`] and [`Calls::files`], among which are its scripts.
    #[serde(skip)]
    pub variables: Option<BTreeSet<String>>,
    #[serde(skip)]
    pub programs: BTreeSet<String>,
    /// Whether the settings are those with which an earlier run started, and so need no further draw.
    #[serde(skip)]
    pub is_complete: bool,
    /// The real time at which the run is given up.
    #[serde(skip)]
    pub deadline: Option<Instant>,
    /// The run that this one must repeat.
    #[serde(skip)]
    pub repeats: Option<PathBuf>,
    /// The time in the history at which to freeze the nodes.
    #[serde(skip)]
    pub stop_at: Option<Duration>,
    /// The file for the calls in words; an empty path for `calls.txt` in the directory of the run.
    #[serde(skip)]
    pub trace: Option<PathBuf>,
    /// Selects the processor.
    #[serde(skip)]
    pub turn: usize,
}

/// The record of a deterministic run: the field `deterministic` of `results.json`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Calls {
    /// Number of recorded system calls.
    pub calls: u64,
    /// Their hash, in hexadecimal digits.
    pub hash: String,
    /// The duration of the whole run, in virtual and in real seconds.
    pub virtual_s: f64,
    pub real_s: f64,
    /// The reasons why the run may not repeat.
    pub caveats: Vec<String>,
    /// For a replay: whether it has repeated its run exactly, and otherwise the first call that differs.
    pub repeated: Option<bool>,
    pub difference: Option<String>,
    /// A hash of each program that ran, by its path.
    pub programs: BTreeMap<String, String>,
    /// Two bytes of a hash of each other file of the machine that a program read, by its path.
    #[serde(default)]
    pub files: BTreeMap<String, String>,
    /// How often the nodes made each system call that the scheduler handles.
    #[serde(default)]
    pub counts: BTreeMap<String, u64>,
    /// Two bytes of a hash of each variable of the environment, by its name.
    pub environment: BTreeMap<String, String>,
}

impl Calls {
    /// `None` if the run in `dir` has no such record.
    pub fn read(dir: &Path) -> Option<Calls> {
        let mut results: serde_json::Value = read(&dir.join(RESULTS)).ok()?;
        serde_json::from_value(results.get_mut("deterministic")?.take()).ok()
    }
}
