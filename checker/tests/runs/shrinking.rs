//! The shrinker on a storm: what it claims, and what an interrupt leaves.

use std::io::{BufRead, BufReader};
use std::process::Stdio;

use rustix::process::{Pid, Signal, kill_process};

use super::search::{RAFT, ran, store};
use super::{read_json, shared, text};

#[test]
#[ignore = "slow"]
fn interrupted_shrinking_keeps_its_best_run_and_calls_no_untried_fault_needed() {
    let Some(store) = store() else { return };
    let options = "--set bug=early-read --nodes 3 --workload register --seed 1 --seeds 100 --jobs 1 \
                   --stop-at-first --no-shrink";
    ran(&["search", RAFT], options, store.path(), 1);
    let latest = store.path().join("latest");
    assert!(!latest.join("capture.pcapng").exists(), "the seeds of a search record nothing");
    let original = read_json(&latest.join("results.json"));
    let started = original["faults"].as_array().expect("a list").len();

    let mut command = shared::checker();
    command.args(["run", "--shrink", "--replay"]).arg(&latest).arg("--store").arg(store.path());
    let mut checker =
        command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("it runs");
    let mut lines =
        BufReader::new(checker.stderr.take().expect("it is piped")).lines().map_while(Result::ok);
    assert!(lines.by_ref().filter(|line| line.contains(": try ")).nth(1).is_some());
    // As the program `timeout` does.
    for _ in 0..2 {
        kill_process(Pid::from_child(&checker), Signal::INT).expect("it runs");
    }
    lines.for_each(drop);
    let output = checker.wait_with_output().expect("it ends");
    let said = text(&output);
    assert_eq!(output.status.code(), Some(1), "{said}");

    let best = read_json(&latest.join("results.json"));
    assert_eq!(best["cause"], original["cause"]);
    let faults = best["faults"].as_array().expect("a list");
    assert!(
        said.starts_with(&format!("invalid · {} of {started} faults left · ", faults.len())),
        "{said}"
    );
    assert!(
        said.contains("\n  interrupted: tries have shown 0 of ") && !said.contains("needed: "),
        "{said}"
    );
    for fault in faults {
        let what = fault["what"].as_str().expect("a text");
        assert!(
            said.lines().any(|line| line.starts_with("  remains: ") && line.ends_with(what)),
            "{said}"
        );
    }

    let said =
        ran(&["run", "--replay", latest.to_str().expect("a plain path")], "", store.path(), 1);
    assert!(said.contains("repeated exactly"), "{said}");
}
