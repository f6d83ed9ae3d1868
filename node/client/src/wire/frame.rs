//! A frame of a packet: a message, a part of a stream, or a token.

use super::{Dropped, FRAME_HEADER_BYTES, PacketKind, TAG_BYTES};
use crate::bytes::Reader;
use crate::fields::Writer;
use crate::protocol::{GroupId, Malformed};

/// The kinds of frames; see the table in [`wire`](super).
pub(super) mod kind {
    pub(crate) const PREPARE: u8 = 1;
    pub(crate) const PROMISE: u8 = 2;
    pub(crate) const HELLO: u8 = 3;
    pub(crate) const NACK: u8 = 4;
    pub(crate) const ACCEPT_SYNC: u8 = 5;
    pub(crate) const ACCEPT: u8 = 6;
    pub(crate) const ACCEPTED: u8 = 7;
    pub(crate) const DECIDE: u8 = 8;
    pub(crate) const PULL: u8 = 9;
    pub(crate) const PULLED: u8 = 10;
    pub(crate) const SNAPSHOT_PULL: u8 = 11;
    pub(crate) const SNAPSHOT_PIECE: u8 = 12;
    pub(crate) const CONFIRM: u8 = 13;
    pub(crate) const CONFIRMED: u8 = 14;
    pub(crate) const HEARTBEAT: u8 = 15;
    pub(crate) const HEARTBEAT_REPLY: u8 = 16;
    pub(crate) const INTRODUCTION: u8 = 17;
    pub(crate) const LEAD: u8 = 19;
    pub(crate) const PROBE: u8 = 20;
    pub(crate) const ECHO: u8 = 21;
    pub(crate) const SEGMENT: u8 = 22;
    pub(crate) const ACK: u8 = 23;

    pub(crate) const TOKEN: u8 = 32;
    pub(crate) const WRITE: u8 = 33;
    pub(crate) const READ: u8 = 34;
    pub(crate) const STATUS: u8 = 35;
    pub(crate) const ROUTE: u8 = 36;
    pub(crate) const MEMBERS: u8 = 37;
    pub(crate) const HAND_OVER: u8 = 38;
    pub(crate) const PAGE: u8 = 39;

    pub(crate) const REPLY: u8 = 64;
    pub(crate) const REDIRECT: u8 = 65;
    pub(crate) const WRONG_GROUP: u8 = 66;
    pub(crate) const BUSY: u8 = 67;
    pub(crate) const TOO_LARGE: u8 = 68;
    pub(crate) const STATUS_REPORT: u8 = 69;
    pub(crate) const JOINED: u8 = 70;
}

/// The header of a frame, without the length.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Head {
    pub kind: u8,
    pub flags: u8,
    pub group: GroupId,
}

/// A token that a node sends to an address, and that the client there returns in each later
/// request. It consists of the time of its creation, 8 bytes, and a keyed hash of the time and the
/// address, 8 bytes.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub struct Token(pub(super) [u8; TAG_BYTES]);

impl Token {
    /// Stands for a missing token.
    pub const NONE: Token = Token([0; TAG_BYTES]);

    /// The bits that a node sets in the time of its tokens. One before release 0.8 lacks some.
    pub(super) const MARKS_OF_NODE: u64 = 3 << 61;
    /// The flag of the frame in which a client returns a token. One before release 0.5 lacks it.
    const MARK_OF_CLIENT: u8 = 1;

    /// Returns the time of creation, with the marks.
    pub(super) fn marked_time(&self) -> u64 {
        u64::from_le_bytes(*self.0.first_chunk().expect("a token has 16 bytes"))
    }

    /// Appends the token frame of a packet of this kind to `bytes`.
    pub(super) fn put(&self, packet: PacketKind, bytes: &mut Vec<u8>) {
        let head = Head { kind: kind::TOKEN, flags: self.flags(packet), group: GroupId(0) };
        head.put(&self.0, bytes);
    }

    /// Reads what [`Token::put`] wrote.
    pub(super) fn take(packet: PacketKind, from: &mut Reader<'_>) -> Result<Token, Dropped> {
        let Frame { head, content } = Frame::take(from)?;
        let token = Token(content.try_into().map_err(|_| Malformed)?);
        let flags = token.flags(packet);
        if head.kind != kind::TOKEN || head.group != GroupId(0) || head.flags & !flags != 0 {
            return Err(Dropped::Malformed);
        }

        let has_marks = match packet {
            PacketKind::Challenge => {
                token.marked_time() & Token::MARKS_OF_NODE == Token::MARKS_OF_NODE
            }
            _ => head.flags == flags,
        };
        if has_marks { Ok(token) } else { Err(Dropped::Version) }
    }

    fn flags(&self, packet: PacketKind) -> u8 {
        let is_returned = packet == PacketKind::Request && self.marked_time() != 0;
        if is_returned { Token::MARK_OF_CLIENT } else { 0 }
    }
}

/// A frame of a packet, or a message of a stream. Borrows its content.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Frame<'a> {
    pub(super) head: Head,
    pub(super) content: &'a [u8],
}

/// Copies of frames, in one buffer.
#[derive(Default)]
pub struct OwnedFrames {
    heads: Vec<(Head, std::ops::Range<usize>)>,
    contents: Vec<u8>,
}

impl OwnedFrames {
    pub(super) fn with_capacity(size_bytes: usize) -> OwnedFrames {
        OwnedFrames { heads: Vec::new(), contents: Vec::with_capacity(size_bytes) }
    }

    pub(super) fn push(&mut self, frame: Frame<'_>) {
        let start = self.contents.len();
        self.contents.extend_from_slice(frame.content);
        self.heads.push((frame.head, start..self.contents.len()));
    }

    /// Returns the frames, in order.
    pub fn iter(&self) -> impl Iterator<Item = Frame<'_>> {
        self.heads
            .iter()
            .map(|(head, part)| Frame { head: *head, content: &self.contents[part.clone()] })
    }
}

impl Head {
    /// Encodes the header of a frame with a content of `size_bytes`. Panics if that is 64 KiB or
    /// more.
    pub(super) fn encode(self, size_bytes: usize) -> [u8; FRAME_HEADER_BYTES] {
        let size_bytes = u16::try_from(size_bytes).expect("a frame is smaller than a datagram");
        let ([a, b], [c, d, e, f]) = (size_bytes.to_le_bytes(), self.group.0.to_le_bytes());
        [a, b, self.kind, self.flags, c, d, e, f]
    }

    /// Appends a frame with this header and `content` to `bytes`.
    pub(super) fn put(self, content: &[u8], bytes: &mut Vec<u8>) {
        Writer(bytes).bytes(&self.encode(content.len())).bytes(content);
    }
}

impl<'a> Frame<'a> {
    /// Whether it is a segment or an acknowledgement.
    pub(super) fn is_of_stream(&self) -> bool {
        matches!(self.head.kind, kind::SEGMENT | kind::ACK)
    }

    /// Reads the next frame of a packet.
    pub(super) fn take(from: &mut Reader<'a>) -> Result<Frame<'a>, Malformed> {
        let size_bytes = from.u16()?;
        let head = Head { kind: from.u8()?, flags: from.u8()?, group: from.group()? };
        Ok(Frame { head, content: from.take(usize::from(size_bytes))? })
    }
}
