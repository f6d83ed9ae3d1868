//! The leader's side of replication: it sends entries, commits them, and confirms reads.

use std::mem;
use std::rc::Rc;

use super::{BATCH_ENTRIES_MAX, HEARTBEAT_MS, RETRY_MS, Raft};
use crate::bugs::Bug;
use crate::host::{Host, NodeId};
use crate::log::Entry;
use crate::message::{Append, Body};

/// What a leader knows of a follower.
#[derive(Clone, Default)]
pub(super) struct Progress {
    /// The index of the next entry to send.
    next: u64,
    /// The index up to which the follower has acknowledged the log.
    matched: u64,
    /// The leader probes with empty messages until the logs match, and then streams entries.
    streams: bool,
    /// The latest round of heartbeats that the follower has answered.
    round: u64,
    /// The time at which a snapshot was sent, until it is acknowledged.
    snapshot_sent_ms: Option<u64>,
}

/// A read that waits until a majority confirms that this node still leads.
pub(super) struct UnconfirmedRead {
    origin: NodeId,
    id: u64,
    /// The first round of heartbeats after the arrival of the read.
    round: u64,
    /// The index at which to read. It is unknown before the first commit of the term.
    index: Option<u64>,
}

impl<H: Host> Raft<H> {
    pub(super) fn start_leading(&mut self) {
        for peer in self.peers() {
            let mut progress = Progress { next: self.log.last() + 1, ..Progress::default() };
            let earlier_match = self.progress[peer].matched;
            if earlier_match > 0 && self.has_bug(Bug::MatchNotReset) {
                progress.matched = earlier_match;
            }
            self.progress[peer] = progress;
        }

        // Only an entry of this term can commit those of earlier terms (section 5.4.2).
        self.propose("noop".into());
        self.round = 0;
        self.timer_ms = 0;
    }

    /// The leader's part of a step.
    pub(super) fn lead(&mut self) {
        let commit_before = self.commit;
        self.advance_commit();

        // Followers learn of a commit at once, because their clients wait for it.
        let starts_round = self.timer_ms <= self.host.now_ms() || self.commit > commit_before;
        if starts_round {
            self.round += 1;
            self.timer_ms = self.host.now_ms() + HEARTBEAT_MS;
        }
        for peer in self.peers() {
            let progress = &self.progress[peer];
            if starts_round || (progress.streams && progress.next <= self.log.last()) {
                self.replicate(peer);
            }
        }

        self.confirm_reads();
    }

    pub(super) fn propose(&mut self, command: Rc<str>) {
        self.put(self.log.last() + 1, Entry { term: self.term, command });
    }

    pub(super) fn start_read(&mut self, origin: NodeId, id: u64) {
        let mut index = self.known_commit();
        if index.is_none() && self.has_bug(Bug::EarlyRead) {
            index = Some(self.commit);
        }
        self.unconfirmed_reads.push(UnconfirmedRead { origin, id, round: self.round + 1, index });
        self.timer_ms = 0;
    }

    pub(super) fn receive_ack(&mut self, peer: NodeId, index: u64, mut round: u64) {
        let has_reads = !self.unconfirmed_reads.is_empty();
        if round < self.round && has_reads && self.has_bug(Bug::ReadOldRound) {
            round = self.round;
        }

        let index = index.min(self.log.last());
        let progress = &mut self.progress[peer];
        progress.matched = progress.matched.max(index);
        progress.next = progress.next.max(index + 1);
        progress.round = progress.round.max(round);
        if progress.next == index + 1 {
            progress.streams = true;
            progress.snapshot_sent_ms = None;
        }
    }

    pub(super) fn receive_reject(&mut self, peer: NodeId, hint: u64, round: u64) {
        let progress = &mut self.progress[peer];
        progress.round = progress.round.max(round);
        if hint + 1 < progress.next {
            progress.next = hint + 1;
            progress.streams = false;
            self.replicate(peer);
        }
    }

    fn advance_commit(&mut self) {
        let last = self.log.last();
        let stored = self.reached_by_majority(last, |progress| progress.matched).min(last);
        if stored <= self.commit {
            return;
        }
        if self.log.term_at(stored) == Some(self.term) || self.has_bug(Bug::Figure8) {
            self.commit = stored;
        }
    }

    /// Sends one message to a follower: a snapshot, entries or a heartbeat.
    fn replicate(&mut self, peer: NodeId) {
        let now_ms = self.host.now_ms();
        let needs_snapshot = self.progress[peer].next <= self.log.base;
        if needs_snapshot {
            self.progress[peer].streams = false;
        }

        if needs_snapshot && self.is_snapshot_due(peer, now_ms) {
            self.host.say(&format!("sending snapshot {} to n{}", self.log.base, peer + 1));
            self.progress[peer].snapshot_sent_ms = Some(now_ms);
            self.send(peer, Body::Snapshot { text: self.snapshot.clone() });
        } else {
            self.send_append(peer);
        }
    }

    fn is_snapshot_due(&mut self, peer: NodeId, now_ms: u64) -> bool {
        match self.progress[peer].snapshot_sent_ms {
            Some(sent_ms) => sent_ms + RETRY_MS <= now_ms && !self.has_bug(Bug::SnapshotSentOnce),
            None => true,
        }
    }

    fn send_append(&mut self, peer: NodeId) {
        let progress = &mut self.progress[peer];
        let prev = self.log.base.max(progress.next - 1);
        let prev_term = self.log.term_at(prev).expect("a leader's log only grows");

        let mut entries = Vec::new();
        if progress.streams {
            entries.extend(self.log.after(prev).iter().take(BATCH_ENTRIES_MAX).cloned());
            progress.next += entries.len() as u64;
        }

        let append = Append { prev, prev_term, commit: self.commit, round: self.round, entries };
        self.send(peer, Body::Append(append));
    }

    fn confirm_reads(&mut self) {
        let confirmed_round = self.reached_by_majority(self.round, |progress| progress.round);
        for mut read in mem::take(&mut self.unconfirmed_reads) {
            read.index = read.index.or(self.known_commit());
            match read.index {
                Some(index) if read.round <= confirmed_round => {
                    self.send(read.origin, Body::ReadAt { id: read.id, index });
                }
                _ => self.unconfirmed_reads.push(read),
            }
        }
    }

    /// Returns the commit index, once it is certain to include the commits of all earlier leaders.
    fn known_commit(&self) -> Option<u64> {
        if self.log.term_at(self.commit) == Some(self.term) { Some(self.commit) } else { None }
    }

    /// Returns the highest value that a majority has reached. `own` is the value of this node.
    fn reached_by_majority(&self, own: u64, value_of: fn(&Progress) -> u64) -> u64 {
        let mut values: Vec<u64> =
            self.peers().map(|peer| value_of(&self.progress[peer])).collect();
        values.push(own);
        values.sort_unstable();
        values[(self.config.nodes - 1) / 2]
    }
}
