//! Tests that what the recorder writes is read back and checked.

use std::fs;

use quorate_consistency::history;
use quorate_consistency::history::Pairing;
use quorate_harness::nemesis;
use quorate_harness::recorder::Recorder;
use quorate_harness::workload::{Action, Completion, Operation};

use crate::checking;

#[test]
fn recorded_history_is_read_back() {
    let dir = tempfile::tempdir().expect("a directory");
    let file = dir.path().join("history.jsonl");
    let recorder = Recorder::create(&file).expect("a file");
    let write = Operation { key: 0, action: Action::Write("a \"b\"\n".to_string()) };
    let swap = Action::Cas { old: None, new: "c".to_string() };
    let swap = Operation { key: 0, action: swap };
    recorder.invoked(0, &write);
    let fault = recorder.fault_started(nemesis::Kind::Kill, "n1".to_string(), true);
    recorder.completed(0, &write, &Completion::Ok(None));
    recorder.fault_healed(fault, 1, true);
    for (process, operation, completion) in [
        (0, &swap, Completion::Mismatch("a \"b\"\n".to_string())),
        (0, &swap, Completion::Missing),
        (0, &swap, Completion::NotExecuted("no session".to_string())),
        (0, &Operation::read(1), Completion::Ok(None)),
        (0, &swap, Completion::Indeterminate("no completion".to_string())),
        (1, &Operation::read(0), Completion::Ok(Some("a \"b\"\n".to_string()))),
    ] {
        recorder.invoked(process, operation);
        recorder.completed(process, operation, &completion);
    }
    recorder.finish().expect("it is written");

    let text = fs::read(&file).expect("a file");
    let history = history::read(&text[..], None, &Pairing::default()).expect("a history");
    let counts = history.counts;
    assert_eq!((counts.operations, counts.indeterminate, counts.failed), (7, 1, 1));
    assert_eq!(counts.times_going_back, 0);
    let operations: Vec<usize> = history.keys.iter().map(|key| key.operations.len()).collect();
    assert_eq!((operations, history.faults.len()), (vec![5, 1], 2));
    let ours = recorder.counts();
    assert_eq!((ours.invoked, ours.ok, ours.failed), (7, [2, 1, 0, 0, 0], 3));
    assert_eq!(recorder.faults()[0].ok, [0, 1, 0, 0, 0], "later successes do not count");
}

#[test]
fn compare_and_set_that_returns_another_value_than_it_wrote_is_invalid() {
    let swap = Action::Cas { old: None, new: "1.1".to_string() };
    let swap = Operation { key: 0, action: swap };
    for (now, word) in [(None, "valid"), (Some("1.0"), "invalid")] {
        let dir = tempfile::tempdir().expect("a directory");
        let file = dir.path().join("history.jsonl");
        let recorder = Recorder::create(&file).expect("a file");
        recorder.invoked(3, &swap);
        recorder.completed(3, &swap, &Completion::Ok(now.map(String::from)));
        recorder.finish().expect("it is written");
        let checked = checking::check_file(&checking::Settings::of_own(None), &file, "ours")
            .expect("a history");
        assert_eq!(checked.verdict.name(), word);
    }
}
