//! The waits of the main thread during the load. While it waits, it supervises the nodes, and records
//! outages that no active fault excuses. A later fault could cure these, and so hide them.

use std::cell::{Cell, OnceCell, RefCell};
use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use quorate_client::wire::NodeId;
use quorate_lab::internal::Bottleneck;

use super::context::RunContext;
use super::convergence;
use super::faults::FaultLog;
use super::floods::{COPIES_PER_LINK_MAX, Floods};
use super::settling;
use crate::load::{self, Outage, StaleWatches};
use crate::nodes::{self, Health};
use crate::verdict::coverage::absent_function;
use crate::verdict::record::Fact;
use crate::workloads::{Origin, Values};

pub(super) const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// The intervals of supervision in a run with simulated disks, and in one without.
const SUPERVISION_WITH_DISKS: Duration = Duration::from_millis(200);
const SUPERVISION: Duration = Duration::from_secs(1);

/// The time that a node gets to serve after a failure of its disk, in addition to the failover.
const DISK_GRACE: Duration = Duration::from_secs(2);

const PROBE_INTERVAL: Duration = Duration::from_secs(1);

/// Much longer than the timeouts of the load, so that a slow node does not count as a silent one.
const PROBE_TIMEOUT: Duration = Duration::from_secs(5);

/// The timeout of a probe before the first fault, which a silent backup delays by this much.
const FIRST_PROBE_TIMEOUT: Duration = Duration::from_secs(1);

/// Fewer failures do not show an outage, and fewer successes do not show that writes work.
const OPERATIONS_MIN: u64 = 3;

/// If the data of a run would need a limited link for longer than this, a stall says nothing about the system.
const TRANSFER_TIME_MAX: Duration = Duration::from_secs(60);

/// The history notes a wait for a write through limited links after this time.
const LIMIT_NOTE_DELAY: Duration = Duration::from_secs(2);

pub(super) struct Recovery<'a> {
    context: &'a RunContext<'a>,
    is_over: &'a AtomicBool,
    /// False once a node has served although its test of readiness kept failing.
    trusts_readiness: Cell<bool>,
    /// The failure of a restart. It ends the load.
    error: OnceCell<String>,
    floods: RefCell<Floods>,
    /// All nodes have shown the writes until this time.
    converged_ns: Cell<u64>,
    pub faults: RefCell<FaultLog<'a>>,
}

/// A part of the system that must work while no fault is active.
#[derive(Clone, Copy)]
enum Part {
    Node(NodeId),
    Writes,
}

impl<'a> Recovery<'a> {
    pub fn new(context: &'a RunContext<'a>, is_over: &'a AtomicBool) -> Recovery<'a> {
        let RunContext { plan, policy, nodes, recorder, .. } = context;
        let mut faults = FaultLog::new(plan, policy, recorder, nodes.system().groups());
        faults.narrator = Some(context.narrator);
        Recovery {
            faults: RefCell::new(faults),
            context,
            is_over,
            trusts_readiness: Cell::new(true),
            error: OnceCell::new(),
            converged_ns: Cell::new(0),
            floods: RefCell::new(Floods::new(context.policy.recovery_timeout)),
        }
    }

    /// Fails if a node could not be restarted.
    pub fn result(&self) -> io::Result<()> {
        self.error.get().map_or(Ok(()), |error| Err(io::Error::other(error.clone())))
    }

    /// Waits until `time`. Returns `false` if the load ends first.
    pub fn sleep_until(&self, time: Instant) -> bool {
        let interval = if self.context.plan.has_disks()
            || self.context.policy.accepts_causes
            || self.context.nodes.has_supervisor()
        {
            SUPERVISION_WITH_DISKS
        } else {
            SUPERVISION
        };
        loop {
            self.supervise();
            let next = time.min(Instant::now() + interval);
            if self.is_over() || !load::wait_until(next, self.is_over) {
                return false;
            }
            if next == time {
                return true;
            }
        }
    }

    /// Checks a condition at each `interval`. Returns whether it held within `timeout` and the load.
    pub fn wait_for(
        &self,
        timeout: Duration,
        interval: Duration,
        mut holds: impl FnMut() -> bool,
    ) -> bool {
        let deadline = Instant::now() + timeout;
        while !holds() {
            if Instant::now() >= deadline || !self.sleep_until(Instant::now() + interval) {
                return false;
            }
        }
        !self.is_over()
    }

    /// Waits until the load has shown whether several nodes accept writes. Only then must each accept the final ones.
    pub fn await_writers(&self) {
        const TIMEOUT: Duration = Duration::from_secs(2);
        let writes_max = OPERATIONS_MIN * u64::from(self.context.plan.nodes);
        self.wait_for(TIMEOUT, POLL_INTERVAL, || {
            let seen = self.context.recorder.availability();
            seen.had_several_writers || seen.had_refused_write || seen.writes.served >= writes_max
        });
    }

    /// Probes the nodes that the load has not reached yet. Only its behaviour before the first fault
    /// distinguishes a backup from a node that a fault has silenced.
    pub fn probe_unused_nodes(&self) {
        let RunContext { policy, recorder, .. } = self.context;
        for &node in &policy.client_nodes {
            let availability = recorder.availability();
            let is_unused = !availability.nodes.contains_key(&node);
            if is_unused
                && policy.must_serve(node, &availability)
                && !self.probe(NodeId(node), FIRST_PROBE_TIMEOUT)
            {
                recorder.fail_before_faults(NodeId(node));
            }
        }
    }

    /// Waits until the system has recovered from all faults so far. Returns whether the next fault may
    /// start.
    pub fn await_recovery(&self) -> bool {
        let RunContext { policy, nodes, .. } = self.context;
        // A change may need all other nodes, so further faults could block it forever. The final
        // checks report a change that does not end.
        if !self.wait_for(policy.recovery_timeout, POLL_INTERVAL, || nodes.changing().is_none()) {
            return false;
        }
        let has_outage = std::mem::take(&mut self.faults.borrow_mut().has_outage);
        if has_outage && self.trusts_readiness.get() {
            self.await_readiness();
        }
        self.await_end_of_outages();
        let has_recovered = self.await_each_function();
        // Only now is there certainly a write from after the fault.
        settling::await_late_elements(self.context, &|time| {
            self.sleep_until(Instant::now() + time)
        });
        // A node that has served must not take its disk failure into the next fault.
        self.supervise();
        has_recovered && !self.context.facts.any(|fact| matches!(fact, Fact::ElementLate { .. }))
    }

    /// Waits until every node serves again. Returns whether the load continues.
    pub fn await_every_node(&self) -> bool {
        if self.trusts_readiness.get() {
            self.await_readiness();
        }
        self.await_end_of_outages();
        let has_shown_enough =
            self.context.policy.pace.ends_at_violation && self.context.has_seen_violation();
        !self.is_over() && !has_shown_enough
    }

    /// Waits until each present outage has ended, or is recorded as a failure.
    pub fn await_end_of_outages(&self) {
        let pause = |time| self.sleep_until(Instant::now() + time);
        settling::await_stable_nodes(self.context, &pause);
        self.await_service();
        self.faults.borrow_mut().gaps.recovering_until_ns = 0;
        settling::await_late_elements(self.context, &pause);
        if self.context.policy.awaits_convergence && !self.context.policy.has_outside_faults {
            let since_ns = self.converged_ns.replace(self.context.recorder.now_ns());
            convergence::await_last_writes(self.context, since_ns, &pause);
        }
    }

    fn await_service(&self) {
        let started_ns = self.context.recorder.now_ns();
        let mut probed = Instant::now();
        loop {
            let mut outages = self.outages();
            outages.retain(|(_, outage)| outage.since_ns <= started_ns);
            if outages.is_empty() {
                return;
            }

            // The clients of the load may have left a node, so they would not see it recover.
            let is_late = self.is_overdue(started_ns);
            if is_late || probed.elapsed() >= PROBE_INTERVAL {
                outages.retain(|(part, outage)| self.is_confirmed(*part, outage));
                probed = Instant::now();
            }
            if is_late {
                let Some((part, outage)) = outages.into_iter().next() else { return };
                self.report(part, outage.since_ns, outage.last_error);
            }
            if !self.sleep_until(Instant::now() + POLL_INTERVAL) {
                return;
            }
        }
    }

    /// Waits until writes succeed during the fault of a step. If they keep failing, the supervision ends the load.
    pub fn await_progress(&self, step: usize) {
        let RunContext { policy, recorder, .. } = self.context;
        if recorder.availability().writes.served > 0 {
            // Clients with long timeouts need more than the recovery timeout to try often enough.
            let has_progress = || !self.faults.borrow().lacks_progress(step);
            self.wait_for(2 * policy.recovery_timeout, POLL_INTERVAL, has_progress);
        }
        self.faults.borrow_mut().end_hold(step);
    }

    /// Whether a failed disk or a change of members may keep a node from working.
    pub fn has_lasting_damage(&self) -> bool {
        let nodes = self.context.nodes;
        nodes.changing().is_some()
            || !nodes.given_up().is_empty()
            || nodes.ids().into_iter().any(|id| nodes.has_met_disk_failure(id))
    }

    /// Waits for a write to succeed while links are limited. Records a failure if none does in the recovery
    /// timeout, plus the time in which such a link carries all values that clients have written or read.
    pub fn await_write_through(&self, bottleneck: Bottleneck) {
        let RunContext { plan, policy, nodes, recorder, .. } = self.context;
        // Reads that return many large values could fill the links, and their sizes are not counted.
        let has_large_reads =
            plan.value_bytes.is_some() && plan.workload.values == Values::Collected;
        let works = recorder.availability().writes.served >= OPERATIONS_MIN;
        if !works || has_large_reads || !policy.reaches_any_leader || policy.has_fixed_length {
            return;
        }

        let started_ns = recorder.now_ns();
        let mut note_at = Some(Instant::now() + LIMIT_NOTE_DELAY);
        while self.sleep_until(Instant::now() + POLL_INTERVAL) {
            let writes = recorder.availability().writes;
            let moved_bytes = self.moved_bytes();
            let transfer_time = bottleneck.time_for(COPIES_PER_LINK_MAX * moved_bytes);

            if writes.served_ns > Some(started_ns)
                || transfer_time > TRANSFER_TIME_MAX
                || self.has_lasting_damage()
            {
                return;
            }

            if note_at.take_if(|note_at| *note_at <= Instant::now()).is_some() {
                recorder.note("the links stay limited until a write succeeds");
            }
            let due_ns = started_ns + transfer_time.as_nanos() as u64;
            if due_ns <= recorder.now_ns() && self.is_overdue(due_ns) {
                if let Some(Outage { since_ns, last_error: error, .. }) = writes.outage
                    && !nodes.is_frozen()
                {
                    let waited_ns = recorder.now_ns() - started_ns;
                    let fact = Fact::LinksCongested {
                        since_ns,
                        waited_ns,
                        bottleneck,
                        moved_bytes,
                        error,
                    };
                    self.context.add_failure(fact);
                }
                return;
            }
        }
    }

    fn await_readiness(&self) {
        let RunContext { nodes, recorder, .. } = self.context;
        let started_ns = recorder.now_ns();
        for id in nodes.ids() {
            while let Some(error) = nodes.why_not_ready(id) {
                if self.is_overdue(started_ns) {
                    let service = recorder.availability().nodes.remove(&id.0).unwrap_or_default();
                    if service.served_ns > Some(started_ns) {
                        self.trusts_readiness.set(false);
                        return;
                    }
                    let since_ns = service.outage.map_or(started_ns, |outage| outage.since_ns);
                    self.report(Part::Node(id), since_ns, error);
                }
                if !self.sleep_until(Instant::now() + POLL_INTERVAL) {
                    return;
                }
            }
        }
    }

    fn await_each_function(&self) -> bool {
        let RunContext { policy, recorder, facts, .. } = self.context;
        let before = recorder.totals().ok;
        let absent = || absent_function(policy, &before, &recorder.totals().ok);
        self.wait_for(policy.recovery_timeout, POLL_INTERVAL, || absent().is_none());
        if self.is_over() {
            return false;
        }
        let Some(function) = absent() else { return true };
        facts.add(Fact::FunctionStalled { function: function.to_string() });
        false
    }

    /// Only the built-in client requires a leader for its watches. Any other stream may lag for any time.
    fn check_watches(&self) {
        const WATCHES_MIN: u64 = 10;
        let RunContext { plan, policy, recorder, .. } = self.context;
        for StaleWatches { node, count, first_ns, last_ns } in recorder.stale_watches() {
            // A node first waits for a new leader, and then for a few more election timeouts.
            let has_lasted =
                |since_ns| last_ns.saturating_sub(since_ns) > 2 * policy.write_gap_max_ns();
            if count >= WATCHES_MIN
                && has_lasted(first_ns)
                && has_lasted(self.faults.borrow().may_lag_until_ns())
                && plan.system.as_ref().is_some_and(|system| !system.has_client_program())
                && !self.has_lasting_damage()
                && !self.is_over()
            {
                self.context.add_failure(Fact::WatchStale {
                    node: node.0,
                    since_ns: first_ns,
                    count,
                });
            }
        }
    }

    fn supervise(&self) {
        let RunContext { plan, policy, nodes, proxy, recorder, .. } = self.context;
        // In a deterministic run, healthy links bypass the switch, and take no time.
        if !quorate_scheduler::guest::is_scheduled() {
            self.floods.borrow_mut().sample(Instant::now(), || proxy.delivered_bytes());
        }
        self.end_load_on_error(self.context.restart_after_accepted_exits());
        if plan.has_disks() || nodes.has_supervisor() {
            self.end_load_on_error(nodes.supervise(Some(&self.health())));
        }

        // The user may keep a node down for as long as the load lasts.
        if policy.has_outside_faults {
            return;
        }
        self.check_watches();
        if let Some(gap) = self.faults.borrow().gaps.open(recorder)
            && Duration::from_nanos(gap.proven_ns) >= policy.recovery_timeout
            && self.is_overdue(gap.time_ns.start)
            && !self.is_over()
            && !nodes.is_frozen()
        {
            let outage = recorder.availability().writes.outage;
            let error = outage
                .map(|outage| outage.last_error)
                .or(recorder.last_error())
                .unwrap_or_default();
            self.context.add_failure(Fact::ProgressStalled { gap, error });
        }
        let (_, Some(calm_since)) = recorder.latest() else { return };
        let calm_ns = (calm_since - recorder.started()).as_nanos() as u64;
        if self.is_over() || !self.is_overdue(calm_ns) {
            return;
        }
        for (part, outage) in self.outages() {
            if self.is_overdue(outage.since_ns) && self.is_confirmed(part, &outage) {
                return self.report(part, outage.since_ns, outage.last_error);
            }
        }
    }

    fn health(&self) -> Health {
        let RunContext { policy, recorder, .. } = self.context;
        let (written, calm_since) = recorder.latest();
        let served = recorder.availability().nodes.into_iter().filter_map(|(node, service)| {
            Some((NodeId(node), recorder.started() + Duration::from_nanos(service.served_ns?)))
        });
        Health {
            calm_since,
            // Without a client, only the readiness of a node shows that it serves.
            written: if policy.has_client { written } else { Instant::now() },
            served: served.collect(),
            grace: DISK_GRACE + policy.failover,
        }
    }

    /// The parts that should work, but whose latest operation has failed.
    fn outages(&self) -> Vec<(Part, Outage)> {
        let RunContext { policy, nodes, recorder, .. } = self.context;
        let availability = recorder.availability();
        let mut outages = Vec::new();
        for (&node, service) in &availability.nodes {
            if let Some(outage) = &service.outage
                && policy.must_serve(node, &availability)
                && nodes.changing() != Some(NodeId(node))
            {
                outages.push((Part::Node(NodeId(node)), outage.clone()));
            }
        }
        if let Some(outage) = availability.writes.outage
            && availability.writes.served >= OPERATIONS_MIN
            && policy.reaches_any_leader
        {
            outages.push((Part::Writes, outage));
        }
        outages
    }

    /// Whether the recovery timeout has passed since `since_ns`, and since the supervisor last
    /// restarted a node.
    fn is_overdue(&self, since_ns: u64) -> bool {
        let RunContext { policy, recorder, facts, .. } = self.context;
        let restarted_ns = facts.latest_ns(|fact| {
            matches!(fact, Fact::NodeExited { .. } | Fact::NodeUnresponsive { .. })
        });
        let waited_ns = recorder.now_ns() - since_ns.max(restarted_ns.unwrap_or(0));
        Duration::from_nanos(waited_ns) >= policy.recovery_timeout
    }

    /// Whether an outage still lasts. Ends that of a node which answers a probe.
    fn is_confirmed(&self, part: Part, outage: &Outage) -> bool {
        match part {
            Part::Node(id) if !self.context.policy.pins_all_clients => {
                let serves = self.probe(id, PROBE_TIMEOUT);
                if serves {
                    self.context.recorder.end_outage(id);
                }
                !serves
            }
            Part::Node(_) | Part::Writes => outage.calm_failures >= OPERATIONS_MIN,
        }
    }

    /// Whether a node answers a read of a key of the load. The read is not recorded.
    fn probe(&self, id: NodeId, timeout: Duration) -> bool {
        let read = self.context.plan.workload.final_read.map(|read| read(0));
        // The final read of a queue would empty it.
        let Some(read) = read.filter(|read| read.function.origin != Origin::Final) else {
            return self.context.nodes.is_ready(id);
        };
        match self.context.extra_client(id, true, timeout) {
            Ok(mut client) => client.perform(0, &read).is_ok(),
            Err(_) => self.context.nodes.is_ready(id),
        }
    }

    /// Records an overdue outage. But a process that has met a disk failure may stop serving, and
    /// other nodes may depend on it, so such processes are restarted first.
    fn report(&self, part: Part, since_ns: u64, error: String) {
        let nodes = self.context.nodes;
        if self.is_over() || nodes.is_frozen() {
            return;
        }
        if let Some(id) = nodes.ids().into_iter().find(|id| nodes.has_met_disk_failure(*id)) {
            return self.end_load_on_error(nodes.restart_after_disk_failure(id).map(drop));
        }
        let error = self.with_flood(part, error);
        self.context.add_failure(match part {
            Part::Node(id) => {
                Fact::NodeSilent { node: id.0, since_ns, error, log_tail: nodes.log_tail(id) }
            }
            Part::Writes => Fact::WritesStalled { since_ns, error },
        });
    }

    /// Extends the error of an outage by the flood that may have caused it.
    fn with_flood(&self, part: Part, error: String) -> String {
        let node = match part {
            Part::Node(id) => Some(id),
            Part::Writes => None,
        };
        match self.floods.borrow().sentence(node, self.moved_bytes()) {
            Some(flood) => format!("{error}. {flood}"),
            None => error,
        }
    }

    /// The size of all values that clients have written or read.
    fn moved_bytes(&self) -> u64 {
        self.context.recorder.written_bytes() + self.context.sizes.moved_bytes()
    }

    fn end_load_on_error(&self, restarted: Result<(), nodes::Error>) {
        if let Err(error) = restarted {
            self.error.get_or_init(|| error.to_string());
            self.is_over.store(true, Ordering::Release);
        }
    }

    pub fn is_over(&self) -> bool {
        self.is_over.load(Ordering::Relaxed) || self.context.has_failure()
    }
}
