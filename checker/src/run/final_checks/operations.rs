//! The final reads and writes.

use std::collections::BTreeSet;

use quorate_client::wire::NodeId;

use super::FinalChecks;
use super::client::FinalClient;
use crate::error::Error;
use crate::run::context::RunContext;
use crate::verdict::record::Fact;
use crate::workloads::{Operation, Origin};

/// Each try of a final write needs a value of its own. No writer has time for this many tries.
const VALUES_PER_WRITER: u64 = 100_000;

/// Reads every key at every node, and then writes. An earlier write could hide a lost one.
pub(super) fn read_and_write(checks: &FinalChecks<'_>) -> Result<(), Error> {
    let RunContext { settings, policy, nodes, .. } = checks.context;
    let read = settings.workload.final_read.expect("the policy has reads only for such workloads");
    for id in policy.client_nodes.iter().copied().map(NodeId) {
        if !nodes.given_up().contains(&id) && !checks.was_silent(id) {
            read_all_keys(checks, id, read)?;
        }
    }
    write(checks)?;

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

/// Writes to one key of each group, because reads do not use the log, and so cannot show that it
/// still works. Then writes at each node that must accept writes.
pub(super) fn write(checks: &FinalChecks<'_>) -> Result<(), Error> {
    let RunContext { settings, policy, nodes, recorder, facts, .. } = checks.context;
    let sample = |key| (settings.workload.final_write)(key, String::new());

    let mut client = FinalClient::new(checks, NodeId(policy.client_nodes[0]), false)?;
    let mut groups = BTreeSet::new();
    for key in 0..settings.keys {
        let is_new_group = groups.insert(nodes.system().group_of(&sample(key).key_name()));
        if is_new_group && !write_key(checks, &mut client, key, None)? {
            return Ok(());
        }
    }

    // The first final write has taken the lock, so others would have to wait for its lease.
    if !sample(0).function.may_be_refused {
        let availability = recorder.availability();
        for id in policy.client_nodes.iter().copied().map(NodeId) {
            let is_up = !nodes.given_up().contains(&id) && !checks.was_silent(id);
            if is_up && policy.must_accept_writes(id.0, &availability) {
                let mut client = FinalClient::new(checks, id, true)?;
                if !write_key(checks, &mut client, 0, Some(id))? {
                    return Ok(());
                }
            }
        }
    }
    facts.add(Fact::FinalWritesDone);
    Ok(())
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
    let final_write = checks.context.settings.workload.final_write;
    let first_number = node.map_or(0, |id| (u64::from(id.0) + 1) * VALUES_PER_WRITER);
    let write = |tries| match first_number + tries {
        0 => final_write(key, format!("final.{key}")),
        number => final_write(key, format!("final.{key}.{number}")),
    };

    let completion = client.perform(write)?;
    if !completion.is_ok() {
        checks.add_failure(Fact::FinalWriteFailed {
            node: node.map(|id| id.0),
            failure: client.failure(&write(0), &completion),
        });
    }
    Ok(completion.is_ok())
}

/// Reads every key at a node. The reader of a node that need not serve may move to another one.
fn read_all_keys(
    checks: &FinalChecks<'_>,
    id: NodeId,
    read: fn(usize) -> Operation,
) -> Result<(), Error> {
    let RunContext { settings, policy, recorder, facts, .. } = checks.context;
    let has_other_nodes = policy.client_nodes.len() > 1;
    let is_pinned = has_other_nodes && policy.must_serve(id.0, &recorder.availability());
    let mut client = FinalClient::new(checks, id, is_pinned)?;
    for key in (0..recorder.keys(settings.keys)).chain(recorder.background_keys()) {
        if checks.is_cancelled() {
            return Ok(());
        }
        let completion = client.perform(|_| read(key))?;
        if !completion.is_ok() {
            // The other keys would probably time out, too.
            checks.add_failure(Fact::FinalReadFailed {
                node: id.0,
                failure: client.failure(&read(key), &completion),
            });
            return Ok(());
        }
        checks.count_read();
    }
    facts.add_once(Fact::FinalReadsDone { node: id.0 });
    Ok(())
}
