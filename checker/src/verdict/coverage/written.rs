//! What a run with a written schedule must cover. Its author has chosen the faults and their durations, so no
//! fault is repeated.

use quorate_harness::internal::faults::{Condition, Idle};

use super::kinds::{UNUSED_DISKS, has_misfired, kept_answering, misses_the_data};
use super::{Extension, Gap, absent_function, has_successes, left_out};
use crate::plan::Policy;
use crate::verdict::observation::LineResult;
use crate::verdict::record::LoadRecord;
use crate::verdict::rules::{FAULT_MISSING, KIND_UNTESTED, LINE_UNTESTED};

pub(super) fn gaps(policy: &Policy, load: &LoadRecord) -> Vec<Gap> {
    let Some(lines) = &policy.load.written_lines else { return Vec::new() };
    let mut gaps = Vec::new();
    let last_healed = load.faults.iter().max_by_key(|fault| fault.record.healed);
    if has_successes(policy, load)
        && let Some(before) = last_healed.and_then(|fault| fault.ok_at_end.as_ref())
        && let Some(function) = absent_function(policy, before, &load.ok)
    {
        let reason = format!("no {function} operation succeeded after the last fault");
        gaps.push(Gap { rule: KIND_UNTESTED, reason, extension: Extension::Wait });
    }

    let left_out = left_out(policy, load);
    let mut add = |rule, reason| gaps.push(Gap { rule, reason, extension: Extension::None });
    for (line, fault) in lines.iter().zip(&load.faults) {
        let what = &fault.record.what;
        let is_left_out = left_out.iter().any(|(kind, _)| *kind == fault.fault.kind());
        if has_misfired(fault, policy) || (!fault.has_struck() && !is_left_out) {
            let mut reason = format!("line {line} had no effect, so it has tested nothing: {what}");
            if let Idle::Unused(why) = fault.fault.kind().idle
                && !fault.has_missed
            {
                reason += &format!("; let such faults last longer, because {why}");
            }
            reason += kept_answering(fault, policy);
            add(FAULT_MISSING, reason);
        } else if misses_the_data(fault, load) {
            add(FAULT_MISSING, format!("line {line} could undo no write: {what}{UNUSED_DISKS}"));
        }
    }
    if let Some(line) = lines.get(load.faults.len()) {
        add(FAULT_MISSING, format!("the load ended before line {line}"));
    } else if let Some(line) = policy.load.observed_lines.get(load.observations.len()) {
        add(LINE_UNTESTED, format!("the load ended before line {line} was decided"));
    }
    for (line, node) in &load.idle_heals {
        add(
            FAULT_MISSING,
            format!(
                "line {line} had no effect, because no fault held n{node}; name the fault as it was written"
            ),
        );
    }
    for observation in load.observations.iter().filter(|one| one.outcome == LineResult::Untested) {
        if observation.returned_node.is_some() {
            let remedy = "correct the command, so that the node stays down until `heal`";
            add(FAULT_MISSING, format!("{observation}; {remedy}"));
            continue;
        }
        let remedy = match observation.condition {
            Condition::Writes { .. } => "heal a fault before this line, or wait for a time",
            _ if observation.is_leader_hidden => "heal the fault of the clients before this line",
            _ => "state a longer time, raise --concurrency, or lower `timeout` in a description",
        };
        add(LINE_UNTESTED, format!("{observation}; {remedy}"));
    }
    gaps
}
