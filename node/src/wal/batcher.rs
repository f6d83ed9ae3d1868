//! Decides what each write to the log contains, and which files can be removed. The caller writes the
//! batches, and reports the progress.

mod reading;
mod shrink;

use super::format::{self, MARK_BYTES};
use super::group::Group;
use super::locations::Written;
use super::segments::{self, Progress, Segments};
use super::{Options, Position, Refused, Size, WriteNumber, replay};
use crate::protocol::{Durable, GroupId, Index, Record};
use crate::storage::Storage;
use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;
use std::path::{Path, PathBuf};

/// Records that are written together, with one sync.
#[derive(Clone, Default)]
pub struct Batch {
    /// The encoded records, after space for a mark. Empty if there is nothing to write.
    pub(super) bytes: Vec<u8>,
    /// The number of the last write that it contains.
    pub(super) number: u64,
    /// The size of all records that the node has written since its start, up to the end of this batch.
    pub(super) total_bytes: u64,
    /// The oldest segment that is still needed once the batch is durable.
    pub(super) oldest: u64,
    /// It must be written to a later segment than this one.
    pub(super) replaced: u64,
}

impl Batch {
    /// Returns the number of bytes to write.
    pub fn size_bytes(&self) -> usize {
        self.bytes.len()
    }

    /// Whether there is nothing to write.
    pub fn is_empty(&self) -> bool {
        self.bytes.is_empty()
    }

    /// Converts a part of a batch that is not sealed to its place in [`Batch::total_bytes`].
    fn place(&self, part: Range<usize>) -> Range<u64> {
        let total = |offset: usize| self.total_bytes + (offset - MARK_BYTES) as u64;
        total(part.start)..total(part.end)
    }

    /// Moves the content of a later batch to the end of this one.
    pub fn append(&mut self, later: &mut Batch) {
        self.number = later.number;
        self.total_bytes = later.total_bytes;
        self.oldest = later.oldest;
        self.replaced = later.replaced;
        if self.is_empty() {
            std::mem::swap(&mut self.bytes, &mut later.bytes);
        } else {
            self.bytes.extend_from_slice(&later.bytes[MARK_BYTES..]);
            later.bytes.clear();
        }
    }
}

/// A log without its files.
#[derive(Clone)]
pub struct Batcher {
    groups: BTreeMap<GroupId, Group>,
    /// The next write, with the number of the last one.
    batch: Batch,
    /// The records with entries whose position is not known yet, each with its place in [`Batch::total_bytes`].
    unlocated: VecDeque<(GroupId, Written, Range<u64>)>,
    segment_bytes: u64,
    progress: Progress,
    /// The segment being written when `tidy` last checked the size of the log.
    tidied: u64,
    /// The needed entries of the segments up to this one are being copied to the end of the log, so
    /// that these segments can be removed.
    vacated: u64,
    /// The last segment that [`Batcher::shrink`] replaces, or has replaced.
    replaced: u64,
    /// Whether the disk lacks the room for the rest of the copies.
    copies_wait: bool,
    /// Snapshots that are named by records that may not be durable yet: number of the write, group,
    /// index.
    snapshots: VecDeque<(u64, GroupId, Index)>,
    /// The oldest segment that [`Batcher::superseded`] has not returned yet.
    oldest_file: u64,
    dir: PathBuf,
}

impl Batcher {
    /// Opens or creates the log in `dir`. Also returns its files, and the size of a torn tail that was removed.
    /// Unloads all entries whenever it has read `loaded_bytes_max` of them.
    pub fn open<S: Storage>(
        storage: S,
        dir: &Path,
        options: Options,
        loaded_bytes_max: u64,
    ) -> Result<(Segments<S>, Batcher, u64), Refused> {
        let (segments, found) = replay::open(storage, dir, options, loaded_bytes_max)?;
        let progress = segments.progress();
        let batcher = Batcher {
            groups: found.groups,
            batch: Batch::default(),
            unlocated: VecDeque::new(),
            segment_bytes: options.segment_bytes,
            progress,
            tidied: progress.segment,
            vacated: 0,
            replaced: 0,
            copies_wait: false,
            snapshots: VecDeque::new(),
            oldest_file: progress.oldest,
            dir: dir.to_owned(),
        };
        Ok((segments, batcher, found.torn_bytes))
    }

    /// Returns the state of each group after all appended records.
    pub fn states(&self) -> BTreeMap<GroupId, Durable> {
        self.groups.iter().map(|(id, group)| (*id, group.durable.clone())).collect()
    }

    /// See [`Wal::append`](super::Wal::append).
    pub fn append(&mut self, group: GroupId, records: &[Record]) {
        for record in records {
            let segment = self.progress.segment;
            let fresh = || Group::new(Durable::default(), segment);
            let state = self.groups.entry(group).or_insert_with(fresh);
            if let Err(contradiction) = state.add(record, segment) {
                panic!("group {}: {record}: {contradiction}", group.0);
            }
            if self.batch.is_empty() {
                self.batch.bytes.resize(MARK_BYTES, 0);
            }
            let start = self.batch.bytes.len();
            format::put(group, record, &mut self.batch.bytes);
            if let Some((written, _)) = Written::of(record) {
                self.unlocated.push_back((
                    group,
                    written,
                    self.batch.place(start..self.batch.bytes.len()),
                ));
            }
            if let Record::Trim { .. } | Record::Sync { snapshot: true, .. } = record {
                self.snapshots.push_back((self.batch.number + 1, group, state.durable.snapshot()));
                state.checkpoint(segment, &mut self.batch.bytes);
            }
        }
    }

    /// Returns the next write, if there is one. The caller must take its content.
    pub fn seal(&mut self) -> Option<&mut Batch> {
        if self.batch.is_empty() {
            return None;
        }
        self.tidy();
        self.batch.number += 1;
        self.batch.total_bytes += (self.batch.bytes.len() - MARK_BYTES) as u64;
        let needed = self.groups.values().map(|group| group.needed);
        self.batch.oldest = needed.min().unwrap_or(self.progress.segment);
        Some(&mut self.batch)
    }

    /// Returns the number of the last sealed write.
    pub fn written(&self) -> WriteNumber {
        WriteNumber(self.batch.number)
    }

    /// Returns the size of all records in the sealed writes.
    pub fn total_bytes(&self) -> u64 {
        self.batch.total_bytes
    }

    /// Records how far the files are written.
    pub(crate) fn set_progress(&mut self, progress: Progress) {
        self.progress = progress;
    }

    /// Returns how far the files are written.
    pub(crate) fn progress(&self) -> Progress {
        self.progress
    }

    /// Returns the number of the latest durable write.
    pub fn durable(&self) -> WriteNumber {
        WriteNumber(self.progress.durable)
    }

    /// See [`Wal::snapshot_named`](super::Wal::snapshot_named).
    pub fn snapshot_named(&mut self) -> Option<(GroupId, Index)> {
        let named = self.snapshots.pop_front_if(|(write, ..)| *write <= self.progress.durable);
        named.map(|(_, group, index)| (group, index))
    }

    /// See [`Wal::superseded`](super::Wal::superseded).
    pub fn superseded(&mut self) -> Option<PathBuf> {
        if self.oldest_file == self.progress.oldest {
            return None;
        }
        self.oldest_file += 1;
        Some(self.dir.join(segments::name(self.oldest_file - 1)))
    }

    /// Returns the position up to which the log is synced to disk.
    pub fn synced(&self) -> Position {
        self.progress.synced
    }

    /// Returns the size of the files.
    pub fn size(&self) -> Size {
        let Progress { segments, size_bytes, .. } = self.progress;
        Size { segments, size_bytes }
    }

    /// Keeps idle groups from holding back the removal of old segments. If the log is more than
    /// twice as large as its live data, the needed entries of its oldest segment are copied to its
    /// end. Each batch includes a limited part of the copy, so that no write takes long.
    fn tidy(&mut self) {
        let Progress { segment, size_bytes, .. } = self.progress;
        // A log that shrinks would count its old segments, and copy its entries a second time.
        if std::mem::replace(&mut self.tidied, segment) != segment && !self.is_shrinking() {
            let groups = self.groups.values();
            let live: u64 = groups.clone().map(|group| group.durable.log().size_bytes()).sum();
            let oldest = groups.map(|group| group.needed).min().unwrap_or(segment);
            if oldest < segment && size_bytes > 2 * live + SEGMENTS_KEPT * self.segment_bytes {
                self.vacated = oldest;
            }
        }
        if self.copies_wait {
            return;
        }
        let end = self.batch.bytes.len() + self.batch.bytes.len().max(PIECE_BYTES);
        for (id, group) in self.groups.iter_mut().filter(|(_, group)| group.needed <= self.vacated)
        {
            let Some(room) = end.checked_sub(self.batch.bytes.len()) else { return };
            if let Some((written, part)) = group.copy(segment, room, &mut self.batch.bytes) {
                self.unlocated.push_back((*id, written, self.batch.place(part)));
            }
        }
    }
}

/// The number of segments by which the log may exceed twice its live data before `tidy` copies
/// entries of idle groups.
const SEGMENTS_KEPT: u64 = 4;
/// The most bytes of copied entries that `tidy` adds to a batch. To a larger batch it adds at most
/// the size of that batch.
const PIECE_BYTES: usize = 256 << 10;
