//! The ten workloads of Maelstrom, with the operations that its histories have. Keys and values are the
//! integers that the nodes get. All clients read and write.

use serde_json::{Value as Json, json};

use super::operation::TXN;
use super::{
    Completion, Draws, Function, Hooks, Operation, PEAK_RATE, ProbedKeys, SeenValues, Settling,
    Values, Workload,
};

mod final_polls;
mod numbers;

pub use final_polls::{FinalPolls, Progress};
pub(super) use numbers::Numbers;
pub use numbers::Shape;

/// All of them; the first is the default.
pub static ALL: &[&Workload] = &[
    &LIN_KV,
    &ECHO,
    &UNIQUE_IDS,
    &BROADCAST,
    &G_SET,
    &G_COUNTER,
    &PN_COUNTER,
    &KAFKA,
    &LIST_APPEND,
    &RW_REGISTER,
];

/// The values of final writes start here, above all others.
const FINAL_VALUES: u64 = 1_000_000_000;

/// Number of keys in one final poll. A node may need a request to a service for each.
const POLLED_KEYS: usize = 32;

const READ: Function = with_result("read");

/// Keys and values come from counters that all clients share.
const HOOKS: Hooks = Hooks {
    erase_unseeded: |value| *value = Json::Null,
    with_key: |_, value| value.clone(),
    probed_keys: None,
    ..Hooks::PLAIN
};

static ECHO: Workload = Workload {
    name: "echo",
    help: "Maelstrom: return each request",
    functions: &[with_result("echo")],
    next: |draws, _| ECHO.call("echo", 0, format!("Please echo {}", draws.random.u8(..128))),
    final_write: |_, text| ECHO.call("echo", 0, text),
    ..plain()
};

static UNIQUE_IDS: Workload = Workload {
    name: "unique-ids",
    help: "Maelstrom: generate ids that all differ",
    functions: &[with_result("generate")],
    next: |_, _| UNIQUE_IDS.call("generate", 0, ()),
    final_write: |_, _| UNIQUE_IDS.call("generate", 0, ()),
    ..plain()
};

/// Defines a workload that changes one object and reads it, and whose nodes agree in the end. As in Maelstrom,
/// one of `$of` operations is a change; the figure of messages for each operation depends on that.
macro_rules! eventual {
    ($item:ident, $name:literal, $help:literal, $write:literal, $of:literal, $argument:expr) => {
        static $item: Workload = Workload {
            name: $name,
            help: $help,
            functions: &[READ, Function::write($write)],
            next: |draws, seen| {
                let argument: fn(&mut Draws, &SeenValues) -> Json = $argument;
                match draws.random.u8(..$of) == 0 {
                    true => $item.call($write, 0, argument(draws, seen)),
                    false => $item.call("read", 0, ()),
                }
            },
            final_write: |_, text| $item.call($write, 0, final_value(&text)),
            hooks: Hooks {
                settling: Some(Settling {
                    first: |_| vec![$item.call("read", 0, ())],
                    polls: |_| None,
                }),
                ..HOOKS
            },
            ..plain()
        };
    };
}

eventual!(
    BROADCAST,
    "broadcast",
    "Maelstrom: bring each message to all nodes",
    "broadcast",
    2,
    element
);
eventual!(G_SET, "g-set", "Maelstrom: a set that only grows", "add", 2, element);
eventual!(G_COUNTER, "g-counter", "Maelstrom: a counter that only grows", "add", 3, |draws, _| {
    draws.random.i64(0..5).into()
});
eventual!(
    PN_COUNTER,
    "pn-counter",
    "Maelstrom: a counter that grows and shrinks",
    "add",
    2,
    |draws, _| { draws.random.i64(-5..5).into() }
);

static KAFKA: Workload = Workload {
    name: "kafka",
    help: "Maelstrom: send to logs, poll them, and commit offsets",
    functions: &[
        Function { writes: true, ..with_result("send") },
        with_result("poll"),
        with_result("assign"),
    ],
    next: next_on_logs,
    final_write: |key, text| send(key, final_value(&text)),
    hooks: Hooks {
        settling: Some(Settling {
            first: |keys| Vec::from_iter(0..keys).chunks(POLLED_KEYS).map(assign).collect(),
            polls: |assigned| Some(FinalPolls::after(assigned)),
        }),
        ..HOOKS
    },
    ..plain()
};

static LIN_KV: Workload = Workload {
    name: "lin-kv",
    help: "Maelstrom: a linearizable key-value store",
    functions: &[
        READ,
        Function::write("write"),
        Function { may_be_refused: true, ..Function::write("cas") },
    ],
    next: next_on_registers,
    final_read: Some(|key| LIN_KV.call("read", key, ())),
    final_write: |key, text| LIN_KV.call("write", key, final_value(&text)),
    hooks: Hooks {
        observe,
        with_key: |key, value| json!([key, value]),
        probed_keys: Some(ProbedKeys {
            write: |workload, key, _, seen| workload.call("write", key, register_value(seen)),
            ..ProbedKeys::FIXED
        }),
        ..HOOKS
    },
    ..plain()
};

/// Defines a workload of transactions whose steps read, or write with this function.
macro_rules! transactions {
    ($item:ident, $name:literal, $help:literal, $write:literal) => {
        static $item: Workload = Workload {
            name: $name,
            help: $help,
            functions: &[with_result(TXN)],
            next: |draws, seen| transaction(&$item, $write, draws, seen),
            final_read: Some(|key| $item.call(TXN, key, json!([["r", key, null]]))),
            final_write: |key, text| {
                $item.call(TXN, key, json!([[$write, key, final_value(&text)]]))
            },
            ..plain()
        };
    };
}

transactions!(LIST_APPEND, "txn-list-append", "Maelstrom: transactions on lists", "append");
transactions!(RW_REGISTER, "txn-rw-register", "Maelstrom: transactions on registers", "w");

/// The workload that stands for the checker's own of this name.
pub fn in_place_of(name: &str) -> Option<&'static Workload> {
    match name {
        "register" => Some(&LIN_KV),
        "append" => Some(&LIST_APPEND),
        "rw-register" => Some(&RW_REGISTER),
        _ => None,
    }
}

/// The fields that most of these workloads share. Each replaces the first three, `next` and `final_write`.
const fn plain() -> Workload {
    Workload {
        name: "",
        help: "",
        functions: &[],
        is_basic: false,
        values: Values::Fixed,
        peak_rate: PEAK_RATE,
        next: |_, _| unreachable!("each workload has its own"),
        final_read: None,
        final_write: |_, _| unreachable!("each workload has its own"),
        trial: |_| Vec::new(),
        hooks: HOOKS,
    }
}

const fn with_result(name: &'static str) -> Function {
    Function::read(name, |_, result| Some(result.clone()))
}

/// The integer for a unique text of the final checks, such as `final.3.1`.
fn final_value(text: &str) -> u64 {
    let tries = text.split('.').nth(2).and_then(|tries| tries.parse::<u64>().ok());
    FINAL_VALUES + tries.unwrap_or(0)
}

fn element(_: &mut Draws, seen: &SeenValues) -> Json {
    seen.numbers().next_value().into()
}

/// Zero is left out: it is what a node in Go returns for a missing key.
fn register_value(seen: &SeenValues) -> u64 {
    seen.numbers().next_value() + 1
}

fn next_on_registers(draws: &mut Draws, seen: &SeenValues) -> Operation {
    let (key, choice, is_stale) = (draws.key(), draws.random.u8(..10), draws.random.u8(..4) == 0);
    if choice < 4 {
        return LIN_KV.call("read", key, ());
    }
    let new = register_value(seen);
    if choice < 7 {
        return LIN_KV.call("write", key, new);
    }
    let old = seen.of(key)[usize::from(is_stale)].as_ref().and_then(|old| old.parse::<u64>().ok());
    LIN_KV.call("cas", key, json!([old.unwrap_or(new), new]))
}

fn observe(operation: &Operation, completion: &Completion, seen: &SeenValues) {
    let value = match (completion, operation.function.name) {
        (Completion::Ok(_), "write") => &operation.argument,
        (Completion::Ok(_), "cas") => &operation.argument[1],
        (Completion::Ok(found), _) => found,
        _ => return,
    };
    seen.record(operation.key, value.as_u64().map(|value| value.to_string()));
}

fn transaction(
    workload: &'static Workload,
    write: &str,
    draws: &mut Draws,
    seen: &SeenValues,
) -> Operation {
    let mut numbers = seen.numbers();
    let count = draws.random.usize(1..=numbers.shape.steps_max);
    let step = |_| match (draws.key(), draws.random.bool()) {
        (place, true) => json!(["r", numbers.key(place), null]),
        (place, false) => {
            let (key, value) = numbers.write(place);
            json!([write, key, value])
        }
    };
    workload.call(TXN, 0, Json::from_iter((0..count).map(step)))
}

fn next_on_logs(draws: &mut Draws, seen: &SeenValues) -> Operation {
    let (mut numbers, place, choice) = (seen.numbers(), draws.key(), draws.random.u8(..16));
    draws.count += 1;
    match choice {
        _ if choice == 0 || draws.count == 1 => {
            assign(&Vec::from_iter((0..draws.keys).map(|place| numbers.key(place))))
        }
        1..8 => poll(),
        _ => {
            let (key, message) = numbers.write(place);
            send(key, message)
        }
    }
}

fn send(key: usize, message: u64) -> Operation {
    KAFKA.call("send", key, json!([["send", key.to_string(), message]]))
}

fn poll() -> Operation {
    KAFKA.call("poll", 0, json!([["poll"]]))
}

fn assign(keys: &[usize]) -> Operation {
    KAFKA.call("assign", 0, Json::from_iter(keys.iter().map(usize::to_string)))
}
