//! Decides when to free the disk space of deleted and overwritten values.
//!
//! ```text
//!   old values are in       and go when
//!   the snapshot, the log   the replica takes a snapshot ...
//!   the log                 ... and trims the entries that it covers
//!   the segment files       the shared log shrinks
//! ```
//! Writes cause all of that regularly. So a busy node only replaces a snapshot that is much larger than
//! its state, and leaves the log to the followers that may need it. A quiet node takes each step that is
//! worth its cost. After a step nothing is left to gain from it, so an idle node stops writing.
//!
//! A snapshot is also due after entries that took long to apply, because a restart would apply them again. If the
//! log exceeds the [budget](super::budget), the node takes the steps at once, whether or not it is quiet.
//!
//! At level 2, a member that copies a snapshot loses its history, which can end watches there. So a quiet
//! node keeps its entries for some minutes while a member is absent.
//!
//! That wait lasts five minutes. A busy node keeps its log in files of 64 MB. An idle node frees
//! the memory and the disk of deleted values within a minute, unless the watch history still has
//! them.
//!
//! A node saves a snapshot when its log has grown by the size of the last one: by at least 64 MiB,
//! or 1/64 of the memory if that is less, and by at most 1 GiB. It does so earlier after
//! `snapshot_every` entries.

use crate::kv::mvcc::Horizon;
use crate::protocol::Footprint;
use std::collections::VecDeque;
use std::time::{Duration, Instant};

/// The time between two checks.
pub(super) const INTERVAL: Duration = Duration::from_secs(1);
/// A node is quiet after this many checks in a row without much writing. A failover is shorter.
const QUIET_CHECKS: u32 = 3;
/// A quiet node returns its free memory at least once in this many checks, because a small write can free much.
const SETTLED_CHECKS: u32 = 32;
/// The number of checks for which entries are kept for an absent member.
const AWAITED_CHECKS: u32 = 300;
/// The number of checks for which they are kept after its return, while it catches up.
const RETURN_CHECKS: u32 = 10;
/// The most bytes by which the log of a quiet node changes between two checks. With more, regular
/// snapshots and new segments follow within minutes.
const QUIET_BYTES_MAX: u64 = 64 << 10;
/// The least gain of a step, for all groups together.
pub(crate) const GAIN_BYTES_MIN: u64 = 2 << 20;
/// The syncs of a snapshot take as long as writing this many bytes.
const SAVE_BYTES: u64 = 256 << 10;
/// The cost of the entries after which a snapshot is due, however small the state is.
const COST_MIN: u64 = 500_000;
/// A larger state waits until its entries cost about twice as much as reading its image: this much for each key, and
/// one for each such number of bytes.
const COST_PER_KEY: u64 = 1;
const BYTES_PER_COST: u64 = 500;
/// The number of checks for which the history keeps what is compacted or exceeds its size.
const SURPLUS_CHECKS: usize = 3;

/// The schedule of the checks, and what they have seen of the load.
#[derive(Clone)]
pub(super) struct Space {
    interval: Duration,
    gain_bytes_min: u64,
    checked: Instant,
    log_bytes: u64,
    quiet_checks: u32,
    /// The checks in a row at which a member was awaited.
    awaited_checks: u32,
    /// The checks for which entries are still kept, including the present one.
    keeping_checks: u32,
    /// The horizon of the store at the latest checks, oldest first.
    horizons: VecDeque<Horizon>,
}

/// What a group keeps on the disk, and what it needs.
#[derive(Clone, Copy)]
pub(super) struct Usage {
    pub stored: Footprint,
    /// The size of an image of the present state.
    pub live_bytes: u64,
    pub key_count: u64,
    /// The cost of the entries that were applied since the last snapshot.
    pub cost: u64,
}

impl Space {
    pub(super) fn new(interval: Duration, gain_bytes_min: u64, now: Instant) -> Space {
        Space {
            interval,
            gain_bytes_min,
            checked: now,
            log_bytes: 0,
            quiet_checks: 0,
            awaited_checks: 0,
            keeping_checks: 0,
            horizons: VecDeque::new(),
        }
    }

    /// Whether to check now. `log_bytes`: the size of the shared log.
    pub(super) fn is_due(&mut self, now: Instant, log_bytes: u64) -> bool {
        if now < self.checked + self.interval {
            return false;
        }
        let is_quiet = log_bytes.abs_diff(self.log_bytes) <= QUIET_BYTES_MAX;
        let quiet_checks = if is_quiet { self.quiet_checks.saturating_add(1) } else { 0 };
        (self.checked, self.log_bytes, self.quiet_checks) = (now, log_bytes, quiet_checks);
        true
    }

    /// Records for this check whether an absent member should get the entries when it is back.
    pub(super) fn await_member(&mut self, is_awaited: bool) {
        self.awaited_checks = if is_awaited { self.awaited_checks.saturating_add(1) } else { 0 };
        self.keeping_checks = match self.awaited_checks {
            1..=AWAITED_CHECKS => 1 + RETURN_CHECKS,
            _ => self.keeping_checks.saturating_sub(1),
        };
    }

    /// Records the horizon of the store at this check. Returns that up to which its history may be freed.
    pub(crate) fn age(&mut self, horizon: Horizon) -> Option<Horizon> {
        self.horizons.push_back(horizon);
        (self.horizons.len() > SURPLUS_CHECKS).then(|| self.horizons.pop_front())?
    }

    /// Returns the positions of the groups that should take a snapshot.
    pub(crate) fn to_snapshot(&self, groups: &[Usage]) -> Vec<usize> {
        let gaining = self.worthwhile(groups, |Usage { stored, live_bytes, .. }| {
            // Otherwise a client that writes with pauses would cause twice the regular snapshots.
            let counts_entries = self.is_quiet() && stored.uncovered_bytes > *live_bytes;
            let entries_bytes = if counts_entries { stored.uncovered_bytes } else { 0 };
            (stored.image_bytes + entries_bytes).saturating_sub(*live_bytes)
        });
        let is_costly = |usage: &Usage| {
            usage.cost
                > COST_MIN.max(COST_PER_KEY * usage.key_count + usage.live_bytes / BYTES_PER_COST)
        };
        (0..groups.len()).filter(|at| gaining.contains(at) || is_costly(&groups[*at])).collect()
    }

    /// Returns the positions of the groups that should trim the entries that their snapshots cover.
    pub(crate) fn to_trim(&self, groups: &[Usage]) -> Vec<usize> {
        let may_trim = self.is_quiet() && self.keeping_checks == 0;
        self.worthwhile(groups, |usage| if may_trim { usage.stored.covered_bytes } else { 0 })
    }

    /// Whether the node has been quiet for long enough to have freed more memory, since it last answered with true.
    pub(crate) fn has_just_settled(&self) -> bool {
        let checks = self.quiet_checks;
        self.is_quiet() && (checks.is_power_of_two() || checks.is_multiple_of(SETTLED_CHECKS))
    }

    pub(super) fn is_quiet(&self) -> bool {
        self.quiet_checks >= QUIET_CHECKS
    }

    /// As [`Space::to_trim`], for a log that exceeds the budget.
    pub(crate) fn to_trim_at_once(&self, groups: &[Usage]) -> Vec<usize> {
        let covered_bytes = |at: &usize| groups[*at].stored.covered_bytes;
        self.if_enough(
            Vec::from_iter((0..groups.len()).filter(|at| covered_bytes(at) > 0)),
            covered_bytes,
        )
    }

    /// Returns the positions of the groups whose snapshots free half of what all would, at the least cost.
    pub(crate) fn longest_logs(&self, groups: &[Usage]) -> Vec<usize> {
        let gain_bytes = |at: &usize| {
            let Usage { stored, live_bytes, .. } = groups[*at];
            stored.uncovered_bytes + stored.image_bytes.saturating_sub(live_bytes)
        };
        let gain_per_byte =
            |at: &usize| gain_bytes(at) as f64 / (groups[*at].live_bytes + SAVE_BYTES) as f64;
        let mut positions = self.if_enough((0..groups.len()).collect(), gain_bytes);
        positions.sort_by(|one, other| gain_per_byte(other).total_cmp(&gain_per_byte(one)));

        let total_bytes: u64 = positions.iter().map(gain_bytes).sum();
        let mut gained_bytes = 0;
        positions.retain(|at| {
            let is_needed = gained_bytes <= total_bytes / 2;
            gained_bytes += gain_bytes(at);
            is_needed
        });
        positions
    }

    /// Whether a log of this size should copy its needed entries, of `live_bytes`, to free the rest.
    pub(crate) fn shrinking_pays(&self, log_bytes: u64, live_bytes: u64) -> bool {
        let gain_bytes = log_bytes.saturating_sub(live_bytes);
        pays(gain_bytes, live_bytes) && gain_bytes >= self.gain_bytes_min
    }

    /// Returns the positions of the groups for which a step pays; none if they gain too little together.
    fn worthwhile(&self, groups: &[Usage], gain_bytes: impl Fn(&Usage) -> u64) -> Vec<usize> {
        let paying = |at: &usize| pays(gain_bytes(&groups[*at]), groups[*at].live_bytes);
        self.if_enough((0..groups.len()).filter(paying).collect(), |at| gain_bytes(&groups[*at]))
    }

    fn if_enough(&self, positions: Vec<usize>, gain_bytes: impl Fn(&usize) -> u64) -> Vec<usize> {
        let total_bytes: u64 = positions.iter().map(gain_bytes).sum();
        if total_bytes >= self.gain_bytes_min { positions } else { Vec::new() }
    }
}

/// Whether a gain justifies writing `live_bytes` again. So at most two bytes are written for each byte
/// that is freed.
fn pays(gain_bytes: u64, live_bytes: u64) -> bool {
    gain_bytes > live_bytes / 2
}

#[cfg(test)]
mod tests {
    use super::*;

    const MIB: u64 = 1 << 20;

    /// Returns the state after a check in each second, at which the log had these sizes.
    fn after(log_bytes: &[u64]) -> Space {
        let mut space = Space::new(INTERVAL, GAIN_BYTES_MIN, Instant::now());
        for size_bytes in log_bytes {
            assert!(!space.is_due(space.checked + INTERVAL / 2, *size_bytes));
            assert!(space.is_due(space.checked + INTERVAL, *size_bytes));
        }
        space
    }

    fn quiet() -> Space {
        after(&[60 * MIB, 60 * MIB + 900, 60 * MIB + 1800, 60 * MIB + 2700])
    }

    fn usage([image_bytes, covered_bytes, uncovered_bytes, live_bytes]: [u64; 4]) -> Usage {
        Usage {
            stored: Footprint { image_bytes, covered_bytes, uncovered_bytes },
            live_bytes,
            key_count: 0,
            cost: 0,
        }
    }

    #[test]
    fn overwritten_values_are_freed_only_while_the_node_is_quiet() {
        let groups = [usage([MIB, 20 * MIB, 40 * MIB, MIB])];
        let steps =
            |space: Space| (space.to_snapshot(&groups), space.to_trim(&groups), space.is_quiet());
        assert_eq!(steps(quiet()), (vec![0], vec![0], true));
        let busy = after(&[57 * MIB, 58 * MIB, 59 * MIB, 60 * MIB]);
        assert_eq!(steps(busy), (vec![], vec![], false));
        let short_pause = after(&[59 * MIB, 60 * MIB, 60 * MIB, 60 * MIB]);
        assert_eq!(steps(short_pause), (vec![], vec![], false));
    }

    #[test]
    fn entries_are_kept_for_minutes_from_the_start_of_an_absence_and_after_its_end() {
        let (mut space, groups) = (after(&[MIB; 1_000]), [usage([MIB, 20 * MIB, 0, MIB])]);
        let mut trims_after = |checks, is_awaited| {
            (0..checks).for_each(|_| space.await_member(is_awaited));
            space.to_trim(&groups) == [0]
        };
        let trims = [(290, true), (30, true), (1, false), (1, true), (10, false), (1, false)]
            .map(|it| trims_after(it.0, it.1));
        assert_eq!(trims, [false, true, true, false, false, true]);
    }

    #[test]
    fn busy_node_replaces_a_snapshot_of_deleted_keys() {
        let groups = [usage([90 * MIB, 0, MIB, 80 * MIB]), usage([90 * MIB, 0, MIB, 10 * MIB])];
        assert_eq!(after(&[MIB, 2 * MIB]).to_snapshot(&groups), [1]);
    }

    #[test]
    fn large_state_is_not_written_again_for_a_small_gain() {
        let groups = [usage([900 * MIB, 60 * MIB, 60 * MIB, 800 * MIB])];
        assert_eq!((quiet().to_snapshot(&groups), quiet().to_trim(&groups)), (vec![], vec![]));
        assert_eq!(
            [MIB, 50 * MIB].map(|live| quiet().shrinking_pays(60 * MIB, live)),
            [true, false]
        );
    }

    #[test]
    fn busy_node_takes_a_snapshot_after_costly_entries() {
        let groups = [(MIB, COST_MIN / 2), (MIB, 2 * COST_MIN), (900 * MIB, 2 * COST_MIN)];
        let groups = groups.map(|(bytes, cost)| Usage { cost, ..usage([bytes, 0, 100, bytes]) });
        assert_eq!(after(&[MIB, 2 * MIB]).to_snapshot(&groups), [1]);
    }

    #[test]
    fn longest_logs_beside_their_states_take_the_next_snapshots() {
        let groups = [(4, 1), (30, 900), (20, 1), (10, 1), (0, 0)];
        let groups = groups.map(|(log_mib, live_mib)| usage([0, 0, log_mib * MIB, live_mib * MIB]));
        assert_eq!(quiet().longest_logs(&groups), [2, 3, 0]);
        assert!(quiet().longest_logs(&[usage([0, 0, MIB, 100])]).is_empty());
    }

    #[test]
    fn small_gains_count_together() {
        let groups = [usage([0, MIB / 8, MIB / 8, 100]); 64];
        assert_eq!([quiet().to_snapshot(&groups).len(), quiet().to_trim(&groups).len()], [64, 64]);
        let few = &groups[..4];
        assert_eq!((quiet().to_snapshot(few), quiet().to_trim(few)), (vec![], vec![]));
    }
}
