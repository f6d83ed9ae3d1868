//! The reply of a node to a request about the members of a group.

#![allow(missing_docs, reason = "only our own programs use it; plain names need no text")]

use std::net::SocketAddr;

use serde::Deserialize;

use crate::protocol::{DiskId, Member, NodeId};

/// The members of a group as one node knows them, and the state of this node.
#[derive(Clone, Deserialize)]
pub struct View {
    pub roster: u32,
    pub members: Vec<Listed>,
    pub refused: Option<Refused>,
    pub disk: String,
    /// None until the node knows its cluster.
    pub cluster_id: Option<String>,
    pub is_founder: bool,
    pub leads: bool,
    /// Whether the node exchanges messages with a majority of the members.
    pub connected: bool,
    pub accepted: u64,
    /// None if the program of the node does not report it.
    pub applied: Option<u64>,
    /// Whether the disk or the memory of the node is too full for more data.
    #[serde(default)]
    pub lacks_room: bool,
    /// None at level 1.
    pub revision: Option<i64>,
    /// Whether a user of release 0.4 has written the key that marks a restore.
    #[serde(default)]
    pub has_mark_of_a_user: bool,
}

#[derive(Clone, Deserialize)]
pub struct Listed {
    pub node: u16,
    pub disk: String,
    pub votes: bool,
    pub address: Option<SocketAddr>,
}

#[derive(Clone, Deserialize)]
pub struct Refused {
    pub reason: String,
    pub why: String,
}

impl View {
    pub fn members(&self) -> Vec<Member> {
        let member = |Listed { node, disk, votes, address }: &Listed| Member {
            node: NodeId(*node),
            disk: disk_of(disk),
            votes: *votes,
            address: *address,
        };
        self.members.iter().map(member).collect()
    }

    pub fn member(&self, node: NodeId) -> Option<Member> {
        self.members().into_iter().find(|member| member.node == node)
    }

    /// The disk on which the node runs.
    pub fn disk(&self) -> DiskId {
        disk_of(&self.disk)
    }
}

fn disk_of(digits: &str) -> DiskId {
    DiskId(u32::from_str_radix(digits, 16).unwrap_or_default())
}
