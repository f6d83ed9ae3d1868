//! The nodes or links at which a fault is aimed.

use std::fmt::{self, Display};

use serde::{Deserialize, Serialize};

use super::named::NamedNodes;

/// The nodes or links that a fault affects.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Aim {
    /// For all kinds but partitions.
    Nodes(Target),
    /// For partitions.
    Links(Shape),
    /// For all kinds: nodes that the user has named.
    Named(NamedNodes),
}

/// The nodes that a fault affects.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Target {
    /// The leader at the start of the fault.
    Leader,
    /// One random node.
    One,
    /// As many nodes as the cluster can lose without losing its quorum, but at least one.
    Minority,
    /// Every node.
    All,
}

/// The links that a partition cuts. Most shapes place the leader where the cut does most harm.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Shape {
    /// One node is isolated.
    One,
    /// The leader is isolated.
    Leader,
    /// The nodes are cut into two halves. With an even number of nodes, neither has a quorum.
    Halves,
    /// A minority that contains the leader is isolated. It is as large as a quorum of the others
    /// permits.
    Minority,
    /// Each node receives from a majority, and no two nodes from the same one.
    MajoritiesRing,
    /// The nodes are cut into two halves, which only one node connects.
    Bridge,
    /// The leader receives nothing, but reaches all nodes.
    OneWayIn,
    /// The leader receives from all nodes, but reaches none.
    OneWayOut,
    /// Only the links of one hub, which is not the leader, still work (Omni-Paxos).
    QuorumLoss,
    /// The hub first loses the link to the leader and lags. Then the leader is isolated, and the
    /// other nodes reach only the hub (Omni-Paxos).
    Constrained,
    /// A chain with the leader at one end: each node reaches only near ones, but the middle one
    /// still has a quorum (Omni-Paxos).
    Chained,
}

impl Aim {
    /// Whether it names a role.
    pub fn is_role(self) -> bool {
        matches!(self, Aim::Named(named) if named.is_of_role())
    }

    /// Its form in a stored plan.
    pub(crate) fn stored(self) -> String {
        if let Aim::Named(named) = self { named.stored() } else { self.to_string() }
    }
}

impl Shape {
    /// All shapes.
    pub const ALL: [Shape; 11] = [
        Shape::One,
        Shape::Leader,
        Shape::Halves,
        Shape::Minority,
        Shape::MajoritiesRing,
        Shape::Bridge,
        Shape::OneWayIn,
        Shape::OneWayOut,
        Shape::QuorumLoss,
        Shape::Constrained,
        Shape::Chained,
    ];

    /// Whether the shape depends on the current leader.
    pub fn wants_leader(self) -> bool {
        !matches!(self, Shape::One | Shape::Halves | Shape::MajoritiesRing | Shape::Bridge)
    }
}

impl Target {
    /// Returns the number of affected nodes in a cluster of `count` nodes.
    pub fn of(self, count: usize) -> usize {
        match self {
            Target::Leader | Target::One => 1,
            Target::Minority => (count.saturating_sub(1) / 2).max(1),
            Target::All => count,
        }
    }
}

impl From<Target> for Aim {
    fn from(target: Target) -> Aim {
        Aim::Nodes(target)
    }
}

impl From<Shape> for Aim {
    fn from(shape: Shape) -> Aim {
        Aim::Links(shape)
    }
}

impl Display for Shape {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(f)
    }
}

impl Display for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(f)
    }
}

impl Display for Aim {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Aim::Nodes(target) => target.fmt(f),
            Aim::Links(shape) => shape.fmt(f),
            Aim::Named(named) => named.fmt(f),
        }
    }
}
