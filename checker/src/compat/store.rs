//! The store: one directory for each run, with `test.json`, `history.jsonl`, `results.json`, the report
//! and the files of the nodes.

use std::io;
use std::path::Path;

use quorate_consistency::transactions::Level;
use quorate_harness::nemesis;
use quorate_harness::nemesis::Kind;
use quorate_harness::recorder::{Counts, Fault};
use quorate_harness::workload::Workload;
use serde::{Deserialize, Serialize};
use serde_json::{Value as Json, json};

use super::exit::Finding;
use super::systems::Source;
use crate::plan::Plan;
use crate::storage::{self, RESULTS, TEST};
pub use crate::storage::{Error, RunDir};

/// The directory of one run.
#[deprecated(note = "use `RunDir`")]
pub type Folder = RunDir;

/// Configuration of a run.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Test {
    /// The command line that starts a run with this configuration.
    pub command: String,
    /// The system under test, unless it is Quorate.
    pub system: Option<Source>,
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
    /// The operations of the clients; the default if this type cannot name their workload.
    #[serde(default)]
    pub workload: Workload,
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
    pub schedule: nemesis::Plan,
}

/// Results of a run.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Results {
    /// The verdict.
    pub verdict: Finding,
    /// The exit code of the verdict.
    pub exit_code: u8,
    /// Reasons for the verdict that do not come from the history, the worst first.
    pub reasons: Vec<String>,
    /// Whether a signal ended the load early.
    pub ended_early: bool,
    /// Whether a violation ended the load, with the nodes frozen.
    pub stopped_at_first: bool,
    /// The command that repeats this run, as far as possible.
    pub replay: String,
    /// Seed for operations and faults.
    pub seed: u64,
    /// Start of the run by the system clock, which the logs use.
    pub begun_at: String,
    /// The numbers of operations in the whole run.
    #[serde(flatten)]
    pub counts: Counts,
    /// Number of successful final reads.
    pub final_reads: u64,
    /// Whether the states of all replicas were compared.
    pub replicas_compared: bool,
    /// All faults of the run, with their effects.
    pub faults: Vec<Fault>,
    /// The verdict on the history, as `checker verify --json` prints it.
    pub history: Json,
}

impl Test {
    /// Reads the configuration of the run in `dir`. Fails if it has a fault that [`Kind`] lacks.
    pub fn read(dir: &Path) -> Result<Test, Error> {
        Test::of(Plan::read(dir)?).map_err(|error| Error::malformed(&dir.join(TEST), error))
    }

    // Both types have the same stored form. The paths of a system need not be text, as JSON requires.

    pub(super) fn of(plan: Plan) -> serde_json::Result<Test> {
        let mut kinds = plan.faults.kinds.clone();
        kinds.retain(|kind| !plan.faults.is_all() || Kind::deserialize(json!(kind)).is_ok());
        let system = plan.target.description().cloned();
        let mut stored = plan.with_system(None).json();
        stored["nemesis"] = json!(kinds);
        stored["workload"] = json!(Workload::deserialize(&stored["workload"]).unwrap_or_default());
        Ok(Test { system, ..Test::deserialize(stored)? })
    }

    pub(super) fn current(&self) -> Plan {
        let plan = Plan::from_keys(json!(Test { system: None, ..self.clone() }));
        plan.expect("settings can store any test").with_system(self.system.clone())
    }
}

impl Results {
    /// Reads the results of the run in `dir`.
    pub fn read(dir: &Path) -> Result<Results, Error> {
        let results = Results::deserialize(json!(storage::Results::read(dir)?));
        results.map_err(|error| Error::malformed(&dir.join(RESULTS), error))
    }
}

impl RunDir {
    /// Writes the configuration of the run.
    pub fn write_test(&self, test: &Test) -> io::Result<()> {
        self.write_plan(&test.current())
    }
}
