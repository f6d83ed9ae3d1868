//! `checker run`: one test of a real cluster, from start to verdict.
//!
//! ```text
//!   start ─► load with faults ─► heal ─► read every key ─► compare replicas ─► check history
//!            └──── history.jsonl ◄───────────────┘
//! ```
//! The seed determines the operations and the planned faults, but not the timing of threads,
//! sockets and disks. So the same seed gives the same test, but not the same run, unless that
//! is deterministic.

// The code below only records facts. It never names a verdict; `tests/runs/borders.rs` checks that.

use crate::interrupts::Interrupts;
use crate::nodes::clocks::Library;
use crate::storage::{RunDir, Settings};

mod alarms;
mod assertions;
mod budgets;
mod context;
mod cuts;
pub(crate) mod deterministic;
mod disks;
mod early;
mod facts;
mod faults;
mod final_checks;
mod hold;
mod load;
mod local;
mod monitor;
mod observer;
mod overload;
mod pacing;
mod performed;
mod recovery;
mod seccomp;
mod test_commands;

pub(crate) use hold::Frozen;
pub(crate) use performed::{FailedRun, PerformedRun};

#[allow(deprecated, reason = "only its users are to be warned")]
pub use crate::compat::run::{
    Counts, DEFAULT_STORE, Error, Plan, Recorder, Replay, Shrink, replay, run, shrink,
};

/// Performs a run whose settings are complete, in the new directory `dir`. `clocks`: sets the clocks
/// of the nodes. `is_latest`: whether to link `latest` to `dir`.
pub(crate) fn perform(
    settings: &mut Settings,
    dir: &RunDir,
    clocks: Option<Library>,
    interrupts: &Interrupts,
    is_latest: bool,
) -> Result<PerformedRun, FailedRun> {
    if settings.deterministic.is_some() {
        return deterministic::perform(settings, dir, interrupts, is_latest);
    }
    let (record, cluster) = local::perform(settings, dir, clocks, interrupts, is_latest)?;
    Ok(PerformedRun {
        record,
        calls: None,
        remarks: String::new(),
        cluster: Some(cluster),
        frozen: None,
    })
}
