//! Tests of the reasons that a run prints.

use std::path::Path;
use std::time::Duration;

use super::*;
use crate::exit_code::Verdict;
use crate::verdict::decide;
use crate::verdict::record::Fact;
use crate::verdict::tests::{changed, disk_failed, exited, fault, history, policy, record, tally};

/// The reasons, the remark on overload and the waivers of a run whose history is valid.
fn lines(record: &RunRecord) -> Vec<String> {
    let policy = &Policy { failover: Duration::from_secs(5), ..policy("kill") };
    let outcome = &decide(policy, record, history(Verdict::Valid));
    let dir = &RunDir::at(Path::new("run"));
    let output =
        Output { replay: "", plan: &Plan::default(), policy, dir, record, checked: None, outcome };
    let mut lines = output.reasons();
    lines.extend(output.overload().map(String::from));
    lines.extend(output.waivers().into_iter().map(|used| used.text));
    lines
}

#[track_caller]
fn assert_one_line(record: &RunRecord, words: &str) {
    let lines = lines(record);
    assert!(lines.len() == 1 && lines[0].contains(words), "{lines:?}");
}

#[test]
fn vacuous_run_has_one_reason_with_its_likely_cause() {
    let mut slow = record(&[(9, Fact::LoadExtended)]);
    slow.load.faults = vec![changed(fault("kill", "one"), |kill| kill.ok_during = tally([1; 3]))];
    assert_one_line(&slow, "more than its `failover` of 5 s");
    slow.lost_by_clients = 9;
    assert_one_line(&slow, ": correct the mistakes of the client");

    let mut short = record(&[]);
    short.load.unwritten_keys = vec![3, 7];
    assert_one_line(&short, "no write succeeded on 2 keys, such as k3");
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
    let exit = Fact::NodeExited {
        node: 2,
        exit: Default::default(),
        log_tail: String::from("a\nb"),
        former_error: None,
    };
    let lines = lines(&record(&[(5, exit)]));
    assert_eq!(lines[0].lines().count(), 1);
    assert_eq!(lines[1], "the last lines of nodes/2/node.log:\na\nb");
}
