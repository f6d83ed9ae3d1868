//! A node in memory: a replica and its disk. The simulations, the models and most tests drive the core
//! through it, and a new driver can start here. The caller decides what happens next, when a write
//! becomes durable, and what the network does.
//!
//! ```
//! use quorate_core::kv::Store;
//! use quorate_core::memory::Node;
//! use quorate_core::protocol::{Config, GroupId, Input, Members, NodeId, Output, Timer};
//!
//! # fn main() -> Result<(), Box<dyn std::error::Error>> {
//! let config = Config::new(GroupId(0), NodeId(1), Members::new([NodeId(1)]));
//! let mut out = Output::default();
//! let mut node = Node::create(config.clone(), Store::default(), &mut out);
//! for _ in 0..10 {
//!     node.step(Input::Timeout(Timer::Heartbeat), &mut out)?;
//!     // Send `out.messages` and deliver `out.answers` here. Then complete the write.
//!     node.disk.unsynced.extend(out.take_write());
//!     if let Some(write) = node.disk.sync()? {
//!         node.step(Input::Synced(write.unsynced.synced()), &mut out)?;
//!     }
//! }
//! let leads = |node: &Node<Store>| node.replica.as_ref().is_some_and(|r| r.status().leads.is_some());
//! assert!(leads(&node));
//! node.crash(0)?;
//! node.restart(config, Store::default(), &mut out)?;
//! assert!(!leads(&node));
//! # Ok(())
//! # }
//! ```

use alloc::collections::{BTreeMap, VecDeque};
use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use core::fmt;

use crate::protocol::invariants::{self, OF_A_STEP, Observed};
use crate::protocol::{
    Config, Contradiction, Durable, Image, Index, Input, Output, Record, Replica, StateMachine,
    Write,
};

/// A replica, and the disk that survives a crash. The default node is down and has an empty disk.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Node<M: StateMachine> {
    /// None while the node is down.
    pub replica: Option<Replica<M>>,
    /// The disk.
    pub disk: Disk,
}

/// Durable state, and the writes that are not durable yet.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Disk {
    /// The state after all synced records.
    pub durable: Durable,
    /// Synced snapshots, by the number of entries that they cover.
    pub images: BTreeMap<Index, Image>,
    /// Writes that are not synced, oldest first. The caller adds what [`Output::take_write`] returns.
    pub unsynced: VecDeque<Write>,
    /// Snapshots that are not synced, oldest first. The caller adds [`Output::saves`].
    pub saving: VecDeque<(Index, Image)>,
}

/// A property that a node has broken.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Broken {
    /// The name of the property.
    pub property: &'static str,
    /// The state, record or message that breaks the property.
    pub detail: String,
}

/// The name of the property that a node can start again from any prefix of its records.
pub const RECORDS_REPLAY: &str = "written records can be replayed";
/// The name of the property that [`invariants::premature`] checks.
pub(crate) const DURABLE_FIRST: &str =
    "no message is sent before the writes it depends on are durable";

impl<M: StateMachine> Node<M> {
    /// Creates a node with a new replica and an empty disk.
    pub fn create(config: Config, initial: M, out: &mut Output<M>) -> Node<M> {
        let replica = Some(Replica::create(config, initial, out));
        Node { replica, disk: Disk::default() }
    }

    /// Passes `input` to the replica. Returns the replica's progress before and after the step.
    /// Fails if the step or one of its messages breaks an invariant. Panics if the node is down.
    pub fn step(
        &mut self,
        input: Input<'_>,
        out: &mut Output<M>,
    ) -> Result<(Observed, Observed), Broken> {
        let replica = self.replica.as_mut().expect("only a node that is up takes steps");
        checked_step(replica, &self.disk.durable, input, out)
    }

    /// Stops the node. Only the first `kept` unsynced records survive, and no unsynced snapshot.
    /// Returns all records that were not synced. Fails if the surviving records contradict each
    /// other.
    pub fn crash(&mut self, kept: usize) -> Result<Vec<Record>, Broken> {
        self.replica = None;
        self.disk.saving.clear();
        let unsynced = self.disk.unsynced.drain(..);
        let records: Vec<Record> = unsynced.flat_map(|write| write.records).collect();
        records.iter().take(kept).try_for_each(|record| self.disk.keep(record))?;
        Ok(records)
    }

    /// Starts the node from its disk. On error it stays down. `initial`: the state before the first
    /// entry.
    pub fn restart(
        &mut self,
        config: Config,
        initial: M,
        out: &mut Output<M>,
    ) -> Result<(), Contradiction> {
        let durable = self.disk.durable.clone();
        let image = self.disk.images.get(&durable.snapshot()).cloned();
        self.replica = Some(Replica::recover(config, initial, durable, image, out)?);
        Ok(())
    }
}

/// As [`Node::step`], for a replica whose disk has the state `durable`.
pub(crate) fn checked_step<M: StateMachine>(
    replica: &mut Replica<M>,
    durable: &Durable,
    input: Input<'_>,
    out: &mut Output<M>,
) -> Result<(Observed, Observed), Broken> {
    let before = Observed::of(replica);
    replica.step(input, out);
    let step = (before, Observed::of(replica));
    if let Some(property) = invariants::broken(&OF_A_STEP, &step) {
        return Err(Broken { property, detail: format!("{:?}, then {:?}", step.0, step.1) });
    }
    match invariants::premature(durable, &out.messages) {
        Some(envelope) => Err(Broken { property: DURABLE_FIRST, detail: envelope.to_string() }),
        None => Ok(step),
    }
}

impl Disk {
    /// Makes the oldest write durable. Returns it, so that the caller can report it as synced; none
    /// if no write is pending. Fails if a record contradicts the records before it.
    pub fn sync(&mut self) -> Result<Option<Write>, Broken> {
        let Some(write) = self.unsynced.pop_front() else { return Ok(None) };
        write.records.iter().try_for_each(|record| self.keep(record))?;
        Ok(Some(write))
    }

    /// Makes the oldest unsynced snapshot durable. Returns the input that reports it to the
    /// replica; none if no snapshot is pending.
    pub fn save(&mut self) -> Option<Input<'static>> {
        let (index, image) = self.saving.pop_front()?;
        self.store(index, image.clone());
        Some(Input::SnapshotSaved { index, image })
    }

    /// Stores the snapshot `image`, unless it is damaged. Deletes the snapshots that no restart
    /// needs any more.
    pub fn store(&mut self, index: Index, image: Image) {
        if !image.is_damaged() {
            self.images.insert(index, image);
        }
        let needed = self.durable.snapshot();
        self.images.retain(|index, _| *index >= needed);
    }

    /// The number of records that a crash may lose.
    pub fn unsynced_records(&self) -> usize {
        self.unsynced.iter().map(|write| write.records.len()).sum()
    }

    fn keep(&mut self, record: &Record) -> Result<(), Broken> {
        let broken = |why| Broken { property: RECORDS_REPLAY, detail: format!("{record}: {why}") };
        self.durable.replay(record).map_err(broken)?;
        match self.durable.snapshot() {
            index if index == Index::ZERO || self.images.contains_key(&index) => Ok(()),
            index => Err(broken(Contradiction::SnapshotMissing(index))),
        }
    }
}

impl fmt::Display for Broken {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.property, self.detail)
    }
}

impl core::error::Error for Broken {}
