//! Tests `checker verify` with transactions, some of them from recorded histories with known
//! verdicts.

use std::collections::HashMap;
use std::fs::{self, File};
use std::path::Path;
use std::time::Duration;

use checker::history::{self, Pairing};
use checker::linearizability::{Bounds, Limit};
use checker::transactions::{self, Checked, Level, Status};

use crate::fixtures::{OPPOSITE_ORDERS, check, concurrent, edn, events};
use crate::shared::{Project, Text, cases};

cases! {
    "transactions.txt" in Some(Project::empty("transactions"));
    quick wrong_transactions_are_refused_with_their_line,
    quick value_of_a_failed_operation_on_a_register_is_not_called_unwritten,
}

#[test]
fn consistency_decides_the_exit_code() {
    let skew = include_str!("../histories/write-skew-invalid.jsonl");
    for (level, code) in [
        ("snapshot-isolation", 0),
        ("strong-snapshot-isolation", 0),
        ("repeatable-read", 1),
        ("serializable", 1),
        ("strict-serializable", 1),
    ] {
        check(&format!("--consistency {level}"), skew, code, &["strong-snapshot-isolation"]);
    }
}

#[test]
fn levels_that_need_times_are_refused_without_invocations() {
    let completed = events(&[(0, "ok", r#"[["append","x",1]]"#), (1, "ok", r#"[["r","x",[1]]]"#)]);
    let parts = ["try strong-session-serializable"];
    check("--consistency strict-serializable", &completed, 254, &parts);
    check("", &completed, 0, &[]);
}

#[test]
fn register_written_twice_is_searched_and_leaves_only_weaker_levels_undecided() {
    let repeated = events(&[
        (0, "invoke", r#"[["w","x",1]]"#),
        (0, "ok", r#"[["w","x",1]]"#),
        (1, "invoke", r#"[["w","x",1],["r","y",null]]"#),
        (1, "ok", r#"[["w","x",1],["r","y",null]]"#),
        (0, "invoke", r#"[["r","x",null]]"#),
        (0, "ok", r#"[["r","x",null]]"#),
    ]);
    check("", &repeated, 1, &["returned {x nil}", "could have returned {x 1}"]);
    check(
        "--consistency strong-session-serializable",
        &repeated,
        2,
        &["x had the value 1 in line 1 and again in line 3"],
    );
}

#[test]
fn write_that_its_own_process_misses_is_reported_once() {
    let text = check("", "w(1,1,0,1)\nr(1,0,0,2)\n", 1, &[]);
    text.has_once(&["known write missed (cyclic-versions in Elle)", " in Elle)"]);
}

#[test]
#[ignore = "slow"]
fn reader_of_an_older_write_is_cited_for_a_cycle_of_any_length() {
    for length in [2, 50] {
        // Each transaction reads the write of the one before. The last one overwrites key 0, but a
        // transaction that knows it reads the first write there.
        let mut text = String::from("w(0,1,0,0)\nw(1,1,0,0)\n");
        for at in 1..length {
            text += &format!("r({at},1,{at},{at})\nw({},1,{at},{at})\n", at + 1);
        }
        let reader = length + 1;
        text += &format!("r({length},1,{length},{length})\nw(0,2,{length},{length})\n");
        text += &format!("w({reader},1,{length},{length})\n");
        text += &format!("r({reader},1,{reader},{reader})\nr(0,1,{reader},{reader})\n");
        let text = check("--consistency causal --json", &text, 1, &[]);
        let reason =
            format!("because T{} followed both, and read what T1 wrote to key 0", reader + 1);
        text.has(&[&reason]);
    }
}

#[test]
fn omitted_violations_are_counted_for_their_levels() {
    let mut text = String::new();
    for key in 0..5 {
        let update = |element| format!(r#"[["r",{key},[]],["append",{key},{element}]]"#);
        let [one, two] = [1, 2].map(update);
        text += &events(&[(0, "invoke", &one), (1, "invoke", &two)]);
        text += &events(&[(0, "ok", &one), (1, "ok", &two)]);
    }
    let (write, read) = (r#"[["append","x",1]]"#, r#"[["r","x",[1]]]"#);
    text += &events(&[(0, "invoke", write), (0, "fail", write), (1, "invoke", read)]);
    text += &events(&[(1, "ok", read)]);
    for (level, has_more) in [("read-committed", false), ("snapshot-isolation", true)] {
        let options = format!("--consistency {level}");
        let text = check(&options, &text, 1, &["aborted read (G1a in Elle)"]);
        assert_eq!(text.contains("5 violations of this kind in all"), has_more, "{level}: {text}");
        assert!(!text.contains("read skew"), "that cycle is one of the lost updates: {text}");
    }
}

#[test]
fn impossible_order_of_writes_is_explained_by_cases() {
    let parts = [
        "no order of writes (cyclic-versions in Elle)",
        "Suppose that T1 wrote key x before T2:",
        "Suppose that T2 wrote key x before T1:",
    ];
    check("--consistency serializable", &concurrent(OPPOSITE_ORDERS), 1, &parts);
}

#[test]
fn levels_are_undecided_once_no_time_is_left() {
    let text = concurrent(OPPOSITE_ORDERS);
    let read = history::read(text.as_bytes(), None, &Pairing::default()).expect("a history");
    let bounds = Bounds { time: Some(Duration::ZERO), ..Bounds::default() };
    let checked = transactions::check(&read.transactions.expect("of transactions"), &bounds);
    let checked = checked.expect("nothing is claimed");
    assert_eq!(checked.status(Level::Serializable), Some(&Status::Unknown));
    assert_eq!(checked.limit, Some(Limit::Time));
}

#[test]
fn history_without_a_read_of_a_changed_key_is_vacuous() {
    let read = r#"[["r","x",null]]"#;
    let read = [(0, "invoke", read), (0, "ok", read)];
    for (key, outcome, expected) in
        [("x", "fail", 3), ("x", "info", 3), ("y", "ok", 3), ("x", "ok", 0)]
    {
        let append = format!(r#"[["append","{key}",1]]"#);
        let write = [(1, "invoke", &*append), (1, outcome, &append)];
        check("", &events(&[read, write].concat()), expected, &[]);
    }
    check("", &events(&read), 3, &[]);
}

#[test]
fn completions_without_processes_have_no_order() {
    let completed = events(&[(0, "ok", r#"[["r","x",[1]]]"#), (0, "ok", r#"[["append","x",1]]"#)]);
    check("", &completed, 1, &[]);
    check("", &completed.replace("\"process\":0,", ""), 0, &[]);
}

/// Each sentence must be true for the recorded results, even if they contradict each other.
#[test]
fn explanation_says_only_what_was_recorded() {
    let explained = |steps: &[&str]| check("--json", &concurrent(steps), 1, &[]);
    // One read has only the 1, and another one only the 3.
    let text = explained(&[
        r#"[["append","x",1],["append","y",2]]"#,
        r#"[["append","x",3],["append","y",1]]"#,
        r#"[["r","x",[1]]]"#,
        r#"[["r","x",[3]]]"#,
        r#"[["r","y",[1,2]]]"#,
    ]);
    text.has(&["its 1 is in list x that T3 read, without the 3 of T2"]);
    let text = explained(&[r#"[["append","x",1],["append","x",2]]"#, r#"[["r","x",[2,1]]]"#]);
    let order =
        "T1 read 2 in list x, but not after an element that T2 had appended there before it";
    text.has(&[order]);
    let text = explained(&[
        r#"[["r","x",[]],["append","y",1]]"#,
        r#"[["append","x",2],["append","y",2]]"#,
        r#"[["r","y",[2,1]],["r","x",[2]]]"#,
    ]);
    text.has(&["T1 missed a write of T2, but wrote after it"]);
}

#[test]
fn transaction_that_misses_its_own_write_violates_the_weakest_level_of_sessions() {
    let missed = include_str!("../histories/own-write-missed-invalid.txt");
    check("--consistency monotonic-atomic-view", missed, 1, &[]);
}

/// The level that a row of the table names. For histories of sessions, the names are those of the
/// papers, in which every level includes the order of each session.
fn level(model: &str, name: &str) -> Option<Level> {
    let name = match (model, name) {
        ("sessions", "serializable" | "snapshot-isolation") => format!("strong-session-{name}"),
        ("sessions", "read-committed") => String::from("monotonic-atomic-view"),
        _ => name.to_string(),
    };
    Level::all().find(|level| level.name() == name)
}

/// Larger files take minutes in a debug build; `scripts/corpus.sh` checks all.
const RECORDED_BYTES_MAX: u64 = 100_000;

/// Checks the smaller histories of `../shared/histories/transactions`, if they exist.
#[test]
#[ignore = "slow"]
fn recorded_histories_have_their_known_verdicts() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../shared/histories/transactions");
    let Ok(table) = fs::read_to_string(root.join("verdicts.tsv")) else {
        return println!("skipped: recorded transactions, which need the corpus");
    };
    let mut checked: HashMap<&str, Checked> = HashMap::new();
    let (mut agreeing, mut differing) = (0, Vec::new());
    for row in table.lines().skip(1) {
        let [name, model, consistency, expected, ..] = row.split('\t').collect::<Vec<_>>()[..]
        else {
            panic!("{row}: expected file, model, level and verdict");
        };
        let size_bytes = fs::metadata(root.join(name)).expect("the table names files").len();
        if !["list-append", "rw-register", "sessions"].contains(&model)
            || size_bytes > RECORDED_BYTES_MAX
        {
            continue;
        }
        let found = checked.entry(name).or_insert_with(|| {
            let file = File::open(root.join(name)).expect("the table names files");
            let history = history::read(file, None, &Pairing::default()).expect("it is a history");
            let recorded = history.transactions.expect("of transactions");
            transactions::check(&recorded, &Bounds::default()).expect("the proof stands")
        });
        let status = level(model, consistency).and_then(|level| found.status(level));
        let verdict = match status {
            Some(Status::Holds(_)) if expected == "vacuous" => "vacuous",
            Some(Status::Holds(_)) => "valid",
            Some(Status::Violated(_)) => "invalid",
            Some(Status::Unknown) => "unknown",
            None => "no such level",
        };
        match verdict == expected {
            true => agreeing += 1,
            false => differing.push(format!("{name} {consistency}: {verdict}, not {expected}")),
        }
    }
    println!("{agreeing} verdicts agree");
    assert!(differing.is_empty() && agreeing > 400, "{}", differing.join("\n"));
}

/// A history in which each transaction ends before the next one starts, on the nodes 1 and 2 in turn.
/// `None` is a loss of power.
fn serial(transactions: &[Option<&str>]) -> String {
    let lines = transactions.iter().enumerate().map(|(at, steps)| match steps {
        Some(steps) => events(&[(0, "invoke", steps), (0, "ok", steps)])
            .replace("}\n", &format!(",\"node\":{}}}\n", at % 2 + 1)),
        None => String::from(r#"{"process":"nemesis","type":"info","f":"power-loss"}"#) + "\n",
    });
    lines.collect()
}

#[test]
fn lost_commits_are_one_finding_with_their_number_and_their_faults() {
    let mut steps = vec![
        Some(r#"[["append","x",1]]"#),
        Some(r#"[["append","x",2],["append","y",1]]"#),
        Some(r#"[["append","x",3]]"#),
        Some(r#"[["r","x",[1,2,3]],["r","y",[1]]]"#),
        None,
        Some(r#"[["append","x",4],["append","y",2]]"#),
    ];
    steps.extend([Some(r#"[["r","x",[1,4]],["r","y",[2]]]"#); 20]);
    for level in ["read-committed", "strict-serializable"] {
        let parts = [
            "\n  lost commit: T1 appended 3 to list x and committed, and T2 read it, but T3, ",
            "T3  line 12, process 0 on n1: r x [1 4], r y [2]\n",
            "Lost in all: 2 committed transactions, in 2 lists.\n    faults around it:\n      power-loss\n",
            "this loss explains ",
        ];
        let text = check(&format!("--consistency {level}"), &serial(&steps), 1, &parts);
        text.lacks(&["in Elle", " more\n"]);
    }
    let text = check("--json", &serial(&steps), 1, &[]);
    assert_eq!(text.json()["consistency"]["lost"]["transactions"], 2);
    text.has(&[r#""name":"incompatible-order""#]);

    // Another mistake remains a finding of its own.
    steps.push(Some(r#"[["r","z",[9]]]"#));
    check("", &serial(&steps), 1, &["lost commit: ", "garbage-read: "]);
}

#[test]
fn commit_is_lost_only_if_the_read_cannot_be_merely_stale() {
    let (one, two) = (Some(r#"[["append","x",1]]"#), Some(r#"[["append","x",2]]"#));
    let [none, first, second] =
        [r#"[["r","x",[]]]"#, r#"[["r","x",[1]]]"#, r#"[["r","x",[2]]]"#].map(Some);
    for (steps, is_lost) in [
        (&[one, none][..], false),
        (&[one, None, none, first], false),
        (&[one, None, first, none], false),
        (&[one, two, second, Some(r#"[["r","x",[2,1]]]"#), second], false),
        (&[one, Some(r#"[["append","x",2],["r","x",[2]]]"#)], false),
        (&[one, None, none], true),
        (&[one, two, second], true),
    ] {
        let text = check("", &serial(steps), 1, &[]);
        assert_eq!(text.contains("lost commit"), is_lost, "{text}");
    }
    // The lost transaction may be the last one.
    check("--consistency serializable", &serial(&[one, two, second]), 0, &[]);
}

#[test]
fn cycle_with_a_write_after_a_write_is_not_a_long_fork() {
    let steps = [
        r#"[["r","a",[]],["append","d",2]]"#,
        r#"[["append","a",1],["append","b",1]]"#,
        r#"[["append","b",2],["r","c",[]]]"#,
        r#"[["append","c",1],["append","d",1]]"#,
        r#"[["r","b",[1,2]],["r","d",[1,2]]]"#,
    ];
    let parts = ["cycle of missed writes (G-nonadjacent-item in Elle)"];
    check("", &concurrent(&steps), 1, &parts).lacks(&["opposite orders"]);
}

#[test]
fn commit_to_a_register_is_lost_only_if_the_read_cannot_be_merely_stale() {
    let [one, two, first, second, third, replace] = [
        r#"[["w","x",1]]"#,
        r#"[["r","x",1],["w","x",2]]"#,
        r#"[["r","x",1]]"#,
        r#"[["r","x",2]]"#,
        r#"[["r","x",3]]"#,
        r#"[["r","x",1],["w","x",3]]"#,
    ]
    .map(Some);
    for (steps, is_lost) in [
        (&[one, two, first][..], false),
        (&[one, two, replace], false),
        (&[one, two, None, first, second], false),
        (&[one, two, None, first, None], false),
        (&[one, two, Some(r#"[["w","x",3]]"#), None, first, third], false),
        (&[one, two, second, None, first], true),
        (&[one, two, None, replace, third, None], true),
    ] {
        let text = check("--consistency strict-serializable", &serial(steps), 1, &[]);
        let sentence = "lost commit: T1 wrote 2 to register x and committed, but T2, ";
        assert_eq!(text.contains("lost commit"), is_lost, "{text}");
        assert_eq!(text.contains(sentence), is_lost, "{text}");
        assert_eq!(text.contains("at least 1 committed transaction, in 1 register."), is_lost);
    }
}

#[test]
fn write_to_a_register_is_lost_only_if_the_read_cannot_be_merely_stale() {
    // Function, value and node. A function without a node is a fault.
    let event = |&(f, value, node): &(&str, u8, u8)| {
        let line = |process, kind| edn(process, kind, f, &format!("{value} :node {node}"));
        if node == 0 { line(":nemesis", "info") } else { line("0", "invoke") + &line("0", "ok") }
    };
    let (fault, write) = (("power-loss", 0, 0), ("write", 3, 1));
    for (steps, is_lost) in [
        (&[("read", 1, 1)][..], false),
        (&[fault, ("read", 1, 1), ("read", 2, 1)], false),
        (&[fault, ("read", 1, 2), write], false),
        (&[fault, ("read", 1, 1), write], true),
        (&[fault, ("read", 1, 2)], true),
    ] {
        let history: String =
            [("write", 1, 1), ("write", 2, 1)].iter().chain(steps).map(event).collect();
        let text = check("", &history, 1, &[]);
        let words = text.split_whitespace().collect::<Vec<&str>>().join(" ");
        assert_eq!(words.contains("the write of 2 was lost"), is_lost, "{text}");
    }
}
