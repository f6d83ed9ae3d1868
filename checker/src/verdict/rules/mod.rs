//! Each rule turns what a run has seen, or lacks, into a finding with a verdict.

use super::coverage::has_misfired;
use super::observation::Observation;
use super::record::{CheckerPart, Fact, FinalFailure, RunRecord};
use crate::exit_code::Verdict;
use crate::plan::{Coverage, FinalOperations, Policy};

mod table;

pub(crate) use table::*;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Rule {
    /// Its name in the manual and in `results.json`.
    pub name: &'static str,
    pub verdict: Verdict,
    pub condition: &'static str,
    /// What the user should do, unless the finding allows more exact advice.
    pub remedy: &'static str,
    /// Further paragraphs for `checker explain`; may be empty.
    pub details: &'static str,
    /// Whether it only means that too little has happened. Other seeds of a search can make up for that.
    pub is_coverage: bool,
}

/// The rule for the verdict on the history.
pub(super) fn of_history(verdict: Verdict, policy: &Policy, record: &RunRecord) -> Option<Rule> {
    match verdict {
        // Nodes are frozen after a violation, which stays one whatever follows.
        Verdict::Valid if record.has(&Fact::NodesFrozen) && record.own_failure_ns().is_none() => {
            Some(UNPROVEN)
        }
        Verdict::Valid => None,
        // The check of a history does not count commands.
        Verdict::Vacuous if !policy.has_client() => None,
        Verdict::Vacuous => Some(FEW_SUCCESSES),
        Verdict::Unknown => Some(UNDECIDED),
        Verdict::Invalid => Some(VIOLATION),
        Verdict::Unreadable | Verdict::Crashed | Verdict::Unproven => Some(UNPROVEN),
    }
}

/// The rule that a fact breaks, if any.
pub(crate) fn of_fact(fact: &Fact, policy: &Policy, record: &RunRecord) -> Option<Rule> {
    let rule = match fact {
        Fact::CheckerFailed { part: CheckerPart::Records, .. } => UNPROVEN,
        Fact::ReplicasDiffer { .. } => REPLICAS_DIFFER,
        Fact::Alarm { .. } => ALARM,
        Fact::AssertionFailed { .. } => ASSERTION,
        Fact::AssertionUnreadable { .. } => ASSERTION_UNREADABLE,
        Fact::TestCommandMisspelt { .. } => COMMAND_MISSPELT,
        Fact::TestCommandFailed { .. } => COMMAND,
        Fact::TestCommandTimedOut { .. } => COMMAND_TIMEOUT,
        Fact::ExpectationFailed(Observation { condition, .. })
            if condition.expects_service() && record.has_client_lost_most() =>
        {
            CLIENT_FAILED
        }
        // The rule for coverage names the fault.
        Fact::ExpectationFailed(observation) if lacks_its_fault(observation, policy, record) => {
            return None;
        }
        Fact::ExpectationFailed(_) => EXPECTATION,
        Fact::NodeExited { .. } => NODE_EXITED,

        Fact::ClientUnreliable => CLIENT_FAILED,
        Fact::NeverWritten => NEVER_SERVED,
        Fact::SeveralLeaders { .. } | Fact::EarlierData | Fact::DataElsewhere => DESCRIPTION_WRONG,
        Fact::NodeSilent { .. }
        | Fact::WritesStalled { .. }
        | Fact::LinksCongested { .. }
        | Fact::ProgressStalled { .. }
            if record.has_client_lost_most() =>
        {
            CLIENT_FAILED
        }
        Fact::FinalReadFailed { failure, .. } | Fact::FinalWriteFailed { failure, .. }
            if failure.is_client_mistake || may_be_unsupported(failure, policy, record) =>
        {
            CLIENT_FAILED
        }
        // Transactions that only read have the same function as those that write.
        Fact::FinalWriteFailed { .. }
            if policy.is_described() && record.load.availability.writes.served == 0 =>
        {
            CLIENT_FAILED
        }

        Fact::NodeSilent { .. } | Fact::NodeUnresponsive { .. } | Fact::NodeNotReady { .. } => {
            NODE_SILENT
        }
        Fact::ProgressStalled { outage, .. } if !outage.lost_nodes.is_empty() => NO_FAILOVER,
        Fact::WritesStalled { .. } | Fact::ProgressStalled { .. } | Fact::ElementLate { .. } => {
            WRITES_STALLED
        }
        Fact::WatchStale { .. } => WATCH_STALE,
        Fact::LinksCongested { .. } => CONGESTION_COLLAPSE,
        Fact::FinalReadFailed { .. } => FINAL_READ_FAILED,
        Fact::FinalWriteFailed { .. } => FINAL_WRITE_FAILED,
        Fact::WriteLost(_) => VIOLATION,
        Fact::ReplicasLag { .. }
        | Fact::ReplicaStale(_)
        | Fact::ReplicaDoesNotVote { .. }
        | Fact::MemberChangeUnfinished { .. } => REPLICA_BEHIND,
        Fact::ProtocolError { .. } => PROTOCOL_ERROR,
        Fact::StartFailed { is_of_node: true, .. } if policy.coverage == Coverage::FixedLength => {
            PROTOCOL_ERROR
        }
        Fact::BudgetExceeded { .. } => BUDGET_EXCEEDED,

        Fact::NodeGivenUp { .. } => NODE_STAYED_DOWN,
        Fact::StartFailed { .. }
        | Fact::CommandFailed { .. }
        | Fact::TestCommandNotStarted { .. }
        | Fact::FunctionStalled { .. }
        | Fact::FinalChecksInterrupted
        | Fact::CheckerFailed { .. } => INCOMPLETE,

        Fact::ClusterOfUser
        | Fact::SupervisedExit { .. }
        | Fact::ExitUnexplained { .. }
        | Fact::ElementsAwaited { .. }
        | Fact::DiskFailed { .. }
        | Fact::DiskRecovered { .. }
        | Fact::InexactFault { .. }
        | Fact::PacketsDropped { .. }
        | Fact::SchedulerLimit { .. }
        | Fact::ViolationSeen
        | Fact::NodesFrozen
        | Fact::LoadExtended
        | Fact::LoadInterrupted
        | Fact::LoadEnded
        | Fact::MachineOverloaded { .. }
        | Fact::NodeStarved { .. }
        | Fact::FinalReadsDone { .. }
        | Fact::FinalRestart(_)
        | Fact::FinalWritesDone
        | Fact::ReplicasNotCompared { .. }
        | Fact::ReplicasCompared => return None,
    };
    Some(rule)
}

/// Whether an expectation needs a fault, and a fault that was active at its start has misfired.
fn lacks_its_fault(observation: &Observation, policy: &Policy, record: &RunRecord) -> bool {
    let start_ns = observation.from_ns..observation.from_ns + 1;
    let mut active = record.load.faults.iter().filter(|fault| fault.record.overlaps(&start_ns));
    observation.condition.needs_fault() && active.any(|fault| has_misfired(fault, policy))
}

/// Whether the client may lack the function of a final operation. No recovery can be expected of a
/// function that never worked.
pub(crate) fn may_be_unsupported(
    failure: &FinalFailure,
    policy: &Policy,
    record: &RunRecord,
) -> bool {
    // Only the built-in client of Maelstrom's nodes has such reads.
    let is_built_in = matches!(policy.final_operations, FinalOperations::ReadsAfter(_));
    policy.is_described() && !is_built_in && record.ok.of(&failure.function) == 0
}
