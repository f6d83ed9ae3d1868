//! What the user's own commands must cover in each run. A command may last as long as its run, so one success counts.

use quorate_harness::nodes::CommandKind;

use super::{Extension, Gap};
use crate::plan::Policy;
use crate::verdict::record::{CommandRecord, RunRecord};
use crate::verdict::rules::{COMMAND_TIMEOUT, FEW_SUCCESSES, FINAL_CHECK_MISSING, KIND_UNTESTED};

pub(super) fn gap(policy: &Policy, record: &RunRecord) -> Option<Gap> {
    let commands = &record.commands;
    let latest_success_ns = commands.iter().filter_map(|command| command.latest_success_ns).max();
    let first_fault_ns = record.load.faults.first().map(|fault| fault.record.started);

    let has_kill = CommandRecord::has_kill(commands);
    let has = |kind| commands.iter().any(|command| command.kind == kind);
    let endings = Vec::from_iter(commands.iter().filter(|command| command.kind.is_ending()));
    let is_ending_due = has(CommandKind::Eventually) || (has(CommandKind::Finally) && !has_kill);
    let (rule, reason, remedy) = if !policy.has_client() && latest_success_ns.is_none() {
        (FEW_SUCCESSES, "no command succeeded", COMMAND_TIMEOUT.remedy)
    } else if is_ending_due && !endings.iter().any(|command| command.has_ended()) {
        let reason = "no eventually_ or finally_ command ran to its end";
        (FINAL_CHECK_MISSING, reason, FINAL_CHECK_MISSING.remedy)
    } else if has_kill && has(CommandKind::Finally) && !has(CommandKind::Eventually) {
        let reason = "a command was killed, so no finally_ command ran";
        (FINAL_CHECK_MISSING, reason, "add an eventually_ command that allows for kills")
    } else if !policy.has_client() && first_fault_ns > latest_success_ns {
        let reason = "no command succeeded after the first fault";
        (KIND_UNTESTED, reason, "add an eventually_ or finally_ command")
    } else {
        return None;
    };
    Some(Gap::new(rule, reason, Extension::None).with_remedy(remedy))
}
