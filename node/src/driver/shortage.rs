//! What a group does if some of its nodes lack room, and how they learn of that.
//!
//! | a voter is | then |
//! |---|---|
//! | outgrown | the group refuses puts: all its nodes hold all its keys |
//! | crowded out, and a quorum has room | that voter withdraws, so one full disk does not stop the group |
//! | crowded out, and no quorum has room | the group refuses puts; the voter takes deletions, from its reserve |
//!
//! A node announces a shortage, or the capacity of a small disk, again and again, and the end of that once. It sends a
//! message to a group that no cluster has, which earlier releases drop without a word.
//!
//! The reserve of each node is 8 MiB. Once it is used up, deletions wait, too, and a node with
//! `--sync os` stops. A voter that withdraws hands over the lead, and falls behind. Its reads and
//! watches fail as unavailable, so clients move to other nodes.

use crate::protocol::{Ballot, GroupId, Message, NodeId};
use std::collections::BTreeMap;
use std::time::{Duration, Instant};

/// The group of announcements.
pub const GROUP: GroupId = GroupId(u32::MAX);
/// The time between two announcements, unless heartbeats are rarer.
const INTERVAL: Duration = Duration::from_millis(250);
/// The time for which an announcement holds, besides two election timeouts.
const LIFETIME: Duration = Duration::from_secs(1);

/// Why a node has no room for more data.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Shortage {
    /// Other programs have taken the disk.
    CrowdedOut,
    /// The data is too large for the disk or the memory.
    Outgrown,
}

/// What a node announces.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Notice {
    Short(Shortage),
    /// The node has room, but only for data of this size. It may lag, and notice too late that there is more.
    Capacity(u64),
}

/// The notices of this node and of its peers.
#[derive(Clone)]
pub struct Shortages {
    pub own: Option<Notice>,
    /// Each with the time at which it is forgotten.
    of_peers: BTreeMap<NodeId, (Notice, Instant)>,
    /// The last announcement, and its time.
    announced: Option<(Notice, Instant)>,
    lifetime: Duration,
}

/// A voter of a group, as this node sees it.
#[derive(Clone, Copy)]
pub struct Voter {
    pub shortage: Option<Shortage>,
    pub is_suspected: bool,
}

/// The consequences for one replica.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Response {
    pub refuses_puts: bool,
    pub withdraws: bool,
}

impl Notice {
    /// The shortage of a node that has announced this, once it has data of `data_bytes`.
    pub fn shortage(self, data_bytes: u64) -> Option<Shortage> {
        match self {
            Notice::Short(shortage) => Some(shortage),
            Notice::Capacity(size_bytes) => (data_bytes > size_bytes).then_some(Shortage::Outgrown),
        }
    }

    fn encode(self) -> u64 {
        match self {
            Notice::Short(Shortage::CrowdedOut) => 1,
            Notice::Short(Shortage::Outgrown) => 2,
            Notice::Capacity(size_bytes) => size_bytes.max(3),
        }
    }

    fn decode(number: u64) -> Option<Notice> {
        match number {
            0 => None,
            1 => Some(Notice::Short(Shortage::CrowdedOut)),
            2 => Some(Notice::Short(Shortage::Outgrown)),
            size_bytes => Some(Notice::Capacity(size_bytes)),
        }
    }
}

impl Shortages {
    pub fn new(election_timeout: Duration) -> Shortages {
        Shortages {
            own: None,
            of_peers: BTreeMap::new(),
            announced: None,
            lifetime: LIFETIME + 2 * election_timeout,
        }
    }

    /// Returns the notices of the peers that still hold.
    pub fn of_peers(&self, now: Instant) -> impl Iterator<Item = (NodeId, Notice)> {
        let holding = self.of_peers.iter().filter(move |(_, (_, until))| now < *until);
        holding.map(|(peer, (notice, _))| (*peer, *notice))
    }

    /// Takes the announcement of a peer. Returns whether it is news.
    pub fn receive(&mut self, peer: NodeId, message: &Message, now: Instant) -> bool {
        let Message::Nack { promised } = message else { return false };
        let notice = Notice::decode(promised.round);
        let before = match notice {
            Some(notice) => self.of_peers.insert(peer, (notice, now + self.lifetime)),
            None => self.of_peers.remove(&peer),
        };
        before.filter(|(_, until)| now < *until).map(|(notice, _)| notice) != notice
    }

    /// Returns the announcement for all peers, if one is due.
    pub fn announcement(&mut self, now: Instant) -> Option<Message> {
        let is_due = match self.announced {
            Some((notice, time)) => self.own != Some(notice) || now >= time + INTERVAL,
            None => self.own.is_some(),
        };
        if !is_due {
            return None;
        }
        self.announced = self.own.map(|notice| (notice, now));
        let round = self.own.map_or(0, Notice::encode);
        Some(Message::Nack { promised: Ballot { round, ..Ballot::NONE } })
    }
}

/// `own`: the shortage of this node, which is among the `voters` if it votes.
pub fn response(own: Option<Shortage>, voters: &[Voter], quorum: usize) -> Response {
    let has_room = |voter: &&Voter| voter.shortage.is_none() && !voter.is_suspected;
    let quorum_has_room = voters.iter().filter(has_room).count() >= quorum;
    let is_outgrown = voters.iter().any(|voter| voter.shortage == Some(Shortage::Outgrown));
    let is_short = voters.iter().any(|voter| voter.shortage.is_some());
    Response {
        refuses_puts: is_outgrown || is_short && !quorum_has_room,
        withdraws: own.is_some() && quorum_has_room && !is_outgrown,
    }
}

#[cfg(test)]
mod tests {
    use super::Shortage::{CrowdedOut, Outgrown};
    use super::*;

    #[test]
    fn group_goes_on_only_if_a_quorum_has_room_and_the_data_fits_all() {
        let voter = |shortage| Voter { shortage, is_suspected: false };
        let down = Voter { shortage: None, is_suspected: true };
        let [fine, crowded, outgrown] = [None, Some(CrowdedOut), Some(Outgrown)].map(voter);
        for (voters, refuses_puts, withdraws) in [
            ([fine, fine, fine], false, false),
            ([fine, down, down], false, false),
            ([fine, crowded, fine], false, false),
            ([crowded, fine, fine], false, true),
            ([crowded, fine, down], true, false),
            ([fine, crowded, crowded], true, false),
            ([outgrown, fine, fine], true, false),
            ([fine, fine, outgrown], true, false),
        ] {
            assert_eq!(
                response(voters[0].shortage, &voters, 2),
                Response { refuses_puts, withdraws }
            );
        }
    }

    #[test]
    fn shortage_is_known_until_its_end_is_announced_or_its_node_is_silent() {
        let (start, peer) = (Instant::now(), NodeId(2));
        let [mut sender, mut receiver] = [(); 2].map(|()| Shortages::new(Duration::ZERO));
        assert_eq!(sender.announcement(start), None);
        let [crowded, outgrown] = [CrowdedOut, Outgrown].map(Notice::Short);
        for own in [Some(crowded), None, Some(Notice::Capacity(900)), Some(outgrown)] {
            sender.own = own;
            assert!(receiver.receive(peer, &sender.announcement(start).unwrap(), start));
            assert_eq!(receiver.of_peers(start).next(), own.map(|notice| (peer, notice)));
            assert_eq!(sender.announcement(start), None);
        }
        assert!(sender.announcement(start + INTERVAL).is_some());
        assert_eq!(receiver.of_peers(start + LIFETIME).next(), None);
    }
}
