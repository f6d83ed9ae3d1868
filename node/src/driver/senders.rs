//! The nodes and clients that do not use the first secret, for the status.

use crate::protocol::NodeId;
use quorate_client::status::{Datagrams, Sender};
use std::net::SocketAddr;
use std::time::{Duration, Instant};

/// The time for which a sender is listed after its last such datagram.
const RECENT: Duration = Duration::from_secs(60);
/// The largest number of listed senders of each kind.
const LISTED_MAX: usize = 8;

/// How a datagram differs from those that this node sends.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Unusual {
    /// It was made with the second secret.
    SecondSecret,
    /// It was made with none of the secrets, or damaged.
    UnknownSecret,
}

/// The sender of a datagram.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Origin {
    Node(NodeId),
    /// A client, or a node at an unknown address.
    Address(SocketAddr),
}

/// The numbers of unusual datagrams, and their recent senders.
#[derive(Clone, Default)]
pub(super) struct Senders {
    counts: [u64; Unusual::ALL.len()],
    /// Each sender with the time of its last datagram of a kind, oldest first.
    recent: Vec<(Origin, Unusual, Instant)>,
}

impl Unusual {
    /// All kinds, with their names in the metrics.
    const ALL: [(Unusual, &str); 2] =
        [(Unusual::SecondSecret, "second_secret"), (Unusual::UnknownSecret, "unknown_secret")];
}

impl Senders {
    /// Records an authentic datagram, with what is unusual about it. It replaces the sender's earlier ones.
    pub(super) fn see(&mut self, origin: Origin, kind: Option<Unusual>, now: Instant) {
        self.recent.retain(|(other, _, at)| *other != origin && now < *at + RECENT);
        if let Some(kind) = kind {
            self.add(origin, kind, now);
        }
    }

    /// Records one unusual datagram, and keeps the sender's entries of other kinds.
    pub(super) fn add(&mut self, origin: Origin, kind: Unusual, now: Instant) {
        self.counts[kind as usize] += 1;
        self.recent.retain(|(other, of, _)| (*other, *of) != (origin, kind));
        let mut alike = (0..self.recent.len()).filter(|at| self.recent[*at].1 == kind);
        if let Some(oldest) = alike.next()
            && alike.count() + 1 >= LISTED_MAX
        {
            self.recent.remove(oldest);
        }
        self.recent.push((origin, kind, now));
    }

    /// Stops listing the senders of this kind.
    pub(super) fn forget(&mut self, kind: Unusual) {
        self.recent.retain(|(_, of, _)| *of != kind);
    }

    /// Returns the name and the count of each kind. The manual names two more, which no longer occur.
    pub(super) fn counts(&self) -> Vec<(&'static str, u64)> {
        let counted = Unusual::ALL.map(|(kind, name)| (name, self.counts[kind as usize]));
        [[("unencrypted", 0), ("refused", 0)], counted].concat()
    }

    /// Returns the count and the recent senders of a kind.
    pub(super) fn report(&self, kind: Unusual, now: Instant) -> Datagrams {
        let recent = self.recent.iter().filter(|(_, of, at)| *of == kind && now < *at + RECENT);
        let senders = recent.map(|(origin, _, at)| {
            let from = match origin {
                Origin::Node(node) => node.to_string(),
                Origin::Address(address) => address.to_string(),
            };
            Sender { from, ago_ms: now.duration_since(*at).as_millis() as u64 }
        });
        Datagrams { count: self.counts[kind as usize], senders: senders.collect() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sender_is_listed_until_it_changes_or_is_silent_and_strangers_displace_only_each_other() {
        let (mut senders, now, node) =
            (Senders::default(), Instant::now(), Origin::Node(NodeId(2)));
        let listed = |senders: &Senders, kind, now| senders.report(kind, now).senders.len();
        senders.see(node, Some(Unusual::SecondSecret), now);
        for port in 0..100 {
            senders.see(
                Origin::Address(([10, 0, 0, 1], port).into()),
                Some(Unusual::UnknownSecret),
                now,
            );
        }
        senders.add(node, Unusual::UnknownSecret, now);
        let expected = vec![Sender { from: "n2".into(), ago_ms: 0 }];
        assert_eq!(
            senders.report(Unusual::SecondSecret, now),
            Datagrams { count: 1, senders: expected }
        );
        assert_eq!(listed(&senders, Unusual::UnknownSecret, now), LISTED_MAX);
        assert_eq!(listed(&senders, Unusual::UnknownSecret, now + RECENT), 0);
        senders.see(node, None, now);
        assert_eq!(
            senders.report(Unusual::SecondSecret, now),
            Datagrams { count: 1, senders: vec![] }
        );
    }
}
