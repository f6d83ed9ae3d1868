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
    last: Option<Ballot>,
}

impl Leaders {
    /// Records the leader of `replica`. A candidate does not count, nor a leader without a quorum.
    pub fn update(&mut self, replica: &Replica<Store>) {
        let status = replica.status();
        let is_established = match status.leader.node == replica.config().node {
            true => status.leads.is_some(),
            false => status.phase == "follower" && status.promised == status.leader,
        };
        let ballot = (status.connected && is_established).then_some(status.leader);
        self.current = ballot.map(|ballot| ballot.node);
        if ballot.is_some() && ballot != self.last {
            (self.last, self.count) = (ballot, self.count + 1);
        }
    }
}
