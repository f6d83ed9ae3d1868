//! Counts durations in fixed buckets.

use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

/// The longest duration in each bucket. A last bucket has all longer ones.
const BOUNDS_US: [u64; 16] = [
    100, 250, 500, 1_000, 2_500, 5_000, 10_000, 25_000, 50_000, 100_000, 250_000, 500_000,
    1_000_000, 2_500_000, 5_000_000, 10_000_000,
];

/// Durations, which any thread can record without a lock or an allocation.
#[derive(Default)]
pub struct Histogram {
    counts: [AtomicU64; BOUNDS_US.len() + 1],
    sum_us: AtomicU64,
}

impl Histogram {
    /// Creates an empty histogram.
    pub const fn new() -> Histogram {
        Histogram { counts: [const { AtomicU64::new(0) }; _], sum_us: AtomicU64::new(0) }
    }

    /// Adds a duration.
    pub fn record(&self, time: Duration) {
        let time_us = u64::try_from(time.as_micros()).unwrap_or(u64::MAX);
        self.counts[BOUNDS_US.partition_point(|bound| *bound < time_us)].fetch_add(1, Relaxed);
        self.sum_us.fetch_add(time_us, Relaxed);
    }

    /// Whether no duration was recorded.
    pub fn is_empty(&self) -> bool {
        self.buckets().all(|(_, count)| count == 0)
    }

    /// Returns the bound of each bucket in seconds, none for the last, and its own count.
    pub(super) fn buckets(&self) -> impl Iterator<Item = (Option<f64>, u64)> {
        let bounds = BOUNDS_US.into_iter().map(|bound_us| Some(bound_us as f64 / 1e6));
        bounds.chain([None]).zip(self.counts.iter().map(|count| count.load(Relaxed)))
    }

    pub(super) fn sum_s(&self) -> f64 {
        self.sum_us.load(Relaxed) as f64 / 1e6
    }
}

impl Clone for Histogram {
    fn clone(&self) -> Histogram {
        let copy = |number: &AtomicU64| AtomicU64::new(number.load(Relaxed));
        Histogram { counts: self.counts.each_ref().map(copy), sum_us: copy(&self.sum_us) }
    }
}
