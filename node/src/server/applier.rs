//! Applies costly entries in a thread, such as the deletion of a million keys. In the node's loop they would
//! delay the heartbeats, and cause an election.
//!
//! While the membership changes, the loop applies such an entry itself. Only then can a large
//! deletion cause an election.

use super::worker::Worker;
use crate::driver::host::{Applied, CostlyEntry};
use crate::protocol::StateMachine;
use crate::wal::Waker;
use std::io;
use std::time::Instant;

pub(super) type Applier = Worker<CostlyEntry, Applied>;

/// Starts the thread, which calls `wake` after each entry.
pub(super) fn start(wake: Waker) -> io::Result<Applier> {
    Worker::start("apply", wake, |CostlyEntry { at, index, entry, mut store }| {
        let started = Instant::now();
        let reply = store.apply(index, &entry);
        let cost = started.elapsed().as_micros() as u64;
        Ok(Some(Applied { at, index, result: (store, reply), cost }))
    })
}
