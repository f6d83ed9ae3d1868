//! Packs messages for one peer into datagrams: as many into each as fit, large messages in
//! fragments.
//!
//! ```text
//! bytes   [header frame frame .. tag][header frame .. tag][header frame ..
//! ends                               ^                   ^                  one open packet
//! ```

use super::cipher::Nonces;
use super::client::{Request, Response};
use super::format::Format;
use super::frame::{Frame, Head, Token, kind};
use super::keys::Keys;
use super::packet::{Header, PacketKind, Sealer};
use super::repair::{Large, Missing, Sent};
use super::{
    DATAGRAM_BYTES_MAX, DATAGRAM_BYTES_MIN, FRAGMENT_BYTES_MIN, FRAGMENT_HEADER_BYTES,
    FRAME_HEADER_BYTES, MESSAGE_BYTES_MAX, TAG_BYTES, TOKEN_FRAME_BYTES, first_word, message,
};
use crate::fields::Writer;
use crate::protocol::{Envelope, GroupId, NodeId};
use std::fmt;
use std::mem::take;
use std::ops::Range;

/// Packs messages from us to one peer; for a client, to one of its addresses. Reuses its buffers,
/// so that it rarely allocates.
/// Invariant: `ends` ascends; after the last end there is one open packet, or nothing.
#[derive(Clone)]
pub struct Packer {
    header: Header,
    sealer: Sealer,
    token: Token,
    /// Whether the token frames say that this client has a stream.
    has_stream: bool,
    datagram_bytes: usize,
    /// The number of the next packet.
    number: u64,
    /// All packets since the last seal, consecutive; closed packets include space for the tag.
    bytes: Vec<u8>,
    /// The end of each closed packet.
    ends: Vec<usize>,
    /// A message that did not fit into the open packet, until it is packed elsewhere.
    aside: Vec<u8>,
    /// Messages that the peer may report as incomplete.
    sent: Sent,
    /// Whether `seal` has returned the packets, so that the next message may overwrite them.
    sealed: bool,
}

/// Consecutive datagrams of equal size; the last one may be smaller. One system call can send all
/// of them, and the kernel splits them (UDP GSO).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Run<'a> {
    /// The datagrams.
    pub contents: &'a [u8],
    /// The size of each datagram.
    pub datagram_bytes: usize,
}

/// A message larger than [`MESSAGE_BYTES_MAX`], which no receiver would accept.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct TooLarge {
    /// The size of the message.
    pub size_bytes: usize,
}

impl Packer {
    /// Creates a packer for `to`, with datagrams of at most `datagram_bytes`, in format 3.
    /// `boot`: our number of starts; for a client, a random number.
    /// `number`: higher than that of any packet sent to this receiver in this boot. Zero for the
    /// first packer; if an earlier one was dropped, use the microseconds since the start.
    /// Panics if `keys` has no key for `to`, and if the size is not within `DATAGRAM_BYTES_MIN` to
    /// `_MAX`.
    pub fn new(keys: &Keys, to: NodeId, boot: u64, number: u64, datagram_bytes: usize) -> Packer {
        assert!((DATAGRAM_BYTES_MIN..=DATAGRAM_BYTES_MAX).contains(&datagram_bytes));
        let (source, cluster) = (keys.node, keys.cluster);
        let kind = PacketKind::between(source, to);
        Packer {
            header: Header { kind, source, destination: to, cluster, boot, format: Format::Three },
            sealer: Sealer::new(keys, to, boot),
            token: Token::NONE,
            has_stream: false,
            datagram_bytes,
            number,
            bytes: Vec::new(),
            ends: Vec::new(),
            aside: Vec::new(),
            sent: Sent::default(),
            sealed: false,
        }
    }

    /// Sends `token` with all later packets. For clients, which received it in a challenge.
    pub fn present(&mut self, token: Token) {
        self.token = token;
    }

    /// Packs a message to another node. Panics if it has another source or destination than this
    /// packer.
    pub fn message(&mut self, envelope: &Envelope) -> Result<(), TooLarge> {
        let Envelope { group, from, to, message, .. } = envelope;
        assert_eq!((*from, *to), (self.header.source, self.header.destination), "misdirected");
        self.pack(PacketKind::Node, *group, |bytes| message::encode(message, bytes))
    }

    /// Packs a client's request. Panics if we are not a client.
    pub fn request(&mut self, request: &Request<'_>) -> Result<(), TooLarge> {
        self.pack(PacketKind::Request, request.group, |bytes| request.encode(bytes))
    }

    /// Packs a response to a client. Panics if the peer is not a client.
    pub fn response(&mut self, response: &Response) -> Result<(), TooLarge> {
        self.pack(PacketKind::Response, response.group, |bytes| response.encode(bytes))
    }

    /// Frees large buffers. To be called after the sealed packets were sent.
    pub fn release(&mut self) {
        const KEPT_BYTES: usize = 4 << 10;
        self.clear();
        self.bytes.shrink_to(KEPT_BYTES);
        self.aside = Vec::new();
    }

    /// Returns the number of the next packet.
    pub fn next_number(&self) -> u64 {
        self.number
    }

    /// Whether no message waits to be sealed.
    pub fn is_empty(&self) -> bool {
        self.sealed || (self.ends.is_empty() && !self.has_frames())
    }

    /// Seals the packets since the last call, which adds their numbers and tags, and returns them
    /// in runs of at most `datagrams_max` (one, if the socket sends datagrams one by one). They
    /// stay valid until the next message is packed.
    pub fn seal(&mut self, datagrams_max: usize) -> impl Iterator<Item = Run<'_>> {
        assert!(datagrams_max > 0);
        if self.sealed {
            self.clear();
        }
        self.end_packet();
        let (mut start, mut nonces) = (0, Nonces::new());
        for end in &self.ends {
            self.sealer.seal(&mut self.bytes[start..*end], self.number, &mut nonces);
            self.number += 1;
            start = *end;
        }
        self.sealed = true;
        Runs { bytes: &self.bytes, start: 0, ends: &self.ends, datagrams_max }
    }

    fn pack(
        &mut self,
        kind: PacketKind,
        group: GroupId,
        encode: impl FnOnce(&mut Vec<u8>) -> (u8, u8),
    ) -> Result<(), TooLarge> {
        assert_eq!(kind, self.header.kind, "not for this peer");
        if let Some(Frame { head, .. }) = self.pack_if_small(group, encode)? {
            self.cut(head);
        }
        Ok(())
    }

    /// Packs a message that fits a datagram. Returns any other one. `encode` appends its content, and returns
    /// its kind and flags.
    pub(super) fn pack_if_small(
        &mut self,
        group: GroupId,
        encode: impl FnOnce(&mut Vec<u8>) -> (u8, u8),
    ) -> Result<Option<Frame<'_>>, TooLarge> {
        self.resume();
        // Most messages fit. They are encoded in place, and their length is filled in afterwards.
        let at = self.bytes.len();
        let content = at + FRAME_HEADER_BYTES;
        self.bytes.extend_from_slice(&[0; FRAME_HEADER_BYTES]);
        let (kind, flags) = encode(&mut self.bytes);
        let (head, size_bytes) = (Head { kind, flags, group }, self.bytes.len() - content);
        if self.bytes.len() + TAG_BYTES <= self.start() + self.datagram_bytes {
            self.bytes[at..content].copy_from_slice(&head.encode(size_bytes));
            return Ok(None);
        }
        self.aside.clear();
        self.aside.extend_from_slice(&self.bytes[content..]);
        self.bytes.truncate(at);
        if size_bytes > MESSAGE_BYTES_MAX {
            return Err(TooLarge { size_bytes });
        }
        let empty = self.datagram_bytes - self.prologue() - TAG_BYTES - FRAME_HEADER_BYTES;
        if size_bytes > empty {
            return Ok(Some(Frame { head, content: &self.aside }));
        }
        self.close();
        self.open();
        head.put(&self.aside, &mut self.bytes);
        Ok(None)
    }

    /// Packs a frame of a stream, which must fit a datagram.
    pub(super) fn small_frame(&mut self, encode: impl FnOnce(&mut Vec<u8>) -> (u8, u8)) {
        let packed = self.pack_if_small(GroupId(0), encode);
        assert!(matches!(packed, Ok(None)), "the frames of a stream fit a datagram");
    }

    /// As [`Packer::small_frame`], and then closes the packet. Returns its number.
    pub(super) fn last_frame(&mut self, encode: impl FnOnce(&mut Vec<u8>) -> (u8, u8)) -> u64 {
        self.small_frame(encode);
        let number = self.open_number();
        self.close();
        number
    }

    /// Returns the size of the largest content that fits the open packet. If that is less than `least_bytes`,
    /// opens another one first.
    pub(super) fn room_bytes(&mut self, least_bytes: usize) -> usize {
        self.resume();
        let room_bytes = |packer: &Packer| {
            let taken = packer.bytes.len() + FRAME_HEADER_BYTES + TAG_BYTES;
            (packer.start() + packer.datagram_bytes).saturating_sub(taken)
        };
        if room_bytes(self) < least_bytes {
            self.close();
            self.open();
        }
        room_bytes(self)
    }

    /// Returns the number of the packet that gets the next frame, if it has room.
    pub(super) fn open_number(&self) -> u64 {
        if self.sealed { self.number } else { self.number + self.ends.len() as u64 }
    }

    /// Sets whether later packets say that this client has a stream. An earlier release would drop them.
    pub(crate) fn set_has_stream(&mut self, has_stream: bool) {
        self.has_stream = has_stream;
    }

    /// Packs the message in `aside` in fragments.
    fn cut(&mut self, whole: Head) {
        // The number is a hash of the content, so that fragments of several attempts complete each
        // other: of a hundred fragments, some are lost in each attempt.
        let mut hash = blake3::Hasher::new();
        let varying = message::varying(whole.kind);
        hash.update(&whole.encode(0)).update(&self.aside[..varying.start]);
        hash.update(&self.aside[varying.end..]);
        let number = first_word(&hash);
        let message = Large { number, head: whole, content: take(&mut self.aside) };
        self.fragments(&message, 0..message.content.len());
        self.aside = self.sent.keep(message);
    }

    /// Packs a part of a message in fragments, starting in the open packet.
    fn fragments(&mut self, message: &Large, part: Range<usize>) {
        let Large { number, head: whole, content } = message;
        let head = Head { kind: kind::FRAGMENT, ..*whole };
        let mut offset = part.start;
        while offset < part.end {
            let end = self.start() + self.datagram_bytes - TAG_BYTES;
            let taken = self.bytes.len() + FRAME_HEADER_BYTES + FRAGMENT_HEADER_BYTES;
            let least = (content.len() - offset).min(FRAGMENT_BYTES_MIN);
            let (room, left) = (end.saturating_sub(taken), (part.end - offset).max(least));
            if room < least {
                self.close();
                self.open();
                continue;
            }
            let piece = &content[offset..offset + room.min(left)];
            Writer(&mut self.bytes)
                .bytes(&head.encode(FRAGMENT_HEADER_BYTES + piece.len()))
                .u64(*number)
                .u32(offset as u32)
                .u32(content.len() as u32)
                .u8(whole.kind)
                .bytes(piece);
            offset += piece.len();
        }
    }

    /// Opens a packet unless one is open.
    fn resume(&mut self) {
        if self.sealed {
            self.clear();
        }
        if self.bytes.len() == self.start() {
            self.open();
        }
    }

    /// Returns the start of the open packet in `bytes`.
    fn start(&self) -> usize {
        self.ends.last().copied().unwrap_or(0)
    }

    /// Returns the size of what precedes the first message in a packet.
    fn prologue(&self) -> usize {
        let Header { kind, format, .. } = self.header;
        format.header_bytes() + if kind.has_token() { TOKEN_FRAME_BYTES } else { 0 }
    }

    fn has_frames(&self) -> bool {
        self.bytes.len() > self.start() + self.prologue()
    }

    fn open(&mut self) {
        self.header.put(&mut self.bytes);
        if self.header.kind.has_token() {
            let head = if self.has_stream { Token::HEAD_WITH_STREAM } else { Token::HEAD };
            head.put(&self.token.0, &mut self.bytes);
        }
    }

    /// Closes the open packet, or removes it if it has no frames.
    fn end_packet(&mut self) {
        match self.has_frames() {
            true => self.close(),
            false => self.bytes.truncate(self.start()),
        }
    }

    fn close(&mut self) {
        self.bytes.extend_from_slice(&[0; TAG_BYTES]);
        self.ends.push(self.bytes.len());
    }

    fn clear(&mut self) {
        self.bytes.clear();
        self.ends.clear();
        self.sealed = false;
    }
}

impl Packer {
    /// Packs a report for the peer: which parts of one of its messages did not arrive.
    pub fn report(&mut self, missing: &Missing) {
        self.pack(self.header.kind, missing.group, |bytes| missing.encode(bytes))
            .expect("a report fits into a datagram");
    }

    /// Packs the parts that the peer reported missing, if the message is still known.
    pub fn repair(&mut self, missing: &Missing) {
        let Some(message) = self.sent.take(missing.number) else { return };
        let end = message.content.len();
        // A node must accept each sent request at most once. So one byte of it is never sent again: the
        // last but one, which arrives with the fragment that causes the first report.
        if self.header.kind != PacketKind::Request || !missing.covers(end - 2) {
            self.resume();
            for part in missing.parts.iter().filter(|part| part.end < end) {
                self.fragments(&message, part.clone());
            }
            // The last byte lets the receiver notice if parts are lost again.
            self.fragments(&message, end - 1..end);
        }
        self.aside = self.sent.keep(message);
    }

    /// Gives later packets at least this number.
    pub fn skip_to(&mut self, number: u64) {
        self.number = self.number.max(number);
    }

    /// Returns the size of the messages that are kept for repairs.
    pub fn kept_bytes(&self) -> usize {
        self.sent.size_bytes()
    }

    /// Frees the messages that are kept for repairs.
    pub fn forget_kept(&mut self) {
        self.sent = Sent::default();
    }

    /// Uses `format` for all messages that are packed from now on.
    pub fn set_format(&mut self, format: Format) {
        if format != self.header.format && !self.sealed {
            self.end_packet();
        }
        self.header.format = format;
    }

    /// Uses the secret of `keys` for all packets that are not sealed yet. Panics as [`Packer::new`].
    pub fn set_keys(&mut self, keys: &Keys) {
        let sealer = Sealer::new(keys, self.header.destination, self.header.boot);
        if sealer.key != self.sealer.key {
            self.sealer = sealer;
        }
    }
}

/// Groups datagrams into runs.
struct Runs<'a> {
    bytes: &'a [u8],
    start: usize,
    ends: &'a [usize],
    datagrams_max: usize,
}

impl<'a> Iterator for Runs<'a> {
    type Item = Run<'a>;

    fn next(&mut self) -> Option<Run<'a>> {
        /// The largest UDP payload over IPv4, and so the most that the kernel can split.
        const RUN_BYTES_MAX: usize = 65_507;
        let start = self.start;
        let mut end = *self.ends.first()?;
        let datagram_bytes = end - start;
        let mut count = 1;
        for next in self.ends[1..].iter().take(self.datagrams_max - 1) {
            let size_bytes = next - end;
            let was_smaller = end - start < count * datagram_bytes;
            if was_smaller || size_bytes > datagram_bytes || next - start > RUN_BYTES_MAX {
                break;
            }
            (count, end) = (count + 1, *next);
        }
        self.ends = &self.ends[count..];
        self.start = end;
        Some(Run { contents: &self.bytes[start..end], datagram_bytes })
    }
}

impl<'a> Run<'a> {
    /// Returns the datagrams one by one.
    pub fn datagrams(&self) -> impl Iterator<Item = &'a [u8]> + use<'a> {
        self.contents.chunks(self.datagram_bytes)
    }
}

impl fmt::Display for TooLarge {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "a message of {} bytes; the limit is {MESSAGE_BYTES_MAX}", self.size_bytes)
    }
}

impl std::error::Error for TooLarge {}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::random::Random;
    use crate::wire::{CLIENT, DATAGRAM_BYTES, ResponseBody};

    fn node() -> Packer {
        let keys = Keys::new(b"", 0, NodeId(1), []);
        Packer::new(&keys, CLIENT, 0, 0, DATAGRAM_BYTES)
    }

    fn pack(packer: &mut Packer, size_bytes: usize) -> Result<(), TooLarge> {
        let (group, body) = (GroupId(0), ResponseBody::Status("x".repeat(size_bytes).into()));
        packer.response(&Response { client: 1, number: 2, group, body })
    }

    #[test]
    fn packets_are_sealed_once_and_never_empty() {
        let mut packer = node();
        assert!(packer.is_empty() && packer.seal(9).next().is_none());
        pack(&mut packer, 10).unwrap();
        assert!(!packer.is_empty() && packer.seal(9).next().is_some());
        assert!(packer.is_empty() && packer.seal(9).next().is_none());
        assert!(pack(&mut packer, MESSAGE_BYTES_MAX).is_err());
        assert!(packer.is_empty() && packer.seal(9).next().is_none());
        assert_eq!(packer.number, 1);
    }

    #[test]
    fn packer_stops_allocating_after_the_first_round() {
        let mut packer = node();
        let mut random = Random::seeded();
        let mut capacities = (0, 0, 0);
        for round in 0..400 {
            let count = if round % 100 == 0 { 40 } else { random.below(40) };
            (0..count).for_each(|_| pack(&mut packer, 5_000).unwrap());
            (0..count).for_each(|_| pack(&mut packer, random.below(100) as usize).unwrap());
            let _ = packer.seal(64).count();
            let now = (packer.bytes.capacity(), packer.ends.capacity(), packer.aside.capacity());
            assert!(round == 0 || now == capacities);
            capacities = now;
        }
    }

    #[test]
    fn runs_can_be_split_by_the_kernel() {
        let mut random = Random::seeded();
        for _ in 0..300 {
            let mut packer = node();
            let large = random.below(2) == 0;
            for _ in 0..random.below(60) {
                let size_bytes = random.below(if large { 9_000 } else { 1_100 });
                pack(&mut packer, size_bytes as usize).unwrap();
            }
            let one_by_one: Vec<_> = packer.clone().seal(1).map(|r| r.contents.to_vec()).collect();
            let runs: Vec<_> = packer.seal(8).collect();
            assert!(runs.iter().flat_map(Run::datagrams).eq(one_by_one.iter().map(Vec::as_slice)));
            for run in &runs {
                assert!(run.datagrams().count() <= 8 && run.datagram_bytes <= DATAGRAM_BYTES);
            }
        }
    }
}
