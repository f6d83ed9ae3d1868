//! Checks sets, queues and other objects.

use std::io::{self, Write};

use quorate_consistency::explain::prefix;
use quorate_consistency::history::objects::{Data, Function};
use quorate_consistency::history::{History, Rank, ReadError, Value, total};
use quorate_consistency::linearizability::{Bounds, Limit};
use quorate_consistency::objects::{
    Causes, Kind, Opening, Verdict as OfKey, Violation, check_from, check_opened, final_reads,
};
use serde_json::{Value as Json, json};

use super::json::operation;
use super::keys::{KeyType, KeyVerdict, Keys, Remarks};
use super::verdicts::Verdicts;
use super::{Model, Settings, verdicts};
use crate::exit_code::Verdict;

/// The keys in [`History::objects`].
pub(super) struct Object;

/// Checks all objects. Fails if an operation does not fit the object.
pub(super) fn check(settings: &Settings, history: &History) -> Result<Keys<Object>, ReadError> {
    let kind = match settings.model {
        Some(Model::Object(kind)) => kind,
        Some(_) => {
            let why = "these are operations of other objects; omit --model";
            return Err(ReadError::malformed(1, why));
        }
        None => kind_of(history),
    };
    let initial = initial(settings, kind)?;
    let opening = if kind == Kind::Bank { opening(settings) } else { None };
    let check = |at: usize, bounds: &Bounds| {
        let (object, values) = (&history.objects[at], &history.values);
        let mut omitted = Causes::new();
        let verdict = match &opening {
            Some(opening) => {
                let finals = final_reads(object, history, settings.final_phase);
                check_opened(opening, object, values, &finals, bounds, &mut omitted)
            }
            None => check_from(kind, object, values, initial, bounds, &mut omitted),
        };
        verdict.map(|verdict| (verdict, omitted))
    };
    let checked = settings.check_in_shares(history.objects.len(), check, |one| is_late(&one.0));
    let (verdicts, omitted) =
        checked.map_err(|misfit| malformed(history, misfit))?.into_iter().unzip();
    let remarks = Remarks { initial, ..Remarks::default() };
    let mut keys =
        Keys { model: Model::Object(kind), initial: Value::MISSING, verdicts, omitted, remarks };
    if kind == Kind::Bank && opening.is_none() && keys.verdict(history) == Verdict::Valid {
        let summary = "only totals and signs are checked; for transfers, give --initial BALANCES";
        keys.remarks.summary = Some(String::from(summary));
    }
    Ok(keys)
}

/// Whether the search ran out of time.
pub(super) fn is_late(verdict: &KeyVerdict<Object>) -> bool {
    matches!(verdict, Ok(OfKey::Unknown(undecided)) if undecided.limit == Limit::Time)
}

/// The error for an event that does not fit its object.
pub(super) fn malformed(history: &History, (rank, why): (Rank, String)) -> ReadError {
    ReadError::malformed(history.events.line(rank).map_or(0, u64::from), why)
}

/// The first value of a counter, or the total of a bank. Fails if `--initial` does not fit `kind`.
pub(super) fn initial(settings: &Settings, kind: Kind) -> Result<Option<i128>, ReadError> {
    let Some(Some(bytes)) = &settings.initial else { return Ok(None) };
    let is_number = bytes.last().is_some_and(u8::is_ascii_digit);
    let why = match (kind, total(bytes)) {
        (Kind::Bank, Some(total)) => return Ok(Some(total)),
        (Kind::Counter, Some(number)) if is_number => return Ok(Some(number)),
        (Kind::Bank, _) => "--initial of a bank is its total, or a list or a map of whole balances",
        (Kind::Counter, _) => "--initial of a counter is a whole number",
        _ => {
            "--initial is for registers, transactions, counters and banks; other objects are empty at first"
        }
    };
    Err(ReadError::malformed(1, why))
}

/// The opening balances of banks, if they are known.
fn opening(settings: &Settings) -> Option<Opening> {
    match &settings.initial {
        Some(given) => Opening::parse(given.as_deref()?),
        None => settings.opening.clone(),
    }
}

impl KeyType for Object {
    type Witness = Option<Vec<Rank>>;
    type Violation = Violation;

    fn name(history: &History, at: usize) -> Option<&[u8]> {
        history.objects[at].key.as_deref()
    }

    /// Whether no operation returned a result that could contradict others. Leaves out reads that
    /// returned nil, because nil shows nothing about accounts, and little about other objects.
    fn is_vacuous(history: &History) -> bool {
        let mut operations = history.objects.iter().flat_map(|object| &object.operations);
        !operations.any(|operation| {
            let has_result = match operation.action.function {
                Function::Read => operation.action.data != Data::Nil,
                Function::Acquire | Function::Release => true,
                function => function.returns_data(),
            };
            has_result && !operation.is_indeterminate()
        })
    }

    fn cause(found: &Violation) -> &'static str {
        found.cause.name()
    }

    fn shows_at(found: &Violation) -> Rank {
        verdicts::shows_at(&found.operations)
    }

    fn explain(history: &History, at: usize, found: &Violation) -> verdicts::Violation {
        let violation = quorate_consistency::explain::add_failed_insertion(
            history,
            &history.objects[at],
            found,
        );
        let sentence = prefix(Object::name(history, at)) + &violation.sentence;
        let rows = violation.operations;
        let missed_write = rows.iter().position(|row| Some(row.invoke) == found.missed_write);
        let words =
            verdicts::Violation::new(found.cause.name(), sentence, rows, Some(violation.offending));
        verdicts::Violation { missed_write, conflicting: missed_write, ..words }
            .explained(found.explanation.as_ref())
    }

    fn violation_json(history: &History, _: usize, found: &Violation) -> Json {
        let operations = found.operations.iter().map(|row| operation(history, row));
        let mut json = json!({
            "cause": found.cause.name(),
            "sentence": found.sentence,
            "operations": operations.collect::<Vec<Json>>(),
        });
        if let Some(explanation) = &found.explanation {
            json["accused"] = json!(explanation.offending);
            json["reasons"] = json!(explanation.reasons);
        }
        json
    }

    /// The witness consists of the lines of the invocations, in a legal order.
    fn write_valid(
        history: &History,
        _: usize,
        mut verdict: Json,
        witness: &Option<Vec<Rank>>,
        out: &mut dyn Write,
    ) -> io::Result<()> {
        let line = |rank: &Rank| history.events.line(*rank);
        let lines = witness.as_ref().map(|order| order.iter().map(line).collect::<Vec<_>>());
        verdict["witness"] = json!(lines);
        Ok(serde_json::to_writer(out, &verdict)?)
    }
}

/// Whether `history`, which consists only of reads, has to be checked as sets or other objects, not
/// as registers. For example, a set explains a read of an empty collection, but a register needs a
/// write for it.
pub(super) fn explain_reads(settings: &Settings, history: &History) -> bool {
    let is_valid = |verdict: &_| matches!(verdict, Ok(OfKey::Valid { .. }));
    match (settings.model, &settings.initial) {
        (Some(model), _) => matches!(model, Model::Object(_)),
        (None, Some(_)) => false,
        (None, None) => {
            !Object::is_vacuous(history)
                && check(settings, history).is_ok_and(|keys| keys.verdicts.iter().all(is_valid))
        }
    }
}

/// Returns the kind of object that has the operations of `history`. Sets and counters differ only
/// in what reads return; without a result, nothing can contradict either.
fn kind_of(history: &History) -> Kind {
    let operations =
        history.objects.iter().flat_map(|object| object.operations.iter().chain(&object.failed));
    // The balances of a bank may look like the elements of a set.
    if operations.clone().any(|operation| operation.action.function == Function::Transfer) {
        return Kind::Bank;
    }
    let mut kinds = operations.filter_map(|operation| {
        match (operation.action.function, &operation.action.data) {
            (Function::Read, Data::One(_)) => Some(Kind::Counter),
            (Function::Read, Data::Many(_)) => Some(Kind::Set),
            (Function::Read, Data::Map(_)) | (Function::Transfer, _) => Some(Kind::Bank),
            (Function::Acquire | Function::Release, _) => Some(Kind::Mutex),
            (Function::Enqueue | Function::Dequeue | Function::Drain, _) => Some(Kind::Queue),
            _ => None,
        }
    });
    kinds.next().unwrap_or(Kind::Set)
}
