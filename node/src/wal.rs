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
//! are removed; `Segments::supersede` explains when, and why a crash is harmless. `shrink.rs` removes
//! them from a log that gets few writes.
//!
//! **A full disk.** The file `reserve` has only zeros. A write that finds no free block makes it the next segment,
//! and overwrites it: see `Segments::take_reserve`.
//!
//! **Reading.** A running node reads entries that have left its memory for a peer that lags, and to copy them: see
//! `batcher/reading.rs`.

pub(crate) mod batcher;
pub mod format;
mod group;
mod locations;
mod options;
mod refused;
pub(crate) mod replay;
pub(crate) mod segments;
mod syncs;
mod thread;

use crate::protocol::{Durable, GroupId, Index, Record};
use crate::storage::{Disk, Storage};
pub use batcher::Batch;
use batcher::Batcher;
pub use options::{Options, Position, SyncMode};
pub use refused::{Damage, Refused};
pub use replay::groups as read_groups;
pub use segments::{Commit, Progress, Segments};
pub(crate) use segments::{RESERVE, number as segment_number};
use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
pub(crate) use syncs::SyncTimes;
pub use thread::Waker;
pub(crate) use thread::Writer;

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
    batcher: Batcher,
}

impl<S: Storage> Wal<S> {
    /// Opens the log in `dir`, or creates it if the node never had one. No other process may use
    /// `dir`.
    pub fn open(storage: S, dir: &Path, options: Options) -> Result<Opened<S>, Refused> {
        let (segments, batcher, torn_bytes) = Batcher::open(storage, dir, options, u64::MAX)?;
        let groups = batcher.states();
        Ok(Opened { wal: Wal { writer: Writer::here(segments), batcher }, groups, torn_bytes })
    }

    /// Starts a thread that writes from now on, so that no method except [`Wal::close`] waits for
    /// the disk. The thread calls `waker` when [`Wal::durable`] may have changed.
    pub fn into_background(self, waker: Waker) -> io::Result<Wal<S>> {
        Ok(Wal { writer: self.writer.into_background(waker)?, ..self })
    }

    /// Adds records of the replica of `group` to the next write. Panics on records that contradict
    /// earlier ones, because no node could start from such a log.
    pub fn append(&mut self, group: GroupId, records: &[Record]) {
        self.batcher.append(group, records);
    }

    /// Starts writing everything that was appended. Returns the number of this write, or of the
    /// last one if nothing was appended.
    pub fn write(&mut self) -> io::Result<WriteNumber> {
        self.durable()?;
        if let Some(batch) = self.batcher.seal() {
            self.writer.hand_over(batch)?;
        }
        Ok(self.batcher.written())
    }

    /// Returns the number of the latest durable write. All earlier writes are durable, too.
    pub fn durable(&mut self) -> io::Result<WriteNumber> {
        self.batcher.set_progress(self.writer.progress()?);
        self.batcher.locate(self.writer.take_commits());
        Ok(self.batcher.durable())
    }

    /// Returns the next snapshot that a durable record names; none if all were returned. Older
    /// images of the group may then be removed.
    pub fn snapshot_named(&mut self) -> io::Result<Option<(GroupId, Index)>> {
        self.durable()?;
        Ok(self.batcher.snapshot_named())
    }

    /// Returns the next segment file that is not needed any more; none if all were returned. The
    /// caller removes the file, which takes long if it is large.
    pub fn superseded(&mut self) -> io::Result<Option<PathBuf>> {
        self.durable()?;
        Ok(self.batcher.superseded())
    }

    /// Returns the position up to which the log is synced to disk, even with [`SyncMode::Os`], as
    /// of the latest call of another method.
    pub fn synced(&self) -> Position {
        self.batcher.synced()
    }

    /// Returns the size of the log, as of the latest call of another method.
    pub fn size(&self) -> Size {
        self.batcher.size()
    }

    /// Writes what was appended, waits until it is durable, and writes a mark that covers the whole
    /// log. Returns the end of the log.
    pub fn close(mut self) -> io::Result<Position> {
        self.write()?;
        self.writer.close()
    }
}

impl<S: Storage> Wal<S> {
    /// Returns the part that decides what to write.
    pub fn batcher(&mut self) -> &mut Batcher {
        &mut self.batcher
    }
}
