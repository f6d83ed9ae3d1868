//! The choices of a model: which are possible in a state, and what each costs.

use super::{Bounds, Budget, Elections, Machine, Node, Shared, World};
use quorate_core::protocol::{Envelope, NodeId};

/// A choice of the model. All but the last are an event at one node.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(crate) enum Action {
    /// A lost message is one that never arrives.
    Deliver(Shared<Envelope>),
    Elect(NodeId),
    Propose(NodeId),
    /// Like `Propose`, but the entry waits in a batch until the node's next input.
    Batch(NodeId),
    Read(NodeId),
    /// The request of a client that the model `store` keeps track of.
    Request(NodeId, Shared<ClientRequest>),
    /// An operator requests the next members in [`Bounds::rosters`] from the leader.
    Change(NodeId),
    /// An operator requests that the leader hands over to this node, or to any other.
    HandOver(NodeId, Option<NodeId>),
    /// The driver frees space: it requests a snapshot, and that the log is trimmed.
    Compact(NodeId),
    Retransmit(NodeId),
    Heartbeat(NodeId),
    /// The oldest write becomes durable.
    Sync(NodeId),
    /// The oldest snapshot becomes durable.
    Save(NodeId),
    /// The node crashes, and keeps this number of unsynced records.
    Crash(NodeId, usize),
    Restart(NodeId),
    /// All faults end, and the cluster must make progress: see `fair.rs`.
    FairPhase,
}

#[derive(PartialEq, Eq, Hash)]
pub(crate) struct ClientRequest {
    pub client: u64,
    pub number: u64,
    pub is_write: bool,
    pub body: Vec<u8>,
}

impl Action {
    /// The node that acts; none for the fair phase.
    pub(crate) fn node(&self) -> Option<NodeId> {
        match self {
            Action::Deliver(envelope) => Some(envelope.to),
            Action::Elect(node)
            | Action::Propose(node)
            | Action::Batch(node)
            | Action::Read(node)
            | Action::Request(node, _)
            | Action::Change(node)
            | Action::HandOver(node, _)
            | Action::Compact(node)
            | Action::Retransmit(node)
            | Action::Heartbeat(node)
            | Action::Sync(node)
            | Action::Save(node)
            | Action::Crash(node, _)
            | Action::Restart(node) => Some(*node),
            Action::FairPhase => None,
        }
    }

    /// Whether the action appends the next letter.
    pub(crate) fn appends(&self) -> bool {
        matches!(self, Action::Propose(_) | Action::Batch(_))
    }
}

impl<M: Machine> World<M> {
    /// Adds all possible actions except the arrivals of messages to `actions`.
    pub(crate) fn local_actions<A: From<Action>>(&self, bounds: &Bounds, actions: &mut Vec<A>) {
        let left = self.left;
        let mut may = |allowed: bool, action: Action| {
            if allowed {
                actions.push(action.into());
            }
        };
        for node in bounds.ids() {
            let Node { replica, disk } = self.node(node);
            let Some(replica) = replica else {
                may(true, Action::Restart(node));
                continue;
            };
            let phase = replica.status().phase;
            let leads = matches!(phase, "leader" | "prepare");
            let ticks = match bounds.elections {
                Elections::Free => leads,
                _ => bounds.candidates.contains(&node.0),
            };
            may(bounds.may_elect(node, left.elections) && phase == "follower", Action::Elect(node));
            may(left.entries > 0 && leads, Action::Propose(node));
            may(left.changes > 0 && leads, Action::Change(node));
            may(left.retransmissions > 0, Action::Retransmit(node));
            may(left.heartbeats > 0 && ticks, Action::Heartbeat(node));
            may(!disk.unsynced.is_empty(), Action::Sync(node));
            may(!disk.saving.is_empty(), Action::Save(node));
            if left.crashes > 0 {
                (0..=disk.unsynced_records()).for_each(|kept| may(true, Action::Crash(node, kept)));
            }
            if bounds.is_walk() {
                may(true, Action::Read(node));
                may(bounds.snapshot_every > 0, Action::Compact(node));
                may(leads, Action::Batch(node));
                may(leads, Action::HandOver(node, None));
                bounds.ids().for_each(|to| may(leads, Action::HandOver(node, Some(to))));
            }
        }
        may(bounds.is_walk(), Action::FairPhase);
    }

    /// Adds the possible arrivals of messages to `actions`.
    pub(crate) fn deliveries<A: From<Action>>(&self, actions: &mut Vec<A>) {
        for sent in self.network.iter() {
            if (!sent.arrived || self.left.duplicates > 0) && self.is_up(sent.envelope.to) {
                actions.push(Action::Deliver(sent.envelope.clone()).into());
            }
        }
    }

    /// The choices that are left after `action`.
    pub(super) fn left_after(&self, action: &Action) -> Budget {
        let mut left = self.left;
        let has_arrived = |envelope| self.network.get(envelope).is_some_and(|sent| sent.arrived);
        let count = match action {
            Action::Deliver(envelope) if left.duplicates > 0 && has_arrived(envelope) => {
                &mut left.duplicates
            }
            Action::Elect(_) => &mut left.elections,
            Action::Propose(_) => &mut left.entries,
            Action::Change(_) => &mut left.changes,
            Action::Retransmit(_) => &mut left.retransmissions,
            Action::Heartbeat(_) => &mut left.heartbeats,
            Action::Crash(..) => &mut left.crashes,
            _ => return left,
        };
        Budget::spend(count);
        left
    }
}
