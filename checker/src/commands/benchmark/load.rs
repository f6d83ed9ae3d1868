//! The load of one client: a closed loop with a fixed number of operations in flight, or an open
//! loop at a fixed rate.
//!
//! An open loop sends operations on schedule, even if earlier ones are pending. While a cluster
//! stalls for a second, every operation that is due waits. So latency counts from the due time, not
//! from the time at which there was room to send the operation.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use quorate_client::client::{Completion, Pipeline, Request};

use super::tally::{Kind, Tally, tag};

/// How often an idle client checks whether the load is over.
pub(super) const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// The start of the keys in a cluster that is started for the measurement, and their size in bytes.
pub(super) const OWN_PREFIX: &str = "bench-";
pub(super) const KEY_BYTES: usize = OWN_PREFIX.len() + DIGITS;
const DIGITS: usize = 10;

/// The keys of a load: a prefix, and each number below `count`.
#[derive(Clone)]
pub(super) struct Keys {
    pub count: u64,
    key: Vec<u8>,
}

/// When the operations of a load start.
#[derive(Clone, Copy, Debug)]
pub(super) enum Pace {
    /// The next operation starts as soon as another one has completed.
    Closed,
    /// One operation starts every `every_ns`. The first one starts after `first_ns`, so that
    /// clients take turns.
    Open { first_ns: u64, every_ns: u64 },
}

/// Draws operations from a seed, so that each run sends the same ones.
pub(super) struct Generator {
    random: fastrand::Rng,
    keys: Keys,
    reads_percent: u8,
    value: Vec<u8>,
}

/// Receiver of the operations: a pipeline, or a replacement in tests.
pub(super) trait Target {
    fn now(&self) -> Instant;
    fn submit(&mut self, tag: u64, request: Request<'_>);
    fn poll(&mut self, timeout: Duration) -> Option<Completion>;
    fn in_flight(&self) -> usize;
}

pub(super) struct ClientLoad<'a> {
    pub in_flight: usize,
    pub pace: Pace,
    /// Set by the main thread when the load is over.
    pub is_over: &'a AtomicBool,
    /// Number of completed operations of all clients.
    pub ended: &'a AtomicU64,
}

impl ClientLoad<'_> {
    /// Sends operations until the load is over, then waits until each has an outcome.
    pub(super) fn run(&self, target: &mut impl Target, generator: &mut Generator) -> Tally {
        let started = target.now();
        let (mut tally, mut over_at) = (Tally::new(started), None);
        loop {
            if over_at.is_none() && self.is_over.load(Ordering::Relaxed) {
                over_at = Some(target.now());
            }
            let wait = match over_at {
                None => self.submit_due(started, target, generator, &mut tally),
                Some(at) if target.in_flight() == 0 => {
                    // Operations that became due just before the end are not overdue, or no client
                    // could ever keep up.
                    let due = self.pace.due_within((at - started).saturating_sub(POLL_INTERVAL));
                    tally.overdue = due.saturating_sub(tally.submitted);
                    tally.over = target.now();
                    return tally;
                }
                Some(_) => POLL_INTERVAL,
            };
            if let Some(completion) = target.poll(wait) {
                self.ended.fetch_add(1, Ordering::Relaxed);
                tally.take(completion);
            }
        }
    }

    /// Sends the operations that are due, as long as there is room. Returns the time until the next
    /// one is due.
    fn submit_due(
        &self,
        started: Instant,
        target: &mut impl Target,
        generator: &mut Generator,
        tally: &mut Tally,
    ) -> Duration {
        while target.in_flight() < self.in_flight {
            match self.pace.late(tally.submitted, || target.now().duration_since(started)) {
                Ok(late) => generator.submit(target, late),
                Err(early) => return early.min(POLL_INTERVAL),
            }
            tally.submitted += 1;
        }
        POLL_INTERVAL
    }
}

impl Pace {
    /// Returns how late the operation with the number `count` is. Fails with the time until it is
    /// due, if that is later. `elapsed` is called only for an open loop, because a call costs too
    /// much at a million operations per second.
    fn late(self, count: u64, elapsed: impl Fn() -> Duration) -> Result<Duration, Duration> {
        match self {
            Pace::Closed => Ok(Duration::ZERO),
            Pace::Open { first_ns, every_ns } => {
                let (due, elapsed) = (Duration::from_nanos(first_ns + every_ns * count), elapsed());
                elapsed.checked_sub(due).ok_or_else(|| due - elapsed)
            }
        }
    }

    /// Number of operations that are due in the first `elapsed` of the load; 0 for a closed loop.
    fn due_within(self, elapsed: Duration) -> u64 {
        match self {
            Pace::Closed => 0,
            Pace::Open { first_ns, every_ns } => {
                let since_first = (elapsed.as_nanos() as u64).checked_sub(first_ns);
                since_first.map_or(0, |since| since / every_ns + 1)
            }
        }
    }
}

impl Generator {
    pub(super) fn new(seed: u64, keys: Keys, reads_percent: u8, value_bytes: usize) -> Generator {
        let mut random = fastrand::Rng::with_seed(seed);
        let value = (0..value_bytes).map(|_| random.alphanumeric() as u8).collect();
        Generator { random, keys, reads_percent, value }
    }

    /// The value that all puts write.
    pub(super) fn value(&self) -> &[u8] {
        &self.value
    }

    /// Sends the next operation. `late`: the delay since it was due.
    fn submit(&mut self, target: &mut impl Target, late: Duration) {
        let key = self.keys.get(self.random.u64(..self.keys.count));
        let is_read = self.random.u8(..100) < self.reads_percent;
        match is_read {
            true => target.submit(tag(Kind::Get, late), Request::Get { key }),
            false => {
                let request = Request::Put { key, value: &self.value };
                target.submit(tag(Kind::Put, late), request);
            }
        }
    }
}

impl Keys {
    pub(super) fn new(prefix: &str, count: u64) -> Keys {
        Keys { count, key: [prefix.as_bytes(), &[0; DIGITS]].concat() }
    }

    pub(super) fn get(&mut self, number: u64) -> &[u8] {
        let mut rest = number;
        for digit in self.key.iter_mut().rev().take(DIGITS) {
            *digit = b'0' + (rest % 10) as u8;
            rest /= 10;
        }
        &self.key
    }
}

impl Target for Pipeline {
    fn now(&self) -> Instant {
        Instant::now()
    }

    fn submit(&mut self, tag: u64, request: Request<'_>) {
        Pipeline::submit(self, tag, request);
    }

    fn poll(&mut self, timeout: Duration) -> Option<Completion> {
        Pipeline::poll(self, timeout)
    }

    fn in_flight(&self) -> usize {
        Pipeline::in_flight(self)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::VecDeque;

    use quorate_client::client::{Done, Outcome};

    use super::*;

    const MS: Duration = Duration::from_millis(1);

    /// A cluster in virtual time that replies in order, one millisecond after each operation was
    /// sent. It stalls during the second second, and the load is over after three.
    struct Stalling<'a> {
        started: Instant,
        now: Instant,
        sent: VecDeque<(u64, Instant)>,
        is_over: &'a AtomicBool,
    }

    impl Target for Stalling<'_> {
        fn now(&self) -> Instant {
            self.now
        }

        fn submit(&mut self, tag: u64, _: Request<'_>) {
            self.sent.push_back((tag, self.now));
        }

        fn poll(&mut self, timeout: Duration) -> Option<Completion> {
            let until = self.now + timeout;
            let answered = self.sent.front().map(|&(_, sent)| {
                let stall = self.started + 1_000 * MS..self.started + 2_000 * MS;
                let at = sent + MS;
                if stall.contains(&at) { stall.end } else { at }
            });
            self.now = answered.unwrap_or(until).clamp(self.now, until);
            self.is_over.store(self.now >= self.started + 3_000 * MS, Ordering::Relaxed);
            let (tag, sent) =
                self.sent.pop_front_if(|_| answered.is_some_and(|at| at <= self.now))?;
            Some(Completion { tag, outcome: Outcome::Ok(Done::Put), latency: self.now - sent })
        }

        fn in_flight(&self) -> usize {
            self.sent.len()
        }
    }

    fn through_a_stall(pace: Pace, in_flight: usize) -> Tally {
        let (is_over, ended, started) = (AtomicBool::new(false), AtomicU64::new(0), Instant::now());
        let mut target =
            Stalling { started, now: started, sent: VecDeque::new(), is_over: &is_over };
        let load = ClientLoad { in_flight, pace, is_over: &is_over, ended: &ended };
        let tally = load.run(&mut target, &mut Generator::new(1, Keys::new(OWN_PREFIX, 10), 0, 1));
        assert_eq!(ended.into_inner(), tally.submitted);
        assert_eq!(tally.ok(), tally.submitted, "every operation has an outcome");
        tally
    }

    /// Number of puts that took at least `limit`.
    fn slower(tally: &Tally, limit: Duration) -> u64 {
        let latencies = &tally.latencies[Kind::Put as usize];
        latencies.len() - latencies.count_between(0, limit.as_nanos() as u64 - 1_000_000)
    }

    const EVERY_10_MS: Pace = Pace::Open { first_ns: 0, every_ns: 10_000_000 };

    #[test]
    fn stall_delays_every_operation_that_was_due_in_an_open_loop() {
        // With one operation in flight, the others cannot be sent during the stall. Afterwards
        // they take a tenth of the time, which delays the operations that are due then, too.
        for (in_flight, slow, half_as_slow) in [(1_000, 100, 50), (1, 110, 55)] {
            let tally = through_a_stall(EVERY_10_MS, in_flight);
            assert!((299..=301).contains(&tally.submitted), "{}", tally.submitted);
            assert!(slower(&tally, 10 * MS).abs_diff(slow) <= 2, "one every 10 ms for 1 s");
            let waited = slower(&tally, 500 * MS);
            assert!(waited.abs_diff(half_as_slow) <= 2, "half of them wait for half of the stall");
            assert_eq!(tally.overdue, 0, "all operations were sent in the end");
        }
        let sent_late =
            |in_flight| through_a_stall(EVERY_10_MS, in_flight).late.max() > 900_000_000;
        assert_eq!((sent_late(1), sent_late(1_000)), (true, false));
    }

    #[test]
    fn stall_delays_one_operation_in_a_closed_loop() {
        let tally = through_a_stall(Pace::Closed, 1);
        assert_eq!(slower(&tally, 10 * MS), 1);
    }

    #[test]
    fn operations_that_are_due_but_never_sent_are_counted() {
        // Twice the rate that the cluster can reach with one operation in flight.
        let twice = Pace::Open { first_ns: 0, every_ns: 500_000 };
        let tally = through_a_stall(twice, 1);
        assert!((1_990..=2_010).contains(&tally.submitted), "{}", tally.submitted);
        assert!((3_900..=4_000).contains(&tally.overdue), "{}", tally.overdue);
    }

    #[test]
    fn start_times_of_clients_are_staggered() {
        let pace = Pace::Open { first_ns: 3_000_000, every_ns: 10_000_000 };
        assert_eq!(pace.late(0, || Duration::ZERO), Err(3 * MS));
        assert_eq!(pace.late(2, || 24 * MS), Ok(MS));
        assert_eq!([2, 3, 12, 13].map(|ms| pace.due_within(ms * MS)), [0, 1, 1, 2]);
    }

    #[test]
    fn keys_have_the_same_length() {
        let mut keys = Keys::new(OWN_PREFIX, 0);
        assert_eq!(keys.get(9_876_543_210), b"bench-9876543210");
        assert_eq!(keys.get(0), b"bench-0000000000");
    }
}
