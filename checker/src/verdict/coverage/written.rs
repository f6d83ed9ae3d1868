//! What a run with a written schedule must cover. Its author has chosen the faults and their durations, so no
//! fault is repeated.

use quorate_harness::faults::Condition;

use super::kinds::{explain_idle_fault, has_misfired, misses_the_data};
use super::{Extension, Gap, absent_function, has_successes, left_out};
use crate::plan::Policy;
use crate::verdict::observation::LineResult;
use crate::verdict::record::LoadRecord;
use crate::verdict::rules::{FAULT_MISSING, KIND_UNTESTED, LINE_UNTESTED};

/// `lines` and `conditions`: see [`Coverage::Written`](crate::plan::Coverage::Written).
pub(super) fn gaps(
    lines: &[u32],
    conditions: &[u32],
    policy: &Policy,
    load: &LoadRecord,
) -> Vec<Gap> {
    let mut gaps = Vec::new();
    let last_healed = load.faults.iter().max_by_key(|fault| fault.record.healed);
    if has_successes(policy, load)
        && let Some(before) = last_healed.and_then(|fault| fault.ok_at_end.as_ref())
        && let Some(function) = absent_function(policy, before, &load.ok)
    {
        let reason = format!("no {function} operation succeeded after the last fault");
        gaps.push(Gap::new(KIND_UNTESTED, reason, Extension::Wait).for_shortage_of(function));
    }

    let left_out = left_out(policy, load);
    let gap =
        |rule, reason: String, remedy| Gap::new(rule, reason, Extension::None).with_remedy(remedy);
    for (line, fault) in lines.iter().zip(&load.faults) {
        let what = &fault.record.what;
        let is_left_out = left_out.iter().any(|(kind, _)| *kind == fault.fault.kind());
        let reason = if has_misfired(fault, policy) || (!fault.has_struck() && !is_left_out) {
            format!("line {line} had no effect, so it has tested nothing: {what}")
        } else if misses_the_data(fault, load) {
            format!("line {line} could undo no write: {what}")
        } else {
            continue;
        };
        let remedy = if fault.has_missed {
            "let that line hit another node, or remove the line"
        } else {
            "let that fault last longer, or remove its line"
        };
        gaps.push(explain_idle_fault(gap(FAULT_MISSING, reason, remedy), fault, policy, load));
    }

    let ended_early = "look in the output for what ended the load";
    if let Some(line) = lines.get(load.faults.len()) {
        gaps.push(gap(FAULT_MISSING, format!("the load ended before line {line}"), ended_early));
    } else if let Some(line) = conditions.get(load.observations.len()) {
        let reason = format!("the load ended before line {line} was decided");
        gaps.push(gap(LINE_UNTESTED, reason, ended_early));
    }
    for (line, node) in &load.idle_heals {
        let reason = format!("line {line} had no effect, because no fault held n{node}");
        gaps.push(gap(FAULT_MISSING, reason, "name the fault as it was written"));
    }

    for observation in load.observations.iter().filter(|one| one.outcome == LineResult::Untested) {
        let remedy = if let Condition::Writes { .. } = observation.condition {
            "heal a fault before this line, or wait for a time"
        } else if observation.is_leader_hidden {
            "heal the fault of the clients before this line"
        } else {
            LINE_UNTESTED.remedy
        };
        gaps.push(gap(LINE_UNTESTED, observation.to_string(), remedy));
    }
    gaps
}
