//! Estimates the round-trip time of a path. Source: RFC 9002, section 5.
//!
//! A sample includes any pause of either process. QUIC's average needs dozens of samples to forget that, and they
//! come slowly, because the average paces the sender. So a far lower sample replaces the average.

use std::time::Duration;

/// The estimate before the first sample. QUIC assumes 333 ms, but an early probe is cheap here: it is empty.
const INITIAL: Duration = Duration::from_millis(20);
/// The precision of timers.
const GRANULARITY: Duration = Duration::from_millis(1);
/// An average above [`INITIAL`] is outdated if it exceeds a sample by this factor.
const OUTDATED_FACTOR: u32 = 8;

#[derive(Clone, Copy, Debug)]
pub(super) struct RoundTrip {
    latest: Option<Duration>,
    smoothed: Duration,
    variation: Duration,
}

impl Default for RoundTrip {
    fn default() -> RoundTrip {
        RoundTrip { latest: None, smoothed: INITIAL, variation: INITIAL / 2 }
    }
}

impl RoundTrip {
    pub(super) fn add(&mut self, sample: Duration) {
        let is_first = self.latest.replace(sample).is_none();
        let is_outdated = self.smoothed > INITIAL.max(sample * OUTDATED_FACTOR);
        if is_first || is_outdated {
            self.smoothed = sample;
            self.variation = sample / 2;
        } else {
            self.variation = (self.variation * 3 + self.smoothed.abs_diff(sample)) / 4;
            self.smoothed = (self.smoothed * 7 + sample) / 8;
        }
    }

    /// Returns the average; none before the first sample.
    pub(crate) fn smoothed(&self) -> Option<Duration> {
        self.latest.map(|_| self.smoothed)
    }

    /// Returns the average, or the latest sample if that is longer, as it is behind a growing queue.
    pub(super) fn usual(&self) -> Duration {
        self.smoothed.max(self.latest.unwrap_or_default())
    }

    /// Returns the age at which a segment is lost if a later one has arrived (RFC 9002, section 6.1.2).
    pub(crate) fn loss_delay(&self) -> Duration {
        (self.usual() * 9 / 8).max(GRANULARITY)
    }

    /// Returns the time without an acknowledgement after which the first probe is due.
    pub(super) fn probe_timeout(&self) -> Duration {
        self.smoothed + (self.variation * 4).max(GRANULARITY)
    }
}
