//! Power losses and clock faults are fair to an unknown system only if the checker answers some of its
//! system calls. This module arranges that, and records the faults for which the machine forbids it.
//!
//! Without the calls `sync` and `syncfs`, a power loss could undo synced data.

use quorate_harness::faults::Kind;
use quorate_harness::faults::kinds::clock::CLOCK;
use quorate_harness::nodes::Nodes;
use quorate_terminal::stdio;

use crate::plan::Faults;
use crate::run::context::RunContext;
use crate::verdict::record::Fact;

/// Prepares the hosts for `faults`, and prints the limits on this machine. Call it before
/// the nodes start. `kinds`: here and below, those that need the answers.
pub(crate) fn prepare(faults: &Faults, kinds: &[Kind], nodes: &Nodes) {
    let is_planned = |kind| {
        faults.kinds.contains(&kind)
            || faults.copied_crashes().iter().any(|crash| crash.kind == kind)
            || faults.schedule.steps.iter().any(|step| step.fault.kind() == kind)
    };
    if kinds.contains(&CLOCK) && is_planned(CLOCK) {
        let hosts = nodes.ids().into_iter().filter_map(|id| nodes.system().host(id));
        for host in hosts {
            host.prepare_set_time();
        }
    }
    if let Some(limits) = limits(kinds, is_planned) {
        stdio::print_error(format_args!("no violation can be confirmed here, because {limits}"));
    }
}

/// Records the first fault of each kind that has a limit on this machine.
pub(crate) fn record_inexact_faults(context: &RunContext<'_>, kinds: &[Kind]) {
    let faults = context.recorder.fault_records();
    for kind in kinds {
        if let Some(first) = faults.iter().find(|fault| fault.kind == *kind) {
            record_if_inexact(context, kinds, *kind, first.started);
        }
    }
}

/// Records a fault at this time, if its kind has a limit on this machine.
pub(crate) fn record_if_inexact(
    context: &RunContext<'_>,
    kinds: &[Kind],
    kind: Kind,
    time_ns: u64,
) {
    if let Some(limit) = limits(kinds, |other| other == kind) {
        context.facts.add_at(time_ns, Fact::InexactFault { limit });
    }
}

/// Returns the limits of the kinds that `is_used` selects, with their cause and the remedy. `None` if
/// there are none.
fn limits(kinds: &[Kind], is_used: impl Fn(Kind) -> bool) -> Option<String> {
    let used = kinds.iter().filter(|kind| is_used(**kind));
    let limits: Vec<&str> = used.filter_map(|kind| kind.limit_without_seccomp).collect();
    if limits.is_empty() {
        return None;
    }
    let why = quorate_lab::sandbox::check_seccomp().err()?;
    Some(format!("{}: {why}", limits.join(", and ")))
}
