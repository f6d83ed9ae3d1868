//! Power losses and clock faults are fair to an unknown system only if the checker answers some of its
//! system calls. This module arranges that, and withdraws accusations where the machine forbids it.

use quorate_harness::subject::Clock;

use super::Plan;
use super::outcome::Outcome;
use crate::cluster::Nodes;
use crate::exit::Finding;
use crate::nemesis::{Fault, Kind};
use crate::{recorder, sandbox, stdio};

/// The kinds of faults that depend on system calls, each with the limit that it has without them.
const LIMITS: [(Kind, &str); 2] = [
    (Kind::PowerLoss, "power losses undo writes that only sync or syncfs made durable"),
    (Kind::Clock, "clock faults change the length of timed waits"),
];

/// Prepares the hosts for the faults of `plan`, and prints the limits on this machine. Call it before
/// the nodes start.
pub(super) fn prepare(plan: &Plan, nodes: &Nodes) {
    let is_planned = |kind| {
        let is_of_kind = |fault: Fault| fault.kind() == kind;
        plan.test.nemesis.contains(&kind)
            || plan.test.schedule.steps.iter().any(|step| is_of_kind(step.fault))
    };
    if depends_on_calls(plan, Kind::Clock) && is_planned(Kind::Clock) {
        let hosts = nodes.ids().into_iter().filter_map(|id| nodes.system().host(id));
        hosts.for_each(sandbox::Host::prepare_set_time);
    }
    if let Some(limits) = limits(plan, is_planned) {
        stdio::print_error(format_args!("no violation can be confirmed here, because {limits}"));
    }
}

/// Makes an accusation unknown if the limits of one of `faults` may be its cause.
pub(super) fn excuse(plan: &Plan, faults: &[recorder::Fault], mut outcome: Outcome) -> Outcome {
    if matches!(outcome.finding, Finding::Invalid | Finding::Crashed)
        && let Some(limits) = limits(plan, |kind| faults.iter().any(|fault| fault.kind == kind))
    {
        let found = std::mem::replace(&mut outcome.finding, Finding::Unknown).name();
        outcome.reasons.insert(0, format!("the verdict would be {found}, but here {limits}"));
    }
    outcome
}

/// Returns the limits of the kinds that `is_used` selects, with their cause and the remedy. `None` if
/// there are none.
fn limits(plan: &Plan, is_used: impl Fn(Kind) -> bool) -> Option<String> {
    let used = LIMITS.iter().filter(|(kind, _)| depends_on_calls(plan, *kind) && is_used(*kind));
    let limits: Vec<&str> = used.map(|(_, limit)| *limit).collect();
    let why = (!limits.is_empty()).then(sandbox::check_seccomp)?.err()?;
    Some(format!("{}: {why}", limits.join(", and ")))
}

/// Whether faults of this kind are fair only if the checker answers system calls. Quorate makes none of the
/// calls in question, and libfaketime adapts timed waits itself.
fn depends_on_calls(plan: &Plan, kind: Kind) -> bool {
    plan.test.system.is_some() && (kind != Kind::Clock || plan.clock() == Clock::TimeOfDay)
}
