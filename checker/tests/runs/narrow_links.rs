//! The fault `bandwidth`: it finds a store that stalls on narrow links, and accuses no sound one.

use crate::fixtures::RAFT;
use crate::shared::machine::Feature;
use crate::shared::{self, Project};

/// Runs the Raft of the calibration, and asserts the exit code and parts of the output.
fn run_raft(options: &str, code: i32, parts: &[&str]) -> Option<Project> {
    let project = Project::with(&[Feature::Scheduler])?;
    shared::example("raft-store");
    let load = "--seed 1 --keys 1 --time-limit 3 --rate 10 --value-size 30k";
    project.expect(&format!("run {RAFT} {load} --nemesis bandwidth:all {options}"), code, parts);
    Some(project)
}

#[test]
#[ignore = "slow"]
fn datagram_that_overflows_the_queue_is_a_congestion_collapse() {
    // The kernel cuts a value into IP fragments, and each repeat loses the last of them.
    let Some(project) = run_raft("--set transport=udp", 4, &["overflows the queue"]) else {
        return;
    };
    let results = project.results();
    let mut findings = results["findings"].as_array().into_iter().flatten();
    assert!(findings.any(|finding| finding["rule"] == "congestion-collapse"), "{results}");
}

#[test]
#[ignore = "slow"]
fn same_store_over_tcp_is_valid() {
    run_raft("--set transport=tcp --deterministic", 0, &[]);
}
