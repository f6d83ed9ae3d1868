//! What users have from a release keeps working: its data, its command lines, the keys of its JSON,
//! and programs that use its libraries. `releases/README.md` describes the samples.

#[rustfmt::skip]
#[path = "releases/e7f1d74/quorate_core.rs"]
mod core_of_e7f1d74;
#[rustfmt::skip]
#[path = "releases/e7f1d74/node.rs"]
mod node_of_e7f1d74;
#[path = "releases/sample.rs"]
mod sample;

use sample::{Sample, pinned, text};
use serde_json::Value;
use std::collections::BTreeSet;
use std::process::Command;

/// Returns the paths of all keys in `json`. The elements of an array have the path of the array.
fn keys(json: &Value, path: &str) -> BTreeSet<String> {
    match json {
        Value::Array(elements) => elements.iter().flat_map(|one| keys(one, path)).collect(),
        Value::Object(fields) => {
            let fields = fields.iter().map(|(name, value)| (format!("{path}/{name}"), value));
            fields.flat_map(|(path, value)| keys(value, &path).into_iter().chain([path])).collect()
        }
        _ => BTreeSet::new(),
    }
}

fn assert_flags_are_accepted(release: &str) {
    for line in pinned(release, "flags.txt").lines() {
        let mut words = line.split(' ');
        let mut command = Command::new(match words.next() {
            Some("kv") => env!("CARGO_BIN_EXE_kv"),
            _ => env!("CARGO_BIN_EXE_quorate-node"),
        });
        // An unknown flag or value before `--help` is still an error.
        let output = command.args(words).arg("--help").output().expect("it runs");
        assert!(output.status.success(), "{line}: {}", text(&output));
    }
}

fn assert_kv_prints_its_keys(release: &str) {
    let sample = Sample::of(release);
    let _nodes = [1, 2, 3].map(|id| sample.start(id));
    for line in pinned(release, "kv.tsv").lines() {
        let [words, code, expected] = line.split('\t').collect::<Vec<_>>()[..] else {
            panic!("expected three columns: {line}");
        };
        let output = sample.kv(&format!("{words} --json")).output().expect("it runs");
        assert_eq!(output.status.code(), code.parse().ok(), "{words}: {}", text(&output));
        let objects = serde_json::Deserializer::from_slice(&output.stdout).into_iter();
        let found = keys(&objects.collect::<Result<_, _>>().map(Value::Array).expect("JSON"), "");
        let gone: Vec<&str> = expected.split(' ').filter(|key| !found.contains(*key)).collect();
        assert!(gone.is_empty(), "{words}: {gone:?} are gone: {}", text(&output));
    }
}

#[test]
fn flags_of_e7f1d74_are_accepted() {
    assert_flags_are_accepted("e7f1d74");
}

#[test]
fn kv_has_the_exit_codes_and_json_keys_of_e7f1d74() {
    assert_kv_prints_its_keys("e7f1d74");
}

#[test]
fn directories_of_e7f1d74_serve_their_keys_also_after_a_restart() {
    let sample = Sample::of("e7f1d74");
    for ids in [[1, 3], [2, 3]] {
        let _nodes = ids.map(|id| sample.start(id));
        sample.assert_serves_all_keys();
    }
}

#[test]
fn directories_of_e7f1d74_are_salvaged() {
    let sample = Sample::of("e7f1d74");
    let output = sample.salvage(&["n1", "n3"]);
    assert!(output.status.success(), "{}", text(&output));
    sample.assert_backup_has_all_keys("saved");
}

#[test]
fn backup_of_e7f1d74_is_restored() {
    let sample = Sample::of("e7f1d74");
    for id in 1..=3 {
        std::fs::remove_dir_all(sample.path(&format!("n{id}"))).expect("it is ours");
        let format = format!("format --id {id} --cluster cluster.json --data n{id}");
        assert!(sample.node(&format).output().expect("it runs").status.success());
    }
    let _nodes = [1, 2, 3].map(|id| sample.start(id));
    let output = sample.kv("restore keys.backup").output().expect("it runs");
    assert!(output.status.success(), "{}", text(&output));
    sample.assert_serves_all_keys();
}
