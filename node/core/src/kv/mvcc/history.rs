//! The changes of the latest revisions, up to a fixed size.
//!
//! A revision leaves the history when later ones need its room, or some seconds after it has become
//! [surplus](History::surplus). Watches and replies need these seconds to read it.

use alloc::sync::Arc;
use alloc::vec::Vec;
use core::{fmt, iter};

use imbl::Vector;

use super::block::{Block, CHANGES_PER_BLOCK};
use super::changes::ChangeRef;
use super::{Change, Changes, Pair, Revision, Span, Stamp};
use crate::bytes::{Reader, put_bytes, put_count};
use crate::digest::Fingerprint;
use crate::protocol::Malformed;

/// A revision of more than this size is no part of an image, which must shrink when keys are deleted. If it also has
/// more than half the history, it displaces others only with that much. Otherwise a large deletion would end every
/// watch that is one revision behind.
const LARGE_BYTES: u64 = 4 << 20;
/// Freeing a revision with more changes takes long: see [`History::cost`].
const FEW_CHANGES_MAX: usize = 1_000;

/// The revision and the floor that a store had some seconds ago.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Horizon {
    pub revision: Revision,
    pub floor: Revision,
}

/// The limit of one replica's history is that of the cluster, as far as it is within these bounds.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct HistoryBounds {
    pub min_bytes: u64,
    pub max_bytes: u64,
}

impl HistoryBounds {
    pub const NONE: HistoryBounds = HistoryBounds { min_bytes: 0, max_bytes: u64::MAX };
}

/// Invariant: `revisions` has the changes of the consecutive revisions up to `newest`; `size_bytes` is their
/// size, and `charged_bytes` the sum of their charges; `blocks` ascend, and do not overlap.
#[derive(Clone)]
pub(super) struct History {
    revisions: Vector<Changes>,
    blocks: Vector<Arc<Block>>,
    /// The changes since the last block.
    unindexed: usize,
    newest: Revision,
    size_bytes: u64,
    charged_bytes: u64,
    /// The limit of this replica, and that of the cluster for replicas without their own.
    pub size_bytes_max: u64,
    pub default_bytes: u64,
}

impl History {
    /// Starts with the changes of one revision; none if they are unknown.
    pub(super) fn new(newest: Revision, changes: Option<Changes>, size_bytes_max: u64) -> History {
        let mut history = History {
            revisions: Vector::new(),
            blocks: Vector::new(),
            unindexed: 0,
            newest: newest - Revision::from(changes.is_some()),
            size_bytes: 0,
            charged_bytes: 0,
            size_bytes_max,
            default_bytes: size_bytes_max,
        };
        if let Some(changes) = changes {
            history.push(changes);
        }
        history
    }

    /// Returns a history with the same limits that starts with a revision without changes.
    pub(super) fn emptied(&self, newest: Revision) -> History {
        let history = History::new(newest, Some(Changes::default()), self.size_bytes_max);
        History { default_bytes: self.default_bytes, ..history }
    }

    /// Sets the limit of this replica. What exceeds it becomes [surplus](History::surplus).
    pub(super) fn bound(&mut self, HistoryBounds { min_bytes, max_bytes }: HistoryBounds) {
        self.size_bytes_max = self.default_bytes.clamp(min_bytes, max_bytes);
        let charges = self.revisions.iter().map(|changes| self.charge(changes.size_bytes()));
        self.charged_bytes = charges.sum();
    }

    /// Adds the revision before the first, if there is room for it. Returns whether there was.
    pub(super) fn prepend(&mut self, changes: Changes) -> bool {
        let size_bytes = changes.size_bytes();
        let has_room = self.size_bytes + size_bytes <= self.size_bytes_max;
        if has_room {
            self.size_bytes += size_bytes;
            self.charged_bytes += self.charge(size_bytes);
            self.revisions.push_front(changes);
        }
        has_room
    }

    /// Makes blocks of the revisions that were prepended.
    pub(crate) fn index_front(&mut self) {
        let mut end = self.blocks.front().map_or(self.newest + 1, |block| block.first);
        if self.blocks.is_empty() {
            self.unindexed = 0;
        }
        let mut count = 0;
        for start in (self.first()..end).rev() {
            count += self.changes(start).map_or(0, Changes::len).max(1);
            if count >= CHANGES_PER_BLOCK || start == self.first() {
                self.blocks.push_front(self.block(start, end));
                end = start;
                count = 0;
            }
        }
    }

    pub(super) fn newest(&self) -> Revision {
        self.newest
    }

    /// The lowest revision whose changes are known.
    pub(super) fn first(&self) -> Revision {
        self.newest + 1 - self.revisions.len() as Revision
    }

    /// The lowest revision from which the rest has no more than the size of the history.
    pub(crate) fn first_fitting(&self) -> Revision {
        let all = Horizon { revision: self.newest, floor: -1 };
        self.first() + self.surplus(all) as Revision
    }

    pub(super) fn size_bytes(&self) -> u64 {
        self.size_bytes
    }

    pub(super) fn changes(&self, revision: Revision) -> Option<&Changes> {
        self.revisions.get(usize::try_from(revision.checked_sub(self.first())?).ok()?)
    }

    /// Returns the known revisions from `from` on that change a key in `span`, in order.
    pub(crate) fn touching<'a>(
        &'a self,
        span: Span<'a>,
        from: Revision,
    ) -> impl Iterator<Item = (Revision, &'a Changes)> {
        let mut next = from.max(self.first());
        let mut position = self.position_of_block(next);
        let mut found = Vec::new();
        let candidates = iter::from_fn(move || {
            while found.is_empty() && next <= self.newest {
                let Some(block) = self.blocks.get(position).filter(|block| block.first <= next)
                else {
                    next += 1;
                    return Some(next - 1);
                };
                block.find(span, next, &mut found);
                next = block.last + 1;
                position += 1;
            }
            found.pop()
        });
        candidates
            .map(|revision| (revision, self.changes(revision).expect("it is not before the first")))
            .filter(move |(_, changes)| changes.touches(span))
    }

    /// Adds a revision, and drops the oldest ones if there is no room.
    pub(super) fn push(&mut self, changes: Changes) {
        while self.charged_bytes > self.size_bytes_max {
            self.pop();
        }
        let size_bytes = changes.size_bytes();
        self.size_bytes += size_bytes;
        self.charged_bytes += self.charge(size_bytes);
        self.unindexed += changes.len().max(1);
        self.revisions.push_back(changes);
        self.newest += 1;
        // A revision with many changes waits for the next call, whose cost then includes it.
        while self.charged_bytes > self.size_bytes_max
            && self.revisions.len() > 1
            && self.revisions[0].len() <= FEW_CHANGES_MAX
        {
            self.pop();
        }

        if self.unindexed >= CHANGES_PER_BLOCK {
            let start = self.blocks.back().map_or(0, |block| block.last + 1).max(self.first());
            self.blocks.push_back(self.block(start, self.newest + 1));
            self.unindexed = 0;
        }
    }

    /// The number of changes that the next `push` frees, beyond those for which it needs the room. Stops
    /// counting above `limit`.
    pub(super) fn cost(&self, limit: u64) -> u64 {
        let (mut cost, mut charged_bytes) = (0, self.charged_bytes);
        for at in 0..self.revisions.len() {
            if charged_bytes <= self.size_bytes_max || cost > limit {
                break;
            }
            let changes = &self.revisions[at];
            cost += changes.len() as u64;
            charged_bytes -= self.charge(changes.size_bytes());
        }
        cost
    }

    /// Returns the number of the oldest revisions that were not needed at `horizon`: they are compacted, or
    /// exceed the size of the history. A watch may start at the floor, so that revision stays unless it is
    /// large.
    pub(super) fn surplus(&self, Horizon { revision, floor }: Horizon) -> usize {
        let mut left_bytes = self.size_bytes;
        let is_surplus = |(at, changes): &(Revision, &Changes)| {
            let is_over = left_bytes > self.size_bytes_max;
            left_bytes -= if is_over { changes.size_bytes() } else { 0 };
            is_over || *at < floor || *at == floor && changes.size_bytes() > LARGE_BYTES
        };
        (self.first()..=revision).zip(&self.revisions).take_while(is_surplus).count()
    }

    /// Drops this number of the oldest revisions.
    pub(super) fn forget(&mut self, count: usize) {
        let kept = self.revisions.split_off(count);
        for changes in &core::mem::replace(&mut self.revisions, kept) {
            self.subtract(changes);
        }
    }

    /// The changes that an image has: those of the newest revision, unless they are unknown or large.
    pub(crate) fn imaged(&self) -> Option<&Changes> {
        self.revisions.back().filter(|changes| changes.size_bytes() <= LARGE_BYTES)
    }

    /// The size of what `encode` passes on.
    pub(super) fn image_bytes(&self) -> u64 {
        4 + fields(self.imaged()).map(|field| 4 + field.len() as u64).sum::<u64>()
    }

    /// Passes the [imaged](History::imaged) changes to `put`.
    pub(super) fn encode(&self, put: &mut dyn FnMut(&[u8])) {
        let mut bytes = Vec::new();
        put_count(&mut bytes, self.imaged().map_or(0, Changes::len));
        fields(self.imaged()).for_each(|field| put_bytes(&mut bytes, field));
        put(&bytes);
    }

    /// Decodes what `encode` has passed on. Images of earlier releases have large revisions, too.
    pub(super) fn decode(from: &mut Reader<'_>) -> Result<Changes, Malformed> {
        (0..from.u32()?).map(|_| read_change(from)).collect()
    }

    fn pop(&mut self) {
        let changes = self.revisions.pop_front().expect("an empty history has no size");
        self.subtract(&changes);
    }

    /// Accounts for a revision that has left.
    fn subtract(&mut self, changes: &Changes) {
        let size_bytes = changes.size_bytes();
        self.size_bytes -= size_bytes;
        self.charged_bytes -= self.charge(size_bytes);
        while self.blocks.front().is_some_and(|block| block.last < self.first()) {
            self.blocks.pop_front();
        }
    }

    /// The size with which a revision displaces others: see [`LARGE_BYTES`].
    fn charge(&self, size_bytes: u64) -> u64 {
        size_bytes.min(LARGE_BYTES.max(self.size_bytes_max / 2))
    }

    fn block(&self, start: Revision, end: Revision) -> Arc<Block> {
        Arc::new(Block::new(start, (start..end).map_while(|revision| self.changes(revision))))
    }

    /// The position of the first block that does not end before `revision`.
    fn position_of_block(&self, revision: Revision) -> usize {
        // Most readers are up to date.
        if self.blocks.back().is_none_or(|block| block.last < revision) {
            return self.blocks.len();
        }
        let found = self.blocks.binary_search_by_key(&revision, |block| block.last);
        found.unwrap_or_else(|position| position)
    }
}

/// Adds changes to a fingerprint. Takes time for each of their bytes.
pub(super) fn fingerprint(start: Fingerprint, changes: Option<&Changes>) -> Fingerprint {
    fields(changes).fold(start, Fingerprint::bytes)
}

fn fields(changes: Option<&Changes>) -> impl Iterator<Item = &[u8]> {
    changes.into_iter().flat_map(Changes::all).flat_map(ChangeRef::fields)
}

fn read_change(from: &mut Reader<'_>) -> Result<Change, Malformed> {
    let key = from.bytes()?;
    let mut pair = || match from.bytes()? {
        [] => Ok(None),
        stored if stored.len() < Stamp::BYTES => Err(Malformed),
        stored => Ok(Some(Pair { key: key.into(), stored: stored.into() })),
    };
    let (new, old) = (pair()?, pair()?);
    if new.is_some() || old.is_some() { Ok(Change { new, old }) } else { Err(Malformed) }
}

/// Compares only what both have, of the newest revision.
impl PartialEq for History {
    fn eq(&self, other: &History) -> bool {
        let newest = self.revisions.back().zip(other.revisions.back());
        (self.newest, self.default_bytes) == (other.newest, other.default_bytes)
            && newest.is_none_or(|(own, other)| own == other)
    }
}

impl Eq for History {}

impl fmt::Debug for History {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let changes = self.revisions.back().cloned().unwrap_or_default();
        write!(f, "revision {}: {changes:?}", self.newest)
    }
}
