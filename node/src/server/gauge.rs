//! Measures the disk in a thread, so that requests do not wait for it, and keeps a reserve on it.
//!
//! The reserve is a file without a name. No other program can take its space, and a crash frees that for the next
//! start. It is given up when the disk is full, so that the log has room for deletions, and when a snapshot needs it.

use super::memory;
use super::worker::Worker;
use crate::driver::budget::{LOW_BYTES, RESERVE_BYTES, Volume};
use crate::driver::host::{Measured, Measurement};
use crate::history;
use crate::storage::{is_lack_of_room, is_removing};
use crate::wal::Waker;
use std::fs::{self, File};
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

/// A measurement is repeated, up to this many times in all, if the free space changes by more than `DRIFT_BYTES_MAX`.
const ATTEMPTS: usize = 3;
const DRIFT_BYTES_MAX: u64 = 2 << 20;
/// The unit of the blocks of a file.
const BLOCK_BYTES: u64 = 512;

pub type Gauge = Worker<Measurement, Measured>;

/// Starts the thread, which calls `wake` after each measurement.
pub fn start(dir: PathBuf, wake: Waker) -> io::Result<Gauge> {
    let mut reserve = None;
    let mut was_full = false;
    let mut volume = None;
    Worker::start("disk", wake, move |measurement| {
        let Measurement { of_memory, returns_memory, needs_reserve, is_full } = measurement;
        if returns_memory {
            memory::release_free();
        }
        // On a disk that shows as full, a trial would take the room of the log.
        let is_still_full = || {
            free_bytes(&dir).is_some_and(|free_bytes| free_bytes > 4 * RESERVE_BYTES)
                && allocate(&dir, 2 * RESERVE_BYTES).is_err_and(|error| is_lack_of_room(&error))
        };
        was_full = is_full || was_full && is_still_full();
        match free_bytes(&dir) {
            _ if was_full || needs_reserve => reserve = None,
            Some(..LOW_BYTES) => reserve = None,
            Some(free_bytes) if free_bytes > 2 * RESERVE_BYTES && reserve.is_none() => {
                reserve = allocate(&dir, RESERVE_BYTES).ok()
            }
            Some(_) | None => {}
        }
        let free_bytes_max = if was_full { RESERVE_BYTES } else { u64::MAX };
        let was_removing = is_removing();
        let found =
            measure(&dir, if reserve.is_some() { RESERVE_BYTES } else { 0 }, free_bytes_max);
        // The space of such a file would seem to be taken by another program.
        if volume.is_none() || !was_removing && !is_removing() {
            volume = found;
        }
        let resident_bytes = if of_memory { memory::resident_bytes() } else { 0 };
        Ok(Some(Measured { volume, resident_bytes }))
    })
}

/// Returns the free space of the file system of `dir`; none if that reports none.
pub fn free_bytes(dir: &Path) -> Option<u64> {
    sizes(dir).map(|(_, free_bytes)| free_bytes)
}

/// Returns the size of a file system and its free space, both without the part that only root may use.
fn sizes(dir: &Path) -> Option<(u64, u64)> {
    let found = rustix::fs::statvfs(dir).ok().filter(|found| found.f_blocks > 0)?;
    let blocks = found.f_blocks.saturating_sub(found.f_bfree.saturating_sub(found.f_bavail));
    Some((blocks.saturating_mul(found.f_frsize), found.f_bavail.saturating_mul(found.f_frsize)))
}

fn measure(dir: &Path, reserve_bytes: u64, free_bytes_max: u64) -> Option<Volume> {
    let mut volume = None;
    for _ in 0..ATTEMPTS {
        let before_bytes = free_bytes(dir)?;
        let mut files_bytes = 0;
        let mut history_bytes = 0;
        for entry in fs::read_dir(dir).ok()?.flatten() {
            let size_bytes = entry.metadata().map_or(0, |file| file.blocks() * BLOCK_BYTES);
            files_bytes += size_bytes;
            if entry.file_name().to_str().and_then(history::parse).is_some() {
                history_bytes += size_bytes;
            }
        }
        let (size_bytes, after_bytes) = sizes(dir)?;
        let available_bytes = before_bytes
            .min(after_bytes)
            .min(free_bytes_max)
            .saturating_add(files_bytes + reserve_bytes);
        volume = Some(Volume { size_bytes, available_bytes, history_bytes });
        if before_bytes.abs_diff(after_bytes) <= DRIFT_BYTES_MAX {
            break;
        }
    }
    volume
}

/// Returns a file without a name that takes this much space.
#[cfg(target_os = "linux")]
fn allocate(dir: &Path, size_bytes: u64) -> io::Result<File> {
    use rustix::fs::{FallocateFlags, Mode, OFlags, fallocate, open};

    let file =
        open(dir, OFlags::TMPFILE | OFlags::WRONLY | OFlags::CLOEXEC, Mode::RUSR | Mode::WUSR)?;
    fallocate(&file, FallocateFlags::empty(), 0, size_bytes)?;
    Ok(file.into())
}

#[cfg(not(target_os = "linux"))]
fn allocate(_: &Path, _: u64) -> io::Result<File> {
    Err(io::ErrorKind::Unsupported.into())
}
