//! What a driver with a clock and a reliable, congestion-controlled transport exchanges with a replica. These calls
//! change only when messages are sent, how large they are and who leads next, so safety does not depend on them.

use alloc::vec::Vec;

use super::Replica;
use super::ballot::{Index, NodeId};
use super::compaction::PULL_BYTES_MAX;
use super::interface::{Output, StateMachine};
use super::message::{Envelope, Message};
use super::sequence_paxos::Role;

/// The most by which the reply to a pull is enlarged.
const PULL_FACTOR_MAX: usize = 32;

impl<M: StateMachine> Replica<M> {
    /// Sets the first entry that the transport is still delivering to `peer`; none if it has delivered all. The next
    /// retransmission tick does not repeat entries in transit.
    pub fn set_entries_in_transit(&mut self, peer: NodeId, first: Option<Index>) {
        if let Role::Leader(leader) = &mut self.role
            && let Some(position) = self.config.members.position(peer)
        {
            leader.set_in_transit(position, first);
        }
    }

    /// Returns the `client` of each write that has reached a quorum since the last call, and was in the log by then.
    /// Such a write waits only for disks.
    pub fn take_delivered(&mut self) -> Vec<u64> {
        let Role::Leader(leader) = &mut self.role else { return Vec::new() };
        let origins = leader.take_delivered(&self.config, &self.acceptor.log, self.applied);
        origins.into_iter().map(|origin| origin.client).collect()
    }

    /// Returns the decided index of a leader, and each other voter that it sends entries to and does not suspect, with
    /// the entries that are durable there.
    pub fn acknowledgements(&self) -> Option<(Index, impl Iterator<Item = (NodeId, Index)>)> {
        let Role::Leader(leader) = &self.role else { return None };
        let counts = |(peer, _): &(usize, NodeId)| {
            self.config.members.votes(*peer) && self.election.is_alive(*peer)
        };
        let acked = |(peer, node)| Some((node, leader.acked(peer)?));
        Some((self.acceptor.decided, self.config.peers().filter(counts).filter_map(acked)))
    }

    /// Returns a message without an effect for each other voter, if this replica leads and one of them is preferred to
    /// it. The driver can time the links with bursts of these before the lead moves.
    pub fn burst_messages(&self) -> Vec<Envelope> {
        let Role::Leader(leader) = &self.role else { return Vec::new() };
        let ballot = leader.ballot;
        let is_preferred =
            |(peer, _)| self.election.candidate(&self.config, peer) > Some(ballot.priority);
        if !leader.is_accepting() || !self.config.peers().any(is_preferred) {
            return Vec::new();
        }
        let mut out = Output::<M>::default();
        for (_, node) in self.config.peers().filter(|(peer, _)| self.config.members.votes(*peer)) {
            out.send(&self.config, node, Message::Decide { ballot, decided: Index::ZERO });
        }
        out.messages
    }

    /// Sets whether `peer` acknowledges entries later than the other followers. The lead then does not move to it.
    pub fn set_late(&mut self, peer: NodeId, is_late: bool) {
        if let Role::Leader(leader) = &mut self.role
            && let Some(position) = self.config.members.position(peer)
        {
            leader.set_late(position, is_late);
        }
    }

    /// The whole ticks of a round trip to `peer`; none unless it is a member that replies.
    pub fn round_trip_ticks(&self, peer: NodeId) -> Option<u64> {
        let detector = &self.election.detectors()[self.config.members.position(peer)?];
        detector.is_alive().then(|| detector.round_trip_ticks())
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
