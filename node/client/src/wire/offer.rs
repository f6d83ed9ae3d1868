//! The *offer*: the first packet of a client of release 0.8 whose cluster file does not require encryption. It has
//! the unencrypted format 3, but no key or value, and gets nothing but a challenge. The client then uses format 4.
//!
//! TODO: delete this file when release 0.8 is no longer the previous one.

use super::frame::{Frame, Token};
use super::header::{Claims, PacketKind};
use super::keys::{self, Keys};
use super::{Dropped, Packet};

pub(super) const FORMAT: u8 = 3;

/// The token of an offer.
const TOKEN: &[u8] = b"\0\0\0\0\0\0\0\0format 4";

/// The packet number of an introduction that a node of release 0.8 has also sent in format 4.
const COPY: u64 = 4;

/// Whether a datagram looks like an offer. Nothing is verified.
pub(super) fn is_offer(datagram: &[u8]) -> bool {
    Claims::read(datagram).is_ok_and(|(claims, mut rest)| {
        claims.format == FORMAT
            && claims.packet_kind() == Ok(PacketKind::Request)
            && Frame::take(&mut rest).is_ok_and(|frame| frame.content == TOKEN)
    })
}

/// Opens a datagram of format 3. An offer becomes a request without a token and without frames; any other
/// is dropped. Also returns the position of its secret in `keys`.
pub(super) fn open(datagram: &[u8], keys: &[Keys]) -> Result<(Packet<'static>, usize), Dropped> {
    let (claims, _) = Claims::read(datagram)?;
    if claims.kind == PacketKind::Introduction as u8 && claims.number == COPY {
        return Err(Dropped::Replayed);
    }
    if !is_offer(datagram) {
        return Err(Dropped::Version);
    }
    claims.check_ends(&keys[0])?;

    let (signed, tag) = datagram.split_last_chunk().ok_or(Dropped::Malformed)?;
    let is_signed_with = |keys: &Keys| {
        let link = keys.link(claims.source);
        link.is_some_and(|link| keys::equal(tag, &keys::tag(&link.inbound, signed)))
    };
    let secret = keys.iter().position(is_signed_with).ok_or(Dropped::Tag)?;
    let request = Packet {
        kind: PacketKind::Request,
        source: claims.source,
        destination: claims.destination,
        boot: claims.boot,
        number: claims.number,
        token: Some(Token::NONE),
        cluster_id: None,
        members_digest: 0,
        frames: &[],
    };
    Ok((request, secret))
}
