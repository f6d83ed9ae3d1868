//! Single operations on registers as transactions of one key, so that they can be checked at weaker
//! levels than linearizability. `strong-session-serializable` is then sequential consistency.

use hashbrown::{HashMap, HashSet};

use super::builder::READ_OTHER;
use super::{Builder, Outcome, Transactions};
use crate::history::event::Datum;
use crate::history::values::NO_STRING;
use crate::history::{Action, History, Operation, Rank, ReadError, Seen, Value};

impl Transactions {
    /// Converts the operations in [`History::keys`]. Fails if there are appends, which do not show
    /// the value that they wrote. `starts_missing`: whether no key has an initial value.
    #[doc(hidden)]
    pub fn of_registers(
        history: &History,
        starts_missing: bool,
    ) -> Result<Transactions, ReadError> {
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
        let confirmed = if starts_missing { confirmed_swaps(history) } else { HashSet::new() };
        let mut builder = Builder::of_registers();
        for (key, operation) in operations {
            let line = history.events.line(operation.invoke).map_or(0, u64::from);
            let has_happened =
                !operation.is_indeterminate() || confirmed.contains(&operation.invoke);
            let steps =
                steps(operation, has_happened).into_iter().flatten().map(|(function, value)| {
                    (line, function, key, history.values.bytes(value).map_or(Datum::Nil, datum))
                });
            let outcome = if has_happened { Outcome::Committed } else { Outcome::Indeterminate };
            builder.add_unordered(operation.process, operation.invoke, outcome, steps)?;
            builder.set_completion(operation.complete);
        }
        builder.into_transactions(&history.events)
    }
}

/// The invocations of the indeterminate compare-and-sets that have certainly found their old value: each alone
/// has written a value that was read. Only the last operation of a process counts, because a later one need
/// not follow it.
fn confirmed_swaps(history: &History) -> HashSet<Rank> {
    let mut latest: HashMap<u64, Rank> = HashMap::new();
    for operation in history.keys.iter().flat_map(|key| &key.operations) {
        let rank = latest.entry(operation.process).or_insert(operation.invoke);
        *rank = operation.invoke.max(*rank);
    }

    let mut confirmed = HashSet::new();
    for key in &history.keys {
        let mut writers: HashMap<Value, Vec<&Operation>> = HashMap::new();
        let mut read = Vec::new();
        for operation in &key.operations {
            for step in steps(operation, !operation.is_indeterminate()).into_iter().flatten() {
                match step {
                    ("w", value) => writers.entry(value).or_default().push(operation),
                    ("r", value) => read.push(value),
                    _ => {}
                }
            }
        }
        writers.remove(&Value::MISSING);

        while let Some(value) = read.pop() {
            if let Some(&[writer]) = writers.remove(&value).as_deref()
                && let Action::Cas { old, .. } = writer.action
                && writer.is_indeterminate()
            {
                read.push(old);
                if latest[&writer.process] == writer.invoke {
                    confirmed.insert(writer.invoke);
                }
            }
        }
    }
    confirmed
}

/// The functions and the values of the steps of an operation, as far as they are known.
fn steps(operation: &Operation, has_happened: bool) -> [Option<(&'static str, Value)>; 2] {
    let read = |value| has_happened.then_some(("r", value));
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
