//! The time that a client expects a request to take, from which its first timeout follows.
//!
//! Source: Karn and Partridge, Improving round-trip time estimates in reliable transport protocols (1987).

use std::time::Duration;

/// The estimate for one group.
#[derive(Clone, Default)]
pub struct Latency {
    /// The average of recent requests that had no timeout.
    average: Duration,
    /// Replaces a lower average after a timeout, until a request gets its reply without one.
    backoff: Duration,
}

impl Latency {
    pub fn expected(&self) -> Duration {
        self.average.max(self.backoff)
    }

    /// Adds the time of a request that had no timeout.
    pub fn add(&mut self, latest: Duration) {
        // The first request already shows the latency of the network.
        self.average =
            if self.average.is_zero() { latest } else { (self.average * 7 + latest) / 8 };
        self.backoff = Duration::ZERO;
    }

    /// Notes a reply to a request that was repeated after `timeout`. Its time says nothing about the
    /// network: it includes the timeout if a datagram was lost. But without longer timeouts, no request
    /// to a distant node would ever be measured.
    pub fn back_off(&mut self, timeout: Duration) {
        self.backoff = self.backoff.max(timeout * 2 / 3);
    }
}
