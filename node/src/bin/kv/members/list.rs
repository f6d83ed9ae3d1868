//! `kv member list`: the members of each group, as a table or as JSON.

use std::fmt::Write;
use std::time::{Duration, Instant};

use node::advice::WITHOUT_MAJORITY;
use quorate_client::client::Mismatch;
use quorate_client::wire::{GroupId, NodeId};
use quorate_core::protocol::Member;
use quorate_terminal::counted;
use serde_json::{Value, json};

use super::super::{Report, Stop, status};
use super::{Operator, View, Views, up, views_of};

impl Operator<'_> {
    /// Lists the members of each group.
    pub(super) fn list(&mut self, groups: &[GroupId], wait: bool) -> Result<Report, Stop> {
        let (mut text, mut json) = (String::new(), Vec::new());
        let awaited =
            if wait { groups.to_vec() } else { self.led_groups(groups)?.0.into_keys().collect() };
        for group in groups {
            let mut goal = None;
            let (views, leader, view) = loop {
                // The timeout is already over for the groups that had no leader.
                let timeout = if awaited.contains(group) { self.timeout } else { Duration::ZERO };
                let led = match self.led_until(*group, Instant::now() + timeout) {
                    Ok((views, leader, view)) => (views, Some(leader), view),
                    Err(stop) => {
                        let views = self.ask(*group)?;
                        let latest = views.values().max_by_key(|view| view.roster).cloned();
                        let Some(view) = latest.filter(|_| !wait) else { return Err(stop) };
                        break (views, None, view);
                    }
                };
                // While clients write, the others always lack the latest entries.
                let goal = *goal.get_or_insert(led.2.accepted);
                let has_applied = |view: &View| view.applied.unwrap_or(view.accepted) >= goal;
                let is_ready = |member: &Member| up(&led.0, member).is_some_and(has_applied);
                let late = led.2.members().into_iter().find(|m| m.votes && !is_ready(m));
                match late {
                    Some(member @ Member { node, .. }) if wait => {
                        self.wait_because(format!(
                            "waiting for {node}{}",
                            self.remedy(&led.0, &member, true)
                        ));
                    }
                    _ => break led,
                }
            };
            let rows = self.rows(&views, leader, &view);
            let values: Vec<Value> = rows.iter().map(|row| row.value.clone()).collect();
            json.push(json!({
                "group": group.0, "roster": view.roster, "members": values,
                "leader": leader.map(|leader| leader.0),
            }));
            let members = view.members();
            let voters = members.iter().filter(|member| member.votes);
            let up = voters.clone().filter(|member| up(&views, member).is_some()).count();
            let needed = voters.clone().count() / 2 + 1;
            let title =
                if groups.len() > 1 { format!("group {}, ", group.0) } else { String::new() };
            let (roster, voters) = (view.roster, counted(voters.count() as u64, "voter"));
            let doubt = match leader {
                Some(_) => "",
                None => "; no node leads, so there may be a later roster",
            };
            let _ =
                writeln!(text, "{title}roster {roster}: {voters}, {needed} needed, {up} up{doubt}");
            let titles = ["node", "address", "role", "entries", "disk"].map(str::to_owned);
            let cells = rows.into_iter().map(|row| row.cells);
            let table: Vec<_> = [titles.to_vec()].into_iter().chain(cells).collect();
            text += &status::aligned(&table);
        }
        text.truncate(text.trim_end().len());
        Ok(Report { text, json, has_content: true })
    }

    /// As [`remedy`], unless the member replies, but does not belong to this cluster.
    fn remedy(&self, views: &Views, member: &Member, has_leader: bool) -> String {
        match self.mismatches.get(&member.node) {
            None => remedy(views, member, has_leader),
            Some(Mismatch::ClusterId) => {
                ": runs in another life of the cluster; find out which has your data before you replace it"
                    .to_owned()
            }
            Some(_) => format!(": has other cluster files or another release; see: kv status {}", member.node.0),
        }
    }

    fn rows(&self, views: &Views, leader: Option<NodeId>, view: &View) -> Vec<Row> {
        let row = |member: Member| {
            let Member { node, disk, votes, .. } = member;
            let (own, address) = (views_of(views, &member), self.address(&member));
            let role = match votes {
                true if leader == Some(node) => "leader",
                true => "voter",
                false => "learner",
            };
            let entries = own.map(|view| view.accepted);
            let note = format!("{disk}{}", self.remedy(views, &member, leader.is_some()));
            let address = address.map_or("-".to_owned(), |address| address.to_string());
            Row {
                value: json!({
                    "node": node.0, "address": address, "role": role, "entries": entries,
                    "disk": disk.to_string(), "up": up(views, &member).is_some(),
                }),
                cells: vec![
                    node.to_string(),
                    address,
                    role.to_owned(),
                    entries.map_or("-".to_owned(), |entries| entries.to_string()),
                    note,
                ],
            }
        };
        view.members().into_iter().map(row).collect()
    }
}

/// Returns why a member is not up and what to do, after a colon; empty if it is up. `has_leader`:
/// whether a node leads the group, without which no member can change.
fn remedy(views: &Views, member: &Member, has_leader: bool) -> String {
    let node = member.node;
    let replace = format!("run: kv member replace {}", node.0);
    match views_of(views, member) {
        Some(View { lacks_room: true, .. }) => {
            format!(": has no room for more data; see the log of {node}")
        }
        Some(View { connected: true, .. }) => String::new(),
        Some(_) => format!(": does not reach a majority; see the log of {node}"),
        None if views.contains_key(&node) => {
            let otherwise = if has_leader { &replace } else { WITHOUT_MAJORITY };
            format!(
                ": {node} runs on another disk; start it on the listed one, never on a copy, or \
                 {otherwise}"
            )
        }
        None if !member.votes => format!(": does not reply; start it, or remove {node}"),
        None if has_leader => {
            format!(": does not reply; start it, or if its disk is lost, {replace}")
        }
        None => format!(": does not reply; {WITHOUT_MAJORITY}"),
    }
}

/// A line of the list.
struct Row {
    value: Value,
    cells: Vec<String>,
}
