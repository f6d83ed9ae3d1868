//! What a run with a written schedule must cover. Its author has chosen the faults and their durations, so no
//! fault is repeated, and none needs successes unless it leaves a majority and time for them.

use super::kinds::{UNUSED_DISKS, misses_the_data};
use super::{Gap, Remedy, absent_function, aims, left_out};
use crate::faults::Idle;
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
            let mut reason = format!("line {line} had no effect, so it has tested nothing: {what}");
            if let Idle::Unused(why) = fault.fault.kind().idle
                && !fault.has_missed
            {
                reason += &format!("; let such faults last longer, because {why}");
            }
            add(FAULT_MISSING, reason);
        } else if misses_the_data(fault, load) {
            add(FAULT_MISSING, format!("line {line} could undo no write: {what}{UNUSED_DISKS}"));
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

/// Whether no write succeeded during a fault, although for the time of a failover nothing changed, and the
/// system claims to survive all that was active.
fn lacks_due_write(fault: &InjectedFault, policy: &Policy, load: &LoadRecord) -> bool {
    let record = &fault.record;
    let Some(healed_ns) = record.healed else { return false };
    let due_ns = fault.write_due_ns - record.started;
    if fault.writes.first_ok_ns.is_some()
        || load.availability.writes.served == 0
        || record.quorum_ns < due_ns
    {
        return false;
    }

    let changes = load
        .faults
        .iter()
        .flat_map(|other| [Some(other.record.started), other.record.healed])
        .flatten();
    let mut changes_ns =
        Vec::from_iter(changes.filter(|time_ns| (record.started..=healed_ns).contains(time_ns)));
    changes_ns.sort_unstable();

    let had_quorum_throughout = record.quorum_ns >= healed_ns - record.started;
    changes_ns.windows(2).filter(|pair| pair[1] - pair[0] >= due_ns).any(|pair| {
        let is_active = |other: &&InjectedFault| {
            other.record.started <= pair[0]
                && other.record.healed.is_none_or(|healed| healed > pair[0])
        };
        let active = Vec::from_iter(load.faults.iter().filter(is_active));
        (active.len() == 1 || had_quorum_throughout)
            && active
                .iter()
                .all(|other| other.record.kind.needs_failover && aims::is_claimed(other, policy))
    })
}
