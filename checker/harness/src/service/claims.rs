//! Cuts the outages to the times in which the system claims to survive the active faults.

use std::ops::Range;

use serde::{Deserialize, Serialize};

use super::{End, Function, IN_FLIGHT_NS, OUTAGE_NS_MIN, Outage, Period, Service};

/// Fewer failures prove no outage, however few clients there are.
const FAILURES_MIN: u64 = 5;

/// What shows that an outage is that of the system, and not of clients which use the wrong nodes.
#[derive(Clone, Copy, Debug)]
pub struct Proof {
    /// Whether probes have clients of their own. Several of those try side by side, so that each probe counts.
    pub has_reserved_clients: bool,
    /// How often any other client may fail before it reaches a node that serves.
    pub tries: u64,
}

/// The part of an outage in which the same nodes were lost. The loss of another node may need a new failover.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub struct ClaimedOutage {
    /// The function that was not served.
    #[serde(default)]
    pub function: Function,
    /// The numbers of the keys that were seen to be out; `None` if no key was served.
    #[serde(default)]
    pub keys: Option<Vec<usize>>,
    /// It starts with the fault, if no operation was served since.
    pub time_ns: Range<u64>,
    /// The part of its length that neither a low rate nor the timeouts of clients explain.
    pub proven_ns: u64,
    /// Whether a success has ended it, and not a change of the faults.
    #[serde(rename = "ends_with_write")]
    pub ends_with_success: bool,
    /// The nodes that the faults have taken away.
    pub lost_nodes: Vec<u16>,
    /// The part in which other nodes may still have been recovering from an earlier fault.
    pub recovery_ns: u64,
}

impl ClaimedOutage {
    /// The length that clients saw.
    pub fn length_ns(&self) -> u64 {
        self.time_ns.end - self.time_ns.start
    }
}

impl Service {
    /// The long outages during claims, as far as they end at or after `since_ns`.
    pub fn claimed(&self, proof: Proof, since_ns: u64, now_ns: u64) -> Vec<ClaimedOutage> {
        let mut all = Vec::new();
        for outage in self.of_functions(since_ns, now_ns) {
            for periods in self.spans(&outage) {
                let claimed = self.cut(&outage, periods, proof, now_ns);
                if claimed.length_ns() >= OUTAGE_NS_MIN && claimed.time_ns.end >= since_ns {
                    all.push(claimed);
                }
            }
        }
        all.sort_by_key(|claimed| claimed.time_ns.end);
        all
    }

    /// The parts of outages in which no fault is active: before the first one, or after one that the system claims to
    /// survive. `recovery_ns`: how long nodes may recover from that fault, or from their start.
    pub fn calm_outages(&self, proof: Proof, recovery_ns: u64, now_ns: u64) -> Vec<ClaimedOutage> {
        let mut all = Vec::new();
        for outage in self.of_functions(0, now_ns) {
            let Some(calm) = self.calm_from(outage.time_ns.start) else { continue };
            let healed_ns = self.periods[calm.start].from_ns;
            // No probe surveys these times, so one slow or failed operation of a slow load shows nothing.
            if outage.time_ns.end <= healed_ns
                || outage.failures_in(calm.clone()) < FAILURES_MIN
                || !ends_with_claimed_fault(&self.periods[..calm.start], outage.served_before_ns)
            {
                continue;
            }

            let mut claimed = self.cut(&outage, calm, proof, now_ns);
            claimed.time_ns.start = outage.time_ns.start.max(healed_ns);
            claimed.proven_ns = claimed.proven_ns.min(claimed.length_ns());
            claimed.recovery_ns = (healed_ns + recovery_ns).saturating_sub(claimed.time_ns.start);
            all.push(claimed);
        }
        all
    }

    /// The run of periods without a fault that includes this time, or else the next one.
    fn calm_from(&self, time_ns: u64) -> Option<Range<usize>> {
        let is_calm = |position: &usize| self.periods[*position].active_faults == 0;
        let inside = (self.period_at(time_ns)..self.periods.len()).find(is_calm)?;
        let first = (0..=inside).rev().take_while(is_calm).last()?;
        let last = (inside..self.periods.len()).take_while(is_calm).last()?;
        Some(first..last + 1)
    }

    /// The longest outage that lasts now during a claim, unless it is only the latency of an operation.
    pub fn claimed_now(&self, proof: Proof, now_ns: u64) -> Option<ClaimedOutage> {
        self.periods.last()?.lost_nodes.as_ref()?;
        let lasting = self.of_functions(now_ns, now_ns).into_iter().filter_map(|outage| {
            let claimed = self.cut(&outage, self.spans(&outage).pop()?, proof, now_ns);
            let is_notable = outage.failure_count() > 0 || claimed.length_ns() >= OUTAGE_NS_MIN;
            (outage.end == End::Lasts && is_notable).then_some(claimed)
        });
        lasting.max_by_key(|claimed| (claimed.proven_ns, claimed.length_ns()))
    }

    /// Whether the attempts of a whole outage suffice to blame the system.
    pub fn is_proven(&self, outage: &Outage, proof: Proof) -> bool {
        self.proven_from_ns(outage, 0..usize::MAX, proof).is_some()
    }

    /// The time from which the attempts prove an outage. A few attempts of the load prove nothing, even before a probe,
    /// because their clients may have used a node that is cut off.
    fn proven_from_ns(&self, outage: &Outage, periods: Range<usize>, proof: Proof) -> Option<u64> {
        let failures_min = FAILURES_MIN.max(proof.tries * self.writers.len() as u64);
        if outage.failures_in(periods) >= failures_min {
            Some(outage.time_ns.start)
        } else if proof.has_reserved_clients {
            outage.probed_ns
        } else {
            None
        }
    }

    /// The runs of periods during an outage that count as one loss of nodes.
    pub(super) fn spans(&self, outage: &Outage) -> Vec<Range<usize>> {
        let mut spans: Vec<Range<usize>> = Vec::new();
        // A node that comes and goes must not hide that another one is never replaced.
        let mut earlier_losses: Vec<&[u16]> = Vec::new();
        let first = self.period_at(outage.time_ns.start);
        let last = self.period_at(outage.time_ns.end);
        for (position, period) in self.periods.iter().enumerate().take(last + 1).skip(first) {
            let Some(lost) = period.lost_nodes.as_deref() else {
                earlier_losses.clear();
                continue;
            };
            match spans.last_mut() {
                Some(span) if earlier_losses.contains(&lost) => span.end = position + 1,
                _ => spans.push(position..position + 1),
            }
            if lost.is_empty() || earlier_losses.last().is_some_and(|last| last.is_empty()) {
                earlier_losses.clear();
            }
            earlier_losses.push(lost);
        }
        spans
    }

    pub(super) fn cut(
        &self,
        outage: &Outage,
        periods: Range<usize>,
        proof: Proof,
        now_ns: u64,
    ) -> ClaimedOutage {
        let last = &self.periods[periods.end - 1];
        let lost_nodes = &self.periods[periods.start].lost_nodes;
        let earlier = self.periods[..=periods.start].iter().rev();
        let same = earlier.take_while(|period| period.lost_nodes == *lost_nodes);
        let claim_ns = same.last().expect("it includes the first period").from_ns;

        let from_ns = outage.time_ns.start.max(claim_ns);
        let to_ns = outage.time_ns.end.min(self.period_end_ns(periods.end - 1));
        let known_ns =
            |start_ns: u64| outage.unserved_ns.min(to_ns).saturating_sub(start_ns.max(from_ns));
        let proven_ns = self.proven_from_ns(outage, periods, proof).map_or(0, known_ns);
        let proven_ns = proven_ns.max(outage.latency_ns.min(to_ns - from_ns));

        let function = outage.part.function().expect("it is not that of a node");
        // A key may have had no attempt for long.
        let starts_with_claim = outage.served_before_ns <= claim_ns + IN_FLIGHT_NS
            && (!outage.part.needs_probes()
                || from_ns <= claim_ns + self.backdating_ns_max(outage.part));
        let time_ns = if starts_with_claim { claim_ns } else { from_ns }..to_ns;
        ClaimedOutage {
            function,
            keys: outage
                .part
                .key()
                .map(|key| self.keys_out(function, &(from_ns..to_ns), &[key], now_ns)),
            time_ns,
            proven_ns: if self.has_missed_node(outage) { 0 } else { proven_ns },
            ends_with_success: matches!(outage.end, End::Served(_)) && to_ns == outage.time_ns.end,
            lost_nodes: last.lost_nodes.clone().unwrap_or_default(),
            recovery_ns: last.recovering_until_ns.saturating_sub(from_ns),
        }
    }
}

/// Whether `periods` are empty, or end with a single fault that the system claims to survive, and that has met a
/// recovered system. After other faults, a recovery may take longer than a failover. `served_ns`: the latest success.
fn ends_with_claimed_fault(periods: &[Period], served_ns: u64) -> bool {
    let Some(calm) = periods.iter().rposition(|period| period.active_faults == 0) else {
        return true;
    };
    let (earlier, faulty) = periods.split_at(calm + 1);
    let previous_fault = earlier.iter().rposition(|period| period.active_faults > 0);
    let has_recovered = previous_fault.is_none_or(|fault| served_ns > earlier[fault + 1].from_ns)
        && faulty[0].recovering_until_ns <= faulty[0].from_ns;

    has_recovered
        && faulty.iter().all(|period| period.active_faults == 1)
        && faulty.iter().any(|period| period.lost_nodes.is_some())
}
