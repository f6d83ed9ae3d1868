//! Numbers the faults of a run, so that a second run of the seed can leave some of them out.
//!
//! All choices of a run come from one generator, so a missing fault would change all later ones.
//! The first run therefore records the state of the generator before each fault, and the second one
//! restores it. The remaining faults keep their times, kinds and drawn victims.

use super::World;
use crate::simulation::plan::Fault;
use fastrand::Rng;

/// The faults that a run has. The default has all.
#[derive(Clone, Default)]
pub(crate) struct Selection {
    /// The states of the generator in the run with all faults, each with the faults that it could
    /// draw.
    states: Vec<(u64, Vec<(Fault, u32)>)>,
    /// The number of those that this run has passed.
    passed: usize,
    /// The number of faults so far, whether selected or not.
    count: usize,
    /// The numbers of the selected faults, from 1; none for all.
    numbers: Option<Vec<usize>>,
}

impl Selection {
    /// The number of faults that were drawn.
    pub(crate) fn count(&self) -> usize {
        self.count
    }

    /// Selects some of the faults of the finished run that this selection is from.
    pub(crate) fn only(&self, numbers: &[usize]) -> Selection {
        Selection {
            states: self.states.clone(),
            passed: 0,
            count: 0,
            numbers: Some(numbers.to_vec()),
        }
    }
}

impl World {
    /// Lets the following draws be those of the run with all faults.
    pub(crate) fn align_draws(&mut self) {
        let selection = &mut self.selection;
        match selection.states.get(selection.passed) {
            Some((state, faults)) => {
                self.random = Rng::with_seed(*state);
                self.plan.faults.clone_from(faults);
            }
            None => selection.states.push((self.random.get_seed(), self.plan.faults.clone())),
        }
        selection.passed += 1;
    }

    /// Numbers the next fault, and returns whether this run has it. `name`: its text in the trace.
    pub(crate) fn selects_fault(&mut self, name: impl FnOnce() -> String) -> bool {
        self.selection.count += 1;
        let Selection { count, ref numbers, .. } = self.selection;
        let is_selected = numbers.as_ref().is_none_or(|numbers| numbers.contains(&count));
        if is_selected {
            self.note(|| format!("fault {count}: {}", name()));
        }
        is_selected
    }
}
