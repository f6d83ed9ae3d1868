//! The limits of a check: time, memory, and the work for levels that were not requested.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Instant;

use crate::bounds::{Bounds, Limit};

/// Up to this number of transactions, methods with quadratic costs are cheap. They find the
/// shortest explanations.
pub(super) const FEW_TRANSACTIONS: usize = 2_500;

/// Spare work for each step of the history. Reading a step and finding its dependencies, which the
/// required level needs in any case, takes about as long.
const SPARE_PER_STEP: u64 = 2;

/// Minimum spare work, which takes a fraction of a second.
const SPARE_MIN: u64 = 1_000_000;

/// How hard the checker tries to decide a level.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Effort {
    /// Up to the limits of time and memory.
    Full,
    /// Without methods that need much memory.
    Moderate,
    /// With work in proportion to the history.
    Slight,
    /// With the work that other levels of this effort have left: see [`Limits::spare`].
    Spare,
}

/// The limits of one check.
pub(super) struct Limits {
    deadline: Option<Instant>,
    memory_bytes: u64,
    effort: Cell<Effort>,
    /// The work that is left for the current level, roughly in visits of a point.
    work: Rc<Cell<u64>>,
    /// Number of steps of the history.
    steps: u64,
    /// The result of [`Self::spare`] at the start of the current level.
    spare_at_start: Cell<u64>,
    /// The first limit that was reached.
    pub reached: Cell<Option<Limit>>,
}

impl Limits {
    /// `steps`: the size of the history.
    pub(super) fn new(bounds: &Bounds, steps: usize) -> Limits {
        let steps = steps as u64;
        Limits {
            deadline: bounds.time.and_then(|time| Instant::now().checked_add(time)),
            memory_bytes: bounds.memory_bytes,
            effort: Cell::new(Effort::Full),
            work: Rc::new(Cell::new(u64::MAX)),
            steps,
            spare_at_start: Cell::new(SPARE_MIN.max(SPARE_PER_STEP * steps)),
            reached: Cell::new(None),
        }
    }

    /// Starts the work on a level.
    pub(super) fn start(&self, effort: Effort) {
        let spare = self.spare();
        self.spare_at_start.set(spare);
        self.effort.set(effort);
        self.work.set(match effort {
            // Each level passes over the whole history before it counts any work.
            Effort::Spare => spare.saturating_sub(self.steps),
            Effort::Slight => 5_000_000 + 20 * self.steps,
            Effort::Full | Effort::Moderate => u64::MAX,
        });
    }

    /// The work that is left for all levels on which the verdict does not depend. It grows by the
    /// work on the other levels.
    pub(super) fn spare(&self) -> u64 {
        match self.effort() {
            Effort::Spare => self.work.get(),
            Effort::Slight => self.spare_at_start.get(),
            Effort::Full | Effort::Moderate => {
                self.spare_at_start.get() + (u64::MAX - self.work.get())
            }
        }
    }

    pub(super) fn effort(&self) -> Effort {
        self.effort.get()
    }

    /// Whether there is time left. If not, records that this limit was reached.
    pub(super) fn have_time(&self) -> bool {
        self.require(self.deadline.is_none_or(|deadline| Instant::now() < deadline), Limit::Time)
    }

    /// Counts `work`, and returns whether the current level may go on.
    pub(super) fn spend(&self, work: usize) -> bool {
        self.have_time() && spend(&self.work, work as u64)
    }

    /// Whether the memory limit allows `bytes`. If not, records that this limit was reached.
    pub(super) fn have_memory(&self, bytes: usize) -> bool {
        self.require(bytes as u64 <= self.memory_bytes, Limit::Memory)
    }

    /// Returns a function for each step of the SAT solver, which returns true once it must stop.
    pub(super) fn stop(&self) -> impl Fn() -> bool + 'static {
        const STEP_WORK: u64 = 20;
        let (deadline, work) = (self.deadline, Rc::clone(&self.work));
        move || {
            !spend(&work, STEP_WORK) || deadline.is_some_and(|deadline| Instant::now() >= deadline)
        }
    }

    fn require(&self, is_met: bool, limit: Limit) -> bool {
        if !is_met && self.reached.get().is_none() {
            self.reached.set(Some(limit));
        }
        is_met
    }
}

fn spend(left: &Cell<u64>, work: u64) -> bool {
    left.set(left.get().saturating_sub(work));
    left.get() > 0
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn other_levels_share_as_much_work_as_the_required_one_took() {
        let steps = 1_000_000;
        let limits = Limits::new(&Bounds { time: None, ..Bounds::default() }, steps);
        assert!(limits.spend(5 * steps));
        limits.start(Effort::Spare);
        assert!(limits.spend(3 * steps));
        limits.start(Effort::Spare);
        assert!(!limits.spend(3 * steps));
        limits.start(Effort::Full);
        assert!(limits.spend(100 * steps));
    }
}
