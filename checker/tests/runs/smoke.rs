//! Short runs of `checker run` with real nodes, from start to verdict.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{Read, Write};
use std::path::Path;
use std::process::{Command, Stdio};
use std::thread;

use rustix::pty::{OpenptFlags, grantpt, openpt, ptsname, unlockpt};
use serde_json::{Value as Json, json};

use super::{
    eventually, forgetful_node, interrupt, node, pretender, processes_of, read_json, recorded_run,
    recorded_test, run, run_forgetting, run_with, shared, text,
};

/// Both ends of a new terminal: the one of the user and the one of the program.
fn terminal() -> (File, File) {
    let user = openpt(OpenptFlags::RDWR | OpenptFlags::NOCTTY).expect("a terminal");
    grantpt(&user).and_then(|()| unlockpt(&user)).expect("it is ours");
    let name = ptsname(&user, Vec::new()).expect("it has a name");
    let name = name.to_str().expect("a plain path");
    let program = File::options().read(true).write(true).open(name).expect("it is unlocked");
    (File::from(user), program)
}

/// What a program writes to its terminal, until the program ends.
fn read_terminal(mut user: File) -> String {
    let mut said = Vec::new();
    // Linux reports the end of the last program on a terminal as an error.
    let _ = user.read_to_end(&mut said);
    String::from_utf8_lossy(&said).into_owned()
}

/// Number of nodes of this store that are stopped by a signal.
fn stopped(store: &Path) -> usize {
    let nodes = fs::read_dir("/proc").expect("Linux").filter_map(Result::ok).filter(|entry| {
        let line = fs::read(entry.path().join("cmdline")).unwrap_or_default();
        let line = String::from_utf8_lossy(&line).into_owned();
        line.contains(store.to_str().expect("a plain path")) && line.contains("--data")
    });
    let status = nodes.filter_map(|entry| fs::read_to_string(entry.path().join("status")).ok());
    status.filter(|status| status.contains("State:\tT")).count()
}

#[test]
fn cluster_that_is_damaged_and_healed_is_valid() {
    let store = tempfile::tempdir().expect("a directory");
    // A fixed seed by default, because some plans have no effect in five seconds.
    let seed = shared::seed();
    println!("SEED={seed}");
    let flags = ["--time-limit", "5", "--nemesis-interval", "2", "--nemesis", "kill,pause"];
    let output = run(store.path()).args(flags).args(["--seed", &seed]).output().expect("it runs");
    let said = text(&output);
    assert_eq!(output.status.code(), Some(0), "{said}");
    assert!(output.stdout.starts_with(b"valid \xc2\xb7 "), "the verdict comes first: {said}");

    let dir = store.path().join("latest");
    let (results, test) = (read_json(&dir.join("results.json")), read_json(&dir.join("test.json")));
    assert_eq!(test["seed"].to_string(), seed);
    assert_eq!(results["verdict"], "valid");
    let report = fs::read_to_string(dir.join("report.html")).expect("a report");
    assert!(report.contains(concat!(" · quorate-node ", env!("CARGO_PKG_VERSION"), " · ")));
    let history = fs::read_to_string(dir.join("history.jsonl")).expect("a history");
    for line in history.lines().filter(|line| line.contains(r#""type":"ok""#)) {
        assert!(line.contains(r#""node":"#), "also if the client follows the leader: {line}");
    }
    assert_eq!(results["replicas_compared"], true);
    let large: BTreeSet<&str> = history
        .lines()
        .filter(|line| line.contains(r#""ok","f":"write","value":["k9000"#))
        .filter_map(|line| line.split_once("k9000")?.1.get(..5))
        .collect();
    assert!(!large.is_empty(), "the background client writes");
    assert_eq!(
        results["final_reads"],
        3 * (10 + large.len()),
        "each key through each of three nodes"
    );
    let faults = results["faults"].as_array().expect("a list");
    // On a slow machine, the last fault of a kind is repeated.
    assert!(faults.len() >= test["schedule"]["steps"].as_array().expect("a list").len());
    assert!(faults.iter().all(|fault| fault["touched"].as_u64() > Some(0)), "{faults:?}");
    for node in 1..=3 {
        let log = dir.join(format!("nodes/{node}/node.log"));
        assert!(fs::metadata(&log).is_ok_and(|log| log.len() > 0), "{}", log.display());
    }

    // A check of the stored history gives the same verdict.
    let mut verify = shared::checker();
    verify.args(["verify", "--json"]).arg(dir.join("history.jsonl"));
    let verified = verify.output().expect("it runs");
    let verified: Json = serde_json::from_slice(&verified.stdout).expect("JSON");
    assert_eq!(verified["verdict"], "valid");
    assert_eq!(verified["operations"], results["operations"]);
    assert_eq!(processes_of(store.path()), Vec::<String>::new(), "nothing is left running");
}

#[test]
#[ignore = "slow"]
fn cluster_with_bad_links_survives_kills_and_pauses() {
    let store = tempfile::tempdir().expect("a directory");
    let mut command = run(store.path());
    command.args(["--nemesis", "kill,pause,loss,duplicate,reorder,corrupt", "--partitions", "2"]);
    command.args(["--nemesis-interval", "1.5", "--time-limit", "12", "--seed", "1"]);
    let output = command.arg("--keep-data").output().expect("it runs");
    assert_eq!(output.status.code(), Some(0), "{}", text(&output));
    let log = |node: u16| store.path().join(format!("latest/nodes/{node}/data"));
    let files = (1..=3).flat_map(|node| fs::read_dir(log(node)).expect("a directory"));
    let mut names = files.map(|file| file.expect("it is listed").path());
    let is_snapshot = |name: std::path::PathBuf| name.extension().is_some_and(|end| end == "img");
    assert!(names.any(is_snapshot), "the nodes take snapshots");
}

#[test]
#[ignore = "slow"]
fn run_lasts_longer_until_enough_has_succeeded() {
    let store = tempfile::tempdir().expect("a directory");
    let mut slow = run(store.path());
    slow.args(["--rate", "10", "--keys", "1", "--time-limit", "2", "--seed", "3"]);
    let output = slow.args(["--nemesis", "pause", "--nemesis-interval", "1"]).output();
    let said = text(&output.expect("it runs"));
    assert!(said.starts_with("valid "), "{said}");
    let read = |file| read_json(&store.path().join("latest").join(file));
    let (results, test) = (read("results.json"), read("test.json"));
    let planned = test["schedule"]["steps"].as_array().expect("a list").len();
    assert!(results["faults"].as_array().expect("a list").len() > planned, "a fault was repeated");
}

#[test]
#[ignore = "slow"]
fn nodes_end_with_a_killed_checker() {
    let store = tempfile::tempdir().expect("a directory");
    let mut quiet = run(store.path());
    quiet.args(["--time-limit", "600", "--nemesis", "none"]);
    let mut checker = quiet.stdout(Stdio::null()).stderr(Stdio::null()).spawn().expect("it runs");
    // Count the nodes, but not the checker.
    let nodes = || processes_of(store.path()).iter().filter(|line| line.contains("--data")).count();
    eventually("three nodes run", || nodes() == 3);
    checker.kill().expect("it is our child");
    checker.wait().expect("it is our child");
    eventually("the nodes are gone", || processes_of(store.path()).is_empty());
}

#[test]
#[ignore = "slow"]
fn interrupted_run_has_a_verdict() {
    let store = tempfile::tempdir().expect("a directory");
    let mut quiet = run(store.path());
    quiet.args(["--time-limit", "600", "--nemesis", "none"]);
    let checker = quiet.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("it runs");
    let history = store.path().join("latest/history.jsonl");
    eventually("there is a history", || {
        // Long enough for a write of each key.
        fs::metadata(&history).is_ok_and(|history| history.len() > 200_000)
    });
    interrupt(&checker);
    let output = checker.wait_with_output().expect("it ends");
    let said = text(&output);
    assert_eq!(output.status.code(), Some(0), "{said}");
    assert!(said.contains("interrupted: the load ended early"), "{said}");
    assert_eq!(processes_of(store.path()), Vec::<String>::new(), "nothing is left running");
}

#[test]
#[ignore = "slow"]
fn first_violation_ends_the_load_and_freezes_the_nodes() {
    let store = tempfile::tempdir().expect("a directory");
    // Long pauses, so that the nodes run when the violation is found. On a busy machine, nothing
    // may have been written before the first fault.
    let fault = |at_ms: u32| {
        let heal_ms = at_ms + 300;
        json!({"at_ms": at_ms, "heal_ms": heal_ms, "fault": "restart-all", "order": [1, 2, 3]})
    };
    let faults = [1_000, 11_000, 21_000, 31_000].map(fault);
    let recorded = recorded_run(store.path(), &recorded_test(600_000, &json!(faults)));
    let mut command = run_with(store.path(), &forgetful_node(store.path()));
    command.arg("--stop-at-first").arg("--replay").arg(recorded);
    // On a terminal, the nodes stay frozen until the user presses Enter.
    let (mut user, terminal) = terminal();
    let stderr = terminal.try_clone().expect("a descriptor");
    command.stdin(terminal).stderr(stderr).stdout(Stdio::piped());
    let checker = command.spawn().expect("it runs");
    drop(command); // Closes our copies of the terminal, so that reading from it ends.
    // Without a reader, the status line fills the terminal and blocks the checker.
    let screen = user.try_clone().expect("a descriptor");
    let reader = thread::spawn(move || read_terminal(screen));
    eventually("three nodes are stopped", || stopped(store.path()) == 3);
    user.write_all(b"\n").expect("the checker reads it");
    let said = reader.join().expect("it reads");
    let output = checker.wait_with_output().expect("it ends");
    let verdict = text(&output);
    assert_eq!(output.status.code(), Some(1), "{verdict}{said}");
    assert!(verdict.starts_with("invalid \u{b7} "), "the verdict comes first: {verdict}");
    assert!(verdict.contains("stopped at the first violation"), "{verdict}");
    assert!(verdict.contains("* inconsistent"), "the counterexample is printed: {verdict}");
    assert!(said.contains("n3: pid ") && said.contains("kill -CONT PID"), "{said}");
    assert!(said.contains("press Enter or Ctrl-C to kill the nodes"), "{said}");
    let results = read_json(&store.path().join("latest/results.json"));
    assert_eq!(results["stopped_at_first"], true);
    assert_eq!(processes_of(store.path()), Vec::<String>::new(), "nothing is left running");
}

#[test]
#[ignore = "slow"]
fn frozen_nodes_are_killed_at_once_without_a_terminal() {
    let store = tempfile::tempdir().expect("a directory");
    let mut command = run_forgetting(store.path());
    command.args(["--time-limit", "600", "--stop-at-first"]).stdin(Stdio::null());
    let said = text(&command.output().expect("it runs"));
    assert!(said.contains("not a terminal: stopping the nodes without waiting"), "{said}");
    assert_eq!(processes_of(store.path()), Vec::<String>::new(), "nothing is left running");
}

#[test]
fn violation_is_reported_at_once_even_if_the_run_continues() {
    let store = tempfile::tempdir().expect("a directory");
    let output = run_forgetting(store.path()).args(["--time-limit", "5"]).output();
    let output = output.expect("it runs");
    let said = text(&output);
    assert_eq!(output.status.code(), Some(1), "{said}");
    assert_eq!(said.matches("checker: invalid, the run continues: key k").count(), 1, "{said}");
    let results = read_json(&store.path().join("latest/results.json"));
    assert_eq!(results["stopped_at_first"], false);
    let first = &results["live"]["impossible"][0];
    assert!(first["time_ns"].is_u64(), "{first}");
    assert!(first["what"].as_str().is_some_and(|what| what.starts_with("key k")), "{first}");
}

#[test]
fn doctor_finds_the_node_on_path_or_reports_that_it_is_missing() {
    // A link, because a file that was just written may be busy; so on the same file system.
    let dir = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).expect("a directory");
    let alone = dir.path().join("checker");
    fs::hard_link(shared::checker_path(), &alone).expect("ours");
    let with_node = node().parent().expect("a directory");
    for (path, line) in [(dir.path(), "missing  Quorate: "), (with_node, "works    Quorate: ")] {
        let doctor = Command::new(&alone).arg("doctor").env("PATH", path).output();
        let doctor = text(&doctor.expect("it runs"));
        assert!(doctor.contains(line), "{doctor}");
        let installs = doctor.contains("`cargo install --locked --git URL node`");
        assert_eq!(installs, path != with_node, "{doctor}");
    }
}

#[test]
fn variable_sets_the_seed_unless_the_flag_is_given() {
    let store = tempfile::tempdir().expect("a directory");
    let program = super::pretender(store.path(), "exit 1");
    let printed = |variable: &str, flags: &[&str]| {
        let mut command = super::run_with(store.path(), &program);
        text(&command.env("CHECKER_SEED", variable).args(flags).output().expect("it runs"))
    };
    assert!(printed("4711", &[]).contains("seed 4711"));
    assert!(printed("4711", &["--seed", "815"]).contains("seed 815"));
    assert!(printed("x", &[]).contains("CHECKER_SEED: expected an integer"));
}

#[test]
fn run_that_cannot_start_prints_one_line() {
    let store = tempfile::tempdir().expect("a directory");
    let said = |flags: &[&str]| {
        let mut command = shared::checker();
        command.args(["run", "--seed", "1", "--store"]).arg(store.path()).args(flags);
        let output = command.output().expect("it runs");
        (output.status.code(), String::from_utf8_lossy(&output.stderr).into_owned())
    };
    let (code, error) = said(&["--node-bin", "no/such/program"]);
    assert_eq!(code, Some(254), "{error}");
    assert!(error.contains("no/such/program: no such program"), "{error}");
    let node = node().to_str().expect("a plain path");
    let (code, error) = said(&["--nodes", "1", "--nemesis", "partition", "--node-bin", node]);
    assert_eq!((code, error.lines().count()), (Some(254), 1), "{error}");
    let stored = fs::read_dir(store.path()).expect("ours").count();
    assert_eq!(stored, 0, "a refused run neither stays nor becomes the latest");
    // The message of another program is printed, whether it fails while it prepares files or later.
    let other = shared::checker_path().to_str().expect("a plain path");
    let (code, error) = said(&["--node-bin", other]);
    assert_eq!(code, Some(255), "{error}");
    assert!(error.contains(&format!("{other} init: ")) && error.contains("'init'"), "{error}");
    let later = pretender(store.path(), &format!("exec '{other}' \"$@\""));
    let (code, error) = said(&["--node-bin", later.to_str().expect("a plain path")]);
    assert_eq!(code, Some(255), "{error}");
    assert!(error.contains("ended unexpectedly") && error.contains("--id"), "{error}");
}
