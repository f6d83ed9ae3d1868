//! How this process performs a run. None of it belongs to the plan, or is stored.

use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, OnceLock};
use std::time::{Duration, Instant};

use crate::error::Error;
use crate::interrupts::Interrupts;
use crate::plan::Plan;

#[derive(Clone)]
pub(crate) struct RunOptions {
    /// The directory for the results of all runs.
    pub store: PathBuf,
    pub interrupts: Interrupts,
    /// Whether to link `latest` to the run.
    pub is_latest: bool,
    /// Whether a valid run keeps the data of its nodes.
    pub keeps_data: bool,
    /// The command that replays the run, if its directory will be moved.
    pub replay_command: Option<String>,
    /// Gets the directory of each run that starts, so that an error can name it.
    pub newest_dir: Arc<Mutex<Option<PathBuf>>>,

    /// Whether to print the course of the run, as for a written schedule.
    pub narrates: bool,

    // Only for deterministic runs.
    /// Whether the run prints nothing, and leaves nothing if it fails.
    pub is_quiet: bool,
    /// The real time at which the run is abandoned.
    pub deadline: Option<Instant>,
    /// Whether its files then remain, even without a finding.
    pub keeps_unfinished: bool,
    /// The time in the history at which to freeze the nodes.
    pub stop_at: Option<Duration>,
    /// The file for the calls in words; an empty path for `calls.txt` in the directory of the run.
    pub trace: Option<PathBuf>,
    /// Whether to record the packets and the writes to disks.
    pub captures: bool,
    /// Present to test copies of the disks after the run.
    pub copies: Option<super::CopyRequest>,
    /// Gets the first remark about a thread that spins, also from a run that is abandoned.
    pub spin: Arc<OnceLock<String>>,
}

impl RunOptions {
    /// For a run that may take the place of the requested one.
    pub(crate) fn for_further_run(&self) -> RunOptions {
        RunOptions { is_latest: false, stop_at: None, trace: None, ..self.clone() }
    }

    /// Also starts to watch for interrupts.
    pub(crate) fn new(store: &Path) -> Result<RunOptions, Error> {
        Ok(RunOptions {
            store: store.to_path_buf(),
            interrupts: Interrupts::watch().map_err(Error::io("signals"))?,
            is_latest: false,
            keeps_data: false,
            replay_command: None,
            newest_dir: Arc::default(),
            narrates: false,
            is_quiet: false,
            deadline: None,
            keeps_unfinished: false,
            stop_at: None,
            trace: None,
            captures: false,
            copies: None,
            spin: Arc::default(),
        })
    }

    pub(crate) fn is_cut_short(&self) -> bool {
        self.interrupts.received() || self.is_late()
    }

    /// Whether the run was cut short, and counts only if it has evidence.
    pub(crate) fn abandons(&self, plan: &Plan) -> bool {
        (plan.time.is_virtual() && self.is_late())
            || (plan.is_new_search_seed() && self.interrupts.received())
    }

    pub(crate) fn is_late(&self) -> bool {
        self.deadline.is_some_and(|deadline| Instant::now() >= deadline)
    }
}
