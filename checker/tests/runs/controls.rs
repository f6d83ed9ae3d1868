//! Negative controls of `checker run`: runs that must not be valid, because they prove nothing.

use serde_json::json;

use crate::shared::{Project, Run, recorded_test, step};

/// Asserts the verdict of the latest run and the start of its first reason. Returns the number of reasons.
#[track_caller]
fn assert_reason(project: &Project, verdict: &str, start: &str) -> usize {
    let results = project.results();
    assert_eq!(results["verdict"], verdict);
    let reasons = results["reasons"].as_array().expect("a list");
    assert!(reasons[0].as_str().expect("a string").starts_with(start), "{reasons:?}");
    reasons.len()
}

#[test]
#[ignore = "slow"]
fn fault_without_effect_is_reported_even_if_another_had_one() {
    let project = Project::new();
    let loss = |time_ms, link_faults| {
        let fault = json!({ "kind": "loss", "target": "all", "weather": link_faults });
        step(time_ms, json!({ "weather": fault }), &[1, 2, 3])
    };
    // The second fault has no parameters, so it has no effect.
    let steps = [loss(300..2_000, json!({ "loss": 100 })), loss(2_200..2_700, json!({}))];
    project.replay(&recorded_test(3_000, &steps)).expect(3, &[]);
    assert_eq!(assert_reason(&project, "vacuous", "a fault had no effect: loss all: clear"), 1);
}

#[test]
#[ignore = "slow"]
fn fault_that_finds_no_leader_is_repeated() {
    let project = Project::new();
    // Two of three nodes are down for longer than the pause waits for a leader.
    let kill = step(100..3_500, json!({ "kill": "one" }), &[1, 2, 3]);
    let steps = [kill.clone(), kill, step(1_500..2_000, json!({ "pause": "leader" }), &[1, 2, 3])];
    project.replay(&recorded_test(4_500, &steps)).expect(0, &[]);
    assert!(project.faults().len() > steps.len(), "{}", project.results());
}

#[test]
#[ignore = "slow"]
fn cluster_that_fails_during_the_final_reads_is_not_valid() {
    let project = Project::new();
    let history = project.path("store/latest/history.jsonl");
    // The node stops as soon as the history contains a final read.
    let script = format!(
        r#"
        (while kill -0 $$ && ! grep -q '"process":1000000000,' '{}'; do sleep 0.01; done
        kill -STOP $$) 2>/dev/null &
        exec "$node" "$@""#,
        history.display()
    );
    let program = project.pretender(&script);
    // With this many keys, the final reads have not ended by then.
    let options = "--nodes 1 --nemesis none --time-limit 1 --keys 50000";
    project.run_with(&program, options).expect(4, &[]);
    assert_reason(&project, "crashed", "final read of k");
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
    let project = Project::new();
    project.write("disk.c", HANGING_DISK);
    project.shell("cc -shared -fPIC -o disk.so disk.c -ldl", 0, &[]);
    let script = format!(
        r#"
        (while kill -0 $$ && ! grep -q 'all is healed' '{}'; do sleep 0.01; done
        touch '{hangs}') 2>/dev/null &
        HANGS='{hangs}' LD_PRELOAD='{}' exec "$node" "$@""#,
        project.path("store/latest/history.jsonl").display(),
        project.path("disk.so").display(),
        hangs = project.path("hangs").display(),
    );
    let program = project.pretender(&script);
    // With this many keys, the disk hangs before the final reads have ended.
    let options = "--nodes 1 --nemesis none --time-limit 1 --keys 5000";
    project.run_with(&program, options).expect(4, &[]);
    assert_reason(&project, "crashed", "final write of k");
}
