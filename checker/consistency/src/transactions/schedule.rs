//! Keeps an order of points while dependencies come and go, and finds the cycles that they close.
//!
//! If an earlier point must come after a later one, only points between the two move. Source:
//! Pearce and Kelly 2006, "A dynamic topological sort algorithm for directed acyclic graphs".

use std::collections::VecDeque;

use super::graph::View;

/// A point of a path, and the label of the dependency that leads to the next point.
pub(super) type Step<L> = (u32, L);

/// An order of points that respects all certain dependencies and all guesses so far. `L`: a label
/// that names the guess behind a dependency.
pub(super) struct Schedule<L> {
    /// The place of each point in the order.
    places: Vec<u32>,
    after: Vec<Vec<Step<L>>>,
    before: Vec<Vec<Step<L>>>,
    /// The label of certain dependencies.
    certain: L,
    /// For each point, the number of the latest search that reached it, and the step by which it did.
    reached: Vec<(u64, Step<L>)>,
    searches: u64,
    /// The points whose places have changed. The caller empties it.
    pub moved: Vec<u32>,
    /// Number of points that searches have visited. The caller resets it.
    pub visits: usize,
}

impl<L: Copy + PartialEq> Schedule<L> {
    /// Creates an order of the points of `view`. `places`: for each, its place in an order that
    /// respects the dependencies.
    pub(super) fn with_places(view: &View<'_>, places: Vec<u32>, certain: L) -> Schedule<L> {
        let mut schedule = Schedule {
            after: vec![Vec::new(); places.len()],
            before: vec![Vec::new(); places.len()],
            reached: vec![(0, (0, certain)); places.len()],
            places,
            certain,
            searches: 0,
            moved: Vec::new(),
            visits: 0,
        };
        for from in 0..view.len() {
            view.successors(from).for_each(|to| schedule.link(from, to, certain));
        }
        schedule
    }

    pub(super) fn place(&self, point: u32) -> u32 {
        self.places[point as usize]
    }

    /// Adds the dependency that `from` comes before `to`, and moves points if necessary. Fails if
    /// `from` must come after `to`, with the path from `to` to `from`.
    pub(super) fn add(&mut self, from: u32, to: u32, guess: L) -> Result<(), Vec<Step<L>>> {
        let (first, last) = (self.place(to), self.place(from));
        if first < last {
            let mut moved = [Vec::new(), self.later(to, from)?];
            moved[0] = self.earlier(from, first);
            for points in &mut moved {
                points.sort_unstable_by_key(|&point| self.place(point));
            }
            let moved = moved.concat();
            let mut places: Vec<u32> = moved.iter().map(|&point| self.place(point)).collect();
            places.sort();
            for (point, place) in moved.into_iter().zip(places) {
                if std::mem::replace(&mut self.places[point as usize], place) != place {
                    self.moved.push(point);
                }
            }
        }
        self.link(from, to, guess);
        Ok(())
    }

    /// Removes a dependency, if it was added.
    pub(super) fn remove(&mut self, from: u32, to: u32, guess: L) {
        for (steps, end) in
            [(&mut self.after[from as usize], to), (&mut self.before[to as usize], from)]
        {
            if let Some(at) = steps.iter().rposition(|&step| step == (end, guess)) {
                steps.remove(at);
            }
        }
    }

    fn link(&mut self, from: u32, to: u32, guess: L) {
        self.after[from as usize].push((to, guess));
        self.before[to as usize].push((from, guess));
    }

    /// Returns all points that must come after `start`, up to the place of `end`. If `end` is one
    /// of them, fails with a path that contains few guesses.
    fn later(&mut self, start: u32, end: u32) -> Result<Vec<u32>, Vec<Step<L>>> {
        let last = self.place(end);
        self.searches += 1;
        let mut queue = VecDeque::from([(start, (start, self.certain))]);
        let mut later = Vec::new();
        while let Some((point, step)) = queue.pop_front() {
            if self.reached[point as usize].0 == self.searches {
                continue;
            }
            self.reached[point as usize] = (self.searches, step);
            self.visits += 1;
            if point == end {
                let mut path = vec![step];
                while let Some(&(from, _)) = path.last()
                    && from != start
                {
                    path.push(self.reached[from as usize].1);
                }
                path.reverse();
                return Err(path);
            }
            later.push(point);
            for &(next, guess) in &self.after[point as usize] {
                if self.place(next) > last {
                    continue;
                }
                match guess == self.certain {
                    true => queue.push_front((next, (point, guess))),
                    false => queue.push_back((next, (point, guess))),
                }
            }
        }
        Ok(later)
    }

    /// Returns all points that must come before `end`, down to the place `first`.
    fn earlier(&mut self, end: u32, first: u32) -> Vec<u32> {
        self.searches += 1;
        let (mut earlier, mut next) = (vec![end], 0);
        while let Some(&point) = earlier.get(next) {
            next += 1;
            for &(from, _) in &self.before[point as usize] {
                let reached = &mut self.reached[from as usize].0;
                if self.places[from as usize] >= first && *reached != self.searches {
                    *reached = self.searches;
                    earlier.push(from);
                }
            }
        }
        self.visits += earlier.len();
        earlier
    }
}
