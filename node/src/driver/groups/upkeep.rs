//! Keeps the groups within the [`Budget`] of their node, and frees the [`Space`] of old values.

use super::super::budget::{Allowance, Budget, Load};
use super::super::host::{Host, Job, Measured, Measurement};
use super::super::saves::Order;
use super::super::shortage::{self, Notice, Shortage, Shortages, Voter};
use super::super::space::{self, Space, Usage};
use super::{Group, Groups};
use crate::advice::MAKE_ROOM;
use crate::kv::mvcc::Revision;
use crate::protocol::{Envelope, Image, Input, Intake, LogRoom, Member, Message, NodeId};
use std::collections::BTreeMap;
use std::time::{Duration, Instant};
use tracing::{info, warn};

/// The budget is checked at least this many times while the log fills its room, or the stores fill the memory.
const STEPS: u64 = 32;
const STEP_BYTES_MIN: u64 = 256 << 10;
/// The time between two checks while the log is tight.
const TIGHT_INTERVAL: Duration = Duration::from_millis(10);
/// The time for which writes wait before the node counts as crowded out. A snapshot that it has removed seems to be
/// the file of another program, until no peer pulls it.
const DOUBT: Duration = Duration::from_millis(500);
/// The time after which a node asks again for a snapshot that was too large. Each request makes the peer keep its log.
const PULL_PAUSE: Duration = Duration::from_secs(30);

#[derive(Clone)]
pub(super) struct Upkeep {
    space: Space,
    budget: Budget,
    allowance: Allowance,
    shortages: Shortages,
    /// The next check is due at this [total](crate::wal::batcher::Batcher::total_bytes) of the log, or at this time.
    due_bytes: u64,
    due: Option<Instant>,
    /// Whether the log must get shorter.
    is_tight: bool,
    is_measuring: bool,
    /// Since when the disk seems to be crowded.
    crowded: Option<Instant>,
    /// The size of the last snapshot of a peer that did not fit, and when it was offered.
    refused_image: Option<(u64, Instant)>,
}

impl Upkeep {
    fn is_in_doubt(&self) -> bool {
        self.crowded.is_some() && self.allowance.shortage != Some(Shortage::CrowdedOut)
    }

    /// Whether to hold a message back, because it asks for a snapshot that cannot fit.
    pub fn withholds(&self, message: &Message, now: Instant) -> bool {
        matches!(message, Message::SnapshotPull { .. })
            && self.refused_image.is_some_and(|(size_bytes, offered)| {
                size_bytes > self.allowance.image_bytes_max && now < offered + PULL_PAUSE
            })
    }

    pub fn new(space: Space, shortages: Shortages, memory_bytes: u64) -> Upkeep {
        let budget = Budget { memory_bytes, volume: None, resident_bytes: 0 };
        Upkeep {
            space,
            budget,
            allowance: budget.assess(&Load::default()),
            shortages,
            due_bytes: 0,
            due: None,
            is_tight: false,
            is_measuring: false,
            crowded: None,
            refused_image: None,
        }
    }
}

impl Groups {
    /// Takes what the host has measured.
    pub fn measured(&mut self, Measured { volume, resident_bytes }: Measured) {
        self.upkeep.budget.volume = volume;
        self.upkeep.budget.resident_bytes = resident_bytes;
        self.upkeep.is_measuring = false;
        self.upkeep.due = Some(self.now);
    }

    /// Whether the log has filled half of the room that it had when a snapshot became due, in the average group or on
    /// the disk. A full log would reject writes until that is saved.
    pub fn is_crowded(&self) -> bool {
        let config = self.groups[0].replica.config();
        let average_bytes = self.log.size().size_bytes / self.groups.len() as u64;
        self.upkeep.is_tight || average_bytes > config.snapshot_bytes.midpoint(config.log_bytes_max)
    }

    /// Whether this node has no room for more data.
    pub fn lacks_room(&self) -> bool {
        self.upkeep.allowance.shortage.is_some()
    }

    /// The memory that this node may use.
    pub fn memory_bytes(&self) -> u64 {
        self.upkeep.budget.memory_bytes
    }

    /// The size of all records that were written to the log since the start.
    pub fn written_bytes(&self) -> u64 {
        self.log.total_bytes()
    }

    /// Runs the checks that are due.
    pub(super) fn keep_up(&mut self, host: &mut dyn Host) {
        let is_regular = self.upkeep.space.is_due(self.now, self.log.size().size_bytes);
        let has_written = self.log.total_bytes() >= self.upkeep.due_bytes;
        if is_regular {
            self.log.locate(host.take_commits());
            self.repeat_saves(host);
            self.free_history(host);
        } else if !has_written && self.upkeep.due.is_none_or(|due| self.now < due) {
            return;
        }

        let usages: Vec<Usage> = self.groups.iter().map(Group::usage).collect();
        let load = self.load_of(&usages);
        if is_regular || has_written || self.upkeep.is_in_doubt() {
            self.measure(host, &load, is_regular && self.upkeep.space.has_just_settled());
        }
        self.keep_budget(host, &usages, &load);
        if is_regular && !self.upkeep.is_tight {
            self.free_space(&usages);
        }
    }

    /// Handles a message that concerns the room of a node. Returns any other.
    pub(super) fn unless_of_room(&mut self, envelope: Envelope) -> Option<Envelope> {
        let Upkeep { shortages, allowance, due, refused_image, .. } = &mut self.upkeep;
        if envelope.group == shortage::GROUP {
            if shortages.receive(envelope.from, &envelope.message, self.now) {
                *due = Some(self.now);
            }
            return None;
        }
        // The room shrinks while a snapshot arrives, so its first piece decides for all.
        if let Message::SnapshotPiece { size_bytes, offset, .. } = envelope.message
            && (offset == 0
                || refused_image.is_some_and(|(refused_bytes, _)| refused_bytes == size_bytes))
        {
            let is_too_large = size_bytes > allowance.image_bytes_max;
            if is_too_large && refused_image.is_none() {
                warn!(
                    needed_bytes = size_bytes,
                    free_bytes = allowance.image_bytes_max,
                    "cannot catch up: a snapshot does not fit the free disk or memory; give \
                     this node more memory, delete keys, or {MAKE_ROOM}"
                );
            }
            *refused_image = is_too_large.then_some((size_bytes, self.now));
            if is_too_large {
                return None;
            }
        }
        Some(envelope)
    }

    /// Passes the announcement of a shortage to `send`, for each peer, if one is due.
    pub(super) fn announce_shortage(&mut self, send: &mut impl FnMut(&Envelope)) {
        let Some(message) = self.upkeep.shortages.announcement(self.now) else { return };
        let configs = self.groups.iter().map(|group| group.replica.config());
        let peers: BTreeMap<_, _> =
            configs.flat_map(|config| config.members.iter().map(move |to| (to, config))).collect();
        for (to, config) in peers.into_iter().filter(|(to, config)| *to != config.node) {
            send(&Envelope {
                group: shortage::GROUP,
                from: config.node,
                disk: config.disk,
                to,
                message: message.clone(),
            });
        }
    }

    fn load_of(&self, usages: &[Usage]) -> Load {
        let mut load = Load { log_bytes: self.log.size().size_bytes, ..Load::default() };
        for (Group { replica, saves, .. }, Usage { stored, live_bytes, .. }) in
            self.groups.iter().zip(usages)
        {
            load.entries_bytes += stored.covered_bytes + stored.uncovered_bytes;
            load.images_bytes += stored.image_bytes;
            load.live_bytes += live_bytes;
            load.data_bytes += replica.machine().pairs_bytes();
            load.outdated_bytes += saves.largest_bytes().saturating_sub(*live_bytes);
            load.stores_bytes += replica.machine().memory_bytes();
            // A revision that exceeds the history is not written.
            let (size_bytes, limit_bytes) =
                replica.machine().view().map_or((0, 0), |view| view.history_bytes());
            load.history_bytes += size_bytes.min(limit_bytes);
        }
        load
    }

    fn measure(&mut self, host: &mut dyn Host, load: &Load, returns_memory: bool) {
        let Upkeep { budget, allowance, due_bytes, is_measuring, .. } = &mut self.upkeep;
        let step_bytes = allowance.log_bytes_max.min(budget.memory_bytes / 2) / STEPS;
        *due_bytes = self.log.total_bytes() + step_bytes.max(STEP_BYTES_MIN);
        if !std::mem::replace(is_measuring, true) || returns_memory {
            let of_memory = load.stores_bytes > budget.memory_bytes / 2;
            let needs_reserve = allowance.needs_reserve;
            let measurement =
                Measurement { of_memory, returns_memory, needs_reserve, is_full: false };
            host.start(Job::Measure(measurement));
        }
    }

    fn keep_budget(&mut self, host: &mut dyn Host, usages: &[Usage], load: &Load) {
        let mut allowance = self.upkeep.budget.assess(load);
        let is_crowded = allowance.shortage == Some(Shortage::CrowdedOut);
        self.upkeep.crowded = is_crowded.then(|| self.upkeep.crowded.unwrap_or(self.now));
        if self.upkeep.crowded.is_some_and(|since| self.now < since + DOUBT) {
            allowance.shortage = self.upkeep.allowance.shortage;
        }
        let before = std::mem::replace(&mut self.upkeep.allowance, allowance);
        if allowance.shortage != before.shortage {
            log_shortage(allowance.shortage, &self.upkeep.budget, load);
        }
        if before.keeps_history && !allowance.keeps_history {
            host.start(Job::Snapshots(Order::RetireHistory(Revision::MAX)));
        }
        self.upkeep.shortages.own = self.upkeep.budget.notice(allowance.shortage);

        let lacks_disk = load.log_bytes > allowance.log_bytes_max / 2;
        let can_free = self.can_shrink() || space::can_free(usages, allowance.can_save());
        self.upkeep.is_tight = can_free && (lacks_disk || self.upkeep.budget.has_long_logs(load));
        let is_in_doubt = self.upkeep.is_in_doubt();
        self.upkeep.due = (self.upkeep.is_tight || is_in_doubt).then(|| self.now + TIGHT_INTERVAL);
        if self.upkeep.is_tight {
            self.shorten_log(usages, lacks_disk);
        }

        // While no snapshot fits, a pause would not end, and would hold up the deletions.
        let pauses = can_free && allowance.can_save() && load.log_bytes > allowance.log_bytes_max;
        let of_peers = self.shortages_of_peers();
        for at in 0..self.groups.len() {
            self.set_intake(at, pauses || is_in_doubt, &of_peers);
            self.extend_log(at);
        }
        let capacities =
            self.upkeep.shortages.of_peers(self.now).filter_map(|(_, notice)| match notice {
                Notice::Capacity(size_bytes) => Some(size_bytes),
                Notice::Short(_) => None,
            });
        let step_bytes =
            (capacities.fold(allowance.log_bytes_max, u64::min) / STEPS).max(STEP_BYTES_MIN);
        self.upkeep.due_bytes = self.upkeep.due_bytes.min(self.log.total_bytes() + step_bytes);
    }

    /// Returns the shortages that the peers have, or will have once they have caught up with this node.
    fn shortages_of_peers(&self) -> BTreeMap<NodeId, Shortage> {
        let shortage = |(peer, notice): (NodeId, Notice)| {
            let replicas = self.groups.iter().map(Group::replica);
            let shared = replicas.filter(|it| it.config().members.position(peer).is_some());
            Some((peer, notice.shortage(shared.map(|it| it.machine().pairs_bytes()).sum())?))
        };
        self.upkeep.shortages.of_peers(self.now).filter_map(shortage).collect()
    }

    /// Whether the log gains enough by a copy of its needed entries, and the disk has room for that.
    fn can_shrink(&self) -> bool {
        let live_bytes = self.log.live_bytes();
        space::shrinking_pays(self.log.size().size_bytes, live_bytes)
            && live_bytes <= self.upkeep.allowance.free_bytes
            && !self.log.copies_wait()
    }

    /// Prepares the next copies of the log, if the disk has room for all of them.
    pub(super) fn continue_copies(&mut self, host: &dyn Host) {
        self.log.limit_copies(|| self.upkeep.allowance.for_copies(host.free_bytes()));
        self.log.continue_shrinking();
    }

    /// Takes the cheapest step that makes the log shorter.
    fn shorten_log(&mut self, usages: &[Usage], lacks_disk: bool) {
        if self.trim(space::to_trim_at_once(usages))
            || self.log.is_shrinking() && !self.log.copies_wait()
        {
            return;
        }
        if lacks_disk && self.can_shrink() {
            return self.log.shrink();
        }
        if self.upkeep.allowance.can_save()
            && !self.groups.iter().any(|group| group.replica.is_saving())
        {
            self.take_snapshots(space::longest_logs(usages));
        }
    }

    fn set_intake(&mut self, at: usize, pauses: bool, of_peers: &BTreeMap<NodeId, Shortage>) {
        let own = self.upkeep.allowance.shortage;
        let Group { replica, output, refuses_puts, .. } = &mut self.groups[at];

        let (config, suspects) = (replica.config(), replica.status().suspects);
        let voter = |Member { node, .. }: &Member| Voter {
            shortage: if *node == config.node { own } else { of_peers.get(node).copied() },
            is_suspected: suspects.contains(node),
        };
        let voters: Vec<Voter> =
            config.members.list().iter().filter(|member| member.votes).map(voter).collect();
        let response = shortage::response(own, &voters, config.members.quorum());
        *refuses_puts = response.refuses_puts;

        let intake = if response.withdraws {
            Intake::Withdrawn
        } else if pauses {
            Intake::Paused
        } else {
            Intake::Open
        };
        if replica.set_intake(intake, output) {
            self.touch(at);
        }
    }

    pub(super) fn extend_log(&mut self, at: usize) {
        let Group { replica, refuses_puts, .. } = &mut self.groups[at];
        let spare_bytes = self.upkeep.allowance.spare_bytes;
        replica.extend_log(LogRoom {
            free_bytes: spare_bytes.unwrap_or(0),
            awaits_deletions: *refuses_puts && spare_bytes.is_none(),
        });
    }

    /// Takes the next steps that free the space of old values: see [`Space`].
    fn free_space(&mut self, usages: &[Usage]) {
        let misses_member = |group: &Group| !group.replica.status().suspects.is_empty();
        self.upkeep
            .space
            .await_member(self.is_at_level_2() && self.groups.iter().any(misses_member));
        let mut has_acted = self.trim(self.upkeep.space.to_trim(usages));
        has_acted |= self.take_snapshots(self.upkeep.space.to_snapshot(usages));
        // Last, so that it does not copy entries that are about to be trimmed.
        if !has_acted && self.upkeep.space.is_quiet() && self.can_shrink() {
            self.log.shrink();
        }
    }

    /// Returns whether any of the groups at these positions has removed entries.
    fn trim(&mut self, positions: Vec<usize>) -> bool {
        let mut has_trimmed = false;
        for at in positions {
            let Group { replica, output, .. } = &mut self.groups[at];
            has_trimmed |= replica.trim_covered(output);
            self.touch(at);
        }
        has_trimmed
    }

    /// Returns whether any of the groups at these positions has taken a snapshot.
    fn take_snapshots(&mut self, positions: Vec<usize>) -> bool {
        let mut has_taken = false;
        for at in positions {
            let Group { replica, output, .. } = &mut self.groups[at];
            has_taken |= replica.take_snapshot(output);
            self.touch(at);
        }
        has_taken
    }

    /// Lets the replicas repeat the snapshots that could not be saved since the last check.
    fn repeat_saves(&mut self, host: &mut dyn Host) {
        for at in 0..self.groups.len() {
            let Group { replica, output, unsaved_pull, .. } = &mut self.groups[at];
            if replica.repeat_save(output) | unsaved_pull.is_some() {
                if let Some(index) = unsaved_pull.take() {
                    self.step(host, at, Input::SnapshotSaved { index, image: Image::damaged() });
                }
                self.touch(at);
            }
        }
    }

    /// Frees the revisions that have not been needed for some seconds. Only a cluster with one group has a history.
    fn free_history(&mut self, host: &mut dyn Host) {
        let Upkeep { space, allowance, .. } = &mut self.upkeep;
        let replica = &mut self.groups[0].replica;
        let Some(view) = replica.machine().view() else { return };
        let oldest = if allowance.keeps_history { view.oldest() } else { Revision::MAX };
        host.start(Job::Snapshots(Order::RetireHistory(oldest)));
        let horizon = space.age(view.horizon());
        if let Some(store) = horizon.and_then(|horizon| replica.machine().without_surplus(horizon))
        {
            host.start(Job::Snapshots(Order::Drop(replica.replace_machine(store))));
        }
    }
}

impl Group {
    fn usage(&self) -> Usage {
        let store = self.replica.machine();
        Usage {
            stored: self.replica.footprint(),
            live_bytes: store.image_bytes(),
            key_count: store.key_count() as u64,
            cost: self.cost,
        }
    }
}

fn log_shortage(shortage: Option<Shortage>, budget: &Budget, load: &Load) {
    let data_bytes = load.data_bytes;
    let disk_bytes = budget.volume.map(|volume| volume.size_bytes);
    let others_bytes =
        budget.volume.map(|volume| volume.size_bytes.saturating_sub(volume.available_bytes));
    match shortage {
        Some(Shortage::Outgrown) => warn!(
            data_bytes,
            disk_bytes,
            memory_bytes = budget.memory_bytes,
            "no room: the data fills the disk or the memory of this node, so the cluster refuses puts; delete keys, or \
             give this node more"
        ),
        Some(Shortage::CrowdedOut) => warn!(
            data_bytes,
            disk_bytes,
            others_bytes,
            "no room: the disk cannot hold another snapshot, so this node takes no puts; it \
             needs four times its data, so delete keys, or {MAKE_ROOM}"
        ),
        None => info!("this node has room again"),
    }
}
