//! Selects the nodes of a fault at its start.

use quorate_client::wire::NodeId;

use crate::faults::definition::{
    ActiveFault, Aim, Aims, Blocks, Cluster, Effect, Extent, Injection, NamedNodes, Needs, Others,
    Traits,
};
use crate::faults::schedule::{FaultRules, Step};

/// Takes the place of a fault that has no node, so that its step is reported as one without an effect.
struct Missed;

impl Injection for Missed {
    fn traits(&self) -> Traits {
        Traits { blocks: Blocks::Nothing, ..Traits::default() }
    }
}

/// Creates the fault of a step that starts now. `number`: its position in the schedule. `targets`: from [`select`].
pub(super) fn activate(
    number: usize,
    step: &Step,
    rules: FaultRules,
    targets: Extent,
    now_ms: u64,
) -> ActiveFault {
    let is_missed = targets.nodes.is_empty();
    let lasts_ms = if is_missed { 0 } else { step.heal_ms.saturating_sub(step.at_ms) };
    ActiveFault {
        step: number,
        kind: step.fault.kind(),
        aimed_at: step.fault.blocked_minority(&targets.nodes).to_vec(),
        injection: if is_missed { Box::new(Missed) } else { step.fault.injection() },
        extent: Extent {
            is_exact: rules.is_exact,
            at_ms: step.at_ms,
            heal_ms: now_ms + lasts_ms,
            sync_timeout_ms: rules.sync_timeout_ms,
            holds_packets: step.fault.traits().holds_packets,
            ..targets
        },
        took_effect: false,
        started_ms: 0,
        awaits_heal: !is_missed && rules.awaits_heal,
        polls_for_effect: rules.polls_for_effect,
        heal_stops_clock: rules.heal_stops_clock,
        is_healing: false,
        reported: Effect::default(),
    }
}

/// Returns an extent with only the nodes, or an empty one if none is left of those that a user has named.
/// `leader`: present if the fault depends on it, and one is known. `preferred`: the node of a trigger.
pub(super) fn select(
    step: &Step,
    is_exact: bool,
    leader: Option<NodeId>,
    preferred: Option<NodeId>,
    others: Others<'_>,
    cluster: &dyn Cluster,
) -> Extent {
    let injection = step.fault.injection();
    if is_exact && step.fault.wants_leader() && leader.is_none() {
        return Extent::default();
    }

    let mut order = step.order.clone();
    // Prefer nodes that work: a fault has no effect on a node that is already down.
    order.sort_by_key(|node| (!others.let_work(*node), !injection.suits(*node, others)));

    let mut targets = if let Some(Aim::Named(named)) = step.fault.aim() {
        of_names(step, &named, leader, order, others)
    } else {
        let first = leader.or(preferred).filter(|node| is_exact || others.let_work(*node));
        if let Some(at) = order.iter().position(|node| Some(*node) == first) {
            order[..=at].rotate_right(1);
        }
        if !is_exact || first.is_none() {
            order.sort_by_key(|node| !injection.may_affect(*node, cluster));
        }
        let nodes = order[..step.fault.target().of(order.len())].to_vec();
        Extent { nodes, order, ..Extent::default() }
    };

    if is_exact {
        targets.nodes.retain(|node| injection.may_affect(*node, cluster));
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
) -> Extent {
    if named.needs_leader() && leader.is_none() {
        return Extent::default();
    }
    let faults_at =
        |node: &NodeId| others.iter().filter(|other| other.aimed_at.contains(node)).count();
    order.sort_by_key(|node| (!others.let_work(*node), faults_at(node)));
    let [mut nodes, mut opposite] = named.resolve(leader, &order);

    let mut named_links = None;
    if named.has_clients() {
        nodes.append(&mut opposite);
    } else if matches!(step.fault.kind().aims, Aims::Links) || named.has_sides() {
        if !named.has_sides() {
            opposite.extend(order.iter().filter(|node| !nodes.contains(node)));
        }
        named_links = Some(named.links(&nodes, &opposite));
        if opposite.len() < nodes.len() {
            std::mem::swap(&mut nodes, &mut opposite);
        }
    }
    order.sort_by_key(|node| !nodes.contains(node));
    Extent { nodes, named_links, order, ..Extent::default() }
}
