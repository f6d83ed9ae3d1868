//! `quorate-node --metrics`, with real nodes.

use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream};
use std::path::Path;
use std::process::Command;

use crate::fixture;
use crate::scrape::{Node, Page, connect, exchange, promtool};

fn command(dir: &Path, words: &str) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_quorate-node"));
    command.args(words.split(' ')).current_dir(dir);
    command
}

fn flags(id: u16) -> String {
    format!("--id {id} --cluster cluster.json --data n{id}")
}

/// Creates a cluster, and formats its first `formatted` nodes.
fn cluster(init: &str, formatted: u16) -> tempfile::TempDir {
    let dir = tempfile::tempdir().expect("a directory");
    let run = |words: String| {
        let output = command(dir.path(), &words).output().expect("it runs");
        assert!(output.status.success(), "{output:?}");
    };
    run(format!("init --dir . {init}"));
    fixture::make_private(dir.path());
    (1..=formatted).for_each(|id| run(format!("format {}", flags(id))));
    dir
}

fn start(dir: &Path, id: u16) -> Node {
    Node::start(&mut command(dir, &flags(id)))
}

fn put(dir: &Path) {
    let mut put = Command::new(env!("CARGO_BIN_EXE_kv"));
    put.args(["put", "k", "v", "--timeout-ms", "60000"]).current_dir(dir);
    assert!(put.output().expect("it runs").status.success());
}

/// Returns a metric of the first group.
fn first(page: &Page, name: &str) -> f64 {
    page.value(&format!("quorate_{name}{{group=\"0\"}}"))
}

#[test]
#[ignore = "slow"]
fn metrics_match_the_manual_and_follow_the_loss_of_leader_and_quorum() {
    let dir = cluster("--nodes 3", 3);
    let [one, two, three] = [1, 2, 3].map(|id| start(dir.path(), id));
    put(dir.path());
    let before =
        three.page_when(|page| first(page, "keys") == 1.0 && first(page, "leader_id") == 1.0);
    before.check(false);
    assert!(before.value("quorate_sync_duration_seconds_count") > 0.0);
    assert!(before.value("process_resident_memory_bytes") > 1e6);

    drop(one);
    let after = three.page_when(|page| first(page, "leader_id") > 1.0);
    assert!(first(&after, "leader_changes_total") > first(&before, "leader_changes_total"));

    drop(two);
    let alone = three.page_when(|page| {
        let suspects = |peer| page.value(&format!("quorate_peer_is_suspected{{peer=\"{peer}\"}}"));
        first(page, "has_quorum") == 0.0 && suspects(1) + suspects(2) == 2.0
    });
    let values = ["has_leader", "is_leader", "leader_id", "keys"].map(|name| first(&alone, name));
    assert_eq!(values, [0.0, 0.0, 0.0, 1.0]);
}

#[test]
#[ignore = "slow"]
fn all_groups_are_listed_before_the_cluster_has_formed() {
    let dir = cluster("--nodes 3 --groups 1024", 1);
    let page = start(dir.path(), 1).page_when(|_| true);
    let without_leader =
        |line: &&str| line.starts_with("quorate_has_leader{") && line.ends_with(" 0");
    assert_eq!(page.0.lines().filter(without_leader).count(), 1024);
    page.check(false);
}

#[test]
fn silent_and_malformed_requests_stop_neither_node_nor_scraper() {
    let dir = cluster("--nodes 1", 1);
    let node = start(dir.path(), 1);
    let address = &node.addresses[0];
    let mut silent: Vec<TcpStream> = (0..40).map(|_| connect(address)).collect();
    silent[39].write_all(b"GET /metrics HTTP/1.1\r\nHost:").expect("it is open");
    let endless = format!("GET /metrics HTTP/1.1\r\nName: {}", "x".repeat(20_000));
    for (request, status) in [
        (&b"\x16\x03\x01\x02\x00"[..], 400),
        (b"GET \xff\n", 400),
        (b"PRI * HTTP/2.0\r\n\r\n", 400),
        (endless.as_bytes(), 400),
        (b"GET / HTTP/1.1\r\n\r\n", 404),
        (b"POST /metrics HTTP/1.1\r\nContent-Length: 2\r\n\r\n{}", 405),
        (b"GET /metrics?name=value HTTP/1.1\n\n", 200),
    ] {
        let response = exchange(address, request);
        assert!(response.starts_with(&format!("HTTP/1.1 {status} ")), "{response}");
    }
    assert!(exchange(address, b"HEAD /metrics HTTP/1.1\r\n\r\n").ends_with("\r\n\r\n"));
    put(dir.path());
    let page = node.page_when(|page| first(page, "has_leader") == 1.0);
    assert!(page.value("process_threads") < 30.0, "{}", page.0);
    silent[0].read_to_end(&mut Vec::new()).expect("the node has ended the oldest connection");
}

#[test]
fn address_in_use_is_refused_before_the_node_starts() {
    let (dir, taken) = (cluster("--nodes 1", 1), TcpListener::bind("127.0.0.1:0").expect("a port"));
    let address = taken.local_addr().expect("it is bound");
    let output = command(dir.path(), &format!("{} --metrics {address}", flags(1))).output();
    let output = output.expect("it runs");
    let log = String::from_utf8_lossy(&output.stderr);
    assert_eq!((output.status.code(), log.lines().count()), (Some(1), 1), "{log}");
    assert!(
        log.contains(&format!("--metrics: {address}")) && log.contains("another port"),
        "{log}"
    );
}

#[test]
fn alerts_fire_only_for_the_node_with_faults() {
    promtool(&["test", "rules", "tests/programs/metrics/faults.yml"], "");
}
