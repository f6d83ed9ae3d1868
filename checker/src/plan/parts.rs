//! The plan of one run: its nodes, its load and the schedule of its faults.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::{Range, RangeInclusive};
use std::path::PathBuf;
use std::sync::Arc;

use quorate_lab::internal::budget::Budgets;
use quorate_lab::internal::disk::Rules;
use quorate_systems::running::RunningCluster;
use serde::{Deserialize, Serialize};

use super::{Crash, FinalCrash, Purpose};
use crate::described::Source;
use crate::faults::{FaultRequest, Kind, Schedule};
use crate::nodes::CrashSelection;
use crate::transactions::Level;
use crate::workloads::{Phases, Workload};

/// The default time of day at the start: 15 January 2027.
const DATE_S: u64 = 1_799_971_200;

/// All that a run is to do. A field that an earlier release did not store needs a default.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Plan {
    /// The command line that starts a run with this configuration.
    pub command: String,
    /// The system under test, unless it is Quorate.
    pub system: Option<Source>,
    /// The nodes, if the user runs them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub running: Option<RunningCluster>,
    /// Whether the only node runs directly on this machine, which offers no sandbox.
    #[serde(default, skip_serializing_if = "is_default")]
    pub without_sandbox: bool,
    /// The version that the system reports, if it is known.
    pub system_version: Option<String>,
    /// Seed for operations and faults.
    pub seed: u64,
    /// Number of nodes.
    pub nodes: u16,
    /// Duration of the load.
    pub time_limit_ms: u64,
    /// Number of clients.
    pub concurrency: usize,
    /// Operations per second over all clients; 0 means as fast as they complete.
    pub rate: u32,
    /// Number of keys in use at a time.
    pub keys: usize,
    /// The operations of the clients.
    #[serde(default, bound(deserialize = ""))]
    pub workload: &'static Workload,
    /// The level at which transactions are checked, if it is not the strictest.
    pub consistency: Option<Level>,
    /// Kinds of faults.
    pub nemesis: Vec<Kind>,
    /// Approximate time between the starts of two faults.
    pub nemesis_interval_ms: u64,
    /// Number of replication groups.
    pub partitions: u32,
    /// Whether the first violation ends the load and freezes the nodes for a debugger.
    pub stop_at_first: bool,
    #[serde(flatten)]
    pub purpose: Purpose,
    /// The faults.
    pub schedule: Schedule,
    /// The crash that confirms what a copy of a disk has shown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub final_crash: Option<FinalCrash>,
    /// Whether the user has written the schedule, so that the run has no further faults.
    #[serde(default, skip_serializing_if = "is_default")]
    pub has_written_schedule: bool,
    /// The name of its file, for the table of runs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub schedule_name: Option<String>,
    /// The faults that the user has named, with their aims.
    #[serde(default)]
    pub requests: Vec<FaultRequest>,
    /// The part of the schedule whose faults are targeted. Each waits until the system has recovered.
    #[serde(rename = "chosen_ms", default)]
    pub targeted_ms: Range<u64>,
    /// The start of the short faults at crash points that end the schedule. Each waits as a targeted one does.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sweep_from_ms: Option<u64>,
    /// The rules of the disks, if these are simulated whatever the faults are.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub disk: Option<Rules>,
    /// The limits on what the nodes may use. Early releases did not store them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub budgets: Option<Budgets>,
    /// What decides the crash points that faults hit.
    #[serde(rename = "aiming", default, skip_serializing_if = "is_default")]
    pub crash_selection: CrashSelection,
    /// The sizes of the values of all clients, if they are padded.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value_bytes: Option<RangeInclusive<usize>>,
    /// If the run has a background client: the size of its largest value, or 0 if it only reads.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub background_bytes_max: Option<usize>,
    /// The phases of the load.
    #[serde(default)]
    pub phases: Phases,
    /// Whether the load ends after the first violation: as soon as no fault is active, or soon in a search.
    #[serde(default)]
    pub ends_at_violation: bool,
    /// Present if the run follows the rules of `maelstrom test`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub as_maelstrom: Option<AsMaelstrom>,
    /// Present if the run is a seed of `checker search`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub search: Option<SearchSeed>,
    /// The settings of the scheduler; `None` for a run in real time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub deterministic: Option<Determinism>,
    /// Whether `all` was requested, which leaves out kinds that the machine or the system lacks.
    #[serde(default)]
    pub is_all: bool,
    /// Whether the user has named no faults, so that the run has the default kinds.
    #[serde(default, skip_serializing_if = "is_default")]
    pub has_default_faults: bool,
    /// Whether a new schedule starts with targeted faults, instead of ending with the missing ones.
    #[serde(default)]
    pub has_opening: bool,
    /// The node program; by default `quorate-node` beside this program, or on PATH.
    #[serde(default)]
    pub node_bin: Option<PathBuf>,
    /// Whether the seed selects one of the test commands that end a run. In release 0.4, all of them ran.
    #[serde(default, skip_serializing_if = "is_default")]
    pub has_one_ending: bool,
    /// Whether a host without power is silent, and the timeouts of TCP work in virtual time. Both came with 0.6.
    #[serde(default, skip_serializing_if = "is_default")]
    pub has_dead_peers: bool,
    /// Whether faults and verdicts distinguish the roles of the description. Before 0.6, only its templates did.
    #[serde(default, skip_serializing_if = "is_default")]
    pub has_roles: bool,
    /// Whether the run must also test claims that its schedule lacks. Before 0.7, it had to kill each node at most.
    #[serde(default, skip_serializing_if = "is_default")]
    pub has_claims: bool,
    /// The identity of the test, if the run belongs to a campaign.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub campaign: Option<String>,
    #[serde(skip)]
    pub original: OriginalRun,
}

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
    /// Operations per second, with random pauses; 0 means none. It replaces [`Plan::rate`].
    pub rate: f64,
}

/// A run whose faults a search has drawn. It is never extended, because only the whole search must cover them.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct SearchSeed {
    /// The time in which the system replaces its leader, as the search has measured it.
    pub failover_ms: u64,
    /// Operations per second of the clients that only read, if they do not share [`Plan::rate`]. The others then
    /// mostly write.
    pub reader_rate: Option<u32>,
    /// The times of the schedule between its storms, at which every node must serve again.
    pub calms_ms: Vec<u64>,
    /// The seed that has drawn the later faults, if the run continues that of [`Plan::seed`].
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
