//! The convergence phase: the nemesis stops, and clients continue. Every operation must succeed in time,
//! - while some faults last: see `lasting.rs`;
//! - just after all faults have ended, while replicas catch up;
//! - without faults, even while a preferred replica takes back the lead, and again after a quiet time.
//!
//! Finally, many writes at once must be decided at full speed, and all replicas must agree.

use super::deadlines::{FAIL_BACK_TIMEOUTS, HEALED_TIMEOUTS_MAX, describe, has_moves, serve, wait};
use super::lasting::repair_disks;
use crate::simulation::tally::{Case, Period};
use crate::simulation::world::{LEASE_US_MAX, Violation, World, position};
use quorate_core::kv::Command;
use quorate_core::protocol::{Index, Replica};

/// The longest acceptable operation, and lag of a replica, when no fault is near, in election
/// timeouts.
const STEADY_TIMEOUTS_MAX: u64 = 4;
/// The time for a preferred replica to take back the lead after false suspicions, whose longer timeouts must first
/// shrink again; in election timeouts.
const PREFERRED_TIMEOUTS_MAX: u64 = 50;
/// The longest delay of a message, and of a write to disk, without faults.
const FAST_US: u64 = 300;
const MEAN_SYNC_US: u64 = (50 + FAST_US) / 2;
/// The snapshots that may follow the last write, one after another, with the syncs of their trims.
const SAVES_IN_A_ROW: u64 = 4;
/// After this time without a message, a stream has forgotten the losses of the faults.
const STREAM_IDLE_US: u64 = 1_000_000;
/// Datagrams that are lost even on a healthy network, per mille.
const HEALED_LOSS: u64 = 10;

/// Ends all faults and restarts all nodes that can restart. Then the cluster must converge.
pub(super) fn converge(world: &mut World) -> Result<(), Violation> {
    world.note(|| "nemesis: heals everything".to_string());
    repair_disks(world)?;
    end_faults(world)?;
    world.heal_links(50..FAST_US, HEALED_LOSS);
    let recovery_us = serve(world, HEALED_TIMEOUTS_MAX, HEALED_TIMEOUTS_MAX, true)?;
    world.record_wait(Period::Recovery, recovery_us);
    // Without loss, every request gets a reply, so clients need no retries.
    world.heal_links(50..FAST_US, 0);
    if world.members().count() == world.plan().nodes && !has_moves(world) {
        world.set_client_timeout(u64::from(u32::MAX));
    }
    let preferred = world.plan().priorities.iter().any(|priority| *priority > 0);
    let steady_timeouts = if preferred { FAIL_BACK_TIMEOUTS } else { 1 };
    let steady_us = serve(world, steady_timeouts, STEADY_TIMEOUTS_MAX, true)?;
    let quiet_timeouts = world.random().u64(1..20);
    world.run_for(quiet_timeouts * world.plan().deadline_unit_us())?;
    let again_us = serve(world, 1, STEADY_TIMEOUTS_MAX, true)?;
    world.record_wait(Period::Steady, steady_us.max(again_us));
    wait(world, PREFERRED_TIMEOUTS_MAX, missing_preferred_leader)?;
    // A log may be full until the snapshots of the last writes are saved.
    world.run_for(SAVES_IN_A_ROW * world.plan().save_us.end)?;
    // The burst tests the window of replication, which a small congestion window would hide.
    world.run_for(STREAM_IDLE_US)?;
    wait(world, STEADY_TIMEOUTS_MAX, missing)?;
    burst(world)?;
    world.sweep()
}

/// Heals links and nodes. Stuck disks stay stuck.
pub(super) fn end_faults(world: &mut World) -> Result<(), Violation> {
    world.note(|| String::from("nemesis: ends the faults of links and nodes"));
    world.end_fault_phase();
    if world.plan().bottleneck.is_some() {
        // A large value takes many round trips of its client, so these delays end, too.
        world.set_client_delay(50..FAST_US);
    }
    world.heal_links(50..FAST_US, 0);
    world.speed_up_nodes(50..FAST_US, 100..1_000);
    world.set_think_time(0..20_000);
    world.set_client_timeout(20_000);
    for node in 0..world.plan().nodes {
        world.heal_node(node);
        world.restart(node)?;
    }

    // The operator corrects the cluster files of the clients.
    let file = world.file_of(world.roster().members.iter().map(position));
    world.give_clients_file(&file);
    world.forget_stopped_nodes()
}

/// Checks that a converged cluster at level 2 ends its leases, also after a restart, and completes its watches.
pub(super) fn finish_level_2(world: &mut World) -> Result<(), Violation> {
    if world.plan().level_2.is_none() {
        return Ok(());
    }
    await_end_of_leases(world)?;
    if world.is_at_level_2() && world.random().bool() {
        restart_all_with_lease(world)?;
        await_end_of_leases(world)?;
    }
    serve(world, 0, HEALED_TIMEOUTS_MAX, false)?;
    world.complete_watches()
}

fn await_end_of_leases(world: &mut World) -> Result<(), Violation> {
    // Only one client continues. Several could evict each other's sessions, and with them each expiry.
    world.continue_client(0, u64::MAX);
    let timeouts = LEASE_US_MAX.div_ceil(world.plan().deadline_unit_us()) + HEALED_TIMEOUTS_MAX;
    wait(world, timeouts, |world| world.has_leases().then_some("an abandoned lease has not ended"))
}

/// Afterwards, no running node has seen the grant of the lease.
fn restart_all_with_lease(world: &mut World) -> Result<(), Violation> {
    world.set_client_timeout(20_000);
    world.request_lease();
    // In this time, the nodes also record on their disks that the grant is decided.
    serve(world, 2, STEADY_TIMEOUTS_MAX, false)?;
    if world.has_leases() {
        world.count_case(Case::LeaseAtRestart);
    }

    let running = Vec::from_iter((0..world.plan().nodes).filter(|at| world.nodes()[*at].is_up()));
    running.iter().try_for_each(|at| world.crash(*at))?;
    running.iter().try_for_each(|at| world.restart(*at))?;
    serve(world, 1, 2 * HEALED_TIMEOUTS_MAX, false).map(|_| ())
}

fn missing_preferred_leader(world: &World) -> Option<&'static str> {
    let willing = world.voters().filter(|replica| !replica.is_drained());
    let priority = willing.map(|replica| replica.config().priority).max();
    (world.highest_leadership().map(|ballot| ballot.priority) < priority)
        .then_some("the preferred replica does not lead")
}

/// Returns what the cluster lacks for full agreement.
fn missing(world: &World) -> Option<&'static str> {
    let mut statuses = world.members().map(Replica::status);
    let first = statuses.next()?;
    let members = world.roster().members;
    let lost = members.count() - world.members().count();
    if world.leader().is_none() {
        return Some("no replica leads");
    }
    if first.applied != first.accepted {
        return Some("an entry is not decided and applied");
    }
    world.members().map(Replica::status).find_map(|status| {
        if (status.accepted, status.applied) != (first.accepted, first.applied) {
            Some("a replica lags")
        } else if !status.connected || status.leader != first.leader {
            Some("a replica does not see the leader")
        } else if status.accepted_ballot != first.leader {
            Some("a replica has not adopted the log of the leader")
        } else if status.suspects.len() != lost {
            Some("a replica suspects a running node, or trusts a lost one")
        } else {
            None
        }
    })
}

/// Sends many writes at once, on a network that keeps the order. The leader must keep the
/// window of each voter full. A leader that is the only voter decides entries before learners have
/// them, and may trim its log, so learners may need a snapshot first.
fn burst(world: &mut World) -> Result<(), Violation> {
    let leader = world.leader().expect("all replicas see the leader");
    world.heal_links(FAST_US - 1..FAST_US, 0);
    // A voter whose syncs are slower by chance would fall behind the few entries that a simulated leader keeps.
    world.set_sync_time(MEAN_SYNC_US..MEAN_SYNC_US + 1);
    let mut entry = Vec::new();
    Command::OPEN.encode(&mut entry);
    let (limits, bytes) = (&world.plan().limits, entry.len() as u64);
    // A full log takes no entries, and a leader slows writes down once a copy keeps half of its log.
    let free = world.voters().map(|replica| {
        let is_kept = replica.log().first().plus(limits.keep as usize) < replica.status().snapshot;
        let bytes_max = limits.log_bytes_max / if is_kept { 2 } else { 1 };
        bytes_max.saturating_sub(replica.log().size_bytes())
    });
    let room_bytes = free.fold(limits.undecided_bytes_max.min(limits.snapshot_bytes), u64::min);
    let count = (room_bytes / bytes).min(limits.undecided_max).min(400) / 2;
    let turns = 2 + count * bytes / limits.window_bytes.max(bytes);
    let goal = Index(world.decided_count() + count);
    world.propose(leader, &entry, count)?;
    let until_us = world.now_us() + turns * 3 * FAST_US;
    while world.voters().any(|replica| replica.status().accepted < goal) {
        if world.now_us() > until_us {
            let what = format!("{count} writes at once take more than {turns} round trips");
            return Err(describe(world, &what));
        }
        world.next()?;
    }
    Ok(())
}
