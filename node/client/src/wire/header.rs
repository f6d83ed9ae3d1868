//! The header of a packet.

use super::{CLIENT, ClusterId, Dropped, Keys};
use crate::bytes::Reader;
use crate::fields::Writer;
use crate::protocol::{Malformed, NodeId};
use std::ops::Range;

/// The number of the wire format, which is the fourth byte of a packet.
pub const FORMAT: u8 = 4;

/// The first bytes of every packet, in every format.
pub(super) const MAGIC: [u8; 3] = *b"QRT";
/// The byte of a header that stands for AES-256-GCM.
const PROTECTION: u8 = 1;

pub(super) const HEADER_BYTES: usize = 58;
/// The size of the nonce, with which a header ends.
pub(super) const NONCE_BYTES: usize = 12;
/// The position of the packet number.
pub(super) const NUMBER: Range<usize> = 26..34;

/// The direction and purpose of a packet.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum PacketKind {
    /// Messages from a node to another.
    Node = 1,
    /// Requests from a client to a node.
    Request,
    /// Responses from a node to a client.
    Response,
    /// A token from a node to an unverified address, which the client must return.
    Challenge,
    /// Facts about data directories, from a node to another. See
    /// [`Introduction`](super::Introduction).
    Introduction,
}

/// The fields that the packets of one direction have in common.
#[derive(Clone, Copy)]
pub(super) struct Header {
    pub kind: PacketKind,
    pub source: NodeId,
    pub destination: NodeId,
    pub cluster: u64,
    pub boot: u64,
    pub cluster_id: Option<ClusterId>,
    /// See [`Packet::members_digest`](super::Packet::members_digest).
    pub members_digest: u32,
}

/// The fields with which a header starts in every format. Nothing is verified.
#[derive(Clone, Copy)]
pub(super) struct Claims {
    pub format: u8,
    pub kind: u8,
    protection: u8,
    pub source: NodeId,
    pub destination: NodeId,
    cluster: u64,
    pub boot: u64,
    pub number: u64,
}

/// Returns the number of the format of a datagram; none if it is not a packet of any release.
pub fn format_of(datagram: &[u8]) -> Option<u8> {
    datagram.strip_prefix(&MAGIC)?.first().copied()
}

impl Header {
    /// Returns the header of packets from the owner of `keys`, who knows neither its cluster nor the members.
    pub(super) fn new(kind: PacketKind, keys: &Keys, destination: NodeId, boot: u64) -> Header {
        let (source, cluster) = (keys.node, keys.cluster);
        Header { kind, source, destination, cluster, boot, cluster_id: None, members_digest: 0 }
    }

    /// Appends a header. The sealer fills in the packet number and the nonce.
    pub(super) fn put(&self, bytes: &mut Vec<u8>) {
        let digest_or_source = match self.kind {
            PacketKind::Node => self.source.0.into(),
            _ => self.members_digest,
        };
        let to = Writer(bytes).bytes(&MAGIC).u8(FORMAT).u8(self.kind as u8).u8(PROTECTION);
        let to =
            to.node(self.source).node(self.destination).u64(self.cluster).u64(self.boot).u64(0);
        to.u64(ClusterId::number(self.cluster_id)).u32(digest_or_source).bytes(&[0; NONCE_BYTES]);
    }
}

impl Claims {
    /// Reads the start of a datagram. Also returns the rest.
    pub(super) fn read(datagram: &[u8]) -> Result<(Claims, Reader<'_>), Dropped> {
        let mut from = Reader(datagram);
        let [magic @ .., format] = from.u32()?.to_le_bytes();
        if magic != MAGIC {
            return Err(Dropped::Version);
        }
        let claims = Claims {
            format,
            kind: from.u8()?,
            protection: from.u8()?,
            source: from.node()?,
            destination: from.node()?,
            cluster: from.u64()?,
            boot: from.u64()?,
            number: from.u64()?,
        };
        Ok((claims, from))
    }

    /// Whether the packet has our format. A later release may protect its packets in another way.
    pub(super) fn is_readable(&self) -> bool {
        (self.format, self.protection) == (FORMAT, PROTECTION)
    }

    /// Fails unless the packet is for the owner of `keys`, from a known source.
    pub(crate) fn check_ends(&self, keys: &Keys) -> Result<(), Dropped> {
        if self.cluster != keys.cluster {
            return Err(Dropped::Cluster);
        }
        if self.destination != keys.node {
            return Err(Dropped::Destination);
        }
        keys.link(self.source).map(drop).ok_or(Dropped::Source)
    }

    /// Returns the kind of the packet. Fails if it does not fit the source and the destination.
    pub(crate) fn packet_kind(&self) -> Result<PacketKind, Malformed> {
        let ordinary = PacketKind::between(self.source, self.destination);
        let other = match ordinary {
            PacketKind::Node => PacketKind::Introduction,
            PacketKind::Response => PacketKind::Challenge,
            kind => kind,
        };
        [ordinary, other].into_iter().find(|kind| *kind as u8 == self.kind).ok_or(Malformed)
    }
}

impl PacketKind {
    /// Returns the kind of packets with frames from `source` to `destination`, which depends on whether
    /// one of them is a client.
    pub(super) fn between(source: NodeId, destination: NodeId) -> PacketKind {
        match (source, destination) {
            (CLIENT, _) => PacketKind::Request,
            (_, CLIENT) => PacketKind::Response,
            _ => PacketKind::Node,
        }
    }

    /// Whether packets of this kind start with a token frame.
    pub(super) fn has_token(self) -> bool {
        matches!(self, PacketKind::Request | PacketKind::Challenge)
    }
}
