//! The keys that mark a restore.

use std::path::Path;
use std::time::Duration;

use node::backup::{Head, Writer, mark};
use quorate_client::client::{Cause, Client, Cluster, Failure, Outcome, Proposer, Request};
use quorate_core::bytes::put_bytes;
use quorate_core::kv::mvcc::{LeaseId, Stamp};

use super::addresses::done;
use super::{cluster, cluster_of_groups, kv, ran, serving};

/// The timeout of a request that a mark blocks. `kv` then has 2 s to find the mark, also on a busy machine.
const BLOCKED_MS: &str = "12200";

/// Writes a backup of format 1 or 2, and returns its path.
fn write_backup(file: &Path, format: u8, pairs: &[(&[u8], &[u8])]) -> String {
    let mut writer = Writer::create(file).unwrap();
    if format == 2 {
        writer.set_head(&Head { revision: 2, leases: Vec::new(), users: Vec::new() });
    }
    for (key, value) in pairs {
        if format == 2 {
            let stamp = Stamp { created: 2, modified: 2, version: 1, lease: LeaseId::NONE };
            writer.pair(key, stamp, value).unwrap();
        } else {
            let mut block = Vec::new();
            put_bytes(&mut block, key);
            put_bytes(&mut block, value);
            writer.block(&block).unwrap();
        }
    }
    writer.finish().unwrap();
    file.to_str().unwrap().to_owned()
}

/// Leaves the cluster with its marks and the key `old`. A restore stops at a key that exists.
fn stop_a_restore(dir: &Path) {
    let backup = write_backup(&dir.join("twice"), 1, &[(b"old", b"v"), (b"old", b"v")]);
    let (code, _, error) = ran(kv(dir, &["restore", &backup, "--timeout-ms", "60000"]));
    assert_eq!(code, Some(2), "{error}");
}

#[test]
fn clients_cannot_mark_a_store_that_has_keys() {
    let dir = cluster(1);
    let _node = serving(dir.path());
    let (cluster, secret) = Cluster::load(&dir.path().join("cluster.json")).unwrap();
    let timeout = Duration::from_secs(60);
    let mut client = Client::connect(&cluster, secret.as_ref(), timeout).unwrap();
    assert_eq!(client.put(mark::KEY, &[0; 8]), Outcome::Fail(Failure::NotSent(Cause::ReservedKey)));
    assert_eq!(client.put(b"k", b"v"), Outcome::Ok(()));

    // As a restore would set the mark.
    let mut restorer = Proposer::connect(&cluster, secret.as_ref(), timeout).unwrap();
    restorer.submit(1, Request::Put { key: mark::KEY, value: &mark::value(restorer.client()) });
    let (_, outcome) = std::iter::repeat_with(|| {
        restorer.wait(timeout);
        restorer.completed()
    })
    .flatten()
    .next()
    .unwrap();
    assert_eq!(outcome, Outcome::Indeterminate(Cause::UnexpectedReply));
    assert_eq!(client.get(mark::KEY), Outcome::Fail(Failure::Missing));
    assert_eq!(client.get(b"k"), Outcome::Ok(b"v"[..].into()));
}

#[test]
fn restore_that_stopped_at_level_1_is_finished_with_a_backup_of_level_2() {
    let dir = cluster(1);
    let _node = serving(dir.path());
    stop_a_restore(dir.path());

    let backup = write_backup(&dir.path().join("backup"), 2, &[(b"new", b"v")]);
    done(dir.path(), &["restore", &backup]);
    assert_eq!(done(dir.path(), &["get", "new"]), "v\n");
    assert_eq!(ran(kv(dir.path(), &["get", "old", "--timeout-ms", "60000"])).0, Some(1));
}

#[test]
fn backup_with_a_reserved_key_is_refused_only_if_that_is_a_mark() {
    // A backup of format 2 is of one group, whose mark has one possible key.
    let of_users: [(u8, &[u8], &[u8]); 3] =
        [(1, mark::KEY, b"x"), (2, mark::KEY, b"x"), (2, b"\0\xffrestore\x01\0", b"12345678")];
    for (format, key, value) in of_users {
        let dir = cluster(1);
        let _node = serving(dir.path());
        let restore = |name: &str, key: &[u8], value: &[u8]| {
            let backup =
                write_backup(&dir.path().join(name), format, &[(key, value), (b"k", b"v")]);
            ran(kv(dir.path(), &["restore", &backup, "--timeout-ms", "60000"]))
        };

        let (code, _, error) = restore("partial", mark::KEY, &mark::value(7));
        assert!(code == Some(1) && error.contains("had not finished"), "{error}");

        let (code, text, error) = restore("whole", key, value);
        assert!(code == Some(0) && error.contains("leaves out a key"), "{error}");
        assert!(text.starts_with("1 key restored") && !text.contains("lease"), "{text}");
        assert_eq!(done(dir.path(), &["get", "k"]), "v\n");
    }
}

#[test]
fn unlocking_keeps_the_keys() {
    for (groups, level) in [(1, 1), (3, 1), (1, 2)] {
        let dir = cluster_of_groups(1, groups);
        let _node = serving(dir.path());
        if level == 2 {
            done(dir.path(), &["upgrade"]);
        }
        stop_a_restore(dir.path());

        assert_eq!(ran(kv(dir.path(), &["restore", "--unlock", "backup"])).0, Some(254));
        assert!(done(dir.path(), &["restore", "--unlock"]).starts_with("unlocked"));
        done(dir.path(), &["health"]);
        assert_eq!(done(dir.path(), &["get", "old"]), "v\n");
        assert!(done(dir.path(), &["restore", "--unlock"]).contains("nothing has changed"));
    }
}

#[test]
fn request_during_a_restore_gets_one_line_with_that_cause() {
    let dir = cluster(1);
    let _node = serving(dir.path());
    stop_a_restore(dir.path());

    let (_, _, error) = ran(kv(dir.path(), &["get", "k", "--timeout-ms", BLOCKED_MS]));
    assert!(error.contains(mark::UNFINISHED), "{error}");
    assert!(error.lines().count() == 1 && !error.contains("too slow"), "{error}");
}

#[test]
fn mark_in_any_group_is_named_as_the_cause() {
    let dir = cluster_of_groups(1, 3);
    let _node = serving(dir.path());
    let (cluster, secret) = Cluster::load(&dir.path().join("cluster.json")).unwrap();
    let timeout = Duration::from_secs(60);
    let mut client = Proposer::connect(&cluster, secret.as_ref(), timeout).unwrap();
    let key = &mark::keys(&cluster)[2];
    client.submit(1, Request::Put { key, value: &mark::value(client.client()) });
    while client.completed().is_none() {
        client.wait(timeout);
    }

    let (_, _, error) = ran(kv(dir.path(), &["health", "--timeout-ms", BLOCKED_MS]));
    assert!(error.contains("kv restore --unlock"), "{error}");
    done(dir.path(), &["restore", "--unlock"]);
    done(dir.path(), &["health"]);
}
