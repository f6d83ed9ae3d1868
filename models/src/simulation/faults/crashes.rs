//! Faults that stop nodes: crashes, damaged disks, and moves to other addresses.

use super::partitions::isolation;
use crate::simulation::plan::Fault;
use crate::simulation::world::{LinkFault, Violation, World, node_address};

/// The number of hosts on which a node may run. It is small, so that nodes return to earlier addresses.
const HOSTS: u8 = 3;

/// Crashes the running nodes among `victims`, and schedules their restarts.
pub(super) fn crash_all(
    world: &mut World,
    victims: &[usize],
    fault: Fault,
    for_us: u64,
) -> Result<(), Violation> {
    let mut affected = false;
    for &victim in victims {
        if world.nodes()[victim].replica().is_some() {
            affected = true;
            world.crash(victim)?;
            // After a fast restart, the node receives messages from before the crash.
            let for_us = if world.random().bool() { for_us / 16 } else { for_us };
            let spread_us = world.random().u64(0..5_000);
            world.restart_after(victim, for_us + spread_us);
        }
    }
    if affected {
        world.count_effective(fault);
    }
    Ok(())
}

/// Crashes a node and damages its disk, unless too few other disks would remain for a quorum.
pub(super) fn damage(
    world: &mut World,
    victim: usize,
    fault: Fault,
    for_us: u64,
) -> Result<(), Violation> {
    if !may_lose_a_disk(world) || world.nodes()[victim].replica().is_none() {
        return Ok(());
    }
    world.crash(victim)?;
    match fault {
        Fault::FlipBit => world.flip_bit(victim),
        _ => world.wipe(victim),
    }
    if world.nodes()[victim].has_lost_its_disk() {
        world.count_effective(fault);
    }
    world.restart_after(victim, for_us);
    Ok(())
}

/// The first half of [`Fault::WipeQuorum`]: crashes nodes until the leader has a bare quorum.
pub(super) fn shrink_quorum(world: &mut World, for_us: u64) -> Result<(), Violation> {
    let Some(leader) = world.leader().filter(|_| may_lose_a_disk(world)) else { return Ok(()) };
    let mut others: Vec<usize> = (0..world.plan().nodes).filter(|node| *node != leader).collect();
    world.random().shuffle(&mut others);
    others.sort_by_key(|node| world.nodes()[*node].replica().is_some());
    others.truncate(world.plan().nodes - world.plan().limits.members.quorum() + 1);
    let wiped = others.pop().expect("a quorum has more members than the leader");
    for node in &others {
        if world.nodes()[*node].replica().is_some() {
            world.crash(*node)?;
        }
    }
    let timeout_us = world.plan().election_timeout_us();
    let wiped_us = world.random().u64(0..2 * timeout_us);
    world.schedule_fault(wiped_us, move |world| {
        wipe_in_quorum(world, others.clone(), wiped, for_us)
    });
    Ok(())
}

/// The second half of [`Fault::WipeQuorum`]: wipes one node of the leader's quorum, and
/// isolates it with the crashed nodes.
fn wipe_in_quorum(
    world: &mut World,
    mut side: Vec<usize>,
    wiped: usize,
    for_us: u64,
) -> Result<(), Violation> {
    if may_lose_a_disk(world) && world.nodes()[wiped].replica().is_some() {
        world.crash(wiped)?;
        world.wipe(wiped);
        world.count_effective(Fault::WipeQuorum);
    }
    side.push(wiped);
    side.iter().for_each(|node| world.restart_after(*node, 0));
    let for_us = for_us + 3 * world.plan().election_timeout_us();
    // The wipe has been counted already.
    let partition = LinkFault { effective: true, ..isolation(world, Fault::WipeQuorum, &side) };
    world.start_link_fault(partition, Some(for_us));
    Ok(())
}

/// Whether a quorum would remain after the loss of another disk.
fn may_lose_a_disk(world: &World) -> bool {
    let lost = world.nodes().iter().filter(|node| node.has_lost_its_disk()).count();
    lost < world.plan().nodes - world.plan().limits.members.quorum()
}

/// Moves a node to another address, with its disk. It gets a correct cluster file, and so do some of the
/// others. The roster keeps the old address.
pub(super) fn move_node(world: &mut World, victim: usize, down_us: u64) -> Result<(), Violation> {
    let to = node_address(victim, world.random().u8(0..HOSTS));
    if to == world.nodes()[victim].address() {
        return Ok(());
    }
    if world.nodes()[victim].replica().is_some() {
        world.crash(victim)?;
        world.restart_after(victim, down_us);
    }
    world.set_address(victim, to);
    for at in 0..world.plan().nodes {
        if at == victim || world.random().u8(0..4) == 0 {
            world.correct_file(at);
        }
    }
    world.count_effective(Fault::Move);
    Ok(())
}

/// Stops a voter until the faults end, once in a run, if the other voters are a quorum.
pub(super) fn stop_voter(world: &mut World, victim: usize) -> Result<(), Violation> {
    let voters = world.voter_positions();
    if !voters.contains(&victim) || voters.len() < 3 || world.leader().is_none() {
        return Ok(());
    }
    world.exclude_fault(Fault::Absence);
    world.count_effective(Fault::Absence);
    world.crash(victim)
}
