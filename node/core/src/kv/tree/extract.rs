//! Some pairs of a tree, which outlive their removal from it.
//!
//! An extract shares each leaf of which it has all pairs, so that of a span takes almost no memory of its own. A
//! copy of the whole tree would be simpler, but would also keep the old values of all other keys.

use alloc::sync::Arc;
use alloc::vec::Vec;
use core::mem;

use super::super::leaf::{Leaf, NewValue, Value};
use super::{COUNT_MAX, Node, Tree};

/// Invariant: the keys ascend; all nodes are leaves, and none is empty.
#[derive(Clone, Default)]
pub(in super::super) struct Extract {
    leaves: Vec<Arc<Node>>,
    count: usize,
    size_bytes: u64,
}

impl Extract {
    /// Returns the pairs with these keys, which must ascend and be in `tree`.
    pub(crate) fn of<'a>(tree: &Tree, keys: impl Iterator<Item = &'a [u8]>) -> Extract {
        let mut extract = Extract::default();
        let mut keys = keys.peekable();
        let mut positions = Vec::with_capacity(COUNT_MAX);
        while let Some(first) = keys.peek() {
            let (node, end) = tree.leaf_node(first);
            let leaf = as_leaf(node);
            positions.clear();
            while let Some(key) = keys.next_if(|key| end.is_none_or(|end| **key < **end)) {
                positions.push(leaf.find(key).expect("the tree has each key"));
            }

            if positions.len() == leaf.count() {
                pairs_of(node).for_each(|(key, value)| extract.count(key, value.bytes()));
                extract.leaves.push(node.clone());
            } else {
                for (key, value) in positions.iter().map(|at| leaf.pair(*at)) {
                    extract.push(key, value);
                }
            }
        }
        extract
    }

    /// Adds a pair whose key follows all others.
    pub(crate) fn push(&mut self, key: &[u8], value: impl NewValue) {
        self.count(key, value.as_bytes());
        let last = self.leaves.last_mut().and_then(Arc::get_mut);
        match last {
            Some(Node::Leaf(leaf)) if leaf.count() < COUNT_MAX => {
                leaf.insert(leaf.count(), key, value);
            }
            _ => {
                let mut leaf = Leaf::default();
                leaf.insert(0, key, value);
                self.leaves.push(Arc::new(Node::Leaf(leaf)));
            }
        }
    }

    /// The number of pairs.
    pub(crate) fn len(&self) -> usize {
        self.count
    }

    /// The size of all keys and values.
    pub(crate) fn size_bytes(&self) -> u64 {
        self.size_bytes
    }

    /// Returns all pairs, in order.
    pub(crate) fn pairs(&self) -> impl DoubleEndedIterator<Item = (&[u8], Value<'_>)> {
        self.leaves.iter().flat_map(|node| pairs_of(node))
    }

    /// Returns the pairs from key `from` on, in order.
    pub(crate) fn pairs_from<'a>(
        &'a self,
        from: &[u8],
    ) -> impl Iterator<Item = (&'a [u8], Value<'a>)> + use<'a> {
        let later = self.leaves.partition_point(|node| as_leaf(node).pair(0).0 <= from);
        let leaves = &self.leaves[later.saturating_sub(1)..];
        let mut skipped = leaves.first().map_or(0, |node| as_leaf(node).rank(from));
        leaves.iter().flat_map(move |node| pairs_of(node).skip(mem::take(&mut skipped)))
    }

    fn count(&mut self, key: &[u8], value: &[u8]) {
        self.count += 1;
        self.size_bytes += (key.len() + value.len()) as u64;
    }
}

pub(super) fn as_leaf(node: &Node) -> &Leaf {
    match node {
        Node::Leaf(leaf) => leaf,
        Node::Branch(_) => unreachable!("the caller has a leaf"),
    }
}

fn pairs_of(node: &Node) -> impl DoubleEndedIterator<Item = (&[u8], Value<'_>)> {
    let leaf = as_leaf(node);
    (0..leaf.count()).map(|at| leaf.pair(at))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::random::Random;

    fn numbered(count: u16) -> Tree {
        let mut tree = Tree::default();
        for number in 0..count {
            let value = [number as u8; 200];
            tree.set(&number.to_be_bytes(), &value[..usize::from(number % 200)], |_| ());
        }
        tree
    }

    #[test]
    fn extract_keeps_the_chosen_pairs_after_their_removal() {
        let mut random = Random::seeded();
        for percent in [0, 5, 50, 98, 100] {
            let original = numbered(1_000);
            let chosen: Vec<_> =
                original.pairs_from(&[]).filter(|_| random.below(100) < percent).collect();
            let mut tree = numbered(1_000);
            let extract = Extract::of(&tree, chosen.iter().map(|(key, _)| *key));
            chosen.iter().for_each(|(key, _)| tree.remove(key, |_| ()));

            assert_eq!(extract.len(), chosen.len());
            for from in (0..1_010u16).step_by(7).map(u16::to_be_bytes) {
                let found = extract.pairs_from(&from).map(|(key, value)| (key, value.bytes()));
                assert!(found.eq(chosen.iter().copied().filter(|(key, _)| **key >= from[..])));
            }
        }
    }

    #[test]
    fn extract_of_a_span_copies_only_the_leaves_at_its_ends() {
        let tree = numbered(10_000);
        let keys = tree.pairs_from(&[0, 50]).take(9_000).map(|(key, _)| key);
        let extract = Extract::of(&tree, keys);
        assert_eq!(extract.leaves.iter().filter(|node| Arc::strong_count(node) == 1).count(), 2);
    }
}
