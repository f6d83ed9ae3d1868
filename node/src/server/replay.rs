//! Rebuilds the state of a replica at its start, from its snapshot and its decided entries. Neither is in memory as a
//! whole. No copy of the state exists yet, so entries cost less than they would after the start.

use super::failure::Failure;
use super::memory;
use super::startup::disk_failed;
use crate::driver::budget;
use crate::kv::Store;
use crate::protocol::{
    Config, Contradiction, Durable, Entries, GroupId, Image, ImageBytes, Index, Output, Replica,
    State, StateMachine,
};
use crate::snapshot::{self, Images};
use crate::storage::Storage;
use crate::wal::batcher::Batcher;
use crate::wal::segments;
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::ops::Range;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

/// The size of the loaded entries that are applied at a time.
const PIECE_BYTES: usize = 256 << 10;
/// The memory of a node that has no data, while it reads a file of its log.
const BASE_BYTES: u64 = 72 << 20;
/// What a start may allocate between two checks.
const STEP_BYTES: u64 = 8 << 20;

pub(super) struct Replay<'a, S: Storage> {
    pub images: &'a Images<S>,
    pub log: &'a Batcher,
    pub guard: &'a MemoryGuard,
}

/// Ends a start before the memory does, which would end the process without a word.
#[derive(Clone, Copy)]
pub(super) struct MemoryGuard {
    memory_bytes: u64,
    /// The size of the snapshots, and of the entries after them.
    data_bytes: u64,
}

/// An image that cannot be read while the memory is short.
struct Guarded {
    image: Image,
    guard: MemoryGuard,
    /// Whether that has happened. After the failed read, the memory is free again.
    was_short: AtomicBool,
}

impl<S: Storage> Replay<'_, S> {
    /// Returns the replica, and the cost of the entries that it has applied.
    pub(super) fn run(
        &self,
        config: Config,
        initial: Store,
        mut durable: Durable,
        output: &mut Output<Store>,
    ) -> Result<(Replica<Store>, u64), Failure> {
        let group = config.group;
        let contradicts = |contradiction| Failure::Replica(group, contradiction);
        durable.belongs_to(group, config.node).map_err(contradicts)?;
        let index = durable.snapshot();
        let image = (index > Index::ZERO).then(|| self.images.load(group, index)).transpose();
        let image = image.map_err(Failure::Snapshot)?;
        let mut state = State { roster: None, machine: initial };
        if let Some(image) = &image {
            let was_short = AtomicBool::new(false);
            let guarded = Arc::new(Guarded { image: image.clone(), guard: *self.guard, was_short });
            let decoded = State::of_image(&Image::with_digest(guarded.clone(), 0), index);
            if guarded.was_short.load(Ordering::Relaxed) {
                return Err(self.guard.failure());
            }
            let mut decoded: State<Store> =
                decoded.map_err(|_| contradicts(Contradiction::SnapshotMalformed(index)))?;
            decoded.machine.inherit_settings(&state.machine);
            state = decoded;
        }

        let decided = durable.decided_index();
        let cost = self.apply(group, &durable, &mut state)?;
        while let Some(run) = durable.log().unloaded(decided, u64::MAX) {
            durable.load(run.start, self.read(group, run)?);
        }
        let replica = Replica::resume(config, durable, image, (state, decided), output)
            .map_err(contradicts)?;
        Ok((replica, cost))
    }

    /// Applies the decided entries after the snapshot. Returns their cost.
    fn apply(
        &self,
        group: GroupId,
        durable: &Durable,
        state: &mut State<Store>,
    ) -> Result<u64, Failure> {
        let (log, decided) = (durable.log(), durable.decided_index());
        let mut next = durable.snapshot();
        let mut cost = 0;
        while next < decided {
            let entries = match log.unloaded(next, 0) {
                Some(run) if run.contains(&next) => self.read(group, next..run.end.min(decided))?,
                Some(_) | None => log.slice(next, decided, PIECE_BYTES),
            };
            cost += state.replay(next, &entries);
            next = next.plus(entries.len());
            self.guard.check()?;
        }
        Ok(cost)
    }

    fn read(&self, group: GroupId, run: Range<Index>) -> Result<Entries, Failure> {
        self.log
            .read(group, run, &mut |path, part| self.images.storage.read_part(path, part))
            .map_err(disk_failed)
    }
}

impl MemoryGuard {
    pub(super) fn new<S: Storage>(
        memory_bytes: u64,
        images: &Images<S>,
        groups: &BTreeMap<GroupId, Durable>,
    ) -> MemoryGuard {
        let data_bytes = groups.iter().map(|(group, durable)| {
            let (log, index) = (durable.log(), durable.snapshot());
            // The start reports a snapshot that is missing.
            let image_bytes = images
                .storage
                .size_bytes(&images.dir.join(snapshot::name(*group, index)))
                .unwrap_or(0);
            image_bytes + log.position_bytes(log.accepted()) - log.position_bytes(index)
        });
        MemoryGuard { memory_bytes, data_bytes: data_bytes.sum() }
    }

    /// Fails if a file of the log in `dir` does not fit the memory. A start reads each as a whole.
    pub(crate) fn check_log(memory_bytes: u64, dir: &Path) -> Result<(), Failure> {
        let mut data_bytes = 0;
        let (mut written_bytes, mut length_bytes) = (0, 0);
        for entry in fs::read_dir(dir).into_iter().flatten().flatten() {
            let Ok(file) = entry.metadata() else { continue };
            let size_bytes = file.len().min(file.blocks() * 512);
            data_bytes += size_bytes;
            if entry.file_name().to_str().and_then(segments::number).is_some() {
                written_bytes = written_bytes.max(size_bytes);
                length_bytes = length_bytes.max(file.len());
            }
        }
        let decoded_bytes =
            written_bytes / 8 + 2 * written_bytes.min(budget::loaded_bytes(memory_bytes));
        if memory::resident_bytes() + written_bytes + decoded_bytes <= memory_bytes
            && length_bytes + decoded_bytes <= memory::unallocated_bytes()
        {
            return Ok(());
        }
        Err(MemoryGuard { memory_bytes, data_bytes }.failure())
    }

    fn check(&self) -> Result<(), Failure> {
        let has_room = self.needed_bytes() <= self.memory_bytes
            || memory::resident_bytes() <= budget::usable_bytes(self.memory_bytes)
                && memory::unallocated_bytes() >= STEP_BYTES;
        if has_room { Ok(()) } else { Err(self.failure()) }
    }

    fn needed_bytes(&self) -> u64 {
        BASE_BYTES + 3 * self.data_bytes
    }

    fn failure(&self) -> Failure {
        let [needed_mb, memory_mb] =
            [self.needed_bytes(), self.memory_bytes].map(|bytes| bytes.div_ceil(1_000_000));
        let message = format!(
            "its data needs up to {needed_mb} MB, but this process may use only {memory_mb} MB; raise its limit, or \
             add memory"
        );
        Failure::Machine("cannot start, too little memory", io::Error::other(message))
    }
}

impl ImageBytes for Guarded {
    fn size_bytes(&self) -> usize {
        self.image.size_bytes()
    }

    fn read(&self, part: Range<usize>) -> Option<Cow<'_, [u8]>> {
        self.guard.check().inspect_err(|_| self.was_short.store(true, Ordering::Relaxed)).ok()?;
        self.image.part(part)
    }
}
