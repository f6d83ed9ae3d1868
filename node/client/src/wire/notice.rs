//! Notices: the reply to a datagram that a node refuses, with the reason. Without them, a wrong secret
//! would look like a cluster that is down.
//!
//! The two ends may share no secret, so a notice has no tag and proves nothing. It only explains a
//! silence: no outcome depends on it. It repeats the boot number of the refused packet, which is random,
//! so only a sender that sees that packet can forge it. Its layout stays the same in all later formats.

use super::header::{Claims, FORMAT, MAGIC};
use super::{Dropped, PacketKind, offer};
use crate::bytes::Reader;
use crate::fields::Writer;
use crate::protocol::{Malformed, NodeId};
use std::fmt;

/// The kind of packet of a notice.
const KIND: u8 = 6;
const SIZE_BYTES: usize = 16;

/// Why the nodes refuse all packets of a client or of another node.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
#[non_exhaustive]
pub enum Mismatch {
    /// The releases of the two ends are too far apart.
    Version = 1,
    /// The cluster files differ in the name of the cluster, its founders or its groups.
    ClusterFile,
    /// Another node runs at the address in the cluster file.
    Address,
    /// The two ends have different secrets.
    Secret,
    /// The cluster was formatted again, so the two ends belong to different clusters.
    ClusterId,
}

/// The refusal of a packet.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Notice {
    /// The reason for the refusal.
    pub mismatch: Mismatch,
    /// The destination of the refused packet.
    pub node: NodeId,
    /// The boot number of the refused packet.
    pub boot: u64,
}

impl Mismatch {
    /// All mismatches, in the order of their numbers.
    pub(crate) const ALL: [Mismatch; 5] = [
        Mismatch::Version,
        Mismatch::ClusterFile,
        Mismatch::Address,
        Mismatch::Secret,
        Mismatch::ClusterId,
    ];
}

#[doc(hidden)]
impl Mismatch {
    /// Returns the name of the mismatch in a node's log, and its remedy.
    pub fn explain(self) -> (&'static str, &'static str) {
        match self {
            Mismatch::Version => (
                "version",
                "this release talks only to 0.8 and 0.9; upgrade one release at a time, through 0.8, or \
                 stop all nodes and upgrade them and their clients together",
            ),
            Mismatch::ClusterFile => ("cluster", "check that both have the same cluster file"),
            Mismatch::Address => ("destination", "check the addresses in its cluster file"),
            Mismatch::Secret => (
                "tag",
                "check that both have the same cluster.secret; a client gets only client.secret",
            ),
            Mismatch::ClusterId => (
                "cluster-id",
                "the two belong to different clusters with the same files, because a founder was \
                 formatted again. If that was a mistake, stop the formatted node: the others have \
                 the keys. Otherwise stop the node that is left from before, and keep its data \
                 directory; to use it again, start it with a new, empty one.",
            ),
        }
    }

    /// Returns the mismatch that makes a receiver drop packets for this reason, if there is one.
    pub fn of(reason: Dropped) -> Option<Mismatch> {
        match reason {
            Dropped::Version => Some(Mismatch::Version),
            Dropped::Cluster => Some(Mismatch::ClusterFile),
            Dropped::Destination => Some(Mismatch::Address),
            Dropped::Tag => Some(Mismatch::Secret),
            _ => None,
        }
    }
}

impl Notice {
    /// Returns the notice for a refused datagram. None if its sender could not read one, and if the
    /// datagram is a reply itself: two programs must not refuse each other's replies without end. A notice
    /// is smaller than the datagram.
    pub fn about(datagram: &[u8], mismatch: Mismatch) -> Option<Notice> {
        let (claims, _) = Claims::read(datagram).ok()?;
        let reads_notices = claims.format >= FORMAT || offer::is_offer(datagram);
        let questions = [PacketKind::Node, PacketKind::Request, PacketKind::Introduction];
        let is_question = questions.iter().any(|kind| *kind as u8 == claims.kind);
        let notice = Notice { mismatch, node: claims.destination, boot: claims.boot };
        (reads_notices && is_question).then_some(notice)
    }

    /// Returns the datagram of the notice.
    pub fn encode(self) -> Vec<u8> {
        let mut datagram = Vec::with_capacity(SIZE_BYTES);
        let to = Writer(&mut datagram).bytes(&MAGIC).u8(FORMAT).u8(KIND);
        to.u8(self.mismatch as u8).node(self.node).u64(self.boot);
        datagram
    }

    /// Decodes a notice of any format. A reason that only a later release knows counts as
    /// [`Mismatch::Version`].
    pub fn decode(datagram: &[u8]) -> Result<Notice, Malformed> {
        let mut from = Reader(datagram.strip_prefix(&MAGIC).ok_or(Malformed)?);
        let (_format, kind, reason) = (from.u8()?, from.u8()?, from.u8()?);
        let known = Mismatch::ALL.into_iter().find(|mismatch| *mismatch as u8 == reason);
        let mismatch = known.unwrap_or(Mismatch::Version);
        let notice = Notice { mismatch, node: from.node()?, boot: from.u64()? };
        from.end().ok().filter(|()| kind == KIND).map(|()| notice).ok_or(Malformed)
    }
}

impl fmt::Display for Mismatch {
    /// Writes the cause and the remedy, for the user of a client.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Mismatch::Version => {
                "the nodes run a release that this client cannot talk to; use a client of their release, \
                 and upgrade both one release at a time"
            }
            Mismatch::ClusterFile => {
                "the nodes belong to a cluster with another name, other founders or other groups; \
                 copy the cluster file from a node"
            }
            Mismatch::Address => {
                "another node runs at the address of this one; correct the addresses in the cluster file"
            }
            Mismatch::Secret => {
                "the nodes have another secret; copy client.secret of this cluster beside the cluster file"
            }
            Mismatch::ClusterId => {
                "the cluster was formatted again after this client had used it, so its data may be \
                 older; start the client again"
            }
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::wire::{CLIENT, GroupId, Keys, Packer, Request, RequestBody};

    fn request() -> Vec<u8> {
        let keys = Keys::new(b"", 7, CLIENT, [NodeId(2)]);
        let mut packer = Packer::new(&keys, NodeId(2), 99, 0, 1200);
        let status = Request { client: 1, number: 1, group: GroupId(0), body: RequestBody::Status };
        packer.request(&status);
        packer.seal(1).next().expect("one datagram").contents.to_vec()
    }

    #[test]
    fn only_a_sender_that_knows_format_4_gets_a_notice() {
        let expected = Some(Notice { mismatch: Mismatch::Secret, node: NodeId(2), boot: 99 });
        let about = |datagram: Vec<u8>| Notice::about(&datagram, Mismatch::Secret);
        let in_format = |format| [&request()[..3], &[format], &request()[4..]].concat();
        assert_eq!([3, 4, 5].map(in_format).map(about), [None, expected, expected]);
    }

    #[test]
    fn notice_has_fixed_bytes_and_gets_no_notice() {
        let notice = Notice { mismatch: Mismatch::ClusterId, node: NodeId(2), boot: 99 };
        let mut datagram = notice.encode();
        assert_eq!(datagram, b"QRT\x04\x06\x05\x02\0\x63\0\0\0\0\0\0\0");
        assert_eq!(Notice::decode(&datagram), Ok(notice));
        datagram.resize(100, 0);
        assert_eq!(Notice::about(&datagram, Mismatch::Version), None);
    }

    #[test]
    fn unknown_reason_of_a_later_format_is_another_version() {
        let notice = Notice::decode(b"QRT\x09\x06\x77\x02\0\x63\0\0\0\0\0\0\0");
        assert_eq!(notice.map(|notice| notice.mismatch), Ok(Mismatch::Version));
    }
}
