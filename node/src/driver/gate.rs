//! Opens datagrams with the secrets of the node, and records who uses which.

use super::senders::{Origin, Senders, Unusual};
use crate::config::{Cluster, Secret};
use crate::protocol::NodeId;
use crate::wire::{CLIENT, Keys, Packet};
use quorate_client::status::Encryption;
use quorate_client::wire::Keyring;
use std::net::SocketAddr;
use std::time::Instant;

/// The secrets of a node, and who uses which.
#[derive(Clone)]
pub(super) struct Gate {
    pub keyring: Keyring,
    secret: Option<Secret>,
    senders: Senders,
    /// When the node got its secrets in this order.
    changed: Instant,
}

impl Gate {
    pub(super) fn new(
        cluster: &Cluster,
        secret: Option<&Secret>,
        node: NodeId,
        now: Instant,
    ) -> Gate {
        let keyring = Keyring::new(secret.into_iter().flat_map(Secret::all), cluster.tag(), node);
        Gate { keyring, secret: secret.cloned(), senders: Senders::default(), changed: now }
    }

    /// Replaces the secrets.
    pub(super) fn replace(&mut self, secret: Secret, now: Instant) {
        if !self.secret.iter().flat_map(Secret::all).eq(secret.all()) {
            self.keyring.replace(secret.all());
            self.senders.forget(Unusual::SecondSecret);
            self.changed = now;
        }
        self.secret = Some(secret);
    }

    /// Returns the keys for packets to other nodes.
    pub(super) fn keys(&self) -> &Keys {
        &self.keyring.keys()[0]
    }

    /// Whether the keys are secret.
    pub(crate) fn has_secret(&self) -> bool {
        self.secret.is_some()
    }

    /// Records an authentic packet. `secret`: the position of its secret.
    pub(super) fn count(
        &mut self,
        (packet, secret): (&Packet<'_>, usize),
        from: SocketAddr,
        now: Instant,
    ) {
        let unusual = (secret > 0).then_some(Unusual::SecondSecret);
        self.senders.see(origin(peer_of(packet), from), unusual, now);
    }

    /// Records a datagram that fits none of the secrets. `peer`: the node that is expected at `from`.
    pub(crate) fn count_unknown(&mut self, peer: Option<NodeId>, from: SocketAddr, now: Instant) {
        self.senders.add(origin(peer, from), Unusual::UnknownSecret, now);
    }

    /// See [`Senders::counts`].
    pub(crate) fn unusual_counts(&self) -> Vec<(&'static str, u64)> {
        self.senders.counts()
    }

    /// Returns the field `encryption` of the status.
    pub(super) fn report(&self, now: Instant) -> Encryption {
        Encryption {
            required: self.has_secret(),
            secrets: self.secret.iter().flat_map(Secret::names).collect(),
            secrets_age_ms: now.saturating_duration_since(self.changed).as_millis() as u64,
            second_secret: self.senders.report(Unusual::SecondSecret, now),
            unknown_secret: self.senders.report(Unusual::UnknownSecret, now),
            ..Encryption::default()
        }
    }
}

/// Returns the node that sent a packet; none for a client.
pub(crate) fn peer_of(packet: &Packet<'_>) -> Option<NodeId> {
    Some(packet.source).filter(|source| *source != CLIENT)
}

fn origin(peer: Option<NodeId>, from: SocketAddr) -> Origin {
    peer.map_or(Origin::Address(from), Origin::Node)
}
