//! Terms, votes and the changes of roles.

use super::{ELECTION_MS, Raft};
use crate::bugs::Bug;
use crate::host::{Host, NodeId};
use crate::message::Body;

impl<H: Host> Raft<H> {
    pub(super) fn is_candidate(&self) -> bool {
        !self.votes.is_empty()
    }

    pub(super) fn reset_election_timer(&mut self) {
        self.timer_ms = self.host.now_ms() + ELECTION_MS + self.host.random() % ELECTION_MS;
    }

    /// Becomes a follower in a later term, without a vote and without a leader.
    pub(super) fn enter_term(&mut self, term: u64) {
        if self.leads() {
            self.host.say(&format!("stepping down in term {term}"));
            self.reset_election_timer();
        }

        self.term = term;
        self.vote = None;
        self.record_term();

        self.leader = None;
        self.votes.clear();
        self.unconfirmed_reads.clear();
    }

    pub(super) fn become_candidate(&mut self) {
        self.enter_term(self.term + 1);
        self.host.say(&format!("candidate in term {}", self.term));
        self.vote_for(self.config.me);

        let last = self.log.last();
        let last_term = self.log.last_term();
        for peer in self.peers() {
            self.send(peer, Body::AskVote { last, last_term });
        }
        self.count_vote(self.config.me);
    }

    /// Answers a candidate, whose last entry has the index `last` and the term `last_term`.
    pub(super) fn consider_vote(&mut self, candidate: NodeId, last: u64, last_term: u64) {
        if self.is_up_to_date(last, last_term) && self.may_vote_for(candidate) {
            self.host.say(&format!("voting for n{} in term {}", candidate + 1, self.term));
            self.vote_for(candidate);
            self.send(candidate, Body::Vote);
        }
    }

    pub(super) fn count_vote(&mut self, voter: NodeId) {
        if !self.votes.contains(&voter) || self.has_bug(Bug::VoteCountedTwice) {
            self.votes.push(voter);
        }
        if self.votes.len() > self.config.nodes / 2 {
            self.set_leader(self.config.me);
            self.start_leading();
        }
    }

    /// Notes the leader of the current term, which may be this node.
    pub(super) fn set_leader(&mut self, leader: NodeId) {
        self.votes.clear();
        if self.leader == Some(leader) {
            return;
        }

        self.leader = Some(leader);
        if self.leads() {
            self.host.say(&format!("leader in term {}", self.term));
        } else {
            self.host.say(&format!("following n{} in term {}", leader + 1, self.term));
        }
        self.make_requests_due();
    }

    /// Returns whether a log that ends so is at least as up to date as this node's (section 5.4.1).
    fn is_up_to_date(&mut self, last: u64, last_term: u64) -> bool {
        let is_up_to_date = (last_term, last) >= (self.log.last_term(), self.log.last());

        let is_as_long = last >= self.log.last();
        if is_as_long != is_up_to_date && self.has_bug(Bug::LongestLog) {
            return is_as_long;
        }

        let beats_term_zero = (last_term, last) >= (0, self.log.last());
        let is_compacted = self.log.entries.is_empty();
        if is_compacted && beats_term_zero && !is_up_to_date && self.has_bug(Bug::EmptyLogTerm) {
            return true;
        }
        is_up_to_date
    }

    fn may_vote_for(&mut self, candidate: NodeId) -> bool {
        if self.vote.is_none() || self.vote == Some(candidate) {
            return true;
        }
        let voted_before_restart = self.recovered_vote == (self.term, self.vote);
        voted_before_restart && self.has_bug(Bug::VoteNotSaved)
    }

    fn vote_for(&mut self, candidate: NodeId) {
        self.vote = Some(candidate);
        self.record_term();
        self.reset_election_timer();
    }
}
