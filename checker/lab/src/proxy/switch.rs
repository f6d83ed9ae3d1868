//! Applies the faults of links to their datagrams, and forwards the datagrams now or later.
//!
//! An [`Adapter`] receives and sends the datagrams: [`Sockets`](super::sockets::Sockets) for UDP
//! datagrams between addresses of this machine, [`Devices`](super::devices::Devices) for IP packets
//! between namespaces, and [`Diverted`](super::diverted::Diverted) for those of a deterministic run.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Mutex;
use std::time::{Duration, Instant};

use fastrand::Rng;
use mio::event::Event;
use mio::{Events, Poll, Token};
use quorate_scheduler::guest;

use super::link::{Endpoint, Link};
use super::link_faults::{Counts, Datagram, Delivery, Edits, HELD_MAX, LinkFaults, LinkState};
use super::observer::Observer;
use super::vote_trigger::VoteTrigger;
use crate::budget::Meter;

/// The event that wakes the thread, so that it can stop.
pub(super) const WAKER: Token = Token(0);

/// Maximum number of datagrams that one socket may forward before it is the turn of the others.
pub(super) const TURN_MAX: usize = 64;
/// Maximum number of waiting datagrams on all links.
const WAITING_MAX: usize = 1 << 16;

type LinkId = usize;

/// The way on which a datagram leaves the proxy.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Route {
    /// The socket or device that sends the datagram.
    pub by: Token,
    /// The receiver.
    pub to: SocketAddr,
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

/// The links of a proxy, with their states.
pub(super) struct Links {
    numbers: BTreeMap<Link, LinkId>,
    states: Vec<LinkState<Route>>,
    pub vote_trigger: Option<VoteTrigger>,
    pub observer: Observer,
    pub meter: Meter,
    /// In a deterministic run: the address of each endpoint, and the links that pass through the switch.
    pub scheduled: BTreeMap<Endpoint, Ipv4Addr>,
    diverted: BTreeSet<Link>,
    /// Set to end the thread of the proxy.
    pub is_stopped: bool,
}

impl Links {
    /// Links every endpoint with every node in both directions. Clients have no links to clients.
    pub fn new(ends: &[Endpoint], seed: u64, edits: Edits) -> Links {
        let is_node = |end: Endpoint| matches!(end, Endpoint::Node(_));
        let pairs = ends.iter().flat_map(|from| ends.iter().map(|to| (*from, *to)));
        let pairs = pairs.filter(|(from, to)| from != to && (is_node(*from) || is_node(*to)));
        let links = pairs.map(|(from, to)| Link { from, to });
        let numbers: BTreeMap<Link, LinkId> = links.zip(0..).collect();
        let mut random = Rng::with_seed(seed);
        let states = numbers.iter().map(|_| LinkState::new(random.fork(), edits)).collect();
        Links {
            numbers,
            states,
            vote_trigger: None,
            observer: Observer::default(),
            meter: Meter::default(),
            scheduled: BTreeMap::new(),
            diverted: BTreeSet::new(),
            is_stopped: false,
        }
    }

    pub fn links(&self) -> impl Iterator<Item = Link> {
        self.numbers.keys().copied()
    }

    pub fn set(&mut self, link: Link, link_faults: LinkFaults) {
        self.states[self.numbers[&link]].set(link_faults);
        if link_faults != LinkFaults::NONE {
            self.divert(link);
        }
    }

    pub fn set_vote_trigger(&mut self, vote_trigger: VoteTrigger) {
        self.vote_trigger = Some(vote_trigger);
        for link in self.links().collect::<Vec<Link>>() {
            self.divert(link);
        }
    }

    fn divert(&mut self, link: Link) {
        if !self.scheduled.is_empty() && self.diverted.insert(link) {
            guest::divert(self.scheduled[&link.from], self.scheduled[&link.to]);
        }
    }

    /// Gives the links without faults back to the scheduler, if they have no packets on their way.
    pub fn restore(&mut self, is_empty: impl Fn(Link) -> bool) {
        let mut diverted = std::mem::take(&mut self.diverted);
        diverted.retain(|link| {
            let is_needed =
                self.vote_trigger.is_some() || self.link_faults(*link) != LinkFaults::NONE;
            is_needed
                || !is_empty(*link)
                || !guest::restore(self.scheduled[&link.from], self.scheduled[&link.to])
        });
        self.diverted = diverted;
    }

    pub fn set_edits(&mut self, edits: Edits) {
        self.states.iter_mut().for_each(|state| state.edits = edits);
    }

    pub fn link_faults(&self, link: Link) -> LinkFaults {
        self.states[self.numbers[&link]].link_faults
    }

    pub fn counters(&self) -> BTreeMap<Link, Counts> {
        self.numbers.iter().map(|(link, id)| (*link, self.states[*id].counts)).collect()
    }

    /// Whether the vote trigger waits for this datagram. If so, cuts the opposite link. The caller
    /// must forward the datagram, and then cut `link`.
    fn is_awaited(&mut self, link: Link, bytes: &[u8]) -> bool {
        let is_cut = self.link_faults(link).cut;
        let Some(vote_trigger) = self.vote_trigger.as_mut().filter(|_| !is_cut) else {
            return false;
        };
        let is_awaited = vote_trigger.takes(link, self.observer.votes(link, bytes));
        if is_awaited {
            self.set(link.back(), LinkFaults::CUT);
        }
        is_awaited
    }
}

/// A datagram that is delayed, or the number of one that its [`LinkState`] holds back.
enum Waiting {
    Datagram { datagram: Datagram<Route>, is_copy: bool },
    Held { number: u64 },
}

/// Forwards datagrams, and keeps those that are not due yet.
#[derive(Default)]
pub(super) struct Switch {
    /// The waiting datagrams, ordered by due time, then by arrival.
    waiting: BTreeMap<(Instant, u64), (LinkId, Waiting)>,
    /// The size of the delayed datagrams.
    waiting_bytes: usize,
    /// Number of datagrams that have waited so far.
    count: u64,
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

    /// Forwards a datagram, now or later, unless the faults of its link drop it.
    pub fn forward(
        &mut self,
        links: &mut Links,
        adapter: &impl Adapter,
        (link, route): (Link, Route),
        bytes: &[u8],
    ) {
        if adapter.is_counted(bytes) {
            links.meter.count_messages(1);
        }
        let id = links.numbers[&link];
        if links.is_awaited(link, adapter.payload(bytes)) {
            links.states[id].counts.received += 1;
            send(adapter, &mut links.states[id], route, bytes, false);
            return links.set(link, LinkFaults::CUT);
        }
        if links.states[id].pass(route, bytes) {
            send(adapter, &mut links.states[id], route, bytes, false);
            return;
        }
        let mut deliveries = Vec::new();
        links.states[id].take(route, bytes, &mut deliveries);
        for delivery in deliveries {
            match delivery {
                Delivery::Send { datagram, after, is_copy } if after.is_zero() => {
                    let Datagram { route, bytes } = datagram;
                    send(adapter, &mut links.states[id], route, &bytes, is_copy);
                }
                Delivery::Send { datagram, is_copy, .. }
                    if self.waiting.len() >= WAITING_MAX
                        || !links.meter.allows_queue(self.waiting_bytes) =>
                {
                    drop(datagram);
                    links.states[id].counts.crowded += u64::from(!is_copy);
                }
                Delivery::Send { datagram, after, is_copy } => {
                    self.waiting_bytes += datagram.bytes.len();
                    self.wait(id, Instant::now() + after, Waiting::Datagram { datagram, is_copy });
                }
                Delivery::Hold { number } => {
                    self.wait(id, Instant::now() + HELD_MAX, Waiting::Held { number });
                }
            }
        }
    }

    fn wait(&mut self, id: LinkId, due: Instant, waiting: Waiting) {
        self.count += 1;
        self.waiting.insert((due, self.count), (id, waiting));
    }

    /// Forwards the waiting datagrams that are due.
    fn depart(&mut self, links: &mut Links, adapter: &impl Adapter) {
        while let Some(first) = self.waiting.first_entry() {
            if first.key().0 > Instant::now() {
                break;
            }
            let (id, waiting) = first.remove();
            let link = &mut links.states[id];
            match waiting {
                Waiting::Datagram { datagram, is_copy } => {
                    self.waiting_bytes -= datagram.bytes.len();
                    send(adapter, link, datagram.route, &datagram.bytes, is_copy);
                }
                Waiting::Held { number } => {
                    if let Some(datagram) = link.release(number) {
                        send(adapter, link, datagram.route, &datagram.bytes, false);
                    }
                }
            }
        }
    }
}

fn send(
    adapter: &impl Adapter,
    link: &mut LinkState<Route>,
    route: Route,
    bytes: &[u8],
    is_copy: bool,
) {
    let sent = !link.link_faults.cut && adapter.send(route, bytes);
    let counts = &mut link.counts;
    match (is_copy, sent, link.link_faults.cut) {
        (true, _, _) => {}
        (false, true, _) => counts.passed += 1,
        (false, false, true) => counts.cut += 1,
        (false, false, false) => counts.crowded += 1,
    }
}
