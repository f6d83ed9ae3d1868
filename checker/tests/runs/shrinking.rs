//! The shrinker on a storm: what it claims, and what an interrupt leaves.

use std::io::{BufRead, BufReader};

use crate::fixtures::{RAFT, with_examples};
use crate::shared::{Output, Run, Text, interrupt};

#[test]
#[ignore = "slow"]
fn interrupted_shrinking_keeps_its_best_run_and_calls_no_untried_fault_needed() {
    let Some(project) = with_examples() else { return };
    let options = "--set bug=early-read --nodes 3 --workload register --seed 1 --seeds 100 --jobs 1 \
                   --stop-at-first --no-shrink";
    project.expect(&format!("search {RAFT} {options}"), 1, &[]);
    assert!(!project.exists("store/latest/capture.pcapng"), "the seeds of a search record nothing");
    let original = project.results();
    let started = project.faults().len();

    let mut checker = project.checker("run --shrink --replay store/latest").start();
    let mut lines =
        BufReader::new(checker.stderr.take().expect("it is piped")).lines().map_while(Result::ok);
    assert!(lines.by_ref().filter(|line| line.contains(": try ")).nth(1).is_some());
    // As the program `timeout` does.
    for _ in 0..2 {
        interrupt(&checker);
    }
    lines.for_each(drop);
    let said = Output::of(checker).expect(1, &[]);

    assert_eq!(project.results()["cause"], original["cause"]);
    let faults = project.faults();
    let start = format!("invalid · {} of {started} faults left · ", faults.len());
    assert!(said.starts_with(&start), "{said}");
    said.has(&["\n  interrupted: tries have shown 0 of "]).lacks(&["needed: "]);
    for fault in faults {
        let what = fault["what"].as_str().expect("a text");
        let is_listed = |line: &str| line.starts_with("  remains: ") && line.ends_with(what);
        assert!(said.lines().any(is_listed), "{said}");
    }

    project.expect("run --replay store/latest", 1, &["repeated exactly"]);
}
