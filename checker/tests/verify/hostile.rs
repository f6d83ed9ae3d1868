//! Tests that nothing in a file, or in its name, controls the terminal or floods it.

use std::fs;
use std::process::Command;

use fastrand::Rng;
use serde_json::Value as Json;

use crate::fixtures::verify;
use crate::shared::{Output, Run, Text, json_lines, random};

const HOSTILE: [char; 16] = [
    '\0', '\x07', '\x08', '\t', '\r', '\x1b', '\x7f', '\u{85}', '\u{9b}', '\u{61c}', '\u{200f}',
    '\u{2028}', '\u{2029}', '\u{202e}', '\u{2066}', '\u{2069}',
];

/// Invalid histories, as f, the value of the invocation, and that of the completion. `K`, `A` and
/// `B` stand for a key and two values.
const HISTORIES: [&[[&str; 3]]; 9] = [
    &[["write", "[K,A]", "[K,A]"], ["write", "[K,B]", "[K,B]"], ["read", "[K,null]", "[K,A]"]],
    &[["cas", "[A,B]", "[A,B]"]],
    &[["add", "A", "A"], ["read", "null", "[B,B]"]],
    &[["add", "[K,1]", "[K,1]"], ["read", "[K,null]", "[K,2]"]],
    &[["enqueue", "A", "A"], ["dequeue", "null", "B"]],
    &[["acquire", "null", "null"], ["acquire", "null", "null"]],
    &[
        ["transfer", r#"{"from"=A,"to"=B,"amount"=1}"#, r#"{"from"=A,"to"=B,"amount"=1}"#],
        ["read", "null", "{A=1,B=1}"],
        ["read", "null", "{A=-1,B=9}"],
    ],
    &[
        ["txn", r#"[["append",K,A]]"#, r#"[["append",K,A]]"#],
        ["txn", r#"[["r",K,null]]"#, r#"[["r",K,[B,A]]]"#],
    ],
    &[
        ["txn", r#"[["w",K,A]]"#, r#"[["w",K,A]]"#],
        ["txn", r#"[["w",K,B]]"#, r#"[["w",K,B]]"#],
        ["txn", r#"[["r",K,null]]"#, r#"[["r",K,A]]"#],
    ],
];

/// A value with hostile characters, often a huge one.
fn hostile(is_json: bool, random: &mut Rng) -> String {
    let mut text: String = (0..3).map(|_| HOSTILE[random.usize(..HOSTILE.len())]).collect();
    text += &["", "", "x", "x "][random.usize(..4)].repeat(800);
    let string = Json::from(format!("{text}\nforged")).to_string();
    match random.usize(..5) {
        0 if !is_json => format!(":k{}", text.replace(char::is_whitespace, "")),
        1 if !is_json => format!("#{string}"),
        2 => format!("[{string},{}1]", "1,".repeat(random.usize(..2) * 800)),
        _ => string,
    }
}

/// A history with hostile keys, values, nodes and faults. Some have one more hostile field.
fn history(random: &mut Rng) -> String {
    let format = random.usize(..4);
    let is_json = format == 0;
    let [key, a, b, node, fault] = [(); 5].map(|()| hostile(is_json, random));
    let spelled = |template: &str| -> String {
        let part = |c: char| match c {
            'K' => key.clone(),
            'A' => a.clone(),
            'B' => b.clone(),
            '=' => String::from(if is_json { ":" } else { " " }),
            c => c.to_string(),
        };
        template.replace("null", if is_json { "null" } else { "nil" }).chars().map(part).collect()
    };
    let name = |name: &str| if is_json { format!("\"{name}\"") } else { format!(":{name}") };
    let mut events: Vec<Vec<(&str, String)>> = Vec::new();
    let mut push = |process: String, kind: &str, f: String, value: String| {
        let fields = [("process", process), ("type", name(kind)), ("f", f), ("value", value)];
        events.push(fields.into_iter().chain([("node", node.clone())]).collect());
    };
    for (process, [f, invoked, completed]) in
        HISTORIES[random.usize(..HISTORIES.len())].iter().enumerate()
    {
        push(process.to_string(), "invoke", name(f), spelled(invoked));
        push(name("nemesis"), "info", name("start"), fault.clone());
        push(process.to_string(), "ok", name(f), spelled(completed));
    }
    if random.bool() {
        let names = ["process", "type", "f", "value", "key", "error", "time", "index", "result"];
        let (field, at) = (names[random.usize(..names.len())], random.usize(..events.len()));
        match events[at].iter_mut().find(|(name, _)| *name == field) {
            Some((_, value)) => *value = hostile(is_json, random),
            None => events[at].push((field, hostile(is_json, random))),
        }
    }
    let line = |fields: &Vec<(&str, String)>| {
        let colon = if is_json { ":" } else { " " };
        let named = fields.iter().map(|(field, value)| format!("{}{colon}{value}", name(field)));
        let columns = fields[..4].iter().map(|(_, value)| &**value).collect::<Vec<_>>().join("\t");
        match format {
            0 | 1 => format!("{{{}}}\n", named.collect::<Vec<_>>().join(",")),
            2 => format!("{columns}\n"),
            _ => format!("INFO  jepsen.util - {columns}\n"),
        }
    };
    events.iter().map(line).collect()
}

#[test]
#[ignore = "slow"]
fn no_field_of_any_format_controls_or_floods_the_terminal() {
    let random = &mut random();
    let dir = tempfile::tempdir().expect("a directory");
    let mut files = vec![dir.path().join("missing\x1b[2J\nforged")];
    for number in 0..160 {
        let file = dir.path().join(format!("{number}{}\nforged", HOSTILE[1 + number % 15]));
        fs::write(&file, history(random)).expect("a file");
        files.push(file);
    }
    let files = files.iter().map(|file| file.to_str().expect("it is UTF-8"));
    let Output { out, err, .. } = verify(files.clone());
    assert!(out.matches(": invalid · ").count() > 30 && err.lines().count() > 15, "{out}{err}");
    for line in out.split('\n').chain(err.split('\n')) {
        assert!(!line.contains(HOSTILE) && !line.starts_with("forged"), "{line:?}");
        assert!(line.chars().count() < 700, "{line}");
    }
    let json = verify(["--json", "--proof", "/dev/stderr"].into_iter().chain(files.clone()));
    assert!(!json.out.contains(HOSTILE) && !json.err.contains(HOSTILE));
    let objects = json_lines(&json.out);
    assert_eq!(Vec::from_iter(objects.iter().map(|object| &object["file"])), Vec::from_iter(files));
}

#[test]
fn name_that_is_taken_for_an_option_is_escaped() {
    let Output { code, err, .. } = verify(["--a\x1b[2J\u{202e}"]);
    assert!(err.contains("'--a\\u001b[2J\\u202e'") && !err.contains(HOSTILE), "{err:?}");
    assert_eq!(code, Some(254));
}

#[test]
fn command_to_check_again_names_the_same_file() {
    let dir = tempfile::tempdir().expect("a directory");
    let file = dir.path().join("it's\x1b[2J\u{202e}\n$HOME");
    fs::write(&file, "0 :invoke :read nil\n0 :ok :read 1\n").expect("a file");
    let out = verify([&file]).out;
    let script = format!("printf %s {}", out.line_after("  again: checker verify "));
    assert_eq!(Command::new("bash").args(["-c", &script]).finish().out, file.to_string_lossy());
}
