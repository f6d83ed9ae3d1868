//! Tests the kind of crash of a finding whose call no longer occurs. A repair may have removed that call, but any
//! other change may have renamed it.
//!
//! For a finding of a search, it tests the crash states of the present calls. For other findings,
//! it makes a few further runs.

use std::time::Duration;

use quorate_harness::nodes::CrashPoints;

use super::{FinishedRun, execute};
use crate::error::Error;
use crate::plan::{Derived, Plan};
use crate::run::{CopyRequest, RunOptions};
use crate::terminal::print_once;

/// The real time for tests of copies: this much, and this many times that of their run.
const COPIES_TIME: Duration = Duration::from_secs(20);
const COPIES_SHARE: f64 = 3.0;
/// Without copies, this many runs aim the faults at the calls that the earlier ones have hit least.
const FURTHER_RUNS: usize = 5;

/// Returns a run that accuses, if `replay` has missed a call of its finding, and a crash at another call fails.
pub(crate) fn test(
    plan: &Plan,
    replay: &FinishedRun,
    options: &RunOptions,
) -> Result<Option<FinishedRun>, Error> {
    let Some(class) = missed_class(plan, replay) else { return Ok(None) };
    print_once(format!(
        "the finding has a crash at {class:?}, which did not occur; testing the same kind of crash at the present calls"
    ));
    let options = &options.for_further_run();
    if plan.faults.copied_crashes().is_empty() {
        aim_again(plan, replay.disks.crash_points.clone(), options)
    } else {
        test_copies(plan, options)
    }
}

fn missed_class<'a>(plan: &'a Plan, replay: &FinishedRun) -> Option<&'a str> {
    if let Some(crash) = plan.faults.final_crash()
        && replay.load.faults.len() == replay.load.steps.len()
    {
        return Some(&crash.call.class);
    }
    let mut wanted =
        plan.faults.crash_selection.repeated.iter().flatten().chain(&plan.original.hits);
    let missed = wanted.find(|hit| {
        plan.faults.schedule.steps.iter().any(|step| step.at_ms == hit.at_ms)
            && !replay.disks.hits.contains(hit)
    });
    missed.map(|hit| hit.class.as_str())
}

fn test_copies(plan: &Plan, options: &RunOptions) -> Result<Option<FinishedRun>, Error> {
    let plan = plan.derive(Derived::OtherCalls(None));
    let request = CopyRequest {
        credit: COPIES_TIME,
        share: COPIES_SHARE,
        share_for_new: COPIES_SHARE,
        ..CopyRequest::default()
    };
    let mut run = execute(plan.clone(), &RunOptions { copies: Some(request), ..options.clone() })?;
    for hint in run.copies.take().unwrap_or_default().hints {
        if let Some(found) = run.keep_if_finding()? {
            return Ok(Some(found));
        }
        run = execute(plan.derive(Derived::Confirmation(hint.crash)), options)?;
    }
    run.keep_if_finding()
}

fn aim_again(
    plan: &Plan,
    mut earlier: CrashPoints,
    options: &RunOptions,
) -> Result<Option<FinishedRun>, Error> {
    for _ in 0..FURTHER_RUNS {
        let run = execute(plan.derive(Derived::OtherCalls(Some(&earlier))), options)?;
        earlier.add(&run.disks.crash_points);
        let found = run.keep_if_finding()?;
        if found.is_some() || options.is_cut_short() {
            return Ok(found);
        }
    }
    Ok(None)
}

impl FinishedRun {
    /// Removes the run unless it has an accusation that is not accepted.
    fn keep_if_finding(self) -> Result<Option<FinishedRun>, Error> {
        if self.results.verdict.is_accusation() && !self.results.is_accepted() {
            return Ok(Some(self));
        }
        self.dir.remove().map_err(Error::io("the store"))?;
        Ok(None)
    }
}
