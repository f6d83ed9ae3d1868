//! Estimates from round-trip times whether a stream keeps too much in the queue of a bottleneck.
//!
//! ```text
//!   0            base                       shared               limit
//!   │ empty path │ the queue of other flows │ this stream's part │
//! ```
//!
//! A stream keeps its part short, because heartbeats wait in the same queue. But flows share a link in proportion to
//! their parts. Linux's TCP keeps a few milliseconds in a queue with BBR, and fills it with CUBIC. A fixed limit, as
//! in LEDBAT (RFC 6817), would displace the first, and starve beside the second. So a stream may add half of the delay
//! that the path has without it. To measure that delay, it drains its part for one round trip, as BBR does.
//!
//! A busy host adds delay, too, but a smaller window would only lower the rate. Such a host acknowledges many
//! segments at once, whereas a bottleneck spreads the acknowledgements over the round trip. The same holds for jitter
//! that lets packets overtake each other, because a queue keeps their order.

use std::mem::{replace, take};
use std::time::{Duration, Instant};

/// The delay that a stream may add to any path. Timers and delayed acknowledgements cause as much.
const ALLOWANCE_MIN: Duration = Duration::from_millis(2);
/// A delay that does not endanger heartbeats. It is a fifth of the default election timeout.
const HARMLESS_DELAY: Duration = Duration::from_millis(20);
/// After this many round trips above the limit, the queue is probably that of other flows.
const EXCESS_ROUNDS_MAX: u32 = 4;
/// The number of round trips between drains on a shared path. The other flows may have ended.
const PERIOD_ROUNDS: u32 = 12;

/// Invariant: `base_delay <= shared_delay <= period_delay`.
#[derive(Clone)]
pub(super) struct Queueing {
    /// The lowest sample: the round-trip time of the path with empty queues.
    base_delay: Duration,
    /// The base delay on which the window has grown; none before the first sample.
    assumed_delay: Option<Duration>,
    /// The round-trip time with only the bytes of other flows in the queues.
    shared_delay: Duration,
    /// The lowest sample since the queue has filled again after the last drain.
    period_delay: Duration,
    /// The lowest sample of this round trip.
    round_delay: Duration,
    latest_delay: Duration,
    /// Whether the path has seemed shared since the last drain. Only a drain can show that it is not.
    is_shared: bool,
    /// During a drain, the delay of the round trip before it.
    undrained_delay: Option<Duration>,
    /// The number of round trips since the last drain.
    period_rounds: u32,
    /// The number of consecutive round trips above the limit.
    excess_rounds: u32,
    /// The time of the latest acknowledgement, and all bytes that were acknowledged at that time.
    batch: Option<(Instant, usize)>,
    /// The largest such batch of this round trip.
    round_batch_bytes: usize,
    /// All bytes that were acknowledged in this round trip.
    round_bytes: usize,
    /// How late this host has recently run the sender. The path has not caused that part of a delay.
    pub wake_delay: Duration,
    /// How late overtaken packets have recently been. No queue has caused that part of a delay.
    jitter: Duration,
    jitter_raised: Option<Instant>,
    has_had_jitter: bool,
}

/// The stream's part of the queue, throughout one round trip.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Part {
    Acceptable,
    TooLarge,
    /// The window has yielded to the queue of other flows, or to a longer route.
    TooSmall,
}

impl Default for Queueing {
    fn default() -> Queueing {
        Queueing {
            base_delay: Duration::MAX,
            assumed_delay: None,
            shared_delay: Duration::MAX,
            period_delay: Duration::MAX,
            round_delay: Duration::MAX,
            latest_delay: Duration::ZERO,
            is_shared: false,
            undrained_delay: None,
            period_rounds: 0,
            excess_rounds: 0,
            batch: None,
            round_batch_bytes: 0,
            round_bytes: 0,
            wake_delay: Duration::ZERO,
            jitter: Duration::ZERO,
            jitter_raised: None,
            has_had_jitter: false,
        }
    }
}

impl Queueing {
    pub(crate) fn add_sample(&mut self, round_trip: Duration) {
        self.base_delay = self.base_delay.min(round_trip);
        self.shared_delay = self.shared_delay.min(round_trip);
        self.period_delay = self.period_delay.min(round_trip);
        self.round_delay = self.round_delay.min(round_trip);
        self.latest_delay = round_trip;
    }

    /// Adds the time by which an overtaken packet has exceeded the usual round trip. Returns whether the jitter is, for
    /// the first time, large enough to look like a queue.
    pub(crate) fn add_lateness(&mut self, lateness: Duration, now: Instant) -> bool {
        if lateness <= self.jitter || self.jitter_raised.replace(now) == Some(now) {
            return false;
        }
        // Packets that are late together may have met a pause of a host.
        self.jitter = lateness.min(2 * self.jitter + HARMLESS_DELAY / 2);
        self.jitter > HARMLESS_DELAY && !replace(&mut self.has_had_jitter, true)
    }

    /// Returns the share of the window that remains valid, if the base delay has fallen far below that on which the window
    /// has grown. The earlier samples have then all included a queue.
    pub(crate) fn take_correction(&mut self) -> Option<f64> {
        let assumed_delay = self.assumed_delay.get_or_insert(self.base_delay);
        let share =
            (self.base_delay + HARMLESS_DELAY).div_duration_f64(*assumed_delay + HARMLESS_DELAY);
        if share > 0.75 {
            return None;
        }
        *assumed_delay = self.base_delay;
        Some(share)
    }

    pub(crate) fn add_acknowledged(&mut self, size_bytes: usize, now: Instant) {
        let batch_bytes = match self.batch {
            Some((time, earlier_bytes)) if time == now => earlier_bytes + size_bytes,
            _ => size_bytes,
        };
        self.batch = Some((now, batch_bytes));
        self.round_batch_bytes = self.round_batch_bytes.max(batch_bytes);
        self.round_bytes += size_bytes;
    }

    pub(crate) fn base_delay(&self) -> Duration {
        self.base_delay
    }

    /// Returns the round-trip time without this stream's part of the queues; none before the first sample.
    pub(crate) fn shared_delay(&self) -> Option<Duration> {
        (self.shared_delay < Duration::MAX).then_some(self.shared_delay)
    }

    /// Returns the latest sample; zero before the first.
    pub(crate) fn latest_delay(&self) -> Duration {
        self.latest_delay
    }

    /// Whether the path is long enough for a queue to show, and none does. `average`: the smoothed round-trip time.
    pub(crate) fn is_long_empty_path(&self, average: Duration) -> bool {
        let noise = (2 * ALLOWANCE_MIN).max(self.base_delay / 8);
        let delay = self.latest_delay.min(average);
        delay > noise && delay.saturating_sub(self.base_delay) <= noise
    }

    /// Whether the latest sample is longer than the usual jitter of the path and of this host explains.
    pub(crate) fn shows_queue(&self) -> bool {
        let jitter = (HARMLESS_DELAY / 2).max(self.base_delay / 3) + self.noise();
        self.latest_delay.saturating_sub(self.base_delay) >= jitter
    }

    /// Whether the stream is alone on its path, and the latest sample shows the start of a queue.
    pub(crate) fn builds_own_queue(&self) -> bool {
        let added_max = HARMLESS_DELAY.max(self.shared_delay) / 4 + self.noise();
        !self.is_shared && self.latest_delay.saturating_sub(self.shared_delay) > added_max
    }

    /// Whether the sender must use its smallest window in this round trip.
    pub(crate) fn is_draining(&self) -> bool {
        self.undrained_delay.is_some()
    }

    /// Whether the window may grow. The end of the round trip would be too late to stop a slow start.
    pub(crate) fn allows_growth(&self) -> bool {
        let added_max = if self.is_shared { self.allowance() } else { HARMLESS_DELAY };
        !self.is_draining()
            && self.latest_delay.saturating_sub(self.shared_delay) <= added_max + self.noise()
    }

    /// Ends a round trip with at least one sample.
    pub(crate) fn end_round(&mut self) -> Part {
        let delay = replace(&mut self.round_delay, Duration::MAX);
        let is_batched = 2 * take(&mut self.round_batch_bytes) > take(&mut self.round_bytes);
        if let Some(undrained_delay) = self.undrained_delay.take() {
            return self.end_drain(undrained_delay, delay);
        }
        if self.period_rounds == 0 {
            self.period_delay = Duration::MAX;
        }
        self.period_rounds = self.period_rounds.saturating_add(1);
        self.is_shared |= self.seems_shared();

        let added = (delay - self.shared_delay).saturating_sub(self.noise());
        self.wake_delay = self.wake_delay * 7 / 8;
        self.jitter = self.jitter * 7 / 8;
        let is_excess = added > self.allowance();
        let is_host_busy = is_batched && added <= HARMLESS_DELAY;
        let is_too_large = is_excess && !is_host_busy;
        self.excess_rounds = if is_excess { self.excess_rounds.saturating_add(1) } else { 0 };

        let is_drain_due = if self.is_shared {
            self.period_rounds >= PERIOD_ROUNDS && added > self.allowance() / 2
        } else {
            is_too_large && self.excess_rounds >= EXCESS_ROUNDS_MAX
        };
        if is_drain_due {
            self.undrained_delay = Some(delay);
        }
        if is_too_large { Part::TooLarge } else { Part::Acceptable }
    }

    fn end_drain(&mut self, undrained_delay: Duration, delay: Duration) -> Part {
        // Other streams drain once in a period, too. If their parts counted, each would raise the other's limit.
        self.shared_delay = if self.is_shared { self.period_delay } else { delay };
        self.is_shared = self.seems_shared();
        self.period_delay = Duration::MAX;
        self.period_rounds = 0;
        self.excess_rounds = 0;

        let own_delay = undrained_delay.saturating_sub(delay);
        if own_delay < self.allowance() / 2 { Part::TooSmall } else { Part::Acceptable }
    }

    /// Returns the part of a delay that has other causes than a queue.
    fn noise(&self) -> Duration {
        2 * (self.wake_delay + self.jitter)
    }

    /// Returns the delay that this stream may add. The link then stays busy when the window shrinks by a quarter.
    fn allowance(&self) -> Duration {
        ALLOWANCE_MIN.max(self.shared_delay / 2)
    }

    /// Whether other flows may keep more in the queue than a stream would. A long base delay may be a queue that
    /// was full from the start.
    fn seems_shared(&self) -> bool {
        let others_delay = self.shared_delay - self.base_delay;
        others_delay > ALLOWANCE_MIN.max(self.base_delay / 2) || self.allowance() > HARMLESS_DELAY
    }
}
