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

use super::shortage::Shortage;
use crate::kv::Store;
use crate::protocol::Config;

/// The part of the disk that a node keeps from other programs, until the disk is full.
pub const RESERVE_BYTES: u64 = 8 << 20;
/// What must stay free beside a new snapshot, for the records that put it into effect.
pub const MARGIN_BYTES: u64 = 1 << 20;
/// The least room for the log: this size, and a fraction of the snapshots. With less, a node would mainly save those.
const LOG_ROOM_BYTES_MIN: u64 = 8 << 20;
const LOG_ROOM_FRACTION: u64 = 8;
/// Entries take at most this fraction of the memory, and so does the history unless the user sets its size.
const FRACTION: u64 = 8;
/// The log has room for the largest writes, however small the memory is.
const LOG_BYTES_MIN: u64 = 16 << 20;
/// The undecided writes of a group have room for a few windows, however many groups there are.
const UNDECIDED_BYTES_MIN: u64 = 8 << 20;
/// The memory that a process needs beside its data to go on: this size, or the fraction if that is more.
const HEADROOM_BYTES_MIN: u64 = 32 << 20;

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
    /// Whether there is room for new snapshots of all groups.
    pub can_save: bool,
    /// The size of the largest snapshot that the node can take from a peer.
    pub image_bytes_max: u64,
}

impl Budget {
    pub fn assess(&self, load: &Load) -> Allowance {
        let unlimited =
            Volume { size_bytes: u64::MAX, available_bytes: u64::MAX, history_bytes: 0 };
        let volume = self.volume.unwrap_or(unlimited);
        let snapshots_bytes = load.images_bytes.max(load.live_bytes) + load.live_bytes;
        let room_bytes = volume.available_bytes.saturating_sub(RESERVE_BYTES + snapshots_bytes);
        let room_bytes_min = LOG_ROOM_BYTES_MIN + load.live_bytes / LOG_ROOM_FRACTION;
        let free_bytes = volume
            .available_bytes
            .saturating_sub(load.log_bytes + load.images_bytes + MARGIN_BYTES);
        let can_save = free_bytes >= load.live_bytes;

        // The estimate of the stores may be too high, and a process may keep memory that is free.
        let lacks_memory = load.stores_bytes > self.memory_bytes / 4 * 3
            && self.resident_bytes > usable_bytes(self.memory_bytes);
        let shortage = if lacks_memory
            || volume.size_bytes < RESERVE_BYTES + 2 * load.live_bytes + room_bytes_min
        {
            Some(Shortage::Outgrown)
        } else if room_bytes < room_bytes_min / 2 || !can_save {
            Some(Shortage::CrowdedOut)
        } else {
            None
        };

        let history_bytes = volume.history_bytes + load.history_bytes;
        let keeps_history = shortage.is_none()
            && history_bytes <= room_bytes / 2
            && volume.history_bytes <= free_bytes - load.live_bytes;
        Allowance {
            shortage,
            keeps_history,
            log_bytes_max: if keeps_history { room_bytes - history_bytes } else { room_bytes },
            can_save,
            image_bytes_max: free_bytes
                .min(usable_bytes(self.memory_bytes).saturating_sub(load.stores_bytes)),
        }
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

/// Returns a copy of `store` whose history has the size for this node; none if it has that. `chosen_bytes`: the
/// setting of the user, without which the size of the cluster holds, as far as it fits.
pub fn fit_history(store: &Store, chosen_bytes: Option<u64>, memory_bytes: u64) -> Option<Store> {
    let fitting_bytes =
        store.view()?.history_bytes().1.min((memory_bytes / FRACTION).max(LOG_BYTES_MIN));
    store.with_history_bytes(chosen_bytes.unwrap_or(fitting_bytes))
}

/// Returns the memory that data may take before the process is about to end.
pub fn usable_bytes(memory_bytes: u64) -> u64 {
    memory_bytes.saturating_sub(HEADROOM_BYTES_MIN.max(memory_bytes / FRACTION))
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
            // A snapshot frees the log.
            (on_disk(9_000, 109), load(1, 1, 100), None),
            (Budget { volume: None, ..on_disk(0, 0) }, load(900, 900, 900), None),
        ] {
            assert_eq!(budget.assess(&load).shortage, expected, "{budget:?}, {load:?}");
        }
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
