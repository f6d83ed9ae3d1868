//! Replays and shrinks runs from the store, and rejects unusable directories.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::{Value as Json, json};

use super::{read_json, recorded_run, recorded_test, run, run_forgetting, run_with, text};

/// Performs a short run with few faults and returns its directory.
fn recorded(store: &Path, flags: &[&str]) -> PathBuf {
    let mut command = run(store);
    command.args(["--seed", "1", "--nemesis-interval", "1"]).args(flags);
    let output = command.output().expect("it runs");
    assert!(matches!(output.status.code(), Some(0 | 3)), "{}", text(&output));
    fs::canonicalize(store.join("latest")).expect("there is a newest run")
}

/// The key, kind and written value of all operations, for each of six clients.
fn requested(dir: &Path) -> BTreeMap<u64, Vec<(String, Json, Json)>> {
    let history = fs::read_to_string(dir.join("history.jsonl")).expect("a history");
    let events = history.lines().map(|line| serde_json::from_str::<Json>(line).expect("JSON"));
    let mut places: BTreeMap<u64, Vec<_>> = BTreeMap::new();
    for event in events.filter(|event| event["type"] == "invoke") {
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
    let store = tempfile::tempdir().expect("a directory");
    let first = recorded(store.path(), &["--nemesis", "kill,pause", "--time-limit", "3"]);
    let mut command = run(store.path());
    let output = command.arg("--replay").arg(&first).output().expect("it runs");
    assert!(matches!(output.status.code(), Some(0 | 3)), "{}", text(&output));
    let second = fs::canonicalize(store.path().join("latest")).expect("there is a newest run");
    assert_ne!(first, second);
    let (test, again) = (read_json(&first.join("test.json")), read_json(&second.join("test.json")));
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
    let store = tempfile::tempdir().expect("a directory");
    let dir = recorded(store.path(), &["--nemesis", "none", "--time-limit", "1"]);
    let mut command = run(store.path());
    command.args(["--shrink", "--tries", "2", "--replay"]).arg(&dir);
    let output = command.output().expect("it runs");
    let said = text(&output);
    assert_eq!(output.status.code(), Some(3), "{said}");
    assert!(said.contains("no violation in 2 tries"), "{said}");
    let runs = fs::read_dir(store.path().join("calm")).expect("a directory").count();
    assert_eq!(runs, 1, "only the recorded run is left");
    let latest = fs::canonicalize(store.path().join("latest")).expect("it points somewhere");
    assert_eq!(latest, dir);
}

#[test]
#[ignore = "slow"]
fn one_fault_is_enough_if_nodes_lose_their_data() {
    let store = tempfile::tempdir().expect("a directory");
    let output = run_forgetting(store.path()).args(["--time-limit", "6"]).output();
    let output = output.expect("it runs");
    assert_eq!(output.status.code(), Some(1), "{}", text(&output));
    let recorded = fs::canonicalize(store.path().join("latest")).expect("there is a newest run");
    let steps = |dir: &Path| read_json(&dir.join("test.json"))["schedule"]["steps"].clone();
    let all = steps(&recorded).as_array().expect("a list").len();
    assert!(all > 1, "there are faults to remove");

    let mut command = run_with(store.path(), &store.path().join("pretender"));
    command.args(["--shrink", "--tries", "2", "--replay"]).arg(&recorded);
    let output = command.output().expect("it runs");
    let said = text(&output);
    assert_eq!(output.status.code(), Some(1), "{said}");
    assert!(said.contains(&format!("invalid · 1 of {all} faults needed · shows in ")), "{said}");
    let smallest = store.path().join("latest");
    assert_eq!(
        steps(&smallest).as_array().map(Vec::len),
        Some(1),
        "the smallest run can be replayed"
    );
    assert_eq!(read_json(&smallest.join("results.json"))["verdict"], "invalid");
    assert!(recorded.join("history.jsonl").exists(), "the recorded run is left");
    let runs = fs::read_dir(store.path().join("restart-all")).expect("a directory").count();
    assert_eq!(runs, 2, "other tries are deleted");
}

/// Asserts that the command fails with code 254 and one line that contains `words`.
fn refused(mut command: Command, words: &[&str]) {
    let output = command.output().expect("it runs");
    let said = text(&output);
    assert_eq!(output.status.code(), Some(254), "{said}");
    let lines: Vec<&str> = said.lines().filter(|line| !line.starts_with("seed ")).collect();
    assert_eq!(lines.len(), 1, "{said}");
    assert!(words.iter().all(|word| said.contains(word)), "{words:?} are not all in: {said}");
}

#[test]
#[ignore = "slow"]
fn unusable_replay_prints_one_line() {
    let store = tempfile::tempdir().expect("a directory");
    let good = || {
        let kill =
            json!({"at_ms": 10, "heal_ms": 20, "fault": {"kill": "one"}, "order": [3, 1, 2]});
        recorded_test(1_000, &json!([kill]))
    };
    let replay = |test: &Json, words: &[&str]| {
        let mut command = run(store.path());
        command.arg("--replay").arg(recorded_run(store.path(), test));
        refused(command, words);
    };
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

    let dir = recorded_run(store.path(), &good());
    let of_another =
        r#"{"index":0,"time":1,"process":0,"type":"invoke","f":"read","value":["x",null]}"#;
    fs::write(dir.join("history.jsonl"), format!("{of_another}\n")).expect("ours");
    let mut command = run(store.path());
    command.arg("--replay").arg(&dir);
    refused(command, &["history.jsonl", "line 1 does not match seed 7"]);
    let mut command = run(store.path());
    command.args(["--seed", "1", "--replay"]).arg(&dir);
    refused(command, &["--replay", "--seed"]);
    let mut command = run(store.path());
    command.arg("--replay").arg(store.path().join("none"));
    refused(command, &["none/test.json", "use the directory of a"]);
}
