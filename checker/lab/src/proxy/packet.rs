//! Reads and damages IPv4 packets.

use std::net::{Ipv4Addr, SocketAddrV4};

use fastrand::Rng;

use super::link_faults::Edits;
use super::switch::Content;

/// Larger than the largest packet.
pub(super) const PACKET_BYTES_MAX: usize = 1 << 16;

pub(super) const TCP: u8 = 6;
pub(super) const UDP: u8 = 17;

/// The parts of a packet that a reader needs.
pub struct Packet<'a> {
    /// The sender.
    pub from: SocketAddrV4,
    /// The receiver.
    pub to: SocketAddrV4,
    /// The bytes of the sending program.
    pub payload: &'a [u8],
    /// Whether it is of UDP.
    pub is_datagram: bool,
    /// What the packet does to its TCP connection, in words.
    pub change: Option<&'static str>,
}

impl Packet<'_> {
    /// `None` unless `bytes` are an IPv4 packet of TCP or UDP with whole headers.
    pub fn parse(bytes: &[u8]) -> Option<Packet<'_>> {
        const FIN: u8 = 1;
        const SYN: u8 = 2;
        const RESET: u8 = 4;
        const ACK: u8 = 16;

        let to = destination(bytes)?;
        let segment = bytes.get(header(bytes)..)?;
        let (header_bytes, flags) = match bytes[9] {
            TCP => (usize::from(segment.get(12)? >> 4) * 4, *segment.get(13)?),
            UDP => (8, 0),
            _ => return None,
        };
        let change = match flags {
            _ if flags & RESET != 0 => Some("resets the connection"),
            _ if flags & (SYN | ACK) == SYN => Some("opens a connection"),
            _ if flags & FIN != 0 => Some("closes the connection"),
            _ => None,
        };
        let port = |at: usize| Some(u16::from_be_bytes(*segment.get(at..)?.first_chunk()?));
        Some(Packet {
            is_datagram: bytes[9] == UDP,
            from: SocketAddrV4::new(source(bytes)?, port(0)?),
            to: SocketAddrV4::new(to, port(2)?),
            payload: segment.get(header_bytes..)?,
            change,
        })
    }
}

pub(super) fn source(packet: &[u8]) -> Option<Ipv4Addr> {
    Some((*packet.get(12..)?.first_chunk::<4>()?).into())
}

/// Empty unless the packet is a UDP datagram.
pub(super) fn udp_payload(packet: &[u8]) -> &[u8] {
    packet.get(header(packet) + 8..).filter(|_| packet[9] == UDP).unwrap_or_default()
}

pub(super) fn content(packet: &[u8]) -> Content {
    let segment = packet.get(header(packet)..).unwrap_or_default();
    if packet[9] != TCP {
        return Content::Message { size_bytes: segment.len(), is_of_stream: false };
    }
    let header_bytes = segment.get(12).map_or(segment.len(), |offset| usize::from(offset >> 4) * 4);
    match segment.len().saturating_sub(header_bytes) {
        0 => Content::Control,
        size_bytes => Content::Message { size_bytes, is_of_stream: true },
    }
}

/// Whether a TCP packet resets its connection.
pub(super) fn is_reset(packet: &[u8]) -> bool {
    packet.get(header(packet) + 13).is_some_and(|flags| flags & 4 != 0)
}

/// Whether a TCP packet only acknowledges.
pub(super) fn is_bare_ack(packet: &[u8]) -> bool {
    const ACK: u8 = 16;
    let tcp = &packet[header(packet)..];
    tcp.get(13) == Some(&ACK) && tcp.len() == usize::from(tcp[12] >> 4) * 4
}

/// Returns the destination of an IPv4 packet; `None` for other packets.
pub(super) fn destination(packet: &[u8]) -> Option<Ipv4Addr> {
    let address: [u8; 4] = packet.get(16..20)?.try_into().ok()?;
    (packet[0] >> 4 == 4).then_some(address.into())
}

/// Returns the size of the IP header in bytes.
pub(super) fn header(packet: &[u8]) -> usize {
    usize::from(packet[0] & 15) * 4
}

/// The functions that damage IP packets.
pub(super) const EDITS: Edits = Edits { corrupt: |packet, random| corrupt(packet, random), reset };

/// As [`EDITS`], but the bytes of TCP connections stay intact.
pub(super) const EDITS_OF_DATAGRAMS: Edits =
    Edits { corrupt: |packet, random| packet[9] != TCP && corrupt(packet, random), reset };

/// Returns the ports of the sender and the receiver; `None` if `packet` is not a TCP packet.
pub(super) fn tcp_ports(packet: &[u8]) -> Option<[u8; 4]> {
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
    fn payload_follows_the_headers_and_no_truncated_packet_panics() {
        for protocol in [TCP, UDP] {
            let bytes = packet(protocol, b"abc");
            let parsed = Packet::parse(&bytes).expect("it is whole");
            assert_eq!(
                (parsed.payload, parsed.to.to_string()),
                (&b"abc"[..], "10.77.0.2:80".into())
            );
            assert!((0..bytes.len() - 3).all(|size| Packet::parse(&bytes[..size]).is_none()));
        }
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
