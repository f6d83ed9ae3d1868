//! The border between a node and a program that embeds it.

use super::groups::Group;
use crate::kv::Store;
use crate::kv::mvcc::TimerQuery;
use crate::protocol::{Health, Index, NodeId, Replica, Roster};
use crate::throttle::Pressure;
use quorate_client::status;
use quorate_client::wire::ClusterId;
use std::net::SocketAddr;
use std::time::Duration;

/// A member is cut off after three election timeouts, as in etcd, and this time. The timeout of etcd is ten times as
/// long, and one election with a slow disk must not end all watches.
const CUT_OFF_EXTRA: Duration = Duration::from_millis(700);

/// A program that embeds a node. The node calls it in its loop, so no method may block.
pub trait Embedder: Send + Sync {
    /// Gets the node in each turn, before the replies of that turn are sent.
    fn observe(&self, observed: &Observed<'_>);

    /// Returns fields for the status of the node.
    fn describe(&self) -> status::Front;

    /// Returns the milliseconds after which the program will end a lease; none if it does not count them.
    fn time_left_ms(&self, query: TimerQuery) -> Option<u64>;

    /// Called when the node has found a member at another address.
    fn locate(&self, node: NodeId, address: SocketAddr);

    /// Returns the [size of the store](Store::memory_bytes) at which the program refuses writes.
    fn quota_bytes(&self) -> u64;

    /// Returns the state of the throttle in which the writes of the program wait.
    fn pressure(&self) -> Pressure;

    /// Called in each turn after a signal to stop. Returns whether the program can do without the node.
    fn drain(&self) -> bool;
}

/// The history of a node whose embedder reads it. It is kept across a restart.
#[derive(Clone, Copy)]
pub struct History {
    /// None for the size that the cluster has had since its upgrade.
    pub size_bytes: Option<u64>,
}

/// The first group of the node.
pub struct Observed<'a> {
    replica: &'a Replica<Store>,
    /// The number of entries in the store.
    pub applied: Index,
    /// The leader, while this node receives its decisions.
    pub leader: Option<NodeId>,
    /// The round of the promised ballot. It never falls, not even after a restart.
    pub round: u64,
    /// The id of the cluster; none until it has formed.
    pub cluster_id: Option<ClusterId>,
    /// Whether clients can trust the store.
    pub health: Health,
    /// Whether the nodes lack the room for more data.
    pub lacks_room: bool,
    /// Whether this node takes no entries, because it alone lacks room.
    pub is_withdrawn: bool,
    heartbeat: Duration,
}

impl<'a> Observed<'a> {
    pub(super) fn of(
        group: &'a Group,
        cluster_id: Option<ClusterId>,
        heartbeat: Duration,
    ) -> Observed<'a> {
        let replica = group.replica();
        let extra_ticks = CUT_OFF_EXTRA.div_duration_f32(heartbeat) as u32;
        let status = replica.status();
        let leader = replica.heard_leader().map(|ballot| ballot.node);
        Observed {
            replica,
            applied: status.applied,
            leader,
            round: status.promised.round,
            cluster_id,
            health: replica.health(extra_ticks),
            lacks_room: group.refuses_puts(),
            is_withdrawn: replica.is_withdrawn(),
            heartbeat,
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

    /// Returns each other member that replies, with an upper bound for a round trip to it.
    pub fn round_trips(&self) -> impl Iterator<Item = (NodeId, Duration)> {
        self.replica.config().members.iter().filter_map(|node| {
            let ticks = self.replica.round_trip_ticks(node)?;
            Some((node, self.heartbeat * (ticks as u32 + 1)))
        })
    }

    /// Returns the members, as this node knows them.
    pub fn roster(&self) -> Roster {
        self.replica.roster()
    }
}
