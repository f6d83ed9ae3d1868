//! Runs in which members change.

use std::fs;
use std::ops::Range;
use std::path::Path;

use serde_json::{Value as Json, json};

use super::systems::has_disks;
use super::{node, pretender, read_json, recorded_run, recorded_test, run_with, text};

/// The script that runs `kv` unchanged.
const KV: &str = r#"exec "$kv" "$@""#;

/// A fault that is active during `time_ms`, and prefers the nodes in `order`.
fn step(time_ms: Range<u32>, fault: Json, order: [u16; 3]) -> Json {
    json!({"at_ms": time_ms.start, "heal_ms": time_ms.end, "fault": fault, "order": order})
}

/// The first fault of most runs: `"remove"` or `"replace"` node 1.
fn change(verb: &str) -> Json {
    step(300..2_300, json!({verb: "one"}), [1, 2, 3])
}

/// Runs `steps`, with `script` in place of the program `$kv`. Asserts the exit code, and returns the
/// output of the script.
fn replay(store: &Path, nemesis: &[&str], steps: &[Json], script: &str, code: i32) -> String {
    let script = format!("kv='{}'\n{script}", node().with_file_name("kv").display());
    fs::rename(pretender(store, &script), store.join("kv")).expect("ours");
    let program = pretender(store, r#"exec "$node" "$@""#);
    let mut test = recorded_test(3_000 * steps.len() as u32, &json!(steps));
    test["nemesis"] = json!(nemesis);
    let recorded = recorded_run(store, &test);
    let output = run_with(store, &program).arg("--replay").arg(recorded).output().expect("it runs");
    let log = fs::read_to_string(store.join("latest/nodes/members.log")).unwrap_or_default();
    assert_eq!(output.status.code(), Some(code), "{}{log}", text(&output));
    log
}

/// The faults of the last run that had an effect.
fn injected(store: &Path) -> Vec<Json> {
    let results = read_json(&store.join("latest/results.json"));
    let faults = results["faults"].as_array().expect("a list").iter();
    faults.filter(|fault| fault["touched"] != 0).cloned().collect()
}

fn of_kind(store: &Path, kind: &str) -> Vec<Json> {
    injected(store).into_iter().filter(|fault| fault["kind"] == kind).collect()
}

#[test]
#[ignore = "slow"]
fn removed_member_is_added_again_although_commands_fail() {
    let store = tempfile::tempdir().expect("a directory");
    // The first `add` is refused. The others take effect, but report an unknown outcome.
    let script = r#"
        case $* in *'member add'*) mkdir "$0.refused" && exit 1; "$kv" "$@"; exit 2 ;; esac
        exec "$kv" "$@""#;
    let log = replay(store.path(), &["member"], &[change("remove")], script, 0);
    assert!(
        log.starts_with("$ kv member remove 1\n")
            && log.contains("n1 can be stopped now: roster 1"),
        "{log}"
    );
    assert!(log.contains("n1 votes now: roster 3"), "{log}");
}

#[test]
#[ignore = "slow"]
fn member_that_never_votes_again_is_reported() {
    let store = tempfile::tempdir().expect("a directory");
    let log = replay(store.path(), &["member"], &[change("replace")], "exit 1", 4);
    assert!(log.contains("$ kv member replace 1") && !log.contains("votes now"), "{log}");
    let reasons = &read_json(&store.path().join("latest/results.json"))["reasons"];
    assert!(reasons.to_string().contains("node 1 does not vote"), "{reasons}");
}

#[test]
#[ignore = "slow"]
fn simulated_disk_is_replaced() {
    let store = tempfile::tempdir().expect("a directory");
    if has_disks(store.path()) {
        let slow = json!({"disk": {"fault": "slow", "target": "all"}});
        let faults = [change("replace"), step(3_300..5_300, slow, [1, 2, 3])];
        let log = replay(store.path(), &["member", "disk-slow"], &faults, KV, 0);
        assert!(log.contains("n1 votes now: roster 2"), "{log}");
    }
}

#[test]
#[ignore = "slow"]
fn disk_fault_avoids_a_removed_node() {
    let store = tempfile::tempdir().expect("a directory");
    if has_disks(store.path()) {
        let slow = json!({"disk": {"fault": "slow", "target": "one"}});
        let remove = step(300..5_000, json!({"remove": "one"}), [1, 2, 3]);
        let steps = [remove, step(2_500..4_900, slow, [1, 2, 3])];
        replay(store.path(), &["member", "disk-slow"], &steps, KV, 0);
        let hit = &of_kind(store.path(), "disk-slow")[0]["what"];
        assert!(hit.as_str().is_some_and(|what| what.ends_with("n2")), "{hit}");
    }
}

#[test]
#[ignore = "slow"]
fn repeated_fault_waits_for_the_change_that_it_would_block() {
    let store = tempfile::tempdir().expect("a directory");
    let kill = step(1_750..6_000, json!({"kill": "one"}), [2, 1, 3]);
    replay(store.path(), &["member", "kill"], &[change("remove"), kill], KV, 0);
    let (change, kills) = (&of_kind(store.path(), "member")[0], of_kind(store.path(), "kill"));
    assert!(!kills.is_empty() && change["healed_ns"].is_u64(), "{:?}", injected(store.path()));
}

#[test]
#[ignore = "slow"]
fn skipped_change_of_the_leader_is_repeated() {
    let store = tempfile::tempdir().expect("a directory");
    let skipped = step(400..2_000, json!({"replace": "leader"}), [1, 2, 3]);
    replay(store.path(), &["member"], &[change("remove"), skipped], KV, 0);
    let changes = of_kind(store.path(), "member");
    let replaces =
        |change: &Json| change["what"].as_str().is_some_and(|it| it.contains("leader, new disk"));
    assert!(changes.len() >= 2 && changes[1..].iter().any(replaces), "{changes:?}");
}

#[test]
#[ignore = "slow"]
fn crash_of_a_command_is_not_taken_for_a_refusal() {
    let store = tempfile::tempdir().expect("a directory");
    let script = format!("case $* in *'leader move'*) exit 101 ;; esac; {KV}");
    let log = replay(store.path(), &["member"], &[change("replace")], &script, 4);
    assert!(log.contains("exit status: 101"), "{log}");
}
