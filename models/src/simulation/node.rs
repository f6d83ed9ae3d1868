//! A simulated node: a node in memory, and its clock.

use super::border::{Border, Datagram};
use super::disk::Disk;
use super::lasting::Ailment;
use super::level_2::Front;
use super::link::File;
use super::packets::PeerLinks;
use super::plan::Fault;
use super::queue::Event;
use fastrand::Rng;
use node::kv::Store;
use node::memory;
use node::protocol::{DiskId, Image, Replica};
use std::net::SocketAddr;

/// A simulated node. Its disk survives crashes.
#[derive(Clone)]
pub struct Node {
    pub(super) memory: memory::Node<Store>,
    pub(super) disk: Disk,
    /// Whether the node has lost its disk, without a new one that may vote.
    pub(super) wiped: bool,
    /// None while the node is down, and until its start is durable.
    pub(super) border: Option<Border>,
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
    /// Whether each timer is running.
    pub(super) armed: [bool; 2],
    pub(super) paused_until_us: u64,
    /// Events that wait for the end of a pause.
    pub(super) mailbox: Vec<Event>,
    /// Copies of replies that the node has received, for later replay.
    pub(super) old_replies: Vec<Datagram>,
    /// The current pause, if it has not delayed an event yet.
    pub(super) unnoticed_pause: Option<Fault>,
    pub(super) slow_disk_until_us: u64,
    /// The lasting fault of the disk; none if it is healthy.
    pub(super) ailment: Option<Ailment>,
    /// How long the node stays down after its next sync, which fails; none if that sync succeeds.
    pub(super) failing_sync_us: Option<u64>,
    /// The rate of the clock in percent; none if it is correct.
    pub(super) clock_percent: Option<u64>,
    /// How long the node stays down after a crash soon after its next write; none if it does not
    /// crash.
    pub(super) crash_at_write_us: Option<u64>,
    /// When the last pending write becomes durable.
    pub(super) synced_at_us: u64,
}

impl Node {
    /// Creates a node that has never run.
    pub(super) fn new(disk: Disk, address: SocketAddr, file: File) -> Node {
        Node {
            memory: memory::Node::default(),
            disk,
            wiped: false,
            border: None,
            front: Front::default(),
            address,
            file,
            is_former: false,
            gone: false,
            incarnation: 0,
            armed: [false; 2],
            paused_until_us: 0,
            mailbox: Vec::new(),
            old_replies: Vec::new(),
            unnoticed_pause: None,
            slow_disk_until_us: 0,
            ailment: None,
            failing_sync_us: None,
            clock_percent: None,
            crash_at_write_us: None,
            synced_at_us: 0,
        }
    }

    /// The replica, unless the node is down or of an earlier life.
    pub(super) fn replica(&self) -> Option<&Replica<Store>> {
        self.memory.replica.as_ref().filter(|_| !self.is_former)
    }

    /// Whether the node runs, in any life of the cluster.
    pub(super) fn is_up(&self) -> bool {
        self.memory.replica.is_some()
    }

    /// Whether the node runs, and admission has let its replica take part.
    pub(super) fn takes_part(&self) -> bool {
        self.border.as_ref().is_some_and(Border::takes_part)
    }

    /// Its links, if it runs and sends packets.
    pub(super) fn peer_links(&mut self) -> Option<&mut PeerLinks> {
        self.border.as_mut()?.links.as_mut()
    }

    /// The number of the node's disk.
    pub(super) fn disk_id(&self) -> DiskId {
        self.disk.identity.record.disk
    }

    /// Whether the node can never take part again.
    pub(super) fn has_lost_its_disk(&self) -> bool {
        self.wiped || self.disk.damaged
    }

    /// Whether the node is running and has its disk.
    pub(super) fn is_healthy(&self) -> bool {
        self.replica().is_some() && !self.has_lost_its_disk()
    }

    /// Flips a bit of a record or of the snapshot. Returns false if there is none.
    pub(super) fn flip_bit(&mut self, random: &mut Rng) -> bool {
        let disk = &mut self.memory.disk;
        if let Some(image) = disk.images.get_mut(&disk.durable.snapshot())
            && random.bool()
        {
            let mut bytes = image.bytes().expect("in memory").into_owned();
            let at = random.usize(0..bytes.len());
            bytes[at] ^= 1 << random.u8(0..8);
            *image = Image::new(bytes);
            self.disk.damaged = true;
            return true;
        }
        // The last record is left alone: damage there looks like a torn write, and the record is
        // dropped. A log cannot distinguish the two, so this is the one place where a flipped bit
        // can undo a promise.
        let count = (self.disk.records + usize::from(self.disk.torn)).saturating_sub(1);
        if count == 0 {
            return false;
        }
        let (record, bit) = (random.usize(0..count), random.u8(0..8));
        self.disk.corrupt = Some(format!("bit {bit} of record {record} is flipped"));
        self.disk.damaged = true;
        true
    }
}
