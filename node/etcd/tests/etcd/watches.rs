//! The order of events and progress, and watchers that fall behind.

use bytes::Bytes;

use crate::client::{Call, bytes, put, txn};
use crate::cluster::Node;
use crate::proto::request_op::Request;
use crate::proto::watch_request::RequestUnion;
use crate::proto::*;

fn send(call: &mut Call, request: RequestUnion) {
    call.send(WatchRequest { request_union: Some(request) }, false);
}

#[tokio::test]
#[ignore = "slow"]
async fn progress_never_overtakes_events() {
    let (_node, client, _dir) = Node::single(&[]).await;
    let value = "v".repeat(20_000);
    let write = async |count| {
        for _ in 0..count {
            let both = txn(["a", "b"].map(|key| Request::RequestPut(put(key, &value))));
            client.call::<TxnResponse>("KV/Txn", both).await.unwrap();
        }
    };
    write(60).await;
    let read = async {
        let (mut watch, mut last, mut progress) = (client.watch(2).await, 1, 0);
        send(&mut watch, RequestUnion::ProgressRequest(Empty {}));
        while progress < 121 {
            let WatchResponse { header, watch_id, events, .. } = watch.next().await.unwrap();
            for pair in events.chunks(2) {
                last += 1;
                assert_eq!(
                    pair.iter().map(|it| it.kv.as_ref().unwrap().mod_revision).collect::<Vec<_>>(),
                    [last; 2]
                );
            }
            assert_eq!(header.unwrap().revision, last);
            if watch_id == -1 {
                progress = last;
                send(&mut watch, RequestUnion::ProgressRequest(Empty {}));
            }
        }
    };
    tokio::join!(read, write(60));
}

#[tokio::test]
async fn each_watch_gets_its_own_keys_after_the_client_has_closed_its_half() {
    let (_node, client, _dir) = Node::single(&[]).await;
    let mut stream = client.open("Watch/Watch").await.unwrap();
    for (key, end, start_revision) in [("a", "", 0), ("a/", "a0", 0), ("a/2", "c", 4), ("z", "", 0)]
    {
        let create = WatchCreateRequest {
            key: bytes(key),
            range_end: bytes(end),
            start_revision,
            ..Default::default()
        };
        send(&mut stream, RequestUnion::CreateRequest(create));
        assert!(stream.next::<WatchResponse>().await.unwrap().created);
    }
    send(&mut stream, RequestUnion::CancelRequest(WatchCancelRequest { watch_id: 3 }));
    assert!(stream.next::<WatchResponse>().await.unwrap().canceled);
    send(&mut stream, RequestUnion::ProgressRequest(Empty {}));
    stream.requests.send_data(Bytes::new(), true).unwrap();
    for (key, expected) in
        [("a/3", &[1][..]), ("z", &[-1]), ("a", &[0]), ("a/2", &[1, 2]), ("b", &[2])]
    {
        let (revision, mut ids) = (client.put(key, "").await, Vec::new());
        while ids.len() < expected.len() {
            let response: WatchResponse = stream.next().await.unwrap();
            assert_eq!(
                response.header.unwrap().revision,
                revision,
                "no progress before all watches have started"
            );
            ids.push(response.watch_id);
        }
        ids.sort_unstable();
        assert_eq!(ids, expected);
    }
}

#[tokio::test]
async fn quiet_watch_resumes_from_before_the_history() {
    let (_node, client, _dir) = Node::single(&["--history-bytes=200000"]).await;
    let from = client.put("quiet/old", "").await + 1;
    for round in 0..10 {
        let key = format!("other/{round}");
        client.put(&key, &"v".repeat(50_000)).await;
        let delete = DeleteRangeRequest { key: bytes(&key), ..Default::default() };
        client.call::<DeleteRangeResponse>("KV/DeleteRange", delete).await.unwrap();
    }
    let revision = client.put("quiet/new", "").await;
    let resume = async |prefix: &str| {
        let mut stream = client.open("Watch/Watch").await.unwrap();
        let [key, range_end] = ["/", "0"].map(|last| bytes(&format!("{prefix}{last}")));
        let create =
            WatchCreateRequest { key, range_end, start_revision: from, ..Default::default() };
        send(&mut stream, RequestUnion::CreateRequest(create));
        assert!(stream.next::<WatchResponse>().await.unwrap().created);
        stream.next::<WatchResponse>().await.unwrap()
    };
    assert_eq!(resume("quiet").await.events[0].kv.as_ref().unwrap().mod_revision, revision);
    assert!(resume("other").await.compact_revision > from);
}

#[tokio::test]
#[ignore = "slow"]
async fn watcher_that_does_not_read_ends_as_compacted_without_a_gap() {
    let (_node, client, _dir) = Node::single(&["--history-bytes=200000"]).await;
    let (mut watch, value, mut last) = (client.watch(0).await, "v".repeat(50_000), 1);
    for _ in 0..60 {
        client.put("k", &value).await;
    }
    let ended = loop {
        let response: WatchResponse = watch.next().await.unwrap();
        for event in &response.events {
            last += 1;
            assert_eq!(event.kv.as_ref().unwrap().mod_revision, last);
        }
        if response.canceled || last == 61 {
            break response;
        }
    };
    assert!(ended.canceled && ended.compact_revision > last + 1, "{last}");
    let mut again = client.watch(ended.compact_revision).await;
    assert!(!again.next::<WatchResponse>().await.unwrap().events.is_empty());
}
