//! Watches the disk of a replica. A replica that can accept nothing must not lead, and must not count
//! towards a quorum, so it stops replying to heartbeats: it is *stalled*. There are two causes.
//!
//! **A write does not complete.** A disk that hangs looks like a slow one, which the group may need.
//! So the limit follows the duration of recent writes. With a fixed limit, each election on slower
//! disks would be cut short by the next one. A slow replica does not take the lead back, because that
//! stops the group for several of its syncs.
//!
//! **A snapshot is not saved**, and the replica takes no entry without it: it is *blocked*. It still
//! promises, confirms reads and serves its log, so it only gives up the lead: see `handover.rs`. If the
//! group waits for it even so, there may be a quorum without it behind links that are cut. It cannot
//! know that, so it is stalled for a short time, again and again. In between, reads go on.
//!
//! If a leader's sync hangs, another node leads after four election timeouts. If its disk was
//! already slow, that takes about three times as long as its recent syncs. If all disks are slow,
//! an election for another reason takes about as long as four syncs.

use super::ballot::Index;
use super::interface::Config;
use super::message::Leading;

/// The number of election timeouts after which a write to a disk that has been fast counts as stalled.
const STALLED_TIMEOUTS: u32 = 4;
/// The limit for a write, as a multiple of the duration of recent ones. A write may have to wait for
/// the sync of another group before its own.
const HEADROOM: u32 = 3;
/// The largest factor by which one slow write raises the limit. A disk that paused once for a minute
/// is still replaced soon if it then hangs.
const GROWTH_MAX: u32 = 4;
/// The most by which a pause that all disks share is expected to end later at another replica.
const REMEMBERED_TICKS_MAX: u32 = 40;
/// The election timeouts, of each [`PERIOD_TIMEOUTS`] in which the group waits for a blocked replica,
/// in which that replica is stalled. They suffice for an election.
const ABSENT_TIMEOUTS: core::ops::Range<u32> = 4..8;
const PERIOD_TIMEOUTS: u32 = 64;

/// Decides when a write has taken too long. All fields are zero while the disk is fast.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct WriteWatch {
    /// The limit, if it is above that of a fast disk.
    limit_ticks: u32,
    /// The limit that the pending write would need, once the disk has been slow.
    needed_ticks: u32,
    /// Whether a write has completed since the last tick.
    has_completed: bool,
    /// Whether the last write took so long that it kept the limit up.
    was_slow: bool,
    /// Three times the duration of a slow write, and the ticks for which that is still remembered.
    pause: Option<(u32, u32)>,
}

impl WriteWatch {
    /// Records that a write has become durable.
    pub(super) fn completed(&mut self) {
        self.has_completed = self.limit_ticks > 0 || self.needed_ticks > 0;
    }

    /// Whether the last write was slow.
    pub(super) fn is_slow(&self) -> bool {
        self.was_slow
    }

    /// The ticks for which the disk of another replica may pause, and still be no worse than this one. Zero
    /// unless this one has just paused.
    pub(crate) fn pause_ticks(&self) -> u32 {
        self.pause.map_or(0, |(ticks, _)| ticks)
    }

    /// Counts a tick, at which the oldest pending write has waited for `waited_ticks`. Returns whether
    /// that is too long. Only completed writes change the limit: an idle disk stays as slow as it was.
    pub(super) fn tick(&mut self, config: &Config, waited_ticks: u32) -> bool {
        let fast_ticks = STALLED_TIMEOUTS * config.election_ticks;
        if core::mem::take(&mut self.has_completed) {
            let highest = self.limit_ticks.max(fast_ticks).saturating_mul(GROWTH_MAX);
            let lowest = self.limit_ticks - self.limit_ticks.div_ceil(8);
            let limit_ticks = self.needed_ticks.clamp(lowest, highest);
            self.was_slow = self.needed_ticks > fast_ticks;
            self.limit_ticks = if limit_ticks > fast_ticks { limit_ticks } else { 0 };
        }
        let is_slow = self.limit_ticks > 0 || waited_ticks > fast_ticks;
        self.needed_ticks = if is_slow { waited_ticks.saturating_mul(HEADROOM) } else { 0 };
        self.pause = if waited_ticks > fast_ticks {
            Some((
                self.needed_ticks.max(self.pause_ticks()),
                waited_ticks.min(REMEMBERED_TICKS_MAX),
            ))
        } else {
            self.pause.and_then(|(ticks, left)| Some((ticks, left.checked_sub(1)?)))
        };
        waited_ticks > self.limit_ticks.max(fast_ticks)
    }
}

/// Decides when a blocked replica gives way. All fields are zero while it is not blocked.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct SaveWatch {
    blocked_ticks: u32,
    /// Ticks for which the group has waited for this replica.
    awaited_ticks: u32,
    /// The decided index in the leader's last heartbeat, if entries after it were undecided.
    undecided_from: Option<Index>,
    /// The highest decided index in an accept, since this replica has been overdue.
    leader_decided: Index,
}

impl SaveWatch {
    /// Notes the decided index in an accept of the leader, which repeats those that this replica refuses.
    pub(super) fn accept(&mut self, config: &Config, decided: Index) {
        if self.is_overdue(config) {
            self.leader_decided = self.leader_decided.max(decided);
        }
    }

    /// Handles a heartbeat of the leader, whose log has `complete` entries. The leader waits for this replica if it
    /// has undecided entries, and decides none of them.
    pub(super) fn heartbeat(&mut self, config: &Config, leading: Leading, complete: Index) {
        // `leading` ends with the entries that were sent here. If this replica lags, all of those are decided.
        let lags = Index::ZERO < leading.accepted && leading.accepted <= self.leader_decided;
        let accepted = if lags { complete } else { leading.accepted };
        let decided = if lags { self.leader_decided } else { leading.decided };

        // While a stream repeats the entries, the heartbeat omits them. They are still undecided.
        let has_undecided = decided < accepted || self.undecided_from == Some(decided);
        let undecided_from = (self.is_overdue(config) && has_undecided).then_some(decided);
        if core::mem::replace(&mut self.undecided_from, undecided_from) != undecided_from {
            self.awaited_ticks = 0;
        }
    }

    /// Counts a tick. `is_stranded`: whether the replica leads, and has no successor to hand over to.
    /// Returns whether the replica is stalled.
    pub(super) fn tick(&mut self, config: &Config, is_blocked: bool, is_stranded: bool) -> bool {
        if !is_blocked {
            *self = SaveWatch::default();
            return false;
        }
        self.blocked_ticks = self.blocked_ticks.saturating_add(1);
        let is_awaited = is_stranded || self.undecided_from.is_some();
        let period_ticks = PERIOD_TIMEOUTS * config.election_ticks;
        self.awaited_ticks = if is_awaited { (self.awaited_ticks + 1) % period_ticks } else { 0 };
        ABSENT_TIMEOUTS.contains(&(self.awaited_ticks / config.election_ticks))
    }

    /// Whether the replica has been blocked for longer than a change of leader would take.
    pub(super) fn is_overdue(&self, config: &Config) -> bool {
        self.blocked_ticks > config.election_ticks
    }
}

#[cfg(test)]
mod tests {
    use super::super::ballot::{Ballot, GroupId, Members, NodeId};
    use super::*;

    /// Completes a write after `ticks`. Returns after how many ticks it counted as stalled.
    fn write(watch: &mut WriteWatch, ticks: u32) -> Option<u32> {
        let config = Config::new(GroupId(0), NodeId(1), Members::new([NodeId(1)]));
        let stalled = (0..=ticks).filter(|waited| watch.tick(&config, *waited)).min();
        watch.completed();
        stalled
    }

    #[test]
    fn blocked_replica_gives_way_although_some_heartbeats_omit_the_entry_that_waits() {
        let config = Config::new(GroupId(0), NodeId(1), Members::new([NodeId(1)]));
        let gives_way = |indexes: fn(u64) -> (u64, u64)| {
            let mut watch = SaveWatch::default();
            (0..200).any(|tick| {
                let (decided, accepted) = indexes(tick);
                let leading = Leading {
                    ballot: Ballot::NONE,
                    accepted: Index(accepted),
                    decided: Index(decided),
                };
                watch.heartbeat(&config, leading, Index(accepted));
                watch.tick(&config, true, false)
            })
        };
        assert!(gives_way(|tick| (7, 7 + tick % 2)));
        assert!(!gives_way(|_| (7, 7)), "nothing waits");
        assert!(!gives_way(|tick| (tick, tick + 1)), "the others decide");
    }

    #[test]
    fn blocked_replica_gives_way_although_all_entries_sent_to_it_are_decided() {
        let config = Config::new(GroupId(0), NodeId(1), Members::new([NodeId(1)]));
        let leading = Leading { ballot: Ballot::NONE, accepted: Index(5), decided: Index(5) };
        let gives_way = |indexes: fn(u64) -> (u64, u64)| {
            let mut watch = SaveWatch::default();
            (0..200).any(|tick| {
                let (decided, complete) = indexes(tick);
                watch.accept(&config, Index(decided));
                watch.heartbeat(&config, leading, Index(complete));
                watch.tick(&config, true, false)
            })
        };
        assert!(gives_way(|_| (5, 9)));
        assert!(gives_way(|_| (7, 9)));
        assert!(!gives_way(|_| (9, 9)), "nothing waits");
        assert!(!gives_way(|tick| (7 + tick, 9 + tick)), "the others decide");
    }

    #[test]
    fn slow_disk_is_stalled_only_at_first() {
        let mut watch = WriteWatch::default();
        let stalled = [200; 4].map(|ticks| write(&mut watch, ticks));
        assert_eq!(stalled, [Some(17), Some(65), None, None]);
    }

    #[test]
    fn one_long_pause_raises_the_limit_little_and_fast_writes_lower_it_again() {
        let mut watch = WriteWatch::default();
        write(&mut watch, 10_000);
        assert_eq!(write(&mut watch.clone(), 10_000), Some(65));
        (0..12).for_each(|_| assert_eq!(write(&mut watch, 0), None));
        assert_eq!(WriteWatch { pause: None, ..watch }, WriteWatch::default());
    }
}
