//! Corrects the estimate of a search's memory by what the operating system has counted.
//!
//! A hash shows neither padding nor boxes, so a state can be many times larger than its estimate. Linux
//! counts the memory of the process, and the pages that a thread was the first to use. Other threads raise
//! only the first count, and memory that is freed and used again only the second, so the lower one counts.
//! On other systems, the estimate stands.

use std::fs;

pub(super) struct Gauge {
    bound_bytes: u64,
    /// The estimate at which to measure next.
    due_at: u64,
    /// The highest estimate that was measured, and the highest growth of the memory.
    estimate_max: u64,
    growth_max: u64,
    /// The first measurement, with its estimate.
    first: Option<(Usage, u64)>,
    /// The memory in use for each 16 bytes of the estimate.
    sixteenths: u64,
}

#[derive(Clone, Copy)]
struct Usage {
    resident_bytes: u64,
    faulted_bytes: u64,
}

/// Number of measurements up to the bound. The memory before the first one is not corrected.
const MEASUREMENTS_MAX: u64 = 512;

/// Less growth may come from the allocator or the stack.
const GROWTH_BYTES_MIN: u64 = 1 << 20;

/// The smallest size of a page.
const PAGE_BYTES: u64 = 4 << 10;

impl Gauge {
    pub(super) fn new(bound_bytes: u64) -> Gauge {
        Gauge {
            bound_bytes,
            due_at: interval(bound_bytes),
            estimate_max: 0,
            growth_max: 0,
            first: None,
            sixteenths: 16,
        }
    }

    /// The memory for which `estimate` probably stands.
    #[inline]
    pub(crate) fn corrected(&mut self, estimate: u64) -> u64 {
        let next = estimate + interval(self.bound_bytes).max(estimate / 8);
        if estimate >= self.due_at {
            self.due_at = next;
            if let Some(usage) = Usage::now() {
                self.adjust(usage, estimate);
            }
        }
        self.due_at = self.due_at.min(next);
        estimate.saturating_mul(self.sixteenths) / 16
    }

    /// Freed memory stays resident. So the two amounts can be compared only at a peak of the estimate, or
    /// if the memory still grows near the bound.
    fn adjust(&mut self, usage: Usage, estimate: u64) {
        let (first, first_estimate) = *self.first.get_or_insert((usage, estimate));
        let resident = usage.resident_bytes.saturating_sub(first.resident_bytes);
        let growth = resident.min(usage.faulted_bytes.saturating_sub(first.faulted_bytes));
        let is_critical = growth > self.growth_max && growth > self.bound_bytes / 4 * 3;
        let is_peak = estimate > self.estimate_max;
        if growth >= GROWTH_BYTES_MIN && estimate > first_estimate && (is_peak || is_critical) {
            // A quarter more, for memory that is reserved but not used yet.
            self.sixteenths = (20 * growth / (estimate - first_estimate)).max(16);
        }
        self.estimate_max = self.estimate_max.max(estimate);
        self.growth_max = self.growth_max.max(growth);
    }
}

/// The least growth of the estimate between two measurements.
fn interval(bound_bytes: u64) -> u64 {
    (bound_bytes / MEASUREMENTS_MAX).max(8 * PAGE_BYTES)
}

impl Usage {
    fn now() -> Option<Usage> {
        let status = fs::read_to_string("/proc/self/status").ok()?;
        let resident = status.lines().find_map(|line| line.strip_prefix("RssAnon:"))?;
        let resident_kib: u64 = resident.trim_end_matches("kB").trim().parse().ok()?;

        // The minor faults are the eighth field after the name.
        let stat = fs::read_to_string("/proc/thread-self/stat").ok()?;
        let faults: u64 = stat.rsplit_once(')')?.1.split_whitespace().nth(7)?.parse().ok()?;
        Some(Usage { resident_bytes: resident_kib << 10, faulted_bytes: faults * PAGE_BYTES })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn estimate_grows_only_if_both_counts_exceed_it() {
        for (resident_mib, faulted_mib, expected) in [(40, 50, 25 * 16), (1, 900, 16), (900, 1, 16)]
        {
            let mut gauge = Gauge::new(u64::MAX);
            gauge.adjust(Usage { resident_bytes: 0, faulted_bytes: 0 }, 1 << 20);
            let usage =
                Usage { resident_bytes: resident_mib << 20, faulted_bytes: faulted_mib << 20 };
            gauge.adjust(usage, 3 << 20);
            assert_eq!(gauge.corrected(16), expected);
        }
    }
}
