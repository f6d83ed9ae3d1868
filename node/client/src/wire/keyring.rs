//! The keys of all secrets that a node or client accepts. Opens packets.
//!
//! During a change of the secrets, a node's `cluster.secret` has two secrets, one on each line, and
//! the node accepts both. It sends to other nodes with the secret on the first line, and replies to
//! a client with the secret that the client has used. A packet does not name its secret, so the
//! receiver tries both.

use super::cipher::{Cipher, Series};
use super::header::{Claims, format_of};
use super::packet::Unopened;
use super::{Dropped, Keys, Packet, offer};
use crate::protocol::NodeId;

/// The number of bits of a place among the kept ciphers. A cipher takes about 600 bytes, and a
/// microsecond to derive.
const PLACE_BITS: u32 = 8;

/// The keys of one or more secrets, and the ciphers of recent packets.
#[derive(Clone)]
pub struct Keyring {
    /// The keys of each secret.
    keys: Vec<Keys>,
    recent: Vec<Option<Box<Recent>>>,
}

/// The cipher of a recent authentic packet.
#[derive(Clone)]
struct Recent {
    source: NodeId,
    secret: usize,
    cipher: Cipher,
}

impl Keyring {
    /// Creates the keys of `node`, without peers; see [`Keys::new`]. No secret stands for the empty one.
    pub fn new<'a>(
        secrets: impl IntoIterator<Item = &'a [u8]>,
        cluster: u64,
        node: NodeId,
    ) -> Keyring {
        let of = |secret| Keys::new(secret, cluster, node, []);
        let mut keys: Vec<Keys> = secrets.into_iter().map(of).collect();
        if keys.is_empty() {
            keys.push(of(&[]));
        }
        Keyring { keys, recent: std::iter::repeat_with(|| None).take(1 << PLACE_BITS).collect() }
    }

    /// Replaces the secrets, and keeps the peers.
    pub fn replace<'a>(&mut self, secrets: impl IntoIterator<Item = &'a [u8]>) {
        let before = &self.keys[0];
        let mut next = Keyring::new(secrets, before.cluster, before.node);
        before.peers().for_each(|peer| next.add(peer));
        *self = next;
    }

    /// Derives the keys between us and another peer, unless it is known.
    pub fn add(&mut self, peer: NodeId) {
        self.keys.iter_mut().for_each(|keys| keys.add(peer));
    }

    /// Returns the keys of each secret, in order; at least one.
    pub fn keys(&self) -> &[Keys] {
        &self.keys
    }

    /// Verifies and decodes a datagram. Fails unless it is an authentic packet for us; any other gets at most
    /// a notice. A node's packet must then pass its [`PeerLink`](super::PeerLink), and a request
    /// [`Tokens::verify`](super::Tokens::verify). Also returns the position of the packet's secret.
    /// `frames`: memory for the decrypted frames.
    pub fn open<'a>(
        &mut self,
        datagram: &'a [u8],
        frames: &'a mut Vec<u8>,
    ) -> Result<(Packet<'a>, usize), Dropped> {
        if format_of(datagram) == Some(offer::FORMAT) {
            return offer::open(datagram, &self.keys);
        }
        let unopened = Unopened::read(datagram)?;
        unopened.claims.check_ends(&self.keys[0])?;
        let secret = self.decrypt(&unopened, frames).ok_or(Dropped::Tag)?;
        Ok((unopened.with_frames(frames)?, secret))
    }

    /// Returns the sender of a datagram that was dropped because its source is unknown, if the sender proves
    /// that it is a node of this cluster.
    pub fn unknown_source(&self, datagram: &[u8]) -> Option<NodeId> {
        let source = Claims::read(datagram).ok()?.0.source;
        let keys = self.keys.iter().map(|keys| keys.only(source)).collect();
        let mut only = Keyring { keys, recent: Vec::new() };
        only.open(datagram, &mut Vec::new()).ok().map(|_| source)
    }

    /// Decrypts the frames of a packet. Returns the position of its secret; none unless it is authentic.
    fn decrypt(&mut self, packet: &Unopened<'_>, frames: &mut Vec<u8>) -> Option<usize> {
        let Claims { source, boot, number, .. } = packet.claims;
        let series = Series::of(boot, number);
        let mixed = series.boot ^ series.index ^ u64::from(source.0) << 48;
        let place = mixed.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> (u64::BITS - PLACE_BITS);
        let kept = self.recent.get_mut(place as usize);
        let mut tried = None;
        if let Some(Some(recent)) = kept.as_deref()
            && (recent.source, recent.cipher.series) == (source, series)
        {
            if recent.cipher.open(packet.header, packet.rest, frames) {
                return Some(recent.secret);
            }
            tried = Some(recent.secret);
        }
        let mut others = self.keys.iter().enumerate().filter(|(secret, _)| tried != Some(*secret));
        let recent = others.find_map(|(secret, keys)| {
            let cipher = Cipher::new(&keys.link(source)?.inbound, series);
            let is_authentic = cipher.open(packet.header, packet.rest, frames);
            is_authentic.then_some(Recent { source, secret, cipher })
        })?;
        let secret = recent.secret;
        if let Some(kept) = kept {
            *kept = Some(Box::new(recent));
        }
        Some(secret)
    }
}
