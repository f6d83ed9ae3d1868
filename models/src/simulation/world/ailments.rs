//! The faults of a single node: of its disk, its threads, its clock and its address.

use super::World;
use super::disk::Disk;
use super::node::node_at;
use super::queue::Event;
use crate::simulation::plan::Fault;
use std::mem;
use std::net::SocketAddr;
use std::ops::Range;

/// A lasting fault of a disk or of a thread.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Ailment {
    /// The disk completes no write and no snapshot.
    Stuck,
    /// The disk completes no snapshot.
    StuckSave,
    /// The thread for costly entries completes none.
    StuckApplier,
    /// Each sync of the log takes this number of microseconds.
    SlowSyncs(u64),
    /// Each snapshot takes this number of microseconds.
    SlowSaves(u64),
}

impl Ailment {
    /// Whether `event` of the disk's node waits until the disk is repaired.
    pub(super) fn holds_back(self, event: &Event) -> bool {
        matches!(
            (self, event),
            (Ailment::Stuck, Event::Synced { .. } | Event::Recorded { .. })
                | (Ailment::Stuck | Ailment::StuckSave, Event::Saved { .. })
                | (Ailment::StuckApplier, Event::Applied { .. })
        )
    }
}

impl World {
    /// Gives a node a lasting fault, or ends it. Events that it has held back wait for [`World::resume`].
    pub(crate) fn set_ailment(&mut self, at: usize, ailment: Option<Ailment>) {
        match (self.nodes[at].ailment, ailment) {
            (_, Some(ailment)) => {
                self.note(|| format!("{} gets the fault {ailment:?}", node_at(at)))
            }
            (Some(ailment), None) => {
                self.note(|| format!("the fault {ailment:?} of {} ends", node_at(at)))
            }
            (None, None) => {}
        }
        self.nodes[at].ailment = ailment;
    }

    /// Pauses a node: for `for_us`, or until [`World::heal_node`]. `fault` counts as effective once the pause
    /// delays an event.
    pub(crate) fn pause(&mut self, at: usize, fault: Fault, for_us: Option<u64>) {
        self.note(|| match for_us {
            Some(for_us) => format!("{} pauses for {} ms", node_at(at), for_us / 1_000),
            None => format!("{} pauses", node_at(at)),
        });
        let node = &mut self.nodes[at];
        node.paused_until_us = for_us.map_or(u64::MAX, |for_us| self.queue.now_us() + for_us);
        node.unnoticed_pause = Some(fault);
        if let Some(for_us) = for_us {
            self.queue.after(for_us, Event::Resume(at));
        }
    }

    pub(crate) fn set_clock_rate(&mut self, at: usize, percent: u64) {
        if self.nodes[at].clock.percent() != percent {
            self.note(|| format!("the clock of {} runs at {percent} %", node_at(at)));
        }
        self.nodes[at].clock.set_percent(percent, self.queue.now_us());
    }

    /// Crashes a node soon after its next write, and restarts it after `down_us`.
    pub(crate) fn crash_at_next_write(&mut self, at: usize, down_us: u64) {
        self.nodes[at].crash_at_write_us = Some(down_us);
    }

    /// Makes the next sync of a node fail. The node stops, and restarts after `down_us`.
    pub(crate) fn fail_next_sync(&mut self, at: usize, down_us: u64) {
        self.nodes[at].failing_sync_us = Some(down_us);
    }

    /// Slows down the next sync of a node, if it starts within `within_us`.
    pub(crate) fn slow_down_next_sync(&mut self, at: usize, within_us: u64) {
        self.note(|| format!("the next sync of {} is slow", node_at(at)));
        self.nodes[at].slow_disk_until_us = self.queue.now_us() + within_us;
    }

    /// Ends the pause of a node, and the faults of its clock and its next sync. An ailment stays.
    pub(crate) fn heal_node(&mut self, at: usize) {
        if self.nodes[at].paused_until_us > self.now_us() {
            self.note(|| format!("{} resumes", node_at(at)));
        }
        self.set_clock_rate(at, 100);
        let node = &mut self.nodes[at];
        node.paused_until_us = 0;
        node.slow_disk_until_us = 0;
        node.failing_sync_us = None;
        self.resume(at);
    }

    /// Lets turns take no time, and syncs and costly entries a time in `work_us`, on all nodes.
    pub(crate) fn speed_up_nodes(&mut self, work_us: Range<u64>, save_us: Range<u64>) {
        self.plan.turn_us = 0;
        self.plan.sync_us = work_us.clone();
        self.plan.save_us = save_us;
        if let Some(level_2) = &mut self.plan.level_2 {
            level_2.apply_us = work_us;
        }
    }

    /// Sets the duration of syncs on all nodes. Returns the previous one.
    pub(crate) fn set_sync_time(&mut self, sync_us: Range<u64>) -> Range<u64> {
        mem::replace(&mut self.plan.sync_us, sync_us)
    }

    /// Flips a bit on the disk of a stopped node.
    pub(crate) fn flip_bit(&mut self, at: usize) {
        self.never_formed |= !self.has_formed();
        self.note(|| format!("a bit flips on the disk of {}", node_at(at)));
        self.nodes[at].disk.flip_bit(&mut self.random);
    }

    /// Flips a bit in the entry with these bytes, on the disk of a running node.
    pub(crate) fn damage_entry(&mut self, at: usize, bytes: &[u8]) {
        self.note(|| format!("a bit flips in an entry of {}", node_at(at)));
        self.nodes[at].disk.damage_entry(bytes);
    }

    /// Formats the disk of a stopped node as that of a founder. The node must never vote again.
    pub(crate) fn wipe(&mut self, at: usize) {
        self.never_formed |= !self.has_formed();
        self.note(|| format!("the disk of {} is wiped", node_at(at)));
        self.nodes[at].wiped = true;
        self.nodes[at].disk = self.new_disk(at, true);
    }

    /// Whether a disk was lost before all nodes knew all disks. Then the cluster may never accept a request.
    pub(crate) fn may_never_form(&self) -> bool {
        self.never_formed
    }

    /// Gives a stopped node a new disk, with which it can join as another member.
    pub(crate) fn format_for_joining(&mut self, at: usize) {
        self.note(|| format!("{} gets a new disk", node_at(at)));
        self.nodes[at].disk = self.new_disk(at, false);
    }

    /// Gives a stopped node an older copy of its disk. No protocol is safe while the copy votes, so the checks
    /// ignore all nodes from now on.
    pub(crate) fn insert_older_disk(&mut self, at: usize, disk: Disk) {
        self.nodes.iter_mut().for_each(|node| node.is_former = true);
        self.nodes[at].disk = disk;
    }

    /// Moves a stopped node to another address. No cluster file changes.
    pub(crate) fn set_address(&mut self, at: usize, address: SocketAddr) {
        self.note(|| format!("{} moves to {address}", node_at(at)));
        self.nodes[at].address = address;
    }

    /// Gives a node a cluster file with the present addresses of all nodes.
    pub(crate) fn correct_file(&mut self, at: usize) {
        self.nodes[at].file = self.file_of(0..self.plan.nodes);
    }
}
