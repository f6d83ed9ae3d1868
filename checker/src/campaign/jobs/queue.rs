//! The seeds of a campaign that are still to run, and their order.

use std::collections::BTreeSet;

use crate::campaign::Seeds;
use crate::plan::{SearchPlanner, Style};

/// During the survey, seeds that need none are taken from this many rotations.
const ROTATIONS_AHEAD_MAX: usize = 256;

/// A campaign runs its seeds in ascending order. A search runs as many as it has styles in the order of these
/// styles, and then the next ones. So the cheap styles come first, whatever the first seed is.
pub(super) struct Queue {
    seeds: Seeds,
    /// Empty unless the campaign is a search.
    rotation: Vec<Style>,
    /// The seeds that earlier processes have finished.
    pub resumed: BTreeSet<u64>,
    /// All seeds with a lower index are taken or resumed.
    next: usize,
    /// The higher indexes that are taken.
    taken: BTreeSet<usize>,
    /// Number of the seeds that this process has started.
    pub started: usize,
    pub consecutive_failures: usize,
    /// Whether no further seed may start.
    pub is_closed: bool,
}

impl Queue {
    pub(super) fn new(seeds: Seeds, rotation: Vec<Style>) -> Queue {
        Queue {
            seeds,
            rotation,
            resumed: BTreeSet::new(),
            next: 0,
            taken: BTreeSet::new(),
            started: 0,
            consecutive_failures: 0,
            is_closed: false,
        }
    }

    /// Number of the first seeds that are all taken or resumed.
    pub(super) fn position(&self) -> usize {
        self.next
    }

    /// Whether as many seeds have started as there are styles.
    pub(crate) fn has_rotated(&self) -> bool {
        self.started >= self.rotation.len()
    }

    /// Takes the next seed. `has_survey`: whether it may be one whose plan needs the survey.
    pub(super) fn take(
        &mut self,
        has_survey: bool,
        is_wanted: impl Fn(u64) -> bool,
    ) -> Option<u64> {
        while self.seeds.at(self.next).is_some_and(|seed| self.resumed.contains(&seed))
            || self.taken.remove(&self.next)
        {
            self.next += 1;
        }

        let length = self.rotation.len().max(1);
        let first = self.next / length;
        let (index, seed) = (first..first + ROTATIONS_AHEAD_MAX).find_map(|number| {
            let indexes = self.next.max(number * length)..(number + 1) * length;
            let seeds = indexes.filter_map(|index| Some((index, self.seeds.at(index)?)));
            let free = seeds.filter(|(index, seed)| {
                let style = self.rotation.get(SearchPlanner::turn_of(*seed, length));
                let is_ready = has_survey || style.is_none_or(|style| !style.needs_survey());
                is_ready
                    && is_wanted(*seed)
                    && !self.taken.contains(index)
                    && !self.resumed.contains(seed)
            });
            free.min_by_key(|(_, seed)| SearchPlanner::turn_of(*seed, length))
        })?;

        self.taken.insert(index);
        while self.taken.remove(&self.next) {
            self.next += 1;
        }
        self.started += 1;
        Some(seed)
    }
}

#[cfg(test)]
mod tests {
    use quorate_harness::faults::Pace;

    use super::*;

    const ROTATION: [Style; 3] = [Style::Storm(Pace::Relay), Style::Spaced, Style::LongFaults];

    fn queue(first: u64, count: u32, rotation: &[Style]) -> Queue {
        Queue::new(Seeds::new(first, count, None).expect("they fit"), rotation.to_vec())
    }

    fn take_all(queue: &mut Queue, has_survey: bool) -> Vec<u64> {
        std::iter::from_fn(|| queue.take(has_survey, |_| true)).collect()
    }

    #[test]
    fn search_starts_with_the_first_style_whatever_its_first_seed_is() {
        assert_eq!(take_all(&mut queue(1, 5, &ROTATION), true), [1, 2, 3, 4, 5]);
        assert_eq!(take_all(&mut queue(12, 7, &ROTATION), true), [13, 14, 12, 16, 17, 15, 18]);
        assert_eq!(take_all(&mut queue(12, 4, &[]), true), [12, 13, 14, 15]);
    }

    #[test]
    fn added_seed_runs_in_the_turn_of_its_style() {
        let seeds = Seeds::new(11, 2, None).expect("they fit").including(13);
        assert_eq!(take_all(&mut Queue::new(seeds, ROTATION.to_vec()), true), [13, 11, 12]);
    }

    #[test]
    fn seeds_that_need_no_survey_run_during_it_and_each_seed_runs_once() {
        let mut queue = queue(1, 9, &ROTATION);
        queue.resumed = [1, 6].into();
        assert_eq!(take_all(&mut queue, false), [3, 9]);
        assert_eq!(take_all(&mut queue, true), [2, 4, 5, 7, 8]);
        assert_eq!((queue.position(), queue.started), (9, 7));
    }
}
