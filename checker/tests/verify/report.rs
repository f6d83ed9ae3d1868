//! `report.html` of runs written here: contents, escaping and size.

use std::fs::{self, File};
use std::io::{BufWriter, Write};
use std::path::Path;

use checker::report;
use serde_json::{Value as Json, json};
use tempfile::TempDir;

use crate::shared;

mod histories;

/// The directory of a run with two clients, three nodes, one fault and this history.
fn run_dir(history: &str) -> TempDir {
    let dir = tempfile::tempdir().expect("a directory");
    let write = |name: &str, text: &str| {
        let file = dir.path().join(name);
        fs::create_dir_all(file.parent().expect("a directory")).expect("a directory");
        fs::write(file, text).expect("it can be written");
    };
    let fault = json!({
        "kind": "kill", "what": "kill leader: n1, n1 leads", "touched": 1,
        "begun_ns": 1_500_000, "healed_ns": 9_000_000, "quorum_ns": 0,
        "ok_meanwhile": {}, "written_ns": 4_000_000, "unwritten_ns": 2_500_000,
    });
    write(
        "test.json",
        &json!({
            "version": env!("CARGO_PKG_VERSION"), "command": "checker run --seed 7", "seed": 7,
            "nodes": 3, "time_limit_ms": 1000, "concurrency": 2, "rate": 200, "keys": 1,
            "nemesis": ["kill"], "nemesis_interval_ms": 100, "partitions": 1,
            "stop_at_first": false, "is_replay": false, "schedule": { "steps": [] },
        })
        .to_string(),
    );
    write(
        "results.json",
        &json!({
            "verdict": "invalid", "exit_code": 1, "reasons": [], "ended_early": false,
            "stopped_at_first": false, "replay": "checker run --replay it", "seed": 7,
            "begun_at": "2026-01-02T03:04:05.500000000Z", "operations": 3, "ok": {}, "failed": 0,
            "indeterminate": 0, "final_reads": 0, "replicas_compared": true, "faults": [fault],
            "history": { "verdict": "invalid" },
        })
        .to_string(),
    );
    write("history.jsonl", history);
    write(
        "leaders.jsonl",
        "{\"time\":1000,\"node\":1,\"group\":0,\"leads\":true,\"ballot\":\"b1.1p3\"}\n\
         {\"time\":2000,\"node\":2,\"answers\":false}\n",
    );
    for node in 1..=3 {
        let log = "2026-01-02T03:04:05.503000Z  WARN suspected group=0 peer=<1>\n";
        write(&format!("nodes/{node}/node.log"), log);
    }
    dir
}

/// A write of `a`, then a write of `b`, then a stale read of `a`.
fn stale(a: &str, b: &str) -> String {
    let event = |time: u64, process: u64, kind: &str, f: &str, value: Json| {
        let value = json!(["k", value]);
        let [kind, f] = [kind, f].map(Json::from);
        format!(
            "{{\"time\":{time},\"process\":{process},\"type\":{kind},\"f\":{f},\"value\":{value}}}\n"
        )
    };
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
fn sequential(operations: &[(&str, Json, Json)]) -> String {
    let lines = (0..).zip(operations).map(|(number, (f, invoked, completed))| {
        let event = |ms: u64, kind: &str, value: &Json| {
            let (time, process) = (ms * 1_000_000, number % 2);
            json!({ "time": time, "process": process, "type": kind, "f": f, "value": value })
        };
        let invoked = event(2 * number + 1, "invoke", invoked);
        format!("{invoked}\n{}\n", event(2 * number + 2, "ok", completed))
    });
    lines.collect()
}

/// Adds 1 to the sets `a` and `b`, then finds `read` in `b`.
fn sets(read: Json) -> String {
    let add = |key: &str| ("add", json!([key, 1]), json!([key, 1]));
    sequential(&[add("a"), add("b"), ("read", json!(["b", null]), json!(["b", read]))])
}

/// Appends 1 to the lists `a` and `<b>`, then finds `read` in `<b>`.
fn lists(read: Json) -> String {
    let append = |key: &str| ("txn", json!([["append", key, 1]]), json!([["append", key, 1]]));
    let read = ("txn", json!([["r", "<b>", null]]), json!([["r", "<b>", read]]));
    sequential(&[append("a"), append("<b>"), read])
}

fn page(dir: &Path) -> String {
    let file = report::rebuild(dir).expect("it is the dir of a run");
    fs::read_to_string(file).expect("it was written")
}

/// The data for the scripts.
fn embedded(page: &str) -> Json {
    let (_, rest) = page.split_once(r#"id="run">"#).expect("it is there");
    let (json, _) = rest.split_once("</script>").expect("it ends");
    serde_json::from_str(json).expect("JSON")
}

/// Asserts that the text before the scripts contains `words` in this order.
fn has_in_order(page: &str, words: &[&str]) {
    let (mut rest, _) = page.split_once(r#"<script type="application/json""#).expect("it is there");
    for word in words {
        let at = rest.find(word).unwrap_or_else(|| panic!("{word:?} is not there, or too early"));
        rest = &rest[at..];
    }
}

#[test]
fn report_has_verdict_commands_counterexample_faults_and_logs_in_this_order() {
    let dir = run_dir(&stale("a", "b"));
    let page = page(dir.path());
    has_in_order(
        &page,
        &[
            "<span class=\"word\">invalid</span> key k: stale read: process 2&#x27;s <code>read k</code> returned a",
            "checker run --replay it",
            "checker run --seed 7",
            "<h2>Timeline</h2>",
            "Counterexample",
            "<code>write k a</code>",
            "<code>write k b</code>",
            "<code>read k</code>",
            "inconsistent",
            "id=\"operations\"",
            "id=\"latency\"",
            "id=\"rate\"",
            "id=\"leaders\"",
            "kill leader: n1, n1 leads",
            "2.5 ms",
            "log of node 1",
        ],
    );
    let (_, drawing) = page.split_once(r#"id="drawing">"#).expect("it has a timeline");
    let drawing: Json =
        serde_json::from_str(drawing.split("</script>").next().expect("it ends")).expect("JSON");
    let rows = Vec::from_iter(
        drawing["rows"].as_array().expect("a list").iter().map(|row| row[6].to_string()),
    );
    let events =
        ["invokes write k a", "kill leader: n1", "suspected group=0 peer=<1>", "read k → a"];
    has_in_order(&(rows.concat() + r#"<script type="application/json""#), &events);
    let run = embedded(&page);
    assert_eq!(run["core"], json!([0, 1, 2]));
    assert_eq!(run["offending"], 2);
    assert_eq!(run["operations"]["lane"], json!([0, 1, 0]), "process 2 belongs to client 0");
    assert_eq!(run["operations"]["call"][1], "write k b");
    assert_eq!(run["faults"][0]["from"], 1_500);
    assert_eq!(run["leaders"]["rows"][0]["intervals"][0]["ballot"], "b1.1p3");
}

#[test]
fn valid_sets_and_lists_are_reported_with_their_keys() {
    for (history, guarantee) in [
        (sets(json!([1])), "have a legal order that respects real time"),
        (lists(json!([1])), "are possible at the level strict-serializable"),
    ] {
        let page = page(run_dir(&history).path());
        has_in_order(&page, &[&format!("the results of 3 operations on 2 keys {guarantee}")]);
        assert_eq!(embedded(&page)["core"], json!([]));
    }
}

#[test]
fn lost_element_of_a_set_is_marked_in_the_charts() {
    let page = page(run_dir(&sets(json!([]))).path());
    let button = r#"data-from="3000000" data-to="6000000">violation"#;
    let rows = ["<code>add 1</code>", "<code>read</code>", "inconsistent"];
    has_in_order(&page, &[&["key b: "], &rows[..], &[button]].concat());
    let run = embedded(&page);
    assert_eq!((&run["core"], &run["offending"]), (&json!([1, 2]), &json!(2)));
}

#[test]
fn cycle_of_transactions_has_its_reasons_and_is_marked_in_the_charts() {
    let page = page(run_dir(&lists(json!([]))).path());
    let button = r#"data-from="3000000" data-to="6000000">violation"#;
    let rows = ["<code>T1: ", "<code>T2: ", "<li>T1 must precede T2", "<li>T2 must precede T1"];
    has_in_order(&page, &[&rows[..], &[button]].concat());
    assert!(!page.contains("\"<b>"), "a key became markup");
    let run = embedded(&page);
    assert!([json!([1, 2]), json!([2, 1])].contains(&run["core"]), "{}", run["core"]);
    assert_eq!(run["offending"], Json::Null, "no single transaction of a cycle is to blame");
}

#[test]
fn result_that_no_transaction_wrote_is_marked_as_inconsistent() {
    let page = page(run_dir(&lists(json!([1, 7]))).path());
    has_in_order(&page, &["<code>T1: r ", "[1 7]", "inconsistent"]);
    assert_eq!(embedded(&page)["offending"], 2);
}

#[test]
fn same_directory_gives_the_same_report() {
    let dir = run_dir(&stale("a", "b"));
    assert_eq!(page(dir.path()), page(dir.path()));
}

#[test]
fn markup_in_values_stays_text() {
    let evil = "</script><script>alert(1)</script><img src=x onerror=alert(2)><!--'\"{{ run }}";
    let dir = run_dir(&stale(evil, "b"));
    let results = dir.path().join("results.json");
    let text = fs::read_to_string(&results).expect("it is there");
    let text = text.replace("kill leader: n1", "kill <b>leader</b>: </script>n1");
    fs::write(&results, text).expect("it can be written");
    let page = page(dir.path());
    assert!(!page.contains("<script>alert") && !page.contains("<img"), "a value became markup");
    assert_eq!(page.matches("</script>").count(), 3, "only the page's own scripts");
    assert!(!page.contains("<b>leader"));
    let run = embedded(&page);
    let call = run["operations"]["call"][0].as_str().expect("a string");
    assert!(
        call.starts_with("write k \"</script><script>alert(1)<"),
        "the value is unchanged: {call}"
    );
    assert_eq!(run["faults"][0]["what"], "kill <b>leader</b>: </script>n1, n1 leads");
}

#[test]
fn changed_history_is_checked_again() {
    let dir = run_dir(
        &stale("a", "b").replace(r#""read","value":["k","a"]"#, r#""read","value":["k","b"]"#),
    );
    let page = page(dir.path());
    has_in_order(
        &page,
        &[
            "<span class=\"word\">valid</span>",
            "the verdict on the history was invalid: the history has changed since",
        ],
    );
    assert!(!page.contains("id=\"violations\""));
}

#[test]
#[ignore = "slow"]
fn report_of_a_million_operations_has_a_few_megabytes() {
    let dir = run_dir("");
    let file = File::create(dir.path().join("history.jsonl")).expect("a file");
    let mut out = BufWriter::new(file);
    for number in 0..1_000_000u64 {
        let (process, started) = (number % 2, number * 30_000);
        let mut event = |time: u64, kind: &str| {
            writeln!(
                out,
                r#"{{"time":{time},"process":{process},"type":"{kind}","f":"write","value":["k","{number}"]}}"#
            )
            .expect("it can be written");
        };
        event(started, "invoke");
        event(started + 20_000, "ok");
    }
    // A read after the last write that finds no value.
    for kind in ["invoke", "ok"] {
        writeln!(
            out,
            r#"{{"time":30000000000,"process":0,"type":"{kind}","f":"read","value":["k",null]}}"#
        )
        .expect("it can be written");
    }
    out.into_inner().expect("it can be written").sync_all().expect("it can be written");
    let page = page(dir.path());
    assert!(page.len() < 4_000_000, "{} bytes", page.len());
    assert!(page.contains("of 1000001 operations are shown individually"));
    let run = embedded(&page);
    let started = run["operations"]["started"].as_array().expect("a column");
    assert!((30_000..=40_000).contains(&started.len()), "{}", started.len());
    assert_eq!(started.last(), Some(&json!(30_000_000)), "the inconsistent read is shown");
    let ok: u64 =
        run["rates"]["ok"][1].as_array().expect("a column").iter().filter_map(Json::as_u64).sum();
    assert_eq!(ok, 1_000_000, "rates include all operations");
}

#[test]
fn directory_without_a_finished_run_prints_one_line() {
    let said = |dir: &Path| {
        let mut command = shared::checker();
        let output = command.arg("report").arg(dir).output().expect("it runs");
        let error = String::from_utf8(output.stderr).expect("text");
        assert_eq!(error.lines().count(), 1, "{error}");
        assert_eq!(output.status.code(), Some(254), "{error}");
        error
    };
    let dir = run_dir(&stale("a", "b"));
    let file = |name: &str| dir.path().join(name);
    assert!(said(&file("nodes")).contains("test.json: No such file"));
    let test = fs::read_to_string(file("test.json")).expect("it is there");
    let other =
        test.replace(concat!("\"", env!("CARGO_PKG_VERSION"), "\""), r#""9.9.9", "format": 99"#);
    fs::write(file("test.json"), other).expect("it can be written");
    let error = said(dir.path());
    assert!(
        error.contains("test.json: found format 99") && error.contains("9.9.9 wrote it"),
        "{error}"
    );
    fs::write(file("test.json"), test).expect("it can be written");
    fs::write(file("history.jsonl"), "{\"time\":").expect("it can be written");
    assert!(said(dir.path()).contains("history.jsonl: line 1"));
    fs::remove_file(file("history.jsonl")).expect("it is there");
    assert!(said(dir.path()).contains("history.jsonl: No such file"));
}

#[test]
fn report_names_system_version_settings_and_nodes() {
    let history = stale("a", "b").replace(r#""f":"read""#, r#""node":3,"f":"read""#);
    let dir = run_dir(&history);
    let file = dir.path().join("test.json");
    let mut test: Json = serde_json::from_slice(&fs::read(&file).expect("a file")).expect("JSON");
    let source = checker::systems::Source::read("etcd", &[String::from("flags=<i>")]);
    test["system"] = json!(source.expect("it is built in"));
    test["system_version"] = json!("etcd Version: 3.4");
    fs::write(&file, test.to_string()).expect("it can be written");
    let page = page(dir.path());
    let header = ["<b>etcd</b> · etcd Version: 3.4 · workload register", "flags=&#x27;&lt;i&gt;"];
    let rest = ["reads=linearizable", "</header>", "<td>–</td>", "<td>n3</td>", "kill leader: n1"];
    has_in_order(&page, &[&["<code>read k</code> on n3 returned a"], &header[..], &rest].concat());
    let run = embedded(&page);
    assert_eq!(
        (&run["operations"]["node"], &run["violation_us"]),
        (&json!([null, null, 3]), &json!(6_000))
    );
}

#[test]
fn all_lost_elements_are_one_finding_with_their_total() {
    let add = |key, element| ("add", json!([key, element]), json!([key, element]));
    let mut operations: Vec<_> =
        (0..40).map(|element| add(["a", "b"][element % 2], element)).collect();
    operations.extend(["a", "b"].map(|key| ("read", json!([key, null]), json!([key, []]))));
    let page = page(run_dir(&sequential(&operations)).path());
    has_in_order(
        &page,
        &["lost element", "[…] without 38", "40 violations of this kind in all, on 2 keys"],
    );
    assert_eq!(page.matches(r#"<table class="core">"#).count(), 1);
    assert!(!page.contains("more violations"));
}
