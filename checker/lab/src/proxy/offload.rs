//! TCP segmentation offload: a host hands over up to 64 KiB of a connection in one packet, as to a network card.
//!
//! The one thread of the switch does the kernel's work for each packet. With packets of 1,500 bytes, a healthy
//! link is so slow that a burst between nodes can outlast the recovery timeout. A larger MTU would change what
//! faults do: a segment would not fit the queue of a narrow link, and datagrams would have no fragments.
//!
//! The devices have no virtio header, because [`Device`](super::Device) promises plain IP packets.

use std::fs::File;
use std::io;

use rustix::ioctl::{IntegerSetter, Opcode, ioctl};

use super::packet::{Packet, TCP, UDP, header};

/// The MTU of the devices.
pub(super) const MTU_BYTES: usize = 1_500;

/// Lets the host of `tun` send large TCP packets. It then leaves the checksums of TCP and UDP to [`set_checksum`].
#[expect(unsafe_code, reason = "no crate offers this system call without a dozen dependencies")]
pub(super) fn enable(tun: &File) -> io::Result<()> {
    /// The request `TUNSETOFFLOAD`.
    const SET_OFFLOAD: Opcode = 0x4004_54d0;
    /// `TUN_F_CSUM | TUN_F_TSO4`. Linux grants the second only with the first.
    const FEATURES: usize = 3;
    // SAFETY: the request takes its flags by value, and accesses no memory of this process.
    unsafe { ioctl(tun, IntegerSetter::<SET_OFFLOAD>::new_usize(FEATURES)) }?;
    Ok(())
}

/// Sets the checksum of TCP or UDP in an IPv4 packet. The kernel has done that for a datagram in fragments.
pub(super) fn set_checksum(packet: &mut [u8]) {
    let start = header(packet);
    let field = match packet[9] {
        TCP => start + 16,
        UDP => start + 6,
        _ => return,
    };
    let is_fragment = packet[6] & 0x3f != 0 || packet[7] != 0;
    if is_fragment || packet.len() < field + 2 {
        return;
    }

    packet[field..field + 2].fill(0);
    let pseudo_header =
        sum(&packet[12..20]) + u128::from(packet[9]) + (packet.len() - start) as u128;
    let checksum = checksum(pseudo_header + sum(&packet[start..]));
    packet[field..field + 2].copy_from_slice(&checksum);
}

/// Splits a TCP packet into those that its host would send without offload. `None` if it is not a TCP packet
/// that exceeds the MTU.
pub(super) fn split(packet: &[u8]) -> Option<Vec<Vec<u8>>> {
    const FIN_AND_PUSH: u8 = 9;
    if packet.len() <= MTU_BYTES || packet[9] != TCP {
        return None;
    }
    let payload = Packet::parse(packet)?.payload;
    let headers = &packet[..packet.len() - payload.len()];
    let tcp = header(packet);
    let mut sequence = u32::from_be_bytes(*packet[tcp + 4..].first_chunk()?);

    let mut segments = Vec::new();
    let mut parts = payload.chunks(MTU_BYTES - headers.len()).peekable();
    while let Some(part) = parts.next() {
        let mut segment = [headers, part].concat();
        segment[tcp + 4..tcp + 8].copy_from_slice(&sequence.to_be_bytes());
        if parts.peek().is_some() {
            segment[tcp + 13] &= !FIN_AND_PUSH;
        }
        set_length(&mut segment);
        set_checksum(&mut segment);
        segments.push(segment);
        sequence = sequence.wrapping_add(part.len() as u32);
    }
    Some(segments)
}

/// Sets the length and the checksum of the IP header.
fn set_length(packet: &mut [u8]) {
    let length = packet.len() as u16;
    packet[2..4].copy_from_slice(&length.to_be_bytes());
    packet[10..12].fill(0);
    let checksum = checksum(sum(&packet[..header(packet)]));
    packet[10..12].copy_from_slice(&checksum);
}

/// Equals the sum of the 16-bit words modulo 0xffff. Source: RFC 1071, parallel summation.
fn sum(bytes: &[u8]) -> u128 {
    let (mut words, rest) = bytes.as_chunks::<8>();
    let mut last = [0; 8];
    last[..rest.len()].copy_from_slice(rest);

    let mut sum = u64::from_be_bytes(last) as u128;
    // An iterator would cost several calls for each word in a debug build.
    while let [word, later @ ..] = words {
        sum += u64::from_be_bytes(*word) as u128;
        words = later;
    }
    sum
}

/// The complement of a sum. It is never zero, which in UDP means that there is no checksum.
fn checksum(sum: u128) -> [u8; 2] {
    (!((sum % 0xffff) as u16)).to_be_bytes()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A packet with random addresses and contents. That of TCP has 12 bytes of options, and ends its connection.
    fn packet(protocol: u8, size_bytes: usize) -> Vec<u8> {
        let mut packet = vec![0; size_bytes];
        fastrand::Rng::with_seed(size_bytes as u64).fill(&mut packet[10..]);
        packet[0] = 0x45;
        packet[6] = 0x40;
        packet[9] = protocol;
        packet[32..34].copy_from_slice(&[0x80, 0x19]);
        packet
    }

    fn sums_to_zero(bytes: &[u8]) -> bool {
        let weighted = bytes.iter().zip([256, 1].iter().cycle());
        let sum: u64 = weighted.map(|(byte, weight)| u64::from(*byte) * weight).sum();
        sum.is_multiple_of(0xffff)
    }

    fn has_valid_checksum(packet: &[u8]) -> bool {
        let length = (packet.len() as u16 - 20).to_be_bytes();
        sums_to_zero(&[&[0, packet[9]], &length, &packet[12..]].concat())
    }

    #[test]
    fn checksum_is_valid_at_every_length() {
        for protocol in [TCP, UDP] {
            for size_bytes in (52..70).chain([65_535]) {
                let mut packet = packet(protocol, size_bytes);
                set_checksum(&mut packet);
                assert!(has_valid_checksum(&packet), "{protocol}, {size_bytes}");
            }
        }
    }

    #[test]
    fn fragments_and_other_protocols_stay_unchanged() {
        for (protocol, fragment) in [(UDP, [0x20, 0]), (UDP, [0, 185]), (UDP, [1, 0]), (1, [0, 0])]
        {
            let mut before = packet(protocol, 100);
            before[6..8].copy_from_slice(&fragment);
            let mut after = before.clone();
            set_checksum(&mut after);
            assert_eq!(before, after);
        }
    }

    #[test]
    fn segments_fit_the_mtu_and_only_the_last_ends_the_connection() {
        let mut large = packet(TCP, 3_001);
        large[24..28].fill(0xff);
        let segments = split(&large).expect("it is large");

        let expected = [(1_500u16, u32::MAX, 0x10), (1_500, 1_447, 0x10), (105, 2_895, 0x19)];
        let mut payload = Vec::new();
        for (segment, (length, sequence, flags)) in segments.iter().zip(expected) {
            assert_eq!(segment[2..4], length.to_be_bytes());
            assert_eq!(segment[24..28], sequence.to_be_bytes());
            assert_eq!(segment[33], flags);
            assert!(sums_to_zero(&segment[..20]) && has_valid_checksum(segment));
            payload.extend_from_slice(&segment[52..]);
        }
        assert_eq!(payload, large[52..]);
        assert_eq!(split(&packet(TCP, MTU_BYTES)), None);
        assert_eq!(split(&packet(UDP, 3_001)), None);
    }
}
