//! Runs below the scheduler.

use std::fs;
use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use super::machine::{self, Feature};
use super::{forgetful_node, node, pretender, read_json, run_with, text};

const SHORT: &str = "--deterministic --seed 5 --rate 30 --keys 2 --time-limit 2 --nemesis kill --nemesis-interval 1";

/// A store, if this machine allows deterministic runs.
pub fn store() -> Option<tempfile::TempDir> {
    machine::has(Feature::Scheduler).then(|| tempfile::tempdir().expect("a directory"))
}

/// Asserts the exit code of a run. Returns its output and its directory.
fn ran(store: &Path, program: &Path, options: &str, code: i32) -> (String, PathBuf) {
    let output = run_with(store, program).args(options.split(' ')).output().expect("it runs");
    assert_eq!(output.status.code(), Some(code), "{}", text(&output));
    (text(&output), store.join("latest").canonicalize().expect("a run"))
}

fn assert_equal(one: &Path, other: &Path) {
    for file in
        ["history.jsonl", "leaders.jsonl", "calls.bin", "nodes/1/node.log", "nodes/3/node.log"]
    {
        let [one, other] =
            [one, other].map(|dir| fs::read(dir.join(file)).expect("the run has left it"));
        assert!(!one.is_empty() && one == other, "{file} differs");
    }
}

#[test]
#[ignore = "slow"]
fn same_seed_gives_the_same_run_and_a_trace_does_not_change_it() {
    let Some(store) = store() else { return };
    // The packets of a faulty link take another way.
    let options = SHORT.replace("--nemesis kill", "--nemesis kill,delay");
    let [first, second] = [(); 2].map(|()| ran(store.path(), node(), &options, 0).1);
    assert_equal(&first, &second);
    let (said, replay) =
        ran(store.path(), node(), &format!("--replay {} --trace-calls", first.display()), 0);
    assert!(said.contains("\n  repeated exactly\n") && !said.contains("may not repeat"), "{said}");
    assert_equal(&first, &replay);
    let other = pretender(store.path(), r#"exec "$node" "$@""#);
    let (said, _) = ran(store.path(), &other, &format!("--replay {}", first.display()), 0);
    assert!(said.contains("--node-bin differs from that run"), "{said}");
    let calls = fs::read_to_string(replay.join("calls.txt")).expect("a trace");
    assert_eq!(
        read_json(&replay.join("results.json"))["deterministic"]["calls"],
        calls.lines().count()
    );
}

#[test]
#[ignore = "slow"]
fn every_kind_of_fault_repeats() {
    let Some(store) = store() else { return };
    let (_, first) =
        ran(store.path(), node(), "--deterministic --seed 3 --rate 30 --nemesis all", 0);
    let (said, replay) = ran(store.path(), node(), &format!("--replay {}", first.display()), 0);
    assert!(said.contains("repeated exactly"), "{said}");
    assert_equal(&first, &replay);
}

#[test]
#[ignore = "slow"]
fn planted_randomness_is_reported_with_its_node_and_thread() {
    let Some(store) = store() else { return };
    let outside = store.path().join("outside");
    let script =
        format!("head -c 8 /dev/urandom | od; cat '{}'; exec \"$node\" \"$@\"", outside.display());
    let program = pretender(store.path(), &script);
    fs::write(&outside, "heads").expect("ours");
    let (_, first) = ran(store.path(), &program, SHORT, 0);
    fs::write(&outside, "tails").expect("ours");
    let (said, latest) = ran(store.path(), &program, &format!("--replay {}", first.display()), 0);
    assert_eq!(latest, first);
    let line =
        said.lines().find(|line| line.contains("not repeated: the first difference is call "));
    let parts = [" s of the start-up, n", "(cat): write", "tails"];
    assert!(line.is_some_and(|line| parts.iter().all(|part| line.contains(part))), "{said}");
}

#[test]
#[ignore = "slow"]
fn thread_that_spins_is_preempted_and_named() {
    let Some(store) = store() else { return };
    let script = r#"
        if mkdir "$0.started" 2>/dev/null; then (while :; do :; done) & fi
        exec "$node" "$@""#;
    let program = pretender(store.path(), script);
    // The first node spins for 5 processor seconds, which may take any real time on a busy machine.
    let (said, _) = ran(store.path(), &program, &format!("{SHORT} --budget stall=3600"), 0);
    assert!(said.contains("may not repeat: ") && said.contains("without a system call"), "{said}");
}

#[test]
#[ignore = "slow"]
fn stopped_nodes_are_free_for_a_debugger_and_end_with_the_checker() {
    let Some(store) = store() else { return };
    let (_, first) = ran(store.path(), node(), SHORT, 0);
    let mut command = run_with(store.path(), node());
    command
        .arg("--replay")
        .arg(first)
        .args(["--stop-at", "100ms"])
        .stdin(Stdio::null())
        .stderr(Stdio::piped());
    let mut checker = command.spawn().expect("it runs");
    let mut lines =
        BufReader::new(checker.stderr.take().expect("piped")).lines().map_while(Result::ok);
    let pid = lines.find_map(|line| {
        Some(line.strip_suffix(", quorate-node")?.rsplit_once("pid ")?.1.to_string())
    });
    let file = format!("/proc/{}/status", pid.expect("a stopped node"));
    let becomes = |is_so: &dyn Fn(&str) -> bool| {
        (0..6_000).any(|_| {
            std::thread::sleep(Duration::from_millis(10));
            is_so(&fs::read_to_string(&file).unwrap_or_default())
        })
    };
    let is_free =
        becomes(&|status| status.contains("T (stopped)") && status.contains("TracerPid:\t0"));
    checker.kill().and_then(|()| checker.wait()).expect("it ends");
    assert!(is_free && becomes(&str::is_empty));
}

#[test]
#[ignore = "slow"]
fn campaign_groups_its_findings_and_the_shrunk_run_repeats() {
    let Some(store) = store() else { return };
    let program = forgetful_node(store.path());
    let options = "--deterministic --seed 1 --seeds 2 --rate 50 --keys 2 --nemesis restart-all --nemesis-interval 1";
    let (said, found) = ran(store.path(), &program, options, 1);
    assert!(
        said.contains(", first in 1: ") && said.contains("invalid · 2 seeds: 2 invalid"),
        "{said}"
    );
    let (said, shrunk) =
        ran(store.path(), &program, &format!("--replay {} --shrink", found.display()), 1);
    let clients = read_json(&shrunk.join("test.json"))["concurrency"].as_u64();
    assert!(said.contains("invalid · 1 of ") && clients < Some(6), "{said}");
    let (said, _) = ran(store.path(), &program, &format!("--replay {}", shrunk.display()), 1);
    assert!(said.contains("repeated exactly"), "{said}");
}

#[test]
fn options_that_cannot_work_get_one_line() {
    let store = tempfile::tempdir().expect("a directory");
    for (options, part) in [
        ("--rate 30 --stop-at 1", "--stop-at is for a replay"),
        ("--deterministic --rate 30 --trace-calls", "--trace-calls is for a replay"),
        ("--replay run --stop-at -1", "seconds from 0 to"),
        ("--deterministic --for 0", "seconds from 0.001 to"),
    ] {
        let output =
            run_with(store.path(), node()).args(options.split(' ')).output().expect("it runs");
        let said = text(&output);
        assert_eq!((output.status.code(), said.trim().lines().count()), (Some(254), 1), "{said}");
        assert!(said.contains(part), "{said}");
    }
}

#[test]
#[ignore = "slow"]
fn healthy_cluster_has_overlapping_operations_and_none_with_an_unknown_outcome() {
    let Some(store) = store() else { return };
    let options = "--deterministic --nemesis none --rate 30 --time-limit 5 --keys 2 --seed 1";
    let output = super::run(store.path()).args(options.split(' ')).output().expect("it runs");
    let said = super::text(&output);
    assert!(output.status.success() && said.contains(" redirected)"), "{said}");
    let results = super::read_json(&store.path().join("latest/results.json"));
    assert_eq!(results["indeterminate"], 0, "{said}");
    assert!(results["overlapping"].as_u64() > Some(50), "{said}");
}
