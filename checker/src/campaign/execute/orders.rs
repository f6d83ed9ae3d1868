//! Runs the faults of a deterministic run with further orders of threads. A change of a program changes
//! the order, so one valid replay does not show that a bug is repaired.

use std::path::{Path, PathBuf};

use quorate_terminal::{counted, stdio};

use super::{FinishedRun, execute, moved_crashes};
use crate::error::Error;
use crate::exit_code::Verdict;
use crate::plan::{Derived, Plan, Purpose};
use crate::run::{RunOptions, deterministic};
use crate::storage::{Calls, Results};

/// A bug that shows in a quarter of all orders escapes this many in 1 of 18 replays.
const FURTHER_ORDERS: u64 = 10;

const NEW_FINDING: &str = "a new finding, with another cause than the original run";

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
    if has_same_cause(plan, &replay) == Some(false) {
        replay.headline += &format!("  {NEW_FINDING}\n");
    }
    if replay.results.exit_code != 0 {
        return Ok(replay);
    }
    let Some((verdict, change)) = change_since_finding(plan) else { return Ok(replay) };
    if let Some(found) = moved_crashes::test(plan, &replay, options)? {
        return replace(plan, replay, found, "the crash is now at another call", options);
    }
    if plan.campaign.is_some() || !plan.time.is_virtual() {
        return Ok(replay);
    }
    stdio::print_error(format_args!(
        "the replay is {}, but the original run was {verdict}, and {change}; trying the same faults with {} of threads",
        if replay.results.is_accepted() { "accepted" } else { "valid" },
        counted(FURTHER_ORDERS, "further order")
    ));
    let tries = try_orders(
        plan,
        1..FURTHER_ORDERS + 1,
        |results| results.verdict.is_accusation() && !results.is_accepted(),
        options,
    )?;
    if let Some(found) = tries.found {
        let difference = format!(
            "{change}; the first order of threads was valid, but order {} is not",
            tries.others + 2
        );
        return replace(plan, replay, found, &difference, options);
    }
    replay.headline += &format!(
        "  no finding in {} of threads, of which {} valid; {change}. To try more, name the system, and add --seeds or --for\n",
        counted(tries.others + 1, "order"),
        tries.valid + 1
    );
    Ok(replay)
}

/// Returns `found` in place of a replay that has passed.
fn replace(
    plan: &Plan,
    replay: FinishedRun,
    mut found: FinishedRun,
    difference: &str,
    options: &RunOptions,
) -> Result<FinishedRun, Error> {
    if options.is_latest {
        found.dir.make_latest(&options.store).map_err(Error::io("the store"))?;
    }
    replay.dir.remove().map_err(Error::io("the store"))?;
    let result = match has_same_cause(plan, &found) {
        Some(true) => "not repaired",
        Some(false) => NEW_FINDING,
        None if plan.original.causes.is_some() => {
            "not repaired, or a new finding (the original results name no cause)"
        }
        None => {
            "not repaired, or a new finding (keep results.json beside test.json to compare the causes)"
        }
    };
    found.headline += &format!("  {result}: {difference}\n");
    Ok(found)
}

/// `None` unless both a run and its original are known to have findings.
fn has_same_cause(plan: &Plan, run: &FinishedRun) -> Option<bool> {
    let causes = Vec::from_iter(run.results.causes_of_findings());
    let original = plan.original.causes.as_ref()?;
    (!causes.is_empty() && !original.is_empty())
        .then(|| causes.iter().any(|cause| original.iter().any(|name| cause.has_name(name))))
}

/// Of a plan that comes from a finding: its verdict, and what differs now, in words.
fn change_since_finding(plan: &Plan) -> Option<(&'static str, String)> {
    let Some(original) = plan.original.repeats.as_deref() else {
        return (plan.purpose == Purpose::Regression)
            .then(|| ("kept as a finding", String::from("the system is that of this checkout")));
    };
    let results = Results::read(original).ok()?;
    if !results.verdict.is_accusation() || results.is_accepted() {
        return None;
    }
    let change = Calls::read(original).as_ref().and_then(deterministic::changed_files);
    Some((
        results.verdict.name(),
        change.unwrap_or_else(|| String::from("the replay differs from that run")),
    ))
}

/// Runs `plan` with up to `count` orders, from their own on. Returns the directory of the
/// first run with the verdict `wanted`.
pub(crate) fn find_again(
    plan: &Plan,
    wanted: Verdict,
    count: u64,
    options: &RunOptions,
) -> Result<Option<PathBuf>, Error> {
    let tries = try_orders(plan, 0..count, |results| results.verdict == wanted, options)?;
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
    is_wanted: impl Fn(&Results) -> bool,
    options: &RunOptions,
) -> Result<Tries, Error> {
    let options = &options.for_further_run();
    let mut tries = Tries::default();
    for step in steps {
        let run = execute(plan.derive(Derived::Reordered { order: step }), options)?;
        if is_wanted(&run.results) {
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
