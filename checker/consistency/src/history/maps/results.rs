//! Separates the ignored fields that may be results of operations from those that only describe a call.

use std::collections::BTreeMap;

use hashbrown::{HashMap, HashSet};

use super::super::event::{Datum, Event, Kind, Process};
use super::super::outcome::Answer;
use super::super::roles::{self, Role};
use super::super::time::unit_ns;
use super::NAMES_MAX;
use super::found::Found;

/// Words for where and how a call ran.
const CIRCUMSTANCES: &str = "node host hostname server replica peer endpoint address addr ip port url \
     shard region zone dc datacenter connection conn client process thread worker session \
     latency duration elapsed took rtt wait attempt attempts retry retries tries trace traceid span \
     spanid request req requestid reqid msg msgid correlation op opindex test run seed level logger \
     debug goroutine operation row unnamed remark remarks dur lat deadline timeout retried start end \
     workload consistency db nemesis final";

/// Words that may stand beside those in a name, as in `node_id` and `targetHost`.
const QUALIFIERS: &str = "id uuid name no num number count index total target remote local via by \
     served response reply time in iso wall";

/// The ignored fields of one file that may be results.
#[derive(Default)]
pub(in super::super) struct Results {
    /// The name of each, and the first line in which it is a result.
    pub lines: BTreeMap<String, u64>,
    /// The names and spellings of the ignored fields of each open invocation. Its completion may repeat
    /// them.
    arguments: HashMap<Option<u64>, Vec<(String, String)>>,
    /// The names that are known to be no results.
    harmless: HashSet<String>,
}

impl Results {
    /// Notes the ignored fields of the map in `line`. `event`: its event, or the completion of its record.
    pub(super) fn note(&mut self, line: u64, found: &Found<'_>, event: &Event<'_>) {
        let client = if let Process::Client(client) = event.process { Some(client) } else { None };
        if event.kind == Kind::Invoke {
            let fields = found.unknown.iter().copied().chain(found.unchecked(event));
            let fields = fields.map(|(name, datum)| (name.to_string(), datum.to_string()));
            self.arguments.insert(client, fields.collect());
            return;
        }

        let arguments = self.arguments.remove(&client).unwrap_or_default();
        // A mismatch is a result, but Jepsen's failures, which have an index, carry details of errors.
        let is_mismatch = event.kind == Kind::Fail
            && (event.function == "cas" || Answer::of(event.error).is_some())
            && !found.has(Role::Index);
        let has_result = event.kind == Kind::Ok || is_mismatch;
        let unknown = if has_result { &found.unknown[..] } else { &[] };
        for (name, datum) in unknown.iter().copied().chain(found.unchecked(event)) {
            let is_argument = found.is_only_in_input(name)
                || arguments
                    .iter()
                    .any(|(other, text)| other == name && *text == datum.to_string());
            if !is_argument && !found.is_filler(name, event) {
                self.add(name, line, name == found.name(Role::Output));
            }
        }
    }

    fn add(&mut self, name: &str, line: u64, is_output: bool) {
        if self.lines.contains_key(name) || self.harmless.contains(name) {
            return;
        }
        if is_output || !describes_call(name) {
            // One name is enough for the verdict.
            if self.lines.len() < NAMES_MAX {
                self.lines.insert(name.to_string(), line);
            }
        } else if self.harmless.len() < NAMES_MAX {
            self.harmless.insert(name.to_string());
        }
    }
}

impl Found<'_> {
    fn is_only_in_input(&self, name: &str) -> bool {
        let count =
            |fields: &[(&str, Datum<'_>)]| fields.iter().filter(|one| one.0 == name).count();
        (1..=count(&self.inputs)).contains(&count(&self.unknown))
    }

    /// Whether the field of an operation that stores a value only repeats it, or has the zero value
    /// with which Go fills the fields of reads. The output of an add may be the sum.
    fn is_filler(&self, name: &str, event: &Event<'_>) -> bool {
        let content = |role: Role| (self.name(role) == name).then(|| self.get(role));
        let is_filler =
            |output| matches!(output, Datum::String("") | Datum::Int(0)) || output == event.value;
        matches!(event.function, "write" | "put" | "append" | "cas" | "enqueue")
            && (content(Role::Output).is_some_and(is_filler)
                || content(Role::Found) == Some(Datum::Other("false")))
            || content(Role::Output)
                .is_some_and(|output| output == Datum::String("") || self.has_zero_of_go())
    }
}

/// Whether a field of this name cannot be a result, such as a second time or a second name of the client.
fn describes_call(name: &str) -> bool {
    use Role::{Call, Function, Input, Key, Node, Process, Return, Time, Type};

    if let Some(meaning) = roles::meaning(name) {
        return [Process, Type, Function, Key, Input, Time, Call, Return, Node]
            .contains(&meaning.role);
    }
    let is_in = |list: &str, word: &str| list.split(' ').any(|known| known == word);
    let is_circumstance = |word: &String| is_in(CIRCUMSTANCES, word);
    let is_qualifier = |word: &String| {
        is_in(QUALIFIERS, word) || unit_ns(word).is_some() || word.parse::<u32>().is_ok()
    };
    let words = roles::words(name);
    is_in(CIRCUMSTANCES, &roles::plain(name))
        || words.iter().any(is_circumstance)
            && words.iter().all(|word| is_circumstance(word) || is_qualifier(word))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn name_is_harmless_only_if_each_of_its_words_is() {
        for name in ["node_id", "targetHost", "rtt_us", "RetryCount", "served-by-node", "trace_id"]
        {
            assert!(describes_call(name), "{name}");
        }
        for name in ["count", "revision", "server_version", "ttl_ms", "log_index", "total"] {
            assert!(!describes_call(name), "{name}");
        }
    }
}
