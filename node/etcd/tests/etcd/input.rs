//! Requests at and beyond the limits. The node goes on after each.

use serde_json::{Value, json};
use tonic::Code;

use crate::client::{bytes, http, put, txn};
use crate::cluster::Node;
use crate::proto::request_op::Request;
use crate::proto::*;

#[tokio::test]
async fn bad_request_gets_the_error_of_etcd() {
    let (_node, client, _dir) = Node::single(&[]).await;
    let puts = |count| txn((0..count).map(|key| Request::RequestPut(put(&format!("k{key}"), ""))));
    let nested = |depth| (0..depth).fold(puts(1), |inner, _| txn([Request::RequestTxn(inner)]));
    let sized = |key, value| txn([Request::RequestPut(put(&"k".repeat(key), &"v".repeat(value)))]);
    let at = |revision| {
        txn([Request::RequestRange(RangeRequest {
            key: bytes("k"),
            revision,
            ..Default::default()
        })])
    };
    for request in [puts(128), nested(40), sized(1_024, 1_500_000)] {
        client.call::<TxnResponse>("KV/Txn", request).await.unwrap();
    }
    assert_eq!(client.get(&"k".repeat(1_024)).await.unwrap().value.len(), 1_500_000);
    let compaction = CompactionRequest { revision: 3, physical: false };
    client.call::<HeaderResponse>("KV/Compact", compaction).await.unwrap();
    let cases = [
        (puts(129), Code::InvalidArgument, "etcdserver: too many operations in txn request"),
        (nested(200), Code::InvalidArgument, "etcdserver: too many operations in txn request"),
        (sized(1, 1_600_000), Code::InvalidArgument, "etcdserver: request is too large"),
        (sized(1, 3_000_000), Code::ResourceExhausted, "grpc: received message larger than max"),
        (sized(1_025, 1), Code::InvalidArgument, "a key has more than 1024 bytes"),
        (sized(0, 1), Code::InvalidArgument, "etcdserver: key is not provided"),
        (at(2), Code::OutOfRange, "etcdserver: mvcc: required revision has been compacted"),
        (at(5), Code::OutOfRange, "etcdserver: mvcc: required revision is a future revision"),
    ];
    for (request, expected, start) in cases {
        let (code, text) = client.call::<TxnResponse>("KV/Txn", request).await.unwrap_err();
        assert!(code == expected && text.starts_with(start), "{start}: {code:?}, {text}");
    }
    let unsupported = client.call::<Empty>("Maintenance/Downgrade", Empty {}).await.unwrap_err();
    assert!(
        unsupported.0 == Code::Unimplemented && unsupported.1.contains("Downgrade"),
        "{unsupported:?}"
    );
    let mut compressing = client.clone();
    compressing.encoding = "gzip";
    assert_eq!(compressing.try_get("k").await.unwrap_err().0, Code::Unimplemented);
    client.call::<HeaderResponse>("Auth/AuthStatus", Empty {}).await.unwrap();
    let mut garbage = client.open("KV/Put").await.unwrap();
    garbage.requests.send_data(bytes("\0\0\0\0\x02\x0a\x7f"), true).unwrap();
    assert_eq!(garbage.next::<Empty>().await.unwrap_err().0, Code::InvalidArgument);
    assert_eq!(client.put("k", "v").await, 5);
}

#[tokio::test]
async fn write_that_reads_a_revision_beyond_the_history_does_not_run() {
    let (_node, client, _dir) = Node::single(&["--history-bytes=200000"]).await;
    for _ in 0..10 {
        client.put("k", &"v".repeat(50_000)).await;
    }
    let at = |revision| {
        let range = RangeRequest { key: bytes("k"), revision, ..Default::default() };
        txn([Request::RequestPut(put("once", "")), Request::RequestRange(range)])
    };
    let (code, text) = client.call::<TxnResponse>("KV/Txn", at(7)).await.unwrap_err();
    assert!(code == Code::OutOfRange && text.ends_with("has been compacted"), "{text}");
    assert_eq!(client.get("once").await, None);
    let in_other_branch = TxnRequest { failure: at(7).success, ..at(8) };
    client.call::<TxnResponse>("KV/Txn", in_other_branch).await.unwrap();

    // As in etcd, the error of a put comes before that of a compacted revision.
    let compaction = CompactionRequest { revision: 9, physical: true };
    client.call::<HeaderResponse>("KV/Compact", compaction).await.unwrap();
    let mut both = at(2);
    let absent = PutRequest { ignore_value: true, ..put("absent", "") };
    both.success.extend(txn([Request::RequestPut(absent)]).success);
    let (_, text) = client.call::<TxnResponse>("KV/Txn", both).await.unwrap_err();
    assert!(text.ends_with("key not found"), "{text}");
}

#[tokio::test]
async fn gateway_accepts_what_clients_write_and_refuses_the_rest() {
    let (node, _client, _dir) = Node::single(&[]).await;
    let post = |path: &str, body: &str| {
        let (status, body) = http(node.port, &format!("POST {path}"), "", body);
        (status, serde_json::from_str::<Value>(&body).unwrap())
    };
    assert_eq!(
        post("/v3/kv/put", "\u{feff}{\"key\": \"aw==\", \"value\": null, \"other\": 1}\r\n").1["header"]
            ["revision"],
        "2"
    );
    let (_, found) = post(
        "/v3beta/kv/range",
        r#"{"key": "AA", "rangeEnd": "AA==", "limit": "5", "revision": 2}"#,
    );
    assert_eq!(
        found["kvs"],
        json!([{"key": "aw==", "create_revision": "2", "mod_revision": "2", "version": "1"}])
    );
    let empty = "etcdserver: key is not provided";
    assert_eq!(post("/v3/kv/put", ""), (400, json!({"error": empty, "message": empty, "code": 3})));
    let (deep, large) = ("[".repeat(100_000), format!(r#"{{"key": "{}"}}"#, "A".repeat(4 << 20)));
    for body in ["{", "[1]", r#"{"key": "?"}"#, r#"{"key": 5}"#, "{} x", &deep, &large] {
        assert_eq!(post("/v3/kv/put", body).1["code"], 3, "{:.20}", body);
    }
    assert_eq!(post("/v3/watch", "{").1["error"]["grpc_code"], 3);
    assert_eq!(post("/v3/lease/keepalive", r#"{"ID": 7}"#).1["result"]["ID"], "7");
    assert_eq!(post("/v3/cluster/member/add", "{}").0, 400);
    assert_eq!(post("/v3/maintenance/downgrade", "{}").0, 501);
    assert_eq!(http(node.port, "GET /v3/kv/range", "", "").0, 405);
    assert_eq!(http(node.port, "POST /v3/kv/put", "Origin: null\r\n", "").0, 403);
}
