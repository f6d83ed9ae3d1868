//! Short runs of `checker bench` with real nodes, and their output.

use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

use checker::cluster::Nodes;
use node::client::{Client, Cluster, Outcome};
use node::wire::NodeId;
use quorate_systems::quorate::LocalCluster;
use serde_json::Value as Json;

use super::{eventually, interrupt, node, shared, text};

fn bench(flags: &[&str]) -> Command {
    let mut command = shared::checker();
    command.arg("bench").args(flags);
    command
}

/// A benchmark of half a second with new nodes.
fn own(flags: &[&str]) -> Command {
    let mut command = bench(&["--duration", "0.5", "--warm-up", "0.2", "--keys", "100"]);
    command.arg("--node-bin").arg(node()).args(flags);
    command
}

/// The results of a successful benchmark.
fn result(mut command: Command) -> Json {
    let output = command.arg("--json").output().expect("it runs");
    assert_eq!(output.status.code(), Some(0), "{}", text(&output));
    assert!(output.stderr.is_empty(), "quiet in a pipe: {}", text(&output));
    serde_json::from_slice(&output.stdout).expect("one object")
}

fn number(json: &Json, path: &str) -> u64 {
    let value = json.pointer(path).unwrap_or_else(|| panic!("{path} is missing in {json}"));
    value.as_u64().unwrap_or_else(|| panic!("{path} is {value}"))
}

#[test]
#[ignore = "slow"]
fn counters_of_clients_and_nodes_agree() {
    let result = result(own(&["--clients", "2", "--in-flight", "4", "--reads", "25"]));
    let [puts, gets] =
        ["put", "get"].map(|kind| number(&result, &format!("/operations/{kind}/ok")));
    assert_eq!(number(&result, "/ok"), puts + gets);
    assert_eq!(
        number(&result, "/sent"),
        puts + gets,
        "every operation succeeds without faults: {result}"
    );
    assert!(puts > gets && gets > 0, "three puts for each get");
    for field in ["/failed", "/indeterminate"] {
        assert_eq!(result.pointer(field), Some(&serde_json::json!({})), "{field}");
    }
    for percentile in ["p50_us", "p90_us", "p99_us", "p99_9_us", "max_us", "mean_us", "per_second"]
    {
        let value = result["operations"]["put"][percentile].as_f64();
        assert!(value > Some(0.0), "{percentile} is {value:?}");
    }

    let nodes = result["nodes"].as_array().expect("a list");
    assert_eq!(nodes.len(), 3);
    let leaders: Vec<&Json> = nodes.iter().filter(|node| node["leads"] == 1).collect();
    let [leader] = leaders[..] else { panic!("one leads: {nodes:?}") };
    // One entry per put, or more if some were sent twice. None for reads or for the warm-up.
    let entries = number(leader, "/entries");
    assert!((puts..=puts + puts / 4 + 10).contains(&entries), "{entries} of {puts} puts");
    for node in nodes {
        assert!(number(node, "/syncs") > 0 && number(node, "/packets_in") > 0, "{node}");
        assert!(number(node, "/bytes_out") >= 50 * number(node, "/packets_out"), "{node}");
        assert!(node["cpu"]["user_s"].is_number() && node["cpu"]["system_s"].is_number());
    }
    // Nodes receive datagrams from clients and from each other.
    let from_clients = number(&result, "/clients/packets_out");
    let total = |field: &str| nodes.iter().map(|node| number(node, field)).sum::<u64>();
    assert!(from_clients > 0 && from_clients < total("/packets_in"), "{result}");
}

#[test]
#[ignore = "slow"]
fn open_loop_sends_on_schedule() {
    let result = result(own(&["--rate", "200", "--clients", "2", "--sync", "os"]));
    let (sent, overdue) = (number(&result, "/sent"), number(&result, "/overdue"));
    // Operations of half a second, and of the time until the end was noticed.
    let due = 200.0 * result["time_s"].as_f64().expect("a number");
    assert!((sent + overdue) as f64 <= due + 4.0, "{sent} and {overdue} of {due}");
    assert!(sent + overdue >= 90, "{sent} and {overdue} of 100");
    assert!(result["sent_late_us"]["p99"].is_number());
    assert!(result["nodes"].as_array().expect("a list").iter().all(|node| node["syncs"].is_null()));
}

#[test]
#[ignore = "slow"]
fn table_is_complete_and_results_are_stored() {
    let store = tempfile::tempdir().expect("a directory");
    let flags = ["--baseline", "--store", store.path().to_str().expect("a plain path")];
    let output = own(&flags).output().expect("it runs");
    let text = text(&output);
    assert_eq!(output.status.code(), Some(0), "{text}");
    let rows = ["put ", "get ", "both ", "0 failed, 0 indeterminate", "node 3", "clients "];
    for row in rows.into_iter().chain(["quorum round trip", "one append and fdatasync", "results"])
    {
        assert!(text.lines().any(|line| line.starts_with(row)), "no {row:?} in\n{text}");
    }
    assert!(text.contains(", leading"), "{text}");
    let results = fs::read(store.path().join("latest/results.json")).expect("it was kept");
    let results: Json = serde_json::from_slice(&results).expect("JSON");
    assert!(results["baseline"]["sync_us"].as_f64() > Some(0.0));
    assert!(store.path().join("latest/nodes/3/node.log").is_file());
}

#[test]
#[ignore = "slow"]
fn running_cluster_is_measured_and_left_running() {
    let dir = tempfile::tempdir().expect("a directory");
    let file = dir.path().join("cluster.json");
    let local = LocalCluster::under_test(Some(node().to_path_buf()), 1);
    let quorate = local.without_proxy(dir.path(), 1).expect("a new cluster");
    let nodes = Nodes::new(Box::new(quorate), dir.path().to_path_buf(), None);
    nodes.start_all().expect("it starts");
    let file = file.to_str().expect("a plain path");
    let result = result(bench(&["--cluster", file, "--duration", "0.5", "--keys", "10"]));
    assert!(number(&result, "/ok") > 0);
    assert!(result["nodes"][0]["cpu"].is_null(), "the process id is unknown");
    assert!(number(&result["nodes"][0], "/entries") > 0);
    assert!(nodes.ended().is_empty());
}

/// Number of entries that the first node has applied.
fn applied(cluster: &Path) -> Option<u64> {
    let (cluster, secret) = Cluster::load(cluster).ok()?;
    let mut client = Client::connect(&cluster, secret.as_ref(), Duration::from_secs(1)).ok()?;
    let Outcome::Ok(status) = client.status(NodeId(1)) else { return None };
    serde_json::from_str::<Json>(&status).ok()?["groups"][0]["applied"].as_u64()
}

#[test]
#[ignore = "slow"]
fn interrupted_benchmark_prints_its_results() {
    let store = tempfile::tempdir().expect("a directory");
    let mut long = bench(&["--duration", "600", "--warm-up", "0", "--keys", "10", "--json"]);
    long.arg("--node-bin").arg(node()).arg("--store").arg(store.path());
    let bench = long.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("it runs");
    // More entries than the initial values.
    eventually("the measurement has started", || {
        applied(&store.path().join("latest/nodes/cluster.json")) >= Some(500)
    });
    interrupt(&bench);
    let output = bench.wait_with_output().expect("it ends");
    assert_eq!(output.status.code(), Some(0), "{}", text(&output));
    let result: Json = serde_json::from_slice(&output.stdout).expect("one object");
    assert_eq!(result["ended_early"], true);
    assert!(number(&result, "/ok") > 0);
}

#[test]
#[ignore = "slow"]
fn benchmark_that_cannot_start_prints_one_line() {
    let store = tempfile::tempdir().expect("a directory");
    let missing = store.path().join("none.json");
    let refused = |flags: &[&str]| {
        let output = bench(flags).output().expect("it runs");
        assert!(output.stdout.is_empty(), "{}", text(&output));
        (output.status.code(), String::from_utf8_lossy(&output.stderr).into_owned())
    };
    let (code, error) = refused(&["--cluster", missing.to_str().expect("a plain path")]);
    assert_eq!((code, error.lines().count()), (Some(254), 1), "{error}");
    assert!(error.contains("none.json"), "{error}");
    let (code, error) = refused(&["--node-bin", "no/such/program"]);
    assert_eq!((code, error.lines().count()), (Some(254), 1), "{error}");
    // No node replies at this address.
    let text = r#"{"cluster": "c", "nodes": [{"id": 1, "address": "127.0.0.1:1"}]}"#;
    let silent = store.path().join("silent.json");
    fs::write(&silent, text).expect("it can be written");
    let (code, error) = refused(&["--cluster", silent.to_str().expect("a plain path")]);
    assert_eq!((code, error.lines().count()), (Some(255), 1), "{error}");
    assert!(error.contains("check that a quorum runs"), "{error}");
}
