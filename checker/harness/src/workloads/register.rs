//! Reads, writes, deletes and compare-and-sets of single values.

use serde_json::{Value as Json, json};

use super::operation::text;
use super::{Completion, Draws, Found, Function, Hooks, Operation, Origin, SeenValues, Workload};

/// A `cas` has the argument `[old, new]`. Its result is null, unless the store reports another new value.
pub static REGISTER: Workload = Workload {
    name: "register",
    help: "Read, write, and compare and set single values",
    functions: &[
        Function::read("read", |_, value| text(value.get(1)?)),
        Function::write("write"),
        Function { may_be_refused: true, ..Function::write("cas") },
        Function { origin: Origin::Optional, ..Function::write("delete") },
    ],
    is_basic: true,
    values: super::Values::Replaced,
    peak_rate: 2_000,
    next,
    final_read: Some(read),
    final_write: write,
    trial: |key| vec![(write(key, "1".into()), None), (read(key), Some("1".into()))],
    hooks: Hooks {
        search_weights: Some(super::SearchWeights { after_events: 1.0, otherwise: 1.0 }),
        // The expected value of a compare-and-set.
        erase_unseeded: |value| drop(value.pointer_mut("/1/0").map(Json::take)),
        observe,
        contradiction,
        ..Hooks::PLAIN
    },
};

/// Creates a read.
pub fn read(key: usize) -> Operation {
    REGISTER.call("read", key, ())
}

/// Creates a write.
pub fn write(key: usize, new: String) -> Operation {
    REGISTER.call("write", key, new)
}

/// Creates a delete.
pub fn delete(key: usize) -> Operation {
    REGISTER.call("delete", key, ())
}

/// Creates a compare-and-set. `old`: `None` for a missing key.
pub fn cas(key: usize, old: Option<&str>, new: &str) -> Operation {
    REGISTER.call("cas", key, json!([old, new]))
}

/// The expected and the new value of a compare-and-set.
pub fn swap(cas: &Operation) -> (Option<&str>, &str) {
    (cas.argument[0].as_str(), cas.argument[1].as_str().unwrap_or_default())
}

fn next(draws: &mut Draws, seen_values: &SeenValues) -> Operation {
    let (key, choice) = (draws.key(), draws.random.u8(..10));
    if draws.is_pinned || (choice < 4 && !draws.replaces_read()) {
        return read(key);
    }
    let new = draws.new_value();
    if choice < 7 || draws.lacks_cas {
        return write(key, new);
    }
    let [last, before] = seen_values.of(key);
    let old = if draws.random.u8(..4) == 0 { before } else { last };
    cas(key, old.as_deref(), &new)
}

fn observe(operation: &Operation, completion: &Completion, seen: &SeenValues) {
    let value = match (completion, operation.function.name) {
        (Completion::Ok(_), "write") => Some(operation.text()),
        (Completion::Ok(_), "cas") => Some(swap(operation).1),
        (Completion::Ok(found), _) => found.as_str(),
        (Completion::Mismatch(Found::Value(found)), _) => Some(found.as_str()),
        (Completion::Mismatch(Found::Missing), _) => None,
        _ => return,
    };
    seen.record(operation.key, value.map(String::from));
}

/// A compare-and-set succeeded, but returned another value than its new one. A read of that value
/// could be legal, so this is recorded as a read of a value that no client wrote.
fn contradiction(process: u64, operation: &Operation, now: &Json) -> Option<(Operation, Json)> {
    let (now, (_, new)) =
        (now.as_str().filter(|_| operation.function.name == "cas")?, swap(operation));
    let wrong = format!("{now}, returned to process {process} by a cas that wrote {new}");
    Some((read(operation.key), wrong.into()))
}
