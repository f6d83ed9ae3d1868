//! The congestion window and the pacer. Source: RFC 9002, section 7 (NewReno).
//!
//! NewReno fills the queue of a bottleneck until it overflows. A deep queue would then delay heartbeats for
//! longer than an election timeout. So the window also shrinks after each round trip in which all
//! samples exceed the path's base delay by [`QUEUEING_MAX`], as in LEDBAT (RFC 6817).
//!
//! Random loss keeps NewReno at its smallest window. On a fast path, most of the time then passes in timeouts,
//! which are many round trips long. So, as in BBR, a low share of losses does not shrink a small window there.

use std::time::{Duration, Instant};

const INITIAL_DATAGRAMS: usize = 10;
/// QUIC allows two. With four, a loss is usually detected by the next datagrams, without a probe.
const MINIMUM_DATAGRAMS: usize = 4;
/// On a path with a round trip of up to [`FAST_ROUND_TRIP`], losses leave this window. On a slower one, they leave
/// less in proportion, so the queue of a slow link stays short.
const TOLERANT_DATAGRAMS: usize = 32;
const FAST_ROUND_TRIP: Duration = Duration::from_millis(2);
/// From this share of lost segments on, losses shrink any window. A policer drops without adding delay.
const TOLERATED_LOSS: f64 = 0.2;
/// The weight of each segment in that share.
const LOSS_WEIGHT: f64 = 1.0 / 64.0;
/// The delay that a sender may add to a path. It is a fifth of the default election timeout.
const QUEUEING_MAX: Duration = Duration::from_millis(20);
/// The longest burst, as a time at the pacing rate. Timers are no finer than 1 ms.
const BURST_TIME: Duration = Duration::from_millis(2);

#[derive(Clone)]
pub struct Congestion {
    datagram_bytes: usize,
    window_bytes: usize,
    /// Slow start ends at this window.
    threshold_bytes: usize,
    /// The first packet after the last reduction. Earlier ones say nothing about the present window.
    recovery_end: u64,
    /// The round-trip time of the path with empty queues.
    base_delay: Duration,
    /// The first packet of the next round trip.
    round_end: u64,
    /// The lowest sample of this round trip.
    round_delay: Duration,
    /// Whether the latest sample exceeded the base delay by more than [`QUEUEING_MAX`].
    is_queueing: bool,
    /// The share of recent segments that were lost.
    loss_share: f64,
    /// When all bytes so far would have been sent at the pacing rate.
    paced_until: Option<Instant>,
}

impl Congestion {
    pub fn new(datagram_bytes: usize) -> Congestion {
        Congestion {
            datagram_bytes,
            window_bytes: INITIAL_DATAGRAMS * datagram_bytes,
            threshold_bytes: usize::MAX,
            recovery_end: 0,
            base_delay: Duration::MAX,
            round_end: 0,
            round_delay: Duration::MAX,
            is_queueing: false,
            loss_share: 0.0,
            paced_until: None,
        }
    }

    pub fn window_bytes(&self) -> usize {
        self.window_bytes
    }

    /// Grows the window for acknowledged bytes of `packet`. Call it only while the window limits the sender.
    pub fn grow(&mut self, size_bytes: usize, packet: u64) {
        if packet < self.recovery_end || self.is_queueing {
            return;
        }
        if self.is_in_slow_start() {
            self.window_bytes += size_bytes;
        } else {
            self.window_bytes += (self.datagram_bytes * size_bytes).div_ceil(self.window_bytes);
        }
        self.window_bytes = self.window_bytes.min(super::SPAN_BYTES_MAX as usize);
    }

    /// Halves the window for a lost packet, at most once in a round trip. `next_packet`: the next to be sent.
    pub fn note_loss(&mut self, packet: u64, next_packet: u64, round_trip: Option<Duration>) {
        self.loss_share += (1.0 - self.loss_share) * LOSS_WEIGHT;
        let tolerant_bytes = round_trip.map_or(0, |round_trip| self.tolerant_bytes(round_trip));
        if packet >= self.recovery_end && self.window_bytes > tolerant_bytes {
            self.reduce(tolerant_bytes.max(self.window_bytes / 2), next_packet);
        }
    }

    /// Counts a segment that has arrived.
    pub fn note_arrival(&mut self) {
        self.loss_share *= 1.0 - LOSS_WEIGHT;
    }

    /// Starts again from the smallest window, after the path has lost everything for several timeouts.
    pub fn collapse(&mut self) {
        self.window_bytes = self.minimum_bytes();
    }

    /// Forgets the window and the delay of a path that has been idle, and may have changed.
    pub fn restart(&mut self) {
        *self = Congestion::new(self.datagram_bytes);
    }

    /// Adds the round-trip time of `packet`.
    pub fn note_delay(&mut self, sample: Duration, packet: u64, next_packet: u64) {
        self.base_delay = self.base_delay.min(sample);
        self.round_delay = self.round_delay.min(sample);
        self.is_queueing = sample > self.base_delay + QUEUEING_MAX;
        if packet < self.round_end {
            return;
        }

        self.round_end = next_packet;
        let delay = std::mem::replace(&mut self.round_delay, Duration::MAX);
        if delay <= self.base_delay + QUEUEING_MAX {
            return;
        }
        if self.window_bytes > self.minimum_bytes() {
            self.reduce(self.window_bytes * 3 / 4, next_packet);
        } else {
            // Others fill the queue, or the route has changed. To yield further would starve this stream.
            self.base_delay = delay;
            self.threshold_bytes = usize::MAX;
        }
    }

    /// Returns the earliest time for the next segment; none if it may be sent at any time.
    pub fn paced(&self) -> Option<Instant> {
        self.paced_until?.checked_sub(BURST_TIME)
    }

    /// Lets the next segment leave at once. Call it when none is in flight, so that the path is empty.
    pub fn reset_pacer(&mut self) {
        self.paced_until = None;
    }

    /// Counts a sent segment for the pacer. Before the first sample, only the window limits the sender.
    pub fn note_sent(&mut self, size_bytes: usize, round_trip: Option<Duration>, now: Instant) {
        let Some(round_trip) = round_trip else { return };
        // Faster than the window, or the pacer would keep the window from filling and growing.
        let gain = if self.is_in_slow_start() { 2.0 } else { 1.25 };
        let duration = round_trip.mul_f64(size_bytes as f64 / (gain * self.window_bytes as f64));
        self.paced_until = Some(self.paced_until.map_or(now, |until| until.max(now)) + duration);
    }

    fn reduce(&mut self, window_bytes: usize, next_packet: u64) {
        self.window_bytes = window_bytes.max(self.minimum_bytes());
        self.threshold_bytes = self.window_bytes;
        self.recovery_end = next_packet;
    }

    /// Returns the window that losses do not shrink.
    fn tolerant_bytes(&self, round_trip: Duration) -> usize {
        if self.loss_share >= TOLERATED_LOSS {
            return 0;
        }
        let share = FAST_ROUND_TRIP.div_duration_f64(round_trip.max(FAST_ROUND_TRIP));
        ((TOLERANT_DATAGRAMS * self.datagram_bytes) as f64 * share) as usize
    }

    fn is_in_slow_start(&self) -> bool {
        self.window_bytes < self.threshold_bytes
    }

    fn minimum_bytes(&self) -> usize {
        MINIMUM_DATAGRAMS * self.datagram_bytes
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn losses_of_one_round_trip_halve_the_window_once() {
        let mut congestion = Congestion::new(1_000);
        congestion.grow(30_000, 0);
        congestion.note_loss(5, 40, None);
        congestion.note_loss(39, 41, None);
        assert_eq!(congestion.window_bytes(), 20_000);
        congestion.grow(20_000, 40);
        assert_eq!(congestion.window_bytes(), 21_000, "one datagram for each round trip");
    }

    #[test]
    fn fast_path_keeps_a_small_window_only_while_few_segments_are_lost() {
        for (round_trip_ms, lost_every, expected_bytes) in
            [(1, 10, 32_000), (8, 10, 8_000), (1, 3, 4_000)]
        {
            let mut congestion = Congestion::new(1_000);
            congestion.grow(90_000, 0);
            for packet in 0..300 {
                if packet % lost_every == 0 {
                    congestion.note_loss(
                        packet,
                        packet + 1,
                        Some(Duration::from_millis(round_trip_ms)),
                    );
                } else {
                    congestion.note_arrival();
                }
            }
            assert_eq!(congestion.window_bytes(), expected_bytes);
        }
    }

    #[test]
    fn delay_that_persists_at_the_smallest_window_becomes_the_base() {
        let mut congestion = Congestion::new(1_000);
        congestion.note_delay(Duration::from_millis(1), 0, 1);
        let mut windows = Vec::new();
        for packet in 1..=7 {
            congestion.note_delay(Duration::from_millis(200), packet, packet + 1);
            congestion.grow(1_000, packet);
            windows.push(congestion.window_bytes());
        }
        assert_eq!(windows, [7_500, 5_625, 4_218, 4_000, 4_000, 5_000, 6_000]);
    }
}
