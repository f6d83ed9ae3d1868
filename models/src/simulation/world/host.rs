//! The machine under the real driver. Jobs and writes become events in virtual time, and each step of the replica
//! is checked.

use super::World;
use super::ailments::Ailment;
use super::checks::Violation;
use super::disk::directory;
use super::node::node_at;
use super::queue::Event;
use crate::simulation::plan::Fault;
use crate::simulation::tally::Case;
use node::driver::Order;
use node::driver::host::{Applied, CostlyEntry, Host, Job, JobResult, Statistics};
use node::identity::Stored;
use node::server::{Failures, carry_out};
use node::snapshot::{self, Images};
use node::storage::Storage;
use node::wal::{Batch, Commit, Progress};
use quorate_core::kv::Store;
use quorate_core::protocol::invariants::Observed;
use quorate_core::protocol::{GroupId, Index, Input, Output, Record, Replica, StateMachine, Write};
use std::collections::VecDeque;
use std::io;
use std::ops::Range;
use std::path::Path;

/// The pauses before the log and the identity file are written to a full disk again.
const LOG_PAUSE_US: u64 = 20_000;
const IDENTITY_PAUSE_US: u64 = 1_000_000;

/// The host of the node at the position `at`, during its turn.
pub(super) struct Machine<'a> {
    pub world: &'a mut World,
    pub at: usize,
}

/// What the threads of a running node have been given. A crash loses it.
#[derive(Clone, Default)]
pub(crate) struct Threads {
    /// The batch that is being synced, and the number of the replica's writes in it.
    pub syncing: Batch,
    syncing_writes: usize,
    /// The writes that share the next sync.
    waiting: Batch,
    /// The orders for snapshots. The first one is being carried out.
    pub orders: VecDeque<Order>,
    /// The content of the identity file that is being written.
    pub recording: Option<Stored>,
    /// A costly entry of this turn.
    costly: Option<CostlyEntry>,

    results: VecDeque<JobResult>,
}

impl Host for Machine<'_> {
    fn start(&mut self, job: Job) {
        self.world.start_job(self.at, job);
    }

    fn next_result(&mut self) -> io::Result<Option<JobResult>> {
        Ok(self.world.nodes[self.at].threads.results.pop_front())
    }

    fn write_log(&mut self, batch: &mut Batch) -> io::Result<()> {
        self.world.nodes[self.at].threads.waiting.append(batch);
        self.world.start_sync(self.at);
        Ok(())
    }

    fn log_progress(&mut self) -> io::Result<Progress> {
        Ok(self.world.nodes[self.at].disk.progress())
    }

    fn take_commits(&mut self) -> Vec<Commit> {
        self.world.nodes[self.at].disk.take_commits()
    }

    fn read_part(&mut self, path: &Path, part: Range<u64>) -> io::Result<Vec<u8>> {
        self.world.tally.cases.count(Case::EntriesLoaded);
        self.world.nodes[self.at].disk.files.read_part(path, part)
    }

    fn resident_bytes(&self) -> u64 {
        0
    }

    fn random(&mut self) -> u32 {
        self.world.random.u32(..)
    }

    fn statistics(&self) -> Statistics {
        Statistics::default()
    }

    fn kernel_drops(&self) -> Option<u64> {
        None
    }

    fn snapshot_file_bytes(&self, group: GroupId, index: Index) -> u64 {
        let files = &self.world.nodes[self.at].disk.files;
        files
            .read_cached(snapshot::name(group, index).as_ref())
            .map_or(0, |bytes| bytes.len() as u64)
    }

    fn cost_per_turn(&self) -> u64 {
        match (&self.world.plan.level_2, self.world.nodes[self.at].ailment) {
            (None, _) => u32::MAX.into(),
            (Some(_), Some(Ailment::StuckApplier)) => 0,
            (Some(level_2), _) => level_2.cost_per_turn,
        }
    }

    fn step(&mut self, replica: &mut Replica<Store>, input: Input<'_>, output: &mut Output<Store>) {
        let at = self.at;
        self.world
            .check_alone(output, |world, output| world.checked_step(at, replica, input, output));
    }

    fn install(
        &mut self,
        replica: &mut Replica<Store>,
        applied: Applied,
        output: &mut Output<Store>,
    ) {
        let at = self.at;
        self.world.check_alone(output, |world, output| {
            world.checked_install(at, replica, applied, output)
        });
    }

    fn note_write(&mut self, write: &Write) {
        let World { trace, queue, tally, nodes, .. } = self.world;
        trace.write(queue.now_us(), node_at(self.at), &write.records);
        for record in &write.records {
            tally.snapshots_installed +=
                u64::from(matches!(record, Record::Sync { snapshot: true, .. }));
        }
        nodes[self.at].disk.records.unsynced.push_back(write.clone());
    }
}

impl World {
    fn start_job(&mut self, at: usize, job: Job) {
        let node = &mut self.nodes[at];
        match job {
            // These have no result, and concern only memory and the files of the history.
            Job::Snapshots(Order::Drop(_) | Order::Collect | Order::RetireHistory(_)) => {}
            Job::Snapshots(order) => {
                node.threads.orders.push_back(order);
                if node.threads.orders.len() == 1 {
                    self.start_order(at);
                }
            }
            Job::Apply(entry) => node.threads.costly = Some(entry),
            Job::Record(mut stored, log) => {
                stored.record.log = Some(log);
                node.threads.recording = Some(stored);
                let incarnation = node.incarnation;
                // The file is synced, and then its directory.
                let took_us = 2 * self.draw_sync_us(at);
                self.queue.after(took_us, Event::Recorded { node: at, incarnation });
            }
            Job::Resolve => {
                for (other, address) in &node.file {
                    node.threads.results.push_back(JobResult::Resolved(*other, vec![*address]));
                }
            }
        }
    }

    fn draw_sync_us(&mut self, at: usize) -> u64 {
        match self.nodes[at].ailment {
            Some(Ailment::SlowSyncs(sync_us)) => sync_us,
            _ => self.random.u64(self.plan.sync_us.clone()),
        }
    }

    /// Starts to write the waiting batch of a node, unless its disk is busy.
    fn start_sync(&mut self, at: usize) {
        let Threads { syncing, waiting, .. } = &mut self.nodes[at].threads;
        if !syncing.is_empty() || waiting.is_empty() {
            return;
        }
        syncing.append(waiting);

        let mut took_us = self.draw_sync_us(at);
        let node = &mut self.nodes[at];
        node.threads.syncing_writes = node.disk.records.unsynced.len();
        if std::mem::take(&mut node.slow_disk_until_us) > self.queue.now_us() {
            took_us *= 20;
            self.tally.effective(Fault::SlowDisk);
        }
        let incarnation = node.incarnation;
        if let Some(down_us) = node.crash_at_write_us.take() {
            let delay_us = self.random.u64(0..=2 * took_us);
            self.queue.after(delay_us, Event::CrashAtWrite { node: at, incarnation, down_us });
        }
        self.queue.after(took_us, Event::Synced { node: at, incarnation });
    }

    pub(super) fn finish_sync(&mut self, at: usize) -> Result<(), Violation> {
        self.limit_disk(at);
        let node = &mut self.nodes[at];
        let has_waited = node.disk.progress().is_waiting;
        if !node.disk.commit(&mut node.threads.syncing) {
            self.tally.cases.add(Case::LogWaited, !has_waited);
            self.queue
                .after(LOG_PAUSE_US, Event::Synced { node: at, incarnation: node.incarnation });
            return self.wake(at);
        }
        for _ in 0..node.threads.syncing_writes {
            let write =
                node.disk.records.sync().map_err(|broken| format!("{}: {broken}", node_at(at)))?;
            self.trace.sync(
                self.queue.now_us(),
                node_at(at),
                &write.expect("it was counted").records,
            );
        }
        self.start_sync(at);
        self.wake(at)
    }

    fn start_order(&mut self, at: usize) {
        let node = &self.nodes[at];
        let took_us = match (node.threads.orders.front(), node.ailment) {
            (None, _) => return,
            (Some(Order::Save(..)), Some(Ailment::SlowSaves(save_us))) => save_us,
            (Some(Order::Save(..)), _) => self.random.u64(self.plan.save_us.clone()),
            (Some(_), _) => 0,
        };
        self.queue.after(took_us, Event::Saved { node: at, incarnation: node.incarnation });
    }

    pub(super) fn finish_order(&mut self, at: usize) -> Result<(), Violation> {
        let order = self.nodes[at].threads.orders.pop_front().expect("it has started");
        self.start_order(at);
        self.limit_disk(at);
        let node = &mut self.nodes[at];
        let images = Images::new(node.disk.files.clone(), directory());
        let result = carry_out(&images, order, &mut Failures::default())
            .map_err(|error| format!("{}: {error}", node_at(at)))?;
        let Some(result) = result else { return Ok(()) };
        if let JobResult::Saved(saved) = &result {
            self.tally.snapshots_taken += 1;
            node.disk.records.store(saved.index, saved.image.clone());
        }
        let has_failed = matches!(result, JobResult::Unsaved(_));
        node.threads.results.push_back(result);
        if has_failed {
            self.note(|| format!("{} cannot save a snapshot", node_at(at)));
        }
        self.wake(at)
    }

    pub(super) fn finish_record(&mut self, at: usize) -> Result<(), Violation> {
        self.limit_disk(at);
        let node = &mut self.nodes[at];
        let Some(stored) = node.threads.recording.take_if(|stored| node.disk.record(stored)) else {
            let event = Event::Recorded { node: at, incarnation: node.incarnation };
            self.queue.after(IDENTITY_PAUSE_US, event);
            return Ok(());
        };
        node.threads.results.push_back(JobResult::Recorded(stored));
        self.wake(at)
    }

    /// Starts to apply the costly entry of the last turn. Until its result arrives, the replica may crash, install a
    /// snapshot, get another leader or enter another roster.
    pub(super) fn start_applying(&mut self, at: usize, replica: &Replica<Store>) {
        let node = &mut self.nodes[at];
        let (Some(level_2), Some(costly)) = (&self.plan.level_2, node.threads.costly.take()) else {
            return;
        };
        // The entries of a leader's own clients would be as costly for any other leader.
        node.ailment.take_if(|ailment| {
            matches!(ailment, Ailment::StuckApplier) && replica.status().leads.is_some()
        });

        let mut took_us = self.random.u64(level_2.apply_us.clone());
        if !self.converging && self.random.u8(0..64) == 0 {
            // Such an entry takes longer than an election or the copy of a snapshot.
            let faults_us = self.plan.fault_phase_us.saturating_sub(self.queue.now_us());
            took_us += self.random.u64(self.plan.fault_for_us.clone()).min(faults_us);
        }
        let CostlyEntry { at: group, index, entry, mut store } = costly;
        let reply = store.apply(index, &entry);
        let applied = Applied { at: group, index, result: (store, reply), cost: took_us };
        let applied = Box::new((applied, Observed::of(replica)));
        self.queue
            .after(took_us, Event::Applied { node: at, incarnation: node.incarnation, applied });
        self.tally.cases.count(Case::Offloaded);
    }

    /// `before`: the replica when it left the entry to the thread.
    pub(super) fn finish_applying(
        &mut self,
        at: usize,
        (applied, before): (Applied, Observed),
    ) -> Result<(), Violation> {
        if let Some(now) = self.nodes[at].replica().map(Observed::of) {
            let has_entered = now.promised.roster() != before.promised.roster();
            self.tally.cases.add(Case::OffloadElection, now.promised != before.promised);
            self.tally.cases.add(Case::OffloadRoster, has_entered);
            self.tally
                .cases
                .add(Case::OffloadSnapshot, now.applied > applied.index && !has_entered);
        }
        self.nodes[at].threads.results.push_back(JobResult::Applied(applied));
        self.wake(at)
    }
}
