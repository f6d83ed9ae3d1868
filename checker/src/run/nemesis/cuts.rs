//! Names the targets of a fault: its nodes, and which nodes it cuts off from which.

use quorate_harness::faults::{Aim, Roles, Sides, node_names};

use crate::verdict::record::InjectedFault;

/// A fault with its present targets: `kill one: n1 (db)`.
pub(super) fn full_name(injected: &InjectedFault, roles: &Roles) -> String {
    let fault = &injected.fault;
    let nodes = if fault.names_role() || fault.isolates() { &[] } else { &injected.minority[..] };
    format!("{fault}: {}{}", targets(injected), roles.suffix(nodes))
}

/// The same without targets that only repeat its aim.
pub(super) fn short_name(injected: &InjectedFault, roles: &Roles) -> String {
    let aim = injected.fault.aim().map(|aim| aim.to_string()).unwrap_or_default();
    let is_plain = matches!(injected.fault.aim(), Some(Aim::Named(named)) if named.has_sides() && !named.needs_leader() && !named.is_of_role());
    if aim == targets(injected) || (is_plain && !injected.has_missed) {
        injected.fault.to_string()
    } else {
        full_name(injected, roles)
    }
}

/// As in `n1 n2`, or `n1 cut off from n2 n3`.
pub(super) fn targets(injected: &InjectedFault) -> String {
    if let Some(struck) = injected.record.struck.as_ref().filter(|struck| !struck.links.is_empty())
    {
        if struck.links.len() == struck.nodes.len() * (struck.nodes.len() - 1)
            && struck.nodes.len() > 1
        {
            return format!("between {}", node_names(&struck.nodes));
        }
        let all = Sides::of(&struck.links, &struck.nodes);
        return Vec::from_iter(all.iter().map(|sides| sides.join("|", "to"))).join("; ");
    }
    match injected.effect() {
        Some((nodes, effect)) if injected.fault.isolates() && !effect.cut.is_empty() => {
            describe(nodes, effect.cut.clone())
        }
        Some((nodes, _)) if !nodes.is_empty() => node_names(nodes),
        _ if injected.fault.wants_leader() && !injected.found_leader => {
            String::from("no node leads")
        }
        _ => String::from("no node is left to hit"),
    }
}

/// Describes the cut links between nodes. `first`: the nodes to name first, if there is a choice.
fn describe(first: &[u16], cuts: Vec<(u16, u16)>) -> String {
    let all = Sides::of(&cuts, first);
    Vec::from_iter(all.iter().map(|sides| sides.join("cut off from", "cannot send to"))).join("; ")
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use quorate_client::wire::NodeId;
    use quorate_harness::faults::Shape;
    use quorate_lab::proxy::Link;

    use super::*;

    fn text(shape: Shape, order: &[u16]) -> String {
        let links = shape.cuts(&Vec::from_iter(order.iter().copied().map(NodeId)));
        let pairs = links.iter().filter_map(|link| link.nodes());
        describe(order, pairs.map(|(from, to)| (from.0, to.0)).collect())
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
