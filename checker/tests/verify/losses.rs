//! A lost write is explained by the last acknowledged write, the first read that lacks it, and the faults
//! between them.

use serde_json::json;

use crate::fixtures::{check, edn};
use crate::shared::{Project, Text};

/// A history without concurrency. Each step is `kill NODE`, or a function with the value of its completion,
/// and takes two lines. The marks `W` and `R` are ignored; `?` makes the outcome unknown.
fn history(steps: &str) -> String {
    let mut text = String::new();
    for (process, step) in steps.split("; ").enumerate() {
        let outcome = if step.starts_with('?') { "info" } else { "ok" };
        let (f, value) = step.trim_start_matches(['W', 'R', '?', ' ']).split_once(' ').expect(step);
        if f == "kill" {
            for what in
                [format!("kill one: {value}"), format!("healed: kill one: {value}, affected 1")]
            {
                text += &edn(":nemesis", "info", "kill", &format!("{what:?}"));
            }
            continue;
        }
        let argument = if ["read", "dequeue", "drain"].contains(&f) { "nil" } else { value };
        text += &edn(process, "invoke", f, argument);
        text += &edn(process, outcome, f, value);
    }
    text
}

/// Asserts that text, JSON and report explain the loss by the steps `W` and `R`, and the kill of `n2`.
/// Returns the text.
#[track_caller]
fn assert_explained(options: &str, steps: &str) -> String {
    let steps = format!("kill n1; {steps}");
    let verify = |more: &str| check(&format!("{options} {more}"), &history(&steps), 1, &[]);

    let json = verify("--json").json();
    let lost = &json.get("consistency").unwrap_or(&json["not_valid"][0]["violations"][0])["lost"];
    for (mark, field) in [('W', "write"), ('R', "read")] {
        let position = steps.split("; ").position(|step| step.starts_with(mark)).expect("a mark");
        assert_eq!(lost[field]["invoked"]["line"], 2 * position + 1, "{steps}: {json}");
    }
    let faults = ["kill one: n2", "healed: kill one: n2, affected 1"];
    assert_eq!(lost["faults"], json!(faults.map(|what| json!({ "time": null, "what": what }))));

    let project = Project::empty("report");
    let text = verify(&format!("--report {}", project.path("report.html").display())).out;
    text.has(&["faults around it:\n      kill one: n2\n"]);
    assert!(project.read("report.html").contains("<ul class=\"reasons\"><li><code>kill one: n2<"));
    text
}

#[test]
fn overwritten_value_of_a_register_is_not_called_lost() {
    for steps in [
        "write 1; read 1; W write 2; read 2; kill n2; R read nil; kill n3; read nil",
        "write 0; write 1; read 1; kill n3; W write 2; read 2; kill n2; R read 0; read 0",
        "write 0; cas [0 1]; W cas [1 2]; kill n2; R read 0; cas [0 3]; read 3",
        "? write 0; read 0; write 1; read 1; W write 2; ? write 3; kill n2; R read 0",
        "write 0; write 1; write 0; write 1; W write 2; read 2; kill n2; R read 0; read 0",
        "write 1; read nil; read 1; W write 2; read 2; kill n2; R read nil",
    ] {
        let text = assert_explained("", steps);
        text.has(&["the write of 2 was lost"]);
        assert_eq!(text.matches("was lost").count(), 1, "{text}");
    }
    assert_explained("", "write 1; W write 2; kill n2; R read nil; read nil");
    assert_explained("", "write 1; W delete nil; kill n2; R read 1; read 1");
}

#[test]
fn losses_of_other_objects_are_explained_alike() {
    for steps in [
        "add 1; add 2; W add 3; read #{1 2 3}; kill n2; R read #{1}; kill n3; read #{1}",
        "add 1; add 1; kill n3; W add 1; kill n2; R read 1; read 1",
        "W enqueue 1; kill n2; R dequeue nil; kill n3; drain []",
        "txn [[:w :x 1]]; W txn [[:w :x 2]]; kill n2; R txn [[:r :x nil]]; kill n3; txn [[:r :x nil]]",
        "txn [[:append :x 1]]; W txn [[:append :x 2]]; kill n2; R txn [[:r :x []]]; txn [[:r :x []]]",
    ] {
        assert_explained("", steps);
    }
    assert_explained("--model at-least-once", "W enqueue 1; kill n2; R drain []; drain []");

    let steps = "W add 1; read #{1}; kill n2; read #{}; read #{}; R read #{}";
    assert_explained("--model set-full", steps).has(&["line 9"]).lacks(&["line 11"]);
}

#[test]
fn each_unknown_dequeue_explains_one_missing_element() {
    let start = "enqueue 1; enqueue 2; enqueue 3; ? dequeue nil";
    for (model, end, code, words) in [
        ("at-least-once", "drain [3 2 2]", 0, "maybe-dequeued: 1"),
        ("at-least-once", "drain [3]", 1, "lost: 1, maybe-dequeued: 1"),
        ("at-least-once", "dequeue 2", 3, "never-read: 2"),
        ("total-queue", "drain [2 3]", 1, "may have taken it"),
    ] {
        let text = history(&format!("{start}; {end}"));
        check(&format!("--model {model}"), &text, code, &[]).out.has(&[words]);
    }
}

#[test]
fn aborted_read_shows_the_failed_write_with_its_error() {
    for (f, read, result) in
        [("write", "read", "6"), ("add", "read", "[1 6]"), ("enqueue", "dequeue", "6")]
    {
        let failed = edn(7, "invoke", f, "6") + &edn(7, "fail", f, "6 :error :timeout");
        let text = history(&format!("{f} 1")) + &failed + &history(&format!("{read} {result}"));
        let out = check("", &text, 1, &[]).out;
        out.has(&[r#"failed in line 4, with the error ":timeout". "#, "is `info`"]);
        let is_row = |line: &str| line.split_whitespace().take(4).eq(["7", f, "6", "failed"]);
        assert!(out.lines().any(is_row), "{out}");
    }
}
