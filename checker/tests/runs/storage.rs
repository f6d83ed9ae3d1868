//! An embedded store with planted bugs, under crash points, disks that fail, and faults of its own.

use serde_json::json;

use crate::shared::machine::Feature;
use crate::shared::{self, Project, Run, Text};

const STORE: &str = r#"
store = ["sh", "planted.sh", "{{set.bug}}"]
operations = ["read", "write"]
set.bug = "none"
"#;

/// In virtual time, so that no test depends on the load of the machine.
const RUN: &str = "run db.toml --deterministic --rate 60 --keys 3 --concurrency 2 --seed 1";

fn project(fields: &str) -> Option<Project> {
    let project = Project::with_python(&[Feature::Disk, Feature::Scheduler])?;
    let store = shared::example("reference-store");
    project.write("planted.sh", format!(r#"exec '{}' appended "$@""#, store.display()));
    project.describe(&[STORE, fields]);
    Some(project)
}

fn replay_in(said: &str) -> &str {
    let command = said.split_once("replay: checker ").expect("a replay").1;
    command.split(['#', '\n']).next().expect("a line").trim().trim_end_matches(" --stop-at-first")
}

#[test]
#[ignore = "slow"]
fn sound_store_is_valid_and_is_hit_in_its_compaction_and_its_recovery() {
    let Some(project) = project("") else { return };
    project.expect(&format!("{RUN} --value-size 10..2000"), 0, &["crash points: "]);
    let results = project.results();
    let strikes = results["strikes"].as_array().expect("a list");
    assert!(strikes.iter().any(|strike| strike["in_recovery"] == true), "{strikes:?}");
    assert_ne!(results["crash_points"]["create new after sync log"]["hit"], json!({}));
    assert!(!project.history().contains('_'), "the padding is removed");
    project.expect("run --replay store/latest", 0, &["repeated exactly"]);
}

#[test]
#[ignore = "slow"]
fn each_planted_bug_is_found_by_its_fault() {
    let Some(project) = project("") else { return };
    for (bug, options, part) in [
        ("compacts-in-place", "--nemesis power-loss", "a possible cause: the power loss of n1"),
        ("compacts-in-place", "--nemesis kill", "kill of n1"),
        ("appends-after-errors", "--nemesis disk-full", "kill before the final reads"),
        ("syncs-again", "--nemesis disk-error --value-size 5000", "and its data is dropped"),
    ] {
        let line = format!("{RUN} --set bug={bug} {options} --seeds 8 --stop-at-first");
        let said = project.expect(&line, 1, &[]);
        let run = replay_in(&said).rsplit(' ').next().expect("a directory");
        (project.read(format!("{run}/history.jsonl")) + &said).has(&[part]);
    }
}

#[test]
#[ignore = "slow"]
fn crash_is_shrunk_to_its_power_loss_and_bundled_for_another_machine() {
    let Some(project) = project("") else { return };
    let options = "--set bug=trusts-its-tail --value-size 3000 --nemesis power-loss --time-limit 6 --nemesis-interval 1";
    let said =
        project.expect(&format!("{RUN} {options} --seeds 12 --stop-at-first"), 4, &["log has "]);
    let run = replay_in(&said).rsplit(' ').next().expect("a directory");
    project.expect(&format!("bundle {run} --to out"), 0, &["crashed · ", "needed: ", "wrote out"]);
    project.read("out/ISSUE.md").has(&["the log is damaged"]);
    assert!(!project.read("out/run/nodes/1/after-power-loss/log").ends_with('\n'));
    assert_eq!(project.read("out/planted.sh"), project.read("planted.sh"));
    project.expect(&format!("bundle {run} --to out"), 254, &["name a new directory"]);
    project.write("planted.sh", "exit 9");
    let said = project.checker("run --replay out/run").finish();
    assert!(said.contains("operations succeeded"), "the bundle has its own files: {said}");
}

#[test]
#[ignore = "slow"]
fn store_may_refuse_to_start_after_a_failed_call_but_not_after_a_full_disk() {
    let Some(project) = project("") else { return };
    let run = format!("{RUN} --set bug=trusts-its-tail --value-size 3000 --nemesis");
    let parts = ["refuses to start after disk-error", "waiver disk-failure: "];
    project.expect(&format!("{run} disk-error"), 3, &parts);
    project.expect(&format!("{run} disk-full"), 4, &["the log is damaged"]);
}

#[test]
#[ignore = "slow"]
fn slow_recovery_after_a_failed_call_is_no_refusal_to_start() {
    let Some(project) = project("") else { return };
    let script = r#"
        for data; do :; done # the last argument
        [ ! -e "$data.started" ] || sleep 9
        touch "$data.started"
        exec "$node" "$@""#;
    let options = "--deterministic --seed 1 --rate 20 --value-size 10 --nemesis disk-error";
    project.run_with(&project.pretender(script), options).expect(0, &[]);
    let history = project.history();
    assert!(history.contains("has ended after disk-error"), "a node was restarted");
    history.lacks(&["does not serve"]);
}

#[test]
#[ignore = "slow"]
fn stray_output_and_refused_values_get_a_line_and_no_verdict() {
    let Some(project) = project("value_size = 50_000") else { return };
    project.write("planted.sh", format!("echo 'opened \x1b[2J'\n{}", project.read("planted.sh")));
    let line =
        "run db.toml --deterministic --seed 1 --set bug=small-values --nemesis none --time-limit 6";
    let said =
        project.expect(line, 0, &["the store printed \"opened", "too large); lower `value_size`"]);
    said.lacks(&["\x1b"]);
}

#[test]
#[ignore = "slow"]
fn faults_of_a_description_run_and_their_failures_accuse_nobody() {
    let faults = r#"command_timeout = 2
        faults.mark = { run = "echo run >>marks", heal = "echo heal >>marks" }
        faults.wipe = { run = "rm log", restart = true }
        faults.fail = { run = "echo no; false" }
        faults.hang = { run = "rm log; sleep 100", restart = true }"#;
    let Some(project) = project(faults) else { return };
    let run = format!("{RUN} --time-limit 4 --nemesis-interval 1 --keep-data --nemesis");
    project.expect(&format!("{run} mark"), 0, &["mark: "]);
    assert!(project.read("store/latest/nodes/1/data/marks").starts_with("run\nheal\n"));
    project.expect(&format!("{run} mark,wipe"), 1, &["wipe one: n1"]);
    project.expect("run --replay store/latest --shrink", 1, &["invalid · 1 of ", "s  wipe one"]);
    let parts = ["`faults.fail.run` fails on n1: exit status: 1: no"];
    project.expect(&format!("{run} fail"), 3, &parts);
    project.expect(&format!("{run} hang"), 3, &["`faults.hang.run` did not end on n1 within 2 s"]);
    project.expect(&format!("{run} mrak"), 254, &["hang, mark, wipe, terminate, all or none"]);
}

#[test]
#[ignore = "slow"]
fn system_whose_followers_refuse_clients_is_tested_if_its_description_says_so() {
    let Some(project) = project("") else { return };
    let store = STORE.replace("{{set.bug}}", r#"backups-refuse", "--replicated"#);
    let line = format!("{RUN} --nemesis none --time-limit 2");
    project.describe(&[&store, "nodes = 2\nstart_timeout = 5\n"]);
    project.expect(&line, 255, &["add `only_leader_serves = true`"]);
    project.describe(&[&store, "nodes = 2\nonly_leader_serves = true\n"]);
    project.expect(&line, 0, &["valid · "]);
}
