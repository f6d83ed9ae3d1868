//! Records the steps that led to each configuration. A witness is built from them.

/// The trail without any step.
pub(crate) const START: u32 = u32::MAX;

/// One operation that took effect.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Step {
    before: u32,
    /// The index of the operation.
    pub(crate) operation: u32,
    /// A number that the search needs to repeat the step.
    pub(crate) tag: u32,
}

/// The steps of all configurations, as a tree in which each step links to the one before.
#[derive(Default)]
pub(crate) struct Trail {
    steps: Vec<Step>,
    /// Number of steps at which [`Self::sweep`] is due.
    sweep_at: usize,
}

/// Minimum number of steps for which removing unused ones is worthwhile.
const SWEEP_MIN: usize = 1 << 16;

impl Trail {
    /// Adds a step after the step `before`, or after [`START`].
    pub(crate) fn push(&mut self, before: u32, operation: u32, tag: u32) {
        self.steps.push(Step { before, operation, tag });
    }

    /// The number of the next step to be pushed. Valid until the next sweep.
    pub(crate) fn next(&self) -> u32 {
        self.steps.len() as u32
    }

    /// Whether there are too many steps to number them.
    pub(crate) fn is_full(&self) -> bool {
        self.steps.len() > (u32::MAX / 2) as usize
    }

    pub(crate) fn memory_bytes(&self) -> u64 {
        (self.steps.capacity() * size_of::<Step>()) as u64
    }

    pub(crate) fn is_due(&self) -> bool {
        self.steps.len() >= self.sweep_at.max(SWEEP_MIN)
    }

    /// Removes all steps that lead to none of the steps `ends`, and renumbers `ends`.
    pub(crate) fn sweep<'a>(&mut self, ends: impl Iterator<Item = &'a mut u32>) {
        let ends: Vec<&mut u32> = ends.collect();
        let mut numbers = vec![START; self.steps.len()];
        for end in ends.iter().filter(|end| ***end != START) {
            numbers[**end as usize] = 0;
        }
        // Steps have higher numbers than the steps before them, so one pass marks all.
        for index in (0..self.steps.len()).rev() {
            let before = self.steps[index].before;
            if numbers[index] != START && before != START {
                numbers[before as usize] = 0;
            }
        }
        let mut kept = 0;
        for index in 0..self.steps.len() {
            if numbers[index] == START {
                continue;
            }
            let mut step = self.steps[index];
            if step.before != START {
                step.before = numbers[step.before as usize];
            }
            self.steps[kept] = step;
            numbers[index] = kept as u32;
            kept += 1;
        }
        self.steps.truncate(kept);
        for end in ends.into_iter().filter(|end| **end != START) {
            *end = numbers[*end as usize];
        }
        self.sweep_at = 2 * kept;
    }

    /// Frees the memory of the steps that were removed.
    pub(crate) fn shrink(&mut self) {
        self.steps.shrink_to_fit();
    }

    /// The steps that led to `end`, in order.
    pub(crate) fn path(&self, mut end: u32) -> Vec<Step> {
        let mut path = Vec::new();
        while end != START {
            let step = self.steps[end as usize];
            path.push(step);
            end = step.before;
        }
        path.reverse();
        path
    }
}
