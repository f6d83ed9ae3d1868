//! The adapter for a deterministic run. The scheduler forwards the packets of healthy links itself, and
//! diverts those of the others to here.
//!
//! The timers of the kernel's TCP run in real time, and are set so that they never fire. This adapter does their
//! work in virtual time: it keeps each TCP packet, sends it through the switch again if it is lost, and delivers the
//! packets of a connection in order.

use std::cell::RefCell;
use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::net::SocketAddr;
use std::os::fd::{AsFd, AsRawFd, OwnedFd};
use std::time::{Duration, Instant};

use mio::event::Event;
use mio::unix::SourceFd;
use mio::{Interest, Registry, Token};
use quorate_scheduler::{capture, guest};
use rustix::net::{AddressFamily, SocketFlags, SocketType, socketpair};

use super::devices::Device;
use super::link::Link;
use super::links::Links;
use super::packet::{self, PACKET_BYTES_MAX};
use super::switch::{Adapter, Content, Route, Switch, WAKER};

/// The time after which a lost packet is sent again, as Linux does at the earliest.
const RETRANSMISSION: Duration = Duration::from_millis(200);

/// In a [`Route`], stands for a packet that is not of TCP. Other numbers name a [`Segment`].
const DATAGRAM: Token = Token(0);

/// One direction of a TCP connection: its link and its ports.
type Connection = (Link, [u8; 4]);

pub(super) struct Diverted {
    devices: Vec<Device>,
    /// The socket at which the diverted packets arrive.
    packets: OwnedFd,
    /// The packets that are not delivered yet.
    connections: RefCell<BTreeMap<Connection, VecDeque<Segment>>>,
    count: usize,
    /// The time of the next retransmission.
    due: Option<Instant>,
    buffer: Vec<u8>,
}

struct Segment {
    route: Route,
    sent: Vec<u8>,
    /// The packet as it has left the switch, perhaps changed.
    arrived: Option<Vec<u8>>,
    /// When to send it through the switch next.
    due: Option<Instant>,
    /// Whether the switch will deliver it late. It is not sent again, because that would undo the delay.
    is_late: bool,
}

impl Diverted {
    pub(super) fn new(registry: &Registry, devices: Vec<Device>) -> io::Result<Diverted> {
        let flags = SocketFlags::CLOEXEC | SocketFlags::NONBLOCK;
        let (sender, packets) =
            socketpair(AddressFamily::UNIX, SocketType::SEQPACKET, flags, None)?;
        registry.register(
            &mut SourceFd(&packets.as_raw_fd()),
            Token(WAKER.0 + 1),
            Interest::READABLE,
        )?;
        guest::set_packet_socket(sender.as_fd(), packets.as_fd());
        for device in &devices {
            guest::attach(device.address, device.tun.as_fd());
        }
        let (connections, buffer) = (RefCell::default(), vec![0; PACKET_BYTES_MAX]);
        Ok(Diverted { devices, packets, connections, count: 0, due: None, buffer })
    }

    fn take(&mut self, packet: &[u8], links: &mut Links, switch: &mut Switch) -> Option<()> {
        let end = |address| Some(self.devices.iter().find(|device| device.address == address)?.end);
        let to = packet::destination(packet)?;
        let link = Link { from: end(packet::source(packet)?)?, to: end(to)? };
        let route = Route { by: DATAGRAM, to: SocketAddr::from((to, 0)) };
        let Some(ports) = packet::tcp_ports(packet) else {
            switch.forward(links, self, (link, route), packet);
            return Some(());
        };
        self.count += 1;
        let route = Route { by: Token(self.count), ..route };
        let segment =
            Segment { route, sent: packet.to_vec(), arrived: None, due: None, is_late: false };
        self.connections.get_mut().entry((link, ports)).or_default().push_back(segment);
        Some(())
    }

    /// Returns whether the host of a packet has got it.
    fn deliver(&self, packet: &[u8]) -> bool {
        let host =
            self.devices.iter().find(|device| Some(device.address) == packet::destination(packet));
        let has_arrived =
            host.is_some_and(|host| guest::write_freely(host.tun.as_fd(), packet).is_ok());
        if has_arrived {
            guest::capture(&capture::Event::Arrived, packet);
        }
        has_arrived
    }

    /// Sends new packets through the switch, and those that are due again. A cut link keeps them until it heals.
    fn transmit(&mut self, links: &mut Links, switch: &mut Switch) {
        let now = Instant::now();
        for (connection, number) in self.due_segments(links, now) {
            let link = connection.0;
            let Some(segment) = self.segment(connection, number) else { continue };
            let faults = links.link_faults(link);

            // The kernel sees no loss, so it does not slow down. Its packets wait here instead.
            let until_room = links.queues.time_until_room(link, segment.sent.len(), now);
            if !faults.cut && !until_room.is_zero() {
                links.queues.affected += u64::from(segment.due.is_none());
                segment.due = Some(now + until_room);
                continue;
            }

            let delay_ms = u64::from(faults.delay_ms) + u64::from(faults.jitter_ms);
            let delay =
                Duration::from_millis(delay_ms) + links.queues.wait_max(link, segment.sent.len());
            segment.due = Some(if faults.cut { now } else { now + delay + RETRANSMISSION });
            let route = segment.route;
            let packet = segment.sent.clone();
            let is_late = switch.forward(links, self, (link, route), &packet);
            if is_late && let Some(segment) = self.segment(connection, number) {
                segment.is_late = true;
            }
        }

        let connections = self.connections.get_mut().iter();
        let uncut = connections.filter(|((link, _), _)| !links.link_faults(*link).cut);
        let unsure =
            uncut.flat_map(|(_, segments)| segments).filter(|segment| segment.may_be_lost());
        self.due = unsure.filter_map(|segment| segment.due).min();
    }

    /// The segments to send through the switch now, in order. The connections of a limited link take turns.
    fn due_segments(&mut self, links: &Links, now: Instant) -> Vec<(Connection, Token)> {
        let mut due = Vec::new();
        for (connection, segments) in self.connections.get_mut().iter() {
            let is_cut = links.link_faults(connection.0).cut;
            let is_limited = links.queues.is_limited(connection.0);
            let is_due = |segment: &&Segment| {
                segment.may_be_lost() && segment.due.is_none_or(|due| due <= now && !is_cut)
            };
            for (position, segment) in segments.iter().filter(is_due).enumerate() {
                let turn = is_limited.then_some((position, segment.route.by));
                due.push((turn, *connection, segment.route.by));
            }
        }
        due.sort_by_key(|(turn, ..)| *turn);
        due.into_iter().map(|(_, connection, number)| (connection, number)).collect()
    }

    /// `None` if the segment is delivered, or replaced by a later one.
    fn segment(&mut self, connection: Connection, number: Token) -> Option<&mut Segment> {
        let segments = self.connections.get_mut().get_mut(&connection)?;
        let position = segments.binary_search_by_key(&number, |segment| segment.route.by).ok()?;
        segments.get_mut(position)
    }
}

impl Segment {
    fn may_be_lost(&self) -> bool {
        self.arrived.is_none() && !self.is_late
    }
}

impl Adapter for Diverted {
    fn set_ready(&mut self, _: &Event) {}

    fn timeout(&self) -> Option<Duration> {
        self.due.map(|due| due.saturating_duration_since(Instant::now()))
    }

    fn receive(&mut self, links: &mut Links, switch: &mut Switch) {
        let mut buffer = std::mem::take(&mut self.buffer);
        while let Ok(size_bytes @ 1..) = guest::read_freely(self.packets.as_fd(), &mut buffer) {
            self.take(&buffer[..size_bytes], links, switch);
        }
        self.buffer = buffer;
        self.transmit(links, switch);
        let connections = self.connections.get_mut();
        connections.retain(|_, segments| !segments.is_empty());
        let queued_bytes = connections.values().flatten().map(|segment| segment.sent.len()).sum();
        if !links.meter.allows_queue(queued_bytes) {
            connections.clear();
        }
        links.restore(|link| connections.keys().all(|(other, _)| *other != link));
    }

    fn content(&self, packet: &[u8]) -> Content {
        packet::content(packet)
    }

    fn payload<'a>(&self, packet: &'a [u8]) -> &'a [u8] {
        packet::udp_payload(packet)
    }

    /// The scheduler counts the datagrams of all links.
    fn is_counted(&self, _: &[u8]) -> bool {
        false
    }

    fn send(&self, route: Route, bytes: &[u8]) -> bool {
        if route.by == DATAGRAM {
            return self.deliver(bytes);
        }
        for segments in self.connections.borrow_mut().values_mut() {
            let Ok(at) = segments.binary_search_by_key(&route.by, |segment| segment.route.by)
            else {
                continue;
            };
            segments[at].arrived.get_or_insert_with(|| bytes.to_vec());
            // A later packet replaces a lost acknowledgement.
            while let Some(next) = segments
                .iter()
                .position(|it| it.arrived.is_some() || !packet::is_bare_ack(&it.sent))
                && segments[next].arrived.is_some()
                && let Some(Segment { sent, arrived: Some(arrived), .. }) =
                    segments.drain(..=next).next_back()
            {
                self.deliver(&arrived);
                if packet::is_reset(&arrived) && !packet::is_reset(&sent) {
                    // Its sender would repeat it, and learn of the reset from the reply.
                    self.deliver(&sent);
                }
            }
        }
        true
    }
}
