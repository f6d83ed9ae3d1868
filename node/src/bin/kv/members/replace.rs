//! `kv member replace`: gives a member a new disk, a new address, or both.

use std::collections::BTreeSet;
use std::mem;
use std::net::SocketAddr;
use std::time::Instant;

use quorate_client::config::Node;
use quorate_client::wire::{GroupId, NodeId};

use super::super::{INDETERMINATE, Report, Stop};
use super::{Operator, View, Views, report, up, views_of};

impl Operator<'_> {
    /// Lists the disk on which `node` runs now, and `address` if it moves, in each of `groups`.
    pub(super) fn replace(
        &mut self,
        groups: &[GroupId],
        node: NodeId,
        address: Option<SocketAddr>,
    ) -> Result<Report, Stop> {
        // A group that has lost its majority must not prevent the repair of the others.
        let (views, stuck) = self.led_groups(groups)?;
        let listed = views.values().filter_map(|view| view.member(node));
        let addresses: BTreeSet<_> = listed.map(|member| member.address).collect();
        if address.is_none() && addresses.len() > 1 {
            return Err(Stop::refused(format!(
                "{node} has moved in only some groups; run: kv member replace {} --address HOST:PORT",
                node.0
            )));
        }
        let (mut led, mut unknown) = (views.into_keys().collect(), None);
        if let Some(address) = address {
            // The other nodes use one address for all groups, so all must list it before any is copied.
            let relocate = |operator: &mut Self, group| operator.relocate(group, node, address);
            self.each_group(&mut led, &mut unknown, relocate)?;
        }
        let mut done = None;
        let mut is_needed = false;
        self.each_group(&mut led, &mut unknown, |operator, group| {
            let (views, _, view) = operator.led(group)?;
            let Some(listed) = view.member(node) else { return Ok(()) };
            if address.is_none() && listed.votes && views_of(&views, &listed).is_some() {
                // An earlier command may have replaced it already.
                is_needed |= !is_majority_up_without(node, &views, &view);
                done.get_or_insert((view, false));
            } else {
                done = Some((operator.install(group, &[(node, address)], true)?, true));
            }
            Ok(())
        })?;
        if let Some(stop) = unknown.or(stuck) {
            return Err(stop);
        }
        match done {
            None => Err(Stop::refused(format!("{node} is not a member; see: kv member list"))),
            Some((_, false)) if is_needed => Err(Stop::refused(format!(
                "{node} runs on its listed disk, and must keep it, because no majority is up \
                 without {node}; first start the members that are down, or add members; see: kv \
                 member list"
            ))),
            Some((_, false)) => Err(Stop::refused(format!(
                "{node} runs on its listed disk; to replace that disk, start {node} with a new, \
                 empty directory, and repeat this command. Keep the old directory until the \
                 command has succeeded"
            ))),
            Some((view, true)) => {
                Ok(report(&[node], "has all entries and votes again", view.roster))
            }
        }
    }

    /// Runs `step` for each of `groups`. Removes the groups in which its outcome is unknown, and keeps
    /// the first such error in `unknown`. A leader needs a moment to notice that it has lost its
    /// majority, so any group may turn out to have none.
    fn each_group(
        &mut self,
        groups: &mut Vec<GroupId>,
        unknown: &mut Option<Stop>,
        mut step: impl FnMut(&mut Self, GroupId) -> Result<(), Stop>,
    ) -> Result<(), Stop> {
        for group in mem::take(groups) {
            match step(self, group) {
                Ok(()) => groups.push(group),
                Err(stop) if stop.code == INDETERMINATE => _ = unknown.get_or_insert(stop),
                // A refusal would claim that nothing has changed.
                Err(stop) => return Err(unknown.take().unwrap_or(stop)),
            }
        }
        Ok(())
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
                return Err(Stop::refused(format!(
                    "{address} is the address of {other}; choose another one"
                )));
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

/// Whether the voters of `view` could decide the replacement of `node` without its vote.
fn is_majority_up_without(node: NodeId, views: &Views, view: &View) -> bool {
    let members = view.members();
    let voters = members.iter().filter(|member| member.votes);
    let others = voters.clone().filter(|member| member.node != node && up(views, member).is_some());
    2 * others.count() > voters.count()
}
