//! Runs of the program with real nodes, and what they share. One program, because linking takes
//! longer than most of these tests.

use std::fs::{self, Permissions};
use std::net::SocketAddr;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Output, Stdio};
use std::sync::LazyLock;
use std::thread;
use std::time::{Duration, Instant};

use node::wire::NodeId;
use serde_json::{Value as Json, json};

mod bench;
mod clocks;
mod controls;
mod interrupts;
mod members;
mod partitioned;
mod releases;
mod replay;
mod smoke;
mod systems;

/// The path of the node program. Builds it, because cargo may have built only this crate. Selects
/// the whole workspace, like `cargo test --workspace`: with another selection, cargo would build
/// the dependencies again with other features.
fn node() -> &'static Path {
    static NODE: LazyLock<PathBuf> = LazyLock::new(|| {
        let checker = Path::new(env!("CARGO_BIN_EXE_checker"));
        let release = checker.parent().is_some_and(|dir| dir.ends_with("release"));
        let mut build = Command::new(env!("CARGO"));
        build.args(["build", "--quiet", "--workspace", "--bin", "quorate-node", "--bin", "kv"]);
        build.args(release.then_some("--release"));
        assert!(build.status().expect("cargo runs").success(), "the node is built");
        checker.with_file_name("quorate-node")
    });
    &NODE
}

fn run(store: &Path) -> Command {
    run_with(store, node())
}

/// `checker run` with this node program.
fn run_with(store: &Path, program: &Path) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_checker"));
    command.arg("run").arg("--store").arg(store).arg("--node-bin").arg(program);
    command
}

/// Creates a node program that runs a shell script instead of a node, but prepares files as usual.
/// In the script, `$node` is the real program.
fn pretender(store: &Path, script: &str) -> PathBuf {
    let program = store.join("pretender");
    let node = node().to_str().expect("a plain path");
    let prepare = "case $1 in init | format) exec \"$node\" \"$@\" ;; esac";
    fs::write(&program, format!("#!/bin/sh\nnode='{node}'\n{prepare}\n{script}\n")).expect("ours");
    fs::set_permissions(&program, Permissions::from_mode(0o755)).expect("ours");
    program
}

/// A node program that loses all writes at each restart: it resets its data directory to the state
/// of the first start.
fn forgetful_node(store: &Path) -> PathBuf {
    let script = r#"
        for data; do :; done # the last argument
        # The copy is complete or missing, even if this script is killed.
        [ -e "$data.first" ] || { rm -rf "$data.copy" && cp -r "$data" "$data.copy" && mv "$data.copy" "$data.first"; }
        rm -rf "$data" && cp -r "$data.first" "$data"
        exec "$node" "$@""#;
    pretender(store, script)
}

/// A run whose nodes lose all writes every two seconds.
fn run_forgetting(store: &Path) -> Command {
    let mut command = run_with(store, &forgetful_node(store));
    // Without a limit on the rate, so that there are always pending operations.
    let flags = ["--rate", "0", "--nemesis", "restart-all", "--nemesis-interval", "2"];
    command.args(flags).args(["--seed", "1"]);
    command
}

/// The contents of `test.json` of a run with three nodes and these faults, for `--replay`.
fn recorded_test(time_limit_ms: u32, steps: &Json) -> Json {
    json!({
        "version": env!("CARGO_PKG_VERSION"), "command": "checker run", "seed": 7, "nodes": 3, "time_limit_ms": time_limit_ms,
        "concurrency": 6, "rate": 400, "keys": 5, "nemesis": ["kill"], "nemesis_interval_ms": 1_000,
        "partitions": 1, "stop_at_first": false, "is_replay": false,
        "schedule": { "steps": steps },
    })
}

/// Creates the directory of a run without operations, for `--replay`.
fn recorded_run(store: &Path, test: &Json) -> PathBuf {
    let dir = store.join("recorded");
    fs::create_dir_all(&dir).expect("ours");
    fs::write(dir.join("test.json"), test.to_string()).expect("ours");
    fs::write(dir.join("history.jsonl"), "").expect("ours");
    dir
}

fn text(output: &Output) -> String {
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    format!("{}{}", text(&output.stdout), text(&output.stderr))
}

fn read_json(file: &Path) -> Json {
    let text = fs::read(file).unwrap_or_else(|error| panic!("{}: {error}", file.display()));
    serde_json::from_slice(&text).expect("JSON")
}

/// Command lines of the processes that have this path among their arguments.
fn processes_of(store: &Path) -> Vec<String> {
    let name = store.to_str().expect("a plain path").as_bytes();
    let entries = fs::read_dir("/proc").expect("Linux").filter_map(Result::ok);
    let lines = entries.filter_map(|entry| fs::read(entry.path().join("cmdline")).ok());
    let ours = lines.filter(|line| line.windows(name.len()).any(|part| part == name));
    ours.map(|line| String::from_utf8_lossy(&line).replace('\0', " ")).collect()
}

/// A node that is killed on drop.
struct Node(Child);

impl Node {
    /// Starts a node of the cluster in this file. `data`: its new data directory.
    fn start(file: &Path, id: NodeId, data: &Path) -> Node {
        let command = |subcommand: Option<&str>| {
            let mut command = Command::new(node());
            command.args(subcommand).args(["--id", &id.0.to_string()]);
            command.arg("--cluster").arg(file).arg("--data").arg(data);
            command.stdout(Stdio::null()).stderr(Stdio::null());
            command
        };
        assert!(command(Some("format")).status().expect("it runs").success());
        Node(command(None).spawn().expect("it runs"))
    }

    fn has_ended(&mut self) -> bool {
        self.0.try_wait().expect("it is our child").is_some()
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        // An error means that the process has ended already.
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// Writes a cluster file. It needs no secret, because all addresses are loopback.
fn write_cluster(file: &Path, nodes: impl Iterator<Item = (NodeId, SocketAddr)>) {
    let nodes = nodes.map(|(id, address)| json!({"id": id.0, "address": address.to_string()}));
    let nodes: Vec<Json> = nodes.collect();
    fs::write(file, json!({"cluster": "tested", "nodes": nodes}).to_string()).expect("ours");
}

/// Sends Ctrl-C.
fn interrupt(checker: &Child) {
    let interrupt = Command::new("kill").args(["-INT", &checker.id().to_string()]).status();
    assert!(interrupt.expect("kill runs").success());
}

/// Waits until `is_so` returns true. `what`: the condition, for the error message.
fn eventually(what: &str, is_so: impl Fn() -> bool) {
    let deadline = Instant::now() + Duration::from_secs(60);
    while !is_so() {
        assert!(Instant::now() < deadline, "not in a minute: {what}");
        thread::sleep(Duration::from_millis(10));
    }
}
