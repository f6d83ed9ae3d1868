//! Lists the times in which clients were not served. For a running cluster, they are the only trace
//! of the faults that its user has caused. No verdict depends on them.

use std::ops::Range;

use serde::{Deserialize, Serialize};

/// Shorter waits are not listed.
pub const OUTAGE_NS_MIN: u64 = 500_000_000;

/// The outages of one class of operations, in nanoseconds since the start of the run.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Outages {
    /// Each lasts from an operation that failed or had to wait, until the next success.
    ended: Vec<Range<u64>>,
    /// The time from the first to the latest failure since the latest success.
    present: Option<Range<u64>>,
    served_ns: u64,
}

impl Outages {
    /// The outages that a success has ended, the earliest first.
    pub fn ended(&self) -> &[Range<u64>] {
        &self.ended
    }

    /// The outage that no success has ended, until its latest failure.
    pub fn unended(&self) -> Option<Range<u64>> {
        self.present.clone().filter(is_long)
    }

    /// The start of the failures since the latest success, if there are any.
    pub fn present_since_ns(&self) -> Option<u64> {
        self.present.as_ref().map(|outage| outage.start)
    }

    /// Adds an operation. Call it in the order of the completions.
    pub(super) fn add(&mut self, operation_ns: Range<u64>, is_served: bool) {
        let mut outage = operation_ns.start.max(self.served_ns)..operation_ns.end;
        if let Some(present) = self.present.take() {
            outage.start = outage.start.min(present.start);
        }
        if !is_served {
            self.present = Some(outage);
            return;
        }
        self.served_ns = operation_ns.end;
        if is_long(&outage) {
            self.ended.push(outage);
        }
    }
}

fn is_long(outage: &Range<u64>) -> bool {
    outage.end.saturating_sub(outage.start) >= OUTAGE_NS_MIN
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn failures_and_waits_are_outages_but_idle_times_are_not() {
        let ns = |tenths: Range<u64>| tenths.start * 100_000_000..tenths.end * 100_000_000;
        let mut outages = Outages::default();
        for (tenths, is_served) in [
            (0..1, true),
            (20..21, false),
            (29..30, true),
            // Another client was served meanwhile.
            (10..31, true),
            (40..50, true),
            (60..70, false),
        ] {
            outages.add(ns(tenths), is_served);
        }
        assert_eq!(outages.ended(), [20..30, 40..50].map(ns));
        assert_eq!(outages.unended(), Some(ns(60..70)));
    }
}
