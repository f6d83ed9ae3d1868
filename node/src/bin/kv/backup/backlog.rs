//! How many bytes a backup or a restore may have requested and not finished.
//!
//! The stream decides what is on the link. The backlog only has to keep it busy, without letting requests wait
//! until their timeout. So its limit is the measured rate times an acceptable wait (Little's law).

use std::time::{Duration, Instant};

use node::backup::BLOCK_BYTES;

/// The limit at the start, and on the slowest links.
const LIMIT_BYTES_MIN: usize = BLOCK_BYTES;
/// Bounds the memory. A stream never has more in flight.
const LIMIT_BYTES_MAX: usize = 8 << 20;

pub(super) struct Backlog {
    size_bytes: usize,
    limit_bytes: usize,
    timeout: Duration,
    /// The shortest time that a request has taken. A lower limit cannot shorten it.
    latency_min: Duration,
}

/// A request in the backlog.
pub(super) struct Started {
    time: Instant,
    size_bytes: usize,
    /// The size of the backlog at that time, with this request.
    backlog_bytes: usize,
}

impl Backlog {
    pub(super) fn new(timeout: Duration) -> Backlog {
        Backlog { size_bytes: 0, limit_bytes: LIMIT_BYTES_MIN, timeout, latency_min: timeout }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.size_bytes == 0
    }

    pub(super) fn has_room(&self) -> bool {
        self.size_bytes < self.limit_bytes
    }

    pub(super) fn start(&mut self, size_bytes: usize, now: Instant) -> Started {
        self.size_bytes += size_bytes;
        Started { time: now, size_bytes, backlog_bytes: self.size_bytes }
    }

    pub(super) fn finish(&mut self, started: Started, now: Instant) {
        self.size_bytes -= started.size_bytes;
        let latency = now - started.time;
        self.latency_min = self.latency_min.min(latency);

        // The rest of the timeout is left for losses and elections.
        let acceptable = self.latency_min + (self.timeout - self.latency_min) / 8;
        let by_rate = started.backlog_bytes as f64 * acceptable.div_duration_f64(latency);
        // A narrow link may pass a first burst at once. This still grows faster than the stream's slow start.
        let grown = self.limit_bytes + 3 * started.size_bytes;
        self.limit_bytes = grown.min(by_rate as usize).clamp(LIMIT_BYTES_MIN, LIMIT_BYTES_MAX);
    }
}

#[cfg(test)]
mod tests {
    use std::collections::VecDeque;

    use super::*;

    const TIMEOUT: Duration = Duration::from_secs(5);

    #[test]
    fn backlog_keeps_any_link_busy_and_no_request_nears_its_timeout() {
        let blocks = 10_000;
        for (bytes_per_s, round_trip_ms) in [(5e4, 1), (1e6, 1), (1e6, 600), (5e7, 100)] {
            let block_time = Duration::from_secs_f64(BLOCK_BYTES as f64 / bytes_per_s);
            let round_trip = Duration::from_millis(round_trip_ms);
            let mut backlog = Backlog::new(TIMEOUT);
            let mut queue = VecDeque::new();
            let start = Instant::now();
            let mut now = start;

            for _ in 0..blocks {
                while backlog.has_room() {
                    queue.push_back(backlog.start(BLOCK_BYTES, now));
                }
                let started = queue.pop_front().unwrap();
                now = now.max(started.time + round_trip) + block_time;
                assert!(now - started.time < TIMEOUT * 2 / 3, "{bytes_per_s}");
                backlog.finish(started, now);
            }
            assert!(now - start < block_time * blocks * 11 / 10, "{bytes_per_s}");
        }
    }
}
