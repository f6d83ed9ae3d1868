//! Estimates the part of a round trip for which the acknowledgement has waited, at a host or in a queue.
//!
//! A smaller window is the wrong remedy for that part: it needs more acknowledgements for the same bytes. So the
//! window follows only the rest of the round trip, and the sender asks for fewer acknowledgements instead.
//!
//! As in LEDBAT (RFC 6817), the clocks need not agree. If two acknowledgements arrive further apart than their
//! segments did, the wait has grown by the difference.

use super::ACK_DELAY_MAX;
use std::mem::replace;
use std::time::{Duration, Instant};

/// The rates of two clocks differ by less than one part in this many. The estimate decays at that rate.
const DRIFT_PARTS: u32 = 4_000;
/// The largest estimate. It bounds the queue that a worse clock can hide.
const WAIT_MAX: Duration = Duration::from_millis(128);
/// The interval shrinks by one part in this many of the time that passes. If it fell with the wait, each empty queue
/// would cause a whole window of frequent acknowledgements.
const DECAY_PARTS: u32 = 64;

#[derive(Clone, Copy, Default)]
pub(super) struct ReturnPath {
    /// When the latest measured segment arrived, by the peer's clock, and when its acknowledgement did, by ours.
    latest: Option<(u32, Instant)>,
    wait: Duration,
    /// The interval that the latest acknowledgement has suggested.
    suggested: Duration,
    ack_interval: Duration,
}

impl ReturnPath {
    /// Adds an acknowledgement. `added_delay`: by how much its round trip exceeds the shortest one.
    pub(super) fn add(&mut self, arrival_us: u32, now: Instant, added_delay: Duration) {
        let Some((earlier_arrival_us, earlier)) = self.latest.replace((arrival_us, now)) else {
            return;
        };
        let between_segments =
            Duration::from_micros(arrival_us.wrapping_sub(earlier_arrival_us).into());
        let between_acks = now.saturating_duration_since(earlier);
        let drift = between_acks / DRIFT_PARTS;
        self.wait =
            (self.wait + between_acks).saturating_sub(between_segments + drift).min(added_delay);

        // A queue delays and spaces one acknowledgement after the other. After a pause of ours, they come at once.
        let suggested = (self.wait().saturating_sub(ACK_DELAY_MAX) / 2).min(2 * between_acks);
        let confirmed = suggested.min(replace(&mut self.suggested, suggested));
        self.ack_interval =
            self.ack_interval.saturating_sub(between_acks / DECAY_PARTS).max(confirmed);
    }

    /// Returns for how long the latest acknowledgement has waited.
    pub(super) fn wait(&self) -> Duration {
        self.wait.min(WAIT_MAX)
    }

    /// Returns the time that the peer should leave between acknowledgements. About two of them then wait in a queue.
    pub(crate) fn ack_interval(&self) -> Duration {
        Duration::from_millis(self.ack_interval.as_millis() as u64)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Segments arrive 1 ms apart, while the peer's clock wraps. Their acknowledgements arrive at these times.
    fn after_acks(times_ms: &[u64]) -> ReturnPath {
        let start = Instant::now();
        let mut path = ReturnPath::default();
        for (number, time_ms) in (0..).zip(times_ms) {
            let arrival_us = (u32::MAX - 1_500).wrapping_add(number * 1_000);
            path.add(arrival_us, start + Duration::from_millis(*time_ms), Duration::MAX);
        }
        path
    }

    #[test]
    fn queue_makes_acknowledgements_rarer_but_a_pause_of_the_sender_does_not() {
        let queued = after_acks(&[0, 10, 20, 30, 40]);
        let paused = after_acks(&[0, 40, 40, 40, 40]);
        assert_eq!(queued.wait().as_millis(), 35);
        assert_eq!(paused.wait(), queued.wait());
        assert_eq!(queued.ack_interval(), Duration::from_millis(12));
        assert_eq!(paused.ack_interval(), Duration::ZERO);
    }
}
