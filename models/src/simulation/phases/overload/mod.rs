//! Runs in which nothing is broken, but something is slow, and clients send more than the cluster can serve. Useful
//! work must go on, queues and repeats must stay bounded, and service must return soon after the load.
//!
//! The first client sends one put at a time. The others flood.

mod measures;

use super::deadlines::wait;
use crate::simulation::plan::{Bottleneck, Fault};
use crate::simulation::world::{Ailment, Demand, LinkFault, Load, Violation, World};
use measures::{Measured, at_least, at_most, measure_flood, set_flood};

pub(super) const SECOND_US: u64 = 1_000_000;
/// The longest acceptable put of the first client beside a flood, and of any client after it.
const PUT_US_MAX: u64 = 2 * SECOND_US;
const SHORT_DELAY_US: u64 = 200;
pub(super) const ONE_AT_A_TIME: Demand = Demand {
    per_second: 1,
    in_flight_max: 1,
    value_bytes: 100,
    reads: false,
    timeout_us: 20 * SECOND_US,
};

/// Runs a plan with an [overload](crate::simulation::plan::Plan::only_fault).
pub(super) fn survive_overload(world: &mut World, fault: Fault) -> Result<(), Violation> {
    world.end_fault_phase();
    world.count_injected(fault);
    world.count_effective(fault);
    world.start();
    world.run_for(SECOND_US)?;
    for _ in 0..world.random().usize(2..=4) {
        let host = world.draw_node();
        world.add_load(host, ONE_AT_A_TIME);
    }
    world.run_for(SECOND_US / 2)?;

    world.note(|| format!("nemesis: {}", fault.name()));
    match fault {
        Fault::WriteFlood | Fault::ReadFlood => flood_narrow_links(world, fault)?,
        Fault::StalledDisks => flood_slow_disks(world)?,
        Fault::Reordering => flood_reordering_links(world)?,
        _ => unreachable!("not an overload"),
    }
    check_recovery(world)?;
    world.check_outcomes()?;
    world.sweep()
}

/// Offers ten times what the links carry.
fn flood_narrow_links(world: &mut World, fault: Fault) -> Result<(), Violation> {
    let reads = fault == Fault::ReadFlood;
    let rate_mbit = world.random().u64(2..=4);
    let bytes_per_second = rate_mbit * 125_000;
    let queue_bytes = (bytes_per_second * world.random().u64(30..300) / 1_000) as usize;
    let value_bytes = world.random().usize(500..2_000);
    (0..world.loads().len()).for_each(|load| set_value_size(world, load, value_bytes));
    world.run_for(SECOND_US / 5)?;
    narrow_links(world, fault, Bottleneck { rate_mbit, queue_bytes });

    let per_second = 10 * bytes_per_second / value_bytes as u64;
    let timeout_us = world.random().u64(3 * SECOND_US / 2..5 * SECOND_US);
    let flood = Demand { per_second, in_flight_max: usize::MAX, value_bytes, reads, timeout_us };
    let start = measure_flood(world, flood, timeout_us)?;
    let steady = measure_flood(world, flood, 3 * SECOND_US)?;

    at_least(
        "useful bytes, in percent of the link's rate",
        100 * steady.useful_bytes / (3 * bytes_per_second),
        60,
    )?;
    for measured in [&start, &steady] {
        measured.check_slow_is_not_lost()?;
        at_most(
            "undecided bytes at the leader",
            measured.undecided_bytes_max,
            2 * bytes_per_second,
        )?;
        at_most(
            "microseconds for a put of the client that does not flood",
            measured.single_put_us_max,
            PUT_US_MAX,
        )?;
    }
    at_most(
        "writes with an unknown outcome",
        if reads { 0 } else { steady.indeterminate },
        steady.succeeded / 10,
    )?;
    at_most("datagrams that overflow a queue", steady.overflowed, steady.succeeded / 10)?;

    // Writes that one leader has taken then reach another one, which may refuse them.
    if !reads
        && world.random().bool()
        && let Some(leader) = world.leader()
    {
        world.hand_over(leader, None)?;
        measure_flood(world, flood, 4 * SECOND_US)?;
    }
    Ok(())
}

/// Lets hundreds of writes wait for disks that are slow, and then stall for seconds.
fn flood_slow_disks(world: &mut World) -> Result<(), Violation> {
    let in_flight_max = world.random().usize(100..400);
    let value_bytes = world.random().usize(100..1_500);
    let flood = Demand { per_second: 50_000, in_flight_max, value_bytes, ..ONE_AT_A_TIME };
    let sync_us = world.random().u64(100_000..140_000);
    set_syncs(world, Some(sync_us));
    let slow = measure_flood(world, flood, 2 * SECOND_US)?;
    slow.check_slow_is_not_lost()?;
    at_least("writes on slow disks", slow.succeeded, in_flight_max as u64 * 2)?;

    // Leaders give up until they have learnt that all disks are that slow.
    let stall_us = world.random().u64(SECOND_US..2 * SECOND_US);
    set_syncs(world, Some(stall_us));
    let stalled = measure_flood(world, flood, 3 * stall_us)?;
    let redirected = (1 + stalled.elections) * 2 * in_flight_max as u64;
    at_most(
        "requests to nodes that do not lead",
        stalled.misdirected,
        redirected + stalled.searches_max,
    )?;

    set_flood(world, Demand { in_flight_max: 0, ..flood });
    set_syncs(world, None);
    world.run_for(2 * stall_us)
}

fn set_syncs(world: &mut World, sync_us: Option<u64>) {
    (0..world.plan().nodes).for_each(|at| world.set_ailment(at, sync_us.map(Ailment::SlowSyncs)));
}

/// Floods links that lose nothing, and soon start to reorder. A copy of the world keeps the longest delay, and so
/// the order. Shorter delays must not cost much time or traffic.
fn flood_reordering_links(world: &mut World) -> Result<(), Violation> {
    let delay_us = world.plan().network.delay_us.start;
    if delay_us <= SHORT_DELAY_US {
        swap_neighbours(world)?;
    }
    let longest_us = delay_us + world.random().u64(delay_us / 4..=delay_us);
    let value_bytes = if world.random().bool() {
        world.random().usize(100..500)
    } else {
        world.random().usize(30_000..60_000)
    };
    let flood = Demand { per_second: 1_200, in_flight_max: 24, value_bytes, ..ONE_AT_A_TIME };
    world.heal_links(longest_us..longest_us + 1, 0);
    set_flood(world, flood);
    let ordered_us = world.random().u64(0..16 * longest_us);
    world.run_for(ordered_us)?;

    let duration_us = 50_000 + 24 * longest_us;
    let ordered = measure_flood(&mut world.clone(), flood, duration_us)?;
    world.heal_links(delay_us..longest_us, 0);
    let reordered = measure_flood(world, flood, duration_us)?;

    reordered.check_slow_is_not_lost()?;
    let percent = 100 * reordered.useful_bytes / ordered.useful_bytes.max(1);
    at_least("useful bytes, in percent of those without reordering", percent, 50)?;
    let traffic = |measured: &Measured| 100 * measured.sent_bytes / measured.useful_bytes.max(1);
    at_most("sent bytes for 100 useful ones", traffic(&reordered), traffic(&ordered) * 2)
}

/// Lets one client put values of two datagrams, which often change places. That shows no loss by their count, nor by
/// their time: no clock of a stream is finer than a millisecond.
fn swap_neighbours(world: &mut World) -> Result<(), Violation> {
    set_flood(world, Demand { in_flight_max: 0, ..ONE_AT_A_TIME });
    world.run_for(SECOND_US / 10)?;
    world.heal_links(SHORT_DELAY_US..2 * SHORT_DELAY_US, 0);
    set_value_size(world, 0, 1_500);
    world.run_for(SECOND_US / 2)?;
    let drivers = world.nodes().iter().filter_map(|node| node.driver());
    at_most(
        "segments that are sent again",
        drivers.map(|driver| driver.repeated_segments()).sum(),
        0,
    )
}

/// Ends the flood. Once its requests have their outcomes, each client must soon be served again.
fn check_recovery(world: &mut World) -> Result<(), Violation> {
    world.note(|| "nemesis: ends the flood".to_owned());
    let timeout_us = world.loads()[1].demand.timeout_us;
    (0..world.loads().len()).for_each(|load| world.stop_load(load));
    wait(world, 1 + timeout_us / world.plan().deadline_unit_us(), |world| {
        world
            .loads()
            .iter()
            .any(|load| !load.started.is_empty())
            .then_some("a request has no outcome")
    })?;

    let ended_us = world.now_us();
    (0..world.loads().len()).for_each(|load| world.set_demand(load, ONE_AT_A_TIME));
    wait(world, PUT_US_MAX.div_ceil(world.plan().deadline_unit_us()), |world| {
        let is_served =
            |load: &Load| load.ended.last().is_some_and(|put| put.started_us >= ended_us);
        (!world.loads().iter().all(is_served)).then_some("a put after the flood has no reply")
    })
}

/// Limits all links for the rest of the run. `fault` has been counted as effective already.
pub(super) fn narrow_links(world: &mut World, fault: Fault, bottleneck: Bottleneck) {
    let limit =
        LinkFault { bottleneck: Some(bottleneck), effective: true, ..LinkFault::new(fault) };
    world.start_link_fault(limit, None);
}

fn set_value_size(world: &mut World, load: usize, value_bytes: usize) {
    world.set_demand(load, Demand { value_bytes, ..world.loads()[load].demand });
}
