//! The workloads. Each file implements [`Mix`]; `docs/workloads.md` describes their operations.

pub mod append;
pub mod bank;
pub mod counter;
pub mod lock;
pub mod queue;
pub mod register;
pub mod rw_register;
pub mod set;
pub mod watch;

use serde::Deserialize;
use serde_json::Value as Json;

use super::form::Form;
use super::generator::{Draws, SeenValues};
use super::mix::Trial;
use super::{Action, Completion, Function, Kind, Mix, Operation, Origin, Request, Step};
use super::{Workload, key_name};

/// All workloads.
pub const ALL: &[&dyn Mix] = &[
    &register::Register,
    &append::Append,
    &set::Set,
    &rw_register::RwRegister,
    &counter::Counter,
    &queue::Queue,
    &bank::Bank,
    &lock::Lock,
    &watch::Watch,
];

/// The workload with this name.
pub fn named(name: &str) -> Option<&'static dyn Mix> {
    ALL.iter().copied().find(|mix| mix.name() == name)
}

/// The function of any workload with this name.
pub fn function(name: &str) -> Option<Function> {
    ALL.iter().flat_map(|mix| mix.functions()).copied().find(|function| function.name == name)
}

/// Parses a list of elements. A missing list is null.
fn list(list: &Json) -> Option<Vec<String>> {
    Some(Option::deserialize(list).ok()?.unwrap_or_default())
}

/// Parses a whole number, which may also be the text of one, as many stores return it.
fn integer(number: &Json) -> Option<i64> {
    number.as_i64().or_else(|| number.as_str()?.parse().ok())
}

/// The JSON of a number in a [`Completion`], which holds only text.
fn number(text: &str) -> Json {
    text.parse::<i64>().map_or_else(|_| text.into(), Json::from)
}

/// Erases the key of a pair of key and value.
fn erase_key(value: &mut Json) {
    value.get_mut(0).map(Json::take);
}
