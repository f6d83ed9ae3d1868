//! The table of rules. Each rule turns what a run has seen, or lacks, into a finding with a verdict.
//! The manual has the same table, with the condition of each rule in words.

use super::coverage::has_misfired;
use super::observation::Observation;
use super::record::{CheckerPart, Fact, FinalFailure, RunRecord};
use crate::exit_code::Verdict;
use crate::plan::{FinalOperations, Policy, VIOLATION_RULE};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Rule {
    /// Its name in the manual and in `results.json`.
    pub name: &'static str,
    pub verdict: Verdict,
    pub condition: &'static str,
    /// Whether it only means that too little has happened. Other seeds of a search can make up for that.
    pub is_coverage: bool,
}

/// Defines a constant for each rule, and the list of all.
macro_rules! rules {
    ($($constant:ident, $name:expr, $verdict:ident, $(is_coverage: $is_coverage:literal,)? $condition:literal;)*) => {
        $(pub(crate) const $constant: Rule =
            Rule { name: $name, verdict: Verdict::$verdict, condition: $condition,
                is_coverage: false $(|| $is_coverage)? };)*

        pub(crate) const ALL: &[Rule] = &[$($constant),*];
    };
}

rules! {
    UNPROVEN, "unproven", Unproven,
        "the checker cannot write or read its own records, or its checks contradict each other";
    VIOLATION, VIOLATION_RULE, Invalid,
        "no correct system could have given the replies in the history";
    REPLICAS_DIFFER, "replicas-differ", Invalid,
        "two replicas are at the same position, but their data differs";
    ALARM, "alarm", Invalid,
        "the log of a node contains a word of the description's `alarm`";
    ASSERTION, "assertion", Invalid,
        "a node, a client or a command reported a failed assertion";
    COMMAND, "command", Invalid,
        "a file of the description's `commands` ended with an exit code other than 0, 126 or 127";
    EXPECTATION, "expectation", Invalid,
        "an `expect` line of a schedule failed";
    UNAVAILABLE, "unavailable", Invalid,
        "fewer operations succeeded than Maelstrom's `--availability` demands";
    NODE_EXITED, "node-exited", Crashed,
        "a node ended, although no fault killed it";
    NODE_SILENT, "node-silent", Crashed,
        "a node did not serve, or was not ready, for the recovery time without a fault";
    WRITES_STALLED, "writes-stalled", Crashed,
        "writes, or during a fault any function on some key, were out for the recovery time while no node was lost, or a late element did not show in three times that time";
    NO_FAILOVER, "no-failover", Crashed,
        "a function on some key was out for the recovery time while a minority was down, which the system \
         claims to survive";
    OUTAGE, "long-outage", Crashed,
        "a function on some key was out for longer than the description's `failover` allows, while the system claimed to survive the active faults";
    CONGESTION_COLLAPSE, "congestion-collapse", Crashed,
        "no write succeeded for the recovery time during `bandwidth`, although its links had time for \
         all data of the run";
    WATCH_STALE, "watch-stale", Crashed,
        "a node accepted watches that require a leader, but sent no new event for twice the allowed gap between writes";
    FINAL_READ_FAILED, "final-read-failed", Crashed,
        "a final read kept failing";
    FINAL_WRITE_FAILED, "final-write-failed", Crashed,
        "a final write kept failing";
    REPLICA_BEHIND, "replica-behind", Crashed,
        "after the healing, a replica did not catch up, vote or finish its change of membership";
    PROTOCOL_ERROR, "protocol-error", Crashed,
        "a node broke Maelstrom's protocol, or did not start in `maelstrom test`";
    UNDECIDED, "undecided", Unknown,
        "the check of the history reached its limit on time or memory";
    BUDGET_EXCEEDED, "budget-exceeded", Unknown,
        "a node exceeded a budget of the run, or a running cluster is nearly full";
    COMMAND_TIMEOUT, "command-timeout", Unknown,
        "a file of the description's `commands` did not end within `command_timeout` without a fault";
    INCOMPLETE, "incomplete", Vacuous,
        "the nodes or a command did not start, the faults stopped early, or the final \
         checks were cut short";
    CLIENT_FAILED, "client-failed", Vacuous,
        "the client recorded wrong results, lacks a final operation, or caused the failures \
         itself";
    NEVER_SERVED, "never-served", Vacuous,
        "no write succeeded for the recovery time after the start, so no fault was injected";
    DESCRIPTION_WRONG, "description-wrong", Vacuous,
        "several nodes claimed to lead before any fault, or the nodes keep their data outside their directories";
    ASSERTION_UNREADABLE, "assertion-unreadable", Vacuous,
        "a line of assertions is malformed, too long, cut off, buffered or in another file, and so \
         may hide a failure";
    COMMAND_MISSPELT, "command-misspelt", Vacuous,
        "a program among the description's `commands` has nearly the name of a command";
    LINE_UNTESTED, "line-untested", Vacuous,
        "too few operations were tried during an `expect` line, a wait for writes reached its limit, or the load ended before such a line";
    OUTAGE_WITHOUT_FAILOVER, "long-outage", Vacuous,
        "an outage was too long for the claim of a system that does not state its `failover`";
    OUTAGE_UNPROVEN, "aim-untested", Vacuous,
        "a schedule has an outage that may be too long, but clients tried too seldom to be sure, or nodes were still recovering";

    // The minimum coverage.
    NODE_STAYED_DOWN, "incomplete", Vacuous, is_coverage: true,
        "a node refused to start after a failure of its disk, so its data was not checked";
    FEW_SUCCESSES, "few-successes", Vacuous, is_coverage: true,
        "fewer than five operations of some function succeeded";
    NO_OVERLAP, "no-overlap", Vacuous, is_coverage: true,
        "the run has several clients, but fewer than five operations overlapped another";
    UNWRITTEN_KEY, "unwritten-key", Vacuous, is_coverage: true,
        "a key has no successful write";
    FAULT_MISSING, "fault-missing", Vacuous, is_coverage: true,
        "a requested kind or aim of fault had no effect, or all faults that were aimed at the \
         leader missed it";
    KIND_UNTESTED, "kind-untested", Vacuous, is_coverage: true,
        "some function did not succeed just before and after a kind of fault, or five times while \
         that kind left a majority";
    AIM_UNTESTED, "aim-untested", Vacuous, is_coverage: true,
        "writes did not succeed until the end of any fault with an aim that the system claims to survive";
    FINAL_CHECK_MISSING, "final-check-missing", Vacuous, is_coverage: true,
        "the final reads of a node, the final writes or the comparison of replicas did not take \
         place";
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
        Verdict::Vacuous if !policy.has_client => None,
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
            if policy.has_foreign_client && record.load.availability.writes.served == 0 =>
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
        Fact::StartFailed { is_of_node: true, .. } if policy.must_start => PROTOCOL_ERROR,
        Fact::BudgetExceeded { .. } => BUDGET_EXCEEDED,

        Fact::NodeGivenUp { .. } => NODE_STAYED_DOWN,
        Fact::StartFailed { .. }
        | Fact::CommandFailed { .. }
        | Fact::TestCommandNotStarted { .. }
        | Fact::FunctionStalled { .. }
        | Fact::OtherCheckout { .. }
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
    policy.has_foreign_client && !is_built_in && record.ok.of(&failure.function) == 0
}
