//! Formats, starts and stops nodes.

use super::World;
use super::checks::Violation;
use super::disk::Disk;
use super::host::{Machine, Threads};
use super::level_2::Front;
use super::link::File;
use super::node::{Node, node_at};
use super::queue::Event;
use crate::simulation::plan::Fault;
use node::driver::{Driver, Recovered};
use node::identity::{self, DiskId, Identity, Stored};
use quorate_core::kv::Store;
use quorate_core::oracle::replica_text;
use std::net::SocketAddr;
use std::time::Duration;

/// Much shorter than in a real node, so that the preferred replica takes the lead back between faults.
const FAIL_BACK_TICKS: u32 = 40;

impl World {
    /// Creates the node at a position, with a newly formatted disk.
    pub(super) fn new_node(&mut self, at: usize, address: SocketAddr, file: &File) -> Node {
        Node::new(self.new_disk(at, at < self.founders.count()), address, file.clone())
    }

    pub(super) fn new_disk(&mut self, at: usize, is_founder: bool) -> Disk {
        let record = if is_founder { identity::Record::founder } else { identity::Record::joining };
        let identity = Identity::new(&self.cluster.name, node_at(at), &self.cluster.layout());
        let identity = Stored::new(record(identity, DiskId(self.ids.next() as u32)));
        let disk = Disk::new(identity, self.plan.segment_bytes);
        if self.plan.volumes.copies_on_write {
            disk.files.copy_on_write();
        }
        disk
    }

    /// Starts a node from its disk, unless it is running. The node must reject a damaged disk, and
    /// accept any other.
    pub(crate) fn restart(&mut self, at: usize) -> Result<(), Violation> {
        self.limit_disk(at);
        let node = &mut self.nodes[at];
        if node.is_up() || node.gone {
            return Ok(());
        }
        let initial = Store::with_limits(self.plan.sessions);
        match node.disk.open(
            self.plan.config(at),
            (&initial, &self.plan.settings),
            self.random.u32(..),
        ) {
            Ok(_) if node.disk.damaged => Err(format!("n{} starts from a damaged disk", at + 1)),
            Ok(recovered) => self.start_driver(at, recovered),
            Err(refused) if node.disk.damaged => {
                self.tally.refused += 1;
                self.note(|| format!("n{} refuses to start: {refused}", at + 1));
                Ok(())
            }
            Err(refused) => {
                Err(format!("n{} cannot start: {refused}; {}", at + 1, node.disk.listing()))
            }
        }
    }

    fn start_driver(&mut self, at: usize, mut recovered: Recovered) -> Result<(), Violation> {
        let replica = &mut recovered.replicas[0].replica;
        if self.plan.only_fault.is_none() {
            replica.set_fail_back_ticks(FAIL_BACK_TICKS);
        }
        self.note(|| format!("starts: {}", replica_text(replica)));
        self.check_start(at, replica)?;

        let node = &mut self.nodes[at];
        self.tally.restarts += u64::from(node.incarnation > 0);
        node.incarnation += 1;
        let mut cluster = (*self.cluster).clone();
        node.file.iter().for_each(|(other, address)| cluster.place(*other, *address));
        cluster.place(node_at(at), node.address);
        let now = self.epoch + Duration::from_micros(node.clock.read_us(self.queue.now_us()));
        let settings = self.plan.settings;
        let driver =
            Driver::new(&mut Machine { world: self, at }, &cluster, None, recovered, settings, now);
        self.nodes[at].driver = Some(Box::new(driver));
        self.wake(at)
    }

    /// Makes a sync fail: the node stops, and loses its unsynced records. Restarts after `down_us`.
    pub(super) fn fail_sync(&mut self, at: usize, down_us: u64) -> Result<(), Violation> {
        self.tally.effective(Fault::FailedSync);
        self.note(|| format!("n{} stops: a sync failed", at + 1));
        self.stop(at, 0)?;
        self.queue.after(down_us, Event::Restart(at));
        Ok(())
    }

    /// Crashes a node, which may lose its unsynced records.
    pub(crate) fn crash(&mut self, at: usize) -> Result<(), Violation> {
        self.limit_disk(at);
        let Node { disk, threads, .. } = &mut self.nodes[at];
        let has_written = !threads.syncing.is_empty();
        let kept = disk
            .crash(threads, &mut self.random)
            .map_err(|wrong| format!("{}: {wrong}", node_at(at)))?;
        let lost = disk.records.unsynced_records() - kept;
        self.stop(at, kept)?;

        self.tally.crashes += 1;
        self.tally.records_lost += lost as u64;
        self.tally.records_torn += u64::from(has_written && lost > 0);
        self.note(|| format!("n{} crashes; unsynced records: {kept} kept, {lost} lost", at + 1));
        Ok(())
    }

    /// Stops a node. Only the first `kept` unsynced records have reached its log.
    pub(super) fn stop(&mut self, at: usize, kept: usize) -> Result<(), Violation> {
        self.sweep()?;
        let node = &mut self.nodes[at];
        node.disk.close(kept).map_err(|broken| format!("n{}: {broken}", at + 1))?;

        node.driver = None;
        node.threads = Threads::default();
        node.front = Front::default();
        node.incarnation += 1;
        node.scheduled_us = None;
        node.paused_until_us = 0;
        node.crash_at_write_us = None;
        node.failing_sync_us = None;
        node.pending_writes.clear();
        node.inbox.clear();
        node.mailbox.clear();
        Ok(())
    }

    /// Shuts down a node forever.
    pub(crate) fn shut_down(&mut self, at: usize) -> Result<(), Violation> {
        self.note(|| format!("nemesis: shuts down n{} forever", at + 1));
        self.nodes[at].gone = true;
        match self.nodes[at].replica().is_some() {
            true => self.crash(at),
            false => Ok(()),
        }
    }

    /// Lets a node that was shut down start again.
    pub(crate) fn allow_restart(&mut self, at: usize) {
        self.nodes[at].gone = false;
    }

    /// Schedules a [restart](World::restart).
    pub(crate) fn restart_after(&mut self, at: usize, delay_us: u64) {
        self.queue.after(delay_us, Event::Restart(at));
    }
}
