//! The workloads: seeded operations on registers, lists, queues and other objects. Every value that is
//! written is unique. `docs/reference/workloads.md` describes their operations.

use std::fmt;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use serde_json::Value as Json;

pub mod bank;
pub mod commands;
pub mod counter;
mod deletes;
mod generator;
pub mod lock;
pub mod maelstrom;
mod operation;
mod phases;
mod probes;
pub mod queue;
mod rate;
pub mod register;
mod rotation;
pub mod set;
pub mod transactions;
pub mod watch;

use generator::Draws;
pub use generator::{Generator, SeenValues};
pub use operation::{
    Completion, Found, Function, Operation, Origin, Step, key_name, key_number, number,
};
pub use phases::Phases;
use probes::ProbedKeys;
pub use rate::RateLimit;

/// All workloads, except those for [`maelstrom`] and [`commands`].
pub static ALL: &[&Workload] = &[
    &register::REGISTER,
    &transactions::APPEND,
    &set::SET,
    &transactions::RW_REGISTER,
    &counter::COUNTER,
    &queue::QUEUE,
    &bank::BANK,
    &lock::LOCK,
    &watch::WATCH,
];

/// A workload: it chooses the operations of clients.
#[non_exhaustive]
pub struct Workload {
    /// The name on the command line and in files.
    pub name: &'static str,
    /// One line for `--help`.
    pub help: &'static str,
    /// The functions that its operations call.
    pub functions: &'static [Function],
    /// Whether the field `operations` of a description lists its functions. Only such workloads are
    /// assumed of a client program, and stored in format 1.
    pub is_basic: bool,
    /// What becomes of the texts that it writes.
    pub values: Values,
    /// Operations per second in contended phases of the load.
    pub peak_rate: u32,
    /// Draws the next operation of a client.
    next: fn(&mut Draws, &SeenValues) -> Operation,
    /// Creates an operation that returns all that a key holds, if there is one.
    pub final_read: Option<fn(usize) -> Operation>,
    /// Creates an operation that changes a key. It gets a unique value, if it needs one.
    pub final_write: fn(usize, String) -> Operation,
    /// Creates operations that test a client on an unused key.
    pub trial: fn(usize) -> Trial,
    /// Optional behaviour.
    pub hooks: Hooks,
}

/// What becomes of the texts that a workload writes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Values {
    /// It writes none whose size is free.
    Fixed,
    /// Each replaces the one before.
    Replaced,
    /// A key collects them.
    Collected,
}

/// Operations with the results of a correct system, after [`Hooks::foreseeable`]. `None`: any success.
pub type Trial = Vec<(Operation, Option<Json>)>;

/// The behaviour that most workloads share.
#[non_exhaustive]
pub struct Hooks {
    /// Erases those parts of the `value` of an invocation that do not depend on the seed alone. The
    /// value comes from a file, and may have any form.
    pub erase_unseeded: fn(&mut Json),
    /// Notes what a completion shows, for later operations of all clients.
    pub observe: fn(&Operation, &Completion, &SeenValues),
    /// Returns the operation that the same process must perform after a success, and the time to wait
    /// before it.
    pub follow_up: fn(&Operation) -> Option<(Duration, Operation)>,
    /// Returns the part of a result that a trial can know in advance.
    pub foreseeable: fn(&Operation, Json) -> Json,
    /// If no history format can express what is wrong with the result that a process got: returns an
    /// impossible operation with its result, to record as well.
    pub contradiction: fn(u64, &Operation, &Json) -> Option<(Operation, Json)>,
    /// Joins the number of a key and an argument or a result to the `value` of an event.
    pub with_key: fn(usize, &Json) -> Json,
    /// The end of a workload whose nodes agree only after some time.
    pub settling: Option<Settling>,
    /// Without them, a search has the workload only if it is the default of its system.
    pub search_weights: Option<SearchWeights>,
    /// Without it, a probe is any write that the workload draws.
    probed_keys: Option<ProbedKeys>,
}

/// How often a search draws a workload, relative to the others.
#[derive(Clone, Copy)]
pub struct SearchWeights {
    /// In storms whose faults follow writes and elections.
    pub after_events: f64,
    /// In all other seeds.
    pub otherwise: f64,
}

/// The operations at each node after the final wait.
#[non_exhaustive]
pub struct Settling {
    /// Creates the first operation of each series. Gets the number of keys that the run has used.
    pub first: fn(usize) -> Vec<Operation>,
    /// Creates the polls that follow a first operation with this result, if the workload has any.
    pub polls: fn(&Json) -> Option<maelstrom::FinalPolls>,
}

impl Hooks {
    /// Only the key does not depend on the seed alone.
    const PLAIN: Hooks = Hooks {
        erase_unseeded: |value| drop(value.get_mut(0).map(Json::take)),
        observe: |_, _, _| {},
        follow_up: |_| None,
        foreseeable: |_, result| result,
        contradiction: |_, _, _| None,
        with_key: |key, value| serde_json::json!([key_name(key), value]),
        settling: None,
        search_weights: None,
        probed_keys: Some(ProbedKeys::FIXED),
    };
}

/// The [`Workload::peak_rate`] of objects whose reads are long and hard to check.
const PEAK_RATE: u32 = 600;

impl Workload {
    /// The workload with this name.
    pub fn named(name: &str) -> Option<&'static Workload> {
        Workload::all().find(|workload| workload.name == name)
    }

    /// All workloads, also those of Maelstrom and of commands.
    pub fn all() -> impl Iterator<Item = &'static Workload> + Clone {
        ALL.iter().chain(maelstrom::ALL).copied().chain([&commands::COMMANDS])
    }

    /// Whether it is for nodes that were written for Maelstrom.
    pub fn is_of_maelstrom(&self) -> bool {
        maelstrom::ALL.contains(&self)
    }

    /// Whether clients perform its operations, and not the user's own commands.
    pub fn has_clients(&self) -> bool {
        *self != commands::COMMANDS
    }

    /// Its function with this name.
    pub fn function(&self, name: &str) -> Option<&'static Function> {
        self.functions.iter().find(|function| function.name == name)
    }

    /// The names of the functions that its load calls, without the optional ones.
    pub fn of_load(&self) -> Vec<&'static str> {
        let of_load = self
            .functions
            .iter()
            .filter(|function| matches!(function.origin, Origin::Drawn | Origin::FollowUp));
        of_load.map(|function| function.name).collect()
    }

    /// Creates an operation. Panics if the workload lacks the function.
    pub fn call(&'static self, function: &str, key: usize, argument: impl Into<Json>) -> Operation {
        let function = self.function(function).expect("a workload calls its own functions");
        Operation {
            workload: self,
            function,
            key,
            argument: argument.into(),
            memo: 0,
            is_probe: false,
            key_prefix: String::new(),
        }
    }
}

impl Default for &'static Workload {
    fn default() -> &'static Workload {
        &register::REGISTER
    }
}

impl PartialEq for Workload {
    fn eq(&self, other: &Workload) -> bool {
        self.name == other.name
    }
}

impl fmt::Debug for Workload {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name)
    }
}

impl Serialize for Workload {
    fn serialize<S: serde::Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        to.serialize_str(self.name)
    }
}

impl<'de> Deserialize<'de> for &'static Workload {
    fn deserialize<D: serde::Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        let name = String::deserialize(from)?;
        let unknown = || serde::de::Error::custom(format!("unknown workload {name:?}"));
        Workload::named(&name).ok_or_else(unknown)
    }
}
