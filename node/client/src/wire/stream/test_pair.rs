//! Two ends of a stream, and the path between them, in virtual time.

use super::*;
use crate::protocol::NodeId;
use crate::random::Random;
use crate::wire::{CLIENT, DATAGRAM_BYTES_MIN, Keyring, RequestBody, Window};
use std::collections::VecDeque;

pub(super) const NODE: NodeId = NodeId(1);
/// The number of a request that fills only a part of a datagram.
const SMALL: u64 = 1 << 40;

pub(super) struct End {
    pub keyring: Keyring,
    pub packer: Packer,
    pub window: Window,
    pub stream: Stream<u64>,
    /// The numbers of the requests that have arrived.
    pub arrived: Vec<u64>,
}

/// A client and a node, and the datagrams between them, each with its arrival and its receiver, earliest first.
pub(super) struct Pair {
    pub ends: [End; 2],
    in_flight: VecDeque<(Instant, usize, Vec<u8>)>,
    /// When the latest datagram of each end arrives.
    last_arrival: [Instant; 2],
    /// The number of datagrams that a full queue has dropped.
    pub overflowed: u64,
    /// When the uplink of each end will have sent its queue.
    busy_until: [Instant; 2],
    /// The longest time for which a datagram has waited in that queue.
    pub waited_max: [Duration; 2],
    /// How far the node's clock is behind that of the client.
    clock_lag: Duration,
    pub now: Instant,
    pub random: Random,
}

/// The faults of the path between them.
#[derive(Clone, Copy, Default, Debug)]
pub(super) struct Path {
    pub lost_percent: u64,
    pub delay_ms_max: u64,
    /// Each datagram of an end takes up to this much longer.
    pub jitter_us: [u64; 2],
    /// The share of datagrams without that jitter.
    pub punctual_percent: u64,
    /// Whether a datagram waits for earlier ones, instead of overtaking them.
    pub keeps_order: bool,
    pub loses_offloaded: bool,
    /// The rate of each end's uplink.
    pub kbit_per_s: Option<[u64; 2]>,
    /// The longest wait in its queue, if there is a limit.
    pub queue_ms: Option<u64>,
    /// The bytes that an idle uplink passes at once, as a token bucket does.
    pub burst_bytes: usize,
    pub added_delay_ms: u64,
    /// By how many parts per million the node's clock is slower.
    pub drift_ppm: u32,
    /// The least time between two turns of the ends, as on a busy host.
    pub slice_ms: u64,
}

fn content(number: u64) -> Vec<u8> {
    let size_bytes = if number == SMALL { 50 } else { 600 + number * 977 % 9_000 };
    (0..size_bytes).map(|at| (at ^ number) as u8).collect()
}

impl End {
    pub(super) fn new(own: NodeId, peer: NodeId, boot: u64) -> End {
        let mut keyring = Keyring::new([], 0, own);
        keyring.add(NODE);
        let packer = Packer::new(&keyring.keys()[0], peer, boot, 0, DATAGRAM_BYTES_MIN);
        let stream = Stream::new(DATAGRAM_BYTES_MIN);
        End { keyring, packer, window: Window::default(), stream, arrived: Vec::new() }
    }

    pub(super) fn receive(&mut self, datagram: &[u8], now: Instant) {
        let mut frames = Vec::new();
        let (packet, _) = self.keyring.open(datagram, &mut frames).expect("it is authentic");
        if self.window.admit(packet.boot, packet.number) {
            self.stream.receive(&packet, now).expect("it is sound");
        }
        while let Some(frame) = self.stream.next_message() {
            let request = frame.request().expect("it is whole");
            assert_eq!(request.body, RequestBody::Write(&content(request.number)));
            self.arrived.push(request.number);
        }
    }
}

impl Pair {
    pub(super) fn new() -> Pair {
        let ends = [End::new(CLIENT, NODE, 1), End::new(NODE, CLIENT, 1)];
        let now = Instant::now();
        Pair {
            ends,
            in_flight: VecDeque::new(),
            last_arrival: [now; 2],
            overflowed: 0,
            busy_until: [now; 2],
            waited_max: [Duration::ZERO; 2],
            clock_lag: Duration::ZERO,
            now,
            random: Random::seeded(),
        }
    }

    pub(super) fn send(&mut self, numbers: std::ops::Range<u64>) {
        let End { stream, packer, .. } = &mut self.ends[0];
        for number in numbers {
            let body = RequestBody::Write(&content(number));
            let request = Request { client: 1, number, group: GroupId(0), body };
            assert_eq!(
                stream.request(packer, &request, crate::wire::TimeLeft::UNKNOWN, number),
                Ok(true)
            );
        }
    }

    /// Queues a small request, and lets exactly this time pass.
    pub(crate) fn send_small(&mut self, path: Path, pause: Duration) {
        let body = RequestBody::Write(&content(SMALL));
        let request = Request { client: 1, number: SMALL, group: GroupId(0), body };
        self.ends[0].stream.push(request.group, SMALL, |bytes| request.encode(bytes));

        let end = self.now + pause;
        while self.now < end {
            let next = self.next_event(path).map_or(end, |next| next.min(end));
            self.advance(path, next);
        }
    }

    /// Runs until nothing is left to do, or for this time. Only the timers of the streams wake their ends.
    pub(super) fn run(&mut self, path: Path, duration: Duration) {
        let deadline = self.now + duration;
        while self.now < deadline {
            let Some(next) = self.next_event(path) else { return };
            self.advance(path, next.max(self.now + Duration::from_millis(path.slice_ms)));
        }
    }

    /// Lets both ends transmit. Returns the time of the next timer or arrival.
    fn next_event(&mut self, path: Path) -> Option<Instant> {
        self.transmit(path, 0);
        self.transmit(path, 1);

        let timers =
            (0..2).filter_map(|at| Some(self.ends[at].stream.next_timer()? + self.lag(at)));
        timers.chain(self.in_flight.front().map(|(arrival, ..)| *arrival)).min()
    }

    fn advance(&mut self, path: Path, next: Instant) {
        assert!(next > self.now, "a timer that is due would make a driver spin");
        self.clock_lag += (next - self.now) * path.drift_ppm / 1_000_000;
        self.now = next;
        while let Some((_, to, datagram)) =
            self.in_flight.pop_front_if(|(arrival, ..)| *arrival <= next)
        {
            let now = next - self.lag(to);
            self.ends[to].receive(&datagram, now);
        }
    }

    fn lag(&self, end: usize) -> Duration {
        [Duration::ZERO, self.clock_lag][end]
    }

    fn transmit(&mut self, path: Path, from: usize) {
        let now = self.now - self.lag(from);
        let End { stream, packer, .. } = &mut self.ends[from];
        stream.transmit(packer, now);
        let runs = packer.seal(if stream.allows_offload() { 64 } else { 1 });
        let intact = runs.filter(|run| !path.loses_offloaded || run.datagrams().count() == 1);
        let mut datagrams = Vec::new();
        for run in intact {
            datagrams.extend(run.datagrams().map(<[u8]>::to_vec));
        }

        for datagram in datagrams {
            let queued = self.busy_until[from].saturating_duration_since(self.now);
            if path.queue_ms.is_some_and(|queue_ms| queued > Duration::from_millis(queue_ms)) {
                self.overflowed += 1;
                continue;
            }

            let mut arrival = self.enqueue(path, from, datagram.len()) + self.delay(path, from);
            if path.keeps_order {
                arrival = arrival.max(self.last_arrival[from]);
            }
            self.last_arrival[from] = arrival;
            if self.random.below(100) >= path.lost_percent {
                let at = self.in_flight.partition_point(|(other, ..)| *other <= arrival);
                self.in_flight.insert(at, (arrival, 1 - from, datagram));
            }
        }
    }

    fn delay(&mut self, path: Path, from: usize) -> Duration {
        let delay_ms = 1 + path.added_delay_ms + self.random.below(path.delay_ms_max + 1);
        let is_punctual = self.random.below(100) < path.punctual_percent;
        let jitter_us = if is_punctual { 0 } else { self.random.below(path.jitter_us[from] + 1) };
        Duration::from_millis(delay_ms) + Duration::from_micros(jitter_us)
    }

    /// Returns when a datagram leaves the uplink.
    fn enqueue(&mut self, path: Path, from: usize, size_bytes: usize) -> Instant {
        let Some(kbit_per_s) = path.kbit_per_s else { return self.now };
        let time_of = |bytes: usize| Duration::from_micros(bytes as u64 * 8_000 / kbit_per_s[from]);
        self.busy_until[from] = self.busy_until[from].max(self.now) + time_of(size_bytes);
        let waited = (self.busy_until[from] - self.now).saturating_sub(time_of(path.burst_bytes));
        self.waited_max[from] = self.waited_max[from].max(waited);
        self.now + waited
    }

    /// Keeps the client's stream busy. Returns the share of its uplink that has carried the contents of requests.
    /// Headers leave at most 0.81.
    pub(crate) fn saturate(&mut self, path: Path, duration: Duration) -> f64 {
        let deadline = self.now + duration;
        self.ends[1].arrived.clear();
        self.waited_max = [Duration::ZERO; 2];
        while self.now < deadline {
            while self.ends[0].stream.queued_bytes() < 500_000 {
                self.send(8..9);
            }
            self.run(path, Duration::from_millis(20));
        }
        let arrived_bits = 8 * self.ends[1].arrived.len() * content(8).len();
        arrived_bits as f64 / (path.kbit_per_s.unwrap()[0] * duration.as_millis() as u64) as f64
    }

    pub(super) fn finish(&mut self, path: Path) -> &[u64] {
        self.run(path, Duration::from_secs(600));
        assert_eq!(self.ends[0].stream.queued_bytes(), 0);
        &self.ends[1].arrived
    }
}
