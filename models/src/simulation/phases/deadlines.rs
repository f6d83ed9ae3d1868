//! Runs a world until clients are served or a condition holds, and fails after a deadline. All phases measure progress
//! with these functions. Deadlines are in election timeouts.

use crate::simulation::plan::Fault;
use crate::simulation::world::{Client, Node, Violation, WAIT_US_MAX, World};
use quorate_core::oracle::replica_text;
use quorate_core::protocol::{Index, NodeId, Replica};

/// The longest acceptable operation, and lag of a replica, just after all faults have ended, in
/// election timeouts.
pub(super) const HEALED_TIMEOUTS_MAX: u64 = 10;
/// The time for a preferred replica to take back the lead, in election timeouts.
pub(super) const FAIL_BACK_TIMEOUTS: u64 = 6;
/// The longest time for which a leader may slow its clients down for a copy that does not advance, in
/// ticks.
const SLOWED_TICKS_MAX: u64 = 2_000;
/// The time for which an only voter may wait for a node that could know a later version of its directory.
const ALONE_US_MAX: u64 = 2_000_000;

/// Lets clients continue for `timeouts` election timeouts. Fails if an operation takes more
/// than `timeouts_max`, or, with `all_follow`, if a replica lacks an entry for longer than
/// that. Returns the longest time that a client waited, since the leader last slowed clients down.
pub(super) fn serve(
    world: &mut World,
    timeouts: u64,
    timeouts_max: u64,
    all_follow: bool,
) -> Result<u64, Violation> {
    let (started_us, timeout_us) = (world.now_us(), world.plan().deadline_unit_us());
    let until_us = started_us + timeouts * timeout_us;
    continue_clients(world, until_us);
    // The number of decided entries after each election timeout.
    let (mut decided, mut longest_us) = (Vec::new(), 0);
    let mut slowed_us = started_us;
    let mut search_us = client_search_us(world);
    loop {
        for _ in 0..16 {
            world.next()?;
        }
        let now_us = world.now_us();
        // The operator may shut down removed nodes meanwhile.
        search_us = search_us.max(client_search_us(world));
        if world.nodes().iter().filter_map(Node::replica).any(Replica::slows_writes) {
            slowed_us = now_us;
            if now_us > until_us + SLOWED_TICKS_MAX * world.plan().tick_us {
                return Err(describe(world, "a copy slows clients down without end"));
            }
        }
        if now_us < started_us + ALONE_US_MAX && only_voter_waits(world) {
            slowed_us = now_us;
        }
        let since = |(at, client): (usize, &Client)| {
            let extra_us = if at == 0 { 0 } else { search_us };
            Some((client.waiting_since()?.max(slowed_us) + extra_us).min(now_us))
        };
        let waiting = world.clients().iter().enumerate().filter_map(since).min();
        match waiting {
            None if now_us >= until_us && now_us > slowed_us => return Ok(longest_us),
            None => {}
            Some(since_us) => longest_us = longest_us.max(now_us - since_us),
        }
        if longest_us > timeouts_max * timeout_us {
            return Err(late(world, timeouts_max, "a client still waits for a reply"));
        }
        if now_us >= started_us + decided.len() as u64 * timeout_us {
            decided.push(world.decided_count());
            let expected = decided.len().checked_sub(1 + timeouts_max as usize);
            let expected = Index(expected.map_or(0, |at| decided[at]));
            if all_follow && world.members().any(|replica| replica.status().applied < expected) {
                return Err(late(world, timeouts_max, "a replica has not caught up"));
            }
        }
    }
}

/// Lets clients start operations until `until_us`.
pub(super) fn continue_clients(world: &mut World, until_us: u64) {
    for client in 0..world.clients().len() {
        world.continue_client(client, until_us);
    }
}

/// Runs until `missing` returns `None`, for at most `timeouts_max` election timeouts.
pub(super) fn wait(
    world: &mut World,
    timeouts_max: u64,
    missing: impl Fn(&World) -> Option<&'static str>,
) -> Result<(), Violation> {
    let until_us = world.now_us() + timeouts_max * world.plan().deadline_unit_us();
    while let Some(missing) = missing(world) {
        if world.now_us() > until_us {
            return Err(late(world, timeouts_max, missing));
        }
        for _ in 0..16 {
            world.next()?;
        }
    }
    Ok(())
}

/// Returns a violation with the text `what`, followed by the state of each node and waiting client.
pub(super) fn describe(world: &World, what: &str) -> Violation {
    let state = |(at, node): (usize, &Node)| match node.replica() {
        Some(_) if node.has_lost_its_disk() => format!("\n  n{}: wiped", at + 1),
        Some(replica) => {
            let waits = if node.takes_part() { "" } else { "not admitted, " };
            let status = replica.status();
            let quorum = if status.connected { "a" } else { "no" };
            let timeouts = replica
                .peer_timers()
                .map(|timer| format!("{}: {}", timer.peer, timer.timeout_ticks));
            format!(
                "\n  {}; {waits}follows {}, reaches {quorum} quorum, suspects [{}], timeouts [{}]; {}",
                replica_text(replica),
                status.leader,
                NodeId::list(&status.suspects),
                timeouts.collect::<Vec<_>>().join(", "),
                replica.roster()
            )
        }
        None => format!("\n  n{}: down", at + 1),
    };
    let states: String = world.nodes().iter().enumerate().map(state).collect();
    let waiting = world.clients().iter().filter_map(Client::waits_for);
    let waiting: String = waiting.map(|client| format!("\n  {client}")).collect();
    format!("{what}:{states}{waiting}")
}

/// Whether nodes may move to other addresses in this run.
pub(super) fn has_moves(world: &World) -> bool {
    world.plan().faults.iter().any(|(fault, _)| *fault == Fault::Move)
}

fn late(world: &World, timeouts_max: u64, what: &str) -> Violation {
    describe(world, &format!("after {timeouts_max} election timeouts, {what}"))
}

/// Whether the cluster has one voter, which still waits for the reply of a former member.
fn only_voter_waits(world: &World) -> bool {
    let waits = |node: &Node| {
        let is_alone = |it: &Replica<_>| it.votes() && it.config().members.quorum() == 1;
        !node.takes_part() && node.replica().is_some_and(is_alone)
    };
    world.nodes().iter().any(waits)
}

/// Returns the time in which a client tries all addresses at which no member runs.
fn client_search_us(world: &World) -> u64 {
    let useless = world.plan().nodes - world.members().count();
    let rounds = if has_moves(world) { 3 * world.plan().nodes } else { useless };
    2 * rounds as u64 * WAIT_US_MAX
}
