//! The sentences about outages.

use std::ops::Range;

use quorate_harness::service::{ClaimedOutage, Function, ListedOutage};

use super::{Output, seconds};
use crate::verdict::observation::of_keys;
use crate::verdict::rules::{OUTAGE_UNPROVEN, Rule};

/// The most faults that a sentence names.
const LISTED_MAX: usize = 3;

impl Output<'_> {
    pub(super) fn of_long_outage(&self, outage: &ClaimedOutage, rule: Rule) -> String {
        let doubt = if rule != OUTAGE_UNPROVEN {
            ""
        } else if outage.recovery_ns > 0 {
            "; perhaps a node was still recovering from the previous fault"
        } else {
            "; clients tried too seldom to be sure"
        };
        let limit = seconds(self.policy.outage_max_ns());
        let start = if rule == OUTAGE_UNPROVEN { "" } else { "outage too long: " };
        let has_fault = !self.record.load.faults_during(&outage.time_ns).is_empty();
        let claim = if has_fault { "to survive that with outages" } else { "outages" };
        format!(
            "{start}{}. The system claims {claim} below {limit}{doubt}",
            self.outage_in_words(outage)
        )
    }

    pub(super) fn of_stalled_progress(&self, outage: &ClaimedOutage, error: &str) -> String {
        let sentence = self.outage_in_words(outage);
        if outage.lost_nodes.is_empty() {
            return format!("{sentence}, although no node was lost: {error}");
        }
        format!("no failover: {sentence}")
    }

    /// A line for the longest outage of another function or of single keys that no gap between all writes explains.
    pub(super) fn longest_partial_outage(&self) -> Option<String> {
        let all = &self.record.load.outages;
        let is_of_all_writes =
            |outage: &&ListedOutage| outage.function == Function::Writes && outage.keys.is_none();
        let length_ns = |time_ns: &Range<u64>| time_ns.end.saturating_sub(time_ns.start);
        let is_explained = |outage: &ListedOutage| {
            all.iter().filter(is_of_all_writes).any(|gap| {
                let shared = gap.time_ns.start.max(outage.time_ns.start)
                    ..gap.time_ns.end.min(outage.time_ns.end);
                2 * length_ns(&shared) > length_ns(&outage.time_ns)
            })
        };
        let partial = all.iter().filter(|outage| !is_explained(outage));
        let ListedOutage { function, keys, time_ns, .. } =
            partial.max_by_key(|outage| length_ns(&outage.time_ns))?;
        Some(format!(
            "longest gap between {function}{}: {}",
            of_keys(keys.as_deref()),
            self.gap_in_words(time_ns)
        ))
    }

    fn outage_in_words(&self, outage: &ClaimedOutage) -> String {
        let keys = of_keys(outage.keys.as_deref());
        format!(
            "no {}{keys} succeeded for {}",
            outage.function.noun(),
            self.gap_in_words(&outage.time_ns)
        )
    }

    /// As in `8.0 s from 2.1 s on, during line 1 (kill n1: n1)`.
    pub(super) fn gap_in_words(&self, time_ns: &Range<u64>) -> String {
        let load = &self.record.load;
        let name = |at: usize| {
            let record = &load.faults[at].record;
            match load.steps.get(at).and_then(|step| step.line) {
                Some(line) => format!("line {} ({})", line.number, record.what),
                None => format!("the fault at {} ({})", seconds(record.started), record.what),
            }
        };
        let mut faults = Vec::from_iter(load.faults_during(time_ns).into_iter().map(name));
        if faults.len() > LISTED_MAX {
            let more = faults.split_off(LISTED_MAX).len();
            faults.push(format!("{more} more"));
        }
        let faults =
            if faults.is_empty() { String::from("no fault") } else { faults.join(" and ") };
        format!(
            "{} from {} on, during {faults}",
            seconds(time_ns.end - time_ns.start),
            seconds(time_ns.start)
        )
    }
}
