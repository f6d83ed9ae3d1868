//! Runs in which members change.

use std::fs;

use serde_json::{Value as Json, json};

use crate::shared::machine::Feature;
use crate::shared::{self, Project, Run, Text, recorded_test, step};

/// The script that runs `kv` unchanged.
const KV: &str = r#"exec "$kv" "$@""#;

/// The first fault of most runs: `"remove"` or `"replace"` node 1.
fn change(verb: &str) -> Json {
    step(300..2_300, json!({verb: "one"}), &[1, 2, 3])
}

/// Runs `steps`, with `script` in place of the program `$kv`. Asserts the exit code, and returns the
/// output of the script.
fn replay(project: &Project, nemesis: &[&str], steps: &[Json], script: &str, code: i32) -> String {
    project.pretender(&format!("kv='{}'\n{script}", shared::program("kv").display()));
    project.rename("pretender", "kv");
    let program = project.pretender(r#"exec "$node" "$@""#);
    let mut test = recorded_test(3_000 * steps.len() as u32, steps);
    test["nemesis"] = json!(nemesis);
    project.record(&test);
    let output = project.run_with(&program, "--replay recorded").finish();
    let log =
        fs::read_to_string(project.path("store/latest/nodes/members.log")).unwrap_or_default();
    assert_eq!(output.code, Some(code), "{output}{log}");
    log
}

#[test]
#[ignore = "slow"]
fn removed_member_is_added_again_although_commands_fail() {
    let project = Project::new();
    // The first `add` is refused. The others take effect, but report an unknown outcome.
    let script = r#"
        case $* in *'member add'*) mkdir "$0.refused" && exit 1; "$kv" "$@"; exit 2 ;; esac
        exec "$kv" "$@""#;
    let log = replay(&project, &["member"], &[change("remove")], script, 0);
    assert!(log.starts_with("$ kv member remove 1\n"), "{log}");
    log.has(&["n1 can be stopped now: roster 1", "n1 votes now: roster 3"]);
}

#[test]
#[ignore = "slow"]
fn member_that_never_votes_again_is_reported() {
    let project = Project::new();
    let log = replay(&project, &["member"], &[change("replace")], "exit 1", 4);
    log.has(&["$ kv member replace 1"]).lacks(&["votes now"]);
    let reasons = &project.results()["reasons"];
    reasons.to_string().has(&["node 1 does not vote"]);
}

#[test]
#[ignore = "slow"]
fn simulated_disk_is_replaced() {
    let Some(project) = Project::with(&[Feature::Disk]) else { return };
    let slow = json!({"disk": {"fault": "slow", "target": "all"}});
    let faults = [change("replace"), step(3_300..5_300, slow, &[1, 2, 3])];
    replay(&project, &["member", "disk-slow"], &faults, KV, 0).has(&["n1 votes now: roster 2"]);
}

#[test]
#[ignore = "slow"]
fn disk_fault_avoids_a_removed_node() {
    let Some(project) = Project::with(&[Feature::Disk]) else { return };
    let slow = json!({"disk": {"fault": "slow", "target": "one"}});
    let remove = step(300..5_000, json!({"remove": "one"}), &[1, 2, 3]);
    let steps = [remove, step(2_500..4_900, slow, &[1, 2, 3])];
    replay(&project, &["member", "disk-slow"], &steps, KV, 0);
    let hit = &project.effective_faults("disk-slow")[0]["what"];
    assert!(hit.as_str().is_some_and(|what| what.ends_with("n2")), "{hit}");
}

#[test]
#[ignore = "slow"]
fn repeated_fault_waits_for_the_change_that_it_would_block() {
    let project = Project::new();
    let kill = step(1_750..6_000, json!({"kill": "one"}), &[2, 1, 3]);
    replay(&project, &["member", "kill"], &[change("remove"), kill], KV, 0);
    let change = &project.effective_faults("member")[0];
    let kills = project.effective_faults("kill");
    assert!(!kills.is_empty() && change["healed_ns"].is_u64(), "{:?}", project.faults());
}

#[test]
#[ignore = "slow"]
fn skipped_change_of_the_leader_is_repeated() {
    let project = Project::new();
    let skipped = step(400..2_000, json!({"replace": "leader"}), &[1, 2, 3]);
    replay(&project, &["member"], &[change("remove"), skipped], KV, 0);
    let changes = project.effective_faults("member");
    let replaces =
        |change: &Json| change["what"].as_str().is_some_and(|it| it.contains("leader, new disk"));
    assert!(changes.len() >= 2 && changes[1..].iter().any(replaces), "{changes:?}");
}

#[test]
#[ignore = "slow"]
fn crash_of_a_command_is_not_taken_for_a_refusal() {
    let project = Project::new();
    let script = format!("case $* in *'leader move'*) exit 101 ;; esac; {KV}");
    replay(&project, &["member"], &[change("replace")], &script, 4).has(&["exit status: 101"]);
}
