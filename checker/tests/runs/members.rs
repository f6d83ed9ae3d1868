//! Runs in which members change.

use std::fs;
use std::path::Path;

use serde_json::{Value as Json, json};

use super::systems::has_disks;
use super::{node, pretender, recorded_run, recorded_test, run_with, text};

/// Runs faults one after another, with `script` in place of the program `$kv`. Asserts the exit code,
/// and returns the output of the script.
fn replay(store: &Path, nemesis: &[&str], faults: &[Json], script: &str, code: i32) -> String {
    let script = format!("kv='{}'\n{script}", node().with_file_name("kv").display());
    fs::rename(pretender(store, &script), store.join("kv")).expect("ours");
    let program = pretender(store, r#"exec "$node" "$@""#);
    let step = |(fault, at): (&Json, u32)| {
        let at_ms = 300 + 3_000 * at;
        json!({"at_ms": at_ms, "heal_ms": at_ms + 2_000, "fault": fault, "order": [1, 2, 3]})
    };
    let steps = faults.iter().zip(0..).map(step).collect();
    let mut test = recorded_test(3_000 * faults.len() as u32, &steps);
    test["nemesis"] = json!(nemesis);
    let recorded = recorded_run(store, &test);
    let output = run_with(store, &program).arg("--replay").arg(recorded).output().expect("it runs");
    let log = fs::read_to_string(store.join("latest/nodes/members.log")).unwrap_or_default();
    assert_eq!(output.status.code(), Some(code), "{}{log}", text(&output));
    log
}

#[test]
fn removed_member_is_added_again_although_commands_fail() {
    let store = tempfile::tempdir().expect("a directory");
    // The first `add` is refused. The others take effect, but report an unknown outcome.
    let script = r#"
        case $* in *'member add'*) mkdir "$0.refused" && exit 1; "$kv" "$@"; exit 2 ;; esac
        exec "$kv" "$@""#;
    let log = replay(store.path(), &["member"], &[json!({"remove": "one"})], script, 0);
    assert!(log.contains("n1 can be stopped now: roster 1"), "{log}");
    assert!(log.contains("n1 votes now: roster 3"), "{log}");
}

#[test]
fn member_that_never_votes_again_is_reported() {
    let store = tempfile::tempdir().expect("a directory");
    replay(store.path(), &["member"], &[json!({"replace": "one"})], "exit 1", 4);
}

#[test]
fn simulated_disk_is_replaced() {
    let store = tempfile::tempdir().expect("a directory");
    if has_disks(store.path()) {
        let slow = json!({"disk": {"fault": "slow", "target": "all"}});
        let faults = [json!({"replace": "one"}), slow];
        let log = replay(store.path(), &["member", "disk-slow"], &faults, r#"exec "$kv" "$@""#, 0);
        assert!(log.contains("n1 votes now: roster 2"), "{log}");
    }
}
