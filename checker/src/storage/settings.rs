//! The settings of a run, and their form in `test.json`.

use std::ops::{Range, RangeInclusive};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use quorate_lab::internal::budget::Budgets;
use quorate_lab::internal::disk::Rules;
use quorate_systems::running::RunningCluster;
use serde::{Deserialize, Serialize};
use serde_json::Value as Json;

use super::Determinism;
use super::error::{Error, read};
use crate::described::Source;
use crate::faults::{FaultRequest, Kind, Schedule};
use crate::nodes::CrashSelection;
use crate::plan::BudgetOption;
use crate::transactions::Level;
use crate::workloads::{Phases, Workload};

pub const TEST: &str = "test.json";

/// The format of the files of a run, which [`TEST`] contains. Raise it only if an earlier program would
/// misread them, and keep reading the earlier formats. A run without the number has format 1.
/// Format 2 is for workloads that are not basic; format 3 is for those of Maelstrom; format 4 is for running
/// clusters; format 5 is for the seeds of a search, and for runs without a client; other runs are written in format 1.
const FORMAT: u64 = 5;

/// The version of this program, which [`TEST`] contains for information.
const VERSION: &str = env!("CARGO_PKG_VERSION");

/// The fields that only an exact replay needs.
const OF_EXACT_REPLAY: [&str; 4] = ["is_all", "has_opening", "is_shrinking", "node_bin"];

/// The settings of a run. A field that an earlier release did not store needs a default.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Settings {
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
    /// Whether the schedule comes from an earlier run instead of the seed.
    pub is_replay: bool,
    /// The faults, which are drawn when the run starts.
    pub schedule: Schedule,
    /// The faults that the user has named, with their aims.
    #[serde(default)]
    pub requests: Vec<FaultRequest>,
    /// The part of the schedule whose faults are chosen. Each waits until the system has recovered.
    #[serde(default)]
    pub chosen_ms: Range<u64>,
    /// The start of the short faults at crash points that end the schedule. Each waits as a chosen one does.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sweep_from_ms: Option<u64>,
    /// The rules of the disks, if these are simulated whatever the faults are.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub disk: Option<Rules>,
    /// Whether `--disk` was given.
    #[serde(skip)]
    pub needs_stated_disk: bool,
    /// The limits on what the nodes may use, which are set when the run starts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub budgets: Option<Budgets>,
    /// The values of `--budget`.
    #[serde(skip)]
    pub budget_options: Vec<BudgetOption>,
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
    /// Whether the load ends after the first violation, as soon as no fault is active.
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
    /// Whether a new schedule starts with chosen faults, instead of ending with the missing ones.
    #[serde(default)]
    pub has_opening: bool,
    /// Whether the run only tests if a violation shows, and so gets no further faults.
    #[serde(default)]
    pub is_shrinking: bool,
    /// The copy of the description's files in an earlier run, if their own directory no longer exists.
    #[serde(skip)]
    pub stored_description: Option<PathBuf>,
    /// The command that replays the run, if its directory will be moved.
    #[serde(skip)]
    pub stated_replay: Option<String>,
    /// Directory for the results of all runs.
    #[serde(skip)]
    pub store: PathBuf,
    /// The node program; by default `quorate-node` beside this program, or on PATH.
    #[serde(default)]
    pub node_bin: Option<PathBuf>,
    /// Start times of the operations of the replayed run, by client, in nanoseconds since its start.
    #[serde(skip)]
    pub starts: Arc<[Vec<u64>]>,
}

/// A run that lasts exactly its time limit, whatever its faults and operations have covered by then.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct AsMaelstrom {
    /// Operations per second, with random pauses; 0 means none. It replaces [`Settings::rate`].
    pub rate: f64,
}

/// A run whose faults a search has drawn. It is never extended, because only the whole search must cover them.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct SearchSeed {
    /// The time in which the system replaces its leader, as the search has measured it.
    pub failover_ms: u64,
    /// Operations per second of the clients that only read, if they do not share [`Settings::rate`]. The others then
    /// mostly write.
    pub reader_rate: Option<u32>,
    /// The times of the schedule between its storms, at which every node must serve again.
    pub calms_ms: Vec<u64>,
    /// The seed that has drawn the later faults, if the run continues that of [`Settings::seed`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub continued_by: Option<u64>,
}

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

impl Settings {
    /// Reads the settings of the run in `dir`.
    pub fn read(dir: &Path) -> Result<Settings, Error> {
        let file = dir.join(TEST);
        let test: Json = read(&file)?;
        let why = match (test["version"].as_str(), test.get("format").map(Json::as_u64)) {
            (Some(_), None | Some(Some(1..=FORMAT))) => None,
            (Some(version), Some(Some(found))) if found > FORMAT => Some(format!(
                "found format {found}, expected format {FORMAT}; version {} wrote it: use that \
                 version or a newer one",
                version.escape_debug()
            )),
            (Some(_), _) => {
                Some(String::from("unknown format; expected a file that `checker run` wrote"))
            }
            (None, _) => Some(String::from("no version; expected a file that `checker run` wrote")),
        };
        if let Some(why) = why {
            return Err(Error::malformed(&file, why));
        }
        serde_json::from_value(test).map_err(|error| Error::malformed(&file, error))
    }

    /// The version of the checker that has made the run in `dir`, unless it is this one.
    pub(crate) fn other_version(dir: &Path) -> Option<String> {
        let test: Json = read(&dir.join(TEST)).ok()?;
        test["version"].as_str().filter(|version| *version != VERSION).map(String::from)
    }

    /// The contents of [`TEST`].
    pub fn json(&self) -> Json {
        let mut json = serde_json::to_value(self).expect("all keys are text");
        json["format"] = match self.workload {
            workload if self.search.is_some() || !workload.has_clients() => FORMAT.into(),
            _ if self.running.is_some() => 4.into(),
            workload if workload.is_basic => 1.into(),
            workload if !workload.is_of_maelstrom() => 2.into(),
            _ => 3.into(),
        };
        if let (None, Some(fields)) = (&self.deterministic, json.as_object_mut()) {
            fields.retain(|name, _| !OF_EXACT_REPLAY.contains(&name.as_str()));
        }
        json["version"] = VERSION.into();
        json
    }
}
