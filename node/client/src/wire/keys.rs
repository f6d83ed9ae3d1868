//! The keys of a node or client: two for each peer, one per direction.

use super::{CLIENT, TAG_BYTES};
use crate::protocol::NodeId;

/// The `derive_key` context of packet tags, which no other use of the secret shares.
const CONTEXT: &str = "Quorate wire 1, packet tags";
/// The `derive_key` context of the secret of the clients.
const CLIENTS: &str = "Quorate wire 1, secret of clients";

/// The key that protects packets in one direction between two programs.
pub(super) type Key = [u8; blake3::KEY_LEN];

/// The id of a node or client, and the keys between it and each peer.
///
/// All keys are derived from the secret of the nodes. The secret of the clients is derived from it,
/// too, see [`client_secret`], and gives only the keys between clients and nodes: a client cannot
/// pretend to be a node. An empty secret is public and protects only against accidents.
#[derive(Clone)]
pub struct Keys {
    pub(super) node: NodeId,
    pub(super) cluster: u64,
    /// The secret of the nodes; for a client, that of the clients.
    secret: Vec<u8>,
    /// The keys of each peer, by ascending id.
    links: Vec<Link>,
}

#[derive(Clone)]
pub(super) struct Link {
    peer: NodeId,
    pub inbound: Key,
    pub outbound: Key,
}

impl Keys {
    /// Derives the keys between `node` and each of `peers`. A node also gets the keys between it
    /// and clients; a client is the node [`CLIENT`].
    /// `secret`: that of the nodes; for a client, that of the clients.
    /// `cluster`: a tag unique to the cluster, so that misdirected packets can be distinguished
    /// from forged ones.
    pub fn new(
        secret: &[u8],
        cluster: u64,
        node: NodeId,
        peers: impl IntoIterator<Item = NodeId>,
    ) -> Keys {
        let mut keys = Keys { node, cluster, secret: secret.to_vec(), links: Vec::new() };
        peers.into_iter().chain([CLIENT]).for_each(|peer| keys.add(peer));
        keys
    }

    /// Derives the keys between us and another peer, unless it is known.
    pub fn add(&mut self, peer: NodeId) {
        let Keys { node, secret, links, .. } = self;
        let Err(at) = links.binary_search_by_key(&peer, |link| link.peer) else { return };
        if peer == *node {
            return;
        }
        let of_clients = (peer == CLIENT).then(|| client_secret(secret));
        let secret = of_clients.as_ref().unwrap_or(secret);
        let (inbound, outbound) = (direction(secret, peer, *node), direction(secret, *node, peer));
        links.insert(at, Link { peer, inbound, outbound });
    }

    /// Whether the keys are public, because the cluster has no secret.
    pub(super) fn are_public(&self) -> bool {
        self.secret.is_empty()
    }

    /// Returns the ids of all peers.
    pub(super) fn peers(&self) -> impl Iterator<Item = NodeId> {
        self.links.iter().map(|link| link.peer)
    }

    /// Returns the keys between us and `peer` alone, whether or not it is known.
    pub(super) fn only(&self, peer: NodeId) -> Keys {
        Keys::new(&self.secret, self.cluster, self.node, [peer])
    }

    /// Returns the keys between us and `peer`; none if the peer is unknown.
    pub(super) fn link(&self, peer: NodeId) -> Option<&Link> {
        let at = self.links.binary_search_by_key(&peer, |link| link.peer).ok()?;
        Some(&self.links[at])
    }
}

/// Derives the secret of the clients from that of the nodes. An empty secret stays empty.
pub fn client_secret(secret: &[u8]) -> Vec<u8> {
    match secret {
        [] => Vec::new(),
        secret => blake3::derive_key(CLIENTS, secret).to_vec(),
    }
}

fn direction(secret: &[u8], source: NodeId, destination: NodeId) -> Key {
    let [a, b] = source.0.to_le_bytes();
    let [c, d] = destination.0.to_le_bytes();
    blake3::derive_key(CONTEXT, &[&[a, b, c, d], secret].concat())
}

/// Returns the first 64 bits of a hash.
pub fn first_word(hash: &blake3::Hasher) -> u64 {
    let hash = hash.finalize();
    u64::from_le_bytes(*hash.as_bytes().first_chunk().expect("a hash has 32 bytes"))
}

/// Returns the keyed hash of `bytes`, truncated to the length of a tag.
pub(super) fn tag(key: &Key, bytes: &[u8]) -> [u8; TAG_BYTES] {
    let hash = blake3::keyed_hash(key, bytes);
    *hash.as_bytes().first_chunk().expect("a hash is longer than a tag")
}

/// Compares two tags in constant time.
pub(super) fn equal(one: &[u8; TAG_BYTES], other: &[u8; TAG_BYTES]) -> bool {
    u128::from_le_bytes(*one) ^ u128::from_le_bytes(*other) == 0
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    #[test]
    fn each_direction_has_its_own_key_which_both_ends_know() {
        let nodes = [0, 1, 2, 3].map(NodeId);
        let clients = client_secret(b"secret");
        let secret = |node| if node == CLIENT { &clients } else { &b"secret"[..] };
        let keys = nodes.map(|node| Keys::new(secret(node), 0, node, nodes));
        let mut seen = BTreeSet::new();
        for (here, node) in keys.iter().zip(nodes) {
            assert!(here.link(node).is_none() && here.link(NodeId(4)).is_none());
            for (there, peer) in keys.iter().zip(nodes).filter(|(_, peer)| *peer != node) {
                let (out, back) = (here.link(peer).unwrap(), there.link(node).unwrap());
                assert_eq!(out.outbound, back.inbound);
                assert!(seen.insert(out.outbound));
            }
        }
        let other = Keys::new(b"secreu", 0, NodeId(1), nodes);
        assert!(!seen.contains(&other.link(NodeId(2)).unwrap().outbound));
    }

    #[test]
    fn secret_of_clients_gives_no_key_between_nodes() {
        let nodes = [1, 2].map(NodeId);
        let real = Keys::new(b"secret", 0, NodeId(2), nodes);
        let forger = Keys::new(&client_secret(b"secret"), 0, NodeId(1), nodes);
        assert_ne!(forger.link(NodeId(2)).unwrap().outbound, real.link(NodeId(1)).unwrap().inbound);
    }
}
