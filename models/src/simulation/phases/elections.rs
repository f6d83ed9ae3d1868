//! Steady troubles that test the failure detectors, elections and handovers. Each knows from its
//! own faults which node may lead, and does not ask the code under test. The client is at the last
//! node.

use super::deadlines::{describe, wait};
use super::health::STABLE_US;
use super::overload::SECOND_US;
use super::steady::{
    FAILOVER_TIMEOUTS_MAX, PREFERRED, await_preferred_leader, check_failover, present_leader,
    put_within, with_changes_of_leader,
};
use crate::simulation::faults::cut;
use crate::simulation::plan::Fault;
use crate::simulation::world::{Ailment, Violation, World, node_at};
use quorate_core::kv::Command;

/// The position of the node with the second highest priority.
const SECOND_CHOICE: usize = PREFERRED + 1;
/// The silences of a leader from which its peers must have learnt. The second one lengthens a
/// timeout.
const SILENCES_UNTIL_LEARNT: usize = 3;
/// The later silences, which must depose no leader.
const TOLERATED_SILENCES: usize = 4;
/// The time in which the longest timeout shrinks to the election timeout.
const SHRINK_US: u64 = 6 * SECOND_US;
/// A detector that has no reason for a longer timeout notices a crash in this many election
/// timeouts.
const SUSPICION_TIMEOUTS_MAX: u64 = 2;

/// The ways in which a node becomes unable to lead.
#[derive(Clone, Copy)]
enum Absence {
    Isolation,
    Pause,
    Crash,
    /// It reaches only the preferred node.
    Stranded,
    StuckDisk,
}

/// Requests each kind of handover, at first while the best successor is away.
pub(super) fn hand_over_without_successor(world: &mut World) -> Result<(), Violation> {
    let absence = if world.plan().nodes > 3 && world.random().bool() {
        Absence::Stranded
    } else {
        draw(world, &[Absence::Isolation, Absence::Pause, Absence::Crash, Absence::StuckDisk])
    };
    leave(world, SECOND_CHOICE, absence)?;
    // Only a write shows a stuck disk.
    if matches!(absence, Absence::StuckDisk) || world.random().bool() {
        put_within(world, SECOND_US)?;
    }
    world.run_for(SECOND_US)?;

    with_changes_of_leader(world, 0, |world| {
        world.hand_over(PREFERRED, Some(node_at(SECOND_CHOICE)))?;
        world.run_for(SECOND_US / 2)?;
        put_within(world, SECOND_US)
    })?;
    with_changes_of_leader(world, 1, |world| {
        world.hand_over(PREFERRED, None)?;
        wait(world, FAILOVER_TIMEOUTS_MAX, |world| {
            let has_moved = world.leader().is_some_and(|leader| leader > SECOND_CHOICE);
            (!has_moved).then_some("a drained leader has no healthy successor")
        })?;
        put_within(world, SECOND_US)
    })?;

    come_back(world, SECOND_CHOICE)?;
    with_changes_of_leader(world, 1, |world| world.run_for(STABLE_US))?;
    if world.leader() == Some(PREFERRED) {
        return Err(describe(world, "a drained node takes the lead back"));
    }

    // No preferred node replaces a leader that an operator has named.
    appoint(world, world.plan().nodes - 1)?;
    with_changes_of_leader(world, 0, |world| world.run_for(STABLE_US))?;

    // A node that was named is no longer drained.
    appoint(world, PREFERRED)?;
    stay_away(world, PREFERRED, Absence::Isolation, SECOND_US)?;
    await_preferred_leader(world)?;
    put_within(world, SECOND_US)
}

/// Silences the leader again and again. Its peers must learn to wait for it, and later unlearn
/// that.
pub(super) fn silence_leader(world: &mut World) -> Result<(), Violation> {
    let absence = draw(world, &[Absence::Isolation, Absence::Pause]);
    let silence_us = draw_short_silence_us(world);
    for _ in 0..SILENCES_UNTIL_LEARNT {
        stay_away(world, PREFERRED, absence, silence_us)?;
        appoint(world, PREFERRED)?;
    }
    with_changes_of_leader(world, 0, |world| {
        (0..TOLERATED_SILENCES).try_for_each(|_| stay_away(world, PREFERRED, absence, silence_us))
    })?;
    put_within(world, SECOND_US)?;

    with_changes_of_leader(world, 0, |world| world.run_for(SHRINK_US))?;
    check_crash_is_noticed(world)
}

/// Neither long outages nor restarts may lengthen the timeout of a node, or let it depose a leader.
pub(super) fn lead_after_outage(world: &mut World) -> Result<(), Violation> {
    let absent = draw(world, &[PREFERRED, SECOND_CHOICE]);
    let absence = draw(world, &[Absence::Isolation, Absence::Pause, Absence::Crash]);
    let outage_us = match absence {
        Absence::Crash => draw_short_silence_us(world),
        _ => world.random().u64(SECOND_US..4 * SECOND_US),
    };
    with_changes_of_leader(world, usize::from(absent == PREFERRED), |world| {
        (0..3).try_for_each(|_| stay_away(world, absent, absence, outage_us))?;
        put_within(world, SECOND_US)
    })?;

    appoint(world, absent)?;
    check_crash_is_noticed(world)
}

/// Cuts links so that the leader reaches no majority, while the last node does.
pub(super) fn take_quorum_from_leader(world: &mut World) -> Result<(), Violation> {
    let hub = world.plan().nodes - 1;
    if world.random().bool() {
        // The hub misses a write.
        cut(world, Fault::LinkGraph, |from, to| from == PREFERRED && to == hub);
        let mut entry = Vec::new();
        Command::OPEN.encode(&mut entry);
        world.propose(PREFERRED, &entry, 1)?;
        world.run_for(SECOND_US / 2)?;
        world.end_link_faults();
    }
    let shape = world.random().u8(0..5);
    cut(world, Fault::LinkGraph, |from, to| {
        let is_beside_hub = from != hub && to != hub;
        match shape {
            0 | 1 => is_beside_hub,
            2 => is_beside_hub || from == PREFERRED || to == PREFERRED,
            3 => to == PREFERRED,
            _ => from == PREFERRED,
        }
    });
    with_changes_of_leader(world, 2, |world| {
        world.run_for(SECOND_US)?;
        put_within(world, SECOND_US)
    })?;

    with_changes_of_leader(world, 0, |world| {
        world.run_for(SECOND_US)?;
        world.end_link_faults();
        world.run_for(SECOND_US)?;
        put_within(world, SECOND_US)
    })
}

/// Requests a handover to a healthy node, unless that leads already.
fn appoint(world: &mut World, successor: usize) -> Result<(), Violation> {
    let leader = present_leader(world)?;
    if leader != successor {
        world.hand_over(leader, Some(node_at(successor)))?;
    }
    wait(world, FAILOVER_TIMEOUTS_MAX, |world| {
        (world.leader() != Some(successor)).then_some("the named successor does not lead")
    })?;
    put_within(world, SECOND_US)
}

/// Crashes the leader. Its peers must notice that after the plain election timeout, and replace it.
fn check_crash_is_noticed(world: &mut World) -> Result<(), Violation> {
    let leader = node_at(present_leader(world)?);
    world.try_and_undo(|world| {
        world.crash(present_leader(world)?)?;
        wait(world, SUSPICION_TIMEOUTS_MAX, |world| {
            let trusts = world.members().any(|peer| !peer.status().suspects.contains(&leader));
            trusts.then_some("a crashed leader is not suspected")
        })
    })?;
    check_failover(world)?;
    put_within(world, SECOND_US)
}

/// Lets a node be silent for `away_us`, and then gives it the time to follow the leader again.
fn stay_away(
    world: &mut World,
    at: usize,
    absence: Absence,
    away_us: u64,
) -> Result<(), Violation> {
    leave(world, at, absence)?;
    world.run_for(away_us)?;
    come_back(world, at)?;
    world.run_for(3 * world.plan().election_timeout_us())
}

fn leave(world: &mut World, at: usize, absence: Absence) -> Result<(), Violation> {
    match absence {
        Absence::Isolation => cut(world, Fault::Isolate, |from, to| from == at || to == at),
        Absence::Pause => {
            world.count_injected(Fault::Pause);
            world.pause(at, Fault::Pause, None);
        }
        Absence::Crash => world.crash(at)?,
        Absence::Stranded => cut(world, Fault::LinkGraph, |from, to| {
            (from == at || to == at) && from != PREFERRED && to != PREFERRED
        }),
        Absence::StuckDisk => world.set_ailment(at, Some(Ailment::Stuck)),
    }
    Ok(())
}

fn come_back(world: &mut World, at: usize) -> Result<(), Violation> {
    // A datagram of this instant would overtake those that wait, and so lengthen a timeout.
    world.finish_instant()?;
    world.end_link_faults();
    world.set_ailment(at, None);
    world.heal_node(at);
    world.restart(at)
}

/// Draws a silence that the election timeout does not cover, but the longest timeout does.
fn draw_short_silence_us(world: &mut World) -> u64 {
    let timeout_us = world.plan().election_timeout_us();
    world.random().u64(timeout_us * 3 / 2..timeout_us * 2)
}

fn draw<T: Copy>(world: &mut World, values: &[T]) -> T {
    values[world.random().usize(0..values.len())]
}
