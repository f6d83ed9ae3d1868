//! Chooses the calls to a disk at which faults strike: those of the class that was hit least.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use fastrand::Rng;
use quorate_lab::internal::disk::{IN_PLACE, Seen, Wanted};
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
    /// The faults that have struck at one of them, by their kind.
    pub hit: BTreeMap<String, u64>,
    /// The faults that have waited for one in vain, by their kind.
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

    /// Number of faults that have struck there.
    pub fn hits(&self) -> u64 {
        self.hit.values().sum()
    }

    fn tries(&self, kind: Kind) -> u64 {
        let of = |counts: &BTreeMap<String, u64>| counts.get(kind.name).copied().unwrap_or(0);
        // Some calls never come again, and to wait for them takes long.
        of(&self.hit) + of(&self.missed).pow(2)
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
                counts
                    .iter()
                    .for_each(|(kind, count)| *sums.entry(kind.clone()).or_default() += count);
            }
        }
    }

    pub(super) fn see(&mut self, class: &str, seen: Seen) -> &mut CrashPoint {
        let point = self.0.entry(class.to_string()).or_default();
        point.seen.starting += seen.starting;
        point.seen.running += seen.running;
        point.seen.may_fail |= seen.may_fail;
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
        let fits = |(_, it): &(&String, &CrashPoint)| {
            (it.seen.starting > it.seen.running) == is_start && (it.seen.may_fail || kind != ERROR)
        };
        let points = Vec::from_iter(self.0.iter().filter(fits));
        let cost = |(class, it): &(&String, &CrashPoint)| match kind == POWER_LOSS && !is_start {
            true => (it.tries(kind) + 1) * weight(class),
            false => it.tries(kind),
        };
        let least = points.iter().map(cost).min().unwrap_or(0);
        let points = Vec::from_iter(points.into_iter().filter(|it| cost(it) == least));
        let is_first = points.iter().all(|(_, it)| it.tries(kind) == 0);
        let has_rare = !is_start && points.iter().any(|(class, _)| self.is_rare(class));
        let points = points.into_iter().filter(|(class, _)| !has_rare || self.is_rare(class));
        let wanted: BTreeSet<&String> = points.map(|(class, _)| class).collect();
        let classes = self.0.keys().filter(|class| !wanted.contains(class)).cloned().collect();
        // A class may stand for several calls in a row, such as the two syncs of a checkpoint.
        let skipped = if is_first || is_start { 0 } else { random.u32(..3) };
        (Wanted::Except { classes, skipped }, wanted.into_iter().cloned().collect())
    }
}

/// The inverse of the share of power losses that a class gets. A power loss before a sync can leave every state
/// that one at an earlier write can, and has the most ways to do harm where old data is overwritten.
fn weight(class: &str) -> u64 {
    match class.starts_with("sync ") {
        true if class.ends_with(IN_PLACE) => 1,
        true => 2,
        false => 5,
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
        let (mut points, random) = (CrashPoints::default(), &mut Rng::with_seed(1));
        let classes = ["sync db after write db", "sync db after write db, in place", "write db"];
        classes.iter().for_each(|class| points.see(class, Seen::default()).seen.running = 5);
        for _ in 0..17 {
            points.count(&points.choose(POWER_LOSS, false, random).1[0], POWER_LOSS, true);
        }
        assert_eq!(classes.map(|class| points.0[class].hits()), [5, 10, 2]);
    }
}
