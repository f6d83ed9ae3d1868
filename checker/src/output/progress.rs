//! The sentences about gaps between writes.

use std::ops::Range;

use super::{Output, seconds};
use crate::verdict::record::WriteGap;

/// The most faults that a sentence names.
const LISTED_MAX: usize = 3;

impl Output<'_> {
    pub(super) fn of_late_writes(&self, gap: &WriteGap) -> String {
        let remedy = if gap.recovery_ns > 0 {
            "; if a node was still recovering from the previous fault, wait longer after that"
        } else if 2 * gap.proven_ns < gap.length_ns() {
            "; clients tried too seldom to be sure, so raise --rate, or lower `timeout` in a description"
        } else if self.policy.has_foreign_client {
            "; if it needs longer, raise `failover` in its description"
        } else {
            ""
        };
        let limit = seconds(self.policy.write_gap_max_ns());
        let gap = self.gap_in_words(&gap.time_ns);
        format!(
            "no write succeeded for {gap}. The system claims to survive that with gaps below {limit}{remedy}"
        )
    }

    pub(super) fn of_stalled_progress(&self, gap: &WriteGap, error: &str) -> String {
        let sentence = format!("no write succeeded for {}", self.gap_in_words(&gap.time_ns));
        if gap.lost_nodes.is_empty() {
            return format!("{sentence}, although no node was lost: {error}");
        }
        let remedy = if self.plan.has_roles {
            "a node of this role, list only the other roles in `survives`"
        } else {
            "a minority of its nodes, add `survives = \"nothing\"` to its description"
        };
        format!("no failover: {sentence}; if the system need not accept writes without {remedy}")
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
