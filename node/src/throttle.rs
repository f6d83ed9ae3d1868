//! Keeps more writes than a cluster can decide out of its log, where they could no longer be refused. A leader has a
//! throttle for its clients, and `quorate-etcd` one for its connections. The caller passes the time in.
//!
//! Writes beyond the window wait in a queue, from which each client gets an equal share of bytes. A write is
//! refused only if too little of its time is left, or if the memory of the queue is full.
//!
//! So a burst of writes or a short pause causes no errors. Slow syncs delay writes, but do not fill
//! the queue. Reads and lease renewals do not wait in it. A node counts as overloaded if a queue
//! has not been empty for 2 s, or has just refused a write.
//!
//! The Rust client sends its timeout with each write, so it fails a late write with "the cluster is
//! overloaded". The write is indeterminate instead if the client has sent a retry whose outcome is
//! unknown. If the queue is only full, the client retries.

mod fair_queue;
mod window;

pub use window::Permit;

use fair_queue::{FairQueue, Queued};
use std::time::{Duration, Instant};
use window::Window;

/// What a write counts besides its bytes: its headers, and the work for it.
const OVERHEAD_BYTES: u64 = 100;
/// A queue that has not been empty for this long is reported as overload. So is a refusal, for this long.
const BURST_MAX: Duration = Duration::from_secs(2);
/// A write needs this share of its time, besides what recent writes suggest. That lets a refusal arrive in time.
const MARGIN_FRACTION: u32 = 16;
const SWEEP_INTERVAL: Duration = Duration::from_millis(100);

/// A window, and the writes of type `T` that wait for it.
#[derive(Clone)]
pub struct Throttle<T> {
    window: Window,
    queue: FairQueue<T>,
    queued_bytes_max: u64,
    /// When the queue was last empty.
    emptied: Instant,
    next_sweep: Instant,
    refused: u64,
    last_refusal: Option<Instant>,
}

/// What a write needs.
#[derive(Clone, Copy)]
pub struct Demand {
    /// The number of its client.
    pub client: u64,
    /// Its size in the log.
    pub size_bytes: usize,
    /// The memory that it holds while it waits.
    pub memory_bytes: u64,
    /// The time at which its caller gives up.
    pub deadline: Instant,
}

/// Why a write is refused.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Lack {
    /// It could not finish before its deadline.
    Time,
    /// The queue is full.
    Memory,
}

/// The state of a throttle, for the status and the metrics.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Pressure {
    /// The number of writes that wait.
    pub queued: u64,
    /// The number of writes that were refused since the start.
    pub refused: u64,
    /// Whether clients have lately sent more than the cluster can decide.
    pub is_overloaded: bool,
}

impl<T> Throttle<T> {
    /// Creates a throttle whose queue holds about `queued_bytes_max` at most. `sharers`: the number of throttles
    /// that share these bytes, the links and the disk.
    pub fn new(queued_bytes_max: u64, sharers: u64, now: Instant) -> Throttle<T> {
        Throttle {
            window: Window::new(sharers, now),
            queue: FairQueue::new(),
            queued_bytes_max: queued_bytes_max / sharers,
            emptied: now,
            next_sweep: now,
            refused: 0,
            last_refusal: None,
        }
    }

    /// Starts a write, unless it must be [queued](Throttle::enqueue).
    pub fn start(&mut self, demand: &Demand, now: Instant) -> Option<Permit> {
        self.window.advance(now);
        let may_start = self.queue.is_empty() && self.window.has_room();
        // The needed time includes the wait behind a full window, so in a short one each write gets its chance.
        let is_hopeless = self.window.is_busy() && is_late(demand, now, self.needed_time(now), now);
        (may_start && !is_hopeless)
            .then(|| self.window.start(demand.size_bytes as u64 + OVERHEAD_BYTES, now))
    }

    /// Queues a write. Returns it if it is refused, with the reason.
    pub fn enqueue(&mut self, demand: Demand, write: T, now: Instant) -> Result<(), (T, Lack)> {
        if is_late(&demand, now, self.needed_time(now), now) {
            self.count_refusal(now);
            return Err((write, Lack::Time));
        }
        if self.queue.is_empty() {
            self.emptied = now;
        }
        // A client leaves some room for the next one.
        let own_bytes = self.queue.memory_bytes_of(demand.client);
        if self.queue.memory_bytes() + own_bytes / 4 > self.queued_bytes_max {
            self.count_refusal(now);
            return Err((write, Lack::Memory));
        }

        self.queue.push(Queued { write, demand, arrived: now });
        Ok(())
    }

    /// Whether no write waits.
    pub fn is_empty(&self) -> bool {
        self.queue.is_empty()
    }

    /// Whether [`Throttle::start_next`] would return a write.
    pub fn can_start(&self) -> bool {
        !self.queue.is_empty() && self.window.has_room()
    }

    /// Starts the next queued write, if the window has room.
    pub fn start_next(&mut self, now: Instant) -> Option<(T, Permit)> {
        self.window.advance(now);
        if !self.window.has_room() {
            return None;
        }
        let Queued { write, demand, .. } = self.queue.pop()?;
        Some((write, self.window.start(demand.size_bytes as u64 + OVERHEAD_BYTES, now)))
    }

    /// Removes the writes that could no longer finish in time, or have waited for `wait_max`. The caller must refuse
    /// them.
    pub fn take_overdue(&mut self, wait_max: Duration, now: Instant) -> Vec<T> {
        if now < self.next_sweep {
            return Vec::new();
        }
        self.next_sweep = now + SWEEP_INTERVAL;
        self.window.advance(now);
        let needed = self.needed_time(now);
        let overdue = self.queue.take_if(|queued| {
            is_late(&queued.demand, queued.arrived, needed, now) || now - queued.arrived >= wait_max
        });
        for _ in &overdue {
            self.count_refusal(now);
        }
        overdue
    }

    /// Returns when to call [`Throttle::take_overdue`]; none if time alone changes nothing.
    pub fn next_timer(&self, now: Instant) -> Option<Instant> {
        (!self.queue.is_empty() || self.is_overloaded(now)).then_some(self.next_sweep)
    }

    /// Frees the room of a write that has reached a quorum, and waits only for their disks.
    pub fn deliver(&mut self, permit: &mut Permit, now: Instant) {
        self.window.deliver(permit, now);
    }

    /// Ends a write. `has_succeeded`: whether it was decided.
    pub fn finish(&mut self, permit: Permit, has_succeeded: bool, now: Instant) {
        self.window.finish(permit, has_succeeded, now);
    }

    /// Returns the present state.
    pub fn pressure(&self, now: Instant) -> Pressure {
        Pressure {
            queued: self.queue.count(),
            refused: self.refused,
            is_overloaded: self.is_overloaded(now),
        }
    }

    /// The time that a write needs once it starts. Syncs count only under overload, when another write could use the room.
    fn needed_time(&self, now: Instant) -> Duration {
        let way = self.window.needed_time();
        if self.is_overloaded(now) && !way.is_zero() { way + self.window.sync_time } else { way }
    }

    fn is_overloaded(&self, now: Instant) -> bool {
        !self.queue.is_empty() && now > self.emptied + BURST_MAX
            || self.last_refusal.is_some_and(|refusal| now < refusal + BURST_MAX)
    }

    fn count_refusal(&mut self, now: Instant) {
        self.refused += 1;
        self.last_refusal = Some(now);
    }
}

/// Whether a write that would start now, and take the `needed` time, would end too close to its deadline.
fn is_late(demand: &Demand, arrived: Instant, needed: Duration, now: Instant) -> bool {
    demand.deadline - now <= needed + (demand.deadline - arrived) / MARGIN_FRACTION
}

impl Pressure {
    /// Returns the state of two throttles together.
    pub fn plus(self, other: Pressure) -> Pressure {
        Pressure {
            queued: self.queued + other.queued,
            refused: self.refused + other.refused,
            is_overloaded: self.is_overloaded || other.is_overloaded,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::VecDeque;

    const MS: Duration = Duration::from_millis(1);

    fn demand(client: u64, size_bytes: usize, now: Instant) -> Demand {
        Demand {
            client,
            size_bytes,
            memory_bytes: size_bytes as u64 + 100,
            deadline: now + 5_000 * MS,
        }
    }

    #[test]
    fn write_waits_through_a_pause_until_little_of_its_time_is_left() {
        let now = Instant::now();
        let mut throttle = Throttle::new(16 << 20, 1, now);
        throttle.enqueue(demand(1, 900, now), "short", now).unwrap();
        throttle
            .enqueue(Demand { deadline: now + 30_000 * MS, ..demand(1, 900, now) }, "long", now)
            .unwrap();
        assert!(throttle.take_overdue(Duration::MAX, now + 4_500 * MS).is_empty());
        assert_eq!(throttle.take_overdue(Duration::MAX, now + 4_800 * MS), ["short"]);
    }

    /// Offers writes of 1 kB for 30 s: `per_ms` of one client, and ten a second of another. The cluster decides up to
    /// `batch` in each `period_ms`, of those that are at least that old. Returns the latencies of each client in the last
    /// 10 s.
    fn offer(per_ms: usize, batch: usize, period_ms: u32) -> ([Vec<Duration>; 2], Pressure) {
        let start = Instant::now();
        let mut throttle = Throttle::new(16 << 20, 1, start);
        let mut log = VecDeque::new();
        let mut latencies = [Vec::new(), Vec::new()];
        for ms in 0..30_000 {
            let now = start + ms * MS;
            for client in std::iter::repeat_n(0, per_ms).chain((ms % 100 == 0).then_some(1)) {
                match throttle.start(&demand(client, 1_000, now), now) {
                    Some(permit) => log.push_back(((client, now), permit, ms)),
                    None => _ = throttle.enqueue(demand(client, 1_000, now), (client, now), now),
                }
            }
            for _ in (0..batch).take_while(|_| ms % period_ms == 0) {
                let Some(((client, sent), permit, _)) =
                    log.pop_front_if(|(.., started)| *started + period_ms <= ms)
                else {
                    break;
                };
                throttle.finish(permit, true, now);
                if ms >= 20_000 {
                    latencies[client as usize].push(now - sent);
                }
            }
            throttle.take_overdue(Duration::MAX, now);
            while let Some((write, permit)) = throttle.start_next(now) {
                log.push_back((write, permit, ms));
            }
        }
        (latencies, throttle.pressure(start + 30_000 * MS))
    }

    #[test]
    fn flood_gets_the_whole_rate_and_leaves_others_their_share() {
        for (batch, period_ms) in [(1, 2), (10, 20), (50, 100)] {
            let ([flood, other], pressure) = offer(5, batch, period_ms);
            assert_eq!(flood.len() + other.len(), 5_000);
            assert!(other.len() >= 99, "{}", other.len());
            assert!(other.iter().all(|latency| *latency < 1_500 * MS));
            assert!(flood.iter().all(|latency| *latency < 5_000 * MS));
            assert!(pressure.is_overloaded && pressure.queued < 16 << 10, "{pressure:?}");
        }
    }

    #[test]
    fn slow_syncs_alone_are_no_overload() {
        for period_ms in [1, 100, 1_000] {
            let ([flood, _], pressure) = offer(1, usize::MAX, period_ms);
            assert_eq!(flood.len(), 10_000);
            assert!(!pressure.is_overloaded, "{period_ms}: {pressure:?}");
        }
    }

    #[test]
    fn large_write_waits_for_one_round_of_the_clients_that_flood() {
        let now = Instant::now();
        let mut throttle = Throttle::new(16 << 20, 1, now);
        for client in (0..20).cycle().take(2_000) {
            throttle.enqueue(demand(client, 800, now), false, now).unwrap();
        }
        throttle.enqueue(demand(20, 64_000, now), true, now).unwrap();
        assert_eq!(
            std::iter::from_fn(|| throttle.start_next(now)).position(|(is_large, _)| is_large),
            Some(20)
        );
    }

    #[test]
    fn refused_writes_do_not_use_up_the_share_of_their_client() {
        let start = Instant::now();
        let later = start + 5_000 * MS;
        let mut throttle = Throttle::new(16 << 20, 1, start);
        for number in 0..3 {
            for _ in 0..100 {
                throttle.enqueue(demand(1, 900, start), 0, start).unwrap();
            }
            throttle.enqueue(demand(1, 900, later), 10 + number, start).unwrap();
            throttle.enqueue(demand(2, 900, later), 20 + number, start).unwrap();
        }
        assert_eq!(throttle.take_overdue(Duration::MAX, later), [0; 300]);
        let started = std::iter::from_fn(|| Some(throttle.start_next(later)?.0));
        assert_eq!(Vec::from_iter(started), [10, 20, 11, 21, 12, 22]);
        assert!(throttle.is_empty() && throttle.queue.memory_bytes() == 0);
    }

    #[test]
    fn earlier_outages_cause_no_refusal() {
        let mut now = Instant::now();
        let mut throttle = Throttle::new(16 << 20, 1, now);
        for _ in 0..4 {
            let permit = throttle.start(&demand(1, 200_000, now), now).unwrap();
            now += 4_500 * MS;
            throttle.finish(permit, true, now);
            now += 2_000 * MS;
        }
        let _in_flight = throttle.start(&demand(1, 200_000, now), now).unwrap();
        throttle.enqueue(demand(1, 200_000, now), (), now).unwrap();
        assert!(throttle.take_overdue(Duration::MAX, now + 4_000 * MS).is_empty());
    }

    #[test]
    fn one_client_leaves_a_fifth_of_the_queue() {
        let now = Instant::now();
        let mut throttle = Throttle::new(100_000, 1, now);
        assert_eq!(
            (0..100).filter(|_| throttle.enqueue(demand(1, 900, now), (), now).is_ok()).count(),
            81
        );
        assert!(throttle.enqueue(demand(2, 900, now), (), now).is_ok());
    }
}
