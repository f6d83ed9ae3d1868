//! `kv member remove`: removes members from all groups.

use quorate_client::wire::{GroupId, NodeId};

use super::super::{Report, Stop};
use super::{Operator, View, report};

impl Operator<'_> {
    /// Removes `nodes` from those of `groups` that still list them.
    pub(super) fn remove(&mut self, groups: &[GroupId], nodes: &[NodeId]) -> Result<Report, Stop> {
        self.check_layout()?;
        let views = groups.iter().map(|group| self.led(*group).map(|(.., view)| view));
        let views: Vec<View> = views.collect::<Result<_, Stop>>()?;
        // An interrupted command may have removed them from some groups.
        let is_member = |node: &&NodeId| views.iter().any(|view| view.member(**node).is_some());
        if let Some(node) = nodes.iter().find(|node| !is_member(node)) {
            return Err(Stop::refused(format!("{node} is not a member; see: kv member list")));
        }
        let others = |view: &View| {
            let others = view.members.iter().map(|member| NodeId(member.node));
            others.filter(|node| !nodes.contains(node)).collect::<Vec<NodeId>>()
        };
        if views.iter().any(|view| others(view) != others(&views[0])) {
            return Err(Stop::refused(
                "another command changes the groups one after another, or was interrupted; wait for it, or \
                 repeat it",
            ));
        }
        let mut roster = 0;
        for (group, view) in groups.iter().zip(&views) {
            let mut members = view.members();
            let before = members.len();
            members.retain(|member| !nodes.contains(&member.node));
            if members.len() < before {
                self.change(*group, view, members)?;
                roster = view.roster + 1;
            }
        }
        self.confirm(groups, nodes, false)?;
        Ok(report(nodes, "can be stopped now", roster))
    }
}
