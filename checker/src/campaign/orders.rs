//! Runs the faults of a deterministic run with further orders of threads. A change of a program changes
//! the order, so one valid replay does not show that a bug is repaired.

use std::path::{Path, PathBuf};

use quorate_terminal::counted;

use super::execute::{FinishedRun, execute};
use crate::error::Error;
use crate::plan::Plan;
use crate::run::{RunOptions, deterministic};
use crate::stdio;
use crate::storage::{Calls, Results};
use crate::verdict::Verdict;

/// A bug that shows in a quarter of all orders escapes this many in 1 of 18 replays.
const FURTHER_ORDERS: u64 = 10;

/// The runs of one set of faults with several orders.
#[derive(Default)]
struct Tries {
    /// The first run with a wanted verdict. The others are removed.
    found: Option<FinishedRun>,
    /// Number of the other runs, and of those that were valid.
    others: u64,
    valid: u64,
}

/// Performs a run. If it is the valid replay of a finding, and has not repeated that run, tries further
/// orders, and returns the first one with a finding in its place.
pub(super) fn execute_and_confirm(plan: &Plan, options: &RunOptions) -> Result<FinishedRun, Error> {
    let mut replay = execute(plan.clone(), options)?;
    let Some(original) = plan.original.repeats.as_deref() else {
        return Ok(replay);
    };
    let verdict = Results::read(original).map(|results| results.verdict);
    let Some(verdict) = verdict.ok().filter(|verdict| verdict.is_accusation()) else {
        return Ok(replay);
    };
    if replay.results.verdict != Verdict::Valid || plan.campaign.is_some() {
        return Ok(replay);
    }

    let change = Calls::read(original).as_ref().and_then(deterministic::changed_files);
    let change = change.unwrap_or_else(|| String::from("the replay differs from that run"));
    stdio::print_error(format_args!(
        "the replay is valid, but the original run was {}, and {change}; trying the same faults with {} of threads",
        verdict.name(),
        counted(FURTHER_ORDERS, "further order")
    ));
    let tries = try_orders(plan, 1..FURTHER_ORDERS + 1, Verdict::is_accusation, options)?;
    if let Some(mut found) = tries.found {
        found.dir.make_latest(&options.store).map_err(Error::io("the store"))?;
        replay.dir.remove().map_err(Error::io("the store"))?;
        found.headline += &format!(
            "  not repaired: {change}; the first order of threads was valid, but order {} is not\n",
            tries.others + 2
        );
        return Ok(found);
    }
    replay.headline += &format!(
        "  no finding in {} of threads, of which {} valid; {change}. To try other faults, too, use --seeds or --for\n",
        counted(tries.others + 1, "order"),
        tries.valid + 1
    );
    Ok(replay)
}

/// Runs `plan` with up to `count` orders, from their own on. Returns the directory of the
/// first run with the verdict `wanted`.
pub(crate) fn find_again(
    plan: &Plan,
    wanted: Verdict,
    count: u64,
    options: &RunOptions,
) -> Result<Option<PathBuf>, Error> {
    let tries = try_orders(plan, 0..count, |verdict| verdict == wanted, options)?;
    Ok(tries.found.map(|run| run.dir.path().to_path_buf()))
}

/// Replays a deterministic run without any output, and removes the replay. Returns the record of its calls.
pub(crate) fn replay_quietly(plan: Plan, store: &Path) -> Result<Option<Calls>, Error> {
    let dir = execute(plan, &RunOptions::new(store)?)?.dir;
    let calls = Calls::read(dir.path());
    dir.remove().map_err(Error::io("the store"))?;
    Ok(calls)
}

/// Runs `plan` with the orders that follow their own by these `steps`, until a verdict
/// `is_wanted`.
fn try_orders(
    plan: &Plan,
    steps: std::ops::Range<u64>,
    is_wanted: impl Fn(Verdict) -> bool,
    options: &RunOptions,
) -> Result<Tries, Error> {
    let options = &RunOptions { is_latest: false, stop_at: None, trace: None, ..options.clone() };
    let mut tries = Tries::default();
    for step in steps {
        let mut plan = plan.clone();
        let mode = plan.deterministic.as_mut().expect("only such runs have orders");
        mode.order = mode.order.wrapping_add(step);
        plan.original.repeats = None;

        let run = execute(plan, options)?;
        if is_wanted(run.results.verdict) {
            tries.found = Some(run);
            break;
        }
        tries.others += 1;
        tries.valid += u64::from(run.results.verdict == Verdict::Valid);
        run.dir.remove().map_err(Error::io("the store"))?;
        if options.interrupts.received() {
            let message = "interrupted before all orders of threads were tried";
            return Err(Error::WithCode(Verdict::Vacuous.code(), message.to_string()));
        }
    }
    Ok(tries)
}
