//! `kv leader`: changes which node leads the groups.
//!
//! To hand over, a leader only sends a hint to the next one, and the hint may be lost. So `kv`
//! repeats the request until the node itself reports the new leader.

use super::{Kv, Report, STATUS_TIMEOUT_MAX, Stop, no_reply};
use quorate_client::client::{Completion, Done, Outcome, Pipeline, Request, Route};
use quorate_client::wire::{GroupId, NodeId};
use quorate_terminal::counted;
use serde_json::json;
use std::collections::BTreeMap;
use std::thread;
use std::time::{Duration, Instant};

/// The pause before a request is repeated.
const PAUSE: Duration = Duration::from_millis(10);

impl Kv {
    /// Lets a node lead one group, or all groups of which it is a member.
    pub(crate) fn move_leader(
        &mut self,
        node: NodeId,
        group: Option<GroupId>,
    ) -> Result<Report, Stop> {
        let members = self.find(node)?;
        // After an interrupted removal, the node may still be a member of the given group.
        if group.is_none() && !members.contains(&node) {
            return Err(Stop::refused(format!("{node} is not a member; see: kv member list")));
        }
        let mut groups = self.groups_of(node);
        groups.retain(|of| group.is_none_or(|group| group == *of));
        if let Some(GroupId(group)) = group.filter(|_| groups.is_empty()) {
            let why = format!("{node} is not a member of group {group}; see kv route");
            return Err(Stop::refused(why));
        }
        let count = groups.len();
        let left = self.hand_over(node, groups, Some(node))?;
        let text =
            format!("{node} leads {} of {}", count - left.len(), counted(count as u64, "group"));
        match left.first() {
            None => Ok(Report::done(text, json!({"node": node.0, "leads": count}))),
            Some(GroupId(group)) => Err(Stop::failed(format!(
                "{text}, but not group {group}: it must vote, reach a majority and have almost all \
                 entries; see kv status"
            ))),
        }
    }

    /// Lets other nodes lead all groups of a node.
    pub(crate) fn drain(&mut self, node: NodeId) -> Result<Report, Stop> {
        self.find(node)?;
        let left = self.hand_over(node, self.groups_of(node), None)?;
        match left.first() {
            None => Ok(Report::done(
                format!("{node} leads no group; until it restarts, it leads only if no other can"),
                json!({"node": node.0, "leads": 0}),
            )),
            Some(GroupId(group)) => Err(Stop::failed(format!(
                "no other node leads {}, such as group {group}; see kv status",
                counted(left.len() as u64, "group")
            ))),
        }
    }

    /// Returns the groups of which a node is a member. One that joined later is a member of all.
    pub(crate) fn groups_of(&self, node: NodeId) -> Vec<GroupId> {
        let table = self.client.table();
        match self.cluster.is_founder(node) {
            true => table.groups_of(node).collect(),
            false => table.groups().collect(),
        }
    }

    /// Requests new leaders for `groups`, repeatedly, until `node` leads them or, without `to`,
    /// reports other leaders. Returns the groups for which that did not happen in time.
    fn hand_over(
        &self,
        node: NodeId,
        groups: Vec<GroupId>,
        to: Option<NodeId>,
    ) -> Result<Vec<GroupId>, Stop> {
        let until = Instant::now() + self.timeout;
        let timeout = self.timeout.min(STATUS_TIMEOUT_MAX);
        let mut pipeline = Pipeline::connect(&self.cluster, self.secret.as_ref(), timeout)?;
        // The node that gets the next request about each group that is not done.
        let mut next: BTreeMap<GroupId, NodeId> =
            groups.into_iter().map(|group| (group, node)).collect();
        loop {
            for (group, asked) in &next {
                let request = Request::HandOver { node: *asked, group: *group, to };
                pipeline.submit(group.0.into(), request);
            }
            while pipeline.in_flight() > 0 {
                let Some(Completion { tag, outcome, .. }) = pipeline.poll(timeout) else {
                    continue;
                };
                let group = GroupId(tag as u32);
                let is_node = next[&group] == node;
                let leader = match outcome {
                    Outcome::Ok(Done::Routed(Route { leader, .. })) => leader,
                    // Until then, the node may be restarting.
                    _ if is_node && Instant::now() >= until => {
                        let remedy = no_reply::of_nodes(&self.cluster, &[node]);
                        return Err(Stop::failed(format!("{node} does not reply; {remedy}")));
                    }
                    _ => None,
                };
                let is_done = match to {
                    Some(_) => leader == Some(node),
                    None => leader.is_some_and(|leader| leader != node),
                };
                match leader {
                    _ if is_node && is_done => _ = next.remove(&group),
                    Some(leader) if is_node => _ = next.insert(group, leader),
                    _ => _ = next.insert(group, node),
                }
            }
            if next.is_empty() || Instant::now() >= until {
                return Ok(next.into_keys().collect());
            }
            thread::sleep(PAUSE);
        }
    }
}
