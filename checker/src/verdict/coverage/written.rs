//! What a run with a written schedule must cover. Its author has chosen the faults and their durations, so no
//! fault is repeated, and none needs successes unless it leaves a majority and time for them.

use super::{Gap, Remedy, absent_function, aims, left_out};
use crate::plan::Policy;
use crate::verdict::record::{InjectedFault, LoadRecord};
use crate::verdict::rules::{AIM_UNTESTED, FAULT_MISSING, KIND_UNTESTED};

/// `lines`: those of all steps. `has_successes`: whether the whole load has enough of each function.
pub(super) fn gaps(
    lines: &[u32],
    policy: &Policy,
    load: &LoadRecord,
    has_successes: bool,
) -> Vec<Gap> {
    let mut gaps = Vec::new();
    let last_healed = load.faults.iter().max_by_key(|fault| fault.record.healed);
    if has_successes
        && let Some(before) = last_healed.and_then(|fault| fault.ok_at_end.as_ref())
        && let Some(function) = absent_function(policy, before, &load.ok)
    {
        let reason = format!("no {function} operation succeeded after the last fault");
        gaps.push(Gap { rule: KIND_UNTESTED, reason, remedy: Remedy::Wait });
    }

    let left_out = left_out(policy, load);
    let mut add = |rule, reason| gaps.push(Gap { rule, reason, remedy: Remedy::None });
    for (line, fault) in lines.iter().zip(&load.faults) {
        let what = &fault.record.what;
        if !fault.has_struck() && left_out.iter().all(|(kind, _)| *kind != fault.fault.kind()) {
            add(
                FAULT_MISSING,
                format!("line {line} had no effect, so it has tested nothing: {what}"),
            );
        } else if has_successes && lacks_due_write(fault, policy, load) {
            add(
                AIM_UNTESTED,
                format!("line {line} left a majority, but no write succeeded during it: {what}"),
            );
        }
    }
    if let Some(line) = lines.get(load.faults.len()) {
        add(FAULT_MISSING, format!("the load ended before line {line}"));
    }
    gaps
}

/// Whether a fault that the system claims to survive was alone for the time of a failover, without a write.
fn lacks_due_write(fault: &InjectedFault, policy: &Policy, load: &LoadRecord) -> bool {
    let record = &fault.record;
    let overlaps = |other: &&InjectedFault| {
        other.record.started < fault.write_due_ns
            && other.record.healed.is_none_or(|healed| healed > record.started)
    };
    load.availability.writes.served > 0
        && record.kind.needs_failover
        && aims::is_claimed(fault, policy)
        && record.started + record.quorum_ns >= fault.write_due_ns
        && load.faults.iter().filter(overlaps).count() == 1
        && fault.writes.first_ok_ns.is_none()
}
