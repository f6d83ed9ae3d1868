//! Backups of whole clusters, and of what is left of them.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::process::Command;

use node::backup::{self, Reader};
use serde_json::json;

use crate::harness::shared::{Run, Text};
use crate::harness::{Cluster, program, size};
use crate::load::Load;

type Pairs = BTreeMap<Vec<u8>, Vec<u8>>;

/// Writes pairs of all sizes, and returns them.
fn fill(cluster: &Cluster, count: usize) -> Pairs {
    let pair = |number: usize| {
        let size = if number % 1_000 == 7 { 60_000 } else { number % 50 };
        (format!("pair-{number}").into_bytes(), vec![number as u8; size])
    };
    let pairs: Pairs = (0..count).map(pair).chain([(Vec::new(), b"no key".to_vec())]).collect();
    cluster.put_all(200, pairs.clone());
    pairs
}

/// Reads the pairs of a backup, without those of a load.
fn pairs(file: &Path) -> Pairs {
    let (mut reader, mut pairs) = (Reader::open(file).expect("a backup"), Pairs::new());
    while let Some(block) = reader.block().expect("intact") {
        for (key, value) in backup::pairs(&block).flatten() {
            if key.is_empty() || key.starts_with(b"pair-") {
                assert_eq!(pairs.insert(key.to_vec(), value.to_vec()), None, "each key once");
            }
        }
    }
    pairs
}

#[test]
#[ignore = "slow"]
fn backup_is_restored_into_a_cluster_of_another_shape() {
    let cluster = Cluster::start(3, 2);
    let written = fill(&cluster, size(3_000, 1_000_000));
    let file = cluster.dir.path().join("a.backup");
    let name = file.to_str().expect("text");
    let load = Load::start(&cluster);
    load.wait_for(10);
    cluster.kv(&["backup", name]).expect(0, &[]).out.has(&["acknowledged before"]);
    load.finish();
    assert!(pairs(&file) == written);
    let refused = |cluster: &Cluster, words: &[&str], why: &str| {
        cluster.kv(words).expect(1, &[]).err.has(&[why]);
    };
    refused(&cluster, &["restore", name], "into an empty cluster");
    refused(&cluster, &["backup", name], "exists; choose another name");

    let other = Cluster::start(5, 3);
    let damaged = other.dir.path().join("damaged.backup");
    let mut bytes = fs::read(&file).expect("a backup");
    let middle = bytes.len() / 2;
    bytes[middle] ^= 1;
    fs::write(&damaged, bytes).expect("it is ours");
    refused(&other, &["restore", damaged.to_str().expect("text")], "use another backup");
    let small = Cluster::with_limits(1, 1, json!({"value_bytes": 50_000}));
    refused(&small, &["restore", name], "of more than 50000 bytes");
    other.kv(&["restore", name]).expect(0, &[]);
    let again = other.dir.path().join("b.backup");
    other.kv(&["backup", again.to_str().expect("text")]).expect(0, &[]);
    assert!(pairs(&again) == written);
}

#[test]
#[ignore = "slow"]
fn backups_restored_at_the_same_time_are_not_mixed() {
    let cluster = Cluster::start(1, 1);
    let files = [b"a", b"b"].map(|value| {
        let pair = |number: u64| (number.to_le_bytes().to_vec(), value.to_vec());
        cluster.put_all(2_000, (0..2_000).map(pair));
        let file = cluster.dir.path().join(format!("{}.backup", char::from(value[0])));
        cluster.kv(&["backup", file.to_str().expect("text")]).expect(0, &[]);
        file
    });
    let other = Cluster::start(1, 1);
    let restores = files.map(|file| other.kv_command(&["restore"]).arg(file).spawn());
    let ended = restores.map(|restore| restore.expect("it runs").wait().expect("it is our child"));
    assert!(!ended.iter().all(|status| status.success()), "each has restored its own keys");
}

#[test]
#[ignore = "slow"]
fn remaining_directories_are_salvaged() {
    let cluster = Cluster::with_limits(3, 2, json!({"snapshot_every": 100}));
    let written = fill(&cluster, 1_000);
    // The third node is lost. Two of three are a majority, so they have all acknowledged writes.
    cluster.kill_all();
    let file = cluster.dir.path().join("a.backup");
    let salvage = |answer: &str| {
        let mut command = Command::new(program("quorate-node"));
        command.arg("salvage").arg("--to").arg(&file);
        for id in &cluster.nodes.ids()[..2] {
            command.arg("--data").arg(cluster.file(*id, "data"));
        }
        command.feed(answer.as_bytes())
    };
    salvage("other\n").expect(1, &[]);
    assert!(!file.exists());
    salvage(&cluster.config.name).expect(0, &[]).err.has(&["(used)", "POSSIBLY LOST"]);
    assert!(pairs(&file) == written);
}
