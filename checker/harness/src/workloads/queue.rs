//! Queues: first in, first out. After the load they are drained, so that every lost element shows.

use serde_json::json;

use super::operation::{list, text};
use super::{Draws, Function, Hooks, Operation, Origin, PEAK_RATE, SeenValues, Workload};

/// A `dequeue` returns null if the queue is empty, and so does not count as a write. A `drain` returns
/// a list.
pub static QUEUE: Workload = Workload {
    name: "queue",
    help: "Enqueue and dequeue elements: first in, first out",
    functions: &[
        Function::write("enqueue"),
        Function::read("dequeue", |_, value| text(value.get(1)?)),
        Function {
            origin: Origin::Final,
            ..Function::read("drain", |_, value| list(value.get(1)?))
        },
    ],
    is_basic: false,
    values: super::Values::Collected,
    peak_rate: PEAK_RATE,
    next,
    final_read: Some(|key| QUEUE.call("drain", key, ())),
    final_write: |key, new| QUEUE.call("enqueue", key, new),
    trial: |key| {
        let enqueues = ["1", "2", "3"].map(|new| (QUEUE.call("enqueue", key, new), None));
        let takes =
            [("dequeue", json!("1")), ("drain", json!(["2", "3"])), ("dequeue", json!(null))];
        [enqueues, takes.map(|(name, result)| (QUEUE.call(name, key, ()), Some(result)))].concat()
    },
    hooks: Hooks { probed_keys: Some(super::ProbedKeys::OF_ROUND), ..Hooks::PLAIN },
};

/// A client that stays at one node only enqueues. It has many timeouts, and each dequeue with an
/// unknown outcome would excuse a lost element.
fn next(draws: &mut Draws, seen_values: &SeenValues) -> Operation {
    let key = draws.key_of_round(seen_values.round());
    if draws.is_pinned || draws.random.u8(..5) == 0 {
        QUEUE.call("enqueue", key, draws.new_value())
    } else {
        QUEUE.call("dequeue", key, ())
    }
}
