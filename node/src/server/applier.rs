//! Applies costly entries in a thread, such as the deletion of a million keys. In the node's loop they would
//! delay the heartbeats, and cause an election.

use super::worker::Worker;
use crate::kv::{Reply, Store};
use crate::protocol::{Index, StateMachine};
use crate::wal::Waker;
use std::io;
use std::time::Instant;

/// The cost of the entries that a replica applies in one turn of the loop: about 5 ms. So a cost of
/// one is about a microsecond.
pub const COST_PER_TURN: u64 = 5_000;

/// An entry of the group at position `at`, and a clone of the store to apply it to.
pub struct Order {
    pub at: usize,
    pub index: Index,
    pub entry: Vec<u8>,
    pub store: Store,
}

/// The store after the entry of an [`Order`], and the reply.
pub struct Applied {
    pub at: usize,
    pub index: Index,
    pub result: (Store, Reply),
    /// The microseconds that the entry took.
    pub cost: u64,
}

pub type Applier = Worker<Order, Applied>;

/// Starts the thread, which calls `wake` after each entry.
pub fn start(wake: Waker) -> io::Result<Applier> {
    Worker::start("apply", wake, |Order { at, index, entry, mut store }| {
        let started = Instant::now();
        let reply = store.apply(index, &entry);
        let cost = started.elapsed().as_micros() as u64;
        Ok(Some(Applied { at, index, result: (store, reply), cost }))
    })
}
