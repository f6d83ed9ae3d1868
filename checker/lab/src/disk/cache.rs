//! Keeps the page cache of Linux equal to the disk.
//!
//! Linux copies the bytes of a write into its cache before it sends them to the disk. If the disk
//! refuses them, they may stay there as clean pages: programs read them, but no sync saves them. So
//! the disk invalidates these pages before the write returns.
//!
//! An invalidation locks each page. A write keeps its last page locked until its reply, if it
//! changes only a part of that page and the rest is not in the cache. Such a page is not readable,
//! and needs no invalidation. The disk therefore records which pages Linux may have.
//!
//! Source: `fuse_fill_write_pages` and `fuse_reverse_inval_inode` in `fs/fuse/`.

use std::fs::File;
use std::ops::Range;
use std::sync::{Arc, mpsc};
use std::thread;
use std::time::Duration;

use super::contents::{PAGE, pages_of};
use super::protocol;
use super::ranges::Ranges;
use crate::processes;

/// Interval between two checks of a running invalidation.
const POLL_INTERVAL: Duration = Duration::from_micros(200);

/// An invalidation that is blocked at this many checks in a row waits for the write itself.
const BLOCKED_POLLS_MAX: u32 = 100;

/// The pages of one file that may be readable in the cache. Linux evicts pages without notice.
#[derive(Clone, Default)]
pub(super) struct CachedPages(Ranges);

impl CachedPages {
    /// Records a read or a write of `bytes`, which caches the pages that it covers completely.
    pub(super) fn add(&mut self, bytes: Range<u64>) {
        self.0.insert(bytes.start.div_ceil(PAGE)..bytes.end / PAGE);
    }

    /// The number after that of the last page.
    pub(super) fn end(&self) -> u64 {
        self.0.end()
    }

    /// Removes and returns the pages to invalidate if the disk refuses `bytes`, the end of a write.
    pub(crate) fn take_stale(&mut self, bytes: Range<u64>) -> Option<Range<u64>> {
        let pages = pages_of(&bytes);
        let last = pages.clone().rfind(|page| self.0.contains(*page))?;
        let stale = pages.start..last + 1;
        self.0.remove(stale.clone());
        Some(stale)
    }
}

/// Invalidates the pages of a write that has no reply yet. The disk must serve other requests
/// meanwhile, because Linux first writes back the pages that a mapping has changed.
///
/// If Linux had evicted the last page, the write has locked it. The function then returns early,
/// and the invalidation of that page ends after the reply.
pub(super) fn invalidate_during_write(device: &Arc<File>, inode: u64, pages: Range<u64>) {
    let device = device.clone();
    let (sender, receiver) = mpsc::channel();
    let invalidation = thread::Builder::new().spawn(move || {
        let _ = sender.send(rustix::thread::gettid());
        protocol::invalidate(&device, inode, pages);
    });
    // Without a thread, the pages stay: to invalidate them here could deadlock.
    let Ok(invalidation) = invalidation else { return };
    let thread_id = receiver.recv().expect("the thread sends its id first");

    // This loop reads no clock, because that would advance the time of a deterministic run.
    let mut blocked_polls = 0;
    while !invalidation.is_finished() {
        if blocked_polls == BLOCKED_POLLS_MAX {
            return;
        }
        thread::sleep(POLL_INTERVAL);
        blocked_polls = if processes::is_blocked(thread_id) { blocked_polls + 1 } else { 0 };
    }
    invalidation.join().expect("the thread does not panic");
}
