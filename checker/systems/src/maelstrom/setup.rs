//! The requests with which each process of a node begins: `init`, and for `broadcast` also `topology`.

use quorate_client::wire::NodeId;
use serde_json::{Value as Json, json};

use super::message::node_name;
use super::topology::Topology;

/// The clients that send these requests have numbers from here on, apart from those of processes.
const CLIENTS: u64 = 800_000_000;

/// How far the start of a process is.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Stage {
    /// It has ended.
    Down,
    AwaitsInit,
    /// It gets its topology when all nodes have replied to `init` once.
    Initialized,
    AwaitsTopology,
    Ready,
}

/// The number of the client that sets up the process with these pipes. A node may store its replies
/// by client and `msg_id`, so each of its processes gets another client.
pub(super) fn client(pipes: usize) -> u64 {
    CLIENTS + pipes as u64
}

pub(super) fn init(id: NodeId, all: &[NodeId]) -> Json {
    let names = Vec::from_iter(all.iter().copied().map(node_name));
    json!({ "type": "init", "msg_id": 1, "node_id": node_name(id), "node_ids": names })
}

pub(super) fn topology(topology: Topology, all: &[NodeId]) -> Json {
    let name = |at: usize| node_name(all[at]);
    let neighbours = |at| Json::from_iter(topology.neighbours(at, all.len()).into_iter().map(name));
    let topology = Json::from_iter((0..all.len()).map(|at| (name(at), neighbours(at))));
    json!({ "type": "topology", "msg_id": 2, "topology": topology })
}

impl Stage {
    /// The type and the id of the request whose reply is due.
    pub(super) fn request(self) -> Option<(&'static str, u64)> {
        match self {
            Stage::AwaitsInit => Some(("init", 1)),
            Stage::AwaitsTopology => Some(("topology", 2)),
            _ => None,
        }
    }
}
