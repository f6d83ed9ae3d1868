//! The final reads and writes.

use std::collections::BTreeSet;

use quorate_client::wire::NodeId;
use quorate_harness::client::Retried;
use quorate_harness::load::{COLD_KEYS, FINAL_VALUE_PREFIX};
use quorate_harness::workloads::{Completion, Operation, Origin, register};

use super::client::FinalClient;
use super::{FinalChecks, WRITTEN_KEYS_MAX};
use crate::error::Error;
use crate::run::context::RunContext;
use crate::run::nemesis::writers::written_key;
use crate::verdict::record::Fact;

/// No load uses this key.
const DELETED_KEY: usize = COLD_KEYS - 1;

/// Number of times that the final read of a bank is repeated while it is stale.
const STALE_READS_MAX: usize = 32;

/// Reads every key at every node.
pub(super) fn read(checks: &FinalChecks<'_>) -> Result<(), Error> {
    let workload = checks.context.load.workload;
    let read = workload.final_read.expect("the policy has reads only for such workloads");
    readers(checks).into_iter().try_for_each(|id| read_all_keys(checks, id, read))
}

/// The nodes that get final reads.
pub(super) fn readers(checks: &FinalChecks<'_>) -> Vec<NodeId> {
    let RunContext { policy, nodes, .. } = checks.context;
    let ids = policy.client_nodes.iter().copied().map(NodeId);
    ids.filter(|id| !nodes.given_up().contains(id) && !checks.was_silent(*id)).collect()
}

/// Whether the reader of a node stays there. The reader of a node that need not serve may move on.
pub(super) fn is_reader_pinned(checks: &FinalChecks<'_>, id: NodeId) -> bool {
    let RunContext { policy, recorder, .. } = checks.context;
    policy.client_nodes.len() > 1 && policy.must_serve(id.0, &recorder.availability())
}

/// Reads, and then writes. An earlier write could hide a lost one.
pub(super) fn read_and_write(checks: &FinalChecks<'_>) -> Result<(), Error> {
    read(checks)?;
    write(checks)?;

    let RunContext { load, policy, .. } = checks.context;
    let read = load.workload.final_read.expect("the policy has reads only for such workloads");
    // A queue that may deliver at any time must be empty at the end.
    if read(0).function.origin == Origin::Final
        && checks.context.facts.any(|fact| *fact == Fact::FinalWritesDone)
    {
        let has_read =
            |node: u16| checks.context.facts.any(|fact| *fact == Fact::FinalReadsDone { node });
        if let Some(node) = policy.client_nodes.iter().find(|node| has_read(**node)) {
            read_all_keys(checks, NodeId(*node), read)?;
        }
    }
    Ok(())
}

/// Writes to the keys again, because reads do not use the log, and so cannot show that it still works.
/// Then writes to them at each node that must accept writes.
pub(super) fn write(checks: &FinalChecks<'_>) -> Result<(), Error> {
    let RunContext { load, policy, nodes, recorder, facts, .. } = checks.context;
    // Each lock may have to wait for a lease, so there are as few as possible.
    let keys_max = if load.workload.takes_locks() { 0 } else { WRITTEN_KEYS_MAX };
    let mut groups = BTreeSet::new();
    let mut keys: Vec<usize> = (0..load.keys).collect();
    keys.retain(|&key| {
        let name = (load.workload.final_write)(key, String::new()).key_name();
        groups.insert(nodes.system().group_of(&name)) || key < keys_max
    });

    let mut writers = vec![None];
    writers.extend(pinned_writers(checks).into_iter().map(Some));
    for node in writers {
        let first = node.unwrap_or(NodeId(policy.client_nodes[0]));
        let mut client = FinalClient::new(checks, first, node.is_some())?;
        // A node that has refused a write may serve only some keys, but it has accepted the first one.
        let is_selective = node.is_some() && recorder.availability().had_refused_write;
        let is_lock = node.is_some() && load.workload.takes_locks();
        let one_key = [written_key(load.workload)];
        for &key in if is_selective || is_lock { &one_key[..] } else { &keys } {
            if !write_key(checks, &mut client, key, node)? {
                return Ok(());
            }
        }
    }
    if checks.plan.deletes && !delete(checks)? {
        return Ok(());
    }
    facts.add(Fact::FinalWritesDone);
    Ok(())
}

/// Writes a further key, and deletes it. The load deletes too seldom to show that this still works.
fn delete(checks: &FinalChecks<'_>) -> Result<bool, Error> {
    let first = NodeId(checks.context.policy.client_nodes[0]);
    let mut client = FinalClient::new(checks, first, false)?;
    if !write_key(checks, &mut client, DELETED_KEY, None)? {
        return Ok(false);
    }
    let completion = client.perform(|| register::delete(DELETED_KEY))?;
    if !completion.is_ok() {
        let failure = client.failure(&register::delete(DELETED_KEY), &completion);
        checks.add_failure(Fact::FinalWriteFailed { node: None, failure });
    }
    Ok(completion.is_ok())
}

/// Writes to one key at each node that must accept writes, because the restart before the other final
/// operations could cure it. All these nodes read the key first, so that the writes hide no loss.
pub(super) fn write_before_restart(checks: &FinalChecks<'_>) -> Result<(), Error> {
    let RunContext { load, nodes, .. } = checks.context;
    let mut ids = pinned_writers(checks);
    // Such a node may refuse writes until its restart.
    ids.retain(|id| !nodes.has_met_disk_failure(*id));

    if let Some(read) = load.workload.final_read {
        for &id in &ids {
            if !read_key(checks, &mut FinalClient::new(checks, id, true)?, id, &read(0))? {
                return Ok(());
            }
        }
    }
    let key = written_key(load.workload);
    for id in ids {
        if !write_key(checks, &mut FinalClient::new(checks, id, true)?, key, Some(id))? {
            break;
        }
    }
    Ok(())
}

/// The nodes that get final writes which no other node may answer.
fn pinned_writers(checks: &FinalChecks<'_>) -> Vec<NodeId> {
    let RunContext { policy, nodes, recorder, .. } = checks.context;
    let availability = recorder.availability();
    let mut ids: Vec<NodeId> = policy.client_nodes.iter().copied().map(NodeId).collect();
    ids.retain(|id| {
        let is_up = !nodes.given_up().contains(id) && !checks.was_silent(*id);
        is_up && policy.must_accept_writes(id.0, &availability)
    });
    ids
}

/// Writes a new value, and returns whether that has succeeded. `node`: the node of a pinned client.
fn write_key(
    checks: &FinalChecks<'_>,
    client: &mut FinalClient<'_>,
    key: usize,
    node: Option<NodeId>,
) -> Result<bool, Error> {
    if checks.is_cancelled() {
        return Ok(false);
    }
    let final_write = checks.context.load.workload.final_write;
    let write = || match checks.next_value() {
        0 => final_write(key, format!("{FINAL_VALUE_PREFIX}{key}")),
        number => final_write(key, format!("{FINAL_VALUE_PREFIX}{key}.{number}")),
    };

    let completion = client.perform(write)?;
    if !completion.is_ok() {
        checks.add_failure(Fact::FinalWriteFailed {
            node: node.map(|id| id.0),
            failure: client.failure(&final_write(key, String::new()), &completion),
        });
    } else if node.is_some()
        && let Some(release) = checks.context.load.workload.release(key)
    {
        // If that fails, the next node waits until the lock expires.
        client.try_once(&release);
    }
    Ok(completion.is_ok())
}

/// Reads every key at a node.
fn read_all_keys(
    checks: &FinalChecks<'_>,
    id: NodeId,
    read: fn(usize) -> Operation,
) -> Result<(), Error> {
    let RunContext { load, recorder, facts, .. } = checks.context;
    let mut client = FinalClient::new(checks, id, is_reader_pinned(checks, id))?;
    // Every node has read the cold keys before the final restart, so now the nodes share them.
    let readers = readers(checks);
    let position = readers.iter().position(|reader| *reader == id).unwrap_or(0);
    let cold_keys = recorder.with_cold_keys(|cold| cold.all());
    let own_share = cold_keys.skip(position).step_by(readers.len().max(1));
    for key in (0..recorder.keys(load.keys)).chain(recorder.background_keys()).chain(own_share) {
        // After a failure, the other keys would probably time out, too.
        if !read_key(checks, &mut client, id, &read(key))? {
            return Ok(());
        }
        checks.count_read();
    }
    facts.add_once(Fact::FinalReadsDone { node: id.0 });
    Ok(())
}

/// Performs a read for the node `id`, and returns whether it has succeeded.
fn read_key(
    checks: &FinalChecks<'_>,
    client: &mut FinalClient<'_>,
    id: NodeId,
    read: &Operation,
) -> Result<bool, Error> {
    if checks.is_cancelled() {
        return Ok(false);
    }
    let mut completion = client.perform(|| read.clone())?;
    // A node that has shown the latest balances may still serve an older snapshot now and then.
    let converged = checks.balances.borrow().get(&read.key).cloned();
    for _ in 0..STALE_READS_MAX {
        match (&completion, &converged) {
            (Completion::Ok(shown), Some(latest)) if shown != latest => {}
            _ => break,
        }
        completion = client.perform(|| read.clone())?;
    }
    if !completion.is_ok() {
        let failure = client.failure(read, &completion);
        checks.add_failure(Fact::FinalReadFailed { node: id.0, failure });
    }
    Ok(completion.is_ok())
}
