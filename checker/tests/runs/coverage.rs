//! A valid run has had every requested fault, and a run that has started ends with results.

use std::path::Path;

use serde_json::{Value as Json, json};

use super::systems::has_disks;
use super::{
    forgetful_node, pretender, read_json, recorded_run, recorded_test, run, run_with, text,
};

fn results(store: &Path) -> Json {
    read_json(&store.join("latest/results.json"))
}

/// The descriptions of the faults of the latest run that had an effect.
fn effective(store: &Path) -> Vec<String> {
    let results = results(store);
    let faults = results["faults"].as_array().expect("a list").iter();
    let faults = faults.filter(|fault| fault["touched"].as_u64() > Some(0));
    faults.map(|fault| fault["what"].as_str().expect("text").to_string()).collect()
}

fn step(at_ms: u32, heal_ms: u32, fault: Json) -> Json {
    json!({ "at_ms": at_ms, "heal_ms": heal_ms, "fault": fault, "order": [1, 2, 3] })
}

#[test]
#[ignore = "slow"]
fn run_that_is_too_short_for_its_faults_gets_them_all() {
    let store = tempfile::tempdir().expect("a directory");
    let flags = "--nemesis kill:leader,pause --time-limit 1 --rate 60 --keys 2 --seed 1";
    let output = run(store.path()).args(flags.split(' ')).output().expect("it runs");
    assert_eq!(output.status.code(), Some(0), "{}", text(&output));
    let faults = effective(store.path());
    for kind in ["kill leader", "pause leader"] {
        assert!(faults.iter().any(|fault| fault.starts_with(kind)), "{kind}: {faults:?}");
    }
}

#[test]
#[ignore = "slow"]
fn partition_without_a_quorum_is_followed_by_one_with_operations() {
    let store = tempfile::tempdir().expect("a directory");
    let ring = step(100, 110, json!({ "partition": "majorities-ring" }));
    let mut test = recorded_test(500, &json!([ring]));
    (test["nemesis"], test["rate"]) = (json!(["partition"]), json!(60));
    let output = run(store.path()).arg("--replay").arg(recorded_run(store.path(), &test)).output();
    let said = text(&output.expect("it runs"));
    let faults = effective(store.path());
    assert!(faults.iter().any(|fault| fault.starts_with("partition leader")), "{faults:?}: {said}");
}

#[test]
#[ignore = "slow"]
fn load_without_a_time_limit_varies_and_ends_at_a_violation() {
    let store = tempfile::tempdir().expect("a directory");
    let mut command = run_with(store.path(), &forgetful_node(store.path()));
    let output =
        command.args(["--nemesis", "restart-all", "--seed", "1"]).output().expect("it runs");
    let said = text(&output);
    assert_eq!(output.status.code(), Some(1), "{said}");
    assert!(said.contains("checker: invalid, the load ends: "), "{said}");
    let mut test = read_json(&store.path().join("latest/test.json"));
    assert!(test["phases"].as_array().is_some_and(|phases| phases.len() > 1), "{test}");

    test["phases"][0]["keys"] = json!(0);
    let output = run(store.path()).arg("--replay").arg(recorded_run(store.path(), &test)).output();
    let output = output.expect("it runs");
    assert_eq!(output.status.code(), Some(254), "{}", text(&output));
}

#[test]
#[ignore = "slow"]
fn memory_runs_out_on_a_node_that_has_just_been_restarted() {
    let store = tempfile::tempdir().expect("a directory");
    if !has_disks(store.path()) {
        return;
    }
    // The second fault has to wait until the nodes are restarted.
    let steps = [step(100, 400, json!("restart-all")), step(200, 700, json!({ "memory": "all" }))];
    let mut test = recorded_test(1_000, &json!(steps));
    (test["nemesis"], test["rate"]) = (json!(["disk-slow"]), json!(100));
    let output = run(store.path()).arg("--replay").arg(recorded_run(store.path(), &test)).output();
    let said = text(&output.expect("it runs"));
    assert_eq!(results(store.path())["faults"][1]["touched"], 3, "{said}");
    assert!(!said.contains("the nemesis"), "{said}");
}

#[test]
#[ignore = "slow"]
fn failure_of_the_nemesis_is_a_reason_in_the_results() {
    let store = tempfile::tempdir().expect("a directory");
    // The checker cannot open the log for the next start.
    let script = r#"
        for data; do :; done # the last argument
        rm "$data/../node.log" && mkdir "$data/../node.log"
        exec "$node" "$@""#;
    let test = recorded_test(2_000, &json!([step(100, 200, json!({ "kill": "one" }))]));
    let mut command = run_with(store.path(), &pretender(store.path(), script));
    let output = command.arg("--replay").arg(recorded_run(store.path(), &test)).output();
    let output = output.expect("it runs");
    assert_eq!(output.status.code(), Some(3), "{}", text(&output));
    let reason = results(store.path())["reasons"][0].to_string();
    assert!(reason.contains("the checker failed: the nemesis: ") && reason.contains("node.log"));
}
