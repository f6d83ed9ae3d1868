//! Without `--initial`, keys with appends may be empty or missing at first. Neither guess may accuse a
//! history that the other one explains.

use fastrand::Rng;
use serde_json::json;

use crate::fixtures::{check, edn, verify};
use crate::shared::{Project, json_lines};

/// The value of a key. `None` if it is missing.
type State = Option<String>;

#[derive(Clone, Debug)]
enum Action {
    Read(State),
    Append(&'static str),
    Delete,
    Cas(State, &'static str),
    FailedCas(State),
}

/// An operation that completes before the next one is invoked, unless it has timed out.
#[derive(Clone, Debug)]
struct Call {
    action: Action,
    has_timed_out: bool,
}

#[test]
fn each_sign_of_the_other_first_value_counts() {
    let done = |action| Call { action, has_timed_out: false };
    let read = |value: &str| done(Action::Read(Some(String::from(value))));
    let append = done(Action::Append("b"));
    let create = Call { action: Action::Cas(None, "a"), has_timed_out: true };
    let not_empty = done(Action::FailedCas(Some(String::new())));
    let not_missing = done(Action::FailedCas(None));
    let deleted = [append.clone(), done(Action::Delete), done(Action::Read(None))];
    for (calls, right, wrong) in [
        (vec![create, append.clone(), read("ab")], "nil", "\"\""),
        (vec![not_empty, append], "nil", "\"\""),
        ([&[read("")][..], &deleted].concat(), "\"\"", "nil"),
        ([&[not_missing][..], &deleted].concat(), "\"\"", "nil"),
    ] {
        let history = text(&calls);
        let initial = format!("\"initial\":{}", right.replace("nil", "null"));
        check("--keyed no --failed-cas constraint --json", &history, 0, &[&initial]);
        check(&format!("--keyed no --failed-cas constraint --initial {wrong}"), &history, 1, &[]);
    }
}

#[test]
fn violation_is_explained_with_the_first_value_that_fits_longer() {
    let done = |action| Call { action, has_timed_out: false };
    let read = |value: &str| done(Action::Read(Some(String::from(value))));
    let create = Call { action: Action::Cas(None, "a"), has_timed_out: true };
    let calls = [create, done(Action::Append("b")), read("ab"), read("abc")];
    check("--keyed no", &text(&calls), 1, &["process 3's `read` returned abc"]);
}

#[test]
fn empty_string_means_a_missing_key_to_reads_and_to_swaps_alike() {
    for (read, swap) in [("null", r#"["","a"]"#), (r#""k""#, r#"["k",["","a"]]"#)] {
        let history = format!(
            r#"{{"op":"get","input":{read},"output":"","call":1,"return":2}}
               {{"op":"cas","input":{swap},"output":true,"call":3,"return":4}}"#
        );
        check("", &history, 0, &[]);
    }
    let events = r#"{"client":0,"type":"call","op":"get"}
        {"client":0,"type":"return","output":""}
        {"client":0,"type":"call","op":"cas","input":["","a"]}
        {"client":0,"type":"return","output":true}"#;
    check("", events, 0, &[]);
}

#[test]
fn history_is_invalid_only_with_both_first_values() {
    let seed = std::env::var("SEED").map_or(7, |seed| seed.parse().expect("SEED is a number"));
    println!("SEED={seed}");
    let mut random = Rng::with_seed(seed);
    let histories = Vec::from_iter((0..1_000).map(|_| draw(&mut random)));

    let project = Project::empty("first-value");
    let options = "--keyed no --failed-cas constraint --model kv-append --json";
    let mut arguments = Vec::from_iter(options.split(' ').map(String::from));
    for (index, calls) in histories.iter().enumerate() {
        let name = format!("{index}.edn");
        project.write(&name, text(calls));
        arguments.push(project.dir.join(name).display().to_string());
    }
    let results = json_lines(&verify(arguments).out);
    assert!(results.len() >= histories.len(), "each file has a verdict");

    // The numbers of histories that no first value explains, only nil, only "", and both.
    let mut counts = [0; 4];
    let mut wrong = Vec::new();
    for (calls, result) in histories.iter().zip(&results) {
        let with_nil = has_order(None, calls, &[]);
        let with_empty = has_order(Some(String::new()), calls, &[]);
        counts[usize::from(with_nil) + 2 * usize::from(with_empty)] += 1;
        if (result["verdict"] != "invalid") != (with_nil || with_empty) {
            wrong.push(text(calls));
        }
    }
    assert!(wrong.is_empty(), "{} wrong verdicts, as for\n{}", wrong.len(), wrong[0]);
    assert!(counts.iter().all(|&count| count > 20), "{counts:?}");
}

fn draw(random: &mut Rng) -> Vec<Call> {
    let states = [None, None, Some(""), Some(""), Some("a"), Some("b"), Some("ab")];
    let calls = (0..random.usize(2..6)).map(|_| {
        let state = states[random.usize(..states.len())].map(String::from);
        let (action, may_time_out) = match random.u8(..6) {
            0 | 1 => (Action::Read(state), false),
            2 => (Action::Append("b"), true),
            3 => (Action::Delete, true),
            4 => (Action::Cas(state, "a"), true),
            _ => (Action::FailedCas(state), false),
        };
        Call { action, has_timed_out: may_time_out && random.u8(..3) == 0 }
    });
    calls.collect()
}

/// Whether `calls` are possible from `state`. `open`: the actions that may still take effect.
fn has_order(state: State, calls: &[Call], open: &[Action]) -> bool {
    let Some((call, rest)) = calls.split_first() else { return true };
    if call.has_timed_out {
        return has_order(state, rest, &[open, std::slice::from_ref(&call.action)].concat());
    }
    let is_next = |index: usize| {
        let others = [&open[..index], &open[index + 1..]].concat();
        after(&state, &open[index]).is_some_and(|next| has_order(next, calls, &others))
    };
    after(&state, &call.action).is_some_and(|next| has_order(next, rest, open))
        || (0..open.len()).any(is_next)
}

/// The state after `action`. `None` if its result is wrong.
fn after(state: &State, action: &Action) -> Option<State> {
    match action {
        Action::Read(value) => (state == value).then(|| state.clone()),
        Action::Append(tail) => Some(Some(state.clone().unwrap_or_default() + tail)),
        Action::Delete => Some(None),
        Action::Cas(old, new) => (state == old).then(|| Some(String::from(*new))),
        Action::FailedCas(old) => (state != old).then(|| state.clone()),
    }
}

fn text(calls: &[Call]) -> String {
    let mut text = String::new();
    for (process, call) in calls.iter().enumerate() {
        let (function, value) = match &call.action {
            Action::Read(value) => ("read", json!(value)),
            Action::Append(tail) => ("append", json!(tail)),
            Action::Delete => ("delete", json!(null)),
            Action::Cas(old, new) => ("cas", json!([old, new])),
            Action::FailedCas(old) => ("cas", json!([old, "c"])),
        };
        let outcome = match call.action {
            _ if call.has_timed_out => "info",
            Action::FailedCas(_) => "fail",
            _ => "ok",
        };
        let value = value.to_string().replace("null", "nil");
        text += &edn(process, "invoke", function, &value);
        text += &edn(process, outcome, function, &value);
    }
    text
}
