//! Linearizable reads without writing to the log or the disk. Source: Ongaro's thesis, section 6.4.
//!
//! The leader executes a read after a quorum has confirmed that it still follows the leader, in a
//! round that started after the read arrived. Such a read sees every write that completed before
//! it: a later leader can get a write chosen only after a quorum has promised to follow it. That
//! quorum shares a replica with the confirming one, and this replica had not yet promised when it
//! confirmed.
//!
//! Entries inherited from earlier leaders must be decided first, so a read also waits for the
//! adopted log. The promise in memory counts, not the durable one: a replica that is about to
//! follow another leader confirms nothing.

use alloc::vec::Vec;

use super::ballot::{Ballot, Index, NodeSet, Round};
use super::interface::{Body, Config, Origin, Outcome, Output, PREFETCH_MAX, StateMachine};
use super::message::Message;
use crate::bytes::Reader;
use alloc::collections::VecDeque;

/// The pending reads of a leader, in one queue: first those that are confirmed and wait for the
/// applied index, then those that wait for the current round, then those that arrived later and
/// need another round.
/// Invariants: `reads` is ordered by index, and has at least `confirmed + confirming` elements;
/// `queries` holds the bytes of all their queries, one after the other.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Reads {
    ballot: Ballot,
    /// The current round, or the last one. Never used twice: a repeated or late reply to an earlier
    /// round must confirm nothing.
    round: Round,
    votes: NodeSet,
    reads: VecDeque<Read>,
    queries: Vec<u8>,
    confirmed: usize,
    confirming: usize,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Read {
    origin: Origin,
    query_bytes: usize,
    /// The number of entries that must be applied before the read is executed.
    index: Index,
}

impl Read {
    fn query<'a>(&self, queries: &mut Reader<'a>) -> &'a [u8] {
        queries.take(self.query_bytes).expect("each read has its query")
    }
}

impl Reads {
    pub(super) fn new(ballot: Ballot, boot: u64) -> Reads {
        Reads {
            ballot,
            round: Round { boot, number: 0 },
            votes: NodeSet::default(),
            reads: VecDeque::new(),
            queries: Vec::new(),
            confirmed: 0,
            confirming: 0,
        }
    }

    /// Adds a read that arrived when `index` entries were decided or inherited.
    pub(super) fn arrived(&mut self, origin: Origin, query: &[u8], index: Index) {
        self.reads.push_back(Read { origin, query_bytes: query.len(), index });
        self.queries.extend_from_slice(query);
    }

    /// Whether there is room for another read.
    pub(super) fn has_room(&self, config: &Config) -> bool {
        let (count, bytes) = (self.reads.len() as u64, self.queries.len() as u64);
        count < config.undecided_max && bytes < config.undecided_bytes_max
    }

    /// Whether a round is unconfirmed, so that its request must be repeated.
    pub(crate) fn is_confirming(&self) -> bool {
        self.confirming > 0
    }

    /// Starts a round for all reads that need one, unless a round is unconfirmed.
    pub(crate) fn start_round<M: StateMachine>(&mut self, config: &Config, out: &mut Output<M>) {
        let waiting = self.reads.len() - self.confirmed - self.confirming;
        if self.is_confirming() || waiting == 0 {
            return;
        }
        self.confirming = waiting;
        self.round.number += 1;
        self.votes = NodeSet::default();
        self.resend(config, out);
        self.vote(config, config.me());
    }

    /// Sends the request of an unconfirmed round to the peers that have not replied.
    pub(crate) fn resend<M: StateMachine>(&self, config: &Config, out: &mut Output<M>) {
        if !self.is_confirming() {
            return;
        }
        for (peer, node) in config.peers() {
            if !self.votes.contains(peer) {
                out.send(config, node, Message::Confirm { ballot: self.ballot, round: self.round });
            }
        }
    }

    /// Counts a confirmation, if it belongs to the current round.
    pub(super) fn confirmed(&mut self, config: &Config, peer: usize, round: Round) {
        if self.is_confirming() && round == self.round {
            self.vote(config, peer);
        }
    }

    /// Executes the confirmed reads for which `applied` entries are enough.
    pub(super) fn answer<M: StateMachine>(
        &mut self,
        machine: &M,
        applied: Index,
        out: &mut Output<M>,
    ) {
        let mut rest = Reader(&self.queries);
        loop {
            let ready = self.reads.iter().take(self.confirmed.min(PREFETCH_MAX));
            let count = ready.take_while(|read| read.index <= applied).count();
            match count {
                0 => break,
                1 => {}
                _ => {
                    let (mut ahead, reads) = (Reader(rest.0), self.reads.iter().take(count));
                    machine.prefetch(reads.map(|read| Body::Read(read.query(&mut ahead))));
                }
            }
            for read in self.reads.drain(..count) {
                out.answer(read.origin, Outcome::Reply(machine.query(read.query(&mut rest))));
            }
            self.confirmed -= count;
        }
        self.queries.drain(..self.queries.len() - rest.0.len());
    }

    /// The requests of all pending reads, which must be redirected when the leadership ends.
    pub(super) fn origins(&self) -> impl Iterator<Item = Origin> + '_ {
        self.reads.iter().map(|read| read.origin)
    }

    fn vote(&mut self, config: &Config, voter: usize) {
        self.votes.insert(voter);
        if config.members.is_quorum(self.votes) {
            self.confirmed += core::mem::take(&mut self.confirming);
        }
    }
}
