//! Requests the status of nodes.

use std::io;
use std::time::Duration;

use quorate_client::client::{Client, Cluster, Outcome, Secret};
use quorate_client::status;
use quorate_client::wire::NodeId;

use crate::nodes::{Replica, Status, StatusReader};

/// Timeout for the reply of a running node.
const TIMEOUT: Duration = Duration::from_millis(200);

/// A client that requests the status of nodes directly, without the proxy.
pub(crate) struct StatusClient(Client);

impl StatusClient {
    pub(super) fn new(cluster: &Cluster, secret: Option<&Secret>) -> io::Result<StatusClient> {
        Client::connect(cluster, secret, TIMEOUT).map(StatusClient)
    }

    pub(super) fn reader(cluster: &Cluster, secret: Option<&Secret>) -> io::Result<StatusReader> {
        let mut client = StatusClient::new(cluster, secret)?;
        Ok(Box::new(move |id| client.status(id).map(|status| status.replicas)))
    }

    /// Returns the status of a node, or `None` if it does not reply in time.
    pub(crate) fn status(&mut self, id: NodeId) -> Option<Status> {
        let Outcome::Ok(status) = self.0.status(id) else { return None };
        let status = status::Status::parse(&status)?;
        let replicas = status.groups.into_iter().map(replica).collect();
        Some(Status { uptime: Duration::from_millis(status.uptime_ms), replicas })
    }
}

fn replica(of: status::Replica) -> Replica {
    let (group, leads, votes) = (of.group.into(), of.leads(), of.votes);
    Replica { group, leads, votes, ballot: of.ballot, applied: of.applied, digest: of.digest }
}
