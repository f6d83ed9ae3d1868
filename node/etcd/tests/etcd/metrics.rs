//! `/metrics` of a real `quorate-etcd`.

use std::io::Write;
use std::process::Command;

use crate::scrape::{Node, Page, connect, exchange};

fn post(path: &str, body: &str) -> Vec<u8> {
    let head = format!("POST /v3/{path} HTTP/1.1\r\nHost: test\r\nConnection: close\r\n");
    format!("{head}Content-Length: {}\r\n\r\n{body}", body.len()).into()
}

fn calls(page: &Page, method: &str, code: &str) -> f64 {
    page.value(&format!("quorate_etcd_requests_total{{method=\"{method}\",code=\"{code}\"}}"))
}

#[test]
fn metrics_match_the_manual_and_count_calls_watches_and_leases() {
    let dir = tempfile::tempdir().expect("a directory");
    let mut command = Command::new(env!("CARGO_BIN_EXE_quorate-etcd"));
    command.args(["--listen-client-urls", "http://127.0.0.1:0"]).current_dir(dir.path());
    let node = Node::start(&mut command);
    let address = &node.addresses[0];
    node.page_when(|page| page.value("quorate_etcd_history_max_bytes") > 0.0);
    for (path, body) in [
        ("kv/put", r#"{"key": "YQ=="}"#),
        ("kv/put", r#"{"key": "Yg=="}"#),
        ("kv/put", "{}"),
        ("kv/compaction", r#"{"revision": 2}"#),
        ("lease/grant", r#"{"TTL": 600}"#),
        ("lease/keepalive", r#"{"ID": 1}"#),
        ("lease/keepalive", "]"),
        ("maintenance/downgrade", ""),
    ] {
        exchange(address, &post(path, body));
    }
    let mut watch = connect(address);
    let create = r#"{"create_request": {"key": "YQ=="}}"#;
    watch.write_all(&post("watch", &create.repeat(2))).expect("the node reads");

    let page = node.page_when(|page| {
        page.value("quorate_etcd_watches") == 2.0 && page.value("etcd_server_is_leader") == 1.0
    });
    page.check(true);
    for (method, code, count) in [
        ("Put", "OK", 2.0),
        ("Put", "InvalidArgument", 1.0),
        ("Range", "OK", 0.0),
        ("LeaseKeepAlive", "OK", 1.0),
        ("LeaseKeepAlive", "InvalidArgument", 1.0),
        ("other", "Unimplemented", 1.0),
    ] {
        assert_eq!(calls(&page, method, code), count, "{method} {code}");
    }
    for (series, value) in [
        ("quorate_etcd_request_duration_seconds_count{method=\"Put\"}", 3.0),
        (
            r#"grpc_server_started_total{grpc_method="Watch",grpc_service="etcdserverpb.Watch",grpc_type="bidi_stream"}"#,
            1.0,
        ),
        (
            r#"grpc_server_handled_total{grpc_code="OK",grpc_method="Put",grpc_service="etcdserverpb.KV",grpc_type="unary"}"#,
            2.0,
        ),
        ("etcd_mvcc_db_total_size_in_bytes", page.value("quorate_etcd_quota_used_bytes")),
        ("etcd_debugging_mvcc_current_revision", 3.0),
        ("etcd_cluster_version{cluster_version=\"3.5\"}", 1.0),
        ("etcd_server_id{server_id=\"1\"}", 1.0),
        ("etcd_server_is_learner", 0.0),
        ("quorate_etcd_watch_streams", 1.0),
        ("quorate_etcd_leases", 1.0),
        ("quorate_etcd_oldest_revision", 2.0),
        ("quorate_revision{group=\"0\"}", 3.0),
    ] {
        assert_eq!(page.value(series), value, "{series}");
    }
    assert!(page.value("quorate_etcd_connections") >= 2.0);
    let (mut unfinished, request) = (connect(address), post("kv/put", &" ".repeat(50_001)));
    unfinished.write_all(&request[..request.len() - 1]).expect("the node reads");
    node.page_when(|page| page.value("quorate_etcd_budget_used_bytes") >= 50_000.0);

    drop(watch);
    node.page_when(|page| {
        page.value("quorate_etcd_watches") == 0.0 && calls(page, "Watch", "Canceled") == 1.0
    });
    let at_client_url = exchange(address, b"GET /metrics HTTP/1.0\r\n\r\n");
    assert!(at_client_url.contains("\nquorate_etcd_leases 1\n"), "{at_client_url}");
}
