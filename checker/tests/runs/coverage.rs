//! A valid run has had every requested fault, and a run that has started ends with results.

use serde_json::{Value as Json, json};

use crate::shared::machine::Feature;
use crate::shared::{Project, Run, Text, recorded_test, step};

/// Asserts that the latest run has a fault with an effect, whose description starts with `what`.
#[track_caller]
fn assert_effective(project: &Project, what: &str) {
    let (kind, _) = what.split_once(' ').expect("a kind and an aim");
    let is_it = |fault: &Json| fault["what"].as_str().expect("text").starts_with(what);
    assert!(project.effective_faults(kind).iter().any(is_it), "{what}: {}", project.results());
}

#[test]
#[ignore = "slow"]
fn run_that_is_too_short_for_its_faults_gets_them_all() {
    let project = Project::new();
    let options = "--nemesis kill:leader,pause --time-limit 1 --rate 60 --keys 2 --seed 1";
    project.run(options).expect(0, &[]);
    assert_effective(&project, "kill leader");
    assert_effective(&project, "pause leader");
}

#[test]
#[ignore = "slow"]
fn partition_without_a_quorum_is_followed_by_one_with_operations() {
    let project = Project::new();
    let ring = step(100..110, json!({ "partition": "majorities-ring" }), &[1, 2, 3]);
    let mut test = recorded_test(500, &[ring]);
    (test["nemesis"], test["rate"]) = (json!(["partition"]), json!(60));
    project.replay(&test).finish();
    assert_effective(&project, "partition leader");
}

#[test]
#[ignore = "slow"]
fn load_without_a_time_limit_varies_and_ends_at_a_violation() {
    let project = Project::new();
    let mut run = project.run_with(&project.forgetful_node(), "--nemesis restart-all --seed 1");
    run.expect(1, &["checker: invalid, the load ends: "]);
    let mut test = project.plan();
    assert!(test["phases"].as_array().is_some_and(|phases| phases.len() > 1), "{test}");

    test["phases"][0]["keys"] = json!(0);
    project.replay(&test).expect(254, &[]);
}

#[test]
#[ignore = "slow"]
fn memory_runs_out_on_a_node_that_has_just_been_restarted() {
    let Some(project) = Project::with(&[Feature::Disk]) else { return };
    // The second fault has to wait until the nodes are restarted.
    let restart = step(100..400, json!("restart-all"), &[1, 2, 3]);
    let memory = step(200..700, json!({ "memory": "all" }), &[1, 2, 3]);
    let mut test = recorded_test(1_000, &[restart, memory]);
    (test["nemesis"], test["rate"]) = (json!(["disk-slow"]), json!(100));
    let said = project.replay(&test).finish();
    assert_eq!(project.faults()[1]["touched"], 3, "{said}");
    said.lacks(&["the nemesis"]);
}

#[test]
#[ignore = "slow"]
fn failure_of_the_nemesis_is_a_reason_in_the_results() {
    let project = Project::new();
    // The checker cannot open the log for the next start.
    let script = r#"
        for data; do :; done # the last argument
        rm "$data/../node.log" && mkdir "$data/../node.log"
        exec "$node" "$@""#;
    project.record(&recorded_test(2_000, &[step(100..200, json!({ "kill": "one" }), &[1, 2, 3])]));
    project.run_with(&project.pretender(script), "--replay recorded").expect(3, &[]);
    let reason = project.results()["reasons"][0].to_string();
    reason.has(&["the checker failed: the nemesis: ", "node.log"]);
}
