//! The changes of the latest revisions, up to a fixed size.
//!
//! A revision leaves the history when later ones need its room, or some seconds after it has become
//! [surplus](History::surplus). Watches and replies need these seconds to read it.

use alloc::sync::Arc;
use alloc::vec::Vec;
use core::fmt;

use imbl::Vector;

use super::{Pair, Revision, Span, Stamp};
use crate::bytes::{Reader, put_bytes, put_count};
use crate::digest::Fingerprint;
use crate::protocol::Malformed;

/// What a change counts towards the size of the history, besides its key and the larger of its values. The
/// map or a later change holds the new value anyway, but a deleted one is held only here.
const CHANGE_BYTES: u64 = 128;
/// A revision of more than this size, and of more than half the history, displaces others only with that
/// much. Otherwise a large deletion would end every watch that is one revision behind.
const LARGE_BYTES: u64 = 4 << 20;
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

/// The revision and the floor that a store had some seconds ago.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Horizon {
    pub revision: Revision,
    pub floor: Revision,
}

/// Invariant: `revisions` has the changes of the consecutive revisions up to `newest`; `size_bytes` is their
/// size, `charged_bytes` the sum of their charges, and `image_bytes` what `encode` passes on.
#[derive(Clone)]
pub(super) struct History {
    /// With each, whether its keys ascend.
    revisions: Vector<(Arc<[Change]>, bool)>,
    newest: Revision,
    size_bytes: u64,
    charged_bytes: u64,
    pub image_bytes: u64,
    /// The limit of this replica, and that of the cluster for replicas without their own.
    pub size_bytes_max: u64,
    pub default_bytes: u64,
}

impl Change {
    pub fn key(&self) -> &[u8] {
        self.new.as_ref().or(self.old.as_ref()).expect("a change has a pair").key()
    }

    fn size_bytes(&self) -> u64 {
        let [new, old] =
            [&self.new, &self.old].map(|pair| pair.as_ref().map_or(0, |it| it.value().len()));
        CHANGE_BYTES + (self.key().len() + new.max(old)) as u64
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
    /// Starts with the changes of one revision; none if they are unknown.
    pub fn new(newest: Revision, changes: Option<Vec<Change>>, size_bytes_max: u64) -> History {
        let mut history = History {
            revisions: Vector::new(),
            newest: newest - Revision::from(changes.is_some()),
            size_bytes: 0,
            charged_bytes: 0,
            image_bytes: image_bytes(&[]),
            size_bytes_max,
            default_bytes: size_bytes_max,
        };
        changes.into_iter().for_each(|changes| history.push(changes.into()));
        history
    }

    /// Returns a history with the same limits that starts with a revision without changes.
    pub fn emptied(&self, newest: Revision) -> History {
        let history = History::new(newest, Some(Vec::new()), self.size_bytes_max);
        History { default_bytes: self.default_bytes, ..history }
    }

    /// Sets the limit of this replica. What exceeds it becomes [surplus](History::surplus).
    pub fn limit(&mut self, size_bytes_max: u64) {
        self.size_bytes_max = size_bytes_max;
        let charges = self.revisions.iter().map(|(changes, _)| self.charge(size_of_all(changes)));
        self.charged_bytes = charges.sum();
    }

    /// Adds the revision before the first, if there is room for it. Returns whether there was.
    pub fn prepend(&mut self, changes: Arc<[Change]>) -> bool {
        let size_bytes = size_of_all(&changes);
        let has_room = self.size_bytes + size_bytes <= self.size_bytes_max;
        if has_room {
            self.size_bytes += size_bytes;
            self.charged_bytes += self.charge(size_bytes);
            self.revisions.push_front(with_order(changes));
        }
        has_room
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

    /// Returns all changes after `revision`, the latest first; none if some are unknown.
    pub fn back_to(&self, revision: Revision) -> Option<impl Iterator<Item = &Change>> {
        let count = usize::try_from(self.newest.checked_sub(revision)?).ok()?;
        let revisions = self.revisions.iter().rev().take(count);
        (count <= self.revisions.len()).then(|| revisions.flat_map(|(all, _)| all.iter().rev()))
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
        while self.charged_bytes > self.size_bytes_max {
            self.pop();
        }
        let size_bytes = size_of_all(&changes);
        self.size_bytes += size_bytes;
        self.charged_bytes += self.charge(size_bytes);
        self.image_bytes = image_bytes(&changes);
        self.revisions.push_back(with_order(changes));
        self.newest += 1;
        // A revision with many changes waits for the next call, whose cost then includes it.
        while self.charged_bytes > self.size_bytes_max
            && self.revisions.len() > 1
            && self.revisions[0].0.len() <= FEW_CHANGES_MAX
        {
            self.pop();
        }
    }

    /// The number of changes that the next `push` frees, beyond those for which it needs the room. Stops
    /// counting above `limit`.
    pub fn cost(&self, limit: u64) -> u64 {
        let (mut cost, mut charged_bytes) = (0, self.charged_bytes);
        for at in 0..self.revisions.len() {
            if charged_bytes <= self.size_bytes_max || cost > limit {
                break;
            }
            let changes = &self.revisions[at].0;
            cost += changes.len() as u64;
            if cost <= limit {
                charged_bytes -= self.charge(size_of_all(changes));
            }
        }
        cost
    }

    /// Returns the number of the oldest revisions that were not needed at `horizon`: they are compacted, or
    /// exceed the size of the history. A watch may start at the floor, so that revision stays unless it is
    /// large.
    pub fn surplus(&self, Horizon { revision, floor }: Horizon) -> usize {
        let mut left_bytes = self.size_bytes;
        let is_surplus = |(at, (changes, _)): &(Revision, &(Arc<[Change]>, bool))| {
            let is_over = left_bytes > self.size_bytes_max;
            let size_bytes = if is_over || *at == floor { size_of_all(changes) } else { 0 };
            left_bytes -= if is_over { size_bytes } else { 0 };
            is_over || *at < floor || size_bytes > LARGE_BYTES
        };
        (self.first()..=revision).zip(&self.revisions).take_while(is_surplus).count()
    }

    /// Drops this number of the oldest revisions.
    pub fn forget(&mut self, count: usize) {
        let kept = self.revisions.split_off(count);
        for (changes, _) in &core::mem::replace(&mut self.revisions, kept) {
            self.subtract(changes);
        }
        if self.revisions.is_empty() {
            self.image_bytes = image_bytes(&[]);
        }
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

    /// Decodes what `encode` has passed on.
    pub fn decode(from: &mut Reader<'_>) -> Result<Vec<Change>, Malformed> {
        from.list(Change::read)
    }

    /// Adds the changes of the newest revision to a fingerprint. Takes time for each of their bytes.
    pub fn fingerprint(&self, start: Fingerprint) -> Fingerprint {
        self.latest().iter().flat_map(Change::fields).fold(start, Fingerprint::bytes)
    }

    fn latest(&self) -> &[Change] {
        self.revisions.back().map_or(&[], |(changes, _)| changes)
    }

    fn pop(&mut self) {
        let (changes, _) = self.revisions.pop_front().expect("an empty history has no size");
        self.subtract(&changes);
    }

    fn subtract(&mut self, changes: &[Change]) {
        let size_bytes = size_of_all(changes);
        self.size_bytes -= size_bytes;
        self.charged_bytes -= self.charge(size_bytes);
    }

    /// The size with which a revision displaces others: see [`LARGE_BYTES`].
    fn charge(&self, size_bytes: u64) -> u64 {
        size_bytes.min(LARGE_BYTES.max(self.size_bytes_max / 2))
    }

    fn get(&self, revision: Revision) -> Option<&(Arc<[Change]>, bool)> {
        self.revisions.get(usize::try_from(revision.checked_sub(self.first())?).ok()?)
    }
}

/// Compares only what both have, of the newest revision.
impl PartialEq for History {
    fn eq(&self, other: &History) -> bool {
        let is_unknown = self.revisions.is_empty() || other.revisions.is_empty();
        (self.newest, self.default_bytes) == (other.newest, other.default_bytes)
            && (is_unknown || self.latest() == other.latest())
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
