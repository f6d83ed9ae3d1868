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
    /// The disk is full until a file is removed.
    full: bool,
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

    /// Fills the disk until a file is removed.
    pub fn fill(&self) {
        self.state().full = true;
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
        let file = state.add(Content { now: bytes.clone(), durable: bytes, dirty: Vec::new() });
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
    }

    fn resize(&mut self, size: usize) {
        let before = self.now.len();
        self.now.resize(size, 0);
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

    fn drop_cache(&self, file: &mut Handle) -> io::Result<()> {
        let mut state = self.state();
        let Content { now, durable, dirty } = state.content(file);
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
        let half = &bytes[..bytes.len() / 2];
        let half = |state: &mut State| state.content(file).write(half, offset);
        self.operate(half, |state| {
            if state.full {
                return Err(io::ErrorKind::StorageFull.into());
            }
            state.largest_write_bytes = state.largest_write_bytes.max(bytes.len());
            state.content(file).write(bytes, offset);
            Ok(())
        })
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

    fn remove(&self, path: &Path) -> io::Result<()> {
        let remove = |state: &mut State| {
            assert!(state.names.contains_key(path.as_os_str()), "{} is not there", path.display());
            state.rename(|names| _ = names.remove(path.as_os_str()));
            state.full = false;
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
