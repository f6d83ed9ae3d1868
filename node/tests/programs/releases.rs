//! The data of each release opens, and the JSON of `kv` keeps its keys. `../releases/README.md` describes the samples.

mod directories;
mod level_2;
pub(crate) mod sample;

use quorate_client::status::Replica;
use quorate_core::kv::mvcc::{LeaseId, TimerQuery};
use quorate_core::protocol::Index;
use sample::{Sample, pinned, text};
use serde_json::Value;
use std::collections::BTreeSet;
use std::process::Command;

/// The samples that have a backup beside their directories.
const WITH_BACKUPS: [&str; 9] = [
    "e7f1d74",
    "7925483",
    "7925483/level-2",
    "6e8fbaa",
    "07bcf0e",
    "2fa2947",
    "100dbf3",
    "b8027e3",
    "8fe2077",
];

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

#[test]
fn kv_has_its_exit_codes_and_json_keys() {
    let sample = Sample::of("2fa2947");
    let _nodes = [1, 2, 3].map(|id| sample.start(id));
    for line in include_str!("kv/json-keys.tsv").lines() {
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
#[ignore = "slow"]
fn directories_of_each_release_serve_their_keys_also_after_a_restart() {
    for release in WITH_BACKUPS {
        let sample = Sample::of(release);
        for ids in [[1, 3], [2, 3]] {
            let _nodes = ids.map(|id| sample.start(id));
            sample.assert_serves_all_keys();
        }
    }
}

#[test]
fn client_secret_is_written_for_hosts_without_the_secret_of_the_nodes() {
    let sample = Sample::of("e7f1d74");
    let ran = |mut command: Command| {
        let output = command.output().expect("it runs");
        (output.status.code(), text(&output))
    };
    let write = |to| ran(sample.node(&format!("client-secret --cluster cluster.json{to}")));
    let remove = |name| std::fs::remove_file(sample.path(name)).expect("it is there");
    remove("client.secret");
    for _ in 0..2 {
        assert_eq!(write(""), (Some(0), "client.secret\n".to_owned()));
    }
    let written = std::fs::read_to_string(sample.path("client.secret")).expect("it was written");
    assert_eq!(written, pinned("e7f1d74", "cluster/client.secret"));
    let before = sample.files("n1");
    let (code, error) = write(" --to n1/identity");
    assert!(code == Some(254) && error.starts_with("n1/identity: exists"), "{error}");
    assert_eq!(sample.files("n1"), before);

    remove("cluster.secret");
    assert_eq!(ran(sample.kv("route")).0, Some(0));
    remove("client.secret");
    let (code, error) = ran(sample.kv("get dash"));
    assert!(code == Some(254) && error.contains("quorate-node client-secret"), "{error}");
}

#[test]
#[ignore = "slow"]
fn backup_of_each_release_is_restored() {
    WITH_BACKUPS.into_iter().for_each(assert_backup_is_restored);
}

fn assert_backup_is_restored(release: &str) {
    let sample = Sample::of(release);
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

#[test]
fn overload_in_a_status_of_0_6_is_read_and_written() {
    let then: Value = serde_json::from_str(&pinned("0.6", "overload.json")).expect("JSON");
    let replica: Replica = serde_json::from_value(then.clone()).expect("a replica");
    assert!(replica.overloaded);
    assert_eq!(replica.undecided_ms, Some(120));

    let now = serde_json::to_value(replica).expect("JSON");
    assert!(keys(&then, "").is_subset(&keys(&now, "")), "{now}");
}

#[test]
fn lack_of_room_in_a_status_of_0_8_is_read_and_written() {
    let then: Value = serde_json::from_str(&pinned("0.8", "no-room.json")).expect("JSON");
    let replica: Replica = serde_json::from_value(then.clone()).expect("a replica");
    assert!(replica.refuses_puts && replica.withdrawn);

    let now = serde_json::to_value(replica).expect("JSON");
    assert!(keys(&then, "").is_subset(&keys(&now, "")), "{now}");
}

#[test]
fn query_of_0_6_for_queued_renewals_keeps_its_bytes() {
    let then = include_bytes!("../releases/0.6/queue-query.bin");
    let query = TimerQuery { lease: LeaseId::NONE, renewed_at: Index::ZERO };
    assert_eq!(TimerQuery::decode(then), Ok(query));

    let mut now = Vec::new();
    query.encode(&mut now);
    assert_eq!(now, then);
}
