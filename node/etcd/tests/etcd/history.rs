//! The history across restarts.

use std::fs;
use std::path::{Path, PathBuf};

use crate::client::{Client, bytes, put, txn};
use crate::cluster::{ANY_PORT, Node, eventually};
use crate::proto::request_op::Request;
use crate::proto::*;
use crate::users::text;

fn files(dir: &Path, start: &str) -> Vec<PathBuf> {
    let all = fs::read_dir(dir.join("default.quorate/data")).unwrap().map(|it| it.unwrap().path());
    let is_it = |path: &PathBuf| {
        path.file_name()
            .unwrap()
            .to_str()
            .is_some_and(|it| it.starts_with(start) && !it.ends_with(".new"))
    };
    all.filter(is_it).collect()
}

/// Overwrites large values until the node has saved another snapshot.
async fn cause_snapshot(client: &Client, dir: &Path) {
    let before = files(dir, "snapshot-");
    for _ in 0..30 {
        client.put("large", &"v".repeat(100_000)).await;
    }
    let is_new = |all: &Vec<PathBuf>| all.len() == 1 && *all != before;
    eventually("a snapshot", async || Some(files(dir, "snapshot-")).filter(is_new)).await;
}

async fn events(client: &Client, last: i64) -> Vec<Event> {
    let (mut watch, mut events) = (client.watch(2).await, Vec::<Event>::new());
    while events.last().is_none_or(|event| event.kv.as_ref().unwrap().mod_revision < last) {
        let response: WatchResponse = watch.next().await.unwrap();
        assert!(!response.canceled, "{response:?}");
        events.extend(response.events);
    }
    events
}

async fn read(client: &Client, revision: i64) -> String {
    let request = RangeRequest { key: bytes("a"), revision, ..Default::default() };
    text(client.call::<RangeResponse>("KV/Range", request).await)
}

#[tokio::test]
#[ignore = "slow"]
async fn history_survives_kills_within_its_size() {
    let (mut node, mut client, dir) = Node::single(&[]).await;
    let (mut expected, mut last) = (Vec::new(), 0);
    for round in ["1", "2"] {
        client.put("a", round).await;
        let delete = DeleteRangeRequest { key: bytes("a"), range_end: bytes("\0"), prev_kv: false };
        client
            .run(
                "KV/Txn",
                txn([Request::RequestPut(put("b", round)), Request::RequestDeleteRange(delete)]),
            )
            .await
            .unwrap();
        cause_snapshot(&client, dir.path()).await;
        last = client.put("a", "after").await;
        let before = events(&client, last).await;
        assert!(before.starts_with(&expected));
        drop(node);
        node = Node::start(dir.path(), &ANY_PORT).await;
        (client, expected) = (node.ready().await, before);
        assert!(events(&client, last).await == expected, "round {round}");
    }

    drop(node);
    let node =
        Node::start(dir.path(), &[&ANY_PORT[..], &["--history-bytes=4000000"]].concat()).await;
    let client = node.ready().await;
    assert_eq!(
        [read(&client, 2).await, read(&client, last - 30).await],
        ["mvcc: required revision has been compacted", "ok"]
    );

    drop(node);
    let newest = files(dir.path(), "history-").into_iter().max().unwrap();
    let mut damaged = fs::read(&newest).unwrap();
    damaged[500] ^= 1;
    fs::write(newest, damaged).unwrap();
    let node = Node::start(dir.path(), &ANY_PORT).await;
    let client = node.ready().await;
    assert!(node.log().contains("is damaged; the history starts after it"));
    assert_eq!(client.get("a").await.unwrap().value, "after");
    eventually("the files go", async || files(dir.path(), "history-").is_empty().then_some(()))
        .await;
}
