//! Keeps the groups within the [`Budget`] of their node, and frees the [`Space`] of old values.

mod intake;

use super::super::Settings;
use super::super::budget::{Allowance, Budget, Load, Volume};
use super::super::host::{Host, Job};
use super::super::saves::{Claim, Order};
use super::super::shortage::Shortages;
use super::super::space::{Space, Usage};
use super::{Group, Groups};
use crate::advice::MAKE_ROOM;
use crate::kv::mvcc::Revision;
use crate::protocol::{Image, Input, LogRoom};
use crate::wal::segments::Progress;
use crate::wire::Shortage;
use std::time::{Duration, Instant};
use tracing::{info, warn};

/// The budget is checked at least this many times while the log fills its room, or the stores fill the memory.
const STEPS: u64 = 32;
/// The time between two checks while the log is tight, or puts wait.
const TIGHT_INTERVAL: Duration = Duration::from_millis(10);
/// The time for which a node has nothing to free before it counts as full. Some file systems free blocks late.
const DOUBT: Duration = Duration::from_millis(500);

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
    /// The load and the time at the request of the measurement that is under way.
    measuring: Option<(Load, Instant)>,
    /// When the last result was requested.
    measured: Instant,
    /// The last check at which the node had room, or something to free.
    hopeful: Instant,
    /// See [`Progress::full_count`](crate::wal::segments::Progress::full_count).
    full_count: u64,
    /// The largest size of the states since the peers were complete, or were offered new snapshots.
    peak_bytes: u64,
}

impl Upkeep {
    pub(super) fn new(
        space: Space,
        shortages: Shortages,
        settings: &Settings,
        now: Instant,
    ) -> Upkeep {
        let Settings { memory_bytes, reserve_bytes, .. } = *settings;
        let measured = Load::default();
        let budget = Budget { memory_bytes, reserve_bytes, volume: Volume::UNLIMITED, measured };
        Upkeep {
            space,
            budget,
            allowance: budget.assess(&measured),
            shortages,
            due_bytes: 0,
            due: None,
            is_tight: false,
            measuring: None,
            measured: now,
            hopeful: now,
            full_count: 0,
            peak_bytes: u64::MAX,
        }
    }

    pub(crate) fn check_soon(&mut self, now: Instant) {
        self.due = Some(now);
    }
}

impl Groups {
    /// Takes what the host has measured, unless the disk has become full since the request.
    pub fn measured(&mut self, volume: Volume) {
        let upkeep = &mut self.upkeep;
        let (load, requested) = upkeep.measuring.take().expect("a result follows a request");
        if requested >= upkeep.measured {
            upkeep.budget = Budget { volume, measured: load, ..upkeep.budget };
            upkeep.measured = requested;
        }
        upkeep.check_soon(self.now);
    }

    /// Whether the log has filled half of the room that it had when a snapshot became due, in the average group or on
    /// the disk. A full log would reject writes until that is saved.
    pub fn is_crowded(&self) -> bool {
        let config = self.groups[0].replica.config();
        let average_bytes = self.log.size().size_bytes / self.groups.len() as u64;
        self.upkeep.is_tight || average_bytes > config.snapshot_bytes.midpoint(config.log_bytes_max)
    }

    /// The memory that this node may use.
    pub fn memory_bytes(&self) -> u64 {
        self.upkeep.budget.memory_bytes
    }

    /// The size of all records that were written to the log since the start.
    pub(crate) fn written_bytes(&self) -> u64 {
        self.log.total_bytes()
    }

    /// Runs the checks that are due.
    pub(super) fn keep_up(&mut self, host: &mut dyn Host) {
        let is_regular = self.upkeep.space.is_due(self.now, self.log.size().size_bytes);
        let has_written = self.log.total_bytes() >= self.upkeep.due_bytes;
        let full_count = self.log.progress().full_count;
        let is_filled = std::mem::replace(&mut self.upkeep.full_count, full_count) < full_count;
        // The leader must learn of a shortage before it sees that a learner has caught up.
        let is_learning = self.touched.iter().any(|at| !self.groups[*at].replica.votes());
        let is_due = is_learning || self.upkeep.due.is_some_and(|due| due <= self.now);
        if is_regular {
            self.log.locate(host.take_commits());
            self.repeat_saves(host);
            self.free_history(host);
        } else if !has_written && !is_filled && !is_due {
            return;
        }

        let usages: Vec<Usage> = self.groups.iter().map(Group::usage).collect();
        let load = self.load_of(host, &usages);
        if is_filled {
            // The log has taken the reserve.
            let Upkeep { budget, measured, .. } = &mut self.upkeep;
            budget.volume = Volume { free_bytes: 0, reserve_bytes: 0, ..budget.volume };
            budget.measured = load;
            *measured = self.now;
        }
        self.keep_budget(host, &usages, &load);

        let is_urgent =
            self.upkeep.due.is_some() && self.now >= self.upkeep.measured + TIGHT_INTERVAL;
        if is_regular || has_written || is_urgent {
            self.measure(host, &usages, &load);
        }
        if is_regular && self.upkeep.space.has_just_settled() {
            host.start(Job::Snapshots(Order::Collect));
        }
        if is_regular && !self.upkeep.is_tight {
            self.offer_smaller_snapshots(load.live_bytes);
            self.free_space(&usages);
        }
    }

    fn load_of(&self, host: &dyn Host, usages: &[Usage]) -> Load {
        let progress = self.log.progress();
        let mut load = Load {
            log_bytes: progress.size_bytes,
            zeroed_bytes: progress.zeroed_bytes,
            sealed_bytes: self.log.total_bytes() + progress.marks_bytes,
            written_bytes: progress.written_bytes + progress.marks_bytes,
            ..Load::default()
        };
        for (group, Usage { stored, live_bytes, .. }) in self.groups.iter().zip(usages) {
            let store = group.replica.machine();
            load.entries_bytes += stored.covered_bytes + stored.uncovered_bytes;
            load.images_bytes += stored.image_bytes;
            load.live_bytes += live_bytes;
            load.save_count += group.saves.count();
            load.data_bytes += store.pairs_bytes();
            load.stores_bytes += store.memory_bytes();
            // A revision that exceeds the history is not written.
            let (size_bytes, limit_bytes) =
                store.view().map_or((0, 0), |view| view.history_bytes());
            load.history_bytes += size_bytes.min(limit_bytes);
        }
        if load.stores_bytes > self.memory_bytes() / 2 {
            load.resident_bytes = host.resident_bytes();
        }
        load
    }

    fn measure(&mut self, host: &mut dyn Host, usages: &[Usage], load: &Load) {
        let Upkeep { budget, allowance, due_bytes, measuring, .. } = &mut self.upkeep;
        let room_bytes = allowance.spare_bytes.unwrap_or(0).min(budget.memory_bytes / 2);
        *due_bytes = self.log.total_bytes() + budget.step_bytes().max(room_bytes / STEPS);
        if measuring.is_some() {
            return;
        }
        *measuring = Some((*load, self.now));

        // A log that waits gets all room, because no snapshot can take effect without it.
        let Progress { is_waiting, synced, .. } = self.log.progress();
        let wanted = |(group, usage): (&Group, &Usage)| {
            let live_bytes = if is_waiting { 0 } else { usage.live_bytes };
            (group.id, group.replica.status().snapshot, live_bytes)
        };
        host.start(Job::Snapshots(Order::Measure(Claim {
            snapshots: self.groups.iter().zip(usages).map(wanted).collect(),
            reserve_bytes: if is_waiting { 0 } else { budget.reserve_bytes },
            step_bytes: budget.step_bytes(),
            log_end: synced,
            entries_bytes: load.entries_bytes,
            zeroed_bytes: load.zeroed_bytes,
            kept_bytes: budget.kept_bytes(),
        })));
    }

    fn keep_budget(&mut self, host: &mut dyn Host, usages: &[Usage], load: &Load) {
        let mut allowance = self.upkeep.budget.assess(load);
        if self.log.progress().is_waiting {
            allowance.shortage = Some(Shortage::Exhausted);
        }
        let before = std::mem::replace(&mut self.upkeep.allowance, allowance);
        if before.keeps_history && !allowance.keeps_history {
            host.start(Job::Snapshots(Order::RetireHistory(Revision::MAX)));
        }

        let old_bytes = load.log_bytes + load.images_bytes.saturating_sub(load.live_bytes);
        let lacks_disk =
            allowance.spare_bytes < Some(old_bytes) || allowance.shortage >= Some(Shortage::Full);
        let must_shorten = lacks_disk || self.upkeep.budget.has_long_logs(load);
        self.upkeep.is_tight = must_shorten && self.shorten_log(usages, lacks_disk);

        // While the node may still free enough, puts only wait.
        let is_full = allowance.shortage == Some(Shortage::Full);
        let upkeep = &mut self.upkeep;
        if !is_full || upkeep.is_tight {
            upkeep.hopeful = self.now;
        }
        let was_short = before.shortage > Some(Shortage::Waiting);
        if is_full && !was_short && upkeep.measured < upkeep.hopeful + DOUBT {
            upkeep.allowance.shortage = Some(Shortage::Waiting);
        }
        let shortage = upkeep.allowance.shortage;
        log_shortage(before.shortage, shortage, &upkeep.budget, load);
        let is_urgent = upkeep.is_tight || shortage == Some(Shortage::Waiting);
        upkeep.due = is_urgent.then(|| self.now + TIGHT_INTERVAL);
        upkeep.peak_bytes = upkeep.peak_bytes.max(load.live_bytes);

        upkeep.shortages.own = shortage;
        for at in 0..self.groups.len() {
            self.set_intake(at);
            self.extend_log(at);
        }
    }

    /// Prepares the next copies of the log, if the disk has room for all of them.
    pub(super) fn continue_copies(&mut self) {
        let room_bytes =
            if self.awaits_replacement() { 0 } else { self.upkeep.allowance.copies_bytes };
        self.log.limit_copies(room_bytes);
        self.log.continue_shrinking();
    }

    /// Takes the cheapest step that makes the log shorter. Returns whether any is under way.
    fn shorten_log(&mut self, usages: &[Usage], lacks_disk: bool) -> bool {
        let Upkeep { space, allowance, .. } = &self.upkeep;
        let mut covered = space.to_trim_at_once(usages);
        let mut longest = space.longest_logs(usages);
        // A copy to a peer may keep these entries, but only for some time.
        let has_covered = !covered.is_empty();
        let live_bytes = self.log.live_bytes();
        if space.shrinking_pays(self.log.size().size_bytes, live_bytes)
            && live_bytes > allowance.copies_bytes
        {
            // Without room for a copy, each needed entry keeps its whole segment.
            covered = Vec::from_iter(0..usages.len());
            longest = covered.clone();
        }
        if self.trim(covered)
            || self.log.is_shrinking() && !self.log.copies_wait()
            || lacks_disk && self.shrink_if_it_pays()
            || self.groups.iter().any(|group| group.saves.is_busy())
        {
            return true;
        }
        let can_save = self.upkeep.allowance.spare_bytes.is_some()
            && !self.groups.iter().any(|group| group.replica.is_saving());
        can_save && self.take_snapshots(longest) || has_covered
    }

    /// Starts to shrink the log if it gains enough, and the disk has room for a copy of its needed entries.
    fn shrink_if_it_pays(&mut self) -> bool {
        let Upkeep { space, allowance, .. } = &self.upkeep;
        let (size, live_bytes) = (self.log.size(), self.log.live_bytes());
        let pays = space.shrinking_pays(size.size_bytes, live_bytes)
            && live_bytes <= allowance.copies_bytes
            && !self.log.copies_wait()
            && (allowance.may_roll || size.segments > 1);
        if pays && allowance.may_roll {
            self.log.shrink();
        } else if pays {
            self.log.shrink_earlier_segments();
        }
        pays
    }

    pub(super) fn extend_log(&mut self, at: usize) {
        let group = &mut self.groups[at];
        let spare_bytes = self.upkeep.allowance.spare_bytes;
        group.replica.extend_log(LogRoom {
            // A put takes room in the log, and in the next snapshot.
            free_bytes: spare_bytes.unwrap_or(0) / 2,
            awaits_deletions: group.refuses_puts() && spare_bytes.is_none(),
        });
    }

    /// Takes the next steps that free the space of old values: see [`Space`].
    fn free_space(&mut self, usages: &[Usage]) {
        let misses_member = |group: &Group| !group.replica.status().suspects.is_empty();
        let has_history = |group: &Group| group.replica.machine().level() > 1;
        self.upkeep.space.await_member(
            self.groups.iter().any(|group| has_history(group) && misses_member(group)),
        );
        let mut has_acted = self.trim(self.upkeep.space.to_trim(usages));
        has_acted |= self.take_snapshots(self.upkeep.space.to_snapshot(usages));
        // Last, so that it does not copy entries that are about to be trimmed.
        if !has_acted && self.upkeep.space.is_quiet() {
            self.shrink_if_it_pays();
        }
    }

    /// Returns whether any of the groups at these positions has removed entries.
    fn trim(&mut self, positions: Vec<usize>) -> bool {
        let mut has_trimmed = false;
        for at in positions {
            let Group { replica, output, .. } = &mut self.groups[at];
            if self.upkeep.has_short_peer(replica, self.now) {
                // Its copy does not advance.
                replica.give_up_covered();
            }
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

fn log_shortage(before: Option<Shortage>, now: Option<Shortage>, budget: &Budget, load: &Load) {
    let data_bytes = load.data_bytes;
    match now {
        _ if now == before => {}
        Some(Shortage::Outgrown) => warn!(
            data_bytes,
            memory_bytes = budget.memory_bytes,
            "no room: the data fills the memory of this node, so the cluster refuses puts; delete keys, or \
             give this node more"
        ),
        Some(Shortage::Full) => warn!(
            data_bytes,
            free_bytes = budget.volume.free_bytes,
            "no room: the disk cannot hold two snapshots and the log, so this node takes no puts; \
             delete keys, or {MAKE_ROOM}"
        ),
        Some(Shortage::Exhausted) => {
            warn!("no room: the reserve is used up, so this node takes no writes; {MAKE_ROOM}")
        }
        Some(Shortage::Waiting) | None if before > Some(Shortage::Waiting) => {
            info!("this node has room again")
        }
        Some(Shortage::Waiting) | None => {}
    }
}
