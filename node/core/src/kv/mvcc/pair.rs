//! Pairs with their revisions, and spans of keys.

use alloc::sync::Arc;
use core::fmt;

use super::super::key::Key;
use super::super::leaf::{SMALL_BYTES_MAX, Value};
use super::super::tree::Tree;
use super::{LeaseId, Revision};
use crate::bytes::{Text, shared};

/// What the map knows about a key besides its value. At level 2, it stores each value after its stamp.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub struct Stamp {
    /// The revision that created the key.
    pub created: Revision,
    /// The revision of its latest put.
    pub modified: Revision,
    /// The number of its puts since it was created.
    pub version: i64,
    pub lease: LeaseId,
}

/// A key with its value and stamp. A clone shares the value.
#[derive(Clone, PartialEq, Eq)]
pub struct Pair {
    pub(super) key: Key,
    /// The stamp and the value.
    pub(super) stored: Arc<[u8]>,
}

/// Keys, as etcd names them: `key` alone if `end` is empty; all from `key` on if `end` is one zero byte;
/// otherwise `key..end`.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub struct Span<'a> {
    pub key: &'a [u8],
    pub end: &'a [u8],
}

impl Stamp {
    /// The size of an encoded stamp.
    pub const BYTES: usize = 32;

    /// Encodes the fields in order, little-endian.
    pub fn encode(self) -> [u8; Stamp::BYTES] {
        let fields =
            [self.created, self.modified, self.version, self.lease.0].map(i64::to_le_bytes);
        fields.as_flattened().try_into().expect("four numbers of 8 bytes")
    }

    /// Decodes what `encode` writes.
    pub fn decode(bytes: &[u8; Stamp::BYTES]) -> Stamp {
        let field = |at: usize| i64::from_le_bytes(bytes.as_chunks().0[at]);
        Stamp { created: field(0), modified: field(1), version: field(2), lease: LeaseId(field(3)) }
    }

    /// Splits a value of the map into its stamp and the user's value.
    pub(super) fn split(stored: &[u8]) -> (Stamp, &[u8]) {
        let (stamp, value) =
            stored.split_first_chunk().expect("at level 2, each value has a stamp");
        (Stamp::decode(stamp), value)
    }

    /// Whether a key may have this stamp at `revision`.
    pub(super) fn is_possible(self, revision: Revision) -> bool {
        let Stamp { created, modified, version, .. } = self;
        0 < created
            && created <= modified
            && modified <= revision
            && (1..=modified).contains(&version)
    }
}

impl Pair {
    pub fn new(key: &[u8], stamp: Stamp, value: &[u8]) -> Pair {
        Pair::with_key(key.into(), stamp, value)
    }

    pub(super) fn with_key(key: Key, stamp: Stamp, value: &[u8]) -> Pair {
        let stored = shared(Stamp::BYTES + value.len(), |stored| {
            stored[..Stamp::BYTES].copy_from_slice(&stamp.encode());
            stored[Stamp::BYTES..].copy_from_slice(value);
        });
        Pair { key, stored }
    }

    pub(super) fn of((key, stored): (&[u8], Value<'_>)) -> Pair {
        Pair { key: stored.shared_key(key), stored: stored.shared() }
    }

    pub fn key(&self) -> &[u8] {
        &self.key
    }

    pub fn value(&self) -> &[u8] {
        &self.stored[Stamp::BYTES..]
    }

    pub fn stamp(&self) -> Stamp {
        Stamp::split(&self.stored).0
    }

    /// Whether the value is a copy. A larger one is shared with the map.
    pub fn is_small(&self) -> bool {
        self.size_bytes() <= SMALL_BYTES_MAX
    }

    /// Whether the key alone makes the pair large.
    pub fn has_large_key(&self) -> bool {
        self.key.len() > SMALL_BYTES_MAX
    }

    /// The memory that this pair has of its own.
    pub fn own_bytes(&self) -> usize {
        if self.is_small() { self.size_bytes() } else { self.key.len().min(SMALL_BYTES_MAX) }
    }

    /// The size of key, stamp and value.
    pub fn size_bytes(&self) -> usize {
        self.key.len() + self.stored.len()
    }
}

impl fmt::Debug for Pair {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}={} {:?}", Text(self.key()), Text(self.value()), self.stamp())
    }
}

impl<'a> Span<'a> {
    /// The span of all keys, even of the empty one.
    pub(super) const ALL: Span<'static> = Span { key: &[], end: &[0] };

    /// The span of one key.
    pub fn of(key: &'a [u8]) -> Span<'a> {
        Span { key, end: &[] }
    }

    pub fn contains(&self, key: &[u8]) -> bool {
        match self.end {
            [] => key == self.key,
            [0] => key >= self.key,
            end => key >= self.key && key < end,
        }
    }

    /// Returns the pairs of `tree` in this span, in order.
    pub(super) fn pairs(self, tree: &Tree) -> impl Iterator<Item = (&[u8], Value<'_>)> {
        let one = self.end.is_empty().then(|| tree.pair(self.key)).flatten();
        let many = (!self.end.is_empty()).then(|| tree.values_from(self.key)).into_iter().flatten();
        one.into_iter().chain(many.take_while(move |(key, _)| self.contains(key)))
    }

    /// Returns the number of keys of `tree` in this span. Takes time for each leaf, not for each key.
    pub(super) fn count(self, tree: &Tree) -> usize {
        match self.end {
            [] => usize::from(tree.get(self.key).is_some()),
            [0] => tree.count_between(self.key, None),
            end if end <= self.key => 0,
            end => tree.count_between(self.key, Some(end)),
        }
    }
}
