//! The output of the shrinker.

use quorate_terminal::counted;
use quorate_terminal::printable::printable;

use super::{Reproduction, Shrinker};
use crate::plan::Plan;
use crate::storage::{Calls, SCHEDULE};

/// The size of a plan that is tried.
pub(super) fn of_plan(shrinker: &Shrinker, plan: &Plan) -> String {
    let faults =
        plan.faults.schedule.faults().count() + usize::from(plan.faults.final_crash().is_some());
    let mut text = match shrinker.smallest {
        Some(_) => format!("{faults} of {}", counted(shrinker.original_faults as u64, "fault")),
        None => counted(faults as u64, "planned fault"),
    };
    if plan.load.concurrency < shrinker.original.load.concurrency {
        text += &format!(", {}", counted(plan.load.concurrency as u64, "client"));
    }
    let selections =
        Vec::from_iter(plan.faults.schedule.faults().filter_map(|step| step.fault.only_messages()));
    if !selections.is_empty() {
        text += &format!(", {}", counted(selections.concat().len() as u64, "selected message"));
    }
    text + &format!(", {:.1} s", plan.load.time_limit().as_secs_f64())
}

pub(super) fn without_violation(shrinker: &Shrinker) -> String {
    let tries = counted(shrinker.runs.into(), "try");
    let cause =
        shrinker.cause.as_deref().map(|cause| format!(" with the cause \"{}\"", printable(cause)));
    format!(
        "no violation{} in {tries}, so there is nothing to shrink\n  a rare violation may need more --tries\n",
        cause.unwrap_or_default()
    )
}

/// Describes the smallest run.
pub(super) fn of_result(shrinker: &Shrinker) -> String {
    let Reproduction { plan, run, .. } = shrinker.smallest();
    let faults = &run.results.faults;
    let needed = shrinker.needed.len();
    let word = if needed == faults.len() { "needed" } else { "left" };
    let mut text = format!(
        "{} · {} of {} {word} · {}\n  replay: {}\n",
        shrinker.verdict.name(),
        faults.len(),
        counted(shrinker.original_faults as u64, "fault"),
        other_sizes(shrinker).join(" · "),
        plan.replay_command(run.dir.path(), &shrinker.options.store),
    );

    let so_far =
        format!("tries have shown {needed} of {} needed", counted(faults.len() as u64, "fault"));
    if shrinker.options.interrupts.received() {
        text += &format!("  interrupted: {so_far}; a smaller run may exist\n");
    } else if shrinker.is_out_of_time {
        text += &format!("  out of time: {so_far}; to go on, add --shrink to the replay\n");
    }
    for (number, fault) in faults.iter().enumerate() {
        let word = if shrinker.needed.contains_key(&number) { "needed" } else { "remains" };
        text += &format!("  {word}: {}\n", printable(&fault.to_string()));
    }
    let restarts = run.results.restarts_before_failure(&run.dir);
    for restart in &restarts {
        text += &format!("  also: {}\n", printable(restart));
    }
    if !restarts.is_empty() {
        text += "    a run has this restart as long as it has a fault of that kind; it may be the cause by itself\n";
    }
    if shrinker.has_untried_messages {
        text += "  not every late message was tried alone; to go on, add --shrink to the replay\n";
    }
    if !faults.is_empty() {
        text += &format!("  as a schedule to edit: {}\n", run.dir.path().join(SCHEDULE).display());
    }
    text += &format!("  cause: {}", printable(run.cause.as_deref().unwrap_or_default()));
    if let Some(tries) = shrinker.needed.values().min() {
        text += &format!(
            "; it did not show in {} without each needed fault",
            counted((*tries).into(), "try")
        );
    }
    text += "\n";
    text + &run.details
}

fn other_sizes(shrinker: &Shrinker) -> Vec<String> {
    let Reproduction { plan, run, tries, times } = shrinker.smallest();
    let original = &shrinker.original;
    let mut sizes = vec![if original.time.is_virtual() {
        format!(
            "{} of {}",
            plan.load.concurrency,
            counted(original.load.concurrency as u64, "client")
        )
    } else {
        format!("shows in {times} of {}", counted((*tries).into(), "try"))
    }];
    // The time limit of a storm does not count its waits.
    if !original.faults.has_storm() {
        let [now, before] = [plan, original].map(|plan| plan.load.time_limit().as_secs_f64());
        sizes.push(format!("time limit {now:.1} of {before:.1} s"));
    }
    sizes.push(counted(run.results.totals.invoked, "operation"));
    if Calls::read(run.dir.path()).is_some_and(|calls| calls.repeated == Some(true)) {
        sizes.push(String::from("repeats exactly"));
    }
    sizes
}
