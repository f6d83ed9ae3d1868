//! Three nodes, of which some are killed or paused.

use std::cell::Cell;
use std::time::{Duration, Instant};

use futures_util::future::join_all;
use quorate_client::client::Outcome;
use rustix::process::Signal;
use serde_json::json;
use tokio::time::timeout;
use tonic::Code;

use crate::client::{Client, bytes, http, put, txn};
use crate::cluster::{Cluster, Node, eventually, kv, leader};
use crate::proto::request_op::Request;
use crate::proto::*;

#[tokio::test]
#[ignore = "slow"]
async fn each_write_runs_once_while_leaders_are_killed() {
    let ((mut cluster, clients), is_over) = (Cluster::new(&[]).await, Cell::new(false));
    let own = (leader(&clients[0]).await + 1) % 3;
    let (client, is_over) = (&clients[own], &is_over);
    let writer = async |key: usize| {
        let (value, mut count) = ("v".repeat([1, 5_000, 100_000][key % 3]), 0);
        while !is_over.get() {
            let request = PutRequest { prev_kv: true, ..put(&key.to_string(), &value) };
            let started = Instant::now();
            match client.call::<PutResponse>("KV/Put", request).await {
                Ok(response) => assert_eq!(response.prev_kv.map_or(0, |old| old.version), count),
                // A busy machine can stop the nodes for as long as they repeat a write.
                Err((_, text)) => {
                    assert!(started.elapsed() >= Duration::from_secs(7), "{text}");
                    return (count, count + i64::from(text != "etcdserver: no leader"));
                }
            }
            count += 1;
        }
        (count, count)
    };
    let killer = async {
        for _ in 0..3 {
            // The node that gets the writes stays, even if it has become the leader.
            let at = Some(leader(client).await).filter(|at| *at != own).unwrap_or((own + 1) % 3);
            cluster.restart(at).await;
            cluster.nodes[at].ready().await;
        }
        is_over.set(true);
    };
    let (counts, ()) = tokio::join!(join_all((0..6).map(writer)), killer);
    let (least, most) = counts.iter().fold((0, 0), |sum, it| (sum.0 + it.0, sum.1 + it.1));
    let written = client.put("last", "").await - 2;
    assert!((least..=most).contains(&written), "{written} revisions for {counts:?}");
}

#[tokio::test]
#[ignore = "slow"]
async fn node_shows_a_write_as_soon_as_it_has_acknowledged_it() {
    let (_cluster, clients) = Cluster::new(&[]).await;
    for (round, client) in clients.iter().cycle().take(27).enumerate() {
        // The second write follows too soon for a state that no call needs.
        client.put("k", "first").await;
        let revision = client.put("k", "second").await;
        let local = RangeRequest { key: bytes("k"), serializable: true, ..Default::default() };
        let header = match round / 9 {
            0 => client.call::<RangeResponse>("KV/Range", local).await.unwrap().header,
            1 => {
                client.call::<StatusResponse>("Maintenance/Status", Empty {}).await.unwrap().header
            }
            _ => {
                let mut watch = client.watch(0).await;
                client.put("k", "third").await;
                let events = watch.next::<WatchResponse>().await.unwrap().events;
                assert_eq!(events[0].kv.as_ref().unwrap().mod_revision, revision + 1);
                continue;
            }
        };
        assert_eq!(header.unwrap().revision, revision);
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn removed_node_passes_on_writes_and_serves_no_old_values() {
    let (cluster, clients) = Cluster::new(&[]).await;
    clients[2].put("k", "old").await;
    assert_eq!(clients[2].get("k").await.unwrap().value, "old");
    // A removed node still reaches the leader, and never catches up.
    let (code, text) = kv(cluster.dir.path(), &["--cluster=cluster.json", "member", "remove", "3"]);
    assert_eq!(code, 0, "{text}");
    let removed = async || {
        let mut watch = clients[2].open("Watch/Watch").await.ok()?;
        let ended = timeout(Duration::from_secs(1), watch.next::<WatchResponse>()).await.ok()?;
        ended.err()
    };
    eventually("the node knows that it is removed", removed).await;
    let local = RangeRequest { key: bytes("k"), serializable: true, ..Default::default() };
    let read = async || clients[2].call::<RangeResponse>("KV/Range", local.clone()).await;
    assert!(read().await.unwrap_err().1.contains("not a member"));
    clients[2].put("k", "new").await;
    assert_eq!(clients[0].get("k").await.unwrap().value, "new");
    assert!(read().await.unwrap_err().1.contains("not a member"));
}

#[tokio::test]
#[ignore = "slow"]
async fn node_that_is_cut_off_serves_only_serializable_reads() {
    let (cluster, mut clients) = Cluster::new(&[]).await;
    clients[2].requires_leader = true;
    for round in ["1", "2", "3"] {
        cluster.nodes[2].signal(Signal::STOP);
        clients[0].put("k", round).await;
        let resume = async { cluster.nodes[2].signal(Signal::CONT) };
        assert_eq!(tokio::join!(clients[2].get("k"), resume).0.unwrap().value, round);
    }
    let mut watch = clients[2].watch(0).await;
    cluster.nodes[..2].iter().for_each(|node| node.signal(Signal::KILL));
    assert_eq!(
        watch.next::<WatchResponse>().await,
        Err((Code::Unavailable, "etcdserver: no leader".into()))
    );
    clients[2].requires_leader = false;
    assert!(!matches!(
        timeout(Duration::from_millis(300), clients[2].try_get("k")).await,
        Ok(Ok(_))
    ));
    clients[2].call::<LeaseLeasesResponse>("Lease/LeaseLeases", Empty {}).await.unwrap();
    assert!(http(cluster.nodes[2].port, "GET /health", "", "").1.contains("RAFT NO LEADER"));
    let check = |path: &str| http(cluster.nodes[2].port, &format!("GET {path}"), "", "").0;
    assert_eq!(
        ["/readyz", "/readyz?exclude=linearizable_read", "/livez/serializable_read"].map(check),
        [503, 200, 200]
    );
    let local = RangeRequest { key: bytes("k"), serializable: true, ..Default::default() };
    assert_eq!(
        clients[2].call::<RangeResponse>("KV/Range", local).await.unwrap().kvs[0].value,
        "3"
    );
}

#[tokio::test]
#[ignore = "slow"]
async fn lease_outlives_the_leader_and_then_ends_in_one_revision() {
    let (cluster, clients) = Cluster::new(&[]).await;
    let at = leader(&clients[0]).await;
    let (client, started) = (&clients[(at + 1) % 3], Instant::now());
    let lease = client.grant(5).await;
    let leased = ["a", "b"].map(|key| Request::RequestPut(PutRequest { lease, ..put(key, "") }));
    let revision =
        client.call::<TxnResponse>("KV/Txn", txn(leased)).await.unwrap().header.unwrap().revision;
    let mut watch = client.watch(revision + 1).await;
    cluster.nodes[at].signal(Signal::KILL);
    let events = watch.next::<WatchResponse>().await.unwrap().events;
    assert!(started.elapsed() >= Duration::from_secs(5));
    let deleted: Vec<_> =
        events.into_iter().map(|it| (it.r#type, it.kv.unwrap().mod_revision)).collect();
    assert_eq!(deleted, [(1, revision + 1); 2]);
    let renewal: LeaseResponse =
        client.call("Lease/LeaseKeepAlive", LeaseId { id: lease }).await.unwrap();
    assert_eq!(renewal.ttl, 0);
}

#[tokio::test]
#[ignore = "slow"]
async fn renewed_leases_outlive_an_election_that_takes_longer_than_they_do() {
    let timing = json!({ "heartbeat_ms": 500, "election_ticks": 12, "retransmit_ms": 250 });
    let (cluster, clients) = Cluster::with_timing(&[], timing).await;
    let at = leader(&clients[0]).await;
    let client = &clients[(at + 1) % 3];
    let leases = join_all((0..20).map(|_| client.grant(5))).await;
    // No lease is shorter than 1.5 election timeouts. After this, each has 5 s left.
    tokio::time::sleep(Duration::from_secs(4)).await;
    cluster.nodes[at].signal(Signal::KILL);
    let keep = async |&id: &i64| {
        // The first renewal waits for the election, and the others follow any expiry.
        for _ in 0..4 {
            let renew = async || client.call("Lease/LeaseKeepAlive", LeaseId { id }).await.ok();
            let renewal: LeaseResponse = eventually("a renewal succeeds", renew).await;
            assert_eq!(renewal.ttl, 9);
            tokio::time::sleep(Duration::from_millis(400)).await;
        }
    };
    join_all(leases.iter().map(keep)).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn idle_node_writes_at_a_new_leader_after_its_session_was_evicted() {
    let (cluster, clients) = Cluster::new(&[]).await;
    let at = leader(&clients[0]).await;
    let (idle, next) = (&clients[(at + 1) % 3], (at + 2) % 3);
    idle.put("k", "before").await;
    let (file, secret) =
        quorate_client::client::Cluster::load(&cluster.dir.path().join("cluster.json")).unwrap();
    let open_session = || {
        let client = quorate_client::client::Client::connect(
            &file,
            secret.as_ref(),
            Duration::from_secs(60),
        );
        assert!(matches!(client.unwrap().put(b"other", b""), Outcome::Ok(())));
    };
    let count = quorate_core::session::Limits::default().sessions_max / 32 + 1;
    std::thread::scope(|scope| {
        for _ in 0..32 {
            scope.spawn(|| (0..count).for_each(|_| open_session()));
        }
    });
    let id = (next + 1).to_string();
    let (code, text) = kv(cluster.dir.path(), &["--cluster=cluster.json", "leader", "move", &id]);
    assert_eq!(code, 0, "{text}");
    eventually("the node has seen the change", async || (leader(idle).await == next).then_some(()))
        .await;
    idle.put("k", "after").await;
    assert_eq!(idle.get("k").await.unwrap().value, "after");
}

#[tokio::test]
#[ignore = "slow"]
async fn lease_outlives_a_pause_of_all_nodes() {
    let (node, client, _dir) = Node::single(&[]).await;
    let (lease, granted) = (client.grant(8).await, Instant::now());
    let left = async || {
        let request = LeaseTimeToLiveRequest { id: lease, keys: false };
        client.call::<LeaseTimeToLiveResponse>("Lease/LeaseTimeToLive", request).await.unwrap().ttl
    };
    left().await;
    node.signal(Signal::STOP);
    let pause = Duration::from_secs(5);
    tokio::time::sleep(pause).await;
    node.signal(Signal::CONT);
    let left_s = left().await;
    assert!(left_s >= 6 - (granted.elapsed() - pause).as_secs() as i64, "{left_s}");
}

#[tokio::test]
#[ignore = "slow"]
async fn watch_outlives_a_pause_of_its_node_in_a_quiet_cluster() {
    let (cluster, clients) = Cluster::new(&[]).await;
    let mut watch = clients[2].watch(0).await;
    cluster.nodes[2].signal(Signal::STOP);
    for _ in 0..8 {
        clients[0].put("k", &"v".repeat(700_000)).await;
    }
    // A node with all its peers would free its log in this time.
    tokio::time::sleep(Duration::from_secs(8)).await;
    cluster.nodes[2].signal(Signal::CONT);
    let mut count = 0;
    while count < 8 {
        let response: WatchResponse = watch.next().await.unwrap();
        assert!(!response.canceled);
        count += response.events.len();
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn large_deletion_is_applied_everywhere_and_again_after_a_restart() {
    let (mut cluster, clients) = Cluster::new(&[]).await;
    for batch in 0..60 {
        let puts =
            txn((0..128).map(|key| Request::RequestPut(put(&format!("k{batch}/{key}"), "v"))));
        clients[0].call::<TxnResponse>("KV/Txn", puts).await.unwrap();
    }
    let delete = DeleteRangeRequest { key: bytes("k"), range_end: bytes("l"), prev_kv: true };
    let deleted = clients[1].call::<DeleteRangeResponse>("KV/DeleteRange", delete);
    let (deleted, _) = tokio::join!(deleted, clients[2].put("other", ""));
    assert_eq!(deleted.map(|it| (it.deleted, it.prev_kvs.len())), Ok((7_680, 7_680)));
    cluster.restart(2).await;
    for node in &cluster.nodes {
        let all = RangeRequest { key: bytes("\0"), range_end: bytes("\0"), ..Default::default() };
        let found: RangeResponse = node.ready().await.call("KV/Range", all).await.unwrap();
        assert_eq!((found.count, found.header.unwrap().revision), (1, 63));
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn node_with_an_empty_disk_passes_writes_on_and_names_the_cause_to_readers() {
    let (mut cluster, clients) = Cluster::new(&[]).await;
    clients[0].put("k", "v").await;
    cluster.nodes[2].signal(Signal::KILL);
    cluster.nodes[2].child.wait().unwrap();
    std::fs::remove_dir_all(cluster.dir.path().join("n3")).unwrap();
    cluster.restart(2).await;
    let client = Client::connect(cluster.nodes[2].port).await;
    let mut watch = client.open("Watch/Watch").await.unwrap();
    let (code, text) = watch.next::<WatchResponse>().await.unwrap_err();
    assert!(code == Code::Unavailable && text.contains("not a member"), "{text}");
    assert_eq!(client.try_get("k").await, Err((code, text.clone())));
    let status: StatusResponse = client.call("Maintenance/Status", Empty {}).await.unwrap();
    assert_eq!(status.errors, std::slice::from_ref(&text));
    let with_old = PutRequest { prev_kv: true, ..put("k", "refused") };
    assert_eq!(client.call::<PutResponse>("KV/Put", with_old).await, Err((code, text)));
    assert_eq!(client.put("k", "new").await, 3);
    assert_eq!(clients[0].get("k").await.unwrap().value, "new");
}
