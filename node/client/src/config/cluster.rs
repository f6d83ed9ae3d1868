//! A cluster, as its file describes it.

use std::net::SocketAddr;
use std::path::PathBuf;

use super::error::Error;
use super::limits::{Limits, Timing};
use crate::protocol::{Members, NodeId};
use crate::wire::first_word;

/// The largest number of nodes in a new cluster. One group has at most 32 members.
pub const NODES_MAX: usize = 256;
/// The largest number of groups that the keys of a cluster are divided among.
pub const GROUPS_MAX: u32 = 1024;
/// The largest node id. 0 stands for clients and for "no node"; 65535 is reserved.
pub const ID_MAX: u16 = 65534;

/// The content of a valid cluster file.
/// Invariant: `1 <= replication <= nodes <= group_count * replication`, so no node is idle.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Cluster {
    /// The path of the cluster file, for messages.
    pub file: PathBuf,
    /// The name of the cluster.
    pub name: String,
    /// The path of the file with the secret of the nodes. None only if all addresses are loopback.
    pub secret_file: Option<PathBuf>,
    /// The number of groups that the keys are divided among; 1 to [`GROUPS_MAX`].
    pub group_count: u32,
    /// The number of replicas of each group; at most [`Members::MAX`].
    pub replication: usize,
    /// The founders, which are the nodes that the cluster started with, by ascending id. Ids and
    /// addresses are unique. This list never changes.
    pub nodes: Vec<Node>,
    /// Nodes that joined the running cluster. A program needs them here only if it reaches no
    /// founder; otherwise it learns their addresses from the cluster.
    pub joined: Vec<Node>,
    /// Intervals and timeouts.
    pub timing: Timing,
    /// Sizes and counts.
    pub limits: Limits,
}

/// A node, as this copy of the cluster file describes it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Node {
    /// The permanent id of the node; 1 to [`ID_MAX`].
    pub id: NodeId,
    /// The address at which this machine reaches the node. It does not identify the node: there may
    /// be a proxy in between. If the file has a host name, this is one of its addresses; if the name did
    /// not resolve, the IP address is unspecified.
    pub address: SocketAddr,
}

impl Cluster {
    /// Returns all nodes that the file names: the founders, then those that joined later.
    pub fn all_nodes(&self) -> impl Iterator<Item = &Node> + Clone {
        self.nodes.iter().chain(&self.joined)
    }

    /// Whether node `id` is a founder.
    pub fn is_founder(&self, id: NodeId) -> bool {
        self.nodes.iter().any(|founder| founder.id == id)
    }

    /// Sets the address of node `id`. If the file does not name the node, adds it to `joined`.
    pub fn place(&mut self, id: NodeId, address: SocketAddr) {
        match self.nodes.iter_mut().chain(&mut self.joined).find(|node| node.id == id) {
            Some(node) => node.address = address,
            None => self.joined.push(Node { id, address }),
        }
    }

    /// Returns the node with this id, or an error that lists the ids.
    pub fn node(&self, id: NodeId) -> Result<&Node, Error> {
        self.all_nodes().find(|node| node.id == id).ok_or_else(|| {
            let ids: Vec<String> = self.all_nodes().map(|node| node.id.0.to_string()).collect();
            let remedy = format!("the ids are {}", ids.join(", "));
            Error::new(&self.file, "nodes", format!("no node has the id {}", id.0), &remedy)
        })
    }

    /// Returns a line that describes everything, except the cluster's name, that determines which
    /// replica holds which key.
    pub fn layout(&self) -> String {
        let ids: Vec<String> = self.nodes.iter().map(|node| node.id.0.to_string()).collect();
        let Cluster { group_count, replication, .. } = self;
        let ids = ids.join(",");
        format!("nodes {ids}; partitions {group_count}; replication {replication}")
    }

    /// Returns the tag that every packet carries, so that packets of other clusters are dropped. It
    /// covers everything that determines which replica holds which key: if two nodes disagree on
    /// the members of a group, two quorums of the group might not overlap, so these nodes must
    /// ignore each other. It does not cover addresses, because there may be a proxy in between.
    pub fn tag(&self) -> u64 {
        let mut hash = blake3::Hasher::new_derive_key("quorate cluster tag, version 1");
        hash.update(&(self.name.len() as u64).to_le_bytes()).update(self.name.as_bytes());
        hash.update(&self.group_count.to_le_bytes());
        hash.update(&(self.replication as u64).to_le_bytes());
        for node in &self.nodes {
            hash.update(&node.id.0.to_le_bytes());
        }
        first_word(&hash)
    }
}

/// Returns the default number of replicas of each group. A single group uses all nodes; with
/// several groups, three replicas survive the loss of one node at the lowest cost.
pub fn replication_default(nodes: usize, group_count: u32) -> usize {
    if group_count == 1 { nodes.min(Members::MAX) } else { nodes.min(3) }
}
