//! Names the targets of a fault: its nodes, and which nodes it cuts off from which.

use std::collections::{BTreeMap, BTreeSet};

use quorate_client::wire::NodeId;

use crate::faults::Fault;
use crate::proxy::{Endpoint, Link};

/// Pairs of a sender and a receiver.
type Cuts = BTreeSet<(NodeId, NodeId)>;

/// Describes the targets of a fault that started with these nodes and links: `n1 n2`, or
/// `n1 cut off from n2 n3`.
pub(super) fn targets(fault: &Fault, nodes: &[NodeId], links: &[Link]) -> String {
    if fault.isolates() && !links.is_empty() { describe(nodes, links) } else { names(nodes) }
}

/// Describes the cut links between nodes. `first`: the nodes to name first, if there is a choice.
fn describe(first: &[NodeId], links: &[Link]) -> String {
    let ends = links.iter().filter_map(|link| match (link.from, link.to) {
        (Endpoint::Node(from), Endpoint::Node(to)) => Some((from, to)),
        _ => None,
    });
    let cuts: Cuts = ends.collect();
    let (mut both_ways, mut one_way): (Cuts, Cuts) =
        cuts.iter().partition(|(from, to)| cuts.contains(&(*to, *from)));
    let mut parts = Vec::new();
    for (cuts, words) in [(&mut both_ways, "cut off from"), (&mut one_way, "cannot send to")] {
        while let Some((senders, receivers)) = widest(first, cuts) {
            let is_named = |from, to| senders.contains(from) && receivers.contains(to);
            let kept = cuts.iter().filter(|(from, to)| !is_named(from, to) && !is_named(to, from));
            *cuts = kept.copied().collect();
            parts.push(format!("{} {words} {}", names(&senders), names(&receivers)));
        }
    }
    parts.join("; ")
}

/// Returns the most receivers that one sender has in `cuts`, after all senders that have the same
/// ones. `None` if there are no cuts.
fn widest(first: &[NodeId], cuts: &Cuts) -> Option<(Vec<NodeId>, Vec<NodeId>)> {
    let mut receivers: BTreeMap<NodeId, Vec<NodeId>> = BTreeMap::new();
    cuts.iter().for_each(|(from, to)| receivers.entry(*from).or_default().push(*to));
    let all = first.iter().chain(receivers.keys()).filter_map(|node| receivers.get(node));
    // Of equal ones, this returns the last.
    let most = all.rev().max_by_key(|nodes| nodes.len())?;
    let senders = receivers.iter().filter(|(_, nodes)| *nodes == most);
    Some((senders.map(|(node, _)| *node).collect(), most.clone()))
}

fn names(nodes: &[NodeId]) -> String {
    nodes.iter().map(|node| format!("n{}", node.0)).collect::<Vec<String>>().join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::faults::Shape;

    fn text(shape: Shape, order: &[u16]) -> String {
        let order: Vec<NodeId> = order.iter().copied().map(NodeId).collect();
        describe(&order, &shape.cuts(&order))
    }

    #[test]
    fn partition_names_both_sides_of_each_cut() {
        for (shape, order, expected) in [
            (Shape::Minority, &[2, 3, 1][..], "n2 cut off from n1 n3"),
            (Shape::Minority, &[4, 2, 1, 3, 5], "n2 n4 cut off from n1 n3 n5"),
            (Shape::Halves, &[3, 4, 1, 2], "n3 n4 cut off from n1 n2"),
            (Shape::Bridge, &[1, 3, 2], "n3 cut off from n2"),
            (Shape::OneWayIn, &[2, 1, 3], "n1 n3 cannot send to n2"),
            (Shape::OneWayOut, &[2, 1, 3], "n2 cannot send to n1 n3"),
            (Shape::QuorumLoss, &[1, 2, 3, 4], "n1 cut off from n3 n4; n3 cut off from n4"),
            (
                Shape::MajoritiesRing,
                &[1, 2, 3],
                "n1 cannot send to n3; n2 cannot send to n1; n3 cannot send to n2",
            ),
        ] {
            assert_eq!(text(shape, order), expected, "{shape}");
        }
    }

    #[test]
    fn description_has_exactly_the_links_of_each_shape() {
        let nodes = |text: &str| -> Vec<NodeId> {
            text.split(' ').map(|name| NodeId(name[1..].parse().expect("a number"))).collect()
        };
        for (shape, count) in Shape::ALL.iter().flat_map(|shape| (3..=8).map(move |n| (*shape, n)))
        {
            let (order, mut links) = (Vec::from_iter(1..=count), BTreeSet::new());
            for part in text(shape, &order).split("; ") {
                let both_ways = part.split_once(" cut off from ");
                let (from, to) = both_ways.or(part.split_once(" cannot send to ")).expect("a cut");
                for from in nodes(from) {
                    let there = nodes(to).into_iter().map(|to| Link::between(from, to));
                    links.extend(there.clone());
                    links.extend(there.map(Link::back).filter(|_| both_ways.is_some()));
                }
            }
            let order: Vec<NodeId> = order.into_iter().map(NodeId).collect();
            assert_eq!(links, BTreeSet::from_iter(shape.cuts(&order)), "{shape} of {count}");
        }
    }
}
