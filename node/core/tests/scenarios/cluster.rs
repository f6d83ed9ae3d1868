//! A cluster in memory: nodes, their disks, and the network between them. It has no clock and no
//! randomness: it follows the scenario, and checks every invariant after every step.

use std::collections::{BTreeSet, VecDeque};

use quorate_core::kv::Store;
use quorate_core::memory;
use quorate_core::oracle::{self, Events, Host, Oracle, Violation};
use quorate_core::protocol::{
    Answer, Body, Config, Content, DiskId, Envelope, GroupId, Input, Member, Members, Message,
    NodeId, Output, Replica, Request, Roster, StateMachine, Status, Timer,
};
use quorate_core::session::Limits;

use super::clients::Clients;

/// The reason why a scenario fails: a broken invariant, or an invalid command.
pub type Failure = String;

/// The cluster of a scenario. Node `n1` is `nodes[0]`.
pub struct Cluster {
    pub nodes: Vec<Node>,
    pub network: Network,
    pub clients: Clients,
    pub trace: Trace,
    oracle: Oracle<Store>,
    /// The events of the step that is not checked yet.
    events: Events<Store>,
}

/// The trace of the current command.
#[derive(Default)]
pub struct Trace {
    pub lines: Vec<String>,
    pub muted: bool,
    pub heartbeats: bool,
}

/// A node and the faults of its disk.
pub struct Node {
    pub config: Config,
    pub memory: memory::Node<Store>,
    limits: Limits,
    retransmits: bool,
    /// Whether writes wait for the command `sync`. Otherwise they are durable at once.
    pub slow_disk: bool,
    /// Whether snapshots do not become durable.
    pub slow_saves: bool,
    /// Whether the node never starts again.
    pub gone: bool,
}

/// The messages in transit, in the order of sending. Heartbeats are kept apart: they arrive before
/// all other messages, unless their link is cut.
#[derive(Default)]
pub struct Network {
    pub flying: Vec<Flying>,
    heartbeats: VecDeque<Envelope>,
    cut: BTreeSet<(NodeId, NodeId)>,
    /// Number of messages sent so far, without heartbeats.
    pub sent: usize,
}

/// A message in transit.
#[derive(Clone)]
pub struct Flying {
    pub envelope: Envelope,
    /// Whether the message is delivered only after a command names or releases it.
    pub held: bool,
}

/// If the network is not quiet after this number of messages, it never will be.
const SETTLE_MESSAGES_MAX: usize = 5_000;

impl Cluster {
    /// Creates the founders and some spare nodes, with empty disks. `configure` changes their default
    /// configuration.
    pub fn create(
        (count, spares): (u16, u16),
        limits: Limits,
        configure: impl Fn(&mut Config),
    ) -> Result<Cluster, Failure> {
        let members = Members::new((1..=count).map(NodeId));
        let (mut nodes, mut outputs) = (Vec::new(), Vec::new());
        for id in (1..=count + spares).map(NodeId) {
            let mut config = Config::new(GroupId(0), id, members.clone());
            config.snapshot_every = 0;
            configure(&mut config);
            let (store, mut out) = (Store::with_limits(limits), Output::default());
            let memory = memory::Node::create(config.clone(), store, &mut out);
            let (retransmits, slow_disk, slow_saves, gone) = (false, false, false, false);
            nodes.push(Node { config, memory, limits, retransmits, slow_disk, slow_saves, gone });
            outputs.push(out);
        }
        let mut cluster = Cluster {
            nodes,
            network: Network::default(),
            clients: Clients::default(),
            trace: Trace::default(),
            oracle: Oracle::new(members.list(), Store::with_limits(limits)),
            events: Events::default(),
        };
        for (at, out) in outputs.into_iter().enumerate() {
            cluster.started(at, out)?;
        }
        Ok(cluster)
    }

    // --- Steps ---------------------------------------------------------------------------------

    /// Passes an input to a node and handles the output. Does nothing if the node is down.
    pub fn step(&mut self, at: usize, input: Input<'_>) -> Result<(), Failure> {
        let Node { config: Config { node: id, .. }, memory, .. } = &mut self.nodes[at];
        let status = |memory: &memory::Node<Store>| memory.replica.as_ref().map(Replica::status);
        let Some(before) = status(memory) else { return Ok(()) };
        let mut out = Output::default();
        // A short wait keeps the scenarios readable. The simulator tests the real one.
        if let Some(replica) = &mut memory.replica {
            replica.set_fail_back_ticks(40);
        }
        self.events.step(memory, input, &mut out).map_err(|broken| format!("{id}: {broken}"))?;
        let after = status(memory).expect("a step does not stop a node");
        self.trace.changes(*id, &before, &after);
        if before.promised.roster() != after.promised.roster() {
            let roster = memory.replica.as_ref().expect("it is up").roster();
            self.trace.say(format!("{id} enters {roster}"));
        }
        self.take_out(at, out)
    }

    /// Handles the output of a step: writes records, sends messages, and reports writes as synced
    /// at once if the disk is fast.
    fn take_out(&mut self, at: usize, mut out: Output<Store>) -> Result<(), Failure> {
        let node = &mut self.nodes[at];
        let id = node.config.node;
        node.retransmits |= out.timers.contains(&Timer::Retransmit);
        for suspicion in &out.suspicions {
            let verb = if suspicion.suspected { "suspects" } else { "trusts" };
            self.trace.say(format!("{id} {verb} {}", suspicion.peer));
        }
        if let Some(write) = out.take_write() {
            let unsynced = if node.slow_disk { ", unsynced" } else { "" };
            for record in &write.records {
                self.trace.say(format!("{id} writes {record}{unsynced}"));
            }
            node.memory.disk.unsynced.push_back(write);
        }
        for save in out.saves.drain(..) {
            let source = if matches!(save.content, Content::Image(_)) { " as pulled" } else { "" };
            self.trace.say(format!("{id} saves snapshot {}{source}", save.index));
            node.memory.disk.saving.push_back((save.index, save.image()));
        }
        if let Some(ballot) = out.elected {
            self.trace.say(format!("{id} leads {ballot}"));
        }
        out.messages.drain(..).for_each(|envelope| self.send(envelope));
        for answer in out.answers.drain(..) {
            let Answer { client, number, outcome } = answer;
            let line = self.clients.answered(id, (client, number), outcome);
            self.trace.say(line);
        }
        self.check(at).map_err(|violation| format!("invariant broken: {violation}"))?;
        if self.nodes[at].slow_disk { Ok(()) } else { self.sync(at, usize::MAX) }
    }

    fn send(&mut self, envelope: Envelope) {
        let (from, to) = (envelope.from, envelope.to);
        let up = self.nodes[usize::from(to.0) - 1].memory.replica.is_some();
        let lost = self.network.cut.contains(&(from, to));
        let heartbeat = is_heartbeat(&envelope.message);
        if !heartbeat || self.trace.heartbeats {
            let fate = if lost || !up { " (lost)" } else { "" };
            self.trace.say(format!("{envelope}{fate}"));
        }
        self.network.sent += usize::from(!heartbeat);
        match heartbeat {
            _ if lost => {}
            true => self.network.heartbeats.push_back(envelope),
            false => self.network.flying.push(Flying { envelope, held: false }),
        }
    }

    /// Checks the latest step or start of a node.
    fn check(&mut self, at: usize) -> Result<(), Violation> {
        let with_disks = self.nodes.iter().filter(|node| !node.is_wiped());
        let hosts: Vec<_> = with_disks
            .map(|node| Host::of(node.config.node, node.config.disk, &node.memory))
            .collect();
        let Node { config, memory, .. } = &self.nodes[at];
        oracle::check_node(memory)?;
        self.oracle.check_events(config.node, &std::mem::take(&mut self.events), &hosts)?;
        self.oracle.check_cluster(&hosts)
    }

    /// Handles the output of a node that has tried to start.
    fn started(&mut self, at: usize, out: Output<Store>) -> Result<(), Failure> {
        let Some(replica) = &self.nodes[at].memory.replica else { return Ok(()) };
        self.events.record_start(replica);
        self.take_out(at, out)
    }

    // --- Time ----------------------------------------------------------------------------------

    /// Fires the heartbeat timers of the nodes `ticking`. The heartbeats and their replies arrive
    /// at once.
    pub fn tick(&mut self, ticking: &[usize]) -> Result<(), Failure> {
        for &at in ticking {
            self.step(at, Input::Timeout(Timer::Heartbeat))?;
        }
        while let Some(envelope) = self.network.heartbeats.pop_front() {
            self.receive(envelope)?;
        }
        Ok(())
    }

    /// Lets a node send heartbeats. The replies stay in transit, like other messages.
    pub fn tick_slowly(&mut self, at: usize) -> Result<(), Failure> {
        self.step(at, Input::Timeout(Timer::Heartbeat))?;
        for request in std::mem::take(&mut self.network.heartbeats) {
            self.receive(request)?;
        }
        let replies = self.network.heartbeats.drain(..);
        self.network.flying.extend(replies.map(|envelope| Flying { envelope, held: false }));
        Ok(())
    }

    /// Fires the retransmission timer of a node, if it runs.
    pub fn retransmit(&mut self, at: usize) -> Result<(), Failure> {
        match std::mem::take(&mut self.nodes[at].retransmits) {
            true => self.step(at, Input::Timeout(Timer::Retransmit)),
            false => Ok(()),
        }
    }

    /// Lets one tick pass: all nodes send heartbeats and retransmissions, and all messages arrive.
    pub fn wait(&mut self) -> Result<(), Failure> {
        let everyone: Vec<usize> = (0..self.nodes.len()).collect();
        self.tick(&everyone)?;
        everyone.into_iter().try_for_each(|at| self.retransmit(at))?;
        self.settle()
    }

    // --- Network -------------------------------------------------------------------------------

    /// Delivers messages until none is in transit except held ones.
    pub fn settle(&mut self) -> Result<(), Failure> {
        for _ in 0..SETTLE_MESSAGES_MAX {
            let Some(next) = self.network.flying.iter().position(|flying| !flying.held) else {
                return Ok(());
            };
            self.deliver(next)?;
        }
        Err(format!("still busy after {SETTLE_MESSAGES_MAX} messages"))
    }

    /// Delivers the message at this position.
    pub fn deliver(&mut self, position: usize) -> Result<(), Failure> {
        let flying = self.network.flying.remove(position);
        self.receive(flying.envelope)
    }

    fn receive(&mut self, envelope: Envelope) -> Result<(), Failure> {
        let to = usize::from(envelope.to.0) - 1;
        self.step(to, Input::Message(envelope))
    }

    /// Cuts a link in one direction. The messages in transit on it are lost.
    pub fn cut(&mut self, from: NodeId, to: NodeId) {
        self.network.cut.insert((from, to));
        let on_link = |envelope: &Envelope| (envelope.from, envelope.to) == (from, to);
        let (lost, left): (Vec<Flying>, Vec<Flying>) =
            self.network.flying.drain(..).partition(|flying| on_link(&flying.envelope));
        self.network.flying = left;
        lost.iter().for_each(|flying| self.trace.say(format!("{} (lost)", flying.envelope)));
    }

    /// Restores all links.
    pub fn heal(&mut self) {
        self.network.cut.clear();
    }

    // --- Disks and crashes ---------------------------------------------------------------------

    /// Makes the first `count` unsynced writes durable, and all snapshots if no write is left. Then
    /// reports them to the replica.
    pub fn sync(&mut self, at: usize, count: usize) -> Result<(), Failure> {
        let Node { config: Config { node: id, .. }, memory, slow_disk, slow_saves, .. } =
            &mut self.nodes[at];
        let (disk, mut synced) = (&mut memory.disk, None);
        for _ in 0..count {
            let write = disk.sync().map_err(|broken| format!("{id}: {broken}"))?;
            let Some(write) = write else { break };
            if *slow_disk {
                for record in &write.records {
                    self.trace.say(format!("{id} syncs {record}"));
                }
            }
            synced = Some(write.unsynced.synced());
        }
        let saved = match disk.unsynced.is_empty() && !*slow_saves {
            true => std::mem::take(&mut disk.saving),
            false => VecDeque::new(),
        };
        if let Some(synced) = synced {
            self.step(at, Input::Synced(synced))?;
        }
        for (index, image) in saved {
            self.nodes[at].memory.disk.store(index, image.clone());
            self.step(at, Input::SnapshotSaved { index, image })?;
        }
        Ok(())
    }

    /// Stops a node. Of the records that were not synced, the first `kept` survive.
    pub fn crash(&mut self, at: usize, kept: usize) -> Result<(), Failure> {
        let Node { config: Config { node: id, .. }, memory, retransmits, .. } = &mut self.nodes[at];
        if memory.replica.is_none() {
            return Err(format!("{id} is down already"));
        }
        *retransmits = false;
        let records = memory.crash(kept).map_err(|broken| format!("{id}: {broken}"))?;
        for (position, record) in records.iter().enumerate() {
            let fate = if position < kept { "keeps" } else { "loses" };
            self.trace.say(format!("{id} {fate} {record}"));
        }
        Ok(())
    }

    /// Starts a node from its disk, or records in the trace why it refuses to start.
    pub fn restart(&mut self, at: usize) -> Result<(), Failure> {
        let Node { config, memory, limits, .. } = &mut self.nodes[at];
        if memory.replica.is_some() {
            return Err(format!("{} is up", config.node));
        }
        let (store, mut out) = (Store::with_limits(*limits), Output::default());
        if let Err(why) = memory.restart(config.clone(), store, &mut out) {
            self.trace.say(format!("{} refuses to start: {why}", config.node));
        }
        self.started(at, out)
    }

    /// Replaces the disk of a node that is down by an empty one.
    pub fn wipe(&mut self, at: usize) -> Result<(), Failure> {
        let node = &mut self.nodes[at];
        if node.memory.replica.is_some() {
            return Err(format!("{} is up", node.config.node));
        }
        node.memory.disk = memory::Disk::default();
        (node.slow_disk, node.slow_saves, node.gone) = (false, false, true);
        Ok(())
    }

    /// Starts a node that is down on a new disk, as another member than it was.
    pub fn replace(&mut self, at: usize) -> Result<(), Failure> {
        self.wipe(at)?;
        let Node { config, memory, limits, gone, .. } = &mut self.nodes[at];
        (*gone, config.disk) = (false, DiskId(config.disk.0 + 1));
        let mut out = Output::default();
        *memory = memory::Node::create(config.clone(), Store::with_limits(*limits), &mut out);
        self.started(at, out)
    }

    /// Requests a change to these voters and learners, each with the disk that it has now.
    pub fn change(
        &mut self,
        at: usize,
        voters: &[usize],
        learners: &[usize],
    ) -> Result<(), Failure> {
        let replica = self.nodes[at].memory.replica.as_ref().ok_or("it is down")?;
        let member = |(at, votes): (usize, bool)| {
            let Config { node, disk, .. } = self.nodes[at].config;
            Member { node, disk, votes, address: None }
        };
        let all = voters.iter().map(|at| (*at, true)).chain(learners.iter().map(|at| (*at, false)));
        let mut members: Vec<Member> = all.map(member).collect();
        members.sort();
        let members = Members::of(members).ok_or("each node once, and at least one voter")?;
        let next = Roster { number: replica.roster().number + 1, members };
        if let Some(refusal) = replica.refusal(&next) {
            self.trace.say(format!("{} refuses: {refusal}", self.nodes[at].config.node));
        }
        self.step(at, Input::Change(&next))
    }

    // --- Requests and views --------------------------------------------------------------------

    /// Passes a client's request to a node.
    pub fn request(&mut self, at: usize, name: (u64, u64), body: Body<'_>) -> Result<(), Failure> {
        let (client, number) = name;
        if self.nodes[at].memory.replica.is_none() {
            self.trace.say(format!("c{client} hears nothing"));
        }
        self.step(at, Input::Request(Request { client, number, body, more: false }))
    }

    /// The replicas of all running nodes.
    fn replicas(&self) -> impl Iterator<Item = &Replica<Store>> {
        self.nodes.iter().filter_map(|node| node.memory.replica.as_ref())
    }

    /// The latest roster that any node has entered.
    pub fn roster(&self) -> Roster {
        let rosters = self.replicas().map(Replica::roster);
        rosters.max_by_key(|roster| roster.number).expect("some node is up")
    }

    /// Whether exactly one node leads, all entries are decided, and all running members have the same
    /// state.
    pub fn agrees(&self) -> bool {
        let Roster { members, .. } = self.roster();
        let is_member = |replica: &&Replica<Store>| {
            let Config { node, disk, .. } = *replica.config();
            members.position_of_disk(node, disk).is_some()
        };
        let statuses = || self.replicas().filter(is_member).map(Replica::status);
        let leading: Vec<Status> = statuses().filter(|s| s.leads.is_some()).collect();
        let [leader] = leading.as_slice() else { return false };
        let done = |s: Status| {
            s.promised == leader.promised
                && s.accepted_ballot == s.promised
                && s.applied == s.accepted
                && s.accepted == leader.accepted
        };
        let digest = |replica: &Replica<Store>| replica.machine().digest();
        let digests: BTreeSet<u64> = self.replicas().filter(is_member).map(digest).collect();
        statuses().all(done) && digests.len() == 1
    }
}

impl Node {
    fn is_wiped(&self) -> bool {
        self.memory.replica.is_none() && self.memory.disk.durable.summary().is_none()
    }
}

impl Trace {
    /// Adds a line, unless the trace is muted.
    pub fn say(&mut self, line: String) {
        if !self.muted {
            self.lines.push(line);
        }
    }

    /// Adds changes of role and of the decided index, which no record, message or reply shows.
    fn changes(&mut self, id: NodeId, before: &Status, after: &Status) {
        match (before.phase, after.phase) {
            (one, other) if one == other => {}
            (_, "prepare") => self.say(format!("{id} prepares {}", after.promised)),
            ("leader" | "prepare", "follower") => self.say(format!("{id} steps down")),
            _ => {}
        }
        if before.decided != after.decided {
            self.say(format!("{id} decides ..{}", after.decided));
        }
    }
}

/// Whether the trace leaves this message out.
fn is_heartbeat(message: &Message) -> bool {
    matches!(message, Message::HeartbeatRequest { .. } | Message::HeartbeatReply { .. })
}
