//! Histories: the operations that clients recorded, with their results.
//!
//! ```text
//!   file ──► events, one per line ──► operations, by key ──► linearizability
//! ```
//! Numbers stand for values, equal numbers for equal values. So a million operations are compared
//! and sorted without reading their bytes. [`Values`] maps the numbers to the bytes.

use std::fmt;
use std::sync::Arc;

pub(crate) mod calls;
mod clients;
mod edn;
mod error;
mod etcd;
mod event;
mod failures;
mod gzip;
pub(crate) mod intake;
mod jsonl;
#[doc(hidden)]
pub mod kafka;
mod keys;
mod lines;
mod log;
mod maps;
pub(crate) mod nemesis;
mod nodes;
mod number;
pub mod objects;
mod options;
pub(crate) mod order;
mod outcome;
mod pairing;
mod plain;
mod processes;
pub(crate) mod read;
mod recent;
mod roles;
mod sequence;
mod sessions;
pub(crate) mod spelled;
mod speller;
mod table;
mod text;
pub(crate) mod time;
pub mod transactions;
mod values;
#[doc(hidden)]
pub mod watches;
mod window;

#[doc(hidden)]
pub use self::{
    calls::{Doubt, RecordedCall},
    intake::Notes,
    nemesis::Role,
    order::ranks,
    read::{read_any, read_calls},
    spelled::{Workload, total},
    time::Skew,
};
use clients::{Clients, Who};
pub use error::ReadError;
pub use objects::ObjectHistory;
pub use options::{FailedCas, Keyed, Nil, Pairing};
pub use read::{Format, read, value};
pub use transactions::Transactions;
pub use values::{Shown, Values};

/// A recorded history: operations on keys, transactions, or operations on other objects.
#[derive(Clone, Debug, Default)]
pub struct History {
    /// The history of each key, in the order of their first operations.
    pub keys: Vec<KeyHistory>,
    /// The transactions, if the history has any. Then `keys` is empty.
    pub transactions: Option<Transactions>,
    /// The histories of sets, queues and other objects, if there are any. Then `keys` is empty,
    /// unless all operations are reads: these may be of registers, too, so both fields have them.
    pub objects: Vec<ObjectHistory>,
    /// The bytes of the values whose numbers are in `keys` and `objects`.
    pub values: Values,
    /// The line and the time of each event. Empty unless the history comes from [`read()`].
    pub events: Events,
    /// The events of the nemesis, which injects faults, in recorded order.
    pub faults: Vec<Fault>,
    /// Numbers of operations, by outcome.
    pub counts: Counts,
    /// The workload, if the names of the functions show it.
    pub workload: Option<Workload>,
    /// The operations for a model of the user, ordered by invocation. Empty for other histories.
    pub calls: Vec<Operation<RecordedCall>>,
    /// The first of each different call that definitely did not happen, for a model of the user.
    pub failed_calls: Vec<Operation<RecordedCall>>,
    /// The decisions of the reader.
    pub notes: Notes,
}

/// The line number and the recorded time of each event, by [`Rank`].
#[derive(Clone, Debug, Default)]
pub struct Events {
    /// In nanoseconds; [`Events::UNTIMED`] for an event without a time. Ends after the last event
    /// that has a time.
    times: Vec<i64>,
    lines: Vec<u32>,
    nodes: nodes::Nodes,
    clients: Clients,
    /// `None` if `times` are nanoseconds. Otherwise their unit is unknown, and they have this number
    /// of implied decimals.
    decimals: Option<u32>,
    pub(crate) failures: failures::Failures,
}

/// An event that is not an operation of a client: usually the start or the end of a fault.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Fault {
    /// The rank of the next event of a client, before which this event was recorded.
    pub before: Rank,
    /// The recorded time in nanoseconds, on the same clock as [`Events::time`]. `None` if there is
    /// none.
    pub time: Option<i64>,
    /// The description of the event, as it was recorded.
    pub what: String,
    /// What the event means for its fault.
    pub role: Role,
}

/// Numbers of operations, by outcome, and of unusual events.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Counts {
    /// Number of invoked operations.
    pub operations: u64,
    /// Operations with an unknown outcome, including reads.
    pub indeterminate: u64,
    /// Operations that definitely did not happen. They are not in the history of their key.
    pub failed: u64,
    /// Operations on registers that tried to change their key, and definitely did not.
    pub failed_writes: u64,
    /// The line number of the first append to a key. `None` if there is none.
    pub first_append: Option<u64>,
    /// Number of events with an earlier time than the event recorded before them. 0 if the events
    /// were ordered by time.
    pub times_going_back: u64,
}

/// The history of one key.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct KeyHistory {
    /// The name of the key. `None` if the whole history is of one unnamed register.
    pub key: Option<Arc<[u8]>>,
    /// The operations that happened or may have happened, ordered by invocation.
    pub operations: Vec<Operation>,
    /// The values of writes that definitely did not happen. An operation that observed such a value
    /// saw an aborted write.
    pub aborted: Vec<Value>,
}

/// The position of an event in the recorded order, from 0. No two events have the same rank.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Rank(pub u32);

impl Rank {
    /// The completion of an indeterminate operation. Higher than the rank of any event.
    pub const NEVER: Rank = Rank(u32::MAX);
}

/// The number of a value in [`Values`], or [`Value::MISSING`].
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct Value(pub u32);

impl Value {
    /// Stands for no value: the key does not exist.
    pub const MISSING: Value = Value(0);
}

/// One operation on one key, with its recorded result.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Operation<A = Action> {
    /// The sequential client that invoked the operation. Only for output: the check uses the ranks.
    pub process: u64,
    /// The rank of the invocation.
    pub invoke: Rank,
    /// The rank of the completion. [`Rank::NEVER`] if the operation is indeterminate: it may take
    /// effect at any time after its invocation, or never.
    pub complete: Rank,
    /// The function that the client called, with its arguments and its result.
    pub action: A,
}

/// A read, write, compare-and-set or append, with its result. `V` is the type of the values.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Action<V = Value> {
    /// A read that returned this value. Histories contain no indeterminate reads, because they
    /// constrain nothing.
    Read(V),
    /// Sets the key to this value. A deletion writes [`Value::MISSING`].
    Write(V),
    /// Compare-and-set: sets the key to `new` if its value is `old`.
    Cas {
        /// The expected value.
        old: V,
        /// The value after success.
        new: V,
        /// The result of the compare-and-set.
        seen: Seen<V>,
    },
    /// Appends these bytes to the value of the key, in the model `kv-append`.
    Append(V),
}

/// The result of a compare-and-set.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Seen<V = Value> {
    /// Success: the value was `old`. Indeterminate compare-and-sets have this result, too.
    Matched,
    /// Failure: the key had this value. It must differ from `old`, otherwise the history is
    /// invalid.
    Current(V),
    /// Failure: the key had some value other than `old`.
    NotOld,
}

impl Events {
    /// The line number, from 1, of the event with this `rank`. `None` if it was not read from a
    /// file.
    pub fn line(&self, rank: Rank) -> Option<u32> {
        self.lines.get(rank.0 as usize).copied()
    }

    /// The recorded time of the event with this `rank`, in nanoseconds since an arbitrary moment.
    /// `None` if it has no time. If the file does not show the unit, this is a multiple of it.
    pub fn time(&self, rank: Rank) -> Option<i64> {
        self.times.get(rank.0 as usize).copied().filter(|&time| time != Events::UNTIMED)
    }

    /// The name of the node that served the operation with these two events, such as `n2`. `None`
    /// if neither has a field `node`. The completion counts more: a client may be redirected.
    pub fn node(&self, invoke: Rank, complete: Rank) -> Option<String> {
        self.nodes.name(complete).or_else(|| self.nodes.name(invoke))
    }

    /// The name of the client with this number. `None` if it has none.
    pub fn client(&self, process: u64) -> Option<String> {
        let Who::Name(name) = self.clients.who(process) else { return None };
        Some(name.to_string())
    }

    /// Events without lines, at these times of a clock whose unit is unknown.
    pub(crate) fn of_ticks(ticks: Vec<u64>) -> Events {
        let times = ticks.into_iter().map(|tick| tick.try_into().unwrap_or(Events::UNTIMED));
        Events { times: times.collect(), decimals: Some(0), ..Events::default() }
    }

    fn line_of(&self, rank: Rank) -> u32 {
        self.line(rank).expect("every event has a line")
    }

    const UNTIMED: i64 = i64::MIN;

    /// Adds the event in `line`. Returns its rank, or `None` if there are too many events.
    #[inline(always)]
    fn push(&mut self, line: u64, time: Option<i64>) -> Option<Rank> {
        let rank = Rank(u32::try_from(self.lines.len()).ok()?);
        self.lines.push(u32::try_from(line).ok()?);
        if let Some(time) = time {
            if self.times.len() < rank.0 as usize {
                self.times.resize(rank.0 as usize, Events::UNTIMED);
            }
            self.times.push(time);
        }
        (rank < Rank::NEVER).then_some(rank)
    }
}

#[doc(hidden)]
impl Events {
    /// Whether the unit of the times is known.
    pub fn has_unit(&self) -> bool {
        self.decimals.is_none()
    }

    /// Formats the time of an event or a fault: in seconds, or as recorded if it has no unit.
    pub fn shown_time(&self, time: i64) -> String {
        let Some(decimals) = self.decimals else { return format!("{:.6}", time as f64 / 1e9) };
        let (sign, unit) = (if time < 0 { "-" } else { "" }, 10_u64.pow(decimals));
        let (whole, fraction) = (time.unsigned_abs() / unit, time.unsigned_abs() % unit);
        let fraction = format!(".{fraction:00$}", decimals as usize);
        format!("{sign}{whole}{}", fraction.trim_end_matches('0').trim_end_matches('.'))
    }

    /// Whether any client has a name.
    pub fn has_names(&self) -> bool {
        self.clients.has_names()
    }

    /// The name of the client with this number, or else that number.
    pub fn who(&self, process: u64) -> String {
        self.clients.who(process).to_string()
    }
}

impl<A> Operation<A> {
    /// Whether the outcome of the operation is unknown.
    pub fn is_indeterminate(&self) -> bool {
        self.complete == Rank::NEVER
    }
}

impl<V> Action<V> {
    /// Returns the same action, with each value converted by `value`.
    pub fn map<'a, W>(&'a self, mut value: impl FnMut(&'a V) -> W) -> Action<W> {
        match self {
            Action::Read(seen) => Action::Read(value(seen)),
            Action::Write(new) => Action::Write(value(new)),
            Action::Append(more) => Action::Append(value(more)),
            Action::Cas { old, new, seen } => Action::Cas {
                old: value(old),
                new: value(new),
                seen: match seen {
                    Seen::Matched => Seen::Matched,
                    Seen::Current(current) => Seen::Current(value(current)),
                    Seen::NotOld => Seen::NotOld,
                },
            },
        }
    }
}

impl fmt::Display for Rank {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Rank::NEVER => write!(f, "never"),
            Rank(rank) => write!(f, "{rank}"),
        }
    }
}
