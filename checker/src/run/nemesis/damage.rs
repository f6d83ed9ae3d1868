//! What the active faults leave of a cluster.

use std::collections::BTreeSet;

use quorate_client::wire::NodeId;
use quorate_harness::faults::{Blocked, Effect};

/// The nodes that do not work, and the cut links by their senders and receivers.
#[derive(Default)]
pub(super) struct Damage {
    down: BTreeSet<u16>,
    cut: BTreeSet<(u16, u16)>,
}

impl Damage {
    /// All that these faults may take away, at any time.
    pub(super) fn of<'a>(faults: impl IntoIterator<Item = &'a Blocked>) -> Damage {
        let mut damage = Damage::default();
        for blocked in faults {
            damage.down.extend(blocked.nodes.iter().map(|node| node.0));
            let links = blocked.links.iter().filter_map(|link| link.nodes());
            damage.cut.extend(links.map(|(from, to)| (from.0, to.0)));
        }
        damage
    }

    pub(super) fn add(&mut self, nodes: &[u16], effect: &Effect) {
        if effect.state.is_some() {
            self.down.extend(nodes);
        }
        self.cut.extend(&effect.cut);
    }

    /// Whether some member reaches `quorum` members, itself included, in both directions.
    pub(super) fn leaves(&self, members: &[NodeId], quorum: usize) -> bool {
        let reached =
            |one: &NodeId| members.iter().filter(|other| self.connects(one.0, other.0)).count();
        members.iter().any(|one| reached(one) >= quorum)
    }

    /// For each part of `nodes` in which all work and reach each other: the nodes outside that part.
    pub(super) fn losses(&self, nodes: &[NodeId]) -> impl Iterator<Item = Vec<u16>> {
        nodes.iter().filter_map(|centre| {
            let (left, lost): (Vec<u16>, Vec<u16>) =
                nodes.iter().map(|node| node.0).partition(|node| self.connects(centre.0, *node));
            let is_whole =
                left.iter().all(|one| left.iter().all(|other| self.connects(*one, *other)));
            (is_whole && !left.is_empty()).then_some(lost)
        })
    }

    /// Whether no message passes between `lost` and the other `nodes`.
    pub(crate) fn isolates(&self, lost: &[u16], nodes: &[NodeId]) -> bool {
        let mut left = nodes.iter().map(|node| node.0).filter(|node| !lost.contains(node));
        left.all(|one| {
            lost.iter().all(|other| !self.passes(one, *other) && !self.passes(*other, one))
        })
    }

    fn connects(&self, one: u16, other: u16) -> bool {
        self.passes(one, other) && self.passes(other, one)
    }

    fn passes(&self, from: u16, to: u16) -> bool {
        !self.down.contains(&from) && !self.down.contains(&to) && !self.cut.contains(&(from, to))
    }
}

#[cfg(test)]
mod tests {
    use quorate_harness::faults::Fault;
    use quorate_lab::proxy::Link;

    use super::*;

    #[test]
    fn quorum_needs_working_nodes_and_links_in_both_directions() {
        let all: Vec<NodeId> = (1..=3).map(NodeId).collect();
        let link = |from, to| Link::between(NodeId(from), NodeId(to));
        let [ring, kill]: [Fault; 2] =
            serde_json::from_str(r#"[{"partition":"majorities-ring"},{"kill":"one"}]"#)
                .expect("two faults");
        let cut = |links: &[Link]| ring.blocks(all.clone(), links.to_vec());
        let kill = |count: usize| kill.blocks(all[..count].to_vec(), vec![]);
        let of = |blocked: Vec<Blocked>| Damage::of(&blocked).leaves(&all, 2);
        assert!(of(vec![]));
        assert!(of(vec![cut(&[link(1, 2), link(1, 3)])]), "2 and 3 are a quorum");
        assert!(of(vec![cut(&[link(1, 2), link(2, 3)])]), "1 and 3 are a quorum");
        assert!(!of(vec![cut(&[link(1, 2), link(2, 3), link(3, 1)])]), "a ring of one-way links");
        assert!(of(vec![kill(1)]));
        assert!(!of(vec![kill(2)]));
        assert!(!of(vec![kill(1), cut(&[link(2, 3)])]), "each fault alone would leave a quorum");
        let four: Vec<NodeId> = (1..=4).map(NodeId).collect();
        assert!(!Damage::of(&[kill(2)]).leaves(&four, 3), "half is not a quorum");
    }
}
