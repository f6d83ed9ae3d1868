//! Compares the digests of replicas. Two replicas at the same position must have the same data, whenever each
//! was there.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::thread;
use std::time::Duration;

use quorate_client::wire::NodeId;
use quorate_harness::nodes::{Digest, Replica};
use quorate_lab::lock::lock;

use crate::plan::DigestSource;
use crate::run::context::RunContext;
use crate::verdict::record::Fact;

/// The most positions that are remembered. Replicas are seldom far apart.
const POSITIONS_MAX: usize = 4_096;

/// The most rounds of one comparison. Under load, two replicas may never be read at the same position.
const ROUNDS_MAX: usize = 5;

/// The digests that nodes have reported so far.
#[derive(Default)]
pub(crate) struct Digests {
    /// The first report of each position.
    first: BTreeMap<Position, (NodeId, String)>,
    /// The keys of `first`, the oldest first.
    order: VecDeque<Position>,
    /// Number of the reports of each node that were compared with one of another node.
    comparisons: BTreeMap<NodeId, u64>,
    /// One sentence for each difference that was not taken yet.
    differences: BTreeSet<String>,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Position {
    /// Of Quorate: a group, and the number of its applied entries.
    Applied(u64, u64),
    /// As the field `digest` gives it.
    Described(String),
}

impl Digests {
    /// Adds the digest in the status of a replica, if it has one.
    pub(crate) fn add_replica(&mut self, id: NodeId, replica: &Replica) {
        if let Some(value) = &replica.digest {
            self.add(id, Position::Applied(replica.group, replica.applied), value);
        }
    }

    pub(crate) fn has_difference(&self) -> bool {
        !self.differences.is_empty()
    }

    /// Removes the differences, and returns a fact for each.
    pub(crate) fn take_differences(&mut self) -> Vec<Fact> {
        let details = std::mem::take(&mut self.differences).into_iter();
        details.map(|detail| Fact::ReplicasDiffer { detail }).collect()
    }

    fn add_described(&mut self, id: NodeId, digest: &Digest) {
        self.add(id, Position::Described(digest.position.clone()), &digest.value);
    }

    fn add(&mut self, id: NodeId, position: Position, value: &str) {
        let Some((other, first)) = self.first.get(&position) else {
            self.first.insert(position.clone(), (id, value.to_string()));
            self.order.push_back(position);
            if self.order.len() > POSITIONS_MAX
                && let Some(oldest) = self.order.pop_front()
            {
                self.first.remove(&oldest);
            }
            return;
        };

        if *other == id && matches!(position, Position::Described(_)) {
            self.first.insert(position, (id, value.to_string()));
            return;
        }
        if *other != id {
            for node in [*other, id] {
                *self.comparisons.entry(node).or_default() += 1;
            }
        }
        if first != value {
            let at = match position {
                Position::Applied(group, applied) => {
                    format!("have applied {applied} entries of group {group}")
                }
                Position::Described(position) => format!("are at {position}"),
            };
            self.differences.insert(format!(
                "nodes {} and {} {at} and differ: digests {first} and {value}",
                other.0, id.0
            ));
        }
    }
}

/// Reads the digests of all nodes, again after each `pause`, until each node was compared with another one.
/// A difference ends the load.
pub(crate) fn compare(context: &RunContext<'_>, pause: Duration) {
    let RunContext { policy, nodes, digests, .. } = context;
    if nodes.ids().len() < 2 || policy.digests == DigestSource::None {
        return;
    }
    let before = lock(digests).comparisons.clone();
    for round in 0..ROUNDS_MAX {
        if round > 0 {
            thread::sleep(pause);
        }
        let mut answering = nodes.ids();
        answering.retain(|id| read(context, *id));

        let digests = lock(digests);
        let is_compared = |id: &NodeId| digests.comparisons.get(id) > before.get(id);
        if digests.has_difference() || answering.len() < 2 || answering.iter().all(is_compared) {
            break;
        }
    }
    record_differences(context);
}

/// Records the differences that have shown since the last call.
pub(crate) fn record_differences(context: &RunContext<'_>) {
    let differences = lock(context.digests).take_differences();
    differences.into_iter().for_each(|fact| context.add_failure(fact));
}

/// Adds the digest of a node by the field `digest`, and returns its position. `None` if the node has no such
/// command.
pub(crate) fn read_position(
    context: &RunContext<'_>,
    id: NodeId,
) -> Option<Result<String, String>> {
    let digest = context.nodes.system().features().digests?.digest(id)?;
    if let Ok(digest) = &digest {
        lock(context.digests).add_described(id, digest);
    }
    Some(digest.map(|digest| digest.position))
}

/// Returns whether the node has given a digest.
fn read(context: &RunContext<'_>, id: NodeId) -> bool {
    let RunContext { policy, nodes, digests, .. } = context;
    if policy.digests == DigestSource::Field {
        return matches!(read_position(context, id), Some(Ok(_)));
    }
    let Some(replicas) = nodes.status(id) else { return false };
    replicas.iter().for_each(|replica| lock(digests).add_replica(id, replica));
    true
}

#[cfg(test)]
mod tests {
    use super::*;

    fn digest(position: usize, value: &str) -> Digest {
        Digest { position: format!("revision {position}"), value: value.to_string() }
    }

    #[test]
    fn only_digests_at_the_same_position_must_be_equal() {
        let mut digests = Digests::default();
        for (node, position, value) in [(1, 7, "a"), (2, 6, "b"), (1, 8, "c"), (3, 7, "a")] {
            digests.add_described(NodeId(node), &digest(position, value));
        }
        assert!(!digests.has_difference());

        digests.add_described(NodeId(2), &digest(7, "d"));
        let detail = String::from("nodes 1 and 2 are at revision 7 and differ: digests a and d");
        assert_eq!(digests.take_differences(), [Fact::ReplicasDiffer { detail }]);
        assert_eq!(digests.take_differences(), []);
    }

    #[test]
    fn old_positions_are_forgotten() {
        let mut digests = Digests::default();
        (0..3 * POSITIONS_MAX).for_each(|at| digests.add_described(NodeId(1), &digest(at, "a")));
        assert_eq!((digests.first.len(), digests.order.len()), (POSITIONS_MAX, POSITIONS_MAX));
    }
}
