//! The memory and the disk of a node, which all its groups share.
//!
//! ```text
//!   disk:    reserve | the snapshots, and the files of the next ones | history | log | free
//!   memory:  the stores, up to three times | history | entries | clients
//! ```
//! A node owns the room for its next snapshots, because only they free the log and deleted values. The log gets the
//! free space, and the files of the history exist only while that is ample. The reserve is for deletions.
//!
//! Applied entries leave the memory, so the share for entries holds only recent ones, and those that wait.
//!
//! With less room on the disk, the log is shorter, so snapshots cost more writes. Under puts alone,
//! the memory of a node stays within about twice its data, plus 0.6 GB.

use crate::kv::mvcc::HistoryBounds;
use crate::protocol::Config;
use crate::wire::Shortage;

/// The size of the reserve. The other margins of the disk follow from it.
pub(crate) const RESERVE_BYTES: u64 = 8 << 20;
/// The log has room for the size of the reserve, and this fraction of the data. With less, a node would mainly save
/// snapshots.
const LOG_ROOM_FRACTION: u64 = 8;
/// Between two measurements, a node takes at most this fraction of the free space, which other nodes may share.
const SHARE_FRACTION: u64 = 4;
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
pub(crate) struct Budget {
    pub memory_bytes: u64,
    pub reserve_bytes: u64,
    pub volume: Volume,
    /// The load when the measurement of `volume` was requested.
    pub measured: Load,
}

/// The room in a data directory.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Volume {
    pub free_bytes: u64,
    /// The blocks of the reserve, and of the files for the next snapshots.
    pub reserve_bytes: u64,
    pub next_snapshots_bytes: u64,
    /// The blocks after the ends of the newest snapshots.
    pub padding_bytes: u64,
}

/// What all groups of a node use.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Load {
    /// The files of the log, the applied entries in them, and the zeros after them.
    pub log_bytes: u64,
    pub entries_bytes: u64,
    pub zeroed_bytes: u64,
    /// All that the log has got since the start, and the part that is on the disk.
    pub sealed_bytes: u64,
    pub written_bytes: u64,
    /// The newest snapshots, and images of the present states.
    pub images_bytes: u64,
    pub live_bytes: u64,
    /// The number of snapshots that were ordered since the start.
    pub save_count: u64,
    /// The keys and values in the states. An image also has the last revision, which only a write replaces.
    pub data_bytes: u64,
    /// The memory of the stores and of the history.
    pub stores_bytes: u64,
    pub history_bytes: u64,
    /// The memory that the process has; zero unless the stores are large.
    pub resident_bytes: u64,
}

/// What a budget allows under a load.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Allowance {
    pub shortage: Option<Shortage>,
    pub keeps_history: bool,
    /// By how much the log may grow beside the next snapshots; none if those do not fit.
    pub spare_bytes: Option<u64>,
    /// Whether further entries could be freed neither by a copy, nor by another snapshot after the present one.
    pub outruns_save: bool,
    /// The room for copies of the log.
    pub copies_bytes: u64,
    /// Whether the log may start a segment, and so give up the zeros of its last one.
    pub may_roll: bool,
    /// By how much a snapshot of a peer may exceed the present state, or must be smaller.
    pub growth_bytes: i64,
    /// The memory for such a snapshot.
    pub free_memory_bytes: u64,
}

impl Volume {
    /// For a file system that reports no size.
    pub const UNLIMITED: Volume = Volume {
        free_bytes: 1 << 60,
        reserve_bytes: 1 << 60,
        next_snapshots_bytes: 0,
        padding_bytes: 0,
    };
}

impl Budget {
    /// The smallest size that counts on the disk.
    pub(crate) fn step_bytes(&self) -> u64 {
        self.reserve_bytes / 32
    }

    /// The part of the reserve that is kept for promises and starts.
    pub(crate) fn kept_bytes(&self) -> u64 {
        self.reserve_bytes / 8
    }

    /// The room that puts leave beside the reserve, for those that are under way.
    pub(crate) fn margin_bytes(&self) -> u64 {
        self.reserve_bytes / 2
    }

    pub(crate) fn assess(&self, load: &Load) -> Allowance {
        let Budget { reserve_bytes, volume, measured, .. } = *self;
        let (kept_bytes, margin_bytes) = (self.kept_bytes(), self.margin_bytes());
        let taken_bytes = load.sealed_bytes - measured.written_bytes;
        let free_bytes = volume.free_bytes.saturating_sub(taken_bytes);
        // What the log could write at the measurement, and what it still can.
        let total_bytes = volume.free_bytes + measured.zeroed_bytes + volume.reserve_bytes;
        let writable_bytes = total_bytes.saturating_sub(taken_bytes);

        // A save takes the file of the next snapshot, and leaves only that of the last one.
        let has_saved = load.save_count > measured.save_count;
        let images_bytes = measured.images_bytes + volume.padding_bytes;
        let mut owned_bytes = volume.next_snapshots_bytes;
        if has_saved {
            owned_bytes = owned_bytes.min(images_bytes);
        }
        let unowned_bytes = load.live_bytes.saturating_sub(owned_bytes);
        let spare_bytes = (unowned_bytes <= free_bytes)
            .then(|| writable_bytes.saturating_sub(reserve_bytes + unowned_bytes));

        // What the node would have for its log, once it has freed all that it can.
        let own_bytes = volume.next_snapshots_bytes + images_bytes + measured.log_bytes;
        let needed_bytes = reserve_bytes + 2 * load.data_bytes;
        let log_room_bytes = (total_bytes + own_bytes) as i64 - needed_bytes as i64;
        let fits = log_room_bytes >= (reserve_bytes + load.data_bytes / LOG_ROOM_FRACTION) as i64;

        // Other nodes may share the free space. If that is scarce, the state may grow only into room that is owned.
        let grown_bytes = load.live_bytes.saturating_sub(measured.live_bytes);
        let lacked_bytes = measured.live_bytes.saturating_sub(volume.next_snapshots_bytes);
        let share_bytes = volume.free_bytes.saturating_sub(lacked_bytes) / SHARE_FRACTION;
        let could_own = lacked_bytes == 0 && volume.next_snapshots_bytes > 0;
        let must_own = could_own && share_bytes < load.live_bytes + reserve_bytes;
        let is_unmeasured = taken_bytes + grown_bytes > share_bytes.max(self.step_bytes());
        let waits = is_unmeasured || must_own && unowned_bytes > self.step_bytes();

        // The estimate of the stores may be too high, and a process may keep memory that is free.
        let lacks_memory = load.stores_bytes > self.memory_bytes / 4 * 3
            && load.resident_bytes > usable_bytes(self.memory_bytes);
        let shortage = if writable_bytes < kept_bytes {
            Some(Shortage::Exhausted)
        } else if lacks_memory {
            Some(Shortage::Outgrown)
        } else if !fits || spare_bytes < Some(margin_bytes) {
            Some(Shortage::Full)
        } else {
            waits.then_some(Shortage::Waiting)
        };

        // A snapshot of a peer that fits only once would keep out all later ones, but a smaller one is a gain. The
        // entries after it are written before the old files go.
        let mut lasting_bytes = (log_room_bytes - margin_bytes as i64) / 2;
        if writable_bytes >= reserve_bytes + margin_bytes {
            lasting_bytes = lasting_bytes.max(0);
        }
        let fitting_bytes =
            (writable_bytes + owned_bytes) as i64 - (load.live_bytes + margin_bytes) as i64;

        // While a snapshot fits, that is the safer way to a shorter log.
        let copies_bytes = match spare_bytes {
            Some(_) => kept_bytes.max(free_bytes / SHARE_FRACTION),
            None => margin_bytes.max(free_bytes),
        };
        Allowance {
            shortage,
            keeps_history: fits && spare_bytes >= Some(load.history_bytes + reserve_bytes),
            spare_bytes,
            outruns_save: has_saved && spare_bytes.is_none() && taken_bytes > kept_bytes,
            copies_bytes: copies_bytes.min(writable_bytes.saturating_sub(kept_bytes)),
            may_roll: volume.reserve_bytes > 0
                || load.zeroed_bytes < kept_bytes
                    && free_bytes >= kept_bytes.min(load.zeroed_bytes + self.step_bytes()),
            growth_bytes: lasting_bytes.min(fitting_bytes),
            free_memory_bytes: usable_bytes(self.memory_bytes).saturating_sub(load.stores_bytes),
        }
    }

    /// Whether the logs of all groups together have more entries than their snapshots justify. A restart would
    /// take long, and a peer would stage them all.
    pub(crate) fn has_long_logs(&self, load: &Load) -> bool {
        load.entries_bytes > log_bytes_max(self.memory_bytes) + load.live_bytes / 2 * 3
    }
}

/// Returns the limit for the entries in memory, in a process with this much.
pub fn log_bytes_max(memory_bytes: u64) -> u64 {
    (memory_bytes / FRACTION).clamp(LOG_BYTES_MIN, 512 << 20)
}

/// Returns the size of the writes after which earlier entries are unloaded.
pub(crate) fn loaded_bytes(memory_bytes: u64) -> u64 {
    (log_bytes_max(memory_bytes) / FRACTION).min(8 << 20)
}

/// Returns the bounds for the history of a node. `chosen_bytes`: the setting of the user, without which the size of the
/// cluster holds, as far as it fits.
pub(crate) fn history_bounds(chosen_bytes: Option<u64>, memory_bytes: u64) -> HistoryBounds {
    let fitting_bytes = (memory_bytes / FRACTION).max(LOG_BYTES_MIN);
    HistoryBounds {
        min_bytes: chosen_bytes.unwrap_or(0),
        max_bytes: chosen_bytes.unwrap_or(fitting_bytes),
    }
}

/// Returns the memory that data may take before the process is about to end.
pub(crate) fn usable_bytes(memory_bytes: u64) -> u64 {
    let fraction_bytes = memory_bytes / FRACTION;
    memory_bytes - HEADROOM_BYTES.clamp(fraction_bytes, 2 * fraction_bytes)
}

/// Lowers the limits of the logs to their share of the memory. Replicas need not agree on them.
pub(crate) fn fit_logs(configs: &mut [Config], memory_bytes: u64) {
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

    /// Returns the allowance of a node whose files have these sizes, and that owns a next snapshot of `owned_mib`.
    fn assess(free_mib: u64, owned_mib: u64, load: Load) -> Allowance {
        budget(free_mib, owned_mib, load).assess(&load)
    }

    fn budget(free_mib: u64, owned_mib: u64, measured: Load) -> Budget {
        let volume = Volume {
            free_bytes: free_mib * MIB,
            reserve_bytes: RESERVE_BYTES,
            next_snapshots_bytes: owned_mib * MIB,
            padding_bytes: 0,
        };
        Budget { memory_bytes: 8_000 * MIB, reserve_bytes: RESERVE_BYTES, volume, measured }
    }

    fn load(images_mib: u64, live_mib: u64, log_mib: u64) -> Load {
        Load {
            images_bytes: images_mib * MIB,
            live_bytes: live_mib * MIB,
            data_bytes: live_mib * MIB,
            log_bytes: log_mib * MIB,
            ..Load::default()
        }
    }

    #[test]
    fn node_is_full_unless_it_has_two_snapshots_and_room_for_its_log() {
        for (free_mib, owned_mib, load, is_full) in [
            (23, 120, load(120, 120, 0), false),
            (22, 120, load(120, 120, 0), true),
            (4, 120, load(120, 120, 100), false),
            (3, 120, load(120, 120, 100), true),
            // Without `fallocate`, the next snapshot needs free space.
            (143, 0, load(120, 120, 0), false),
            (119, 0, load(120, 120, 100), true),
        ] {
            let shortage = assess(free_mib, owned_mib, load).shortage;
            assert_eq!(shortage, is_full.then_some(Shortage::Full), "{free_mib}, {load:?}");
        }
    }

    #[test]
    fn writes_after_a_measurement_count_until_only_the_room_for_promises_is_left() {
        let shortage = |taken_mib: u64| {
            let measured = load(10, 10, 0);
            budget(100, 10, measured)
                .assess(&Load { sealed_bytes: taken_mib * MIB, ..measured })
                .shortage
        };
        let expected = [Shortage::Waiting, Shortage::Full, Shortage::Exhausted].map(Some);
        assert_eq!((shortage(25), [26, 107, 108].map(shortage)), (None, expected));
    }

    #[test]
    fn snapshot_of_a_peer_must_fit_twice() {
        assert_eq!(assess(50, 0, load(0, 0, 0)).growth_bytes, 23 << 20);
        assert_eq!(assess(0, 40, load(40, 40, 0)).growth_bytes, -2 << 20);
    }

    #[test]
    fn memory_is_short_only_if_the_stores_and_the_process_are_large() {
        let is_short = |(stores_mib, resident_mib): (u64, u64)| {
            let (stores_bytes, resident_bytes) = (stores_mib * MIB, resident_mib * MIB);
            let load = Load { stores_bytes, resident_bytes, ..Load::default() };
            Budget { memory_bytes: 800 * MIB, ..budget(900, 0, load) }
                .assess(&load)
                .shortage
                .is_some()
        };
        assert_eq!([(650, 720), (900, 600), (100, 790)].map(is_short), [true, false, false]);
    }
}
