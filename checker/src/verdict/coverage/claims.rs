//! The one list of claims: what the user has named, or the defaults promise. A run, a campaign and a search differ only
//! in the claims that they make, and in whether one run or the sum of all seeds supplies the evidence.

use quorate_harness::faults::{Kind, Needs};
use quorate_harness::nodes::CommandKind;
use quorate_terminal::counted;

use super::{Covered, Extension, Gap};
use crate::plan::ProgressClaim;
use crate::verdict::rules::{
    AIM_UNTESTED, ALARM_UNTESTED, COMMAND_MISSING, COMMAND_TIMEOUT, ENDING_MISSING, FAULT_MISSING,
    FEW_SUCCESSES, NO_OVERLAP, NOTHING_REACHED, WORKLOAD_MISSING,
};

/// Something that must have happened before a test may pass.
#[derive(Clone, PartialEq, Debug)]
pub(crate) enum Claim {
    /// This many operations of a function have succeeded.
    Function {
        name: String,
        least: u64,
    },
    /// This many operations have overlapped another.
    Overlap {
        least: u64,
    },
    /// A `dequeue` has returned an element, if the load has any. A weak queue may always reply that it is empty.
    Delivery,
    Progress(ProgressClaim),
    /// A fault of this kind had an effect.
    Fault(Kind),
    AnyFault,
    /// A fault has taken a node of this role down, or cut it off.
    Role(String),
    Workload(String),
    /// A load command has succeeded, if the test has any.
    Driver,
    /// The test command with this name has run to its end.
    Command(String),
    /// A node has printed something, if the test has alarms.
    Alarms,
    /// An assertion was reached, if one must be.
    Assertions,
}

impl Claim {
    /// The claims of the user's own checks. `covered` names the test commands.
    pub(super) fn of_checks(covered: &Covered) -> Vec<Claim> {
        let commands = covered.commands.keys().cloned().map(Claim::Command);
        [Claim::Driver, Claim::Alarms, Claim::Assertions].into_iter().chain(commands).collect()
    }

    /// Whether only one seed may test it, so that a shard leaves it to the summary.
    pub(super) fn needs_all_shards(&self) -> bool {
        matches!(self, Claim::Progress(_) | Claim::Workload(_) | Claim::Command(_))
    }

    /// `None` if `covered` has its evidence. `place`: where that is missing, as in `in valid seeds`.
    pub(super) fn gap(&self, covered: &Covered, place: &str) -> Option<Gap> {
        let gap = |rule, reason: String| Gap::new(rule, reason, Extension::None);
        Some(match self {
            Claim::Function { name, least } => {
                let count = covered.successes.get(name).copied().unwrap_or(0);
                let operations = counted(count, &format!("{name} operation"));
                let reason = format!("only {operations} succeeded {place}");
                (count < *least)
                    .then(|| Gap::new(FEW_SUCCESSES, reason, Extension::Wait))?
                    .for_shortage_of(name)
            }
            Claim::Overlap { least } if covered.overlapping < *least => {
                let operations = counted(covered.overlapping, "operation");
                let reason =
                    format!("only {operations} overlapped another {place}, so no race could show");
                Gap::new(NO_OVERLAP, reason, Extension::Wait)
            }
            Claim::Delivery if covered.has_delivery == Some(false) => {
                let reason = format!("no dequeue returned an element {place}");
                Gap::new(FEW_SUCCESSES, reason, Extension::Wait)
                    .with_remedy("check that the client returns the element of a dequeue")
            }
            Claim::Progress(claim) if !covered.progress.contains(claim) => {
                gap(AIM_UNTESTED, format!("progress was not tested during {claim} {place}"))
            }
            Claim::Fault(kind) if !covered.faults.contains_key(kind) => {
                let gap = gap(FAULT_MISSING, format!("no {kind} fault had an effect {place}"));
                if kind.needs != Needs::Disks {
                    return Some(gap);
                }
                gap.with_remedy(format!(
                    "{}; it affects only files in the data directories of the nodes",
                    FAULT_MISSING.remedy
                ))
            }
            Claim::AnyFault if covered.faults.is_empty() => {
                gap(FAULT_MISSING, format!("no fault had an effect {place}"))
            }
            Claim::Role(role) if !covered.roles.contains(role) => {
                gap(FAULT_MISSING, format!("no fault of the role {role} had an effect {place}"))
            }
            Claim::Workload(name) if !covered.workloads.contains(name) => {
                gap(WORKLOAD_MISSING, format!("the workload {name} did not run {place}"))
            }
            Claim::Driver if covered.has_driver_succeeded == Some(false) => {
                gap(FEW_SUCCESSES, String::from("no driver succeeded"))
                    .with_remedy(COMMAND_TIMEOUT.remedy)
            }
            Claim::Command(name) if covered.commands.get(name) != Some(&true) => {
                let is_ending = CommandKind::of(name).is_some_and(CommandKind::is_ending);
                let rule = if is_ending { ENDING_MISSING } else { COMMAND_MISSING };
                gap(rule, format!("the command {name} never ran to its end"))
            }
            Claim::Alarms if covered.has_log == Some(false) => gap(
                ALARM_UNTESTED,
                String::from("no node has printed anything, so no alarm could show"),
            ),
            Claim::Assertions if covered.has_reached_assertion == Some(false) => {
                gap(NOTHING_REACHED, String::from("no assertion was reached"))
            }
            _ => return None,
        })
    }
}
