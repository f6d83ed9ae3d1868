//! Limits the entries that a peer *stages*: those that it pulls before it can follow, and installs in one record.
//!
//! A peer stages them in memory, while an extended log may be as large as the state. So the source offers only what
//! the peer needs to follow, and sends the rest as accepts. If that is still too much, the source takes a snapshot
//! for the peer, and meanwhile ignores its pulls. To the peer, these are an early offer and lost messages.
//!
//! The pulls of a leader that prepares are never ignored, because the group waits for them.

use super::Replica;
use super::acceptor::Acceptor;
use super::ballot::{Ballot, Index};
use super::interface::{Output, StateMachine};
use super::roster::Roster;
use super::sequence_paxos::Role;

/// Returns the end of the log in an offer: `end`, unless that is far beyond the `required` entries.
pub(super) fn offered_end(acceptor: &Acceptor, required: Index, end: Index) -> Index {
    let required = required.max(acceptor.log.first()).min(end);
    if exceeds(acceptor, required, end, 1) { required } else { end }
}

/// Whether the entries `from..to` have more than `factor` times the limit.
fn exceeds(acceptor: &Acceptor, from: Index, to: Index, factor: u64) -> bool {
    let log = &acceptor.log;
    acceptor.staged_bytes_max.is_some_and(|limit_bytes| {
        from < to && log.position_bytes(to) - log.position_bytes(from) > factor * limit_bytes
    })
}

impl<M: StateMachine> Replica<M> {
    /// The number of decided entries that a replica of an earlier roster must pull.
    pub(super) fn history_required(&self) -> Index {
        if Roster::number(&self.state.roster) < self.roster_number() {
            return self.acceptor.decided;
        }
        self.snapshots.copies.roster_start.max(self.snapshots.index())
    }

    /// Whether to ignore the first pull of a snapshot, because a later one is taken.
    pub(super) fn defers_snapshot(&mut self, accepted_ballot: Ballot, out: &mut Output<M>) -> bool {
        let required = match &self.role {
            _ if accepted_ballot == Ballot::NONE => Some(self.history_required()),
            Role::Leader(leader) => leader.adopted(),
            Role::Follower(_) | Role::Recover => None,
        };
        required.is_some_and(|required| self.defers(Index::ZERO, required, 2, out))
    }

    /// Whether to ignore a pull of the entries `from..end` for the leadership `ballot`. The limit leaves room for
    /// what [`Replica::defers_snapshot`] and [`offered_end`] allow together.
    pub(super) fn defers_entries(
        &mut self,
        ballot: Ballot,
        (from, end): (Index, Index),
        out: &mut Output<M>,
    ) -> bool {
        let is_for_follower = !ballot.is_raised() || ballot.node == self.config.node;
        is_for_follower && self.defers(from, end, 3, out)
    }

    fn defers(&mut self, from: Index, end: Index, factor: u64, out: &mut Output<M>) -> bool {
        let uncovered = from.max(self.snapshots.index());
        if !exceeds(&self.acceptor, uncovered, end.min(self.applied), factor) {
            return false;
        }
        self.take_snapshot(out);
        let image_bytes = self.snapshots.image_bytes();
        self.snapshots.is_writing() && self.snapshots.copies.may_defer(image_bytes)
    }
}
