//! The waits of the main thread during the load. While it waits, it supervises the nodes, and records
//! outages that no active fault excuses. A later fault could cure these, and so hide them.
//!
//! [`Recovery::sleep_until`] is the one loop that sleeps. The conditions on the service are in [`progress`].

use std::cell::{Cell, OnceCell, RefCell};
use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use quorate_client::wire::NodeId;
use quorate_harness::load::{self, StaleWatches};
use quorate_harness::nodes::{self, Health};
use quorate_harness::service::{Event, Function, Outage, Part};
use quorate_harness::workloads::Values;
use quorate_lab::proxy::Bottleneck;

use super::fault_log::FaultLog;
use super::floods::{COPIES_PER_LINK_MAX, Floods};
use crate::plan::NemesisPlan;
use crate::run::context::RunContext;
use crate::run::progress;
use crate::run::progress::{Deadlines, Next};
use crate::run::replicas::{convergence, settling};
use crate::run::watch::narrator::Narrator;
use crate::verdict::coverage::absent_function;
use crate::verdict::record::Fact;

pub(crate) const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// The intervals of supervision in a run with simulated disks, and in one without.
const SUPERVISION_WITH_DISKS: Duration = Duration::from_millis(200);
const SUPERVISION: Duration = Duration::from_secs(1);

/// The time that a node gets to serve after a failure of its disk, in addition to the failover.
const DISK_GRACE: Duration = Duration::from_secs(2);

/// The interval at which a node with an outage is read.
const READ_INTERVAL: Duration = Duration::from_secs(1);

/// Much longer than the timeouts of the load, so that a slow node does not count as a silent one.
const READ_TIMEOUT: Duration = Duration::from_secs(5);

/// The timeout of a read before the first fault, which a silent backup delays by this much.
const FIRST_READ_TIMEOUT: Duration = Duration::from_secs(1);

/// Fewer successes do not show that writes work.
const WRITES_MIN: u64 = 3;

/// If the data of a run would need a limited link for longer than this, a stall says nothing about the system.
const TRANSFER_TIME_MAX: Duration = Duration::from_secs(60);

/// The history notes a wait for a write through limited links after this time.
const LIMIT_NOTE_DELAY: Duration = Duration::from_secs(2);

pub(super) struct Recovery<'a> {
    context: &'a RunContext<'a>,
    plan: &'a NemesisPlan<'a>,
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

impl<'a> Recovery<'a> {
    pub(super) fn new(
        context: &'a RunContext<'a>,
        plan: &'a NemesisPlan<'a>,
        narrator: &'a Narrator,
        is_over: &'a AtomicBool,
    ) -> Recovery<'a> {
        let RunContext { policy, nodes, recorder, .. } = context;
        let mut faults = FaultLog::new(plan, policy, recorder, nodes.system().groups());
        faults.narrator = Some(narrator);
        Recovery {
            faults: RefCell::new(faults),
            context,
            plan,
            is_over,
            trusts_readiness: Cell::new(true),
            error: OnceCell::new(),
            converged_ns: Cell::new(0),
            floods: RefCell::new(Floods::new(context.policy.recovery_timeout)),
        }
    }

    /// Fails if a node could not be restarted.
    pub(super) fn result(&self) -> io::Result<()> {
        self.error.get().map_or(Ok(()), |error| Err(io::Error::other(error.clone())))
    }

    /// Waits until `time`. Returns `false` if the load ends first.
    pub(crate) fn sleep_until(&self, time: Instant) -> bool {
        let interval = if self.plan.has_disks
            || self.context.policy.accepts_causes()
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

    /// Calls `poll` at each `interval` until it is done. Returns `false` if the load ends first.
    fn wait(&self, interval: Duration, mut poll: impl FnMut() -> Next) -> bool {
        while poll() == Next::Wait {
            if !self.sleep_until(Instant::now() + interval) {
                return false;
            }
        }
        true
    }

    /// Checks a condition at each `interval`. Returns whether it held within `timeout` and the load.
    pub(super) fn wait_for(
        &self,
        timeout: Duration,
        interval: Duration,
        mut holds: impl FnMut() -> bool,
    ) -> bool {
        let deadline = Instant::now() + timeout;
        let mut has_held = false;
        self.wait(interval, || {
            has_held = holds();
            if has_held || Instant::now() >= deadline { Next::Done } else { Next::Wait }
        });
        has_held && !self.is_over()
    }

    /// Reads at the nodes that the load has not reached yet. Only its behaviour before the first fault
    /// distinguishes a backup from a node that a fault has silenced.
    pub(crate) fn read_unused_nodes(&self) {
        let RunContext { policy, recorder, .. } = self.context;
        for &node in &policy.client_nodes {
            let availability = recorder.availability();
            let is_unused = !availability.nodes.contains_key(&node);
            if is_unused
                && policy.must_serve(node, &availability)
                && !self.answers(NodeId(node), FIRST_READ_TIMEOUT)
            {
                recorder.fail_before_faults(NodeId(node));
            }
        }
    }

    /// Waits until the system has recovered from all faults so far. Returns whether the next fault may
    /// start.
    pub(crate) fn await_recovery(&self) -> bool {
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
    pub(crate) fn await_every_node(&self) -> bool {
        if self.trusts_readiness.get() {
            self.await_readiness();
        }
        self.await_end_of_outages();
        let has_shown_enough = self.plan.ends_at_violation && self.context.has_seen_violation();
        !self.is_over() && !has_shown_enough
    }

    /// Waits until each present outage has ended, or is recorded as a failure.
    pub(crate) fn await_end_of_outages(&self) {
        let pause = |time| self.sleep_until(Instant::now() + time);
        settling::await_stable_nodes(self.context, &pause);
        self.await_service();
        self.faults.borrow_mut().set_recovery(0);
        settling::await_late_elements(self.context, &pause);
        if self.plan.awaits_convergence {
            let since_ns = self.converged_ns.replace(self.context.recorder.now_ns());
            convergence::await_last_writes(self.context, since_ns, &pause);
        }
    }

    fn await_service(&self) {
        let started_ns = self.context.recorder.now_ns();
        let mut read = Instant::now();
        self.wait(POLL_INTERVAL, || {
            let mut outages = self.outages();
            outages.retain(|(outage, _)| outage.time_ns.start <= started_ns);
            if outages.is_empty() {
                return Next::Done;
            }

            // The clients of the load may have left a node, so they would not see it recover.
            let is_late = self.deadlines().is_overdue(started_ns);
            if is_late || read.elapsed() >= READ_INTERVAL {
                outages.retain(|(outage, is_shown)| self.is_confirmed(outage.part, *is_shown));
                read = Instant::now();
            }
            if is_late {
                let Some((outage, _)) = outages.into_iter().next() else { return Next::Done };
                self.report(outage.part, outage.time_ns.start, outage.last_error);
            }
            Next::Wait
        });
    }

    /// Waits until writes succeed during the fault of a step. If they keep failing, the supervision ends the load.
    pub(crate) fn await_progress(&self, step: usize) {
        let RunContext { policy, recorder, .. } = self.context;
        if recorder.availability().writes.served > 0 {
            // Clients with long timeouts need more than the recovery timeout to try often enough.
            let has_progress = || !self.faults.borrow().lacks_progress(step);
            self.wait_for(2 * policy.recovery_timeout, POLL_INTERVAL, has_progress);
        }
        self.faults.borrow_mut().end_hold(step);
    }

    /// Whether a failed disk or a change of members may keep a node from working.
    pub(crate) fn has_lasting_damage(&self) -> bool {
        let nodes = self.context.nodes;
        nodes.changing().is_some()
            || !nodes.given_up().is_empty()
            || nodes.ids().into_iter().any(|id| nodes.has_met_disk_failure(id))
    }

    /// Waits for a write to succeed while links are limited. Records a failure if none does in the recovery
    /// timeout, plus the time in which such a link carries all values that clients have written or read.
    pub(crate) fn await_write_through(&self, bottleneck: Bottleneck) {
        let RunContext { load, nodes, recorder, .. } = self.context;
        // Reads that return many large values could fill the links, and their sizes are not counted.
        let has_large_reads =
            load.value_bytes.is_some() && load.workload.values == Values::Collected;
        let works = recorder.availability().writes.served >= WRITES_MIN;
        if !works || has_large_reads || !self.plan.awaits_write_through {
            return;
        }

        let started_ns = recorder.now_ns();
        let mut note_at = Some(Instant::now() + LIMIT_NOTE_DELAY);
        self.wait(POLL_INTERVAL, || {
            let moved_bytes = self.moved_bytes();
            let transfer_time = bottleneck.time_for(COPIES_PER_LINK_MAX * moved_bytes);
            if recorder.availability().writes.served_ns > Some(started_ns)
                || transfer_time > TRANSFER_TIME_MAX
                || self.has_lasting_damage()
            {
                return Next::Done;
            }

            if note_at.take_if(|note_at| *note_at <= Instant::now()).is_some() {
                recorder.note("the links stay limited until a write succeeds");
            }
            if !self.deadlines().is_overdue(started_ns + transfer_time.as_nanos() as u64) {
                return Next::Wait;
            }
            if let Some(outage) = self.failing(Part::AllKeys(Function::Writes))
                && !nodes.is_frozen()
            {
                self.context.add_failure(Fact::LinksCongested {
                    since_ns: outage.time_ns.start,
                    waited_ns: recorder.now_ns() - started_ns,
                    bottleneck,
                    moved_bytes,
                    error: outage.last_error,
                });
            }
            Next::Done
        });
    }

    fn await_readiness(&self) {
        let RunContext { nodes, recorder, .. } = self.context;
        let started_ns = recorder.now_ns();
        for id in nodes.ids() {
            let continues = self.wait(POLL_INTERVAL, || {
                let Some(error) = nodes.why_not_ready(id) else { return Next::Done };
                if self.deadlines().is_overdue(started_ns) {
                    let usage = recorder.availability().nodes.remove(&id.0).unwrap_or_default();
                    if usage.served_ns > Some(started_ns) {
                        self.trusts_readiness.set(false);
                        return Next::Done;
                    }
                    let part = Part::Node(id.0);
                    let since_ns =
                        self.failing(part).map_or(started_ns, |outage| outage.time_ns.start);
                    self.report(part, since_ns, error);
                }
                Next::Wait
            });
            if !continues || !self.trusts_readiness.get() {
                return;
            }
        }
    }

    fn await_each_function(&self) -> bool {
        let RunContext { policy, recorder, facts, .. } = self.context;
        let before = recorder.totals().ok;
        let absent = || absent_function(policy, &before, &recorder.totals().ok);
        self.wait_for(policy.pace.coverage_timeout, POLL_INTERVAL, || absent().is_none());
        if self.is_over() {
            return false;
        }
        let Some(function) = absent() else { return true };
        facts.add(Fact::FunctionStalled { function: function.to_string() });
        false
    }

    fn check_watches(&self) {
        const WATCHES_MIN: u64 = 10;
        let RunContext { policy, recorder, .. } = self.context;
        for StaleWatches { node, count, first_ns, last_ns } in recorder.stale_watches() {
            // A node first waits for a new leader, and then for a few more election timeouts.
            let has_lasted =
                |since_ns| last_ns.saturating_sub(since_ns) > 2 * policy.outage_max_ns();
            if count >= WATCHES_MIN
                && has_lasted(first_ns)
                && has_lasted(self.faults.borrow().may_lag_until_ns())
                && self.plan.checks_watches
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
        let RunContext { policy, nodes, proxy, recorder, .. } = self.context;
        // In a deterministic run, healthy links bypass the switch, and take no time.
        if !quorate_scheduler::guest::is_scheduled() {
            self.floods.borrow_mut().sample(Instant::now(), || proxy.delivered_bytes());
        }
        self.end_load_on_error(self.context.restart_after_accepted_exits());
        if self.plan.has_disks || nodes.has_supervisor() {
            self.end_load_on_error(nodes.supervise(Some(&self.health())));
        }

        // The user may keep a node down for as long as the load lasts.
        if policy.has_outside_faults {
            return;
        }
        self.check_watches();
        let deadlines = self.deadlines();
        if let Some(outage) = recorder
            .with_service(|service, _| progress::stalled_progress(policy, service, deadlines))
            && !self.is_over()
            && !nodes.is_frozen()
        {
            let key = outage.keys.iter().flatten().next();
            let part =
                key.map_or(Part::AllKeys(outage.function), |key| Part::Key(outage.function, *key));
            let error =
                self.failing(part).map(|failing| failing.last_error).or(recorder.last_error());
            self.context
                .add_failure(Fact::ProgressStalled { outage, error: error.unwrap_or_default() });
        }
        let (_, Some(calm_since)) = recorder.latest() else { return };
        let calm_ns = (calm_since - recorder.started()).as_nanos() as u64;
        if self.is_over() || !deadlines.is_overdue(calm_ns) {
            return;
        }
        for (outage, is_shown) in self.outages() {
            if deadlines.is_overdue(outage.time_ns.start)
                && self.is_confirmed(outage.part, is_shown)
            {
                return self.report(outage.part, outage.time_ns.start, outage.last_error);
            }
        }
    }

    fn health(&self) -> Health {
        let RunContext { policy, recorder, .. } = self.context;
        let (written, calm_since) = recorder.latest();
        let served = recorder.availability().nodes.into_iter().filter_map(|(node, usage)| {
            Some((NodeId(node), recorder.started() + Duration::from_nanos(usage.served_ns?)))
        });
        Health {
            calm_since,
            // Without a client, only the readiness of a node shows that it serves.
            written: if policy.has_client() { written } else { Instant::now() },
            served: served.collect(),
            grace: DISK_GRACE + policy.failover,
        }
    }

    /// See [`progress::failing_parts`].
    fn outages(&self) -> Vec<(Outage, bool)> {
        let RunContext { policy, nodes, recorder, .. } = self.context;
        let availability = recorder.availability();
        let changing = nodes.changing().map(|id| id.0);
        recorder.with_service(|service, now_ns| {
            progress::failing_parts(policy, &availability, changing, service, now_ns)
        })
    }

    fn failing(&self, part: Part) -> Option<Outage> {
        self.context.recorder.with_service(|service, now_ns| service.failing(part, now_ns))
    }

    fn deadlines(&self) -> Deadlines {
        let RunContext { policy, recorder, facts, .. } = self.context;
        let restarted_ns = facts.latest_ns(|fact| {
            matches!(fact, Fact::NodeExited { .. } | Fact::NodeUnresponsive { .. })
        });
        Deadlines {
            timeout_ns: policy.recovery_ns(),
            restarted_ns: restarted_ns.unwrap_or(0),
            now_ns: recorder.now_ns(),
        }
    }

    /// Whether the outage of a part still lasts. Ends that of a node which answers a read. `is_shown`: whether the
    /// load alone shows the outage.
    fn is_confirmed(&self, part: Part, is_shown: bool) -> bool {
        match part {
            Part::Node(node) if !self.context.policy.has_maelstrom_nodes() => {
                let serves = self.answers(NodeId(node), READ_TIMEOUT);
                if serves {
                    self.context.recorder.record(Event::NodeServed(node));
                }
                !serves
            }
            _ => is_shown,
        }
    }

    /// Whether a node answers a read of a key of the load. The read is not recorded.
    fn answers(&self, id: NodeId, timeout: Duration) -> bool {
        let Some(read) = self.context.load.workload.plain_read() else {
            return self.context.nodes.is_ready(id);
        };
        match self.context.extra_client(id, true, timeout) {
            Ok(mut client) => client.perform(0, &read(0)).is_ok(),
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
        let node = if let Part::Node(node) = part { Some(NodeId(node)) } else { None };
        let error = self.with_flood(node, error);
        self.context.add_failure(match node {
            Some(id) => {
                Fact::NodeSilent { node: id.0, since_ns, error, log_tail: nodes.log_tail(id) }
            }
            None => Fact::WritesStalled { since_ns, error },
        });
    }

    /// Extends the error of an outage by the flood that may have caused it.
    fn with_flood(&self, node: Option<NodeId>, error: String) -> String {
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

    pub(super) fn is_over(&self) -> bool {
        self.is_over.load(Ordering::Relaxed) || self.context.has_failure()
    }
}
