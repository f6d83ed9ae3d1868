//! What a group does if some of its nodes lack room, and how they learn of that.
//!
//! A node without room takes no entries while a quorum is better off, so one full disk does not stop the group. The
//! group takes puts only while a quorum has room. Otherwise all take deletions, from their reserves.
//!
//! A voter that withdraws hands over the lead, and falls behind. Its reads and watches fail as unavailable, so
//! clients move to other nodes.
//!
//! A node announces a shortage again and again, and its end once.

use crate::protocol::{Intake, NodeId};
use crate::wire::Shortage;
use std::collections::BTreeMap;
use std::time::{Duration, Instant};

/// The time between two announcements, unless heartbeats are rarer.
const INTERVAL: Duration = Duration::from_millis(250);
/// The time for which an announcement holds, besides two election timeouts.
const LIFETIME: Duration = Duration::from_secs(1);

/// The shortages of this node and of its peers.
#[derive(Clone)]
pub(super) struct Shortages {
    pub own: Option<Shortage>,
    /// Each with the time at which it is forgotten.
    of_peers: BTreeMap<NodeId, (Shortage, Instant)>,
    /// The last announcement, and its time.
    announced: Option<(Shortage, Instant)>,
    lifetime: Duration,
}

/// A voter of a group, as this node sees it.
#[derive(Clone, Copy)]
pub(super) struct Voter {
    pub shortage: Option<Shortage>,
    pub is_suspected: bool,
}

/// The position of a replica in its group.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Place {
    Leader,
    Follower,
    /// A follower that lacks decided entries, which may include puts.
    Behind,
    /// A follower that lacks more than a window of decided entries.
    FarBehind,
}

/// What a leader does with writes that need room.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Puts {
    Taken,
    /// Their clients must send them again.
    Delayed,
    Refused,
}

impl Shortages {
    pub(super) fn new(election_timeout: Duration) -> Shortages {
        Shortages {
            own: None,
            of_peers: BTreeMap::new(),
            announced: None,
            lifetime: LIFETIME + 2 * election_timeout,
        }
    }

    pub(crate) fn of_peer(&self, peer: NodeId, now: Instant) -> Option<Shortage> {
        let (shortage, until) = self.of_peers.get(&peer)?;
        (now < *until).then_some(*shortage)
    }

    /// Takes the announcement of a peer. Returns whether it is news.
    pub(super) fn receive(
        &mut self,
        peer: NodeId,
        shortage: Option<Shortage>,
        now: Instant,
    ) -> bool {
        let before = self.of_peer(peer, now);
        match shortage {
            Some(shortage) => self.of_peers.insert(peer, (shortage, now + self.lifetime)),
            None => self.of_peers.remove(&peer),
        };
        self.of_peer(peer, now) != before
    }

    /// Whether [`Shortages::own`] must be announced to all peers now.
    pub(crate) fn start_announcement(&mut self, now: Instant) -> bool {
        let is_due = match self.announced {
            Some((shortage, time)) => self.own != Some(shortage) || now >= time + INTERVAL,
            None => self.own.is_some(),
        };
        if is_due {
            self.announced = self.own.map(|shortage| (shortage, now));
        }
        is_due
    }
}

/// Whether a quorum runs, and has no worse shortage than `limit`.
fn has_quorum(voters: &[Voter], limit: Option<Shortage>) -> bool {
    let is_within = |voter: &&Voter| voter.shortage <= limit && !voter.is_suspected;
    voters.iter().filter(is_within).count() > voters.len() / 2
}

fn is_outgrown(voters: &[Voter]) -> bool {
    voters.iter().any(|voter| voter.shortage == Some(Shortage::Outgrown))
}

/// `own`: the shortage of this node, which is among the `voters` if it votes.
pub(super) fn puts(own: Option<Shortage>, voters: &[Voter]) -> Puts {
    let worst = voters.iter().filter_map(|voter| voter.shortage).max();
    let is_full = worst >= Some(Shortage::Full) && !has_quorum(voters, Some(Shortage::Waiting));
    if is_full || is_outgrown(voters) {
        Puts::Refused
    } else if own.is_some() || worst.is_some() && !has_quorum(voters, None) {
        Puts::Delayed
    } else {
        Puts::Taken
    }
}

/// Returns which entries a replica takes. A leader that waits still takes deletions.
pub(crate) fn intake(own: Option<Shortage>, voters: &[Voter], place: Place) -> Intake {
    match own {
        Some(Shortage::Waiting) if matches!(place, Place::Behind | Place::FarBehind) => {
            Intake::Paused
        }
        Some(Shortage::Exhausted) if place == Place::FarBehind => Intake::Withdrawn,
        Some(Shortage::Waiting) if place == Place::Follower && has_quorum(voters, None) => {
            Intake::Paused
        }
        Some(Shortage::Full | Shortage::Outgrown)
            if has_quorum(voters, Some(Shortage::Waiting)) && !is_outgrown(voters) =>
        {
            Intake::Withdrawn
        }
        Some(Shortage::Exhausted) if has_quorum(voters, Some(Shortage::Outgrown)) => {
            Intake::Withdrawn
        }
        Some(Shortage::Exhausted) => Intake::Exhausted,
        Some(_) | None => Intake::Open,
    }
}

#[cfg(test)]
mod tests {
    use super::Shortage::{Exhausted, Full, Outgrown, Waiting};
    use super::*;

    #[test]
    fn node_takes_no_entries_while_a_quorum_is_better_off() {
        let down = Voter { shortage: None, is_suspected: true };
        let [fine, waiting, full, outgrown, exhausted] =
            [None, Some(Waiting), Some(Full), Some(Outgrown), Some(Exhausted)]
                .map(|shortage| Voter { shortage, is_suspected: false });
        for (voters, expected) in [
            ([fine, down, down], (Puts::Taken, Intake::Open)),
            ([fine, full, fine], (Puts::Taken, Intake::Open)),
            ([fine, full, waiting], (Puts::Delayed, Intake::Open)),
            ([waiting, fine, fine], (Puts::Delayed, Intake::Paused)),
            ([full, fine, waiting], (Puts::Delayed, Intake::Withdrawn)),
            ([full, fine, down], (Puts::Refused, Intake::Open)),
            ([outgrown, fine, fine], (Puts::Refused, Intake::Open)),
            ([exhausted, full, full], (Puts::Refused, Intake::Withdrawn)),
            ([exhausted, fine, down], (Puts::Refused, Intake::Exhausted)),
        ] {
            let own = voters[0].shortage;
            assert_eq!((puts(own, &voters), intake(own, &voters, Place::Follower)), expected);
        }
    }

    #[test]
    fn node_without_room_takes_no_entries_that_were_decided_without_it() {
        let voters = [Voter { shortage: Some(Waiting), is_suspected: false }; 3];
        let places = [Place::Follower, Place::Behind, Place::FarBehind];
        let expected = [Intake::Open, Intake::Paused, Intake::Paused];
        assert_eq!(places.map(|place| intake(Some(Waiting), &voters, place)), expected);
    }

    #[test]
    fn shortage_is_known_until_its_end_is_announced_or_its_node_is_silent() {
        let (start, peer) = (Instant::now(), NodeId(2));
        let [mut sender, mut receiver] = [(); 2].map(|()| Shortages::new(Duration::ZERO));
        assert!(!sender.start_announcement(start));
        for own in [Some(Full), None, Some(Waiting), Some(Exhausted), Some(Outgrown)] {
            sender.own = own;
            assert!(sender.start_announcement(start));
            assert!(receiver.receive(peer, own, start));
            assert_eq!(receiver.of_peer(peer, start), own);
            assert!(!sender.start_announcement(start));
        }
        assert!(sender.start_announcement(start + INTERVAL));
        assert_eq!(receiver.of_peer(peer, start + LIFETIME), None);
    }
}
