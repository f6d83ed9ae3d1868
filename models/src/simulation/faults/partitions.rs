//! Faults of links: which links a partition cuts, and partitions that are aimed at the leader.

use crate::simulation::plan::Fault;
use crate::simulation::world::{LinkFault, Violation, World};

/// Cuts the links between the ordered pairs of positions that `is_cut` selects, until all faults end.
pub(crate) fn cut(world: &mut World, fault: Fault, is_cut: impl Fn(usize, usize) -> bool) {
    let cuts = pairs(world).filter(|&(a, b)| a != b && is_cut(a, b)).collect();
    world.count_injected(fault);
    world.start_link_fault(LinkFault { cuts, ..LinkFault::new(fault) }, None);
}

/// Limits the rate of all links to that of the plan: for `for_us`, or until all faults end.
pub(crate) fn limit_links(world: &mut World, fault: Fault, for_us: Option<u64>) {
    let bottleneck = world.plan().bottleneck.expect("only such plans have the fault");
    let limit = LinkFault { bottleneck: Some(bottleneck), ..LinkFault::new(fault) };
    world.start_link_fault(limit, for_us);
}

/// Cuts links in the shape that `fault` names, among nodes in a random order.
pub(super) fn partition(world: &mut World, fault: Fault, for_us: u64) {
    let cuts = shape(world, fault);
    world.start_link_fault(LinkFault { cuts, ..LinkFault::new(fault) }, Some(for_us));
}

/// See [`Fault::Depose`].
pub(super) fn depose(world: &mut World, for_us: u64) {
    let Some(leader) = world.leader() else { return };
    world.set_clock_rate(leader, world.plan().clock_percent.start);
    let deposed_us = for_us + 3 * world.plan().election_timeout_us();
    world.replay_replies(leader, deposed_us);

    // The leader is isolated alone, or with too few other nodes for a quorum.
    let quorum = world.plan().limits.members.quorum();
    let companions = world.random().usize(0..quorum);
    let others = (0..world.plan().nodes).filter(|node| *node != leader);
    let mut side = vec![leader];
    side.extend(others.take(companions.saturating_sub(1)));
    world.start_link_fault(isolation(world, Fault::Depose, &side), Some(deposed_us));
}

/// The first half of [`Fault::InvertPartition`]: isolates the leader.
pub(super) fn isolate_leader(world: &mut World, for_us: u64) {
    let Some(leader) = world.leader() else { return };
    let deposed_us = world.plan().election_timeout_us() * world.random().u64(2..5);
    world.replay_replies(leader, deposed_us + for_us);
    world.schedule_fault(deposed_us, move |world| invert_partition(world, leader, for_us));
    world.start_link_fault(isolation(world, Fault::InvertPartition, &[leader]), Some(deposed_us));
}

/// The second half of [`Fault::InvertPartition`]: swaps the sides.
fn invert_partition(world: &mut World, leader: usize, for_us: u64) -> Result<(), Violation> {
    let mut others: Vec<usize> = (0..world.plan().nodes).filter(|node| *node != leader).collect();
    world.random().shuffle(&mut others);
    others.truncate(world.plan().limits.members.quorum() - 1);
    for &node in others.iter() {
        if world.nodes()[node].replica().is_some() {
            world.crash(node)?;
            let down_us = world.random().u64(0..2_000);
            world.restart_after(node, down_us);
        }
    }
    others.push(leader);
    let for_us = for_us + world.plan().election_timeout_us();
    // The first half has been counted already.
    let inverted =
        LinkFault { effective: true, ..isolation(world, Fault::InvertPartition, &others) };
    world.start_link_fault(inverted, Some(for_us));
    Ok(())
}

/// A fault that cuts all links between `side` and the other nodes.
pub(super) fn isolation(world: &World, fault: Fault, side: &[usize]) -> LinkFault {
    let cuts = pairs(world).filter(|(a, b)| side.contains(a) != side.contains(b)).collect();
    LinkFault { cuts, ..LinkFault::new(fault) }
}

/// All ordered pairs of positions.
fn pairs(world: &World) -> impl Iterator<Item = (usize, usize)> + use<> {
    let nodes = world.plan().nodes;
    (0..nodes * nodes).map(move |pair| (pair / nodes, pair % nodes))
}

/// Draws the ordered pairs of nodes that a partition separates.
fn shape(world: &mut World, fault: Fault) -> Vec<(usize, usize)> {
    let mut order: Vec<usize> = (0..world.plan().nodes).collect();
    world.random().shuffle(&mut order);
    let half = world.random().usize(0..=order.len() / 2);
    let random = world.random();
    let mut cut = |a: usize, b: usize| match fault {
        Fault::Isolate => a == 0 || b == 0,
        Fault::Halves => (a < half) != (b < half),
        Fault::OneWay => random.u8(0..4) == 0,
        Fault::Chain => a.abs_diff(b) > 1,
        Fault::Hub => a != 0 && b != 0,
        _ => false,
    };
    let mut cuts = Vec::new();
    for a in 0..order.len() {
        for b in 0..order.len() {
            if a != b && cut(a, b) {
                cuts.push((order[a], order[b]));
            }
        }
    }
    cuts
}
