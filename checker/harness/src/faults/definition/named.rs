//! Nodes that a user names as the aim of a fault: `n3`, `leader follower`, the sides `n1 n2 | n3 n4`, or
//! the direction `n1 to all`. One side may be `clients`.

use std::collections::BTreeSet;
use std::fmt::{self, Debug, Display};
use std::str::FromStr;
use std::sync::Mutex;

use quorate_client::wire::NodeId;

use crate::lock::lock;
use crate::proxy::{Endpoint, Link};

/// The most names in one aim. No cluster of the checker has more nodes.
const NAMES_MAX: usize = 32;

/// One node, by its id or by its role at the start of the fault.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum NodeName {
    /// The node that leads.
    Leader,
    /// The node with this id.
    Id(NodeId),
    /// Any other node than the leader.
    Follower,
    /// As a whole side: all nodes that the other side does not name.
    All,
    /// As a whole side: all clients.
    Clients,
}

/// The nodes of a fault. Invariant: `0 < first_side <= count`; each side ascends; only `follower` and `all` repeat.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct NamedNodes {
    names: [NodeName; NAMES_MAX],
    count: u8,
    first_side: u8,
    /// Whether it means only the links from the first side to the second.
    is_one_way: bool,
    /// The words with roles that stand for these nodes. They are stored before them: `app=n2 n3`.
    roles: Option<&'static str>,
}

impl NamedNodes {
    /// The names of both sides.
    pub fn all(&self) -> &[NodeName] {
        &self.names[..self.count.into()]
    }

    /// Whether roles stand for the nodes.
    pub fn is_of_role(&self) -> bool {
        self.roles.is_some()
    }

    /// The text from which they can be parsed without a description.
    pub(crate) fn stored(&self) -> String {
        let nodes = NamedNodes { roles: None, ..*self };
        self.roles.map_or(nodes.to_string(), |roles| format!("{roles}={nodes}"))
    }

    /// Whether the names form two sides.
    pub fn has_sides(&self) -> bool {
        self.first_side < self.count
    }

    /// Whether one side is `clients`.
    pub fn has_clients(&self) -> bool {
        self.all().contains(&NodeName::Clients)
    }

    /// Whether the nodes depend on who leads.
    pub fn needs_leader(&self) -> bool {
        self.all().iter().any(|name| matches!(name, NodeName::Leader | NodeName::Follower))
    }

    /// Whether a majority of `nodes` nodes stays connected and unaffected.
    pub(crate) fn spares_majority(&self, nodes: usize, is_partition: bool) -> bool {
        if self.is_one_way || self.has_clients() || self.all().contains(&NodeName::All) {
            return false;
        }
        if self.has_sides() && self.all().len() < nodes {
            // The other nodes form a bridge, which a sound system need not survive.
            return false;
        }
        let side = usize::from(self.first_side);
        2 * side < nodes || (is_partition && 2 * side > nodes)
    }

    /// Returns the nodes of each side; the second may be empty. A node that has two names counts for the first.
    /// `nodes`: all nodes, with those first that `follower` prefers.
    pub(crate) fn resolve(&self, leader: Option<NodeId>, nodes: &[NodeId]) -> [Vec<NodeId>; 2] {
        let is_free =
            |node: &NodeId| Some(*node) != leader && !self.all().contains(&NodeName::Id(*node));
        let mut followers = nodes.iter().copied().filter(is_free);

        let mut sides = [Vec::new(), Vec::new()];
        for (position, name) in self.all().iter().enumerate() {
            let node = match name {
                NodeName::Leader => leader,
                NodeName::Id(node) => Some(*node),
                NodeName::Follower => followers.next(),
                NodeName::All | NodeName::Clients => None,
            };
            if let Some(node) = node
                && !sides.iter().any(|side| side.contains(&node))
            {
                sides[usize::from(position >= usize::from(self.first_side))].push(node);
            }
        }

        let named = sides.concat();
        for (side, position) in sides.iter_mut().zip([0, self.first_side]) {
            if self.all().get(usize::from(position)) == Some(&NodeName::All) {
                side.extend(nodes.iter().filter(|node| !named.contains(node)));
            }
        }
        sides
    }

    /// The text of the same aim, with these nodes on the side opposite the clients.
    pub(crate) fn with_clients_and(&self, nodes: &str) -> String {
        let link = if self.is_one_way { "to" } else { "|" };
        if self.all()[0] == NodeName::Clients {
            format!("clients {link} {nodes}")
        } else {
            format!("{nodes} {link} clients")
        }
    }

    /// The links among `all` between the clients and the resolved `nodes` of the other side.
    pub(crate) fn links_of_clients(&self, nodes: &[NodeId], mut all: Vec<Link>) -> Vec<Link> {
        let are_clients_first = self.all()[0] == NodeName::Clients;
        all.retain(|link| match (link.from, link.to) {
            (Endpoint::Client(_), Endpoint::Node(node)) => {
                nodes.contains(&node) && (are_clients_first || !self.is_one_way)
            }
            (Endpoint::Node(node), Endpoint::Client(_)) => {
                nodes.contains(&node) && !(are_clients_first && self.is_one_way)
            }
            _ => false,
        });
        all
    }

    /// The links between two resolved sides.
    pub(crate) fn links(&self, first: &[NodeId], second: &[NodeId]) -> Vec<Link> {
        let mut links = BTreeSet::new();
        for from in first {
            for to in second.iter().filter(|to| *to != from) {
                links.insert(Link::between(*from, *to));
                if !self.is_one_way {
                    links.insert(Link::between(*to, *from));
                }
            }
        }
        links.into_iter().collect()
    }
}

impl FromStr for NodeName {
    type Err = String;

    fn from_str(word: &str) -> Result<NodeName, String> {
        match word {
            "leader" => Ok(NodeName::Leader),
            "follower" => Ok(NodeName::Follower),
            "clients" | "client" => Err(String::from(
                "`clients` is a whole side of a fault of links, as in partition clients | n1 or loss leader to clients",
            )),
            "to" => {
                Err(String::from("`to` needs nodes on both sides, as in n1 to n2 or all to n2"))
            }
            _ => match word.strip_prefix('n').map(str::parse) {
                Some(Ok(id)) => Ok(NodeName::Id(NodeId(id))),
                _ => Err(format!(
                    "{word:?} is not a node; write leader, follower or a name such as n2"
                )),
            },
        }
    }
}

impl FromStr for NamedNodes {
    type Err = String;

    fn from_str(text: &str) -> Result<NamedNodes, String> {
        if let Some((roles, nodes)) = text.split_once('=')
            && !nodes.contains('=')
            && roles.chars().all(|letter| is_letter_of_role(letter) || " |".contains(letter))
        {
            let nodes = nodes.parse()?;
            return Ok(NamedNodes { roles: Some(intern(roles)), ..nodes });
        }
        let mut sides = Vec::new();
        let is_one_way = text.contains(" to ");
        let text = text.replace(" to ", "|");
        for side in text.split('|') {
            if side.trim() == "all" && text.contains('|') {
                sides.push(vec![NodeName::All]);
                continue;
            }
            if side.trim() == "clients" && text.contains('|') {
                sides.push(vec![NodeName::Clients]);
                continue;
            }
            let mut names: Vec<NodeName> =
                side.split_whitespace().map(str::parse).collect::<Result<_, _>>()?;
            names.sort();
            sides.push(names);
        }
        if sides.len() > 2 || sides.iter().any(Vec::is_empty) {
            return Err(String::from(
                "expected two sides, as in n1 n2 | n3 or n1 to n2; for more, write several faults",
            ));
        }

        let all = sides.concat();
        if all.len() > NAMES_MAX {
            return Err(format!("more than {NAMES_MAX} nodes are named; name fewer"));
        }
        let mut names = [NodeName::Follower; NAMES_MAX];
        for (position, name) in all.iter().enumerate() {
            if !matches!(name, NodeName::Follower | NodeName::All) && all[..position].contains(name)
            {
                return Err(format!("{name} is named twice; remove one"));
            }
            names[position] = *name;
        }
        Ok(NamedNodes {
            names,
            count: all.len() as u8,
            first_side: sides[0].len() as u8,
            is_one_way,
            roles: None,
        })
    }
}

pub(crate) fn is_letter_of_role(letter: char) -> bool {
    letter.is_alphanumeric() || "-_.".contains(letter)
}

/// Keeps one copy of a text until the process ends, because an aim must be `Copy`.
fn intern(text: &str) -> &'static str {
    static KNOWN: Mutex<BTreeSet<&str>> = Mutex::new(BTreeSet::new());
    let mut known = lock(&KNOWN);
    let kept = known.get(text).copied().unwrap_or_else(|| String::from(text).leak());
    known.insert(kept);
    kept
}

impl Display for NodeName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            NodeName::Leader => f.write_str("leader"),
            NodeName::Id(node) => write!(f, "{node}"),
            NodeName::Follower => f.write_str("follower"),
            NodeName::All => f.write_str("all"),
            NodeName::Clients => f.write_str("clients"),
        }
    }
}

impl Display for NamedNodes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(roles) = self.roles {
            return f.write_str(roles);
        }
        for (position, name) in self.all().iter().enumerate() {
            if position == usize::from(self.first_side) {
                f.write_str(if self.is_one_way { " to " } else { " | " })?;
            } else if position > 0 {
                f.write_str(" ")?;
            }
            write!(f, "{name}")?;
        }
        Ok(())
    }
}

impl Debug for NamedNodes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        Display::fmt(self, f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn named(text: &str) -> NamedNodes {
        text.parse().expect("valid")
    }

    #[test]
    fn followers_are_neither_the_leader_nor_named_nodes() {
        let resolve = |text| {
            let sides = named(text).resolve(Some(NodeId(1)), &[1, 2, 3, 4].map(NodeId));
            sides.map(|side| Vec::from_iter(side.iter().map(|node| node.0)))
        };
        assert_eq!(resolve("follower leader | n2 follower"), [vec![1, 3], vec![2, 4]]);
        assert_eq!(resolve("leader | n1"), [vec![1], vec![]]);
    }

    #[test]
    fn side_of_clients_selects_their_links_in_its_direction() {
        let to_node = |node| Link { from: Endpoint::Client(0), to: Endpoint::Node(NodeId(node)) };
        let all =
            vec![to_node(1), to_node(1).back(), to_node(2), Link::between(NodeId(1), NodeId(2))];
        for (text, expected) in [
            ("clients | n1", &all[..2]),
            ("clients to n1", &all[..1]),
            ("n1 to clients", &all[1..2]),
        ] {
            assert_eq!(named(text).links_of_clients(&[NodeId(1)], all.clone()), expected, "{text}");
            assert_eq!(named(text).to_string(), text);
        }
        for wrong in ["clients", "clients n1 | n2", "clients | clients"] {
            assert!(wrong.parse::<NamedNodes>().is_err(), "{wrong}");
        }
    }

    #[test]
    fn majority_is_spared_only_by_a_minority_or_an_uneven_split() {
        for (text, nodes, is_partition, expected) in [
            ("n1", 3, false, true),
            ("n1 n2", 3, false, false),
            ("n1 n2", 3, true, true),
            ("n1 n2 | n3 n4", 4, true, false),
            ("n1 | n2", 3, true, false),
        ] {
            assert_eq!(named(text).spares_majority(nodes, is_partition), expected, "{text}");
        }
    }
}
