//! Limits the entries that a peer *stages*: those that it pulls before it can follow, and installs in one record.
//!
//! A peer stages them in memory, while an extended log may be as large as the state. So the source offers only what
//! the peer needs to follow, and sends the rest as accepts. If that is still too much, the source takes a snapshot
//! for the peer, and meanwhile ignores its pulls. To the peer, these are an early offer and lost messages.
//!
//! The peer may have less memory than the source, or a small disk. If the entries exceed that, it drops them and pulls
//! the snapshot of the source, as if the source had trimmed them.
//!
//! The pulls of a leader that prepares are never ignored, because the group waits for them.

use super::Replica;
use super::acceptor::Acceptor;
use super::ballot::{Ballot, Index};
use super::footprint::Footprint;
use super::interface::{Output, StateMachine};
use super::roster::Roster;
use super::sequence_paxos::Role;

/// An offer has at most this many bytes that the peer does not need, or this fraction of the image if that is more.
const OFFERED_BYTES: u64 = 4 << 20;
const FRACTION: u64 = 32;

/// The limits of one replica, as a source and as a peer.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) struct Limits {
    /// For the entries of an offer that the peer does not need. With a snapshot, it may need twice as many.
    offered_bytes: u64,
    /// For the entries that a peer pulls.
    pulled_bytes: u64,
    /// For the entries that this replica stages while it could pull a snapshot.
    pub staged_bytes: u64,
}

impl Limits {
    pub(super) const NONE: Limits =
        Limits { offered_bytes: u64::MAX, pulled_bytes: u64::MAX, staged_bytes: u64::MAX };

    /// `snapshot_bytes`: as configured. `free_bytes`: what memory and disk have for entries.
    pub(super) fn new(snapshot_bytes: u64, image_bytes: u64, free_bytes: u64) -> Limits {
        let offered_bytes = snapshot_bytes.min(OFFERED_BYTES).max(image_bytes / FRACTION);
        let is_extended = image_bytes > snapshot_bytes;
        Limits {
            offered_bytes,
            pulled_bytes: if is_extended {
                3 * snapshot_bytes.max(offered_bytes)
            } else {
                u64::MAX
            },
            // For fewer entries, a source would take no snapshot.
            staged_bytes: free_bytes.max(3 * offered_bytes),
        }
    }
}

/// Returns the end of the log in an offer: `end`, unless that is far beyond the `required` entries.
pub(super) fn offered_end(acceptor: &Acceptor, required: Index, end: Index) -> Index {
    let required = required.max(acceptor.log.first()).min(end);
    if exceeds(acceptor, required, end, acceptor.staging.offered_bytes) { required } else { end }
}

/// Whether the entries `from..to` have more than `limit_bytes`.
fn exceeds(acceptor: &Acceptor, from: Index, to: Index, limit_bytes: u64) -> bool {
    from < to && acceptor.log.position_bytes(to) - acceptor.log.position_bytes(from) > limit_bytes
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
        let limit_bytes = self.acceptor.staging.offered_bytes.saturating_mul(2);
        required.is_some_and(|required| self.defers(Index::ZERO, required, limit_bytes, out))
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
        is_for_follower && self.defers(from, end, self.acceptor.staging.pulled_bytes, out)
    }

    fn defers(&mut self, from: Index, end: Index, limit_bytes: u64, out: &mut Output<M>) -> bool {
        let uncovered = from.max(self.snapshots.index());
        if !exceeds(&self.acceptor, uncovered, end.min(self.applied), limit_bytes) {
            return false;
        }
        self.take_snapshot(out);
        let Footprint { image_bytes, uncovered_bytes, .. } = self.footprint();
        self.snapshots.is_writing()
            && self.snapshots.copies.may_defer(&self.config, image_bytes + uncovered_bytes)
    }
}
