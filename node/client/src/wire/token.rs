//! Validates the addresses of clients: a sender that cannot receive at its source address never
//! gets the token.

use super::cipher::Nonces;
use super::frame::Token;
use super::header::{Header, PacketKind};
use super::keys::{self, Key, Keys};
use super::packet::{Packet, Sealer};
use super::{CLIENT, ClusterId, Dropped, TAG_BYTES};
use std::net::SocketAddr;

/// Creates and verifies tokens without storing them.
#[derive(Clone)]
pub struct Tokens {
    key: Key,
}

impl Tokens {
    /// The lifetime of a token: 20 minutes. After that, the address may belong to another client.
    pub const LIFETIME_US: u64 = 20 * 60 * 1_000_000;

    /// Creates a source of tokens. `key`: a random key, new at each start and known only to this
    /// node. Other holders of the cluster's secret must not know it, because they could direct our
    /// replies to any address.
    pub fn new(key: [u8; blake3::KEY_LEN]) -> Tokens {
        Tokens { key }
    }

    /// Creates the token for an address. `now_us`: microseconds on a monotonic clock, above zero.
    pub fn token(&self, address: SocketAddr, now_us: u64) -> Token {
        let (ip, port) = (address.ip().to_canonical(), address.port().to_le_bytes());
        let time = (now_us | Token::MARKS_OF_NODE).to_le_bytes();
        let mut bytes = [0; 26];
        bytes[..16].copy_from_slice(&match ip {
            std::net::IpAddr::V4(ip) => ip.to_ipv6_mapped().octets(),
            std::net::IpAddr::V6(ip) => ip.octets(),
        });
        bytes[16..18].copy_from_slice(&port);
        bytes[18..].copy_from_slice(&time);
        let mut token = keys::tag(&self.key, &bytes);
        token[..8].copy_from_slice(&time);
        Token(token)
    }

    /// Returns when the token of a request was created, if it proves that the sender receives at
    /// this address and has not expired. Otherwise the node may send nothing but a [`challenge`].
    pub fn verify(
        &self,
        packet: &Packet<'_>,
        address: SocketAddr,
        now_us: u64,
    ) -> Result<u64, Dropped> {
        let token = packet.token.unwrap_or_default();
        let made_us = token.marked_time() & !Token::MARKS_OF_NODE;
        let is_ours = keys::equal(&token.0, &self.token(address, made_us).0);
        match is_ours && now_us.saturating_sub(made_us) <= Tokens::LIFETIME_US {
            true => Ok(made_us),
            false => Err(Dropped::Unverified),
        }
    }
}

/// Replaces `datagram` with a challenge to a client, which is never larger than a well-formed
/// request. `refused`: the packet number of this request, which the challenge repeats, so that a
/// client with a newer token can ignore it. Panics if `keys` are a client's.
pub fn challenge(
    keys: &Keys,
    (boot, cluster_id): (u64, Option<ClusterId>),
    token: Token,
    refused: u64,
    datagram: &mut Vec<u8>,
) {
    assert_ne!(keys.node, CLIENT, "clients do not challenge");
    datagram.clear();
    Header { cluster_id, ..Header::new(PacketKind::Challenge, keys, CLIENT, boot) }.put(datagram);
    token.put(PacketKind::Challenge, datagram);
    datagram.extend_from_slice(&[0; TAG_BYTES]);
    Sealer::new(keys, CLIENT, boot).seal(datagram, refused, &mut Nonces::new());
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::{GroupId, NodeId};
    use crate::wire::{DATAGRAM_BYTES, Keyring, Packer, Request, RequestBody};

    const NODE: NodeId = NodeId(1);

    fn request(token: Token) -> Vec<u8> {
        let keys = Keys::new(b"", 0, CLIENT, [NODE]);
        let mut packer = Packer::new(&keys, NODE, 0, 0, DATAGRAM_BYTES);
        packer.present(token);
        let (group, body) = (GroupId(0), RequestBody::Status);
        packer.request(&Request { client: 0, number: 0, group, body });
        packer.seal(1).next().unwrap().contents.to_vec()
    }

    fn verified(tokens: &Tokens, token: Token, address: &str, now_us: u64) -> Option<u64> {
        let datagram = request(token);
        let mut frames = Vec::new();
        let (packet, _) = Keyring::new([], 0, NODE).open(&datagram, &mut frames).unwrap();
        tokens.verify(&packet, address.parse().unwrap(), now_us).ok()
    }

    #[test]
    fn token_is_valid_for_its_address_and_lifetime() {
        let tokens = Tokens::new([7; 32]);
        let token = tokens.token("10.0.0.1:5000".parse().unwrap(), 9);
        let end_us = 9 + Tokens::LIFETIME_US;
        for (address, now_us, is_good) in [
            ("10.0.0.1:5000", 9, true),
            ("10.0.0.1:5000", end_us, true),
            ("10.0.0.1:5000", end_us + 1, false),
            ("10.0.0.1:5001", 9, false),
            ("10.0.0.2:5000", 9, false),
            ("[::ffff:10.0.0.1]:5000", 9, true),
            ("[::1]:5000", 9, false),
        ] {
            let made_us = verified(&tokens, token, address, now_us);
            assert_eq!(made_us, is_good.then_some(9), "{address} at {now_us}");
        }
        let later = Token(std::array::from_fn(|at| token.0[at] + u8::from(at == 0)));
        assert_eq!(verified(&tokens, later, "10.0.0.1:5000", 10), None, "another time was claimed");
        assert_eq!(verified(&Tokens::new([8; 32]), token, "10.0.0.1:5000", 9), None);
        assert_eq!(verified(&tokens, Token::NONE, "10.0.0.1:5000", 9), None);
    }
}
