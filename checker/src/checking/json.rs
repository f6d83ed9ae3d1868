//! Writes verdicts as JSON: one object per file, each on its own line.

use std::io::{self, Write};

use quorate_consistency::explain::faults_between;
use quorate_consistency::history::{History, Rank, ReadError};
use quorate_consistency::objects::Row;
use serde_json::{Value as Json, json};

use super::check::CheckedFile;
use super::{Settings, Violation, notes};

/// The verdict on a file, with all violations and undecided keys.
pub(crate) fn line(settings: &Settings, checked: &CheckedFile<'_>) -> Json {
    let history = &checked.history;
    let mut line = json!({
        "file": checked.name,
        "verdict": checked.verdict.name(),
        "indeterminate": history.counts.indeterminate,
        "failed": history.counts.failed,
        "milliseconds": checked.took.as_millis() as u64,
        "switches": settings.switches,
    });
    checked.verdicts.json(history, &mut line);
    notes::add_json(checked, &mut line);
    line
}

/// Formats an error as `FILE:LINE: reason`.
pub(crate) fn located(name: &str, error: &ReadError) -> String {
    match error {
        ReadError::Io(error) => format!("{name}: {error}"),
        ReadError::Malformed { line, why } => format!("{name}:{line}: {why}"),
    }
}

/// The error of a file that cannot be read.
pub(crate) fn error_line(name: &str, error: &ReadError) -> Json {
    json!({ "file": name, "verdict": "unreadable", "error": located(name, error) })
}

/// Writes an object without its closing brace, so that more fields can follow.
pub(crate) fn write_open(out: &mut dyn Write, object: &Json) -> io::Result<()> {
    let text = object.to_string();
    out.write_all(text.strip_suffix('}').expect("an object ends in a brace").as_bytes())
}

pub(crate) fn write_line(out: &mut impl Write, line: &Json) -> io::Result<()> {
    serde_json::to_writer(&mut *out, line)?;
    out.write_all(b"\n")
}

/// Adds the field `lost` to `json`, if `violation` is that a read lacks an acknowledged write.
pub(super) fn add_loss(history: &History, violation: &Violation, json: &mut Json) {
    let Some((write, read)) = violation.loss() else { return };
    let faults = faults_between(history, write, read).into_iter();
    let faults = faults.map(|event| json!({ "time": event.time, "what": event.what }));
    json["lost"] = json!({
        "write": operation(history, write),
        "read": operation(history, read),
        "faults": Json::from_iter(faults),
    });
}

/// An operation of a counterexample.
pub(super) fn operation(history: &History, row: &Row) -> Json {
    let mut operation = json!({
        "process": row.process,
        "operation": row.call,
        "result": row.result,
        "invoked": event(history, row.invoke),
        "completed": event(history, row.complete),
    });
    if let Some(node) = history.events.node(row.invoke, row.complete) {
        operation["node"] = json!(node);
    }
    operation
}

/// The line and the time of the event with this rank. `None` for [`Rank::NEVER`].
pub(crate) fn event(history: &History, rank: Rank) -> Option<Json> {
    let is_known = rank != Rank::NEVER;
    is_known
        .then(|| json!({ "line": history.events.line(rank), "time": history.events.time(rank) }))
}
