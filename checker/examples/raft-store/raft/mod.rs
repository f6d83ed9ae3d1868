//! The protocol: the state of a node, and the dispatch of its inputs.
//!
//! Source: Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm", whose words
//! this code uses. Nodes may crash and recover; messages may be lost, delayed and repeated.
//! Differences from the paper: every node takes requests and forwards them, reads follow section
//! 6.4 of Ongaro's thesis, a snapshot is one message, and the members never change.

use std::collections::BTreeMap;
use std::rc::Rc;

mod election;
mod following;
mod leading;
mod requests;
mod storage;

use crate::bugs::Bug;
use crate::host::{ClientId, Host, NodeId};
use crate::log::Log;
use crate::message::{Body, Message};
use crate::state_machine::StateMachine;
use leading::{Progress, UnconfirmedRead};
use requests::Request;

const HEARTBEAT_MS: u64 = 50;
/// The shortest election timeout; the longest is twice that.
const ELECTION_MS: u64 = 150;
/// After this time without an answer, a request or a snapshot is sent again.
const RETRY_MS: u64 = 200;
/// The number of entries in one message, at most.
const BATCH_ENTRIES_MAX: usize = 4;
/// The number of applied entries after which a node takes a snapshot.
pub(crate) const SNAPSHOT_INTERVAL: u64 = 50;

#[derive(Clone, Copy)]
pub(crate) struct Config {
    pub me: NodeId,
    pub nodes: usize,
    pub bug: Bug,
    /// Whether to log `planted: BUG` whenever the bug makes a difference.
    pub logs_bug: bool,
}

/// One node. All roles share the fields, because some bugs are about state that outlives its role.
pub(crate) struct Raft<H> {
    pub host: H,
    config: Config,

    // Durable state.
    term: u64,
    vote: Option<NodeId>,
    /// The number of starts of this node, which keeps the ids of its requests unique.
    boots: u64,
    log: Log,
    /// The encoded state machine at the base of the log.
    snapshot: Rc<str>,

    // Volatile state of all roles.
    leader: Option<NodeId>,
    /// The time of the next heartbeat if this node leads, and otherwise of the next election.
    timer_ms: u64,
    commit: u64,
    state: StateMachine,
    last_request_id: u64,
    requests: BTreeMap<u64, Request>,
    /// The term and the vote that the recovery has found. Only `Bug::VoteNotSaved` needs them.
    recovered_vote: (u64, Option<NodeId>),

    /// The nodes that have voted for this one. Empty unless it is a candidate.
    votes: Vec<NodeId>,

    // State of a leader.
    progress: Vec<Progress>,
    /// The number of rounds of heartbeats in this term.
    round: u64,
    unconfirmed_reads: Vec<UnconfirmedRead>,

    // Output. No message and no reply leaves the node before `unsaved` is on the disk.
    unsaved: String,
    messages: Vec<(NodeId, Message)>,
    replies: Vec<(ClientId, String)>,
}

impl<H: Host> Raft<H> {
    /// Starts a follower from the files of `host`. Panics if they are damaged.
    pub(crate) fn start(host: H, config: Config) -> Raft<H> {
        let mut raft = Raft {
            host,
            config,
            term: 0,
            vote: None,
            boots: 0,
            log: Log::default(),
            snapshot: Rc::default(),
            leader: None,
            timer_ms: 0,
            commit: 0,
            state: StateMachine::default(),
            last_request_id: 0,
            requests: BTreeMap::new(),
            recovered_vote: (0, None),
            votes: Vec::new(),
            progress: vec![Progress::default(); config.nodes],
            round: 0,
            unconfirmed_reads: Vec::new(),
            unsaved: String::new(),
            messages: Vec::new(),
            replies: Vec::new(),
        };
        raft.recover();
        raft
    }

    pub(crate) fn leads(&self) -> bool {
        self.leader == Some(self.config.me)
    }

    /// Returns the time at which `step` must be called, even without an input.
    pub(crate) fn timer_ms(&self) -> u64 {
        self.timer_ms
    }

    /// Does all that is due. Call it after each input, and at the time `timer_ms`.
    pub(crate) fn step(&mut self) {
        if !self.leads() && self.timer_ms <= self.host.now_ms() {
            self.become_candidate();
        }
        self.forward_requests();
        if self.leads() {
            self.lead();
        }
        self.apply_committed();
        self.serve_reads();

        if !self.leads() && self.has_unsaved_entries() && self.has_bug(Bug::AckBeforeSync) {
            self.release_output();
        }
        self.save();
        self.release_output();

        if self.state.index >= self.log.base + SNAPSHOT_INTERVAL {
            self.snapshot = self.state.encode().into();
            self.save_snapshot();
        }
    }

    /// Handles a message. The answers leave in the next `step`.
    pub(crate) fn receive(&mut self, Message { from, term, body }: Message) {
        if from >= self.config.nodes {
            return;
        }
        if term > self.term {
            self.enter_term(term);
        }
        if term < self.term {
            self.receive_outdated(from, &body);
            return;
        }

        match body {
            Body::AskVote { last, last_term } => self.consider_vote(from, last, last_term),
            Body::Vote if self.is_candidate() => self.count_vote(from),
            Body::Append(append) => self.receive_append(from, append),
            Body::Snapshot { text } => self.receive_snapshot(from, text),
            Body::ReadAt { id, index } => self.set_read_index(id, index),
            Body::Ack { index, round } if self.leads() => self.receive_ack(from, index, round),
            Body::Reject { hint, round } if self.leads() => self.receive_reject(from, hint, round),
            Body::Propose { command } if self.leads() => self.propose(command),
            Body::AskIndex { id } if self.leads() => self.start_read(from, id),
            // The message is for a role that this node does not have.
            _ => {}
        }
    }

    /// Handles a message of an earlier term.
    fn receive_outdated(&mut self, from: NodeId, body: &Body) {
        if matches!(body, Body::Append(_) | Body::Snapshot { .. }) {
            // The term of the reply makes the old leader step down.
            self.send(from, Body::Reject { hint: self.log.last(), round: 0 });
        }
        if matches!(body, Body::Vote) && self.is_candidate() && self.has_bug(Bug::OldVote) {
            self.count_vote(from);
        }
    }

    /// Returns whether `bug` is switched on, and may log that it acts. So the call must come last
    /// in its condition, after the tests for whether the bug would make a difference.
    fn has_bug(&mut self, bug: Bug) -> bool {
        let is_on = self.config.bug == bug;
        if is_on && self.config.logs_bug {
            self.host.say(&format!("planted: {bug}"));
        }
        is_on
    }

    fn peers(&self) -> impl Iterator<Item = NodeId> + use<H> {
        let me = self.config.me;
        (0..self.config.nodes).filter(move |node| *node != me)
    }

    /// Queues a message for a peer, or handles it at once if it is for this node.
    fn send(&mut self, to: NodeId, body: Body) {
        let message = Message { from: self.config.me, term: self.term, body };
        if to == self.config.me {
            self.receive(message);
        } else {
            self.messages.push((to, message));
        }
    }

    fn release_output(&mut self) {
        for (to, message) in self.messages.drain(..) {
            self.host.send(to, message);
        }
        for (client, text) in self.replies.drain(..) {
            self.host.reply(client, &text);
        }
    }
}
