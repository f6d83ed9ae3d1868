//! Requests the status of nodes.

use std::io;
use std::time::Duration;

use quorate_client::client::{Client, Cluster, Outcome, Secret};
use quorate_client::wire::NodeId;
use serde_json::Value as Json;

use crate::nodes::{Replica, Status};

/// Timeout for the reply of a running node.
const TIMEOUT: Duration = Duration::from_millis(200);

/// A client that requests the status of nodes directly, without the proxy.
pub struct StatusClient(Client);

impl StatusClient {
    pub(super) fn new(cluster: &Cluster, secret: Option<&Secret>) -> io::Result<StatusClient> {
        Client::connect(cluster, secret, TIMEOUT).map(StatusClient)
    }

    /// Returns the status of a node, or `None` if it does not reply in time.
    pub fn status(&mut self, id: NodeId) -> Option<Status> {
        let Outcome::Ok(status) = self.0.status(id) else { return None };
        let status: Json = serde_json::from_str(&status).ok()?;
        let uptime = Duration::from_millis(status["uptime_ms"].as_u64()?);
        let replicas = status["groups"].as_array()?.iter().map(replica);
        Some(Status { uptime, replicas: replicas.collect::<Option<_>>()? })
    }
}

fn replica(group: &Json) -> Option<Replica> {
    Some(Replica {
        group: group["group"].as_u64()?,
        leads: group["phase"] == "leader" && group["connected"] == true,
        votes: group["votes"].as_bool()?,
        ballot: group["ballot"].as_str()?.to_string(),
        applied: group["applied"].as_u64()?,
        digest: group["digest"].as_str().map(String::from),
    })
}
