//! Separates the ignored fields that may be results of operations from those that only describe a call.

use std::collections::BTreeSet;

use hashbrown::{HashMap, HashSet};

use super::super::event::{Datum, Event, Kind};
use super::super::roles::{self, Role};
use super::{Found, NAMES_MAX};

/// Common fields that say where and how a call ran, in lower case and without separators.
const CIRCUMSTANCES: &str = "host hostname server replica peer endpoint address addr shard region zone \
     attempt attempts retry retries trace traceid spanid requestid reqid msgid opindex test run seed \
     level logger debug";

/// The ignored fields of one file that may be results.
#[derive(Default)]
pub(in super::super) struct Results {
    pub names: BTreeSet<String>,
    /// The ignored fields in the invocations of each function. A completion may repeat them.
    arguments: HashMap<String, HashSet<String>>,
    /// The names that are known to be no results.
    harmless: HashSet<String>,
}

impl Results {
    /// Notes the ignored fields of a map. `event`: its event, or the completion of its record.
    pub(super) fn note(&mut self, found: &Found<'_>, event: &Event<'_>) {
        // A mismatch is a result, but Jepsen's failures, which have an index, carry details of errors.
        let is_mismatch =
            event.kind == Kind::Fail && event.function == "cas" && !found.has(Role::Index);
        let has_result = event.kind == Kind::Ok || is_mismatch;
        for name in found.unknown.iter().copied().chain(found.unchecked(event)) {
            if event.kind == Kind::Invoke {
                self.add_argument(event.function, name);
            } else if has_result && !found.is_only_in_input(name) && !found.is_filler(name, event) {
                self.add_result(event.function, name);
            }
        }
    }

    fn add_argument(&mut self, function: &str, name: &str) {
        let names = self.arguments.entry_ref(function).or_default();
        if names.len() < NAMES_MAX && !names.contains(name) {
            names.insert(name.to_string());
        }
    }

    fn add_result(&mut self, function: &str, name: &str) {
        let is_known = self.names.contains(name) || self.harmless.contains(name);
        let is_argument = self.arguments.get(function).is_some_and(|names| names.contains(name));
        if is_known || is_argument || self.names.len() + self.harmless.len() >= NAMES_MAX {
            return;
        }
        if describes_call(name) {
            self.harmless.insert(name.to_string());
        } else {
            self.names.insert(name.to_string());
        }
    }
}

impl Found<'_> {
    fn is_only_in_input(&self, name: &str) -> bool {
        let count = |names: &[&str]| names.iter().filter(|other| **other == name).count();
        self.inputs.contains(&name) && count(&self.unknown) <= count(&self.inputs)
    }

    /// Whether the field of an operation that stores a value only repeats it, or has the zero value
    /// with which Go fills the fields of reads. The output of an add may be the sum.
    fn is_filler(&self, name: &str, event: &Event<'_>) -> bool {
        let content = |role: Role| {
            let (other, _, datum) = self.known[role as usize]?;
            (other == name).then_some(datum)
        };
        let is_filler =
            |output| matches!(output, Datum::String("") | Datum::Int(0)) || output == event.value;
        matches!(event.function, "write" | "put" | "append" | "cas" | "enqueue")
            && (content(Role::Output).is_some_and(is_filler)
                || content(Role::Found) == Some(Datum::Other("false")))
    }
}

/// Whether a field of this name cannot be a result, such as a second time or a second name of the client.
fn describes_call(name: &str) -> bool {
    use Role::{Call, Function, Index, Input, Key, Node, Process, Return, Time, Type};

    let Some(meaning) = roles::meaning(name) else {
        let name = roles::plain(name);
        return CIRCUMSTANCES.split(' ').any(|known| known == name);
    };
    [Process, Type, Function, Key, Input, Time, Call, Return, Index, Node].contains(&meaning.role)
}
