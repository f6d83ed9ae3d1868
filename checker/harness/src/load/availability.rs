//! Counts how a system serves its load: at each node, for each function, and with how much concurrency. Totals alone
//! would hide a node that never works. Times are nanoseconds since the start of the run.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use quorate_client::wire::NodeId;
use serde::{Deserialize, Serialize};

use super::stored_outages::{StoredFailures, StoredOutages};
use crate::service::Evidence;
use crate::workloads::{Completion, Function};

/// A node that takes this many turns with others, without a failure, is not just a new leader.
const TURNS_MIN: u32 = 10;

/// The values of keys do not explain more refused writes in a row.
const REFUSALS_MAX: u64 = 20;

/// How well a system has served so far.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Availability {
    /// The operations of the load at each node, by its id.
    pub nodes: BTreeMap<u16, Usage>,
    /// The writes of the load at all nodes together.
    pub writes: Usage,
    /// The nodes that have accepted a write of the load.
    pub writers: BTreeSet<u16>,
    /// The nodes that took turns at accepting writes of the first key before the first fault.
    #[serde(default)]
    pub first_writers: BTreeSet<u16>,
    /// Whether a node has refused a write before the first fault.
    pub had_refused_write: bool,
    /// Number of operations of the load that have a definite outcome.
    pub answered: u64,
    /// Number of those that overlapped another one of them.
    pub overlapping: u64,
    /// Number of the operations `dequeue` that have returned an element.
    #[serde(default)]
    pub deliveries: u64,
    /// The operations that did not succeed, by the name of their function.
    pub failures: BTreeMap<String, Failures>,
    /// The times without a write. Only [`Availability::with_outages`] fills this and the next field.
    pub write_outages: StoredOutages,
    /// The times in which a node did not answer, by its id.
    pub node_outages: BTreeMap<u16, StoredOutages>,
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

/// The successes and the failures of one class of operations.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Usage {
    /// Number of operations that were served.
    pub served: u64,
    /// When the latest of them was invoked.
    pub served_ns: Option<u64>,
    /// Whether an operation has failed that was invoked before the first fault.
    pub failed_before_faults: bool,
    /// Of a node: whether it has served while other nodes did.
    pub served_beside_others: bool,
    #[serde(rename = "outage")]
    pub(super) failures: Option<StoredFailures>,
    /// From [`Availability::with_outages`]: the longest time with only failures while no fault was active.
    pub calm_outage_max_ns: u64,
    /// Of a node: how often it has served just after another node, since its latest failure.
    #[serde(skip)]
    turns: u32,
}

/// A completed operation.
pub(super) struct Reply<'a> {
    pub function: &'a Function,
    pub is_write: bool,
    /// Whether it takes a lock, which may stay taken for long.
    pub is_lock: bool,
    /// See [`Operation::may_be_refused`](crate::workloads::Operation::may_be_refused).
    pub may_be_refused: bool,
    pub node: Option<NodeId>,
    pub completion: &'a Completion,
    /// See [`Client::was_redirected`](crate::client::Client::was_redirected).
    pub is_redirect: bool,
}

/// Computes the [`Availability`] from the events of a run, in their order.
#[derive(Default)]
pub(super) struct Tracker {
    availability: Availability,
    /// The time of the latest definite outcome, and whether its operation counts as overlapping.
    latest_answer: Option<(u64, bool)>,
    /// The node of the latest success.
    latest_node: Option<NodeId>,
    /// Number of the writes since the latest successful one that may have been refused because of their keys.
    refusals: u64,
    first_fault_ns: Option<u64>,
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
    pub(super) fn availability(&self) -> &Availability {
        &self.availability
    }

    pub(super) fn start_fault(&mut self, now_ns: u64) {
        self.first_fault_ns.get_or_insert(now_ns);
    }

    pub(super) fn fail_before_faults(&mut self, node: NodeId) {
        self.availability.nodes.entry(node.0).or_default().failed_before_faults = true;
    }

    pub(super) fn set_first_writers(&mut self, nodes: BTreeSet<u16>, has_refusal: bool) {
        self.availability.first_writers = nodes;
        self.availability.had_refused_write |= has_refusal;
    }

    /// Counts an operation outside the load.
    pub(crate) fn complete_other(&mut self, reply: &Reply<'_>) {
        self.count_failure(reply);
    }

    /// Counts an operation of the load or a probe. Returns what it shows about the service.
    pub(super) fn complete<'a>(&mut self, time_ns: Range<u64>, reply: &Reply<'a>) -> Evidence<'a> {
        self.count_failure(reply);
        let is_answered = !matches!(reply.completion, Completion::Indeterminate(_));
        if is_answered {
            self.count_overlap(time_ns.start, time_ns.end);
        }

        let Some(error) = reply.error() else {
            self.count_served(time_ns.start, reply);
            return if reply.completion.is_ok() { Evidence::Served } else { Evidence::Answered };
        };
        // The state of a shared key may explain a refusal, as with a lock that is taken.
        if is_answered && reply.function.may_be_refused {
            self.refusals += u64::from(!reply.is_lock);
            let is_unexplained =
                !reply.may_be_refused || (!reply.is_lock && self.refusals > REFUSALS_MAX);
            return if is_unexplained { Evidence::Failed(error) } else { Evidence::Unclear };
        }
        self.count_unserved(time_ns.start, reply);
        if reply.is_redirect { Evidence::Answered } else { Evidence::Failed(error) }
    }

    fn count_failure(&mut self, reply: &Reply<'_>) {
        if reply.completion.is_ok() {
            return;
        }
        let failures =
            self.availability.failures.entry(reply.function.name.to_string()).or_default();
        if let Some(error) = reply.error() {
            failures.errors += 1;
            failures.redirects += u64::from(reply.is_redirect);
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

    fn count_served(&mut self, invoked_ns: u64, reply: &Reply<'_>) {
        if reply.is_write && reply.completion.is_ok() {
            self.availability.writes.serve(invoked_ns);
            self.refusals = 0;
            self.availability.writers.extend(reply.node.map(|node| node.0));
        }
        let has_result = matches!(reply.completion, Completion::Ok(result) if !result.is_null());
        self.availability.deliveries += u64::from(has_result && reply.function.name == "dequeue");
        let Some(node) = reply.node else { return };
        let usage = self.availability.nodes.entry(node.0).or_default();
        usage.serve(invoked_ns);
        if self.latest_node.replace(node) != Some(node) {
            usage.turns = usage.turns.saturating_add(1);
            usage.served_beside_others |= usage.turns >= TURNS_MIN;
        }
    }

    fn count_unserved(&mut self, invoked_ns: u64, reply: &Reply<'_>) {
        let is_refused = matches!(reply.completion, Completion::NotExecuted(_));
        if reply.is_write && is_refused && self.first_fault_ns.is_none() {
            self.availability.had_refused_write = true;
        }

        let Availability { nodes, writes, .. } = &mut self.availability;
        let of_node = reply.node.map(|node| nodes.entry(node.0).or_default());
        for usage in of_node.into_iter().chain(reply.is_write.then_some(writes)) {
            usage.turns = 0;
            usage.failed_before_faults |=
                self.first_fault_ns.is_none_or(|first| invoked_ns < first);
        }
    }
}

impl<'a> Reply<'a> {
    /// `None` after a success and after a mismatch.
    fn error(&self) -> Option<&'a str> {
        match self.completion {
            Completion::NotExecuted(error) | Completion::Indeterminate(error) => Some(error),
            Completion::Ok(_) | Completion::Mismatch(_) => None,
        }
    }
}

impl Usage {
    fn serve(&mut self, invoked_ns: u64) {
        self.served += 1;
        self.served_ns = self.served_ns.max(Some(invoked_ns));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::workloads::register;

    const OK: Completion = Completion::DONE;
    const TIMEOUT: Completion = Completion::Indeterminate(String::new());

    /// Completes a write at a node.
    fn write(tracker: &mut Tracker, node: u16, times: Range<u64>, completion: &Completion) {
        let function = register::write(0, String::new()).function;
        let node = Some(NodeId(node));
        let reply = Reply {
            function,
            is_write: true,
            is_lock: false,
            may_be_refused: function.may_be_refused,
            node,
            completion,
            is_redirect: false,
        };
        tracker.complete(times, &reply);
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
