//! Clusters of real replicas as states of a model: the possible actions, and the states they lead
//! to.
//!
//! The replica is the production code. Everything around it is a choice of the model: which message
//! arrives, which node is elected, when a write becomes durable, which node crashes. In a search, choices
//! that could be repeated forever have a budget, so that every path ends. The oracle checks each action.
//!
//! Reading order: this file, `action.rs`, `bounds.rs`, `transition.rs`, `active_node.rs`, `network.rs`, `display.rs`.

mod action;
mod active_node;
mod bounds;
mod chain;
pub(crate) mod display;
mod explorer;
pub(crate) mod fair;
mod model;
mod network;
pub(crate) mod reductions;
mod setup;
mod shared;
#[cfg(test)]
mod tests;
mod transition;

pub(crate) use action::{Action, ClientRequest};
pub(crate) use active_node::{ActiveNode, WRITES_MAX, endless_writes};
pub(crate) use bounds::{Bounds, Budget, Elections, Writes};
pub(crate) use chain::Chain;
pub(crate) use explorer::Role;
pub(crate) use model::{Choice, WalkedModel};
pub(crate) use network::{Addressed, Network, is_heartbeat};
pub(crate) use quorate_core::memory::Node;
pub(crate) use setup::{Move, NO_SETUP, Setup};
pub(crate) use shared::Shared;
pub(crate) use transition::{KEY, Transition, entry_name};

use crate::guard::{NO_ASSERTION_FAILS, guarded};
use crate::watchdog;
use quorate_core::oracle::{self, EntryText, Events, Host, Oracle, Violation};
use quorate_core::protocol::{DiskId, Envelope, NodeId, Replica};
use reductions::Reductions;
use std::sync::Arc;

/// The state machine of a model. Its default is the state before the first entry.
pub(crate) trait Machine: EntryText + Default {}
impl<M: EntryText + Default> Machine for M {}

/// One state of a cluster.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(crate) struct World<M: Machine> {
    pub nodes: Vec<Shared<Node<M>>>,
    pub network: Network,
    pub left: Budget,
    /// The position of the next entry's name among a, b, c and so on.
    pub next_letter: u16,
    /// Whether any node has installed the snapshot of another one.
    pub has_installed_snapshot: bool,
    pub oracle: Shared<Oracle<M>>,
    /// A property that the last action violated. The path ends here.
    pub broken: Option<Arc<Violation>>,
}

/// The result of an action.
pub(crate) struct Stepped<S, M: Machine> {
    /// None if the action changes nothing.
    pub next: Option<S>,
    /// What the node did; none if no single node has acted.
    pub transition: Option<Arc<Transition<M>>>,
}

impl<S, M: Machine> Stepped<S, M> {
    /// The messages that the node has sent, including those that were in transit already.
    pub(crate) fn sent(&self) -> &[Shared<Envelope>] {
        self.transition.as_ref().map_or(&[], |transition| &transition.sent)
    }
}

/// The names of the invariants of a cluster. `has_reads`: whether its clients read.
pub(crate) fn invariants<M: Machine>(has_reads: bool) -> Vec<&'static str> {
    [NO_ASSERTION_FAILS].into_iter().chain(oracle::names::<M>(has_reads)).collect()
}

impl<M: Machine> World<M> {
    /// Returns new nodes and an empty network.
    pub(crate) fn new(bounds: &Bounds) -> World<M> {
        let mut broken = None;
        let create = |id| {
            Shared::new(transition::create(bounds, id).unwrap_or_else(|violation| {
                broken = Some(Arc::new(violation));
                Node::default()
            }))
        };
        World {
            nodes: bounds.ids().map(create).collect(),
            network: Network::default(),
            left: bounds.budget,
            next_letter: 0,
            has_installed_snapshot: false,
            oracle: Shared::new(Oracle::new(&bounds.members(0).unwrap_or_default(), M::default())),
            broken,
        }
    }

    pub(crate) fn node(&self, node: NodeId) -> &Node<M> {
        &self.nodes[usize::from(node.0) - 1]
    }

    pub(crate) fn is_up(&self, node: NodeId) -> bool {
        self.node(node).replica.is_some()
    }

    /// The replicas of running nodes.
    pub(crate) fn replicas(&self) -> impl Iterator<Item = &Replica<M>> {
        self.nodes.iter().filter_map(|node| node.replica.as_ref())
    }

    /// Takes an action.
    pub(crate) fn step(
        &self,
        bounds: &Bounds,
        reductions: &Reductions<Transition<M>>,
        action: &Action,
    ) -> Stepped<World<M>, M> {
        let Some(id) = action.node() else {
            return Stepped { next: self.after_fair_phase(bounds, reductions), transition: None };
        };
        let at = usize::from(id.0) - 1;
        let node = &self.nodes[at];
        let letter = if action.appends() { self.next_letter } else { 0 };
        let transition = reductions
            .step(node, (action, letter), || Transition::of(node, bounds, action, letter));

        let has_effect = transition.node.hash_of() != node.hash_of()
            || transition.violation.is_some()
            || !transition.answers.is_empty()
            || transition.sent.iter().any(|envelope| !self.network.is_in_transit(envelope));
        if !has_effect {
            return Stepped { next: None, transition: Some(transition) };
        }

        let mut next = self.clone();
        next.nodes[at] = transition.node.clone();
        next.left = self.left_after(action);
        next.next_letter += u16::from(action.appends());
        next.has_installed_snapshot |= transition.installs_snapshot;
        if let Action::Deliver(envelope) = action {
            next.network.arrive(envelope);
            reductions.forget_arrived(&mut next.network, next.left);
        }
        for envelope in &transition.sent {
            next.network.send(envelope.clone());
        }

        let violation =
            transition.violation.clone().or_else(|| next.check(id, &transition.events).err());
        next.broken = violation.map(Arc::new);
        Stepped { next: Some(next), transition: Some(transition) }
    }

    /// A search does not continue after a fair phase, so there it leads to a state only if it fails.
    fn after_fair_phase(
        &self,
        bounds: &Bounds,
        reductions: &Reductions<Transition<M>>,
    ) -> Option<World<M>> {
        let run = || fair::run(self, bounds).world;
        if !bounds.checks_progress {
            return Some(run());
        }
        let cluster = (&self.nodes, &self.oracle);
        reductions.failure(cluster, || Some(run()).filter(|world| world.broken.is_some()))
    }

    /// Passes the events of the node `id` to the oracle.
    fn check(&mut self, id: NodeId, events: &Events<M>) -> Result<(), Violation> {
        if self.oracle.ignores(events) {
            return Ok(());
        }
        let hosts = self
            .nodes
            .iter()
            .zip(1..)
            .map(|(node, id)| Host::of(NodeId(id), DiskId::FOUNDER, node));
        let hosts: Vec<Host<'_, M>> = hosts.collect();
        let mut oracle = Oracle::clone(&self.oracle);
        // The oracle reads the logs with the code under test.
        let _watched = watchdog::Step::start();
        guarded(|| {
            oracle.check_events(id, events, &hosts)?;
            if events.has_change() { oracle.check_cluster(&hosts) } else { Ok(()) }
        })??;
        if oracle != *self.oracle {
            self.oracle = Shared::new(oracle);
        }
        Ok(())
    }
}
