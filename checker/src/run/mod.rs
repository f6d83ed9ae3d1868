//! One test of a real cluster. The public items are those of `checker run` as a whole, with its verdict.
//!
//! ```text
//!   start ─► load with faults ─► heal ─► read every key ─► compare replicas
//!            └──── history.jsonl ◄───────────────┘
//! ```
//! The seed determines the operations and the planned faults, but not the timing of threads, sockets and disks. So the
//! same seed gives the same test, but not the same run, unless that is deterministic.
//!
//! The private code takes a plan, and returns a record of facts; it names no verdict. Start with `local`, which calls the
//! phases: `clients`, `nemesis` and `watch` during the load, and then `final_checks` and `disks`. `deterministic` runs the
//! same below the scheduler.
//!
//! Each phase gets the shared `RunContext`, which has the `Load` and the `Policy`, and its own part
//! from `plan/policy/parts.rs`. So if a phase must act differently in some kind of run, add a value
//! to its part.
//!
//! - `clients` (`ClientsPlan`) has the threads of the load and of the probes.
//! - `nemesis` (`NemesisPlan`) hands the faults to the executor, waits for recoveries, and records
//!   their effects.
//! - `watch` (`WatchPlan`) notices exits, alarms, leaders and violations during the load.
//! - `test_commands` (`CommandsPlan`) runs the user's own commands.
//! - `final_checks` (`FinalPlan`) heals, restarts, reads and writes every key, and compares the
//!   replicas.
//! - `disks` (`DiskPlan`) records crash points and power losses, and tests crash states.
//!
//! The phases share `replicas`, which compares the data of nodes, and `progress`, which decides
//! expectations and the ends of waits. It does so from the one list of outages, which the module
//! `service` of the harness makes from the events of the load, the probes and the faults. That
//! module also chooses the probes, and `load/probes.rs` of the harness sends them. Neither
//! `service` nor `progress` has a clock, a lock or a socket, so tables of events test both.
//!
//! `verdict/coverage` lists what a test must have exercised to be valid. Each row states the
//! requirement for a single run, and for all seeds of a search together.

use quorate_lab::sandbox::{self, Host};

use crate::plan;
use crate::storage::{RunDir, TEST};

mod clients;
mod context;
pub(crate) mod deterministic;
mod disks;
mod final_checks;
mod local;
mod nemesis;
mod options;
mod performed;
mod progress;
mod replicas;
mod test_commands;
mod watch;

pub(crate) use disks::copies::{CopyReport, CopyRequest, Hint};
pub(crate) use local::hold::Frozen;
pub(crate) use options::RunOptions;
pub(crate) use performed::{FailedRun, PerformedRun};
pub(crate) use test_commands::has_turn;

/// Performs a run in the new directory `dir`.
pub(crate) fn perform(
    plan: &plan::Plan,
    dir: &RunDir,
    options: &RunOptions,
) -> Result<PerformedRun, FailedRun> {
    if plan.time.is_virtual() {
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

/// Starts a process on a host of its own, as a run does.
pub(crate) fn start_host() -> Result<(), String> {
    sandbox::enter().map_err(|error| error.to_string())?;
    let (host, _tun) = Host::create(1).map_err(|error| error.to_string())?;
    host.check_proc().map_err(|error| error.to_string())?;
    host.run("true", std::path::Path::new(".")).map(drop)
}
