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

use crate::plan;
use crate::storage::{RunDir, TEST};

mod alarms;
mod assertions;
mod audit;
mod budgets;
mod context;
mod convergence;
mod copies;
mod cuts;
mod damage;
mod data_location;
pub(crate) mod deterministic;
mod digests;
mod disks;
mod early;
mod facts;
mod faults;
mod final_checks;
mod final_crash;
mod final_files;
mod floods;
mod hold;
mod known;
mod load;
mod local;
mod monitor;
mod narrator;
mod observer;
mod options;
mod overload;
mod pacing;
mod performed;
mod progress;
mod recovery;
mod schedule_lines;
mod seccomp;
mod settling;
mod starvation;
mod test_commands;

pub(crate) use copies::{CopyReport, CopyRequest, Hint};
pub(crate) use hold::Frozen;
pub(crate) use options::RunOptions;
pub(crate) use performed::{FailedRun, PerformedRun};

#[allow(deprecated, reason = "only its users are to be warned")]
pub use crate::compat::run::{
    Counts, DEFAULT_STORE, Error, Plan, Recorder, Replay, Shrink, replay, run, shrink,
};

/// Performs a run in the new directory `dir`.
pub(crate) fn perform(
    plan: &plan::Plan,
    dir: &RunDir,
    options: &RunOptions,
) -> Result<PerformedRun, FailedRun> {
    if plan.deterministic.is_some() {
        return deterministic::perform(plan, dir, options);
    }
    let (record, cluster) = local::perform(plan, dir, options).inspect_err(|failed| {
        if failed.error.is_refusal() && !dir.path().join(TEST).exists() {
            // A refused run has left nothing to look at. If this fails, only an empty run remains.
            let _ = dir.clone().remove();
        }
    })?;
    Ok(PerformedRun { cluster: Some(cluster), ..PerformedRun::of_record(record) })
}
