//! Runs of the program with real nodes, and what they share. One program, because linking takes
//! longer than most of these tests.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Output};
use std::sync::LazyLock;

use serde_json::{Value as Json, json};

mod bench;
mod borders;
mod budgets;
mod builds;
mod bundles;
mod calibration;
mod campaigns;
mod catalogue;
mod clocks;
mod conformance;
mod controls;
mod copies;
mod coverage;
mod deletes;
mod descriptions;
mod deterministic;
mod disks;
mod doctor;
mod endings;
mod evidence;
mod expectations;
mod file_system;
mod findings;
mod first_use;
mod ignored_checks;
mod interrupts;
mod kafka;
#[path = "../shared/machine.rs"]
mod machine;
mod maelstrom;
mod members;
mod narrow_links;
mod nested;
mod offload;
mod passwords;
mod progress;
mod promises;
mod releases;
mod repeats;
mod replay;
mod running_cluster;
mod sandboxed;
mod scheduler_limits;
mod schedules;
mod search;
mod servers;
#[path = "../shared/mod.rs"]
mod shared;
mod shell;
mod shrinking;
mod small_stores;
mod smoke;
mod storage;
mod summaries;
mod systems;
mod test_commands;
mod timeline;
mod turns;
mod unperformed_checks;
mod workloads;

use shared::eventually;

/// The path of the node program, as soon as it is the turn of this test.
fn node() -> &'static Path {
    static NODE: LazyLock<PathBuf> = LazyLock::new(|| shared::program("quorate-node"));
    turns::wait_for_turn();
    &NODE
}

fn run(store: &Path) -> Command {
    run_with(store, node())
}

/// `checker run` with this node program.
fn run_with(store: &Path, program: &Path) -> Command {
    let mut command = shared::checker();
    command.arg("run").arg("--store").arg(store).arg("--node-bin").arg(program);
    command
}

/// Creates a node program that runs a shell script instead of a node, but prepares files as usual.
/// In the script, `$node` is the real program.
fn pretender(store: &Path, script: &str) -> PathBuf {
    let program = store.join("pretender");
    let node = node().to_str().expect("a plain path");
    let prepare = "case $1 in init | format) exec \"$node\" \"$@\" ;; esac";
    write_script(&program, &format!("node='{node}'\n{prepare}\n{script}"));
    program
}

/// Creates a shell script. Another process writes it: a process that another test starts meanwhile
/// would inherit our open file for a moment, and until then nobody could execute it.
fn write_script(file: &Path, script: &str) {
    let write = r#"printf '#!/bin/sh\n%s\n' "$1" >"$0" && chmod 755 "$0""#;
    let written = Command::new("sh").args(["-c", write]).arg(file).arg(script).status();
    assert!(written.expect("sh runs").success());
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

/// Sends Ctrl-C.
fn interrupt(checker: &Child) {
    let interrupt = Command::new("kill").args(["-INT", &checker.id().to_string()]).status();
    assert!(interrupt.expect("kill runs").success());
}
