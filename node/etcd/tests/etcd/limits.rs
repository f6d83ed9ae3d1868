//! Clients that take too much: space, connections, time, and the size of a response.

use std::net::TcpStream;

use tokio::task::JoinSet;
use tonic::Code;

use crate::client::{Client, bytes, http, put, txn};
use crate::cluster::{ANY_PORT, Node, eventually};
use crate::export::all;
use crate::proto::alarm_request::AlarmAction;
use crate::proto::request_op::Request;
use crate::proto::watch_request::RequestUnion;
use crate::proto::*;

async fn delete_all(client: &Client) -> i64 {
    let all = DeleteRangeRequest { key: bytes("\0"), range_end: bytes("\0"), prev_kv: false };
    client.call::<DeleteRangeResponse>("KV/DeleteRange", all).await.unwrap().deleted
}

#[tokio::test]
async fn quota_refuses_puts_until_keys_are_deleted() {
    let (_node, client, _dir) = Node::single(&["--quota-backend-bytes", "1000000"]).await;
    let alarm = async |action: AlarmAction| {
        let request = AlarmRequest { action: action.into(), member_id: 0, alarm: 1 };
        client.call::<AlarmResponse>("Maintenance/Alarm", request).await.map(|it| it.alarms.len())
    };
    let (lease, value, mut count) = (client.grant(600).await, "v".repeat(100_000), 0);
    assert_eq!(alarm(AlarmAction::Get).await, Ok(0));
    let refused = loop {
        match client.call::<PutResponse>("KV/Put", put(&count.to_string(), &value)).await {
            Ok(_) => count += 1,
            Err(refused) => break refused,
        }
        // The front may see a state late, but the leader refuses an eighth above the quota.
        assert!(count <= 12, "the quota has no effect");
    };
    let no_space = "etcdserver: mvcc: database space exceeded";
    assert_eq!(refused, (Code::ResourceExhausted, no_space.into()));
    assert!(count >= 9, "only {count} puts fit");
    assert_eq!(alarm(AlarmAction::Get).await, Ok(1));
    assert_eq!(alarm(AlarmAction::Deactivate).await, Ok(1));
    assert_eq!(alarm(AlarmAction::Get).await, Ok(1), "the store is still full");
    let renewed = client.call::<LeaseResponse>("Lease/LeaseKeepAlive", LeaseId { id: lease }).await;
    assert_eq!(renewed.unwrap().ttl, 600);
    assert_eq!(delete_all(&client).await, count);
    client.put("again", &value).await;
    assert_eq!(alarm(AlarmAction::Get).await, Ok(0));
}

#[tokio::test]
async fn raised_alarm_is_in_the_status_and_refuses_puts_until_it_is_cleared() {
    let (_node, client, _dir) = Node::single(&[]).await;
    let steps: [(_, &[&str]); 2] =
        [(AlarmAction::Activate, &["memberID:5 alarm:NOSPACE "]), (AlarmAction::Deactivate, &[])];
    for (action, errors) in steps {
        let request = AlarmRequest { action: action.into(), member_id: 5, alarm: 1 };
        client.call::<AlarmResponse>("Maintenance/Alarm", request).await.unwrap();
        let status = client.call::<StatusResponse>("Maintenance/Status", Empty {}).await.unwrap();
        assert_eq!(status.errors, errors);
        assert_eq!(client.run("KV/Put", put("k", "v")).await.is_ok(), errors.is_empty());
    }
}

#[tokio::test]
async fn silent_connections_leave_files_to_the_log_and_make_way() {
    let dir = tempfile::tempdir().unwrap();
    let node = Node::start_limited(dir.path(), &ANY_PORT, "-n 160").await;
    node.ready().await;
    let _silent = [(); 300].map(|()| TcpStream::connect(("127.0.0.1", node.port)).unwrap());
    eventually("a new client is served", async || {
        let stream = tokio::net::TcpStream::connect(("127.0.0.1", node.port)).await.ok()?;
        Client::over(stream).await.ok()?.call::<PutResponse>("KV/Put", put("k", "v")).await.ok()
    })
    .await;
    assert!(!node.log().contains("Too many open files"));
}

#[tokio::test]
async fn call_ends_at_its_deadline() {
    let (node, client, _dir) = Node::single(&[]).await;
    let held = LockRequest { name: bytes("l"), lease: client.grant(600).await };
    client.call::<LockResponse>("v3lockpb.Lock/Lock", held).await.unwrap();
    let waiting =
        http(node.port, "POST /v3/lock/lock", "Grpc-Timeout: 200m\r\n", r#"{"name":"bA=="}"#);
    assert_eq!(waiting.0, 504, "{}", waiting.1);
}

#[tokio::test]
#[ignore = "slow"]
async fn large_revision_comes_in_fragments_on_request() {
    let (_node, client, _dir) = Node::single(&[]).await;
    for key in ["a", "b", "c", "d", "e"] {
        client.put(key, &"v".repeat(1_000_000)).await;
    }
    let mut watch = client.open("Watch/Watch").await.unwrap();
    let (range_end, prev_kv, fragment) = (bytes("\0"), true, true);
    let create = WatchCreateRequest { range_end, prev_kv, fragment, ..Default::default() };
    watch.send(WatchRequest { request_union: Some(RequestUnion::CreateRequest(create)) }, false);
    assert!(watch.next::<WatchResponse>().await.unwrap().created);
    assert_eq!(delete_all(&client).await, 5);
    for left in (0..5).rev() {
        let WatchResponse { events, fragment, .. } = watch.next().await.unwrap();
        assert_eq!((events.len(), fragment), (1, left > 0));
    }
}

#[cfg(target_os = "linux")]
#[tokio::test]
#[ignore = "slow"]
async fn concurrent_responses_larger_than_their_budget_arrive_whole() {
    const KEY_COUNT: usize = 150_000;
    let dir = tempfile::tempdir().unwrap();
    // Each budget holds 65,536 pairs or events.
    let flags = [&ANY_PORT[..], &["--history-bytes", "30000000"]].concat();
    let node = Node::start_limited(dir.path(), &flags, "-d 262144").await;
    let client = node.ready().await;
    for first in (0..KEY_COUNT).step_by(125) {
        let puts = (first..first + 125).map(|key| Request::RequestPut(put(&key.to_string(), "v")));
        client.call::<TxnResponse>("KV/Txn", txn(puts)).await.unwrap();
    }

    let mut reads = JoinSet::new();
    let mut watches = JoinSet::new();
    for _ in 0..8 {
        let client = Client::connect(node.port).await;
        let mut watch = client.watch(0).await;
        reads.spawn(async move { all(&client, 0).await.map(|it| it.len()) });
        watches.spawn(async move { watch.next::<WatchResponse>().await.map(|it| it.events.len()) });
    }
    assert_eq!(reads.join_all().await, vec![Ok(KEY_COUNT); 8], "{}", node.log());
    assert_eq!(delete_all(&client).await, KEY_COUNT as i64);
    assert_eq!(watches.join_all().await, vec![Ok(KEY_COUNT); 8], "{}", node.log());
}
