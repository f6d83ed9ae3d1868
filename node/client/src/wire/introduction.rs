//! Introductions: packets in which nodes exchange the numbers and versions of their data directories.
//! See `node::identity`.

use super::frame::kind;
use crate::bytes::Reader;
use crate::fields::{Writer, flag};
use crate::protocol::DiskId;
use crate::protocol::{Malformed, NodeId};

/// The version of a data directory, which grows over time. The high bits are a count; the low 32
/// bits are random, so that two running copies never get the same version.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Version(pub u64);

impl Version {
    pub fn count(self) -> u64 {
        self.0 >> 32
    }

    pub fn successor(self, random: u32) -> Version {
        Version((self.count() + 1) << 32 | u64::from(random))
    }
}

/// What one member has recorded about the data directory of another.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Known {
    /// The number of the data directory.
    pub disk: DiskId,
    /// The latest version of the data directory.
    pub version: Version,
}

/// Flag: the sender requests a reply.
const REPLY: u8 = 1;
/// Flag: all other members have recorded the disk of the sender.
const KNOWN: u8 = 2;
/// Flag: all founders have recorded each other's disks.
const TAKES_PART: u8 = 4;
/// Flag: the sender is not a founder.
const JOINED: u8 = 8;

/// The message of one node to another about data directories. The boot number of the packet
/// contains the sender's disk, unless another member passes the message on.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Introduction {
    /// The disk and version that the sender has recorded for the receiver.
    pub recorded: Option<Known>,
    /// A version of the sender's directory that precedes `next`. The receiver records `next` unless it
    /// has recorded a higher version than this one.
    pub version: Version,
    /// The version that the receiver is to record for the sender.
    pub next: Version,
    /// Whether the receiver is to reply with its own introduction.
    pub wants_reply: bool,
    /// Whether all other members have recorded the disk of the sender.
    pub is_known: bool,
    /// Whether the sender knows that all founders have recorded each other's disks, so that the
    /// cluster can serve. Always true if the sender is not a founder.
    pub takes_part: bool,
    /// Whether the sender is a founder: its directory is older than the first entry.
    pub is_founder: bool,
    /// Set if a third member passes the introduction on.
    pub relay: Option<Relay>,
}

/// The other end of an introduction that a third member passes on.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Relay {
    /// The receiver is to pass the introduction on to this member.
    To(NodeId),
    /// This member sent the introduction, from this disk.
    From(NodeId, DiskId),
}

impl Introduction {
    /// Appends the introduction to `content`, as the content of a frame. Returns the frame's kind and
    /// flags.
    pub(super) fn put(self, content: &mut Vec<u8>) -> (u8, u8) {
        let Introduction { recorded, version, next, relay, .. } = self;
        let flags = flag(self.wants_reply, REPLY)
            | flag(self.is_known, KNOWN)
            | flag(self.takes_part, TAKES_PART)
            | flag(!self.is_founder, JOINED);
        let (disk, recorded) = recorded.map_or((0, 0), |known| (known.disk.0, known.version.0));
        Writer(content).u32(disk).u64(recorded).u64(version.0).u64(next.0);
        match relay {
            None => {}
            Some(Relay::To(node)) => _ = Writer(content).node(node).u32(0),
            Some(Relay::From(node, disk)) => _ = Writer(content).node(node).u32(disk.0),
        }
        (kind::INTRODUCTION, flags)
    }

    /// Reads what [`Introduction::put`] wrote.
    pub(super) fn take(flags: u8, content: &[u8]) -> Result<Introduction, Malformed> {
        let mut from = Reader(content);
        let (disk, recorded) = (DiskId(from.u32()?), Version(from.u64()?));
        let (version, next) = (Version(from.u64()?), Version(from.u64()?));
        let relay = match from.end() {
            Ok(()) => None,
            Err(Malformed) => Some(match (from.node()?, DiskId(from.u32()?)) {
                (node, DiskId(0)) => Relay::To(node),
                (node, disk) => Relay::From(node, disk),
            }),
        };
        from.end()?;
        if flags >= 2 * JOINED {
            return Err(Malformed);
        }
        let recorded = match (disk, recorded) {
            (DiskId(0), Version(0)) => None,
            (DiskId(0), _) => return Err(Malformed),
            (disk, version) => Some(Known { disk, version }),
        };
        let [wants_reply, is_known, takes_part, has_joined] =
            [REPLY, KNOWN, TAKES_PART, JOINED].map(|flag| flags & flag != 0);
        let is_founder = !has_joined;
        Ok(Introduction {
            recorded,
            version,
            next,
            wants_reply,
            is_known,
            takes_part,
            is_founder,
            relay,
        })
    }
}
