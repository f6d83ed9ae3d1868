//! `kv member`: lists and changes the members of the groups.
//!
//! A new disk takes two changes: first it is listed as a *learner*, which gets all entries, then as a voter.
//! The leader refuses each change after which the group could not continue at once, so an interrupted or
//! repeated command does no harm. Groups are changed one after another.

mod add;
mod levels;
mod list;
mod remove;
mod replace;

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Write};
use std::net::SocketAddr;
use std::thread;
use std::time::{Duration, Instant};

use node::command_line::MemberCommand;
use quorate_client::client::{
    Cause, Cluster, Completion, Done, Mismatch, Outcome, Pipeline, Request, Secret,
};
use quorate_client::view::{Refused, View};
use quorate_client::wire::{GroupId, NodeId};
use quorate_core::protocol::{DiskId, Member, Members, Roster};
use quorate_terminal::counted;
use serde_json::json;

use super::{INDETERMINATE, Kv, Report, Stop, no_reply};

/// The longest wait for the replies of all nodes. A running node replies well within it.
const REPLY_TIMEOUT: Duration = Duration::from_millis(500);
/// The pause before a node that did not reply receives another request. Without it, while one node is down,
/// each request about one of many groups would take [`REPLY_TIMEOUT`].
const SILENCE: Duration = Duration::from_secs(1);
/// The pause before a request is repeated.
const PAUSE: Duration = Duration::from_millis(50);
/// The reason to refuse a list of members with a wrong length.
const COUNT: &str = "a group needs 1 to 32 members, and at least one voter; name fewer nodes";
/// The pause between two printed reasons for waiting.
const REPORT_PAUSE: Duration = Duration::from_secs(1);

impl Kv {
    /// Finds the current members, also those that joined later, which the cluster file need not name. If no
    /// node replies, returns the nodes in the file.
    pub(crate) fn find_members(&mut self) -> Result<Vec<NodeId>, Stop> {
        let mut operator = Operator::new(self);
        let views = operator.ask(GroupId(0))?;
        let has_one_list = operator.check_layout().is_ok();
        if !has_one_list {
            // A node that does not reply may have moved, which only the members of its groups know.
            let silent: Vec<NodeId> = operator.unresponsive.keys().copied().collect();
            for group in silent.iter().filter_map(|node| self.groups_of(*node).into_iter().next()) {
                operator.ask(group)?;
            }
        }
        let cluster = operator.cluster;
        self.cluster = cluster;
        let latest = views.values().max_by_key(|view| view.roster).filter(|_| has_one_list);
        let named = || self.cluster.all_nodes().map(|node| node.id).collect();
        Ok(latest.map_or_else(named, |view| view.members().iter().map(|m| m.node).collect()))
    }

    /// Finds the current address of a node. The cluster file need not contain it, or may have one from
    /// which the node has moved. Returns the result of [`Kv::find_members`]. Fails if the cluster has no
    /// such node.
    pub(crate) fn find(&mut self, node: NodeId) -> Result<Vec<NodeId>, Stop> {
        let members = self.find_members()?;
        let mut operator = Operator::new(self);
        // After an interrupted removal, only the last groups list the node.
        if self.cluster.node(node).is_err()
            && let Some(last) = self.client.table().groups().last()
        {
            operator.ask(last)?;
        }
        self.cluster = operator.cluster;
        self.cluster.node(node)?;
        Ok(members)
    }
}

/// Runs a command of `kv member`. `start_timeout`: the longest wait for the start of a new disk.
pub(crate) fn run(
    command: &MemberCommand,
    start_timeout: Duration,
    kv: &Kv,
) -> Result<Report, Stop> {
    let groups: Vec<GroupId> = kv.client.table().groups().collect();
    let mut operator = Operator::new(kv);
    if matches!(command, MemberCommand::Add { .. } | MemberCommand::Replace { .. }) {
        operator.start_timeout = start_timeout;
    }
    let done = match command {
        MemberCommand::List { wait } => return operator.list(&groups, *wait),
        MemberCommand::Replace { node, address } => {
            operator.replace(&kv.groups_of(*node), *node, *address)
        }
        MemberCommand::Add { addresses } => operator.add(&groups, addresses),
        MemberCommand::Promote { nodes } => operator.promote(kv, &distinct(nodes)),
        MemberCommand::Remove { nodes } => operator.remove(&groups, &distinct(nodes)),
    };
    done.map_err(|Stop { code, why }| match why {
        Some(why) if operator.has_changed => Stop {
            code: INDETERMINATE,
            why: Some(format!("{why}; a part of this command has taken effect")),
        },
        why => Stop { code, why },
    })
}

/// Returns the report of a change that is in force. `what`: the result for `nodes`, in words.
fn report(nodes: &[NodeId], what: &str, roster: u32) -> Report {
    let ids: Vec<u16> = nodes.iter().map(|node| node.0).collect();
    let text = format!("{} {what}: roster {roster}", NodeId::list(nodes));
    Report::done(text, json!({"nodes": ids, "roster": roster}))
}

type Views = BTreeMap<NodeId, View>;

/// Returns the leader with the latest roster, and its view; none if no node leads.
fn leading(views: &Views) -> Option<(NodeId, &View)> {
    let leaders = views.iter().filter(|(_, view)| view.leads);
    leaders.max_by_key(|(_, view)| view.roster).map(|(node, view)| (*node, view))
}

/// Lists and changes members for one command.
struct Operator<'a> {
    /// The cluster file, with the addresses of the members that were found.
    cluster: Cluster,
    secret: Option<&'a Secret>,
    /// The longest wait for a leader, and for its reply to a change.
    timeout: Duration,
    /// The longest wait for a node that is to become a voter, but does not reply.
    start_timeout: Duration,
    /// The nodes whose addresses the operator gave. Those in the roster may be out of date.
    moved: Vec<NodeId>,
    /// For nodes whose addresses in the cluster file and in the roster differ: the one that is not in
    /// `cluster`. Either may be out of date, or out of reach from here.
    alternatives: BTreeMap<NodeId, SocketAddr>,
    /// The reasons for which nodes have refused the latest request to them.
    mismatches: BTreeMap<NodeId, Mismatch>,
    /// Whether a change of this command is in force.
    has_changed: bool,
    /// Whether any node has replied to this command.
    has_reply: bool,
    /// The nodes that did not reply, and when.
    unresponsive: BTreeMap<NodeId, Instant>,
    /// The reason for waiting that was printed last.
    reported: String,
    next_report: Instant,
}

impl Operator<'_> {
    fn new(kv: &Kv) -> Operator<'_> {
        Operator {
            cluster: kv.cluster.clone(),
            secret: kv.secret.as_ref(),
            timeout: kv.timeout,
            start_timeout: kv.timeout,
            moved: Vec::new(),
            alternatives: BTreeMap::new(),
            mismatches: BTreeMap::new(),
            has_changed: false,
            has_reply: false,
            unresponsive: BTreeMap::new(),
            reported: String::new(),
            next_report: Instant::now() + REPLY_TIMEOUT,
        }
    }

    /// Requests the members of a group from all nodes, also from those that joined later. Leaves out nodes
    /// that did not reply to a recent request, unless no other node replies.
    fn ask(&mut self, group: GroupId) -> Result<Views, Stop> {
        // Only a later roster changes an address again. Otherwise two nodes could alternate forever.
        let (mut known, mut tried) = (None, BTreeSet::new());
        loop {
            self.unresponsive.retain(|_, since| since.elapsed() < SILENCE);
            let nodes = self.cluster.all_nodes().map(|node| node.id);
            let nodes: Vec<NodeId> =
                nodes.filter(|node| !self.unresponsive.contains_key(node)).collect();
            let requests = nodes.iter().map(|node| (*node, &b""[..]));
            let mut views = self.send(group, requests)?;
            self.leave_out_strangers(&mut views);
            if views.is_empty() {
                self.unresponsive.clear();
            }
            let latest = views.values().max_by_key(|view| view.roster);
            let listed = latest.map(View::members).unwrap_or_default();
            let roster = latest.map(|view| view.roster);
            let is_later = roster > known;
            known = known.max(roster);
            let mut moves = Vec::new();
            for member @ Member { node, address, .. } in listed {
                let placed = self.cluster.node(node).ok().map(|node| node.address);
                let alternative = self.alternatives.get(&node).copied();
                let is_new =
                    |address: &SocketAddr| ![placed, alternative].contains(&Some(*address));
                // A node that runs on another disk may be the one that was replaced, or its replacement.
                let has_failed = match views.contains_key(&node) {
                    true => placed != address,
                    false => nodes.contains(&node),
                };
                let retry = alternative.filter(|_| has_failed && !tried.contains(&node));
                let next = address.filter(|address| is_later && is_new(address)).or(retry);
                if views_of(&views, &member).is_none() && !self.moved.contains(&node) {
                    moves.extend(next.map(|next| (node, placed, next)));
                }
            }
            if moves.is_empty() {
                return Ok(views);
            }
            for (node, placed, next) in moves {
                self.alternatives.extend(placed.map(|placed| (node, placed)));
                self.cluster.place(node, next);
                self.unresponsive.remove(&node);
                tried.insert(node);
            }
        }
    }

    /// Removes the views of nodes from another life of the cluster than that of the leader, or else of most
    /// nodes. Their rosters may have higher numbers.
    fn leave_out_strangers(&mut self, views: &mut Views) {
        let weight = |view: &View| {
            let same = views.values().filter(|other| other.cluster_id == view.cluster_id);
            (same.clone().any(|other| other.leads), same.count())
        };
        let named = views.values().filter(|view| view.cluster_id.is_some());
        let Some(ours) = named.max_by_key(|view| weight(view)).cloned() else { return };
        views.retain(|node, view| {
            let is_ours = view.cluster_id.is_none() || view.cluster_id == ours.cluster_id;
            self.mismatches.extend((!is_ours).then_some((*node, Mismatch::ClusterId)));
            is_ours
        });
    }

    /// Sends a request about the members to some nodes, and waits for their replies.
    fn send<'b>(
        &mut self,
        group: GroupId,
        requests: impl Iterator<Item = (NodeId, &'b [u8])>,
    ) -> Result<Views, Stop> {
        let mut pipeline = Pipeline::connect(&self.cluster, self.secret, REPLY_TIMEOUT)?;
        for (node, change) in requests {
            pipeline.submit(node.0.into(), Request::Members { node, group, change });
        }
        let mut views = Views::new();
        while pipeline.in_flight() > 0 {
            let Some(Completion { tag, outcome, .. }) = pipeline.poll(REPLY_TIMEOUT) else {
                continue;
            };
            let node = NodeId(tag as u16);
            let cause =
                if let Outcome::Indeterminate(cause) = outcome { Some(cause) } else { None };
            let mismatch = cause.and_then(Cause::mismatch);
            self.mismatches.remove(&node);
            self.mismatches.extend(mismatch.map(|mismatch| (node, mismatch)));
            let is_silent = cause == Some(Cause::NoReply) || mismatch.is_some();
            self.has_reply |= !is_silent;
            if is_silent {
                self.unresponsive.insert(node, Instant::now());
            } else if let Outcome::Ok(Done::Status(json)) = outcome
                && let Ok(view) = serde_json::from_str(&json)
            {
                views.insert(node, view);
            }
        }
        Ok(views)
    }

    /// Waits until a node leads the group. Returns the views of all nodes, the leader, and its
    /// view.
    fn led(&mut self, group: GroupId) -> Result<(Views, NodeId, View), Stop> {
        self.led_until(group, Instant::now() + self.timeout)
    }

    /// As [`Operator::led`], but waits only until this time.
    fn led_until(&mut self, group: GroupId, until: Instant) -> Result<(Views, NodeId, View), Stop> {
        self.await_leader(group, until, Stop::unknown)
    }

    /// As [`Operator::led`], for a command that has sent no change: without a leader, it has failed.
    fn led_before_changes(&mut self, group: GroupId) -> Result<(Views, NodeId, View), Stop> {
        self.await_leader(group, Instant::now() + self.timeout, Stop::failed)
    }

    /// `timed_out`: makes the error from the reason why no leader was found.
    fn await_leader(
        &mut self,
        group: GroupId,
        until: Instant,
        timed_out: fn(String) -> Stop,
    ) -> Result<(Views, NodeId, View), Stop> {
        loop {
            let views = self.ask(group)?;
            if let Some((leader, view)) = leading(&views) {
                let view = view.clone();
                return Ok((views, leader, view));
            }
            if Instant::now() >= until {
                let why = match (views.is_empty(), self.mismatches.values().next()) {
                    (true, Some(mismatch)) => Cause::Refused(*mismatch).to_string(),
                    (true, None) => format!(
                        "no node replies; tried {}; start the nodes, or check that this cluster \
                         file names their cluster and the current address of a member",
                        no_reply::listed(self.cluster.all_nodes())
                    ),
                    (false, _) => "no node leads; see: kv member list".to_owned(),
                };
                return Err(timed_out(format!("group {}: {why}", group.0)));
            }
            thread::sleep(PAUSE);
        }
    }

    /// Waits for the leaders of `groups`. Returns their views, and the error of the first group
    /// that had none. All groups are asked in turn: a node that is slow once may still lead.
    fn led_groups(
        &mut self,
        groups: &[GroupId],
    ) -> Result<(BTreeMap<GroupId, View>, Option<Stop>), Stop> {
        let (until, mut led) = (Instant::now() + self.timeout, BTreeMap::new());
        loop {
            let mut stuck = None;
            for group in groups {
                if led.contains_key(group) {
                    continue;
                }
                match self.led_until(*group, Instant::now()) {
                    Ok((.., view)) => _ = led.insert(*group, view),
                    // Each further group would wait for the same silent nodes.
                    Err(stop) if !self.has_reply && Instant::now() >= until => return Err(stop),
                    Err(stop) => stuck = stuck.or(Some(stop)),
                }
            }
            if stuck.is_none() || Instant::now() >= until {
                return Ok((led, stuck));
            }
            thread::sleep(PAUSE);
        }
    }

    /// Returns the address of a member, if it is known.
    fn address(&self, member: &Member) -> Option<SocketAddr> {
        let placed = || self.cluster.node(member.node).ok().map(|node| node.address);
        member.address.or_else(placed)
    }

    /// Sets the address of a node as the operator gave it. It replaces the one in the roster.
    fn place(&mut self, node: NodeId, address: SocketAddr) -> Result<(), Stop> {
        self.cluster.check_address(address).map_err(Stop::refused)?;
        self.cluster.place(node, address);
        self.unresponsive.remove(&node);
        self.moved.push(node);
        Ok(())
    }

    /// Pauses. Prints the reason `why`, once, if the command has waited for a while.
    fn wait_because(&mut self, why: String) {
        let now = Instant::now();
        if self.reported != why && now >= self.next_report {
            let _ = writeln!(io::stderr(), "{why}");
            (self.reported, self.next_report) = (why, now + REPORT_PAUSE);
        }
        thread::sleep(PAUSE);
    }

    /// Pauses for nodes that have not replied since `since`, or fails if that was too long ago.
    /// `missing`: the result of [`Operator::start`] for each.
    fn wait_for_start(&mut self, missing: &[String], since: Instant) -> Result<(), Stop> {
        if since.elapsed() > self.start_timeout {
            let missing = missing.join("; and from ");
            return Err(Stop::refused(format!(
                "no reply from {missing}; if it runs, check its address and its --id"
            )));
        }
        self.wait_because(format!("waiting for {}", missing.join("\n        and ")));
        Ok(())
    }

    /// Changes the members of a group to `members`. Fails if they have changed since `before`.
    /// Returns false if a new voter still lacks entries.
    fn change(
        &mut self,
        group: GroupId,
        before: &View,
        members: Vec<Member>,
    ) -> Result<bool, Stop> {
        if let Some(Member { node, .. }) = members.iter().find(|m| m.disk == DiskId::FOUNDER) {
            let why = format!("the disk of {node} is not known yet; start {node} once");
            return Err(Stop::refused(why));
        }
        let mut members = members;
        members.sort();
        let Some(next) = Members::of(members.clone()) else {
            return Err(Stop::refused(COUNT));
        };
        let roster = Roster { number: before.roster + 1, members: next };
        // Whether a leader may have started this change. A later leader can still complete it.
        let mut is_pending = false;
        let (stop_sign, mut refused) = (roster.encode(), None);
        let until = Instant::now() + self.timeout;
        loop {
            let (views, leader, view) = self.led(group)?;
            if view.roster >= roster.number {
                let is_ours = view.roster == roster.number && view.members() == members;
                self.has_changed |= is_ours;
                // Each step may wait for a moment before a reason is printed.
                self.next_report = self.next_report.max(Instant::now() + REPLY_TIMEOUT);
                let why = format!(
                    "another command created roster {} in the meantime; see: kv member list",
                    view.roster
                );
                return match is_ours {
                    true => Ok(true),
                    // The roster before that one may have been ours.
                    false if is_pending && view.roster > roster.number => Err(Stop::unknown(why)),
                    false => Err(Stop::refused(why)),
                };
            }
            match refused {
                Some(why) if is_pending => return Err(Stop::unknown(why)),
                Some(why) => return Err(Stop::refused(why)),
                None => {}
            }
            // For up to an election timeout, the leader still counts on a voter that has stopped.
            if silent_majority(&views, &members).is_some() {
                // `views` leaves out nodes that missed one recent request.
                self.unresponsive.clear();
                refused = silent_majority(&self.ask(group)?, &members);
                if refused.is_some() {
                    continue;
                }
            }
            let mut views = self.send(group, [(leader, &stop_sign[..])].into_iter())?;
            let is_late = Instant::now() >= until;
            let reply = views.remove(&leader).map(|view| view.refused);
            let refusal = reply.as_ref().and_then(Option::as_ref);
            is_pending |= refusal.is_none_or(|refused| refused.reason == "changing");
            match reply {
                Some(Some(Refused { reason, .. })) if reason == "lags" => return Ok(false),
                Some(Some(Refused { reason, why })) if reason == "no-quorum" => {
                    // A new leader needs a moment until it knows how many entries the others have.
                    refused = is_late.then_some(why);
                }
                None if is_late => {
                    return Err(Stop::unknown(format!(
                        "{leader} does not reply to the change; see: kv member list"
                    )));
                }
                _ => {}
            }
            thread::sleep(PAUSE / 10);
        }
    }

    /// Lists these nodes as voters, each with the disk on which it runs now. Those with a new disk are
    /// learners at first. `replaces`: whether a listed disk or address may be replaced.
    fn install(
        &mut self,
        group: GroupId,
        nodes: &[(NodeId, Option<SocketAddr>)],
        replaces: bool,
    ) -> Result<View, Stop> {
        let (mut known, mut missing_since) = (BTreeSet::new(), None);
        loop {
            let (views, leader, view) = self.led(group)?;
            let mut members = view.members();
            let unlisted = nodes.iter().filter(|(node, _)| view.member(*node).is_none());
            if members.len() + unlisted.count() > Members::MAX {
                return Err(Stop::refused(COUNT));
            }
            let (mut missing, mut is_new) = (Vec::new(), false);
            for (node, address) in nodes {
                let listed = view.member(*node);
                let listed_address = listed.and_then(|member| member.address);
                if listed.is_some() {
                    known.insert(*node);
                } else if known.contains(node) {
                    return Err(Stop::refused(format!(
                        "another command has removed {node}; see: kv member list"
                    )));
                }
                if let (Some(own), Some(other)) = (address, listed_address)
                    && !replaces
                    && *own != other
                {
                    return Err(Stop::refused(format!(
                        "another command has added {node} at {other}; if {node} also runs at \
                         {own}, stop it there, move its data directory aside, and repeat this \
                         command"
                    )));
                }
                let address = address.or(listed_address);
                let Some(running) = views.get(node) else {
                    missing.push(self.start(*node, address, listed.is_some() && !replaces));
                    continue;
                };
                let disk = running.disk();
                if listed.is_some_and(|member| member.disk == disk) {
                    continue;
                }
                if running.is_founder {
                    return Err(Stop::refused(format!(
                        "{node} runs on a disk that was formatted for a new cluster; stop it, \
                         move its data directory aside, and start it again"
                    )));
                }
                if listed.is_some() && !replaces {
                    return Err(Stop::refused(format!(
                        "{node} is listed with another disk; if that one is lost, run: kv member replace {}",
                        node.0
                    )));
                }
                members.retain(|member| member.node != *node);
                members.push(Member { node: *node, disk, votes: false, address });
                is_new = true;
            }
            if !missing.is_empty() {
                self.wait_for_start(&missing, *missing_since.get_or_insert_with(Instant::now))?;
                continue;
            }
            missing_since = None;
            if is_new {
                self.change(group, &view, members)?;
                continue;
            }
            let votes = |node: &NodeId| view.member(*node).is_some_and(|member| member.votes);
            if nodes.iter().all(|(node, _)| votes(node)) {
                let is_late = |own: &View| own.roster < view.roster || !own.connected;
                let Some((late, _)) = nodes.iter().find(|(node, _)| is_late(&views[node])) else {
                    return Ok(view);
                };
                self.wait_because(format!(
                    "{late} does not vote yet; check that it and the other members reach each other"
                ));
                continue;
            }
            if let Some((node, _)) =
                nodes.iter().find(|(node, _)| !votes(node) && views[node].lacks_room)
            {
                return Err(Stop::refused(format!(
                    "{node} has no room for the data, so it stays a learner; give it more disk or \
                     memory, as its log advises, and run: kv member promote {}",
                    node.0
                )));
            }
            for member in &mut members {
                member.votes |= nodes.iter().any(|(node, _)| *node == member.node);
            }
            if !self.change(group, &view, members)? {
                let leader = &views[&leader];
                let lag = |node: &NodeId| leader.accepted.saturating_sub(views[node].accepted);
                let lags = nodes.iter().map(|(node, _)| (*node, lag(node)));
                let (node, lag) = lags.max_by_key(|(_, lag)| *lag).expect("there is a node");
                let all = leader.accepted;
                match lag {
                    0 => thread::sleep(PAUSE),
                    lag => {
                        let hint = match lag == all {
                            true => "; if it gets none, check that the others reach its address",
                            false => "",
                        };
                        let all = counted(all, "entry");
                        self.wait_because(format!("{node} lacks {lag} of {all}{hint}"));
                    }
                }
            }
        }
    }

    /// Returns the command that starts `node`, for a node that does not reply. `address`: its address,
    /// if that is not in the cluster file. `keeps_disk`: whether it must use its current data directory.
    fn start(&self, node: NodeId, address: Option<SocketAddr>, keeps_disk: bool) -> String {
        let directory = if keeps_disk { "" } else { " with an empty directory" };
        let listen = address.map_or(String::new(), |address| format!(" --listen {address}"));
        let (id, file) = (node.0, self.cluster.file.display());
        let problem = match self.mismatches.get(&node) {
            None => "",
            Some(Mismatch::ClusterId) => {
                ", which is of an earlier life of the cluster; stop it, and \
                 keep its directory, which may have keys that this cluster lacks"
            }
            Some(Mismatch::Address) => {
                ", at whose address a node with another --id runs; stop that"
            }
            Some(_) => ", which has other cluster files or another release; stop it, correct that",
        };
        format!(
            "{node}{problem}; start it{directory}: quorate-node --id {id}{listen} --cluster {file} --data DIR \
             (but start a quorate-etcd with its usual flags; see docs/tasks/members.md)"
        )
    }

    /// Fails unless `nodes` vote in all `groups`. If `are_voters` is false, fails unless they are absent.
    /// Another command may have changed a group after this one had finished it.
    fn confirm(
        &mut self,
        groups: &[GroupId],
        nodes: &[NodeId],
        are_voters: bool,
    ) -> Result<(), Stop> {
        for group in groups {
            let (.., view) = self.led(*group)?;
            let votes = |node: NodeId| view.member(node).map(|member| member.votes);
            if let Some(node) =
                nodes.iter().find(|node| votes(**node) != are_voters.then_some(true))
            {
                return Err(Stop::unknown(format!(
                    "another command has changed {node} in group {} in the meantime; see: kv member list",
                    group.0
                )));
            }
        }
        Ok(())
    }

    /// Fails if the founders hold different groups: a new node would not know which ones to hold.
    fn check_layout(&self) -> Result<(), Stop> {
        match self.cluster.replication < self.cluster.nodes.len() {
            true => Err(Stop::refused(
                "the nodes of this cluster hold different groups, so members can only be replaced",
            )),
            false => Ok(()),
        }
    }
}

/// Returns the view of a member, if it runs on the listed disk.
fn views_of<'a>(views: &'a Views, member: &Member) -> Option<&'a View> {
    views.get(&member.node).filter(|view| view.disk() == member.disk)
}

/// Returns the view of a member that can do its part: it runs on the listed disk, and reaches the
/// others.
fn up<'a>(views: &'a Views, member: &Member) -> Option<&'a View> {
    views_of(views, member).filter(|view| view.connected)
}

/// Returns a message that names the voters that are not in `views`; none if a majority is there.
fn silent_majority(views: &Views, members: &[Member]) -> Option<String> {
    let voters = members.iter().filter(|member| member.votes);
    let silent = voters.clone().filter(|member| views_of(views, member).is_none());
    let silent: Vec<NodeId> = silent.map(|member| member.node).collect();
    (2 * silent.len() >= voters.clone().count()).then(|| {
        let verb = if silent.len() == 1 { "does" } else { "do" };
        format!(
            "{} would remain, but {} {verb} not reply; check the addresses in the cluster file, or \
             start or replace them first",
            NodeId::list(voters.map(|member| &member.node)),
            NodeId::list(&silent)
        )
    })
}

fn distinct(nodes: &[NodeId]) -> Vec<NodeId> {
    nodes.iter().copied().collect::<BTreeSet<_>>().into_iter().collect()
}
