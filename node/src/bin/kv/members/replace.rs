//! `kv member replace`: gives a member a new disk, a new address, or both.

use std::mem;
use std::net::SocketAddr;
use std::time::Instant;

use node::config::Node;
use node::wire::{GroupId, NodeId};

use super::super::{INDETERMINATE, Stop};
use super::{Operator, views_of};

impl Operator<'_> {
    /// Lists the disk on which `node` runs now, and `address` if it moves, in each of `groups`.
    pub fn replace(
        &mut self,
        groups: &[GroupId],
        node: NodeId,
        address: Option<SocketAddr>,
    ) -> Result<String, Stop> {
        // A group that has lost its majority must not prevent the repair of the others.
        let (mut led, mut stuck) = self.led_groups(groups)?;
        if let Some(address) = address {
            // The other nodes use one address for all groups, so all must list it before any is copied.
            let relocate = |operator: &mut Self, group| operator.relocate(group, node, address);
            stuck = self.each_group(&mut led, relocate)?.or(stuck);
        }
        let mut done = None;
        let lost = self.each_group(&mut led, |operator, group| {
            let (views, _, view) = operator.led(group)?;
            let Some(listed) = view.member(node) else { return Ok(()) };
            if address.is_none() && listed.votes && views_of(&views, &listed).is_some() {
                // An earlier command may have replaced it already.
                done.get_or_insert((view, false));
            } else {
                done = Some((operator.install(group, &[(node, address)], true)?, true));
            }
            Ok(())
        })?;
        if let Some(stop) = lost.or(stuck) {
            return Err(stop);
        }
        match done {
            None => Err(Stop::refused(format!("{node} is not a member; see: kv member list"))),
            Some((_, false)) => Err(Stop::refused(format!(
                "{node} is running on its disk and votes; to replace the disk, stop {node} first"
            ))),
            Some((view, true)) => {
                Ok(format!("{node} has all entries and votes again: roster {}", view.roster))
            }
        }
    }

    /// Runs `step` for each of `groups`. Removes the groups in which its outcome is unknown, and returns
    /// the first such error. A leader needs a moment to notice that it has lost its majority, so any
    /// group may turn out to have none.
    fn each_group(
        &mut self,
        groups: &mut Vec<GroupId>,
        mut step: impl FnMut(&mut Self, GroupId) -> Result<(), Stop>,
    ) -> Result<Option<Stop>, Stop> {
        let mut unknown = None;
        for group in mem::take(groups) {
            match step(self, group) {
                Ok(()) => groups.push(group),
                Err(stop) if stop.code == INDETERMINATE => unknown = unknown.or(Some(stop)),
                Err(stop) => return Err(unknown.unwrap_or(stop)),
            }
        }
        Ok(unknown)
    }

    /// Lists the new address of a member in a group, once the member runs there.
    fn relocate(&mut self, group: GroupId, node: NodeId, address: SocketAddr) -> Result<(), Stop> {
        let started = Instant::now();
        loop {
            let (views, _, view) = self.led(group)?;
            let mut members = view.members();
            let Some(at) = members.iter().position(|member| member.node == node) else { break };
            if let Some(other) = members
                .iter()
                .find(|other| other.node != node && self.address(other) == Some(address))
            {
                let other = other.node;
                return Err(Stop::refused(format!("{address} is the address of {other}")));
            }
            if let Ok(Node { address: before, .. }) = self.cluster.node(node)
                && *before != address
                && members[at].votes
                && views_of(&views, &members[at]).is_some()
            {
                let why = format!("{node} still runs at {before}; stop it first");
                return Err(Stop::refused(why));
            }
            if !self.moved.contains(&node) {
                self.place(node, address)?;
            } else if !views.contains_key(&node) {
                let start = self.start(node, Some(address), false);
                self.wait_for_start(&[start], started)?;
            } else if members[at].address == Some(address) {
                break;
            } else {
                members[at].address = Some(address);
                self.change(group, &view, members)?;
            }
        }
        Ok(())
    }
}
