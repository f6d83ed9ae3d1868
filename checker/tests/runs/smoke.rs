//! Short runs of `checker run` with real nodes, from start to verdict.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{Read, Write};
use std::path::Path;
use std::process::{Command, Stdio};
use std::thread;

use rustix::pty::{OpenptFlags, grantpt, openpt, ptsname, unlockpt};
use serde_json::json;

use crate::shared::{
    self, Output, Project, Run, Text, eventually, files_in, interrupt, node, recorded_test, step,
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
    let project = Project::new();
    // A fixed seed by default, because some plans have no effect in five seconds.
    let seed = shared::seed();
    println!("SEED={seed}");
    let options = "--time-limit 5 --nemesis-interval 2 --nemesis kill,pause --seed";
    let said = project.run(options).arg(&seed).expect(0, &[]);
    assert!(said.out.starts_with("valid · "), "the verdict comes first: {said}");

    let dir = project.latest();
    let results = project.results();
    let test = project.plan();
    assert_eq!(test["seed"].to_string(), seed);
    assert_eq!(results["verdict"], "valid");
    let report = project.read("store/latest/report.html");
    report.has(&[concat!(" · quorate-node ", env!("CARGO_PKG_VERSION"), " · ")]);
    let history = project.history();
    for line in history.lines().filter(|line| line.contains(r#""type":"ok""#)) {
        assert!(line.contains(r#""node":"#), "also if the client follows the leader: {line}");
    }
    assert_eq!(results["replicas_compared"], true);
    let large: BTreeSet<&str> = history
        .lines()
        .filter(|line| line.contains(r#""ok","f":"write","value":["k9000"#))
        .filter_map(|line| line.split_once("k9000")?.1.get(..5))
        .collect();
    let cold = large.iter().filter(|key| key.starts_with('1')).count();
    assert!(cold > 0 && large.len() > cold, "the load has cold keys and large values");
    let final_reads = results["final_reads"].as_u64().expect("a number") as usize;
    let cold_writes = history.matches(r#""invoke","f":"write","value":["k90001"#).count();
    assert_eq!(
        final_reads - cold_writes,
        3 * (10 + large.len() - cold),
        "each other key through each node"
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
    let verified = project.expect("verify --json store/latest/history.jsonl", 0, &[]).json();
    assert_eq!(verified["verdict"], "valid");
    assert_eq!(verified["operations"], results["operations"]);
    assert_eq!(project.processes(), [""; 0], "nothing is left running");
}

#[test]
#[ignore = "slow"]
fn cluster_with_bad_links_survives_kills_and_pauses() {
    let project = Project::new();
    let mut run = project.run("--nemesis kill,pause,loss,duplicate,reorder,corrupt --partitions 2");
    run.words("--nemesis-interval 1.5 --time-limit 12 --seed 1 --keep-data").expect(0, &[]);
    let snapshots = |node| files_in(project.path(format!("store/latest/nodes/{node}/data")), "img");
    assert!((1..=3).flat_map(snapshots).count() > 0, "the nodes take snapshots");
}

#[test]
#[ignore = "slow"]
fn run_lasts_longer_until_enough_has_succeeded() {
    let project = Project::new();
    let slow = "--rate 10 --keys 1 --time-limit 2 --seed 3 --nemesis pause --nemesis-interval 1";
    let said = project.run(slow).finish();
    assert!(said.starts_with("valid "), "{said}");
    let planned = project.plan()["schedule"]["steps"].as_array().expect("a list").len();
    assert!(project.faults().len() > planned, "a fault was repeated");
}

#[test]
#[ignore = "slow"]
fn nodes_end_with_a_killed_checker() {
    let project = Project::new();
    let mut checker = project.run("--time-limit 600 --nemesis none").start();
    // Count the nodes, but not the checker.
    let nodes = || project.processes().iter().filter(|line| line.contains("--data")).count();
    eventually("three nodes run", || nodes() == 3);
    checker.kill().and_then(|()| checker.wait()).expect("it is our child");
    eventually("the nodes are gone", || project.processes().is_empty());
}

#[test]
#[ignore = "slow"]
fn interrupted_run_has_a_verdict() {
    let project = Project::new();
    let checker = project.run("--time-limit 600 --nemesis none").start();
    let history = project.path("store/latest/history.jsonl");
    eventually("there is a history", || {
        // Long enough for a write of each key.
        fs::metadata(&history).is_ok_and(|history| history.len() > 200_000)
    });
    interrupt(&checker);
    Output::of(checker).expect(0, &["interrupted: the load ended early"]);
    assert_eq!(project.processes(), [""; 0], "nothing is left running");
}

#[test]
#[ignore = "slow"]
fn first_violation_ends_the_load_and_freezes_the_nodes() {
    let project = Project::new();
    // Long pauses, so that the nodes run when the violation is found. On a busy machine, nothing
    // may have been written before the first fault.
    let fault = |at_ms| step(at_ms..at_ms + 300, json!("restart-all"), &[1, 2, 3]);
    let faults = [1_000, 11_000, 21_000, 31_000].map(fault);
    project.record(&recorded_test(600_000, &faults));
    let mut command =
        project.run_with(&project.forgetful_node(), "--stop-at-first --replay recorded");
    // On a terminal, the nodes stay frozen until the user presses Enter.
    let (mut user, terminal) = terminal();
    let stderr = terminal.try_clone().expect("a descriptor");
    command.stdin(terminal).stderr(stderr).stdout(Stdio::piped());
    let checker = command.spawn().expect("it runs");
    drop(command); // Closes our copies of the terminal, so that reading from it ends.
    // Without a reader, the status line fills the terminal and blocks the checker.
    let screen = user.try_clone().expect("a descriptor");
    let reader = thread::spawn(move || read_terminal(screen));
    eventually("three nodes are stopped", || stopped(&project.dir) == 3);
    user.write_all(b"\n").expect("the checker reads it");
    let said = reader.join().expect("it reads");
    let verdict = Output::of(checker);
    assert_eq!(verdict.code, Some(1), "{verdict}{said}");
    assert!(verdict.starts_with("invalid \u{b7} "), "the verdict comes first: {verdict}");
    verdict.has(&["stopped at the first violation"]);
    assert!(verdict.contains("* inconsistent"), "the counterexample is printed: {verdict}");
    said.has(&["n3: pid ", "kill -CONT PID"]);
    said.has(&["press Enter or Ctrl-C to kill the nodes"]);
    let results = project.results();
    assert_eq!(results["stopped_at_first"], true);
    assert_eq!(project.processes(), [""; 0], "nothing is left running");
}

#[test]
#[ignore = "slow"]
fn frozen_nodes_are_killed_at_once_without_a_terminal() {
    let project = Project::new();
    let said = project.run_forgetting("--time-limit 600 --stop-at-first").finish();
    said.has(&["not a terminal: stopping the nodes without waiting"]);
    assert_eq!(project.processes(), [""; 0], "nothing is left running");
}

#[test]
fn violation_is_reported_at_once_even_if_the_run_continues() {
    let project = Project::new();
    let said = project.run_forgetting("--time-limit 5").expect(1, &[]);
    said.has_once(&["checker: invalid, the run continues: key k"]);
    let results = project.results();
    assert_eq!(results["stopped_at_first"], false);
    let first = &results["findings"][0];
    assert!(first["time_ns"].is_u64(), "{first}");
    assert!(first["text"].as_str().is_some_and(|text| text.contains("key k")), "{first}");
}

#[test]
fn doctor_finds_the_node_on_path_or_reports_that_it_is_missing() {
    // A link, because a file that was just written may be busy; so on the same file system.
    let dir = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).expect("a directory");
    let alone = dir.path().join("checker");
    fs::hard_link(shared::checker_path(), &alone).expect("ours");
    let node = node();
    let with_node = node.parent().expect("a directory");
    for (path, line) in [(dir.path(), "missing  Quorate: "), (with_node, "works    Quorate: ")] {
        let doctor = Command::new(&alone).arg("doctor").env("PATH", path).finish();
        doctor.has(&[line]);
        let installs = doctor.contains("`cargo install --locked --git URL node`");
        assert_eq!(installs, path != with_node, "{doctor}");
    }
}

#[test]
fn variable_sets_the_seed_unless_the_flag_is_given() {
    let project = Project::new();
    let program = project.pretender("exit 1");
    for (variable, options, part) in [
        ("4711", "", "seed 4711"),
        ("4711", "--seed 815", "seed 815"),
        ("x", "", "CHECKER_SEED: expected an integer"),
    ] {
        project.run_with(&program, options).env("CHECKER_SEED", variable).finish().has(&[part]);
    }
}

#[test]
fn run_that_cannot_start_prints_one_line() {
    let project = Project::new();
    fs::create_dir(project.path("store")).expect("ours");
    let error = |program: &Path, options, code| {
        project.run_with(program, options).words("--seed 1").expect(code, &[]).err
    };
    error(Path::new("no/such/program"), "", 254).has(&["no/such/program: no such program"]);
    error(&node(), "--nodes 1 --nemesis partition", 254).has_one_line();
    let stored = fs::read_dir(project.path("store")).expect("ours").count();
    assert_eq!(stored, 0, "a refused run neither stays nor becomes the latest");
    // The message of another program is printed, whether it fails while it prepares files or later.
    let other = shared::checker_path().display();
    error(shared::checker_path(), "", 255).has(&[&format!("{other} init: "), "'init'"]);
    let later = project.pretender(&format!("exec '{other}' \"$@\""));
    error(&later, "", 255).has(&["ended unexpectedly", "--id"]);
}
