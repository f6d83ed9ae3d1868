//! The program `quorate-node` as a process: starting, refusing to start, and stopping.

use std::fs;
use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Child, Command, Stdio};

use quorate_client::config::Cluster;

use crate::fixture;

/// Creates a cluster of one node in a temporary directory, and formats the node.
fn cluster() -> tempfile::TempDir {
    let dir = tempfile::tempdir().expect("a directory");
    let init = ["init", "--nodes", "1", "--dir"];
    let made = Command::new(env!("CARGO_BIN_EXE_quorate-node")).args(init).arg(dir.path()).output();
    assert!(made.expect("it runs").status.success());
    fixture::make_private(dir.path());
    let mut format = Command::new(env!("CARGO_BIN_EXE_quorate-node"));
    format.args(["format", "--id", "1", "--cluster"]).arg(dir.path().join("cluster.json"));
    let formatted = format.arg("--data").arg(dir.path().join("data")).output();
    assert!(formatted.expect("it runs").status.success());
    dir
}

fn node(dir: &Path, data: &str) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_quorate-node"));
    command.args(["--id", "1"]).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::piped());
    command.arg("--cluster").arg(dir.join("cluster.json"));
    command.arg("--data").arg(dir.join(data));
    command
}

/// Starts a node and waits until it runs.
fn running(dir: &Path) -> Child {
    let mut child = node(dir, "data").spawn().expect("it runs");
    let lines = BufReader::new(child.stderr.as_mut().expect("it is piped")).lines();
    let started = lines.map_while(Result::ok).find(|line| line.contains("started"));
    assert!(started.is_some(), "it ended at once");
    child
}

fn stop(mut child: Child, signal: &str) -> Option<i32> {
    let sent = Command::new("kill").args([signal, &child.id().to_string()]).status();
    assert!(sent.expect("kill runs").success());
    child.wait().expect("it is our child").code()
}

/// Runs a node that must refuse to start. Returns its exit code and its last line.
fn refused(command: &mut Command) -> (Option<i32>, String) {
    let output = command.output().expect("it runs");
    let text = String::from_utf8(output.stderr).expect("it writes text");
    (output.status.code(), text.lines().last().unwrap_or_default().to_owned())
}

#[test]
fn node_stops_on_a_signal_and_restarts_after_any_end() {
    let dir = cluster();
    assert_eq!(stop(running(dir.path()), "-TERM"), Some(0));
    assert_eq!(stop(running(dir.path()), "-INT"), Some(0));
    assert_eq!(stop(running(dir.path()), "-KILL"), None);
    assert_eq!(stop(running(dir.path()), "-TERM"), Some(0));
}

#[test]
fn node_logs_each_hangup_and_continues() {
    let dir = cluster();
    let mut child = running(dir.path());
    let mut log = BufReader::new(child.stderr.take().expect("it is piped")).lines();
    for _ in 0..2 {
        let sent = Command::new("kill").args(["-HUP", &child.id().to_string()]).status();
        assert!(sent.expect("kill runs").success());
        assert!(
            log.any(|line| line.expect("text").contains("SIGHUP: read the secrets")),
            "it ended"
        );
    }
    let mut put = Command::new(env!("CARGO_BIN_EXE_kv"));
    put.args(["put", "k", "v", "--timeout-ms", "60000"]).current_dir(dir.path());
    let is_serving = put.output().expect("it runs").status.success();
    assert_eq!((is_serving, stop(child, "-TERM")), (true, Some(0)));
}

#[test]
fn second_node_cannot_use_the_same_address_or_directory() {
    let dir = cluster();
    let first = running(dir.path());
    let (code, words) = refused(&mut node(dir.path(), "other"));
    assert_eq!(code, Some(1));
    assert!(words.contains("in use"), "{words}");
    assert!(!dir.path().join("other").exists(), "nothing was changed");

    let elsewhere = cluster();
    let file = fs::read(elsewhere.path().join("cluster.json")).expect("it is there");
    fs::write(dir.path().join("cluster.json"), file).expect("it is ours");
    let (code, words) = refused(&mut node(dir.path(), "data"));
    assert_eq!(code, Some(1));
    assert!(words.contains("another process uses this data directory"), "{words}");
    assert_eq!(stop(first, "-TERM"), Some(0));
}

#[test]
fn node_removes_only_its_own_unfinished_files() {
    let dir = cluster();
    let path = |name: &str| dir.path().join("data").join(name);
    let own = ["wal-0000000000000099.log.new", "snapshot-0-0000000000000099.img.new"];
    let files = ["notes.new", ".new", "wal-copy.log.new", "snapshot-0-99.img.new"];
    let directories = ["config.new", "wal-0000000000000098.log.new"];
    own.iter().chain(&files).for_each(|name| fs::write(path(name), "x").expect("it is ours"));
    directories.iter().for_each(|name| fs::create_dir(path(name)).expect("it is ours"));
    assert_eq!(stop(running(dir.path()), "-TERM"), Some(0));
    for name in own.iter().chain(&files).chain(&directories) {
        assert_eq!(path(name).exists(), !own.contains(name), "{name}");
    }
}

#[test]
fn node_that_lost_its_log_does_not_start() {
    let dir = cluster();
    assert_eq!(stop(running(dir.path()), "-TERM"), Some(0));
    for entry in fs::read_dir(dir.path().join("data")).expect("it is there") {
        let entry = entry.expect("it can be listed");
        if entry.file_name().to_string_lossy().starts_with("wal") {
            fs::remove_file(entry.path()).expect("it is ours");
        }
    }
    let (code, words) = refused(&mut node(dir.path(), "data"));
    assert_eq!(code, Some(1));
    assert!(words.contains("Delete nothing") && words.contains("the only node is lost"), "{words}");
}

#[test]
fn node_that_cannot_join_gets_no_data_directory() {
    let dir = tempfile::tempdir().expect("a directory");
    let mut init = Command::new(env!("CARGO_BIN_EXE_quorate-node"));
    init.args(["init", "--nodes", "4", "--groups", "4", "--dir"]).arg(dir.path());
    assert!(init.output().expect("it runs").status.success());
    let data = dir.path().join("data");
    let free = quorate_client::loopback::free_addresses(1).expect("an address")[0].to_string();
    for words in [&["--listen", &free][..], &["format", "--join"]] {
        let mut node = Command::new(env!("CARGO_BIN_EXE_quorate-node"));
        node.args(words).args(["--id", "9", "--cluster"]).arg(dir.path().join("cluster.json"));
        let (code, error) = refused(node.arg("--data").arg(&data));
        assert!(code == Some(1) && error.contains("this node cannot join"), "{error}");
        assert!(!data.exists(), "{words:?}");
    }
}

#[test]
fn damaged_copy_is_refused_with_the_remedy_for_copies() {
    let dir = tempfile::tempdir().expect("a directory");
    std::fs::write(dir.path().join("identity"), "?").expect("it is ours");
    let mut salvage = Command::new(env!("CARGO_BIN_EXE_quorate-node"));
    salvage.arg("salvage").arg("--data").arg(dir.path()).arg("--to").arg(dir.path().join("b"));
    let (code, error) = refused(&mut salvage);
    assert!(code == Some(1) && error.contains("keep the original, and copy it again"), "{error}");
    assert!(error.contains("leave it out, which loses the writes"), "{error}");
}

#[test]
fn invalid_cluster_file_is_a_usage_error() {
    let dir = cluster();
    fs::write(dir.path().join("cluster.json"), "{").expect("it is ours");
    let (code, words) = refused(&mut node(dir.path(), "data"));
    assert_eq!(code, Some(254));
    assert!(words.contains("cluster.json"), "{words}");
}

#[test]
fn salvage_prints_its_result_as_json() {
    let dir = cluster();
    let node = running(dir.path());
    let mut put = Command::new(env!("CARGO_BIN_EXE_kv"));
    put.args(["put", "k", "v", "--timeout-ms", "60000"]).current_dir(dir.path());
    assert!(put.output().expect("it runs").status.success());
    assert_eq!(stop(node, "-TERM"), Some(0));
    let (cluster, _) = Cluster::load(&dir.path().join("cluster.json")).expect("it is valid");
    let refusal = r#"{"outcome":"fail","why":"not the name of the cluster; nothing was written"}"#;
    for (name, code, expected) in
        [("?", 1, refusal), (&cluster.name, 0, r#"{"keys":1,"lost_groups":[],"outcome":"ok"}"#)]
    {
        let typed = dir.path().join("typed");
        fs::write(&typed, name).expect("it is ours");
        let mut salvage = Command::new(env!("CARGO_BIN_EXE_quorate-node"));
        salvage
            .args(["salvage", "--json", "--data", "data", "--data", "./data", "--to", "b"])
            // As the --data-dir of quorate-etcd.
            .args(["--data", "."])
            .current_dir(dir.path());
        let output =
            salvage.stdin(fs::File::open(typed).expect("a file")).output().expect("it runs");
        let text = String::from_utf8_lossy(&output.stdout);
        assert_eq!((output.status.code(), text.trim_end()), (Some(code), expected));
    }
}

#[test]
fn salvage_reports_a_wrong_target_before_its_question() {
    let dir = cluster();
    assert_eq!(stop(running(dir.path()), "-TERM"), Some(0));
    let mut salvage = Command::new(env!("CARGO_BIN_EXE_quorate-node"));
    salvage.args(["salvage", "--data", "data", "--to", "missing/b"]).current_dir(dir.path());
    let (code, error) = refused(&mut salvage);
    assert!(code == Some(1) && error.starts_with("cannot write the backup"), "{error}");
}
