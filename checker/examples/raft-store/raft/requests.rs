//! The requests of this node's clients. The node sends each to the leader until it has an answer,
//! and replies from its own state machine.

use super::{RETRY_MS, Raft};
use crate::host::{ClientId, Host};
use crate::message::Body;

pub(super) struct Request {
    client: ClientId,
    /// `OPERATION KEY ARGUMENTS`.
    text: String,
    /// For a read that the leader has confirmed: the entry that must be applied before the reply.
    read_index: Option<u64>,
    /// The time at which the request is sent to the leader, for the first time or again.
    due_ms: u64,
}

impl Request {
    fn is_read(&self) -> bool {
        self.text.starts_with("GET") || self.text.starts_with("SMEMBERS")
    }
}

impl<H: Host> Raft<H> {
    /// Takes a request of the form `OPERATION KEY ARGUMENTS`.
    pub(crate) fn request(&mut self, client: ClientId, text: String) {
        self.last_request_id += 1;
        let request = Request { client, text, read_index: None, due_ms: 0 };
        self.requests.insert(self.last_request_id, request);
    }

    /// Drops the requests of a client that has left. Its writes may still happen.
    pub(crate) fn forget(&mut self, client: ClientId) {
        self.requests.retain(|_, request| request.client != client);
    }

    pub(super) fn make_requests_due(&mut self) {
        for request in self.requests.values_mut() {
            request.due_ms = 0;
        }
    }

    pub(super) fn forward_requests(&mut self) {
        let Some(leader) = self.leader else { return };
        let Some(&floor) = self.requests.keys().next() else { return };
        let now_ms = self.host.now_ms();

        let mut bodies = Vec::new();
        for (&id, request) in &mut self.requests {
            if request.due_ms > now_ms || request.read_index.is_some() {
                continue;
            }
            request.due_ms = now_ms + RETRY_MS;
            if request.is_read() {
                bodies.push(Body::AskIndex { id });
            } else {
                let command = format!("{} {id} {floor} {}", self.config.me, request.text);
                bodies.push(Body::Propose { command: command.into() });
            }
        }

        for body in bodies {
            self.send(leader, body);
        }
    }

    pub(super) fn set_read_index(&mut self, id: u64, index: u64) {
        if let Some(request) = self.requests.get_mut(&id) {
            request.read_index.get_or_insert(index);
        }
    }

    /// Applies all committed entries, and replies to the writes of this node's clients.
    pub(super) fn apply_committed(&mut self) {
        while self.state.index < self.commit {
            let entry = self.log.entry(self.state.index + 1);
            if let Some(applied) = self.state.apply(entry)
                && applied.origin == self.config.me
                && let Some(request) = self.requests.remove(&applied.id)
            {
                self.replies.push((request.client, applied.reply));
            }
        }
    }

    pub(super) fn serve_reads(&mut self) {
        self.requests.retain(|_, request| {
            let is_ready = request.read_index.is_some_and(|index| index <= self.state.index);
            if is_ready {
                self.replies.push((request.client, self.state.query(&request.text)));
            }
            !is_ready
        });
    }
}
