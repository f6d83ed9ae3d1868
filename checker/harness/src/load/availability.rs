//! Measures how well a system serves its load: at each node, during each fault, and with how much
//! concurrency. Totals alone would hide a node that never works. Times are nanoseconds since the
//! start of the run.

use std::collections::{BTreeMap, BTreeSet};

use quorate_client::wire::NodeId;
use serde::{Deserialize, Serialize};

use super::Outages;
use super::stalls::WriteStalls;
use crate::client::Refusal;
use crate::workloads::{Completion, Function};

/// The error of a `cas` whose client does not know the value that it found. This text is part of the
/// documented protocol of client programs.
pub(super) const MISMATCH_ERROR: &str = "the key has another value";

/// A node that takes this many turns with others, without a failure, is not just a new leader.
const TURNS_MIN: u32 = 10;

/// The values of keys do not explain more refused writes in a row.
const REFUSALS_MAX: u64 = 20;

/// How well a system has served so far.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Availability {
    /// The operations of the load at each node, by its id.
    pub nodes: BTreeMap<u16, Service>,
    /// The writes of the load at all nodes together.
    pub writes: Service,
    /// The nodes that have accepted a write of the load.
    pub writers: BTreeSet<u16>,
    /// Whether nodes took turns at accepting writes before the first fault.
    pub had_several_writers: bool,
    /// Whether a node has refused a write before the first fault.
    pub had_refused_write: bool,
    /// Number of operations of the load that have a definite outcome.
    pub answered: u64,
    /// Number of those that overlapped another one of them.
    pub overlapping: u64,
    /// The operations that did not succeed, by the name of their function.
    pub failures: BTreeMap<String, Failures>,
    /// The times without a write.
    pub write_outages: Outages,
    /// The times in which a node did not answer, by its id.
    pub node_outages: BTreeMap<u16, Outages>,
}

/// The operations of one function that did not succeed.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Failures {
    /// Number of those that found another value than they expected.
    pub mismatches: u64,
    /// Number of the others.
    pub errors: u64,
    /// Number of the `errors` in which a node only said that it does not lead.
    #[serde(default)]
    pub redirects: u64,
    /// The reason of the latest error.
    pub last_error: String,
}

/// The successes and the outages of one class of operations.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Service {
    /// Number of operations that were served.
    pub served: u64,
    /// When the latest of them was invoked.
    pub served_ns: Option<u64>,
    /// Whether an operation has failed that was invoked before the first fault.
    pub failed_before_faults: bool,
    /// Of a node: whether it has served while other nodes did.
    pub served_beside_others: bool,
    /// The failures since the latest success.
    pub outage: Option<Outage>,
    /// The longest time with only failures while no fault was active.
    pub calm_outage_max_ns: u64,
    /// Of a node: how often it has served just after another node, since its latest failure.
    #[serde(skip)]
    turns: u32,
}

/// Failures without a success between them.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Outage {
    /// When the first one was invoked, or the latest success if that came later.
    pub since_ns: u64,
    /// Number of failures since the latest fault was healed.
    pub calm_failures: u64,
    /// The reason of the latest one.
    pub last_error: String,
}

/// The writes that were invoked after a fault took effect, and completed before it was healed.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub struct WritesDuringFault {
    /// When the first one succeeded.
    pub first_ok_ns: Option<u64>,
    /// Number of those that did not succeed.
    pub failed: u64,
}

/// A completed operation.
pub(super) struct Reply<'a> {
    pub function: &'a Function,
    pub is_write: bool,
    /// Whether it takes a lock, which may stay taken for long.
    pub is_lock: bool,
    pub node: Option<NodeId>,
    pub completion: &'a Completion,
    pub refusal: Option<Refusal>,
}

/// Computes the [`Availability`] from the events of a run, in their order.
#[derive(Default)]
pub(super) struct Tracker {
    availability: Availability,
    /// When the pending operation of each process of the load was invoked.
    pending: BTreeMap<u64, u64>,
    /// The time of the latest definite outcome, and whether its operation counts as overlapping.
    latest_answer: Option<(u64, bool)>,
    /// The node of the latest success.
    latest_node: Option<NodeId>,
    /// The node of the latest successful write.
    latest_writer: Option<NodeId>,
    /// Number of the writes since then that may have been refused because of their keys.
    refusals: u64,
    first_fault_ns: Option<u64>,
    healed_ns: u64,
    active_faults: usize,
    /// When each active fault took effect, by its number.
    effective_since: BTreeMap<usize, u64>,
    writes_during: BTreeMap<usize, WritesDuringFault>,
    pub stalls: WriteStalls,
}

impl Availability {
    /// Number of the operations that correctly failed because their key had another value.
    pub fn mismatches(&self) -> u64 {
        self.failures.values().map(|failures| failures.mismatches).sum()
    }

    /// Number of the operations that a node correctly refused because it does not lead.
    pub fn redirects(&self) -> u64 {
        self.failures.values().map(|failures| failures.redirects).sum()
    }
}

impl Tracker {
    pub fn availability(&self) -> &Availability {
        &self.availability
    }

    pub fn writes_during(&self, fault: usize) -> WritesDuringFault {
        self.writes_during.get(&fault).copied().unwrap_or_default()
    }

    pub fn start_fault(&mut self, now_ns: u64) {
        self.first_fault_ns.get_or_insert(now_ns);
        self.active_faults += 1;
    }

    pub fn confirm_fault(&mut self, fault: usize, now_ns: u64) {
        self.effective_since.insert(fault, now_ns);
    }

    pub fn heal_fault(&mut self, fault: usize, now_ns: u64) {
        self.effective_since.remove(&fault);
        self.active_faults = self.active_faults.saturating_sub(1);
        self.healed_ns = now_ns;

        let Availability { nodes, writes, .. } = &mut self.availability;
        for service in nodes.values_mut().chain([writes]) {
            if let Some(outage) = &mut service.outage {
                outage.calm_failures = 0;
            }
        }
    }

    pub fn end_outage(&mut self, node: NodeId) {
        self.availability.nodes.entry(node.0).or_default().outage = None;
    }

    pub fn fail_before_faults(&mut self, node: NodeId) {
        self.availability.nodes.entry(node.0).or_default().failed_before_faults = true;
    }

    pub fn invoke(&mut self, process: u64, now_ns: u64) {
        self.pending.insert(process, now_ns);
    }

    /// When the pending operation of a process of the load was invoked.
    pub fn invoked_ns(&self, process: u64) -> Option<u64> {
        self.pending.get(&process).copied()
    }

    pub fn complete(&mut self, process: u64, now_ns: u64, reply: &Reply<'_>) {
        let error = match reply.completion {
            Completion::NotExecuted(_) if reply.refusal == Some(Refusal::Mismatch) => None,
            Completion::NotExecuted(error) | Completion::Indeterminate(error) => {
                Some(error.as_str())
            }
            Completion::Ok(_) | Completion::Mismatch(_) => None,
        };
        if !reply.completion.is_ok() {
            self.count_failure(reply, error);
        }

        let Some(invoked_ns) = self.pending.remove(&process) else { return };
        let is_answered = !matches!(reply.completion, Completion::Indeterminate(_));
        if is_answered {
            self.count_overlap(invoked_ns, now_ns);
        }
        if reply.is_write {
            self.count_write_during_faults(invoked_ns, now_ns, reply.completion.is_ok());
        }
        if reply.is_write && reply.completion.is_ok() {
            self.stalls.serve_write(reply.node, invoked_ns..now_ns);
            self.refusals = 0;
        } else {
            let is_refused = error.is_some() && is_answered && reply.function.may_be_refused;
            self.refusals += u64::from(is_refused && !reply.is_lock);
            let has_failed = error.is_some() && (!is_refused || self.refusals > REFUSALS_MAX);
            self.stalls.complete(process, has_failed, now_ns);
        }
        match error {
            None => self.count_served(invoked_ns, reply),
            // The key may be the cause, as a lock that is taken.
            Some(_) if is_answered && reply.function.may_be_refused => return,
            Some(error) => self.count_unserved(invoked_ns, now_ns, reply, error),
        }

        if reply.is_write {
            self.availability.write_outages.add(invoked_ns..now_ns, error.is_none());
        }
        if let Some(node) = reply.node {
            let outages = self.availability.node_outages.entry(node.0).or_default();
            outages.add(invoked_ns..now_ns, error.is_none() || reply.refusal.is_some());
        }
    }

    fn count_failure(&mut self, reply: &Reply<'_>, error: Option<&str>) {
        let failures =
            self.availability.failures.entry(reply.function.name.to_string()).or_default();
        if let Some(error) = error.filter(|error| *error != MISMATCH_ERROR) {
            failures.errors += 1;
            let is_refused = matches!(reply.completion, Completion::NotExecuted(_));
            failures.redirects +=
                u64::from(is_refused && reply.refusal == Some(Refusal::NotLeader));
            failures.last_error = error.to_string();
        } else {
            failures.mismatches += 1;
        }
    }

    fn count_overlap(&mut self, invoked_ns: u64, now_ns: u64) {
        let overlapped = self.latest_answer.filter(|(answered_ns, _)| *answered_ns > invoked_ns);
        if let Some((_, is_counted)) = overlapped {
            self.availability.overlapping += if is_counted { 1 } else { 2 };
        }
        self.availability.answered += 1;
        self.latest_answer = Some((now_ns, overlapped.is_some()));
    }

    fn count_write_during_faults(&mut self, invoked_ns: u64, now_ns: u64, is_ok: bool) {
        for (&fault, &since_ns) in &self.effective_since {
            if invoked_ns < since_ns {
                continue;
            }
            let writes = self.writes_during.entry(fault).or_default();
            if is_ok {
                writes.first_ok_ns.get_or_insert(now_ns);
            } else {
                writes.failed += 1;
            }
        }
    }

    fn count_served(&mut self, invoked_ns: u64, reply: &Reply<'_>) {
        if reply.is_write && reply.completion.is_ok() {
            self.availability.writes.serve(invoked_ns);
            if let Some(node) = reply.node {
                self.count_writer(node);
            }
        }
        let Some(node) = reply.node else { return };
        let service = self.availability.nodes.entry(node.0).or_default();
        service.serve(invoked_ns);
        if self.latest_node.replace(node) != Some(node) {
            service.turns = service.turns.saturating_add(1);
            service.served_beside_others |= service.turns >= TURNS_MIN;
        }
    }

    fn count_writer(&mut self, node: NodeId) {
        let has_written_before = !self.availability.writers.insert(node.0);
        let follows_another = self.latest_writer.replace(node) != Some(node);
        // During and after a fault, two leaders may accept writes, of which one steps down later.
        if has_written_before && follows_another && self.first_fault_ns.is_none() {
            self.availability.had_several_writers = true;
        }
    }

    fn count_unserved(&mut self, invoked_ns: u64, now_ns: u64, reply: &Reply<'_>, error: &str) {
        let is_refused = matches!(reply.completion, Completion::NotExecuted(_));
        if reply.is_write && is_refused && self.first_fault_ns.is_none() {
            self.availability.had_refused_write = true;
        }

        let Availability { nodes, writes, .. } = &mut self.availability;
        let of_node = reply.node.map(|node| nodes.entry(node.0).or_default());
        for service in of_node.into_iter().chain(reply.is_write.then_some(writes)) {
            service.turns = 0;
            service.failed_before_faults |=
                self.first_fault_ns.is_none_or(|first| invoked_ns < first);
            let outage = service.outage.get_or_insert(Outage {
                since_ns: invoked_ns.max(service.served_ns.unwrap_or(0)),
                calm_failures: 0,
                last_error: String::new(),
            });
            outage.last_error = error.to_string();
            if self.active_faults == 0 {
                outage.calm_failures += 1;
                let lasted_ns = now_ns - outage.since_ns.max(self.healed_ns);
                service.calm_outage_max_ns = service.calm_outage_max_ns.max(lasted_ns);
            }
        }
    }
}

impl Service {
    fn serve(&mut self, invoked_ns: u64) {
        self.served += 1;
        self.served_ns = self.served_ns.max(Some(invoked_ns));
        self.outage = None;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::workloads::register;

    const OK: Completion = Completion::DONE;
    const TIMEOUT: Completion = Completion::Indeterminate(String::new());

    /// Completes a write at a node.
    fn write(
        tracker: &mut Tracker,
        node: u16,
        times: std::ops::Range<u64>,
        completion: &Completion,
    ) {
        let function = register::write(0, String::new()).function;
        let node = Some(NodeId(node));
        tracker.invoke(0, times.start);
        tracker.complete(
            0,
            times.end,
            &Reply { function, is_write: true, is_lock: false, node, completion, refusal: None },
        );
    }

    #[test]
    fn operation_that_timed_out_overlaps_nothing() {
        let mut tracker = Tracker::default();
        write(&mut tracker, 1, 1..2, &OK);
        write(&mut tracker, 2, 0..4, &TIMEOUT);
        write(&mut tracker, 1, 3..5, &OK);
        assert_eq!(tracker.availability.overlapping, 0);
        write(&mut tracker, 1, 4..6, &OK);
        write(&mut tracker, 1, 4..7, &OK);
        assert_eq!((tracker.availability.overlapping, tracker.availability.answered), (3, 4));
    }

    #[test]
    fn write_that_was_in_flight_does_not_count_for_a_fault() {
        let mut tracker = Tracker::default();
        tracker.start_fault(10);
        tracker.confirm_fault(0, 12);
        write(&mut tracker, 1, 11..13, &OK);
        assert_eq!(tracker.writes_during(0).first_ok_ns, None);
        write(&mut tracker, 1, 14..15, &OK);
        assert_eq!(tracker.writes_during(0).first_ok_ns, Some(15));
    }

    #[test]
    fn outage_counts_only_while_no_fault_is_active() {
        let mut tracker = Tracker::default();
        tracker.start_fault(10);
        write(&mut tracker, 2, 11..90, &TIMEOUT);
        tracker.heal_fault(0, 100);
        write(&mut tracker, 1, 101..102, &OK);
        write(&mut tracker, 2, 110..130, &TIMEOUT);
        assert_eq!(tracker.availability.nodes[&2].calm_outage_max_ns, 30);
        assert_eq!(tracker.availability.writes.calm_outage_max_ns, 20);
    }

    #[test]
    fn only_turns_before_the_first_fault_show_several_writers() {
        for (before, after, expected) in [
            (&[1, 2, 1][..], &[][..], true),
            (&[1, 1, 2, 2], &[], false),
            (&[1], &[2, 1, 2], false),
        ] {
            let mut tracker = Tracker::default();
            for &node in before {
                write(&mut tracker, node, 0..1, &OK);
            }
            tracker.start_fault(5);
            for &node in after {
                write(&mut tracker, node, 6..7, &OK);
            }
            assert_eq!(tracker.availability.had_several_writers, expected, "{before:?} {after:?}");
        }
    }

    #[test]
    fn leaders_that_replace_each_other_do_not_serve_side_by_side() {
        for (of_follower, expected) in [(TIMEOUT, false), (OK, true)] {
            let mut tracker = Tracker::default();
            for [leader, follower] in [[1, 2], [2, 1]].repeat(20) {
                write(&mut tracker, leader, 0..1, &OK);
                write(&mut tracker, follower, 0..1, &of_follower);
            }
            assert_eq!(tracker.availability.nodes[&1].served_beside_others, expected);
        }
    }
}
