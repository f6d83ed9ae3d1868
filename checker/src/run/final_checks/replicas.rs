//! Compares the states of replicas that report digests of them.

use std::collections::{BTreeMap, BTreeSet};
use std::thread;
use std::time::Instant;

use quorate_client::wire::NodeId;
use quorate_harness::nodes::Replica;

use super::{FinalChecks, POLL_INTERVAL, TIMEOUT};
use crate::run::replicas::digests::Digests;
use crate::verdict::record::Fact;

/// Waits until all replicas of each group vote and have applied the same number of entries, and
/// compares their states. Replicas that have applied the same number must have the same state at any
/// time.
pub(super) fn compare(checks: &FinalChecks<'_>) {
    let context = checks.context;
    let deadline = Instant::now() + TIMEOUT;
    let replicas = context.nodes.system().groups().iter().map(Vec::len).sum();
    let mut seen = Comparison { replicas, ..Comparison::default() };
    loop {
        let nodes = context.nodes.ids().into_iter();
        seen.add_round(nodes.map(|id| (id, context.nodes.status(id))));
        if checks.is_cancelled() && !seen.digests.has_difference() {
            return;
        }
        let is_settled = seen.is_even() && seen.without_vote.is_none();
        if is_settled || seen.digests.has_difference() || Instant::now() >= deadline {
            break;
        }
        thread::sleep(POLL_INTERVAL);
    }

    for fact in seen.facts() {
        if fact == Fact::ReplicasCompared {
            context.facts.add(fact);
        } else {
            context.add_failure(fact);
        }
    }
}

/// States of replicas, collected in several rounds.
#[derive(Default)]
struct Comparison {
    /// Number of replicas in all groups.
    replicas: usize,
    digests: Digests,
    /// Number of applied entries by group and node, in the latest round.
    applied: BTreeMap<u64, BTreeMap<NodeId, u64>>,
    /// Nodes that did not reply in the latest round.
    silent: Vec<u16>,
    /// A node and a group in which it did not vote in the latest round.
    without_vote: Option<(NodeId, u64)>,
    /// Whether a digest was missing in the latest round.
    lacks_digests: bool,
}

impl Comparison {
    /// Adds the next round of replies; `None` if a node does not reply.
    fn add_round(&mut self, nodes: impl Iterator<Item = (NodeId, Option<Vec<Replica>>)>) {
        self.applied.clear();
        self.silent.clear();
        self.without_vote = None;
        self.lacks_digests = false;
        for (id, replicas) in nodes {
            if replicas.is_none() {
                self.silent.push(id.0);
            }
            for replica in replicas.unwrap_or_default() {
                self.add(id, replica);
            }
        }
    }

    fn add(&mut self, id: NodeId, replica: Replica) {
        if !replica.votes {
            self.without_vote.get_or_insert((id, replica.group));
        }
        self.applied.entry(replica.group).or_default().insert(id, replica.applied);
        self.lacks_digests |= replica.digest.is_none();
        self.digests.add_replica(id, &replica);
    }

    /// Whether all replicas were reported, and those of each group have applied the same number of
    /// entries.
    fn is_even(&self) -> bool {
        let is_even = |of: &BTreeMap<NodeId, u64>| of.values().collect::<BTreeSet<_>>().len() == 1;
        let reported: usize = self.applied.values().map(BTreeMap::len).sum();
        reported == self.replicas && self.applied.values().all(is_even)
    }

    fn facts(mut self) -> Vec<Fact> {
        let mut facts = Vec::new();
        if self.is_even() && !self.lacks_digests {
            facts.push(Fact::ReplicasCompared);
        }
        if self.digests.has_difference() {
            // The comparison has ended early, so the other replicas may not have caught up.
            facts.extend(self.digests.take_differences());
            return facts;
        }

        if let Some((id, group)) = self.without_vote {
            facts.push(Fact::ReplicaDoesNotVote { node: id.0, group });
        }
        if !self.is_even() {
            let detail = format!(
                "replicas differ in progress {} s after healing: applied {:?}, no reply from {:?}",
                TIMEOUT.as_secs(),
                self.applied,
                self.silent
            );
            facts.push(Fact::ReplicasLag { detail });
        }
        facts
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    type NodeStatus = Option<Vec<Replica>>;

    fn replica(applied: u64, digest: &str) -> Replica {
        let digest = Some(digest.to_string());
        Replica { group: 0, leads: false, votes: true, ballot: String::new(), applied, digest }
    }

    fn node(applied: u64, digest: &str) -> NodeStatus {
        Some(vec![replica(applied, digest)])
    }

    /// The facts about two nodes that report these states, one round after another.
    fn facts(rounds: &[[NodeStatus; 2]]) -> Vec<Fact> {
        let mut seen = Comparison { replicas: 2, ..Comparison::default() };
        for round in rounds {
            seen.add_round((1..).map(NodeId).zip(round.clone()));
        }
        seen.facts()
    }

    #[test]
    fn replicas_with_equal_progress_must_have_equal_states() {
        assert_eq!(facts(&[[node(7, "a"), node(7, "a")]]), [Fact::ReplicasCompared]);
        let found = facts(&[[node(7, "a"), node(7, "b")]]);
        let [_, Fact::ReplicasDiffer { detail }] = &found[..] else { panic!("{found:?}") };
        assert!(detail.starts_with("nodes 1 and 2 have applied 7 entries of group 0"));
    }

    #[test]
    fn state_is_compared_with_earlier_ones_of_other_nodes() {
        let found = facts(&[[node(7, "a"), node(6, "b")], [node(8, "c"), node(7, "d")]]);
        assert!(matches!(found[..], [Fact::ReplicasDiffer { .. }]), "{found:?}");
    }

    #[test]
    fn learner_is_reported() {
        let learner = Some(vec![Replica { votes: false, ..replica(7, "a") }]);
        let found = facts(&[[learner, node(7, "a")]]);
        assert!(found.contains(&Fact::ReplicaDoesNotVote { node: 1, group: 0 }), "{found:?}");
    }

    #[test]
    fn replica_that_is_silent_missing_or_behind_is_reported() {
        for (other, words) in [
            (None, "no reply from [2]"),
            (Some(Vec::new()), "differ in progress"),
            (node(6, "b"), "differ in progress"),
        ] {
            let found = facts(&[[node(7, "a"), other]]);
            let [Fact::ReplicasLag { detail }] = &found[..] else { panic!("{found:?}") };
            assert!(detail.contains(words), "{detail}");
        }
    }

    #[test]
    fn replica_without_a_digest_is_not_compared() {
        let other = Some(vec![Replica { digest: None, ..replica(7, "a") }]);
        assert_eq!(facts(&[[node(7, "a"), other]]), []);
    }
}
