//! Tests of the reasons that a run prints.

use std::path::Path;
use std::time::Duration;

use quorate_harness::load::Failures;

use super::*;
use crate::commands::line::tests::plan_of;
use crate::exit_code::Verdict;
use crate::storage::Results;
use crate::verdict::decide;
use crate::verdict::record::Fact;
use crate::verdict::tests::{
    changed, disk_failed, exited, facts, fault, history, policy, record, seeded, tally,
};

/// Calls `read` with the output of a run whose history is valid.
fn with_output<T>(plan: &Plan, record: &RunRecord, read: impl FnOnce(&Output<'_>) -> T) -> T {
    let policy = &Policy { failover: Duration::from_secs(5), ..policy("kill") };
    let outcome = &decide(policy, record, history(Verdict::Valid));
    let dir = &RunDir::at(Path::new("run"));
    read(&Output { replay: "", plan, policy, dir, record, checked: None, outcome })
}

/// The reasons, the remark on overload and the waivers of a run whose history is valid.
fn lines(record: &RunRecord) -> Vec<String> {
    with_output(&Plan::default(), record, |output| {
        let mut lines = output.reasons();
        lines.extend(output.overload().map(String::from));
        lines.extend(output.waivers().into_iter().map(|used| used.text));
        lines
    })
}

fn printed_remedies(output: &Output<'_>) -> String {
    text::lines_of_remedies(&output.results().rules_with_remedies())
}

fn remedies(record: &RunRecord) -> String {
    with_output(&Plan::default(), record, printed_remedies)
}

#[track_caller]
fn assert_one_line(record: &RunRecord, words: &str) {
    let lines = lines(record);
    assert!(lines.len() == 1 && lines[0].contains(words), "{lines:?}");
}

#[test]
fn vacuous_run_has_one_reason_with_its_likely_cause() {
    let mut slow = record(&[(9, Fact::LoadExtended)]);
    slow.load.faults = vec![changed(fault("kill", "one"), |kill| {
        kill.ok_during = tally([1; 3]);
        kill.record.write_outage_ns = slow.ended_ns;
    })];
    assert_one_line(&slow, "during kill faults: the system did not recover in time");
    assert!(remedies(&slow).contains("more than its `failover` of 5 s"));
    slow.lost_by_clients = 9;
    assert_one_line(&slow, ": mistakes of the client");
    assert!(remedies(&slow).contains(": correct the mistakes of the client"));

    let mut short = record(&[]);
    short.load.unwritten_keys = vec![3, 7];
    assert_one_line(&short, "no write succeeded on 2 keys, such as k3");
}

/// The record of a load of 10 s at a simulated store, which answers at most `capacity` operations per
/// second. `cas_fails`: whether nearly each compare-and-set ends with an error.
fn simulate(rng: &mut fastrand::Rng, rate: f64, capacity: f64, cas_fails: bool) -> RunRecord {
    let mut record = record(&[(10, Fact::LoadExtended), (10, Fact::LoadEnded)]);
    let mut ok = [0; 3];
    let mut cas = Failures { last_error: String::from("disk is full"), ..Failures::default() };
    let answered = (10.0 * rate.min(capacity) * (0.7 + 0.6 * rng.f64())) as u64;
    for _ in 0..answered {
        match rng.usize(..3) {
            2 if cas_fails && ok[2] > 0 => cas.errors += 1,
            2 if !cas_fails && rng.bool() => cas.mismatches += 1,
            function => ok[function] += 1,
        }
    }
    record.load.ok = tally(ok);
    record.ok = tally(ok.map(|count| count + 10));
    record.load.availability.answered = answered;
    record.load.availability.failures.insert(String::from("cas"), cas);
    record
}

#[test]
fn too_few_successes_are_blamed_on_their_planted_cause() {
    const SIGNS: [&str; 3] = ["--rate", "too slow", "disk is full"];
    let mut rng = seeded();
    let [slow_load, fast_load] = [1, 100].map(|rate| plan_of(&format!("--seed 1 --rate {rate}")));
    let mut vacuous = [0; 3];
    for _ in 0..300 {
        let cause = rng.usize(..3);
        let (plan, capacity) = match cause {
            0 => (&slow_load, 2.0 + 500.0 * rng.f64()),
            1 => (&fast_load, 0.5 + 2.0 * rng.f64()),
            _ => (&fast_load, 100.0),
        };
        let rate = plan.load.requested_rate().expect("it has a rate");
        let record = simulate(&mut rng, rate, capacity, cause == 2);
        let text = with_output(plan, &record, |output| {
            output.reasons().join("\n") + &printed_remedies(output)
        });
        if text.starts_with("only") {
            vacuous[cause] += 1;
            let named = SIGNS.map(|sign| text.contains(sign));
            assert_eq!(named, [0, 1, 2].map(|one| one == cause), "{rate} {capacity}: {text}");
        }
    }
    assert!(vacuous.iter().all(|count| *count > 30), "{vacuous:?}");
}

#[test]
fn each_finding_is_printed_and_stored_with_its_rule_and_a_remedy() {
    for (fact, _) in facts(2).into_iter().filter(|(_, verdict)| *verdict != Verdict::Valid) {
        for doubt in [None, Some(Fact::LoadInterrupted), Some(Fact::ClusterOfUser)] {
            let events = Vec::from_iter(
                doubt.map(|doubt| (1, doubt)).into_iter().chain([(5, fact.clone())]),
            );
            let (text, results) = with_output(&Plan::default(), &record(&events), |output| {
                (printed_remedies(output), output.results())
            });
            let stored: Results =
                serde_json::from_value(results.json(&[])).expect("it is read again");
            let first = &stored.findings[0];
            let remedy = first.remedy.as_ref().expect("a remedy");
            assert!(text.starts_with(&format!("  rule: {} · ", first.rule)), "{text}");
            assert!(remedy.len() > 10 && text.contains(remedy), "{text}");
            assert_eq!(stored.causes[0].remedy.as_ref(), stored.rules_with_remedies().first());
        }
    }
}

#[test]
fn remedy_of_a_waived_finding_is_that_of_its_waiver() {
    let starved = Fact::NodeStarved { node: Some(2), what: String::new() };
    let record = record(&[(4, starved), (5, Fact::NodeUnresponsive { node: 2 })]);
    let line = "  rule: node-silent · waiver: starved · remedy: use a quieter machine, or --deterministic\n";
    assert_eq!(remedies(&record), line);
}

#[test]
fn crash_explains_the_missing_coverage() {
    let mut crashed = record(&[(5, exited(2)), (6, Fact::LoadEnded)]);
    crashed.load.faults.clear();
    assert_one_line(&crashed, "node 2 ended unexpectedly during the load");
    let later = record(&[(6, Fact::LoadEnded), (7, exited(2))]);
    assert_one_line(&later, "unexpectedly after the load");
}

#[test]
fn overload_is_named_only_if_it_can_explain_the_verdict() {
    let mut record =
        record(&[(9, Fact::MachineOverloaded { sentence: String::from("overloaded") })]);
    assert_eq!(lines(&record), [""; 0]);
    record.load.ok = tally([20, 20, 1]);
    assert_eq!(lines(&record)[1], "overloaded");
}

#[test]
fn waiver_of_a_valid_run_is_listed() {
    let record = record(&[(2, disk_failed(1)), (3, exited(1)), (4, exited(1))]);
    let line = "n1 ended 2 times after a failure of its disk, first after the disk-error at 2.0 s";
    assert_one_line(&record, line);
}

#[test]
fn outage_has_its_start_and_its_fault_even_if_it_has_ended() {
    let error = String::from("timeout");
    let silent =
        Fact::NodeSilent { node: 2, since_ns: 4_900_000_000, error, log_tail: String::new() };
    let mut record = record(&[(40, silent)]);
    record.load.faults[0].record.started = 5_000_000_000;
    assert_one_line(&record, "n2 stopped answering at 5.0 s, after the kill at 5.0 s");
}

#[test]
fn log_of_a_crashed_node_is_not_part_of_the_main_reason() {
    let exit =
        Fact::NodeExited { node: 2, exit: Default::default(), log_tail: String::from("a\nb") };
    let lines = lines(&record(&[(5, exit)]));
    assert_eq!(lines[0].lines().count(), 1);
    assert_eq!(lines[1], "the last lines of nodes/2/node.log:\na\nb");
}
