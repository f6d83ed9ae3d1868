//! The parts of a plan that only some runs have.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::Crash;

/// The default time of day at the start: 15 January 2027.
const DATE_S: u64 = 1_799_971_200;

/// What a replay takes from its original run, beside the plan. It is empty in a new run.
#[derive(Clone, Debug, Default)]
pub struct OriginalRun {
    /// Its directory, if the replay must repeat it exactly.
    pub repeats: Option<PathBuf>,
    /// Of a deterministic run: the names of its variables, and the paths of its programs and scripts.
    pub variables: Option<BTreeSet<String>>,
    pub programs: BTreeSet<String>,
    /// Its copy of the description's files, if their own directory no longer exists.
    pub description: Option<PathBuf>,
    /// Of a finding: the file in the present checkout that the user evidently means, although the replay
    /// tests another.
    pub namesake: Option<PathBuf>,
    /// If its results were kept: the causes of its findings, and the calls that its faults have hit.
    pub causes: Vec<String>,
    pub hits: Vec<quorate_harness::internal::nodes::CrashHit>,
    /// Start times of its operations, by client, in nanoseconds since its start.
    pub starts: Arc<[Vec<u64>]>,
}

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
}

/// A run that lasts exactly its time limit, whatever its faults and operations have covered by then.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct AsMaelstrom {
    /// Operations per second, with random pauses; 0 means none. It replaces [`super::Plan::rate`].
    pub rate: f64,
}

/// A run whose faults a search has drawn. Only the whole search must cover them.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct SearchSeed {
    /// The time in which the system replaces its leader, as the search has measured it.
    pub failover_ms: u64,
    /// Operations per second of the clients that only read, if they do not share [`super::Plan::rate`]. The others then
    /// mostly write.
    pub reader_rate: Option<u32>,
    /// The times of the schedule between its storms, at which every node must serve again.
    pub calms_ms: Vec<u64>,
    /// The seed that has drawn the later faults, if the run continues that of [`super::Plan::seed`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub continued_by: Option<u64>,
    /// The name of its style. Release 0.4 had none, and did not check the data between storms.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub style: Option<String>,
    /// One of this many writes of `register` goes to a key that is written only once.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub write_once_interval: Option<usize>,
    /// The rate of the background client, in values of the largest size per second.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub large_values_per_second: Option<u32>,
    /// Of Quorate: the limits in its cluster file.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub limits: BTreeMap<String, u64>,
    /// The crashes that it tests on copies of its disks.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub copied_crashes: Vec<Crash>,
    /// Whether no further storm starts after a trigger has timed out.
    #[serde(default, skip_serializing_if = "is_default")]
    pub ends_at_timeout: bool,
    /// Whether each audit starts its own client programs. Before 0.6, it first tried those of the previous one.
    #[serde(default, skip_serializing_if = "is_default")]
    pub renews_audit_clients: bool,
    /// Whether the first fault waits for writes at several nodes. Before 0.7, it waited for one write.
    #[serde(default, skip_serializing_if = "is_default")]
    pub awaits_writers: bool,
}

impl Determinism {
    /// The settings without any option.
    pub fn usual() -> Determinism {
        Determinism { date_s: DATE_S, ..Determinism::default() }
    }
}

pub(crate) fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}
