//! The bytes of writes that may be in flight: as many as have succeeded within the *horizon*. By Little's law, a write
//! then takes about that long at most, whether links, disks or processors are the limit. While writes take less, the
//! window grows with each success.

use quorate_client::internal::ServiceTime;
use std::collections::VecDeque;
use std::time::{Duration, Instant};

const LIMIT_BYTES_MIN: u64 = 128 << 10;
/// What may be in flight in addition, so that the window also grows if writes take the whole horizon.
const GROWTH_BYTES: u64 = 32 << 10;
const HORIZON_MIN: Duration = Duration::from_millis(400);
const HORIZON_MAX: Duration = Duration::from_secs(3);
/// A slow disk decides writes in batches, however few they are. The horizon covers this many pauses between them.
const PAUSES: u32 = 5;
/// It also covers this many times the latency of a write that waits for no other, for members that are far apart.
const LATENCIES: u32 = 3;
/// One write raises that latency by at most this. It may have met an election, and a flood would never correct it.
const LATENCY_STEP: Duration = Duration::from_millis(200);
const SLOT: Duration = Duration::from_millis(25);

#[derive(Clone)]
pub struct Window {
    /// The number of windows among which the constant parts of the limit are divided.
    sharers: u64,
    in_flight_bytes: u64,
    limit_bytes: u64,
    horizon: Duration,
    longest_pause: Duration,
    /// The successes of recent intervals, oldest first.
    slots: VecDeque<Slot>,
    slot_end: Instant,
    /// The last success, or the end of a time without writes.
    progressed: Instant,
    /// The least latency since the last write that was alone.
    latency: Duration,
    service_time: ServiceTime,
}

#[derive(Clone)]
struct Slot {
    start: Instant,
    size_bytes: u64,
    longest_pause: Duration,
}

/// A write in flight.
#[derive(Clone)]
#[must_use = "the window stays taken until the write is finished"]
pub struct Permit {
    size_bytes: u64,
    started: Instant,
    is_alone: bool,
}

impl Window {
    pub fn new(sharers: u64, now: Instant) -> Window {
        Window {
            sharers,
            in_flight_bytes: 0,
            limit_bytes: LIMIT_BYTES_MIN / sharers,
            horizon: HORIZON_MIN,
            longest_pause: Duration::ZERO,
            slots: VecDeque::new(),
            slot_end: now,
            progressed: now,
            latency: Duration::ZERO,
            service_time: ServiceTime::default(),
        }
    }

    /// Returns for how long a write may reasonably wait for room.
    pub fn wait_max(&self) -> Duration {
        (2 * self.horizon + self.longest_pause).min(HORIZON_MAX)
    }

    /// The time within which a write that starts now will very likely finish.
    pub fn needed_time(&self) -> Duration {
        self.service_time.expected() * 3 / 2
    }

    pub fn has_room(&self) -> bool {
        self.in_flight_bytes < self.limit_bytes
    }

    pub fn start(&mut self, size_bytes: u64, now: Instant) -> Permit {
        let is_alone = self.in_flight_bytes == 0;
        if is_alone {
            self.progressed = now;
        }
        self.in_flight_bytes += size_bytes;
        Permit { size_bytes, started: now, is_alone }
    }

    pub fn finish(&mut self, permit: Permit, has_succeeded: bool, now: Instant) {
        self.advance(now);
        self.in_flight_bytes -= permit.size_bytes;
        if !has_succeeded {
            return;
        }
        self.service_time.add(permit.started, now);
        self.limit_bytes += permit.size_bytes;
        let slot = self.slots.back_mut().expect("one has just started");
        slot.size_bytes += permit.size_bytes;
        // The other writes of a batch add little to what the first one shows.
        if now > self.progressed {
            slot.longest_pause = slot.longest_pause.max(now - self.progressed);
            self.progressed = now;
            let latency = now - permit.started;
            self.latency = latency.min(if permit.is_alone {
                self.latency + LATENCY_STEP
            } else {
                self.latency
            });
        }
    }

    /// Updates the horizon and the limit, at the start of each slot.
    pub fn advance(&mut self, now: Instant) {
        if now < self.slot_end {
            return;
        }
        self.slot_end = now + SLOT;
        while self.slots.pop_front_if(|slot| now - slot.start > HORIZON_MAX).is_some() {}
        self.slots.push_back(Slot { start: now, size_bytes: 0, longest_pause: Duration::ZERO });

        let present_pause =
            if self.in_flight_bytes > 0 { now - self.progressed } else { Duration::ZERO };
        // One long pause is an election or a hiccup. Only a second one shows how the cluster works.
        self.longest_pause = present_pause;
        let mut second_pause = Duration::ZERO;
        for slot in &self.slots {
            second_pause = second_pause.max(slot.longest_pause.min(self.longest_pause));
            self.longest_pause = self.longest_pause.max(slot.longest_pause);
        }
        self.horizon =
            (PAUSES * second_pause).max(LATENCIES * self.latency).clamp(HORIZON_MIN, HORIZON_MAX);
        let recent = self.slots.iter().rev().take_while(|slot| now - slot.start <= self.horizon);
        let recent_bytes: u64 = recent.map(|slot| slot.size_bytes).sum();
        self.limit_bytes =
            (LIMIT_BYTES_MIN / self.sharers).max(GROWTH_BYTES / self.sharers + recent_bytes);
    }
}
