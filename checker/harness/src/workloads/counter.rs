//! Counters that start at 0. All adds are of 1, because the check then needs no search.

use super::operation::integer;
use super::{Completion, Function, Hooks, Operation, PEAK_RATE, Workload, number};

/// A `read` completes with [`sum`]. Null would not show that the key is a counter, and not a set.
pub static COUNTER: Workload = Workload {
    name: "counter",
    help: "Add to counters, and read them",
    functions: &[
        Function::read("read", |_, value| match value.get(1)? {
            sum if sum.is_null() => Some(0.into()),
            sum => Some(integer(sum)?.into()),
        }),
        Function::write("add"),
    ],
    is_basic: false,
    values: super::Values::Fixed,
    peak_rate: PEAK_RATE,
    next: |draws, _| {
        let key = draws.key();
        if !draws.is_pinned && draws.random.u8(..4) > 0 { add(key) } else { read(key) }
    },
    final_read: Some(read),
    final_write: |key, _| add(key),
    trial: |key| vec![(add(key), None), (add(key), None), (read(key), Some(2.into()))],
    hooks: Hooks {
        search_weights: Some(super::SearchWeights { after_events: 0.5, otherwise: 0.5 }),
        ..Hooks::PLAIN
    },
};

/// The completion of a read. `stored`: the text of the counter; `None` if it is missing.
pub fn sum(stored: Option<&str>) -> Completion {
    Completion::Ok(number(stored.unwrap_or("0")))
}

/// The text of a counter after an add, for stores that cannot add. `stored`: its text before; `None`
/// if it is missing. Fails with the completion if that is not a number.
pub fn incremented(stored: Option<&str>) -> Result<String, Completion> {
    let sum =
        stored.map_or(Some(0), |sum| sum.parse::<i64>().ok()).and_then(|sum| sum.checked_add(1));
    let refused = || Completion::NotExecuted(format!("the counter {stored:?} is not a number"));
    sum.map(|sum| sum.to_string()).ok_or_else(refused)
}

fn read(key: usize) -> Operation {
    COUNTER.call("read", key, ())
}

fn add(key: usize) -> Operation {
    COUNTER.call("add", key, 1)
}
