//! Applies the faults of links to their datagrams, and forwards the datagrams now or later.
//!
//! An [`Adapter`] receives and sends the datagrams: [`Sockets`](super::sockets::Sockets) for UDP
//! datagrams between addresses of this machine, [`Devices`](super::devices::Devices) for IP packets
//! between namespaces, and [`Diverted`](super::diverted::Diverted) for those of a deterministic run.

use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use std::sync::Mutex;
use std::time::{Duration, Instant};

use mio::event::Event;
use mio::{Events, Poll, Token};

use super::late::{Arrival, Late, Message};
use super::link::Link;
use super::link_faults::{Datagram, Delivery, HELD_MAX, LinkFaults};
use super::links::Links;

/// The event that wakes the thread, so that it can stop.
pub(super) const WAKER: Token = Token(0);

/// Maximum number of datagrams that one socket may forward before it is the turn of the others.
pub(super) const TURN_MAX: usize = 64;
/// Maximum number of waiting datagrams on all links.
const WAITING_MAX: usize = 1 << 16;

/// The way on which a datagram leaves the proxy.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Route {
    /// The socket or device that sends the datagram.
    pub by: Token,
    /// The receiver.
    pub to: SocketAddr,
}

/// What a datagram carries.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Content {
    /// Bytes of a program. `is_of_stream`: whether they belong to a TCP connection.
    Message { size_bytes: usize, is_of_stream: bool },
    /// Nothing but the control of a TCP connection, such as an acknowledgement.
    Control,
}

/// A datagram that waits in the switch. A copy does not count as passed.
pub(super) struct Packet {
    link: Link,
    datagram: Datagram<Route>,
    is_copy: bool,
}

/// Receives and sends datagrams.
pub(super) trait Adapter {
    /// Records that datagrams may be waiting at the socket or device of `event`.
    fn set_ready(&mut self, event: &Event);
    /// Time after which [`Adapter::receive`] must be called, even if no datagram arrives. `None`:
    /// there is no such time.
    fn timeout(&self) -> Option<Duration>;
    /// Receives datagrams in turns, and passes each to the switch.
    fn receive(&mut self, links: &mut Links, switch: &mut Switch);
    /// Classifies a datagram.
    fn content(&self, bytes: &[u8]) -> Content {
        Content::Message { size_bytes: bytes.len(), is_of_stream: false }
    }
    /// Returns the part of a datagram that its sender wrote.
    fn payload<'a>(&self, bytes: &'a [u8]) -> &'a [u8] {
        bytes
    }
    /// Whether the switch counts a datagram against the budget of messages.
    fn is_counted(&self, _bytes: &[u8]) -> bool {
        true
    }
    /// Sends a datagram. Returns whether the system accepted it.
    fn send(&self, route: Route, bytes: &[u8]) -> bool;
}

enum Waiting {
    /// A datagram that its link delays. A cut drops it.
    Delayed(Packet),
    /// A late message, which a cut does not drop.
    Late(Packet),
    /// The number of a datagram that this link holds back, so that others overtake it.
    Overtaken(Link, u64),
}

/// A datagram that has not passed its link yet, and that may be a message between nodes.
struct Held {
    datagram: Datagram<Route>,
    message: Option<Message>,
}

/// Forwards datagrams, and keeps those that are not due yet.
#[derive(Default)]
pub(super) struct Switch {
    /// The waiting datagrams, ordered by due time, then by arrival.
    waiting: BTreeMap<(Instant, u64), Waiting>,
    /// The datagrams that wait for the end of a cut, or for the fault of a trigger, oldest first.
    held: BTreeMap<Link, Vec<Held>>,
    /// The size of the delayed, late and held datagrams.
    waiting_bytes: usize,
    /// Number of datagrams that have waited so far.
    count: u64,
    /// Whether `waiting` may contain late messages.
    has_late: bool,
}

/// Forwards datagrams until [`Links::is_stopped`] is set.
pub(super) fn run(mut poll: Poll, links: &Mutex<Links>, mut adapter: impl Adapter) {
    let mut events = Events::with_capacity(256);
    let mut switch = Switch::default();
    loop {
        let timeout = adapter.timeout().into_iter().chain(switch.timeout()).min();
        match poll.poll(&mut events, timeout) {
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            polled => polled.expect("poll fails only if a signal interrupts it"),
        }
        events.iter().for_each(|event| adapter.set_ready(event));
        let mut links = links.lock().expect("no thread panics while it holds the lock");
        if links.is_stopped {
            break;
        }
        switch.release_held(&mut links, &adapter);
        switch.release_late(&mut links, &adapter);
        adapter.receive(&mut links, &mut switch);
        switch.depart(&mut links, &adapter);
    }
}

impl Switch {
    /// Time until the next waiting datagram is due. `None` if none waits.
    fn timeout(&self) -> Option<Duration> {
        let ((due, _), _) = self.waiting.first_key_value()?;
        Some(due.saturating_duration_since(Instant::now()))
    }

    /// Forwards a datagram, now or later, unless the faults of its link drop it. Returns whether it has
    /// become a late message, which is certain to arrive.
    pub(super) fn forward(
        &mut self,
        links: &mut Links,
        adapter: &impl Adapter,
        (link, route): (Link, Route),
        bytes: &[u8],
    ) -> bool {
        if adapter.is_counted(bytes) {
            links.meter.count_messages(1);
        }
        if links.is_awaited(link, adapter.payload(bytes)) {
            links.state(link).counts.received += 1;
            send_unless_cut(adapter, links, (link, route), bytes, false);
            links.set(link, LinkFaults::CUT);
            return false;
        }

        let (message, passes_trigger) = links.peers.see(link, adapter.content(bytes));
        let is_held_by_cut = links.is_held_by_cut(link);
        if is_held_by_cut {
            let counts = &mut links.state(link).counts;
            counts.received += 1;
            counts.cut += 1;
        }
        if passes_trigger && !is_held_by_cut {
            return self.pass_link(links, adapter, (link, route), bytes, message);
        }

        if self.has_room(links) {
            self.waiting_bytes += bytes.len();
            let datagram = Datagram { route, bytes: bytes.to_vec() };
            self.held.entry(link).or_default().push(Held { datagram, message });
        }
        false
    }

    /// Applies the faults of its link to a datagram, which may be a `message` between nodes. Returns
    /// whether it has become a late message.
    fn pass_link(
        &mut self,
        links: &mut Links,
        adapter: &impl Adapter,
        (link, route): (Link, Route),
        bytes: &[u8],
        mut message: Option<Message>,
    ) -> bool {
        if !links.peers.late.is_active() {
            message = None;
        }
        let mut dequeued_at = None;
        if links.queues.is_limited(link) && !links.link_faults(link).cut {
            let now = Instant::now();
            let Some(wait) = links.queues.enqueue(link, bytes.len(), now) else {
                let counts = &mut links.state(link).counts;
                counts.received += 1;
                counts.crowded += 1;
                return false;
            };
            // With a later reading of the clock, the next packet could be due before this one.
            dequeued_at = (!wait.is_zero()).then_some(now + wait);
            // Packets of the queue that are due must not be overtaken.
            self.depart(links, adapter);
        }
        if message.is_none() && dequeued_at.is_none() && links.state(link).pass(route, bytes) {
            send_unless_cut(adapter, links, (link, route), bytes, false);
            return false;
        }

        let mut deliveries = Vec::new();
        links.state(link).take(route, bytes, &mut deliveries);
        let mut is_late = false;
        for delivery in deliveries {
            match delivery {
                Delivery::Send { datagram, after, is_copy } => {
                    let due = if after.is_zero() {
                        dequeued_at
                    } else {
                        Some(delayed(dequeued_at, after))
                    };
                    let is_own = !is_copy && datagram.route == route;
                    let packet = Packet { link, datagram, is_copy };
                    match message {
                        Some(message) if is_own && self.has_room(links) => {
                            is_late = self.draw_lateness(links, adapter, packet, due, message);
                        }
                        _ => self.send_at(links, adapter, packet, due),
                    }
                }
                Delivery::Hold { number } => self.wait(HELD_MAX, Waiting::Overtaken(link, number)),
            }
        }
        is_late
    }

    /// Sends a message that its link delays until `due`, and perhaps a late copy. Returns whether the
    /// message itself is late.
    fn draw_lateness(
        &mut self,
        links: &mut Links,
        adapter: &impl Adapter,
        packet: Packet,
        due: Option<Instant>,
        message: Message,
    ) -> bool {
        if let Some(arrival) = links.peers.late.draw(Late::Copy, message) {
            let copy =
                Packet { link: packet.link, datagram: packet.datagram.clone(), is_copy: true };
            self.send_late(links, copy, message, due, arrival);
        }
        match links.peers.late.draw(Late::Original, message) {
            None | Some(Arrival::After(Duration::ZERO)) => {
                self.send_at(links, adapter, packet, due);
                false
            }
            Some(arrival) => {
                self.send_late(links, packet, message, due, arrival);
                true
            }
        }
    }

    fn send_late(
        &mut self,
        links: &mut Links,
        packet: Packet,
        message: Message,
        due: Option<Instant>,
        arrival: Arrival,
    ) {
        self.waiting_bytes += packet.datagram.bytes.len();
        self.has_late = true;
        match arrival {
            Arrival::After(delay) => self.wait_until(delayed(due, delay), Waiting::Late(packet)),
            Arrival::AfterFault => links.peers.late.await_fault(message, packet),
        }
    }

    /// Sends a packet when it is `due`; without such a time, at once.
    fn send_at(
        &mut self,
        links: &mut Links,
        adapter: &impl Adapter,
        packet: Packet,
        due: Option<Instant>,
    ) {
        let Packet { link, ref datagram, is_copy } = packet;
        let Some(due) = due else {
            send_unless_cut(adapter, links, (link, datagram.route), &datagram.bytes, is_copy);
            return;
        };
        if self.has_room(links) {
            self.waiting_bytes += datagram.bytes.len();
            self.wait_until(due, Waiting::Delayed(packet));
        } else {
            links.state(link).counts.crowded += u64::from(!is_copy);
        }
    }

    fn has_room(&self, links: &Links) -> bool {
        self.waiting.len() < WAITING_MAX && links.meter.allows_queue(self.waiting_bytes)
    }

    fn wait(&mut self, time: Duration, waiting: Waiting) {
        self.wait_until(Instant::now() + time, waiting);
    }

    fn wait_until(&mut self, due: Instant, waiting: Waiting) {
        self.count += 1;
        self.waiting.insert((due, self.count), waiting);
    }

    /// Passes on the datagrams that nothing holds any more. Those of a trigger meet the fault that it has
    /// started.
    fn release_held(&mut self, links: &mut Links, adapter: &impl Adapter) {
        let is_free = |link: &Link, _: &mut Vec<_>| {
            !links.is_held_by_cut(*link) && !links.peers.awaits_nemesis(*link)
        };
        for (link, datagrams) in Vec::from_iter(self.held.extract_if(.., is_free)) {
            for Held { datagram: Datagram { route, bytes }, message } in datagrams {
                self.waiting_bytes -= bytes.len();
                self.pass_link(links, adapter, (link, route), &bytes, message);
            }
        }
    }

    /// Takes the late messages that no longer wait for a fault. When lateness is healed, all are due at
    /// once, so that none disturbs the recovery.
    fn release_late(&mut self, links: &mut Links, adapter: &impl Adapter) {
        if !links.peers.late.is_active() && std::mem::take(&mut self.has_late) {
            self.end_delays(|_| true);
        }
        if std::mem::take(&mut links.peers.must_release_streams) {
            self.end_delays(|packet| {
                let content = adapter.content(&packet.datagram.bytes);
                matches!(content, Content::Message { is_of_stream: true, .. })
            });
        }
        for (delay, packet) in links.peers.late.take_released() {
            self.wait(delay, Waiting::Late(packet));
        }
    }

    /// Makes the late messages that are `selected` due now.
    fn end_delays(&mut self, selected: impl Fn(&Packet) -> bool) {
        let is_selected = |_: &_, waiting: &mut Waiting| matches!(waiting, Waiting::Late(packet) if selected(packet));
        for (_, waiting) in Vec::from_iter(self.waiting.extract_if(.., is_selected)) {
            self.wait(Duration::ZERO, waiting);
        }
    }

    /// Forwards the waiting datagrams that are due.
    fn depart(&mut self, links: &mut Links, adapter: &impl Adapter) {
        while let Some(first) = self.waiting.first_entry() {
            if first.key().0 > Instant::now() {
                break;
            }
            match first.remove() {
                Waiting::Delayed(Packet { link, datagram: Datagram { route, bytes }, is_copy }) => {
                    self.waiting_bytes -= bytes.len();
                    send_unless_cut(adapter, links, (link, route), &bytes, is_copy);
                }
                Waiting::Late(Packet { link, datagram: Datagram { route, bytes }, is_copy }) => {
                    self.waiting_bytes -= bytes.len();
                    send(adapter, links, (link, route), &bytes, is_copy);
                }
                Waiting::Overtaken(link, number) => {
                    if let Some(Datagram { route, bytes }) = links.state(link).release(number) {
                        send_unless_cut(adapter, links, (link, route), &bytes, false);
                    }
                }
            }
        }
    }
}

/// Returns the end of a delay that begins at `start`, or else now.
fn delayed(start: Option<Instant>, delay: Duration) -> Instant {
    start.unwrap_or_else(Instant::now) + delay
}

fn send_unless_cut(
    adapter: &impl Adapter,
    links: &mut Links,
    (link, route): (Link, Route),
    bytes: &[u8],
    is_copy: bool,
) {
    if links.link_faults(link).cut {
        links.state(link).counts.cut += u64::from(!is_copy);
    } else {
        send(adapter, links, (link, route), bytes, is_copy);
    }
}

fn send(
    adapter: &impl Adapter,
    links: &mut Links,
    (link, route): (Link, Route),
    bytes: &[u8],
    is_copy: bool,
) {
    if adapter.send(route, bytes) {
        links.peers.see_delivery(link, adapter.content(bytes));
        links.state(link).counts.passed += u64::from(!is_copy);
    } else {
        links.state(link).counts.crowded += u64::from(!is_copy);
    }
}
