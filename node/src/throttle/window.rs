//! The bytes of writes that may be on their way to a quorum: as many as have arrived within the *horizon*. By Little's
//! law, that way then takes about so long at most. While it takes less, the window grows with each arrival. A write
//! that has arrived and waits for a sync takes no room, so the latency of disks does not limit the rate.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

/// The limit before writes flow, and the least while they arrive within the horizon.
const INITIAL_BYTES: u64 = 128 << 10;
/// What may be in flight in addition, so that the window also grows if writes take the whole horizon.
const GROWTH_BYTES: u64 = 32 << 10;
const HORIZON_MIN: Duration = Duration::from_millis(400);
const HORIZON_MAX: Duration = Duration::from_secs(3);
/// The horizon covers this many times the latency of a write that waits for no other, for members that are far apart.
const LATENCIES: u32 = 3;
/// One write raises that latency by at most this. It may have met an election, and a flood would never correct it.
const LATENCY_STEP: Duration = Duration::from_millis(200);
const SLOT: Duration = Duration::from_millis(25);

#[derive(Clone)]
pub(super) struct Window {
    /// The number of windows among which the constant parts of the limit are divided.
    sharers: u64,
    in_flight_bytes: u64,
    limit_bytes: u64,
    /// The successes of recent intervals, oldest first.
    slots: VecDeque<Slot>,
    slot_end: Instant,

    /// The least latency since the last write that was alone.
    latency: Duration,
    /// Since when writes have arrived without a pause longer than the horizon; none during a pause.
    flowing_since: Option<Instant>,
    /// The average time of the writes that have started since. Earlier ones say nothing about the next.
    service_time: Duration,
    /// The average time from the arrival of a write to its reply.
    pub sync_time: Duration,
}

#[derive(Clone)]
struct Slot {
    start: Instant,
    size_bytes: u64,
}

/// A write in flight.
#[derive(Clone)]
#[must_use = "the window stays taken until the write is finished"]
pub struct Permit {
    size_bytes: u64,
    started: Instant,
    is_alone: bool,
    /// When the write has reached a quorum.
    delivered: Option<Instant>,
}

impl Window {
    pub(super) fn new(sharers: u64, now: Instant) -> Window {
        Window {
            sharers,
            in_flight_bytes: 0,
            limit_bytes: INITIAL_BYTES / sharers,

            slots: VecDeque::new(),
            slot_end: now,

            latency: Duration::ZERO,
            flowing_since: None,
            service_time: Duration::ZERO,
            sync_time: Duration::ZERO,
        }
    }

    /// The time within which a write that starts now will very likely have arrived. Zero unless writes flow.
    pub(crate) fn needed_time(&self) -> Duration {
        self.service_time * 3 / 2
    }

    pub(super) fn has_room(&self) -> bool {
        self.in_flight_bytes < self.limit_bytes
    }

    /// Whether so much is on its way that the needed time is that of the present load.
    pub(crate) fn is_busy(&self) -> bool {
        2 * self.in_flight_bytes > self.limit_bytes
    }

    pub(super) fn start(&mut self, size_bytes: u64, now: Instant) -> Permit {
        let is_alone = self.in_flight_bytes == 0;

        self.in_flight_bytes += size_bytes;
        Permit { size_bytes, started: now, is_alone, delivered: None }
    }

    pub(super) fn finish(&mut self, mut permit: Permit, has_succeeded: bool, now: Instant) {
        if has_succeeded {
            self.deliver(&mut permit, now);
            self.sync_time = (self.sync_time * 7 + (now - permit.delivered.unwrap_or(now))) / 8;
        } else if permit.delivered.is_none() {
            self.in_flight_bytes -= permit.size_bytes;
        }
    }

    /// Frees the room of a write that has reached a quorum.
    pub(super) fn deliver(&mut self, permit: &mut Permit, now: Instant) {
        if permit.delivered.is_some() {
            return;
        }
        permit.delivered = Some(now);
        self.advance(now);
        self.in_flight_bytes -= permit.size_bytes;
        let latency = now - permit.started;
        if permit.started >= *self.flowing_since.get_or_insert(now) {
            self.service_time = (self.service_time * 7 + latency) / 8;
        }
        self.limit_bytes += permit.size_bytes;
        let slot = self.slots.back_mut().expect("one has just started");
        slot.size_bytes += permit.size_bytes;
        let step = if permit.is_alone { LATENCY_STEP } else { Duration::ZERO };
        self.latency = latency.min(self.latency + step);
    }

    /// Updates the limit, at the start of each slot.
    pub(super) fn advance(&mut self, now: Instant) {
        if now < self.slot_end {
            return;
        }
        self.slot_end = now + SLOT;
        let horizon = (LATENCIES * self.latency).clamp(HORIZON_MIN, HORIZON_MAX);
        while self.slots.pop_front_if(|slot| now - slot.start > horizon).is_some() {}
        self.slots.push_back(Slot { start: now, size_bytes: 0 });
        let recent_bytes: u64 = self.slots.iter().map(|slot| slot.size_bytes).sum();
        if recent_bytes == 0 {
            self.flowing_since = None;
            self.service_time = Duration::ZERO;
        }
        self.limit_bytes = GROWTH_BYTES / self.sharers + recent_bytes;
        if self.service_time <= horizon {
            self.limit_bytes = self.limit_bytes.max(INITIAL_BYTES / self.sharers);
        }
    }
}
