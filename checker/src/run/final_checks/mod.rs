//! The final checks of a run: heal everything, restart the nodes, read every key at every node, write
//! to the keys, run the user's last commands, and compare the replicas.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::thread;
use std::time::{Duration, Instant};

use quorate_client::wire::NodeId;
use quorate_harness::nodes;
use quorate_harness::service::Part;
use quorate_harness::workloads::bank::BANK;
use quorate_harness::workloads::counter::COUNTER;
use quorate_terminal::stdio;
use serde_json::Value as Json;

use super::context::RunContext;
use super::replicas::{convergence, settling};
use crate::error::Error;
use crate::interrupts::Interrupts;
use crate::plan::{DigestSource, FinalOperations, FinalPlan};
use crate::verdict::record::{CheckerPart, Fact};

mod balances;
mod client;
mod operations;
mod positions;
mod replicas;
mod restart;
mod settled;

/// How long a ready cluster may take to reply to an operation, or to bring all replicas up to date.
const TIMEOUT: Duration = Duration::from_secs(10);

/// Extra time per group for a change of members, because groups are changed one after another.
const CHANGE_TIME_PER_GROUP: Duration = Duration::from_millis(500);

/// The most keys that get a final write, besides one of each group.
pub(super) const WRITTEN_KEYS_MAX: usize = 32;

const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// How long the user's commands may continue after an interrupt has ended the load.
const INTERRUPTED_WAIT: Duration = Duration::from_secs(2);

/// The state that the final checks share.
struct FinalChecks<'a> {
    context: &'a RunContext<'a>,
    plan: &'a FinalPlan,
    interrupts: &'a Interrupts,
    /// Whether the interrupt has only ended the load. The next one then ends the program.
    ignores_interrupt: bool,
    /// Number of successful final reads.
    reads: Cell<u64>,
    /// Number of tries of final writes. Each has a value of its own.
    values: Cell<u64>,
    /// Number of the final processes that have started at each node.
    processes: RefCell<BTreeMap<NodeId, u64>>,
    /// For each bank, the balances on which the nodes have converged.
    balances: RefCell<BTreeMap<usize, Json>>,
}

/// Heals the cluster, checks it, and records the facts. Returns the number of successful final reads.
pub(super) fn run(context: &RunContext<'_>, plan: &FinalPlan, interrupts: &Interrupts) -> u64 {
    // A user who has interrupted a run does not want to sit through a wait before its final reads.
    let has_wait = matches!(context.policy.final_operations, FinalOperations::ReadsAfter(_))
        || context.policy.lag_max.is_some()
        || context.policy.awaits_convergence;
    let checks = FinalChecks {
        context,
        plan,
        interrupts,
        ignores_interrupt: interrupts.received() && !has_wait,
        reads: Cell::new(0),
        values: Cell::new(0),
        processes: RefCell::default(),
        balances: RefCell::default(),
    };

    if checks.ignores_interrupt {
        // It may have come just after the load.
        context.facts.add_once(Fact::LoadInterrupted);
    }
    if let Err(error) = checks.run()
        && !context.check_aborted()
    {
        context
            .facts
            .add(Fact::CheckerFailed { part: CheckerPart::FinalChecks, error: error.to_string() });
    }
    if checks.is_interrupted() {
        context.facts.add(Fact::FinalChecksInterrupted);
    }
    checks.reads.get()
}

impl FinalChecks<'_> {
    fn run(&self) -> Result<(), Error> {
        let RunContext { policy, nodes, .. } = self.context;
        if !self.heal()? {
            return Ok(());
        }
        // Before the reads, so that they depend on the new disk.
        self.await_member_change();
        if let Some(commands) = self.context.commands {
            let started = Instant::now();
            let is_late = || self.ignores_interrupt && started.elapsed() > INTERRUPTED_WAIT;
            commands.end_running(&|| self.is_cancelled() || is_late());
        }

        if self.may_restart()
            && policy.final_operations.has_writes()
            && policy.lag_max.is_none()
            && !self.plan.restarts.is_empty()
        {
            operations::write_before_restart(self)?;
        }
        if self.may_restart() && !restart::run(self)? {
            return Ok(());
        }

        // The final reads of a counter must follow all its additions.
        let writes_first = policy.lag_max.is_some() && *self.context.load.workload == COUNTER;
        if writes_first {
            operations::write(self)?;
        }
        if !self.settle()? {
            self.context.record_exits();
            return Ok(());
        }
        match policy.final_operations {
            FinalOperations::None => {}
            FinalOperations::Writes => operations::write(self)?,
            FinalOperations::ReadsAndWrites if writes_first => operations::read(self)?,
            FinalOperations::ReadsAndWrites => operations::read_and_write(self)?,
            FinalOperations::ReadsAfter(wait) => settled::read(self, wait)?,
        }
        if let Some(commands) = self.context.commands
            && !self.ignores_interrupt
        {
            commands.run_last(&|| self.is_cancelled());
        }
        let has_difference =
            self.context.facts.any(|fact| matches!(fact, Fact::ReplicasDiffer { .. }));
        if nodes.given_up().is_empty() && !has_difference {
            if policy.digests == DigestSource::Status {
                replicas::compare(self);
            } else if policy.digests == DigestSource::Field {
                positions::compare(self)?;
            }
        }
        self.context.record_exits();
        Ok(())
    }

    /// Waits for supervised nodes, and for writes that may show late. Returns whether the final reads can follow.
    fn settle(&self) -> Result<bool, Error> {
        let RunContext { load, policy, nodes, .. } = self.context;
        let pause = |time| {
            thread::sleep(time);
            nodes.supervise(None).is_ok() && nodes.ended().is_empty() && !self.is_cancelled()
        };
        if !self.ignores_interrupt && !self.context.has_failure() {
            settling::await_stable_nodes(self.context, &pause);
            convergence::await_last_writes(self.context, 0, &pause);
        }
        if *load.workload == BANK && !self.ignores_interrupt {
            balances::await_transfers(self)?;
        }
        if policy.lag_max.is_none() {
            return Ok(true);
        }

        settling::await_late_elements(self.context, &pause);
        if *load.workload == COUNTER {
            // Adds with an unknown outcome leave open when a sum is complete.
            let end = Instant::now() + policy.recovery_timeout;
            while Instant::now() < end && pause(10 * POLL_INTERVAL) {}
        }
        Ok(pause(Duration::ZERO))
    }

    /// Whether nothing has gone wrong so far, which a restart could hide.
    fn may_restart(&self) -> bool {
        !self.context.has_failure()
            && !self.context.has_seen_violation()
            && !self.plan.has_final_crash
            && self.context.nodes.given_up().is_empty()
            && !self.ignores_interrupt
            && !self.context.commands.is_some_and(|commands| commands.forbids_restart())
    }

    /// Heals the network, and starts the nodes that have exited, to read their data. Returns whether
    /// the checks can continue.
    fn heal(&self) -> Result<bool, Error> {
        let RunContext { policy, nodes, proxy, recorder, .. } = self.context;
        if self.context.check_aborted() {
            return Ok(false);
        }
        if policy.has_outside_faults {
            return Ok(self.await_running_nodes());
        }
        proxy.heal();
        // Otherwise a node has exited only just now, and the start below must record that.
        if self.context.has_failure() {
            if policy.has_maelstrom_nodes() && !nodes.ended().is_empty() {
                return Ok(false);
            }
            nodes.forget_ended();
        }

        let can_continue = self.start_all()?;
        if can_continue {
            recorder.note("all is healed");
        }
        Ok(can_continue)
    }

    /// Waits until each node of a running cluster has served again. Returns whether some node has, whose
    /// reads may still show a lost write.
    fn await_running_nodes(&self) -> bool {
        let RunContext { policy, nodes, recorder, .. } = self.context;
        let started = Instant::now();
        let load_end_ns = recorder.now_ns();
        for id in nodes.ids() {
            let mut is_announced = false;
            while !self.is_cancelled()
                && !self.was_silent(id)
                && let Some(error) = nodes.why_not_ready(id)
            {
                let Some(left) = policy.recovery_timeout.checked_sub(started.elapsed()) else {
                    let outage = recorder
                        .with_service(|service, now_ns| service.failing(Part::Node(id.0), now_ns));
                    let since_ns = outage.map_or(load_end_ns, |outage| outage.time_ns.start);
                    self.add_failure(Fact::NodeSilent {
                        node: id.0,
                        since_ns,
                        error,
                        log_tail: String::new(),
                    });
                    break;
                };
                if !std::mem::replace(&mut is_announced, true) {
                    stdio::print_error(format_args!(
                        "the load is over; the final reads wait up to {:.0} s for n{}",
                        left.as_secs_f64(),
                        id.0
                    ));
                }
                thread::sleep(10 * POLL_INTERVAL);
            }
        }
        nodes.ids().into_iter().any(|id| !self.was_silent(id))
    }

    /// Starts all nodes, and waits until they are ready. Returns whether the checks can continue.
    fn start_all(&self) -> Result<bool, Error> {
        // A node that was silent for the recovery timeout gets no second one.
        let is_hopeless = |id, _: &str| self.is_cancelled() || self.was_silent(id);
        match self.context.nodes.start_all_or_cancel(&is_hopeless) {
            Ok(()) => return Ok(self.has_enough_nodes()),
            Err(nodes::Error::Ended { .. }) => self.context.record_exits(),
            Err(error @ nodes::Error::NotReady { id, .. }) => {
                self.context.add_failure(Fact::NodeNotReady {
                    node: id.0,
                    fatal_message: error.fatal_message(),
                    error: error.to_string(),
                });
            }
            Err(nodes::Error::Cancelled) => {}
            Err(error) => return Err(error.into()),
        }
        Ok(false)
    }

    fn await_member_change(&self) {
        let nodes = self.context.nodes;
        let groups = nodes.system().groups().len() as u32;
        let deadline = Instant::now() + TIMEOUT + CHANGE_TIME_PER_GROUP * groups;
        while let Some(id) = nodes.changing()
            && !self.is_cancelled()
            && nodes.given_up().is_empty()
        {
            if Instant::now() >= deadline {
                return self.context.add_failure(Fact::MemberChangeUnfinished { node: id.0 });
            }
            thread::sleep(POLL_INTERVAL);
        }
    }

    /// Whether the system must work without the nodes that were given up.
    fn has_enough_nodes(&self) -> bool {
        let RunContext { policy, nodes, .. } = self.context;
        let given_up = nodes.given_up();
        let has_client_node =
            policy.client_nodes.iter().any(|node| !given_up.contains(&NodeId(*node)));
        given_up.is_empty()
            || (self.plan.survives_minority && nodes.has_quorum_left() && has_client_node)
    }

    fn was_silent(&self, id: NodeId) -> bool {
        self.context
            .facts
            .any(|fact| matches!(fact, Fact::NodeSilent { node, .. } if *node == id.0))
    }

    /// Records the failure of a final operation, unless its tries were cut short.
    fn add_failure(&self, fact: Fact) {
        if !self.is_cancelled() {
            self.context.add_failure(fact);
        }
    }

    fn next_value(&self) -> u64 {
        self.values.replace(self.values.get() + 1)
    }

    fn count_read(&self) {
        self.reads.set(self.reads.get() + 1);
    }

    fn is_interrupted(&self) -> bool {
        self.interrupts.received() && !self.ignores_interrupt
    }

    fn is_cancelled(&self) -> bool {
        self.is_interrupted() || self.context.check_aborted() || !self.has_enough_nodes()
    }
}
