//! `checker run`: one test of a real cluster, from start to verdict.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use std::{fmt, io};

use quorate_client::client::ClusterError;
use quorate_client::wire::NodeId;
use quorate_consistency::history::ReadError;
use quorate_harness::workload::Generator;
use quorate_harness::{nemesis, workload};
use quorate_lab::disk;
use quorate_terminal::stdio;
use serde::Deserialize;
use serde_json::json;

use super::cluster::clocks::Library;
use super::cluster::{self};
use super::exit::{BAD_ARGUMENTS, CRASHED, Finding};
use super::store::{self, RunDir, Test};
use super::{cli, verify};
use crate::campaign::{self, OutputOptions, Request};
pub use crate::plan::DEFAULT_STORE;
use crate::plan::{self, Machine, OriginalRun};
use crate::{error, machine};

/// Records the history of a run.
#[deprecated(note = "use `checker::recorder::Recorder`")]
pub type Recorder = quorate_harness::recorder::Recorder;

/// Numbers of operations.
#[deprecated(note = "use `checker::recorder::Counts`")]
pub type Counts = quorate_harness::recorder::Counts;

/// The configuration of a run that has not started.
#[derive(Clone, Debug)]
pub struct Plan {
    /// The part of the configuration that is stored with the results.
    pub test: Test,
    /// Whether to leave out faults that this machine does not support.
    pub is_lenient: bool,
    /// Directory for the results of all runs.
    pub store: PathBuf,
    /// The node program; by default `quorate-node` beside this program, or on PATH.
    pub node_bin: Option<PathBuf>,
    /// Start times of the operations of the replayed run, by client, in nanoseconds since its
    /// start. Empty for a new run.
    pub starts: Arc<[Vec<u64>]>,
}

/// Configuration of a replay.
#[derive(Clone, Debug)]
pub struct Replay {
    /// Directory of the earlier run.
    pub dir: PathBuf,
    /// Directory for the results of all runs.
    pub store: PathBuf,
    /// Whether the first violation ends the load and freezes the nodes for a debugger.
    pub stop_at_first: bool,
    /// The node program; by default `quorate-node` beside this program, or on PATH.
    pub node_bin: Option<PathBuf>,
    /// The command line of this run.
    pub command: String,
}

/// Configuration of a search.
#[derive(Clone, Debug)]
pub struct Shrink {
    /// The run to start with.
    pub replay: Replay,
    /// Number of tries after which a plan counts as one without a violation.
    pub tries: u32,
}

/// An error that prevents a verdict.
#[derive(Debug)]
pub enum Error {
    /// The node program does not exist.
    NoProgram(PathBuf),
    /// This machine or system does not support a kind of fault. Contains the reason.
    Impossible(nemesis::Kind, &'static str),
    /// The run to replay cannot be read.
    Replay(store::Error),
    /// The cluster file of a running cluster is invalid.
    File(ClusterError),
    /// The cluster could not be started.
    Cluster(cluster::Error),
    /// A file, a socket or a signal handler failed.
    Io {
        /// The resource or task that failed.
        what: &'static str,
        /// The error of the operating system.
        error: io::Error,
    },
    /// The checker cannot read the history that it recorded.
    History(ReadError),
}

/// Runs a test, prints the results and returns the verdict. Call it only from the main thread,
/// because nodes end with the thread that starts them.
pub fn run(plan: &Plan) -> Result<Finding, Error> {
    let machine = machine::machine_for(&plan.current());
    let complete = plan::complete(plan.select_faults(&machine)?, &[], &machine);
    campaign::run_once(&complete, &plan.store).map_err(Error::of)
}

/// Repeats an earlier run. Prints and returns the same as [`run`], and also needs the main thread.
pub fn replay(replay: &Replay) -> Result<Finding, Error> {
    replay.current().and_then(|plan| campaign::run_once(&plan, &replay.store)).map_err(Error::of)
}

/// Searches for the smallest set of faults, prints the result and returns the verdict: vacuous if no try
/// was invalid. Needs the main thread, like [`run`].
pub fn shrink(Shrink { replay, tries }: &Shrink) -> Result<Finding, Error> {
    replay
        .current()
        .and_then(|plan| campaign::shrink(&replay.dir, plan, Some(*tries), &replay.store))
        .map(|(verdict, _)| verdict)
        .map_err(Error::of)
}

/// `None` if no plan can express the request.
pub(super) fn plan_of(request: Request) -> Option<cli::Plan> {
    let is_plain = |output: &OutputOptions| output.junit.is_none() && !output.keeps_data;
    match request {
        Request::Test(campaign) => {
            let requested = campaign.test.requested(campaign.seed);
            let is_single = campaign.seeds.is_none() && is_plain(&campaign.output);
            if !is_single || requested.time.is_virtual() || requested.target.is_running() {
                return None;
            }
            Some(cli::Plan::Run(Plan {
                is_lenient: requested.faults.is_all(),
                store: campaign.output.store,
                node_bin: requested.target.node_bin().map(PathBuf::from),
                starts: Arc::default(),
                test: Test::of(requested).ok()?,
            }))
        }
        Request::Schedules(_) => None,
        Request::Replay(request) => {
            let plan::Replay { dir, command, stop_at_first, node_bin, deterministic: None, .. } =
                request.replay
            else {
                return None;
            };
            let store = request.output.store.clone();
            let replay = Replay { dir, store, stop_at_first, node_bin, command };
            if request.shrinks {
                let tries = request.tries.unwrap_or(campaign::TRIES);
                Some(cli::Plan::Shrink(Shrink { replay, tries }))
            } else {
                is_plain(&request.output).then_some(cli::Plan::Replay(replay))
            }
        }
    }
}

impl Plan {
    /// Duration of the load.
    pub fn time_limit(&self) -> Duration {
        self.current().load.time_limit()
    }

    /// Checks that this machine and the system support all faults, or removes the others if the
    /// plan is lenient. Then draws the schedule of a new run. `ids`: all nodes. Returns the library
    /// that sets clocks, if the plan needs it.
    pub fn complete(&mut self, ids: &[NodeId]) -> Result<Option<Library>, Error> {
        let machine = Machine {
            obstacle_to_disks: (!disk::is_supported()).then(|| String::from("needs /dev/fuse")),
            // The caller may lack the subcommand that probes the sandbox.
            ..machine::machine(&self.current(), false)
        };
        let plan = self.select_faults(&machine)?.with_drawn_faults(ids);
        let library = if plan.sets_rates() { Library::find() } else { None };
        self.test = Test::of(plan).expect("it has no other kinds than before");
        Ok(library)
    }

    /// Whether the nodes need disks that the checker simulates.
    pub fn has_disks(&self) -> bool {
        self.current().has_disks()
    }

    /// How long the system may take to replace a leader.
    pub fn failover(&self) -> Duration {
        self.current().target.profile().failover
    }

    /// Whether the system must accept writes while a minority of its nodes is lost.
    pub fn survives_minority(&self) -> bool {
        self.current().target.profile().survives_minority
    }

    /// Whether faults can be aimed at the leader.
    pub fn finds_leader(&self) -> bool {
        self.current().target.profile().finds_leader
    }

    /// The operations of the workload that the system supports.
    pub fn operations(&self) -> Vec<workload::Kind> {
        Vec::deserialize(json!(self.current().functions())).expect("the workload is a basic one")
    }

    /// Returns the options for checking the history.
    pub fn verifying(&self) -> verify::Plan {
        verify::Plan::of(self.current().checking()).expect("it has only the first options")
    }

    /// The name of the run in the store.
    pub fn name(&self) -> String {
        self.current().name()
    }

    /// Returns the command that replays the run whose results are in `dir`.
    pub fn replay_command(&self, dir: &RunDir) -> String {
        self.current().replay_command(dir.path(), &self.store)
    }

    /// Returns the generator of the operations of `client`.
    pub fn generator(&self, client: usize) -> Generator {
        self.current().generator(client)
    }

    fn current(&self) -> plan::Plan {
        let Plan { test, is_lenient, node_bin, starts, .. } = self.clone();
        let original = OriginalRun { starts, ..OriginalRun::default() };
        test.current().with_options(is_lenient, node_bin).with_original(original)
    }

    fn select_faults(&self, machine: &Machine) -> Result<plan::Plan, Error> {
        let selected = plan::select_faults(self.current(), machine).map_err(Error::of)?;
        selected.remarks.iter().for_each(stdio::print_error);
        Ok(selected.plan)
    }
}

impl Replay {
    fn current(&self) -> Result<plan::Plan, error::Error> {
        let Replay { dir, stop_at_first, node_bin, command, .. } = self.clone();
        campaign::plan_replay(&plan::Replay {
            stop_at_first,
            node_bin,
            command,
            is_of_user: true,
            ..plan::Replay::of(&dir)
        })
    }
}

impl Error {
    /// The exit code of this error.
    pub fn code(&self) -> u8 {
        match self {
            Error::NoProgram(_) | Error::Impossible(..) | Error::File(_) => BAD_ARGUMENTS,
            Error::Replay(error) => error.code(),
            _ => CRASHED,
        }
    }

    pub(super) fn of(error: error::Error) -> Error {
        match error {
            error::Error::NoProgram(path) => Error::NoProgram(path),
            error::Error::Impossible(kind, ref why) => {
                match Deserialize::deserialize(json!(kind)) {
                    Ok(kind) => Error::Impossible(kind, why.clone().leak()),
                    Err(_) => Error::Cluster(cluster::Error::InitFailed(error.to_string())),
                }
            }
            error::Error::Replay(error) => Error::Replay(error),
            error::Error::File(error) => Error::File(error),
            error::Error::Cluster(error) => Error::Cluster(error),
            error::Error::Io { what, error } => Error::Io { what, error },
            error::Error::History(error) => Error::History(error),
            // A plan cannot ask for a deterministic run.
            other => Error::Cluster(cluster::Error::InitFailed(other.to_string())),
        }
    }
}

impl From<cluster::Error> for Error {
    fn from(error: cluster::Error) -> Error {
        Error::Cluster(error)
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Error::NoProgram(path) => error::Error::NoProgram(path.clone()).fmt(f),
            Error::Impossible(kind, why) => write!(f, "--nemesis {kind}: {why}; leave {kind} out"),
            Error::Replay(error) => write!(f, "--replay {error}"),
            Error::File(error) => error.fmt(f),
            Error::Cluster(error) => error.fmt(f),
            Error::Io { what, error } => write!(f, "{what}: {}", error::with_remedy(error)),
            Error::History(error) => write!(f, "cannot read the recorded history: {error}"),
        }
    }
}

impl std::error::Error for Error {}
