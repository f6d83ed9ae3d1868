//! Applies the guesses of the SAT solver to a schedule, and reports the cycles that they close.

use batsat::theory::{Theory, TheoryArg};
use batsat::{Lit, SolverInterface};

use super::graph::{Components, View};
use super::schedule::{self, Schedule};

/// A step of a cycle. Its label is [`Lit::UNDEF`] if the dependency is certain.
type Step = schedule::Step<Lit>;

/// The guesses so far, and an order of points that respects them.
pub(super) struct Guesses {
    schedule: Schedule<Lit>,
    /// For each literal of the solver, the pairs of points that it orders.
    guesses: Vec<Vec<(u32, u32)>>,
    /// The pairs that guesses have ordered so far.
    added: Vec<(u32, u32, Lit)>,
    /// Number of literals that were processed.
    literals: usize,
    /// For each decision level of the solver, the values of `literals` and `added.len()` at its
    /// start.
    levels: Vec<(usize, usize)>,
    /// All cycles found.
    cycles: Vec<Vec<Step>>,
}

impl Guesses {
    /// Starts with the order of `components`, which are those of `view` and have no cycles.
    pub(super) fn new(view: &View<'_>, components: &Components) -> Guesses {
        let mut places = vec![0; components.order.len()];
        for (place, &point) in (0..).zip(&components.order) {
            places[point as usize] = place;
        }
        Guesses {
            schedule: Schedule::with_places(view, places, Lit::UNDEF),
            guesses: Vec::new(),
            added: Vec::new(),
            literals: 0,
            levels: Vec::new(),
            cycles: Vec::new(),
        }
    }

    /// Sets the pairs of points that `literal` orders: the first point comes before the second.
    pub(super) fn define(&mut self, literal: Lit, pairs: Vec<(u32, u32)>) {
        let index = literal.idx() as usize;
        if self.guesses.len() <= index {
            self.guesses.resize(index + 1, Vec::new());
        }
        self.guesses[index] = pairs;
    }

    /// Returns cycles that together exclude all combinations of guesses. Call it only after the
    /// solver has found no solution. `solver`: another solver, which has no variables yet.
    pub(super) fn contradiction(mut self, mut solver: impl SolverInterface) -> Vec<Vec<Step>> {
        for _ in 0..self.guesses.len() / 2 {
            solver.new_var_default();
        }
        let mut selected = Vec::with_capacity(self.cycles.len());
        for cycle in &self.cycles {
            let literal = Lit::new(solver.new_var_default(), true);
            selected.push(literal);
            solver.add_clause_reuse(&mut [wrong(cycle), vec![!literal]].concat());
        }
        solver.solve_limited(&selected);
        let mut selected = selected.into_iter();
        self.cycles.retain(|_| {
            let literal = selected.next().expect("there is one for each cycle");
            solver.unsat_core_contains_var(literal.var())
        });
        self.cycles
    }
}

/// The clause that at least one guess of this cycle is wrong.
fn wrong(cycle: &[Step]) -> Vec<Lit> {
    let guesses = cycle.iter().map(|&(_, guess)| guess).filter(|&guess| guess != Lit::UNDEF);
    let mut wrong: Vec<Lit> = guesses.map(|guess| !guess).collect();
    wrong.sort_unstable();
    wrong.dedup();
    wrong
}

impl Theory for Guesses {
    fn partial_check(&mut self, solver: &mut TheoryArg<'_>) {
        while let Some(&literal) = solver.model().get(self.literals) {
            self.literals += 1;
            for pair in 0..self.guesses[literal.idx() as usize].len() {
                let (from, to) = self.guesses[literal.idx() as usize][pair];
                if let Err(mut cycle) = self.schedule.add(from, to, literal) {
                    cycle.push((from, literal));
                    solver.raise_conflict(&wrong(&cycle), false);
                    return self.cycles.push(cycle);
                }
                self.schedule.moved.clear();
                self.added.push((from, to, literal));
            }
        }
    }

    fn final_check(&mut self, solver: &mut TheoryArg<'_>) {
        self.partial_check(solver);
    }

    fn create_level(&mut self) {
        self.levels.push((self.literals, self.added.len()));
    }

    fn pop_levels(&mut self, count: usize) {
        let level = self.levels.len() - count;
        let (literals, added) = self.levels[level];
        self.levels.truncate(level);
        self.literals = literals;
        for (from, to, literal) in self.added.drain(added..).rev() {
            self.schedule.remove(from, to, literal);
        }
    }

    fn n_levels(&self) -> usize {
        self.levels.len()
    }

    fn explain_propagation(&mut self, _: Lit) -> &[Lit] {
        unreachable!("nothing is propagated")
    }
}
