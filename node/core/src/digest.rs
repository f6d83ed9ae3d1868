//! Digest of a state that is a set of items: the wrapping sum of one fingerprint for each item. A
//! sum does not depend on order, so a state has the same digest however it was reached. Adding or
//! removing an item takes time proportional to that item, however large the state is. The digest
//! detects replicas that differ by mistake. It does not resist a client that searches for
//! collisions; such a client cannot make replicas differ, because all apply the same log.

use core::num::NonZeroU64;

/// The digest of a set of items. Add each item once, and remove only items that were added.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Digest(u64);

impl Digest {
    /// Adds an item.
    pub fn add(&mut self, item: Fingerprint) {
        self.0 = self.0.wrapping_add(item.finish());
    }

    /// Removes an item.
    pub fn remove(&mut self, item: Fingerprint) {
        self.0 = self.0.wrapping_sub(item.finish());
    }

    /// The digest of the union of two disjoint sets.
    pub fn and(self, other: Digest) -> Digest {
        Digest(self.0.wrapping_add(other.0))
    }

    /// The digest as a number; zero for the empty set.
    pub fn value(self) -> u64 {
        self.0
    }
}

/// The kind of an item. It is part of the fingerprint, so items of different kinds have different
/// fingerprints even if their content is equal.
#[derive(Clone, Copy, Debug)]
#[repr(u64)]
pub enum Kind {
    /// A key and its value.
    Pair = 1,
    /// The numbers of a session, without its results.
    Session = 2,
    /// One result that a session remembers.
    Result = 3,
    /// The limits of the session table.
    Limits = 4,
}

/// A 64-bit hash of one item, computed field by field. It does not use `core::hash`, because nodes
/// built by different compilers compare it and store it in snapshots.
#[derive(Clone, Copy, Debug)]
pub struct Fingerprint(u64);

impl Fingerprint {
    /// Starts the hash of an item of this kind.
    pub fn of(kind: Kind) -> Fingerprint {
        Fingerprint(0x243f_6a88_85a3_08d3).number(kind as u64)
    }

    /// Starts the hash of an item of level 2, whose kinds have names. [`Kind`] cannot grow, and stored
    /// digests depend on this encoding.
    pub(crate) fn named(kind: &str) -> Fingerprint {
        Fingerprint::of(Kind::Limits).bytes(kind.as_bytes())
    }

    /// Adds a number to the hash.
    pub fn number(self, number: u64) -> Fingerprint {
        // The high half of a product depends on all lower bits and the low half on all higher ones.
        let wide = u128::from(self.0 ^ number) * 0x9e37_79b9_7f4a_7c15;
        Fingerprint(wide as u64 ^ (wide >> 64) as u64)
    }

    /// Adds a byte string to the hash, its length first, so that moving bytes between two strings
    /// changes it.
    pub fn bytes(self, bytes: &[u8]) -> Fingerprint {
        let (words, rest) = bytes.as_chunks::<8>();
        let mut last = [0; 8];
        last[..rest.len()].copy_from_slice(rest);
        words
            .iter()
            .fold(self.number(bytes.len() as u64), |hash, word| {
                hash.number(u64::from_le_bytes(*word))
            })
            .number(u64::from_le_bytes(last))
    }

    /// The hash in a form whose `Option` takes no further memory; none for the one hash that has no such form.
    pub(crate) fn pack(self) -> Option<NonZeroU64> {
        NonZeroU64::new(self.0)
    }

    pub(crate) fn unpack(packed: NonZeroU64) -> Fingerprint {
        Fingerprint(packed.get())
    }

    /// Spreads the last field over all bits, as the sum requires. Source: the finaliser of
    /// SplitMix64.
    fn finish(self) -> u64 {
        let hash = (self.0 ^ (self.0 >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let hash = (hash ^ (hash >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        hash ^ (hash >> 31)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    fn pair(key: &[u8], value: &[u8]) -> Fingerprint {
        Fingerprint::of(Kind::Pair).bytes(key).bytes(value)
    }

    #[test]
    fn order_does_not_matter_and_removal_undoes_addition() {
        let (mut one, mut other) = (Digest::default(), Digest::default());
        one.add(pair(b"a", b"1"));
        one.add(pair(b"b", b"2"));
        other.add(pair(b"b", b"2"));
        other.add(pair(b"c", b"3"));
        other.add(pair(b"a", b"1"));
        other.remove(pair(b"c", b"3"));
        assert_eq!(one, other);
    }

    #[test]
    fn swapped_values_and_moved_bytes_change_the_digest() {
        let sum = |items: [Fingerprint; 2]| {
            let mut digest = Digest::default();
            items.into_iter().for_each(|item| digest.add(item));
            digest
        };
        assert_ne!(
            sum([pair(b"a", b"1"), pair(b"b", b"2")]),
            sum([pair(b"a", b"2"), pair(b"b", b"1")])
        );
        assert_ne!(pair(b"ab", b"c").finish(), pair(b"a", b"bc").finish());
        assert_ne!(pair(b"a", b"").finish(), pair(b"a", b"\0").finish());
    }

    #[test]
    fn small_items_do_not_collide() {
        let numbers = 0..200_000u32;
        let hashes: BTreeSet<u64> =
            numbers.clone().map(|n| pair(b"k", &n.to_le_bytes()).finish()).collect();
        assert_eq!(hashes.len(), numbers.len());
    }

    /// Nodes of different versions compare digests, so a change here is a change of the snapshot
    /// format.
    #[test]
    fn hash_does_not_change_between_versions() {
        assert_eq!(pair(b"key", b"a longer value").finish(), 13_796_051_142_187_140_428);
    }
}
