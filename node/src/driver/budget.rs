//! The memory and the disk of a node, which all its groups share.
//!
//! ```text
//!   disk:    reserve | the snapshots, and their successors | history | log
//!   memory:  the stores, up to three times | history | entries | clients
//! ```
//! The snapshots come first on the disk, because only a new one frees the log and deleted values. The log gets the
//! rest, and the files of the history exist only while that is ample. The reserve is for deletions.
//!
//! Applied entries leave the memory, so the share for entries holds only recent ones, and those that wait.
//!
//! With less room on the disk, the log is shorter, so snapshots cost more writes. Under puts alone,
//! the memory of a node stays within about twice its data, plus 0.6 GB.

use super::shortage::{Notice, Shortage};
use crate::kv::mvcc::HistoryBounds;
use crate::protocol::Config;

/// The part of the disk that a node keeps from other programs, until the disk is full.
pub const RESERVE_BYTES: u64 = 8 << 20;
/// What must stay free beside a new snapshot, for the records that put it into effect.
pub const MARGIN_BYTES: u64 = 1 << 20;
/// With less free space than this, a node deletes its reserve, and its log stops copying entries out of old segments.
pub const LOW_BYTES: u64 = 2 * MARGIN_BYTES;
/// The least room for the log: this size, and a fraction of the snapshots. With less, a node would mainly save those.
const LOG_ROOM_BYTES_MIN: u64 = 8 << 20;
const LOG_ROOM_FRACTION: u64 = 8;
/// Entries take at most this fraction of the memory, and so does the history unless the user sets its size.
const FRACTION: u64 = 8;
/// The log has room for the largest writes, however small the memory is.
const LOG_BYTES_MIN: u64 = 16 << 20;
/// The undecided writes of a group have room for a few windows, however many groups there are.
const UNDECIDED_BYTES_MIN: u64 = 8 << 20;
/// The memory that a process needs beside its data to go on: this size, but between one and two fractions.
const HEADROOM_BYTES: u64 = 32 << 20;

/// What a node has.
#[derive(Clone, Copy, Debug)]
pub struct Budget {
    pub memory_bytes: u64,
    /// None until the host has reported it, or if it cannot.
    pub volume: Option<Volume>,
    /// The memory that the process has; zero unless the stores are large.
    pub resident_bytes: u64,
}

/// The file system of the data directory.
#[derive(Clone, Copy, Debug)]
pub struct Volume {
    pub size_bytes: u64,
    /// What other programs leave of it: the free space, the reserve and the files of the node. Writes do not change
    /// it, so it need not be measured after each.
    pub available_bytes: u64,
    /// The size of the files of the history.
    pub history_bytes: u64,
}

/// What all groups of a node use.
#[derive(Clone, Copy, Debug, Default)]
pub struct Load {
    /// The files of the log, and the applied entries in them.
    pub log_bytes: u64,
    pub entries_bytes: u64,
    /// The newest snapshots, and images of the present states.
    pub images_bytes: u64,
    pub live_bytes: u64,
    /// The keys and values in those. An image also has the last revision, which only a write replaces.
    pub data_bytes: u64,
    /// By how much the snapshots that are being saved exceed the present states.
    pub outdated_bytes: u64,
    /// The memory of the stores and of the history.
    pub stores_bytes: u64,
    pub history_bytes: u64,
}

/// What a budget allows under a load.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Allowance {
    pub shortage: Option<Shortage>,
    pub keeps_history: bool,
    /// The room for the files of the log.
    pub log_bytes_max: u64,
    /// The free space, with the reserve.
    pub free_bytes: u64,
    /// What new snapshots of all groups would leave of that; none if they do not fit.
    pub spare_bytes: Option<u64>,
    /// Whether those snapshots fit only with the reserve.
    pub needs_reserve: bool,
    /// The size of the largest snapshot that the node can take from a peer.
    pub image_bytes_max: u64,
}

impl Volume {
    /// The most data for which it has two snapshots, the reserve and the least room for the log.
    fn capacity_bytes(&self) -> u64 {
        let rest_bytes = self.size_bytes.saturating_sub(RESERVE_BYTES + LOG_ROOM_BYTES_MIN);
        rest_bytes / (2 * LOG_ROOM_FRACTION + 1) * LOG_ROOM_FRACTION
    }
}

impl Allowance {
    /// Whether there is room for new snapshots of all groups.
    pub fn can_save(&self) -> bool {
        self.spare_bytes.is_some()
    }

    /// The room for copies of the log. `present_bytes`: the free space now. Copies can fill the disk between two
    /// measurements.
    pub fn for_copies(&self, present_bytes: Option<u64>) -> u64 {
        match present_bytes {
            None => self.free_bytes,
            Some(..LOW_BYTES) => 0,
            Some(present_bytes) => {
                self.free_bytes.min(present_bytes + RESERVE_BYTES - MARGIN_BYTES)
            }
        }
    }
}

impl Budget {
    pub fn assess(&self, load: &Load) -> Allowance {
        let unlimited =
            Volume { size_bytes: u64::MAX, available_bytes: u64::MAX, history_bytes: 0 };
        let volume = self.volume.unwrap_or(unlimited);
        let snapshots_bytes =
            load.images_bytes.max(load.live_bytes) + load.live_bytes + load.outdated_bytes;
        let room_bytes = volume.available_bytes.saturating_sub(RESERVE_BYTES + snapshots_bytes);
        let room_bytes_min = LOG_ROOM_BYTES_MIN + load.data_bytes / LOG_ROOM_FRACTION;
        let needed_bytes = RESERVE_BYTES + 2 * load.data_bytes + room_bytes_min / 2;
        let free_bytes = volume
            .available_bytes
            .saturating_sub(load.log_bytes + load.images_bytes + MARGIN_BYTES);
        let spare_bytes = free_bytes.checked_sub(load.live_bytes);

        // The estimate of the stores may be too high, and a process may keep memory that is free.
        let lacks_memory = load.stores_bytes > self.memory_bytes / 4 * 3
            && self.resident_bytes > usable_bytes(self.memory_bytes);
        let shortage = if lacks_memory || load.data_bytes > volume.capacity_bytes() {
            Some(Shortage::Outgrown)
        } else if volume.available_bytes < needed_bytes || spare_bytes.is_none() {
            Some(Shortage::CrowdedOut)
        } else {
            None
        };

        let history_bytes = volume.history_bytes + load.history_bytes;
        let keeps_history = shortage.is_none()
            && history_bytes <= room_bytes / 2
            && spare_bytes
                .is_some_and(|spare_bytes| volume.history_bytes + RESERVE_BYTES <= spare_bytes);
        Allowance {
            shortage,
            keeps_history,
            log_bytes_max: if keeps_history { room_bytes - history_bytes } else { room_bytes },
            free_bytes,
            spare_bytes,
            needs_reserve: spare_bytes.is_some_and(|spare_bytes| spare_bytes < RESERVE_BYTES),
            image_bytes_max: free_bytes
                .min(usable_bytes(self.memory_bytes).saturating_sub(load.stores_bytes)),
        }
    }

    /// Returns what the peers must know of a node with this `shortage`.
    pub fn notice(&self, shortage: Option<Shortage>) -> Option<Notice> {
        let capacity_bytes = self.volume.map(|volume| volume.capacity_bytes());
        let capacity_bytes = capacity_bytes.filter(|size_bytes| *size_bytes < self.memory_bytes);
        shortage.map(Notice::Short).or(capacity_bytes.map(Notice::Capacity))
    }

    /// Whether the logs of all groups together have more entries than their snapshots justify. A restart would
    /// take long, and a peer would stage them all.
    pub fn has_long_logs(&self, load: &Load) -> bool {
        load.entries_bytes > log_bytes_max(self.memory_bytes) + load.live_bytes / 2 * 3
    }
}

/// Returns the limit for the entries in memory, in a process with this much.
pub fn log_bytes_max(memory_bytes: u64) -> u64 {
    (memory_bytes / FRACTION).clamp(LOG_BYTES_MIN, 512 << 20)
}

/// Returns the size of the writes after which earlier entries are unloaded.
pub fn loaded_bytes(memory_bytes: u64) -> u64 {
    (log_bytes_max(memory_bytes) / FRACTION).min(8 << 20)
}

/// Returns the bounds for the history of a node. `chosen_bytes`: the setting of the user, without which the size of the
/// cluster holds, as far as it fits.
pub fn history_bounds(chosen_bytes: Option<u64>, memory_bytes: u64) -> HistoryBounds {
    let fitting_bytes = (memory_bytes / FRACTION).max(LOG_BYTES_MIN);
    HistoryBounds {
        min_bytes: chosen_bytes.unwrap_or(0),
        max_bytes: chosen_bytes.unwrap_or(fitting_bytes),
    }
}

/// Returns the memory that data may take before the process is about to end.
pub fn usable_bytes(memory_bytes: u64) -> u64 {
    let fraction_bytes = memory_bytes / FRACTION;
    memory_bytes - HEADROOM_BYTES.clamp(fraction_bytes, 2 * fraction_bytes)
}

/// Lowers the limits of the logs to their share of the memory. Replicas need not agree on them.
pub fn fit_logs(configs: &mut [Config], memory_bytes: u64) {
    let share_bytes = log_bytes_max(memory_bytes);
    let undecided_bytes = (share_bytes / 2 / configs.len() as u64).max(UNDECIDED_BYTES_MIN);
    for config in configs {
        config.log_bytes_max = config.log_bytes_max.min(share_bytes);
        config.undecided_bytes_max = config.undecided_bytes_max.min(undecided_bytes);
        config.snapshot_bytes = config.snapshot_bytes.min(config.log_bytes_max / 8);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MIB: u64 = 1 << 20;

    fn on_disk(size_mib: u64, available_mib: u64) -> Budget {
        let volume = Volume {
            size_bytes: size_mib * MIB,
            available_bytes: available_mib * MIB,
            history_bytes: 0,
        };
        Budget { memory_bytes: 8_000 * MIB, volume: Some(volume), resident_bytes: 0 }
    }

    fn load(images_mib: u64, live_mib: u64, log_mib: u64) -> Load {
        let live_bytes = live_mib * MIB;
        Load {
            images_bytes: images_mib * MIB,
            live_bytes,
            data_bytes: live_bytes,
            stores_bytes: live_bytes,
            log_bytes: log_mib * MIB,
            ..Load::default()
        }
    }

    #[test]
    fn shortage_depends_on_who_has_filled_the_disk() {
        for (budget, load, expected) in [
            (on_disk(450, 450), load(120, 120, 150), None),
            (on_disk(450, 450), load(120, 210, 10), Some(Shortage::Outgrown)),
            (on_disk(450, 450), load(210, 20, 10), None),
            (on_disk(9_000, 250), load(120, 120, 1), Some(Shortage::CrowdedOut)),
            (on_disk(9_000, 400), load(120, 120, 270), Some(Shortage::CrowdedOut)),
            // The image still has the values that were just deleted.
            (on_disk(90, 90), Load { data_bytes: 33 * MIB, ..load(37, 37, 1) }, None),
            // A snapshot frees the log.
            (on_disk(9_000, 109), load(1, 1, 100), None),
            (Budget { volume: None, ..on_disk(0, 0) }, load(900, 900, 900), None),
        ] {
            assert_eq!(budget.assess(&load).shortage, expected, "{budget:?}, {load:?}");
        }
    }

    #[test]
    fn reserve_is_freed_only_for_a_snapshot_that_then_fits() {
        let needs_reserve =
            |log_mib| on_disk(100, 100).assess(&load(36, 32, log_mib)).needs_reserve;
        assert_eq!([20, 25, 33].map(needs_reserve), [false, true, false]);
    }

    #[test]
    fn copies_get_no_room_that_was_taken_after_the_measurement() {
        let allowance = on_disk(200, 200).assess(&load(30, 30, 69));
        let for_copies = |present_mib: u64| allowance.for_copies(Some(present_mib * MIB)) / MIB;
        assert_eq!([500, 93, 8, 2, 1].map(for_copies), [allowance.free_bytes / MIB, 100, 15, 9, 0]);
    }

    #[test]
    fn snapshot_from_before_a_deletion_takes_its_room_from_the_log() {
        let load = Load { outdated_bytes: 14 * MIB, ..load(112, 112, 0) };
        assert_eq!(on_disk(284, 284).assess(&load).log_bytes_max, 38 * MIB);
    }

    #[test]
    fn peers_find_a_small_disk_outgrown_when_its_node_does() {
        let budget = on_disk(450, 450);
        let notice = budget.notice(None).expect("the disk is the limit");
        for live_mib in [100, 204, 205, 300] {
            let load = load(0, live_mib, 0);
            assert_eq!(notice.shortage(load.data_bytes), budget.assess(&load).shortage);
        }
        assert_eq!(on_disk(90_000, 90_000).notice(None), None);
    }

    #[test]
    fn log_gets_the_room_of_the_history_if_both_are_tight() {
        let load = Load { history_bytes: 100 * MIB, ..load(100, 100, 0) };
        let allowed = [508, 308].map(|available_mib| on_disk(9_000, available_mib).assess(&load));
        assert_eq!(
            allowed.map(|it| (it.keeps_history, it.log_bytes_max / MIB)),
            [(true, 200), (false, 100)]
        );
    }

    #[test]
    fn memory_is_short_only_if_the_stores_and_the_process_are_large() {
        let is_short = |(stores_mib, resident_mib): (u64, u64)| {
            let budget = Budget {
                memory_bytes: 800 * MIB,
                volume: None,
                resident_bytes: resident_mib * MIB,
            };
            budget.assess(&load(0, stores_mib, 0)).shortage.is_some()
        };
        assert_eq!([(650, 720), (900, 600), (100, 790)].map(is_short), [true, false, false]);
    }
}
