//! What a deterministic run stores beyond other runs.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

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
    /// Selects one of the orders of threads for the seed. Only `--shrink` tries others than 0.
    pub order: u64,
    /// The time of day at the start, in seconds since 1970.
    pub date_s: u64,
    /// Whether clock faults change the monotonic clock, whatever the system.
    pub sets_monotonic_clock: bool,
    /// The run that this one must repeat. Its settings are complete.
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
