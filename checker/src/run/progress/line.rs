//! Decides one line of a written schedule that waits for writes or states an expectation.
//!
//! A line fails only on evidence: an attempt that was not served at the deadline, or a forbidden success. A line
//! holds only on evidence, too, and is untested otherwise.

use std::ops::Range;

use quorate_client::wire::NodeId;
use quorate_harness::faults::Condition;
use quorate_harness::faults::written::LEADER_TIMEOUT_MS;
use quorate_harness::nodes::Ballot;
use quorate_harness::service::{
    Count, CountId, Demand, Function, IN_FLIGHT_NS, ListedOutage, OUTAGE_NS_MIN, Outage, Part,
    Service,
};

use super::demand::AGE_NS_MAX;
use crate::plan::{Policy, Probes};
use crate::verdict::observation::{LineResult, Observation};

const NS_PER_MS: u64 = 1_000_000;

/// A leader that does not report its status at the end of an expectation gets this time to do so.
const STATUS_TIMEOUT_NS: u64 = 1_000 * NS_PER_MS;

/// The longest wait for writes, however steadily they succeed: twelve hours.
const WAIT_NS_MAX: u64 = 12 * 3_600_000 * NS_PER_MS;

/// A node that claims to lead, with its ballot.
pub(in crate::run) type Leader = (NodeId, Ballot);

/// All that a line depends on, beside the service.
pub(in crate::run) struct View<'a> {
    pub policy: &'a Policy,
    /// Returns the key that is in use at a place.
    pub key_at: &'a dyn Fn(usize) -> usize,
    /// The leader of the first group, by the latest readings.
    pub leader: Option<Leader>,
    /// See [`ActiveFaults::hide_leader`](super::ActiveFaults::hide_leader).
    pub is_leader_hidden: bool,
    pub now_ns: u64,
}

pub(super) struct Line {
    number: u32,
    pub condition: Condition,
    /// When the schedule has reached the line. The count starts later, when the faults have taken effect.
    reached_ns: u64,
    count: CountId,
    /// The leader that must stay, or that must be replaced.
    leader: Option<Leader>,
    /// The number of the places, from the first, whose keys were served since the start; and when it last grew.
    confirmed: usize,
    confirmed_ns: u64,
    /// The longest time of its duration without a success, whether or not clients have tried.
    silence_ns_max: u64,
}

impl Line {
    /// `start_ns`: from the moment at which the schedule has reached the line, to that from which the durations of the
    /// faults just above it count. `earlier_leader`: the one before the latest fault.
    pub(super) fn start(
        number: u32,
        condition: Condition,
        start_ns: Range<u64>,
        earlier_leader: Option<Leader>,
        service: &mut Service,
        now_ns: u64,
    ) -> Line {
        let deadline_ns = match condition {
            Condition::Writes { .. } => u64::MAX,
            Condition::NoWrites { ms } | Condition::NoReads { ms } => start_ns.end + ms * NS_PER_MS,
            _ => {
                now_ns + condition.within_ms().or(condition.duration_ms()).unwrap_or(0) * NS_PER_MS
            }
        };
        // A virtual clock may not have moved since the latest invocation.
        let count =
            service.start_count(condition.function().unwrap_or_default(), now_ns + 1..deadline_ns);
        let leader = match condition {
            Condition::NewLeaderWithin { .. } => earlier_leader,
            _ => None,
        };
        Line {
            number,
            condition,
            reached_ns: start_ns.start,
            count,
            leader,
            confirmed: 0,
            confirmed_ns: now_ns,
            silence_ns_max: 0,
        }
    }

    /// The probes that the line needs.
    pub(crate) fn demand(&self, service: &Service) -> Option<Demand> {
        let time_ns = service.count(self.count).time_ns;
        let usual = Demand {
            since_ns: time_ns.start,
            age_ns_max: Some(AGE_NS_MAX),
            function: self.condition.function(),
            ..Demand::default()
        };
        match self.condition {
            Condition::Writes { .. } => None,
            Condition::WritesWithin { ms } | Condition::ReadsWithin { ms } => {
                Some(Demand { stagger_ns_max: Some(ms * NS_PER_MS / 4), ..usual })
            }
            Condition::Every { ms, .. } => {
                let share_ns = ms * NS_PER_MS / 4;
                Some(Demand {
                    age_ns_max: Some(share_ns.min(AGE_NS_MAX)),
                    stagger_ns_max: Some(share_ns),
                    ..usual
                })
            }
            Condition::NoWrites { .. } => Some(Demand { expects_outage: true, ..usual }),
            _ => Some(usual),
        }
    }

    /// Whether the status of all nodes must be read before the next poll.
    pub(crate) fn needs_fresh_leader(&self, service: &Service, now_ns: u64) -> bool {
        matches!(self.condition, Condition::SameLeader { .. })
            && (self.leader.is_none() || now_ns >= service.count(self.count).time_ns.end)
    }

    /// Whether the duration of the line has passed. An early failure does not shorten the duration.
    pub(super) fn is_over(&self, service: &Service, now_ns: u64) -> bool {
        let has_started = self.leader.is_some() || self.condition.function().is_some();
        self.condition.duration_ms().is_none()
            || !has_started
            || now_ns >= service.count(self.count).time_ns.end
    }

    /// Whether the line has seen a success and no outage, and only waits until each key has had its turn.
    pub(crate) fn awaits_turns(&self, service: &Service, now_ns: u64) -> bool {
        let count = service.count(self.count);
        let Some(limit_ms) = self.condition.within_ms() else { return false };
        let is_out = |outage: &Outage| {
            outage.part.function() == Some(count.function)
                && outage.length_ns() >= OUTAGE_NS_MIN.min(limit_ms * NS_PER_MS / 2)
        };
        self.condition.expects_service()
            && count.ok > 0
            && !service.outages(now_ns, now_ns).iter().any(is_out)
    }

    pub(super) fn stop(&self, service: &mut Service) {
        service.stop_count(self.count);
    }

    /// Returns the result as soon as it is known.
    pub(super) fn poll(&mut self, service: &mut Service, view: &View<'_>) -> Option<Observation> {
        let count = service.count(self.count);
        let is_due = view.now_ns >= count.time_ns.end;
        let outcome = match self.condition {
            Condition::Writes { count: wanted } => await_writes(wanted, &count, view)?,
            Condition::WritesWithin { ms } | Condition::ReadsWithin { ms } => {
                return self.poll_within(ms * NS_PER_MS, &count, service, view);
            }
            Condition::Every { ms, .. } => {
                return self.poll_every(ms * NS_PER_MS, &count, service, view);
            }
            Condition::NoWrites { .. } | Condition::NoReads { .. } if !is_due => return None,
            Condition::NoWrites { .. } | Condition::NoReads { .. } if count.ok > 0 => {
                LineResult::Failed
            }
            Condition::NoWrites { .. } | Condition::NoReads { .. } => held_if_tried(&count),
            Condition::SameLeader { ms } => {
                self.poll_same_leader(ms * NS_PER_MS, &count, service, view)?
            }
            Condition::NewLeaderWithin { .. } => self.poll_new_leader(&count, service, view)?,
        };
        Some(self.observation(outcome, &count, view))
    }

    /// The failure of a line that has held, if its fault has caused too long an outage only afterwards.
    pub(crate) fn late_failure(&self, service: &Service, view: &View<'_>) -> Option<Observation> {
        let count = service.count(self.count);
        let limit_ns = self.condition.within_ms()? * NS_PER_MS;
        let long = self.long_outages(limit_ns, &count, service, view);
        let outage = longest_sure(&long, service, view)?;
        let is_proven = service.is_proven(outage, view.policy.proof);
        is_proven.then(|| self.failure(outage, &count, service, view))
    }

    fn poll_within(
        &mut self,
        limit_ns: u64,
        count: &Count,
        service: &Service,
        view: &View<'_>,
    ) -> Option<Observation> {
        let View { policy, now_ns, .. } = *view;
        let deadline_ns = count.time_ns.end;
        let has_all_keys = self.confirm_keys(count, service, view);
        let is_back = has_all_keys && count.first_ok_ns.is_some();
        let first_ns = count.first_ok_ns.as_ref().map(|first| first.end);

        let long = self.long_outages(limit_ns, count, service, view);
        let has_missed =
            count.ok == 0 && now_ns > deadline_ns && was_out_at_deadline(count, service, view);
        // The line waits on, to measure by how much it has failed.
        let is_measured = is_back || now_ns > deadline_ns + policy.outage_max_ns();
        let is_stuck = now_ns > deadline_ns.max(self.confirmed_ns) + policy.recovery_ns();
        let outcome = if has_missed && is_measured {
            LineResult::Failed
        } else if let Some(outage) = longest_sure(&long, service, view)
            && is_measured
        {
            return Some(self.failure(outage, count, service, view));
        } else if is_back && count.ok > 0 && long.is_empty() {
            LineResult::Held
        } else if is_back || is_stuck {
            LineResult::Untested
        } else {
            return None;
        };
        let to_ns =
            if outcome == LineResult::Untested { now_ns } else { first_ns.unwrap_or(now_ns) };
        Some(Observation { to_ns, ..self.observation(outcome, count, view) })
    }

    fn poll_every(
        &mut self,
        limit_ns: u64,
        count: &Count,
        service: &Service,
        view: &View<'_>,
    ) -> Option<Observation> {
        let has_all_keys = self.confirm_keys(count, service, view);
        let served_ns = count.latest_ok_ns.unwrap_or(count.time_ns.start);
        let silence_ns = view.now_ns.min(count.time_ns.end).saturating_sub(served_ns);
        self.silence_ns_max = self.silence_ns_max.max(silence_ns);
        if view.now_ns < count.time_ns.end {
            return None;
        }
        let long = self.long_outages(limit_ns, count, service, view);
        if let Some(outage) = longest_sure(&long, service, view) {
            return Some(self.failure(outage, count, service, view));
        }

        // A key that has had no turn yet gets one now.
        let is_stuck =
            view.now_ns > self.confirmed_ns.max(count.time_ns.end) + view.policy.recovery_ns();
        // Clients need some time to notice the end of an outage.
        let has_evidence =
            count.ok > 0 && self.silence_ns_max <= limit_ns * 3 / 2 && long.is_empty();
        let outcome = match (has_evidence, has_all_keys) {
            (true, true) => LineResult::Held,
            (true, false) if !is_stuck => return None,
            _ => LineResult::Untested,
        };
        Some(self.observation(outcome, count, view))
    }

    /// Returns whether each key in use was served since the start of the line.
    fn confirm_keys(&mut self, count: &Count, service: &Service, view: &View<'_>) -> bool {
        let places = view.policy.probed_places;
        while self.confirmed < places
            && service.has_served(
                Part::Key(count.function, (view.key_at)(self.confirmed)),
                count.time_ns.start,
            )
        {
            self.confirmed += 1;
            self.confirmed_ns = view.now_ns;
        }
        self.confirmed == places
    }

    /// The outages since the schedule has reached the line that are longer than the limit, as far as they count.
    fn long_outages(
        &self,
        limit_ns: u64,
        count: &Count,
        service: &Service,
        view: &View<'_>,
    ) -> Vec<Outage> {
        let mut outages = service.of_functions(self.reached_ns, view.now_ns);
        outages.retain_mut(|outage| {
            outage.time_ns.start = self.start_of(outage, limit_ns, count);
            outage.part.function() == Some(count.function)
                && outage.unserved_ns > outage.time_ns.start + limit_ns
        });
        outages
    }

    /// An outage counts from the start of the line if nothing was served before it. That of a key must also have
    /// failures, and start soon after the first success: otherwise the key has only waited for its turn.
    fn start_of(&self, outage: &Outage, limit_ns: u64, count: &Count) -> u64 {
        let from_ns = count.time_ns.start;
        let start_ns = outage.time_ns.start.max(self.reached_ns);
        let is_early =
            count.first_ok_ns.as_ref().is_none_or(|ok| start_ns <= ok.end + limit_ns / 4);
        let is_from_start = outage.served_before_ns <= from_ns + IN_FLIGHT_NS
            && start_ns <= from_ns + limit_ns
            && (outage.part.key().is_none() || (is_early && outage.failure_count() > 0));
        if is_from_start { start_ns.min(from_ns) } else { start_ns }
    }

    fn failure(
        &self,
        outage: &Outage,
        count: &Count,
        service: &Service,
        view: &View<'_>,
    ) -> Observation {
        let mut listed: ListedOutage = service.listed(outage, view.now_ns);
        listed.time_ns.start = outage.time_ns.start;
        Observation { outage: Some(listed), ..self.observation(LineResult::Failed, count, view) }
    }

    fn poll_same_leader(
        &mut self,
        duration_ns: u64,
        count: &Count,
        service: &mut Service,
        view: &View<'_>,
    ) -> Option<LineResult> {
        let now_ns = view.now_ns;
        let Some(first) = &self.leader else {
            self.leader.clone_from(&view.leader);
            if self.leader.is_some() {
                service.stop_count(self.count);
                self.count =
                    service.start_count(Function::Writes, now_ns + 1..now_ns + duration_ns);
                return None;
            }
            let timeout_ns =
                LEADER_TIMEOUT_MS * NS_PER_MS + 2 * view.policy.failover.as_nanos() as u64;
            return (now_ns > count.time_ns.start + timeout_ns).then(|| without_leader(view));
        };
        match &view.leader {
            Some(current) if current == first => {
                (now_ns >= count.time_ns.end).then(|| held_if_tried(count))
            }
            Some((_, ballot)) if *ballot >= first.1 => Some(LineResult::Failed),
            _ => (now_ns > count.time_ns.end + STATUS_TIMEOUT_NS).then(|| without_leader(view)),
        }
    }

    fn poll_new_leader(
        &self,
        count: &Count,
        service: &Service,
        view: &View<'_>,
    ) -> Option<LineResult> {
        let deadline_ns = count.time_ns.end;
        if self.leader.is_none() && view.leader.is_some() {
            // This node may have led before the fault, too.
            return Some(LineResult::Untested);
        }
        if self.has_new_leader(view) {
            // The time of an election during a user's command is unknown, but the outage of writes bounds it.
            let outages = self.long_outages(
                deadline_ns.saturating_sub(count.time_ns.start),
                count,
                service,
                view,
            );
            let is_earlier = |outage: &Outage| outage.time_ns.end < count.time_ns.start;
            if view.policy.has_outside_faults && outages.iter().any(is_earlier) {
                return Some(LineResult::Untested);
            }
            // The status of a node is read only now and then.
            let is_in_time =
                view.now_ns <= deadline_ns + view.policy.pace.status_interval.as_nanos() as u64;
            return Some(if is_in_time { LineResult::Held } else { LineResult::Failed });
        }
        (view.now_ns > deadline_ns + view.policy.outage_max_ns()).then(|| without_leader(view))
    }

    /// A node that was cut off may still claim to lead, with an older ballot.
    fn has_new_leader(&self, view: &View<'_>) -> bool {
        let is_later = |current: &Leader| {
            self.leader.as_ref().is_none_or(|old| current != old && current.1 >= old.1)
        };
        view.leader.as_ref().is_some_and(is_later)
    }

    fn observation(&self, outcome: LineResult, count: &Count, view: &View<'_>) -> Observation {
        let node = |leader: &Option<Leader>| leader.as_ref().map(|(node, _)| node.0);
        let is_of_leader = self.condition.function().is_none();
        let first_ns = count.first_ok_ns.as_ref().map(|first| first.end - count.time_ns.start);
        let is_of_reads = count.function == Function::Reads;
        Observation {
            line: self.number,
            condition: self.condition,
            from_ns: count.time_ns.start,
            to_ns: view.now_ns,
            outcome,
            tried: count.tried,
            ok: count.ok,
            first_write_ns: if is_of_reads { None } else { first_ns },
            first_read_ns: if is_of_reads { first_ns } else { None },
            leaders: if is_of_leader {
                [node(&self.leader), node(&view.leader)]
            } else {
                [None; 2]
            },
            has_new_leader: is_of_leader && self.has_new_leader(view),
            is_leader_hidden: is_of_leader && view.is_leader_hidden,
            returned_node: None,
            outage: None,
        }
    }
}

fn await_writes(wanted: u64, count: &Count, view: &View<'_>) -> Option<LineResult> {
    if count.ok >= wanted {
        return Some(LineResult::Held);
    }
    let from_ns = count.time_ns.start;
    let timeout_ns = view.policy.recovery_ns() + view.policy.written_latency.as_nanos() as u64;
    let due_ns = count.latest_ok_ns.unwrap_or(from_ns) + timeout_ns;
    (view.now_ns > due_ns.min(from_ns + WAIT_NS_MAX)).then_some(LineResult::Untested)
}

/// Whether a line without a success in time was tried until its deadline.
fn was_out_at_deadline(count: &Count, service: &Service, view: &View<'_>) -> bool {
    let Range { start: from_ns, end: deadline_ns } = count.time_ns;
    let is_near_deadline = |outage: &Outage| {
        outage.part == Part::AllKeys(count.function)
            && outage.unserved_ns >= from_ns.midpoint(deadline_ns)
            && outage.time_ns.end > deadline_ns
            && is_sure(outage, service, view)
    };
    // A single client may have waited only for a node that is gone.
    let has_waited = count.first_ok_ns.as_ref().is_some_and(|first| first.start <= deadline_ns)
        && view.policy.probes != Probes::ThroughOnlyClient;
    has_waited || service.outages(deadline_ns, view.now_ns).iter().any(is_near_deadline)
}

/// The longest of the outages that may fail a line.
fn longest_sure<'a>(
    outages: &'a [Outage],
    service: &Service,
    view: &View<'_>,
) -> Option<&'a Outage> {
    let sure = outages.iter().filter(|outage| is_sure(outage, service, view));
    sure.max_by_key(|outage| outage.known_ns())
}

/// Whether an outage may fail a line. The replay of a run without probes has only the evidence of that run.
fn is_sure(outage: &Outage, service: &Service, view: &View<'_>) -> bool {
    view.policy.probes == Probes::None || service.is_proven(outage, view.policy.proof)
}

fn held_if_tried(count: &Count) -> LineResult {
    if count.tried > 0 { LineResult::Held } else { LineResult::Untested }
}

/// The result of a line about the leader if no node reports the one that it expects.
fn without_leader(view: &View<'_>) -> LineResult {
    if view.is_leader_hidden { LineResult::Untested } else { LineResult::Failed }
}
