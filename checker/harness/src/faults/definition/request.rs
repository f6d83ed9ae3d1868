//! A kind of fault as users request it, with an aim or without: `kill`, `power-loss:all`.

use std::fmt::{self, Display};
use std::str::FromStr;

use quorate_client::wire::NodeId;
use serde::{Deserialize, Serialize};

use super::aim::{Aim, Shape, Target};
use super::fault::Fault;
use super::kind::{Aims, Kind, Needs};
use super::named::{NamedNodes, NodeName};
use super::roles::Roles;

/// A kind of fault, and where it must strike.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub struct FaultRequest {
    /// The kind of the faults.
    pub kind: Kind,
    /// `None`: anywhere.
    pub aim: Option<Aim>,
}

impl FaultRequest {
    /// Returns the request for a fault of the leader, or else of one random node.
    pub fn of_one_node(kind: Kind, is_leader: bool) -> FaultRequest {
        let aim = match kind.aims {
            Aims::Nothing => None,
            Aims::Links => Some(Aim::Links(if is_leader { Shape::Leader } else { Shape::One })),
            _ => Some(Aim::Nodes(if is_leader { Target::Leader } else { Target::One })),
        };
        FaultRequest { kind, aim }
    }

    /// Returns a request for each aim that a kind can have.
    pub fn with_each_aim(kind: Kind) -> impl Iterator<Item = FaultRequest> {
        allowed(kind).into_iter().map(move |aim| FaultRequest { kind, aim: Some(aim) })
    }

    /// Whether `fault` has the requested kind and aim.
    pub fn is_met_by(self, fault: &Fault) -> bool {
        fault.kind() == self.kind && (self.aim.is_none() || self.aim == fault.aim)
    }

    /// Whether the request names the leader or a follower, and so is met only while the leader is known.
    pub fn names_leader(self) -> bool {
        match self.aim {
            Some(Aim::Named(named)) => named.needs_leader(),
            aim => matches!(aim, Some(Aim::Nodes(Target::Leader) | Aim::Links(Shape::Leader))),
        }
    }

    /// Its nodes, if it names each by its id.
    pub(crate) fn fixed_nodes(&self) -> Option<&[NodeName]> {
        let Some(Aim::Named(named)) = &self.aim else { return None };
        named.all().iter().all(|name| matches!(name, NodeName::Id(_))).then_some(named.all())
    }

    /// Whether the request names more than one node.
    pub fn names_several(self) -> bool {
        matches!(self.aim, Some(Aim::Named(named)) if named.all().len() > 1)
    }

    /// Fails with the remedy if a cluster of these nodes lacks the named ones.
    pub fn check_names(self, nodes: &[NodeId]) -> Result<(), String> {
        let Some(Aim::Named(named)) = self.aim else { return Ok(()) };
        let names = named.all();
        for name in names {
            if let NodeName::Id(node) = name
                && !nodes.contains(node)
            {
                let known = Vec::from_iter(nodes.iter().map(NodeId::to_string)).join(", ");
                return Err(format!(
                    "there is no node {node}; name one of {known}, or use more nodes"
                ));
            }
        }

        let followers = names.iter().filter(|name| **name == NodeName::Follower).count();
        let needs_rest = matches!(self.kind.aims, Aims::Links) && !named.has_sides();
        let least = (names.len() + usize::from(needs_rest) - usize::from(named.has_clients()))
            .max(followers + 1);
        if nodes.len() < least {
            return Err(format!("needs at least {least} nodes; name fewer, or use more nodes"));
        }
        Ok(())
    }
}

impl From<Kind> for FaultRequest {
    fn from(kind: Kind) -> FaultRequest {
        FaultRequest { kind, aim: None }
    }
}

/// The aims that users may request for a kind.
fn allowed(kind: Kind) -> Vec<Aim> {
    match kind.aims {
        Aims::Nothing => Vec::new(),
        Aims::Links => Shape::ALL.map(Aim::Links).to_vec(),
        Aims::Nodes { allowed, .. } => allowed.iter().copied().map(Aim::Nodes).collect(),
    }
}

impl FromStr for FaultRequest {
    type Err = String;

    fn from_str(text: &str) -> Result<FaultRequest, String> {
        FaultRequest::parse(text, &Roles::default(), str::parse)
    }
}

impl FaultRequest {
    /// Parses a request. `kind`: finds the kind with a name.
    pub fn parse(
        text: &str,
        roles: &Roles,
        kind: impl Fn(&str) -> Result<Kind, String>,
    ) -> Result<FaultRequest, String> {
        let (name, aim) =
            text.split_once(':').map_or((text, None), |(name, aim)| (name, Some(aim)));
        let kind = kind(name)?;
        aim.map_or(Ok(kind.into()), |aim| roles.aim(kind, aim))
    }

    /// Parses the aim of a request.
    pub(crate) fn aimed(kind: Kind, text: &str) -> Result<FaultRequest, String> {
        let aims = allowed(kind);
        if aims.is_empty() {
            return Err(format!("{kind} cannot be aimed; remove {text:?}"));
        }
        if let Some(&aim) = aims.iter().find(|known| known.to_string() == text) {
            return Ok(FaultRequest { kind, aim: Some(aim) });
        }

        let named: NamedNodes = match text.parse() {
            Ok(named) => named,
            Err(why) if text.contains([' ', '|']) || text == "clients" => return Err(why),
            Err(_) => {
                let aims = Vec::from_iter(aims.iter().map(Aim::to_string)).join(", ");
                return Err(format!(
                    "expected one of {aims}, follower, or a node such as n2 as the aim of {kind}, found {text:?}"
                ));
            }
        };
        let request = FaultRequest { kind, aim: Some(Aim::Named(named)) };
        if let Aims::Nodes { allowed, .. } = kind.aims {
            if named.has_sides() && kind.needs == Needs::Commands {
                return Err(format!(
                    "{kind} has no sides, because its command decides the links; list its nodes without `|` or `to`"
                ));
            }
            if named.has_sides() && !kind.acts_on_links {
                return Err(format!(
                    "only a partition or a fault of links has two sides; list the nodes of {kind} without `|` or `to`"
                ));
            }
            if named.has_clients() && kind.limits_rate {
                return Err(format!(
                    "{kind} limits only links between nodes; name nodes, or use delay for clients"
                ));
            }
            if request.names_several() && !allowed.contains(&Target::All) {
                return Err(format!("{kind} affects one node at a time; name only one"));
            }
        }
        Ok(request)
    }
}

impl TryFrom<String> for FaultRequest {
    type Error = String;

    fn try_from(text: String) -> Result<FaultRequest, String> {
        match text.split_once(':') {
            Some((name, aim)) => FaultRequest::aimed(Kind::stored(name)?, aim),
            None => Kind::stored(&text).map(FaultRequest::from),
        }
    }
}

impl From<FaultRequest> for String {
    fn from(request: FaultRequest) -> String {
        let FaultRequest { kind, aim } = request;
        aim.map_or(kind.to_string(), |aim| format!("{kind}:{}", aim.stored()))
    }
}

impl Display for FaultRequest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.kind)?;
        self.aim.map_or(Ok(()), |aim| write!(f, ":{aim}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wrong_aim_is_refused_with_the_right_ones() {
        for (text, words) in [
            ("kill:bridge", "leader, one, minority, all, follower"),
            ("member:all", "leader, one, follower"),
            ("partition:all", "halves"),
            ("restart-all:one", "cannot be aimed"),
            ("kill:", "found \"\""),
            (":all", "all or none"),
        ] {
            let error = text.parse::<FaultRequest>().expect_err(text);
            assert!(error.contains(words), "{error}");
        }
    }
}
