//! Power losses and clock faults are fair to an unknown system only if the checker answers some of its
//! system calls. This module arranges that, and records the faults for which the machine forbids it.

use quorate_harness::internal::faults::kinds::ALL;
use quorate_harness::internal::faults::kinds::clock::CLOCK;
use quorate_harness::internal::faults::{Clock, Kind, Needs};
use quorate_harness::internal::nodes::Nodes;
use quorate_terminal::stdio;

use crate::plan::Plan;
use crate::run::context::RunContext;
use crate::verdict::record::Fact;

/// Prepares the hosts for the faults of `plan`, and prints the limits on this machine. Call it before
/// the nodes start.
pub(crate) fn prepare(plan: &Plan, nodes: &Nodes) {
    let is_planned = |kind| {
        plan.nemesis.contains(&kind)
            || plan.copied_crashes().iter().any(|crash| crash.kind == kind)
            || plan.schedule.steps.iter().any(|step| step.fault.kind() == kind)
    };
    if depends_on_calls(plan, CLOCK) && is_planned(CLOCK) {
        let hosts = nodes.ids().into_iter().filter_map(|id| nodes.system().host(id));
        for host in hosts {
            host.prepare_set_time();
        }
    }
    if let Some(limits) = limits(plan, is_planned) {
        stdio::print_error(format_args!("no violation can be confirmed here, because {limits}"));
    }
}

/// Records the first fault of each kind that has a limit on this machine.
pub(super) fn record_inexact_faults(context: &RunContext<'_>) {
    let faults = context.recorder.fault_records();
    for kind in ALL {
        if let Some(first) = faults.iter().find(|fault| fault.kind == *kind) {
            record_if_inexact(context, *kind, first.started);
        }
    }
}

/// Records a fault at this time, if its kind has a limit on this machine.
pub(crate) fn record_if_inexact(context: &RunContext<'_>, kind: Kind, time_ns: u64) {
    if let Some(limit) = limits(context.plan, |other| other == kind) {
        context.facts.add_at(time_ns, Fact::InexactFault { limit });
    }
}

/// Returns the limits of the kinds that `is_used` selects, with their cause and the remedy. `None` if
/// there are none.
fn limits(plan: &Plan, is_used: impl Fn(Kind) -> bool) -> Option<String> {
    let used = ALL.iter().filter(|kind| is_used(**kind) && depends_on_calls(plan, **kind));
    let limits: Vec<&str> = used.filter_map(|kind| kind.limit_without_seccomp).collect();
    if limits.is_empty() {
        return None;
    }
    let why = quorate_lab::internal::check_seccomp().err()?;
    Some(format!("{}: {why}", limits.join(", and ")))
}

/// Whether faults of this kind are fair only if the checker answers system calls. Quorate makes none of the
/// calls in question, and libfaketime adapts timed waits itself.
fn depends_on_calls(plan: &Plan, kind: Kind) -> bool {
    plan.system.is_some()
        && (kind.needs != Needs::Clocks
            || plan.clock() == Clock::TimeOfDay && plan.deterministic.is_none())
}
