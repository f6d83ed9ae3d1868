//! Adds to a verdict what the reader decided, the names of clients, and the effect of `--nil any`.

use std::time::Duration;

use quorate_terminal::counted;
use serde_json::{Value as Json, json};

use super::Settings;
use super::check::{CheckedFile, check_history};
use crate::history::objects::{Data, Function};
use crate::history::{Action, Events, Nil, Shown, Value};
use crate::verdict::Verdict;

/// Maximum number of ignored fields to name in the text.
const FIELDS_MAX: usize = 5;

/// The decisions of the reader, as parts of the line with the verdict.
pub fn of_reading(events: &Events) -> Vec<String> {
    let (notes, mut parts) = (events.notes(), Vec::new());
    if notes.is_ordered_by_time {
        parts.push(String::from("ordered by time"));
    }
    if notes.overlapping > 0 {
        let operations = counted(notes.overlapping, "op");
        parts.push(format!("{operations} too close to others to keep the order of the client"));
    }
    if !notes.ignored.is_empty() {
        let names = notes.ignored.iter().take(FIELDS_MAX);
        let names: Vec<String> =
            names.map(|name| Shown(Some(name.as_bytes())).to_string()).collect();
        let more = if notes.ignored.len() > FIELDS_MAX { ", …" } else { "" };
        parts.push(format!("fields ignored: {}{more}", names.join(", ")));
    }
    parts
}

/// Adds the notes that apply to `line`, the JSON object of the file, and names its clients.
pub fn add_json(checked: &CheckedFile<'_>, line: &mut Json) {
    let (events, notes) = (&checked.history.events, checked.history.events.notes());
    name_clients(events, line);
    let fields = [
        ("ordered_by_time", notes.is_ordered_by_time.then_some(json!(true))),
        ("overlapping", (notes.overlapping > 0).then_some(json!(notes.overlapping))),
        ("ignored_fields", (!notes.ignored.is_empty()).then_some(json!(notes.ignored))),
        ("with_nil_any", checked.with_nil_any.map(|verdict| json!(verdict.name()))),
    ];
    for (name, value) in fields {
        if let Some(value) = value {
            line[name] = value;
        }
    }
}

/// The verdict under `--nil any`, if `checked` is invalid only because of reads of nil.
/// `took`: the time of the first check, which bounds the second.
pub fn with_nil_any(
    settings: &Settings,
    checked: &CheckedFile<'_>,
    took: Duration,
) -> Option<Verdict> {
    let recorded = &checked.history;
    // `checker run` names no files, and knows what nil means.
    let is_open = !settings.files.is_empty() && settings.pairing.nil == Nil::Missing;
    let has_operations = !recorded.keys.is_empty() || !recorded.objects.is_empty();
    if checked.verdict != Verdict::Invalid || !is_open || !has_operations {
        return None;
    }
    let (mut history, mut has_nil) = (recorded.clone(), false);
    history.transactions = None;
    let mut keep = |is_nil: bool| {
        has_nil |= is_nil;
        !is_nil
    };
    for key in &mut history.keys {
        key.operations.retain(|one| keep(one.action == Action::Read(Value::MISSING)));
    }
    for object in &mut history.objects {
        object.operations.retain(|one| {
            let is_read = one.action.function == Function::Read && !one.is_indeterminate();
            keep(is_read && one.action.data == Data::Nil)
        });
    }
    if !has_nil {
        return None;
    }
    let mut settings = settings.clone();
    let time = (2 * took).max(Duration::from_secs(2));
    settings.bounds.time = Some(settings.bounds.time.map_or(time, |given| given.min(time)));
    let verdict = check_history(&settings, history, checked.name).ok()?.verdict;
    matches!(verdict, Verdict::Valid | Verdict::Vacuous).then_some(verdict)
}

/// Adds `client` beside each `process` with a name.
pub fn name_clients(events: &Events, json: &mut Json) {
    match json {
        Json::Array(parts) => parts.iter_mut().for_each(|part| name_clients(events, part)),
        Json::Object(fields) => {
            fields.values_mut().for_each(|part| name_clients(events, part));
            let process = fields.get("process").and_then(Json::as_u64);
            let name = process.and_then(|process| events.client(process));
            fields.extend(name.map(|name| (String::from("client"), json!(name))));
        }
        _ => {}
    }
}
