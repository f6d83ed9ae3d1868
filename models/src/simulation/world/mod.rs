//! One simulated cluster with its clients and its nemesis, in virtual time.

pub mod checks;
pub mod client;
pub mod datagrams;
pub mod disk;
pub mod excerpt;
pub mod host;
pub mod level_2;
pub mod link;
pub mod load;
pub mod network;
pub mod node;
pub mod operations;
pub mod queue;
pub mod starts;
pub mod trace;
pub mod turns;

use crate::simulation::phases::overload::Load;
use crate::simulation::phases::steady::TROUBLES;
use crate::simulation::plan::{Fault, Plan};
use crate::simulation::tally::{Case, Tally};
use crate::watchdog;
use ::node::config::Cluster;
use ::node::kv::Store;
use ::node::protocol::{Ballot, Config, Members, Replica};
use checks::Violation;
use client::{Client, Counter};
use datagrams::{node_address, node_of};
use excerpt::Dispute;
use fastrand::Rng;
use level_2::{Callers, Reference};
use link::{File, Link};
use network::{Active, Links};
use node::{Node, node_at};
use queue::{Event, Queue};
use quorate_consistency::check::Operation;
use quorate_core::oracle::{Events, Oracle};
use std::rc::Rc;
use std::time::Instant;
use trace::{Subject, Trace};

/// The state of a run.
#[derive(Clone)]
pub struct World {
    pub(crate) plan: Plan,
    pub(crate) random: Rng,
    pub(crate) queue: Queue<Event>,
    pub(crate) nodes: Vec<Node>,
    pub(crate) links: Links,
    pub(crate) clients: Vec<Client>,
    pub(crate) loads: Vec<Load>,
    pub(crate) callers: Callers,
    /// The cluster file, without addresses.
    pub(crate) cluster: Rc<Cluster>,
    pub(crate) ids: Counter,
    pub(crate) oracle: Oracle<Store>,
    /// The events of the step that is not checked yet.
    pub(crate) events: Events<Store>,
    /// None unless the run goes to level 2.
    pub(crate) reference: Option<Reference>,
    /// The operations of all clients, each with its key.
    pub(crate) history: Vec<(u8, Operation<Option<u64>>)>,
    pub(crate) dispute: Dispute,
    pub(crate) tally: Tally,
    pub(crate) trace: Trace,
    /// A violation in the present turn.
    pub(crate) violation: Option<Violation>,
    /// The instant that stands for time zero. Only differences to it are used.
    pub(crate) epoch: Instant,
    /// The members of the first roster, with their disks.
    pub(crate) founders: Members,
    /// The latest roster in which a node has led.
    pub(crate) led: u32,
    /// Whether the fault phase is over.
    pub(crate) converging: bool,
    /// Whether a disk was lost before all nodes knew all disks. Then the cluster may never accept a
    /// request.
    pub(crate) never_formed: bool,
}

/// The number of events between two checks of the whole cluster. It is also checked at every crash. The long logs
/// of an overload are checked only at its end.
const SWEEP_EVENTS: u64 = 512;
/// The maximum number of events in a run. Only a message storm reaches it.
const EVENTS_MAX: u64 = 3_000_000;

impl World {
    /// Creates a cluster whose nodes have not started yet. `is_traced`: whether to record its steps as text.
    pub fn new(mut plan: Plan, random: Rng, is_traced: bool) -> World {
        let founders = plan.limits.members.count();
        plan.known = (0..founders).collect();
        let (file, epoch): (File, _) =
            ((0..founders).map(|at| (node_at(at), node_address(at, 0))).collect(), Instant::now());
        let links = Links::new(plan.nodes, plan.network.clone());
        let mut ids = Counter::default();
        let sizes = plan.client_sizes();
        let cluster = Rc::new(plan.cluster());
        let client =
            |_| Client::new(Link::new(ids.next(), cluster.clone(), epoch, 0), &file, sizes);
        let clients = (0..plan.clients).map(client).collect();
        let mut world = World {
            queue: Queue::new(),
            nodes: Vec::new(),
            links,
            clients,
            loads: Vec::new(),
            callers: Callers::default(),
            cluster,
            ids,
            oracle: Oracle::new(&[], Store::default()),
            events: Events::default(),
            reference: None,
            history: Vec::new(),
            dispute: Dispute::default(),
            tally: Tally::default(),
            trace: Trace::new(is_traced),
            violation: None,
            epoch,
            founders: plan.limits.members.clone(),
            led: 0,
            converging: false,
            never_formed: false,
            plan,
            random,
        };
        let nodes = (0..world.plan.nodes).map(|at| world.new_node(at, node_address(at, 0), &file));
        world.nodes = nodes.collect();
        world.record_founders();
        world.start_callers();
        world
    }

    /// Runs the fault phase, in which no invariant may break, then the convergence phase, in which
    /// clients must make progress.
    pub fn run(&mut self) -> Result<Tally, Violation> {
        if let Some(fault) = self.plan.only_fault {
            if TROUBLES.contains(&fault) {
                self.serve_steadily(fault)?;
            } else {
                self.survive_overload(fault)?;
            }
            return Ok(self.tally());
        }
        self.start()?;
        let first = self.random.u64(self.plan.fault_every_us.clone());
        self.queue.after(first, Event::NextFault);
        self.run_until(self.plan.fault_phase_us)?;
        if !self.never_formed {
            self.end_faults()?;
            self.try_each_majority()?;
            self.tolerate_lasting_faults()?;
            self.converge()?;
            self.finish_calls()?;
            self.finale()?;
        }
        self.check_history()?;
        Ok(self.tally())
    }

    /// Starts all nodes and clients.
    pub fn start(&mut self) -> Result<(), Violation> {
        for node in 0..self.plan.nodes {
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
        self.links.active.push(Active { cuts, ..Active::new(id, fault) });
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
        self.oracle.decided().len() as u64
    }

    /// The counts so far.
    pub fn tally(&self) -> Tally {
        let (virtual_us, decided) = (self.queue.now_us(), self.decided_count());
        let operations = self.tally.operations + self.history.len() as u64;
        Tally { seeds: 1, virtual_us, decided, operations, ..self.tally.clone() }
    }

    /// The replicas of the members of the latest roster that are running and have their disks.
    pub(crate) fn members(&self) -> impl Iterator<Item = &Replica<Store>> {
        let healthy = self.nodes.iter().filter(|node| node.is_healthy());
        let members = self.roster().members;
        healthy.filter_map(Node::replica).filter(move |replica| {
            let Config { node, disk, .. } = *replica.config();
            members.position_of_disk(node, disk).is_some()
        })
    }

    /// The replicas among [`World::members`] that vote.
    pub(crate) fn voters(&self) -> impl Iterator<Item = &Replica<Store>> {
        self.members().filter(|replica| replica.votes())
    }

    /// Whether some founder knows that all have recorded each other's disks, and half of them have recorded
    /// that. Then no founder is needed any more.
    pub(crate) fn has_formed(&self) -> bool {
        let founders = &self.nodes[..self.founders.count()];
        let knows = |node: &&Node| node.disk.identity.record.is_admitted;
        founders.iter().filter(knows).count() >= self.founders.quorum() || self.decided_count() > 0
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
        let _watched = watchdog::Step::start();
        let event = self.queue.next().expect("timers never stop");
        self.tally.events += 1;
        if self.tally.events > EVENTS_MAX {
            return Err(format!("message storm: more than {EVENTS_MAX} events in one run"));
        }
        if self.tally.events.is_multiple_of(SWEEP_EVENTS) && self.plan.only_fault.is_none() {
            self.sweep()?;
        }
        if let Some(event) = self.wait_while_paused(event) {
            self.happen(event)?;
        }
        Ok(())
    }

    fn happen(&mut self, event: Event) -> Result<(), Violation> {
        match event {
            Event::Deliver(datagram) => self.deliver(datagram),
            Event::Repeat(node, copy) => self.repeat_message(node, *copy),
            Event::Turn(node) => self.turn_due(node),
            Event::Recorded { node, incarnation }
            | Event::Synced { node, incarnation }
            | Event::Saved { node, incarnation }
            | Event::Applied { node, incarnation, .. }
                if incarnation != self.nodes[node].incarnation =>
            {
                self.tally.cases.add(Case::OffloadCrashed, matches!(event, Event::Applied { .. }));
                Ok(())
            }
            Event::Recorded { node, .. } => self.finish_record(node),
            Event::Synced { node, .. } => match self.nodes[node].failing_sync_us {
                Some(down_us) => self.fail_sync(node, down_us),
                None => self.finish_sync(node),
            },
            Event::Saved { node, .. } => self.finish_order(node),
            Event::Applied { node, applied, .. } => self.finish_applying(node, *applied),
            Event::Load(at) => self.run_load(at, None),
            Event::Watch(watcher) => self.poll_watch(watcher),
            Event::NextOperation(client) => {
                let now_us = self.queue.now_us();
                if !self.clients[client].may_start(now_us) {
                    return Ok(());
                }
                if !self.start_call(client) {
                    self.clients[client].start(&self.plan, now_us, &mut self.ids, &mut self.random);
                }
                self.turn(client)
            }
            Event::ClientTimeout(client) => {
                if !self.clients[client].takes_timeout(self.queue.now_us()) {
                    return Ok(());
                }
                let before = self.clients[client].attempts();
                self.turn(client)?;
                self.tally.retries += u64::from(self.clients[client].attempts() > before);
                Ok(())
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
            Event::Deliver(datagram) => match node_of(datagram.to) {
                Some(node) => node,
                None => return Some(event),
            },
            Event::Turn(node)
            | Event::Repeat(node, _)
            | Event::Synced { node, .. }
            | Event::Saved { node, .. }
            | Event::Applied { node, .. }
            | Event::Recorded { node, .. } => *node,
            _ => return Some(event),
        };
        let paused = &mut self.nodes[node];
        if paused.ailment.is_some_and(|ailment| ailment.holds_back(&event)) {
            paused.mailbox.push(event);
            return None;
        }
        let resumes_us = paused.paused_until_us;
        if resumes_us <= self.queue.now_us() || !paused.is_up() {
            return Some(event);
        }
        if let Some(fault) = paused.unnoticed_pause.take() {
            self.tally.effective(fault);
        }
        paused.mailbox.push(event);
        None
    }

    /// Adds a fault or an action of the operator to the trace.
    pub(crate) fn note(&mut self, line: impl FnOnce() -> String) {
        self.trace.note(self.queue.now_us(), Subject::Fault, line);
    }
}
