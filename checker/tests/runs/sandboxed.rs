//! Quorate beside disk faults, which need a sandbox, and `--nemesis all` with and without one.

use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};

use serde_json::{Value as Json, json};

use super::clocks::has_faketime;
use super::systems::has_disks;
use super::{eventually, interrupt, read_json, recorded_run, recorded_test, run, text};

const DISK_FAULTS: [&str; 3] = ["power-loss", "disk-full", "disk-slow"];

/// Runs `checker` with `--nemesis all`, and asserts that each kind is either used or named with a
/// reason. Returns the kinds that are left out. The run is interrupted as soon as it has started.
fn left_out(mut checker: Command, store: &Path) -> Vec<String> {
    checker.args(["--nemesis", "all", "--keys", "1"]).stdout(Stdio::piped()).stderr(Stdio::piped());
    let checker = checker.spawn().expect("it runs");
    eventually("there is a history", || store.join("latest/history.jsonl").exists());
    interrupt(&checker);
    let said = text(&checker.wait_with_output().expect("it ends"));
    assert!(said.starts_with("vacuous") && said.contains("no cpu fault was injected"), "{said}");
    let named = said.lines().filter_map(|line| line.strip_prefix("leaving out "));
    let named = named.map(|line| line.split_once(" faults: ").expect("a reason").0.to_string());
    let named: Vec<String> = named.collect();
    let test = read_json(&store.join("latest/test.json"));
    let used = test["nemesis"].as_array().expect("a list");
    for kind in <checker::nemesis::Kind as clap::ValueEnum>::value_variants() {
        assert_ne!(
            used.contains(&json!(kind)),
            named.contains(&kind.to_string()),
            "{kind}: {said}"
        );
    }
    named
}

/// The faults of the latest run.
fn faults(store: &Path) -> Vec<Json> {
    read_json(&store.join("latest/results.json"))["faults"].as_array().expect("a list").clone()
}

/// Replays these steps in a sandbox, and returns the output.
fn replay(store: &Path, time_limit_ms: u32, steps: &Json) -> String {
    let mut test = recorded_test(time_limit_ms, steps);
    test["nemesis"] = json!(["kill", "disk-slow"]);
    let output = run(store).arg("--replay").arg(recorded_run(store, &test)).output();
    text(&output.expect("it runs"))
}

#[test]
#[ignore = "slow"]
fn all_has_disk_faults_and_names_what_it_leaves_out() {
    let store = tempfile::tempdir().expect("a directory");
    let (named, has_disks) = (left_out(run(store.path()), store.path()), has_disks(store.path()));
    let is_named = |kind: &str| named.iter().any(|name| name == kind);
    assert!(is_named("reset") && is_named("memory"), "{named:?}");
    assert_eq!(DISK_FAULTS.map(is_named), [!has_disks; 3]);
}

#[test]
#[ignore = "slow"]
fn all_runs_without_namespaces_or_devices() {
    if !has_disks(Path::new(".")) {
        // The test above shows the same on this machine.
        return;
    }
    // Each applies only within the namespaces that `unshare` creates.
    for restriction in [
        "echo 0 >/proc/sys/user/max_user_namespaces",
        "mount --bind /dev/null /dev/fuse",
        "mount --bind /dev/null /dev/net/tun",
    ] {
        let store = tempfile::tempdir().expect("a directory");
        let (checker, mut restricted) = (run(store.path()), Command::new("unshare"));
        restricted.args(["--map-root-user", "--mount", "sh", "-c"]);
        restricted.arg(format!(r#"{restriction} && exec "$0" "$@""#));
        restricted.arg(checker.get_program()).args(checker.get_args());
        let named = left_out(restricted, store.path());
        assert!(DISK_FAULTS.iter().all(|kind| named.contains(&kind.to_string())), "{named:?}");
    }
}

#[test]
#[ignore = "slow"]
fn clock_beside_a_disk_fault_changes_the_monotonic_clock() {
    let store = tempfile::tempdir().expect("a directory");
    if !has_disks(store.path()) || !has_faketime() {
        return;
    }
    let mut command = run(store.path());
    command.args(["--nemesis", "clock,disk-slow", "--seed", "1", "--time-limit", "7"]);
    let output = command.args(["--nemesis-interval", "3"]).output().expect("it runs");
    assert_eq!(output.status.code(), Some(0), "{}", text(&output));
    let schedule = read_json(&store.path().join("latest/test.json"))["schedule"].to_string();
    assert!(schedule.contains("percent") && !schedule.contains("offset_ms"), "{schedule}");
    // Such a fault counts only if the uptime that a node reports proves it.
    let is_proven = |fault: &Json| fault["kind"] == "clock" && fault["touched"].as_u64() > Some(0);
    assert!(faults(store.path()).iter().any(is_proven), "{}", text(&output));
}

#[test]
#[ignore = "slow"]
fn link_faults_take_effect_in_a_sandbox() {
    let store = tempfile::tempdir().expect("a directory");
    if !has_disks(store.path()) {
        return;
    }
    let link_faults = [
        ("loss", json!({ "loss": 100 })),
        ("delay", json!({ "delay_ms": 5 })),
        ("duplicate", json!({ "duplicate": 300 })),
        ("reorder", json!({ "reorder": 300 })),
        ("corrupt", json!({ "corrupt": 100 })),
    ];
    let faults_at_once = link_faults.map(|(kind, link_faults)| {
        let fault = json!({ "weather": { "kind": kind, "target": "all", "weather": link_faults } });
        json!({ "at_ms": 100, "heal_ms": 3_000, "fault": fault, "order": [1, 2, 3] })
    });
    let said = replay(store.path(), 3_500, &json!(faults_at_once));
    assert!(said.starts_with("valid "), "each fault has an effect: {said}");
    assert!(faults(store.path()).len() >= faults_at_once.len(), "{said}");
}

#[test]
#[ignore = "slow"]
fn voters_are_killed_in_a_sandbox() {
    let store = tempfile::tempdir().expect("a directory");
    if !has_disks(store.path()) {
        return;
    }
    let step =
        json!({ "at_ms": 100, "heal_ms": 6_000, "fault": "kill-voters", "order": [1, 2, 3] });
    let said = replay(store.path(), 6_500, &json!([step]));
    assert!(said.starts_with("valid "), "{said}");
    let history = fs::read_to_string(store.path().join("latest/history.jsonl")).expect("a history");
    assert!(history.contains("after their promise"), "the proxy sees a vote: {said}");
}
