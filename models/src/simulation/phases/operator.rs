//! What operators do to a cluster that has converged. The cluster may move to other nodes, be
//! [formatted again](super::restores), or get back removed nodes or an older copy of a directory.

use super::deadlines::{HEALED_TIMEOUTS_MAX, describe, serve, wait};
use super::restores::{format_again, restore_twice};
use crate::simulation::faults::change_members;
use crate::simulation::plan::Fault;
use crate::simulation::world::{Violation, World, node_at, position};

/// Draws and runs the last act of a run.
pub(super) fn finale(world: &mut World) -> Result<(), Violation> {
    world.set_client_timeout(20_000);
    match world.random().u8(0..6) {
        0 => move_cluster(world),
        1 => format_again(world),
        2 => start_older_copy(world),
        3 | 4 => revive_removed_nodes(world),
        _ => restore_twice(world),
    }
}

/// Adds the nodes that are not members, lets the clients write, and removes all others. No cluster
/// file is corrected, so the clients must have learnt the new addresses.
fn move_cluster(world: &mut World) -> Result<(), Violation> {
    let (old, members) = (world.voter_positions(), world.roster().members);
    let is_spare =
        |at: &usize| world.nodes()[*at].is_healthy() && members.position(node_at(*at)).is_none();
    let new: Vec<usize> = (0..world.plan().nodes).filter(is_spare).collect();
    if new.is_empty() || !world.plan().changes_members() {
        return Ok(());
    }
    world.count_injected(Fault::MoveCluster);
    world.set_switch_chance(0);
    serve(world, 1, HEALED_TIMEOUTS_MAX, false)?;
    let mut all = [&old[..], &new].concat();
    all.sort();
    change_to(world, &all)?;
    serve(world, 1, HEALED_TIMEOUTS_MAX, false)?;
    change_to(world, &new)?;
    old.into_iter().try_for_each(|at| world.shut_down(at))?;
    world.forget_stopped_nodes()?;
    world.count_effective(Fault::MoveCluster);
    serve(world, 1, HEALED_TIMEOUTS_MAX, false).map(|_| ())
}

/// Starts the nodes that were removed and shut down, as a reboot of their hosts would. They know only
/// earlier rosters. Then starts new clients, whose cluster file names all nodes.
fn revive_removed_nodes(world: &mut World) -> Result<(), Violation> {
    let removed: Vec<usize> =
        (0..world.plan().nodes).filter(|at| world.nodes()[*at].is_gone()).collect();
    if removed.is_empty() {
        return Ok(());
    }
    world.count_injected(Fault::Return);
    world.count_effective(Fault::Return);
    // After a restart, the members no longer reply to the removed nodes.
    let members: Vec<usize> = world.roster().members.iter().map(position).collect();
    for at in 0..world.plan().nodes {
        if world.nodes()[at].is_up() {
            world.crash(at)?;
        }
    }
    members.into_iter().try_for_each(|at| world.restart(at))?;
    world.forget_stopped_nodes()?;
    serve(world, 1, 2 * HEALED_TIMEOUTS_MAX, false)?;
    removed.into_iter().for_each(|at| world.allow_restart(at));
    (0..world.plan().nodes).try_for_each(|at| world.restart(at))?;
    let file = world.file_of(0..world.plan().nodes);
    for _ in 0..3 {
        world.restart_clients(&file);
        world.set_known_nodes(0..world.plan().nodes);
        world.set_switch_chance(1_000);
        world.forget_stopped_nodes()?;
        serve(world, 1, 2 * HEALED_TIMEOUTS_MAX, false)?;
    }
    Ok(())
}

/// Requests changes until exactly `voters` are the members.
fn change_to(world: &mut World, voters: &[usize]) -> Result<(), Violation> {
    for _ in 0..4 * HEALED_TIMEOUTS_MAX {
        let members = world.roster().members;
        let is_done = members.iter().map(position).eq(voters.iter().copied())
            && (0..members.count()).all(|at| members.votes(at));
        if is_done && !world.may_change() {
            return Ok(());
        }
        change_members(world, voters.to_vec(), 0)?;
        world.run_for(world.plan().deadline_unit_us())?;
    }
    Err(describe(world, &format!("the members do not change to {voters:?}, counted from 0")))
}

/// Starts a copy of a data directory from before the last start of its node. The members that have seen
/// that start reply late. The copy may vote until then, but not afterwards.
fn start_older_copy(world: &mut World) -> Result<(), Violation> {
    let mut others = world.voter_positions();
    world.random().shuffle(&mut others);
    let is_complete = others.len() == world.roster().members.count();
    let Some(victim) = others.pop().filter(|_| others.len() >= 2 && is_complete) else {
        return Ok(());
    };
    world.count_injected(Fault::OlderCopy);
    world.check_history()?;
    let unaware = others.split_off(others.len().div_ceil(2));
    unaware.iter().chain([&victim]).try_for_each(|at| world.crash(*at))?;
    let disk = world.nodes()[victim].disk().clone();
    if disk.identity.record.next != disk.identity.record.version {
        // The copy would have the same next version as the original.
        return Ok(());
    }
    restart_and_admit(world, &[victim])?;
    world.crash(victim)?;
    restart_and_admit(world, &unaware)?;
    world.note(|| format!("nemesis: starts an older copy of n{}", victim + 1));
    world.insert_older_disk(victim, disk);
    let unit_us = world.plan().deadline_unit_us();
    let late_us = world.random().u64(0..4 * unit_us);
    others.iter().for_each(|at| world.pause(*at, Fault::OlderCopy, Some(late_us)));
    world.restart(victim)?;
    world.run_for(late_us + HEALED_TIMEOUTS_MAX * unit_us)?;
    match world.nodes()[victim].takes_part() {
        true => Err(format!(
            "an older copy of n{} votes, although the nodes {others:?}, counted from 0, know the original",
            victim + 1
        )),
        false => Ok(()),
    }
}

fn restart_and_admit(world: &mut World, nodes: &[usize]) -> Result<(), Violation> {
    nodes.iter().try_for_each(|at| world.restart(*at))?;
    wait(world, HEALED_TIMEOUTS_MAX, |world| {
        let waits = nodes.iter().any(|at| !world.nodes()[*at].takes_part());
        waits.then_some("a node does not take part, although half of the others run")
    })
}
