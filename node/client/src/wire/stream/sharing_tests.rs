//! Several flows at one bottleneck, in virtual time. Streams have the real window and pacer, but no bytes.
//! `scripts/deployment.sh --bottleneck` measures the same with the kernel's queue and TCP.

use super::congestion::Congestion;
use super::round_trip::RoundTrip;
use std::collections::VecDeque;
use std::ops::Range;
use std::time::{Duration, Instant};

const DATAGRAM_BYTES: usize = 1_250;

#[derive(Clone, Copy, Debug)]
struct Link {
    mbit_per_s: u64,
    queue_ms: u64,
    round_trip_ms: u64,
}

enum Control {
    Stream(Box<Congestion>),
    /// A TCP flow that keeps this many datagrams in flight, as BBR does.
    Fixed(usize),
    /// A TCP flow that fills the queue. As with CUBIC, a loss leaves 0.7 of its window.
    Filling {
        window: f64,
        recovery_end: u64,
    },
}

struct Flow {
    control: Control,
    active_s: Range<u64>,
    round_trip: RoundTrip,
    in_flight: VecDeque<Sent>,
    next_packet: u64,
}

struct Sent {
    packet: u64,
    time: Instant,
    /// When the sender learns of its arrival or loss.
    reported: Instant,
    is_lost: bool,
}

#[derive(Debug)]
struct Measured {
    /// The share of the link for each flow.
    shares: Vec<f64>,
    queue_ms_max: u128,
}

fn stream(active_s: Range<u64>) -> Flow {
    Flow::new(Control::Stream(Box::new(Congestion::new(DATAGRAM_BYTES))), active_s)
}

fn filling(active_s: Range<u64>) -> Flow {
    Flow::new(Control::Filling { window: 10.0, recovery_end: 0 }, active_s)
}

impl Flow {
    fn new(control: Control, active_s: Range<u64>) -> Flow {
        let round_trip = RoundTrip::default();
        Flow { control, active_s, round_trip, in_flight: VecDeque::new(), next_packet: 1 }
    }

    fn may_send(&self, now: Instant) -> bool {
        let count = self.in_flight.len();
        match &self.control {
            Control::Stream(congestion) => {
                congestion.has_room(count * DATAGRAM_BYTES) && congestion.paced() <= Some(now)
            }
            Control::Fixed(window) => count < *window,
            Control::Filling { window, .. } => (count as f64) < *window,
        }
    }

    fn send(&mut self, now: Instant, reported: Instant, is_lost: bool) {
        self.in_flight.push_back(Sent { packet: self.next_packet, time: now, reported, is_lost });
        self.next_packet += 1;
        if let Control::Stream(congestion) = &mut self.control {
            congestion.note_sent(DATAGRAM_BYTES, self.round_trip.smoothed(), now);
        }
    }

    fn report(&mut self, sent: &Sent, now: Instant) {
        match &mut self.control {
            Control::Stream(congestion) if sent.is_lost => {
                congestion.note_loss(sent.packet, self.next_packet, self.round_trip.smoothed());
            }
            Control::Stream(congestion) => {
                self.round_trip.add(now - sent.time);
                congestion.note_delay(now - sent.time, sent.packet, self.next_packet);
                congestion.note_arrival(DATAGRAM_BYTES, now);
                congestion.grow(DATAGRAM_BYTES, sent.packet);
            }
            Control::Filling { window, recovery_end } if sent.packet >= *recovery_end => {
                if sent.is_lost {
                    *window = (*window * 0.7).max(2.0);
                    *recovery_end = self.next_packet;
                } else if *recovery_end == 0 {
                    *window += 0.2;
                } else {
                    *window += window.recip().max(0.01);
                }
            }
            Control::Filling { .. } | Control::Fixed(_) => {}
        }
    }
}

/// Runs the flows in steps of the time that the link needs for a datagram.
fn run(link: Link, mut flows: Vec<Flow>, measured_s: Range<u64>) -> Measured {
    let step = Duration::from_micros(DATAGRAM_BYTES as u64 * 8 / link.mbit_per_s);
    let share_of_step = step.as_secs_f64() / (measured_s.end - measured_s.start) as f64;
    let mut measured = Measured { shares: vec![0.0; flows.len()], queue_ms_max: 0 };
    let start = Instant::now();
    let mut busy_until = start;

    for steps in 0.. {
        let now = start + step * steps;
        let second = (now - start).as_secs();
        if second == measured_s.end {
            break;
        }
        busy_until = busy_until.max(now);

        // The flows take turns to be first, or the last one would get all losses.
        for turn in 0..flows.len() {
            let at = (turn + steps as usize) % flows.len();
            let flow = &mut flows[at];
            while let Some(sent) = flow.in_flight.pop_front_if(|sent| sent.reported <= now) {
                flow.report(&sent, now);
            }
            while flow.active_s.contains(&second) && flow.may_send(now) {
                let queue_ms = (busy_until - now).as_millis();
                let is_lost = queue_ms >= link.queue_ms.into();
                if !is_lost {
                    busy_until += step;
                }
                flow.send(now, busy_until + Duration::from_millis(link.round_trip_ms), is_lost);
                if !is_lost && measured_s.contains(&second) {
                    measured.shares[at] += share_of_step;
                    measured.queue_ms_max = measured.queue_ms_max.max(queue_ms);
                }
            }
        }
    }
    measured
}

/// Links whose queue alone would cause elections.
fn links_with_deep_queues() -> [Link; 4] {
    [(20, 0), (20, 20), (100, 0), (100, 20)].map(|(mbit_per_s, round_trip_ms)| Link {
        mbit_per_s,
        queue_ms: 400,
        round_trip_ms,
    })
}

#[test]
fn stream_leaves_a_third_to_a_flow_with_a_short_queue() {
    for link in links_with_deep_queues() {
        // Half of the empty path, and 2 ms of the queue.
        let window = link.mbit_per_s * (link.round_trip_ms / 2 + 2) / 10;
        let other = Flow::new(Control::Fixed(window as usize), 0..10);
        let measured = run(link, vec![stream(1..10), other], 2..10);
        assert!(measured.shares.iter().all(|share| *share > 0.33), "{link:?}: {measured:?}");
    }
}

#[test]
fn stream_does_not_starve_beside_a_flow_that_fills_the_queue() {
    for (stream_s, other_s) in [(0, 1), (10, 0)] {
        for round_trip_ms in [0, 20] {
            let link = Link { mbit_per_s: 20, queue_ms: 400, round_trip_ms };
            let measured = run(link, vec![stream(stream_s..90), filling(other_s..90)], 10..90);
            assert!(
                measured.shares[0] > 0.1 && measured.shares[1] > 0.33,
                "{link:?}: {measured:?}"
            );
        }
    }
}

#[test]
#[ignore = "slow"]
fn queue_becomes_short_after_the_other_flow_has_ended() {
    for link in links_with_deep_queues() {
        for (stream_s, other_s) in [(0, 1), (10, 0)] {
            let measured = run(link, vec![stream(stream_s..40), filling(other_s..20)], 30..40);
            assert!(
                measured.shares[0] > 0.9 && measured.queue_ms_max < 30,
                "{link:?}: {measured:?}"
            );
        }
    }
}

/// A leader has a stream to each follower.
#[test]
#[ignore = "slow"]
fn two_streams_share_a_link_and_keep_its_queue_short() {
    for link in links_with_deep_queues() {
        let measured = run(link, vec![stream(0..40), stream(2..40)], 4..40);
        assert!(measured.shares.iter().all(|share| *share > 0.25), "{link:?}: {measured:?}");
        assert!(measured.queue_ms_max < 30, "{link:?}: {measured:?}");
    }
}
