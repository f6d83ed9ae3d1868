//! Simulated disks that lose unsynced writes when the power fails. Needs no root, only
//! `/dev/fuse` and the namespaces of a [`sandbox`](crate::sandbox).
//!
//! Each node has a disk in its data directory. The files of the disk are in the memory of the
//! checker, so a power loss takes only a moment.

use std::collections::BTreeMap;
use std::ffi::CString;
use std::fs::File;
use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::mpsc::{self, Sender};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use fastrand::Rng;
use quorate_scheduler::guest;
use rustix::fs::{FileType, Mode, OFlags};
use rustix::io::Errno;
use rustix::mount::{MountFlags, UnmountFlags, mount, unmount};
use serde::{Deserialize, Serialize};

use crate::lock::lock;

mod contents;
mod files;
mod journal;
mod protocol;
mod ranges;

use files::Files;
use protocol::{REQUEST_BYTES_MAX, Request};

const DEVICE: &str = "/dev/fuse";

/// A fault of a disk, other than a power loss.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum DiskFault {
    /// The disk is full: new files, and writes that need more space, fail.
    Full,
    /// Each sync takes 50 ms longer.
    Slow,
}

/// Additional time of each sync on a slow disk, such as a busy hard disk.
const SLOW_SYNC: Duration = Duration::from_millis(50);

/// A simulated disk, mounted in a directory.
pub struct Disk {
    dir: PathBuf,
    shared: Arc<Shared>,
}

/// A disk from its start to its next power loss, as the programs of a node use it.
#[derive(Clone)]
pub(crate) struct Mount {
    dir: PathBuf,
    shared: Arc<Shared>,
    /// The number of power losses before the start.
    losses: u64,
}

struct Shared {
    state: Mutex<State>,
    /// Notified when the power is lost.
    power_lost: Condvar,
}

struct State {
    files: Files,
    /// Draws the unsynced changes that survive a power loss.
    random: Rng,
    /// Number of power losses so far. Processes that used the disk before the last one get errors.
    losses: u64,
    /// The active faults, each with the number of requests that it affected.
    faults: BTreeMap<DiskFault, u64>,
    /// Set by [`stop_before_sync`]. Receives a message when a program is about to sync its writes.
    stops_at_sync: Option<Sender<()>>,
    /// Whether that message was sent. The disk then replies to no request until it loses power.
    is_stopped: bool,
    /// Whether [`stop_before_sync`] was called since the last power loss.
    is_armed: bool,
}

impl Disk {
    /// Mounts an empty disk in `dir`, for the checker and all processes that it starts from now on.
    /// Call it after [`sandbox::enter`](crate::sandbox::enter).
    pub fn mount(dir: &Path) -> io::Result<Disk> {
        Disk::mount_seeded(dir, fastrand::u64(..))
    }

    /// Mounts a disk as [`Disk::mount`] does. `seed` decides which unsynced changes survive each
    /// power loss.
    pub fn mount_seeded(dir: &Path, seed: u64) -> io::Result<Disk> {
        let state = Mutex::new(State {
            files: Files::new(),
            random: Rng::with_seed(seed),
            losses: 0,
            faults: BTreeMap::new(),
            stops_at_sync: None,
            is_stopped: false,
            is_armed: false,
        });
        let shared = Arc::new(Shared { state, power_lost: Condvar::new() });
        let disk = Disk { dir: dir.to_path_buf(), shared };
        disk.attach()?;
        Ok(disk)
    }

    fn state(&self) -> MutexGuard<'_, State> {
        guest::await_free_threads();
        lock(&self.shared.state)
    }

    fn attach(&self) -> io::Result<()> {
        let device = File::options().read(true).write(true).open(DEVICE)?;
        let options = format!(
            "fd={},rootmode=40700,user_id=0,group_id=0,default_permissions",
            device.as_raw_fd()
        );
        let options = CString::new(options)?;
        mount("disk", &self.dir, "fuse", MountFlags::NODEV, &*options)?;
        let mount = self.current_mount();
        guest::free_next_thread();
        thread::Builder::new().name("disk".to_owned()).spawn(move || mount.serve(&device))?;
        Ok(())
    }

    /// Returns the disk as a program that starts now uses it.
    pub(crate) fn current_mount(&self) -> Mount {
        let losses = self.state().losses;
        Mount { dir: self.dir.clone(), shared: self.shared.clone(), losses }
    }

    /// Makes all writes so far durable.
    pub fn sync(&self) {
        self.state().files.sync_all();
    }

    /// Starts a fault, which lasts until [`Disk::heal`].
    pub fn start(&self, fault: DiskFault) {
        self.state().faults.insert(fault, 0);
    }

    /// Number of requests that an active fault has affected; `None` if the fault is not active.
    pub fn affected(&self, fault: DiskFault) -> Option<u64> {
        self.state().faults.get(&fault).copied()
    }

    /// Ends a fault.
    pub fn heal(&self, fault: DiskFault) {
        self.state().faults.remove(&fault);
    }

    /// Whether [`stop_before_sync`] has chosen the moment of the next power loss.
    #[doc(hidden)]
    pub fn is_armed(&self) -> bool {
        self.state().is_armed
    }

    /// Undoes changes that were not synced; some of them may survive. Kill all programs that use the
    /// disk first, because they get errors from now on. Returns the number of unsynced files and
    /// changes of names.
    pub fn lose_power(&self) -> io::Result<usize> {
        self.remount(|state| state.files.lose_power(&mut state.random))
    }

    /// Deletes all files. Kill all programs that use the disk first.
    pub fn erase(&self) -> io::Result<()> {
        self.remount(|state| state.files = Files::new())
    }

    /// Switches the disk off, changes its files, and mounts it again.
    fn remount<T>(&self, change: impl FnOnce(&mut State) -> T) -> io::Result<T> {
        let mut state = self.state();
        state.losses += 1;
        (state.stops_at_sync, state.is_stopped, state.is_armed) = (None, false, false);
        let changed = change(&mut state);
        drop(state);
        self.shared.power_lost.notify_all();
        // The kernel remembers files as they were, so it needs a new file system.
        unmount(&self.dir, UnmountFlags::DETACH)?;
        self.attach()?;
        Ok(changed)
    }
}

/// Whether this user may mount disks, provided that a sandbox works.
pub fn is_supported() -> bool {
    File::options().read(true).write(true).open(DEVICE).is_ok()
}

/// Waits until a program is about to sync its writes on one of `disks`, and stops that disk before
/// the sync. This is the worst moment to lose power: programs that do not wait for a sync have
/// already reported these writes as successful. Returns after `timeout` if no program syncs.
pub fn stop_before_sync<'a>(disks: impl Iterator<Item = &'a Disk>, timeout: Duration) {
    let (stopped, wait) = mpsc::channel();
    let disks: Vec<&Disk> = disks.collect();
    for disk in &disks {
        let mut state = disk.state();
        (state.stops_at_sync, state.is_armed) = (Some(stopped.clone()), true);
    }
    if !guest::is_scheduled() {
        // An error means that no program has synced in time.
        let _ = wait.recv_timeout(timeout);
        return;
    }
    // The servers of the disks run outside the schedule, so they must wake no thread in it.
    let deadline = Instant::now() + timeout;
    while Instant::now() < deadline && !disks.iter().any(|disk| disk.state().is_stopped) {
        thread::sleep(Duration::from_millis(2));
    }
}

/// Unmounts the disk. A copy of its files stays in the directory.
impl Drop for Disk {
    fn drop(&mut self) {
        // Processes that still use the disk keep it until they end.
        if unmount(&self.dir, UnmountFlags::DETACH).is_ok() {
            // The results of a run are complete without the copy.
            let _ = self.state().files.copy_to(&self.dir);
        }
    }
}

impl State {
    /// Whether a fault is active. If it is, counts a request that it affects.
    fn affects(&mut self, fault: DiskFault) -> bool {
        self.faults.get_mut(&fault).map(|count| *count += 1).is_some()
    }
}

impl Mount {
    /// Whether the file at `path` is on this disk.
    pub(crate) fn contains(&self, path: &Path) -> io::Result<bool> {
        Ok(path.metadata()?.dev() == self.dir.metadata()?.dev())
    }

    /// Does what syncfs(2) does, which Linux does not pass on to this kind of file system. Faults
    /// affect it like any other sync.
    pub(crate) fn sync_all(&self) -> Result<(), Errno> {
        let state = self.state()?;
        let files = state.files.paths().into_iter();
        let files = files.filter(|(_, inode)| inode.kind() == FileType::RegularFile);
        let paths: Vec<PathBuf> = files.map(|(path, _)| self.dir.join(path)).collect();
        drop(state);
        // Linux keeps changes of mapped files in its cache, and writes them when a file is closed.
        let flags = OFlags::RDONLY | OFlags::NONBLOCK | OFlags::NOFOLLOW | OFlags::CLOEXEC;
        paths.iter().for_each(|path| drop(rustix::fs::open(path, flags, Mode::empty())));
        if !guest::is_scheduled() && self.start_sync(|files| files.unsynced() > 0) {
            thread::sleep(SLOW_SYNC);
        }
        self.state()?.files.sync_all();
        Ok(())
    }

    /// Handles requests until the disk is unmounted everywhere.
    fn serve(&self, device: &File) {
        let mut buffer = vec![0; REQUEST_BYTES_MAX];
        thread::scope(|scope| {
            while let Ok(request) = Request::receive(device, &mut buffer) {
                if request.is_sync() && guest::is_scheduled() {
                    request.reply(device, self.sync_in_schedule(&request));
                    continue;
                }
                if request.is_sync() && self.start_sync(|files| files.is_unsynced(request.inode)) {
                    let sync = request.without_body();
                    // Other requests do not wait for a slow sync.
                    let delayed = thread::Builder::new().spawn_scoped(scope, move || {
                        thread::sleep(SLOW_SYNC);
                        sync.reply(device, self.apply(&sync));
                    });
                    if delayed.is_ok() {
                        continue;
                    }
                }
                request.reply(device, self.apply(&request));
            }
        });
    }

    /// In a deterministic run, the disk always replies at once. The scheduler holds the thread that syncs.
    fn sync_in_schedule(&self, request: &Request<'_>) -> Result<Vec<u8>, Errno> {
        let mut state = self.state()?;
        state.is_stopped |= state.is_armed && state.files.is_unsynced(request.inode);
        if state.is_stopped {
            guest::suspend_caller(None);
            return Err(Errno::IO);
        }
        if state.affects(DiskFault::Slow) {
            guest::suspend_caller(Some(SLOW_SYNC));
        }
        drop(state);
        self.apply(request)
    }

    fn apply(&self, request: &Request<'_>) -> Result<Vec<u8>, Errno> {
        let mut state = self.state()?;
        let is_full = state.faults.contains_key(&DiskFault::Full);
        if is_full && request.depends_on_space(&state.files) && state.affects(DiskFault::Full) {
            return request.without_space();
        }
        request.apply(&mut state.files)
    }

    /// Stops the disk if [`stop_before_sync`] waits for this sync. Returns whether the sync is slow.
    /// `has_work`: returns whether the sync would make anything durable.
    fn start_sync(&self, has_work: impl FnOnce(&Files) -> bool) -> bool {
        let Ok(mut state) = self.state() else { return false };
        if state.stops_at_sync.is_some() && has_work(&state.files) {
            let stopped = state.stops_at_sync.take();
            state.is_stopped = stopped.is_some_and(|stopped| stopped.send(()).is_ok());
        }
        state.affects(DiskFault::Slow)
    }

    /// Locks the state, and waits while the disk is stopped. Fails if the disk has lost power since
    /// this mount.
    fn state(&self) -> Result<MutexGuard<'_, State>, Errno> {
        let is_stopped = |state: &mut State| {
            state.is_stopped && state.losses == self.losses && !guest::is_scheduled()
        };
        let state = self.shared.power_lost.wait_while(lock(&self.shared.state), is_stopped);
        let state = state.unwrap_or_else(PoisonError::into_inner);
        if state.losses == self.losses { Ok(state) } else { Err(Errno::IO) }
    }
}
