//! Tests that what the recorder writes is read back and checked.

use std::fs;

use quorate_consistency::history::{self, Pairing};
use quorate_harness::faults::kinds::kill::KILL;
use quorate_harness::load::Recorder;
use quorate_harness::workloads::{Completion, register};

use super::{Settings, check_file};

#[test]
fn recorded_history_is_read_back() {
    let dir = tempfile::tempdir().expect("a directory");
    let file = dir.path().join("history.jsonl");
    let recorder = Recorder::create(&file).expect("a file");
    let text = String::from("a \"b\"\n");
    let write = register::write(0, text.clone());
    let swap = register::cas(0, None, "c");
    recorder.invoke(0, &write);
    let fault = recorder.start_fault(KILL, "n1".to_string(), true);
    recorder.complete(0, &write, &Completion::DONE);
    recorder.fault_healed(fault, 1, true);
    for (process, operation, completion) in [
        (0, &swap, Completion::mismatch(Some(text.clone()))),
        (0, &swap, Completion::mismatch(None)),
        (0, &swap, Completion::NotExecuted("no session".to_string())),
        (0, &register::read(1), Completion::DONE),
        (0, &swap, Completion::Indeterminate("no completion".to_string())),
        (1, &register::read(0), Completion::ok(Some(text))),
    ] {
        recorder.invoke(process, operation);
        recorder.complete(process, operation, &completion);
    }
    recorder.finish().expect("it is written");

    let text = fs::read(&file).expect("a file");
    let history = history::read(&text[..], None, &Pairing::default()).expect("a history");
    let counts = history.counts;
    assert_eq!((counts.operations, counts.indeterminate, counts.failed), (7, 1, 1));
    assert_eq!(counts.times_going_back, 0);
    let operations: Vec<usize> = history.keys.iter().map(|key| key.operations.len()).collect();
    assert_eq!((operations, history.faults.len()), (vec![5, 1], 2));
    let ours = recorder.totals();
    assert_eq!((ours.invoked, ours.ok.of("read"), ours.ok.sum(), ours.failed), (7, 2, 3, 3));
    let during = &recorder.fault_records()[0].ok;
    assert_eq!((during.of("write"), during.sum()), (1, 1), "later successes do not count");
}

#[test]
fn compare_and_set_that_returns_another_value_than_it_wrote_is_invalid() {
    let swap = register::cas(0, None, "1.1");
    for (now, word) in [(None, "valid"), (Some("1.0"), "invalid")] {
        let dir = tempfile::tempdir().expect("a directory");
        let file = dir.path().join("history.jsonl");
        let recorder = Recorder::create(&file).expect("a file");
        recorder.invoke(3, &swap);
        recorder.complete(3, &swap, &Completion::ok(now.map(String::from)));
        recorder.finish().expect("it is written");
        let checked = check_file(&Settings::of_own(None), &file, "ours").expect("a history");
        assert_eq!(checked.verdict.name(), word);
    }
}
