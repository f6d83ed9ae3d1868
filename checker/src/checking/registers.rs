//! Checks registers, whose values are read, written, compared and set, or appended to.

use std::cmp::Reverse;
use std::io::{self, Write};

use quorate_consistency::explain::{Explainer, narrow_to_missed_writes};
use quorate_consistency::history::{Action, History, Operation, Rank, ReadError, Seen, Value};
use quorate_consistency::linearizability::{
    self, Cause, Evidence, Verdict, Violation, check_all_until, check_eventual, observed,
};
use serde_json::{Value as Json, json};

use super::json::{event, write_open};
use super::keys::{KeyType, KeyVerdict, Keys, Remarks};
use super::{Model, Settings, verdicts};

/// The keys in [`History::keys`].
pub(super) struct Register;

/// Checks all keys. Fails if the operations do not fit the model of `settings`.
pub(super) fn check(
    settings: &Settings,
    history: &mut History,
) -> Result<Keys<Register>, ReadError> {
    if settings.model.is_none()
        && let Some(line) = returned_list(history)
    {
        let why = "all reads return lists, but only single values were written, so this is not a \
                   register; if reads return all written values, it is a set: name the writes add";
        return Err(ReadError::malformed(line.into(), why));
    }
    let model = match (settings.model, history.counts.first_append) {
        (Some(model @ (Model::CasRegister | Model::EventualRegister)), Some(line)) => {
            let why = format!("f is append, but --model {} has no appends", model.name());
            return Err(ReadError::malformed(line, why));
        }
        (Some(Model::Object(kind)), _) if history.counts.operations > 0 => {
            let why = format!("expected operations on a {}, found registers", kind.name());
            return Err(ReadError::malformed(1, why));
        }
        (Some(Model::KvAppend), _) | (None, Some(_)) => Model::KvAppend,
        (Some(Model::EventualRegister), _) => Model::EventualRegister,
        _ => Model::CasRegister,
    };
    let initial = match (&settings.initial, model) {
        (Some(initial), _) => initial.as_deref(),
        (None, Model::KvAppend) if !has_missing(history) => Some(&b""[..]),
        (None, _) => None,
    };
    let mut initial = initial.map_or(Value::MISSING, |bytes| history.values.intern(bytes));
    let mut verdicts = check_keys(settings, model, history, initial);

    // The first value is only a guess, so a violation must also exist with the other one.
    let is_guess = settings.initial.is_none() && model == Model::KvAppend;
    if is_guess && verdicts.iter().any(|verdict| matches!(verdict, Ok(Verdict::Invalid { .. }))) {
        let empty = history.values.intern(b"");
        let other = if initial == empty { Value::MISSING } else { empty };
        if may_explain_more(history, initial, other) {
            let again = check_keys(settings, model, history, other);
            if Fit::of(&again) > Fit::of(&verdicts) {
                initial = other;
                verdicts = again;
            }
        }
    }

    for (key, verdict) in history.keys.iter().zip(&mut verdicts) {
        if let Ok(Verdict::Invalid { violations, .. }) = verdict {
            narrow_to_missed_writes(history, key, initial, violations);
        }
    }
    Ok(Keys { model, initial, verdicts, omitted: Vec::new(), remarks: Remarks::default() })
}

impl KeyType for Register {
    type Witness = Vec<u32>;
    type Violation = Violation;

    fn name(history: &History, at: usize) -> Option<&[u8]> {
        history.keys[at].key.as_deref()
    }

    /// Whether no operation returned anything. Such a history is linearizable, whatever the system
    /// did.
    fn is_vacuous(history: &History) -> bool {
        let has_result = |operation: &Operation| {
            let is_blind = matches!(operation.action, Action::Write(_) | Action::Append(_));
            !operation.is_indeterminate() && !is_blind
        };
        !history.keys.iter().flat_map(|key| &key.operations).any(has_result)
    }

    fn cause(violation: &Violation) -> &'static str {
        violation.cause.name()
    }

    fn shows_at(violation: &Violation) -> Rank {
        violation.shows_at()
    }

    fn explain(history: &History, at: usize, violation: &Violation) -> verdicts::Violation {
        let words = explainer(history, at).explain(violation);
        verdicts::Violation {
            conflicting: violation.conflicting,
            missed_write: match violation.cause {
                Cause::Stale | Cause::LostWrite => violation.conflicting,
                _ => None,
            },
            is_permanent: explainer(history, at).lost_value(violation).is_some(),
            shows_at: violation.shows_at(),
            ..verdicts::Violation::new(
                violation.cause.name(),
                words.sentence,
                words.operations,
                Some(words.offending),
            )
        }
    }

    fn violation_json(history: &History, at: usize, violation: &Violation) -> Json {
        let explainer = explainer(history, at);
        let evidence = violation.evidence.iter().map(|one| evidence(&explainer, one));
        json!({
            "cause": violation.cause.name(),
            "sentence": explainer.sentence(violation),
            "core": evidence.collect::<Vec<Json>>(),
            "accused": violation.offending,
            "against": violation.conflicting,
        })
    }

    /// Writes the operations one by one: as a tree in memory, a witness would take ten times the
    /// memory of the history.
    fn write_valid(
        history: &History,
        at: usize,
        verdict: Json,
        witness: &Vec<u32>,
        out: &mut dyn Write,
    ) -> io::Result<()> {
        let explainer = explainer(history, at);
        write_open(out, &verdict)?;
        out.write_all(b",\"witness\":[")?;
        for (index, &placed) in witness.iter().enumerate() {
            if index > 0 {
                out.write_all(b",")?;
            }
            let placed = &explainer.key.operations[placed as usize];
            serde_json::to_writer(&mut *out, &operation(&explainer, placed))?;
        }
        out.write_all(b"]}")
    }
}

fn explainer(history: &History, at: usize) -> Explainer<'_> {
    Explainer { history, key: &history.keys[at] }
}

/// The verdict on each key, if all start with `initial`.
fn check_keys(
    settings: &Settings,
    model: Model,
    history: &History,
    initial: Value,
) -> Vec<KeyVerdict<Register>> {
    match settings.deadline {
        _ if model == Model::EventualRegister => {
            history.keys.iter().map(|key| Ok(check_eventual(key, initial))).collect()
        }
        Some(deadline) => check_all_until(history, initial, &settings.bounds, deadline),
        None => linearizability::check_all(history, initial, &settings.bounds),
    }
}

/// How well an initial value explains a history. A greater fit has fewer invalid keys, or a later
/// first violation.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Fit {
    invalid_keys: Reverse<usize>,
    first_violation: Rank,
}

impl Fit {
    fn of(verdicts: &[KeyVerdict<Register>]) -> Fit {
        let firsts = verdicts.iter().flatten().filter_map(|verdict| verdict.violations().first());
        let ranks = firsts.map(Violation::shows_at);
        Fit {
            invalid_keys: Reverse(ranks.clone().count()),
            first_violation: ranks.min().unwrap_or(Rank::NEVER),
        }
    }
}

/// Whether an operation is possible on a key that starts with `other`, but not with `first`.
fn may_explain_more(history: &History, first: Value, other: Value) -> bool {
    let mut operations = history.keys.iter().flat_map(|key| &key.operations);
    operations.any(|operation| match operation.action {
        Action::Cas { old, seen: Seen::NotOld, .. } => old == first,
        action => observed(&action) == Some(other),
    })
}

/// Whether an operation found that its key was missing. Then keys are probably missing at first.
fn has_missing(history: &History) -> bool {
    let mut operations = history.keys.iter().flat_map(|key| &key.operations);
    operations.any(|op| !op.is_indeterminate() && observed(&op.action) == Some(Value::MISSING))
}

/// The line of the first read that returned a list or set, if all reads did so although no such
/// value was written. Otherwise `None`.
fn returned_list(history: &History) -> Option<u32> {
    let (mut first, mut has_write) = (None, false);
    for operation in history.keys.iter().flat_map(|key| &key.operations) {
        let (value, is_read) = match operation.action {
            Action::Read(value) => (value, true),
            Action::Write(value) | Action::Cas { new: value, .. } => (value, false),
            Action::Append(_) => return None,
        };
        if value == Value::MISSING {
            continue;
        }
        let shown = history.values.shown(value).to_string();
        if is_read != (shown.starts_with('[') || shown.starts_with("#{")) {
            return None;
        }
        first = first.or(is_read.then_some(operation.complete));
        has_write |= !is_read;
    }
    history.events.line(first.filter(|_| has_write)?)
}

fn evidence(explainer: &Explainer<'_>, evidence: &Evidence) -> Json {
    let mut line = operation(explainer, &evidence.operation);
    if evidence.counts_as != evidence.operation {
        line["counts_as"] = operation(explainer, &evidence.counts_as);
    }
    if let Some(witness) = evidence.shown_by {
        line["shown_by"] = json!(witness);
    }
    line
}

/// An operation in the format of recorded histories, with the lines and times of its events.
fn operation(explainer: &Explainer<'_>, operation: &Operation) -> Json {
    let history = explainer.history;
    let value = |value: Value| history.values.shown(value).json();
    let (function, argument) = match operation.action {
        Action::Read(seen) => ("read", value(seen)),
        Action::Write(Value::MISSING) => ("delete", Json::Null),
        Action::Write(new) => ("write", value(new)),
        Action::Cas { old, new, .. } => ("cas", json!([value(old), value(new)])),
        Action::Append(tail) => ("append", value(tail)),
    };
    let mut line = json!({
        "process": operation.process,
        "f": function,
        "value": argument,
        "invoked": event(history, operation.invoke),
        "completed": event(history, operation.complete),
    });
    if let Some(node) = history.events.node(operation.invoke, operation.complete) {
        line["node"] = json!(node);
    }
    if let Action::Cas { seen, .. } = operation.action {
        match seen {
            Seen::Matched => {}
            Seen::Current(Value::MISSING) => line["error"] = json!(["missing"]),
            Seen::Current(current) => line["error"] = json!(["mismatch", value(current)]),
            Seen::NotOld => line["error"] = json!(["mismatch"]),
        }
    }
    line
}
