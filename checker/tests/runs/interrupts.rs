//! Ctrl-C: the first ends the current phase, the second ends the program, and no process is left.

use std::fs;
use std::process::{Child, Stdio};

use super::{eventually, interrupt, pretender, processes_of, read_json, run, run_with, text};

fn started(store: &tempfile::TempDir, flags: &[&str]) -> Child {
    let mut command = run(store.path());
    command.args(["--nemesis", "none"]).args(flags);
    command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("it runs")
}

/// Asserts that the checker ends with this code, prints `words`, and leaves no process running.
fn ends(checker: Child, store: &tempfile::TempDir, code: i32, words: &str) {
    let output = checker.wait_with_output().expect("it ends");
    let said = text(&output);
    assert_eq!(output.status.code(), Some(code), "{said}");
    assert!(said.contains(words), "{said}");
    eventually("nothing runs", || processes_of(store.path()).is_empty());
}

fn history_has(store: &tempfile::TempDir, words: &str) -> bool {
    let history = fs::read_to_string(store.path().join("latest/history.jsonl"));
    history.is_ok_and(|history| history.contains(words))
}

#[test]
#[ignore = "slow"]
fn second_interrupt_ends_the_program() {
    let store = tempfile::tempdir().expect("a directory");
    // With this many keys, the final reads take long.
    let checker = started(&store, &["--time-limit", "600", "--keys", "100000", "--rate", "0"]);
    eventually("there is load", || history_has(&store, "invoke"));
    interrupt(&checker);
    eventually("there are final reads", || history_has(&store, "all is healed"));
    // Signals within 100 ms count as one.
    std::thread::sleep(std::time::Duration::from_millis(150));
    interrupt(&checker);
    ends(checker, &store, 255, "");
    assert!(!store.path().join("latest/results.json").exists(), "there was no time for a verdict");
}

#[test]
#[ignore = "slow"]
fn interrupt_ends_the_final_reads() {
    let store = tempfile::tempdir().expect("a directory");
    let checker = started(&store, &["--time-limit", "1", "--keys", "100000"]);
    eventually("there are final reads", || history_has(&store, "all is healed"));
    interrupt(&checker);
    ends(checker, &store, 3, "interrupted before the final checks were complete");
    assert_eq!(read_json(&store.path().join("latest/results.json"))["verdict"], "vacuous");
}

#[test]
#[ignore = "slow"]
fn interrupt_ends_the_wait_for_silent_nodes() {
    let store = tempfile::tempdir().expect("a directory");
    let mute = pretender(store.path(), "while :; do sleep 1; done");
    let mut command = run_with(store.path(), &mute);
    let checker = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("it runs");
    eventually("three nodes run", || {
        processes_of(store.path()).iter().filter(|line| line.contains("--data")).count() == 3
    });
    interrupt(&checker);
    ends(checker, &store, 255, "interrupted before all nodes replied");
}
