//! Small histories of changes and watches: valid ones, and an invalid one for each violation.

use crate::fixtures::{check, edn};
use crate::shared::{Output, Text};

/// The function, the argument, and the result or the type `fail` or `info`.
type Operation = [&'static str; 3];

const A_AT_2: Operation = ["change", "[[a 1]]", "[2 []]"];
const BOTH_AT_4: Operation = ["change", "[[a nil] [b 2] [c nil]]", "[4 [a]]"];
const C_AT_5: Operation = ["change", "[[c 3]]", "[5 []]"];
const ACKNOWLEDGED: [Operation; 3] = [A_AT_2, BOTH_AT_4, C_AT_5];

const fn watch(from: &'static str, messages: &'static str) -> Operation {
    ["watch", from, messages]
}

const fn unknown(writes: &'static str) -> Operation {
    ["change", writes, "info"]
}

/// Checks operations that follow each other, each by a process of its own. Returns all output.
#[track_caller]
fn check_serial(options: &str, operations: &[Operation], code: i32, text: &str) -> Output {
    let events = operations.iter().enumerate().map(|(process, &[f, argument, result])| {
        let event = |kind, value| edn(process, kind, f, &format!("[k {value}]"));
        let is_ok = !matches!(result, "fail" | "info");
        event("invoke", argument)
            + &if is_ok { event("ok", result) } else { event(result, argument) }
    });
    check(options, &String::from_iter(events), code, &[text])
}

#[track_caller]
fn check_after_changes(watch: Operation, code: i32, text: &str) {
    check_serial("", &[&ACKNOWLEDGED[..], &[watch]].concat(), code, text);
}

#[test]
fn stream_may_start_anywhere_lag_and_be_compacted() {
    for (from, messages) in [
        ("1", "[[:events [2 a 1] [4 a nil] [4 b 2] [5 c 3]] [:progress 9]]"),
        ("[1 50]", "[[:progress 1] [:events [2 a 1]] [:progress 3] [:events [4 b 2] [4 a nil]]]"),
        ("5", "[[:progress 2] [:events [5 c 3]] [:progress 5] [:progress 5]]"),
        ("2", "[[:events [2 a 1]] [:compacted 5]]"),
    ] {
        check_after_changes(watch(from, messages), 0, "valid · watch · 4 ops");
    }
    let again = [A_AT_2, C_AT_5, watch("1", "[[:compacted 3]]"), watch("3", "[[:events [5 c 3]]]")];
    check_serial("", &again, 0, "compacted: 1, events: 1, never-watched: 1, revisions: 2");
    let idle = [A_AT_2, ["change", "[[b nil]]", "[2 []]"], watch("1", "[[:events [2 a 1]]]")];
    check_serial("--model watch", &idle, 0, "valid");
}

#[test]
fn history_without_events_is_vacuous() {
    for messages in ["[]", "[[:progress 1]]", "[[:compacted 9]]", "fail", "info"] {
        check_after_changes(watch("1", messages), 3, "vacuous");
    }
}

#[test]
fn each_violation_of_a_stream_is_named() {
    for (from, messages, cause, detail) in [
        ("1", "[[:events [2 a 1] [5 c 3]]]", "lost event", "5 without revision 4 of process 1's"),
        ("2", "[[:events [4 a nil] [4 b 2]]]", "lost event", "without revision 2"),
        ("5", "[[:events [5 c 3]] [:events [5 c 3]]]", "repeated event", "already"),
        ("3", "[[:events [2 a 1]]]", "repeated event", "before its start"),
        ("1", "[[:events [5 c 3] [2 a 1]]]", "reordered event", "a=1 at revision 2 after 5"),
        ("4", "[[:events [4 a nil]] [:events [4 b 2]]]", "split revision", "earlier message"),
        ("4", "[[:events [4 b 2]]]", "incomplete revision", "has a=nil b=2 there"),
        ("4", "[[:events [4 a nil] [4 b 2] [4 c nil]]]", "different events", "c=nil at"),
        ("5", "[[:events [6 c 3]]]", "wrong revision", "process 2's change got revision 5"),
        ("6", "[[:events [6 c 9]]]", "invented event", "which no client wrote"),
        ("6", "[[:events [6 c nil]]]", "invented event", "no deletion"),
        ("5", "[[:progress 5] [:events [5 c 3]]]", "early progress", "after progress 5"),
        ("1", "[[:events [2 a 1]] [:progress 4]]", "early progress", "4 without revision 4"),
        ("5", "[[:events [5 c 3]] [:progress 4]]", "late progress", "4 after revision 5"),
    ] {
        let operations = [&ACKNOWLEDGED[..], &[watch(from, messages)]].concat();
        let sentence = format!("key k: {cause}: process 3's watch from {from} got ");
        check_serial("", &operations, 1, &sentence).has(&[detail]).has_once(&["key k: "]);
    }
}

#[test]
fn indeterminate_change_takes_effect_whole_and_at_most_once() {
    let (put, delete) = (unknown("[[a 1] [b 2] [c nil]]"), unknown("[[c nil]]"));
    let whole = watch("1", "[[:events [2 a 1] [2 b 2]]]");
    let [deleted, later] =
        [watch("3", "[[:events [3 c nil]]]"), watch("4", "[[:events [4 c nil]]]")];
    check_serial("", &[put, delete, whole, deleted, whole, deleted], 0, "valid");
    check_serial("", &[delete, deleted, delete, later], 0, "valid");
    for (operations, text) in [
        (&[put, watch("1", "[[:events [2 a 1]]]")][..], "at revision 2, without b=2 of process 0"),
        (&[put, watch("1", "[[:events [2 a 1] [2 b 2] [2 d nil]]]")], "which lacks it"),
        (&[put, whole, watch("3", "[[:events [3 a 1] [3 b 2]]]")], "repeated change"),
        (&[put, whole, watch("1", "[[:events [2 a 1] [2 b 2] [2 c nil]]]")], "different events"),
        (&[put, delete, whole, watch("1", "[[:events [3 c nil]]]")], "2 of process 2's watch"),
        (&[put, watch("1", "[[:progress 2]]"), whole], "early progress"),
        (&[delete, deleted, later], "no deletion can have that revision"),
        (&[deleted, delete], "no deletion can have that revision"),
        (&[whole, put], "before process 1's change was invoked"),
    ] {
        check_serial("", operations, 1, text);
    }
}

#[test]
fn failed_or_later_change_does_not_appear() {
    let (put, delete) = (watch("1", "[[:events [2 a 1]]]"), watch("1", "[[:events [2 a nil]]]"));
    let said = check_serial("", &[["change", "[[a 1]]", "fail"], put], 1, "failed change");
    said.has(&["change a=1    failed"]);
    check_serial("", &[["change", "[[a nil]]", "fail"], delete], 1, "invented event");
    check_serial("", &[delete, ["change", "[[a nil]]", "[2 [a]]"]], 1, "was invoked");
}

#[test]
fn acknowledged_revisions_differ_and_grow() {
    check_serial("", &[A_AT_2, ["change", "[[b 1]]", "[2 []]"]], 1, "reused revision");
    let json =
        check_serial("--json", &[C_AT_5, A_AT_2], 1, "revision went back: process 1's").json();
    assert_eq!((&json["model"], &json["counts"]["revisions"]), (&"watch".into(), &2.into()));
    assert_eq!(json["not_valid"][0]["violations"][0]["operations"][0]["result"], "revision 5");
}

#[test]
fn malformed_operation_is_refused_with_its_line() {
    for (operation, why) in [
        (["change", "[a 1]", "info"], "-:3: expected [[NAME, VALUE], …]"),
        (["change", "[[b 1] [b 2]]", "fail"], "each name once"),
        (["change", "[[a nil] [b nil]]", "info"], "must put one"),
        (["change", "[[b 1]]", "3"], "-:4: expected [REVISION, [NAME, …]]"),
        (["change", "[[b 1]]", "[3 [b]]"], "names that it deleted"),
        (["change", "[[a 1]]", "info"], "-:3: a=1 is put twice"),
        (watch("-1", "[]"), "expected REVISION or"),
        (watch("1", "nil"), "expected a list of messages"),
        (watch("1", "[[:events]]"), "expected a list of messages"),
        (watch("1", "[[:compacted 2] [:progress 2]]"), "record a new watch"),
        (["read", "nil", "nil"], "can have nothing else"),
    ] {
        check_serial("", &[A_AT_2, operation], 254, why);
    }
    check_serial("--model set", &[A_AT_2], 254, "which has watches");
    check_serial("--model watch", &[["add", "1", "1"]], 254, "does not fit");
}
