//! Runs in which a cluster with the default timing has one ordinary trouble. It must serve *during* that trouble,
//! keep a healthy leader, and fail no write that could succeed in its client's time.

use super::deadlines::{describe, wait};
use super::lasting::{check_named_leaders, repair_disks};
use super::overload::{ONE_AT_A_TIME, SECOND_US, narrow_links};
use super::{disks, elections, health};
use crate::simulation::faults::cut;
use crate::simulation::plan::{Bottleneck, Fault};
use crate::simulation::world::{Ailment, Demand, LinkFault, Violation, World};
use quorate_client::client::Outcome;
use quorate_core::protocol::Index;
use quorate_terminal::counted;

/// The position of the preferred node.
pub(super) const PREFERRED: usize = 0;
/// The promise of the manual, in election timeouts.
pub(super) const FAILOVER_TIMEOUTS_MAX: u64 = 4;
/// The round trips for an election, the copy of a log, the search of a client and its write.
const ROUND_TRIPS_MAX: u64 = 20;
/// The longest time until the preferred node leads again.
pub(super) const FAIL_BACK_US_MAX: u64 = 30 * SECOND_US;
/// The timeout of `kv` and etcdctl.
pub(super) const TIMEOUT_US: u64 = 5 * SECOND_US;

pub(super) const IDLE: Demand = Demand { in_flight_max: 0, ..ONE_AT_A_TIME };

pub(super) fn serve_steadily(world: &mut World, fault: Fault) -> Result<(), Violation> {
    world.end_fault_phase();
    world.count_injected(fault);
    world.count_effective(fault);
    world.start();
    world.run_for(2 * SECOND_US)?;
    if fault == Fault::Flapping && (world.leaderships() != 1 || world.leader() != Some(PREFERRED)) {
        return Err(describe(world, "the first leader of a new cluster is not the preferred node"));
    }
    let drawn = world.draw_node();
    let host = match fault {
        Fault::BrokenLinks => PREFERRED,
        Fault::BlackHole
        | Fault::WorseReturn
        | Fault::AbsentSuccessor
        | Fault::Silences
        | Fault::Outage
        | Fault::LostQuorum => world.plan().nodes - 1,
        _ => drawn,
    };
    world.add_load(host, IDLE);
    put_within(world, SECOND_US)?;

    world.note(|| format!("nemesis: {}", fault.name()));
    match fault {
        Fault::SlowLinks => slow_down_links(world)?,
        Fault::SlowPeer => slow_down_node(world)?,
        Fault::Flapping => flap(world)?,
        Fault::BrokenLinks => break_links(world)?,
        Fault::DiskPause => pause_disks(world)?,
        Fault::Burst => send_burst(world)?,
        Fault::BlackHole => health::lose_large_datagrams(world)?,
        Fault::WorseReturn => health::return_worse(world)?,
        Fault::AbsentSuccessor => elections::hand_over_without_successor(world)?,
        Fault::Silences => elections::silence_leader(world)?,
        Fault::Outage => elections::lead_after_outage(world)?,
        Fault::LostQuorum => elections::take_quorum_from_leader(world)?,
        Fault::FullDisks => disks::fill_disks(world)?,
        Fault::DamagedEntry => disks::damage_entry(world)?,
        _ => unreachable!("not a steady trouble"),
    }
    world.check_outcomes()?;
    world.sweep()
}

fn slow_down_links(world: &mut World) -> Result<(), Violation> {
    let latency_us = world.random().u64(500_000..1_000_000) >> world.random().u32(0..5);
    let put_us_max = SECOND_US + ROUND_TRIPS_MAX * 2 * latency_us;
    if world.random().bool() {
        let_follower_lag(world)?;
    }
    world.note(|| format!("each datagram takes {latency_us} us"));
    let jitter_us = world.random().u64(1..latency_us / 4);
    world.heal_links(latency_us..latency_us + jitter_us, 0);
    put_within(world, put_us_max)?;
    put_within(world, put_us_max)?;
    // The sudden silence may cause an election, and the news of that silence is slow, too.
    world.run_for(4 * latency_us)?;
    with_changes_of_leader(world, 0, |world| put_within(world, put_us_max))?;

    let decided = Index(world.decided_count());
    wait(world, put_us_max / world.plan().deadline_unit_us(), |world| {
        let lags = world.members().any(|replica| replica.status().applied < decided);
        lags.then_some("a replica has not caught up over slow links")
    })?;

    // A follower misses a write, and is then needed for a new leader.
    let leader = present_leader(world)?;
    let nodes = world.plan().nodes;
    let follower = (leader + world.random().usize(1..nodes)) % nodes;
    world.crash(follower)?;
    put_within(world, put_us_max)?;
    world.restart(follower)?;
    world.crash(leader)?;

    put_within(world, put_us_max)?;
    world.restart(leader)?;

    world.heal_links(100..101, 0);
    world.run_for(5 * SECOND_US + 2 * latency_us)?;
    check_failover(world)
}

/// Restarts a follower that has missed so much that it needs several pulls.
fn let_follower_lag(world: &mut World) -> Result<(), Violation> {
    let follower = draw_other_node(world);
    world.crash(follower)?;
    let demand = Demand {
        per_second: 2_000,
        in_flight_max: 50,
        value_bytes: 100,
        reads: false,
        timeout_us: TIMEOUT_US,
    };
    world.set_demand(0, demand);
    world.run_for(SECOND_US / 2)?;
    check_all_succeed(world)?;
    world.restart(follower)
}

fn slow_down_node(world: &mut World) -> Result<(), Violation> {
    let slow = world.draw_node();
    let latency_us = world.random().u64(100_000..SECOND_US);
    let pairs = (0..world.plan().nodes).flat_map(|other| [(slow, other), (other, slow)]);
    let latencies_us = pairs.map(|pair| (pair, latency_us)).collect();
    world.start_link_fault(LinkFault { latencies_us, ..LinkFault::new(Fault::SlowPeer) }, None);
    // The sudden silence of a leader looks the same as its crash.
    let changes = usize::from(slow == PREFERRED);
    with_changes_of_leader(world, changes, |world| world.run_for(SECOND_US + 4 * latency_us))?;
    if slow == PREFERRED && world.random().bool() {
        with_changes_of_leader(world, 0, |world| world.run_for(FAIL_BACK_US_MAX))?;
    }
    with_changes_of_leader(world, 1, |world| {
        check_failover(world)?;
        world.run_for(3 * latency_us)
    })
}

fn flap(world: &mut World) -> Result<(), Violation> {
    let stable_us = world.random().u64(SECOND_US..6 * SECOND_US);
    with_changes_of_leader(world, 1, |world| {
        for _ in 0..4 {
            if world.random().bool() {
                world.crash(PREFERRED)?;
            } else {
                cut(world, Fault::Isolate, |from, to| from == PREFERRED || to == PREFERRED);
            }
            world.run_for(SECOND_US / 2)?;
            world.end_link_faults();
            world.restart(PREFERRED)?;
            world.run_for(stable_us)?;
        }
        Ok(())
    })?;
    await_preferred_leader(world)
}

pub(super) fn await_preferred_leader(world: &mut World) -> Result<(), Violation> {
    wait(world, FAIL_BACK_US_MAX / world.plan().deadline_unit_us(), |world| {
        (world.leader() != Some(PREFERRED)).then_some("the preferred node does not lead again")
    })
}

/// Cuts any links but those between the leader and a majority.
fn break_links(world: &mut World) -> Result<(), Violation> {
    let nodes = world.plan().nodes;
    let mut kept = Vec::from_iter(1..nodes);
    world.random().shuffle(&mut kept);
    kept.truncate(nodes / 2);
    let drawn = world.random().u32(..);
    cut(world, Fault::LinkGraph, |from, to| {
        let is_kept = from.min(to) == PREFERRED && kept.contains(&from.max(to));
        !is_kept && drawn >> (from * nodes + to) & 1 == 1
    });
    with_changes_of_leader(world, 0, |world| {
        for _ in 0..4 {
            world.run_for(SECOND_US / 2)?;
            put_within(world, SECOND_US)?;
            check_named_leaders(world)?;
        }
        Ok(())
    })
}

fn pause_disks(world: &mut World) -> Result<(), Violation> {
    let pause_us = world.random().u64(TIMEOUT_US / 2..TIMEOUT_US * 7 / 10);
    (0..world.plan().nodes).for_each(|at| world.set_ailment(at, Some(Ailment::Stuck)));
    let per_second = world.random().u64(50..2_000);
    let value_bytes = world.random().usize(1_000..3_000);
    let demand = Demand {
        per_second,
        in_flight_max: 200,
        value_bytes,
        reads: false,
        timeout_us: TIMEOUT_US,
    };
    world.set_demand(0, demand);
    with_changes_of_leader(world, 0, |world| {
        world.run_for(pause_us)?;
        health::check_none_is_cut_off(world)?;
        repair_disks(world)?;
        // The pauses end at slightly different times.
        for at in (0..world.plan().nodes).rev() {
            world.resume(at);
            let gap_us = world.random().u64(0..SECOND_US / 5);
            world.run_for(gap_us)?;
        }
        check_all_succeed(world)
    })
}

/// A fixed number of workers keeps a queue standing, although it cannot grow.
fn send_burst(world: &mut World) -> Result<(), Violation> {
    narrow_links(world, Fault::Burst, Bottleneck { rate_mbit: 2, queue_bytes: 12_000 });
    let value_bytes = world.random().usize(900..5_000);
    // The links need up to two seconds for these.
    let in_flight_max = world.random().usize(250_000..400_000) / value_bytes;
    let demand = Demand {
        per_second: 50_000,
        in_flight_max,
        value_bytes,
        reads: false,
        timeout_us: TIMEOUT_US,
    };
    world.set_demand(0, demand);
    world.run_for(3 * SECOND_US)?;
    check_all_succeed(world)
}

pub(super) fn check_all_succeed(world: &mut World) -> Result<(), Violation> {
    world.stop_load(0);
    wait(world, 1 + TIMEOUT_US / world.plan().deadline_unit_us(), |world| {
        (!world.loads()[0].started.is_empty()).then_some("a request has no outcome")
    })?;
    match world.loads()[0].ended.iter().find(|put| put.outcome != Outcome::Ok(())) {
        Some(put) => Err(format!(
            "a write fails although it had time: {:?}, after {} of {} ms",
            put.outcome,
            (put.ended_us - put.started_us) / 1_000,
            TIMEOUT_US / 1_000
        )),
        None => Ok(()),
    }
}

pub(super) fn put_within(world: &mut World, timeout_us: u64) -> Result<(), Violation> {
    world.set_demand(0, Demand { timeout_us, ..ONE_AT_A_TIME });
    while world.loads()[0].started.is_empty() {
        world.next()?;
    }
    world.stop_load(0);
    while !world.loads()[0].started.is_empty() {
        world.next()?;
    }
    if world.loads()[0].ended.last().is_some_and(|put| put.outcome == Outcome::Ok(())) {
        return Ok(());
    }
    Err(describe(
        world,
        &format!("a majority is connected, but a put fails within {} ms", timeout_us / 1_000),
    ))
}

pub(super) fn check_failover(world: &mut World) -> Result<(), Violation> {
    world.crash(present_leader(world)?)?;
    wait(world, FAILOVER_TIMEOUTS_MAX, |world| {
        world.leader().is_none().then_some("a crashed leader has no successor")
    })
}

pub(super) fn with_changes_of_leader(
    world: &mut World,
    most: usize,
    run: impl FnOnce(&mut World) -> Result<(), Violation>,
) -> Result<(), Violation> {
    let before = world.leaderships();
    run(world)?;
    let changes = world.leaderships() - before;
    if changes <= most {
        return Ok(());
    }
    let changes = counted(changes as u64, "change");
    let what = format!("a healthy leader is deposed: {changes} of leader, where {most} would do");
    Err(describe(world, &what))
}

pub(super) fn present_leader(world: &World) -> Result<usize, Violation> {
    world.leader().ok_or_else(|| describe(world, "no replica leads"))
}

/// Draws the position of a node other than the preferred one.
pub(super) fn draw_other_node(world: &mut World) -> usize {
    let nodes = world.plan().nodes;
    world.random().usize(1..nodes)
}
