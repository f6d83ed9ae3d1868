//! The follower's side of replication: it takes entries and snapshots from the leader.

use std::rc::Rc;

use super::Raft;
use crate::bugs::Bug;
use crate::host::{Host, NodeId};
use crate::log::Entry;
use crate::message::{Append, Body};
use crate::state_machine::StateMachine;

impl<H: Host> Raft<H> {
    pub(super) fn receive_append(&mut self, leader: NodeId, append: Append) {
        self.set_leader(leader);
        self.reset_election_timer();

        let Append { prev, prev_term, commit, round, entries } = append;
        let reply = if prev < self.commit {
            // The entry `prev` may be compacted, but committed entries match those of every leader.
            Body::Ack { index: self.commit, round }
        } else if self.log.term_at(prev) == Some(prev_term) {
            let matched = self.merge(prev, entries);
            self.follow_commit(commit, matched);
            Body::Ack { index: matched, round }
        } else {
            Body::Reject { hint: self.hint_before(prev), round }
        };
        self.send(leader, reply);
    }

    pub(super) fn receive_snapshot(&mut self, leader: NodeId, snapshot: Rc<str>) {
        self.set_leader(leader);
        self.reset_election_timer();

        let index = StateMachine::decode(&snapshot).index;
        if index <= self.commit && index < self.log.last() && self.has_bug(Bug::StaleSnapshot) {
            self.commit = 0;
            self.log.entries.clear();
        }

        if index > self.commit {
            self.host.say(&format!("installing snapshot {index}"));
            self.restore(snapshot);
            self.save_snapshot();
        }
        self.send(leader, Body::Ack { index: self.commit, round: 0 });
    }

    /// Adds the leader's entries after `prev`, and returns the index up to which the logs match.
    fn merge(&mut self, prev: u64, entries: Vec<Entry>) -> u64 {
        let matched = prev + entries.len() as u64;
        for (index, entry) in (prev + 1..).zip(entries) {
            let is_new = self.log.term_at(index) != Some(entry.term);
            if is_new || (matched < self.log.last() && self.has_bug(Bug::AppendTruncates)) {
                self.put(index, entry);
            }
        }
        matched
    }

    fn follow_commit(&mut self, leader_commit: u64, matched: u64) {
        self.commit = self.commit.max(leader_commit.min(matched));

        let unchecked = leader_commit.min(self.log.last());
        if unchecked > self.commit && self.has_bug(Bug::CommitPastMatch) {
            self.commit = unchecked;
        }
    }

    /// Returns an index at which the logs may match, given that they do not at `prev`.
    fn hint_before(&self, prev: u64) -> u64 {
        let Some(wrong_term) = self.log.term_at(prev) else { return self.log.last() };

        // Skipping the whole term saves one round trip for each of its entries.
        let has_other_term = |index: &u64| self.log.term_at(*index) != Some(wrong_term);
        (self.commit..prev).rfind(has_other_term).unwrap_or(self.commit)
    }
}
