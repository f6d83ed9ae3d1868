//! An index of some consecutive revisions by their keys. With it, a reader of the history takes time for each block
//! and for each change in its span, but not for the other changes.

use alloc::boxed::Box;
use alloc::vec::Vec;

use super::super::key::Key;
use super::{Changes, Revision, Span};

/// The number of changes from which revisions get a block. A reader looks at the newest ones singly, and sorting
/// them must fit a turn of the node.
pub(super) const CHANGES_PER_BLOCK: usize = 1 << 10;

/// Revisions are stored as their distance from `first`.
pub(super) struct Block {
    pub first: Revision,
    pub last: Revision,
    /// The key and the revision of each listed change, by ascending key.
    keys: Box<[(Key, u32)]>,
    /// The revisions with a large deletion.
    large: Box<[u32]>,
}

impl Block {
    /// `revisions`: the changes from revision `first` on.
    pub(super) fn new<'a>(first: Revision, revisions: impl Iterator<Item = &'a Changes>) -> Block {
        let mut keys = Vec::with_capacity(CHANGES_PER_BLOCK);
        let mut large = Vec::new();
        let mut last = first - 1;
        for (distance, changes) in (0..).zip(revisions) {
            keys.extend(changes.listed().map(|change| (change.pair().key.clone(), distance)));
            if changes.has_large_deletion() {
                large.push(distance);
            }
            last += 1;
        }
        keys.sort_unstable_by(|(one, _), (other, _)| one.cmp(other));
        Block { first, last, keys: keys.into(), large: large.into() }
    }

    /// Fills `found` with revisions from `from` on, the latest first. Among them are all that change a key in `span`.
    pub(super) fn find(&self, span: Span<'_>, from: Revision, found: &mut Vec<Revision>) {
        let rest = &self.keys[self.keys.partition_point(|(key, _)| **key < *span.key)..];
        let is_inside = |(key, _): &(Key, u32)| span.contains(key);
        let count =
            if rest.first().is_some_and(is_inside) { rest.partition_point(is_inside) } else { 0 };
        if 2 * count as Revision > self.last - from {
            return found.extend((from..=self.last).rev());
        }

        let distances = rest[..count].iter().map(|(_, distance)| distance).chain(&self.large);
        let revisions = distances.map(|distance| self.first + Revision::from(*distance));
        found.extend(revisions.filter(|revision| *revision >= from));
        found.sort_unstable_by(|one, other| other.cmp(one));
        found.dedup();
    }
}
