//! The roles of unequal nodes: which nodes a name stands for, and which of them the system can do without.

use std::fmt::{self, Display};

use quorate_client::wire::NodeId;

use super::aim::{Aim, Shape, Target};
use super::kind::{Aims, Kind};
use super::named::{NodeName, is_letter_of_role};
use super::request::FaultRequest;

/// The roles of a system, in the order of their first nodes. Empty if all nodes are alike.
#[derive(Clone, Debug, Default)]
pub struct Roles(Vec<Role>);

/// Nodes that run the same programs.
#[derive(Clone, Debug)]
pub struct Role {
    /// A word of small letters, digits, `-`, `_` and `.`.
    pub name: String,
    /// Ascending; never empty.
    pub nodes: Vec<NodeId>,
    /// The number of its nodes without which the system claims to accept writes.
    pub spare_count: usize,
}

impl Roles {
    /// `names`: the role of each node from n1 on. `fails_over`: whether the system survives the loss of a node, given
    /// the name of its role and the number of nodes in that.
    pub fn new(names: &[&str], fails_over: impl Fn(&str, usize) -> bool) -> Roles {
        let mut roles: Vec<Role> = Vec::new();
        for (position, name) in names.iter().enumerate() {
            if names[..position].contains(name) {
                continue;
            }
            let members = (1..).zip(names).filter(|(_, other)| *other == name);
            let nodes = Vec::from_iter(members.map(|(node, _)| NodeId(node)));
            let spare_count =
                if fails_over(name, nodes.len()) { Target::Minority.of(nodes.len()) } else { 0 };
            let mut name = word_of(name);
            if roles.iter().any(|role| role.name == name) {
                name += &format!("-{}", nodes[0]);
            }
            roles.push(Role { name, nodes, spare_count });
        }
        if roles.len() == 1 { Roles::default() } else { Roles(roles) }
    }

    /// All roles.
    pub fn all(&self) -> &[Role] {
        &self.0
    }

    /// Whether all nodes are alike.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Whether each role has enough nodes without these.
    pub fn can_spare(&self, nodes: &[u16]) -> bool {
        self.0.iter().all(|role| role.count_among(nodes) <= role.spare_count)
    }

    /// The roles of these nodes, to follow their names: ` (db)`. Empty without roles.
    pub fn suffix(&self, nodes: &[u16]) -> String {
        let roles = self.0.iter().filter(|role| role.count_among(nodes) > 0);
        let names = Vec::from_iter(roles.map(|role| role.name.as_str())).join(" ");
        if names.is_empty() { names } else { format!(" ({names})") }
    }

    /// Parses the aim of a request, in which a role stands for all its nodes.
    pub(crate) fn aim(&self, kind: Kind, text: &str) -> Result<FaultRequest, String> {
        if text.contains('=') {
            return Err(format!("unexpected `=` in {text:?}; name a node or a role"));
        }
        let spaced = text.replace('|', " | ");
        let mut words = Vec::new();
        let mut has_role = false;
        for word in spaced.split_whitespace() {
            let role =
                self.0.iter().find(|role| role.name == word.to_lowercase() && !role.is_shadowed());
            has_role |= role.is_some();
            words.push(role.map_or(word.to_string(), Role::node_names));
        }
        if has_role && !matches!(kind.aims, Aims::Nothing) {
            return FaultRequest::aimed(
                kind,
                &format!("{}={}", text.to_lowercase(), words.join(" ")),
            );
        }
        FaultRequest::aimed(kind, text).map_err(|why| {
            if self.is_empty() { why } else { format!("{why}; the roles are {self}") }
        })
    }
}

impl Role {
    /// Whether its name means something else as an aim.
    pub fn is_shadowed(&self) -> bool {
        let is_shape = Shape::ALL.iter().any(|shape| shape.to_string() == self.name);
        is_shape
            || ["all", "for", "from"].contains(&self.name.as_str())
            || self.name.parse::<NodeName>().is_ok()
    }

    /// The aim at the first `count` of its nodes.
    pub fn aim(&self, count: usize) -> Aim {
        let part = Role { nodes: self.nodes[..count].to_vec(), ..self.clone() };
        let prefix = if count < self.nodes.len() {
            "part of "
        } else if self.is_shadowed() {
            "role "
        } else {
            ""
        };
        let text = format!("{prefix}{}={}", self.name, part.node_names());
        Aim::Named(text.parse().expect("a role has up to 32 different nodes"))
    }

    /// Its nodes, as in `n2 n3`.
    pub fn node_names(&self) -> String {
        Vec::from_iter(self.nodes.iter().map(NodeId::to_string)).join(" ")
    }

    /// The number of its nodes among these.
    pub fn count_among(&self, nodes: &[u16]) -> usize {
        self.nodes.iter().filter(|node| nodes.contains(&node.0)).count()
    }
}

/// As in `db (n1), app (n2 n3)`.
impl Display for Roles {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let roles = self.0.iter().map(|role| format!("{} ({})", role.name, role.node_names()));
        f.write_str(&Vec::from_iter(roles).join(", "))
    }
}

/// A description may have any text as a role.
fn word_of(name: &str) -> String {
    let word = name.to_lowercase().replace(|letter| !is_letter_of_role(letter), "-");
    if word.starts_with(char::is_alphabetic) { word } else { format!("role{word}") }
}
