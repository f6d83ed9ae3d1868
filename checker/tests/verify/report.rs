//! `report.html` of runs written here: contents, escaping and size.

use serde_json::{Value as Json, json};

use crate::fixtures::{lists, page_of_run, run_dir, sequential, stale, timed};
use crate::shared::{Run, Text};

mod histories;

/// Adds 1 to the sets `a` and `b`, then finds `read` in `b`.
fn sets(read: Json) -> String {
    let add = |key: &str| ("add", json!([key, 1]), json!([key, 1]));
    sequential(&[add("a"), add("b"), ("read", json!(["b", null]), json!(["b", read]))])
}

/// The data for the scripts that has this `id`.
fn embedded(page: &str, id: &str) -> Json {
    let (_, rest) = page.split_once(&format!(r#"id="{id}">"#)).expect("it is there");
    let (json, _) = rest.split_once("</script>").expect("it ends");
    serde_json::from_str(json).expect("JSON")
}

/// Asserts that the text before the scripts contains `words` in this order.
fn has_in_order(page: &str, words: &[&str]) {
    let (text, _) = page.split_once(r#"<script type="application/json""#).expect("it is there");
    text.has_in_order(words);
}

#[test]
fn report_has_verdict_commands_counterexample_faults_and_logs_in_this_order() {
    let project = run_dir(&stale("a", "b"));
    let page = page_of_run(&project);
    let words = [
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
    ];
    has_in_order(&page, &words);
    let drawing = embedded(&page, "drawing");
    let rows = drawing["rows"].as_array().expect("a list").iter().map(|row| row[6].to_string());
    let events =
        ["invokes write k a", "kill leader: n1", "suspected group=0 peer=<1>", "read k → a"];
    String::from_iter(rows).has_in_order(&events);
    let run = embedded(&page, "run");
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
        let page = page_of_run(&run_dir(&history));
        has_in_order(&page, &[&format!("the results of 3 operations on 2 keys {guarantee}")]);
        assert_eq!(embedded(&page, "run")["core"], json!([]));
    }
}

#[test]
fn lost_element_of_a_set_is_marked_in_the_charts() {
    let page = page_of_run(&run_dir(&sets(json!([]))));
    let button = r#"data-from="3000000" data-to="6000000">violation"#;
    let rows = ["<code>add 1</code>", "<code>read</code>", "inconsistent"];
    has_in_order(&page, &[&["key b: "], &rows[..], &[button]].concat());
    let run = embedded(&page, "run");
    assert_eq!((&run["core"], &run["offending"]), (&json!([1, 2]), &json!(2)));
}

#[test]
fn cycle_of_transactions_has_its_reasons_and_is_marked_in_the_charts() {
    let page = page_of_run(&run_dir(&lists(json!([]))));
    let button = r#"data-from="3000000" data-to="6000000">violation"#;
    let rows = ["<code>T1: ", "<code>T2: ", "<li>T1 must precede T2", "<li>T2 must precede T1"];
    has_in_order(&page, &[&rows[..], &[button]].concat());
    assert!(!page.contains("\"<b>"), "a key became markup");
    let run = embedded(&page, "run");
    assert!([json!([1, 2]), json!([2, 1])].contains(&run["core"]), "{}", run["core"]);
    assert_eq!(run["offending"], Json::Null, "no single transaction of a cycle is to blame");
}

#[test]
fn result_that_no_transaction_wrote_is_marked_as_inconsistent() {
    let page = page_of_run(&run_dir(&lists(json!([1, 7]))));
    has_in_order(&page, &["<code>T1: r ", "[1 7]", "inconsistent"]);
    assert_eq!(embedded(&page, "run")["offending"], 2);
}

#[test]
fn same_directory_gives_the_same_report() {
    let project = run_dir(&stale("a", "b"));
    assert_eq!(page_of_run(&project), page_of_run(&project));
}

#[test]
fn markup_in_values_stays_text() {
    let evil = "</script><script>alert(1)</script><img src=x onerror=alert(2)><!--'\"{{ run }}";
    let project = run_dir(&stale(evil, "b"));
    let what = "kill <b>leader</b>: </script>n1, n1 leads";
    project.edit_json("results.json", |results| results["faults"][0]["what"] = what.into());
    let page = page_of_run(&project);
    assert!(!page.contains("<script>alert") && !page.contains("<img"), "a value became markup");
    assert_eq!(page.matches("</script>").count(), 3, "only the page's own scripts");
    page.lacks(&["<b>leader"]);
    let run = embedded(&page, "run");
    let call = run["operations"]["call"][0].as_str().expect("a string");
    assert!(call.starts_with("write k \"</script><script>alert(1)<"), "it is unchanged: {call}");
    assert_eq!(run["faults"][0]["what"], what);
}

#[test]
fn changed_history_is_checked_again() {
    let history =
        stale("a", "b").replace(r#""read","value":["k","a"]"#, r#""read","value":["k","b"]"#);
    let page = page_of_run(&run_dir(&history));
    let words = [
        "<span class=\"word\">valid</span>",
        "the verdict on the history was invalid: the history has changed since",
    ];
    has_in_order(&page, &words);
    page.lacks(&["id=\"violations\""]);
}

#[test]
#[ignore = "slow"]
fn report_of_a_million_operations_has_a_few_megabytes() {
    let mut history = String::new();
    for number in 0..1_000_000 {
        let value = format!(r#"["k","{number}"]"#);
        history += &timed(number * 30_000, number % 2, "invoke", "write", &value);
        history += &timed(number * 30_000 + 20_000, number % 2, "ok", "write", &value);
    }
    // A read after the last write that finds no value.
    for kind in ["invoke", "ok"] {
        history += &timed(30_000_000_000, 0, kind, "read", r#"["k",null]"#);
    }
    let page = page_of_run(&run_dir(&history));
    assert!(page.len() < 4_000_000, "{} bytes", page.len());
    page.has(&["of 1000001 operations are shown individually"]);
    let run = embedded(&page, "run");
    let started = run["operations"]["started"].as_array().expect("a column");
    assert!((30_000..=40_000).contains(&started.len()), "{}", started.len());
    assert_eq!(started.last(), Some(&json!(30_000_000)), "the inconsistent read is shown");
    let ok: u64 =
        run["rates"]["ok"][1].as_array().expect("a column").iter().filter_map(Json::as_u64).sum();
    assert_eq!(ok, 1_000_000, "rates include all operations");
}

#[test]
fn directory_without_a_finished_run_prints_one_line() {
    let project = run_dir(&stale("a", "b"));
    let refuses = |dir: &str, parts: &[&str]| {
        let output = project.checker("report").arg(project.path(dir)).expect(254, &[]);
        output.err.has(parts).has_one_line();
    };
    refuses("nodes", &["test.json: No such file"]);
    let test = project.read("test.json");
    let version = concat!("\"", env!("CARGO_PKG_VERSION"), "\"");
    project.write("test.json", test.replace(version, r#""9.9.9", "format": 99"#));
    refuses("", &["test.json: found format 99", "9.9.9 wrote it"]);
    project.write("test.json", test);
    project.write("history.jsonl", "{\"time\":");
    refuses("", &["history.jsonl: line 1"]);
    project.remove("history.jsonl");
    refuses("", &["history.jsonl: No such file"]);
}

#[test]
fn report_names_system_version_settings_and_nodes() {
    let history = stale("a", "b").replace(r#""f":"read""#, r#""node":3,"f":"read""#);
    let project = run_dir(&history);
    let source = quorate_systems::described::Source::read("etcd", &[String::from("flags=<i>")]);
    project.edit_json("test.json", |test| {
        test["system"] = json!(source.expect("it is built in"));
        test["system_version"] = json!("etcd Version: 3.4");
    });
    let page = page_of_run(&project);
    let header = ["<b>etcd</b> · etcd Version: 3.4 · workload register", "flags=&#x27;&lt;i&gt;"];
    let rest = ["reads=linearizable", "</header>", "<td>–</td>", "<td>n3</td>", "kill leader: n1"];
    has_in_order(&page, &[&["<code>read k</code> on n3 returned a"], &header[..], &rest].concat());
    let run = embedded(&page, "run");
    assert_eq!(run["operations"]["node"], json!([null, null, 3]));
    assert_eq!(run["violation_us"], json!(6_000));
}

#[test]
fn all_lost_elements_are_one_finding_with_their_total() {
    let add = |key, element| ("add", json!([key, element]), json!([key, element]));
    let mut operations: Vec<_> =
        (0..40).map(|element| add(["a", "b"][element % 2], element)).collect();
    operations.extend(["a", "b"].map(|key| ("read", json!([key, null]), json!([key, []]))));
    let page = page_of_run(&run_dir(&sequential(&operations)));
    let words = ["lost element", "[…] without 38", "40 violations of this kind in all, on 2 keys"];
    has_in_order(&page, &words);
    assert_eq!(page.matches(r#"<table class="core">"#).count(), 1);
    page.lacks(&["more violations"]);
}
