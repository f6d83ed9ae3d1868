//! The replicated state: registers, sets, and the table that detects repeated writes.
//!
//! A command is `noop`, or `ORIGIN ID FLOOR OPERATION KEY NEW [OLD]`. The origin is the node that
//! has the client, the id numbers its requests, and the floor is the lowest id that it still
//! awaits.
//! Nothing is escaped, so keys and values must not contain spaces, commas or semicolons.

use std::collections::{BTreeMap, BTreeSet};

use crate::host::NodeId;
use crate::log::Entry;
use crate::record::number;
use crate::redis;

#[derive(Default)]
pub(crate) struct StateMachine {
    /// The index of the last entry that was applied.
    pub index: u64,
    /// The term of that entry.
    pub term: u64,
    pub sessions: BTreeMap<NodeId, Session>,
    /// The value of a set is its elements, separated by commas.
    values: BTreeMap<String, String>,
}

/// The writes of one origin that must not be applied again (Ongaro's thesis, section 6.3).
#[derive(Default)]
pub(crate) struct Session {
    /// The origin awaits no request with a lower id.
    floor: u64,
    /// The ids that were applied, from `floor` on.
    applied: BTreeSet<u64>,
}

/// The result of a write.
pub(crate) struct Applied {
    pub origin: NodeId,
    pub id: u64,
    pub reply: String,
}

impl StateMachine {
    /// Applies the next entry. Returns `None` if it is `noop`, or repeats an earlier write.
    pub(crate) fn apply(&mut self, entry: &Entry) -> Option<Applied> {
        self.index += 1;
        self.term = entry.term;

        let words: Vec<&str> = entry.command.split(' ').collect();
        let [origin, id, floor, operation, key, new, old @ ..] = words.as_slice() else {
            return None;
        };
        let origin = number(origin) as NodeId;
        let id = number(id);
        if !self.sessions.entry(origin).or_default().admit(id, number(floor)) {
            return None;
        }

        let reply = match *operation {
            "CAS" => self.compare_and_swap(key, old.first().copied(), new),
            "SADD" => self.add(key, new),
            _ => self.set(key, new),
        };
        Some(Applied { origin, id, reply })
    }

    /// Returns the reply to `GET KEY` or `SMEMBERS KEY`.
    pub(crate) fn query(&self, request: &str) -> String {
        let (operation, key) = request.split_once(' ').expect("every request has a key");
        let value = self.get(key);
        if operation == "GET" {
            return redis::bulk(value);
        }
        let elements: Vec<&str> = value.iter().flat_map(|set| set.split(',')).collect();
        redis::array(&elements)
    }

    /// Returns a snapshot, as one line.
    pub(crate) fn encode(&self) -> String {
        let mut text = format!("at {} {}", self.index, self.term);
        for (key, value) in &self.values {
            text += &format!(";value {key} {value}");
        }
        for (origin, session) in &self.sessions {
            text += &format!(";session {origin} {}", session.floor);
            for id in &session.applied {
                text += &format!(" {id}");
            }
        }
        text
    }

    /// Panics unless `text` comes from `encode`.
    pub(crate) fn decode(text: &str) -> StateMachine {
        let mut state = StateMachine::default();
        for part in text.split(';') {
            let words: Vec<&str> = part.split(' ').collect();
            match words[..] {
                ["at", index, term] => {
                    state.index = number(index);
                    state.term = number(term);
                }
                ["value", key, value] => {
                    state.values.insert(key.to_owned(), value.to_owned());
                }
                ["session", origin, floor, ref ids @ ..] => {
                    let applied = ids.iter().map(|id| number(id)).collect();
                    let session = Session { floor: number(floor), applied };
                    state.sessions.insert(number(origin) as NodeId, session);
                }
                _ => panic!("the snapshot is malformed"),
            }
        }
        state
    }

    fn get(&self, key: &str) -> Option<&str> {
        self.values.get(key).map(String::as_str)
    }

    fn set(&mut self, key: &str, value: &str) -> String {
        self.values.insert(key.to_owned(), value.to_owned());
        redis::OK.to_owned()
    }

    fn compare_and_swap(&mut self, key: &str, old: Option<&str>, new: &str) -> String {
        let found = self.get(key);
        if found != old {
            return redis::bulk(found);
        }
        self.values.insert(key.to_owned(), new.to_owned());
        redis::ONE.to_owned()
    }

    fn add(&mut self, key: &str, new: &str) -> String {
        let set = match self.get(key) {
            Some(set) if set.split(',').any(|element| element == new) => {
                return redis::ZERO.to_owned();
            }
            Some(set) => format!("{set},{new}"),
            None => new.to_owned(),
        };
        self.values.insert(key.to_owned(), set);
        redis::ONE.to_owned()
    }
}

impl Session {
    /// Records a write, and returns whether it must be applied.
    fn admit(&mut self, id: u64, floor: u64) -> bool {
        self.floor = self.floor.max(floor);
        self.applied.retain(|applied| *applied >= self.floor);
        id >= self.floor && self.applied.insert(id)
    }
}
