//! What a driver needs of the machine on which it runs. The server has threads and files for that, and the
//! simulator has events in virtual time.

use super::budget::Volume;
use super::saves::{Order, Saved, Unsaved};
use crate::identity::Stored;
use crate::kv::{Reply, Store};
use crate::metrics::Histogram;
use crate::protocol::{GroupId, Index, Input, NodeId, Output, Replica, Write};
use crate::socket::Traffic;
use crate::wal::batcher::Batch;
use crate::wal::segments::{Commit, Progress};
use crate::wal::{Position, SyncTimes};
use std::io;
use std::net::SocketAddr;
use std::ops::Range;
use std::path::Path;

/// The machine of a node. After any error, the node must stop.
pub trait Host {
    /// Starts a job in the background.
    fn start(&mut self, job: Job);

    /// Returns the next result of a job, if there is one.
    fn next_result(&mut self) -> io::Result<Option<JobResult>>;

    /// Takes the content of a batch, to write it after all earlier ones.
    fn write_log(&mut self, batch: &mut Batch) -> io::Result<()>;

    /// Returns how far the log is written.
    fn log_progress(&mut self) -> io::Result<Progress>;

    /// Returns where the batches end that were written since the last call.
    fn take_commits(&mut self) -> Vec<Commit>;

    /// Reads a part of a file of the log.
    fn read_part(&mut self, path: &Path, part: Range<u64>) -> io::Result<Vec<u8>>;

    /// Returns the memory that the process has.
    fn resident_bytes(&self) -> u64;

    /// Returns a random number that a clone of the machine would not get.
    fn random(&mut self) -> u32;

    /// Returns numbers for the status and the metrics. No decision depends on them.
    fn statistics(&self) -> Statistics;

    /// Returns the number of datagrams that the kernel has dropped, if it reports them.
    fn kernel_drops(&self) -> Option<u64>;

    /// Returns the size of the file of a snapshot; zero if there is none.
    fn snapshot_file_bytes(&self, group: GroupId, index: Index) -> u64;

    /// Returns the cost of the entries that a replica may apply in one turn.
    fn cost_per_turn(&self) -> u64 {
        COST_PER_TURN
    }

    /// Takes a step of a replica. The simulator also checks it, as it does with the next two methods.
    fn step(&mut self, replica: &mut Replica<Store>, input: Input<'_>, output: &mut Output<Store>) {
        replica.step(input, output);
    }

    /// Gives the result of a costly entry to its replica.
    fn install(
        &mut self,
        replica: &mut Replica<Store>,
        applied: Applied,
        output: &mut Output<Store>,
    ) {
        let replaced = replica.applied_elsewhere(applied.index, applied.result, output);
        self.start(Job::Snapshots(Order::Drop(replaced)));
    }

    /// Notes records that the next batch contains.
    fn note_write(&mut self, _write: &Write) {}
}

/// Work that takes too long for a turn.
pub enum Job {
    Snapshots(Order),
    Apply(CostlyEntry),
    /// Replace the identity file. The log is durable up to this position.
    Record(Stored, Position),
    /// Read the cluster file again, and resolve its names, unless that was just done.
    Resolve,
}

/// The result of a [`Job`].
#[derive(Clone)]
pub enum JobResult {
    Saved(Saved),
    Unsaved(Unsaved),
    Measured(Volume),
    Applied(Applied),
    Recorded(Stored),
    Resolved(NodeId, Vec<SocketAddr>),
}

/// What the host has counted and measured.
#[derive(Default)]
pub struct Statistics {
    pub traffic: Traffic,
    /// None unless each write is synced.
    pub sync_times: Option<SyncTimes>,
    pub sync_histogram: Histogram,
    pub dropped_log_lines: usize,
}

/// The cost of the entries that a replica applies in one turn of the loop: about 5 ms. So a cost of
/// one is about a microsecond.
const COST_PER_TURN: u64 = 5_000;

/// An entry of the group at position `at`, and a clone of the store to apply it to.
#[derive(Clone)]
pub struct CostlyEntry {
    pub at: usize,
    pub index: Index,
    pub entry: Vec<u8>,
    pub store: Store,
}

/// The store after a [`CostlyEntry`], and the reply.
#[derive(Clone)]
pub struct Applied {
    pub at: usize,
    pub index: Index,
    pub result: (Store, Reply),
    /// The microseconds that the entry took.
    pub cost: u64,
}
