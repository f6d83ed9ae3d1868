//! The adapter for IP packets: one TUN device for each host of a sandbox.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Read, Write};
use std::net::{Ipv4Addr, SocketAddr};
use std::os::fd::AsRawFd;
use std::time::Duration;

use fastrand::Rng;
use mio::unix::SourceFd;
use mio::{Interest, Registry, Token};

use super::link::{Endpoint, Link};
use super::link_faults::Edits;
use super::switch::{Adapter, Links, Route, Switch, TURN_MAX, WAKER};

/// A host of a sandbox.
pub struct Device {
    /// The node or the set of clients that runs on this host.
    pub end: Endpoint,
    /// The IP address of the host.
    pub address: Ipv4Addr,
    /// Its TUN device, nonblocking. Each read returns an IP packet that the host sent, and each
    /// write delivers one.
    pub tun: File,
}

/// How soon the connections of a healed link continue.
const WAKE: Duration = Duration::from_millis(20);

/// Larger than the largest packet.
const PACKET_BYTES_MAX: usize = 1 << 16;

const TCP: u8 = 6;
const UDP: u8 = 17;

pub(super) struct Devices {
    /// The devices, each with a flag that packets may be waiting. The kernel reports this only
    /// once.
    devices: BTreeMap<Token, (Device, bool)>,
    /// The last packet that was dropped on a cut link, for each TCP connection. It is delivered
    /// when the link is healed. Otherwise, TCP would wait for its timer, which doubles each time:
    /// after a cut of 45 s, a healed system would look dead for 10 s more.
    dropped: BTreeMap<(Link, [u8; 4]), (Route, Vec<u8>)>,
    buffer: Box<[u8]>,
}

impl Devices {
    /// Fails if a device cannot be polled.
    pub fn new(registry: &Registry, devices: Vec<Device>) -> io::Result<Devices> {
        let devices: BTreeMap<Token, (Device, bool)> =
            (WAKER.0 + 1..).map(Token).zip(devices.into_iter().map(|one| (one, true))).collect();
        for (token, (device, _)) in &devices {
            registry.register(
                &mut SourceFd(&device.tun.as_raw_fd()),
                *token,
                Interest::READABLE,
            )?;
        }
        Ok(Devices { devices, dropped: BTreeMap::new(), buffer: vec![0; PACKET_BYTES_MAX].into() })
    }

    /// Returns the link and the route of `packet`, which the host `from` sent. `None` if no other
    /// host has the address of its destination.
    fn route(&self, from: Token, packet: &[u8]) -> Option<(Link, Route)> {
        let to = destination(packet)?;
        let (by, (device, _)) = self.devices.iter().find(|(_, (one, _))| one.address == to)?;
        let from = self.devices[&from].0.end;
        let route = Route { by: *by, to: SocketAddr::from((to, 0)) };
        (from != device.end).then_some((Link { from, to: device.end }, route))
    }

    /// Delivers the last dropped packets of links that are no longer cut.
    fn wake_connections(&mut self, links: &mut Links, switch: &mut Switch) {
        let is_healed = |(link, _): &(Link, _), _: &mut _| !links.link_faults(*link).cut;
        let healed: Vec<_> = self.dropped.extract_if(.., is_healed).collect();
        for ((link, _), (route, packet)) in healed {
            switch.forward(links, self, (link, route), &packet);
        }
    }
}

impl Adapter for Devices {
    fn set_ready(&mut self, token: Token) {
        if let Some((_, is_ready)) = self.devices.get_mut(&token) {
            *is_ready = true;
        }
    }

    fn timeout(&self) -> Option<Duration> {
        let is_ready = self.devices.values().any(|(_, is_ready)| *is_ready);
        is_ready.then_some(Duration::ZERO).or((!self.dropped.is_empty()).then_some(WAKE))
    }

    fn receive(&mut self, links: &mut Links, switch: &mut Switch) {
        self.wake_connections(links, switch);
        let mut buffer = std::mem::take(&mut self.buffer);
        let ready = self.devices.iter().filter(|(_, (_, is_ready))| *is_ready);
        for token in ready.map(|(token, _)| *token).collect::<Vec<Token>>() {
            for _ in 0..TURN_MAX {
                let (device, is_ready) = self.devices.get_mut(&token).expect("it is never removed");
                let Ok(size_bytes) = device.tun.read(&mut buffer) else {
                    *is_ready = false;
                    break;
                };
                let packet = &buffer[..size_bytes];
                let Some((link, route)) = self.route(token, packet) else { continue };
                if let Some(ports) = tcp_ports(packet).filter(|_| links.link_faults(link).cut) {
                    self.dropped.insert((link, ports), (route, packet.to_vec()));
                }
                switch.forward(links, self, (link, route), packet);
            }
        }
        self.buffer = buffer;
    }

    /// Empty unless the packet is a UDP datagram.
    fn payload<'a>(&self, packet: &'a [u8]) -> &'a [u8] {
        packet.get(header(packet) + 8..).filter(|_| packet[9] == UDP).unwrap_or_default()
    }

    fn send(&self, route: Route, bytes: &[u8]) -> bool {
        (&self.devices[&route.by].0.tun).write(bytes).is_ok()
    }
}

/// Returns the destination of an IPv4 packet; `None` for other packets.
fn destination(packet: &[u8]) -> Option<Ipv4Addr> {
    let address: [u8; 4] = packet.get(16..20)?.try_into().ok()?;
    (packet[0] >> 4 == 4).then_some(address.into())
}

/// Returns the size of the IP header in bytes.
fn header(packet: &[u8]) -> usize {
    usize::from(packet[0] & 15) * 4
}

/// The functions that damage IP packets.
pub(super) const EDITS: Edits = Edits { corrupt: |packet, random| corrupt(packet, random), reset };

/// As [`EDITS`], but the bytes of TCP connections stay intact.
pub(super) const EDITS_OF_DATAGRAMS: Edits =
    Edits { corrupt: |packet, random| packet[9] != TCP && corrupt(packet, random), reset };

/// Returns the ports of the sender and the receiver; `None` if `packet` is not a TCP packet.
fn tcp_ports(packet: &[u8]) -> Option<[u8; 4]> {
    let at = header(packet);
    packet.get(at..at + 4)?.try_into().ok().filter(|_| packet[9] == TCP)
}

/// Swaps two different 16-bit words of the payload, so that all checksums stay valid: the receiver
/// would drop a packet with a wrong checksum. Returns whether the packet has changed.
fn corrupt(packet: &mut [u8], random: &mut Rng) -> bool {
    /// Maximum number of random pairs of words to compare until two differ.
    const TRIES: usize = 20;
    let at = header(packet);
    let payload = match packet[9] {
        TCP if packet.len() > at + 12 => at + usize::from(packet[at + 12] >> 4) * 4,
        UDP => at + 8,
        _ => return false,
    };
    let words = packet.len().saturating_sub(payload) / 2;
    for _ in 0..if words > 1 { TRIES } else { 0 } {
        let [one, other] = [(); 2].map(|()| payload + 2 * random.usize(..words));
        if packet[one..one + 2] != packet[other..other + 2] {
            packet.swap(one, other);
            packet.swap(one + 1, other + 1);
            return true;
        }
    }
    false
}

/// Changes a packet of a TCP connection so that it resets the connection. Returns `false` for other
/// packets, and for those that open or reset a connection.
fn reset(packet: &mut [u8]) -> bool {
    const SYN_OR_RESET: u8 = 6;
    const RESET: u8 = 4;
    let at = header(packet);
    let is_open = tcp_ports(packet).is_some()
        && packet.get(at + 13).is_some_and(|flags| flags & SYN_OR_RESET == 0);
    if is_open {
        packet[at + 13] |= RESET;
        // The checksum is the complement of a sum, which has grown by `RESET`. Source: RFC 1624.
        let checksum = u16::from_be_bytes([packet[at + 16], packet[at + 17]]);
        let (less, borrowed) = checksum.overflowing_sub(RESET.into());
        let less = less.wrapping_sub(borrowed.into());
        packet[at + 16..at + 18].copy_from_slice(&less.to_be_bytes());
    }
    is_open
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A packet from 10.77.0.1 to 10.77.0.2 with this payload.
    fn packet(protocol: u8, payload: &[u8]) -> Vec<u8> {
        let mut packet = vec![0; 20];
        (packet[0], packet[9]) = (0x45, protocol);
        packet[12..20].copy_from_slice(&[10, 77, 0, 1, 10, 77, 0, 2]);
        let mut header = vec![0x1f, 0x90, 0, 80, 0, 0, 0, 0];
        if protocol == TCP {
            header.extend([0, 0, 0, 0, 0x50, 0, 0, 0, 0, 0, 0, 0]);
        }
        [packet, header, payload.to_vec()].concat()
    }

    #[test]
    fn corrupted_packet_has_the_same_header_and_the_same_sum() {
        let sum = |bytes: &[u8]| -> u32 {
            bytes.chunks(2).map(|word| u32::from(word[0]) << 8 | u32::from(word[1])).sum()
        };
        for (protocol, header_bytes) in [(TCP, 40), (UDP, 28)] {
            let before = packet(protocol, b"abcdefgh");
            let mut after = before.clone();
            assert!(corrupt(&mut after, &mut Rng::with_seed(7)));
            assert_ne!(before, after);
            assert_eq!(before[..header_bytes], after[..header_bytes]);
            assert_eq!(sum(&before), sum(&after));
        }
        for payload in ["", "ab", "abab"] {
            let mut packet = packet(TCP, payload.as_bytes());
            assert!(!corrupt(&mut packet, &mut Rng::with_seed(7)), "{payload}");
        }
    }

    #[test]
    fn connection_is_reset_once_and_by_a_valid_packet() {
        let sum = |bytes: &[u8]| -> u32 {
            bytes.chunks(2).map(|word| u32::from(word[0]) << 8 | u32::from(word[1])).sum()
        };
        for (checksum, borrowed) in [(0x1234u16, 0), (2, 0xffff)] {
            let mut packet = packet(TCP, b"abcd");
            packet[36..38].copy_from_slice(&checksum.to_be_bytes());
            let before = sum(&packet);
            assert!(reset(&mut packet) && packet[33] == 4);
            assert_eq!(sum(&packet), before + borrowed, "equal in the arithmetic of checksums");
            assert!(!reset(&mut packet), "it resets already");
        }
        assert!(!reset(&mut packet(UDP, b"abcd")));
    }

    #[test]
    fn address_and_ports_are_read_from_the_headers() {
        let tcp = packet(TCP, b"");
        assert_eq!(destination(&tcp), Some(Ipv4Addr::new(10, 77, 0, 2)));
        assert_eq!(tcp_ports(&tcp), Some([0x1f, 0x90, 0, 80]));
        assert_eq!(tcp_ports(&packet(UDP, b"")), None);
        assert_eq!(destination(&[0x60; 40]), None, "IPv6");
        assert_eq!(destination(&[0x45; 10]), None, "too short");
    }
}
