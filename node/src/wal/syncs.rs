//! Durations of the syncs of the log.

use crate::metrics;
use hdrhistogram::Histogram;
use std::time::Duration;

/// The longest time recorded; longer syncs count as this long.
const LONGEST_US: u64 = 60_000_000;
/// The precision of the histogram. With two digits, times are exact to 1%, and it takes 30 KiB.
const SIGNIFICANT_DIGITS: u8 = 2;

/// The durations of all syncs so far: for percentiles, and in the buckets of the metrics.
pub(super) struct Syncs(Histogram<u64>, metrics::Histogram);

/// Percentiles of the durations of syncs, in microseconds. All zero if there were none.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct SyncTimes {
    /// The number of syncs.
    pub count: u64,
    /// The median duration.
    pub p50_us: u64,
    /// The 99th percentile of the duration.
    pub p99_us: u64,
    /// The longest duration.
    pub max_us: u64,
}

impl Default for Syncs {
    fn default() -> Syncs {
        let histogram = Histogram::new_with_bounds(1, LONGEST_US, SIGNIFICANT_DIGITS);
        Syncs(
            histogram.expect("the bounds are ascending, and 2 digits are allowed"),
            metrics::Histogram::new(),
        )
    }
}

impl Syncs {
    /// Records a sync. Does not allocate.
    pub(super) fn record(&mut self, time: Duration) {
        let time_us = u64::try_from(time.as_micros()).unwrap_or(LONGEST_US);
        self.0.saturating_record(time_us);
        self.1.record(time);
    }

    pub(super) fn histogram(&self) -> metrics::Histogram {
        self.1.clone()
    }

    pub(super) fn times(&self) -> SyncTimes {
        let Syncs(histogram, _) = self;
        SyncTimes {
            count: histogram.len(),
            p50_us: histogram.value_at_quantile(0.5),
            p99_us: histogram.value_at_quantile(0.99),
            max_us: histogram.max(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_are_exact_to_one_percent() {
        let mut syncs = Syncs::default();
        assert_eq!(syncs.times(), SyncTimes::default());
        (1..=1_000).for_each(|time_us| syncs.record(Duration::from_micros(time_us)));
        let SyncTimes { count, p50_us, p99_us, max_us } = syncs.times();
        assert_eq!(count, 1_000);
        for (reported, exact) in [(p50_us, 500), (p99_us, 990), (max_us, 1_000)] {
            assert!(reported.abs_diff(exact) * 100 <= exact, "{reported} for {exact}");
        }
        syncs.record(Duration::MAX);
        assert!(syncs.times().max_us >= LONGEST_US);
    }
}
