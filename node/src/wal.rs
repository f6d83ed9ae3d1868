//! The durable log of a node. One log has the records of all groups.
//!
//! ```text
//!   records of replicas -> append -> write -> [thread: one write, one sync] -> waker -> durable
//! ```
//! The log is a sequence of segment files; `format.rs` defines their layout. Each batch starts with
//! a *mark*: the size of the part of its segment that was known to be durable when the batch was
//! written.
//!
//! **State after a crash.** A batch is written only after the batch before it was synced, and a
//! segment is started only after the one before it was synced. So only the last batch of the last
//! segment can be incomplete, and it was never reported as durable. A bad record there is a *torn
//! tail*: it is removed and reported. A bad record anywhere else is *corruption*, and the node
//! refuses to start. The marks distinguish the two cases: see `torn_bytes` in `replay.rs`.
//!
//! Marks cannot show that the end of the log is missing. So the node records its durable
//! [`Position`] outside of the log, at each start, about every minute, and at a clean shutdown; see
//! [`identity`](crate::identity). A log that ends before it is refused.
//!
//! **Limits.** No mark follows the last batch before a crash until the next start writes one, so
//! damage to that batch counts as a torn tail even if the batch was synced. It also goes unnoticed
//! if everything is missing from some record on that was written after the latest recorded
//! position, or if damaged bytes have the same CRC32C. With [`SyncMode::Os`], a crash of the machine
//! may remove or damage all but the first records: marks then cover only the bytes that were read at
//! the start.
//!
//! **Removal.** A trim writes a *checkpoint*. After it, only those earlier records of the group are
//! needed that contain entries still in its log: see `group.rs`. Segments without needed records
//! are removed; `Segments::roll` explains when, and why a crash is harmless. `shrink.rs` removes
//! them from a log that gets few writes.

pub mod format;
pub(crate) mod format_1;
mod group;
mod options;
mod refused;
mod replay;
mod segments;
mod shrink;
mod syncs;
mod thread;

use crate::protocol::{Durable, GroupId, Index, Record};
use crate::storage::{Disk, Storage};
use group::Group;
pub use options::{Options, Position, SyncMode};
pub use refused::{Damage, Refused};
pub(crate) use replay::groups as read_groups;
use segments::Progress;
pub(crate) use segments::number as segment_number;
use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::path::{Path, PathBuf};
pub use syncs::SyncTimes;
pub use thread::Waker;
use thread::Writer;

/// An opened log and its content.
pub struct Opened<S: Storage = Disk> {
    /// The log. Writes block the caller until [`Wal::into_background`] is called.
    pub wal: Wal<S>,
    /// The state of each group, replayed from its records. A missing group never wrote a durable
    /// record.
    pub groups: BTreeMap<GroupId, Durable>,
    /// The size of an incomplete write that was removed; zero if there was none.
    pub torn_bytes: u64,
}

/// The size of a log.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Size {
    /// The number of segment files.
    pub segments: u64,
    /// The size of the content of all segments, without preallocated space.
    pub size_bytes: u64,
}

/// The number of a write to the log. Later writes have higher numbers.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct WriteNumber(pub u64);

/// A log that is being written. After an error of any method, all methods fail with the same error:
/// it is unknown what reached the disk, so the node must stop.
pub struct Wal<S: Storage = Disk> {
    writer: Writer<S>,
    groups: BTreeMap<GroupId, Group>,
    /// The encoded records to write next, after space for a mark. Empty if there are none.
    batch: Vec<u8>,
    written: u64,
    segment_bytes: u64,
    progress: Progress,
    /// The segment being written when `tidy` last checked the size of the log.
    tidied: u64,
    /// The needed entries of the segments up to this one are being copied to the end of the log, so
    /// that these segments can be removed.
    vacated: u64,
    /// The last segment that [`Wal::shrink`] replaces, or has replaced.
    replaced: u64,
    /// Snapshots that are named by records that may not be durable yet: number of the write, group,
    /// index.
    snapshots: VecDeque<(u64, GroupId, Index)>,
    /// The oldest segment that [`Wal::superseded`] has not returned yet.
    oldest_file: u64,
    dir: PathBuf,
}

impl<S: Storage> Wal<S> {
    /// Opens the log in `dir`, or creates it if the node never had one. No other process may use
    /// `dir`.
    pub fn open(storage: S, dir: &Path, options: Options) -> Result<Opened<S>, Refused> {
        let (segments, found) = replay::open(storage, dir, options)?;
        let groups = found.groups.iter().map(|(id, group)| (*id, group.durable.clone()));
        let (groups, torn_bytes) = (groups.collect(), found.torn_bytes);
        let progress = segments.progress(0);
        let wal = Wal {
            writer: Writer::here(segments),
            groups: found.groups,
            batch: Vec::new(),
            written: 0,
            segment_bytes: options.segment_bytes,
            progress,
            tidied: progress.segment,
            vacated: 0,
            replaced: 0,
            snapshots: VecDeque::new(),
            oldest_file: progress.oldest,
            dir: dir.to_owned(),
        };
        Ok(Opened { wal, groups, torn_bytes })
    }

    /// Starts a thread that writes from now on, so that no method except [`Wal::close`] waits for
    /// the disk. The thread calls `waker` when [`Wal::durable`] may have changed.
    pub fn into_background(self, waker: Waker) -> io::Result<Wal<S>> {
        Ok(Wal { writer: self.writer.into_background(waker)?, ..self })
    }

    /// Adds records of the replica of `group` to the next write. Panics on records that contradict
    /// earlier ones, because no node could start from such a log.
    pub fn append(&mut self, group: GroupId, records: &[Record]) {
        for record in records {
            let segment = self.progress.segment;
            let fresh = || Group::new(Durable::default(), segment);
            let state = self.groups.entry(group).or_insert_with(fresh);
            if let Err(contradiction) = state.add(record, segment) {
                panic!("group {}: {record}: {contradiction}", group.0);
            }
            let batch = &mut self.batch;
            if batch.is_empty() {
                batch.resize(format::MARK_BYTES, 0);
            }
            format::put(group, record, batch);
            if let Record::Trim { .. } | Record::Sync { snapshot: true, .. } = record {
                self.snapshots.push_back((self.written + 1, group, state.durable.snapshot()));
                state.checkpoint(segment, batch);
            }
        }
    }

    /// Starts writing everything that was appended. Returns the number of this write, or of the
    /// last one if nothing was appended.
    pub fn write(&mut self) -> io::Result<WriteNumber> {
        self.progress = self.writer.progress()?;
        if !self.batch.is_empty() {
            self.tidy();
            self.written += 1;
            let needed = self.groups.values().map(|group| group.needed);
            let oldest = needed.min().unwrap_or(self.progress.segment);
            self.writer.hand_over(&mut self.batch, self.written, oldest)?;
        }
        Ok(WriteNumber(self.written))
    }

    /// Returns the number of the latest durable write. All earlier writes are durable, too.
    pub fn durable(&mut self) -> io::Result<WriteNumber> {
        self.progress = self.writer.progress()?;
        Ok(WriteNumber(self.progress.durable))
    }

    /// Returns the next snapshot that a durable record names; none if all were returned. Older
    /// images of the group may then be removed.
    pub fn snapshot_named(&mut self) -> io::Result<Option<(GroupId, Index)>> {
        let WriteNumber(durable) = self.durable()?;
        let named = self.snapshots.pop_front_if(|(write, ..)| *write <= durable);
        Ok(named.map(|(_, group, index)| (group, index)))
    }

    /// Returns the next segment file that is not needed any more; none if all were returned. The
    /// caller removes the file, which takes long if it is large.
    pub fn superseded(&mut self) -> io::Result<Option<PathBuf>> {
        self.progress = self.writer.progress()?;
        if self.oldest_file == self.progress.oldest {
            return Ok(None);
        }
        self.oldest_file += 1;
        Ok(Some(self.dir.join(segments::name(self.oldest_file - 1))))
    }

    /// Returns the position up to which the log is synced to disk, even with [`SyncMode::Os`], as
    /// of the latest call of another method.
    pub fn synced(&self) -> Position {
        self.progress.synced
    }

    /// Returns the size of the log, as of the latest call of another method.
    pub fn size(&self) -> Size {
        let Progress { segments, size_bytes, .. } = self.progress;
        Size { segments, size_bytes }
    }

    /// Returns the durations of syncs since [`Wal::into_background`]; none if that was never
    /// called.
    pub fn sync_times(&self) -> Option<SyncTimes> {
        self.writer.syncs()
    }

    /// As [`Wal::sync_times`], for the metrics.
    pub(crate) fn sync_histogram(&self) -> crate::metrics::Histogram {
        self.writer.sync_histogram()
    }

    /// Writes what was appended, waits until it is durable, and writes a mark that covers the whole
    /// log. Returns the end of the log.
    pub fn close(mut self) -> io::Result<Position> {
        self.write()?;
        self.writer.close()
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
        let end = self.batch.len() + self.batch.len().max(PIECE_BYTES);
        for group in self.groups.values_mut().filter(|group| group.needed <= self.vacated) {
            let Some(room) = end.checked_sub(self.batch.len()) else { return };
            group.copy(segment, room, &mut self.batch);
        }
    }
}

/// The number of segments by which the log may exceed twice its live data before `tidy` copies
/// entries of idle groups.
const SEGMENTS_KEPT: u64 = 4;
/// The most bytes of copied entries that `tidy` adds to a batch. To a larger batch it adds at most
/// the size of that batch.
const PIECE_BYTES: usize = 256 << 10;
