//! What a driver with a reliable, congestion-controlled transport can tell a replica about it. These calls
//! change only when messages are repeated and how large they are, so safety does not depend on them.

use super::Replica;
use super::ballot::NodeId;
use super::compaction::PULL_BYTES_MAX;
use super::interface::StateMachine;
use super::sequence_paxos::Role;

/// The most by which the reply to a pull is enlarged.
const PULL_FACTOR_MAX: usize = 32;

#[doc(hidden)]
impl<M: StateMachine> Replica<M> {
    /// Notes that the transport is still delivering entries to `peer`, so the next retransmission tick must not
    /// repeat them.
    pub fn note_entries_in_transit(&mut self, peer: NodeId) {
        if let Role::Leader(leader) = &mut self.role
            && let Some(position) = self.config.members.position(peer)
        {
            leader.postpone_retransmission(position);
        }
    }

    /// Sets whether the transport repeats lost entries to `peer` itself. A leader then sends entries again only if
    /// the peer reports that it lacks them.
    pub fn set_reliable(&mut self, peer: NodeId, is_reliable: bool) {
        if let Role::Leader(leader) = &mut self.role
            && let Some(position) = self.config.members.position(peer)
        {
            leader.set_reliable(position, is_reliable);
        }
    }

    /// Notes that a reply of `peer` to a pull is arriving, so the next retransmission tick must not give it up.
    pub fn note_pull_in_transit(&mut self, peer: NodeId) {
        if let Some((adoption, _)) = self.adoption() {
            adoption.note_arriving(peer);
        }
    }

    /// Sets the size of the replies to the next pulls. Small sizes count as the default, which a transport
    /// without congestion control can send in one burst.
    pub fn set_pull_bytes(&mut self, size_bytes: usize) {
        self.snapshots.extra_pulls = (size_bytes / PULL_BYTES_MAX).clamp(1, PULL_FACTOR_MAX) - 1;
    }
}
