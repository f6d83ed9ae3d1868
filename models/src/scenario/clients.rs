//! Clients: each has a session, numbers its writes, and remembers the last one for a retry.

use super::cluster::Failure;
use super::command::Request;
use quorate_core::kv::{Command, Operation, Reply};
use quorate_core::protocol::{Body, NodeId};
use quorate_core::session::SessionId;
use std::collections::{BTreeMap, BTreeSet};

/// All clients by number, as in `c1`.
#[derive(Clone, Default)]
pub(crate) struct Clients {
    clients: BTreeMap<u64, Client>,
    /// All requests so far. The position of each is its number for the replica.
    pub asked: Vec<Asked>,
}

#[derive(Clone, Default)]
struct Client {
    session: SessionId,
    /// The number of the latest write.
    number: u64,
    /// The number up to which all writes have a reply, and the later ones that have one.
    acknowledged: u64,
    answered: BTreeSet<u64>,
    /// Whether the store has refused a write because of the session.
    has_lost_session: bool,
    /// The latest write as a log entry and as text.
    latest: Option<(Vec<u8>, String)>,
}

/// A request of a client.
#[derive(Clone)]
pub(crate) struct Asked {
    pub client: u64,
    pub node: NodeId,
    /// The number of a write in its session; none for a read.
    number: Option<u64>,
    /// The entry of a write, or the key of a read.
    bytes: Vec<u8>,
    pub text: String,
    pub fate: Fate,
}

/// What has become of a request. The node in a refusal is the one that the client should ask.
#[derive(Clone, PartialEq)]
pub(crate) enum Fate {
    Waiting,
    Replied(Reply),
    NodeWasDown,
    /// The node has crashed while the request waited.
    NodeCrashed,
    NotLeader(Option<NodeId>),
    /// The node leads, but no quorum replies to it.
    NoQuorum(Option<NodeId>),
    /// The leadership has ended while the request waited.
    LeadershipEnded(Option<NodeId>),
    Busy,
}

impl Clients {
    /// Records a request to `node`. Returns its position in `asked`.
    pub(crate) fn ask(
        &mut self,
        id: u64,
        node: NodeId,
        request: &Request,
    ) -> Result<usize, Failure> {
        let client = self.clients.entry(id).or_default();
        let (number, (bytes, text)) = match request {
            Request::Get { key } => (None, (key.clone().into_bytes(), format!("get {key}"))),
            Request::Retry => {
                let missing =
                    || Failure::Impossible(format!("c{id} has not written yet; send a put first"));
                (Some(client.number), client.latest.clone().ok_or_else(missing)?)
            }
            Request::Open => (Some(Command::OPEN.number), client.remember(Command::OPEN)),
            _ if client.session == SessionId::NONE => {
                let remedy = format!("write `open c{id} LEADER; settle` before this command");
                return Err(Failure::Impossible(format!("c{id} has no session; {remedy}")));
            }
            Request::Put { key, value } => {
                client.write(Operation::Put { key: key.as_bytes(), value: value.as_bytes() })
            }
            Request::Cas { key, old, new } => {
                let old = old.as_ref().map(String::as_bytes);
                client.write(Operation::Cas { key: key.as_bytes(), old, new: new.as_bytes() })
            }
            Request::Delete { key } => client.write(Operation::Delete { key: key.as_bytes() }),
        };
        self.asked.push(Asked { client: id, node, number, bytes, text, fate: Fate::Waiting });
        Ok(self.asked.len() - 1)
    }

    /// Records what has become of the request at `position`, and returns that request.
    pub(crate) fn finish(&mut self, position: usize, fate: Fate) -> Asked {
        let asked = &mut self.asked[position];
        let client = self.clients.entry(asked.client).or_default();
        match (&fate, asked.number) {
            (Fate::Replied(Reply::Opened(session)), _) => client.session = *session,
            (Fate::Replied(_), Some(number)) => _ = client.answered.insert(number),
            _ => {}
        }
        client.has_lost_session |= matches!(fate, Fate::Replied(Reply::Expired | Reply::Overfull));
        asked.fate = fate;
        asked.clone()
    }

    /// Ends the requests that wait at a node.
    pub(crate) fn note_crash(&mut self, node: NodeId) {
        for asked in &mut self.asked {
            if asked.node == node && asked.fate == Fate::Waiting {
                asked.fate = Fate::NodeCrashed;
            }
        }
    }

    /// The first client that has not lost its session, and whether it has opened one.
    pub(crate) fn writer(&self) -> (u64, bool) {
        let is_usable =
            |id: &u64| self.clients.get(id).is_none_or(|client| !client.has_lost_session);
        let id = (1..).find(is_usable).expect("the clients are finite");
        (id, self.clients.get(&id).is_some_and(|client| client.session != SessionId::NONE))
    }

    /// The number of writes of all sessions so far.
    pub(crate) fn write_count(&self) -> u64 {
        self.clients.values().map(|client| client.number).sum()
    }
}

impl Client {
    /// Creates the next write of the session. Returns its number, its entry and its text.
    fn write(&mut self, operation: Operation<'_>) -> (Option<u64>, (Vec<u8>, String)) {
        let acknowledged = self.acknowledge();
        self.number += 1;
        let Client { session, number, .. } = *self;
        (Some(number), self.remember(Command { session, number, acknowledged, operation }))
    }

    fn remember(&mut self, command: Command<'_>) -> (Vec<u8>, String) {
        let mut entry = Vec::new();
        command.encode(&mut entry);
        self.latest.insert((entry, command.operation.to_string())).clone()
    }

    /// Advances, and returns the highest number up to which the client has all replies.
    fn acknowledge(&mut self) -> u64 {
        while self.answered.remove(&(self.acknowledged + 1)) {
            self.acknowledged += 1;
        }
        self.acknowledged
    }
}

impl Asked {
    pub(crate) fn body(&self) -> Body<'_> {
        if self.number.is_some() { Body::Write(&self.bytes) } else { Body::Read(&self.bytes) }
    }

    /// The reply as a line of a trace; none while there is no news.
    pub(crate) fn trace_line(&self) -> Option<String> {
        let Asked { client, node, text, .. } = self;
        let outcome = match &self.fate {
            Fate::Waiting | Fate::NodeCrashed => return None,
            Fate::NodeWasDown => return Some(format!("c{client} hears nothing")),
            Fate::Replied(reply) => reply.to_string(),
            Fate::NotLeader(other) | Fate::NoQuorum(other) | Fate::LeadershipEnded(other) => {
                other.map_or("ask another".into(), |other| format!("ask {other}"))
            }
            Fate::Busy => "busy".into(),
        };
        Some(format!("c{client} <- {node} {text}: {outcome}"))
    }
}
