//! The secrets of a client. It follows a change of the file from which its secret was read.

use std::time::{Duration, Instant};

use crate::config::Secret;
use crate::wire::{CLIENT, Keyring};

/// The time between two readings of the file, while the client sends requests.
const PAUSE: Duration = Duration::from_secs(5);
/// The same while nodes refuse the secret; also the least time for which a secret is tried at a node.
pub(super) const TRIAL: Duration = Duration::from_millis(100);

/// The time for which the secret before the latest one stays in use for nodes that lack the latest one.
const OVERLAP: Duration = Duration::from_secs(600);

/// The result of [`Secrets::refresh`].
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Refreshed {
    No,
    /// It is time to try the latest secret again at nodes that lacked it.
    Same,
    Changed,
}

/// The latest secret, and the one before it: a node may not accept the latest one yet.
#[derive(Clone)]
pub(super) struct Secrets {
    pub keyring: Keyring,
    latest: Option<Secret>,
    read: Instant,
    /// When the secret before the latest one is forgotten.
    overlap_ends: Option<Instant>,
}

impl Secrets {
    /// `cluster`: the tag of the cluster.
    pub(super) fn new(secret: Option<&Secret>, cluster: u64, now: Instant) -> Secrets {
        let keyring = Keyring::new(secret.map(|secret| &secret.bytes()[..]), cluster, CLIENT);
        Secrets { keyring, latest: secret.cloned(), read: now, overlap_ends: None }
    }

    /// Reads the file again if that is due.
    /// `is_refused`: whether a node has just refused a secret.
    pub(super) fn refresh(&mut self, is_refused: bool, now: Instant) -> Refreshed {
        let pause = if is_refused { TRIAL } else { PAUSE };
        let Some(latest) = self.latest.as_mut().filter(|_| now >= self.read + pause) else {
            return Refreshed::No;
        };
        self.read = now;
        if let Some(next) = latest.read_again().filter(|next| next.bytes() != latest.bytes()) {
            self.keyring.replace([&next.bytes()[..], latest.bytes()]);
            (*latest, self.overlap_ends) = (next, Some(now + OVERLAP));
            return Refreshed::Changed;
        }
        if self.overlap_ends.take_if(|ends| now >= *ends).is_some() {
            self.keyring.replace([&latest.bytes()[..]]);
            return Refreshed::Changed;
        }
        if is_refused { Refreshed::No } else { Refreshed::Same }
    }
}
