//! Ctrl-C: the first ends the current phase, the second ends the program, and no process is left.

use std::process::Child;

use crate::shared::{Output, Project, Run, eventually, interrupt};

/// Asserts that the checker ends with this code, prints `words`, and leaves no process running.
fn ends(checker: Child, project: &Project, code: i32, words: &str) {
    Output::of(checker).expect(code, &[words]);
    eventually("nothing runs", || project.processes().is_empty());
}

const HISTORY: &str = "store/latest/history.jsonl";

#[test]
#[ignore = "slow"]
fn second_interrupt_ends_the_program() {
    let project = Project::new();
    // With this many keys, the final reads take long.
    let checker = project.run("--nemesis none --time-limit 600 --keys 100000 --rate 0").start();
    eventually("there is load", || project.has_written(HISTORY, "invoke"));
    interrupt(&checker);
    eventually("there are final reads", || project.has_written(HISTORY, "all is healed"));
    // Signals within 100 ms count as one.
    std::thread::sleep(std::time::Duration::from_millis(150));
    interrupt(&checker);
    ends(checker, &project, 255, "");
    assert!(!project.exists("store/latest/results.json"), "there was no time for a verdict");
}

#[test]
#[ignore = "slow"]
fn interrupt_ends_the_final_reads() {
    let project = Project::new();
    let checker = project.run("--nemesis none --time-limit 1 --keys 100000").start();
    eventually("there are final reads", || project.has_written(HISTORY, "all is healed"));
    interrupt(&checker);
    ends(checker, &project, 3, "interrupted before the final checks were complete");
    assert_eq!(project.results()["verdict"], "vacuous");
}

#[test]
#[ignore = "slow"]
fn interrupt_ends_the_wait_for_silent_nodes() {
    let project = Project::new();
    let checker = project.run_with(&project.pretender("while :; do sleep 1; done"), "").start();
    eventually("three nodes run", || {
        project.processes().iter().filter(|line| line.contains("--data")).count() == 3
    });
    interrupt(&checker);
    ends(checker, &project, 255, "interrupted before all nodes replied");
}
