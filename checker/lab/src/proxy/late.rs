//! Late messages between nodes. Unlike the datagrams that a link delays, they arrive even if their link is
//! cut meanwhile, and some wait for a later fault. So a message of one election can arrive in another.

use std::time::Duration;

use fastrand::Rng;
use serde::{Deserialize, Serialize};

/// The share of late messages that wait for a fault, and the share of those that each fault releases.
const AWAITING_FAULT: f64 = 0.7;
const RELEASED_BY_FAULT: f64 = 0.4;

/// The most messages that wait for a fault. Further ones wait for a time. Notable ones have twice the room.
const AWAITING_MAX: usize = 64;

/// A late packet of TCP also delays all later ones, so ordinary ones are picked this much less often.
const STREAM_DIVISOR: f64 = 20.0;

/// How the messages between nodes are late. Each delay is drawn on a logarithmic scale, up to its limit.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Lateness {
    /// The longest latency of a message that is not late.
    pub latency_ms: u32,
    /// Probability, per mille, that an ordinary message is late.
    pub ordinary: u16,
    /// The same for a message that is a [`MessageEvent`](super::traffic::MessageEvent).
    pub notable: u16,
    /// The longest delay of a late message that waits for no fault.
    pub delay_ms: u32,
    /// The longest time from a fault to the arrival of a message that it releases.
    pub release_ms: u32,
}

/// What arrives late.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Late {
    /// The message itself.
    Original,
    /// A second copy of a datagram.
    Copy,
}

/// A message, as far as it decides its delay.
#[derive(Clone, Copy)]
pub(super) struct Message {
    pub is_notable: bool,
    pub is_of_stream: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Arrival {
    After(Duration),
    /// Pass it to [`LateMessages::await_fault`].
    AfterFault,
}

struct Setting {
    lateness: Lateness,
    only: Option<Vec<u32>>,
    /// Its position in [`LateMessages::drawn`].
    number: usize,
}

/// Decides the delays, and keeps the messages of the type `M` that wait for a fault.
pub(super) struct LateMessages<M> {
    /// The settings and the number of affected messages, by [`Late`].
    settings: [Option<Setting>; 2],
    affected: [u64; 2],
    /// For each setting so far, the number of messages that it has drawn to be late.
    pub drawn: Vec<u32>,
    random: Rng,
    awaiting: Vec<(Message, M)>,
    /// Whether the packets of streams get only their latency, until the next fault.
    are_streams_released: bool,
    /// The messages that no longer wait for a fault, each with its remaining delay.
    released: Vec<(Duration, M)>,
}

impl<M> LateMessages<M> {
    pub(super) fn new(random: Rng) -> LateMessages<M> {
        LateMessages {
            settings: [None, None],
            affected: [0; 2],
            drawn: Vec::new(),
            random,
            awaiting: Vec::new(),
            are_streams_released: false,
            released: Vec::new(),
        }
    }

    pub(super) fn is_active(&self) -> bool {
        self.settings.iter().any(Option::is_some)
    }

    /// See [`Proxy::start_lateness`](super::Proxy::start_lateness).
    pub(super) fn start(&mut self, late: Late, lateness: Lateness, only: Option<Vec<u32>>) {
        self.settings[late as usize] = Some(Setting { lateness, only, number: self.drawn.len() });
        self.drawn.push(0);
    }

    /// When nothing is late any more, all messages are released.
    pub(super) fn end(&mut self, late: Late) {
        self.settings[late as usize] = None;
        if !self.is_active() {
            self.released
                .extend(self.awaiting.drain(..).map(|(_, packet)| (Duration::ZERO, packet)));
        }
    }

    /// Number of messages that were delayed or copied so far.
    pub(super) fn affected(&self, late: Late) -> u64 {
        self.affected[late as usize]
    }

    /// Draws when a message or its copy arrives. `None`: the message has no delay, or no copy.
    pub(super) fn draw(&mut self, late: Late, message: Message) -> Option<Arrival> {
        let Setting { lateness, only, number } = self.settings[late as usize].as_ref()?;
        if late == Late::Copy && message.is_of_stream {
            return None;
        }
        let per_mille = match message {
            Message { is_of_stream: true, .. } if self.are_streams_released => 0.0,
            Message { is_notable: true, .. } => f64::from(lateness.notable),
            Message { is_of_stream: true, .. } => f64::from(lateness.ordinary) / STREAM_DIVISOR,
            Message { .. } => f64::from(lateness.ordinary),
        };

        let arrival = if self.random.f64() * 1000.0 < per_mille {
            let room = if message.is_notable { 2 * AWAITING_MAX } else { AWAITING_MAX };
            let arrival = if self.awaiting.len() < room && self.random.f64() < AWAITING_FAULT {
                Arrival::AfterFault
            } else {
                Arrival::After(delay(&mut self.random, lateness.delay_ms))
            };

            // A message that is not selected has had its draws, so that those of later messages stay.
            let drawn = &mut self.drawn[*number];
            let is_selected = only.as_ref().is_none_or(|only| only.binary_search(drawn).is_ok());
            *drawn += 1;
            if !is_selected {
                return None;
            }
            arrival
        } else if late == Late::Original {
            Arrival::After(delay(&mut self.random, lateness.latency_ms))
        } else {
            return None;
        };
        self.affected[late as usize] += u64::from(arrival != Arrival::After(Duration::ZERO));
        Some(arrival)
    }

    pub(crate) fn await_fault(&mut self, message: Message, packet: M) {
        self.awaiting.push((message, packet));
    }

    /// Releases all packets of streams, and makes no further one late before the next fault.
    pub(super) fn release_streams(&mut self) {
        self.are_streams_released = true;
        let of_streams = self.awaiting.extract_if(.., |(message, _)| message.is_of_stream);
        self.released.extend(of_streams.map(|(_, packet)| (Duration::ZERO, packet)));
    }

    /// Releases some of the messages that wait for a fault.
    pub(crate) fn release_some(&mut self) {
        self.are_streams_released = false;
        let Some(setting) = self.settings.iter().flatten().next() else { return };
        let release_ms = setting.lateness.release_ms;
        for (message, packet) in std::mem::take(&mut self.awaiting) {
            if self.random.f64() < RELEASED_BY_FAULT {
                self.released.push((delay(&mut self.random, release_ms), packet));
            } else {
                self.awaiting.push((message, packet));
            }
        }
    }

    /// Removes and returns the released messages, each with its remaining delay.
    pub(crate) fn take_released(&mut self) -> Vec<(Duration, M)> {
        std::mem::take(&mut self.released)
    }
}

/// Draws a time between a fiftieth of `longest_ms` and all of it.
fn delay(random: &mut Rng, longest_ms: u32) -> Duration {
    Duration::from_millis(longest_ms.into()).div_f64(50f64.powf(random.f64()))
}

#[cfg(test)]
mod tests {
    use super::*;

    const LATENESS: Lateness =
        Lateness { latency_ms: 10, ordinary: 100, notable: 1000, delay_ms: 5000, release_ms: 300 };

    const DATAGRAM: Message = Message { is_notable: true, is_of_stream: false };
    const OF_STREAM: Message = Message { is_notable: true, is_of_stream: true };

    fn late_messages(late: Late) -> LateMessages<u32> {
        let mut messages = LateMessages::new(Rng::with_seed(1));
        messages.start(late, LATENESS, None);
        messages
    }

    #[test]
    fn notable_messages_are_late_most_often_and_streams_get_no_copies() {
        let count = |late, is_notable, is_of_stream| {
            let mut messages = late_messages(late);
            let arrivals = (0..10_000)
                .filter_map(|_| messages.draw(late, Message { is_notable, is_of_stream }));
            let is_late = |arrival: &Arrival| match arrival {
                Arrival::After(delay) => *delay > Duration::from_millis(10),
                Arrival::AfterFault => true,
            };
            arrivals.filter(is_late).count()
        };
        assert_eq!(count(Late::Original, true, true), 10_000);
        assert!((900..1_100).contains(&count(Late::Copy, false, false)));
        assert!((25..100).contains(&count(Late::Original, false, true)));
        assert_eq!(count(Late::Copy, true, true), 0);
    }

    #[test]
    fn removed_message_changes_no_draw_of_another() {
        let arrivals = |only| {
            let mut messages = LateMessages::<u32>::new(Rng::with_seed(1));
            messages.start(Late::Copy, LATENESS, only);
            let arrivals = Vec::from_iter((0..20).map(|_| messages.draw(Late::Copy, DATAGRAM)));
            assert_eq!(messages.drawn, [20]);
            arrivals
        };
        let all = arrivals(None);
        for (number, arrival) in arrivals(Some(vec![3, 17])).into_iter().enumerate() {
            assert_eq!(arrival, if [3, 17].contains(&number) { all[number] } else { None });
            assert!(all[number].is_some());
        }
    }

    #[test]
    fn released_streams_are_on_time_until_the_next_fault() {
        let mut messages = late_messages(Late::Original);
        let is_late = |messages: &mut LateMessages<u32>, message| {
            let on_time = Duration::from_millis(10);
            !matches!(messages.draw(Late::Original, message), Some(Arrival::After(delay)) if delay <= on_time)
        };
        messages.await_fault(DATAGRAM, 1);
        messages.await_fault(OF_STREAM, 2);

        messages.release_streams();
        assert_eq!(messages.take_released(), [(Duration::ZERO, 2)]);
        assert!(!is_late(&mut messages, OF_STREAM) && is_late(&mut messages, DATAGRAM));
        messages.release_some();
        assert!(is_late(&mut messages, OF_STREAM));
    }

    #[test]
    fn fault_releases_some_messages_and_the_end_all_others() {
        let mut messages = late_messages(Late::Original);
        (0..50).for_each(|number| messages.await_fault(DATAGRAM, number));
        assert_eq!(messages.take_released(), []);
        messages.release_some();
        let first = messages.take_released();
        assert!((10..30).contains(&first.len()), "{first:?}");
        assert!(first.iter().all(|(delay, _)| (6..=300).contains(&delay.as_millis())));

        messages.end(Late::Original);
        let rest = messages.take_released();
        assert!(rest.iter().all(|(delay, _)| delay.is_zero()));
        assert_eq!(first.len() + rest.len(), 50);
    }
}
