//! Additions to sets, and reads of all their elements.

use serde_json::json;

use super::operation::list;
use super::{Function, Hooks, Operation, PEAK_RATE, Workload};

/// A `read` returns a list.
pub static SET: Workload = Workload {
    name: "set",
    help: "Add elements to sets, and read all of them",
    functions: &[Function::read("read", |_, value| list(value.get(1)?)), Function::write("add")],
    is_basic: true,
    values: super::Values::Collected,
    peak_rate: PEAK_RATE,
    next: |draws, seen_values| {
        let key = draws.key_of_round(seen_values.round());
        draws.element().map_or(read(key), |new| add(key, new))
    },
    final_read: Some(read),
    final_write: add,
    trial: |key| vec![(add(key, "1".into()), None), (read(key), Some(json!(["1"])))],
    hooks: Hooks {
        // A set shows a lost write for the rest of the run. But it hides a write that is applied twice,
        // for which storms by the clock have many copies.
        search_weights: Some(super::SearchWeights { after_events: 3.5, otherwise: 0.15 }),
        probed_keys: Some(super::ProbedKeys::OF_ROUND),
        ..Hooks::PLAIN
    },
};

fn read(key: usize) -> Operation {
    SET.call("read", key, ())
}

fn add(key: usize, new: String) -> Operation {
    SET.call("add", key, new)
}
