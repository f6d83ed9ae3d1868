//! The sets of faults that the shrinker tries to remove, and the order of its tries.
//!
//! After the removal of a fault, a run takes another course, in which the remaining faults meet the bug only
//! by chance. So one try proves little, and many tries of a short plan are worth more than one of a long plan.

use std::collections::BTreeMap;

use quorate_harness::faults::Step;

use crate::plan::smaller::is_background;
use crate::plan::{Plan, smaller};

/// The numbers of final faults that are tried without all earlier ones.
const WINDOWS: [usize; 9] = [0, 1, 2, 3, 4, 6, 9, 14, 20];

/// The numbers of equal parts, each of which is removed on its own.
const PARTS: [usize; 3] = [2, 4, 8];

/// A plan with fewer faults.
pub(super) struct Removal {
    /// The numbers of the faults that it lacks.
    pub removed: Vec<usize>,
    pub plan: Plan,
    /// Number of its runs so far.
    pub tries: u32,
    /// Its gain, multiplied by an estimate of its chance in one run.
    worth: f64,
}

impl Removal {
    /// The duration of all tries including the next one, relative to their worth.
    pub(super) fn cost(&self) -> f64 {
        f64::from(self.tries + 1) * smaller::duration_ms(&self.plan) as f64 / self.worth
    }
}

/// The removals for a plan, including that of each single fault. `idle`: the faults that had no effect.
pub(super) fn of(plan: &Plan, idle: Vec<usize>, trims_start: bool) -> Vec<Removal> {
    let faults = Vec::from_iter(plan.faults.schedule.faults());
    let all = Vec::from_iter(0..faults.len());
    let (background, main): (Vec<usize>, Vec<usize>) =
        all.iter().partition(|number| is_background(faults[**number]));

    // Each set has a factor for its chance. The last faults have met the bug, so a plan without them has the least.
    let mut sets = BTreeMap::new();
    let mut others = vec![all.clone(), background];
    others.extend(storms(plan, &faults));
    for parts in PARTS {
        others.extend(main.chunks(main.len().div_ceil(parts).max(1)).map(<[usize]>::to_vec));
    }
    others.extend(all.iter().map(|number| vec![*number]));
    for removed in others {
        let has_last = main.last().is_some_and(|last| removed.contains(last));
        sets.insert(removed, if has_last { 0.15 } else { 0.5 });
    }
    sets.extend(
        WINDOWS
            .map(|count| (before_last(&faults, &main, count), if count == 0 { 0.15 } else { 1.0 })),
    );
    sets.insert(idle, 2.0);
    sets.remove(&Vec::new());

    let mut removals = Vec::new();
    for (removed, factor) in sets {
        // The chance grows with the faults that stay, and the gain with the logarithm of their share.
        let kept = (all.len() - removed.len() + 1) as f64;
        let mut worth = factor * kept * ((all.len() + 1) as f64 / kept).ln();
        let with_waits = smaller::without(plan, &removed);

        // The bug may need the data that the load has written meanwhile, so both plans are tried.
        if trims_start {
            let mut shorter = with_waits.clone();
            smaller::trim_start(&mut shorter);
            if 4 * smaller::duration_ms(&shorter) < 3 * smaller::duration_ms(&with_waits) {
                removals.push(Removal { removed: removed.clone(), plan: shorter, tries: 0, worth });
                worth /= 2.0;
            }
        }
        removals.push(Removal { removed, plan: with_waits, tries: 0, worth });
    }
    removals
}

/// The faults of each storm.
fn storms(plan: &Plan, faults: &[&Step]) -> Vec<Vec<usize>> {
    let calms_ms = plan.faults.calms_ms();
    let mut storms = vec![Vec::new(); calms_ms.len() + 1];
    for (number, step) in faults.iter().enumerate() {
        storms[calms_ms.partition_point(|calm_ms| *calm_ms <= step.at_ms)].push(number);
    }
    storms
}

/// All faults but the last `count` of `main`, and the background of these.
fn before_last(faults: &[&Step], main: &[usize], count: usize) -> Vec<usize> {
    let (earlier, kept) = main.split_at(main.len().saturating_sub(count));
    let first_ms = kept.first().map_or(0, |first| faults[*first].at_ms);
    let is_removed = |number: &usize| {
        let step = faults[*number];
        earlier.contains(number) || (is_background(step) && step.heal_ms <= first_ms)
    };
    (0..faults.len()).filter(is_removed).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::Determinism;
    use crate::plan::smaller::tests::storm;

    #[test]
    fn last_faults_are_tried_first_and_each_fault_can_be_removed_alone() {
        let search = serde_json::json!({"failover_ms": 500, "calms_ms": [21_000]});
        let plan = storm(30)
            .with(serde_json::json!({"deterministic": Determinism::usual(), "search": search}));
        let mut removals = of(&plan, Vec::new(), true);
        removals.sort_by(|one, other| one.cost().total_cmp(&other.cost()));

        assert_eq!(removals[0].removed, Vec::from_iter(0..28));
        assert_eq!(removals[0].plan.faults.schedule.steps[0].at_ms, 1_000);
        let has = |removed: Vec<usize>| removals.iter().any(|removal| removal.removed == removed);
        assert!((0..30).all(|number| has(vec![number])));
        assert!(has((0..11).collect()) && has((11..30).collect()), "whole storms");
    }
}
