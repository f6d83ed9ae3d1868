//! Estimates for how long a path holds back packets that others overtake. Source: RFC 8985, section 6.2.
//!
//! Once a path has reordered packets, their count no longer shows a loss. Only time does, with a margin.
//! Differences from RACK: the margin follows the measured lateness, instead of growing in steps, and may exceed a
//! round trip. Samples of the round trip come from the packets that overtake, so they omit most of the jitter.

use std::time::Duration;

/// The margin delays the repair of each real loss, so it is at most this many round trips, or this time if that is longer.
const MARGIN_ROUND_TRIPS_MAX: u32 = 3;
const SHORT_PATH_MARGIN_MAX: Duration = Duration::from_millis(50);
/// The number of round trips with losses in a period. Without losses, an outdated margin costs nothing.
const PERIOD_ROUNDS: u32 = 16;

/// Invariant: `period_margin <= margin`.
#[derive(Clone, Copy, Default)]
pub(super) struct Reordering {
    /// The widest margin that a late packet has suggested, in this period and the one before.
    margin: Option<Duration>,
    /// The same, in this period.
    period_margin: Option<Duration>,
    period_rounds: u32,
    /// The first packet whose loss counts for another round trip.
    round_end: u64,
}

impl Reordering {
    /// Adds an overtaken packet that was acknowledged at this age.
    pub(crate) fn note_late(&mut self, age: Duration, round_trip: Option<Duration>) {
        let round_trip = round_trip.unwrap_or(age);
        let lateness = age.saturating_sub(round_trip);
        let margin = (lateness * 3 / 2).min(margin_max(round_trip));
        self.margin = self.margin.max(Some(margin));
        self.period_margin = self.period_margin.max(Some(margin));
    }

    /// Counts a lost packet. `next_packet`: the next to be sent.
    pub(crate) fn note_loss(&mut self, packet: u64, next_packet: u64) {
        if packet < self.round_end {
            return;
        }
        self.round_end = next_packet;
        self.period_rounds += 1;
        if self.period_rounds == PERIOD_ROUNDS {
            self.period_rounds = 0;
            self.margin = self.period_margin.take();
        }
    }

    /// Returns how much longer an overtaken packet may take; none if the path keeps the order.
    pub(super) fn margin(&self, round_trip: Option<Duration>) -> Option<Duration> {
        // The path may have become much shorter since the late packet.
        Some(self.margin?.min(margin_max(round_trip.unwrap_or_default())))
    }
}

fn margin_max(round_trip: Duration) -> Duration {
    (MARGIN_ROUND_TRIPS_MAX * round_trip).max(SHORT_PATH_MARGIN_MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn margin_shrinks_with_the_round_trip() {
        let ms = Duration::from_millis;
        let mut reordering = Reordering::default();
        reordering.note_late(ms(1_200), Some(ms(800)));
        assert_eq!(reordering.margin(Some(ms(800))), Some(ms(600)));
        assert_eq!(reordering.margin(Some(ms(100))), Some(ms(300)));
        assert_eq!(reordering.margin(Some(ms(2))), Some(ms(50)));
    }
}
