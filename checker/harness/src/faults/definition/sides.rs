//! Groups links between nodes into few pairs of sides, as people name them.

use std::collections::{BTreeMap, BTreeSet};

/// Pairs of a sender and a receiver.
type Pairs = BTreeSet<(u16, u16)>;

/// All links from some nodes to others.
#[allow(missing_docs, reason = "the names say all")]
pub struct Sides {
    pub senders: Vec<u16>,
    pub receivers: Vec<u16>,
    /// If not, the links back are included.
    pub is_one_way: bool,
}

impl Sides {
    /// Each link is in one of the results. `first`: the nodes to name first, if there is a choice.
    pub fn of(links: &[(u16, u16)], first: &[u16]) -> Vec<Sides> {
        let (both_ways, one_way): (Pairs, Pairs) =
            links.iter().partition(|(from, to)| links.contains(&(*to, *from)));
        let mut all = Vec::new();
        for (mut left, is_one_way) in [(both_ways, false), (one_way, true)] {
            while let Some((senders, receivers)) = widest(first, &left) {
                let is_named =
                    |from: &u16, to: &u16| senders.contains(from) && receivers.contains(to);
                left.retain(|(from, to)| !is_named(from, to) && !is_named(to, from));
                all.push(Sides { senders, receivers, is_one_way });
            }
        }
        all
    }

    /// The names of both sides, with these words between them.
    pub fn join(&self, both_ways: &str, one_way: &str) -> String {
        let words = if self.is_one_way { one_way } else { both_ways };
        format!("{} {words} {}", node_names(&self.senders), node_names(&self.receivers))
    }
}

/// As in `n1 n3`.
pub fn node_names(nodes: &[u16]) -> String {
    Vec::from_iter(nodes.iter().map(|node| format!("n{node}"))).join(" ")
}

/// Returns the most receivers that one sender has in `links`, after all senders that have the same
/// ones. `None` if there are no links.
fn widest(first: &[u16], links: &Pairs) -> Option<(Vec<u16>, Vec<u16>)> {
    let mut receivers: BTreeMap<u16, Vec<u16>> = BTreeMap::new();
    links.iter().for_each(|(from, to)| receivers.entry(*from).or_default().push(*to));
    let all = first.iter().chain(receivers.keys()).filter_map(|node| receivers.get(node));
    // Of equal ones, this returns the last.
    let most = all.rev().max_by_key(|nodes| nodes.len())?;
    let senders = receivers.iter().filter(|(_, nodes)| *nodes == most);
    Some((senders.map(|(node, _)| *node).collect(), most.clone()))
}
