//! Transactions on several lists or registers. Their steps have the format of Elle.

use serde_json::{Value as Json, json};

use super::operation::{TXN, list, text};
use super::{
    Completion, Draws, Function, Hooks, Operation, PEAK_RATE, ProbedKeys, SeenValues, Workload,
    key_name,
};

/// Each read returns a list.
pub static APPEND: Workload = Workload {
    name: "append",
    help: "Append to lists and read them, in transactions on several keys",
    functions: &[Function::read(TXN, |txn, value| parse(txn, value, list))],
    is_basic: true,
    values: super::Values::Collected,
    peak_rate: PEAK_RATE,
    next: |draws, seen_values| {
        let (round, count) = (seen_values.round(), draws.random.usize(1..=STEPS_MAX));
        let steps = (0..count).map(|_| (draws.key_of_round(round), draws.element()));
        of(&APPEND, &Vec::from_iter(steps))
    },
    final_read: Some(|key| of(&APPEND, &[(key, None)])),
    final_write: |key, new| of(&APPEND, &[(key, Some(new))]),
    trial: |key| {
        let (txn, name) = (of(&APPEND, &[(key, Some("1".into())), (key, None)]), key_name(key));
        vec![(txn, Some(json!([["append", name, "1"], ["r", name, ["1"]]])))]
    },
    hooks: Hooks {
        search_weights: Some(super::SearchWeights { after_events: 2.0, otherwise: 2.0 }),
        erase_unseeded,
        probed_keys: Some(ProbedKeys::OF_ROUND),
        ..Hooks::PLAIN
    },
};

/// Each read returns a value, or null.
pub(crate) static RW_REGISTER: Workload = Workload {
    name: "rw-register",
    help: "Write and read single values, in transactions on several keys",
    functions: &[Function::read(TXN, |txn, value| parse(txn, value, text))],
    is_basic: false,
    values: super::Values::Replaced,
    peak_rate: PEAK_RATE,
    next: next_on_registers,
    final_read: Some(|key| of(&RW_REGISTER, &[(key, None)])),
    final_write: |key, new| of(&RW_REGISTER, &[(key, Some(new))]),
    trial: |key| {
        let txn = of(&RW_REGISTER, &[None, Some("1".into()), None].map(|new| (key, new)));
        let name = key_name(key);
        vec![(txn, Some(json!([["r", name, null], ["w", name, "1"], ["r", name, "1"]])))]
    },
    hooks: Hooks {
        erase_unseeded,
        observe: count_writes,
        probed_keys: Some(ProbedKeys {
            at: |place, _, seen_values| seen_values.rotation().key_at(place),
            write: |workload, key, draws, _| {
                of(workload, &[(key, None), (key, Some(draws.new_value()))])
            },
        }),
        ..Hooks::PLAIN
    },
};

/// The maximum number of steps. It is enough for every anomaly that has a name.
const STEPS_MAX: usize = 4;

/// Creates a transaction of one of these workloads. Each of its `steps`, at least one, has a key, and
/// a value unless it reads.
pub fn of(workload: &'static Workload, steps: &[(usize, Option<String>)]) -> Operation {
    let write = if *workload == APPEND { "append" } else { "w" };
    let step = |(key, new): &(usize, Option<String>)| {
        json!([if new.is_some() { write } else { "r" }, key_name(*key), new])
    };
    workload.call(TXN, steps[0].0, Json::from_iter(steps.iter().map(step)))
}

/// The value that the first of these steps writes or has read; of a list its last element. Null if there is none.
pub fn first_value(steps: &Json) -> &Json {
    match &steps[0][2] {
        Json::Array(elements) => elements.last().unwrap_or(&Json::Null),
        value => value,
    }
}

/// Most writes follow a read of their key. That shows the order of the writes, which the check would
/// otherwise have to search for.
fn next_on_registers(draws: &mut Draws, seen_values: &SeenValues) -> Operation {
    let (rotation, mut steps) = (seen_values.rotation(), Vec::new());
    for _ in 0..draws.random.usize(1..=STEPS_MAX) {
        let (key, new) = (rotation.key_at(draws.key()), draws.element());
        if new.is_some() && draws.random.u8(..4) > 0 {
            steps.push((key, None));
        }
        steps.push((key, new));
    }
    of(&RW_REGISTER, &steps)
}

fn count_writes(txn: &Operation, completion: &Completion, seen: &SeenValues) {
    for key in txn.written_keys().into_iter().filter(|_| completion.is_ok()) {
        seen.rotation().count_write(key);
    }
}

/// Takes the results of reads from a reply. `None` if it has other steps than the request; it may leave
/// out those that write. `result`: parses the result of one read.
fn parse(txn: &Operation, value: &Json, result: fn(&Json) -> Option<Json>) -> Option<Json> {
    let mut steps = txn.argument.as_array()?.clone();
    if value.get(steps.len()).is_some() {
        return None;
    }
    for (at, step) in steps.iter_mut().enumerate() {
        let differs = |part: usize| !value[at][part].is_null() && value[at][part] != step[part];
        let is_read = step[0] == "r";
        if differs(0) || (!is_read && differs(2)) {
            return None;
        }
        if is_read {
            step[2] = result(value[at].get(2)?)?;
        }
    }
    Some(steps.into())
}

/// Erases the keys, which depend on the time.
fn erase_unseeded(value: &mut Json) {
    for step in value.as_array_mut().into_iter().flatten() {
        step.get_mut(1).map(Json::take);
    }
}
