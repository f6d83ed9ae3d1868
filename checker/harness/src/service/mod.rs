//! Measures the service of a system: turns the events of a run into one list of outages.
//!
//! ```text
//!   writes of k1    ok ─── fail ── waits ────── fail ─── ok
//!                          ^ start              ^ unserved_ns   ^ end
//! ```
//! An outage starts with the first attempt that fails or has to wait, and ends with the next success. Time in which no
//! client tries is not an outage. So the [`Prober`] chooses further attempts wherever the load leaves no evidence.
//!
//! The inputs are [`Event`]s with their times, in nanoseconds since the start of the run. The rule for progress, the
//! expectations, the waits, the narration and the results are queries of [`Service`]. This module has no clock, lock or
//! socket, and knows neither workloads nor verdicts.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

mod claims;
mod count;
mod outage;
mod prober;
mod queries;
mod silences;
#[cfg(test)]
pub(crate) mod table;
#[cfg(test)]
mod tests;
mod track;
mod window;

pub use claims::{ClaimedOutage, Proof};
pub use count::{Count, CountId};
pub use outage::{End, Function, Outage, Part};
pub use prober::{Demand, NextProbe, PROBE_CLIENTS, PROBES_PER_SECOND_MAX, Probe, Prober};
pub use queries::ListedOutage;

use count::Counts;
use track::Track;

/// A shorter wait is ordinary latency.
const STALL_NS_MIN: u64 = 60_000_000;

/// An operation may be invoked this long before the fault that stalls it, or succeed this long after that fault.
pub const IN_FLIGHT_NS: u64 = 50_000_000;

/// See [`Service::set_probe_timeout`].
const UNWATCHED_NS_MIN: u64 = 2_000_000_000;

/// Results leave out shorter outages.
pub const OUTAGE_NS_MIN: u64 = 500_000_000;

/// Something that bears on the service.
#[derive(Clone, Debug)]
pub enum Event<'a> {
    /// A process starts an operation.
    Invoked(u64, Attempt),
    /// The operation of a process ends, at this node if that is known.
    Completed(u64, Option<u16>, Evidence<'a>),
    /// A node has served a request that the history lacks.
    NodeServed(u16),
    /// A fault starts.
    FaultStarted,
    /// A fault is healed.
    FaultHealed,
    /// The nodes that the active faults take away; `None` if the system does not claim to survive those faults.
    ClaimChanged(Option<Vec<u16>>),
    /// The present claim has held since this time, at which a slow command has started its fault.
    ClaimedSince(u64),
    /// Nodes may recover from a healed fault until this time.
    RecoversUntil(u64),
    /// No further operation follows.
    LoadEnded,
}

/// An operation, as far as it matters for the service.
#[derive(Clone, Debug)]
pub struct Attempt {
    /// A transaction with any write is a write.
    pub function: Function,
    /// The shared keys that it reads or writes.
    pub keys: Vec<usize>,
    /// Its client.
    pub sender: Sender,
    /// The node to which it is sent, if that is known.
    pub node: Option<u16>,
}

/// The client of an [`Attempt`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Sender {
    /// The client of the load with this number.
    Load(u64),
    /// A client that sends the probes of the [`Prober`].
    Probe,
}

/// What a completion shows about the service.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Evidence<'a> {
    /// The operation succeeded.
    Served,
    /// The node has answered correctly, without a success: a mismatch, or a reference to the leader.
    Answered,
    /// The state of the key may explain the failure, as with a lock that is taken.
    Unclear,
    /// The operation failed or timed out, with this error.
    Failed(&'a str),
}

/// The outages of a run so far.
pub struct Service {
    /// In the order in which they were closed, each with that time.
    closed: Vec<(u64, Outage)>,
    /// The long times without a success that have ended, whether or not clients have tried.
    silences: Vec<Outage>,
    tracks: BTreeMap<Part, Track>,
    /// The parts with an attempt that has failed or is pending.
    unserved: BTreeSet<Part>,
    pending: BTreeMap<u64, (u64, Attempt)>,
    /// Never empty, and ascending.
    periods: Vec<Period>,
    counts: Counts,
    /// The clients of the load that have invoked a write.
    writers: BTreeSet<u64>,
    first_served_ns: BTreeMap<Function, u64>,
    /// The key of the latest success of each function.
    served_keys: BTreeMap<Function, usize>,
    /// The key of the latest failure of each function at a node that is not lost.
    failed_keys: BTreeMap<Function, usize>,
    /// The invocation of the latest probe at a lost node.
    lost_probe_ns: Option<u64>,
    /// If no probe tries a part for this long, the next failure starts another outage.
    unwatched_ns_max: u64,
    ended_ns: u64,
}

/// A time in which the faults stay the same.
#[derive(Clone, Default)]
struct Period {
    from_ns: u64,
    active_faults: usize,
    /// See [`Event::ClaimChanged`].
    lost_nodes: Option<Vec<u16>>,
    recovering_until_ns: u64,
}

impl Default for Service {
    fn default() -> Service {
        Service {
            closed: Vec::new(),
            silences: Vec::new(),
            tracks: BTreeMap::new(),
            unserved: BTreeSet::new(),
            pending: BTreeMap::new(),
            periods: vec![Period::default()],
            counts: Counts::default(),
            writers: BTreeSet::new(),
            first_served_ns: BTreeMap::new(),
            served_keys: BTreeMap::new(),
            failed_keys: BTreeMap::new(),
            lost_probe_ns: None,
            unwatched_ns_max: UNWATCHED_NS_MIN,
            ended_ns: u64::MAX,
        }
    }
}

impl Service {
    /// Allows for probes with this timeout. A client may need a second timeout to connect again.
    pub fn set_probe_timeout(&mut self, timeout_ns: u64) {
        self.unwatched_ns_max = UNWATCHED_NS_MIN.max(2 * timeout_ns);
    }

    /// Call it in the order of the events.
    pub fn record(&mut self, now_ns: u64, event: Event<'_>) {
        match event {
            Event::Invoked(process, attempt) => self.invoke(process, attempt, now_ns),
            Event::Completed(process, node, evidence) => {
                self.complete(process, node, evidence, now_ns)
            }
            Event::NodeServed(node) => self.serve(Part::Node(node), None, now_ns..now_ns, None),
            Event::FaultStarted => self.start_period(now_ns).active_faults += 1,
            Event::FaultHealed => {
                let period = self.start_period(now_ns);
                period.active_faults = period.active_faults.saturating_sub(1);
            }
            Event::ClaimChanged(lost_nodes) => self.start_period(now_ns).lost_nodes = lost_nodes,
            Event::ClaimedSince(since_ns) => {
                let first = self.period_at(since_ns);
                let (latest, earlier) = self.periods.split_last_mut().expect("there is one");
                for period in
                    earlier.iter_mut().skip(first).filter(|period| period.lost_nodes.is_none())
                {
                    period.lost_nodes.clone_from(&latest.lost_nodes);
                }
            }
            Event::RecoversUntil(until_ns) => {
                self.periods.last_mut().expect("there is one").recovering_until_ns = until_ns;
            }
            Event::LoadEnded => self.ended_ns = now_ns,
        }
    }

    /// Counts the operations of a function that are invoked from the start of `time_ns` on.
    pub fn start_count(&mut self, function: Function, time_ns: Range<u64>) -> CountId {
        self.counts.start(function, time_ns)
    }

    /// Leaves a count as it is from now on.
    pub fn stop_count(&mut self, id: CountId) {
        self.counts.stop(id);
    }

    /// The numbers so far.
    pub fn count(&self, id: CountId) -> Count {
        self.counts.get(id)
    }

    /// When the pending operation of a process was invoked.
    pub fn invoked_ns(&self, process: u64) -> Option<u64> {
        self.pending.get(&process).map(|(invoked_ns, _)| *invoked_ns)
    }

    fn start_period(&mut self, from_ns: u64) -> &mut Period {
        let latest = self.periods.last().expect("there is one").clone();
        self.periods.push(Period { from_ns, ..latest });
        self.periods.last_mut().expect("it was added above")
    }

    fn invoke(&mut self, process: u64, attempt: Attempt, now_ns: u64) {
        let function = attempt.function.basic();
        self.counts.invoke(function, now_ns);
        if let (Function::Writes, Sender::Load(client)) = (function, attempt.sender) {
            self.writers.insert(client);
        }

        let is_probe = attempt.sender == Sender::Probe;
        // A node that is cut off may be the only one that serves, but it need not.
        if is_probe && self.is_lost(attempt.node) {
            self.lost_probe_ns = Some(now_ns);
        } else {
            for part in self.parts_at_stake(&attempt) {
                self.close_if_unwatched(part, now_ns);
                let confirmed_ns =
                    self.track(Part::AllKeys(function)).and_then(|all| all.confirmed_ns);
                let track = self.tracks.entry(part).or_default();
                track.invoke(process, now_ns, is_probe);
                track.note_retry(confirmed_ns, now_ns);
                self.unserved.insert(part);
            }
        }
        self.pending.insert(process, (now_ns, attempt));
    }

    /// The parts that have an outage if this attempt is not served.
    fn parts_at_stake(&self, attempt: &Attempt) -> Vec<Part> {
        let Attempt { function, ref keys, sender, .. } = *attempt;
        let mut parts = Vec::new();
        if sender == Sender::Probe && function.is_dependent() {
            return vec![Part::AllKeys(function)];
        }
        // The only client sends no probe while it waits for an operation of the load.
        let is_out = self.track(Part::AllKeys(function)).and_then(Track::start_ns).is_some();
        if function.is_dependent() && is_out && self.writers.len() == 1 {
            parts.push(Part::AllKeys(function));
        }

        let function = function.basic();
        // The load may never return to a key, and half of its readers stay at a node that may be down.
        if sender == Sender::Probe {
            parts.extend(keys.iter().map(|key| Part::Key(function, *key)));
        } else if function == Function::Reads {
            return parts;
        }

        // A key that stays out while other keys are served shows nothing about those.
        let confirmed_ns = self.track(Part::AllKeys(function)).and_then(|track| track.confirmed_ns);
        let stays_out = |key: &usize| {
            let start_ns = self.track(Part::Key(function, *key)).and_then(Track::start_ns);
            start_ns.is_some() && start_ns < confirmed_ns
        };
        if !keys.iter().any(stays_out) {
            parts.push(Part::AllKeys(function));
        }
        parts
    }

    fn complete(&mut self, process: u64, node: Option<u16>, evidence: Evidence<'_>, now_ns: u64) {
        let Some((invoked_ns, attempt)) = self.pending.remove(&process) else { return };
        let function = attempt.function.basic();
        self.counts.complete(function, invoked_ns..now_ns, evidence);
        if evidence == Evidence::Served {
            self.first_served_ns.entry(function).or_insert(now_ns);
            self.first_served_ns.entry(attempt.function).or_insert(now_ns);
            self.served_keys.extend(attempt.keys.first().map(|key| (function, *key)));
        } else if matches!(evidence, Evidence::Failed(_)) && !self.is_lost(attempt.node) {
            self.failed_keys.extend(attempt.keys.first().map(|key| (function, *key)));
        }

        let keys = attempt.keys.iter().map(|key| Part::Key(function, *key));
        let dependent = attempt.function.is_dependent().then_some(Part::AllKeys(attempt.function));
        for part in keys.chain([Part::AllKeys(function)]).chain(dependent) {
            match evidence {
                Evidence::Served => self.serve(part, Some(process), invoked_ns..now_ns, node),
                Evidence::Failed(error) => self.fail(part, process, Some(error), now_ns),
                Evidence::Answered | Evidence::Unclear => self.fail(part, process, None, now_ns),
            }
        }
        // The probe of a dependent function starts with a write of its own key.
        let is_of_dependent = attempt.sender == Sender::Probe
            && attempt.function != Function::Reads
            && attempt.keys.is_empty();
        if is_of_dependent && evidence != Evidence::Served {
            for part in Function::DEPENDENT.map(Part::AllKeys) {
                self.tracks.entry(part).and_modify(|track| track.add_tried_node(node));
            }
        }

        // The node of an operation is known only now.
        let Some(part) = node.map(Part::Node) else { return };
        if evidence == Evidence::Unclear {
            return;
        }
        let track = self.tracks.entry(part).or_default();
        track.invoke(process, invoked_ns.max(track.served_ns.unwrap_or(0)), false);
        self.unserved.insert(part);
        match evidence {
            Evidence::Failed(error) => self.fail(part, process, Some(error), now_ns),
            _ => self.serve(part, Some(process), invoked_ns..now_ns, node),
        }
    }

    fn serve(&mut self, part: Part, process: Option<u64>, time_ns: Range<u64>, node: Option<u16>) {
        let now_ns = time_ns.end;
        self.close_if_unwatched(part, now_ns);
        self.silences.extend(self.silence(part, End::Served(node), now_ns));
        let outage = self.tracks.entry(part).or_default().serve(part, process, time_ns, node);
        self.unserved.remove(&part);
        if outage.as_ref().is_some_and(Outage::has_stopped_dependent_probes) {
            Function::DEPENDENT
                .into_iter()
                .for_each(|function| self.abandon(Part::AllKeys(function), now_ns));
        }
        // Even a single failure shows which keys a longer outage has included.
        let is_kept = |outage: &Outage| part.key().is_some() || outage.length_ns() >= STALL_NS_MIN;
        self.closed.extend(outage.filter(is_kept).map(|outage| (now_ns, outage)));
    }

    fn fail(&mut self, part: Part, process: u64, error: Option<&str>, now_ns: u64) {
        let period = self.periods.len() - 1;
        let Some(track) = self.tracks.get_mut(&part) else { return };
        track.fail(part, process, error, period, now_ns);
        if track.start_ns().is_none() {
            self.unserved.remove(&part);
        }
    }

    /// Two failures with a long time between them do not show that a part was out in that time.
    fn close_if_unwatched(&mut self, part: Part, now_ns: u64) {
        if self.is_unwatched(part, now_ns) {
            self.abandon(part, now_ns);
        }
    }

    fn abandon(&mut self, part: Part, now_ns: u64) {
        let outage = self.tracks.get_mut(&part).and_then(Track::abandon);
        self.closed.extend(outage.map(|outage| (now_ns, outage)));
    }

    fn is_unwatched(&self, part: Part, now_ns: u64) -> bool {
        let idle_since_ns = self.track(part).and_then(Track::idle_since_ns);
        part.needs_probes()
            && idle_since_ns.is_some_and(|since_ns| now_ns > since_ns + self.unwatched_ns_max)
    }

    fn is_lost(&self, node: Option<u16>) -> bool {
        let lost_nodes = self.periods.last().and_then(|period| period.lost_nodes.as_ref());
        lost_nodes.zip(node).is_some_and(|(lost, node)| lost.contains(&node))
    }

    fn track(&self, part: Part) -> Option<&Track> {
        self.tracks.get(&part)
    }
}
