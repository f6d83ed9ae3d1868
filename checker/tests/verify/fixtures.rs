//! The commands and the histories that several modules use.

use std::ffi::OsStr;
use std::fmt::Display;
use std::path::{Path, PathBuf};

use serde_json::{Value as Json, json};

use crate::shared::{self, Output, Project, Run, Text};

pub(crate) fn histories() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/histories")
}

/// Runs `checker verify` in [`histories`].
pub(crate) fn verify<A: AsRef<OsStr>>(arguments: impl IntoIterator<Item = A>) -> Output {
    verify_input(arguments, b"")
}

pub(crate) fn verify_input<A: AsRef<OsStr>>(
    arguments: impl IntoIterator<Item = A>,
    input: &[u8],
) -> Output {
    shared::checker().arg("verify").args(arguments).current_dir(histories()).feed(input)
}

/// Verifies `history`, and asserts the exit code and `parts` of the output. A refusal must be one line.
#[track_caller]
pub(crate) fn check(options: &str, history: &str, code: i32, parts: &[&str]) -> Output {
    println!("{history:.2000}");
    let output = verify_input(options.split_whitespace().chain(["-"]), history.as_bytes());
    if code == 254 {
        output.has_one_line();
    }
    output.expect(code, parts)
}

/// One line of a history in EDN.
pub(crate) fn edn(process: impl Display, kind: &str, f: &str, value: &str) -> String {
    format!("{{:process {process} :type :{kind} :f :{f} :value {value}}}\n")
}

/// One line of a history in JSON, at a time in nanoseconds.
pub(crate) fn timed(time: u64, process: u64, kind: &str, f: &str, value: impl Display) -> String {
    let fields = format!(r#""time":{time},"process":{process},"type":"{kind}","f":"{f}""#);
    format!("{{{fields},\"value\":{value}}}\n")
}

/// Formats the events of transactions: each is a process, a type and steps.
pub(crate) fn events(events: &[(u32, &str, &str)]) -> String {
    let line = |(process, kind, steps): &(u32, &str, &str)| {
        format!("{{\"process\":{process},\"type\":\"{kind}\",\"f\":\"txn\",\"value\":{steps}}}\n")
    };
    events.iter().map(line).collect()
}

/// Transactions with these steps, which all start before the first one ends.
pub(crate) fn concurrent(steps: &[&str]) -> String {
    let of = |kind| (0..).zip(steps).map(move |(process, steps)| (process, kind, *steps));
    events(&Vec::from_iter(of("invoke").chain(of("ok"))))
}

/// Two transactions overwrite each other, and two others read their writes in opposite orders.
pub(crate) const OPPOSITE_ORDERS: &[&str] = &[
    r#"[["w","x",1],["w","y",1]]"#,
    r#"[["w","x",2],["w","y",2]]"#,
    r#"[["r","x",1],["r","y",2]]"#,
    r#"[["r","x",2],["r","y",1]]"#,
];

/// The directory of a run with two clients, three nodes, one fault and this history.
pub(crate) fn run_dir(history: &str) -> Project {
    let project = Project::empty("run");
    let fault = json!({
        "kind": "kill", "what": "kill leader: n1, n1 leads", "touched": 1,
        "begun_ns": 1_500_000, "healed_ns": 9_000_000, "quorum_ns": 0,
        "ok_meanwhile": {}, "written_ns": 4_000_000, "unwritten_ns": 2_500_000,
    });
    let test = json!({
        "version": env!("CARGO_PKG_VERSION"), "command": "checker run --seed 7", "seed": 7,
        "nodes": 3, "time_limit_ms": 1000, "concurrency": 2, "rate": 200, "keys": 1,
        "nemesis": ["kill"], "nemesis_interval_ms": 100, "partitions": 1,
        "stop_at_first": false, "is_replay": false, "schedule": { "steps": [] },
    });
    project.write("test.json", test.to_string());
    let results = json!({
        "verdict": "invalid", "exit_code": 1, "reasons": [], "ended_early": false,
        "stopped_at_first": false, "replay": "checker run --replay it", "seed": 7,
        "begun_at": "2026-01-02T03:04:05.500000000Z", "operations": 3, "ok": {}, "failed": 0,
        "indeterminate": 0, "final_reads": 0, "replicas_compared": true, "faults": [fault],
        "history": { "verdict": "invalid" },
    });
    project.write("results.json", results.to_string());
    project.write("history.jsonl", history);
    let leads = json!({ "time": 1000, "node": 1, "group": 0, "leads": true, "ballot": "b1.1p3" });
    let is_silent = json!({ "time": 2000, "node": 2, "answers": false });
    project.write("leaders.jsonl", format!("{leads}\n{is_silent}\n"));
    for node in 1..=3 {
        let log = "2026-01-02T03:04:05.503000Z  WARN suspected group=0 peer=<1>\n";
        project.write(format!("nodes/{node}/node.log"), log);
    }
    project
}

/// The page of the run in `project`.
pub(crate) fn page_of_run(project: &Project) -> String {
    let mut report = std::process::Command::new(env!("CARGO_BIN_EXE_checker"));
    let output = report.arg("report").arg(&project.dir).output().expect("the checker starts");
    assert!(output.status.success(), "{output:?}");
    project.read("report.html")
}

/// A write of `a`, then a write of `b`, then a stale read of `a`.
pub(crate) fn stale(a: &str, b: &str) -> String {
    let event =
        |time, process, kind, f, value: Json| timed(time, process, kind, f, json!(["k", value]));
    let fault = json!({
        "time": 1_500_000, "process": "nemesis", "type": "info",
        "f": "kill", "value": "kill leader: n1, n1 leads",
    });
    [
        event(1_000_000, 0, "invoke", "write", json!(a)),
        format!("{fault}\n"),
        event(2_000_000, 0, "ok", "write", json!(a)),
        event(3_000_000, 1, "invoke", "write", json!(b)),
        event(4_000_000, 1, "ok", "write", json!(b)),
        event(5_000_000, 2, "invoke", "read", Json::Null),
        event(6_000_000, 2, "ok", "read", json!(a)),
    ]
    .concat()
}

/// A history in which each operation takes 1 ms, and the next one starts 1 ms later.
/// `operations`: the function, and the values of the invocation and of the completion.
pub(crate) fn sequential(operations: &[(&str, Json, Json)]) -> String {
    let lines = (0..).zip(operations).map(|(number, (f, invoked, completed))| {
        let event = |ms: u64, kind, value| timed(ms * 1_000_000, number % 2, kind, f, value);
        event(2 * number + 1, "invoke", invoked) + &event(2 * number + 2, "ok", completed)
    });
    lines.collect()
}

/// Appends 1 to the lists `a` and `<b>`, then finds `read` in `<b>`.
pub(crate) fn lists(read: Json) -> String {
    let append = |key: &str| ("txn", json!([["append", key, 1]]), json!([["append", key, 1]]));
    let read = ("txn", json!([["r", "<b>", null]]), json!([["r", "<b>", read]]));
    sequential(&[append("a"), append("<b>"), read])
}
