//! `kv member add` and `kv member promote`: make nodes voters.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use quorate_client::config::ID_MAX;
use quorate_client::wire::{GroupId, NodeId};

use super::super::{Kv, Report, Stop};
use super::{Operator, report};

impl Operator<'_> {
    /// Makes the nodes at `addresses` voters of all `groups`. Those that are not known get new ids.
    pub(super) fn add(
        &mut self,
        groups: &[GroupId],
        addresses: &[SocketAddr],
    ) -> Result<Report, Stop> {
        self.check_layout()?;
        let is_repeated = |at: &usize| addresses[..*at].contains(&addresses[*at]);
        if let Some(at) = (0..addresses.len()).find(is_repeated) {
            return Err(Stop::refused(format!("{} is given twice", addresses[at])));
        }
        // Finds the members of all groups: those that this command has added before it was interrupted, and
        // those that an interrupted command has removed from some groups only. Their ids are in use.
        for group in groups {
            self.led(*group)?;
        }
        let mut last = self.cluster.all_nodes().map(|node| node.id).max().unwrap_or_default();
        let mut nodes = Vec::new();
        for address in addresses {
            let found = self.cluster.all_nodes().find(|node| node.address == *address);
            nodes.push(match found.map(|node| node.id) {
                // All nodes know the addresses of founders.
                Some(node) if self.cluster.is_founder(node) => (node, None),
                Some(node) => (node, Some(*address)),
                None if last.0 >= ID_MAX => {
                    return Err(Stop::refused(format!("{last} has the highest possible id")));
                }
                None => {
                    last = NodeId(last.0 + 1);
                    self.place(last, *address)?;
                    (last, Some(*address))
                }
            });
        }
        let mut roster = 0;
        for group in groups {
            roster = self.install(*group, &nodes, false)?.roster;
        }
        let nodes: Vec<NodeId> = nodes.into_iter().map(|(node, _)| node).collect();
        self.confirm(groups, &nodes, true)?;
        Ok(voting(&nodes, roster))
    }

    /// Makes learners voters, in all their groups.
    pub(super) fn promote(&mut self, kv: &Kv, nodes: &[NodeId]) -> Result<Report, Stop> {
        let mut learners = BTreeMap::<GroupId, Vec<_>>::new();
        for node in nodes {
            for group in kv.groups_of(*node) {
                if self.led(group)?.2.member(*node).is_none() {
                    return Err(Stop::refused(format!(
                        "{node} is not a member of group {}; if `kv member add` was interrupted, repeat it",
                        group.0
                    )));
                }
                learners.entry(group).or_default().push((*node, None));
            }
        }
        let mut roster = 0;
        for (group, nodes) in learners {
            roster = self.install(group, &nodes, false)?.roster;
        }
        for node in nodes {
            self.confirm(&kv.groups_of(*node), &[*node], true)?;
        }
        Ok(voting(nodes, roster))
    }
}

fn voting(nodes: &[NodeId], roster: u32) -> Report {
    report(nodes, if nodes.len() == 1 { "votes now" } else { "vote now" }, roster)
}
