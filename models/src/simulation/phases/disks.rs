//! Runs in which disks fill up, or damage an entry.
//!
//! Clients, other programs and crashes take turns. After each, the run checks what the manual promises. It derives
//! who has room from the sizes of the volumes and the data, not from what the nodes report.
//!
//! - A node with room catches up by itself. While a quorum has room, puts succeed.
//! - If other programs leave no room to a quorum, a put is refused at once.
//! - With a quorum, reads succeed, and so do deletions while the reserves last.
//! - Each start succeeds.

use super::deadlines::{describe, wait};
use super::overload::SECOND_US;
use super::steady::{IDLE, PREFERRED, TIMEOUT_US, draw_other_node};
use crate::simulation::tally::Case;
use crate::simulation::world::{Demand, Ended, Violation, Volume, World};
use quorate_client::client::{Outcome, Request};
use quorate_core::protocol::{Ballot, Replica};
use std::ops::Range;
use std::path::Path;

const TURNS: usize = 12;
/// The time for an election, and for nodes to measure their disks and learn of each other.
const SETTLE_US: u64 = 3 * SECOND_US;
/// A node asks for a snapshot that was too large only every 30 s.
const RECOVERY_US_MAX: u64 = 70 * SECOND_US;
/// Long keys use up a reserve with fewer deletions.
const KEY_BYTES: usize = 100;
/// What the manual counts for each key beside its bytes, and the most that the log adds to an entry.
const PAIR_OVERHEAD_BYTES: usize = 32;
const ENTRY_OVERHEAD_BYTES: usize = 150;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Call {
    Put,
    Get,
    Delete,
}

/// What the run knows about the cluster.
struct Facts {
    /// No key has this number or a higher one.
    key_count: usize,
    /// For each node: the number of decided entries when it last had all of them, and a whole reserve. None
    /// if it may have used that up while it had no room.
    reserved_at: Vec<Option<usize>>,
    /// For each node: whether it had room before other programs came, and they have taken none that it freed.
    owns_room: Vec<bool>,
    /// The highest ballot when no entry was last undecided.
    settled: Ballot,
}

pub(super) fn fill_disks(world: &mut World) -> Result<(), Violation> {
    let value_bytes = world.plan().value_bytes;
    world.set_demand(0, Demand { value_bytes, timeout_us: TIMEOUT_US, ..IDLE });
    let mut facts = Facts {
        key_count: 0,
        reserved_at: vec![Some(0); world.plan().nodes],
        owns_room: vec![false; world.plan().nodes],
        settled: Ballot::NONE,
    };
    let least_bytes = world.plan().volumes.sizes_bytes.iter().min().copied().unwrap_or_default();
    let own_bytes = least_bytes as usize / world.neighbours(0).count();
    let key_count = world.random().usize(2..own_bytes / 3 / pair_bytes(value_bytes));
    facts.add_keys(world, key_count)?;

    for _ in 0..TURNS {
        facts.check(world)?;
        facts.take_turn(world)?;
    }
    facts.check(world)?;

    world.note(|| String::from("nemesis: frees all volumes, and starts all nodes"));
    for at in 0..world.plan().nodes {
        free_volume(world, at);
        world.restart(at)?;
    }
    world.run_for(SETTLE_US)?;
    facts.delete_keys(world, facts.key_count)?;
    if facts.key_count > 0 {
        return Err(describe_disks(world, "the nodes' own files keep them from deleting"));
    }
    facts.check(world)
}

/// Damages an entry that a follower has missed. The leader must go on, and must be able to start again.
pub(super) fn damage_entry(world: &mut World) -> Result<(), Violation> {
    world.set_demand(0, Demand { value_bytes: 1_000, timeout_us: TIMEOUT_US, ..IDLE });
    let follower = draw_other_node(world);
    world.crash(follower)?;
    let value = world.request(0, b"damaged", |key, value| Request::Put { key, value });
    // These make it leave the memory.
    require(world, Call::Put, 0..80, "a majority runs")?;
    world.damage_entry(PREFERRED, &value);
    world.restart(follower)?;
    await_entries(world, &[follower], SETTLE_US)?;
    if world.nodes()[PREFERRED].driver().is_none_or(|driver| driver.groups.damaged_count() == 0) {
        return Err(describe(world, "the leader has sent an entry that is damaged on its disk"));
    }

    world.run_for(SECOND_US)?;
    world.crash(PREFERRED)?;
    world.restart(PREFERRED)?;
    require(world, Call::Put, 0..1, "all nodes run")
}

impl Facts {
    fn take_turn(&mut self, world: &mut World) -> Result<(), Violation> {
        let nodes = world.plan().nodes;
        let node = world.draw_node();
        let key_count = self.key_count;
        match world.random().u8(0..16) {
            0..2 => self.add_keys(world, usize::MAX / 2)?,
            2 => (0..4).try_for_each(|_| send(world, Call::Put, 0..key_count).map(drop))?,
            3..5 => {
                let count = world.random().usize(0..=key_count);
                self.delete_keys(world, count)?;
            }
            5 if !world.plan().volumes.copies_on_write => {
                // Missing keys, so that only the log grows. It could take the room of a snapshot that is not owned.
                let count = 2 * world.plan().settings.reserve_bytes as usize / KEY_BYTES;
                send(world, Call::Delete, key_count..key_count + count)?;
            }
            5..8 => self.fill_volume(world, node)?,
            8..10 => (0..nodes).try_for_each(|at| self.fill_volume(world, at))?,
            10 => free_volume(world, node),
            11 => (0..nodes).for_each(|at| free_volume(world, at)),
            12..15 => {
                let down = (0..nodes).find(|at| !world.nodes()[*at].is_up());
                match down {
                    Some(down) if world.random().bool() => self.start(world, down)?,
                    _ => stop(world, node)?,
                }
            }
            _ => {
                (0..nodes).try_for_each(|at| stop(world, at))?;
                (0..nodes).try_for_each(|at| self.start(world, at))?;
            }
        }
        Ok(())
    }

    /// Takes the free space of a volume, at times while puts are under way.
    fn fill_volume(&mut self, world: &mut World, at: usize) -> Result<(), Violation> {
        if self.key_count > 0 && world.random().u8(0..3) == 0 {
            request(world, Call::Put, 0);
            let delay_us = world.random().u64(0..1_000);
            world.run_for(delay_us)?;
        }
        let used_bytes: u64 = world.neighbours(at).map(|node| world.used_bytes(node)).sum();
        let volume = world.volume(at);
        for node in world.neighbours(at) {
            let had_room = self.owns_room[node] && !is_filled(world, node);
            if !volume.is_contested && !had_room && !has_reserve(world, node) {
                self.reserved_at[node] = None;
            }
        }
        let filled = match world.random().u8(0..4) {
            _ if volume.left_bytes() <= used_bytes => volume,
            0 => Volume { others_bytes: volume.size_bytes - used_bytes, ..volume },
            // As on ZFS, if another file system fills the pool.
            1 => Volume { size_bytes: volume.others_bytes + used_bytes, ..volume },
            _ => Volume { is_contested: true, ..volume },
        };
        world.set_volume(at, filled);
        Ok(())
    }

    /// Starts a node, unless other programs have left it no block, and puts may have used up its reserve.
    fn start(&self, world: &mut World, at: usize) -> Result<(), Violation> {
        let has_blocks = !lacks_blocks(world, at) && self.reserve_lasts(world, at, Call::Put);
        if world.nodes()[at].is_up() || is_filled(world, at) && !has_blocks {
            return Ok(());
        }
        if world.volume(at).is_contested {
            world.count_case(Case::StartOnFullDisk);
        }
        world.restart(at)
    }

    /// Adds keys until there are `count` more, or a put fails.
    fn add_keys(&mut self, world: &mut World, count: usize) -> Result<(), Violation> {
        self.key_count += send(world, Call::Put, self.key_count..self.key_count + count)?.len();
        Ok(())
    }

    fn delete_keys(&mut self, world: &mut World, count: usize) -> Result<(), Violation> {
        let numbers = (self.key_count - count..self.key_count).rev();
        let mut ended = send(world, Call::Delete, numbers)?;
        ended.sort_by_key(|call| call.tag);
        self.key_count -= ended.iter().take_while(|call| is_ok(call)).count();
        Ok(())
    }

    fn check(&mut self, world: &mut World) -> Result<(), Violation> {
        world.run_for(SETTLE_US)?;
        let nodes = 0..world.plan().nodes;
        let running = Vec::from_iter(nodes.clone().filter(|at| world.nodes()[*at].is_up()));
        let is_quorum = |count: usize| count > nodes.len() / 2;

        let roomy = Vec::from_iter(running.iter().copied().filter(|at| self.has_room(world, *at)));
        if is_quorum(roomy.len()) {
            await_entries(world, &roomy, RECOVERY_US_MAX)?;
            self.key_count = self.key_count.max(1);
            require(world, Call::Put, 0..self.key_count.min(20), "a quorum has room")?;
            if running.iter().any(|at| world.volume(*at).is_contested) {
                world.count_case(Case::PutsBesideFullDisk);
            }
            world.run_for(SECOND_US)?;
        }

        for (at, owns_room) in self.owns_room.iter_mut().enumerate() {
            let keeps_room = *owns_room && !world.volume(at).is_contested && is_complete(world, at);
            *owns_room = if is_filled(world, at) { keeps_room } else { roomy.contains(&at) };
        }

        let complete = Vec::from_iter(running.iter().copied().filter(|at| is_complete(world, *at)));
        for &at in &running {
            let has_reserve = has_reserve(world, at);
            if complete.contains(&at) && (has_reserve || roomy.contains(&at)) {
                self.reserved_at[at] = Some(world.decided_count() as usize);
            } else if !has_reserve && !complete.contains(&at) {
                self.reserved_at[at] = None;
            }
        }
        // Deletions stop before they take the room for promises, but puts that are under way do not.
        let count =
            |calls| complete.iter().filter(|at| self.reserve_lasts(world, **at, calls)).count();
        let (readable, writable) = (count(Call::Put), count(Call::Delete));
        // Without free blocks, no election could replace a leader that has withdrawn.
        let may_elect = !nodes.clone().any(|at| lacks_blocks(world, at));
        // A new leader must first decide the entries that it has adopted.
        let must_write = self.has_inherited_entries(world);
        if !is_quorum(if must_write { writable } else { readable }) || !may_elect && nodes.len() > 1
        {
            return Ok(());
        }
        require(world, Call::Get, 0..1, "a quorum runs")?;
        if !is_quorum(writable) {
            world.count_case(Case::ReadWithoutReserve);
        }

        let is_full =
            !is_quorum(running.iter().filter(|at| !world.volume(**at).is_contested).count());
        if is_full {
            // A node may still own the zeros of an earlier reserve.
            let count =
                world.plan().settings.reserve_bytes as usize / pair_bytes(world.plan().value_bytes);
            send(world, Call::Put, std::iter::repeat_n(0, count))?;
            let put = send(world, Call::Put, 0..1)?.pop().expect("one was sent");
            if is_ok(&put) || put.ended_us > put.started_us + SECOND_US {
                let what =
                    format!("no quorum has room, but a put is not refused: {:?}", put.outcome);
                return Err(describe_disks(world, &what));
            }
            world.count_case(Case::PutRefused);
        }
        let writable = complete
            .iter()
            .filter(|at| self.reserve_lasts(world, **at, Call::Delete) && is_complete(world, **at))
            .count();
        if is_quorum(writable) && may_elect {
            let missing = self.key_count;
            require(world, Call::Delete, missing..missing + 4, "a quorum has its reserves")?;
            if is_full {
                world.count_case(Case::DeletionWithoutRoom);
            }
        }
        Ok(())
    }

    /// Whether entries are undecided, and the leader may have changed since they were sent.
    fn has_inherited_entries(&mut self, world: &World) -> bool {
        let statuses = Vec::from_iter(world.members().map(Replica::status));
        let ballot = statuses.iter().map(|status| status.promised).max().unwrap_or(self.settled);
        if statuses.iter().all(|status| status.accepted.0 <= world.decided_count()) {
            self.settled = ballot;
        }
        ballot != self.settled
    }

    /// Whether the volume of a node has what the manual asks for.
    fn has_room(&self, world: &World, at: usize) -> bool {
        let data_bytes = (self.key_count + 1) * pair_bytes(world.plan().value_bytes);
        let wanted_bytes =
            data_bytes as u64 * 23 / 10 + world.plan().settings.reserve_bytes * 5 / 2;
        let needed_bytes = |other: usize| {
            if other == at || is_complete(world, other) {
                wanted_bytes
            } else {
                wanted_bytes.max(world.used_bytes(other))
            }
        };
        // Other programs leave a node the room that it owned when they came.
        let has_owned = world.neighbours(at).all(|node| self.owns_room[node]);
        (!is_filled(world, at) || has_owned && !world.plan().volumes.copies_on_write)
            && world.volume(at).left_bytes() >= world.neighbours(at).map(needed_bytes).sum()
    }

    /// Whether half of a reserve holds the entries since the node last had a whole one. `calls`: with
    /// [`Call::Put`], only puts count.
    fn reserve_lasts(&self, world: &World, at: usize, calls: Call) -> bool {
        let Some(reserved_at) = self.reserved_at[at] else { return false };
        let entries = world.decided_from(reserved_at).map(<[u8]>::len);
        let counted = entries.filter(|size| calls == Call::Delete || *size > 2 * KEY_BYTES);
        let size_bytes: usize = counted.map(|size| size + ENTRY_OVERHEAD_BYTES).sum();
        size_bytes as u64 <= world.plan().settings.reserve_bytes / 2
    }
}

fn pair_bytes(value_bytes: usize) -> usize {
    KEY_BYTES + value_bytes + PAIR_OVERHEAD_BYTES
}

/// Whether a node runs, and has applied all decided entries.
fn is_complete(world: &World, at: usize) -> bool {
    let replica = world.nodes()[at].replica();
    replica.is_some_and(|replica| replica.status().applied.0 == world.decided_count())
}

fn has_reserve(world: &World, at: usize) -> bool {
    world.nodes()[at].disk().files.bytes(Path::new("reserve")).is_some()
}

/// Whether other programs have taken the free space of a volume.
fn is_filled(world: &World, at: usize) -> bool {
    let sizes_bytes = &world.plan().volumes.sizes_bytes;
    world.volume(at).left_bytes() < sizes_bytes[at % sizes_bytes.len()]
}

/// Whether they have filled a volume on which no node can own blocks.
fn lacks_blocks(world: &World, at: usize) -> bool {
    world.plan().volumes.copies_on_write && is_filled(world, at)
}

fn free_volume(world: &mut World, at: usize) {
    let sizes_bytes = &world.plan().volumes.sizes_bytes;
    let size_bytes = sizes_bytes[at % sizes_bytes.len()];
    world.set_volume(at, Volume { size_bytes, others_bytes: 0, is_contested: false });
}

/// Crashes a node, unless the next election would need free blocks that other programs have taken.
fn stop(world: &mut World, at: usize) -> Result<(), Violation> {
    let may_elect = !(0..world.plan().nodes).any(|node| lacks_blocks(world, node));
    if may_elect && world.nodes()[at].is_up() { world.crash(at) } else { Ok(()) }
}

/// Waits until these nodes have all entries, and report room.
fn await_entries(world: &mut World, nodes: &[usize], timeout_us: u64) -> Result<(), Violation> {
    let has_recovered = |world: &World, at: usize| {
        let driver = world.nodes()[at].driver();
        is_complete(world, at) && driver.is_some_and(|driver| !driver.groups.lacks_room())
    };
    let waited = wait(world, timeout_us / world.plan().deadline_unit_us(), |world| {
        let lags = !nodes.iter().all(|at| has_recovered(world, *at));
        lags.then_some("a node with room has not recovered")
    });
    waited.map_err(|violation| violation + &files(world))
}

fn request(world: &mut World, call: Call, number: usize) {
    let key = format!("{number:0KEY_BYTES$}");
    world.request(0, key.as_bytes(), |key, value| match call {
        Call::Put => Request::Put { key, value },
        Call::Get => Request::Get { key },
        Call::Delete => Request::Delete { key },
    });
}

/// Sends a call for each key, until one fails. Returns all that were sent.
fn send(
    world: &mut World,
    call: Call,
    mut numbers: impl Iterator<Item = usize>,
) -> Result<Vec<Ended>, Violation> {
    while !world.loads()[0].started.is_empty() {
        world.next()?;
    }
    let in_flight_max = if call == Call::Put { world.random().usize(1..5) } else { 1 };
    let first = world.loads()[0].ended.len();
    let mut has_failed = false;
    loop {
        while world.loads()[0].started.len() < in_flight_max
            && !has_failed
            && let Some(number) = numbers.next()
        {
            request(world, call, number);
        }
        if world.loads()[0].started.is_empty() {
            return Ok(world.loads()[0].ended[first..].to_vec());
        }
        let seen = world.loads()[0].ended.len();
        world.next()?;
        has_failed |= !world.loads()[0].ended[seen..].iter().all(is_ok);
    }
}

/// `reason`: why each call must succeed.
fn require(
    world: &mut World,
    call: Call,
    numbers: Range<usize>,
    reason: &str,
) -> Result<(), Violation> {
    match send(world, call, numbers)?.iter().find(|ended| !is_ok(ended)) {
        Some(Ended { outcome, .. }) => {
            Err(describe_disks(world, &format!("{reason}, but {call:?} ends with {outcome:?}")))
        }
        None => Ok(()),
    }
}

fn is_ok(call: &Ended) -> bool {
    matches!(
        call.outcome,
        Outcome::Ok(()) | Outcome::Fail(quorate_client::client::Failure::Missing)
    )
}

fn describe_disks(world: &World, what: &str) -> Violation {
    describe(world, what) + &files(world)
}

/// Returns a line for each node, with its volume and the space that each of its files takes.
fn files(world: &World) -> String {
    let line = |at: usize| {
        format!("\n  n{}: {:?}; {}", at + 1, world.volume(at), world.nodes()[at].disk().listing())
    };
    (0..world.plan().nodes).map(line).collect()
}
