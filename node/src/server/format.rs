//! Prepares the data directory of a node that never ran: `quorate-node format` for a new cluster, and the
//! first start with an empty directory in a cluster that already serves.

use super::failure::Failure;
use super::survivors;
use crate::advice;
use crate::client::{Completion, Done, Outcome, Pipeline, Request};
use crate::command_line::Member;
use crate::config::{Cluster, Secret};
use crate::identity::{self, DiskId, Identity, Record};
use crate::placement::Table;
use crate::protocol::NodeId;
use crate::socket::Socket;
use crate::storage::Disk;
use quorate_client::status::Status;
use quorate_terminal::counted;
use std::time::Duration;
use tracing::warn;

/// How long to wait for other members. In a new cluster none replies.
const TIMEOUT: Duration = Duration::from_millis(500);

/// Prepares the data directory of a new node. Fails if it is in use. Also fails if another member
/// shows that the cluster is not new, unless `join` is set: then the node gets no vote yet.
pub fn format(plan: &Member, join: bool) -> Result<(), Failure> {
    let (cluster, secret) = Cluster::load_for_node(&plan.cluster).map_err(Failure::Config)?;
    if !join {
        cluster.node(plan.id).map_err(Failure::Config)?;
    }
    identity::check_unused(&Disk, &plan.data).map_err(Failure::Dir)?;
    // Only founders can start a new cluster.
    if join || !cluster.is_founder(plan.id) {
        return prepare(plan, &cluster, Record::joining);
    }
    if let Some(found) = find_use(&cluster, secret.as_ref(), plan.id)? {
        let remedy = advice::wrong_directory(plan.id);
        return Err(Failure::NotNew(format!("{found}, so the cluster is not new. {remedy}")));
    }
    prepare(plan, &cluster, Record::founder)
}

/// Lets a node with an empty directory join as a guest, unless it may be a founder of a new cluster: then no
/// member shows that the cluster has served. Returns whether it joins.
pub(super) fn join(
    plan: &Member,
    cluster: &Cluster,
    secret: Option<&Secret>,
    socket: &mut Socket,
) -> Result<bool, Failure> {
    if cluster.is_founder(plan.id) {
        let mut found = find_use(cluster, secret, plan.id)?;
        if found.is_none() {
            found = find_survivors(cluster, plan.id, socket)?;
        }
        let Some(found) = found else { return Ok(false) };
        warn!("{found}, but the data directory is empty");
    }
    prepare(plan, cluster, Record::joining)?;
    Ok(true)
}

/// Fails if a formatted founder is about to form a cluster alone, while members of an earlier one wait for it.
/// `format` cannot know that: it may run on another machine, or while they are unreachable.
pub(crate) fn check_first_start(
    plan: &Member,
    cluster: &Cluster,
    socket: &mut Socket,
) -> Result<(), Failure> {
    let Some(found) = find_survivors(cluster, plan.id, socket)? else { return Ok(()) };
    Err(Failure::NotNew(format!(
        "{found}, so the cluster is not new. {}. To found a new cluster, which has none of their \
         keys, stop those members for good",
        advice::wrong_directory(plan.id)
    )))
}

/// Returns evidence that an only founder has had other members. Several founders form a cluster only together.
fn find_survivors(
    cluster: &Cluster,
    id: NodeId,
    socket: &mut Socket,
) -> Result<Option<String>, Failure> {
    if cluster.nodes.len() > 1 {
        return Ok(None);
    }
    let found = survivors::listen(socket, cluster.timing, cluster.has_host_name(id))
        .map_err(|error| Failure::Machine("cannot listen for other members", error))?;
    Ok((!found.is_empty())
        .then(|| format!("the members at {} expect {id}", survivors::listed(&found))))
}

/// Creates the data directory, and the identity file with this `record`.
fn prepare(
    plan: &Member,
    cluster: &Cluster,
    record: fn(Identity, DiskId) -> Record,
) -> Result<(), Failure> {
    if Table::new(cluster).replicas(plan.id, cluster).next().is_none() {
        return Err(Failure::Spread);
    }
    let machine = |error| Failure::Machine("cannot format", error);
    let identity = Identity::new(&cluster.name, plan.id, &cluster.layout());
    let disk = identity::random_disk().map_err(machine)?;
    identity::create_dir(&plan.data).map_err(machine)?;
    identity::format(&Disk, &plan.data, &record(identity, disk)).map_err(Failure::Dir)
}

/// Returns evidence, from the status of the other members, that the cluster or node `id` has run;
/// none if there is none.
fn find_use(
    cluster: &Cluster,
    secret: Option<&Secret>,
    id: NodeId,
) -> Result<Option<String>, Failure> {
    let machine = |error| Failure::Machine("cannot query the other members", error);
    let secret = secret.map(Secret::for_clients);
    let mut members = Pipeline::connect(cluster, secret.as_ref(), TIMEOUT).map_err(machine)?;
    for node in cluster.all_nodes().filter(|node| node.id != id) {
        members.submit(node.id.0.into(), Request::Status { node: node.id });
    }
    while members.in_flight() > 0 {
        let Some(Completion { tag, outcome, .. }) = members.poll(TIMEOUT) else { continue };
        let Outcome::Ok(Done::Status(status)) = outcome else { continue };
        if let Some(found) = trace_of_use(&status, id) {
            return Ok(Some(format!("{} {found}", NodeId(tag as u16))));
        }
    }
    Ok(None)
}

/// Returns the evidence, in the status of a member, that the cluster or the node to be formatted has
/// run.
fn trace_of_use(json: &str, node: NodeId) -> Option<String> {
    // The cluster of another version is not new either.
    let Some(status) = Status::parse(json) else {
        return Some("runs another version".to_owned());
    };
    if let Some(disk) = status.disks.get(&node.0.to_string()) {
        return Some(format!("knows {node} by another disk ({disk})"));
    }
    let entries: u64 = status.groups.iter().map(|group| group.accepted).sum();
    (entries > 0).then(|| format!("has {}", counted(entries, "entry")))
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Value, json};

    #[test]
    fn member_with_entries_or_another_disk_shows_that_the_cluster_is_not_new() {
        let status = |accepted: u64, disks| json!({"node": 1, "groups": [{"accepted": accepted}], "disks": disks});
        let found = |status: Value| trace_of_use(&status.to_string(), NodeId(3));
        assert_eq!(found(status(0, json!({"2": "0c55d1e0"}))), None);
        assert_eq!(found(status(7, json!({}))).as_deref(), Some("has 7 entries"));
        let known = found(status(0, json!({"3": "0c55d1e0"})));
        assert_eq!(known.as_deref(), Some("knows n3 by another disk (0c55d1e0)"));
        assert_eq!(found(Value::Null).as_deref(), Some("runs another version"));
    }
}
