//! Handing over a leadership: because an operator requests another leader, because this node is
//! about to stop or was removed, or because it cannot serve. Without a handover, the group would wait
//! for an election timeout.
//!
//! The leader sends one hint, [`Message::Lead`], to a voter, which then raises its ballot as if it had
//! been elected. A voter may do that at any time, so safety does not depend on the hint. A replica
//! reacts only if it knows no later leadership, so a late or repeated hint has no effect. If it is
//! lost, the caller repeats the input, or an election follows.

use alloc::vec::Vec;

use super::Replica;
use super::ballot::{Ballot, Members, NodeId};
use super::interface::{Output, StateMachine};
use super::message::Message;
use super::sequence_paxos::Role;

impl<M: StateMachine> Replica<M> {
    /// The voter that should lead after this replica, if it leads: the one with the highest priority
    /// among those that reach a quorum and have almost all entries, but rather not one that follows late.
    /// None if there is no such voter.
    pub fn successor(&self) -> Option<NodeId> {
        self.successors().max().map(|(_, node)| node)
    }

    /// Whether this replica leads only if no other one can: see [`Input::HandOver`].
    ///
    /// [`Input::HandOver`]: super::Input::HandOver
    pub fn is_drained(&self) -> bool {
        self.election.is_drained()
    }

    /// Whether this replica leads, and the member at `peer` gets the log later than the others do. It would be a slower
    /// leader, too.
    pub(super) fn follows_late(&self, peer: usize) -> bool {
        matches!(&self.role, Role::Leader(leader) if leader.is_late(peer))
    }

    /// The voters that could lead after this replica, each with its rank: whether it is punctual, and its priority.
    fn successors(&self) -> impl Iterator<Item = ((bool, u8), NodeId)> {
        let leader = match &self.role {
            Role::Leader(leader) => Some(leader),
            Role::Follower(_) | Role::Recover => None,
        };
        leader.into_iter().flat_map(move |leader| {
            self.config.peers().filter_map(move |(peer, node)| {
                let priority = self.election.candidate(&self.config, peer)?;
                let has_entries = leader.has_entries(&self.config, &self.acceptor, peer);
                has_entries.then(|| ((!self.follows_late(peer), priority), node))
            })
        })
    }

    /// Sends the hint to `to`, or to the best successor if `to` is none. Does nothing if this
    /// replica does not lead, or if `to` could not lead at once. If `to` is this replica, no
    /// preferred replica takes the lead back from it any more, which takes a new ballot.
    pub(super) fn hand_over(&mut self, to: Option<NodeId>, out: &mut Output<M>) {
        let Ballot { node, priority, .. } = self.acceptor.promised;
        let is_leader = matches!(self.role, Role::Leader(_));
        if to == Some(node) && is_leader && priority < u8::MAX && self.election.is_connected() {
            let ballot = self.election.appoint(&self.config, true);
            return self.become_leader(ballot, out);
        }
        let successor = match to {
            Some(to) => self.successors().find(|(_, node)| *node == to).map(|_| to),
            None => {
                self.election.drain();
                self.successor()
            }
        };
        if let Some(node) = successor {
            let message = Message::Lead { ballot: self.acceptor.promised, lasting: to.is_some() };
            out.send(&self.config, node, message);
        }
    }

    /// Sends the hint to the best successor that votes in `next`, unless this leader votes there.
    pub(super) fn hand_over_if_removed(&self, next: &Members, out: &mut Output<M>) {
        let votes = |node| next.position(node).is_some_and(|position| next.votes(position));
        if !votes(self.config.node)
            && let Some((_, node)) = self.successors().filter(|(_, node)| votes(*node)).max()
        {
            let message = Message::Lead { ballot: self.acceptor.promised, lasting: false };
            out.send(&self.config, node, message);
        }
    }

    /// Sends the hint, at each tick, if the log has been full for some time, or if the entries of earlier
    /// leaders are a backlog. A successor whose log is full as well ignores it, so the successors take turns.
    pub(super) fn hand_over_if_blocked(&self, out: &mut Output<M>) {
        let is_inherited = matches!(&self.role, Role::Leader(it) if it.has_adopted(self.applied));
        if (self.is_full() || self.is_withdrawn() || self.has_backlog() && is_inherited)
            && let Some(turn) =
                self.election.round().number.checked_rem(self.successors().count() as u64)
            && let Some((_, node)) = self.successors().nth(turn as usize)
        {
            let message = Message::Lead { ballot: self.acceptor.promised, lasting: false };
            out.send(&self.config, node, message);
        }
    }

    /// Sends the hint, at each tick, if this leader is [stuck](super::health) and the other voters are a quorum. The
    /// leader cannot know whether their links are better, so one handover is the test. If that has demoted a voter, and
    /// the next leader is stuck as well, the fault is shared.
    pub(super) fn hand_over_if_stuck(&mut self, out: &mut Output<M>) {
        let Some(stuck_ticks) = self.stuck_ticks() else { return };
        let candidate = |(peer, node)| Some((self.election.candidate(&self.config, peer)?, node));
        let mut candidates = Vec::from_iter(self.config.peers().filter_map(candidate));
        let is_shared =
            self.config.priority > 0 && candidates.iter().any(|(priority, _)| *priority == 0);
        if candidates.len() < self.config.members.quorum() || is_shared {
            return;
        }
        self.election.demote();
        // A candidate may ignore the hint, so they take turns, the most preferred one first.
        candidates.sort_unstable_by(|a, b| b.cmp(a));
        let turn = (stuck_ticks / self.config.election_ticks) as usize;
        let (_, node) = candidates[turn % candidates.len()];
        let message = Message::Lead { ballot: self.acceptor.promised, lasting: false };
        out.send(&self.config, node, message);
    }

    /// Handles the hint of a leader of the previous roster.
    pub(super) fn lead_new_roster(&mut self, out: &mut Output<M>) {
        if !self.election.leader().is_raised() && !self.is_drained() {
            self.take_over(false, out);
        }
    }

    /// Handles the hint of the leader that this replica should lead instead.
    pub(super) fn lead(
        &mut self,
        (from, ballot): (NodeId, Ballot),
        lasting: bool,
        out: &mut Output<M>,
    ) {
        if self.follow(from, ballot, out).is_some() {
            self.take_over(lasting, out);
        }
    }

    fn take_over(&mut self, lasting: bool, out: &mut Output<M>) {
        let is_unfit = self.is_blocked() || self.has_backlog() || self.is_withdrawn();
        if self.election.is_connected() && self.votes() && !is_unfit {
            let ballot = self.election.appoint(&self.config, lasting);
            self.become_leader(ballot, out);
        }
    }
}
