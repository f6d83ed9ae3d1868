//! Selects the nodes of a fault at its start.

use quorate_client::wire::NodeId;

use crate::faults::definition::{
    Aim, Aims, Blocks, Controls, Injection, NamedNodes, Needs, Others, Traits,
};
use crate::faults::schedule::Step;

/// The nodes of a fault.
#[derive(Default)]
pub(crate) struct Targets {
    /// The nodes that it affects. Empty if none is left of those that a user has named.
    pub nodes: Vec<NodeId>,
    /// Of a partition of named nodes: the side from which `nodes` are cut off. It is not the smaller one.
    pub opposite: Vec<NodeId>,
    /// All nodes, with the targets first.
    pub order: Vec<NodeId>,
}

/// Takes the place of a fault that has no node, so that its step is reported as one without an effect.
pub(crate) struct Missed;

impl Injection for Missed {
    fn traits(&self) -> Traits {
        Traits { blocks: Blocks::Nothing, ..Traits::default() }
    }
}

/// `leader`: present if the fault depends on it, and one is known. `preferred`: the node of a trigger.
pub(super) fn select(
    step: &Step,
    leader: Option<NodeId>,
    preferred: Option<NodeId>,
    others: Others<'_>,
    controls: Option<&dyn Controls>,
) -> Targets {
    let injection = step.fault.injection();
    let is_written = step.line.is_some();
    if is_written && step.fault.wants_leader() && leader.is_none() {
        return Targets::default();
    }

    let mut order = step.order.clone();
    // Prefer nodes that work: a fault has no effect on a node that is already down.
    order.sort_by_key(|node| (!others.let_work(*node), !injection.suits(*node, others)));

    let mut targets = if let Some(Aim::Named(named)) = step.fault.aim() {
        of_names(step, &named, leader, order, others)
    } else {
        let first = leader.or(preferred).filter(|node| is_written || others.let_work(*node));
        if let Some(at) = order.iter().position(|node| Some(*node) == first) {
            order[..=at].rotate_right(1);
        }
        if !is_written || first.is_none() {
            order.sort_by_key(|node| !injection.may_affect(*node, controls));
        }
        let nodes = order[..step.fault.target().of(order.len())].to_vec();
        Targets { nodes, opposite: Vec::new(), order }
    };

    if is_written {
        targets.nodes.retain(|node| injection.may_affect(*node, controls));
        let kind = step.fault.kind();
        if kind.needs == Needs::Commands {
            // A user's command may not expect to run twice before it is healed.
            let same = || others.iter().filter(|other| other.kind == kind);
            targets.nodes.retain(|node| !same().any(|other| other.extent.nodes.contains(node)));
        }
        if injection.traits().ends_nodes && targets.nodes.iter().all(|node| others.keep_down(*node))
        {
            targets.nodes.clear();
        }
    }
    targets
}

fn of_names(
    step: &Step,
    named: &NamedNodes,
    leader: Option<NodeId>,
    mut order: Vec<NodeId>,
    others: Others<'_>,
) -> Targets {
    if named.needs_leader() && leader.is_none() {
        return Targets::default();
    }
    let faults_at =
        |node: &NodeId| others.iter().filter(|other| other.aimed_at.contains(node)).count();
    order.sort_by_key(|node| (!others.let_work(*node), faults_at(node)));
    let [mut nodes, mut opposite] = named.resolve(leader, &order);

    if matches!(step.fault.kind().aims, Aims::Links) {
        if !named.has_sides() {
            opposite.extend(order.iter().filter(|node| !nodes.contains(node)));
        }
        if opposite.len() < nodes.len() {
            std::mem::swap(&mut nodes, &mut opposite);
        }
    }
    order.sort_by_key(|node| !nodes.contains(node));
    Targets { nodes, opposite, order }
}
