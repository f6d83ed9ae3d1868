//! The time that a client expects a request to take, from which its first timeout follows.
//!
//! Source: Karn and Partridge, Improving round-trip time estimates in reliable transport protocols (1987).

use std::time::{Duration, Instant};

/// An older average is replaced. A client that sends little would keep the long timeouts of an outage for hours.
const AGE_MAX: Duration = Duration::from_secs(10);

/// The estimate for one group.
#[derive(Clone, Default)]
pub(super) struct Latency {
    /// The average of recent requests that had no timeout.
    average: Duration,
    /// When the latest of them got its reply.
    measured: Option<Instant>,
    /// Replaces a lower average after a timeout, until a request gets its reply without one.
    backoff: Duration,
}

impl Latency {
    pub(super) fn expected(&self) -> Duration {
        self.average.max(self.backoff)
    }

    /// Adds a request that had no timeout, and gets its reply now.
    pub(super) fn add(&mut self, sent: Instant, now: Instant) {
        let latest = now.saturating_duration_since(sent);
        let is_recent =
            self.measured.replace(now).is_some_and(|measured| sent < measured + AGE_MAX);
        self.average = if is_recent { (self.average * 7 + latest) / 8 } else { latest };
        self.backoff = Duration::ZERO;
    }

    /// Notes a reply to a request that was repeated after `timeout`. Its time says nothing about the
    /// network: it includes the timeout if a datagram was lost. But without longer timeouts, no request
    /// to a distant node would ever be measured.
    pub(super) fn back_off(&mut self, timeout: Duration) {
        self.backoff = self.backoff.max(timeout * 2 / 3);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fast_request_replaces_only_an_old_average() {
        let start = Instant::now();
        let at = |ms| start + Duration::from_millis(ms);
        for (sent_ms, expected_ms) in [(1_000, 701), (60_000, 8)] {
            let mut latency = Latency::default();
            latency.add(at(0), at(800));
            latency.add(at(sent_ms), at(sent_ms + 8));
            assert_eq!(latency.expected(), Duration::from_millis(expected_ms));
        }
    }
}
