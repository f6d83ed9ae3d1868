//! Requests the status of nodes.

use std::io;
use std::time::Duration;

use node::client::{Client, Cluster, Outcome, Secret};
use node::wire::NodeId;
use serde_json::Value as Json;

/// Timeout for the reply of a running node.
const TIMEOUT: Duration = Duration::from_millis(200);

/// A client that requests the status of nodes directly, without the proxy.
pub struct StatusClient(Client);

/// Status that a node reports.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Status {
    /// Time since the node started, by the node's own clock.
    pub uptime: Duration,
    /// The replicas of the node.
    pub replicas: Vec<Replica>,
}

/// The status of one replica.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Replica {
    /// The replication group of the replica.
    pub group: u64,
    /// Whether the replica claims to lead and reaches a quorum.
    pub leads: bool,
    /// Whether the replica is a voter.
    pub votes: bool,
    /// The highest ballot that the replica knows. For a leader, that is its own ballot.
    pub ballot: String,
    /// Number of entries that the replica has applied.
    pub applied: u64,
    /// Digest of the replica's state, if the node reports one.
    pub digest: Option<String>,
}

impl StatusClient {
    pub(super) fn new(cluster: &Cluster, secret: Option<&Secret>) -> io::Result<StatusClient> {
        Client::connect(cluster, secret, TIMEOUT).map(StatusClient)
    }

    /// Returns the status of a node, or `None` if it does not reply in time.
    pub fn status(&mut self, id: NodeId) -> Option<Status> {
        let Outcome::Ok(status) = self.0.status(id) else { return None };
        let status: Json = serde_json::from_str(&status).ok()?;
        let uptime = Duration::from_millis(status["uptime_ms"].as_u64()?);
        let replicas = status["groups"].as_array()?.iter().map(Replica::of);
        Some(Status { uptime, replicas: replicas.collect::<Option<_>>()? })
    }
}

impl Replica {
    fn of(group: &Json) -> Option<Replica> {
        Some(Replica {
            group: group["group"].as_u64()?,
            leads: group["phase"] == "leader" && group["connected"] == true,
            votes: group["votes"].as_bool()?,
            ballot: group["ballot"].as_str()?.to_string(),
            applied: group["applied"].as_u64()?,
            digest: group["digest"].as_str().map(String::from),
        })
    }
}
