//! Measures the gaps between writes while the system claims to survive the active faults.

use std::ops::Range;

use crate::load::{IN_FLIGHT_NS, OUTAGE_NS_MIN, Recorder, WriteStall};
use crate::verdict::coverage::OK_MIN;
use crate::verdict::record::WriteGap;

/// The gaps of a run. A *period* lasts while the same nodes are lost: the loss of another one may need a new failover.
#[derive(Default)]
pub(super) struct WriteGaps {
    /// How often a client may fail before it reaches a node that serves.
    pub tries: u64,
    /// Until this time, nodes may still recover from a healed fault.
    pub recovering_until_ns: u64,
    of_earlier_periods: Vec<WriteGap>,
    /// The nodes that are lost in this period; `None` if the system claims nothing in it.
    lost_nodes: Option<Vec<u16>>,
    from_ns: u64,
    /// The sets of nodes that were lost since the latest write.
    earlier_losses: Vec<Vec<u16>>,
    changes_ns: Vec<u64>,
    /// The number of the period's first stall in the recorder, and its failures before the period.
    first_stall: usize,
    earlier_failures: u64,
}

impl WriteGaps {
    /// Call it after each change of the faults.
    pub fn set_lost_nodes(
        &mut self,
        lost_nodes: Option<Vec<u16>>,
        now_ns: u64,
        recorder: &Recorder,
    ) {
        self.changes_ns.push(now_ns);
        if lost_nodes == self.lost_nodes {
            return;
        }

        let mut stalls = recorder.write_stalls(self.first_stall, now_ns);
        let open = stalls.pop_if(|stall| stall.until_ns.is_none());
        if open.is_none() || !stalls.is_empty() {
            self.earlier_losses.clear();
        }
        match &self.lost_nodes {
            Some(lost) if !lost.is_empty() => self.earlier_losses.push(lost.clone()),
            _ => self.earlier_losses.clear(),
        }
        // A node that comes and goes must not hide that another one is never replaced.
        if lost_nodes.as_ref().is_some_and(|lost| self.earlier_losses.contains(lost)) {
            self.lost_nodes = lost_nodes;
            return;
        }

        self.of_earlier_periods = self.long(now_ns, recorder);
        self.earlier_failures = open.map_or(0, |stall| stall.failures);
        self.first_stall += stalls.len();
        self.lost_nodes = lost_nodes;
        self.from_ns = now_ns;
    }

    /// All gaps so far that are worth storing.
    pub fn long(&self, now_ns: u64, recorder: &Recorder) -> Vec<WriteGap> {
        let stalls = recorder.write_stalls(self.first_stall, now_ns);
        let gaps = stalls.iter().filter_map(|stall| self.gap_of(stall, now_ns));
        let long = gaps.filter(|gap| gap.length_ns() >= OUTAGE_NS_MIN);
        self.of_earlier_periods.iter().cloned().chain(long).collect()
    }

    /// The longest gap, whatever the faults, with the times of the narration.
    pub fn longest_ns(&self, now_ns: u64, recorder: &Recorder) -> Option<Range<u64>> {
        let gaps = recorder.write_stalls(0, now_ns).into_iter().map(|stall| {
            stall.caused_ns(&self.changes_ns).unwrap_or(stall.since_ns)
                ..stall.until_ns.unwrap_or(now_ns)
        });
        gaps.max_by_key(|time_ns| time_ns.end - time_ns.start)
    }

    /// The gap that lasts now, unless it is only the latency of a write.
    pub fn open(&self, recorder: &Recorder) -> Option<WriteGap> {
        self.lost_nodes.as_ref()?;
        let now_ns = recorder.now_ns();
        let stall = recorder.write_stalls(usize::MAX, now_ns).pop()?;
        self.gap_of(&stall, now_ns)
            .filter(|gap| stall.failures > 0 || gap.length_ns() >= OUTAGE_NS_MIN)
    }

    fn gap_of(&self, stall: &WriteStall, now_ns: u64) -> Option<WriteGap> {
        let from_ns = stall.since_ns.max(self.from_ns);
        let to_ns = stall.until_ns.unwrap_or(now_ns).max(from_ns);
        let earlier = if stall.since_ns < self.from_ns { self.earlier_failures } else { 0 };
        let failing_ns = |tries: u64| {
            let has_tried = stall.failures >= earlier + OK_MIN.max(tries * stall.writers);
            let tried_ns = if has_tried { stall.failed_ns.saturating_sub(from_ns) } else { 0 };
            tried_ns.max(stall.latency_ns.min(to_ns - from_ns))
        };
        let has_write = stall.written_ns > self.from_ns + IN_FLIGHT_NS;
        Some(WriteGap {
            time_ns: if has_write { from_ns } else { self.from_ns }..to_ns,
            proven_ns: failing_ns(self.tries),
            suspect_ns: failing_ns(2).max(stall.waited_ns.min(to_ns - from_ns)),
            ends_with_write: stall.until_ns.is_some(),
            lost_nodes: self.lost_nodes.clone()?,
            recovery_ns: self.recovering_until_ns.saturating_sub(from_ns),
        })
    }
}
