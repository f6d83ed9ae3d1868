//! The services Lock and Election, and the leases on which they depend.

use std::cell::Cell;

use futures_util::future::join_all;
use rustix::process::Signal;
use tonic::Code;

use crate::client::{Call, Client, bytes};
use crate::cluster::{Cluster, Node, eventually, leader};
use crate::proto::*;

/// Starts a campaign, and waits until its key exists.
async fn campaign(client: &Client, value: &str) -> (Call, i64, String) {
    let (lease, mut call) =
        (client.grant(600).await, client.open("v3electionpb.Election/Campaign").await.unwrap());
    call.send(CampaignRequest { name: bytes("e"), lease, value: bytes(value) }, true);
    let key = format!("e/{lease:x}");
    eventually("the candidate has a key", async || client.get(&key).await).await;
    (call, lease, key)
}

#[tokio::test]
#[ignore = "slow"]
async fn call_whose_put_has_timed_out_leaves_no_key() {
    let (cluster, clients) = Cluster::new(&[]).await;
    let at = leader(&clients[0]).await;
    let client = &clients[at];
    let lock = |lease| {
        client.call::<LockResponse>("v3lockpb.Lock/Lock", LockRequest { name: bytes("l"), lease })
    };
    let held = lock(client.grant(600).await).await.unwrap();
    let lease = client.grant(600).await;

    let followers = [1, 2].map(|step| &cluster.nodes[(at + step) % 3]);
    followers.iter().for_each(|node| node.signal(Signal::STOP));
    assert!(lock(lease).await.is_err());
    followers.iter().for_each(|node| node.signal(Signal::CONT));

    client.put("later", "").await;
    eventually("the key is removed", async || {
        client.get(&format!("l/{lease:x}")).await.is_none().then_some(())
    })
    .await;
    assert!(client.get(str::from_utf8(&held.key).unwrap()).await.is_some());
}

#[tokio::test]
async fn lock_has_one_holder_at_a_time() {
    let ((_node, client, _dir), is_held) = (Node::single(&[]).await, Cell::new(false));
    let hold = async |_| {
        let request = LockRequest { name: bytes("l"), lease: client.grant(600).await };
        let LockResponse { key, .. } = client.call("v3lockpb.Lock/Lock", request).await.unwrap();
        assert!(!is_held.replace(true));
        client.put("work", "").await;
        is_held.set(false);
        client.call::<HeaderResponse>("v3lockpb.Lock/Unlock", UnlockRequest { key }).await.unwrap();
    };
    join_all((0..8).map(hold)).await;
    assert_eq!(client.get("work").await.unwrap().version, 8);
}

#[tokio::test]
#[ignore = "slow"]
async fn call_that_was_given_up_spares_the_lock_of_its_repetition() {
    let (_node, client, _dir) = Node::single(&[]).await;
    let lease = client.grant(600).await;
    for round in 0..100 {
        let request = LockRequest { name: bytes(&format!("l{round}")), lease };
        let mut first = client.open("v3lockpb.Lock/Lock").await.unwrap();
        first.send(request.clone(), true);
        // A call that is cancelled before the node has read it does not run.
        client.call::<StatusResponse>("Maintenance/Status", Empty {}).await.unwrap();
        drop(first);
        let LockResponse { key, .. } = client.call("v3lockpb.Lock/Lock", request).await.unwrap();
        client.put("later", "").await;
        assert!(client.get(str::from_utf8(&key).unwrap()).await.is_some(), "round {round}");
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn call_that_has_timed_out_spares_its_repetition_at_another_member() {
    let (mut cluster, clients) = Cluster::new(&[]).await;
    let at = leader(&clients[0]).await;
    let [first, second] = [(at + 1) % 3, (at + 2) % 3];
    let request = |lease| LockRequest { name: bytes("l"), lease };
    let holder = request(clients[first].grant(600).await);
    let waiter = request(clients[first].grant(600).await);
    let held: LockResponse = clients[first].call("v3lockpb.Lock/Lock", holder).await.unwrap();

    cluster.nodes[at].signal(Signal::KILL);
    cluster.nodes[second].signal(Signal::KILL);
    clients[first].call::<LockResponse>("v3lockpb.Lock/Lock", waiter.clone()).await.unwrap_err();
    cluster.nodes[first].signal(Signal::STOP);
    cluster.restart(at).await;
    cluster.restart(second).await;
    let client = cluster.nodes[second].ready().await;
    let mut repeated = client.open("v3lockpb.Lock/Lock").await.unwrap();
    let key = format!("l/{:x}", waiter.lease);
    repeated.send(waiter, true);
    eventually("the repeated call waits", async || client.get(&key).await).await;

    cluster.nodes[first].signal(Signal::CONT);
    eventually("the first member serves", async || clients[first].try_get("l").await.ok()).await;
    // A cleanup would be repeated within this time.
    tokio::time::sleep(std::time::Duration::from_secs(2)).await;
    client
        .call::<HeaderResponse>("v3lockpb.Lock/Unlock", UnlockRequest { key: held.key })
        .await
        .unwrap();
    assert_eq!(repeated.next::<LockResponse>().await.unwrap().key, key);
}

#[tokio::test]
async fn election_passes_over_candidates_that_have_left() {
    let (_node, client, _dir) = Node::single(&[]).await;
    let mut observer = client.open("v3electionpb.Election/Observe").await.unwrap();
    observer.send(LeaderRequest { name: bytes("e") }, true);
    let mut observed = async || observer.next::<LeaderResponse>().await.unwrap().kv.unwrap().value;
    let leader =
        campaign(&client, "first").await.0.next::<CampaignResponse>().await.unwrap().leader;
    assert_eq!(observed().await, "first");
    let (cancelled, _, key) = campaign(&client, "cancelled").await;
    let (mut expired, id, _) = campaign(&client, "expired").await;
    let (mut last, ..) = campaign(&client, "last").await;
    drop(cancelled);
    eventually("the key of a cancelled call is deleted", async || {
        client.get(&key).await.is_none().then_some(())
    })
    .await;
    client.call::<HeaderResponse>("Lease/LeaseRevoke", LeaseId { id }).await.unwrap();
    assert_eq!(expired.next::<CampaignResponse>().await.unwrap_err().0, Code::Unknown);

    let proclamation = ProclaimRequest { leader: leader.clone(), value: bytes("again") };
    let proclaim =
        || client.call::<HeaderResponse>("v3electionpb.Election/Proclaim", proclamation.clone());
    proclaim().await.unwrap();
    client
        .call::<HeaderResponse>("v3electionpb.Election/Resign", ResignRequest { leader })
        .await
        .unwrap();
    last.next::<CampaignResponse>().await.unwrap();
    assert_eq!([observed().await, observed().await], ["again", "last"]);
    assert_eq!(proclaim().await.unwrap_err().1, "election: not leader");
}

#[tokio::test]
#[ignore = "slow"]
async fn new_lease_keeps_its_timer_while_others_are_queried() {
    let ((_node, client, _dir), is_over) = (Node::single(&[]).await, Cell::new(false));
    let left = async |id| {
        let request = LeaseTimeToLiveRequest { id, keys: false };
        client.call::<LeaseTimeToLiveResponse>("Lease/LeaseTimeToLive", request).await.unwrap().ttl
    };
    let first = client.grant(6_000).await;
    let query = async |_| {
        while !is_over.get() {
            left(first).await;
        }
    };
    let grant = async {
        for _ in 0..150 {
            let id = client.grant(6_000).await;
            assert!(left(id).await > 0 && left(id).await > 0);
            client.call::<HeaderResponse>("Lease/LeaseRevoke", LeaseId { id }).await.unwrap();
        }
        is_over.set(true);
    };
    tokio::join!(join_all((0..8).map(query)), grant);
}
