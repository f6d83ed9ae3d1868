//! etcd's snapshots, out of a node and into one. `scripts/etcd.sh switch` gives them to a real etcd.

use std::fs;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::path::Path;
use std::time::Duration;

use crate::client::{Client, bytes, put, txn};
use crate::cluster::{ANY_PORT, Cluster, Node, eventually};
use crate::export::{all, fill, kv};
use crate::proto::request_op::Request;
use crate::proto::*;

/// From etcd 3.5.16: `a` was put three times, `gone` was deleted, `held` has the lease 77 of 900,000 s, `large`
/// has 9,000 bytes, there are 100 keys below `n/`, and authentication is on. The password of root is `pw`.
const OF_ETCD: &[u8] = include_bytes!("etcd-3.5.16.snapshot");

async fn save(client: &Client) -> Vec<u8> {
    let (mut call, mut file) = (client.open("Maintenance/Snapshot").await.unwrap(), Vec::new());
    call.send(Empty {}, true);
    loop {
        let SnapshotResponse { blob, remaining_bytes, .. } = call.next().await.unwrap();
        file.extend(blob);
        if remaining_bytes == 0 {
            return file;
        }
    }
}

fn restore(dir: &Path, snapshot: &[u8]) -> (i32, String) {
    fs::write(dir.join("snapshot.db"), snapshot).unwrap();
    kv(dir, &["restore", "snapshot.db"])
}

#[tokio::test]
#[ignore = "slow"]
async fn snapshot_has_every_key_with_its_revisions_and_its_lease() {
    let ((_source, from, _kept), (_target, to, dir)) =
        tokio::join!(Node::single(&[]), Node::single(&[]));
    assert!(restore(dir.path(), &save(&from).await).1.starts_with("0 keys restored"));
    fill(&from).await;
    // Enough for two levels of branches.
    for round in 0..12 {
        let puts =
            (0..128).map(|at| Request::RequestPut(put(&format!("{at}/{round}"), &"v".repeat(900))));
        from.call::<TxnResponse>("KV/Txn", txn(puts)).await.unwrap();
    }
    let id = from.grant(600).await;
    from.call::<PutResponse>("KV/Put", PutRequest { lease: id, ..put("lock", "mine") })
        .await
        .unwrap();
    let deletion = DeleteRangeRequest { key: bytes("k7"), ..Default::default() };
    from.call::<DeleteRangeResponse>("KV/DeleteRange", deletion).await.unwrap();

    let (code, said) = restore(dir.path(), &save(&from).await);
    assert!(code == 0 && said.starts_with("1637 keys and 1 lease restored"), "{said}");
    assert!(all(&to, 0).await.unwrap() == all(&from, 0).await.unwrap());
}

#[tokio::test]
async fn snapshot_has_the_keys_that_its_last_transaction_deleted_and_put_again() {
    let ((_source, from, _kept), (_target, to, dir)) =
        tokio::join!(Node::single(&[]), Node::single(&[]));
    for key in ["b", "c", "d"] {
        from.put(key, "old").await;
    }
    let deletion = DeleteRangeRequest { key: bytes("a"), range_end: bytes("\0"), prev_kv: false };
    let steps = [Request::RequestDeleteRange(deletion), Request::RequestPut(put("c", "new"))];
    from.call::<TxnResponse>("KV/Txn", txn(steps)).await.unwrap();

    let (code, said) = restore(dir.path(), &save(&from).await);
    assert!(code == 0 && said.starts_with("1 key restored"), "{said}");
    assert_eq!(all(&to, 0).await.unwrap(), all(&from, 0).await.unwrap());
}

#[tokio::test]
async fn restored_revision_has_at_most_14_digits_or_follows_that_of_the_snapshot() {
    let (_node, client, dir) = Node::single(&[]).await;
    assert_eq!(restore(dir.path(), OF_ETCD).0, 0);
    let by_clock = client.login("root", "pw").await.unwrap().put("k", "").await;
    assert!((1_000_000..100_000_000_000_000).contains(&by_clock), "{by_clock}");

    let (_node, client, other) = Node::single(&[]).await;
    let file = dir.path().join("snapshot.db");
    assert_eq!(kv(other.path(), &["restore", "--keep-revision", file.to_str().unwrap()]).0, 0);
    let root = client.login("root", "pw").await.unwrap();
    let latest = all(&root, 0).await.unwrap().iter().map(|pair| pair.mod_revision).max().unwrap();
    let kept = root.put("k", "").await;
    assert!((latest + 1..latest + 10).contains(&kept), "{kept} after {latest}");
}

/// The quota counts applied writes, so these must exceed it by more than a restore has in flight.
const LARGE_KEYS: usize = 14;

#[tokio::test]
#[ignore = "slow"]
async fn restore_beyond_the_quota_serves_nothing_until_it_is_repeated() {
    let ((_source, from, _kept), (target, to, dir)) =
        tokio::join!(Node::single(&[]), Node::single(&["--quota-backend-bytes=2000000"]));
    for key in 0..LARGE_KEYS {
        from.put(&key.to_string(), &"v".repeat(900_000)).await;
    }
    let snapshot = save(&from).await;
    let (code, said) = restore(dir.path(), &snapshot);
    assert!(code == 2 && said.contains("quota") && said.lines().count() == 1, "{said}");
    assert!(to.try_get("0").await.unwrap_err().1.contains("a restore has not finished"));

    drop(target);
    let target = Node::start(dir.path(), &ANY_PORT).await;
    let to = Client::connect(target.port).await;
    eventually("the mark has survived the restart", async || {
        to.try_get("0").await.unwrap_err().1.find("a restore has not finished")
    })
    .await;
    assert!(to.run("KV/Put", put("k", "v")).await.unwrap_err().1.contains("restore"));
    let (code, said) = restore(dir.path(), &snapshot);
    assert!(code == 0 && said.starts_with(&format!("{LARGE_KEYS} keys restored")), "{said}");
    assert!(all(&to, 0).await.unwrap() == all(&from, 0).await.unwrap());
}

#[tokio::test]
#[ignore = "slow"]
async fn repeated_restore_removes_the_keys_and_the_users_of_the_earlier_attempt() {
    let (_source, from, _kept) = Node::single(&["--bcrypt-cost=4"]).await;
    let (target, _, dir) = Node::single(&["--quota-backend-bytes=2000000"]).await;
    from.put("k", "v").await;
    let plain = save(&from).await;
    for key in 0..LARGE_KEYS {
        from.put(&key.to_string(), &"v".repeat(900_000)).await;
    }
    from.enable_users().await;
    let with_users = save(&from.login("root", "pw").await.unwrap()).await;
    let (code, said) = restore(dir.path(), &with_users);
    assert!(code == 2 && said.contains("quota"), "{said}");

    drop(target);
    let target = Node::start(dir.path(), &ANY_PORT).await;
    let (code, said) = restore(dir.path(), &plain);
    assert!(code == 0 && said.contains("authentication is off"), "{said}");
    let to = target.ready().await;
    assert_eq!(to.get("k").await.unwrap().value, "v");
    assert!(to.get("0").await.is_none());
}

#[tokio::test]
#[ignore = "slow"]
async fn unlocked_store_keeps_the_users_of_the_backup() {
    let (_source, from, _kept) = Node::single(&["--bcrypt-cost=4"]).await;
    let (_target, to, dir) = Node::single(&["--quota-backend-bytes=2000000"]).await;
    for key in 0..LARGE_KEYS {
        from.put(&key.to_string(), &"v".repeat(900_000)).await;
    }
    from.enable_users().await;
    let with_users = save(&from.login("root", "pw").await.unwrap()).await;
    let (code, said) = restore(dir.path(), &with_users);
    assert!(code == 2 && said.contains("quota"), "{said}");
    let (_, rest) = said.split_once("stopped after ").unwrap();
    let restored: usize = rest.split_once(' ').unwrap().0.parse().unwrap();

    let (code, said) = kv(dir.path(), &["restore", "--unlock"]);
    assert_eq!(code, 0, "{said}");
    let root =
        crate::cluster::eventually("a login", async || to.login("root", "pw").await.ok()).await;
    let mut kept = 0;
    for key in 0..LARGE_KEYS {
        kept += usize::from(root.get(&key.to_string()).await.is_some());
    }
    assert!(kept > 0 && kept >= restored, "{kept} of {restored}");
    assert!(to.try_get("0").await.unwrap_err().1.contains("user name is empty"));
}

#[tokio::test]
#[ignore = "slow"]
async fn member_without_a_leader_saves_what_it_has_but_nothing_before_it_has_applied_its_log() {
    let (mut cluster, clients) = Cluster::new(&[]).await;
    clients[0].put("k", "v").await;
    cluster.nodes.truncate(1);
    eventually("it has no leader", async || {
        let status: StatusResponse = clients[0].call("Maintenance/Status", Empty {}).await.ok()?;
        (status.leader == 0).then_some(())
    })
    .await;
    let (_node, to, dir) = Node::single(&[]).await;
    assert_eq!(restore(dir.path(), &save(&clients[0]).await).0, 0);
    assert_eq!(to.get("k").await.unwrap().value, "v");

    cluster.restart(0).await;
    let client = Client::connect(cluster.nodes[0].port).await;
    let refusal = client.call::<SnapshotResponse>("Maintenance/Snapshot", Empty {}).await;
    assert_eq!(refusal.unwrap_err().0, tonic::Code::Unavailable);
}

#[tokio::test]
async fn snapshot_waits_for_a_request_that_follows_its_headers_late() {
    let (node, _client, _dir) = Node::single(&[]).await;
    let mut stream = TcpStream::connect(("127.0.0.1", node.port)).unwrap();
    let head = "POST /v3/maintenance/snapshot HTTP/1.1\r\nHost: a\r\nConnection: close\r\nContent-Length: 2\r\n\r\n";
    stream.write_all(head.as_bytes()).unwrap();
    stream.set_read_timeout(Some(Duration::from_millis(300))).unwrap();
    let mut early = Vec::new();
    assert!(stream.read_to_end(&mut early).is_err(), "closed with an unread request");

    stream.write_all(b"{}").unwrap();
    stream.set_read_timeout(None).unwrap();
    let mut response = String::new();
    stream.read_to_string(&mut response).unwrap();
    assert!(response.contains("\"blob\"") && response.ends_with("\r\n0\r\n\r\n"));
}

#[tokio::test]
async fn snapshot_of_etcd_is_restored_with_its_users() {
    let (_node, client, dir) = Node::single(&[]).await;
    let (code, said) = restore(dir.path(), OF_ETCD);
    assert!(code == 0 && said.starts_with("103 keys and 1 lease restored"), "{said}");
    assert!(said.contains("users and roles are those of the backup"), "{said}");
    let refused = client.try_get("a").await.unwrap_err();
    assert_eq!(refused.1, "etcdserver: user name is empty");
    let client = client.login("root", "pw").await.unwrap();
    let a = client.get("a").await.unwrap();
    assert_eq!((a.value, a.create_revision, a.mod_revision, a.version), (bytes("3"), 2, 4, 3));
    assert_eq!((client.get("gone").await, client.get("held").await.unwrap().lease), (None, 77));
    assert_eq!(client.get("large").await.unwrap().value.len(), 9_000);
}

#[tokio::test]
async fn snapshot_without_a_hash_needs_a_flag() {
    let (_node, _client, dir) = Node::single(&[]).await;
    let (code, said) = restore(dir.path(), &OF_ETCD[..OF_ETCD.len() - 32]);
    assert!(code == 1 && said.contains("--skip-hash-check") && said.lines().count() == 1, "{said}");
    let (code, said) = kv(dir.path(), &["restore", "--skip-hash-check", "snapshot.db"]);
    assert!(code == 0 && said.contains("103 keys"), "{said}");
}

#[tokio::test]
async fn damaged_snapshot_gets_one_line_and_changes_nothing() {
    let (_node, client, dir) = Node::single(&[]).await;
    let without_hash = &OF_ETCD[..OF_ETCD.len() - 32];
    let flipped = [&OF_ETCD[..9_000], &[!OF_ETCD[9_000]], &OF_ETCD[9_001..]].concat();
    let emptied = [&without_hash[..8_192], &vec![0; without_hash.len() - 8_192]].concat();
    let key = without_hash.windows(3).enumerate().filter(|(_, it)| it == b"key").map(|(at, _)| at);
    let mut foreign = without_hash.to_vec();
    key.for_each(|at| foreign[at] = b'j');
    for (snapshot, cause) in [
        (&OF_ETCD[..OF_ETCD.len() - 1], "cut off"),
        (&OF_ETCD[..12_288], "cut off"),
        (&OF_ETCD[..40], "no valid header"),
        (&flipped, "its hash is wrong"),
        (&emptied, "a page is malformed"),
        (&foreign, "another program"),
    ] {
        let (code, said) = restore(dir.path(), snapshot);
        assert!(code == 1 && said.contains(cause) && said.lines().count() == 1, "{cause}: {said}");
    }
    assert_eq!(client.put("first", "").await, 2);
}

#[tokio::test]
#[ignore = "slow"]
async fn raised_limits_admit_writes_that_survive_a_restart_and_a_backup() {
    let raised = ["ETCD_MAX_TXN_OPS=300", "--max-request-bytes=7340032"];
    let ((node, client, dir), (_target, to, other)) =
        tokio::join!(Node::single(&raised), Node::single(&[]));
    let puts = |count| txn((0..count).map(|at| Request::RequestPut(put(&format!("k{at}"), ""))));
    client.call::<TxnResponse>("KV/Txn", puts(300)).await.unwrap();
    let refusal = client.call::<TxnResponse>("KV/Txn", puts(301)).await.unwrap_err().1;
    assert_eq!(refusal, "etcdserver: too many operations in txn request");
    client.put("large", &"v".repeat(7_340_000)).await;
    drop(node);
    let node = Node::start(dir.path(), &ANY_PORT).await;
    let (client, backup) = (node.ready().await, other.path().join("a.backup"));
    assert_eq!(kv(dir.path(), &["backup", backup.to_str().unwrap()]).0, 0);
    assert_eq!(kv(other.path(), &["restore", "a.backup"]).0, 0);
    assert!(all(&to, 0).await.unwrap() == all(&client, 0).await.unwrap());
}
