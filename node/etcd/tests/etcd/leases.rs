//! Renewals in large numbers, and the time of a lease during a restore.

use std::path::Path;
use std::time::Duration;

use futures_util::future::join_all;
use node::backup::mark;
use quorate_client::client::{Done, Outcome, Proposer, Question, Request};
use quorate_core::kv::mvcc::{self, TimerQuery};
use quorate_core::protocol::{Index, NodeId};
use rustix::process::Signal;
use tonic::Code;

use crate::client::Client;
use crate::cluster::{Cluster, Node, eventually};
use crate::proto::*;

const TIMEOUT: Duration = Duration::from_secs(60);

fn restorer(file: &Path) -> Proposer {
    let (cluster, secret) = quorate_client::client::Cluster::load(file).unwrap();
    Proposer::connect_for_restore(&cluster, secret.as_ref(), TIMEOUT).unwrap()
}

fn outcome(proposer: &mut Proposer) -> Outcome<Done> {
    loop {
        proposer.wait(TIMEOUT);
        if let Some((_, outcome)) = proposer.completed() {
            return outcome;
        }
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn repeated_renewals_share_entries_and_each_gets_its_response_in_order() {
    let (_cluster, clients) = Cluster::new(&[]).await;
    let leases = [(clients[0].grant(600).await, 600), (clients[0].grant(700).await, 700), (9, 0)];
    let requests = leases.repeat(300);
    let renew_all = async |client: &Client| {
        let mut call = client.open("Lease/LeaseKeepAlive").await.unwrap();
        for &(id, _) in &requests {
            call.send(LeaseId { id }, false);
        }
        for &expected in &requests {
            let response: LeaseResponse = call.next().await.unwrap();
            assert_eq!((response.id, response.ttl), expected);
        }
    };
    join_all(clients.iter().chain(&clients).map(renew_all)).await;

    clients[0].get("k").await;
    let status: StatusResponse = clients[0].call("Maintenance/Status", Empty {}).await.unwrap();
    let request_count = 2 * clients.len() * requests.len();
    assert!(status.raft_index < request_count as u64 / 2, "{}", status.raft_index);
}

#[tokio::test]
#[ignore = "slow"]
async fn node_reads_all_renewals_while_the_log_stalls_and_reports_its_queue() {
    let (cluster, clients) = Cluster::new(&[]).await;
    let mut asker = restorer(&cluster.dir.path().join("cluster.json"));
    let mut has_queue = || {
        let query = TimerQuery { lease: mvcc::LeaseId::NONE, renewed_at: Index::ZERO };
        asker.ask(0, NodeId(1), Question::Timer(query), TIMEOUT);
        matches!(outcome(&mut asker), Outcome::Ok(Done::Found(_)))
    };
    assert!(!has_queue());
    for node in &cluster.nodes[1..] {
        node.signal(Signal::STOP);
    }

    let mut call = clients[0].open("Lease/LeaseKeepAlive").await.unwrap();
    for id in 1..1_000 {
        call.send(LeaseId { id }, false);
    }
    eventually("the node reports its queue", async || has_queue().then_some(())).await;

    // Only a node that has read all renewals finds the malformed message behind them.
    call.requests.send_data(vec![0, 0, 0, 0, 1, 0xff].into(), false).unwrap();
    assert_eq!(call.next::<LeaseResponse>().await.unwrap_err().0, Code::InvalidArgument);
}

#[tokio::test]
#[ignore = "slow"]
async fn time_of_a_restore_does_not_count() {
    let (_node, client, dir) = Node::single(&[]).await;
    let id = client.grant(600).await;
    let left_s = async || {
        let request = LeaseTimeToLiveRequest { id, keys: false };
        client.call::<LeaseTimeToLiveResponse>("Lease/LeaseTimeToLive", request).await.unwrap().ttl
    };
    let mut restorer = restorer(&dir.path().join("default.quorate/cluster.json"));
    restorer.submit(0, Request::Put { key: mark::KEY, value: &mark::value(restorer.client()) });
    assert_eq!(outcome(&mut restorer), Outcome::Ok(Done::Put));

    let before_s = left_s().await;
    tokio::time::sleep(Duration::from_secs(2)).await;
    assert_eq!(left_s().await, before_s);

    restorer.submit(0, Request::Delete { key: mark::KEY });
    assert_eq!(outcome(&mut restorer), Outcome::Ok(Done::Deleted));
    eventually("the time counts again", async || (left_s().await < before_s).then_some(())).await;
}
