//! Quorate beside disk faults, which need a sandbox, and `--nemesis all` with and without one.

use std::process::Command;

use serde_json::{Value as Json, json};

use crate::shared::machine::{self, Feature};
use crate::shared::{Output, Project, Run, Text, eventually, interrupt, recorded_test, step};

const DISK_FAULTS: [&str; 3] = ["power-loss", "disk-full", "disk-slow"];

/// Runs `checker` with `--nemesis all`, and asserts that each kind is either used or named with a
/// reason. Returns the kinds that are left out. The run is interrupted as soon as it has started.
fn left_out(mut checker: Command, project: &Project) -> Vec<String> {
    let checker = checker.words("--nemesis all --keys 1").start();
    eventually("there is a history", || project.exists("store/latest/history.jsonl"));
    interrupt(&checker);
    let said = Output::of(checker);
    assert!(said.starts_with("vacuous") && said.contains("no cpu fault was injected"), "{said}");
    let named = said.lines().filter_map(|line| line.strip_prefix("leaving out "));
    let named = named.map(|line| line.split_once(" faults: ").expect("a reason").0.to_string());
    let named: Vec<String> = named.collect();
    let test = project.plan();
    let used = test["nemesis"].as_array().expect("a list");
    for kind in quorate_harness::faults::kinds::ALL
        .iter()
        .filter(|kind| !kind.is_opt_in && !kind.limits_rate)
    {
        let is_used = used.contains(&json!(kind));
        assert_ne!(is_used, named.contains(&kind.to_string()), "{kind}: {said}");
    }
    named
}

/// Replays these steps in a sandbox.
fn replay(project: &Project, time_limit_ms: u32, steps: &[Json]) -> Output {
    let mut test = recorded_test(time_limit_ms, steps);
    test["nemesis"] = json!(["kill", "disk-slow"]);
    project.replay(&test).finish()
}

#[test]
#[ignore = "slow"]
fn all_has_disk_faults_and_names_what_it_leaves_out() {
    let project = Project::new();
    let named = left_out(project.run(""), &project);
    let is_named = |kind: &str| named.iter().any(|name| name == kind);
    assert!(is_named("reset") && is_named("memory"), "{named:?}");
    assert_eq!(DISK_FAULTS.map(is_named), [!machine::has(Feature::Disk); 3]);
}

#[test]
#[ignore = "slow"]
fn all_runs_without_namespaces_or_devices() {
    if !machine::has(Feature::Disk) {
        // The test above shows the same on this machine.
        return;
    }
    // Each applies only within the namespaces that `unshare` creates.
    for restriction in [
        "echo 0 >/proc/sys/user/max_user_namespaces",
        "mount --bind /dev/null /dev/fuse",
        "mount --bind /dev/null /dev/net/tun",
    ] {
        let project = Project::new();
        let named = left_out(project.restricted(restriction, "run"), &project);
        assert!(DISK_FAULTS.iter().all(|kind| named.contains(&kind.to_string())), "{named:?}");
    }
}

#[test]
#[ignore = "slow"]
fn clock_beside_a_disk_fault_changes_the_monotonic_clock() {
    let project = Project::with(&[Feature::Disk]).filter(|_| machine::has_faketime());
    let Some(project) = project else { return };
    let options = "--nemesis clock,disk-slow --seed 1 --time-limit 7 --nemesis-interval 3";
    let said = project.run(options).expect(0, &[]);
    project.plan()["schedule"].to_string().has(&["percent"]).lacks(&["offset_ms"]);
    // Such a fault counts only if the uptime that a node reports proves it.
    assert!(!project.effective_faults("clock").is_empty(), "{said}");
}

#[test]
#[ignore = "slow"]
fn link_faults_take_effect_in_a_sandbox() {
    let Some(project) = Project::with(&[Feature::Disk]) else { return };
    let link_faults = [
        ("loss", json!({ "loss": 100 })),
        ("delay", json!({ "delay_ms": 5 })),
        ("duplicate", json!({ "duplicate": 300 })),
        ("reorder", json!({ "reorder": 300 })),
        ("corrupt", json!({ "corrupt": 100 })),
    ];
    let faults_at_once = link_faults.map(|(kind, link_faults)| {
        let fault = json!({ "weather": { "kind": kind, "target": "all", "weather": link_faults } });
        step(100..3_000, fault, &[1, 2, 3])
    });
    let said = replay(&project, 3_500, &faults_at_once);
    assert!(said.starts_with("valid "), "each fault has an effect: {said}");
    assert!(project.faults().len() >= faults_at_once.len(), "{said}");
}

#[test]
#[ignore = "slow"]
fn voters_are_killed_in_a_sandbox() {
    let Some(project) = Project::with(&[Feature::Disk]) else { return };
    let said = replay(&project, 6_500, &[step(100..6_000, json!("kill-voters"), &[1, 2, 3])]);
    assert!(said.starts_with("valid "), "{said}");
    assert!(project.history().contains("after their promise"), "the proxy sees a vote: {said}");
}
