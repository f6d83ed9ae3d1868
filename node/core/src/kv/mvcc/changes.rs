//! The changes of one revision. A large deletion is not a list, but an [`Extract`] of the map.

use alloc::sync::Arc;
use alloc::vec::Vec;
use core::fmt;

use super::super::leaf::Value;
use super::super::tree::Extract;
use super::{Pair, Span, Stamp};

/// What a change counts towards the size of the history, besides its key and the larger of its values. The
/// map or a later change holds the new value anyway, but a deleted one is held only here.
const CHANGE_BYTES: u64 = 128;
/// A deletion of more keys is kept as an extract.
pub(super) const LISTED_MAX: usize = 64;

/// A put or the deletion of one key. Invariant: it has at least one pair, and both have the same key.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Change {
    /// None for a deletion.
    pub new: Option<Pair>,
    /// None for a creation.
    pub old: Option<Pair>,
}

/// A borrowed [`Change`]. Its values start with their stamps.
#[derive(Clone, Copy)]
pub(super) struct ChangeRef<'a> {
    pub key: &'a [u8],
    pub new: Option<&'a [u8]>,
    pub old: Option<&'a [u8]>,
    source: Source<'a>,
}

#[derive(Clone, Copy)]
enum Source<'a> {
    Listed(&'a Change),
    Deleted(Value<'a>),
}

/// Changes in the order in which they were made. A clone shares them.
#[derive(Clone, Default)]
pub struct Changes {
    parts: Arc<[Part]>,
    /// Whether all parts are single changes, and their keys ascend.
    is_sorted: bool,
}

#[derive(Clone)]
pub(super) enum Part {
    One(Change),
    Deleted(Extract),
}

impl Change {
    pub fn key(&self) -> &[u8] {
        self.pair().key()
    }

    /// One of the pairs.
    pub(super) fn pair(&self) -> &Pair {
        self.new.as_ref().or(self.old.as_ref()).expect("a change has a pair")
    }
}

impl<'a> ChangeRef<'a> {
    fn of(change: &'a Change) -> ChangeRef<'a> {
        let stored = |pair: &'a Option<Pair>| pair.as_ref().map(|pair| &*pair.stored);
        let source = Source::Listed(change);
        ChangeRef { key: change.key(), new: stored(&change.new), old: stored(&change.old), source }
    }

    fn deleted((key, old): (&'a [u8], Value<'a>)) -> ChangeRef<'a> {
        ChangeRef { key, new: None, old: Some(old.bytes()), source: Source::Deleted(old) }
    }

    pub(crate) fn to_change(self) -> Change {
        match self.source {
            Source::Listed(change) => change.clone(),
            Source::Deleted(old) => Change { new: None, old: Some(Pair::of((self.key, old))) },
        }
    }

    pub(crate) fn old_stamp(self) -> Option<Stamp> {
        self.old.map(|stored| Stamp::split(stored).0)
    }

    /// The key, and the new and the old stamp with their values; empty if there is none.
    pub(super) fn fields(self) -> [&'a [u8]; 3] {
        [self.key, self.new.unwrap_or_default(), self.old.unwrap_or_default()]
    }
}

impl Changes {
    pub(super) fn of(parts: impl Into<Arc<[Part]>>) -> Changes {
        let parts = parts.into();
        let is_listed = parts.iter().all(|part| part.listed().is_some());
        let is_sorted = is_listed && parts.is_sorted_by_key(|part| part.listed().map(Change::key));
        Changes { parts, is_sorted }
    }

    pub fn len(&self) -> usize {
        self.parts.iter().map(|part| part.deleted().map_or(1, Extract::len)).sum()
    }

    pub fn is_empty(&self) -> bool {
        self.parts.is_empty()
    }

    pub fn iter(&self) -> impl Iterator<Item = Change> {
        self.all().map(ChangeRef::to_change)
    }

    /// Returns the first change of `key`.
    pub fn first_of(&self, key: &[u8]) -> Option<Change> {
        self.within(Span::of(key)).next().map(ChangeRef::to_change)
    }

    /// Whether a key in `span` has changed.
    pub fn touches(&self, span: Span<'_>) -> bool {
        self.near(span).iter().any(|part| match part {
            Part::One(change) => span.contains(change.key()),
            Part::Deleted(extract) => {
                extract.pairs_from(span.key).next().is_some_and(|(key, _)| span.contains(key))
            }
        })
    }

    /// Returns the changes that are not part of a large deletion.
    pub fn listed(&self) -> impl Iterator<Item = &Change> {
        self.parts.iter().filter_map(Part::listed)
    }

    pub fn has_large_deletion(&self) -> bool {
        self.large_deletions().next().is_some()
    }

    pub(super) fn large_deletions(&self) -> impl Iterator<Item = &Extract> {
        self.parts.iter().filter_map(Part::deleted)
    }

    /// What the changes count towards the size of the history.
    pub(super) fn size_bytes(&self) -> u64 {
        self.parts.iter().map(Part::size_bytes).sum()
    }

    pub(super) fn all(&self) -> impl DoubleEndedIterator<Item = ChangeRef<'_>> {
        self.parts.iter().flat_map(|part| {
            let deleted = part.deleted().into_iter().flat_map(Extract::pairs);
            part.listed().map(ChangeRef::of).into_iter().chain(deleted.map(ChangeRef::deleted))
        })
    }

    /// Returns the changes of the keys in `span`. Takes no time for the rest of a large deletion.
    pub(super) fn within<'a>(&'a self, span: Span<'a>) -> impl Iterator<Item = ChangeRef<'a>> {
        self.near(span).iter().flat_map(move |part| {
            let listed = part.listed().filter(|change| span.contains(change.key()));
            let later = part.deleted().into_iter().flat_map(move |all| all.pairs_from(span.key));
            let deleted = later.take_while(move |(key, _)| span.contains(key));
            listed.map(ChangeRef::of).into_iter().chain(deleted.map(ChangeRef::deleted))
        })
    }

    /// Returns the parts, perhaps without those outside of `span`.
    fn near(&self, span: Span<'_>) -> &[Part] {
        if !self.is_sorted || self.parts.len() == 1 {
            return &self.parts;
        }
        fn key(part: &Part) -> &[u8] {
            part.listed().map_or(&[], Change::key)
        }
        let rest = &self.parts[self.parts.partition_point(|part| key(part) < span.key)..];
        &rest[..rest.partition_point(|part| span.contains(key(part)))]
    }
}

/// Packs long runs of deletions with ascending keys, as a store does that runs them.
impl FromIterator<Change> for Changes {
    fn from_iter<I: IntoIterator<Item = Change>>(changes: I) -> Changes {
        let mut parts: Vec<Part> = Vec::new();
        // The number of the last parts that are single deletions with ascending keys.
        let mut run = 0;
        for change in changes {
            let follows = parts.last().is_some_and(|last| last.last_key() < change.key());
            if change.new.is_some() {
                run = 0;
            } else if let (true, Some(Part::Deleted(extract))) = (follows, parts.last_mut()) {
                extract.push(change.pair().key(), change.pair().stored.clone());
                continue;
            } else {
                run = if follows { run + 1 } else { 1 };
            }
            parts.push(Part::One(change));

            if run > LISTED_MAX {
                let mut extract = Extract::default();
                for part in parts.split_off(parts.len() - run) {
                    let pair = part.listed().expect("the run has single changes").pair();
                    extract.push(pair.key(), pair.stored.clone());
                }
                parts.push(Part::Deleted(extract));
                run = 0;
            }
        }
        Changes::of(parts)
    }
}

impl PartialEq for Changes {
    fn eq(&self, other: &Changes) -> bool {
        self.all().map(ChangeRef::fields).eq(other.all().map(ChangeRef::fields))
    }
}

impl Eq for Changes {}

impl fmt::Debug for Changes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.iter()).finish()
    }
}

impl Part {
    fn listed(&self) -> Option<&Change> {
        match self {
            Part::One(change) => Some(change),
            Part::Deleted(_) => None,
        }
    }

    fn deleted(&self) -> Option<&Extract> {
        match self {
            Part::One(_) => None,
            Part::Deleted(extract) => Some(extract),
        }
    }

    fn last_key(&self) -> &[u8] {
        match self {
            Part::One(change) => change.key(),
            Part::Deleted(extract) => extract.pairs().next_back().map_or(&[], |(key, _)| key),
        }
    }

    fn size_bytes(&self) -> u64 {
        match self {
            Part::One(change) => {
                let values = [&change.new, &change.old].into_iter().flatten();
                let value_bytes = values.map(|pair| pair.value().len()).max().unwrap_or(0);
                CHANGE_BYTES + (change.key().len() + value_bytes) as u64
            }
            Part::Deleted(extract) => {
                extract.size_bytes() + (CHANGE_BYTES - Stamp::BYTES as u64) * extract.len() as u64
            }
        }
    }
}
