//! A simulated disk with injected errors, which loses unsynced data in a power loss. A failed sync
//! behaves as on Linux: the data that it did not write can still be read, but counts as written, so
//! that no later sync writes it.

use crate::protocol::ImageBytes;
use crate::storage::Storage;
use fastrand::Rng;
use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::io;
use std::ops::Range;
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard};

/// The unit that is written or lost completely. Small, so that a batch has many.
const SECTOR_BYTES: usize = 64;

/// The unit in which files take space.
const BLOCK_BYTES: usize = 4 * SECTOR_BYTES;

/// The path of a file.
type Name = Arc<OsStr>;

/// The disk. Clones share its state.
#[derive(Clone, Default)]
pub struct TestDisk(Arc<Mutex<State>>);

#[derive(Clone, Default)]
struct State {
    files: BTreeMap<usize, Content>,
    created_count: usize,
    names: BTreeMap<Name, usize>,
    durable_names: BTreeMap<Name, usize>,
    /// The directory after each change that is not synced.
    unsynced_names: Vec<BTreeMap<Name, usize>>,
    operations: u64,
    largest_write_bytes: usize,
    /// The space that all files may take; none without a limit.
    capacity_bytes: Option<u64>,
    /// Whether each write needs free blocks, and none can be allocated ahead, as on ZFS.
    copies_on_write: bool,
    fault: Option<(u64, Fault)>,
    struck: bool,
    /// The number of the first operation that finds the machine stopped.
    stopped_from: Option<u64>,
}

/// A file, in the cache of the operating system and on the disk.
#[derive(Clone, Default)]
struct Content {
    now: Vec<u8>,
    durable: Vec<u8>,
    /// Sectors of `now` that the next sync writes.
    dirty: Vec<Range<usize>>,
    /// The size of its blocks, which cover the start of the file.
    allocated_bytes: usize,
}

/// The effect of a failed operation.
#[derive(Clone, Copy, Debug)]
pub enum Fault {
    /// The operation has no effect.
    Nothing,
    /// The operation has half its effect, as when a write fills the disk.
    Half,
    /// The operation has its full effect, although it reports an error.
    All,
}

/// The unsynced changes that survive a crash.
#[derive(Clone, Copy, Debug)]
pub enum Crash {
    /// All, because only the process was killed.
    All,
    /// No unsynced change survives.
    Nothing,
    /// Some sectors, and the first few changes of the directory.
    Some(u64),
}

/// An open file.
#[derive(Clone)]
pub struct Handle(usize);

impl TestDisk {
    /// Makes the operation with this number fail, counted from the start.
    pub fn fail(&self, operation: u64, fault: Fault) {
        self.state().fault = Some((operation, fault));
    }

    /// Lets only this number of further operations happen, as if the machine then stopped. The others fail.
    pub fn stop_after(&self, count: u64) {
        let mut state = self.state();
        state.stopped_from = Some(state.operations + count);
    }

    /// Returns the number of operations so far that change the disk.
    pub fn operations(&self) -> u64 {
        self.state().operations
    }

    /// Returns the size of the largest write so far.
    pub fn largest_write_bytes(&self) -> usize {
        self.state().largest_write_bytes
    }

    /// Sets the space that all files may take. They may have more already.
    pub fn set_capacity(&self, capacity_bytes: u64) {
        self.state().capacity_bytes = Some(capacity_bytes);
    }

    /// Lets each write need free blocks, even if it overwrites others.
    pub fn copy_on_write(&self) {
        self.state().copies_on_write = true;
    }

    /// Returns the space that all files take.
    pub fn used_bytes(&self) -> u64 {
        self.state().used_bytes()
    }

    /// Whether the injected fault has occurred.
    pub fn struck(&self) -> bool {
        self.state().struck
    }

    /// Returns the disk after a crash, as the next start finds it.
    pub fn after(&self, crash: Crash) -> TestDisk {
        let mut state = self.state().clone();
        (state.fault, state.struck, state.operations) = (None, false, 0);
        state.stopped_from = None;
        let all = state.unsynced_names.len();
        let (mut random, kept) = match crash {
            // The machine keeps running, so unsynced changes can still be lost later.
            Crash::All => return TestDisk(Arc::new(Mutex::new(state))),
            Crash::Nothing => (Rng::with_seed(0), 0),
            Crash::Some(seed) => {
                let mut random = Rng::with_seed(seed);
                let kept = random.u64(..all as u64 + 1) as usize;
                (random, kept)
            }
        };
        if let Some(last) = kept.checked_sub(1) {
            state.durable_names = state.unsynced_names.swap_remove(last);
        }
        for file in state.files.values_mut() {
            file.now = match crash {
                Crash::Some(_) => file.mixed(&mut random),
                Crash::All | Crash::Nothing => file.durable.clone(),
            };
            file.durable = file.now.clone();
            file.dirty.clear();
            // A truncation may be lost.
            let data_end = file.now.iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 1);
            file.allocated_bytes =
                file.allocated_bytes.clamp(in_blocks(data_end), in_blocks(file.now.len()));
        }
        state.names = state.durable_names.clone();
        state.unsynced_names.clear();
        TestDisk(Arc::new(Mutex::new(state)))
    }

    /// Returns the content of a file, if it exists.
    pub fn bytes(&self, path: &Path) -> Option<Vec<u8>> {
        let state = self.state();
        state.names.get(path.as_os_str()).map(|file| state.files[file].now.clone())
    }

    /// Creates or replaces a file durably.
    pub fn set(&self, path: &Path, bytes: Vec<u8>) {
        let mut state = self.state();
        let allocated_bytes = in_blocks(bytes.len());
        let content =
            Content { now: bytes.clone(), durable: bytes, dirty: Vec::new(), allocated_bytes };
        let file = state.add(content);
        state.names.insert(path.as_os_str().into(), file);
        state.durable_names = state.names.clone();
    }

    /// Returns an independent copy.
    pub fn copy(&self) -> TestDisk {
        self.after(Crash::All)
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().expect("no test panics while it holds the lock")
    }

    /// Executes an operation that changes the disk, unless it is to fail. `half`: its effect if
    /// half of it is done.
    fn operate<T>(
        &self,
        half: impl FnOnce(&mut State),
        whole: impl FnOnce(&mut State) -> io::Result<T>,
    ) -> io::Result<T> {
        let mut state = self.state();
        let operation = state.operations;
        if state.is_stopped() {
            return Err(io::Error::other("test: the machine has stopped"));
        }
        state.operations += 1;
        let Some((_, fault)) = state.fault.filter(|(at, _)| *at == operation) else {
            return whole(&mut state);
        };
        state.struck = true;
        match fault {
            Fault::Nothing => return Err(io::Error::other("test: an error")),
            Fault::Half => half(&mut state),
            Fault::All => drop(whole(&mut state)?),
        }
        Err(io::Error::new(io::ErrorKind::StorageFull, "test: no space left on device"))
    }
}

impl State {
    fn is_stopped(&self) -> bool {
        self.stopped_from.is_some_and(|first| first <= self.operations)
    }

    fn used_bytes(&self) -> u64 {
        self.names.values().map(|file| self.files[file].allocated_bytes as u64).sum()
    }

    fn free_bytes(&self) -> Option<u64> {
        Some(self.capacity_bytes?.saturating_sub(self.used_bytes()))
    }

    /// Returns the size up to which a file can get blocks.
    fn reach_bytes(&mut self, file: &Handle) -> usize {
        let free_bytes = self.free_bytes().map_or(usize::MAX / 2, |bytes| bytes as usize);
        self.content(file).allocated_bytes + free_bytes / BLOCK_BYTES * BLOCK_BYTES
    }

    fn named(&self, path: &Path) -> io::Result<&Content> {
        Ok(&self.files[self.names.get(path.as_os_str()).ok_or(io::ErrorKind::NotFound)?])
    }

    fn add(&mut self, content: Content) -> usize {
        self.created_count += 1;
        self.files.insert(self.created_count, content);
        self.created_count
    }

    fn content(&mut self, file: &Handle) -> &mut Content {
        self.files.entry(file.0).or_default()
    }

    fn rename(&mut self, change: impl FnOnce(&mut BTreeMap<Name, usize>)) {
        change(&mut self.names);
        self.unsynced_names.push(self.names.clone());
    }
}

impl Content {
    fn write(&mut self, bytes: &[u8], offset: u64) {
        let (start, end) = (offset as usize, offset as usize + bytes.len());
        if self.now.len() < end {
            self.resize(end);
        }
        self.now[start..end].copy_from_slice(bytes);
        self.touch(start, end);
        self.allocated_bytes = self.allocated_bytes.max(in_blocks(end));
    }

    fn resize(&mut self, size: usize) {
        let before = self.now.len();
        self.now.resize(size, 0);
        if size <= before {
            self.allocated_bytes = self.allocated_bytes.min(in_blocks(size));
        }
        self.touch(before.min(size), before.max(size));
    }

    fn touch(&mut self, start: usize, end: usize) {
        self.dirty.push(start / SECTOR_BYTES..end.div_ceil(SECTOR_BYTES));
    }

    /// Writes the dirty sectors, or the second half of them.
    fn sync(&mut self, half: bool) {
        let dirty = self.dirty_sectors();
        let skipped = if half { dirty.len() / 2 } else { 0 };
        self.durable.resize(self.now.len(), 0);
        for sector in &dirty[skipped..] {
            copy(*sector, &self.now, &mut self.durable);
        }
    }

    /// Ascending.
    fn dirty_sectors(&self) -> Vec<usize> {
        let mut sectors = Vec::from_iter(self.dirty.iter().cloned().flatten());
        sectors.sort();
        sectors.dedup();
        sectors
    }

    /// Returns the file with some dirty sectors from memory, and the rest as on the disk.
    fn mixed(&self, random: &mut Rng) -> Vec<u8> {
        let mut mixed = self.durable.clone();
        if random.bool() {
            mixed.resize(self.now.len(), 0);
        }
        let kept = self.dirty_sectors().into_iter().filter(|_| random.bool());
        kept.for_each(|sector| copy(sector, &self.now, &mut mixed));
        mixed
    }
}

fn in_blocks(size_bytes: usize) -> usize {
    size_bytes.next_multiple_of(BLOCK_BYTES)
}

/// Copies the part of a sector that both have.
fn copy(sector: usize, from: &[u8], to: &mut [u8]) {
    let start = sector * SECTOR_BYTES;
    let end = (start + SECTOR_BYTES).min(from.len()).min(to.len());
    if start < end {
        to[start..end].copy_from_slice(&from[start..end]);
    }
}

impl Storage for TestDisk {
    type File = Handle;

    fn list(&self, dir: &Path) -> io::Result<Vec<String>> {
        let state = self.state();
        let inside = state.names.keys().map(Path::new).filter(|path| path.parent() == Some(dir));
        let name = |path: &Path| path.file_name().expect("a name").to_string_lossy().into();
        Ok(inside.map(name).collect())
    }

    fn read_cached(&self, path: &Path) -> io::Result<Vec<u8>> {
        self.bytes(path).ok_or_else(|| io::ErrorKind::NotFound.into())
    }

    fn size_bytes(&self, path: &Path) -> io::Result<u64> {
        Ok(self.state().named(path)?.now.len() as u64)
    }

    fn read_part(&self, path: &Path, part: Range<u64>) -> io::Result<Vec<u8>> {
        let state = self.state();
        let part = state.named(path)?.now.get(part.start as usize..part.end as usize);
        Ok(part.ok_or(io::ErrorKind::UnexpectedEof)?.to_vec())
    }

    fn drop_cache(&self, file: &mut Handle) -> io::Result<()> {
        let mut state = self.state();
        let Content { now, durable, dirty, .. } = state.content(file);
        let clean = (0..now.len().div_ceil(SECTOR_BYTES))
            .filter(|sector| !dirty.iter().any(|range| range.contains(sector)));
        clean.for_each(|sector| copy(sector, durable, now));
        Ok(())
    }

    fn image(
        &self,
        path: &Path,
        part: Range<usize>,
        _: Vec<u32>,
    ) -> io::Result<Arc<dyn ImageBytes>> {
        Ok(Arc::new(self.read_cached(path)?[part].to_vec()))
    }

    fn create(&self, path: &Path) -> io::Result<Handle> {
        let create = |state: &mut State| {
            let file = state.add(Content::default());
            state.rename(|names| _ = names.insert(path.as_os_str().into(), file));
            Ok(Handle(file))
        };
        self.operate(|_| {}, create)
    }

    fn open(&self, path: &Path) -> io::Result<Handle> {
        let state = self.state();
        let file = state.names.get(path.as_os_str()).copied();
        file.map(Handle).ok_or_else(|| io::ErrorKind::NotFound.into())
    }

    fn write_at(&self, file: &mut Handle, bytes: &[u8], offset: u64) -> io::Result<()> {
        let (start, end) = (offset as usize, offset as usize + bytes.len());
        let is_atomic = end <= SECTOR_BYTES;
        let half = &bytes[..if is_atomic { 0 } else { bytes.len() / 2 }];
        let half = |state: &mut State| state.content(file).write(half, offset);
        self.operate(half, |state| {
            if state.copies_on_write && state.free_bytes() < Some(bytes.len() as u64) {
                return Err(io::ErrorKind::StorageFull.into());
            }
            let reach = state.reach_bytes(file);
            if reach < end {
                state.content(file).write(&bytes[..reach.saturating_sub(start)], offset);
                return Err(io::ErrorKind::StorageFull.into());
            }
            state.largest_write_bytes = state.largest_write_bytes.max(bytes.len());
            state.content(file).write(bytes, offset);
            Ok(())
        })
    }

    fn allocate(&self, file: &mut Handle, size_bytes: u64) -> io::Result<()> {
        let size = size_bytes as usize;
        let allocate = |state: &mut State| {
            if state.copies_on_write {
                return Err(io::ErrorKind::Unsupported.into());
            }
            if state.reach_bytes(file) < size {
                return Err(io::ErrorKind::StorageFull.into());
            }
            let content = state.content(file);
            content.allocated_bytes = content.allocated_bytes.max(in_blocks(size));
            Ok(())
        };
        self.operate(|_| {}, allocate)
    }

    fn allocated_bytes(&self, path: &Path) -> Option<u64> {
        Some(self.state().named(path).ok()?.allocated_bytes as u64)
    }

    fn free_bytes(&self, _dir: &Path) -> Option<u64> {
        self.state().free_bytes()
    }

    fn set_len(&self, file: &mut Handle, size_bytes: u64) -> io::Result<()> {
        let resize = |state: &mut State| {
            state.content(file).resize(size_bytes as usize);
            Ok(())
        };
        self.operate(|_| {}, resize)
    }

    fn sync(&self, file: &mut Handle) -> io::Result<()> {
        let sync = |state: &mut State| {
            state.content(file).sync(false);
            Ok(())
        };
        let is_stopped = self.state().is_stopped();
        let synced = self.operate(|state| state.content(file).sync(true), sync);
        if !is_stopped {
            self.state().content(file).dirty.clear();
        }
        synced
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        let rename = |state: &mut State| {
            let file = *state.names.get(from.as_os_str()).ok_or(io::ErrorKind::NotFound)?;
            state.rename(|names| {
                names.remove(from.as_os_str());
                names.insert(to.as_os_str().into(), file);
            });
            Ok(())
        };
        self.operate(|_| {}, rename)
    }

    fn exchange(&self, from: &Path, to: &Path) -> io::Result<()> {
        let exchange = |state: &mut State| {
            state.rename(|names| {
                let files = [to, from].map(|path| names[path.as_os_str()]);
                names.extend([from, to].map(|path| path.as_os_str().into()).into_iter().zip(files));
            });
            Ok(())
        };
        self.operate(|_| {}, exchange)
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        let remove = |state: &mut State| {
            assert!(state.names.contains_key(path.as_os_str()), "{} is not there", path.display());
            state.rename(|names| _ = names.remove(path.as_os_str()));
            Ok(())
        };
        self.operate(|_| {}, remove)
    }

    /// Which torn sectors differ depends on it, so it must repeat with the seed.
    fn salt(&self) -> u64 {
        Rng::with_seed(self.state().created_count as u64).u64(..)
    }

    fn sync_dir(&self, _dir: &Path) -> io::Result<()> {
        let sync = |state: &mut State| {
            state.durable_names = state.names.clone();
            state.unsynced_names.clear();
            state.files.retain(|file, _| state.names.values().any(|named| named == file));
            Ok(())
        };
        self.operate(|_| {}, sync)
    }
}
