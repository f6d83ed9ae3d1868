//! Where and when keys were deleted, in a fixed size. The stamps of the keys show all other changes, so the
//! two can prove that a watch has missed nothing, although the history is gone.
//!
//! No deletion is forgotten. When the list is full, the most similar keys are merged into their common
//! prefix. So the deletions of locks, however many, say nothing about the keys of a configuration.

use alloc::sync::Arc;
use alloc::vec::Vec;
use core::cmp::Reverse;
use core::ops::Range;

use imbl::Vector;

use super::{Revision, Span};
use crate::bytes::{Reader, put_bytes, put_count};
use crate::digest::{Digest, Fingerprint};
use crate::protocol::Malformed;

/// The most entries, and their longest prefix. Both are part of the format: all replicas must merge alike.
const COUNT_MAX: usize = 512;
const PREFIX_BYTES_MAX: usize = 128;
/// The size of an entry in an image, besides its prefix.
const HEAD_BYTES: u64 = 8 + 8 + 4;

/// Invariant: an entry covers each deletion since the upgrade; `digest` and `size_bytes` are those of `entries`.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct Deletions {
    pub digest: Digest,
    size_bytes: u64,
    entries: Vector<Entry>,
}

/// Some keys that start with `prefix` were deleted in some of the revisions `first..=last`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
struct Entry {
    prefix: Arc<[u8]>,
    first: Revision,
    last: Revision,
}

impl Deletions {
    pub(super) fn add(&mut self, key: &[u8], revision: Revision) {
        if self.entries.len() == COUNT_MAX {
            self.merge();
        }
        let prefix = key[..key.len().min(PREFIX_BYTES_MAX)].into();
        self.push(Entry { prefix, first: revision, last: revision });
    }

    /// False only if no key of `span` was deleted in these revisions.
    pub(crate) fn may_include(&self, span: Span<'_>, revisions: Range<Revision>) -> bool {
        self.entries.iter().any(|Entry { prefix, first, last }| {
            let is_then = *first < revisions.end && *last >= revisions.start;
            is_then && (span.key.starts_with(prefix) || span.contains(prefix))
        })
    }

    /// Appends the count, and the first revision, the last one and the prefix of each entry.
    pub(super) fn encode(&self, image: &mut Vec<u8>) {
        put_count(image, self.entries.len());
        for Entry { prefix, first, last } in &self.entries {
            image.extend_from_slice([first.to_le_bytes(), last.to_le_bytes()].as_flattened());
            put_bytes(image, prefix);
        }
    }

    pub(super) fn image_bytes(&self) -> u64 {
        4 + self.size_bytes
    }

    /// Decodes what `encode` wrote at `revision`.
    pub(super) fn decode(
        from: &mut Reader<'_>,
        revision: Revision,
    ) -> Result<Deletions, Malformed> {
        let mut deletions = Deletions::default();
        for at in 0..from.u32()? as usize {
            let (first, last, prefix) = (from.i64()?, from.i64()?, from.bytes()?);
            if at >= COUNT_MAX
                || prefix.len() > PREFIX_BYTES_MAX
                || ![2, first, last, revision].is_sorted()
            {
                return Err(Malformed);
            }
            deletions.push(Entry { prefix: prefix.into(), first, last });
        }
        Ok(deletions)
    }

    fn push(&mut self, entry: Entry) {
        let kind = Fingerprint::named("deleted");
        self.digest
            .add(kind.number(entry.first as u64).number(entry.last as u64).bytes(&entry.prefix));
        self.size_bytes += HEAD_BYTES + entry.prefix.len() as u64;
        self.entries.push_back(entry);
    }

    /// Halves the number of entries: merges those neighbours that share the longest prefixes.
    fn merge(&mut self) {
        let mut entries: Vec<Entry> = core::mem::take(self).entries.into_iter().collect();
        entries.sort_unstable();
        let similarity = |at: usize| {
            let (before, own) = (&entries[at - 1].prefix, &entries[at].prefix);
            if before == own { usize::MAX } else { common_bytes(before, own) }
        };
        let mut ranks: Vec<_> =
            (1..entries.len()).map(|at| (Reverse(similarity(at)), at)).collect();
        ranks.sort_unstable();
        let mut ends: Vec<usize> = ranks[COUNT_MAX / 2..].iter().map(|(_, at)| *at).collect();
        ends.sort_unstable();
        let mut start = 0;
        for end in ends.into_iter().chain([entries.len()]) {
            let group = &entries[core::mem::replace(&mut start, end)..end];
            let (lowest, highest) = (&group[0], &group[group.len() - 1]);
            let prefix = lowest.prefix[..common_bytes(&lowest.prefix, &highest.prefix)].into();
            let first = group.iter().fold(lowest.first, |first, it| first.min(it.first));
            let last = group.iter().fold(lowest.last, |last, it| last.max(it.last));
            self.push(Entry { prefix, first, last });
        }
    }
}

fn common_bytes(a: &[u8], b: &[u8]) -> usize {
    a.iter().zip(b).take_while(|(a, b)| a == b).count()
}

#[cfg(test)]
mod tests {
    use std::format;

    use super::*;
    use crate::random::Random;

    #[test]
    fn no_deletion_is_forgotten_and_the_image_has_the_same_entries() {
        let (mut random, mut deletions) = (Random::seeded(), Deletions::default());
        let mut key = || {
            let (bytes, length) =
                ([2, 4, 256][random.below(3) as usize], [3, 9, 200][random.below(3) as usize]);
            (0..random.below(length)).map(|_| random.below(bytes) as u8).collect()
        };
        let keys: Vec<(Revision, Vec<u8>)> = (2..3_000).map(|revision| (revision, key())).collect();
        keys.iter().for_each(|(revision, key)| deletions.add(key, *revision));
        for (revision, key) in &keys {
            let (start, end) = (&key[..key.len() / 2], &[key, &[0, 0][..]].concat());
            for span in [Span::of(key), Span { key: start, end }, Span { key, end: &[0] }] {
                assert!(deletions.may_include(span, *revision..revision + 1), "{span:?}");
            }
        }
        let mut image = Vec::new();
        deletions.encode(&mut image);
        assert_eq!(image.len() as u64, deletions.image_bytes());
        assert_eq!(Deletions::decode(&mut Reader(&image), 2_998), Err(Malformed));
        assert_eq!(Deletions::decode(&mut Reader(&image), 2_999), Ok(deletions));
    }

    #[test]
    fn many_deletions_do_not_blur_other_prefixes() {
        let (mut random, mut deletions) = (Random::seeded(), Deletions::default());
        deletions.add(b"app/config/a", 2);
        for revision in 3..20_000 {
            let key = format!("app/locks/{}/{:x}", random.below(50), random.below(u64::MAX));
            deletions.add(key.as_bytes(), revision);
        }
        let config = Span { key: b"app/config/", end: b"app/config0" };
        assert_eq!([2, 3].map(|from| deletions.may_include(config, from..20_000)), [true, false]);
    }

    /// Replicas of different releases must agree.
    #[test]
    fn merged_entries_never_change() {
        let mut deletions = Deletions::default();
        for revision in 2..5_000 {
            let key =
                format!("{}/{}", "k".repeat(revision as usize % 150), revision * 7_919 % 1_000);
            deletions.add(key.as_bytes(), revision);
        }
        assert_eq!(
            (deletions.entries.len(), deletions.digest.value()),
            (390, 7_894_647_415_159_182_242)
        );
    }
}
