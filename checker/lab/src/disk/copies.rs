//! Copies the files of a disk at its rare calls, or stops the disk at one of these calls.
//!
//! A copy has the state in which the stop leaves the disk: a sync has not happened, and any other call has. So a
//! run that repeats can confirm with a real crash what a copy has shown.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::io;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

use fastrand::Rng;
use serde::{Deserialize, Serialize};

use super::calls::{AFTER, Call};
use super::failpoint::Caught;
use super::files::Files;
use super::{Disk, State};

/// Each of the first calls of a class gets a copy. Of the later ones, only the 8th, the 16th and so on do.
const FIRST_CALLS: u64 = 4;

/// The most copies of one disk, and their most memory. A single copy may be larger.
const COPIES_MAX: usize = 512;
const MEMORY_BYTES_MAX: u64 = 256 << 20;

/// A copy needs this part of the size of its files for its own tables of pages.
const TABLE_PARTS: u64 = 128;

/// A call to a disk, as a run that repeats finds it again.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct CallId {
    /// Its class. In a run of release 0.6, it may lack the call before it.
    pub class: String,
    /// Its number among the watched calls of that class, from 1.
    pub number: u64,
}

/// The files of a disk at one call.
#[derive(Clone)]
pub struct DiskCopy {
    /// That call.
    pub call: CallId,
    /// The number of the events of the history before it.
    pub events: u64,
    /// Whether the node was starting.
    pub is_of_start: bool,
    /// The files.
    pub state: DiskState,
    /// The memory that it does not share with the previous copy.
    own_bytes: u64,
}

/// All files of a disk, with their unsynced changes. Clones share their pages.
#[derive(Clone)]
pub struct DiskState(Files);

/// What a disk does with the calls of its node.
pub enum Watch {
    /// It keeps copies, each with the present value of this count of events.
    Copies(Arc<AtomicU64>),
    /// It performs no change after this call, and sets the cell to the call in words.
    StopAt(CallId, Arc<OnceLock<String>>),
}

#[derive(Default)]
pub(super) struct Watcher {
    watch: Option<Watch>,
    is_suspended: bool,
    counts: BTreeMap<String, u64>,
    /// Oldest first.
    copies: Vec<DiskCopy>,
    /// Without a process of the node, calls are those of an operator.
    pub has_process: bool,
    /// Whether the first start on an erased disk is not over. It need not survive a crash.
    pub is_joining: bool,
    /// Whether the disk has failed, after which its node may refuse to start.
    pub has_failed: bool,
    /// Whether the disk has stopped at the watched call, and its node still runs.
    pub has_stopped: bool,
}

impl CallId {
    /// The first call of this kind and file, whatever precedes it.
    fn without_context(&self) -> CallId {
        let call = self.class.split_once(AFTER).map_or(&*self.class, |(call, _)| call);
        CallId { class: call.to_string(), number: 1 }
    }
}

impl DiskState {
    /// The state after a power loss with this seed; `None` if all is synced.
    pub fn after_power_loss(&self, seed: u64) -> Option<DiskState> {
        if self.0.unsynced() == 0 {
            return None;
        }
        let mut files = self.0.clone();
        files.release_all();
        files.lose_power(&mut Rng::with_seed(seed));
        Some(DiskState(files))
    }

    /// A hash of the names and the contents.
    pub fn fingerprint(&self) -> u64 {
        let mut hasher = DefaultHasher::new();
        for (path, inode) in self.0.paths() {
            (path, inode.mode).hash(&mut hasher);
            inode.contents.hash_bytes(&mut hasher);
        }
        hasher.finish()
    }
}

impl Disk {
    /// Starts to watch the calls, or ends that.
    pub fn set_watch(&self, watch: Option<Watch>) {
        self.state().watcher.watch = watch;
    }

    /// Leaves all calls unwatched, or ends that.
    pub fn suspend_watch(&self, is_suspended: bool) {
        self.state().watcher.is_suspended = is_suspended;
    }

    /// Removes and returns the copies, the oldest first.
    pub fn take_copies(&self) -> Vec<DiskCopy> {
        std::mem::take(&mut self.state().watcher.copies)
    }

    /// The present files.
    pub fn save(&self) -> DiskState {
        DiskState(self.state().files.clone())
    }

    /// Replaces all files. Kill all programs that use the disk first.
    pub fn restore(&self, saved: &DiskState) -> io::Result<()> {
        self.remount(|state| {
            state.files = saved.0.clone();
            state.files.release_all();
        })
    }

    /// Lets the next power loss do what [`DiskState::after_power_loss`] does with this seed.
    pub fn seed_power_loss(&self, seed: u64) {
        self.state().random = Rng::with_seed(seed);
    }
}

impl State {
    /// Call it before a sync, and after any other call.
    pub(super) fn watch(&mut self, class: String, call: &Call) {
        let watcher = &mut self.watcher;
        let Some(watch) = &watcher.watch else { return };
        if watcher.is_suspended || !watcher.has_process || watcher.is_joining || watcher.has_failed
        {
            return;
        }
        let count = watcher.counts.entry(class.clone()).or_default();
        *count += 1;
        let id = CallId { class, number: *count };

        match watch {
            Watch::Copies(events) if id.number <= FIRST_CALLS || id.number.is_power_of_two() => {
                let events = events.load(Ordering::Relaxed);
                let state = DiskState(self.files.clone());
                watcher.add(DiskCopy {
                    call: id,
                    events,
                    is_of_start: self.classes.is_starting,
                    state,
                    own_bytes: 0,
                });
            }
            Watch::StopAt(wanted, words) if *wanted == id || *wanted == id.without_context() => {
                words.get_or_init(|| call.to_string());
                watcher.has_stopped = true;
                watcher.watch = None;
                self.caught = Some(Caught { class: id.class, call: call.to_string() });
                self.is_stopped = true;
            }
            _ => {}
        }
    }
}

impl Watcher {
    /// Notes that the process of the node has ended.
    pub(crate) fn end_process(&mut self) {
        self.has_process = false;
        self.has_stopped = false;
    }

    /// At a limit, drops the oldest copies of the most frequent classes.
    fn add(&mut self, copy: DiskCopy) {
        self.copies.push(copy);
        self.measure(self.copies.len() - 1);

        while self.copies.len() > COPIES_MAX
            || (self.copies.len() > 1 && self.memory_bytes() > MEMORY_BYTES_MAX)
        {
            let calls = |index: &usize| Reverse(self.counts[&self.copies[*index].call.class]);
            let index = (0..self.copies.len()).min_by_key(calls).expect("there are copies");
            self.copies.remove(index);
            self.measure(index);
        }
    }

    fn memory_bytes(&self) -> u64 {
        self.copies.iter().map(|copy| copy.own_bytes).sum()
    }

    fn measure(&mut self, index: usize) {
        let (earlier, later) = self.copies.split_at_mut(index);
        let Some(copy) = later.first_mut() else { return };
        let files = &copy.state.0;
        let shared_bytes =
            earlier.last().map_or(0, |previous| files.shared_bytes(&previous.state.0));
        copy.own_bytes = files.memory_bytes() - shared_bytes + shared_bytes / TABLE_PARTS;
    }
}

#[cfg(test)]
mod tests {
    use super::super::files::ROOT;
    use super::*;

    fn state_with(bytes: &[u8]) -> DiskState {
        let mut files = Files::new();
        let inode = files.create(0o100_600, bytes);
        files.rename([((ROOT, b"log".to_vec()), Some(inode))]);
        DiskState(files)
    }

    #[test]
    fn fingerprint_follows_the_contents_and_not_the_syncs() {
        let unsynced = state_with(b"a");
        let mut synced = state_with(b"a");
        synced.0.sync_all();

        assert_eq!(unsynced.fingerprint(), synced.fingerprint());
        assert_ne!(unsynced.fingerprint(), state_with(b"b").fingerprint());
        assert_ne!(unsynced.fingerprint(), unsynced.after_power_loss(1).unwrap().fingerprint());
        assert!(synced.after_power_loss(1).is_none());
    }

    #[test]
    fn rare_copy_outlasts_the_limit_of_memory() {
        let mut watcher = Watcher::default();
        for class in ["rare"].into_iter().chain(["frequent"; 9]) {
            *watcher.counts.entry(class.to_string()).or_default() += 1;
            let call = CallId { class: class.to_string(), number: 1 };
            watcher.add(DiskCopy {
                call,
                events: 0,
                is_of_start: false,
                state: state_with(&vec![1; 32 << 20]),
                own_bytes: 0,
            });
        }

        assert_eq!(watcher.copies.len(), 7);
        assert_eq!(watcher.copies[0].call.class, "rare");
    }
}
