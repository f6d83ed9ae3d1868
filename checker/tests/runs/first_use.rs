//! What a new user meets first: a restricted machine, the first line of a run, completions.

use std::process::Command;

use crate::shared::machine::{self, Feature};
use crate::shared::{self, Project, Run, Text};

/// Forbids user namespaces and TUN, as Docker does.
const AS_IN_DOCKER: &str =
    "echo 0 >/proc/sys/user/max_user_namespaces && mount -t tmpfs none /dev/net";

#[test]
fn doctor_lists_all_obstacles() {
    let Some(project) = Project::with(&[Feature::Seccomp]) else { return };
    let report = project.restricted(AS_IN_DOCKER, "doctor").expect(254, &[]);
    report.has_once(&["user.max_user_namespaces", "--device /dev/net/tun"]);
    report.lacks(&["seccomp notifications"]);
}

#[test]
#[ignore = "slow"]
fn single_node_is_killed_and_paused_without_namespaces() {
    let python = Command::new("python3").args(["-c", "import sqlite3"]).output();
    if !machine::has(Feature::Sandbox) || !python.is_ok_and(|output| output.status.success()) {
        let what = "SQLite without namespaces (it needs Python, and namespaces to forbid them)";
        return machine::skip(what);
    }
    let project = Project::new();
    let checker = |line| project.restricted(AS_IN_DOCKER, line);
    let line =
        "run sqlite --nemesis kill,pause --nemesis-interval 3 --time-limit 12 --keys 2 --seed 1";
    checker(line).expect(0, &["no sandbox here", "  kill: ", "  pause: ", "cas did not match"]);
    assert_eq!(project.processes(), [""; 0]);

    // A fault that the user has named is never left out.
    checker("run sqlite --nemesis kill,power-loss").expect(255, &["--endpoints"]);

    // The refused run has not become the latest one.
    checker("run --replay store/latest").finish().has(&["no sandbox here", "  pause: "]);
}

#[test]
#[ignore = "slow"]
fn run_first_says_what_it_tests() {
    let project = Project::new();
    project.write("cluster.json", "{}");
    let output = project.run("--nemesis none --keys 1 --time-limit 2s").finish();

    let first = output.err.lines().next().expect("a line");
    first.has(&["testing Quorate", "3 new", "no faults", "2 s"]);
    output.err.has(&["--cluster cluster.json"]);
    assert!(output.out.starts_with("valid · "), "{output}");
}

#[test]
fn programs_generate_completions_and_man_pages() {
    for (name, option) in [
        ("checker", "nemesis"),
        ("kv", "cluster"),
        ("quorate-node", "cluster"),
        ("quorate-etcd", "cluster"),
        ("models", "seeds"),
    ] {
        let project = Project::new();
        for shell in ["bash", "zsh", "fish"] {
            project.shell(&format!("{name} --generate {shell}"), 0, &[option]);
        }
        project.shell(&format!("{name} --generate man . && cat {name}.1"), 0, &[".SH SYNOPSIS"]);
    }
}

#[test]
#[ignore = "slow"]
fn chaos_script_leaves_out_what_the_machine_lacks() {
    let project = Project::new();
    let programs = shared::programs().display();
    for (state, has_clock) in [("works  ", true), ("missing", false)] {
        let doctor =
            format!("'{programs}/checker' doctor | sed '/its clocks/ s/^......./{state}/'");
        project.write_script("checker", &format!("[ $1 != doctor ] || {doctor}"));
        let printed = project.shell("BIN=$PWD $SCRIPTS/chaos.sh all", 0, &["--nemesis member"]);
        assert_eq!(printed.contains("--nemesis clock"), has_clock, "{printed}");
        assert_eq!(printed.starts_with("clock faults skipped"), !has_clock, "{printed}");
    }
}
