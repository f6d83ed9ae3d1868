//! Lets a search continue from the moments at which an assertion passed for the first time.
//!
//! A deterministic run repeats as long as its faults do. So a later seed repeats the run up to that moment, and
//! then has faults of its own.
//!
//! New lines in the logs give no feedback: a replay costs as much as a new seed, and found fewer bugs.

use crate::campaign::results::coverage::{Coverage, SeedCoverage};
use crate::campaign::results::row::Finished;
use crate::plan::{Plan, SearchPlanner};
use crate::storage::Results;

/// Number of the seeds that continue one run.
const CONTINUATIONS: u32 = 6;

/// The most runs that wait to be continued. The oldest make room, because early seeds find the easy assertions.
const PARENTS_MAX: usize = 16;

#[derive(Default)]
pub(super) struct Feedback {
    /// The newest last.
    parents: Vec<Parent>,
    /// Whether the latest seed was a continuation. At most every second one is.
    has_continued: bool,
}

struct Parent {
    plan: Plan,
    /// Number of the faults that had started when the assertion passed.
    faults: usize,
    continuations_left: u32,
}

impl Feedback {
    /// Remembers a valid run if an assertion passed in it that has passed in no seed of `known`.
    pub(crate) fn learn(
        &mut self,
        plan: &Plan,
        run: &Finished,
        seed: &SeedCoverage,
        known: &Coverage,
    ) {
        let Some(passed_ns) = known.latest_new_pass_ns(seed) else { return };
        let Ok(results) = Results::read(run.dir.path()) else { return };
        let faults = results.faults.iter().filter(|fault| fault.started <= passed_ns).count();
        // Every seed has the moments before its first fault.
        if faults == 0 {
            return;
        }

        self.parents.push(Parent { plan: plan.clone(), faults, continuations_left: CONTINUATIONS });
        if self.parents.len() > PARENTS_MAX {
            self.parents.remove(0);
        }
    }

    /// The run of `seed`, if that continues an earlier one.
    pub(super) fn next(&mut self, planner: &SearchPlanner<'_>, seed: u64) -> Option<Plan> {
        if std::mem::take(&mut self.has_continued) {
            return None;
        }
        let parent = self.parents.last_mut()?;
        let plan = planner.continuation(&parent.plan, parent.faults, seed);
        parent.continuations_left -= 1;
        self.parents.retain(|parent| parent.continuations_left > 0);
        self.has_continued = true;
        Some(plan)
    }
}
