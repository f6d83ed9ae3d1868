//! Power losses and clock faults are fair to an unknown system only if the checker answers some of its
//! system calls. This module arranges that, and withdraws accusations where the machine forbids it.

use crate::faults::kinds::{ALL, clock::CLOCK};
use crate::faults::{Clock, Kind, Needs};
use crate::load::FaultRecord;
use crate::nodes::Nodes;
use crate::records::Settings;
use crate::verdict::Verdict;
use crate::verdict::outcome::Outcome;
use crate::{sandbox, stdio};

/// Prepares the hosts for the faults of `settings`, and prints the limits on this machine. Call it before
/// the nodes start.
pub(crate) fn prepare(settings: &Settings, nodes: &Nodes) {
    let is_planned = |kind| {
        settings.nemesis.contains(&kind)
            || settings.schedule.steps.iter().any(|step| step.fault.kind() == kind)
    };
    if depends_on_calls(settings, CLOCK) && is_planned(CLOCK) {
        let hosts = nodes.ids().into_iter().filter_map(|id| nodes.system().host(id));
        hosts.for_each(sandbox::Host::prepare_set_time);
    }
    if let Some(limits) = limits(settings, is_planned) {
        stdio::print_error(format_args!("no violation can be confirmed here, because {limits}"));
    }
}

/// Makes an accusation unknown if the limits of one of `faults` may be its cause.
pub(crate) fn excuse(settings: &Settings, faults: &[FaultRecord], mut outcome: Outcome) -> Outcome {
    if matches!(outcome.verdict, Verdict::Invalid | Verdict::Crashed)
        && let Some(limits) = limits(settings, |kind| faults.iter().any(|fault| fault.kind == kind))
    {
        let found = std::mem::replace(&mut outcome.verdict, Verdict::Unknown).name();
        outcome.reasons.insert(0, format!("the verdict would be {found}, but here {limits}"));
    }
    outcome
}

/// Returns the limits of the kinds that `is_used` selects, with their cause and the remedy. `None` if
/// there are none.
fn limits(settings: &Settings, is_used: impl Fn(Kind) -> bool) -> Option<String> {
    let used = ALL.iter().filter(|kind| depends_on_calls(settings, **kind) && is_used(**kind));
    let limits: Vec<&str> = used.filter_map(|kind| kind.limit_without_seccomp).collect();
    let why = (!limits.is_empty()).then(quorate_lab::internal::check_seccomp)?.err()?;
    Some(format!("{}: {why}", limits.join(", and ")))
}

/// Whether faults of this kind are fair only if the checker answers system calls. Quorate makes none of the
/// calls in question, and libfaketime adapts timed waits itself.
fn depends_on_calls(settings: &Settings, kind: Kind) -> bool {
    settings.system.is_some()
        && (kind.needs != Needs::Clocks
            || settings.clock() == Clock::TimeOfDay && settings.deterministic.is_none())
}
