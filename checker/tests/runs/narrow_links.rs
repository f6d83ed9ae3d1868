//! The fault `bandwidth`: it finds a store that stalls on narrow links, and accuses no sound one.

use std::process::Output;

use crate::machine::{self, Feature};
use crate::{read_json, shared, text};

/// Runs the Raft of the calibration. Returns the output, and the rules that it has broken.
fn run_raft(options: &str) -> (Output, Vec<String>) {
    shared::example("raft-store");
    let store = tempfile::tempdir().expect("a directory");
    let mut command = shared::checker();
    command.args(["run", crate::search::RAFT, "--store"]).arg(store.path());
    command.args("--seed 1 --keys 1 --time-limit 3 --nemesis bandwidth:all".split(' '));
    let output = command.args(options.split(' ')).output().expect("it runs");

    let results = read_json(&store.path().join("latest/results.json"));
    let findings = results["findings"].as_array().into_iter().flatten();
    let rules = findings.filter_map(|finding| finding["rule"].as_str().map(String::from));
    (output, rules.collect())
}

#[test]
#[ignore = "slow"]
fn datagram_that_overflows_the_queue_is_a_congestion_collapse() {
    if !machine::has(Feature::Scheduler) {
        return;
    }
    // The kernel cuts a value into IP fragments, and each repeat loses the last of them.
    let (output, rules) = run_raft("--set transport=udp --rate 10 --value-size 30k");
    assert_eq!(output.status.code(), Some(4), "{}", text(&output));
    assert!(rules.contains(&String::from("congestion-collapse")), "{rules:?}");
    assert!(text(&output).contains("overflows the queue"), "{}", text(&output));
}

#[test]
#[ignore = "slow"]
fn same_store_over_tcp_is_valid() {
    if !machine::has(Feature::Scheduler) {
        return;
    }
    let (output, _) = run_raft("--set transport=tcp --rate 10 --value-size 30k --deterministic");
    assert_eq!(output.status.code(), Some(0), "{}", text(&output));
}
