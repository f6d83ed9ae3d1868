//! A running Quorate cluster, which a cluster file names.

use std::io;
use std::net::SocketAddr;
use std::path::Path;
use std::time::Duration;

use quorate_client::client::{
    self, Cause, Cluster, Done, Outcome, Pipeline, Request, Secret, Table,
};
use quorate_client::status::Status;
use quorate_client::view::View;
use quorate_client::wire::{GroupId, NodeId};

use super::{QuorateClient, StatusClient};
use crate::clients::{Access, Client};
use crate::nodes::{NotReady, StatusReader};
use crate::running::risks::{FreeSpace, Hazard, Risk, Volume, lack_of_space};
use crate::running::{ANY_NODE, Connector, REQUEST_TIMEOUT, RunningCluster, delete_each, retry};

/// How long a node may take to list the members.
const MEMBERS_TIMEOUT: Duration = Duration::from_millis(500);

/// About the memory of a key beside its value. A status has the size of the values only as of the latest snapshot.
const KEY_BYTES: u64 = 200;

pub(crate) struct RunningQuorate {
    cluster: Cluster,
    secret: Option<Secret>,
    prefix: String,
}

/// The present members of each group, which may differ from the nodes in the cluster file.
pub(crate) fn members(file: &Path) -> Result<Vec<Vec<(NodeId, SocketAddr)>>, String> {
    let (mut cluster, secret) = Cluster::load(file).map_err(|error| error.to_string())?;
    let mut groups = Vec::new();
    for group in Table::new(&cluster).groups() {
        let view = retry(|| latest_view(&cluster, secret.as_ref(), group));
        let mut members = Vec::new();
        for member in view.map_err(|why| format!("{}: {why}", file.display()))?.members() {
            // Only the file knows the address at which this machine reaches a node.
            let written = cluster.node(member.node).map(|node| node.address);
            let address = written.or_else(|error| member.address.ok_or(error.to_string()))?;
            cluster.place(member.node, address);
            members.push((member.node, address));
        }
        groups.push(members);
    }
    Ok(groups)
}

/// Requests the members of a group from all nodes.
fn latest_view(
    cluster: &Cluster,
    secret: Option<&Secret>,
    group: GroupId,
) -> Result<View, NotReady> {
    let mut pipeline =
        Pipeline::connect(cluster, secret, MEMBERS_TIMEOUT).map_err(|error| error.to_string())?;
    for node in cluster.all_nodes() {
        pipeline.submit(0, Request::Members { node: node.id, group, change: &[] });
    }

    let mut views: Vec<View> = Vec::new();
    let mut failure = NotReady::Yet(String::from(
        "no node replies; start the cluster, or correct the addresses in this file",
    ));
    while pipeline.in_flight() > 0 {
        match pipeline.poll(MEMBERS_TIMEOUT).map(|completion| completion.outcome) {
            Some(Outcome::Ok(Done::Status(json))) => views.extend(serde_json::from_str(&json).ok()),
            Some(Outcome::Indeterminate(cause @ Cause::Refused(_))) => failure = not_ready(cause),
            _ => {}
        }
    }
    views.into_iter().max_by_key(|view| view.roster).ok_or(failure)
}

fn not_ready(cause: Cause) -> NotReady {
    match cause {
        Cause::Refused(mismatch) => NotReady::Ever(mismatch.to_string()),
        _ => NotReady::Yet(cause.to_string()),
    }
}

impl RunningQuorate {
    pub(crate) fn new(file: &Path, running: &RunningCluster) -> Result<RunningQuorate, String> {
        let (mut cluster, secret) = Cluster::load(file).map_err(|error| error.to_string())?;
        for node in &running.nodes {
            if cluster.node(NodeId(node.id)).is_err() {
                cluster.place(NodeId(node.id), node.address);
            }
        }
        Ok(RunningQuorate { cluster, secret, prefix: running.prefix().to_string() })
    }
}

impl Connector for RunningQuorate {
    fn hazards(&self, id: NodeId, volume: Volume) -> Result<Vec<Hazard>, String> {
        lack_of_space(self.free_space(id), volume.live_bytes, Risk::Quota)
            .map_err(|error| error.to_string())
    }

    fn free_space(&self, id: NodeId) -> io::Result<Option<FreeSpace>> {
        let client = client::Client::connect(&self.cluster, self.secret.as_ref(), REQUEST_TIMEOUT);
        let Outcome::Ok(json) = client.map_err(io::Error::other)?.status(id) else {
            return Err(io::Error::other("it reports no status"));
        };
        let status =
            Status::parse(&json).ok_or_else(|| io::Error::other("its status is malformed"))?;
        // Only `quorate-etcd` has a quota.
        let Some(quota_bytes) = status.front.quota_bytes else { return Ok(None) };
        let used_bytes: u64 = status
            .groups
            .iter()
            .map(|replica| replica.snapshot_bytes + replica.keys as u64 * KEY_BYTES)
            .sum();
        let bytes = quota_bytes.saturating_sub(used_bytes);
        Ok(Some(FreeSpace { risk: Risk::Quota, setting: "quota", bytes }))
    }

    fn check(&self, id: NodeId) -> Result<(), NotReady> {
        let client = client::Client::connect(&self.cluster, self.secret.as_ref(), REQUEST_TIMEOUT);
        match client.map_err(|error| error.to_string())?.status(id) {
            Outcome::Ok(_) => Ok(()),
            Outcome::Fail(failure) => Err(NotReady::Yet(failure.to_string())),
            Outcome::Indeterminate(cause) => Err(not_ready(cause)),
        }
    }

    fn status_reader(&self) -> io::Result<StatusReader> {
        StatusClient::reader(&self.cluster, self.secret.as_ref())
    }

    fn group_of(&self, key: &str) -> u64 {
        Table::new(&self.cluster).group_of(key.as_bytes()).0.into()
    }

    fn client(&self, access: &Access) -> io::Result<Box<dyn Client>> {
        let only = access.is_pinned.then_some(access.node);
        Ok(Box::new(QuorateClient::new(
            self.cluster.clone(),
            self.secret.clone(),
            access.timeout,
            only,
        )?))
    }

    fn remove(&self, keys: &[usize]) -> Result<(), String> {
        delete_each(self.client(&ANY_NODE).map_err(|error| error.to_string())?, &self.prefix, keys)
    }
}
