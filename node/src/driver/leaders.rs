//! The leaders that a replica has followed, for the metrics.

use crate::kv::Store;
use crate::protocol::{Ballot, NodeId, Replica};

/// Counts leaderships. It is updated at each heartbeat, so a shorter leadership may be missed.
#[derive(Clone, Copy, Default)]
pub struct Leaders {
    /// The leader at the last update.
    pub current: Option<NodeId>,
    /// The number of leaderships since the start, the first included.
    pub count: u64,
    /// The ballot of the last leader, and the number of the roster when that ballot was first seen.
    last: Option<(Ballot, u32)>,
}

impl Leaders {
    /// Records the leader of `replica`. A candidate does not count, nor a leader without a quorum.
    pub fn update(&mut self, replica: &Replica<Store>) {
        let status = replica.status();
        let is_established =
            |ballot: &Ballot| status.promised == *ballot && status.phase != "prepare";
        let ballot = replica.heard_leader().filter(is_established);
        self.current = ballot.map(|ballot| ballot.node);
        if let Some(ballot) = ballot
            && self.last.is_none_or(|(last, _)| last != ballot)
        {
            let roster = replica.roster_number();
            // After a change of members, the leader continues with another ballot.
            let continues =
                |(last, before): (Ballot, u32)| last.node == ballot.node && before != roster;
            self.count += u64::from(!self.last.replace((ballot, roster)).is_some_and(continues));
        }
    }
}
