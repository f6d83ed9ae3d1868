//! Short runs of `checker bench` with real nodes, and their output.

use std::path::Path;
use std::process::Command;
use std::time::Duration;

use quorate_client::client::{Client, Cluster, Outcome};
use quorate_client::wire::NodeId;
use quorate_harness::nodes::Nodes;
use quorate_systems::quorate::LocalCluster;
use serde_json::Value as Json;

use crate::shared::{Output, Project, Run, Text, eventually, interrupt, node};

/// A benchmark of half a second with new nodes.
fn own(project: &Project, flags: &str) -> Command {
    let mut command = project.checker("bench --duration 0.5 --warm-up 0.2 --keys 100 --node-bin");
    command.arg(node()).words(flags);
    command
}

/// The results of a successful benchmark.
fn result(mut command: Command) -> Json {
    let output = command.arg("--json").expect(0, &[]);
    assert_eq!(output.err, "", "quiet in a pipe");
    output.json()
}

fn number(json: &Json, path: &str) -> u64 {
    let value = json.pointer(path).unwrap_or_else(|| panic!("{path} is missing in {json}"));
    value.as_u64().unwrap_or_else(|| panic!("{path} is {value}"))
}

#[test]
#[ignore = "slow"]
fn counters_of_clients_and_nodes_agree() {
    let result = result(own(&Project::new(), "--clients 2 --in-flight 4 --reads 25"));
    let [puts, gets] =
        ["put", "get"].map(|kind| number(&result, &format!("/operations/{kind}/ok")));
    assert_eq!(number(&result, "/ok"), puts + gets);
    assert_eq!(number(&result, "/sent"), puts + gets, "all succeed without faults: {result}");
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
    let result = result(own(&Project::new(), "--rate 200 --clients 2 --sync os"));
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
    let project = Project::new();
    let text = own(&project, "--baseline --store store").expect(0, &[", leading"]);
    let rows = ["put ", "get ", "both ", "0 failed, 0 indeterminate", "node 3", "clients "];
    for row in rows.into_iter().chain(["quorum round trip", "one append and fdatasync", "results"])
    {
        assert!(text.lines().any(|line| line.starts_with(row)), "no {row:?} in\n{text}");
    }
    assert!(project.results()["baseline"]["sync_us"].as_f64() > Some(0.0));
    assert!(project.path("store/latest/nodes/3/node.log").is_file());
}

#[test]
#[ignore = "slow"]
fn running_cluster_is_measured_and_keeps_its_keys() {
    let project = Project::new();
    let local = LocalCluster::under_test(Some(node()), 1);
    let quorate = local.without_proxy(&project.dir, 1).expect("a new cluster");
    let nodes = Nodes::new(Box::new(quorate), project.dir.clone(), None);
    nodes.start_all().expect("it starts");
    let (cluster, secret) = Cluster::load(&project.path("cluster.json")).expect("its file");
    let mut client = Client::connect(&cluster, secret.as_ref(), Duration::from_secs(30)).unwrap();
    let key = b"bench-0000000001";
    assert!(matches!(client.put(key, b"mine"), Outcome::Ok(_)));
    let result = result(project.checker("bench --cluster cluster.json --duration 0.5 --keys 10"));
    assert!(number(&result, "/ok") > 0);
    assert!(result["nodes"][0]["cpu"].is_null(), "the process id is unknown");
    assert!(number(&result["nodes"][0], "/entries") > 0);
    assert!(nodes.ended().is_empty());
    assert!(matches!(client.get(key), Outcome::Ok(value) if *value == *b"mine"));
    let Outcome::Ok(status) = client.status(NodeId(1)) else { panic!("no status") };
    assert_eq!(serde_json::from_str::<Json>(&status).unwrap()["groups"][0]["keys"], 1);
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
    let project = Project::new();
    let line = "bench --duration 600 --warm-up 0 --keys 10 --json --store store --node-bin";
    let bench = project.checker(line).arg(node()).start();
    // More entries than the initial values.
    eventually("the measurement has started", || {
        applied(&project.path("store/latest/nodes/cluster.json")) >= Some(500)
    });
    interrupt(&bench);
    let result = Output::of(bench).expect(0, &[]).json();
    assert_eq!(result["ended_early"], true);
    assert!(number(&result, "/ok") > 0);
}

#[test]
#[ignore = "slow"]
fn benchmark_that_cannot_start_prints_one_line() {
    let project = Project::new();
    // No node replies at this address.
    let silent = r#"{"cluster": "c", "nodes": [{"id": 1, "address": "127.0.0.1:1"}]}"#;
    project.write("silent.json", silent);
    for (line, code, part) in [
        ("bench --cluster none.json", 254, "none.json"),
        ("bench --node-bin no/such/program", 254, ""),
        ("bench --cluster silent.json", 254, "check that a quorum runs"),
    ] {
        let output = project.expect(line, code, &[part]);
        output.has_one_line();
        assert_eq!(output.out, "");
    }
}
