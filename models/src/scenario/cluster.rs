//! The cluster of a scenario. It has no clock and no randomness: it follows the commands, records
//! what happens as events, and lets the oracle check every step.

use super::clients::{Clients, Fate};
use super::command::{Options, Request};
use super::event::Event;
use super::network::{Flying, Network};
use super::nodes::ScenarioNode;
use crate::cluster::ActiveNode;
use crate::watchdog;
use quorate_core::kv::{Reply, Store};
use quorate_core::oracle::{self, Host, Oracle, Violation};
use quorate_core::protocol::{
    self, Answer, Config, Envelope, Index, Input, Members, NodeId, Outcome, Record, Replica,
    Roster, StateMachine, Status,
};
use quorate_core::session::Limits;
use std::collections::BTreeSet;
use std::{fmt, mem};

/// The node `n1` is `nodes[0]`.
#[derive(Clone)]
pub(crate) struct Cluster {
    pub nodes: Vec<ScenarioNode>,
    pub network: Network,
    pub clients: Clients,
    /// What has happened since the owner last took the events.
    pub events: Vec<Event>,
    pub shows_heartbeats: bool,
    /// The number of steps of the command `play` so far.
    pub hops: u64,
    pub(super) limits: Limits,
    oracle: Oracle<Store>,
    /// The comparisons of entries that the steps since the last check of whole logs have earned.
    comparisons_left: u64,
}

/// Why a command fails.
pub(crate) enum Failure {
    /// The protocol breaks an invariant.
    Violated(Violation),
    /// The cluster does not do what the command expects. The text may have several lines.
    Unmet(String),
    /// The command does not fit the state of the cluster. The text has the remedy.
    Impossible(String),
}

/// The ticks after which a preferred node takes the lead back. The simulator tests the real, longer
/// wait.
const FAIL_BACK_TICKS: u32 = 40;
/// The messages that wait for a paused node. Later ones are lost, as in a full socket.
const WAITING_MAX: usize = 64;
const IN_TRANSIT_MAX: usize = 2_000;
/// Limits the time for checks of whole logs. The oracle checks what a step changes in any case.
const COMPARISONS_PER_STEP: u64 = 4_000;

impl Cluster {
    /// Creates the founders and the spare nodes, with empty disks.
    pub(crate) fn create(options: &Options) -> Result<Cluster, Failure> {
        let founders = Members::new((1..=options.founders).map(NodeId));
        let default = Limits::default();
        let limits =
            Limits { sessions_max: options.sessions.unwrap_or(default.sessions_max), ..default };
        let ids = (1..=options.founders + options.spares).map(NodeId);
        let mut cluster = Cluster {
            nodes: ids.map(|id| ScenarioNode::new(id, &founders, options)).collect(),
            network: Network::default(),
            clients: Clients::default(),
            events: Vec::new(),
            shows_heartbeats: options.shows_heartbeats,
            hops: 0,
            comparisons_left: 0,
            limits,
            oracle: Oracle::new(founders.list(), Store::with_limits(limits)),
        };
        cluster.ids().try_for_each(|id| cluster.start_new(id))?;
        Ok(cluster)
    }

    pub(crate) fn ids(&self) -> impl Iterator<Item = NodeId> + use<> {
        (1..=self.nodes.len() as u16).map(NodeId)
    }

    pub(crate) fn node(&self, id: NodeId) -> &ScenarioNode {
        &self.nodes[usize::from(id.0) - 1]
    }

    pub(super) fn node_mut(&mut self, id: NodeId) -> &mut ScenarioNode {
        &mut self.nodes[usize::from(id.0) - 1]
    }

    /// The latest roster that a running node has entered; none if all are down.
    pub(crate) fn roster(&self) -> Option<Roster> {
        self.replicas().map(Replica::roster).max_by_key(|roster| roster.number)
    }

    /// Whether exactly one node leads, all entries are decided, and all members that take steps
    /// have the same state.
    pub(crate) fn agrees(&self) -> bool {
        let Some(Roster { members, .. }) = self.roster() else { return false };
        let is_member = |replica: &&Replica<Store>| {
            let Config { node, disk, .. } = *replica.config();
            members.position_of_disk(node, disk).is_some() && !self.node(node).is_paused
        };
        let statuses = || self.replicas().filter(is_member).map(Replica::status);
        let leading: Vec<Status> = statuses().filter(|status| status.leads.is_some()).collect();
        let [leader] = leading.as_slice() else { return false };
        let is_done = |status: Status| {
            status.promised == leader.promised
                && status.accepted_ballot == status.promised
                && status.applied == status.accepted
                && status.accepted == leader.accepted
        };
        let digest = |replica: &Replica<Store>| replica.machine().digest();
        let digests: BTreeSet<u64> = self.replicas().filter(is_member).map(digest).collect();
        statuses().all(is_done) && digests.len() == 1
    }

    /// Passes an input to a node. Does nothing if the node is down or paused.
    pub(super) fn step(&mut self, id: NodeId, input: Input<'_>) -> Result<(), Failure> {
        if !self.node(id).takes_steps() {
            return Ok(());
        }
        let request = match &input {
            Input::Request(request) => Some(request.number),
            _ => None,
        };
        self.act(id, request, |active| active.step(input))
    }

    /// Lets the driver of a node act, and handles the output. `request`: the number of the request
    /// that it receives.
    pub(super) fn act<T>(
        &mut self,
        id: NodeId,
        request: Option<u64>,
        act: impl FnOnce(&mut ActiveNode<Store>) -> Result<T, Violation>,
    ) -> Result<T, Failure> {
        let node = self.node_mut(id);
        let before = node.replica().map(Replica::status);
        let earlier_writes = node.active.node.disk.unsynced.len();
        let result = {
            let _watched = watchdog::Step::start();
            act(&mut node.active)?
        };
        if let Some(replica) = &mut node.active.node.replica {
            replica.set_fail_back_ticks(FAIL_BACK_TICKS);
        }

        if let Some(before) = &before {
            self.record_changes(id, before);
        }
        self.record_discards(id, earlier_writes);
        self.record_notices(id, earlier_writes);
        if let Some(before) = &before {
            self.record_connection(id, before);
        }
        for envelope in mem::take(&mut self.node_mut(id).active.sent) {
            self.send(envelope)?;
        }
        for answer in mem::take(&mut self.node_mut(id).active.answers) {
            self.answer(id, answer, request);
        }
        self.check(id)?;
        self.sync_fast_disk(id)?;
        Ok(result)
    }

    /// Sends a request of a client. A paused node keeps it.
    pub(super) fn request(
        &mut self,
        client: u64,
        id: NodeId,
        request: &Request,
    ) -> Result<(), Failure> {
        let position = self.clients.ask(client, id, request)?;
        self.events.push(Event::Requested(self.clients.asked[position].clone()));
        if self.node(id).replica().is_none() {
            let asked = self.clients.finish(position, Fate::NodeWasDown);
            self.events.push(Event::Answered(asked));
        } else if self.node(id).is_paused {
            self.node_mut(id).waiting_requests.push(position);
        } else {
            self.receive_request(position)?;
        }
        Ok(())
    }

    pub(super) fn receive_request(&mut self, position: usize) -> Result<(), Failure> {
        let asked = self.clients.asked[position].clone();
        let number = position as u64;
        let request =
            protocol::Request { client: asked.client, number, body: asked.body(), more: false };
        self.step(asked.node, Input::Request(request))
    }

    /// Whether a message arrives unless a command prevents it.
    pub(crate) fn is_moving(&self, flying: &Flying) -> bool {
        !flying.is_held && !self.node(flying.envelope.to).is_paused
    }

    /// Delivers the message at this position.
    pub(super) fn deliver(&mut self, position: usize) -> Result<(), Failure> {
        let to = self.network.flying[position].envelope.to;
        self.node(to).check_not_paused()?;
        let Flying { envelope, number, .. } = self.network.flying.remove(position);
        if self.node(to).takes_steps() {
            self.events.push(Event::Arrived { envelope: envelope.clone(), number });
        }
        self.step(to, Input::Message(envelope))
    }

    /// Adds a message to those in transit.
    pub(super) fn put_in_transit(&mut self, flying: Flying) -> Result<(), Failure> {
        if self.network.flying.len() >= IN_TRANSIT_MAX {
            let cause = format!(
                "{IN_TRANSIT_MAX} messages are in transit; deliver or drop some before this"
            );
            return Err(Failure::Impossible(cause));
        }
        self.network.flying.push(flying);
        Ok(())
    }

    pub(super) fn remark(&mut self, text: String) {
        self.events.push(Event::Remark(text));
    }

    fn replicas(&self) -> impl Iterator<Item = &Replica<Store>> {
        self.nodes.iter().filter_map(ScenarioNode::replica)
    }

    /// Records the changes of a node that no record, message or reply shows.
    fn record_changes(&mut self, id: NodeId, before: &Status) {
        let replica = self.node(id).replica().expect("a step does not stop a node");
        let after = replica.status();
        let roster =
            (before.promised.roster() != after.promised.roster()).then(|| replica.roster());
        match (before.phase, after.phase) {
            (one, other) if one == other => {}
            (_, "prepare") => self.events.push(Event::Prepares(id, after.promised)),
            ("leader" | "prepare", "follower") => {
                self.events.push(Event::StepsDown(id, after.leader))
            }
            _ => {}
        }
        if before.decided != after.decided {
            self.events.push(Event::Decides(id, after.decided));
        }
        self.events.extend(roster.map(|roster| Event::Enters(id, roster)));
    }

    /// Records the entries on the disk of a node that its writes after the earlier ones replace.
    fn record_discards(&mut self, id: NodeId, earlier_writes: usize) {
        let node = &self.nodes[usize::from(id.0) - 1];
        let Some(new) = node.replica().map(Replica::log) else { return };
        let disk = &node.active.node.disk;
        let old = disk.durable.log();
        for record in disk.unsynced.iter().skip(earlier_writes).flat_map(|write| &write.records) {
            let Record::Sync { from, .. } = *record else { continue };
            for index in (from.max(old.first()).max(new.first()).0..old.accepted().0).map(Index) {
                if index >= new.accepted() || new.get(index) != old.get(index) {
                    self.events.push(Event::Discards {
                        node: id,
                        index,
                        entry: old.get(index).to_vec(),
                    });
                }
            }
        }
    }

    fn record_connection(&mut self, id: NodeId, before: &Status) {
        let is_connected =
            self.node(id).replica().is_some_and(|replica| replica.status().connected);
        if is_connected != before.connected {
            self.events.push(Event::Connected(id, is_connected));
        }
    }

    /// Records the suspicions, snapshots and election of a node, and its writes after the earlier
    /// ones.
    fn record_notices(&mut self, id: NodeId, earlier_writes: usize) {
        let node = &mut self.nodes[usize::from(id.0) - 1];
        let notices = mem::take(&mut node.active.notices);
        node.retransmits |= notices.starts_retransmission;
        self.events
            .extend(notices.suspicions.into_iter().map(|change| Event::Suspicion(id, change)));
        let is_synced_later = node.has_slow_disk;
        for write in node.active.node.disk.unsynced.iter().skip(earlier_writes) {
            let records = write.records.iter().cloned();
            self.events.extend(records.map(|record| Event::Writes {
                node: id,
                record,
                is_synced_later,
            }));
        }
        for (index, is_pulled) in notices.saves {
            let source = if is_pulled { " as pulled" } else { "" };
            self.remark(format!("{id} saves snapshot {index}{source}"));
        }
        self.events.extend(notices.elected.map(|ballot| Event::Leads(id, ballot)));
    }

    fn send(&mut self, envelope: Envelope) -> Result<(), Failure> {
        let receiver = self.node(envelope.to);
        let waiting =
            || self.network.flying.iter().filter(|flying| flying.envelope.to == envelope.to);
        let is_dropped = self.network.is_cut(envelope.from, envelope.to)
            || receiver.is_paused && waiting().count() >= WAITING_MAX;
        // A node that is down may restart before the message arrives.
        let is_lost = is_dropped || receiver.replica().is_none();

        let number = self.network.sent;
        self.network.sent += 1;
        self.events.push(Event::Sent { envelope: envelope.clone(), number, is_lost });
        if is_dropped {
            Ok(())
        } else {
            self.put_in_transit(Flying { envelope, number, is_held: false })
        }
    }

    fn answer(&mut self, id: NodeId, answer: Answer<Reply>, request: Option<u64>) {
        let status = self.node(id).replica().expect("it has answered").status();
        let lacks_quorum = matches!(status.phase, "leader" | "prepare") && !status.connected;
        let fate = match answer.outcome {
            Outcome::Reply(reply) => Fate::Replied(reply),
            Outcome::Busy => Fate::Busy,
            Outcome::Redirect(other) if request != Some(answer.number) => {
                Fate::LeadershipEnded(other)
            }
            Outcome::Redirect(other) if lacks_quorum => Fate::NoQuorum(other),
            Outcome::Redirect(other) => Fate::NotLeader(other),
        };
        let asked = self.clients.finish(answer.number as usize, fate);
        self.events.push(Event::Answered(asked));
    }

    /// Checks the latest step or start of a node.
    fn check(&mut self, id: NodeId) -> Result<(), Violation> {
        let events = mem::take(&mut self.node_mut(id).active.events);
        if self.node(id).replica().is_none() {
            return Ok(());
        }
        let _watched = watchdog::Step::start();
        let is_whole = self.is_whole_check_due();
        if is_whole {
            oracle::check_node(&self.node(id).active.node)?;
        }
        let with_disks = self.nodes.iter().filter(|node| !node.is_wiped());
        let hosts =
            with_disks.map(|node| Host::of(node.config.node, node.config.disk, &node.active.node));
        let hosts = Vec::from_iter(hosts);
        self.oracle.check_events(id, &events, &hosts)?;
        if is_whole { self.oracle.check_cluster(&hosts) } else { Ok(()) }
    }

    /// Whether to compare the whole logs after this step. Short logs are compared after each.
    fn is_whole_check_due(&mut self) -> bool {
        let length =
            |replica: &Replica<Store>| replica.log().accepted().since(replica.log().first());
        let entries: u64 = self.replicas().map(length).sum();
        self.comparisons_left += COMPARISONS_PER_STEP;
        let is_due = self.comparisons_left >= entries * self.nodes.len() as u64;
        if is_due {
            self.comparisons_left = 0;
        }
        is_due
    }
}

impl From<Violation> for Failure {
    fn from(violation: Violation) -> Failure {
        Failure::Violated(violation)
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Failure::Violated(violation) => write!(f, "invariant broken: {violation}"),
            Failure::Unmet(text) | Failure::Impossible(text) => f.write_str(text),
        }
    }
}
