//! The changes of the latest revisions, up to a fixed size.

use alloc::sync::Arc;
use alloc::vec::Vec;
use core::fmt;

use imbl::Vector;

use super::{Pair, Revision, Span, Stamp};
use crate::bytes::{Reader, put_bytes, put_count};
use crate::digest::Fingerprint;
use crate::protocol::Malformed;

/// What a change counts towards the size of the history, besides its key and its new value.
const CHANGE_BYTES: u64 = 128;
/// Freeing a revision with more changes takes long: see [`History::cost`].
const FEW_CHANGES_MAX: usize = 1_000;

/// A put or the deletion of one key. Invariant: it has at least one pair, and both have the same key.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Change {
    /// None for a deletion.
    pub new: Option<Pair>,
    /// None for a creation.
    pub old: Option<Pair>,
}

/// Invariant: `revisions` has the changes of the consecutive revisions up to `newest`, at least of that
/// one; `size_bytes` is their size, and `image_bytes` what `encode` passes on.
#[derive(Clone)]
pub(super) struct History {
    /// With each, whether its keys ascend.
    revisions: Vector<(Arc<[Change]>, bool)>,
    newest: Revision,
    size_bytes: u64,
    pub image_bytes: u64,
    pub size_bytes_max: u64,
}

impl Change {
    pub fn key(&self) -> &[u8] {
        self.new.as_ref().or(self.old.as_ref()).expect("a change has a pair").key()
    }

    fn size_bytes(&self) -> u64 {
        let value_bytes = self.new.as_ref().map_or(0, |new| new.value().len());
        CHANGE_BYTES + (self.key().len() + value_bytes) as u64
    }

    fn read(from: &mut Reader<'_>) -> Result<Change, Malformed> {
        let key = from.bytes()?;
        let mut pair = || match from.bytes()? {
            [] => Ok(None),
            stored if stored.len() < Stamp::BYTES => Err(Malformed),
            stored => Ok(Some(Pair { key: key.into(), stored: stored.into() })),
        };
        let (new, old) = (pair()?, pair()?);
        if new.is_some() || old.is_some() { Ok(Change { new, old }) } else { Err(Malformed) }
    }

    /// The key, and the new and the old stamp with their values; empty if there is none.
    fn fields(&self) -> [&[u8]; 3] {
        let [new, old] =
            [&self.new, &self.old].map(|pair| pair.as_ref().map_or(&[][..], |it| &it.stored));
        [self.key(), new, old]
    }
}

impl History {
    /// Starts with one revision.
    pub fn new(newest: Revision, changes: Vec<Change>, size_bytes_max: u64) -> History {
        let (size_bytes, image_bytes) = (size_of_all(&changes), image_bytes(&changes));
        let revisions = Vector::unit(with_order(changes.into()));
        History { revisions, newest, size_bytes, image_bytes, size_bytes_max }
    }

    pub fn newest(&self) -> Revision {
        self.newest
    }

    /// The lowest revision whose changes are known.
    pub fn first(&self) -> Revision {
        self.newest + 1 - self.revisions.len() as Revision
    }

    pub fn size_bytes(&self) -> u64 {
        self.size_bytes
    }

    /// Returns the changes of a revision, in the order in which they were made.
    pub fn changes(&self, revision: Revision) -> Option<&[Change]> {
        self.get(revision).map(|(changes, _)| &changes[..])
    }

    /// As [`History::changes`], but may leave out those outside of `span`. So each of many watches needs
    /// little time for a large deletion.
    pub fn changes_near(&self, revision: Revision, span: Span<'_>) -> Option<&[Change]> {
        let (changes, is_sorted) = self.get(revision)?;
        if !is_sorted {
            return Some(changes);
        }
        let rest = &changes[changes.partition_point(|change| change.key() < span.key)..];
        Some(&rest[..rest.partition_point(|change| span.contains(change.key()))])
    }

    /// Adds a revision, and drops the oldest ones if there is no room.
    pub fn push(&mut self, changes: Arc<[Change]>) {
        // A large revision waits for the next call, whose cost then includes it.
        let mut may_drop_large = self.size_bytes > self.size_bytes_max;
        self.size_bytes += size_of_all(&changes);
        self.image_bytes = image_bytes(&changes);
        self.revisions.push_back(with_order(changes));
        self.newest += 1;
        while self.size_bytes > self.size_bytes_max
            && self.revisions.len() > 1
            && (core::mem::take(&mut may_drop_large)
                || self.revisions[0].0.len() <= FEW_CHANGES_MAX)
        {
            self.size_bytes -=
                size_of_all(&self.revisions.pop_front().expect("there are several").0);
        }
    }

    /// The number of changes that the next `push` frees, beyond those for which it needs the room.
    pub fn cost(&self) -> u64 {
        if self.size_bytes > self.size_bytes_max { self.revisions[0].0.len() as u64 } else { 0 }
    }

    /// Passes the changes of the newest revision to `put`.
    pub fn encode(&self, put: &mut dyn FnMut(&[u8])) {
        let mut bytes = Vec::new();
        put_count(&mut bytes, self.latest().len());
        put(&bytes);
        for change in self.latest() {
            bytes.clear();
            change.fields().into_iter().for_each(|field| put_bytes(&mut bytes, field));
            put(&bytes);
        }
    }

    pub fn decode(
        from: &mut Reader<'_>,
        newest: Revision,
        size_bytes_max: u64,
    ) -> Result<History, Malformed> {
        Ok(History::new(newest, from.list(Change::read)?, size_bytes_max))
    }

    /// Adds the changes of the newest revision to a fingerprint. Takes time for each of their bytes.
    pub fn fingerprint(&self, start: Fingerprint) -> Fingerprint {
        self.latest().iter().flat_map(Change::fields).fold(start, Fingerprint::bytes)
    }

    fn latest(&self) -> &[Change] {
        &self.revisions.back().expect("the newest revision is never dropped").0
    }

    fn get(&self, revision: Revision) -> Option<&(Arc<[Change]>, bool)> {
        self.revisions.get(usize::try_from(revision.checked_sub(self.first())?).ok()?)
    }
}

/// Compares only what all replicas have.
impl PartialEq for History {
    fn eq(&self, other: &History) -> bool {
        (self.newest, self.size_bytes_max, self.latest())
            == (other.newest, other.size_bytes_max, other.latest())
    }
}

impl Eq for History {}

impl fmt::Debug for History {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "revision {}: {:?}", self.newest, self.latest())
    }
}

fn with_order(changes: Arc<[Change]>) -> (Arc<[Change]>, bool) {
    let is_sorted = changes.is_sorted_by(|a, b| a.key() <= b.key());
    (changes, is_sorted)
}

fn image_bytes(changes: &[Change]) -> u64 {
    4 + changes.iter().flat_map(Change::fields).map(|field| 4 + field.len() as u64).sum::<u64>()
}

fn size_of_all(changes: &[Change]) -> u64 {
    changes.iter().map(Change::size_bytes).sum()
}
