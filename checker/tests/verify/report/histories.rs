//! The page of `checker verify --report`.

use std::fs::{self, File};
use std::process::Stdio;

use serde_json::{Value as Json, json};

use crate::fixtures::{
    OPPOSITE_ORDERS, concurrent, histories, lists, page_of_run, run_dir, sequential, stale,
};
use crate::shared::{Output, Project, Run, Text};

/// A project with the history `h.jsonl`.
fn project_with(history: &str) -> Project {
    let project = Project::empty("page");
    project.write("h.jsonl", history);
    project
}

/// Runs `checker verify` in `project`, with `h.jsonl` as standard input.
fn verify_in(project: &Project, arguments: &[&str]) -> Output {
    let input = File::open(project.path("h.jsonl")).map_or(Stdio::null(), Stdio::from);
    Output::of(project.checker("verify").args(arguments).stdin(input).start())
}

fn page_in(project: &Project, arguments: &[&str], code: i32) -> String {
    verify_in(project, &[&["--report", "p.html"], arguments].concat()).expect(code, &[]);
    project.read("p.html")
}

fn page(history: &str, code: i32) -> String {
    page_in(&project_with(history), &["h.jsonl"], code)
}

/// The texts between each `start` and the next `end`.
fn between<'a>(page: &'a str, start: &str, end: &str) -> Vec<&'a str> {
    page.split(start).skip(1).map(|rest| rest.split_once(end).expect("it ends").0).collect()
}

/// The classes, label, left and right edge of each bar of the first picture, from left to right.
fn bars(page: &str) -> Vec<(&str, &str, u32, u32)> {
    let picture = between(page, r#"<div class="picture">"#, r#"<p class="legend">"#)[0];
    let bars = between(picture, r#"<div class="op "#, "</div>").into_iter().map(|bar| {
        let px = |name| between(bar, name, "px")[0].parse::<u32>().expect("a number");
        let classes = bar.split_once('"').expect("classes").0;
        (classes, bar.split_once('>').expect("a label").1, px("left:"), px("left:") + px("width:"))
    });
    let mut bars: Vec<_> = bars.collect();
    bars.sort_by_key(|bar| bar.2);
    bars
}

/// Concurrent transactions, each of which misses the append of the next one.
fn ring(count: usize) -> String {
    let steps = |at: usize| json!([["r", (at + 1) % count, []], ["append", at, 1]]).to_string();
    let steps = Vec::from_iter((0..count).map(steps));
    concurrent(&Vec::from_iter(steps.iter().map(String::as_str)))
}

#[test]
fn stale_read_is_drawn_in_the_order_of_its_events_with_or_without_times() {
    let timed = stale("a", "b");
    let untimed = timed.replace("\"time\"", "\"x\"");
    for (history, has_times) in [(timed, true), (untimed, false)] {
        let page = page(&history, 1);
        let bars = bars(&page);
        let expected = [
            ("marked ok", "write k a"),
            ("nemesis", "kill leader: n1, n1 leads"),
            ("marked ok", "write k b"),
            ("offending ok", "read k → a"),
        ];
        assert_eq!(Vec::from_iter(bars.iter().map(|bar| (bar.0, bar.1))), expected);
        assert!(bars[1].2 < bars[0].3 && bars[0].3 < bars[2].2 && bars[2].3 < bars[3].2);
        page.has(&["invoked in line 6"]);
        assert_eq!(page.contains(">6<br>+4"), has_times);
    }
}

#[test]
fn clients_keep_their_names_and_times_get_no_invented_unit() {
    let records = [
        json!({ "client": "ann", "op": "write", "value": 1, "call": 10, "return": 20 }),
        json!({ "client": "bob", "op": "read", "value": null, "call": 30, "return": 45 }),
    ];
    let page = page(&format!("{}\n{}\n", records[0], records[1]), 1);
    let names = between(&page, r#"<div class="name" title=""#, "\"");
    assert_eq!(names, ["process ann", "process bob"]);
    page.has(&["<br>+35<", "at 45\""]).lacks(&["(s)"]);
    page.has(&["the verdict is vacuous: --nil any"]);
}

#[test]
#[ignore = "slow"]
fn every_history_of_the_tests_gets_a_page_and_keeps_its_verdict() {
    let project = Project::empty("page");
    for file in fs::read_dir(histories()).expect("a directory") {
        let file = file.expect("a file").path();
        let name = file.to_str().expect("text");
        if name.ends_with(".expected") || name.contains("-unknown") || file.is_dir() {
            continue;
        }
        let [plain, drawn] = [&[][..], &["--report", "p.html"]].map(|more| {
            let output = verify_in(&project, &[&["--json", name], more].concat());
            let mut line = output.json();
            line["milliseconds"].take();
            (output.code, line)
        });
        assert_eq!(plain, drawn);
        let page = project.read("p.html");
        assert_eq!(between(&page, r#"<span class="word">"#, "<"), [&plain.1["verdict"]], "{name}");
        let is_marked = page.contains(r#""op marked "#) || page.contains(r#""op offending "#);
        assert_eq!(is_marked, plain.1["verdict"] == "invalid", "{name}");
    }
}

#[test]
fn cycle_is_a_ring_with_a_reason_on_each_edge() {
    for (count, expected) in [
        (2, "right left"),
        (3, "right down up"),
        (4, "right down left up"),
        (5, "right down down up up"),
    ] {
        let page = page(&ring(count), 1);
        assert_eq!(between(&page, r#"<div class="edge "#, " ").join(" "), expected);
        for (from, reason) in (1..).zip(between(&page, "<b>rw</b> ", "</div>")) {
            let to = from % count + 1;
            let start = format!("T{from} must precede T{to}, because it did not see that T{to}");
            assert!(reason.starts_with(&start), "{reason}");
        }
        assert_eq!(page.matches("<b>rw</b>").count(), count);
    }
    let page = page(&ring(100), 1);
    assert_eq!(page.matches("<b>rw</b>").count(), 12);
    page.has(&["a chain of 89 transactions"]);
}

#[test]
fn proof_by_cases_has_a_graph_for_each_case() {
    let project = project_with(&concurrent(OPPOSITE_ORDERS));
    let page = page_in(&project, &["--consistency", "serializable", "-"], 1);
    let cases = between(&page, "<li>Suppose that ", "</li>");
    let captions = between(&page, r#"<p class="reason">If "#, "</p>\n<div class=\"cycle\">");
    assert!(cases.len() >= 2 && cases.len() == captions.len(), "{cases:?} {captions:?}");
    assert!(captions.iter().zip(&cases).all(|(caption, case)| caption.ends_with(case)));
}

#[test]
fn report_of_a_run_has_the_graph_too() {
    let page = page_of_run(&run_dir(&lists(json!([]))));
    page.has(&["<b>rw</b> T", "<b>realtime</b> T"]);
}

#[test]
#[ignore = "slow"]
fn page_of_a_long_history_has_only_the_neighbours_and_counts_the_rest() {
    let add = |at: usize| ("add", json!([at % 2, at]), json!([at % 2, at]));
    let mut operations: Vec<_> = (0..50_000).map(add).collect();
    let kept: Vec<usize> = (0..50_000).step_by(2).filter(|&at| at != 10_000).collect();
    operations.push(("read", json!([0, null]), json!([0, kept])));
    let page = page(&sequential(&operations), 1);
    assert!(page.len() < 150_000, "{} bytes", page.len());
    let bars = bars(&page);
    let lost = bars.iter().position(|bar| bar.0 == "marked ok").expect("the add is marked");
    let labels = [bars[lost].1, bars[lost + 1].1];
    assert_eq!(labels, ["0: add 10000", "0: add 10002"], "neighbours are on the same key");
    let left_out: usize = between(&page, r#"title=""#, "\"")
        .iter()
        .find_map(|title| title.strip_suffix(" left out")?.parse().ok())
        .expect("a gap");
    assert_eq!(left_out + bars.len() - lost, 20_001);
}

#[test]
fn histories_without_a_violation_show_their_first_operations() {
    let write = ("write", json!(1), json!(1));
    let valid = sequential(&[write.clone(), ("read", Json::Null, json!(1))]);
    assert_eq!(bars(&page(&valid, 0))[1].1, "read → 1");
    page(&sequential(&vec![write; 300]), 3).has(&["The first operations: 200 of 300"]);
    let project = project_with(include_str!("../../histories/bounded-unknown.edn"));
    let page = page_in(&project, &["--max-configurations", "1", "-"], 2);
    assert!(page.contains("see --max-configurations") && !bars(&page).is_empty());
}

#[test]
fn several_files_share_a_page_on_which_the_worst_come_first() {
    let project = project_with(&stale("a", "b"));
    project.write("valid", stale("a", "a"));
    let page = page_in(&project, &[&["valid"; 25][..], &["missing", "-"]].concat(), 1);
    page.has(&["27 files: 1 invalid, 1 unreadable, 25 valid"]);
    assert_eq!(page.matches("<article").count(), 20);
    assert_eq!(bars(&page).last().expect("a bar").0, "offending ok");
}

#[test]
fn text_of_users_stays_text() {
    let evil = format!("</script><img>\"\u{202e}\u{1b}\0{}", "x".repeat(100_000));
    let history =
        stale(&evil, "b").replace("\"kill leader: n1, n1 leads\"", &json!(evil).to_string());
    let project = project_with("");
    let name = "<img>\u{202e}\u{7}.jsonl";
    project.write(name, history);
    let page = page_in(&project, &[name], 1);
    assert!(page.len() < 50_000, "{} bytes", page.len());
    assert_eq!(page.matches("</script>").count(), 1);
    assert!(!page.contains("<img") && !page.contains(['\u{202e}', '\u{1b}', '\0', '\u{7}']));
    page.has(&["&lt;img&gt;\\u{202e}"]);
}

#[test]
fn file_with_another_purpose_is_refused_before_the_check() {
    let history = stale("a", "b");
    let project = project_with(&history);
    fs::hard_link(project.path("h.jsonl"), project.path("link.html")).expect("a link");
    for (arguments, why) in [
        ("--report h.jsonl h.jsonl", "a history"),
        ("--report link.html h.jsonl", "a history"),
        ("--report link.html -", "a history"),
        ("--report h.jsonl other.jsonl", "not a page"),
        ("--report p.html --proof ./p.html h.jsonl", "the proofs"),
        ("--report p.html --proof missing/p h.jsonl", "No such file"),
        ("--report missing/p.html h.jsonl", "No such file"),
        ("--report . h.jsonl", "Is a directory"),
        ("--report - h.jsonl", "standard output"),
    ] {
        let output = verify_in(&project, &arguments.split(' ').collect::<Vec<_>>());
        output.err.has(&[why]).has_one_line();
        assert_eq!(output.expect(254, &[]).out, "");
        assert_eq!(project.read("h.jsonl"), history);
        assert_eq!(fs::read_dir(&project.dir).expect("a directory").count(), 2, "{arguments}");
    }
}

#[test]
fn lost_event_is_drawn_with_the_other_changes() {
    let page = page(include_str!("../../histories/watch-lost-invalid.jsonl"), 1);
    page.has(&["got revision 19 without revision 17"]);
    let labels: Vec<&str> = bars(&page).into_iter().map(|bar| bar.1).collect();
    assert!(labels.len() == 3 && labels[2].contains("change a=nil"), "{labels:?}");
}
