//! Links between the endpoints of the proxy.

use std::fmt::{self, Display};

use quorate_client::wire::NodeId;

/// One end of a link.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Endpoint {
    /// A node of the cluster.
    Node(NodeId),
    /// A set of clients, which share their link faults but not their addresses.
    Client(u32),
}

/// One direction of the connection between two endpoints.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Link {
    /// The sender.
    pub from: Endpoint,
    /// The receiver.
    pub to: Endpoint,
}

impl Link {
    /// Returns the link from the node `from` to the node `to`.
    pub fn between(from: NodeId, to: NodeId) -> Link {
        Link { from: Endpoint::Node(from), to: Endpoint::Node(to) }
    }

    /// Returns the opposite direction of the link.
    pub fn back(self) -> Link {
        Link { from: self.to, to: self.from }
    }

    /// The sender and the receiver, if both are nodes.
    pub fn nodes(self) -> Option<(NodeId, NodeId)> {
        match (self.from, self.to) {
            (Endpoint::Node(from), Endpoint::Node(to)) => Some((from, to)),
            _ => None,
        }
    }

    /// Whether the node is one of the endpoints.
    pub fn has_end(self, node: NodeId) -> bool {
        [self.from, self.to].contains(&Endpoint::Node(node))
    }
}

impl Display for Endpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Endpoint::Node(node) => write!(f, "n{}", node.0),
            Endpoint::Client(group) => write!(f, "c{group}"),
        }
    }
}

impl Display for Link {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}>{}", self.from, self.to)
    }
}
