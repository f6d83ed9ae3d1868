//! The packet: its decoding and its sealing.

use super::cipher::{Cipher, Nonces, Series};
use super::frame::{Frame, Token, kind};
use super::header::{Claims, HEADER_BYTES, NONCE_BYTES, NUMBER, PacketKind};
use super::keys::{Key, Keys};
use super::{CLIENT, ClusterId, DATAGRAM_BYTES_MAX, Dropped, TAG_BYTES};
use crate::bytes::Reader;
use crate::protocol::NodeId;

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
    /// The cluster of the sender; none if it does not know its cluster yet.
    pub cluster_id: Option<ClusterId>,
    /// In a request: the [digest](super::members_digest) of the addresses that the client has last
    /// received from this node.
    pub members_digest: u32,
    /// The encoded frames, whose lengths are valid.
    pub(super) frames: &'a [u8],
}

impl<'a> Packet<'a> {
    /// Whether a datagram claims to come from a node of any cluster that has formed. Nothing is verified.
    pub fn claims_formed_cluster(datagram: &[u8]) -> bool {
        Unopened::read(datagram)
            .is_ok_and(|packet| packet.cluster_id.is_some() && packet.claims.source != CLIENT)
    }

    /// Returns the frames in order, without the token.
    pub fn frames(&self) -> impl Iterator<Item = Frame<'a>> + use<'a> {
        let mut from = Reader(self.frames);
        std::iter::from_fn(move || Frame::take(&mut from).ok())
    }

    /// Returns the frames that bypass the [stream](super::Stream), in order.
    pub fn messages(&self) -> impl Iterator<Item = Frame<'a>> + use<'a> {
        self.frames().filter(|frame| !frame.is_of_stream())
    }
}

/// A datagram in our format, whose tag is not verified yet.
#[derive(Clone, Copy)]
pub(super) struct Unopened<'a> {
    pub claims: Claims,
    cluster_id: Option<ClusterId>,
    digest_or_source: u32,
    pub header: &'a [u8],
    /// The frames and the tag.
    pub rest: &'a [u8],
}

impl<'a> Unopened<'a> {
    pub(super) fn read(datagram: &'a [u8]) -> Result<Unopened<'a>, Dropped> {
        let (claims, mut from) = Claims::read(datagram)?;
        if !claims.is_readable() {
            return Err(Dropped::Version);
        }
        let (cluster_id, digest_or_source) = (ClusterId::new(from.u64()?), from.u32()?);
        from.take(NONCE_BYTES)?;

        let (header, rest) = datagram.split_at(HEADER_BYTES);
        if rest.len() < TAG_BYTES {
            return Err(Dropped::Malformed);
        }
        if datagram.len() > DATAGRAM_BYTES_MAX {
            return Err(Dropped::TooLarge);
        }
        Ok(Unopened { claims, cluster_id, digest_or_source, header, rest })
    }

    /// Decodes the packet, whose tag is verified. Refuses a sender that lacks the marks of its release.
    pub(crate) fn with_frames(self, frames: &'a [u8]) -> Result<Packet<'a>, Dropped> {
        let Claims { source, destination, boot, number, .. } = self.claims;
        let kind = self.claims.packet_kind()?;
        if kind == PacketKind::Node && self.digest_or_source != u32::from(source.0) {
            return Err(Dropped::Version);
        }

        let mut from = Reader(frames);
        let token = kind.has_token().then(|| Token::take(kind, &mut from)).transpose()?;
        let frames = from.rest();
        if !are_sound(frames) || (kind == PacketKind::Challenge) != frames.is_empty() {
            return Err(Dropped::Malformed);
        }
        Ok(Packet {
            kind,
            source,
            destination,
            boot,
            number,
            token,
            cluster_id: self.cluster_id,
            members_digest: self.digest_or_source,
            frames,
        })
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

/// Seals the packets of one direction and one boot.
#[derive(Clone)]
pub(super) struct Sealer {
    pub key: Key,
    is_key_public: bool,
    boot: u64,
    /// The cipher of the latest packet.
    cipher: Option<Box<Cipher>>,
}

impl Sealer {
    /// Creates a sealer for packets to `to`. Panics if `keys` has no key for it.
    pub(super) fn new(keys: &Keys, to: NodeId, boot: u64) -> Sealer {
        let key = keys.link(to).expect("there is a key for every peer").outbound;
        Sealer { key, is_key_public: keys.are_public(), boot, cipher: None }
    }

    /// Fills in the number and the tag of a packet, which must have a header and space for the tag. Encrypts
    /// its frames.
    pub(super) fn seal(&mut self, packet: &mut [u8], number: u64, nonces: &mut Nonces) {
        packet[NUMBER].copy_from_slice(&number.to_le_bytes());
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
