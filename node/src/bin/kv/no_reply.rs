//! The end of a message about nodes that do not reply: the addresses that `kv` has tried, and the
//! next step.

use quorate_client::config::{Cluster, Node, is_unresolved};
use quorate_client::wire::NodeId;

use super::{Kv, complain};

/// The largest number of nodes that a message names.
const NAMED_MAX: usize = 8;

impl Kv {
    /// Prints one of the texts below beside a JSON result, which has no field for it. Only once: a
    /// program that keeps `kv` open may never read standard error, whose pipe would fill.
    pub(crate) fn complain_once(&self, text: String) {
        if !self.has_complained.replace(true) {
            complain(text);
        }
    }
}

/// Returns the text for a request that any leader could have served.
pub(crate) fn of_leader(cluster: &Cluster) -> String {
    format!(
        "tried {}; check that a majority of the nodes runs, or all in a new cluster, and that {} has \
         their addresses; see: kv status",
        listed(cluster.all_nodes()),
        cluster.file.display()
    )
}

/// Returns the text for requests to these nodes, which `cluster` must have.
pub(crate) fn of_nodes(cluster: &Cluster, ids: &[NodeId]) -> String {
    format!(
        "tried {}; check that a node runs at each address, and that UDP reaches it",
        listed(cluster.all_nodes().filter(|node| ids.contains(&node.id)))
    )
}

/// Returns the nodes with their addresses, as in "n1 at 10.0.0.1:7001, n2 at 10.0.0.2:7001".
pub(crate) fn listed<'a>(nodes: impl Iterator<Item = &'a Node>) -> String {
    let mut names = Vec::from_iter(nodes.map(|Node { id, address }| {
        if is_unresolved(*address) {
            format!("{id} (its host name does not resolve)")
        } else {
            format!("{id} at {address}")
        }
    }));
    if names.len() > NAMED_MAX {
        names[NAMED_MAX] = format!("and {} more", names.len() - NAMED_MAX);
        names.truncate(NAMED_MAX + 1);
    }
    names.join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn node(id: u16, ip: [u8; 4]) -> Node {
        Node { id: NodeId(id), address: (ip, 7_000 + id).into() }
    }

    #[test]
    fn node_without_an_address_is_listed_with_the_reason() {
        let nodes = [node(1, [10, 0, 0, 1]), node(2, [0; 4])];
        let expected = "n1 at 10.0.0.1:7001, n2 (its host name does not resolve)";
        assert_eq!(listed(nodes.iter()), expected);
    }

    #[test]
    fn long_list_is_cut() {
        let nodes = Vec::from_iter((1..=11).map(|id| node(id, [10, 0, 0, 1])));
        assert!(listed(nodes[..8].iter()).ends_with("n8 at 10.0.0.1:7008"));
        assert!(listed(nodes.iter()).ends_with("n8 at 10.0.0.1:7008, and 3 more"));
    }
}
