//! One simulated cluster with its clients, in virtual time. A [`World`] takes a plan and a random generator, runs
//! the real nodes and clients event by event, and checks each step. It returns violations, counts and a trace.
//!
//! Faults and phases read the world, and change it only through its methods. The world does not know which fault
//! comes next, which phase runs, or which deadlines apply.
//!
//! | subject | files |
//! |---|---|
//! | time | `events.rs` (start here), `queue.rs` |
//! | nodes | `node.rs`, `starts.rs`, `turns.rs`, `host.rs`, `disk.rs`, `volumes.rs`; their faults: `ailments.rs` |
//! | the cluster | `members.rs`; formatting it again: `lives.rs` |
//! | the network | `datagrams.rs`, `network.rs` |
//! | clients | `client.rs`, `link.rs`, `operations.rs`; many requests at once: `load.rs` |
//! | checks | `checks.rs`; transactions, watches and leases: `level_2/` |
//! | results | `run.rs`, `trace.rs`, `excerpt.rs`, `history.rs`; runs with fewer faults: `selection.rs` |

mod ailments;
mod checks;
mod client;
mod datagrams;
mod disk;
mod events;
mod excerpt;
mod history;
mod host;
mod level_2;
mod link;
mod lives;
mod load;
mod members;
mod network;
mod node;
mod operations;
mod queue;
mod run;
mod selection;
mod starts;
mod trace;
mod turns;
mod volumes;

pub(super) use ailments::Ailment;
pub(super) use checks::Violation;
pub(super) use client::{Call, Client};
pub(super) use datagrams::node_address;
pub(super) use level_2::{ALL, LEASE_US_MAX, encoded, same};
pub(super) use link::{File, WAIT_US_MAX};
pub(super) use load::{Demand, Ended, Load};
pub(super) use network::LinkFault;
pub(super) use node::{Node, node_at, position};
pub(crate) use run::Run;
pub(crate) use selection::Selection;
pub(super) use volumes::Volume;

use crate::simulation::plan::{Fault, Plan};
use crate::simulation::tally::{Case, Period, Tally};
use client::Counter;
use excerpt::Dispute;
use fastrand::Rng;
use level_2::{Callers, Reference};
use link::Link;
use network::Links;
use queue::{Event, Queue};
use quorate_client::config::Cluster;
use quorate_consistency::check::Operation;
use quorate_core::kv::Store;
use quorate_core::oracle::{Events, Oracle};
use quorate_core::protocol::Members;
use std::mem;
use std::ops::Range;
use std::rc::Rc;
use std::time::Instant;
use trace::{Subject, Trace};

/// The state of a run.
#[derive(Clone)]
pub(crate) struct World {
    plan: Plan,
    random: Rng,
    selection: Selection,
    queue: Queue<Event>,
    nodes: Vec<Node>,
    volumes: Vec<Volume>,
    links: Links,
    clients: Vec<Client>,
    loads: Vec<Load>,
    callers: Callers,
    /// The cluster file, without addresses.
    cluster: Rc<Cluster>,
    ids: Counter,
    oracle: Oracle<Store>,
    /// The events of the step that is not checked yet.
    events: Events<Store>,
    /// None unless the run goes to level 2.
    reference: Option<Reference>,
    /// The operations of all clients, each with its key.
    history: Vec<(u8, Operation<Option<u64>>)>,
    dispute: Dispute,
    tally: Tally,
    trace: Trace,
    /// A violation in the present turn.
    violation: Option<Violation>,
    /// The instant that stands for time zero. Only differences to it are used.
    epoch: Instant,
    /// The members of the first roster, with their disks.
    founders: Members,
    /// The latest roster in which a node has led.
    led: u32,
    /// Whether the fault phase is over.
    converging: bool,
    /// Whether a disk was lost before all nodes knew all disks. Then the cluster may never accept a
    /// request.
    never_formed: bool,
}

impl World {
    /// Creates a cluster whose nodes have not started yet. `is_traced`: whether to record its steps as text.
    pub(crate) fn new(mut plan: Plan, random: Rng, selection: Selection, is_traced: bool) -> World {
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
            volumes: Volume::all_of(&plan),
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
            selection,
        };
        let nodes = (0..world.plan.nodes).map(|at| world.new_node(at, node_address(at, 0), &file));
        world.nodes = nodes.collect();
        world.record_founders();
        world.start_callers();
        world
    }

    /// Microseconds since the start.
    pub(crate) fn now_us(&self) -> u64 {
        self.queue.now_us()
    }

    /// The number of decided entries so far.
    pub(crate) fn decided_count(&self) -> u64 {
        self.oracle.decided().len() as u64
    }

    /// The decided entries from the one at `index` on.
    pub(crate) fn decided_from(&self, index: usize) -> impl Iterator<Item = &[u8]> {
        self.oracle.decided().iter().skip(index).map(|decided| &decided.entry[..])
    }

    /// Adds a fault or an action of the operator to the trace.
    pub(crate) fn note(&mut self, line: impl FnOnce() -> String) {
        self.trace.note(self.queue.now_us(), Subject::Fault, line);
    }

    /// Adds a line that only the whole trace shows.
    pub(crate) fn note_measurement(&mut self, line: impl FnOnce() -> String) {
        self.trace.note(self.queue.now_us(), Subject::Routine, line);
    }

    /// The parameters of the run, as the phases so far have changed them.
    pub(crate) fn plan(&self) -> &Plan {
        &self.plan
    }

    /// The generator of the run. Each draw changes all later events.
    pub(crate) fn random(&mut self) -> &mut Rng {
        &mut self.random
    }

    /// Draws a number from a range of the plan.
    pub(crate) fn draw(&mut self, range: impl FnOnce(&Plan) -> &Range<u64>) -> u64 {
        self.random.u64(range(&self.plan).clone())
    }

    /// Draws the position of any node.
    pub(crate) fn draw_node(&mut self) -> usize {
        self.random.usize(0..self.plan.nodes)
    }

    /// All nodes, by position.
    pub(crate) fn nodes(&self) -> &[Node] {
        &self.nodes
    }

    pub(crate) fn clients(&self) -> &[Client] {
        &self.clients
    }

    pub(crate) fn loads(&self) -> &[Load] {
        &self.loads
    }

    /// The running counts. Unlike [`World::total`], they lack the sums that are known only at the end.
    pub(crate) fn tally(&self) -> &Tally {
        &self.tally
    }

    /// The counts of the whole run so far.
    pub(crate) fn total(&self) -> Tally {
        let (virtual_us, decided) = (self.queue.now_us(), self.decided_count());
        let operations = self.tally.operations + self.history.len() as u64;
        Tally { seeds: 1, virtual_us, decided, operations, ..self.tally.clone() }
    }

    /// A hash of all steps so far.
    pub(crate) fn trace_hash(&self) -> u64 {
        self.trace.hash()
    }

    pub(crate) fn count_injected(&mut self, fault: Fault) {
        self.tally.injected(fault);
    }

    /// Counts a fault that had an effect. Call it once for each fault.
    pub(crate) fn count_effective(&mut self, fault: Fault) {
        self.tally.effective(fault);
    }

    pub(crate) fn count_case(&mut self, case: Case) {
        self.tally.cases.count(case);
    }

    /// Records the longest wait of a client in a period.
    pub(crate) fn record_wait(&mut self, period: Period, wait_us: u64) {
        self.tally.waited(period, wait_us);
    }

    /// Removes a fault from those that the nemesis draws.
    pub(crate) fn exclude_fault(&mut self, excluded: Fault) {
        self.plan.faults.retain(|(fault, _)| *fault != excluded);
    }

    /// Runs `trial`, and then undoes all but its counts, its draws and its part of the hash. After a violation,
    /// undoes nothing, so that the trace leads to the violation.
    pub(crate) fn try_and_undo(
        &mut self,
        trial: impl FnOnce(&mut World) -> Result<(), Violation>,
    ) -> Result<(), Violation> {
        let history = mem::take(&mut self.history);
        let original = self.clone();
        trial(self)?;

        let World { tally, trace, random, .. } = mem::replace(self, original);
        self.tally = tally;
        self.random = random;
        self.trace.take_hash(&trace);
        self.history = history;
        Ok(())
    }
}
