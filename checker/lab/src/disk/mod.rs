//! Simulated disks that lose unsynced writes when the power fails. Needs no root, only
//! `/dev/fuse` and the namespaces of a [`sandbox`](crate::sandbox).
//!
//! Each node has a disk in its data directory. The files of the disk are in the memory of the
//! checker, so a power loss takes only a moment.
//!
//! An embedded store always has such a disk in the sandbox. `statfs` reports the type FUSE and a
//! size of 1 TiB, and no free space during `disk-full`. A node may fill the disk up to its budget.
//!
//! During `disk-full`, a write can fill the pages that its file already has. A write through a
//! memory mapping succeeds, whereas a full ext4 disk would raise SIGBUS. The bytes of a failed
//! write do not appear in the file, except on a page that has unsynced changes from a memory
//! mapping.

use std::collections::BTreeMap;
use std::ffi::CString;
use std::fs::File;
use std::io;
use std::os::fd::AsRawFd;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Condvar, Mutex, MutexGuard};
use std::thread;
use std::time::Duration;

use fastrand::Rng;
use quorate_client::wire::NodeId;
use quorate_scheduler::capture::Event;
use quorate_scheduler::guest;
use rustix::mount::{MountFlags, UnmountFlags, mount, unmount};
use serde::{Deserialize, Serialize};

use crate::budget::Meter;
use crate::lock::lock;

mod cache;
pub(crate) mod calls;
mod capture;
mod compaction;
mod contents;
pub(crate) mod copies;
mod damage;
pub(crate) mod failpoint;
mod files;
mod journal;
pub(crate) mod loss;
mod protocol;
mod quota;
pub(crate) mod ranges;
mod server;

use calls::Classes;
pub use calls::Seen;
pub use copies::{CallId, DiskCopy, DiskState, Watch};
use damage::Damage;
use failpoint::Failpoint;
pub use failpoint::{Caught, Effect, Wanted, catch, stall_syncs};
use files::Files;
pub use loss::{Image, Rules, Undone};
use quota::Quota;
pub use ranges::Ranges;
pub(crate) use server::Mount;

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

/// A simulated disk, mounted in a directory.
pub struct Disk {
    dir: PathBuf,
    shared: Arc<Shared>,
}

struct Shared {
    state: Mutex<State>,
    /// Notified when the disk is no longer stopped.
    released: Condvar,
}

struct State {
    /// The number of its node; 0 until [`Disk::set_meter`].
    node: u16,
    files: Files,
    /// `None` if the disk has no budget.
    quota: Option<Quota>,
    /// Draws the unsynced changes that survive a power loss, and the effects of other faults.
    random: Rng,
    /// Number of mounts before the current one. Processes that use an earlier one get errors.
    mounts: u64,
    /// The active faults, each with the number of requests that it affected.
    faults: BTreeMap<DiskFault, u64>,
    /// What [`DiskFault::Slow`] adds to each sync.
    sync_time: Duration,
    classes: Classes,
    compactions: compaction::Detector,
    failpoint: Option<Failpoint>,
    /// The call that the latest failpoint has caught.
    caught: Option<Caught>,
    /// Whether a failpoint has stopped the disk. It then replies to no request.
    is_stopped: bool,
    /// The latest damage, unless it was repaired.
    damage: Option<Damage>,
    watcher: copies::Watcher,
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
            node: 0,
            files: Files::new(),
            quota: None,
            random: Rng::with_seed(seed),
            mounts: 0,
            faults: BTreeMap::new(),
            sync_time: server::SLOW_SYNC,
            classes: Classes::default(),
            compactions: compaction::Detector::default(),
            failpoint: None,
            caught: None,
            is_stopped: false,
            damage: None,
            watcher: copies::Watcher::default(),
        });
        let shared = Arc::new(Shared { state, released: Condvar::new() });
        let disk = Disk { dir: dir.to_path_buf(), shared };
        disk.attach()?;
        Ok(disk)
    }

    fn state(&self) -> MutexGuard<'_, State> {
        guest::await_free_threads();
        lock(&self.shared.state)
    }

    fn attach(&self) -> io::Result<()> {
        let device = Arc::new(File::options().read(true).write(true).open(DEVICE)?);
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
        let number = self.state().mounts;
        Mount { dir: self.dir.clone(), shared: self.shared.clone(), number }
    }

    /// Makes all writes so far durable.
    pub fn sync(&self) {
        let mut state = self.state();
        state.files.sync_all();
        guest::capture(&Event::SyncedAll(state.node), &[]);
    }

    /// Starts a fault, which lasts until [`Disk::heal`].
    pub fn start(&self, fault: DiskFault) {
        let mut state = self.state();
        state.faults.insert(fault, 0);
        if fault == DiskFault::Slow {
            state.sync_time = server::SLOW_SYNC;
        }
    }

    /// Number of requests that an active fault has affected; `None` if the fault is not active.
    pub fn affected(&self, fault: DiskFault) -> Option<u64> {
        self.state().faults.get(&fault).copied()
    }

    /// Ends a fault.
    pub fn heal(&self, fault: DiskFault) {
        self.heal_counted(fault);
    }

    /// Ends a fault, and returns the number of requests that it has affected.
    pub fn heal_counted(&self, fault: DiskFault) -> u64 {
        self.state().faults.remove(&fault).unwrap_or(0)
    }

    /// Undoes changes that were not synced; some of them may survive. Kill all programs that use the
    /// disk first, because they get errors from now on. Returns the number of unsynced files and
    /// changes of names.
    pub fn lose_power(&self) -> io::Result<usize> {
        let unsynced = self.state().files.unsynced();
        self.cut_power().map(|_| unsynced)
    }

    /// Deletes all files. Kill all programs that use the disk first.
    pub fn erase(&self) -> io::Result<()> {
        self.remount(|state| {
            state.files = state.files.emptied();
            state.damage = None;
            state.watcher.is_joining = true;
            guest::capture(&Event::Erased(state.node), &[]);
        })
    }

    /// Switches the disk off, changes its files, and mounts it again.
    fn remount<T>(&self, change: impl FnOnce(&mut State) -> T) -> io::Result<T> {
        let mut state = self.state();
        state.mounts += 1;
        state.watcher.end_process();
        (state.failpoint, state.is_stopped) = (None, false);
        state.files.release_all();
        let changed = change(&mut state);
        drop(state);
        self.shared.released.notify_all();
        // The kernel remembers files as they were, so it needs a new file system.
        unmount(&self.dir, UnmountFlags::DETACH)?;
        self.attach()?;
        Ok(changed)
    }
}

/// What the checker's own faults need.
impl Disk {
    /// Limits the memory of the disk of `node` to its budget.
    pub fn set_meter(&self, meter: Meter, node: NodeId) {
        let mut state = self.state();
        state.node = node.0;
        state.quota = Some(Quota::new(meter, node));
    }

    /// Sets what the present [`DiskFault::Slow`] adds to each sync.
    pub fn set_sync_time(&self, time: Duration) {
        self.state().sync_time = time;
    }

    /// Sets the rules by which unsynced changes are lost.
    pub fn set_rules(&self, rules: Rules) {
        self.state().files.rules = rules;
    }

    /// Prepares the disk for a new process, when no other uses it. Linux forgets the data of failed syncs.
    pub fn prepare_start(&self) -> io::Result<()> {
        let mut state = self.state();
        state.classes.start();
        state.compactions.start();
        state.watcher.has_process = true;
        state.caught = None;
        if !state.files.has_dropped_data() {
            return Ok(());
        }
        let failpoint = state.failpoint.take();
        drop(state);
        self.remount(|state| {
            state.files.evict();
            state.failpoint = failpoint;
        })
    }

    /// Notes that the start is over.
    pub fn end_start(&self) {
        let state = &mut *self.state();
        state.classes.is_starting = false;
        state.compactions.end_start(&state.files);
        if state.watcher.has_process {
            state.watcher.is_joining = false;
        }
    }

    /// The classes of all calls so far.
    pub fn seen(&self) -> BTreeMap<String, Seen> {
        self.state().classes.seen.clone()
    }

    /// Whether the calls so far show a snapshot or a compaction.
    pub fn has_compacted(&self) -> bool {
        self.state().compactions.has_seen_sign
    }

    /// The call that the latest failpoint has caught.
    pub fn caught(&self) -> Option<Caught> {
        self.state().caught.clone()
    }

    /// Lets a stopped disk continue. Kill the programs that use it first.
    pub fn release(&self) {
        let mut state = self.state();
        state.is_stopped = false;
        state.watcher.end_process();
        drop(state);
        self.shared.released.notify_all();
    }

    /// As [`Disk::lose_power`]. Returns what was undone, and the files that remain.
    pub fn cut_power(&self) -> io::Result<(Undone, Image)> {
        self.remount(|state| {
            let before = guest::is_captured().then(|| state.files.clone());
            let undone = state.files.lose_power(&mut state.random);
            if let Some(before) = before {
                state.capture_losses(&before);
            }
            let image = Image::of(&state.files);
            if let Some(quota) = &mut state.quota {
                quota.retain(&image, &state.files);
            }
            (undone, image)
        })
    }

    /// Flips a bit of a file, or truncates it, when no program uses the disk. Returns what it did, if there is
    /// a file with data.
    pub fn damage(&self) -> io::Result<Option<String>> {
        self.remount(|state| {
            state.watcher.has_failed = true;
            state.damage = Damage::inflict(&mut state.files, &mut state.random);
            guest::capture(&Event::SyncedAll(state.node), &[]);
            state.damage.as_ref().map(|damage| damage.what.clone())
        })
    }

    /// Undoes the latest damage, unless a program has changed the file since. Returns the path of the file.
    pub fn repair(&self) -> io::Result<Option<String>> {
        self.remount(|state| state.damage.take()?.undo(&mut state.files))
    }
}

/// Waits until a program is about to sync its writes on one of `disks`, and stops that disk before
/// the sync. This is the worst moment to lose power: programs that do not wait for a sync have
/// already reported these writes as successful. Returns after `timeout` if no program syncs.
pub fn stop_before_sync<'a>(disks: impl Iterator<Item = &'a Disk>, timeout: Duration) {
    failpoint::catch(
        &Vec::from_iter(disks),
        (&Wanted::Sync, Effect::Stop),
        timeout,
        || (),
        || true,
    );
}

/// Unmounts the disk. A copy of its files stays in the directory, unless it is too large for the run.
impl Drop for Disk {
    fn drop(&mut self) {
        // Processes that still use the disk keep it until they end.
        if unmount(&self.dir, UnmountFlags::DETACH).is_err() {
            return;
        }
        let state = self.state();
        if !state.quota.as_ref().is_some_and(Quota::is_exceeded) {
            // The results of a run are complete without the copy.
            let _ = state.files.copy_to(&self.dir);
        }
    }
}
