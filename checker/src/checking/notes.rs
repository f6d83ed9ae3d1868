//! Adds to a verdict what the reader decided, and the names of clients.

use quorate_consistency::history::{Events, History, Notes, Shown};
use quorate_harness::client::Mistake;
use quorate_terminal::counted;
use serde_json::{Value as Json, json};

use super::Settings;
use super::check::CheckedFile;
use super::verdicts::Undecided;
use crate::exit_code::Verdict;
use crate::terminal::typed;

/// Maximum number of ignored fields to name in the text.
const FIELDS_MAX: usize = 5;

/// The decisions of the reader, as parts of the line with the verdict.
pub(crate) fn of_reading(history: &History) -> Vec<String> {
    let (notes, mut parts) = (&history.notes, Vec::new());
    if notes.is_ordered_by_time {
        parts.push(String::from("ordered by time"));
    }
    if notes.overlapping > 0 {
        let operations = counted(notes.overlapping, "op");
        parts.push(format!("{operations} too close to others to keep the order of the client"));
    }
    let results = unchecked_results(notes);
    if !results.is_empty() {
        parts.push(format!("results not checked: {} (see --model PROGRAM)", listed(&results)));
    }
    if !notes.ignored.is_empty() {
        parts.push(format!("fields ignored: {}", listed(&notes.ignored)));
    }
    parts
}

/// The reason for the verdict *unknown*, if no model has checked some results, and neither the user nor the
/// format has declared their fields as ignorable.
pub(crate) fn unchecked(settings: &Settings, notes: &Notes) -> Option<Undecided> {
    if let Some(Mistake { first, remedy, .. }) = &settings.client_mistake {
        let sentence = format!("the history lacks results, or has wrong ones: {first}");
        return Some(Undecided {
            verdict: Verdict::Unknown,
            sentence,
            advice: format!("; {remedy}"),
        });
    }
    let mut results = notes.unchecked_results.clone();
    results.retain(|name, _| !settings.ignored_fields.contains(name));
    let line = results.values().min()?;
    let names = Vec::from_iter(results.keys().cloned());
    let fields = if names.len() == 1 { "field" } else { "fields" };
    let sentence =
        format!("no model has checked the {fields} {}, first in line {line}", listed(&names));
    let remedy = match settings.program {
        Some(_) => r#"let the model answer key with {"key": KEY, "outcome": "ok"} for such a call"#,
        None => "write a model for --model PROGRAM",
    };
    let option = typed(&names.join(","));
    let advice = format!("; {remedy}, or declare the {fields} ignorable: --ignore-field {option}");
    Some(Undecided { verdict: Verdict::Unknown, sentence, advice })
}

/// The names of all results that were not checked, whether or not they are ignorable.
fn unchecked_results(notes: &Notes) -> Vec<String> {
    let declared = notes.ignored_by_format.iter().map(|name| name.to_string());
    declared.chain(notes.unchecked_results.keys().cloned()).collect()
}

/// Adds the notes that apply to `line`, the JSON object of the file, and names its clients.
pub(crate) fn add_json(checked: &CheckedFile<'_>, line: &mut Json) {
    let (events, notes) = (&checked.history.events, &checked.history.notes);
    name_clients(events, line);
    let results = unchecked_results(notes);
    let unchecked = checked.unchecked.as_ref().filter(|_| checked.verdict == Verdict::Unknown);
    let fields = [
        ("ordered_by_time", notes.is_ordered_by_time.then_some(json!(true))),
        ("overlapping", (notes.overlapping > 0).then_some(json!(notes.overlapping))),
        ("ignored_fields", (!notes.ignored.is_empty()).then_some(json!(notes.ignored))),
        ("unchecked_results", (!results.is_empty()).then_some(json!(results))),
        ("why", unchecked.map(|why| json!(why.sentence.clone() + &why.advice))),
        ("with_nil_any", checked.with_nil_any.map(|verdict| json!(verdict.name()))),
    ];
    for (name, value) in fields {
        if let Some(value) = value {
            line[name] = value;
        }
    }
}

/// Adds `client` beside each `process` with a name.
pub(crate) fn name_clients(events: &Events, json: &mut Json) {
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
