//! Records with known verdicts.

use Verdict::{Crashed, Invalid, Unknown, Unproven, Vacuous, Valid};
use quorate_harness::load::Failures;

use super::*;
use crate::verdict::record::CheckerPart;

/// Facts about a node, each with the verdict of a run that is otherwise valid.
pub(crate) fn facts(node: u16) -> Vec<(Fact, Verdict)> {
    let text = String::new;
    let bottleneck = quorate_lab::proxy::Bottleneck { rate_kbit: 1, queue_bytes: 1 };
    let error = text();
    let congested =
        Fact::LinksCongested { since_ns: 0, waited_ns: 9, bottleneck, moved_bytes: 1, error };
    vec![
        (Fact::CheckerFailed { part: CheckerPart::Records, error: text() }, Unproven),
        (Fact::NodesFrozen, Unproven),
        (Fact::ReplicasDiffer { detail: text() }, Invalid),
        (Fact::Alarm { node, line: text() }, Invalid),
        (exited(node), Crashed),
        (Fact::NodeUnresponsive { node }, Crashed),
        (Fact::NodeSilent { node, since_ns: 0, error: text(), log_tail: text() }, Crashed),
        (Fact::NodeNotReady { node, fatal_message: None, error: text() }, Crashed),
        (Fact::WritesStalled { since_ns: 0, error: text() }, Crashed),
        (congested, Crashed),
        (Fact::ProtocolError { error: text() }, Crashed),
        (Fact::FinalReadFailed { node, failure: failure("read") }, Crashed),
        (Fact::FinalWriteFailed { node: None, failure: failure("write") }, Crashed),
        (Fact::ReplicasLag { detail: text() }, Crashed),
        (Fact::ReplicaDoesNotVote { node, group: 0 }, Crashed),
        (Fact::MemberChangeUnfinished { node }, Crashed),
        (Fact::BudgetExceeded { what: text() }, Unknown),
        (Fact::StartFailed { error: text(), is_of_node: true, fatal_message: None }, Vacuous),
        (Fact::NodeGivenUp { node, cause: POWER_LOSS }, Vacuous),
        (Fact::CommandFailed { error: text() }, Vacuous),
        (Fact::FunctionStalled { function: text() }, Vacuous),
        (Fact::ClientUnreliable, Vacuous),
        (Fact::SeveralLeaders { what: text() }, Vacuous),
        (Fact::DataElsewhere, Vacuous),
        (Fact::ReplicaStale(Default::default()), Crashed),
        (Fact::WriteLost(Default::default()), Invalid),
        (Fact::FinalChecksInterrupted, Vacuous),
        (Fact::CheckerFailed { part: CheckerPart::Nemesis, error: text() }, Vacuous),
        (disk_failed(node), Valid),
        (Fact::DiskRecovered { node }, Valid),
        (Fact::InexactFault { limit: text() }, Valid),
        (Fact::LoadInterrupted, Valid),
        (Fact::ClusterOfUser, Valid),
        (Fact::MachineOverloaded { sentence: text() }, Valid),
    ]
}

/// The outcome of a run with kills, these facts and this verdict on its history.
fn outcome(facts: &[(u64, Fact)], verdict: Verdict) -> Outcome {
    decide(&policy("kill"), &record(facts), history(verdict))
}

#[test]
fn verdict_of_a_good_run_is_that_of_its_history() {
    for verdict in [Valid, Vacuous, Unknown, Invalid, Unproven] {
        assert_eq!(outcome(&[], verdict).verdict, verdict);
    }
}

#[test]
fn each_fact_has_its_verdict_and_the_worst_verdict_wins() {
    for (fact, verdict) in facts(2) {
        let record = record(&[(5, fact.clone())]);
        assert_eq!(judged(&policy("kill"), &record).0, verdict, "{fact:?}");

        let violation = HistoryVerdict { verdict: Invalid, violation_ns: Some(SECOND) };
        let expected = if fact == Fact::NodesFrozen { Invalid } else { verdict.max(Invalid) };
        assert_eq!(decide(&policy("kill"), &record, violation).verdict, expected, "{fact:?}");
    }
}

#[test]
fn disk_failure_allows_only_its_own_node_to_exit_and_only_until_it_has_recovered() {
    for (time_s, node, expected) in
        [(1, 2, Crashed), (3, 2, Valid), (3, 1, Crashed), (5, 2, Crashed)]
    {
        let facts =
            [(2, disk_failed(2)), (4, Fact::DiskRecovered { node: 2 }), (time_s, exited(node))];
        assert_eq!(judged(&policy("kill"), &record(&facts)).0, expected, "n{node} at {time_s} s");
    }
    assert_eq!(outcome(&[(2, disk_failed(2))], Invalid).verdict, Invalid);
}

#[test]
fn doubt_weakens_only_a_later_violation() {
    for (doubt, weakened) in [
        (Fact::CommandFailed { error: String::new() }, Vacuous),
        (Fact::InexactFault { limit: String::new() }, Unknown),
        (Fact::BudgetExceeded { what: String::new() }, Unknown),
    ] {
        for (seen_s, expected) in [(4, Invalid), (6, weakened)] {
            let facts = [(5, doubt.clone()), (seen_s, Fact::ViolationSeen)];
            assert_eq!(outcome(&facts, Invalid).verdict, expected, "{doubt:?}");
        }
    }
}

#[test]
fn final_operation_that_a_foreign_client_never_performed_accuses_no_system() {
    let policy = Policy { client: ClientKind::Described, ..policy("kill") };
    for (function, expected) in [("read", Crashed), ("drain", Vacuous)] {
        let record = record(&[(99, Fact::FinalReadFailed { node: 1, failure: failure(function) })]);
        assert_eq!(judged(&policy, &record).0, expected);
    }
}

#[test]
fn load_of_fixed_length_may_lack_a_cas_only_after_a_few_mismatches() {
    let policy = Policy { coverage: Coverage::FixedLength, ..policy("kill") };
    for (mismatches, errors, expected) in [(3, 0, Valid), (0, 3, Vacuous), (156, 0, Vacuous)] {
        let mut record = record(&[]);
        record.load.ok = tally([20, 20, 0]);
        let failures = Failures { redirects: 0, mismatches, errors, last_error: String::new() };
        record.load.availability.failures.insert(String::from("cas"), failures);
        assert_eq!(judged(&policy, &record).0, expected, "{mismatches} {errors}");
    }
}

#[test]
fn declared_delete_that_always_fails_makes_a_run_vacuous() {
    let mut record = record(&[]);
    record.load.availability.failures.entry(String::from("delete")).or_default().errors = 5;
    assert_eq!(judged(&policy("kill"), &record), (Vacuous, vec!["few-successes"]));
}

#[test]
fn low_availability_is_invalid_unless_a_crash_explains_it() {
    let policy = Policy { availability_min: Some(1.0), ..policy("kill") };
    let mut record = record(&[]);
    record.totals.invoked = record.ok.sum() + 1;
    assert_eq!(judged(&policy, &record), (Invalid, vec!["unavailable"]));
    record.add_at_end(exited(1));
    assert_eq!(judged(&policy, &record), (Crashed, vec!["node-exited"]));
}

#[test]
fn default_kinds_count_as_unnamed() {
    assert_eq!(policy_of("--nodes 3").load.unnamed.len(), 5);
    assert_eq!(policy_of("--nemesis kill,pause,partition").load.unnamed, []);
}

#[test]
fn after_an_interrupt_only_what_needs_no_preparation_accuses() {
    for (fact, verdict) in facts(2).into_iter().filter(|(_, verdict)| verdict.is_accusation()) {
        let verdict_at =
            |time_s| outcome(&[(5, Fact::LoadInterrupted), (time_s, fact.clone())], Valid).verdict;
        let stands = verdict == Invalid
            || matches!(fact, Fact::NodeExited { .. } | Fact::ProtocolError { .. });
        assert_eq!(verdict_at(4), verdict, "{fact:?}");
        assert_eq!(verdict_at(6), if stands { verdict } else { Vacuous }, "{fact:?}");
    }
    assert!(outcome(&[(5, Fact::LoadInterrupted)], Invalid).has_evidence());
}

#[test]
fn of_all_facts_a_search_tolerates_only_a_node_that_stays_down() {
    for (fact, _) in facts(2) {
        let is_tolerated = outcome(&[(5, fact.clone())], Valid).lacks_only_coverage();
        assert_eq!(is_tolerated, matches!(fact, Fact::NodeGivenUp { .. }), "{fact:?}");
    }
}
