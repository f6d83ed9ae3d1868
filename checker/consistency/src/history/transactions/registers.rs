//! Single operations on registers as transactions of one key, so that they can be checked at weaker
//! levels than linearizability. `strong-session-serializable` is then sequential consistency.

use super::builder::READ_OTHER;
use super::{Builder, Outcome, Transactions};
use crate::history::event::Datum;
use crate::history::values::NO_STRING;
use crate::history::{Action, History, Operation, ReadError, Seen, Value};

impl Transactions {
    /// Converts the operations in [`History::keys`]. Fails if there are appends, which do not show
    /// the value that they wrote.
    #[doc(hidden)]
    pub fn of_registers(history: &History) -> Result<Transactions, ReadError> {
        if let Some(line) = history.counts.first_append {
            return Err(ReadError::malformed(
                line,
                "--consistency does not apply to appends to strings",
            ));
        }
        let keys = history.keys.iter().flat_map(|key| {
            let name = key.key.as_deref().map_or(Datum::Symbol("register"), datum);
            key.operations.iter().map(move |operation| (name, operation))
        });
        let mut operations: Vec<_> = keys.collect();
        operations.sort_unstable_by_key(|(_, operation)| operation.invoke);
        let mut builder = Builder::of_registers();
        for (key, operation) in operations {
            let line = history.events.line(operation.invoke).map_or(0, u64::from);
            let steps = steps(operation).into_iter().flatten().map(|(function, value)| {
                (line, function, key, history.values.bytes(value).map_or(Datum::Nil, datum))
            });
            let outcome = match operation.is_indeterminate() {
                true => Outcome::Indeterminate,
                false => Outcome::Committed,
            };
            builder.add_unordered(operation.process, operation.invoke, outcome, steps)?;
            builder.set_completion(operation.complete);
        }
        builder.into_transactions(&history.events)
    }
}

/// The functions and the values of the steps of an operation, as far as they are known.
fn steps(operation: &Operation) -> [Option<(&'static str, Value)>; 2] {
    let read = |value| (!operation.is_indeterminate()).then_some(("r", value));
    match operation.action {
        Action::Read(value) => [read(value), None],
        Action::Write(new) | Action::Append(new) => [None, Some(("w", new))],
        Action::Cas { old, new, seen: Seen::Matched } => [read(old), Some(("w", new))],
        Action::Cas { old, seen: Seen::Current(found), .. } => {
            [read(found), (found == old).then_some((READ_OTHER, old))]
        }
        Action::Cas { old, seen: Seen::NotOld, .. } => [None, Some((READ_OTHER, old))],
    }
}

/// The datum whose bytes these are.
fn datum(bytes: &[u8]) -> Datum<'_> {
    let text = |bytes| str::from_utf8(bytes).expect("histories are UTF-8");
    match bytes.split_first() {
        Some((&NO_STRING, spelling)) => Datum::Other(text(spelling)),
        _ => Datum::String(text(bytes)),
    }
}
