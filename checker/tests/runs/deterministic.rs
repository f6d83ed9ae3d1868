//! Runs below the scheduler.

use std::fs;
use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use crate::shared::machine::Feature;
use crate::shared::{Project, Run, Text};

const SHORT: &str = "--deterministic --seed 5 --rate 30 --keys 2 --time-limit 2 --nemesis kill --nemesis-interval 1";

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
    let Some(project) = Project::with(&[Feature::Scheduler]) else { return };
    // The packets of a faulty link take another way.
    let options = SHORT.replace("--nemesis kill", "--nemesis kill,delay");
    let [first, second] = [(); 2].map(|()| {
        project.run(&options).expect(0, &[]);
        project.latest()
    });
    assert_equal(&first, &second);
    let said = project.run("--trace-calls --replay").arg(&first).expect(0, &[]);
    said.has(&["\n  repeated exactly\n"]).lacks(&["may not repeat"]);
    let replay = project.latest();
    assert_equal(&first, &replay);
    let mut other = project.run_with(&project.pretender(r#"exec "$node" "$@""#), "--replay");
    other.arg(&first).expect(0, &["--node-bin differs from that run"]);
    let calls = project.read(replay.join("calls.txt")).lines().count();
    assert_eq!(project.json(replay.join("results.json"))["deterministic"]["calls"], calls);
}

#[test]
#[ignore = "slow"]
fn every_kind_of_fault_repeats() {
    let Some(project) = Project::with(&[Feature::Scheduler]) else { return };
    project.run("--deterministic --seed 3 --rate 30 --nemesis all").expect(0, &[]);
    let first = project.latest();
    project.run("--replay").arg(&first).expect(0, &["repeated exactly"]);
    assert_equal(&first, &project.latest());
}

#[test]
#[ignore = "slow"]
fn planted_randomness_is_reported_with_its_node_and_thread() {
    let Some(project) = Project::with(&[Feature::Scheduler]) else { return };
    let script = r#"head -c 8 /dev/urandom | od; cat "${0%/*}/outside"; exec "$node" "$@""#;
    let program = project.pretender(script);
    project.write("outside", "heads");
    project.run_with(&program, SHORT).expect(0, &[]);
    let first = project.latest();
    project.write("outside", "tails");
    let said = project.run_with(&program, "--replay").arg(&first).expect(0, &[]);
    assert_eq!(project.latest(), first);
    let line = said.line_with("not repeated: the first difference is call ");
    line.has(&[" s of the start-up, n", "(cat): write", "tails"]);
}

#[test]
#[ignore = "slow"]
fn thread_that_spins_is_preempted_and_named() {
    let Some(project) = Project::with(&[Feature::Scheduler]) else { return };
    let script = r#"
        if mkdir "$0.started" 2>/dev/null; then (while :; do :; done) & fi
        exec "$node" "$@""#;
    let mut run = project.run_with(&project.pretender(script), SHORT);
    // The first node spins for 5 processor seconds, which may take any real time on a busy machine.
    run.words("--budget stall=3600").expect(0, &["may not repeat: ", "without a system call"]);
}

#[test]
#[ignore = "slow"]
fn stopped_nodes_are_free_for_a_debugger_and_end_with_the_checker() {
    let Some(project) = Project::with(&[Feature::Scheduler]) else { return };
    project.run(SHORT).expect(0, &[]);
    let mut command = project.run("--replay store/latest --stop-at 100ms");
    let mut checker = command.stdin(Stdio::null()).stderr(Stdio::piped()).spawn().expect("it runs");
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
    let Some(project) = Project::with(&[Feature::Scheduler]) else { return };
    let program = project.forgetful_node();
    let options = "--deterministic --seed 1 --seeds 2 --rate 50 --keys 2 --nemesis restart-all --nemesis-interval 1";
    let parts = [", first in 1: ", "invalid · 2 seeds: 2 invalid"];
    project.run_with(&program, options).expect(1, &parts);
    project.run_with(&program, "--replay store/latest --shrink").expect(1, &["invalid · 1 of "]);
    assert!(project.plan()["concurrency"].as_u64() < Some(6));
    project.run_with(&program, "--replay store/latest").expect(1, &["repeated exactly"]);
}

#[test]
fn options_that_cannot_work_get_one_line() {
    let project = Project::new();
    for (options, part) in [
        ("--rate 30 --stop-at 1", "--stop-at is for a replay"),
        ("--deterministic --rate 30 --trace-calls", "--trace-calls is for a replay"),
        ("--replay run --stop-at -1", "seconds from 0 to"),
        ("--deterministic --for 0", "seconds from 0.001 to"),
    ] {
        project.run(options).expect(254, &[part]).trim().has_one_line();
    }
}

#[test]
#[ignore = "slow"]
fn healthy_cluster_has_overlapping_operations_and_none_with_an_unknown_outcome() {
    let Some(project) = Project::with(&[Feature::Scheduler]) else { return };
    let options = "--deterministic --nemesis none --rate 30 --time-limit 5 --keys 2 --seed 1";
    let said = project.run(options).expect(0, &[" redirected)"]);
    let results = project.results();
    assert_eq!(results["indeterminate"], 0, "{said}");
    assert!(results["overlapping"].as_u64() > Some(50), "{said}");
}
