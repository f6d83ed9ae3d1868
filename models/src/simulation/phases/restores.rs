//! A cluster is formatted again, and may get a backup. Nodes and clients of its earlier life keep running or
//! return. Nothing of that life may reach the new one, which has its own oracle, nor the other way round.

use super::deadlines::{HEALED_TIMEOUTS_MAX, serve, wait};
use crate::simulation::plan::Fault;
use crate::simulation::world::{ALL, Call, Client, File, Node, Violation, World, encoded, same};
use node::backup::continued_revision;
use quorate_client::wire::ClusterId;
use quorate_core::kv::mvcc::{LeaseId, Operation, Pair, Receipt, Revision, Stamp, Upgrade, View};
use std::ops::Range;
use std::time::Duration;

/// The longest time between formatting a founder and its start.
const FOUNDER_DELAY_US_MAX: u64 = 50_000;

/// The time of day at the start of a run, since 1970.
const CLOCK: Duration = Duration::from_secs(1_800_000_000);

/// The keys of a cluster at one revision.
struct Backup {
    revision: Revision,
    pairs: Vec<Pair>,
}

/// What is left of the earlier life.
struct Former {
    cluster_id: Option<ClusterId>,
    /// The position of a founder, and that node with its old disk, if it can return without a quorum.
    volume: Option<(usize, Node)>,
}

/// Formats the cluster again, and lets the clients use it.
pub(super) fn format_again(world: &mut World) -> Result<(), Violation> {
    let former = format_founders(world)?;
    serve(world, 4, 2 * HEALED_TIMEOUTS_MAX, false)?;
    world.sweep()?;
    run_former_front(world, former)
}

/// Restores a backup, lets the clients write, and restores the same one or a later one.
pub(super) fn restore_twice(world: &mut World) -> Result<(), Violation> {
    let Some(mut backup) = take_backup(world) else { return Ok(()) };
    world.count_injected(Fault::Restore);
    // A restore whose session is evicted ends with an unknown outcome, and its operator starts again.
    world.stop_evicting_sessions();
    format_and_restore(world, &backup)?;
    if world.random().bool() {
        backup = take_backup(world).unwrap_or(backup);
        serve(world, 1, 2 * HEALED_TIMEOUTS_MAX, false)?;
    }
    let former = format_and_restore(world, &backup)?;
    world.count_effective(Fault::Restore);
    run_former_front(world, former)
}

/// Returns the keys of the leader, without those of leases and those whose history starts again.
fn take_backup(world: &World) -> Option<Backup> {
    let view = view(world, world.leader()?)?;
    let is_saved = |it: &Pair| it.stamp().lease == LeaseId::NONE && !it.key().starts_with(b"K");
    Some(Backup { revision: view.revision(), pairs: view.pairs(ALL).filter(is_saved).collect() })
}

fn view(world: &World, at: usize) -> Option<View<'_>> {
    world.nodes()[at].replica()?.machine().view()
}

fn format_and_restore(world: &mut World, backup: &Backup) -> Result<Former, Violation> {
    let seen = (0..world.plan().nodes).filter_map(|at| Some(view(world, at)?.revision())).max();
    let former = format_founders(world)?;
    let clock = CLOCK + Duration::from_micros(world.now_us());
    let (revision, _) = continued_revision(backup.revision, clock);
    let history_bytes = world.plan().level_2.as_ref().expect("it has had a view").history_bytes;
    world.start_restorer();
    operate(world, Call::Upgrade(Upgrade { history_bytes }))?;
    let advance = |if_empty| Call::Operation(encoded(&Operation::Advance { revision, if_empty }));
    let first = operate(world, advance(true))?.after;
    if Some(first) <= seen {
        return Err(format!(
            "a restored cluster starts at revision {first}, but clients may have seen {seen:?}"
        ));
    }
    change_mark(world, Call::SetMark)?;
    let mut overtaken = None;
    if world.random().bool() {
        overtaken = Some(world.start_restorer());
        change_mark(world, Call::SetMark)?;
    }

    for pair in &backup.pairs {
        let load = Operation::Load(vec![(pair.key(), pair.stamp(), pair.value())]);
        operate(world, Call::Operation(encoded(&load)))?;
    }
    let last = operate(world, advance(false))?.after;
    change_mark(world, Call::RemoveMark)?;
    if let Some(restorer) = overtaken {
        resume_overtaken(world, restorer)?;
    }
    let views = (0..world.plan().nodes).filter_map(|at| view(world, at));
    let restored = views.filter(|view| view.revision() >= last).max_by_key(|view| view.revision());
    let pairs = restored.map(|view| view.pairs(ALL).collect::<Vec<Pair>>());
    same("pairs after a restore", pairs.as_ref(), Some(&backup.pairs))?;
    world.forget_stopped_nodes()?;
    serve(world, 1, 2 * HEALED_TIMEOUTS_MAX, false)?;
    world.sweep().map(|()| former)
}

fn change_mark(world: &mut World, call: Call) -> Result<(), Violation> {
    world.call_unchecked(call)?;
    wait(world, 4 * HEALED_TIMEOUTS_MAX, |world| {
        world.clients()[0].waiting_since().and(Some("a restore cannot change its mark"))
    })
}

/// Lets a restore continue after another one has taken its mark and has finished. No node has seen that since its
/// start. The caller checks that the key was not written.
fn resume_overtaken(world: &mut World, restorer: Client) -> Result<(), Violation> {
    world.note(|| "nemesis: restarts all nodes, and resumes an overtaken restore".to_owned());
    for at in 0..world.founder_count() {
        world.crash(at)?;
        world.restart(at)?;
    }
    // With slow syncs, the write may arrive while a leader is being elected.
    let usual_us = world.set_sync_time(50..20_000);
    world.resume_restorer(restorer);
    let stamp = Stamp { created: 1, modified: 1, version: 1, lease: LeaseId::NONE };
    world.call_unchecked(Call::Operation(encoded(&Operation::Load(vec![(
        b"overtaken",
        stamp,
        b"",
    )]))))?;
    world.run_for(HEALED_TIMEOUTS_MAX * world.plan().deadline_unit_us())?;
    world.set_sync_time(usual_us);
    world.start_restorer();
    operate(world, Call::Barrier).map(drop)
}

/// Lets the first client, as an operator, make a call that must succeed.
fn operate(world: &mut World, call: Call) -> Result<Receipt, Violation> {
    world.call_unchecked(call)?;
    wait(world, 4 * HEALED_TIMEOUTS_MAX, |world| {
        world.unchecked_result().is_none().then_some("a step of a restore has no result")
    })?;
    match world.unchecked_result() {
        Some(Ok(receipt)) if receipt.result.is_ok() => Ok(receipt),
        result => Err(format!("a step of a restore has the result {result:?}")),
    }
}

/// Lets a host return with its old volume, if it can. The front of a former node then proposes, as that of
/// `quorate-etcd` does. It would compare a receipt of the new cluster with the log of its own node.
fn run_former_front(
    world: &mut World,
    Former { cluster_id, volume }: Former,
) -> Result<(), Violation> {
    world.count_injected(Fault::FormerFront);
    if let Some((at, node)) = volume.filter(|_| world.founder_count() >= 3) {
        world.start_former_node(at, node)?;
    }
    world.start_front(cluster_id.ok_or("a cluster that has served has no id")?);
    let write = Call::Operation(encoded(&Operation::Compact(1)));
    let call = if world.random().bool() { Call::Barrier } else { write };
    world.call_unchecked(call)?;
    world.run_for(4 * world.plan().deadline_unit_us())?;
    if let Some(result) = world.unchecked_result() {
        return Err(format!("the front of a former node is served by the new cluster: {result:?}"));
    }
    if world.clients()[0].was_refused {
        world.count_effective(Fault::FormerFront);
    }
    world.sweep()
}

/// Starts all founders but the last, which cannot form a cluster, and stops them again. Copies of their
/// datagrams, which have no cluster id, arrive while the next founders start.
fn abandon_founding(world: &mut World, file: &File) -> Result<(), Violation> {
    world.count_injected(Fault::AbandonedFounding);
    let started = 0..file.len() - 1;
    start_new_founders(world, file, started.clone());

    let replayed = world.tally().replayed;
    let usual = world.set_replay(500);
    world.run_for(2 * FOUNDER_DELAY_US_MAX)?;
    world.set_replay(usual);
    if world.tally().replayed > replayed {
        world.count_effective(Fault::AbandonedFounding);
    }
    started.into_iter().try_for_each(|at| world.shut_down(at))
}

/// Gives all founders new disks, and soon starts those at the positions `started`.
fn start_new_founders(world: &mut World, file: &File, started: Range<usize>) {
    world.start_life(file, started);
    for at in 0..file.len() {
        let delay_us = world.random().u64(0..FOUNDER_DELAY_US_MAX);
        world.restart_after(at, delay_us);
    }
}

/// Formats all founders again, while some later members and some clients keep running.
fn format_founders(world: &mut World) -> Result<Former, Violation> {
    world.count_injected(Fault::FormatAgain);
    world.end_life()?;
    let founders = world.plan().limits.members.count();
    let voters = world.voter_positions();
    let cluster_id = voters.iter().find_map(|at| world.nodes()[*at].driver()?.cluster_id());
    // A majority of the old members would go on to serve, as a cluster of its own.
    let mut spared = world.roster().members.quorum() - 1;
    for at in 0..world.plan().nodes {
        let is_voter = voters.contains(&at);
        if at < founders || is_voter && spared == 0 {
            world.shut_down(at)?;
        } else {
            spared -= usize::from(is_voter);
        }
    }
    let returns = voters.into_iter().find(|at| *at < founders && spared > 0);
    let volume = returns.map(|at| (at, world.nodes()[at].clone()));
    world.leave_later_nodes_behind();
    let file = world.file_of(0..founders);
    if founders > 1 && world.random().bool() {
        abandon_founding(world, &file)?;
    }
    start_new_founders(world, &file, 0..founders);
    wait(world, HEALED_TIMEOUTS_MAX, |world| world.leader().is_none().then_some("no node leads"))?;
    for client in 0..world.clients().len() {
        if world.random().bool() {
            world.replace_client(client, &file);
        } else {
            world.keep_client(client, &file);
        }
    }
    world.count_effective(Fault::FormatAgain);
    Ok(Former { cluster_id, volume })
}
