//! Negative controls of `checker run`: runs that must not be valid, because they prove nothing.

use std::fs;
use std::process::Command;

use serde_json::json;

use super::{pretender, recorded_run, recorded_test, run, run_with, text};

/// The verdict of a finished run and its reasons.
fn reasons(store: &tempfile::TempDir) -> (String, Vec<String>) {
    let results = super::read_json(&store.path().join("latest/results.json"));
    let reasons = results["reasons"].as_array().expect("a list").iter();
    let text = |value: &serde_json::Value| value.as_str().expect("a string").to_string();
    (text(&results["verdict"]), reasons.map(text).collect())
}

#[test]
#[ignore = "slow"]
fn fault_without_effect_is_reported_even_if_another_had_one() {
    let store = tempfile::tempdir().expect("a directory");
    let loss = |at_ms: u32, heal_ms: u32, link_faults| {
        let fault =
            json!({ "weather": { "kind": "loss", "target": "all", "weather": link_faults } });
        json!({ "at_ms": at_ms, "heal_ms": heal_ms, "fault": fault, "order": [1, 2, 3] })
    };
    // The second fault has no parameters, so it has no effect.
    let steps = [loss(300, 2_000, json!({ "loss": 100 })), loss(2_200, 2_700, json!({}))];
    let recorded = recorded_run(store.path(), &recorded_test(3_000, &json!(steps)));
    let output = run(store.path()).arg("--replay").arg(&recorded).output().expect("it runs");
    assert_eq!(output.status.code(), Some(3), "{}", text(&output));
    let (verdict, reasons) = reasons(&store);
    assert_eq!((verdict.as_str(), reasons.len()), ("vacuous", 1), "{reasons:?}");
    assert!(reasons[0].starts_with("a fault had no effect: loss all: clear"), "{reasons:?}");
}

#[test]
#[ignore = "slow"]
fn fault_that_finds_no_leader_is_repeated() {
    let store = tempfile::tempdir().expect("a directory");
    let step = |at_ms: u32, heal_ms: u32, fault| json!({ "at_ms": at_ms, "heal_ms": heal_ms, "fault": fault, "order": [1, 2, 3] });
    // Two of three nodes are down for longer than the pause waits for a leader.
    let kill = step(100, 3_500, json!({ "kill": "one" }));
    let steps = [kill.clone(), kill, step(1_500, 2_000, json!({ "pause": "leader" }))];
    let recorded = recorded_run(store.path(), &recorded_test(4_500, &json!(steps)));
    let output = run(store.path()).arg("--replay").arg(&recorded).output().expect("it runs");
    assert_eq!(output.status.code(), Some(0), "{}", text(&output));
    let results = super::read_json(&store.path().join("latest/results.json"));
    assert!(results["faults"].as_array().expect("a list").len() > steps.len(), "{results}");
}

#[test]
#[ignore = "slow"]
fn cluster_that_fails_during_the_final_reads_is_not_valid() {
    let store = tempfile::tempdir().expect("a directory");
    let history = store.path().join("latest/history.jsonl");
    // The node stops as soon as the history contains a final read.
    let script = format!(
        r#"
        (while kill -0 $$ && ! grep -q '"process":1000000000,' '{}'; do sleep 0.01; done
        kill -STOP $$) 2>/dev/null &
        exec "$node" "$@""#,
        history.display()
    );
    let program = pretender(store.path(), &script);
    // With this many keys, the final reads have not ended by then.
    let flags = ["--nodes", "1", "--nemesis", "none", "--time-limit", "1", "--keys", "50000"];
    let output = run_with(store.path(), &program).args(flags).output().expect("it runs");
    assert_eq!(output.status.code(), Some(4), "{}", text(&output));
    let (verdict, reasons) = reasons(&store);
    assert_eq!(verdict, "crashed");
    assert!(reasons[0].starts_with("final read of k"), "{reasons:?}");
}

/// A library that blocks every sync while a file exists.
const HANGING_DISK: &str = r#"
    #define _GNU_SOURCE
    #include <dlfcn.h>
    #include <stdlib.h>
    #include <unistd.h>
    int fdatasync(int file) {
        int (*sync)(int) = dlsym(RTLD_NEXT, "fdatasync");
        while (access(getenv("HANGS"), F_OK) == 0) usleep(1000);
        return sync(file);
    }"#;

#[test]
#[ignore = "slow"]
fn cluster_that_reads_but_cannot_write_is_not_valid() {
    let store = tempfile::tempdir().expect("a directory");
    let path = |name: &str| store.path().join(name);
    let (source, library, hangs) = (path("disk.c"), path("disk.so"), path("hangs"));
    fs::write(&source, HANGING_DISK).expect("ours");
    let mut compile = Command::new("cc");
    compile.args(["-shared", "-fPIC", "-o"]).arg(&library).arg(&source).arg("-ldl");
    assert!(compile.status().expect("a C compiler").success());
    let script = format!(
        r#"
        (while kill -0 $$ && ! grep -q 'all is healed' '{}'; do sleep 0.01; done
        touch '{hangs}') 2>/dev/null &
        HANGS='{hangs}' LD_PRELOAD='{}' exec "$node" "$@""#,
        path("latest/history.jsonl").display(),
        library.display(),
        hangs = hangs.display(),
    );
    let program = pretender(store.path(), &script);
    // With this many keys, the disk hangs before the final reads have ended.
    let flags = ["--nodes", "1", "--nemesis", "none", "--time-limit", "1", "--keys", "5000"];
    let output = run_with(store.path(), &program).args(flags).output().expect("it runs");
    assert_eq!(output.status.code(), Some(4), "{}", text(&output));
    let (verdict, reasons) = reasons(&store);
    assert_eq!(verdict, "crashed");
    assert!(reasons[0].starts_with("final write of k"), "{reasons:?}");
}
