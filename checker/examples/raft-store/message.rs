//! The messages between peers, and their encoding as text.
//!
//! A message is one record. Its first line is `FROM TERM KIND NUMBERS`, and the rest is its
//! payload.

use std::rc::Rc;

use crate::host::NodeId;
use crate::log::Entry;
use crate::record::{seal, unseal};

#[derive(Clone)]
pub(crate) struct Message {
    pub from: NodeId,
    pub term: u64,
    pub body: Body,
}

#[derive(Clone)]
pub(crate) enum Body {
    /// A candidate asks for a vote, with the index and the term of its last entry.
    AskVote { last: u64, last_term: u64 },
    /// The vote is granted. A refusal is not sent.
    Vote,
    /// Entries from the leader, or a heartbeat.
    Append(Append),
    /// The follower's log matches the leader's up to `index`.
    Ack { index: u64, round: u64 },
    /// The logs do not match at `prev`, but they may at `hint`.
    Reject { hint: u64, round: u64 },
    /// The encoded state machine, for a follower that needs compacted entries.
    Snapshot { text: Rc<str> },
    /// A write of a client, for the leader.
    Propose { command: Rc<str> },
    /// Asks the leader for the index at which the read `id` may be served.
    AskIndex { id: u64 },
    /// The answer to `AskIndex`.
    ReadAt { id: u64, index: u64 },
}

#[derive(Clone)]
pub(crate) struct Append {
    /// The index of the entry before `entries`.
    pub prev: u64,
    pub prev_term: u64,
    pub commit: u64,
    /// The leader's latest round of heartbeats, which the reply repeats.
    pub round: u64,
    pub entries: Vec<Entry>,
}

impl Message {
    pub(crate) fn encode(&self) -> String {
        let body = match &self.body {
            Body::AskVote { last, last_term } => format!("ask-vote {last} {last_term}\n"),
            Body::Vote => "vote\n".to_owned(),
            Body::Append(Append { prev, prev_term, commit, round, entries }) => {
                let mut text = format!("append {prev} {prev_term} {commit} {round}\n");
                for entry in entries {
                    text += &format!("{} {}\n", entry.term, entry.command);
                }
                text
            }
            Body::Ack { index, round } => format!("ack {index} {round}\n"),
            Body::Reject { hint, round } => format!("reject {hint} {round}\n"),
            Body::Snapshot { text } => format!("snapshot\n{text}"),
            Body::Propose { command } => format!("propose\n{command}"),
            Body::AskIndex { id } => format!("ask-index {id}\n"),
            Body::ReadAt { id, index } => format!("read-at {id} {index}\n"),
        };
        seal(&format!("{} {} {body}", self.from, self.term))
    }

    /// Returns `None` if the bytes are damaged or malformed.
    pub(crate) fn decode(bytes: &[u8]) -> Option<Message> {
        let text = unseal(str::from_utf8(bytes).ok()?)?;
        let (head, payload) = text.split_once('\n')?;

        let mut words = head.split(' ');
        let from = words.next()?.parse().ok()?;
        let term = words.next()?.parse().ok()?;
        let kind = words.next()?;
        let numbers: Vec<u64> = words.map(|word| word.parse().ok()).collect::<Option<_>>()?;

        let body = match (kind, numbers.as_slice()) {
            ("ask-vote", &[last, last_term]) => Body::AskVote { last, last_term },
            ("vote", []) => Body::Vote,
            ("append", &[prev, prev_term, commit, round]) => {
                let entries = payload.lines().map(decode_entry).collect::<Option<_>>()?;
                Body::Append(Append { prev, prev_term, commit, round, entries })
            }
            ("ack", &[index, round]) => Body::Ack { index, round },
            ("reject", &[hint, round]) => Body::Reject { hint, round },
            ("snapshot", []) => Body::Snapshot { text: payload.into() },
            ("propose", []) => Body::Propose { command: payload.into() },
            ("ask-index", &[id]) => Body::AskIndex { id },
            ("read-at", &[id, index]) => Body::ReadAt { id, index },
            _ => return None,
        };
        Some(Message { from, term, body })
    }
}

fn decode_entry(line: &str) -> Option<Entry> {
    let (term, command) = line.split_once(' ')?;
    Some(Entry { term: term.parse().ok()?, command: command.into() })
}
