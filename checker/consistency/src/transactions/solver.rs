//! Finds an order of writes where none was recorded.
//!
//! For each two versions a and b of a key, *a first* means that b replaced a, and that all
//! transactions that read a came before b. Deciding this for all versions is NP-hard in general,
//! but most orders are forced: if *a first* closes a cycle, b was first. A small SAT solver decides
//! the rest. Sources: Tan et al. 2020, "Cobra"; Zhang et al. 2023, "Viper".

use std::collections::BTreeSet;

use batsat::{BasicCallbacks, BasicSolver, Lit, SolverInterface, SolverOpts, lbool};
use hashbrown::HashMap;

use super::cycle::Search;
use super::found::Version;
use super::graph::{Components, Edge, Graph, Kind, View};
use super::guesses::Guesses;
use super::limits::Limits;
use super::reach::Reach;

/// The result of the solver.
pub(super) enum Solution {
    /// An order exists with these additional dependencies.
    Possible(Vec<Edge>),
    /// The versions can have no order, even if only these transactions happened.
    Impossible(Vec<u32>),
    /// The limits were too low to decide.
    Unknown,
}

/// Approximate memory that the solver needs for each pair of versions whose order it must guess.
const GUESS_BYTES: usize = 200;

/// Number of pairs of versions between two looks at the clock.
const CLOCK_PERIOD: usize = 1024;

/// Two versions of a key whose order is unknown. Where it stands for one of the two orders, `one`
/// was first.
#[derive(Clone, Copy)]
pub(super) struct Question<'a> {
    pub one: &'a Version,
    pub other: &'a Version,
}

impl<'a> Question<'a> {
    /// All pairs of versions of the same key.
    pub(super) fn all(keys: &'a [Vec<Version>]) -> impl Iterator<Item = Question<'a>> {
        let pairs = |versions: &'a Vec<Version>| {
            let others =
                |(at, one)| versions[at + 1..].iter().map(move |other| Question { one, other });
            versions.iter().enumerate().flat_map(others)
        };
        keys.iter().flat_map(pairs)
    }

    pub(super) fn swapped(self) -> Self {
        Question { one: self.other, other: self.one }
    }

    /// The dependencies that follow if `one` was first.
    pub(super) fn edges(self) -> impl Iterator<Item = Edge> {
        let (first, second) = (self.one.writer, self.other.writer);
        let readers = self.one.readers.iter().filter(move |&&reader| reader != second);
        let missed = readers.map(move |&reader| (reader, second, Kind::Rw));
        std::iter::once((first, second, Kind::Ww)).chain(missed)
    }
}

/// An order of two versions that would close a cycle.
#[derive(Clone, Copy)]
struct Refuted<'a> {
    order: Question<'a>,
    /// The dependency that closes the cycle.
    closing: Edge,
    /// Number of forced dependencies at the time of the refutation. The cycle may contain only
    /// these.
    known: usize,
}

/// The approximate memory that [`solve`] needs.
pub(super) fn bytes(base: &View<'_>, keys: &[Vec<Version>]) -> usize {
    let pairs = keys.iter().map(|versions| versions.len() * (versions.len() - 1) / 2);
    pairs.sum::<usize>() * GUESS_BYTES + Reach::bytes(base)
}

/// Orders the versions of each key such that the dependencies have no cycle. `base`: the certain
/// dependencies, without a cycle. `keys`: for each key, the versions whose order is unknown.
/// `likely`: for each transaction, its place in an order that probably needs few changes.
pub(super) fn solve(
    base: &View<'_>,
    keys: &[Vec<Version>],
    likely: &[u32],
    limits: &Limits,
) -> Solution {
    if !limits.have_memory(bytes(base, keys)) {
        return Solution::Unknown;
    }
    let mut questions: Vec<Question<'_>> = Question::all(keys).collect();
    // Dependencies that hold because the opposite order is refuted.
    let mut forced: Vec<(Edge, Refuted<'_>)> = Vec::new();
    let mut is_worthwhile = true;
    while limits.spend(questions.len()) {
        let graph = with(base, &forced);
        let view = View { graph: &graph, rules: base.rules };
        let components = Components::new(&view);
        if let Some(range) = components.cyclic.first() {
            let points = &components.order[range.clone()];
            let cycle = Search::new(&view, &components).shortest(points, |_| true);
            let mut suspects = Suspects::new(base, &forced);
            suspects.add(
                cycle.expect("these points reach each other").iter().map(|hop| (hop.0, hop.1)),
            );
            return suspects.finish(limits);
        }
        let Some(reach) = Reach::new(&view, &components, limits) else { break };
        if !is_worthwhile {
            let suspects = Suspects::new(base, &forced);
            return guess(suspects, &view, &components, &reach, &questions, likely, limits);
        }
        let (before, known) = (questions.len(), forced.len());
        let mut contradiction = None;
        let (mut seen, mut is_late) = (0, false);
        questions.retain(|&question| {
            seen += 1;
            is_late = is_late || seen % CLOCK_PERIOD == 0 && !limits.have_time();
            if is_late {
                return true;
            }
            let refuted = [question, question.swapped()].map(|order| {
                let closing = order.edges().find(|&edge| reach.closes(edge))?;
                Some(Refuted { order, closing, known })
            });
            if let [Some(one), Some(other)] = refuted {
                contradiction = Some([one, other]);
            }
            let Some(refuted) = refuted.into_iter().flatten().next() else { return true };
            let edges = refuted.order.swapped().edges().filter(|&edge| !reach.implies(edge));
            forced.extend(edges.map(|edge| (edge, refuted)));
            false
        });
        if let Some(refuted) = contradiction {
            let mut suspects = Suspects::new(base, &forced);
            suspects.open.extend(refuted);
            return suspects.finish(limits);
        }
        // Further rounds would take longer than guesses.
        is_worthwhile = questions.len() < before / 4 * 3;
    }
    Solution::Unknown
}

fn with(base: &View<'_>, forced: &[(Edge, Refuted<'_>)]) -> Graph {
    base.graph.with(&forced.iter().map(|&(edge, _)| edge).collect::<Vec<Edge>>())
}

/// Orders the remaining pairs of versions with the SAT solver. `view`: the certain and the forced
/// dependencies, with their `components` and `reach`.
fn guess(
    mut suspects: Suspects<'_>,
    view: &View<'_>,
    components: &Components,
    reach: &Reach,
    questions: &[Question<'_>],
    likely: &[u32],
    limits: &Limits,
) -> Solution {
    let mut schedule = Guesses::new(view, components);
    let mut solver = new_solver(limits);
    let mut orders: HashMap<Lit, Question<'_>> = HashMap::new();
    for (at, &question) in questions.iter().enumerate() {
        if at % CLOCK_PERIOD == 0 && !limits.have_time() {
            return Solution::Unknown;
        }
        let place = |version: &Version| likely[version.writer as usize];
        let is_likely = place(question.one) < place(question.other);
        let likely = if is_likely { question } else { question.swapped() };
        // The solver tries negative literals first.
        let variable = solver.new_var_default();
        for (order, is_positive) in [(likely, false), (likely.swapped(), true)] {
            let literal = Lit::new(variable, is_positive);
            let edges = order.edges().filter(|&edge| !reach.implies(edge));
            schedule.define(literal, edges.map(|edge| view.rules.points(edge)).collect());
            orders.insert(literal, order);
        }
    }
    let answer = solver.solve_limited_th(&mut schedule, &[]);
    if answer == lbool::TRUE {
        let chosen =
            orders.iter().filter(|(literal, _)| solver.value_lit(**literal) == lbool::TRUE);
        let edges = suspects.forced.iter().map(|&(edge, _)| edge);
        return Solution::Possible(
            edges.chain(chosen.flat_map(|(_, order)| order.edges())).collect(),
        );
    } else if answer != lbool::FALSE {
        limits.have_time();
        return Solution::Unknown;
    }
    for cycle in schedule.contradiction(new_solver(limits)) {
        let guesses = cycle.iter().filter_map(|(_, guess)| orders.get(guess));
        suspects.transactions.extend(guesses.map(|order| order.one.writer));
        let next = cycle.iter().cycle().skip(1);
        suspects.add(cycle.iter().zip(next).map(|(&(from, _), &(to, _))| (from, to)));
    }
    suspects.finish(limits)
}

fn new_solver(limits: &Limits) -> BasicSolver {
    // Without a minimum, the solver drops the clauses that it learns at once.
    let options = SolverOpts { min_learnts_lim: 1_000_000, ..SolverOpts::default() };
    let mut callbacks = BasicCallbacks::default();
    callbacks.set_stop(limits.stop());
    BasicSolver::new(options, callbacks)
}

/// Collects the transactions that a contradiction needs.
struct Suspects<'a> {
    base: &'a View<'a>,
    forced: &'a [(Edge, Refuted<'a>)],
    /// The index in `forced` of each dependency that the contradiction has not used so far, by its
    /// points.
    unused: HashMap<(u32, u32), usize>,
    transactions: BTreeSet<u32>,
    /// Refuted orders on which the contradiction relies, and whose own cycle must still be added.
    open: Vec<Refuted<'a>>,
}

impl<'a> Suspects<'a> {
    fn new(base: &'a View<'a>, forced: &'a [(Edge, Refuted<'a>)]) -> Suspects<'a> {
        let mut unused = HashMap::new();
        for (index, &(edge, _)) in forced.iter().enumerate() {
            unused.entry(base.rules.points(edge)).or_insert(index);
        }
        Suspects { base, forced, unused, transactions: BTreeSet::new(), open: Vec::new() }
    }

    /// Adds the transactions of the dependencies `hops`, which are pairs of points.
    fn add(&mut self, hops: impl Iterator<Item = (u32, u32)>) {
        for (from, to) in hops {
            self.transactions.insert(self.base.node(from));
            self.open.extend(self.unused.remove(&(from, to)).map(|index| self.forced[index].1));
        }
    }

    /// Adds the cycles of all refuted orders that the contradiction relies on, and returns all
    /// transactions, unless time runs out.
    fn finish(mut self, limits: &Limits) -> Solution {
        while let Some(known) = self.open.iter().map(|refuted| refuted.known).max() {
            let graph = with(self.base, &self.forced[..known]);
            let view = View { graph: &graph, rules: self.base.rules };
            let components = Components::new(&view);
            let mut search = Search::new(&view, &components);
            while let Some(at) = self.open.iter().position(|refuted| refuted.known == known) {
                if !limits.have_time() {
                    return Solution::Unknown;
                }
                let Refuted { order, closing, .. } = self.open.swap_remove(at);
                let (from, to) = view.rules.points(closing);
                let path = search.path(to, from, usize::MAX).expect("the order closes a cycle");
                self.transactions.extend([order.one.writer, order.other.writer, view.node(from)]);
                self.add(path.iter().map(|hop| (hop.0, hop.1)));
            }
        }
        let count = self.base.graph.transactions;
        Solution::Impossible(self.transactions.into_iter().filter(|&node| node < count).collect())
    }
}
