//! Entries and replicas as text, for violations and traces.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::{String, ToString};

use crate::bytes::Text;
use crate::kv::mvcc::{self, Operation};
use crate::kv::{Command, Store};
use crate::protocol::{Replica, Roster, StateMachine, Status};

/// The words in the text of messages, with their meanings.
pub const MESSAGE_WORDS: [(&str, &str); 8] = [
    ("b2.1", "a ballot: round 2, led by n1; b- is none"),
    ("prepare", "a new leader requests the logs of a majority"),
    ("promise", "a node will follow no lower ballot"),
    (
        "accept",
        "the leader sends entries; accept-sync offers its log from where the two may differ",
    ),
    ("decide", "final: a majority has accepted. Followers learn it later"),
    ("0..2 [a, b]", "the entries a and b, at positions 0 and 1; ..2 is all before 2"),
    ("pull", "a node requests entries that it lacks; hello reports its log"),
    ("under, of", "the ballot in which a log was accepted"),
];

/// A state machine whose entries can be printed.
pub trait EntryText: StateMachine {
    /// Formats a command of this machine; none for other bytes.
    fn command_text(entry: &[u8]) -> Option<String>;

    /// Names the first part of this state that differs from the expected one.
    fn difference(&self, _expected: &Self) -> Option<String> {
        None
    }
}

/// Formats any entry of a log.
pub fn entry_text<M: EntryText>(entry: &[u8]) -> String {
    if let Some(roster) = Roster::of_entry(entry) {
        return roster.to_string();
    }
    M::command_text(entry).unwrap_or_else(|| Text(entry).to_string())
}

/// Formats an entry within a sentence.
pub(super) fn quoted_entry<M: EntryText>(entry: &[u8]) -> String {
    format!("\"{}\"", entry_text::<M>(entry))
}

/// Formats the role, the promise and the indexes of a replica.
pub fn replica_text<M: StateMachine>(replica: &Replica<M>) -> String {
    let Status { phase, promised, accepted_ballot, first, accepted, decided, applied, .. } =
        replica.status();
    format!(
        "{} ({phase}) has promised {promised}, log {first}..{accepted} under {accepted_ballot}, decided \
         {decided}, applied {applied}",
        replica.config().node,
    )
}

impl EntryText for Store {
    fn difference(&self, expected: &Store) -> Option<String> {
        first_difference(&self.parts(), &expected.parts())
    }

    fn command_text(entry: &[u8]) -> Option<String> {
        if let Ok(command) = Command::decode(entry) {
            return Some(if command == Command::OPEN {
                String::from("open session")
            } else {
                command.to_string()
            });
        }
        if mvcc::Upgrade::decode(entry).is_ok() {
            return Some(String::from("upgrade"));
        }
        let mvcc::Command { session, number, operation, .. } = mvcc::Command::decode(entry).ok()?;
        Some(format!("{session}#{number} {}", operation_name(&operation)))
    }
}

/// Compares two states, each given as the texts of its named parts.
pub fn first_difference(
    found: &BTreeMap<String, String>,
    expected: &BTreeMap<String, String>,
) -> Option<String> {
    let name = found
        .keys()
        .chain(expected.keys())
        .filter(|name| found.get(*name) != expected.get(*name))
        .min()?;
    let [found, expected] =
        [found, expected].map(|parts| parts.get(name).map_or("missing", String::as_str));
    Some(format!("{name} is {found}, and should be {expected}"))
}

fn operation_name(operation: &Operation<'_>) -> &'static str {
    match operation {
        Operation::Txn(_) => "transaction",
        Operation::Compact(_) => "compact",
        Operation::Grant { .. } => "grant",
        Operation::Renew(_) => "renew",
        Operation::Revoke(_) => "revoke",
        Operation::Expire { .. } => "expire",
        Operation::Part(_) => "part",
        Operation::Join(_) => "join",
        Operation::Advance { .. } => "advance",
        Operation::Load(_) => "load",
        Operation::Register { .. } => "register",
        Operation::Checked(_, operation) => operation_name(operation),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::Index;

    #[test]
    fn difference_names_a_key_before_the_session_that_wrote_it() {
        let run = |store: &Store, index, command: Command<'_>| {
            let mut entry = Vec::new();
            command.encode(&mut entry);
            let mut store = store.clone();
            store.apply(Index(index), &entry);
            store
        };
        let opened = run(&Store::default(), 0, Command::OPEN);
        let operation = crate::kv::Operation::Put { key: b"k", value: b"v" };
        let written = run(
            &opened,
            1,
            Command {
                session: crate::session::SessionId(1),
                number: 1,
                acknowledged: 0,
                operation,
            },
        );
        assert_eq!(opened.difference(&written).unwrap(), "key k is missing, and should be v");
        assert!(opened.difference(&Store::default()).unwrap().starts_with("session "));
        assert_eq!(written.difference(&written), None);
    }
}
