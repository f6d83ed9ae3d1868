//! Reads the votes in the datagrams between nodes of Quorate.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex};

use quorate_client::wire::{Keyring, NodeId, Vote, votes};

use super::link::{Endpoint, Link};
use crate::lock::lock;

/// The number of clusters whose secrets are kept.
const CLUSTERS_MAX: usize = 64;

/// The secrets with which a proxy reads votes, each with the tag of its cluster, newest first. Clones share
/// them, because a proxy starts before its cluster has a secret.
#[derive(Clone, Default)]
pub struct Secrets(Arc<Mutex<VecDeque<Secret>>>);

type Secret = (Vec<u8>, u64);

impl Secrets {
    /// Adds the secret of the nodes of the cluster with this tag.
    pub fn add(&self, secret: &[u8], tag: u64) {
        let mut clusters = lock(&self.0);
        clusters.push_front((secret.to_vec(), tag));
        clusters.truncate(CLUSTERS_MAX);
    }
}

/// Decrypts datagrams as their receivers do. Without their secret, it finds no votes.
#[derive(Default)]
pub(super) struct Observer {
    pub secrets: Secrets,
    /// The keys with which each node has last opened a datagram.
    keyrings: BTreeMap<NodeId, Keyring>,
}

impl Observer {
    /// Returns the votes in a datagram on `link`, in order.
    pub(super) fn votes(&mut self, link: Link, datagram: &[u8]) -> Vec<Vote> {
        let (Endpoint::Node(from), Endpoint::Node(to)) = (link.from, link.to) else {
            return Vec::new();
        };
        let read = |keyring: &mut Keyring| {
            keyring.add(from);
            let mut frames = Vec::new();
            let opened = keyring.open(datagram, &mut frames);
            opened.ok().map(|(packet, _)| votes(&packet).collect())
        };
        if let Some(votes) = self.keyrings.get_mut(&to).and_then(read) {
            return votes;
        }
        for (secret, cluster) in lock(&self.secrets.0).iter() {
            let mut keyring = Keyring::new([&secret[..]], *cluster, to);
            if let Some(votes) = read(&mut keyring) {
                self.keyrings.insert(to, keyring);
                return votes;
            }
        }
        Vec::new()
    }
}
