//! Chooses the calls to a disk that faults hit: those of the class that was hit least.
//!
//! Most storage bugs are in code that runs rarely: a checkpoint, a compaction, a recovery. A fault
//! at a random moment nearly always misses such code.
//!
//! Power losses prefer the calls that have the most possible crash states. The output marks these:
//!
//! - `in place`: the call syncs an overwrite, of which a mix of old and new bytes can remain.
//! - `grown`: it syncs both an overwrite and an extension of its file.
//! - `since remove`: it follows the removal of a file, whose data may not yet be durable anywhere
//!   else.
//!
//! In a search, a fault waits only briefly for its crash point. Crash states cover the rare calls.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use fastrand::Rng;
use quorate_lab::disk::{Seen, Wanted};
use serde::{Deserialize, Serialize};

use crate::faults::Kind;
use crate::faults::kinds::{disk::ERROR, kill::POWER_LOSS};

/// How long a fault waits at least for its call.
pub(super) const CALL_TIMEOUT_MIN: Duration = Duration::from_millis(1_500);

/// The counts of one class of calls.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct CrashPoint {
    /// Its calls.
    pub seen: Seen,
    /// The faults that have hit one of them, by their kind.
    pub hit: BTreeMap<String, u64>,
    /// The faults whose wait for one has timed out, by their kind.
    pub missed: BTreeMap<String, u64>,
}

/// The counts of all classes, by name.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct CrashPoints(pub BTreeMap<String, CrashPoint>);

impl CrashPoint {
    /// Number of its calls.
    pub fn calls(&self) -> u64 {
        self.seen.starting + self.seen.running
    }

    /// Number of faults that have hit one of its calls.
    pub fn hits(&self) -> u64 {
        self.hit.values().sum()
    }

    fn tries(&self, kind: Kind) -> u64 {
        let of = |counts: &BTreeMap<String, u64>| counts.get(kind.name).copied().unwrap_or(0);
        // Some calls never come again, and to wait for them takes long.
        of(&self.hit) + of(&self.missed).pow(2)
    }

    /// The inverse of the share of power losses that this class gets. A power loss before a sync can leave
    /// every state that one at an earlier write can, and does the most harm where old data is overwritten
    /// or removed.
    fn power_loss_weight(&self) -> u64 {
        if self.seen.can_tear || self.seen.follows_removal {
            1
        } else if self.seen.is_sync {
            2
        } else {
            5
        }
    }

    /// Whether a fault of this kind can hit the class, during a start or else outside of one.
    fn can_be_hit(&self, kind: Kind, is_start: bool) -> bool {
        let belongs_to_start = self.seen.starting > self.seen.running;
        belongs_to_start == is_start && (self.seen.may_fail || kind != ERROR)
    }
}

impl CrashPoints {
    /// Whether no call was seen.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Adds the counts of another run.
    pub fn add(&mut self, other: &CrashPoints) {
        for (class, point) in &other.0 {
            let own = self.see(class, point.seen);
            for (sums, counts) in [(&mut own.hit, &point.hit), (&mut own.missed, &point.missed)] {
                for (kind, count) in counts {
                    *sums.entry(kind.clone()).or_default() += count;
                }
            }
        }
    }

    pub(super) fn see(&mut self, class: &str, seen: Seen) -> &mut CrashPoint {
        let point = self.0.entry(class.to_string()).or_default();
        point.seen.starting += seen.starting;
        point.seen.running += seen.running;
        point.seen.may_fail |= seen.may_fail;
        point.seen.is_sync |= seen.is_sync;
        point.seen.can_tear |= seen.can_tear;
        point.seen.follows_removal |= seen.follows_removal;
        point
    }

    pub(super) fn count(&mut self, class: &str, kind: Kind, is_hit: bool) {
        let point = self.see(class, Seen::default());
        let counts = if is_hit { &mut point.hit } else { &mut point.missed };
        *counts.entry(kind.name.to_string()).or_default() += 1;
    }

    /// Whether another class has ten times the calls of this one.
    pub(super) fn is_rare(&self, class: &str) -> bool {
        let calls = self.0.get(class).map_or(0, CrashPoint::calls);
        self.0.values().any(|other| other.calls() > 10 * calls)
    }

    /// Returns the failpoint for the next fault of a kind, and the known classes that it wants: of those with the
    /// fewest tries, the rare ones if there are any.
    pub(super) fn choose(
        &self,
        kind: Kind,
        is_start: bool,
        random: &mut Rng,
    ) -> (Wanted, Vec<String>) {
        let cost = |point: &CrashPoint| {
            if kind == POWER_LOSS && !is_start {
                (point.tries(kind) + 1) * point.power_loss_weight()
            } else {
                point.tries(kind)
            }
        };
        let mut candidates: BTreeMap<&String, &CrashPoint> = self.0.iter().collect();
        candidates.retain(|_, point| point.can_be_hit(kind, is_start));
        let cost_min = candidates.values().map(|point| cost(point)).min().unwrap_or(0);
        candidates.retain(|_, point| cost(point) == cost_min);

        let is_first_try = candidates.values().all(|point| point.tries(kind) == 0);
        if !is_start && candidates.keys().any(|class| self.is_rare(class)) {
            candidates.retain(|class, _| self.is_rare(class));
        }

        let passing = self.0.keys().filter(|class| !candidates.contains_key(class));
        let classes: BTreeSet<String> = passing.cloned().collect();
        // A class may stand for several calls in a row, such as the two syncs of a checkpoint.
        let skipped = if is_first_try || is_start { 0 } else { random.u32(..3) };
        (Wanted::Except { classes, skipped }, candidates.into_keys().cloned().collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::faults::kinds::kill::KILL;

    #[test]
    fn rare_class_comes_first_and_none_is_hit_twice_before_all_were_tried() {
        let mut points = CrashPoints::default();
        for (class, starting, running) in [("common", 0, 900), ("rare", 0, 3), ("recovery", 2, 0)] {
            let seen = &mut points.see(class, Seen::default()).seen;
            (seen.starting, seen.running) = (starting, running);
        }
        let random = &mut Rng::with_seed(1);
        for (class, is_hit) in [("rare", false), ("common", true), ("rare", true)] {
            assert_eq!(points.choose(POWER_LOSS, false, random).1, [class]);
            points.count(class, POWER_LOSS, is_hit);
        }
        assert_eq!(points.choose(POWER_LOSS, true, random).1, ["recovery"]);
        let mut next_seed = CrashPoints::default();
        next_seed.add(&points);
        assert_eq!(next_seed.choose(POWER_LOSS, false, random).1, ["common"]);
        assert_eq!(next_seed.choose(KILL, false, random).1, ["rare"]);
    }

    #[test]
    fn power_losses_prefer_syncs_and_most_of_all_those_of_overwritten_data() {
        let mut points = CrashPoints::default();
        let random = &mut Rng::with_seed(1);
        let classes = ["sync", "sync in place", "write"];
        for (class, is_sync, can_tear) in
            [(classes[0], true, false), (classes[1], true, true), (classes[2], false, false)]
        {
            let seen = &mut points.see(class, Seen::default()).seen;
            seen.running = 5;
            seen.is_sync = is_sync;
            seen.can_tear = can_tear;
        }
        for _ in 0..17 {
            points.count(&points.choose(POWER_LOSS, false, random).1[0], POWER_LOSS, true);
        }
        assert_eq!(classes.map(|class| points.0[class].hits()), [5, 10, 2]);
    }
}
