//! Adds to a verdict what the reader decided, and the names of clients.

use quorate_consistency::history::{Events, Shown};
use quorate_terminal::counted;
use serde_json::{Value as Json, json};

use super::check::CheckedFile;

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
        parts.push(format!("fields ignored: {}", listed(&notes.ignored)));
    }
    if !notes.unchecked_results.is_empty() {
        let names = listed(&notes.unchecked_results);
        parts.push(format!("results not checked: {names} (see --model PROGRAM)"));
    }
    parts
}

/// Adds the notes that apply to `line`, the JSON object of the file, and names its clients.
pub fn add_json(checked: &CheckedFile<'_>, line: &mut Json) {
    let (events, notes) = (&checked.history.events, checked.history.events.notes());
    name_clients(events, line);
    let results = &notes.unchecked_results;
    let fields = [
        ("ordered_by_time", notes.is_ordered_by_time.then_some(json!(true))),
        ("overlapping", (notes.overlapping > 0).then_some(json!(notes.overlapping))),
        ("ignored_fields", (!notes.ignored.is_empty()).then_some(json!(notes.ignored))),
        ("unchecked_results", (!results.is_empty()).then_some(json!(results))),
        ("with_nil_any", checked.with_nil_any.map(|verdict| json!(verdict.name()))),
    ];
    for (name, value) in fields {
        if let Some(value) = value {
            line[name] = value;
        }
    }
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

/// The first of these names of fields.
fn listed(names: &[String]) -> String {
    let first = names.iter().take(FIELDS_MAX);
    let first: Vec<String> = first.map(|name| Shown(Some(name.as_bytes())).to_string()).collect();
    let more = if names.len() > FIELDS_MAX { ", …" } else { "" };
    format!("{}{more}", first.join(", "))
}
