//! Replays and shrinks runs from the store, and rejects unusable directories.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::{Value as Json, json};

use crate::shared::{Project, Run, json_lines, recorded_test, step};

/// Performs a short run with few faults and returns its directory.
fn recorded(project: &Project, options: &str) -> PathBuf {
    let said = project.run("--seed 1 --nemesis-interval 1").words(options).finish();
    assert!(matches!(said.code, Some(0 | 3)), "{said}");
    project.latest()
}

/// The key, kind and written value of all operations, for each of six clients.
fn requested(dir: &Path) -> BTreeMap<u64, Vec<(String, Json, Json)>> {
    let history = fs::read_to_string(dir.join("history.jsonl")).expect("a history");
    let mut places: BTreeMap<u64, Vec<_>> = BTreeMap::new();
    for event in json_lines(&history).iter().filter(|event| event["type"] == "invoke") {
        let process = event["process"].as_u64().expect("a client");
        // The background client, and the final reads.
        if process >= 900_000_000 {
            continue;
        }
        let kind = event["f"].as_str().expect("a name").to_string();
        let value = &event["value"];
        let written = if kind == "cas" { &value[1][1] } else { &value[1] };
        places.entry(process % 6).or_default().push((kind, value[0].clone(), written.clone()));
    }
    places
}

#[test]
#[ignore = "slow"]
fn replay_has_the_same_operations_and_faults() {
    let project = Project::new();
    let first = recorded(&project, "--nemesis kill,pause --time-limit 3");
    let test = project.plan();
    let said = project.run("--replay").arg(&first).finish();
    assert!(matches!(said.code, Some(0 | 3)), "{said}");
    let second = project.latest();
    assert_ne!(first, second);
    let again = project.plan();
    assert_eq!(again["schedule"], test["schedule"]);
    assert!(!test["schedule"]["steps"].as_array().expect("a list").is_empty());
    assert_eq!(again["seed"], test["seed"]);
    let (requested, again) = (requested(&first), requested(&second));
    assert_eq!(again.len(), 6);
    for (place, operations) in requested {
        let both = operations.iter().zip(&again[&place]);
        assert!(both.clone().count() > 5, "client {place} has operations");
        both.for_each(|(one, other)| assert_eq!(one, other));
    }
}

#[test]
#[ignore = "slow"]
fn valid_run_is_not_shrunk() {
    let project = Project::new();
    let dir = recorded(&project, "--nemesis none --time-limit 1");
    project.run("--shrink --tries 2 --replay").arg(&dir).expect(3, &["no violation in 2 tries"]);
    let runs = fs::read_dir(project.path("store/calm")).expect("a directory").count();
    assert_eq!(runs, 1, "only the recorded run is left");
    assert_eq!(project.latest(), dir);
}

#[test]
#[ignore = "slow"]
fn one_fault_is_enough_if_nodes_lose_their_data() {
    let project = Project::new();
    project.run_forgetting("--time-limit 6").expect(1, &[]);
    let recorded = project.latest();
    let steps = || project.plan()["schedule"]["steps"].as_array().expect("a list").len();
    let all = steps();
    assert!(all > 1, "there are faults to remove");

    let mut shrink = project.run_with(&project.path("pretender"), "--shrink --tries 2 --replay");
    shrink.arg(&recorded).expect(1, &[&format!("invalid · 1 of {all} faults needed · shows in ")]);
    assert_eq!(steps(), 1, "the smallest run can be replayed");
    assert_eq!(project.results()["verdict"], "invalid");
    assert!(recorded.join("history.jsonl").exists(), "the recorded run is left");
    let runs = fs::read_dir(project.path("store/restart-all")).expect("a directory").count();
    assert_eq!(runs, 2, "other tries are deleted");
}

/// Asserts that the command fails with code 254 and one line that contains `words`.
fn refused(mut command: Command, words: &[&str]) {
    let said = command.expect(254, words);
    assert_eq!(said.lines().filter(|line| !line.starts_with("seed ")).count(), 1, "{said}");
}

#[test]
#[ignore = "slow"]
fn unusable_replay_prints_one_line() {
    let project = Project::new();
    let good = || recorded_test(1_000, &[step(10..20, json!({"kill": "one"}), &[3, 1, 2])]);
    let replay = |test: &Json, words: &[&str]| refused(project.replay(test), words);
    let changed = |pointer: &str, value: Json| {
        let mut test = good();
        *test.pointer_mut(pointer).expect("a known place") = value;
        test
    };
    let step = "/schedule/steps/0";
    let mut later = changed("/version", json!("9.0.0"));
    later["format"] = json!(99);
    replay(&later, &["test.json", "found format 99", "version 9.0.0"]);
    replay(&json!({}), &["test.json", "no version"]);
    replay(&changed("/seed", json!(null)), &["test.json", "null"]);
    replay(&changed("/nodes", json!(4)), &["schedule.steps[0]", "each node from 1 to 4"]);
    replay(&changed("/nodes", json!(0)), &["nodes is 0"]);
    replay(&changed("/concurrency", json!(0)), &["concurrency is 0"]);
    replay(&changed(&format!("{step}/heal_ms"), json!(10)), &["steps[0]", "greater than at_ms"]);
    replay(&changed(&format!("{step}/fault"), json!({"kil": "one"})), &["kil"]);
    let clock = json!({"clock": {"target": "one", "percent": 50, "jump_ms": 0}});
    replay(&changed(&format!("{step}/fault"), clock), &["steps[0]", "in the field nemesis"]);
    let replace = json!({"replace": "one"});
    replay(&changed(&format!("{step}/fault"), replace), &["\"member\" in the field nemesis"]);

    project.record(&good());
    let of_another =
        r#"{"index":0,"time":1,"process":0,"type":"invoke","f":"read","value":["x",null]}"#;
    project.write("recorded/history.jsonl", format!("{of_another}\n"));
    refused(project.run("--replay recorded"), &["history.jsonl", "line 1 does not match seed 7"]);
    refused(project.run("--seed 1 --replay recorded"), &["--replay", "--seed"]);
    refused(project.run("--replay none"), &["none/test.json", "use the directory of a"]);
}
