//! Nearby readings of an invalid history, under which it may be valid.

use std::time::Duration;

use hashbrown::HashSet;
use quorate_consistency::history::objects::{Data, Function};
use quorate_consistency::history::transactions::Access;
use quorate_consistency::history::{Action, History, Nil, Value, Values};

use super::Settings;
use super::check::{CheckedFile, check_history};
use crate::exit_code::Verdict;
use crate::terminal::typed;

/// The verdict under `--nil any`, if `checked` is invalid only because of reads of nil.
/// `took`: the time of the first check, which bounds the second.
pub(super) fn with_nil_any(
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
    check_again(settings.clone(), history, took)
}

/// Advice if reads of registers return a value that no client wrote, and that has a harmless explanation.
pub(super) fn other(
    settings: &Settings,
    checked: &CheckedFile<'_>,
    took: Duration,
) -> Option<String> {
    let (history, values) = (&checked.history, &checked.history.values);
    if checked.verdict != Verdict::Invalid || settings.files.is_empty() {
        return None;
    }
    if let Some(transactions) = &history.transactions
        && history.keys.is_empty()
    {
        let first = transactions.steps.iter().find_map(|step| match step.access {
            Access::Read(value) => Some(value),
            _ => None,
        });
        let first = first.filter(|first| *first != Value::MISSING)?;
        return with_initial(settings, history, &transactions.values, first, took);
    }
    let operations = || history.keys.iter().flat_map(|key| &key.operations);
    let written = HashSet::<Value>::from_iter(operations().filter_map(|one| match one.action {
        Action::Write(new) | Action::Cas { new, .. } => Some(new),
        _ => None,
    }));
    let reads = operations().filter_map(|one| match one.action {
        Action::Read(value) if value != Value::MISSING => Some((one.complete, value)),
        _ => None,
    });
    let number = |value: Value| {
        values.integer(value).or_else(|| str::from_utf8(values.bytes(value)?).ok()?.parse().ok())
    };
    let numbers = HashSet::<i64>::from_iter(written.iter().filter_map(|value| number(*value)));
    let mut unwritten = reads.clone().map(|(_, value)| value).filter(|it| !written.contains(it));
    if let Some(value) = unwritten.find(|it| number(*it).is_some_and(|it| numbers.contains(&it))) {
        let (read, wrote) = if values.integer(value).is_some() {
            ("number", "string")
        } else {
            ("string", "number")
        };
        return Some(format!(
            "a read returned the {read} {}, which was written as a {wrote}: let the client record \
             both in one type",
            values.shown(value)
        ));
    }
    let (_, first) = reads.min_by_key(|(at, _)| *at)?;
    with_initial(settings, history, values, first, took)
}

/// Advice if the history is not invalid once all keys start with `first`, which is one of `values`.
fn with_initial(
    settings: &Settings,
    history: &History,
    values: &Values,
    first: Value,
    took: Duration,
) -> Option<String> {
    if settings.initial.is_some() {
        return None;
    }
    let initial = Some(values.bytes(first).map(<[u8]>::to_vec));
    let verdict = check_again(Settings { initial, ..settings.clone() }, history.clone(), took)?;
    let first = values.shown(first);
    let option = typed(&first.json().to_string());
    Some(format!(
        "if keys start with {first}, the verdict is {}: --initial {option}",
        verdict.name()
    ))
}

/// The verdict, unless it is as bad as before. `took`: the time of the first check, which bounds this one.
fn check_again(mut settings: Settings, history: History, took: Duration) -> Option<Verdict> {
    let time = (2 * took).max(Duration::from_secs(2));
    settings.bounds.time = Some(settings.bounds.time.map_or(time, |given| given.min(time)));
    settings.ignored_fields = history.notes.unchecked_results.keys().cloned().collect();
    let verdict = check_history(&settings, history, "").ok()?.verdict;
    matches!(verdict, Verdict::Valid | Verdict::Vacuous).then_some(verdict)
}
