//! Reads the operations of a run from its history. Includes those that the check ignores: reads
//! without a result, and commands that were rejected.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Read, Seek};
use std::path::Path;

use hashbrown::HashMap;
use quorate_consistency::history::Shown;
use quorate_harness::workloads::commands::RUN_COMMAND;
use quorate_terminal::shortened;
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::Value as Json;

use crate::storage::Error;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Outcome {
    Ok,
    /// The operation did not happen: it was rejected, or found another value than it expected.
    Fail,
    /// The operation may have happened.
    Indeterminate,
}

/// An operation with its times. Small, because there may be millions.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Span {
    pub process: u64,
    /// The number of the node that served the operation, if it is known.
    pub node: Option<u16>,
    /// The position of the name of its function.
    pub function: u8,
    pub outcome: Outcome,
    /// Time of the invocation, in nanoseconds since the start of the run.
    pub started: u64,
    /// Time of the completion; the end of the history if there is none.
    pub ended: u64,
    /// Line number of the invocation, from 1.
    pub line: u32,
    /// Offset of the invocation in the file.
    invoked_at: u64,
    /// Offset of the completion in the file.
    completed_at: Option<u64>,
}

impl Span {
    /// Creates an operation without a file, for tests.
    #[cfg(test)]
    pub(super) fn made(
        process: u64,
        function: u8,
        outcome: Outcome,
        started: u64,
        ended: u64,
    ) -> Span {
        let (line, invoked_at, completed_at) = (1, 0, None);
        Span {
            process,
            node: None,
            function,
            outcome,
            started,
            ended,
            line,
            invoked_at,
            completed_at,
        }
    }
}

/// The fields of an event that the report needs.
#[derive(Deserialize)]
struct Event {
    time: u64,
    process: Process,
    r#type: Type,
    /// The function; missing or unknown for events of the nemesis.
    #[serde(default)]
    f: Option<Function>,
    #[serde(default)]
    node: Json,
}

#[derive(Deserialize)]
#[serde(untagged)]
enum Process {
    Client(u64),
    Other(IgnoredAny),
}

#[derive(Deserialize)]
#[serde(untagged)]
enum Function {
    Named(String),
    Other(IgnoredAny),
}

#[derive(Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Type {
    Invoke,
    Ok,
    Fail,
    Info,
}

/// Reads the operations of a checked history, sorted by invocation. Adds the names that `functions` lacks.
pub(super) fn read(file: &Path, functions: &mut Vec<String>) -> Result<Vec<Span>, Error> {
    let input = File::open(file).map_err(|error| Error::io(file, error))?;
    let mut input = BufReader::with_capacity(1 << 18, input);
    let (mut spans, mut open, mut latest) = (Vec::<Span>::new(), HashMap::<u64, usize>::new(), 0);
    let (mut at, mut line) = (0, Vec::new());
    for number in 1.. {
        line.clear();
        let length = input.read_until(b'\n', &mut line).map_err(|error| Error::io(file, error))?;
        if length == 0 {
            break;
        }
        if !line.trim_ascii().is_empty() {
            let event: Event = serde_json::from_slice(&line)
                .map_err(|error| Error::malformed(file, format!("line {number}: {error}")))?;
            latest = latest.max(event.time);
            take(event, number, at, functions, &mut spans, &mut open);
        }
        at += length as u64;
    }
    for span in spans.iter_mut().filter(|span| span.completed_at.is_none()) {
        span.ended = latest;
    }
    Ok(spans)
}

/// Adds the event in line `line`, which starts at offset `at` of the file.
fn take(
    event: Event,
    line: u32,
    at: u64,
    functions: &mut Vec<String>,
    spans: &mut Vec<Span>,
    open: &mut HashMap<u64, usize>,
) {
    let (Process::Client(process), Some(Function::Named(name))) = (event.process, event.f) else {
        return;
    };
    let known = functions.iter().position(|known| *known == name);
    let Ok(function) = u8::try_from(known.unwrap_or(functions.len())) else { return };
    functions.extend(known.is_none().then_some(name));
    let started = event.time;
    let node = event.node.as_u64().and_then(|node| u16::try_from(node).ok());
    let outcome = match event.r#type {
        Type::Invoke => {
            open.insert(process, spans.len());
            spans.push(Span {
                process,
                node,
                function,
                outcome: Outcome::Indeterminate,
                started,
                ended: started,
                line,
                invoked_at: at,
                completed_at: None,
            });
            return;
        }
        Type::Ok => Outcome::Ok,
        Type::Fail => Outcome::Fail,
        Type::Info => Outcome::Indeterminate,
    };
    if let Some(index) = open.remove(&process) {
        let span = &mut spans[index];
        (span.outcome, span.completed_at) = (outcome, Some(at));
        span.node = node.or(span.node);
        span.ended = event.time.max(span.started);
    }
}

pub(super) struct OperationTexts {
    file: BufReader<File>,
}

impl OperationTexts {
    /// Opens the history `file`.
    pub(super) fn of(file: &Path) -> io::Result<OperationTexts> {
        Ok(OperationTexts { file: BufReader::new(File::open(file)?) })
    }

    /// Returns the operation and its result, such as `cas k3 a b` and `mismatch, found c`.
    pub(super) fn read(&mut self, span: &Span) -> io::Result<(String, String)> {
        let invoked = self.line(span.invoked_at)?;
        let name = invoked["f"].as_str().unwrap_or_default();
        let key = word(&invoked["value"][0]);
        let argument = &invoked["value"][1];
        let call = match name {
            "txn" => invoked["value"].to_string(),
            _ if argument.is_null() => format!("{name} {key}"),
            "cas" => format!("{name} {key} {} {}", word(&argument[0]), word(&argument[1])),
            _ => format!("{name} {key} {}", word(argument)),
        };
        let Some(at) = span.completed_at else { return Ok((call, String::from("indeterminate"))) };
        let completed = self.line(at)?;
        let error = &completed["error"];
        let has_result = matches!(name, "read" | "dequeue") || completed["value"][1] != *argument;
        let result = match (span.outcome, error[0].as_str()) {
            (Outcome::Ok, _) if name == "txn" => completed["value"].to_string(),
            (Outcome::Ok, _) if has_result => word(&completed["value"][1]),
            (Outcome::Ok, _) => String::from("ok"),
            (_, Some("mismatch")) if error.get(1).is_none() => String::from("mismatch"),
            (_, Some("mismatch")) => format!("mismatch, found {}", word(&error[1])),
            (_, Some("missing")) => String::from("mismatch, found nil"),
            (Outcome::Fail, _) if name == RUN_COMMAND => reason(error),
            (Outcome::Fail, _) => format!("not executed: {}", reason(error)),
            (Outcome::Indeterminate, _) => format!("indeterminate: {}", reason(error)),
        };
        Ok((call, result))
    }

    /// Returns the invocation, and the completion or null.
    pub(super) fn events(&mut self, span: &Span) -> io::Result<(Json, Json)> {
        let completed = span.completed_at.map(|at| self.line(at)).transpose()?;
        Ok((self.line(span.invoked_at)?, completed.unwrap_or_default()))
    }

    fn line(&mut self, at: u64) -> io::Result<Json> {
        // The line is mostly close to the current position, and then already in the buffer.
        let here = self.file.stream_position()?;
        self.file.seek_relative(at as i64 - here as i64)?;
        let mut line = Vec::new();
        self.file.by_ref().read_until(b'\n', &mut line)?;
        Ok(serde_json::from_slice(&line)?)
    }
}

/// Returns the reason of a failure. If `error` has another format than that of `checker run`,
/// returns all of it.
fn reason(error: &Json) -> String {
    const CHARS_MAX: usize = 60;
    let whole = || error.to_string();
    shortened(&error[1].as_str().map_or_else(whole, String::from), CHARS_MAX).into_owned()
}

/// A key or a value in the format of explanations.
fn word(value: &Json) -> String {
    match value {
        Json::Null => Shown(None).to_string(),
        Json::String(text) => Shown(Some(text.as_bytes())).to_string(),
        other => Shown(Some(other.to_string().as_bytes())).to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn operations_are_read_with_times_texts_and_outcomes() {
        let dir = tempfile::tempdir().expect("a directory");
        let file = dir.path().join("history.jsonl");
        let text = r#"{"index":0,"time":10,"process":0,"type":"invoke","f":"read","value":["k",null]}
{"index":1,"time":15,"process":"nemesis","type":"info","f":"kill","value":"kill one: n1"}
{"index":2,"time":20,"process":1,"type":"invoke","f":"cas","value":["k",["a",null]]}
{"index":3,"time":30,"process":0,"type":"ok","f":"read","value":["k","x y"]}
{"index":4,"time":40,"process":1,"type":"fail","f":"cas","value":["k",["a",null]],"error":["mismatch","b"]}
{"index":5,"time":50,"process":1,"type":"invoke","f":"write","value":["k","c"]}
{"index":6,"time":60,"process":0,"type":"invoke","f":"write","value":["k","d"]}
{"index":7,"time":70,"process":0,"type":"info","f":"write","value":["k","d"],"error":["unknown","no reply"]}
{"index":8,"time":80,"process":2,"type":"invoke","f":"cas","value":["k",["a","e"]]}
{"index":9,"time":90,"process":2,"type":"fail","f":"cas","value":["k",["a","e"]],"error":["mismatch"]}
"#;
        std::fs::write(&file, text).expect("it can be written");
        let spans = read(&file, &mut Vec::new()).expect("it is a history");
        let mut texts = OperationTexts::of(&file).expect("it is there");
        // In reverse, because the order of reading may be arbitrary.
        let found: Vec<_> =
            spans.iter().rev().map(|span| texts.read(span).expect("texts")).collect();
        let found: Vec<(&str, &str)> = found.iter().map(|(a, b)| (&a[..], &b[..])).rev().collect();
        let expected = [
            ("read k", "\"x y\""),
            ("cas k a nil", "mismatch, found b"),
            ("write k c", "indeterminate"),
            ("write k d", "indeterminate: no reply"),
            ("cas k a e", "mismatch"),
        ];
        assert_eq!(found, expected);
        let times: Vec<_> =
            spans.iter().map(|span| (span.started, span.ended, span.line)).collect();
        assert_eq!(times, [(10, 30, 1), (20, 40, 3), (50, 90, 6), (60, 70, 7), (80, 90, 9)]);
        let outcomes = spans.iter().map(|span| span.outcome);
        let [ok, fail, open] = [Outcome::Ok, Outcome::Fail, Outcome::Indeterminate];
        assert!(outcomes.eq([ok, fail, open, open, fail]));
    }
}
