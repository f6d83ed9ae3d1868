//! The data directory of a simulated node: the real files, and the state that they must contain.

use super::host::Threads;
use fastrand::Rng;
use node::driver::{Recovered, Settings};
use node::identity::{DataDir, Stored};
use node::server::{Failures, carry_out, recover};
use node::snapshot::{self, Images};
use node::storage::Storage;
use node::storage::simulated::{Crash, TestDisk};
use node::wal::format::HEADER_BYTES;
use node::wal::{Batch, Commit, Options, Progress, Segments, read_groups};
use quorate_core::kv::Store;
use quorate_core::memory;
use quorate_core::protocol::{Config, Durable, GroupId, Index};
use std::io;
use std::path::Path;

/// The only group of a simulated cluster.
const GROUP: GroupId = GroupId(0);

const NEVER_FAILS: &str = "writes to files in memory succeed if they have room";

/// No job of a thread has more operations on files.
const OPERATIONS_MAX: u64 = 10;

/// The path of the data directory, with which the path of a file is its name.
pub(super) fn directory() -> &'static Path {
    Path::new("")
}

fn has_room<T>(written: io::Result<T>) -> bool {
    let kind = written.err().map(|error| error.kind());
    assert!(matches!(kind, None | Some(io::ErrorKind::StorageFull)), "{NEVER_FAILS}: {kind:?}");
    kind.is_none()
}

/// The disk of one node.
pub(crate) struct Disk {
    pub files: TestDisk,
    /// None while the node is down.
    segments: Option<Segments<TestDisk>>,
    segment_bytes: u64,
    /// The offset of the last batch in the last segment.
    last_batch: usize,
    /// The content of the identity file.
    pub identity: Stored,
    /// The records as the replica has written them, for the oracle.
    pub records: memory::Disk,
    /// Whether a bit was flipped. A correct node refuses to start from this disk.
    pub damaged: bool,
    /// Whether a bit was flipped in an entry, while the node ran. Otherwise it must be able to read all.
    pub has_damaged_entry: bool,
}

impl Clone for Disk {
    fn clone(&self) -> Disk {
        let files = self.files.copy();
        let mut segments = self.segments.clone();
        if let Some(segments) = &mut segments {
            segments.set_storage(files.clone());
        }
        Disk {
            files,
            segments,
            identity: self.identity.clone(),
            records: self.records.clone(),
            ..*self
        }
    }
}

impl Disk {
    /// Creates a formatted disk.
    pub(crate) fn new(identity: Stored, segment_bytes: u64) -> Disk {
        let files = TestDisk::default();
        identity.write(&files, directory()).expect(NEVER_FAILS);
        Disk {
            files,
            segments: None,
            segment_bytes,
            last_batch: HEADER_BYTES,
            identity,
            records: memory::Disk::default(),
            damaged: false,
            has_damaged_entry: false,
        }
    }

    /// Reads the files as a starting node does. Fails if it refuses them, or if they differ from the records.
    pub(crate) fn open(
        &mut self,
        config: Config,
        (initial, settings): (&Store, &Settings),
        random: u32,
    ) -> Result<Recovered, String> {
        let mut dir = self.load()?;
        let (segments, recovered) = recover(
            self.files.clone(),
            directory(),
            &mut dir,
            self.options(),
            vec![config],
            (initial, settings),
            random,
        )
        .map_err(|failure| failure.to_string())?;

        // The node has unloaded entries, which the oracle needs.
        let found = self.read_log()?;
        let synced = std::mem::replace(&mut self.records.durable, found.clone());
        let votes = |state: &Durable| (state.promise(), state.accepted(), state.snapshot());
        if !self.damaged && (votes(&found), found.log()) != (votes(&synced), synced.log()) {
            return Err(format!(
                "its log has {:?}, but it has synced {:?}",
                found.summary(),
                synced.summary()
            ));
        }
        self.identity = recovered.identity.clone();
        self.segments = Some(segments);
        self.last_batch = HEADER_BYTES;
        Ok(recovered)
    }

    /// Replaces the identity file. Returns false if the disk is full.
    pub(crate) fn record(&mut self, identity: &Stored) -> bool {
        let is_written = has_room(identity.write(&self.files, directory()));
        if is_written {
            self.identity = identity.clone();
        }
        is_written
    }

    /// Writes and syncs a batch. Returns false if the disk is full.
    pub(crate) fn commit(&mut self, batch: &mut Batch) -> bool {
        let size_bytes = batch.size_bytes();
        let is_written = has_room(self.segments.as_mut().expect("the node runs").commit(batch));
        if is_written {
            self.last_batch = self.progress().synced.offset as usize - size_bytes;
        }
        is_written
    }

    pub(crate) fn take_commits(&mut self) -> Vec<Commit> {
        self.segments.as_mut().expect("the node runs").take_commits()
    }

    pub(crate) fn progress(&self) -> Progress {
        self.segments.as_ref().expect("the node runs").progress()
    }

    /// Stops each thread somewhere in its work, and loses some of what is not synced. Returns the number of unsynced
    /// records that survive.
    pub(crate) fn crash(
        &mut self,
        threads: &mut Threads,
        random: &mut Rng,
    ) -> Result<usize, String> {
        let Some(mut segments) = self.segments.take() else { return Ok(0) };
        let segment = self.last_segment();
        // The only errors are those of the stop.
        if let Some(order) = threads.orders.pop_front() {
            self.files.stop_after(random.u64(..=OPERATIONS_MAX));
            let _ = carry_out(
                &Images::new(self.files.clone(), directory()),
                order,
                &mut Failures::default(),
            );
        }
        let recording = threads.recording.take();
        if let Some(identity) = &recording {
            self.files.stop_after(random.u64(..=OPERATIONS_MAX));
            let _ = identity.write(&self.files, directory());
        }
        let is_writing = !threads.syncing.is_empty();
        if is_writing {
            // Most batches need one write and one sync.
            self.files.stop_after(if random.bool() { 1 } else { random.u64(..=OPERATIONS_MAX) });
            let _ = segments.commit(&mut threads.syncing);
        }

        self.files = self.files.after(match random.u8(0..4) {
            0 => Crash::All,
            1 => Crash::Nothing,
            _ => Crash::Some(random.u64(..)),
        });
        if self.last_segment() != segment {
            // The interrupted batch has started a segment.
            self.last_batch = HEADER_BYTES;
        }
        if let Some(identity) = recording
            && *self.load()?.record() == identity.record
        {
            self.identity = identity;
        }
        if is_writing { self.surviving_records() } else { Ok(0) }
    }

    fn load(&self) -> Result<DataDir<TestDisk>, String> {
        DataDir::load(self.files.clone(), directory(), &self.identity.record.identity)
            .map_err(|refused| refused.to_string())
    }

    fn read_log(&self) -> Result<Durable, String> {
        let mut groups = read_groups(&self.files, directory(), self.options())
            .map_err(|refused| refused.to_string())?;
        Ok(groups.remove(&GROUP).unwrap_or_default())
    }

    fn surviving_records(&self) -> Result<usize, String> {
        let found = self.read_log()?;
        let mut state = self.records.durable.clone();
        let mut unsynced = self.records.unsynced.iter().flat_map(|write| &write.records);
        let mut kept = 0;
        while state != found {
            let record = unsynced
                .next()
                .ok_or("after a crash, its log lacks a record that it has reported as synced")?;
            state.replay(record).map_err(|contradiction| contradiction.to_string())?;
            kept += 1;
        }
        Ok(kept)
    }

    /// Closes the log. Of the unsynced records, only the first `kept` survive.
    pub(crate) fn close(&mut self, kept: usize) -> Result<(), memory::Broken> {
        self.segments = None;
        let mut stopped =
            memory::Node::<Store> { replica: None, disk: std::mem::take(&mut self.records) };
        stopped.crash(kept)?;
        self.records = stopped.disk;
        Ok(())
    }

    /// Flips a bit of the snapshot or of the log. The last batch is left alone: damage there looks like a torn write,
    /// so that is the one place where a flipped bit can undo a promise.
    pub(crate) fn flip_bit(&mut self, random: &mut Rng) {
        let index = self.records.durable.snapshot();
        let (name, end) = if index > Index::ZERO && random.bool() {
            (snapshot::name(GROUP, index), usize::MAX)
        } else {
            (self.last_segment(), self.last_batch)
        };
        let mut content =
            self.files.bytes(name.as_ref()).expect("the snapshot that the log names exists");
        let at = random.usize(0..end.min(content.len()));
        content[at] ^= 1 << random.u8(0..8);
        self.files.set(name.as_ref(), content);
        self.damaged = true;
    }

    /// Flips a bit where a file of the log has these bytes.
    pub(crate) fn damage_entry(&mut self, bytes: &[u8]) {
        let names = self.files.list(directory()).expect(NEVER_FAILS);
        let found = names.iter().filter(|name| name.ends_with(".log")).find_map(|name| {
            let content = self.files.bytes(name.as_ref())?;
            Some((name, content.windows(bytes.len()).position(|window| window == bytes)?))
        });
        let (name, offset) = found.expect("the log has the entry");
        let mut file = self.files.open(name.as_ref()).expect(NEVER_FAILS);
        self.files.write_at(&mut file, &[bytes[0] ^ 1], offset as u64).expect(NEVER_FAILS);
        self.files.sync(&mut file).expect(NEVER_FAILS);
        self.has_damaged_entry = true;
    }

    /// Returns the name of each file, with the space that it takes.
    pub(crate) fn listing(&self) -> String {
        let names = self.files.list(directory()).expect(NEVER_FAILS);
        let size_bytes = |name: &String| self.files.allocated_bytes(name.as_ref()).unwrap_or(0);
        Vec::from_iter(names.iter().map(|name| format!("{name} {}", size_bytes(name)))).join(", ")
    }

    fn last_segment(&self) -> String {
        let names = self.files.list(directory()).expect(NEVER_FAILS);
        names.into_iter().rfind(|name| name.ends_with(".log")).expect("the node has run")
    }

    fn options(&self) -> Options {
        let record = &self.identity.record;
        Options { segment_bytes: self.segment_bytes, ..Options::new(record.node(), record.log) }
    }
}
