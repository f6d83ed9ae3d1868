//! What a program that embeds a node sees of it after each turn.

use crate::kv::Store;
use crate::protocol::{Index, NodeId, Replica, Roster};
use crate::wire::ClusterId;

/// The first group of the node.
pub struct Observed<'a> {
    replica: &'a Replica<Store>,
    /// The number of entries in the store.
    pub applied: Index,
    /// The leader, while this node is connected to a quorum and knows one.
    pub leader: Option<NodeId>,
    /// The round of the promised ballot. It never falls, not even after a restart.
    pub round: u64,
    /// The id of the cluster; none until it has formed.
    pub cluster_id: Option<ClusterId>,
}

impl<'a> Observed<'a> {
    pub(super) fn of(replica: &'a Replica<Store>, cluster_id: Option<ClusterId>) -> Observed<'a> {
        let status = replica.status();
        let is_known = status.connected && status.leader.is_raised();
        let leader = is_known.then_some(status.leader.node);
        Observed {
            replica,
            applied: status.applied,
            leader,
            round: status.promised.round,
            cluster_id,
        }
    }

    /// Returns the store. A clone takes no time; dropping the last one of an old state may take long.
    pub fn store(&self) -> &'a Store {
        self.replica.machine()
    }

    /// Whether this node is a voter or a learner. Otherwise it gets no entries.
    pub fn is_member(&self) -> bool {
        let config = self.replica.config();
        config.members.position_of_disk(config.node, config.disk).is_some()
    }

    /// Returns the members, as this node knows them.
    pub fn roster(&self) -> Roster {
        self.replica.roster()
    }
}
