//! The steps, starts and stops of nodes, and their effects on the world.

use super::border::node_at;
use super::checks::Violation;
use super::disk::Disk;
use super::lasting::Ailment;
use super::level_2::Front;
use super::link::File;
use super::node::Node;
use super::plan::Fault;
use super::queue::Event;
use super::trace::Subject;
use super::world::World;
use node::identity::{self, DiskId, Identity};
use node::internal::Stored;
use node::kv::Store;
use node::memory;
use node::protocol::invariants::Observed;
use node::protocol::{Input, Record, Save, Timer, Write};
use quorate_core::oracle::replica_text;
use std::net::SocketAddr;

impl World {
    /// Passes an input to a replica, and carries out the output.
    pub(super) fn step(&mut self, at: usize, input: Input<'_>) -> Result<(), Violation> {
        let node = &mut self.nodes[at];
        if !node.is_up() {
            return Ok(());
        }
        self.trace.input(self.queue.now_us(), at, &input);
        let stepped = self.events.step(&mut node.memory, input, &mut self.output);
        let step = stepped
            .map_err(|violation| format!("n{}: {}", at + 1, self.record_dispute(&violation)))?;
        self.stepped(at, step)
    }

    /// Checks the step that a replica has taken, and carries out its output.
    pub(super) fn stepped(
        &mut self,
        at: usize,
        (before, after): (Observed, Observed),
    ) -> Result<(), Violation> {
        let now_us = self.queue.now_us();
        self.trace.changes(now_us, node_at(at), (before, after), self.output.elected);
        if let Err(violation) = self.check_events(at) {
            // The records of the wrong step are the last lines of the trace.
            if let Some(write) = self.output.take_write() {
                self.trace.write(now_us, node_at(at), &write.records);
            }
            return Err(violation);
        }
        if before.applied != after.applied {
            self.compare_with_reference(at, before.applied, after.applied)?;
        }
        if let Some(reference) = &mut self.reference
            && (before.decided, before.applied) != (after.decided, after.applied)
        {
            self.tally.cases.add_all(&std::mem::take(&mut reference.cases));
        }
        self.notice_members(at);
        self.notice_leader(at)?;
        self.carry_out(at);
        self.serve_readers(at)
    }

    /// Carries out the output of a step as a driver does, after the oracle has checked it.
    pub(super) fn carry_out(&mut self, at: usize) {
        let mut output = std::mem::take(&mut self.output);
        self.tally.elections += u64::from(output.elected.take().is_some());
        self.tally.suspicions += output.suspicions.drain(..).count() as u64;
        if let Some(write) = output.take_write() {
            self.write(at, write);
        }
        output.saves.drain(..).for_each(|save| self.save(at, save));
        output.timers.drain(..).for_each(|timer| self.arm(at, timer));
        output.answers.drain(..).for_each(|answer| self.answer(at, answer));
        output.messages.drain(..).for_each(|envelope| self.send(at, envelope));
        self.send_packets(at);
        self.output = output;
        self.offload(at);
    }

    fn write(&mut self, at: usize, write: Write) {
        let (now_us, node) = (self.queue.now_us(), &mut self.nodes[at]);
        self.trace.write(now_us, node_at(at), &write.records);
        for record in &write.records {
            let installed = matches!(record, Record::Sync { snapshot: true, .. });
            self.tally.snapshots_installed += u64::from(installed);
        }
        let mut took_us = self.random.u64(self.plan.sync_us.clone());
        if std::mem::take(&mut node.slow_disk_until_us) > now_us {
            took_us *= 20;
            self.tally.effective(Fault::SlowDisk);
        }
        let incarnation = node.incarnation;
        if let Some(down_us) = node.crash_at_write_us.take() {
            let delay = self.random.u64(0..=2 * took_us);
            self.queue.after(delay, Event::CrashAtWrite { node: at, incarnation, down_us });
        }
        if let Some(Ailment::SlowSyncs(sync_us)) = node.ailment {
            // All writes that arrive during a sync share the next one.
            let busy_us = node.synced_at_us.saturating_sub(now_us);
            took_us = if busy_us > sync_us { busy_us } else { busy_us + sync_us };
        }
        // Writes become durable in order, even if a later one is faster.
        node.synced_at_us = node.synced_at_us.max(now_us + took_us);
        node.memory.disk.unsynced.push_back(write);
        self.queue.after(node.synced_at_us - now_us, Event::Synced { node: at, incarnation });
    }

    fn save(&mut self, at: usize, save: Save<Store>) {
        self.tally.snapshots_taken += 1;
        let (index, image, incarnation) = (save.index, save.image(), self.nodes[at].incarnation);
        let took_us = match self.nodes[at].ailment {
            Some(Ailment::SlowSaves(save_us)) => save_us,
            _ => self.random.u64(self.plan.save_us.clone()),
        };
        self.queue.after(took_us, Event::Saved { node: at, incarnation, index, image });
    }

    /// Makes the oldest write of a node durable.
    pub(super) fn sync(&mut self, at: usize) -> Result<(), Violation> {
        let node = &mut self.nodes[at];
        let write = node.memory.disk.sync().map_err(|broken| format!("n{}: {broken}", at + 1))?;
        let write = write.expect("a sync follows a write");
        node.disk.records += write.records.len();
        self.trace.sync(self.queue.now_us(), node_at(at), &write.records);
        self.synced(at, write.unsynced.synced())
    }

    fn arm(&mut self, at: usize, timer: Timer) {
        let node = &mut self.nodes[at];
        if std::mem::replace(&mut node.armed[timer as usize], true) {
            return;
        }
        let period_us = match timer {
            Timer::Heartbeat => self.plan.tick_us,
            Timer::Retransmit => self.plan.retransmit_us,
        };
        let period_us = period_us * 100 / node.clock_percent.unwrap_or(100);
        let jitter_us = self.random.u64(0..=period_us / 8);
        let incarnation = node.incarnation;
        self.queue.after(period_us + jitter_us, Event::Timeout { node: at, incarnation, timer });
    }

    // --- Starting and stopping -----------------------------------------------------------------

    /// Creates the node at a position, with a newly formatted disk.
    pub(super) fn new_node(&mut self, at: usize, address: SocketAddr, file: &File) -> Node {
        Node::new(self.new_disk(at, at < self.founders.count()), address, file.clone())
    }

    /// Gives a node a newly formatted disk. `is_founder`: whether it is formatted for a new cluster.
    pub(super) fn format(&mut self, at: usize, is_founder: bool) {
        self.nodes[at].memory.disk = memory::Disk::default();
        self.nodes[at].disk = self.new_disk(at, is_founder);
    }

    fn new_disk(&mut self, at: usize, is_founder: bool) -> Disk {
        let record = if is_founder { identity::Record::founder } else { identity::Record::joining };
        let identity = Identity::new("simulated", node_at(at), "");
        Disk::new(Stored::new(record(identity, DiskId(self.ids.next() as u32))))
    }

    /// Starts a node from its disk, unless it is running. The node must reject a damaged disk, and
    /// accept any other.
    pub(super) fn restart(&mut self, at: usize) -> Result<(), Violation> {
        let node = &mut self.nodes[at];
        if node.is_up() || node.gone {
            return Ok(());
        }
        let mut config = self.plan.config(at);
        node.disk.identity.configure(&mut config);
        let initial = Store::with_limits(self.plan.sessions);
        let output = &mut self.output;
        let started = if let Some(corrupt) = &node.disk.corrupt {
            Err(corrupt.clone())
        } else if node.memory.disk.durable.summary().is_none() {
            node.memory = memory::Node::create(config, initial, output);
            Ok(())
        } else {
            node.memory.restart(config, initial, output).map_err(|why| why.to_string())
        };
        match started {
            Ok(()) if node.disk.damaged => Err(format!("n{} starts from a damaged disk", at + 1)),
            Err(refused) if !node.disk.damaged => {
                Err(format!("n{} cannot start: {refused}", at + 1))
            }
            Err(refused) => {
                self.tally.refused += 1;
                self.note(|| format!("n{} refuses to start: {refused}", at + 1));
                Ok(())
            }
            Ok(()) => self.start_replica(at),
        }
    }

    fn start_replica(&mut self, at: usize) -> Result<(), Violation> {
        let node = &mut self.nodes[at];
        self.tally.restarts += u64::from(node.incarnation > 0);
        node.incarnation += 1;
        (node.armed, node.synced_at_us, node.front) = ([false; 2], 0, Front::default());
        let replica = node.memory.replica.as_ref().expect("it has just started");
        let now_us = self.queue.now_us();
        self.trace.note(now_us, Subject::Fault, || format!("starts: {}", replica_text(replica)));
        self.events.record_start(replica);
        let applied = Observed::of(replica).applied;
        self.check_events(at)?;
        self.compare_with_reference(at, applied, applied)?;
        self.carry_out(at);
        Ok(())
    }

    /// Makes a sync fail: the node stops, and loses its unsynced records. Its page cache may still
    /// have them, but must not be read: the next power failure would lose them. Restarts after
    /// `down_us`.
    pub(super) fn fail_sync(&mut self, at: usize, down_us: u64) -> Result<(), Violation> {
        self.tally.effective(Fault::FailedSync);
        self.note(|| format!("n{} stops: a sync failed", at + 1));
        self.stop_replica(at, 0)?;
        self.queue.after(down_us, Event::Restart(at));
        Ok(())
    }

    /// Stops a node. Only the first `kept` unsynced records survive.
    pub(super) fn stop_replica(&mut self, at: usize, kept: usize) -> Result<(), Violation> {
        self.sweep()?;
        let node = &mut self.nodes[at];
        if let Some(written) = node.border.take().and_then(|border| border.writing)
            && self.random.bool()
        {
            node.disk.identity = written;
        }
        node.memory.crash(kept).map_err(|broken| format!("n{}: {broken}", at + 1))?;
        node.disk.records += kept;
        node.incarnation += 1;
        (node.paused_until_us, node.crash_at_write_us, node.failing_sync_us) = (0, None, None);
        node.mailbox.clear();
        Ok(())
    }

    /// Crashes a node, which may lose its unsynced records.
    pub(super) fn crash(&mut self, at: usize) -> Result<(), Violation> {
        let unsynced = self.nodes[at].memory.disk.unsynced_records();
        let kept = self.random.usize(0..=unsynced);
        let lost = unsynced - kept;
        let torn = lost > 0 && self.random.bool();
        self.stop_replica(at, kept)?;
        self.nodes[at].disk.torn = torn;
        self.tally.crashes += 1;
        self.tally.records_lost += lost as u64;
        self.tally.records_torn += u64::from(torn);
        self.note(|| {
            let torn = if torn { ", torn" } else { "" };
            format!("n{} crashes; unsynced records: {kept} kept, {lost} lost{torn}", at + 1)
        });
        Ok(())
    }

    /// Delivers the waiting events to a node, if its pause is over.
    pub(super) fn resume(&mut self, at: usize) {
        let node = &mut self.nodes[at];
        if node.paused_until_us <= self.queue.now_us() {
            node.mailbox.drain(..).for_each(|event| self.queue.after(0, event));
        }
    }
}
