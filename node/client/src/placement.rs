//! Maps a key to the replicas that hold it: key to slot, slot to group, group to nodes.
//!
//! ```text
//!   key --keyed hash--> slot (of 16,384) --equal ranges--> group --rotation--> nodes, best leader first
//! ```
//!
//! The table is a pure function of the cluster file. Every node and client computes it alone, and
//! [`Table::version`] shows whether two tables are equal.
//!
//! The hash is keyed only by the cluster's name. If it depended on the secret or the membership, a
//! change of either would move keys to other groups, where no node would find them. The price: a
//! client that knows the name can choose keys that all fall into one group, and overload it. But
//! such a client could also overload a single key.

use std::ops::Range;

use crate::config::{Cluster, GROUPS_MAX};
use crate::protocol::{Config, GroupId, Members, NodeId};
use crate::wire::first_word;

/// The number of slots that keys are hashed into. It must never change; a later version may divide
/// the slots differently among groups.
pub(crate) const SLOTS: u32 = 1 << 14;

/// The number of different priorities of nodes that joined later.
const JOINED_PRIORITIES: u8 = 32;

/// Maps the keys of a cluster to groups, and the groups to the nodes that the cluster started with.
/// Later changes of members are not included.
/// Invariant: `order` and `version` follow from the other fields.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Table {
    slot_key: [u8; blake3::KEY_LEN],
    group_count: u32,
    replication: usize,
    nodes: Vec<NodeId>,
    /// The members of group 0, then of group 1, and so on; each in order of preference as leader.
    order: Vec<NodeId>,
    version: u64,
}

impl Table {
    /// Computes the table of a cluster.
    pub fn new(cluster: &Cluster) -> Table {
        let slot_key =
            blake3::derive_key("quorate slot of a key, version 1", cluster.name.as_bytes());
        let nodes = cluster.nodes.iter().map(|node| node.id).collect();
        Table::placed(slot_key, cluster.group_count, cluster.replication, nodes)
    }

    fn placed(
        slot_key: [u8; blake3::KEY_LEN],
        group_count: u32,
        replication: usize,
        nodes: Vec<NodeId>,
    ) -> Table {
        assert!((1..=GROUPS_MAX).contains(&group_count) && nodes.is_sorted());
        assert!((1..=nodes.len().min(Members::MAX)).contains(&replication));
        let preference = |group| preference(group as usize, replication, nodes.len());
        let order = (0..group_count).flat_map(preference).map(|node| nodes[node]).collect();
        let mut table = Table { slot_key, group_count, replication, nodes, order, version: 0 };
        table.version = table.hash();
        table
    }

    /// Returns the slot of a key, below `SLOTS`.
    pub fn slot_of(&self, key: &[u8]) -> u32 {
        let hash = blake3::keyed_hash(&self.slot_key, key);
        let word = hash.as_bytes().first_chunk().expect("a hash has 32 bytes");
        u32::from_le_bytes(*word) % SLOTS
    }

    /// Returns the group that holds a key.
    pub fn group_of(&self, key: &[u8]) -> GroupId {
        match self.group_count {
            // The hash would take a twentieth of the time of a read.
            1 => GroupId(0),
            count => GroupId(self.slot_of(key) * count / SLOTS),
        }
    }

    /// Returns the slots of a group; never empty. The ranges of the groups follow one another.
    pub fn slots_of(&self, group: GroupId) -> Range<u32> {
        let begin = |group: u32| (group * SLOTS).div_ceil(self.group_count);
        begin(group.0)..begin(group.0 + 1)
    }

    /// Returns all groups, from zero.
    pub fn groups(&self) -> impl Iterator<Item = GroupId> + use<> {
        (0..self.group_count).map(GroupId)
    }

    /// Whether the group exists.
    pub fn has(&self, group: GroupId) -> bool {
        group.0 < self.group_count
    }

    /// Returns the members of a group in the order of preference as leader. Panics if the group
    /// does not exist.
    pub fn preference(&self, group: GroupId) -> &[NodeId] {
        let begin = group.0 as usize * self.replication;
        &self.order[begin..begin + self.replication]
    }

    /// Returns the members of a group, sorted by id. Panics if the group does not exist.
    pub fn members(&self, group: GroupId) -> Members {
        Members::new(self.preference(group).iter().copied())
    }

    /// Returns the node that should lead the group. Panics if the group does not exist.
    pub fn preferred_leader(&self, group: GroupId) -> NodeId {
        self.preference(group)[0]
    }

    /// Returns the groups with a replica on this node, ascending.
    pub fn groups_of(&self, node: NodeId) -> impl Iterator<Item = GroupId> {
        self.groups().filter(move |group| self.preference(*group).contains(&node))
    }

    /// Returns the configurations of the replicas that the node runs, one per group. A node that joined
    /// later runs all groups if every founder does, and otherwise none.
    pub fn replicas(&self, node: NodeId, cluster: &Cluster) -> impl Iterator<Item = Config> {
        let limits = cluster.limits;
        let joins = !self.nodes.contains(&node) && self.replication == self.nodes.len();
        let runs = move |group: &GroupId| joins || self.preference(*group).contains(&node);
        self.groups().filter(runs).map(move |group| Config {
            priority: self.priority(group, node),
            election_ticks: cluster.timing.election_ticks,
            message_bytes: limits.message_bytes,
            window_bytes: limits.window_bytes,
            undecided_max: limits.undecided_max,
            snapshot_every: limits.snapshot_every,
            keep: limits.keep,
            ..Config::new(group, node, self.members(group))
        })
    }

    /// Returns the priority of a node as leader of a group: above 0, the priority of a drained node.
    /// Founders come before nodes that joined later. The order of the later nodes depends on the group, so
    /// that they share the leaderships once the founders are gone.
    fn priority(&self, group: GroupId, node: NodeId) -> u8 {
        match self.preference(group).iter().rev().position(|member| *member == node) {
            Some(rank) => JOINED_PRIORITIES + 1 + rank as u8,
            None => {
                let pair = u64::from(group.0) << 16 | u64::from(node.0);
                1 + blake3::hash(&pair.to_le_bytes()).as_bytes()[0] % JOINED_PRIORITIES
            }
        }
    }

    /// Returns a hash of the table's content, which shows whether two tables are equal.
    pub fn version(&self) -> u64 {
        self.version
    }

    fn hash(&self) -> u64 {
        let mut hash = blake3::Hasher::new_derive_key("quorate table version, version 1");
        hash.update(&self.slot_key);
        for group in self.groups() {
            hash.update(&self.slots_of(group).end.to_le_bytes());
            for node in self.preference(group) {
                hash.update(&node.0.to_le_bytes());
            }
        }
        first_word(&hash)
    }
}

/// Returns the members of a group, preferred leader first, as positions among `nodes` nodes.
///
/// Members are dealt like cards: each group starts where the previous one ended, so the number of
/// replicas per node differs by at most one. Let d be the greatest common divisor of `nodes` and
/// `replicas`. Then groups start only at every d-th node, and if the first member always led, the
/// other nodes would never lead. So after each full round (`nodes / d` groups), the lead moves on
/// to the next member, and after d rounds each node has led once. Then the pattern repeats, but the
/// order of the other members rotates, so that the groups of a failed leader go to different nodes.
fn preference(group: usize, replicas: usize, nodes: usize) -> impl Iterator<Item = usize> {
    let divisor = common_divisor(nodes, replicas);
    let begin = group * replicas % nodes;
    let first = group / (nodes / divisor) % divisor;
    let turn = group / nodes;
    let others = replicas - 1;
    let other = move |position| first + 1 + (turn + position) % others;
    let offsets = std::iter::once(first).chain((0..others).map(other));
    offsets.map(move |offset| (begin + offset % replicas) % nodes)
}

fn common_divisor(one: usize, other: usize) -> usize {
    if other == 0 { one } else { common_divisor(other, one % other) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::NODES_MAX;
    use crate::random::Random;
    use std::collections::{BTreeMap, BTreeSet};

    const SLOT_KEY: [u8; 32] = [7; 32];

    fn table(nodes: u16, replication: usize, group_count: u32) -> Table {
        Table::placed(SLOT_KEY, group_count, replication, (1..=nodes).map(NodeId).collect())
    }

    /// Counts how often each node of the table is in `chosen`. Returns the difference between the
    /// largest and the smallest count.
    fn spread(table: &Table, chosen: impl Iterator<Item = NodeId>) -> usize {
        let mut counts: BTreeMap<NodeId, usize> =
            table.nodes.iter().map(|node| (*node, 0)).collect();
        chosen.for_each(|node| *counts.get_mut(&node).expect("a node of the table") += 1);
        let counts = || counts.values();
        counts().max().expect("a node") - counts().min().expect("a node")
    }

    fn assert_balanced(table: &Table) {
        let groups = || table.groups();
        for group in groups() {
            assert_eq!(table.members(group).count(), table.replication, "distinct members");
        }
        let leaders = groups().map(|group| table.preferred_leader(group));
        assert!(spread(table, leaders) <= 1, "leaders of {table:?}");
        assert!(spread(table, table.order.iter().copied()) <= 1, "replicas of {table:?}");
        let sizes: BTreeSet<u32> =
            groups().map(|group| table.slots_of(group).len() as u32).collect();
        assert!(sizes.len() == 1 || sizes.last().unwrap() - sizes.first().unwrap() == 1);
        let ends: Vec<Range<u32>> = groups().map(|group| table.slots_of(group)).collect();
        assert!(ends.windows(2).all(|pair| pair[0].end == pair[1].start));
        assert_eq!((ends[0].start, ends[ends.len() - 1].end), (0, SLOTS));
    }

    #[test]
    #[ignore = "slow"]
    fn leaders_replicas_and_slots_differ_by_one_at_most() {
        for nodes in 1..=12 {
            for replication in 1..=usize::from(nodes) {
                (1..=40).for_each(|groups| assert_balanced(&table(nodes, replication, groups)));
            }
        }
        let mut random = Random::seeded();
        for _ in 0..300 {
            let nodes = 1 + random.below(NODES_MAX as u64) as u16;
            let replication = 1 + random.below(u64::from(nodes).min(32)) as usize;
            let group_count = 1 + random.below(u64::from(GROUPS_MAX)) as u32;
            assert_balanced(&table(nodes, replication, group_count));
        }
    }

    #[test]
    fn groups_of_a_failed_leader_go_to_different_nodes() {
        let table = table(5, 5, 20);
        for failed in &table.nodes {
            let led = table.groups().filter(|group| table.preferred_leader(*group) == *failed);
            let next: BTreeSet<NodeId> = led.map(|group| table.preference(group)[1]).collect();
            assert_eq!(next.len(), 4, "the next leaders after {failed} are {next:?}");
        }
    }

    #[test]
    fn nodes_that_joined_later_share_the_leaderships_after_the_founders() {
        let table = table(3, 3, 60);
        let best = |group, nodes: &[u16]| {
            nodes.iter().copied().max_by_key(|node| table.priority(group, NodeId(*node)))
        };
        for group in table.groups() {
            assert_eq!(best(group, &[3, 4, 5, 6]), Some(3));
        }
        for node in [4, 5, 6] {
            let led = table.groups().filter(|group| best(*group, &[4, 5, 6]) == Some(node)).count();
            assert!((10..=30).contains(&led), "n{node} leads {led} of 60 groups");
        }
    }

    #[test]
    fn eight_groups_on_five_nodes() {
        let shown: Vec<Vec<u16>> = {
            let table = table(5, 3, 8);
            let ids = |group| table.preference(group).iter().map(|node| node.0).collect();
            table.groups().map(ids).collect()
        };
        #[rustfmt::skip]
        let expected = [
            [1, 2, 3], [4, 5, 1], [2, 3, 4], [5, 1, 2], [3, 4, 5],
            [1, 3, 2], [4, 1, 5], [2, 4, 3],
        ];
        assert_eq!(shown, expected);
    }

    #[test]
    fn every_key_has_one_group_which_contains_its_slot() {
        let mut random = Random::seeded();
        for group_count in [1, 3, 8, 1000, 1024] {
            let table = table(5, 3, group_count);
            for _ in 0..2000 {
                let key = random.bytes(20);
                let slot = table.slot_of(&key);
                let holds = |group: &GroupId| table.slots_of(*group).contains(&slot);
                let groups: Vec<GroupId> = table.groups().filter(holds).collect();
                assert_eq!(groups, [table.group_of(&key)]);
            }
        }
    }
}
