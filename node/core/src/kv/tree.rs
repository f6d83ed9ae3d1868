//! An ordered map of byte strings: a B+ tree whose copies share their nodes. A change first copies
//! the shared nodes on its path.
//!
//! A general map such as `imbl::OrdMap` needs an allocation for each value. With a million keys,
//! nearly each comparison, and each pair of a node that is copied or encoded, then misses the cache.

mod extract;

use alloc::sync::Arc;
use alloc::vec::Vec;
use core::hint::black_box;
use core::{fmt, iter, mem};

use super::key::{Key, Probe};
use super::leaf::{self, Leaf, NewValue, Value};
pub(super) use extract::Extract;

/// The most pairs of a leaf, and children of a branch.
const COUNT_MAX: usize = 32;
/// A node is joined with a neighbour when a removal leaves it with fewer pairs or children.
const COUNT_MIN: usize = 8;

const _: () = assert!(COUNT_MAX + COUNT_MIN <= leaf::CAPACITY, "a joined leaf is split afterwards");

/// Invariant: all leaves have the same depth. Each node has at most `COUNT_MAX` pairs or children
/// and, except for the root and the last leaf, at least `COUNT_MIN`. Only the root may be empty.
#[derive(Clone, Default)]
pub(super) struct Tree {
    root: Arc<Node>,
    count: usize,
}

#[derive(Clone)]
#[allow(clippy::large_enum_variant, reason = "most nodes are leaves; a box costs a cache miss")]
enum Node {
    Leaf(Leaf),
    Branch(Vec<Child>),
}

/// Invariant: the keys in `node` are at least `from`, and less than the `from` of the next child.
/// The first child has the `from` of its branch, which is empty for the root.
#[derive(Clone)]
struct Child {
    from: Key,
    node: Arc<Node>,
}

impl Tree {
    /// The number of keys.
    pub(super) fn len(&self) -> usize {
        self.count
    }

    pub(super) fn get(&self, key: &[u8]) -> Option<Value<'_>> {
        self.pair(key).map(|(_, value)| value)
    }

    /// As [`Tree::get`], with the key as the tree stores it.
    pub(super) fn pair(&self, key: &[u8]) -> Option<(&[u8], Value<'_>)> {
        let (leaf, _) = self.leaf(key);
        leaf.find(key).map(|at| leaf.pair(at))
    }

    /// The number of keys from `from` on, and below `to` if there is one, which must not be less than `from`.
    pub(super) fn count_between(&self, from: &[u8], to: Option<&[u8]>) -> usize {
        let last = to.map(|to| (self.leaf(to).0, to));
        let is_before = |leaf: &&Leaf| last.is_none_or(|(last, _)| !core::ptr::eq(*leaf, last));
        let whole: usize = self.leaves_from(from).take_while(is_before).map(Leaf::count).sum();
        whole + last.map_or(0, |(last, to)| last.rank(to)) - self.leaf(from).0.rank(from)
    }

    /// Sets the value of `key`. If it has one, passes that to `replaced` first.
    pub(super) fn set(
        &mut self,
        key: &[u8],
        value: impl NewValue,
        replaced: impl FnOnce(Value<'_>),
    ) {
        self.count += 1;
        let right = Arc::make_mut(&mut self.root).set(Probe::new(key), value, true, |old| {
            self.count -= 1;
            replaced(old);
        });
        if let Some(right) = right {
            let left = Child { from: Key::from(&[][..]), node: self.root.clone() };
            self.root = Arc::new(Node::Branch([left, right].into()));
        }
    }

    /// Removes `key`. If it has a value, passes that to `removed` first.
    pub(super) fn remove(&mut self, key: &[u8], removed: impl FnOnce(Value<'_>)) {
        let Some(value) = self.get(key) else {
            return;
        };
        removed(value);
        self.count -= 1;
        Arc::make_mut(&mut self.root).remove(Probe::new(key));
        if let Node::Branch(children) = &*self.root
            && let [only] = &children[..]
        {
            self.root = only.node.clone();
        }
    }

    /// Loads the pairs of the first keys into the cache of the processor. It searches for them level by
    /// level, so that the processor waits for the memory of all of them at the same time.
    pub(crate) fn prefetch<'a>(&self, keys: impl Iterator<Item = &'a [u8]>) {
        let mut searches: Vec<_> = keys.map(|key| (Probe::new(key), &*self.root)).collect();
        while let Some((_, Node::Branch(_))) = searches.first() {
            for (probe, node) in &mut searches {
                let Node::Branch(children) = node else { unreachable!("leaves have one depth") };
                *node = &children[position(children, *probe)].node;
            }
            for (_, node) in &searches {
                black_box(match node {
                    Node::Leaf(leaf) => leaf.touch(),
                    Node::Branch(children) => children.len(),
                });
            }
            for (_, node) in &searches {
                if let Node::Branch(children) = node {
                    black_box(children.iter().step_by(2).filter(|it| it.from.is_short()).count());
                }
            }
        }
        let places: Vec<&[u8]> = searches
            .iter()
            .filter_map(|(probe, node)| match node {
                Node::Leaf(leaf) => leaf.candidate(probe.key),
                Node::Branch(_) => None,
            })
            .collect();
        for place in places {
            black_box((place.first().copied(), place.last().copied()));
        }
    }

    /// Returns the pairs from key `from` on, in order.
    pub(crate) fn pairs_from(&self, from: &[u8]) -> impl Iterator<Item = (&[u8], &[u8])> {
        self.values_from(from).map(|(key, value)| (key, value.bytes()))
    }

    /// As [`Tree::pairs_from`], with values that can be shared.
    pub(crate) fn values_from<'a>(
        &'a self,
        from: &[u8],
    ) -> impl Iterator<Item = (&'a [u8], Value<'a>)> + use<'a> {
        let mut skipped = self.leaf(from).0.rank(from);
        self.leaves_from(from).flat_map(move |leaf| {
            (mem::take(&mut skipped)..leaf.count()).map(move |at| leaf.pair(at))
        })
    }

    /// Passes the pairs to `put`, in order and encoded as in an image.
    pub(super) fn encode(&self, put: &mut dyn FnMut(&[u8])) {
        self.leaves_from(&[]).for_each(|leaf| leaf.encode(put));
    }

    fn leaves_from<'a>(&'a self, from: &[u8]) -> impl Iterator<Item = &'a Leaf> + use<'a> {
        let next = |(_, next): &(_, Option<&Key>)| next.map(|next| self.leaf(next));
        iter::successors(Some(self.leaf(from)), next).map(|(leaf, _)| leaf)
    }

    /// Returns the leaf to which `key` belongs, and the lower bound of the next leaf.
    fn leaf(&self, key: &[u8]) -> (&Leaf, Option<&Key>) {
        let (node, next) = self.leaf_node(key);
        (extract::as_leaf(node), next)
    }

    /// As [`Tree::leaf`], with a node that can be shared.
    fn leaf_node(&self, key: &[u8]) -> (&Arc<Node>, Option<&Key>) {
        let (mut node, mut next, key) = (&self.root, None, Probe::new(key));
        while let Node::Branch(children) = &**node {
            let at = position(children, key);
            next = children.get(at + 1).map(|child| &child.from).or(next);
            node = &children[at].node;
        }
        (node, next)
    }
}

/// Compares the pairs, because the shape of a tree depends on the order of its changes.
impl PartialEq for Tree {
    fn eq(&self, other: &Tree) -> bool {
        Arc::ptr_eq(&self.root, &other.root)
            || self.count == other.count && self.pairs_from(&[]).eq(other.pairs_from(&[]))
    }
}

impl Eq for Tree {}

impl fmt::Debug for Tree {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self.pairs_from(&[])).finish()
    }
}

impl Default for Node {
    fn default() -> Node {
        Node::Leaf(Leaf::default())
    }
}

impl Node {
    fn count(&self) -> usize {
        match self {
            Node::Leaf(leaf) => leaf.count(),
            Node::Branch(children) => children.len(),
        }
    }

    /// As [`Tree::set`]. Returns the right part of this node, if it had to be split.
    /// `is_last`: whether no node has greater keys.
    fn set(
        &mut self,
        probe: Probe<'_>,
        value: impl NewValue,
        is_last: bool,
        replaced: impl FnOnce(Value<'_>),
    ) -> Option<Child> {
        let key = probe.key;
        match self {
            Node::Leaf(leaf) => {
                if let Some(at) = leaf.find(key) {
                    replaced(leaf.pair(at).1);
                    leaf.replace(at, key, value);
                    return None;
                }
                let at = leaf.rank(key);
                leaf.insert(at, key, value);
                // Ascending keys, as in an image, leave full leaves behind instead of half-full ones.
                if is_last && at == COUNT_MAX {
                    return Some(self.split_off(at));
                }
            }
            Node::Branch(children) => {
                let at = position(children, probe);
                let is_last = is_last && at + 1 == children.len();
                let child = Arc::make_mut(&mut children[at].node);
                let right = child.set(probe, value, is_last, replaced)?;
                children.insert(at + 1, right);
            }
        }
        self.split_if_overfull()
    }

    /// Removes `key`, which must be present.
    fn remove(&mut self, key: Probe<'_>) {
        match self {
            Node::Leaf(leaf) => leaf.remove(leaf.find(key.key).expect("the caller has found it")),
            Node::Branch(children) => {
                let at = position(children, key);
                let child = Arc::make_mut(&mut children[at].node);
                child.remove(key);
                if child.count() < COUNT_MIN {
                    join(children, at.max(1));
                }
            }
        }
    }

    fn split_if_overfull(&mut self) -> Option<Child> {
        (self.count() > COUNT_MAX).then(|| self.split_off(self.count() / 2))
    }

    fn split_off(&mut self, at: usize) -> Child {
        let (from, node) = match self {
            Node::Leaf(leaf) => (leaf.pair(at).0.into(), Node::Leaf(leaf.split_off(at))),
            Node::Branch(children) => {
                let right = children.split_off(at);
                children.shrink_to_fit();
                (right[0].from.clone(), Node::Branch(right))
            }
        };
        Child { from, node: Arc::new(node) }
    }
}

/// Returns the position of the child to which `key` belongs.
fn position(children: &[Child], key: Probe<'_>) -> usize {
    children[1..].partition_point(|child| key.is_from(&child.from))
}

/// Joins the child at `at` with the one before it, and splits the result evenly if it is too large.
fn join(children: &mut Vec<Child>, at: usize) {
    let right = children.remove(at);
    let left = Arc::make_mut(&mut children[at - 1].node);
    match (&mut *left, &*right.node) {
        (Node::Leaf(left), Node::Leaf(right)) => left.extend(right, 0),
        (Node::Branch(left), Node::Branch(right)) => left.extend_from_slice(right),
        _ => unreachable!("all leaves have the same depth"),
    }
    if let Some(right) = left.split_if_overfull() {
        children.insert(at, right);
    }
}

#[cfg(test)]
mod tests {
    use super::super::key::SHORT_BYTES_MAX;
    use super::super::leaf::SMALL_BYTES_MAX;
    use super::*;
    use crate::bytes::put_bytes;
    use crate::random::Random;
    use std::collections::BTreeMap;

    /// A tree, and a map of the standard library that gets the same changes.
    #[derive(Clone, Default)]
    struct Twins {
        tree: Tree,
        expected: BTreeMap<Vec<u8>, Vec<u8>>,
    }

    impl Twins {
        fn set(&mut self, key: &[u8], value: &[u8]) {
            let mut old = None;
            self.tree.set(key, value, |value| old = Some(value.bytes().to_vec()));
            assert_eq!(old, self.expected.insert(key.to_vec(), value.to_vec()));
            assert_eq!(self.tree.get(key).map(Value::shared).as_deref(), Some(value));
        }

        fn remove(&mut self, key: &[u8]) {
            let mut old = None;
            self.tree.remove(key, |value| old = Some(value.bytes().to_vec()));
            assert_eq!(old, self.expected.remove(key));
            assert!(self.tree.get(key).is_none());
        }

        /// Checks the content and the invariants. Returns the depth of the tree.
        fn check(&self) -> usize {
            assert_eq!(self.tree.len(), self.expected.len());
            let (mut image, mut expected) = (Vec::new(), Vec::new());
            self.tree.encode(&mut |bytes| image.extend_from_slice(bytes));
            for (key, value) in &self.expected {
                assert_eq!(self.tree.get(key).map(Value::bytes), Some(&value[..]));
                put_bytes(&mut expected, key);
                put_bytes(&mut expected, value);
            }
            assert!(image == expected, "the images differ");
            self.check_pairs_from(&[], usize::MAX);
            depth(&self.tree.root, &[], None, 0)
        }

        fn check_pairs_from(&self, from: &[u8], count: usize) {
            let expected = self.expected.range(from.to_vec()..);
            let expected = expected.map(|(key, value)| (&key[..], &value[..]));
            assert!(self.tree.pairs_from(from).take(count).eq(expected.take(count)), "{from:?}");
        }
    }

    /// Checks a node whose keys must be in `from..to`, and returns its depth.
    fn depth(node: &Node, from: &[u8], to: Option<&[u8]>, count_min: usize) -> usize {
        let is_last_leaf = to.is_none() && matches!(node, Node::Leaf(_));
        let count_min = if is_last_leaf { count_min.min(1) } else { count_min };
        assert!((count_min..=COUNT_MAX).contains(&node.count()));
        match node {
            Node::Leaf(leaf) => {
                let mut keys = (0..leaf.count()).map(|at| leaf.pair(at).0);
                assert!(keys.all(|key| from <= key && to.is_none_or(|to| key < to)));
                1
            }
            Node::Branch(children) => {
                assert!(children.len() > 1 && *children[0].from == *from);
                let ends = children[1..].iter().map(|next| Some(&*next.from)).chain([to]);
                let of = |(child, to): (&Child, _)| depth(&child.node, &child.from, to, COUNT_MIN);
                let depths: Vec<_> = children.iter().zip(ends).map(of).collect();
                assert!(depths.iter().all(|depth| *depth == depths[0]));
                depths[0] + 1
            }
        }
    }

    /// A key of any length around a limit. Many keys differ only in the number of final zeros.
    fn key(random: &mut Random) -> Vec<u8> {
        let limit = [3, SHORT_BYTES_MAX, SMALL_BYTES_MAX][random.below(3) as usize];
        let mut key = vec![0; random.below(limit as u64 + 4) as usize];
        for _ in 0..random.below(3).min(key.len() as u64) {
            let at = random.below(key.len() as u64) as usize;
            key[at] = [1, 127, 128, 255][random.below(4) as usize];
        }
        key
    }

    /// A value that is tiny, or with which the pair is at the limit of small pairs, or of any size.
    fn value(random: &mut Random, key: &[u8]) -> Vec<u8> {
        match random.below(3) {
            0 => random.bytes(2),
            1 => {
                let size_bytes = SMALL_BYTES_MAX - 1 + random.below(3) as usize;
                vec![random.below(256) as u8; size_bytes.saturating_sub(key.len())]
            }
            _ => random.bytes(2 * SMALL_BYTES_MAX as u64),
        }
    }

    #[test]
    #[ignore = "slow"]
    fn tree_and_its_earlier_copies_agree_with_a_standard_map() {
        let (mut random, mut twins, mut copies) = (Random::seeded(), Twins::default(), Vec::new());
        for removals_percent in [10, 50, 90, 20, 100] {
            for step in 0..10_000 {
                let mut key = key(&mut random);
                twins.check_pairs_from(&key, 40);
                twins.tree.prefetch([&key[..], &[], &[255; 30]].into_iter());
                if random.below(100) < removals_percent {
                    let present = twins.expected.range(key.clone()..).next();
                    if let Some((present, _)) = present.filter(|_| random.below(8) > 0) {
                        key = present.clone();
                    }
                    twins.remove(&key);
                } else {
                    twins.set(&key, &value(&mut random, &key));
                }
                if step % 50 == 0 {
                    let to = self::key(&mut random).max(key.clone());
                    let expected = twins.expected.range(key.clone()..to.clone()).count();
                    assert_eq!(twins.tree.count_between(&key, Some(&to)), expected);
                    let expected = twins.expected.range(key.clone()..).count();
                    assert_eq!(twins.tree.count_between(&key, None), expected);
                }
                if step % 1_000 == 0 {
                    copies.push(twins.clone());
                }
            }
        }
        assert!(copies.iter().map(Twins::check).max() >= Some(3), "branches were split");
        twins.check();
    }

    #[test]
    #[ignore = "slow"]
    fn tree_grows_and_shrinks_at_either_end() {
        let ascending: Vec<_> = (0..20_000u32).map(u32::to_be_bytes).collect();
        let descending: Vec<_> = ascending.iter().rev().copied().collect();
        for added in [&ascending, &descending] {
            let mut full = Twins::default();
            added.iter().for_each(|key| full.set(key, key));
            assert!(full.check() >= 3);
            for removed in [&ascending, &descending] {
                let mut twins = full.clone();
                for keys in removed.chunks(3_333) {
                    keys.iter().for_each(|key| twins.remove(key));
                    twins.check();
                }
                assert_eq!((twins.check(), twins.tree), (1, Tree::default()));
            }
            full.check();
        }
    }

    #[test]
    fn trees_of_different_shapes_are_equal_if_their_pairs_are() {
        let (mut ascending, mut descending) = (Twins::default(), Twins::default());
        for number in 0..=255 {
            ascending.set(&[number], b"a");
            descending.set(&[255 - number], b"a");
        }
        assert_eq!(ascending.tree.leaves_from(&[]).count(), 256 / COUNT_MAX, "all are full");
        assert!(descending.tree.leaves_from(&[]).count() > 256 / COUNT_MAX);
        assert_eq!(ascending.tree, descending.tree);
        descending.set(&[200], b"b");
        assert_ne!(ascending.tree, descending.tree);
    }

    #[test]
    fn large_value_is_never_copied() {
        let (mut tree, value) = (Tree::default(), Arc::<[u8]>::from([7; SMALL_BYTES_MAX]));
        tree.set(b"k", value.clone(), |_| ());
        let copy = tree.clone();
        tree.set(b"other", &b"v"[..], |_| ());
        for tree in [tree, copy] {
            assert!(tree.get(b"k").is_some_and(|found| Arc::ptr_eq(&found.shared(), &value)));
        }
    }
}
