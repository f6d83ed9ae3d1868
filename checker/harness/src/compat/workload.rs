//! The workloads: seeded mixes of operations on registers, lists, queues and other objects.
//! Every value that is written is unique.

use std::fmt::{self, Display};

use clap::ValueEnum;
use serde::{Deserialize, Serialize};
use serde_json::{Value as Json, json};

use super::convert;
use crate::workloads::transactions::{self, APPEND};
use crate::workloads::{self, key_name, register, set::SET};
pub use crate::workloads::{Generator, RateLimit, SeenValues};

/// Limits the operations per second.
#[deprecated(note = "use `RateLimit`")]
pub type Pace = RateLimit;

/// The type of the objects that the keys hold. It determines the operations of the clients.
/// `checker run` has further workloads, whose operations are not of the type [`Operation`].
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Deserialize, Serialize, ValueEnum)]
#[serde(rename_all = "lowercase")]
pub enum Workload {
    /// Read, write, and compare and set single values
    #[default]
    Register,
    /// Append to lists and read them, in transactions on several keys
    Append,
    /// Add elements to sets, and read all of them
    Set,
}

/// One operation of a client.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Operation {
    /// Number of the key; see [`Operation::name`]. For a transaction, the key of its first step.
    pub key: usize,
    /// The effect on the key.
    pub action: Action,
}

/// The effect of an operation on its key.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Action {
    /// Returns the value.
    Read,
    /// Sets the value.
    Write(String),
    /// Sets the value to `new` if it is `old`; `None` is a missing key.
    Cas {
        /// The expected value.
        old: Option<String>,
        /// The new value.
        new: String,
    },
    /// Adds an element to a set.
    Add(String),
    /// Returns all elements of a set.
    Elements,
    /// Performs steps on several lists at once.
    Transaction(Vec<Step>),
}

/// One step of a transaction.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Step {
    /// Number of the key.
    pub key: usize,
    /// The element that the step appends to the list of the key. `None`: it reads the list.
    pub append: Option<String>,
}

/// The completion of an operation.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Completion {
    /// The operation happened. Contains the value that a read returned. For a compare-and-set,
    /// contains the value that the store reported as new, if that is not the requested one.
    Ok(Option<String>),
    /// The operation happened. Contains the elements of a set, or the lists that a transaction
    /// read, in the order of its steps.
    Lists(Vec<Vec<String>>),
    /// A compare-and-set found this other value and did nothing.
    Mismatch(String),
    /// A compare-and-set found no value and did nothing.
    Missing,
    /// The operation definitely did not happen, for this reason.
    NotExecuted(String),
    /// The outcome is unknown, for this reason.
    Indeterminate(String),
}

/// Kinds of operations.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Kind {
    /// [`Action::Read`] and [`Action::Elements`].
    Read,
    /// [`Action::Write`].
    Write,
    /// [`Action::Cas`].
    Cas,
    /// [`Action::Add`].
    Add,
    /// [`Action::Transaction`].
    Txn,
}

impl Workload {
    /// The kinds of operations of this workload.
    pub fn kinds(self) -> &'static [Kind] {
        match self {
            Workload::Register => &[Kind::Read, Kind::Write, Kind::Cas],
            Workload::Append => &[Kind::Txn],
            Workload::Set => &[Kind::Read, Kind::Add],
        }
    }

    /// Creates an operation that only reads `key`.
    pub fn read(self, key: usize) -> Operation {
        match self {
            Workload::Register => Operation::read(key),
            Workload::Append => Operation::transaction(vec![Step { key, append: None }]),
            Workload::Set => Operation { key, action: Action::Elements },
        }
    }

    /// Creates an operation that writes the value `new` to `key`, or adds it.
    pub fn write(self, key: usize, new: String) -> Operation {
        match self {
            Workload::Register => Operation { key, action: Action::Write(new) },
            Workload::Append => Operation::transaction(vec![Step { key, append: Some(new) }]),
            Workload::Set => Operation { key, action: Action::Add(new) },
        }
    }
}

impl Operation {
    /// Creates a read of the register `key`.
    pub fn read(key: usize) -> Operation {
        Operation { key, action: Action::Read }
    }

    /// Creates a transaction with `steps`, of which there must be at least one.
    pub fn transaction(steps: Vec<Step>) -> Operation {
        Operation { key: steps[0].key, action: Action::Transaction(steps) }
    }

    /// The name of the key in the store.
    pub fn name(&self) -> String {
        key_name(self.key)
    }

    /// The keys that the operation changes if it succeeds.
    pub fn written_keys(&self) -> Vec<usize> {
        self.current().written_keys()
    }

    /// The kind of this operation.
    pub fn kind(&self) -> Kind {
        match self.action {
            Action::Read | Action::Elements => Kind::Read,
            Action::Write(_) => Kind::Write,
            Action::Cas { .. } => Kind::Cas,
            Action::Add(_) => Kind::Add,
            Action::Transaction(_) => Kind::Txn,
        }
    }

    pub(super) fn current(&self) -> workloads::Operation {
        match &self.action {
            Action::Read => register::read(self.key),
            Action::Write(new) => register::write(self.key, new.clone()),
            Action::Cas { old, new } => register::cas(self.key, old.as_deref(), new),
            Action::Add(new) => SET.call("add", self.key, &new[..]),
            Action::Elements => SET.call("read", self.key, ()),
            Action::Transaction(steps) if steps.is_empty() => {
                APPEND.call("txn", self.key, json!([]))
            }
            Action::Transaction(steps) => {
                let steps = steps.iter().map(|step| (step.key, step.append.clone()));
                transactions::of(&APPEND, &Vec::from_iter(steps))
            }
        }
    }

    /// `None` for an operation of a later workload.
    pub(super) fn of(operation: &workloads::Operation) -> Option<Operation> {
        let (text, (old, new)) = (operation.text().to_string(), register::swap(operation));
        let step = |step: workloads::Step<'_>| {
            Some(Step { key: step.key[1..].parse().ok()?, append: step.new.map(String::from) })
        };
        let action = match operation.names() {
            ("register", "read") => Action::Read,
            ("register", "write") => Action::Write(text),
            ("register", _) => Action::Cas { old: old.map(String::from), new: new.to_string() },
            ("set", "add") => Action::Add(text),
            ("set", _) => Action::Elements,
            ("append", _) => {
                Action::Transaction(operation.steps().into_iter().map(step).collect::<Option<_>>()?)
            }
            _ => return None,
        };
        Some(Operation { key: operation.key, action })
    }
}

impl Step {
    /// The name of the key in the store.
    pub fn name(&self) -> String {
        key_name(self.key)
    }
}

impl Display for Completion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Completion::Ok(None) => write!(f, "ok, without a value"),
            Completion::Ok(Some(value)) => write!(f, "ok, with the value {value:?}"),
            Completion::Lists(lists) => write!(f, "ok, with the lists {lists:?}"),
            Completion::Mismatch(value) => write!(f, "not executed: the value is {value:?}"),
            Completion::Missing => write!(f, "not executed: there is no value"),
            Completion::NotExecuted(why) => write!(f, "not executed: {why}"),
            Completion::Indeterminate(why) => write!(f, "outcome unknown: {why}"),
        }
    }
}

impl Completion {
    /// Whether the operation definitely happened.
    pub fn is_ok(&self) -> bool {
        matches!(self, Completion::Ok(_) | Completion::Lists(_))
    }

    pub(super) fn current(self, operation: &workloads::Operation) -> workloads::Completion {
        match (self, operation.names()) {
            (Completion::Ok(_), ("append", _)) => operation.committed::<Json>([]),
            (Completion::Lists(lists), ("append", _)) => operation.committed(lists),
            (Completion::Lists(lists), ("set", "read")) => {
                workloads::Completion::Ok(json!(lists.first()))
            }
            (Completion::Lists(_), _) => workloads::Completion::DONE,
            (Completion::Ok(value), _) => workloads::Completion::ok(value),
            (Completion::Mismatch(found), _) => workloads::Completion::mismatch(Some(found)),
            (Completion::Missing, _) => workloads::Completion::mismatch(None),
            (Completion::NotExecuted(why), _) => workloads::Completion::NotExecuted(why),
            (Completion::Indeterminate(why), _) => workloads::Completion::Indeterminate(why),
        }
    }

    pub(super) fn of(completion: workloads::Completion, operation: &Operation) -> Completion {
        match completion {
            workloads::Completion::Ok(Json::Array(steps)) if operation.kind() == Kind::Txn => {
                let reads = steps.iter().filter(|step| step[0] == "r" && step[2].is_array());
                Completion::Lists(reads.map(|step| convert(&step[2])).collect())
            }
            workloads::Completion::Ok(list @ Json::Array(_)) => {
                Completion::Lists(vec![convert(list)])
            }
            workloads::Completion::Ok(value) => Completion::Ok(value.as_str().map(String::from)),
            workloads::Completion::Mismatch(workloads::Found::Value(found)) => {
                Completion::Mismatch(found)
            }
            workloads::Completion::Mismatch(workloads::Found::Missing) => Completion::Missing,
            workloads::Completion::Mismatch(workloads::Found::Unknown) => {
                Completion::NotExecuted(String::from("the key has another value"))
            }
            workloads::Completion::NotExecuted(why) => Completion::NotExecuted(why),
            workloads::Completion::Indeterminate(why) => Completion::Indeterminate(why),
        }
    }
}

impl Generator {
    /// Creates the generator for the client with the number `client`. `keys`: the number of keys in
    /// use at a time.
    pub fn new(
        workload: Workload,
        seed: u64,
        client: usize,
        keys: usize,
        only_reads: bool,
    ) -> Generator {
        Generator::of(convert(workload), seed, client, keys, only_reads)
    }

    /// Returns the next operation. Each written value is unique among all clients.
    pub fn next(&mut self, seen_values: &SeenValues) -> Operation {
        Operation::of(&self.draw(seen_values)).expect("each `Workload` draws such operations")
    }
}

impl Kind {
    /// All kinds, in the order of [`Kind::index`].
    pub const ALL: [Kind; 5] = [Kind::Read, Kind::Write, Kind::Cas, Kind::Add, Kind::Txn];

    /// The position in [`Kind::ALL`].
    pub fn index(self) -> usize {
        self as usize
    }

    /// The name in recorded histories.
    pub const fn name(self) -> &'static str {
        match self {
            Kind::Read => "read",
            Kind::Write => "write",
            Kind::Cas => "cas",
            Kind::Add => "add",
            Kind::Txn => "txn",
        }
    }
}
