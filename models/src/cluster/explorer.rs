//! A cluster in the explorer: the rows of its nodes, and the kinds of its actions.

use super::display::log_text;
use super::{Action, Machine, Node, World};
use crate::search::model::{ActionKind, NodeRow};
use quorate_core::protocol::{Ballot, Index, Replica};
use quorate_terminal::counted;
use serde::Serialize;

/// What a node does for the cluster.
#[derive(Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Role {
    Down,
    Recovering,
    /// A spare node, or one that was removed.
    Outside,
    Learner,
    Follower,
    Preparing,
    Leader,
    LeaderWithoutQuorum,
}

impl Role {
    /// `replica`: none while the node is down.
    pub(crate) fn of<M: Machine>(replica: Option<&Replica<M>>) -> Role {
        let Some(replica) = replica else { return Role::Down };
        let status = replica.status();
        let config = replica.config();
        match status.phase {
            "recover" => Role::Recovering,
            "prepare" => Role::Preparing,
            "leader" if status.connected => Role::Leader,
            "leader" => Role::LeaderWithoutQuorum,
            _ if replica.votes() => Role::Follower,
            _ if config.members.position_of_disk(config.node, config.disk).is_some() => {
                Role::Learner
            }
            _ => Role::Outside,
        }
    }

    pub(crate) fn text(self) -> &'static str {
        match self {
            Role::Down => "down",
            Role::Recovering => "recovering",
            Role::Outside => "not a member",
            Role::Learner => "learner",
            Role::Follower => "follower",
            Role::Preparing => "preparing",
            Role::Leader => "leader",
            Role::LeaderWithoutQuorum => "leader without a majority",
        }
    }
}

impl<M: Machine> World<M> {
    pub(crate) fn rows(&self) -> Vec<NodeRow> {
        let named = self
            .nodes
            .iter()
            .zip(1..)
            .map(|(node, id)| NodeRow { name: format!("n{id}"), ..row(node) });
        named.collect()
    }

    pub(crate) fn kind(&self, action: &Action) -> Option<ActionKind> {
        match action {
            Action::Elect(node) => Some(ActionKind::Election(usize::from(node.0) - 1)),
            Action::Propose(_) | Action::Change(_) => Some(ActionKind::Request),
            Action::Deliver(envelope) if self.network.get(envelope)?.arrived => None,
            Action::Deliver(_) | Action::Sync(_) | Action::Save(_) => Some(ActionKind::Progress),
            _ => None,
        }
    }
}

fn row<M: Machine>(node: &Node<M>) -> NodeRow {
    let text = |ballot: Ballot| (ballot != Ballot::NONE).then(|| ballot.to_string());
    let Some(replica) = &node.replica else {
        let (ballot, accepted) = node.disk.durable.accepted();
        return NodeRow {
            role: Role::Down.text(),
            promised: text(node.disk.durable.promise()),
            accepted_in: text(ballot),
            note: format!("{} on disk", counted(accepted.0, "entry")),
            ..NodeRow::default()
        };
    };

    let status = replica.status();
    let entry = |index: u64| log_text(replica, Index(index), Index(index + 1));
    let unsynced = (node.disk.unsynced.len() + node.disk.saving.len()) as u64;
    NodeRow {
        name: String::new(),
        role: Role::of(Some(replica)).text(),
        leads: status.leads.is_some(),
        candidate: replica.candidate_ballot().and_then(text),
        promised: text(status.promised),
        accepted_in: text(status.accepted_ballot),
        trimmed: status.first.0,
        log: (status.first.0..status.accepted.0).map(entry).collect(),
        decided: status.decided.0,
        note: if unsynced == 0 {
            String::new()
        } else {
            format!("{} not on disk yet", counted(unsynced, "write"))
        },
    }
}
