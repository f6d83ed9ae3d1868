//! Greetings: the packets between nodes that belong to no group. They may be repeated and reordered,
//! so they have no packet numbers.

use super::cipher::Nonces;
use super::frame::{Head, kind};
use super::header::{Header, PacketKind};
use super::keys::Keys;
use super::packet::{Packet, Sealer};
use super::{ClusterId, Introduction, TAG_BYTES};
use crate::bytes::Reader;
use crate::fields::Writer;
use crate::protocol::{GroupId, Malformed, NodeId};
use std::net::{Ipv6Addr, SocketAddr};

/// A message between two nodes, outside their groups.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Greeting {
    /// Facts about data directories.
    Introduction(Introduction),
    /// A test of an address of the receiver.
    Probe(Probe),
    /// The reply to a probe, which it repeats.
    Echo(Probe),
}

/// A test of one address of a node.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Probe {
    /// The address to which the probe was sent.
    pub address: SocketAddr,
    /// The boot number of its sender.
    pub boot: u64,
    /// The time at which it was sent, in microseconds since that start.
    pub sent_us: u64,
}

impl Greeting {
    /// Replaces `datagram` with a packet for `to`. Panics if `keys` has no key for `to`.
    pub fn encode(
        self,
        keys: &Keys,
        to: NodeId,
        (boot, cluster_id): (u64, Option<ClusterId>),
        datagram: &mut Vec<u8>,
    ) {
        datagram.clear();
        Header { cluster_id, ..Header::new(PacketKind::Introduction, keys, to, boot) }
            .put(datagram);
        let mut content = Vec::new();
        let (kind, flags) = match self {
            Greeting::Introduction(introduction) => introduction.put(&mut content),
            Greeting::Probe(probe) => (kind::PROBE, probe.put(&mut content)),
            Greeting::Echo(probe) => (kind::ECHO, probe.put(&mut content)),
        };
        Head { kind, flags, group: GroupId(0) }.put(&content, datagram);
        Writer(datagram).bytes(&[0; TAG_BYTES]);
        Sealer::new(keys, to, boot).seal(datagram, 0, &mut Nonces::new());
    }

    /// Decodes a greeting. Fails unless it is the only frame of the packet.
    pub fn decode(packet: &Packet<'_>) -> Result<Greeting, Malformed> {
        let mut frames = packet.frames();
        let (Some(frame), None) = (frames.next(), frames.next()) else { return Err(Malformed) };
        let Head { kind, flags, group: GroupId(0) } = frame.head else { return Err(Malformed) };
        match (kind, flags) {
            (kind::INTRODUCTION, _) => {
                Introduction::take(flags, frame.content).map(Greeting::Introduction)
            }
            (kind::PROBE, 0) => Probe::take(frame.content).map(Greeting::Probe),
            (kind::ECHO, 0) => Probe::take(frame.content).map(Greeting::Echo),
            _ => Err(Malformed),
        }
    }
}

impl Probe {
    /// Appends the probe as the content of a frame. Returns the frame's flags.
    fn put(self, bytes: &mut Vec<u8>) -> u8 {
        let (ip, scope) = match self.address {
            SocketAddr::V4(address) => (address.ip().to_ipv6_mapped(), 0),
            SocketAddr::V6(address) => (*address.ip(), address.scope_id()),
        };
        let to = Writer(bytes).bytes(&ip.octets()).u32(scope).u16(self.address.port());
        to.u64(self.boot).u64(self.sent_us);
        0
    }

    fn take(content: &[u8]) -> Result<Probe, Malformed> {
        let (ip, rest) = content.split_first_chunk::<16>().ok_or(Malformed)?;
        let mut from = Reader(rest);
        let (scope, port) = (from.u32()?, from.u16()?);
        let mut address = SocketAddr::new(Ipv6Addr::from(*ip).to_canonical(), port);
        match &mut address {
            SocketAddr::V6(address) => address.set_scope_id(scope),
            SocketAddr::V4(_) if scope != 0 => return Err(Malformed),
            SocketAddr::V4(_) => {}
        }
        let probe = Probe { address, boot: from.u64()?, sent_us: from.u64()? };
        from.end().map(|()| probe)
    }
}
