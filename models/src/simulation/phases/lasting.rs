//! Faults that a majority must tolerate forever: links stay cut or narrow, and disks are stuck or stay slow. One
//! voter always reaches a majority whose disks work, so clients must get replies.

use super::deadlines::{
    FAIL_BACK_TIMEOUTS, HEALED_TIMEOUTS_MAX, continue_clients, describe, serve, wait,
};
use crate::simulation::faults::{cut, limit_links};
use crate::simulation::plan::Fault;
use crate::simulation::tally::Period;
use crate::simulation::world::{Ailment, Node, Violation, World};
use quorate_core::protocol::{Index, Replica};

/// The longest acceptable operation while some faults last, in election timeouts.
const LASTING_TIMEOUTS_MAX: u64 = 15;
/// The time in which fast clients fill a small log, in election timeouts.
const FILL_TIMEOUTS: u64 = 8;
/// The largest acceptable number of syncs, one after another, until a write is decided. An election
/// takes four, each may wait for an earlier one, and the first ones show that the disks are slow.
const SYNCS_MAX: u64 = 16;
/// The number of syncs after which a replica must know that its disk is slow, and not stuck.
const SYNCS_UNTIL_KNOWN: u64 = 8;
/// The largest acceptable number of snapshots, saved one after another, until a replica has caught up.
const SAVES_MAX: u64 = 4;

/// Injects faults that a majority must tolerate forever, and checks that clients still get replies.
pub(super) fn tolerate_lasting_faults(world: &mut World) -> Result<(), Violation> {
    // A new cluster accepts requests only after all its nodes have met.
    wait(world, HEALED_TIMEOUTS_MAX, |world| {
        (!world.has_formed()).then_some("a node does not know all others")
    })?;
    if world.plan().changes_members() {
        serve(world, 1, HEALED_TIMEOUTS_MAX, false)?;
        if world.may_change() {
            // An unfinished change could still replace the majority that these faults must leave.
            return Ok(());
        }
    }
    let voters = world.voter_positions();
    let has_spare = voters.len() > world.roster().members.quorum();
    let drawn = world.random().choice(&voters).copied();
    let victim = world.leader().filter(|_| world.random().bool()).or(drawn).filter(|_| has_spare);
    let mut timeouts = if world.plan().changes_members() { 4 } else { 1 };
    if world.plan().bottleneck.is_some() && world.random().u8(0..4) > 0 {
        return tolerate_narrow_links(world, victim);
    }
    match (world.random().u8(0..12), victim) {
        (0, _) => return tolerate_slow_syncs(world, &voters, has_spare),
        (1, Some(victim)) => return tolerate_slow_saves(world, victim),
        (8, Some(_)) if world.is_at_level_2() => return tolerate_backlog(world, &voters),
        (2..4, Some(victim)) => {
            afflict(world, victim, Fault::StuckSave, Ailment::StuckSave);
            world.set_think_time(0..4_000);
            timeouts = FILL_TIMEOUTS;
        }
        (4..8, Some(victim)) => {
            afflict(world, victim, Fault::StuckDisk, Ailment::Stuck);
            world.count_effective(Fault::StuckDisk);
        }
        _ => {}
    }
    if world.random().bool() {
        cut_links(world, &voters);
    }
    let longest_us = serve(world, timeouts, LASTING_TIMEOUTS_MAX, false)?;
    world.record_wait(Period::LastingFaults, longest_us);
    check_named_leaders(world)?;
    let has_stuck_save = |node: &&Node| matches!(node.ailment(), Some(Ailment::StuckSave));
    if world.nodes().iter().filter(has_stuck_save).filter_map(Node::replica).any(Replica::is_full) {
        world.count_effective(Fault::StuckSave);
    }
    Ok(())
}

/// A member that names a leader lets its clients trust its state, so it must receive the decisions.
pub(super) fn check_named_leaders(world: &mut World) -> Result<(), Violation> {
    let decided = Index(world.decided_count());
    wait(world, LASTING_TIMEOUTS_MAX, |world| {
        let is_stale = |replica: &Replica<_>| {
            replica.heard_leader().is_some() && replica.status().decided < decided
        };
        world
            .members()
            .any(is_stale)
            .then_some("a member names a leader, but does not receive its decisions")
    })
}

/// Limits the rate of all links. Meanwhile, `victim` misses some writes, and must catch up.
fn tolerate_narrow_links(world: &mut World, victim: Option<usize>) -> Result<(), Violation> {
    world.count_injected(Fault::NarrowLinks);
    limit_links(world, Fault::NarrowLinks, None);
    let longest_us = serve(world, 4, LASTING_TIMEOUTS_MAX, false)?;
    world.record_wait(Period::LastingFaults, longest_us);

    let Some(victim) = victim else { return Ok(()) };
    world.crash(victim)?;
    serve(world, 2, LASTING_TIMEOUTS_MAX, false)?;
    world.restart(victim)?;
    serve(world, 2, LASTING_TIMEOUTS_MAX, false)?;
    let decided = Index(world.decided_count());
    wait(world, LASTING_TIMEOUTS_MAX, |world| {
        let lags = |replica: &Replica<_>| replica.status().applied < decided;
        let replica = world.nodes()[victim].replica();
        replica.is_some_and(lags).then_some("a replica has not caught up over narrow links")
    })
}

/// Lets the preferred voter return with entries that it cannot apply, and then restarts the leader.
fn tolerate_backlog(world: &mut World, voters: &[usize]) -> Result<(), Violation> {
    let preferred = voters.iter().max_by_key(|at| world.plan().priorities[**at]);
    let victim = *preferred.expect("a roster has a voter");
    world.crash(victim)?;
    serve(world, 2, LASTING_TIMEOUTS_MAX, false)?;
    afflict(world, victim, Fault::Backlog, Ailment::StuckApplier);
    world.restart(victim)?;
    serve(world, 2 * FAIL_BACK_TIMEOUTS, LASTING_TIMEOUTS_MAX, false)?;
    if world.nodes()[victim].replica().is_some_and(Replica::has_backlog) {
        world.count_effective(Fault::Backlog);
    }
    if let Some(leader) = world.leader() {
        world.crash(leader)?;
        world.restart(leader)?;
    }
    serve(world, 2, LASTING_TIMEOUTS_MAX, false).map(drop)
}

/// Ends the lasting faults of disks, and waits for what slow ones have started.
pub(super) fn repair_disks(world: &mut World) -> Result<(), Violation> {
    let started_us = |node: &Node| match node.ailment() {
        Some(Ailment::SlowSyncs(sync_us)) => 2 * sync_us,
        Some(Ailment::SlowSaves(save_us)) => save_us,
        Some(Ailment::Stuck | Ailment::StuckSave | Ailment::StuckApplier) | None => 0,
    };
    let started_us = world.nodes().iter().map(started_us).max().unwrap_or_default();
    (0..world.plan().nodes).for_each(|at| world.set_ailment(at, None));
    world.run_for(started_us)
}

/// Slows down some or all disks, and crashes the leader. Writes must be decided, if slowly. A single
/// client may wait longer, because a leader with small limits takes few writes for each sync.
fn tolerate_slow_syncs(
    world: &mut World,
    voters: &[usize],
    has_spare: bool,
) -> Result<(), Violation> {
    let (unit_us, timeouts) = (world.plan().deadline_unit_us(), world.random().u64(1..12));
    let all = world.random().bool();
    for at in voters {
        if all || world.random().bool() {
            let sync_us = world.random().u64(timeouts * unit_us / 2..=timeouts * unit_us);
            afflict(world, *at, Fault::SlowSyncs, Ailment::SlowSyncs(sync_us));
            world.count_effective(Fault::SlowSyncs);
        }
    }
    if let Some(leader) = world.leader() {
        world.crash(leader)?;
        if !has_spare {
            world.restart(leader)?;
        }
    }
    continue_clients(world, u64::MAX);
    // Admission takes syncs of identity files, which show a replica nothing about its disk.
    wait(world, LASTING_TIMEOUTS_MAX + SYNCS_MAX * timeouts, |world| {
        let waits = |at: &usize| world.nodes()[*at].is_up() && !world.nodes()[*at].takes_part();
        voters.iter().any(waits).then_some("slow disks have not admitted a node")
    })?;
    let known_us = world.now_us() + SYNCS_UNTIL_KNOWN * timeouts * unit_us;
    for _ in 0..3 {
        let decided = world.decided_count();
        wait(world, LASTING_TIMEOUTS_MAX + SYNCS_MAX * timeouts, |world| {
            (world.decided_count() == decided).then_some("slow disks have decided no write")
        })?;
    }
    world.run_until(known_us)?;
    // A disk near the limit learns only when a write first waits for two syncs, which may be late.
    for stalls in 0.. {
        if !stalls_within(world, timeouts * unit_us)? {
            break;
        }
        if stalls == voters.len() {
            return Err(describe(world, "a disk that is only slow still counts as stalled"));
        }
        world.run_for(2 * timeouts * unit_us)?;
    }
    continue_clients(world, 0);
    Ok(())
}

/// Runs until a replica with a slow disk is not connected, at most for `for_us`. Returns whether one is not.
fn stalls_within(world: &mut World, for_us: u64) -> Result<bool, Violation> {
    let until_us = world.now_us() + for_us;
    while world.now_us() < until_us {
        world.run_for(world.plan().tick_us)?;
        let is_slow = |node: &&Node| node.ailment().is_some();
        let mut slow = world.nodes().iter().filter(is_slow).filter_map(Node::replica);
        if slow.any(|replica| !replica.status().connected) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Slows down the snapshots of `victim`, so that it falls behind fast clients and needs a copy. The
/// copy must end while they write.
fn tolerate_slow_saves(world: &mut World, victim: usize) -> Result<(), Violation> {
    let timeouts = world.random().u64(4..16);
    let save_us = timeouts * world.plan().deadline_unit_us();
    afflict(world, victim, Fault::SlowSaves, Ailment::SlowSaves(save_us));
    world.set_think_time(0..4_000);
    continue_clients(world, u64::MAX);
    world.run_for(FILL_TIMEOUTS * world.plan().deadline_unit_us())?;
    let (decided, installed) = (Index(world.decided_count()), world.tally().snapshots_installed);
    wait(world, LASTING_TIMEOUTS_MAX + SAVES_MAX * timeouts, |world| {
        let lags = |replica: &Replica<_>| replica.status().applied < decided;
        world.nodes()[victim].replica().is_some_and(lags).then_some("a copy has not ended")
    })?;
    if world.tally().snapshots_installed > installed {
        world.count_effective(Fault::SlowSaves);
    }
    continue_clients(world, 0);
    Ok(())
}

fn afflict(world: &mut World, at: usize, fault: Fault, ailment: Ailment) {
    world.set_ailment(at, Some(ailment));
    world.count_injected(fault);
}

/// Cuts some links, each in one direction, if that leaves a hub among `voters`.
fn cut_links(world: &mut World, voters: &[usize]) {
    let (nodes, tenths) = (world.plan().nodes, world.random().u8(1..5));
    for _ in 0..20 {
        let all = (0..nodes * nodes).map(|pair| (pair / nodes, pair % nodes));
        let cuts: Vec<_> =
            all.filter(|(a, b)| a != b).filter(|_| world.random().u8(0..10) < tenths).collect();
        if has_hub(world, voters, &cuts) {
            return cut(world, Fault::LinkGraph, |a, b| cuts.contains(&(a, b)));
        }
    }
}

/// Whether one of `voters` with a healthy disk reaches a majority of such voters in both directions.
fn has_hub(world: &World, voters: &[usize], cuts: &[(usize, usize)]) -> bool {
    let healthy = || voters.iter().filter(|at| world.nodes()[**at].ailment().is_none());
    let linked = |a: usize, b: usize| !cuts.contains(&(a, b)) && !cuts.contains(&(b, a));
    let quorum = world.roster().members.quorum();
    healthy().any(|hub| healthy().filter(|at| linked(*hub, **at)).count() >= quorum)
}
