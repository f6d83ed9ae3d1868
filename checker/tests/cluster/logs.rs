//! What nodes print: to people who made a mistake, and to programs. A node works without it.

use std::collections::BTreeMap;
use std::fs;
use std::net::UdpSocket;
use std::path::{Path, PathBuf};
use std::process::Command;

use quorate_client::client::Outcome;
use quorate_client::wire::NodeId;
use rustix::process::{Signal, kill_process};
use serde_json::json;

use crate::caller::Caller;
use crate::harness::shared::{Run, Text, json_lines};
use crate::harness::{Cluster, eventually};

/// Returns every file below a directory with its content.
fn tree(dir: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let mut files = BTreeMap::new();
    for entry in fs::read_dir(dir).expect("a directory") {
        let path = entry.expect("it can be listed").path();
        match path.is_dir() {
            true => files.extend(tree(&path)),
            false => drop(files.insert(path.clone(), fs::read(&path).expect("it is ours"))),
        }
    }
    files
}

/// Starts a node that must refuse to run, with one line that contains all these words, and without any
/// change on the disk.
fn refused(cluster: &Cluster, flags: &[&str], words: &[&str]) {
    let before = tree(cluster.dir.path());
    cluster.command(NodeId(1)).args(flags).expect(1, &[]).err.has(words).has_one_line();
    assert!(tree(cluster.dir.path()) == before, "{words:?}");
}

#[test]
#[ignore = "slow"]
fn node_whose_port_is_in_use_prints_one_line_and_changes_nothing() {
    let cluster = Cluster::prepare(1, 1, json!({}), &[]);
    let _taken = UdpSocket::bind(cluster.config.nodes[0].address).expect("it is free");
    refused(&cluster, &[], &["in use", "is the node already running"]);
    refused(&cluster, &["--log", "off"], &["in use"]);
}

#[test]
#[ignore = "slow"]
fn node_that_cannot_start_prints_one_line_and_changes_nothing() {
    let cluster = Cluster::prepare(1, 1, json!({}), &[]);
    let (one, config) = (NodeId(1), cluster.config_file());
    let good = fs::read_to_string(&config).expect("it is ours");
    let name = format!("{:?}", cluster.config.name);
    fs::write(&config, good.replace(&name, "\"prod\"")).expect("it is ours");
    let words = ["identity", "found node 1 of cluster", "expected node 1 of cluster prod"];
    refused(&cluster, &[], &words);
    let two_nodes = r#""nodes": [{"id": 2, "address": "127.0.0.1:1"},"#;
    fs::write(&config, good.replace(r#""nodes": ["#, two_nodes)).expect("it is ours");
    refused(&cluster, &[], &["found nodes 1; ", "expected nodes 1,2; ", "run: kv member"]);
    fs::write(&config, good).expect("it is ours");

    let data = cluster.file(one, "data");
    fs::remove_dir_all(&data).expect("it is ours");
    let (file, dir) = (config.display(), data.display());
    let command = format!("quorate-node format --id 1 --cluster {file} --data {dir}");
    refused(&cluster, &[], &["not formatted", &command, "without a vote"]);
    fs::write(&data, "a file").expect("it is ours");
    refused(&cluster, &[], &[data.to_str().expect("text"), "Not a directory"]);
}

#[test]
#[ignore = "slow"]
fn nodes_with_different_secrets_log_the_reason_once() {
    let cluster = Cluster::prepare(2, 1, json!({}), &[]);
    let [one, two] = cluster.nodes.ids()[..] else { panic!("two nodes") };
    let file = cluster.dir.path().join("cluster.secret");
    let good = fs::read(&file).expect("it is ours");
    cluster.launch(&[one]);
    cluster.wait_for_log(one, "started");
    fs::write(&file, "7".repeat(64)).expect("it is ours");
    cluster.launch(&[two]);
    for id in [one, two] {
        cluster.wait_for_log(id, "both have the same cluster.secret");
    }
    cluster.nodes.kill(two);
    fs::write(&file, good).expect("it is ours");
    cluster.start_all();
    assert_eq!(cluster.log(one).matches("dropped a datagram of a node").count(), 1);
}

/// If the log cannot be written, because its disk is full, its pipe is closed or its reader stalls, only
/// the log is lost.
#[test]
#[ignore = "slow"]
fn node_works_and_stops_without_standard_error() {
    let cluster = Cluster::prepare(1, 1, json!({}), &[]);
    let (one, pipe) = (NodeId(1), cluster.dir.path().join("pipe"));
    assert!(Command::new("mkfifo").arg(&pipe).status().expect("it runs").success());
    // Opened in both directions, the pipe has a reader that never reads.
    for log in ["2>/dev/full", "2>&-", "2> >(exec true)", "2<>\"$0\""] {
        let node = cluster.command(one);
        let mut command = Command::new("bash");
        command.args(["-c", &format!("exec \"$@\" {log}")]).arg(&pipe);
        command.arg(node.get_program()).args(node.get_args()).args(["--log", "debug"]);
        cluster.start_as(one, command);
        assert_eq!(cluster.client().put(b"k", b"v"), Outcome::Ok(()), "{log}");
        if log.contains("$0") {
            let caller = Caller::new(&cluster, one);
            eventually("lines are dropped", || {
                // The node logs a line for each.
                (0..64).for_each(|_| caller.send(b"garbage"));
                cluster.status(one)["log_lines_dropped"].as_u64().filter(|count| *count > 0)
            });
        }
        assert!(cluster.stop(one).success(), "{log}");
    }
}

#[test]
#[ignore = "slow"]
fn log_has_one_json_object_per_line_with_log_format_json() {
    let flags = ["--log-format", "json", "--log", "trace"];
    let cluster = Cluster::prepare(3, 2, json!({}), &flags);
    cluster.start_all();
    let [one, two, _] = cluster.nodes.ids()[..] else { panic!("three nodes") };
    assert_eq!(cluster.client().put(b"k", b"v"), Outcome::Ok(()));
    assert!(cluster.stop(one).success());
    cluster.rejoin(one);
    cluster.nodes.kill(one);
    eventually("the killed node is suspected", || {
        let suspects = cluster.status(two)["groups"][0]["suspects"].clone();
        suspects.as_array().is_some_and(|suspects| suspects.contains(&json!(one.0)))
    });
    // It cannot start while another program uses its port; this error is JSON, too.
    let taken = UdpSocket::bind(cluster.config.nodes[0].address).expect("it is free");
    cluster.launch(&[one]);
    assert_eq!(cluster.ended(one).code(), Some(1));
    drop(taken);
    assert!(cluster.stop(two).success());
    let logs: String = cluster.nodes.ids().into_iter().map(|id| cluster.log(id)).collect();
    let mut found = Vec::new();
    for line in json_lines(&logs) {
        assert!(line["level"].is_string() && line["timestamp"].is_string(), "{line}");
        found.push(format!("{} {}", line["message"], line["what"]));
    }
    let messages = ["started", "stopped", "elected", "recovered", "suspected", "changed role"];
    for message in messages.into_iter().chain(["sent", "received", "in use", "prepare b"]) {
        assert!(found.iter().any(|found| found.contains(message)), "{message} is not logged");
    }
}

#[test]
#[ignore = "slow"]
fn paused_leader_logs_its_replacement() {
    let cluster = Cluster::start(3, 1);
    assert_eq!(cluster.client().put(b"k", b"a"), Outcome::Ok(()));
    let old = cluster.leader();
    let count = || cluster.log(old).matches("replaced as leader").count();
    let before = count();

    kill_process(cluster.pid(old), Signal::STOP).expect("it runs");
    eventually("another node leads", || cluster.client().put(b"k", b"b") == Outcome::Ok(()));
    kill_process(cluster.pid(old), Signal::CONT).expect("it runs");
    eventually("the replacement is logged", || count() > before);
}
