//! The congestion window and the pacer. Source: RFC 9002, section 7 (NewReno).
//!
//! NewReno fills the queue of a bottleneck until it overflows. A deep queue would then delay heartbeats for
//! longer than an election timeout. So the window also shrinks after each round trip in which
//! [`Queueing`] finds the stream's part of that queue too large.
//!
//! Random loss keeps NewReno at its smallest window. On a fast path, most of the time then passes in timeouts,
//! which are many round trips long. On a long path, a large write misses its deadline. So, as in BBR, a low share of
//! losses does not shrink a small window, unless the delay shows a queue.
//!
//! Several small windows of NewReno overflow a short queue in almost every round trip. So while losses are frequent and
//! the delay shows a queue, the window does not grow, and may shrink to one datagram.
//!
//! A reduction is undone if all packets that seemed lost in its round trip arrive after all.

use super::queueing::{Part, Queueing};
use super::{ACK_DELAY_MAX, SPAN_BYTES_MAX, UNACKNOWLEDGED_MAX};
use std::collections::BTreeSet;
use std::time::{Duration, Instant};

const INITIAL_DATAGRAMS: usize = 10;
/// With more, a stream would fill the queue of a slow link.
const MINIMUM_DATAGRAMS: usize = 2;
/// On a path with a round trip of up to [`FAST_ROUND_TRIP`], losses leave this window. On a slower one, they leave
/// less in proportion, so the queue of a slow link stays short.
const TOLERANT_DATAGRAMS: usize = 32;
const FAST_ROUND_TRIP: Duration = Duration::from_millis(2);
/// Losses leave this window on a longer path without a queue. The largest write then takes about ten round trips.
const LONG_PATH_DATAGRAMS: usize = 128;
/// From this share of lost segments on, losses shrink any window. A policer drops without adding delay.
const TOLERATED_LOSS: f64 = 0.2;
/// From this share on, losses behind a queue count as its overflow. BBR 2 has the same threshold.
const OVERFLOW_LOSS: f64 = 0.02;
/// The weight of each segment in that share.
const LOSS_WEIGHT: f64 = 1.0 / 64.0;
/// The longest burst, as a time at the pacing rate. Timers are no finer than 1 ms.
const BURST_TIME: Duration = Duration::from_millis(2);
/// The most by which late timers lengthen a burst.
const WAKE_DELAY_MAX: Duration = Duration::from_millis(100);
/// After this many round trips with an empty queue, the window starts again (RFC 5681, section 4.1). The time follows
/// the path, because each slow start costs a large message several round trips.
const IDLE_ROUND_TRIPS: u32 = 50;
const IDLE_MIN: Duration = Duration::from_secs(1);
const IDLE_MAX: Duration = Duration::from_secs(10);

#[derive(Clone)]
pub(super) struct Congestion {
    datagram_bytes: usize,
    window_bytes: usize,
    /// Slow start ends at this window.
    threshold_bytes: usize,
    /// The first packet after the last reduction. Earlier ones say nothing about the present window.
    recovery_end: u64,
    queueing: Queueing,
    /// The first packet of the next round trip.
    round_end: u64,
    /// The share of recent segments that were lost.
    loss_share: f64,
    /// Whether the present slow start has met a queue. That may be empty again when its overflow is noticed.
    has_start_met_queue: bool,
    /// Whether a segment was lost behind a queue. That queue may be short, and would drop heartbeats if it filled again.
    has_overflowed: bool,
    /// When all bytes so far would have been sent at the pacing rate.
    paced_until: Option<Instant>,
    /// None unless a loss has caused the last reduction.
    undo: Option<Undo>,
}

/// The state before a reduction.
#[derive(Clone)]
struct Undo {
    window_bytes: usize,
    threshold_bytes: usize,
    recovery_end: u64,
    loss_share: f64,
    has_overflowed: bool,
    /// The packets from before the reduction that still count as lost. Never empty.
    lost_packets: BTreeSet<u64>,
}

impl Congestion {
    pub(super) fn new(datagram_bytes: usize) -> Congestion {
        Congestion {
            datagram_bytes,
            window_bytes: INITIAL_DATAGRAMS * datagram_bytes,
            threshold_bytes: usize::MAX,
            recovery_end: 0,
            queueing: Queueing::default(),
            round_end: 0,
            loss_share: 0.0,
            has_start_met_queue: false,
            has_overflowed: false,
            paced_until: None,
            undo: None,
        }
    }

    pub(super) fn window_bytes(&self) -> usize {
        self.window_bytes
    }

    /// Returns the shortest round-trip time; the maximum before the first.
    pub(crate) fn base_delay(&self) -> Duration {
        self.queueing.base_delay()
    }

    /// Whether another segment may be sent beside those in flight.
    pub(super) fn has_room(&self, in_flight_bytes: usize) -> bool {
        let is_draining = self.queueing.is_draining();
        in_flight_bytes < if is_draining { self.minimum_bytes() } else { self.window_bytes }
    }

    /// Grows the window for acknowledged bytes of `packet`. Call it only while the window limits the sender.
    pub(super) fn grow(&mut self, size_bytes: usize, packet: u64) {
        if packet < self.recovery_end || !self.queueing.allows_growth() || self.is_overflowing() {
            return;
        }
        if self.is_in_slow_start() {
            self.window_bytes += size_bytes;
        } else if !(self.has_overflowed && self.queueing.builds_own_queue()) {
            self.window_bytes += (self.datagram_bytes * size_bytes).div_ceil(self.window_bytes);
        }
        self.window_bytes = self.window_bytes.min(SPAN_BYTES_MAX as usize);
    }

    /// Halves the window for a lost packet, at most once in a round trip. `next_packet`: the next to be sent.
    pub(crate) fn note_loss(
        &mut self,
        packet: u64,
        next_packet: u64,
        round_trip: Option<Duration>,
    ) {
        let Congestion {
            window_bytes,
            threshold_bytes,
            recovery_end,
            loss_share,
            has_overflowed,
            ..
        } = *self;
        self.loss_share += (1.0 - self.loss_share) * LOSS_WEIGHT;
        self.has_overflowed |= self.has_start_met_queue || self.queueing.shows_queue();
        let tolerant_bytes = round_trip.map_or(0, |round_trip| self.tolerant_bytes(round_trip));
        if packet >= self.recovery_end && self.window_bytes > tolerant_bytes {
            self.reduce(tolerant_bytes.max(self.window_bytes / 2), next_packet);
            let lost_packets = BTreeSet::from([packet]);
            self.undo = Some(Undo {
                window_bytes,
                threshold_bytes,
                recovery_end,
                loss_share,
                has_overflowed,
                lost_packets,
            });
        } else if let Some(undo) = &mut self.undo
            && packet < recovery_end
        {
            undo.lost_packets.insert(packet);
        }
    }

    /// Notes that an overtaken packet has arrived. Restores the window if no other loss justifies its reduction.
    /// `lateness`: see [`Queueing::add_lateness`].
    pub(crate) fn note_late(&mut self, packet: u64, lateness: Duration, now: Instant) {
        if self.queueing.add_lateness(lateness, now) {
            // Until now, the jitter has looked like a queue, or like loss.
            self.threshold_bytes = usize::MAX;
        }
        let Some(undo) = &mut self.undo else { return };
        undo.lost_packets.remove(&packet);
        if undo.lost_packets.is_empty() {
            self.window_bytes = self.window_bytes.max(undo.window_bytes);
            self.threshold_bytes = self.threshold_bytes.max(undo.threshold_bytes);
            self.recovery_end = undo.recovery_end;
            self.loss_share = self.loss_share.min(undo.loss_share);
            self.has_overflowed = undo.has_overflowed;
            self.undo = None;
        }
    }

    /// Counts a segment that has arrived.
    pub(crate) fn note_arrival(&mut self, size_bytes: usize, now: Instant) {
        self.queueing.add_acknowledged(size_bytes, now);
        self.loss_share *= 1.0 - LOSS_WEIGHT;
    }

    /// Starts again from the smallest window, after the path has lost everything for several timeouts.
    pub(super) fn collapse(&mut self) {
        self.window_bytes = self.minimum_bytes();
        self.undo = None;
    }

    /// Returns the idle time after which the sender must call [`Congestion::restart`].
    pub(super) fn idle_max(&self) -> Duration {
        let round_trip = self.queueing.shared_delay().unwrap_or_default();
        (round_trip * IDLE_ROUND_TRIPS).clamp(IDLE_MIN, IDLE_MAX)
    }

    /// Forgets the window and the delay of a path that has been idle, and may have changed.
    pub(super) fn restart(&mut self) {
        *self = Congestion::new(self.datagram_bytes);
    }

    /// Adds the round-trip time of `packet`.
    pub(crate) fn note_delay(&mut self, sample: Duration, packet: u64, next_packet: u64) {
        self.queueing.add_sample(sample);
        if let Some(share) = self.queueing.take_correction() {
            self.scale(share);
        }
        self.has_start_met_queue |= self.is_in_slow_start() && self.queueing.shows_queue();
        self.window_bytes = self.window_bytes.max(self.minimum_bytes());
        if packet < self.round_end {
            return;
        }

        self.round_end = next_packet;
        match self.queueing.end_round() {
            Part::Acceptable => {}
            Part::TooLarge => self.reduce(self.window_bytes * 3 / 4, next_packet),
            Part::TooSmall => self.threshold_bytes = usize::MAX,
        }
    }

    /// Returns the earliest time for the next segment; none if it may be sent at any time.
    pub(crate) fn paced(&self) -> Option<Instant> {
        self.paced_until?.checked_sub(BURST_TIME + self.queueing.wake_delay)
    }

    /// Notes how late the sender has run for the pacer. On a busy host, it would otherwise send only one short burst in
    /// each time slice.
    pub(crate) fn note_wake(&mut self, delay: Duration) {
        let delay = delay.saturating_sub(BURST_TIME).min(WAKE_DELAY_MAX);
        // A single late wake may be a pause, after which a long burst would only overflow a queue.
        let wake_delay = &mut self.queueing.wake_delay;
        *wake_delay = delay.min(2 * *wake_delay + BURST_TIME);
    }

    /// Lets the next segment leave at once. Call it when none is in flight, so that the path is empty.
    pub(crate) fn reset_pacer(&mut self) {
        self.paced_until = None;
    }

    /// Counts a sent segment for the pacer. Before the first sample, only the window limits the sender. That also holds
    /// after a restart, when the round trip may be outdated.
    pub(crate) fn note_sent(
        &mut self,
        size_bytes: usize,
        round_trip: Option<Duration>,
        now: Instant,
    ) {
        let Some(round_trip) = round_trip else { return };
        if self.base_delay() == Duration::MAX {
            return;
        }
        // Faster than the window, or the pacer would keep the window from filling and growing.
        let gain = if self.is_in_slow_start() { 2.0 } else { 1.25 };
        let duration = round_trip.mul_f64(size_bytes as f64 / (gain * self.window_bytes as f64));
        self.paced_until = Some(self.paced_until.map_or(now, |until| until.max(now)) + duration);
    }

    /// Shrinks the window to this share, but not below the initial one. An undo does not take that back.
    fn scale(&mut self, share: f64) {
        let initial_bytes = INITIAL_DATAGRAMS * self.datagram_bytes;
        let scaled = |bytes: usize| ((bytes as f64 * share) as usize).max(bytes.min(initial_bytes));
        self.window_bytes = scaled(self.window_bytes);
        if let Some(undo) = &mut self.undo {
            undo.window_bytes = scaled(undo.window_bytes);
        }
    }

    fn reduce(&mut self, window_bytes: usize, next_packet: u64) {
        self.window_bytes = window_bytes.max(self.minimum_bytes());
        self.threshold_bytes = self.window_bytes;
        self.recovery_end = next_packet;
        self.has_start_met_queue = false;
        self.undo = None;
    }

    /// Returns the window that losses do not shrink.
    fn tolerant_bytes(&self, round_trip: Duration) -> usize {
        if self.loss_share >= TOLERATED_LOSS {
            return 0;
        }
        if self.queueing.is_long_empty_path(round_trip) && !self.has_start_met_queue {
            return LONG_PATH_DATAGRAMS * self.datagram_bytes;
        }
        let share = FAST_ROUND_TRIP.div_duration_f64(round_trip.max(FAST_ROUND_TRIP));
        ((TOLERANT_DATAGRAMS * self.datagram_bytes) as f64 * share) as usize
    }

    fn is_overflowing(&self) -> bool {
        self.loss_share > OVERFLOW_LOSS && self.queueing.shows_queue()
    }

    fn is_in_slow_start(&self) -> bool {
        self.window_bytes < self.threshold_bytes
    }

    /// On a fast path, the smallest window is one whose acknowledgement is not delayed.
    fn minimum_bytes(&self) -> usize {
        if self.is_overflowing() {
            return self.datagram_bytes;
        }
        let is_fast = self.queueing.latest_delay() <= FAST_ROUND_TRIP + ACK_DELAY_MAX;
        let datagrams = if is_fast { UNACKNOWLEDGED_MAX } else { MINIMUM_DATAGRAMS };
        datagrams * self.datagram_bytes
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lose_regularly(congestion: &mut Congestion, lost_every: u64, round_trip: Duration) {
        for packet in 0..300 {
            if packet % lost_every == 0 {
                congestion.note_loss(packet, packet + 1, Some(round_trip));
            } else {
                congestion.note_arrival(1_000, Instant::now());
            }
        }
    }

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
            lose_regularly(&mut congestion, lost_every, Duration::from_millis(round_trip_ms));
            assert_eq!(congestion.window_bytes(), expected_bytes);
        }
    }

    #[test]
    fn long_path_keeps_a_window_only_while_few_segments_are_lost_without_a_queue() {
        for (round_trip_ms, lost_every, expected_bytes) in
            [(42, 20, 128_000), (50, 20, 2_000), (42, 3, 2_000)]
        {
            let round_trip = Duration::from_millis(round_trip_ms);
            let mut congestion = Congestion::new(1_000);
            congestion.grow(500_000, 0);
            congestion.note_delay(Duration::from_millis(40), 0, 1);
            congestion.note_delay(round_trip, 1, 2);
            lose_regularly(&mut congestion, lost_every, round_trip);
            assert_eq!(congestion.window_bytes(), expected_bytes);
        }
    }

    #[test]
    fn frequent_losses_behind_a_queue_hold_the_window_at_one_datagram_until_they_end() {
        let round_trip = Duration::from_millis(16);
        let mut congestion = Congestion::new(1_000);
        congestion.note_delay(Duration::from_millis(1), 0, 1);
        congestion.note_delay(round_trip, 1, 2);
        lose_regularly(&mut congestion, 3, round_trip);
        congestion.grow(1_000, 300);
        assert_eq!(congestion.window_bytes(), 1_000);

        (0..200).for_each(|_| congestion.note_arrival(1_000, Instant::now()));
        congestion.note_delay(round_trip, 500, 501);
        assert_eq!(congestion.window_bytes(), 2_000);
    }

    #[test]
    fn window_shrinks_with_the_base_delay_on_which_it_has_grown() {
        for (first_ms, second_ms, expected_bytes) in
            [(60, 0, 25_000), (60, 50, 100_000), (980, 0, 10_000)]
        {
            let mut congestion = Congestion::new(1_000);
            congestion.note_delay(Duration::from_millis(first_ms), 0, 1);
            congestion.grow(90_000, 0);
            congestion.note_delay(Duration::from_millis(second_ms), 1, 2);
            assert_eq!(congestion.window_bytes(), expected_bytes);
        }
    }

    #[test]
    fn packets_that_are_late_together_hide_no_long_queue() {
        let now = Instant::now();
        let mut congestion = Congestion::new(1_000);
        congestion.note_delay(Duration::from_millis(1), 0, 1);
        (1..9).for_each(|packet| congestion.note_late(packet, Duration::from_millis(500), now));
        congestion.note_delay(Duration::from_millis(50), 0, 20);
        congestion.grow(5_000, 10);
        assert_eq!(congestion.window_bytes(), 10_000);
    }

    #[test]
    fn false_loss_behind_a_queue_is_no_overflow() {
        let round_trip = Duration::from_millis(16);
        let mut congestion = Congestion::new(1_000);
        congestion.note_delay(Duration::from_millis(1), 0, 1);
        congestion.note_delay(round_trip, 1, 2);
        congestion.note_loss(2, 10, Some(round_trip));
        assert!(congestion.has_overflowed);
        congestion.note_late(2, Duration::ZERO, Instant::now());
        assert!(!congestion.has_overflowed);
    }

    #[test]
    fn delay_shrinks_the_window_only_if_the_acknowledgements_are_spread() {
        for (segments, spacing_us, expected_bytes) in
            [(100, 100, 75_000), (100, 0, 100_000), (2, 0, 100_000)]
        {
            let start = Instant::now();
            let mut congestion = Congestion::new(1_000);
            congestion.grow(90_000, 0);
            congestion.note_delay(Duration::from_micros(100), 0, 100);
            for segment in 0..segments {
                congestion.note_arrival(1_000, start + Duration::from_micros(segment * spacing_us));
            }
            congestion.note_delay(Duration::from_millis(10), 100, 200);
            assert_eq!(congestion.window_bytes(), expected_bytes);
        }
    }
}
