//! Backups of format 2: of a cluster at level 2, and into one.

use std::fs;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use node::backup::{self, Head, Reader, Writer};
use quorate_client::client::{Client, Cluster, Failure, Outcome, Request};
use quorate_client::wire::GroupId;
use quorate_core::kv::mvcc::{LeaseId, Operation, Refusal, Stamp};
use serde_json::json;

use super::levels::{propose, put, succeeded, upgraded};
use super::{cluster, cluster_of_groups, fed, kv, ran, serving};

type Pairs = Vec<(Vec<u8>, Stamp, Vec<u8>)>;

const LEASE: LeaseId = LeaseId(7);

fn text(path: &Path) -> &str {
    path.to_str().expect("text")
}

fn read(file: &Path) -> (Option<Head>, Pairs) {
    let (mut reader, mut all) = (Reader::open(file).expect("a backup"), Vec::new());
    while let Some(block) = reader.stored_block().expect("intact") {
        let pairs = node::backup::stamped(&block).flatten();
        all.extend(pairs.map(|(key, stamp, value)| (key.to_vec(), stamp, value.to_vec())));
    }
    (reader.head().cloned(), all)
}

fn stamp(created: i64, modified: i64, version: i64) -> Stamp {
    Stamp { created, modified, version, lease: LeaseId::NONE }
}

/// Writes keys up to revision 5, one of them with a lease. Returns the others.
fn fill(dir: &Path) -> Pairs {
    let large: Vec<u8> = (0..1_500_000_u32).map(|at| (at % 251) as u8).collect();
    put(dir, b"a", b"first", LeaseId::NONE);
    put(dir, b"large", &large, LeaseId::NONE);
    propose(dir, &Operation::Grant { lease: LEASE, ttl_s: 600 });
    put(dir, b"lock", b"mine", LEASE);
    put(dir, b"a", b"", LeaseId::NONE);
    vec![
        (b"a".into(), stamp(2, 5, 2), Vec::new()),
        (b"large".into(), stamp(3, 3, 1), large),
        (b"lock".into(), Stamp { lease: LEASE, ..stamp(4, 4, 1) }, b"mine".into()),
    ]
}

/// Returns the tens of microseconds since 2025.
fn clock() -> i64 {
    std::time::UNIX_EPOCH.elapsed().expect("the clock is set").as_micros() as i64 / 10
        - 173_568_960_000_000
}

fn revision(dir: &Path) -> i64 {
    succeeded(dir, &["upgrade"])["revision"].as_i64().expect("a revision")
}

#[test]
#[ignore = "slow"]
fn restore_keeps_stamps_and_large_values_and_continues_at_the_clock() {
    let dirs = [cluster(1), cluster(1)];
    let [from, to] = [dirs[0].path(), dirs[1].path()];
    let _nodes = [upgraded(from), serving(to)];
    let (expected, file) = (fill(from), from.join("a.backup"));
    let report = succeeded(from, &["backup", text(&file)]);
    assert!(report["keys"] == 3 && report["revision"] == 5, "{report}");
    assert!(
        read(&file)
            == (
                Some(Head { revision: 5, leases: vec![(LEASE, 600)], users: Vec::new() }),
                expected.clone()
            )
    );

    let restore = |bytes: &[u8]| fed(kv(to, &["restore", "-", "--timeout-ms", "60000"]), bytes);
    let whole = fs::read(&file).expect("it was written");
    assert_eq!(restore(&whole[..whole.len() - 1]).0, Some(1));
    assert_eq!(succeeded(to, &["status", "1"])["groups"][0]["level"], 1, "nothing has changed");
    let (before, (code, done, error)) = (clock(), restore(&whole));
    let revision = revision(to);
    assert!((before..clock()).contains(&revision), "{before} {revision}");
    let text_of_done = format!(
        "3 keys and 1 lease restored; the revision is {revision}; the cluster was raised to level 2\n"
    );
    assert_eq!((code, done, error), (Some(0), text_of_done, String::new()));
    let (code, _, error) = restore(&whole);
    assert!(code == Some(1) && error.contains("the cluster holds 3 keys"), "{error}");

    let again = to.join("a.backup");
    succeeded(to, &["backup", text(&again)]);
    assert!(read(&again).1 == expected);
    assert_eq!(propose(to, &Operation::Compact(revision - 2)).result, Err(Refusal::Compacted));
}

#[test]
#[ignore = "slow"]
fn salvage_writes_format_2_at_level_2() {
    let dir = cluster(1);
    let (node, file) = (upgraded(dir.path()), dir.path().join("a.backup"));
    let expected = fill(dir.path());
    drop(node);
    let mut salvage = Command::new(env!("CARGO_BIN_EXE_quorate-node"));
    salvage.args(["salvage", "--data", "data/1", "--to", "a.backup"]).current_dir(dir.path());
    let (code, _, report) = fed(salvage, b"local\n");
    assert!(code == Some(0), "{report}");
    assert!(
        read(&file)
            == (
                Some(Head { revision: 5, leases: vec![(LEASE, 600)], users: Vec::new() }),
                expected
            )
    );
}

#[test]
#[ignore = "slow"]
fn client_of_format_1_gets_all_pairs_or_an_error() {
    let dir = cluster(1);
    let _node = upgraded(dir.path());
    let (cluster, secret) = Cluster::load(&dir.path().join("cluster.json")).expect("it is valid");
    let client = Client::connect(&cluster, secret.as_ref(), Duration::from_secs(60));
    let mut client = client.expect("a socket");
    let mut page = |key: &[u8], value: &[u8]| {
        let index = put(dir.path(), key, value, LeaseId::NONE).applied.0;
        client.run(Request::Page { group: GroupId(0), index, from: b"" })
    };
    let Outcome::Ok(quorate_client::client::Done::Page(small)) = page(b"a", b"v") else {
        panic!("no page")
    };
    assert!(backup::pairs(&small.pairs).flatten().eq([(&b"a"[..], &b"v"[..])]));
    let refused = Outcome::Fail(Failure::TooLarge { size_bytes_max: 65_536 });
    assert_eq!(page(b"b", &[7; 65_536]), refused);
}

#[test]
#[ignore = "slow"]
fn backup_of_format_1_is_restored_at_level_2() {
    let dir = cluster(1);
    let _node = upgraded(dir.path());
    let file = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/releases/e7f1d74/cluster/keys.backup");
    let before = clock();
    assert_eq!(succeeded(dir.path(), &["restore", file])["keys"], 200);
    assert!((before..clock()).contains(&revision(dir.path())));
}

#[test]
#[ignore = "slow"]
fn sample_of_format_2_is_restored_with_its_lease() {
    let dir = cluster(1);
    let _node = upgraded(dir.path());
    let file = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/golden/level-2/keys.backup");
    let revision = 9_000_000_000_000_004_i64;
    let expected = json!({"outcome": "ok", "keys": 3, "leases": 1, "left_out": 1, "revision": revision, "has_users": false});
    let restore = ["restore", file, "--revision-min=9000000000000000"];
    assert_eq!(succeeded(dir.path(), &restore), expected);
    assert_eq!(succeeded(dir.path(), &["get", "lock"])["value"], "mine");
    assert_eq!(propose(dir.path(), &Operation::Renew(LEASE)).count, 60);
    assert_eq!(propose(dir.path(), &Operation::Revoke(LEASE)).count, 1);
}

#[test]
#[ignore = "slow"]
fn backup_beyond_the_limits_of_the_cluster_is_refused() {
    let dir = cluster_of_groups(1, 2);
    let _node = serving(dir.path());
    for (revision, key_bytes, value_bytes, expected) in [
        (9, 1_025, 0, "kkk\"... has 1025 bytes, but limits.key_bytes of this cluster is 1024"),
        (9, 5_000, 0, "no cluster takes more than 4096"),
        (9, 1, (7 << 20) + 1, "the key \"k\" has a value of 7340033 bytes"),
        (i64::MAX, 1, 0, "is too high"),
        (9, 1, 0, "level 2 needs one group"),
    ] {
        let file = dir.path().join("a.backup");
        let mut writer = Writer::create(&file).expect("a new file");
        writer.set_head(&Head { revision, leases: Vec::new(), users: Vec::new() });
        writer
            .pair(&vec![b'k'; key_bytes], stamp(2, 2, 1), &vec![0; value_bytes])
            .expect("written");
        writer.finish().expect("written");
        let (code, _, error) = ran(kv(dir.path(), &["restore", text(&file)]));
        assert!(code == Some(1) && error.contains(expected), "{error}");
        fs::remove_file(file).expect("it is ours");
    }
}

#[test]
#[ignore = "slow"]
fn copy_of_etcd_names_the_program_that_is_missing() {
    let dir = cluster(1);
    let _node = serving(dir.path());
    // A link, because a file that this process has just written may be too busy to run.
    let alone = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).expect("a directory");
    fs::hard_link(env!("CARGO_BIN_EXE_kv"), alone.path().join("kv")).expect("one file system");
    let mut restore = Command::new(alone.path().join("kv"));
    restore.args(["restore", "--from-etcd", "unused"]).env("PATH", alone.path());
    restore.current_dir(dir.path());
    let (code, _, error) = ran(restore);
    assert!(code == Some(1) && error.contains("neither beside kv nor in PATH"), "{error}");
}
