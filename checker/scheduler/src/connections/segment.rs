//! The headers of a TCP packet over IPv4. Source: RFC 9293, section 3.1.

use std::net::{Ipv4Addr, SocketAddrV4};

use super::End;

pub(super) const FIN: u8 = 1;
pub(super) const SYN: u8 = 2;
pub(super) const RESET: u8 = 4;
pub(super) const ACK: u8 = 16;

const TCP: u8 = 6;
/// The size of each of the two headers without options.
const HEADER_BYTES: u8 = 20;

pub(super) struct Segment {
    pub sender: End,
    /// The sequence number after its data and its flags.
    pub next_sequence: u32,
    pub acknowledged: u32,
    pub window: u16,
    flags: u8,
}

impl Segment {
    pub(super) fn parse(packet: &[u8]) -> Option<Segment> {
        if *packet.get(9)? != TCP {
            return None;
        }
        let tcp = packet.get(usize::from(packet[0] & 15) * 4..)?;
        let short = |at: usize| Some(u16::from_be_bytes(*tcp.get(at..)?.first_chunk()?));
        let long = |at: usize| Some(u32::from_be_bytes(*tcp.get(at..)?.first_chunk()?));
        let host = |at: usize| Some(Ipv4Addr::from(*packet.get(at..)?.first_chunk::<4>()?));

        let [offset, flags] = short(12)?.to_be_bytes();
        let data_bytes = tcp.len().checked_sub(usize::from(offset >> 4) * 4)?;
        let length = data_bytes as u32 + (flags & (SYN | FIN)).count_ones();
        Some(Segment {
            sender: End {
                own: SocketAddrV4::new(host(12)?, short(0)?),
                peer: SocketAddrV4::new(host(16)?, short(2)?),
            },
            next_sequence: long(4)?.wrapping_add(length),
            acknowledged: long(8)?,
            window: short(14)?,
            flags,
        })
    }

    pub(super) fn has(&self, flag: u8) -> bool {
        self.flags & flag != 0
    }
}

/// Returns the packet with which the peer of `receiver` would reset their connection.
pub(super) fn reset(receiver: End, sequence: u32, acknowledged: u32) -> Vec<u8> {
    let hosts = [receiver.peer.ip().octets(), receiver.own.ip().octets()].concat();
    let mut ip = vec![0x45, 0, 0, 2 * HEADER_BYTES, 0, 0, 0, 0, 64, TCP, 0, 0];
    ip.extend(&hosts);
    let sum = checksum(&ip);
    ip[10..12].copy_from_slice(&sum);

    let mut tcp = [receiver.peer.port(), receiver.own.port()].map(u16::to_be_bytes).concat();
    tcp.extend([sequence, acknowledged].map(u32::to_be_bytes).concat());
    tcp.extend([(HEADER_BYTES / 4) << 4, RESET | ACK, 0, 0, 0, 0, 0, 0]);
    let sum = checksum(&[&hosts[..], &[0, TCP, 0, HEADER_BYTES], &tcp].concat());
    tcp[16..18].copy_from_slice(&sum);
    [ip, tcp].concat()
}

fn checksum(bytes: &[u8]) -> [u8; 2] {
    let words = bytes.as_chunks().0.iter().map(|word| u32::from(u16::from_be_bytes(*word)));
    (!((words.sum::<u32>() % 0xffff) as u16)).to_be_bytes()
}
