//! The two formats of a packet's header, and the cluster id, which only format 4 has.

use crate::bytes::Reader;
use crate::fields::Writer;
use crate::protocol::{Malformed, NodeId};
use std::fmt;
use std::num::NonZeroU64;

/// The size of the fields that both formats have.
pub(super) const COMMON_BYTES: usize = 34;
/// The size of the nonce, with which a header of format 4 ends.
pub(super) const NONCE_BYTES: usize = 12;
/// The first bytes of every packet, in every format.
pub(super) const MAGIC: [u8; 3] = *b"QRT";

/// Distinguishes a cluster from all others that were formatted with the same files. It is fixed when
/// the cluster forms: see `node::identity`.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct ClusterId(NonZeroU64);

/// The format of a packet, with the fields that depend on it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Format {
    /// The format of release 0.1.
    Three,
    /// The current format, which is encrypted.
    Four {
        /// The cluster of the sender; none if it does not know its cluster yet.
        cluster_id: Option<ClusterId>,
        /// In a request: the [digest](super::members_digest) of the addresses that the client has last
        /// received from this node. Between nodes: the source if it has streams. Otherwise zero.
        members: u32,
    },
}

impl ClusterId {
    /// The id of every cluster that formed under a release without ids. Only such a cluster can have
    /// nodes that use format 3.
    pub const UNNAMED: ClusterId = ClusterId(NonZeroU64::MIN);

    /// Returns the id with this number; none for zero.
    pub fn new(number: u64) -> Option<ClusterId> {
        NonZeroU64::new(number).map(ClusterId)
    }

    /// Returns the id for a hash. It is never [`ClusterId::UNNAMED`].
    pub fn of_hash(hash: u64) -> ClusterId {
        ClusterId::new(hash | 1 << 63).expect("a bit is set")
    }

    /// Returns the number of an id; zero for none.
    pub fn number(id: Option<ClusterId>) -> u64 {
        id.map_or(0, |id| id.0.get())
    }

    /// Whether both ids are known, and differ.
    pub fn differ(one: Option<ClusterId>, other: Option<ClusterId>) -> bool {
        one.is_some() && other.is_some() && one != other
    }
}

impl Format {
    /// The number of the current format.
    pub const LATEST: u8 = 4;

    /// Returns format 4 for a packet that is not a request.
    pub fn of(cluster_id: Option<ClusterId>) -> Format {
        Format::Four { cluster_id, members: 0 }
    }

    /// Returns this format for the packets with which `source` shows another node that it has streams. The
    /// mark is its id, because an earlier release copies the format of a packet into its repairs.
    pub(super) fn offering_streams(self, source: NodeId) -> Format {
        match self {
            Format::Three => Format::Three,
            Format::Four { cluster_id, .. } => {
                Format::Four { cluster_id, members: source.0.into() }
            }
        }
    }

    /// Returns the cluster of a node that sent a packet in this format.
    pub fn cluster_id(self) -> Option<ClusterId> {
        match self {
            Format::Three => Some(ClusterId::UNNAMED),
            Format::Four { cluster_id, .. } => cluster_id,
        }
    }

    /// Returns the number of the format, which is the fourth byte of a packet.
    pub(super) fn number(self) -> u8 {
        match self {
            Format::Three => 3,
            Format::Four { .. } => 4,
        }
    }

    /// Returns the byte of a header that names how the packet is protected.
    pub(super) fn protection(self) -> u8 {
        u8::from(self != Format::Three)
    }

    /// Returns the size of a header.
    pub(super) fn header_bytes(self) -> usize {
        match self {
            Format::Three => COMMON_BYTES,
            Format::Four { .. } => COMMON_BYTES + 12 + NONCE_BYTES,
        }
    }

    /// Appends the fields that follow the common ones, with space for the nonce.
    pub(super) fn put(self, bytes: &mut Vec<u8>) {
        if let Format::Four { cluster_id, members } = self {
            Writer(bytes).u64(ClusterId::number(cluster_id)).u32(members).bytes(&[0; NONCE_BYTES]);
        }
    }

    /// Reads what [`Format::put`] wrote for the format with this number.
    pub(super) fn take(number: u8, from: &mut Reader<'_>) -> Result<Format, Malformed> {
        match number {
            3 => Ok(Format::Three),
            4 => {
                let (cluster_id, members) = (ClusterId::new(from.u64()?), from.u32()?);
                from.take(NONCE_BYTES).map(|_| Format::Four { cluster_id, members })
            }
            _ => Err(Malformed),
        }
    }

    /// Returns the number of the format of a datagram; none if it is not a packet of any release.
    pub fn number_of(datagram: &[u8]) -> Option<u8> {
        datagram.strip_prefix(&MAGIC)?.first().copied()
    }
}

impl fmt::Display for ClusterId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}", self.0)
    }
}
