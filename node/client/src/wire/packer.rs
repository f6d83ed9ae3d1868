//! Packs messages for one peer into datagrams: as many into each as fit. A larger message needs a
//! [`Stream`](super::Stream).
//!
//! ```text
//! bytes   [header frame frame .. tag][header frame .. tag][header frame ..
//! ends                               ^                   ^                  one open packet
//! ```

use super::cipher::Nonces;
use super::client::Request;
use super::frame::{Frame, Head, Token};
use super::header::{HEADER_BYTES, Header, PacketKind};
use super::keys::Keys;
use super::packet::Sealer;
use super::{
    ClusterId, DATAGRAM_BYTES_MAX, DATAGRAM_BYTES_MIN, FRAME_HEADER_BYTES, MESSAGE_BYTES_MAX,
    TAG_BYTES, TOKEN_FRAME_BYTES,
};
use crate::protocol::{GroupId, NodeId};
use std::fmt;

/// Packs messages from us to one peer; for a client, to one of its addresses. Reuses its buffers,
/// so that it rarely allocates.
/// Invariant: `ends` ascends; after the last end there is one open packet, or nothing.
#[derive(Clone)]
pub struct Packer {
    header: Header,
    sealer: Sealer,
    token: Token,
    datagram_bytes: usize,
    /// The number of the next packet.
    number: u64,
    /// All packets since the last seal, consecutive; closed packets include space for the tag.
    bytes: Vec<u8>,
    /// The end of each closed packet.
    ends: Vec<usize>,
    /// A message that did not fit into the open packet, until it is packed elsewhere.
    aside: Vec<u8>,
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
    /// Creates a packer for `to`, with datagrams of at most `datagram_bytes`.
    /// `boot`: our number of starts; for a client, a random number.
    /// `number`: higher than that of any packet sent to this receiver in this boot. Zero for the
    /// first packer; if an earlier one was dropped, use the microseconds since the start.
    /// Panics if `keys` has no key for `to`, and if the size is not within `DATAGRAM_BYTES_MIN` to
    /// `_MAX`.
    pub fn new(keys: &Keys, to: NodeId, boot: u64, number: u64, datagram_bytes: usize) -> Packer {
        assert!((DATAGRAM_BYTES_MIN..=DATAGRAM_BYTES_MAX).contains(&datagram_bytes));
        Packer {
            header: Header::new(PacketKind::between(keys.node, to), keys, to, boot),
            sealer: Sealer::new(keys, to, boot),
            token: Token::NONE,
            datagram_bytes,
            number,
            bytes: Vec::new(),
            ends: Vec::new(),
            aside: Vec::new(),
            sealed: false,
        }
    }

    /// Sends `token` with all later packets. For clients, which received it in a challenge.
    pub fn present(&mut self, token: Token) {
        if !self.sealed {
            self.end_packet();
        }
        self.token = token;
    }

    /// Packs a client's request. Panics unless it fits a datagram.
    pub fn request(&mut self, request: &Request<'_>) {
        self.small_frame(request.group, |bytes| request.encode(bytes));
    }

    /// Gives later packets at least this number.
    pub fn skip_to(&mut self, number: u64) {
        self.number = self.number.max(number);
    }

    /// Sets these [fields](super::Packet) of all packets that are opened from now on.
    pub fn set_cluster(&mut self, cluster_id: Option<ClusterId>, members_digest: u32) {
        let differs =
            (cluster_id, members_digest) != (self.header.cluster_id, self.header.members_digest);
        if differs && !self.sealed {
            self.end_packet();
        }
        self.header = Header { cluster_id, members_digest, ..self.header };
    }

    /// Uses the secret of `keys` for all packets that are not sealed yet. Panics as [`Packer::new`].
    pub fn set_keys(&mut self, keys: &Keys) {
        let sealer = Sealer::new(keys, self.header.destination, self.header.boot);
        if sealer.key != self.sealer.key {
            self.sealer = sealer;
        }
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

    /// Packs a frame. Panics unless it fits a datagram.
    pub(super) fn small_frame(
        &mut self,
        group: GroupId,
        encode: impl FnOnce(&mut Vec<u8>) -> (u8, u8),
    ) {
        let packed = self.pack_if_small(group, encode);
        assert!(matches!(packed, Ok(None)), "a large message needs a stream");
    }

    /// Packs a frame of a stream, and then closes the packet. Returns its number.
    pub(super) fn last_frame(&mut self, encode: impl FnOnce(&mut Vec<u8>) -> (u8, u8)) -> u64 {
        self.small_frame(GroupId(0), encode);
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
        HEADER_BYTES + if self.header.kind.has_token() { TOKEN_FRAME_BYTES } else { 0 }
    }

    fn has_frames(&self) -> bool {
        self.bytes.len() > self.start() + self.prologue()
    }

    fn open(&mut self) {
        self.header.put(&mut self.bytes);
        if self.header.kind.has_token() {
            self.token.put(self.header.kind, &mut self.bytes);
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
    use crate::wire::{CLIENT, DATAGRAM_BYTES, Response, ResponseBody};

    fn node() -> Packer {
        let keys = Keys::new(b"", 0, NodeId(1), []);
        Packer::new(&keys, CLIENT, 0, 0, DATAGRAM_BYTES)
    }

    fn pack(packer: &mut Packer, size_bytes: usize) -> Result<(), TooLarge> {
        let (group, body) = (GroupId(0), ResponseBody::Status("x".repeat(size_bytes).into()));
        let response = Response { client: 1, number: 2, group, body };
        packer
            .pack_if_small(group, |bytes| response.encode(bytes))
            .map(|large| assert_eq!(large, None))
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
            (0..count).for_each(|_| pack(&mut packer, 1_000).unwrap());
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
            let are_equal = random.below(2) == 0;
            for _ in 0..random.below(60) {
                let size_bytes = if are_equal { 1_000 } else { random.below(1_100) };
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
