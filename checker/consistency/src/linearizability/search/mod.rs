//! Exact search for a linearization, of any deterministic object.
//!
//! Wing and Gong (1993) try every operation that may come next. Lowe (2017) branches only when an
//! operation completes, and caches *configurations*: a state of the object, with the operations
//! that led to it. This search differs from both, and from porcupine: a configuration describes
//! only the *open* operations, which were invoked but have not completed. So its size depends on
//! the concurrency, not on the length of the history. The set of all configurations, the
//! *frontier*, moves along the history from completion to completion.
//!
//! ```text
//!   open the operations invoked before the next completion
//!     ─► in each configuration, place operations until the one that completes is done
//!     ─► the results, without dominated ones, are the next frontier
//! ```
//! Each of these rules saves work and is exact: if there is a linearization, one of them follows
//! the rule. Comments refer to the rules by number.
//!
//!  1. An observer that fits the state is placed at once: it does not affect other operations.
//!  2. Among equal open operations, the first to complete is placed first, because they can be
//!     exchanged. Equal indeterminate operations follow these, in the order of their invocation.
//!  3. No operation can observe a blind operation directly before an overwrite. So an overwrite
//!     makes every open blind operation done, without a branch. It may still be used later instead.
//!  4. A blind or indeterminate operation is worth a branch only if an operation observes its
//!     effect before the next overwrite. Otherwise it is done by rule 3, or never took effect.
//!  5. A configuration dominates another one if it has less to do and more operations left to use.
//!  6. States that no operation can distinguish any more are equal ([`Spec::canonical`]), and
//!     indeterminate operations that cannot matter any more are dropped ([`Spec::prepare`]).
//!
//! The complete frontier can grow exponentially, mostly because configurations differ in the
//! indeterminate operations that they have used. Few histories need it. So there are several
//! passes, and the first one that decides ends the search:
//!
//!  1. A narrow frontier finds one of many linearizations. Where it leads nowhere, the search
//!     returns to a checkpoint, and uses a wider one for a while.
//!  2. Indeterminate overwrites may take effect any number of times, so their number does not
//!     matter, and the complete frontier is smaller. If there is no linearization even then, there
//!     is none.
//!  3. A wider frontier, and at last the complete one.
//!
//! The [`engine`](crate::engine) cannot replace this search, because it knows nothing of rules 3, 4 and 6. In the
//! benchmark `engines`, it leaves the three histories with appends and 50 clients undecided after 5 s, which take
//! at most 0.3 s here. With repeated values, it needs 2 to 8 times the memory.
//!
//! The problem is NP-complete (Gibbons and Korach 1997), so some histories stay undecided: those
//! that need an exact account of many indeterminate operations with equal values.

use std::time::Instant;

use super::spec::{Effect, Spec, State};
use crate::bounds::{Bounds, Limit, Undecided};
use crate::history::{Operation, Rank};
use crate::trail::{self, Trail};

mod checkpoints;
mod frontier;
mod window;
mod witness;

use checkpoints::{Checkpoint, Checkpoints, SPACING};
use frontier::{Configuration, Frontier};
use window::{Kind, Live, Open, Position, Window};

/// The result of a search.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Outcome {
    /// A linearization, as indexes into the operations.
    Linearizable(Vec<u32>),
    /// There is no linearization. Contains the index of the first operation to complete that fits
    /// nowhere.
    Impossible(u32),
    /// The search exceeded a bound.
    Undecided(Undecided),
}

/// Maximum sizes of a narrow frontier. Each is used where the ones before it led nowhere.
const WIDTHS: [usize; 6] = [4, 16, 64, 256, 1_024, 16_384];

/// A frontier without a maximum size.
const COMPLETE: [usize; 1] = [usize::MAX];

/// Maximum number of configurations per operation while indeterminate overwrites are unlimited.
const UNLIMITED_EFFORT: u64 = 1_000;

/// Searches for a linearization of `operations`, which must be ordered by invocation.
/// Panics if they are not, or if one completes before its invocation.
pub fn search<S: Spec>(
    spec: &mut S,
    operations: &[Operation<S::Action>],
    bounds: &Bounds,
) -> Outcome {
    search_in_passes(spec, operations, bounds, &WIDTHS)
}

/// Like [`search`], with `widths` as the maximum sizes of a narrow frontier, in ascending order.
pub fn search_in_passes<S: Spec>(
    spec: &mut S,
    operations: &[Operation<S::Action>],
    bounds: &Bounds,
    widths: &[usize],
) -> Outcome {
    assert!(operations.is_sorted_by(|a, b| a.invoke < b.invoke), "by invocation");
    assert!(operations.iter().all(|op| op.invoke < op.complete), "completed before it was invoked");
    let until = spec.prepare(operations);
    let (started, mut configurations) = (Instant::now(), 0);
    let (narrow, wide) = widths.split_at(widths.len().div_ceil(2));
    let passes = [(narrow, false), (&COMPLETE, true), (wide, false), (&COMPLETE, false)];
    for (widths, is_unlimited) in passes.into_iter().filter(|(widths, _)| !widths.is_empty()) {
        let bounds = match is_unlimited {
            true => {
                let effort = configurations + UNLIMITED_EFFORT * operations.len() as u64;
                &Bounds { configurations: effort.min(bounds.configurations), ..*bounds }
            }
            false => bounds,
        };
        let search = Search::new(&mut *spec, operations, &until, bounds, widths, is_unlimited);
        let mut search = Search { started, configurations, ..search };
        match search.run() {
            Ok(None) if !search.is_unlimited => {
                let path = search.trail.path(search.first_trail());
                return Outcome::Linearizable(witness::order(spec, operations, &until, &path));
            }
            Ok(Some(stuck)) if !search.is_partial => return Outcome::Impossible(stuck),
            Ok(_) => configurations = search.configurations,
            // If it was one of the caller's bounds, the next pass exceeds it, too.
            Err(_) if is_unlimited => configurations = search.configurations,
            Err(undecided) => return Outcome::Undecided(undecided),
        }
    }
    unreachable!("the last pass drops no configuration")
}

struct Search<'a, S: Spec> {
    spec: &'a mut S,
    operations: &'a [Operation<S::Action>],
    window: Window<'a, S::Action>,
    bounds: &'a Bounds,
    started: Instant,
    configurations: u64,
    /// Maximum sizes of the frontier, and the one in use.
    widths: &'a [usize],
    width: usize,
    /// Whether indeterminate overwrites can take effect any number of times. Then the search may
    /// find a linearization where there is none, but never the reverse. Other indeterminate
    /// operations, such as appends, take effect at most once, because they could lead to any number
    /// of states.
    is_unlimited: bool,
    /// Whether configurations were dropped.
    is_partial: bool,
    checkpoints: Checkpoints,
    trail: Trail,
    /// The configurations before the next completion.
    here: Frontier,
    /// Configurations in which the operation that completes is not done yet.
    between: Frontier,
    /// The configurations after the completion.
    next: Frontier,
    scratch: Configuration,
    /// For each open operation, the slots ([`Open::slot`]) of the equal ones that complete before
    /// it.
    twins: Vec<Vec<usize>>,
    /// For each [`Live`] kind of indeterminate operations, the slots of the open operations that
    /// are equal to them.
    kind_twins: Vec<Vec<usize>>,
}

/// The next completion, at which the search places operations.
#[derive(Clone, Copy)]
struct Turn {
    number: u32,
    now: Rank,
    open: Open,
}

impl<'a, S: Spec> Search<'a, S> {
    fn new(
        spec: &'a mut S,
        operations: &'a [Operation<S::Action>],
        until: &[Rank],
        bounds: &'a Bounds,
        widths: &'a [usize],
        is_unlimited: bool,
    ) -> Search<'a, S> {
        let window = Window::new(spec, operations, until);
        let layout = window.layout();
        let frontier = || Frontier::new(layout, widths != COMPLETE);
        let is_unlimited = is_unlimited && !window.kinds.is_empty();
        Search {
            spec,
            operations,
            window,
            bounds,
            started: Instant::now(),
            configurations: 0,
            widths,
            width: widths[0],
            is_unlimited,
            is_partial: false,
            checkpoints: Checkpoints::default(),
            trail: Trail::default(),
            here: frontier(),
            between: frontier(),
            next: frontier(),
            scratch: Configuration::new(layout),
            twins: Vec::new(),
            kind_twins: Vec::new(),
        }
    }

    /// Runs the search. Returns the index of the first operation to complete that fits nowhere, or
    /// `None` if there is a linearization.
    fn run(&mut self) -> Result<Option<u32>, Undecided> {
        let initial = self.spec.initial();
        let initial = self.spec.canonical(initial, Rank(0));
        self.scratch.set_state(initial.0);
        self.scratch.set_trail(trail::START);
        self.here.insert(&self.scratch);
        let (mut number, mut level, mut narrow_at) = (0, 0, 0);
        while number < self.window.completed.len() {
            if number == narrow_at {
                level = 0;
            }
            if number % SPACING == 0 && self.widths.len() > 1 {
                self.save(number);
            }
            self.width = self.widths[level];
            if self.advance(number)? {
                number += 1;
                continue;
            }
            level += 1;
            if !self.is_partial || level == self.widths.len() {
                return Ok(Some(self.window.completed[number]));
            }
            // A wider frontier takes longer, so it is used only near the completion that failed.
            let distance = SPACING << (2 * level);
            narrow_at = narrow_at.max(number + distance);
            number = self.go_back(number.saturating_sub(distance));
        }
        Ok(None)
    }

    /// Moves the frontier past the completion with this `number`, from 0. Returns false if the
    /// operation that completes fits nowhere.
    fn advance(&mut self, number: usize) -> Result<bool, Undecided> {
        let now = self.operations[self.window.completed[number] as usize].complete;
        let over = self.window.admit(self.spec, now);
        let turn = Turn { number: number as u32, now, open: self.window.at.open[0] };
        self.settle(turn, &over);
        if self.between.len() > 0 {
            self.find_twins();
            self.place(turn)?;
        }
        self.window.close();
        self.is_partial |= self.between.is_partial || self.next.is_partial;
        self.between.clear();
        self.here.clear();
        if self.next.len() == 0 {
            return Ok(false);
        }
        self.is_partial |= self.next.len() > self.width;
        self.next.move_best(self.width, &mut self.here);
        self.check_bounds(now)?;
        if self.trail.is_due() {
            self.trail.sweep(self.here.trails().chain(self.checkpoints.trails()));
        }
        Ok(true)
    }

    fn save(&mut self, number: usize) {
        let (frontier, position) = (self.here.clone(), self.window.at.clone());
        let is_partial = self.is_partial;
        self.checkpoints.save(Checkpoint { number, frontier, position, is_partial });
    }

    /// Returns to the latest checkpoint at the completion `number` or before. Returns the number of
    /// the checkpoint.
    fn go_back(&mut self, number: usize) -> usize {
        let checkpoint = self.checkpoints.go_back(number);
        self.here.clone_from(&checkpoint.frontier);
        self.window.at.clone_from(&checkpoint.position);
        self.is_partial = checkpoint.is_partial;
        checkpoint.number
    }

    fn first_trail(&self) -> u32 {
        let first = (0..self.here.rows()).find_map(|row| self.here.row(row));
        *first.and_then(|row| row.last()).expect("the frontier is not empty")
    }

    /// Updates all configurations for the next completion. If the operation that completes is done
    /// (see [`frontier::Layout`]), they move to `next`; if it is not done or can still be used, to
    /// `between`. `over`: the slots of the kinds of indeterminate operations that cannot matter any
    /// more.
    fn settle(&mut self, turn: Turn, over: &[usize]) {
        for row in 0..self.here.rows() {
            let Some(words) = self.here.row(row) else { continue };
            let mut configuration = std::mem::take(&mut self.scratch);
            configuration.copy_from(words);
            for &kind in over {
                configuration.set_taken(kind, 0);
            }
            let state = self.spec.canonical(State(configuration.state()), turn.now);
            configuration.set_state(state.0);
            self.observe(&mut configuration, turn.now);
            self.configurations += 1;
            let is_done = configuration.is_done(turn.open.slot);
            if !is_done || self.is_worth_using(&configuration, turn) {
                self.between.insert(&configuration);
            }
            if is_done {
                self.finish(&mut configuration, turn);
            }
            self.scratch = configuration;
        }
    }

    /// Whether the operation that completes can still be used such that another one observes it.
    fn is_worth_using(&mut self, configuration: &Configuration, turn: Turn) -> bool {
        let Turn { open, now, .. } = turn;
        open.is_blind() && !configuration.is_used(open.slot) && {
            let after = self.after(configuration, open.operation, turn);
            !open.is_overwrite() || after.is_some_and(|after| self.spec.is_noticeable(after, now))
        }
    }

    /// Adds `configuration` to the next ones, without the operation of `turn`, which has completed
    /// and taken effect. Returns whether it is new.
    fn finish(&mut self, configuration: &mut Configuration, turn: Turn) -> bool {
        configuration.clear(turn.open.slot);
        configuration.set_owes(false);
        self.next.insert(configuration)
    }

    /// Applies rule 1, also to blind operations that would not change the state.
    /// Returns whether an observer was placed.
    fn observe(&mut self, configuration: &mut Configuration, now: Rank) -> bool {
        let state = State(configuration.state());
        let mut is_noticed = false;
        for open in &self.window.at.open {
            if open.effect == Effect::Any || configuration.is_done(open.slot) {
                continue;
            }
            let action = &self.operations[open.operation as usize].action;
            let after = self.spec.step(state, action);
            if after.is_some_and(|after| self.spec.canonical(after, now) == state) {
                configuration.set_done(open.slot);
                is_noticed |= open.is_observer();
            }
        }
        is_noticed
    }

    fn find_twins(&mut self) {
        let action = |index: u32| &self.operations[index as usize].action;
        let Window { kinds, at: Position { open, live, .. }, .. } = &self.window;
        self.twins.iter_mut().for_each(Vec::clear);
        self.twins.resize(self.twins.len().max(open.len()), Vec::new());
        for (index, one) in open.iter().enumerate().filter(|(_, one)| !one.is_observer()) {
            let before = open[..index].iter().filter(|other| !other.is_observer());
            let before = before.filter(|other| action(other.operation) == action(one.operation));
            self.twins[index].extend(before.map(|other| other.slot));
        }
        self.kind_twins.iter_mut().for_each(Vec::clear);
        self.kind_twins.resize(self.kind_twins.len().max(live.len()), Vec::new());
        for (twins, live) in self.kind_twins.iter_mut().zip(live) {
            let member = action(kinds[live.kind].members[0]);
            let same = |other: &&Open| action(other.operation) == member;
            twins.extend(open.iter().filter(same).map(|other| other.slot));
        }
    }

    /// Places operations until the one that completes is done.
    fn place(&mut self, turn: Turn) -> Result<(), Undecided> {
        let mut from = self.scratch.clone();
        let mut row = 0;
        while row < self.between.rows() {
            if self.between.rows() / 16 > self.width {
                self.is_partial = true;
                break;
            }
            if let Some(words) = self.between.row(row) {
                from.copy_from(words);
                self.place_open(&from, turn);
                self.place_indeterminate(&from, turn);
                if row % 256 == 255 {
                    self.check_bounds(turn.now)?;
                }
            }
            row += 1;
        }
        Ok(())
    }

    fn place_open(&mut self, from: &Configuration, turn: Turn) {
        for index in 0..self.window.at.open.len() {
            let open = self.window.at.open[index];
            let is_overwrite = open.is_overwrite();
            if open.is_observer() || from.is_used(open.slot) || (from.owes() && is_overwrite) {
                continue;
            }
            let is_optional = from.is_done(open.slot);
            // Rule 2. Only operations that are equally urgent can be exchanged.
            let is_before =
                |&twin: &usize| !from.is_used(twin) && from.is_done(twin) == is_optional;
            if self.twins[index].iter().any(is_before) {
                continue;
            }
            let Some(state) = self.after(from, open.operation, turn) else { continue };
            if is_optional && !self.is_worth(from, state, is_overwrite, turn.now) {
                continue;
            }
            self.scratch.copy_from(from.words());
            self.scratch.set_used(open.slot);
            self.arrive(open.operation, state, is_overwrite, open.is_blind(), turn);
        }
    }

    fn place_indeterminate(&mut self, from: &Configuration, turn: Turn) {
        for index in 0..self.window.at.live.len() {
            let Live { kind, invoked, slot } = self.window.at.live[index];
            let Kind { ref members, is_overwrite, .. } = self.window.kinds[kind];
            let taken = from.taken(slot);
            let is_unlimited = self.is_unlimited && is_overwrite;
            let is_left = is_unlimited || (taken as usize) < invoked;
            if !is_left || (from.owes() && is_overwrite) {
                continue;
            }
            if self.kind_twins[index].iter().any(|&twin| !from.is_used(twin)) {
                continue;
            }
            let operation = members[taken as usize];
            let Some(state) = self.after(from, operation, turn) else { continue };
            if !self.is_worth(from, state, is_overwrite, turn.now) {
                continue;
            }
            self.scratch.copy_from(from.words());
            self.scratch.set_taken(slot, taken + u32::from(!is_unlimited));
            self.arrive(operation, state, is_overwrite, true, turn);
        }
    }

    fn after(&mut self, from: &Configuration, operation: u32, turn: Turn) -> Option<State> {
        let action = &self.operations[operation as usize].action;
        let state = self.spec.step(State(from.state()), action)?;
        Some(self.spec.canonical(state, turn.now))
    }

    /// Whether an operation that need not take effect is worth a branch to `state`: it changes the
    /// state, or it overwrites open blind operations.
    fn is_worth(&self, from: &Configuration, state: State, is_overwrite: bool, now: Rank) -> bool {
        let is_waiting = |open: &Open| open.is_blind() && !from.is_done(open.slot);
        let overwrites = || is_overwrite && self.window.at.open.iter().any(is_waiting);
        self.spec.is_noticeable(state, now) && (state.0 != from.state() || overwrites())
    }

    /// Adds the configuration in `scratch`, in which `operation` has just led to `state`.
    /// `must_be_noticed`: whether this makes sense only if another operation observes it.
    fn arrive(
        &mut self,
        operation: u32,
        state: State,
        is_overwrite: bool,
        must_be_noticed: bool,
        turn: Turn,
    ) {
        let mut configuration = std::mem::take(&mut self.scratch);
        configuration.set_state(state.0);
        if is_overwrite {
            // Rule 3.
            for open in self.window.at.open.iter().filter(|open| open.is_blind()) {
                configuration.set_done(open.slot);
            }
        }
        let slot = turn.open.slot;
        let was_done = configuration.is_done(slot);
        let is_noticed = self.observe(&mut configuration, turn.now);
        configuration.set_owes(must_be_noticed && !is_noticed);
        let before = configuration.trail();
        // The step is pushed only if the configuration is new. Comparisons ignore the trail.
        configuration.set_trail(self.trail.next());
        self.configurations += 1;
        // If the operation was already done only because it was overwritten, the overwrite can also
        // come after this completion, so another configuration covers this case.
        let is_placed = configuration.is_used(slot) || (!was_done && configuration.is_done(slot));
        let may_be_placed = !configuration.is_used(slot)
            && (!is_placed || self.is_worth_using(&configuration, turn));
        let mut is_new = may_be_placed && self.between.insert(&configuration);
        is_new |= is_placed && self.finish(&mut configuration, turn);
        if is_new {
            self.trail.push(before, operation, turn.number);
        }
        self.scratch = configuration;
    }

    fn check_bounds(&self, now: Rank) -> Result<(), Undecided> {
        let frontiers = [&self.here, &self.between, &self.next];
        let memory = frontiers.iter().map(|frontier| frontier.memory_bytes()).sum::<u64>()
            + self.checkpoints.memory_bytes()
            + self.trail.memory_bytes();
        let is_late = || self.bounds.time.is_some_and(|time| self.started.elapsed() > time);
        let limit = if self.configurations > self.bounds.configurations {
            Limit::Configurations
        } else if memory > self.bounds.memory_bytes || self.trail.is_full() {
            Limit::Memory
        } else if is_late() {
            Limit::Time
        } else {
            return Ok(());
        };
        Err(Undecided { limit, configurations: self.configurations, reached: now })
    }
}
