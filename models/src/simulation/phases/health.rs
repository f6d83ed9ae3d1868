//! Steady troubles that heartbeats do not show. Only the progress of the log does.

use super::deadlines::{describe, wait};
use super::overload::SECOND_US;
use super::steady::{
    FAIL_BACK_US_MAX, PREFERRED, TIMEOUT_US, check_all_succeed, with_changes_of_leader,
};
use crate::simulation::plan::Fault;
use crate::simulation::world::{Ailment, Demand, LinkFault, Violation, World};
use quorate_core::protocol::Health;

/// The ticks that `quorate-etcd` adds until a member is cut off.
const EXTRA_TICKS: u32 = 28;
/// Longer than the preferred node waits until it takes the lead back.
pub(super) const STABLE_US: u64 = 18 * SECOND_US;

/// Ten writes a second, each of several datagrams.
const TRICKLE: Demand = Demand {
    per_second: 10,
    in_flight_max: 1,
    value_bytes: 2_000,
    reads: false,
    timeout_us: TIMEOUT_US,
};

/// Lets the links of the leader, of a follower or of all nodes lose large datagrams.
pub(super) fn lose_large_datagrams(world: &mut World) -> Result<(), Violation> {
    let follower = PREFERRED + 1;
    let client = world.plan().nodes - 1;
    world.set_demand(0, TRICKLE);
    match world.random().u8(0..4) {
        0 => {
            start_black_holes(world, |_, to| to == follower);
            with_changes_of_leader(world, 0, |world| world.run_for(6 * SECOND_US))?;
            if health(world, follower) != Health::CutOff {
                return Err(describe(world, "a follower gets no entries, but is not cut off"));
            }
            check_all_succeed(world)
        }
        1 => {
            // One handover shows that the fault is shared. The client still reaches each node.
            start_black_holes(world, |from, _| from != client);
            world.set_demand(0, Demand { timeout_us: SECOND_US, ..TRICKLE });
            with_changes_of_leader(world, 1, |world| world.run_for(6 * SECOND_US))
        }
        _ => {
            start_black_holes(world, |from, _| from == PREFERRED);
            with_changes_of_leader(world, 1, |world| world.run_for(STABLE_US))?;
            check_all_succeed(world)
        }
    }
}

/// Restarts the preferred node with a worse link or disk. It must lead again only once that is repaired.
pub(super) fn return_worse(world: &mut World) -> Result<(), Violation> {
    world.crash(PREFERRED)?;
    world.run_for(SECOND_US)?;
    let lag_us = world.random().u64(20_000..90_000);
    let has_slow_disk = world.random().bool();
    if has_slow_disk {
        world.set_ailment(PREFERRED, Some(Ailment::SlowSyncs(lag_us)));
    } else {
        let pairs =
            (0..world.plan().nodes).flat_map(|other| [(PREFERRED, other), (other, PREFERRED)]);
        let latencies_us = pairs.map(|pair| (pair, lag_us / 2)).collect();
        world.start_link_fault(
            LinkFault { latencies_us, ..LinkFault::new(Fault::WorseReturn) },
            None,
        );
    }
    world.restart(PREFERRED)?;
    // Only writes show a slow disk.
    if has_slow_disk || world.random().bool() {
        world.set_demand(0, Demand { value_bytes: 100, ..TRICKLE });
    }
    with_changes_of_leader(world, 0, |world| world.run_for(STABLE_US))?;

    world.end_link_faults();
    world.set_ailment(PREFERRED, None);
    wait(world, FAIL_BACK_US_MAX / world.plan().deadline_unit_us(), |world| {
        (world.leader() != Some(PREFERRED))
            .then_some("the repaired preferred node does not lead again")
    })?;
    check_all_succeed(world)
}

pub(super) fn check_none_is_cut_off(world: &World) -> Result<(), Violation> {
    if (0..world.plan().nodes).any(|at| health(world, at) == Health::CutOff) {
        return Err(describe(world, "a member is cut off, although it has missed no entry"));
    }
    Ok(())
}

fn health(world: &World, at: usize) -> Health {
    world.nodes()[at].replica().expect("no node is down").health(EXTRA_TICKS)
}

fn start_black_holes(world: &mut World, is_affected: impl Fn(usize, usize) -> bool) {
    let nodes = world.plan().nodes;
    let pairs = (0..nodes * nodes).map(|pair| (pair / nodes, pair % nodes));
    let black_holes = pairs.filter(|(from, to)| is_affected(*from, *to)).collect();
    let fault = LinkFault { black_holes, effective: true, ..LinkFault::new(Fault::BlackHole) };
    world.start_link_fault(fault, None);
}
