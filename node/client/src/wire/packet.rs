//! The packet: its header, verification and sealing.

use super::cipher::{Cipher, Nonces, Series};
use super::format::{COMMON_BYTES, Format, MAGIC};
use super::frame::{Frame, Token, kind};
use super::keys::{self, Key, Keys};
use super::{CLIENT, DATAGRAM_BYTES_MAX, Dropped, TAG_BYTES};
use crate::bytes::Reader;
use crate::fields::Writer;
use crate::protocol::{Malformed, NodeId};
use std::ops::Range;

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

/// An authentic packet for this node or client, borrowed from the datagram.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Packet<'a> {
    /// The kind of the packet, which always fits `source` and `destination`.
    pub kind: PacketKind,
    /// The sender; [`CLIENT`] for any client.
    pub source: NodeId,
    /// The receiver: this node, or [`CLIENT`].
    pub destination: NodeId,
    /// The disk of the source and its number of starts; see
    /// [`DiskId::boot`](crate::protocol::DiskId::boot). For a client, a random number.
    pub boot: u64,
    /// The number of the packet among those that the source has sent to us since it started.
    pub number: u64,
    /// The token of a request or challenge, which proves that the client receives what is sent to
    /// its address. None in other packets.
    pub token: Option<Token>,
    /// The format of the packet.
    pub format: Format,
    /// Whether the token frame says that the client has a stream.
    has_stream_flag: bool,
    /// The encoded frames, whose lengths are valid.
    frames: &'a [u8],
}

impl<'a> Packet<'a> {
    /// Verifies and decodes a datagram of format 3. Fails unless it is an authentic packet for us; any other
    /// gets at most a notice. A node's packet must then pass the peer's [`Inbox`](super::Inbox), and a
    /// request [`Tokens::verify`](super::Tokens::verify).
    pub fn open(datagram: &'a [u8], keys: &Keys) -> Result<Packet<'a>, Dropped> {
        let unopened = Unopened::read(datagram, keys)?;
        match unopened.format {
            Format::Three if unopened.has_tag_of(keys) => {
                unopened.with_frames(unopened.clear_frames())
            }
            Format::Three => Err(Dropped::Tag),
            Format::Four { .. } => Err(Dropped::Version),
        }
    }

    /// Returns the sender of a datagram that [`Packet::open`] dropped because its source is unknown, if the
    /// sender proves that it is a node of this cluster.
    pub fn unknown_source(datagram: &[u8], keys: &Keys) -> Option<NodeId> {
        let source = Unopened::claimed_source(datagram)?;
        Packet::open(datagram, &keys.only(source)).ok().map(|packet| packet.source)
    }

    /// Whether a datagram claims to come from a node of any cluster that has formed. Nothing is verified.
    pub fn claims_formed_cluster(datagram: &[u8]) -> bool {
        let Some((header, rest)) = datagram.split_first_chunk::<COMMON_BYTES>() else {
            return false;
        };
        let format =
            Format::number_of(header).map(|number| Format::take(number, &mut Reader(rest)));
        let has_formed = match format {
            // A node that waits to join introduces itself in this format, too.
            Some(Ok(Format::Three)) => header[4] == PacketKind::Node as u8,
            Some(Ok(format)) => format.cluster_id().is_some(),
            Some(Err(Malformed)) | None => false,
        };
        has_formed && Unopened::claimed_source(datagram).is_some_and(|source| source != CLIENT)
    }

    /// Whether the source, a node or a client, can receive a stream.
    pub fn offers_streams(&self) -> bool {
        let is_marked = self.kind == PacketKind::Node
            && self.format == self.format.offering_streams(self.source);
        self.format != Format::Three && (is_marked || self.has_stream_flag)
    }

    /// Returns the frames in order, without the token. Some may be fragments; see
    /// [`Reassembly`](super::Reassembly).
    pub fn frames(&self) -> impl Iterator<Item = Frame<'a>> + use<'a> {
        let mut from = Reader(self.frames);
        std::iter::from_fn(move || Frame::take(&mut from).ok())
    }
}

/// A datagram for us from a known source, whose tag is not verified yet.
#[derive(Clone, Copy)]
pub(super) struct Unopened<'a> {
    kind: u8,
    protection: u8,
    pub source: NodeId,
    destination: NodeId,
    pub boot: u64,
    pub number: u64,
    pub format: Format,
    datagram: &'a [u8],
    pub header: &'a [u8],
    /// The frames and the tag.
    pub rest: &'a [u8],
}

impl<'a> Unopened<'a> {
    /// Reads the header of a datagram, and compares it with `keys`.
    pub fn read(datagram: &'a [u8], keys: &Keys) -> Result<Unopened<'a>, Dropped> {
        let mut from = Reader(datagram);
        let [magic @ .., version] = from.u32()?.to_le_bytes();
        if magic != MAGIC || !(3..=Format::LATEST).contains(&version) {
            return Err(Dropped::Version);
        }
        let (kind, protection) = (from.u8()?, from.u8()?);
        let (source, destination, cluster) = (from.node()?, from.node()?, from.u64()?);
        let (boot, number) = (from.u64()?, from.u64()?);
        let format = Format::take(version, &mut from)?;
        let (header, rest) = datagram.split_at(format.header_bytes());
        if rest.len() < TAG_BYTES {
            return Err(Dropped::Malformed);
        }
        if datagram.len() > DATAGRAM_BYTES_MAX {
            return Err(Dropped::TooLarge);
        }
        if cluster != keys.cluster {
            return Err(Dropped::Cluster);
        }
        if destination != keys.node {
            return Err(Dropped::Destination);
        }
        // A later release may protect its packets in another way. Then their tag proves nothing.
        if format != Format::Three && protection != format.protection() {
            return Err(Dropped::Version);
        }
        keys.link(source).ok_or(Dropped::Source)?;
        Ok(Unopened {
            kind,
            protection,
            source,
            destination,
            boot,
            number,
            format,
            datagram,
            header,
            rest,
        })
    }

    /// Returns the source in the header of a datagram.
    pub fn claimed_source(datagram: &[u8]) -> Option<NodeId> {
        Reader(datagram.get(6..)?).node().ok()
    }

    /// Returns the destination in the header of a datagram.
    pub fn claimed_destination(datagram: &[u8]) -> Option<NodeId> {
        Reader(datagram.get(8..)?).node().ok()
    }

    /// Whether this packet of format 3 was made with the secret of `keys`.
    pub fn has_tag_of(&self, keys: &Keys) -> bool {
        let (sealed, tag) = self.datagram.split_last_chunk().expect("there is a tag");
        keys.link(self.source)
            .is_some_and(|link| keys::equal(tag, &keys::tag(&link.inbound, sealed)))
    }

    /// Returns the frames of this packet of format 3.
    pub fn clear_frames(&self) -> &'a [u8] {
        &self.rest[..self.rest.len() - TAG_BYTES]
    }

    /// Decodes the packet, whose tag is verified.
    pub fn with_frames(self, frames: &'a [u8]) -> Result<Packet<'a>, Dropped> {
        let Unopened { source, destination, boot, number, format, .. } = self;
        let kind = PacketKind::decode(self.kind, source, destination)?;
        let (token, has_stream_flag, frames) = kind.split_token(frames)?;
        if self.protection != format.protection()
            || !are_sound(frames)
            || (kind == PacketKind::Challenge) != frames.is_empty()
        {
            return Err(Dropped::Malformed);
        }
        Ok(Packet {
            kind,
            source,
            destination,
            boot,
            number,
            token,
            format,
            has_stream_flag,
            frames,
        })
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

    fn decode(code: u8, source: NodeId, destination: NodeId) -> Result<PacketKind, Malformed> {
        let ordinary = PacketKind::between(source, destination);
        let other = match ordinary {
            PacketKind::Node => PacketKind::Introduction,
            PacketKind::Response => PacketKind::Challenge,
            kind => kind,
        };
        [ordinary, other].into_iter().find(|kind| *kind as u8 == code).ok_or(Malformed)
    }

    /// Whether packets of this kind start with a token frame.
    pub(super) fn has_token(self) -> bool {
        matches!(self, PacketKind::Request | PacketKind::Challenge)
    }

    /// Returns the token, whether its frame has the flag of a stream, and the other frames.
    fn split_token(self, frames: &[u8]) -> Result<(Option<Token>, bool, &[u8]), Malformed> {
        if !self.has_token() {
            return Ok((None, false, frames));
        }
        let mut from = Reader(frames);
        let frame = Frame::take(&mut from)?;
        let token = Token(frame.content.try_into().map_err(|_| Malformed)?);
        let has_stream = self == PacketKind::Request && frame.head == Token::HEAD_WITH_STREAM;
        if frame.head != Token::HEAD && !has_stream {
            return Err(Malformed);
        }
        Ok((Some(token), has_stream, from.rest()))
    }
}

/// Whether the frames fill the bytes exactly, and none is a token.
fn are_sound(frames: &[u8]) -> bool {
    let mut from = Reader(frames);
    while from.end().is_err() {
        match Frame::take(&mut from) {
            Ok(frame) if frame.head.kind != kind::TOKEN => {}
            _ => return false,
        }
    }
    true
}

/// The header fields that the packets of one direction have in common.
#[derive(Clone, Copy)]
pub(super) struct Header {
    pub kind: PacketKind,
    pub source: NodeId,
    pub destination: NodeId,
    pub cluster: u64,
    pub boot: u64,
    pub format: Format,
}

impl Header {
    /// The position of the packet number.
    const NUMBER: Range<usize> = 26..COMMON_BYTES;

    /// Appends a header. [`Sealer::seal`] fills in the packet number.
    pub fn put(&self, bytes: &mut Vec<u8>) {
        let Header { kind, source, destination, cluster, boot, format } = *self;
        let to =
            Writer(bytes).bytes(&MAGIC).u8(format.number()).u8(kind as u8).u8(format.protection());
        to.node(source).node(destination).u64(cluster).u64(boot).u64(0);
        format.put(bytes);
    }
}

/// Seals the packets of one direction and one boot.
#[derive(Clone)]
pub(super) struct Sealer {
    pub key: Key,
    is_key_public: bool,
    boot: u64,
    /// The cipher of the latest encrypted packet.
    cipher: Option<Box<Cipher>>,
}

impl Sealer {
    /// Creates a sealer for packets to `to`. Panics if `keys` has no key for it.
    pub fn new(keys: &Keys, to: NodeId, boot: u64) -> Sealer {
        let key = keys.link(to).expect("there is a key for every peer").outbound;
        Sealer { key, is_key_public: keys.are_public(), boot, cipher: None }
    }

    /// Fills in the number and the tag of a packet, which must have a header and space for the tag. Encrypts
    /// it if its format says so.
    pub fn seal(&mut self, packet: &mut [u8], number: u64, nonces: &mut Nonces) {
        packet[Header::NUMBER].copy_from_slice(&number.to_le_bytes());
        if Format::number_of(packet) == Some(Format::Three.number()) {
            let (sealed, tag) = packet.split_last_chunk_mut().expect("there is space for a tag");
            *tag = keys::tag(&self.key, sealed);
            return;
        }
        let series = Series::of(self.boot, number);
        self.cipher.take_if(|cipher| cipher.series != series);
        let cipher = self.cipher.get_or_insert_with(|| Box::new(Cipher::new(&self.key, series)));
        if self.is_key_public {
            cipher.seal(packet, &mut Nonces::without_secret());
        } else {
            cipher.seal(packet, nonces);
        }
    }
}
