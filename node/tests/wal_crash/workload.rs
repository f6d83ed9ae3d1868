//! A workload for the log: valid records of a few groups, the snapshots that they need, and all
//! states so far, for comparison with the state after a start.

use fastrand::Rng;
use node::identity::{self, DataDir, DiskId, Identity, Refused};
use node::snapshot::Images;
use node::storage::Storage;
use node::storage::simulated::TestDisk;
use node::wal::{Opened, Options, Position, SyncMode, Wal};
use quorate_core::protocol::{Ballot, Durable, Entries, GroupId, Index, NodeId, Record};
use std::collections::BTreeMap;
use std::io;
use std::path::Path;

pub(crate) const NODE: NodeId = NodeId(3);
pub(crate) const DIR: &str = "data";
/// Small segments: a short run fills many.
pub(crate) const SMALL: Options = Options { segment_bytes: 600, ..LARGE };
/// Large segments: a short run fills none.
pub(crate) const LARGE: Options =
    Options { node: NODE, sync: SyncMode::Always, segment_bytes: 1 << 14, durable: Some(START) };
/// The start of every log.
const START: Position = Position { segment: 1, offset: 0 };

pub(crate) type States = BTreeMap<GroupId, Durable>;

/// A node that writes random records.
pub(crate) struct Workload {
    pub random: Rng,
    disk: TestDisk,
    /// The initial state, and the state after each record.
    pub history: Vec<States>,
    /// The number of records that were reported as durable.
    pub durable: usize,
    /// Groups from this number on are idle after their first records.
    pub idle_from: u32,
    /// Whether the log starts to shrink again and again, while the groups write.
    pub shrinks: bool,
}

/// Opens a log as a starting node does.
pub(crate) fn start(
    disk: &TestDisk,
    options: Options,
) -> Result<(Opened<TestDisk>, Images<TestDisk>), String> {
    let path = Path::new(DIR);
    let identity = Identity::new("main", NODE, "nodes 1");
    let load = || DataDir::load(disk.clone(), path, &identity);
    let loaded = match load() {
        Err(Refused::Unformatted(_)) => {
            identity::format(disk, path, &identity::Record::founder(identity.clone(), DiskId(1)))
                .and_then(|()| load())
        }
        loaded => loaded,
    };
    let mut dir = loaded.map_err(|refused| refused.to_string())?;
    let options = Options { durable: dir.record().log, ..options };
    let opened = Wal::open(disk.clone(), path, options).map_err(|refused| refused.to_string())?;
    dir.record_start(opened.wal.synced()).map_err(|error| error.to_string())?;
    let images = Images::new(disk.clone(), path);
    Ok((opened, images))
}

pub(crate) fn image(group: GroupId, index: Index) -> Vec<u8> {
    format!("everything before {index} in group {}", group.0).into_bytes()
}

impl Workload {
    pub(crate) fn new(disk: &TestDisk, seed: u64) -> Workload {
        let (random, history) = (Rng::with_seed(seed), vec![States::new()]);
        Workload { random, disk: disk.clone(), history, durable: 0, idle_from: 2, shrinks: false }
    }

    pub(crate) fn states(&self) -> &States {
        self.history.last().expect("never empty")
    }

    /// Continues on a disk with the state that was found there.
    pub(crate) fn resume(&mut self, disk: &TestDisk, found: States) {
        self.disk = disk.clone();
        self.history = vec![found];
        self.durable = 0;
    }

    /// Writes `batches` batches. Returns the errors of the disk.
    pub(crate) fn run(
        &mut self,
        wal: &mut Wal<TestDisk>,
        images: &Images<TestDisk>,
        batches: usize,
    ) -> io::Result<()> {
        for _ in 0..batches {
            for _ in 0..=self.random.u64(..3) {
                let group = GroupId(self.random.u64(..3) as u32);
                for record in self.records(group) {
                    if let Some(index) = snapshot_of(&record) {
                        images.save(group, index, |put| put(&image(group, index)))?;
                    }
                    let mut states = self.states().clone();
                    let state = states.entry(group).or_default();
                    state.replay(&record).expect("the workload is legal");
                    self.history.push(states);
                    wal.append(group, &[record]);
                }
            }
            let written = wal.write()?;
            assert_eq!(wal.durable()?, written, "there is no background thread");
            self.durable = self.history.len() - 1;
            if self.shrinks {
                wal.batcher().shrink();
                wal.batcher().continue_shrinking();
                wal.write()?;
            }
            while let Some((group, index)) = wal.snapshot_named()? {
                images.retire(group, index)?;
            }
            while let Some(file) = wal.superseded()? {
                self.disk.remove(&file)?;
            }
        }
        Ok(())
    }

    /// Returns the next records of a replica of this group.
    fn records(&mut self, group: GroupId) -> Vec<Record> {
        let Some(state) = self.states().get(&group).cloned() else {
            let ballot = self.above(Ballot::NONE);
            let first = Record::Created { group, node: NODE };
            let entries = self.entries();
            let sync = Record::Sync { ballot, from: Index(0), entries, snapshot: false };
            return vec![first, Record::Boot(1), Record::Promise(ballot), sync];
        };
        if group.0 >= self.idle_from {
            return Vec::new();
        }
        let summary = state.summary().expect("it was created");
        let (promised, (accepted_ballot, accepted)) = (state.promise(), state.accepted());
        let between = |low: Index, high: Index, random: &mut Rng| {
            Index(low.0 + random.u64(..high.since(low) + 1))
        };
        let decided = between(summary.decided, accepted, &mut self.random);
        match self.random.u64(..10) {
            0 => vec![Record::Promise(self.above(promised))],
            1 => {
                let from = Index(decided.0 + 1 + self.random.u64(..3));
                let entries = self.entries();
                vec![Record::Sync { ballot: promised, from, entries, snapshot: true }]
            }
            2 => vec![Record::Decided(decided)],
            3 | 4 if decided > summary.snapshot => {
                let first = between(summary.first, decided, &mut self.random);
                vec![Record::Decided(decided), Record::Trim { snapshot: decided, first }]
            }
            5 => vec![Record::Boot(summary.boot + 1)],
            _ if accepted_ballot < promised => {
                let entries = self.entries();
                vec![Record::Sync { ballot: promised, from: decided, entries, snapshot: false }]
            }
            _ => {
                let entries = self.entries();
                vec![Record::Append { ballot: promised, index: accepted, entries }]
            }
        }
    }

    fn above(&mut self, ballot: Ballot) -> Ballot {
        let node = NodeId(1 + self.random.u64(..3) as u16);
        Ballot { round: 0, priority: 0, node }.above(ballot)
    }

    fn entries(&mut self) -> Entries {
        let mut entry = || vec![b'a' + self.random.u64(..26) as u8; self.random.u64(..40) as usize];
        let entries: Vec<Vec<u8>> = (0..3).map(|_| entry()).collect();
        Entries::of(entries.iter().map(Vec::as_slice))
    }
}

fn snapshot_of(record: &Record) -> Option<Index> {
    match record {
        Record::Trim { snapshot, .. } => Some(*snapshot),
        Record::Sync { from, snapshot: true, .. } => Some(*from),
        _ => None,
    }
}
