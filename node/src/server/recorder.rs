//! Writes the identity file in a thread, so that requests do not wait for a sync.

use super::worker::Worker;
use crate::identity::{DataDir, Stored};
use crate::storage::{Disk, is_lack_of_room};
use crate::wal::{Position, Waker};
use std::io;
use std::thread;
use std::time::Duration;
use tracing::warn;

/// Pause before the next attempt while the disk is full.
const FULL: Duration = Duration::from_secs(1);

/// A thread that replaces the content of the identity file, and returns it once it is durable. Each
/// order contains the position up to which the log is durable. Without a content, only this position
/// changes.
pub(super) type Recorder = Worker<(Option<Stored>, Position), Stored>;

/// Starts the thread, which keeps the directory locked.
pub(super) fn start(mut dir: DataDir<Disk>, wake: Waker) -> io::Result<Recorder> {
    Worker::start("identity", wake, move |(stored, log): (Option<Stored>, Position)| {
        let mut stored = stored.unwrap_or_else(|| dir.stored().clone());
        stored.record.log = Some(log);
        write(&mut dir, &stored).map(|()| Some(stored))
    })
}

/// Replaces the identity file. While the disk is full, it keeps its content, and the node goes on.
fn write(dir: &mut DataDir<Disk>, stored: &Stored) -> io::Result<()> {
    let mut is_reported = false;
    loop {
        match dir.store(stored.clone()) {
            Err(error) if is_lack_of_room(&error) => {
                if !std::mem::replace(&mut is_reported, true) {
                    warn!(%error, "the disk is full, so the identity file is written later");
                }
                thread::sleep(FULL);
            }
            written => return written,
        }
    }
}
