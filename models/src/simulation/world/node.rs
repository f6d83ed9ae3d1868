//! A simulated node: the real driver, its disk and its clock.

use super::ailments::Ailment;
use super::datagrams::{Datagram, MessageCopy};
use super::disk::Disk;
use super::host::Threads;
use super::level_2::Front;
use super::link::File;
use super::queue::Event;
use crate::simulation::plan::Fault;
use node::driver::Driver;
use quorate_core::kv::Store;
use quorate_core::protocol::{DiskId, NodeId, Replica};
use std::collections::BTreeSet;
use std::net::SocketAddr;

/// A simulated node. Its disk survives crashes.
#[derive(Clone)]
pub(crate) struct Node {
    /// None while the node is down, and during its turn.
    pub(super) driver: Option<Box<Driver>>,
    pub(super) disk: Disk,
    /// Whether the node has lost its disk, without a new one that may vote.
    pub(super) wiped: bool,
    pub(super) threads: Threads,
    /// The request numbers of the writes that the replica has not answered.
    pub(super) pending_writes: BTreeSet<u64>,
    pub(super) front: Front,
    pub(super) address: SocketAddr,
    /// Its copy of the cluster file.
    pub(super) file: File,
    /// Whether the node is left from an earlier life of the cluster. It runs, but counts as down in all
    /// checks.
    pub(super) is_former: bool,
    /// Whether the node was removed and shut down forever.
    pub(super) gone: bool,
    /// Counts starts and stops, so that events from before a crash do not reach the restarted node.
    pub(super) incarnation: u64,
    /// The datagrams for the next turn.
    pub(super) inbox: Vec<Datagram>,
    pub(super) next_turn_us: u64,
    /// The time of the earliest [`Event::Turn`].
    pub(super) scheduled_us: Option<u64>,
    /// The end of the last turn.
    pub(super) busy_until_us: u64,
    pub(super) paused_until_us: u64,
    /// Events that wait for the end of a pause.
    pub(super) mailbox: Vec<Event>,
    /// Copies of replies that the node has received, for later replay.
    pub(super) old_replies: Vec<MessageCopy>,
    /// The current pause, if it has not delayed an event yet.
    pub(super) unnoticed_pause: Option<Fault>,
    pub(super) slow_disk_until_us: u64,
    /// The lasting fault of the disk; none if it is healthy.
    pub(super) ailment: Option<Ailment>,
    /// How long the node stays down after its next sync, which fails; none if that sync succeeds.
    pub(super) failing_sync_us: Option<u64>,
    pub(super) clock: Clock,
    /// How long the node stays down after a crash soon after its next write; none if it does not
    /// crash.
    pub(super) crash_at_write_us: Option<u64>,
}

/// The clock of a node, whose rate may be wrong.
#[derive(Clone)]
pub(super) struct Clock {
    percent: u64,
    /// The virtual time of the last change of the rate, and what the clock showed then.
    changed_us: u64,
    shown_us: u64,
}

impl Clock {
    pub(super) fn percent(&self) -> u64 {
        self.percent
    }

    pub(super) fn set_percent(&mut self, percent: u64, now_us: u64) {
        *self = Clock { percent, changed_us: now_us, shown_us: self.read_us(now_us) };
    }

    /// Returns what the clock shows at a virtual time.
    pub(super) fn read_us(&self, now_us: u64) -> u64 {
        self.shown_us + (now_us - self.changed_us) * self.percent / 100
    }

    /// Returns the virtual time in which the clock advances by `duration_us`.
    pub(super) fn real_duration_us(&self, duration_us: u64) -> u64 {
        (duration_us * 100).div_ceil(self.percent)
    }
}

/// Returns the position of a node.
pub(crate) fn position(node: NodeId) -> usize {
    usize::from(node.0) - 1
}

/// Returns the id of the node at a position.
pub(crate) fn node_at(position: usize) -> NodeId {
    NodeId(position as u16 + 1)
}

impl Node {
    /// Creates a node that has never run.
    pub(super) fn new(disk: Disk, address: SocketAddr, file: File) -> Node {
        Node {
            driver: None,
            disk,
            wiped: false,
            threads: Threads::default(),
            pending_writes: BTreeSet::new(),
            front: Front::default(),
            address,
            file,
            is_former: false,
            gone: false,
            incarnation: 0,
            inbox: Vec::new(),
            next_turn_us: 0,
            scheduled_us: None,
            busy_until_us: 0,
            paused_until_us: 0,
            mailbox: Vec::new(),
            old_replies: Vec::new(),
            unnoticed_pause: None,
            slow_disk_until_us: 0,
            ailment: None,
            failing_sync_us: None,
            clock: Clock { percent: 100, changed_us: 0, shown_us: 0 },
            crash_at_write_us: None,
        }
    }

    /// The replica, unless the node is down or of an earlier life.
    pub(crate) fn replica(&self) -> Option<&Replica<Store>> {
        if self.is_former { None } else { Some(self.driver.as_ref()?.groups.at(0).replica()) }
    }

    /// Whether the node runs, in any life of the cluster.
    pub(crate) fn is_up(&self) -> bool {
        self.driver.is_some()
    }

    /// Whether the node runs, and admission has let its replica take part.
    pub(crate) fn takes_part(&self) -> bool {
        self.driver.as_ref().is_some_and(|driver| driver.groups.all_take_part())
    }

    /// Whether the node was removed and shut down.
    pub(crate) fn is_gone(&self) -> bool {
        self.gone
    }

    /// None while the node is down.
    pub(crate) fn driver(&self) -> Option<&Driver> {
        self.driver.as_deref()
    }

    pub(crate) fn address(&self) -> SocketAddr {
        self.address
    }

    pub(crate) fn ailment(&self) -> Option<Ailment> {
        self.ailment
    }

    pub(crate) fn disk(&self) -> &Disk {
        &self.disk
    }

    /// The number of the node's disk.
    pub(crate) fn disk_id(&self) -> DiskId {
        self.disk.identity.record.disk
    }

    /// Whether the node can never take part again.
    pub(crate) fn has_lost_its_disk(&self) -> bool {
        self.wiped || self.disk.damaged
    }

    /// Whether the node is running and has its disk.
    pub(crate) fn is_healthy(&self) -> bool {
        self.replica().is_some() && !self.has_lost_its_disk()
    }
}
