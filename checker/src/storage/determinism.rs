//! What a deterministic run stores beyond other runs.

use std::collections::BTreeMap;
use std::path::Path;

use serde::{Deserialize, Serialize};

use super::{RESULTS, read};

/// The file with two bytes of the hash after each call.
pub(crate) const CHECKPOINTS: &str = "calls.bin";

/// The default file for the calls of a replay, as text.
pub(crate) const TRACE: &str = "calls.txt";

/// The record of a deterministic run: the field `deterministic` of `results.json`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Calls {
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
    /// For a replay: whether its history has the same bytes as that of its run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub same_history: Option<bool>,
    /// The kernel, the processor, and the limits of the machine that programs can see.
    #[serde(default)]
    pub machine: BTreeMap<String, String>,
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
    pub(crate) fn read(dir: &Path) -> Option<Calls> {
        let mut results: serde_json::Value = read(&dir.join(RESULTS)).ok()?;
        serde_json::from_value(results.get_mut("deterministic")?.take()).ok()
    }
}
