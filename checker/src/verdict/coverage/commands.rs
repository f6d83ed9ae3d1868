//! What the user's own commands must cover. A command may last as long as its run, so one success counts.

use super::{Gap, Remedy};
use crate::nodes::CommandKind;
use crate::plan::Policy;
use crate::verdict::record::{CommandRecord, RunRecord};
use crate::verdict::rules::{FEW_SUCCESSES, FINAL_CHECK_MISSING, KIND_UNTESTED};

pub(super) fn gap(policy: &Policy, record: &RunRecord) -> Option<Gap> {
    let commands = &record.commands;
    let drivers = Vec::from_iter(commands.iter().filter(|command| command.kind.is_driver()));
    let latest_success_ns = commands.iter().filter_map(|command| command.latest_success_ns).max();
    let first_fault_ns = record.load.faults.first().map(|fault| fault.record.started);

    let has_kill = CommandRecord::has_kill(commands);
    let has = |kind| commands.iter().any(|command| command.kind == kind);
    let is_missing = |command: &&CommandRecord| {
        let is_due = command.kind == CommandKind::Eventually
            || (command.kind == CommandKind::Finally && !has_kill);
        is_due && !command.has_ended()
    };

    let (rule, reason) = if !drivers.is_empty()
        && drivers.iter().all(|driver| driver.succeeded == 0)
    {
        (FEW_SUCCESSES, String::from("no driver succeeded; see nodes/commands.log"))
    } else if let Some(command) = commands.iter().find(is_missing) {
        (FINAL_CHECK_MISSING, format!("the command {} did not run to its end", command.name))
    } else if has_kill && has(CommandKind::Finally) && !has(CommandKind::Eventually) {
        let reason = "a command was killed, so no finally_ command ran; add an eventually_ command that allows for kills";
        (FINAL_CHECK_MISSING, String::from(reason))
    } else if !policy.has_client && first_fault_ns > latest_success_ns {
        let reason =
            "all commands had ended before the first fault; add an eventually_ or finally_ command";
        (KIND_UNTESTED, String::from(reason))
    } else {
        return None;
    };
    Some(Gap { rule, reason, remedy: Remedy::None })
}
