//! One simulated cluster with its clients and its nemesis, in virtual time.

use super::client::{Client, Counter, Step};
use super::network::{Active, Links};
use super::node::Node;
use super::oracle::{Oracle, Violation};
use super::plan::{Fault, Plan};
use super::queue::{Event, Queue};
use super::tally::Tally;
use super::trace::Trace;
use fastrand::Rng;
use node::kv::Store;
use node::protocol::{Ballot, Body, Config, DiskId, Input, NodeId, Output, Replica, Request};

/// The state of a run.
pub struct World {
    pub(super) plan: Plan,
    pub(super) random: Rng,
    pub(super) queue: Queue<Event>,
    pub(super) nodes: Vec<Node>,
    pub(super) links: Links,
    pub(super) clients: Vec<Client>,
    pub(super) ids: Counter,
    pub(super) oracle: Oracle,
    pub(super) tally: Tally,
    pub(super) trace: Trace,
    pub(super) output: Output<Store>,
    /// The latest roster in which a node has led.
    pub(super) led: u32,
    /// Whether the fault phase is over.
    pub(super) converging: bool,
    /// Whether a disk was lost before all nodes knew all disks. Then the cluster may never accept a
    /// request.
    pub(super) never_formed: bool,
}

/// The number of events between two checks of the whole cluster. It is also checked at every crash.
const SWEEP_EVENTS: u64 = 512;
/// The maximum number of events in a run. Only a message storm reaches it.
const EVENTS_MAX: u64 = 3_000_000;

impl World {
    /// Creates a cluster whose nodes have not started yet. Its trace keeps the last steps before
    /// `traced_until_us`.
    pub fn new(mut plan: Plan, mut random: Rng, traced_until_us: u64) -> World {
        let founders = plan.limits.members.count();
        plan.known = (0..founders).collect();
        let disk_id = |at| if at < founders { DiskId::FOUNDER } else { DiskId(at as u32 + 1) };
        let node = |at| Node { disk_id: disk_id(at), ..Node::default() };
        let nodes = (0..plan.nodes).map(node).collect();
        let links = Links::new(plan.nodes, plan.network.clone());
        let mut ids = Counter::default();
        let clients = (0..plan.clients).map(|_| Client::new(ids.next(), random.bool())).collect();
        World {
            queue: Queue::new(),
            nodes,
            links,
            clients,
            ids,
            oracle: Oracle::default(),
            tally: Tally::default(),
            trace: Trace::new(traced_until_us),
            output: Output::default(),
            led: 0,
            converging: false,
            never_formed: false,
            plan,
            random,
        }
    }

    /// Runs the fault phase, in which no invariant may break, then the convergence phase, in which
    /// clients must make progress.
    pub fn run(&mut self) -> Result<Tally, Violation> {
        self.start()?;
        let first = self.random.u64(self.plan.fault_every_us.clone());
        self.queue.after(first, Event::NextFault);
        self.run_until(self.plan.fault_phase_us)?;
        if !self.never_formed {
            self.tolerate_lasting_faults()?;
            self.converge()?;
        }
        for client in &mut self.clients {
            self.oracle.history.extend(client.retire(&mut self.ids));
        }
        let mut tally = self.tally();
        tally.histories_undecided = u64::from(self.oracle.check_history()?);
        Ok(tally)
    }

    /// Starts all nodes and clients.
    pub fn start(&mut self) -> Result<(), Violation> {
        for node in 0..self.plan.nodes {
            self.format(node);
            let late_us = if node == 0 { self.plan.late_us } else { 0 };
            self.queue.after(late_us, Event::Restart(node));
        }
        for client in 0..self.plan.clients {
            self.rest(client);
        }
        Ok(())
    }

    /// Processes all events before `end_us`.
    pub fn run_until(&mut self, end_us: u64) -> Result<(), Violation> {
        while self.queue.now_us() < end_us {
            self.next()?;
        }
        Ok(())
    }

    /// Cuts the links between the ordered pairs of positions that `cut` selects, until all faults
    /// end.
    pub fn cut(&mut self, fault: Fault, cut: impl Fn(usize, usize) -> bool) {
        let nodes = self.plan.nodes;
        let pairs = (0..nodes * nodes).map(|pair| (pair / nodes, pair % nodes));
        let cuts = pairs.filter(|&(a, b)| a != b && cut(a, b)).collect();
        let id = self.ids.next();
        self.tally.injected(fault);
        self.links.active.push(Active { id, fault, cuts, loss: 0, delay_us: 0, effective: false });
    }

    /// Microseconds since the start.
    pub fn now_us(&self) -> u64 {
        self.queue.now_us()
    }

    /// The highest ballot under which a node leads.
    pub fn highest_leadership(&self) -> Option<Ballot> {
        let replicas = self.nodes.iter().filter_map(Node::replica);
        replicas.filter_map(|replica| replica.status().leads).max()
    }

    /// The number of elections so far.
    pub fn elections(&self) -> u64 {
        self.tally.elections
    }

    /// The number of decided entries so far.
    pub fn decided_count(&self) -> u64 {
        self.oracle.decided_count()
    }

    /// The counts so far.
    pub fn tally(&self) -> Tally {
        let (virtual_us, decided) = (self.queue.now_us(), self.oracle.decided_count());
        let operations = self.oracle.history.len() as u64;
        Tally { seeds: 1, virtual_us, decided, operations, ..self.tally.clone() }
    }

    /// The replicas of the members of the latest roster that are running and have their disks.
    pub(super) fn members(&self) -> impl Iterator<Item = &Replica<Store>> {
        let healthy = self.nodes.iter().filter(|node| node.is_healthy());
        let members = self.roster().members;
        healthy.filter_map(Node::replica).filter(move |replica| {
            let Config { node, disk, .. } = *replica.config();
            members.position_of_disk(node, disk).is_some()
        })
    }

    /// The replicas among [`World::members`] that vote.
    pub(super) fn voters(&self) -> impl Iterator<Item = &Replica<Store>> {
        self.members().filter(|replica| replica.votes())
    }

    /// Whether every founder takes part, because all founders have recorded each other's disks. Lost
    /// disks do not count.
    pub(super) fn has_formed(&self) -> bool {
        let mut nodes = self.nodes.iter().filter(|node| !node.has_lost_its_disk());
        nodes.all(|node| node.disk_id != DiskId::FOUNDER || node.disk.numbers.takes_part())
    }

    /// The position of the node that leads under the highest ballot.
    pub fn leader(&self) -> Option<usize> {
        let leads = |node: &Node| node.replica().and_then(|replica| replica.status().leads);
        let leading =
            self.nodes.iter().enumerate().filter_map(|(at, node)| Some((leads(node)?, at)));
        leading.max().map(|(_, at)| at)
    }

    // --- Events --------------------------------------------------------------------------------

    /// Processes the next event.
    pub fn next(&mut self) -> Result<(), Violation> {
        let event = self.queue.next().expect("timers never stop");
        self.tally.events += 1;
        if self.tally.events > EVENTS_MAX {
            return Err(format!("message storm: more than {EVENTS_MAX} events in one run"));
        }
        if self.tally.events.is_multiple_of(SWEEP_EVENTS) {
            self.sweep()?;
        }
        if let Some(event) = self.wait_while_paused(event) {
            self.happen(event)?;
        }
        Ok(())
    }

    fn happen(&mut self, event: Event) -> Result<(), Violation> {
        match event {
            Event::Deliver(envelope, label) => {
                let position = |node: NodeId| usize::from(node.0) - 1;
                let (from, to) = (position(envelope.from), position(envelope.to));
                self.keep_copy(to, &envelope, label);
                let node = &mut self.nodes[to];
                // A disk that is not a founder's is checked by the roster.
                let by_roster = [envelope.disk, node.disk_id] != [DiskId::FOUNDER; 2];
                let admitted = by_roster || node.disk.numbers.admits(from, label);
                match node.replica().is_some() && admitted {
                    true => self.step(to, Input::Message(envelope)),
                    false => Ok(()),
                }
            }
            Event::Timeout { node, incarnation, timer }
                if incarnation == self.nodes[node].incarnation =>
            {
                self.nodes[node].armed[timer as usize] = false;
                self.step(node, Input::Timeout(timer))
            }
            Event::Synced { node, incarnation } if incarnation == self.nodes[node].incarnation => {
                if let Some(down_us) = self.nodes[node].failing_sync_us {
                    return self.fail_sync(node, down_us);
                }
                self.sync(node)
            }
            Event::Saved { node, incarnation, index, image }
                if incarnation == self.nodes[node].incarnation =>
            {
                self.nodes[node].memory.disk.store(index, image.clone());
                self.step(node, Input::SnapshotSaved { index, image })
            }
            Event::Timeout { .. } | Event::Synced { .. } | Event::Saved { .. } => Ok(()),
            Event::Request { node, client, id, read, body } => {
                let request = match read {
                    true => Body::Read(&body),
                    false => Body::Write(&body),
                };
                // In the fault phase, some requests announce another one that never follows.
                let more = !self.converging && self.random.u8(0..8) == 0;
                let client = client as u64;
                let request = Request { client, number: id, body: request, more };
                self.step(node, Input::Request(request))
            }
            Event::Reply { client, id, outcome } => self.deliver_reply(client, id, outcome),
            Event::NextOperation(client) => {
                let now = self.queue.now_us();
                let step =
                    self.clients[client].start(&self.plan, now, &mut self.ids, &mut self.random);
                self.carry_on(client, step, None)
            }
            Event::Retry { client, hint } => {
                let step = self.clients[client].send(&self.plan, hint, &mut self.random);
                self.carry_on(client, step, None)
            }
            Event::ClientTimeout { client, id, attempt } => {
                let (step, recorded) = self.clients[client].handle_timeout(
                    &self.plan,
                    (id, attempt),
                    &mut self.ids,
                    &mut self.random,
                );
                self.tally.retries += u64::from(matches!(step, Step::Send { .. }));
                self.carry_on(client, step, recorded)
            }
            Event::NextFault
            | Event::EndFault(_)
            | Event::CrashAtWrite { .. }
            | Event::InvertPartition { .. }
            | Event::Change { .. }
            | Event::WipeQuorum { .. }
                if self.converging =>
            {
                Ok(())
            }
            Event::WipeQuorum { down, wiped, for_us } => self.wipe_in_quorum(down, wiped, for_us),
            Event::Change { voters, attempts } => self.change_members(voters, attempts),
            Event::ShutDown(node) => self.shut_down(node),
            Event::InvertPartition { leader, for_us } => self.invert_partition(leader, for_us),
            Event::CrashAtWrite { node, incarnation, down_us }
                if incarnation == self.nodes[node].incarnation =>
            {
                self.tally.effective(Fault::CrashAtWrite);
                self.queue.after(down_us, Event::Restart(node));
                self.crash(node)
            }
            Event::CrashAtWrite { .. } => Ok(()),
            Event::NextFault => self.inject_next(),
            Event::EndFault(id) => {
                self.links.end(id);
                Ok(())
            }
            Event::Restart(node) => self.restart(node),
            Event::Resume(node) => {
                self.resume(node);
                Ok(())
            }
        }
    }

    /// Holds back an event for a paused node or of a stuck disk. Returns all other events.
    fn wait_while_paused(&mut self, event: Event) -> Option<Event> {
        let node = match &event {
            Event::Deliver(envelope, _) => usize::from(envelope.to.0) - 1,
            Event::Timeout { node, .. }
            | Event::Synced { node, .. }
            | Event::Saved { node, .. }
            | Event::Request { node, .. } => *node,
            _ => return Some(event),
        };
        let paused = &mut self.nodes[node];
        if paused.ailment.is_some_and(|ailment| ailment.holds_back(&event)) {
            paused.mailbox.push(event);
            return None;
        }
        let resumes_us = paused.paused_until_us;
        if resumes_us <= self.queue.now_us() || paused.replica().is_none() {
            return Some(event);
        }
        if let Some(fault) = paused.unnoticed_pause.take() {
            self.tally.effective(fault);
        }
        paused.mailbox.push(event);
        None
    }

    /// Checks all nodes together.
    pub(super) fn sweep(&self) -> Result<(), Violation> {
        let replicas: Vec<_> = self.nodes.iter().filter_map(Node::replica).collect();
        let disks = self.nodes.iter().map(|node| (node.disk_id, &node.memory.disk.durable));
        let disks: Vec<_> = disks.collect();
        self.oracle.sweep(&replicas, &disks)
    }

    /// Adds a line to the trace.
    pub(super) fn note(&mut self, line: impl FnOnce() -> String) {
        self.trace.note(self.queue.now_us(), line);
    }
}
