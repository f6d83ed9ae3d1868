//! Checks one history at all consistency levels.

use std::cell::OnceCell;
use std::collections::BTreeMap;
use std::time::Instant;

use super::anomaly::Anomaly;
use super::checked::{Checked, Status, Violation};
use super::counterexample::Counterexample;
use super::cycle::Cycle;
use super::graph::Kind;
use super::level::Level;
use super::limits::{Effort, FEW_TRANSACTIONS, Limits};
use super::orders::{Order, Orders};
use super::repeated::{self, Guess};
use super::replay::Moment;
use super::serial;
use super::weak::Weak;
use super::{dependencies, mismatches, replay};
use crate::bounds::{Bounds, Unproven};
use crate::history::Transactions;
use crate::history::transactions::{Access, Objects, Outcome, Step};

/// Up to this number of steps, all levels are checked for cycles, because that takes little time.
const FEW_STEPS: usize = 100_000;

/// Number of configurations to search for each transaction, if strict serializability is not required.
const GUESS_CONFIGURATIONS: u64 = 100;

/// Checks `transactions` at all consistency levels, and returns a verdict for each.
/// `bounds`: the time for all levels together, and the memory of each search.
/// Fails if the proof of a verdict is wrong, which is a bug of the checker.
pub fn check(transactions: &Transactions, bounds: &Bounds) -> Result<Checked, Unproven> {
    check_required(transactions, None, bounds)
}

/// As [`check`], but only the level `required` may use up `bounds`. Other levels are unknown if they
/// are expensive to decide.
pub fn check_for(
    transactions: &Transactions,
    required: Level,
    bounds: &Bounds,
) -> Result<Checked, Unproven> {
    check_required(transactions, Some(required), bounds)
}

/// As [`check_for`], or as [`check`] if no level is `required`. If values repeat, the dependencies show only
/// violations. Then guesses prove levels, and a search decides strict serializability.
fn check_required(
    transactions: &Transactions,
    required: Option<Level>,
    bounds: &Bounds,
) -> Result<Checked, Unproven> {
    if transactions.ambiguous.is_empty() {
        return mismatches::check(transactions, transactions, required, bounds);
    }
    let started = Instant::now();
    let share = |parts: u32| Bounds {
        time: bounds.time.map(|time| time.saturating_sub(started.elapsed()) / parts),
        ..*bounds
    };
    let check_guess = |guess, parts| {
        let renamed = repeated::renamed(transactions, guess);
        mismatches::check(&renamed, transactions, required, &share(parts))
    };
    let is_undecided = |checked: &Checked| {
        let mut unknown = checked.levels.iter().filter(|(_, status)| *status == Status::Unknown);
        unknown.any(|&(level, _)| required.is_none_or(|required| required == level))
    };

    // Half of the time is kept for finding violations.
    let guessed = check_guess(Guess::LastInvoked, 2)?;
    if guessed.violations.is_empty() && !is_undecided(&guessed) {
        return Ok(guessed);
    }
    let mut checked = mismatches::check(transactions, transactions, required, &share(1))?;
    checked.adopt_proofs(guessed);

    let strict = Level::StrictSerializable;
    let is_open = is_undecided(&checked) && checked.status(strict) == Some(&Status::Unknown);
    if is_open && !transactions.has_mismatches() {
        let mut bounds = share(1);
        // For a weaker level, the search is only one more guess.
        if required.is_some_and(|required| required != strict) {
            let effort = GUESS_CONFIGURATIONS * transactions.all.len().max(FEW_TRANSACTIONS) as u64;
            bounds = Bounds { configurations: effort.min(bounds.configurations), ..share(2) };
        }
        checked.adopt_search(serial::search(transactions, &bounds)?);
    }
    if is_undecided(&checked) {
        checked.adopt_proofs(check_guess(Guess::LastCompleted, 1)?);
    }
    Ok(checked)
}

/// As [`check_required`], but ignores mismatches and repeated values.
pub(super) fn check_levels(
    transactions: &Transactions,
    required: Option<Level>,
    bounds: &Bounds,
) -> Result<Checked, Unproven> {
    let limits = Limits::new(bounds, transactions.steps.len());
    let mut levels = Levels::new(transactions, required, limits);
    // The strongest first, because it implies weaker levels. Levels with the order of each process
    // leave fewer orders of writes open, and their schedules are good guesses for the others.
    let has_processes = |level: &Level| level.rules().kinds.has(Kind::Process);
    let (with, without): (Vec<Level>, Vec<Level>) = Level::all().rev().partition(has_processes);
    let mut all = [with, without].concat();
    let is_large = transactions.all.len() > FEW_TRANSACTIONS;
    if let Some(required) = required.filter(|&required| is_large && !needs_solver(required)) {
        all.sort_by_key(|&level| !required.implies(level));
    }
    for level in all {
        if is_large && !levels.is_proven(level) && !levels.limits.have_time() {
            levels.is_complete = false;
            break;
        }
        levels.check(level)?;
    }
    levels.finish()
}

/// As [`check_levels`], but decides only `level`, and lists all cycles that it finds.
pub(super) fn check_one(
    transactions: &Transactions,
    level: Level,
    bounds: &Bounds,
) -> Result<Checked, Unproven> {
    let limits = Limits::new(bounds, transactions.steps.len());
    let mut levels = Levels::new(transactions, Some(level), limits);
    levels.is_complete = false;
    levels.lists_all_cycles = true;
    // The search at a level leaves out the cycles that weaker levels forbid, too.
    for weaker in Level::all().rev().filter(|&weaker| level.implies(weaker)) {
        levels.check(weaker)?;
        if levels.is_decided(level) || !levels.cyclic.contains(&level) {
            break;
        }
    }
    levels.finish()
}

/// Whether `level` depends on an order of writes that may have to be searched.
fn needs_solver(level: Level) -> bool {
    level.rules().kinds.has(Kind::Rw)
}

/// The results for the levels that were checked so far.
struct Levels<'a> {
    transactions: &'a Transactions,
    /// The level that decides the verdict; `None` if all matter.
    required: Option<Level>,
    /// Whether no search for cycles was left out.
    is_complete: bool,
    /// Whether cycles of the same kind are all listed, not only the shortest one.
    lists_all_cycles: bool,
    /// For each transaction, whether it took effect.
    is_effective: Vec<bool>,
    orders: Orders,
    weak: OnceCell<Weak<'a>>,
    violations: Vec<Violation>,
    /// For each anomaly, the number of violations that are not listed.
    omitted: BTreeMap<Anomaly, u64>,
    /// Levels that hold, each with a schedule as proof. Weaker levels that follow from these are
    /// left out.
    holding: Vec<(Level, Vec<Moment>)>,
    /// Levels at which the dependencies have cycles.
    cyclic: Vec<Level>,
    /// Levels at which the writes of the keys can have no order, each with transactions that show
    /// this.
    impossible: Vec<(Level, Vec<u32>)>,
    limits: Limits,
}

impl<'a> Levels<'a> {
    /// Collects the dependencies of the transactions. Checks no level yet.
    fn new(transactions: &'a Transactions, required: Option<Level>, limits: Limits) -> Levels<'a> {
        let are_lists = transactions.objects == Objects::Lists;
        let mut found = dependencies::find(transactions);
        // Drop observations that are only a consequence of another mistake: the transactions do not
        // confirm them.
        found.observations.retain(|one| one.is_confirmed(transactions));
        let observations = std::mem::take(&mut found.observations);
        let omitted = std::mem::take(&mut found.omitted);
        let unordered = std::mem::take(&mut found.unordered);
        let (graph, is_effective) = found.into_graph(transactions);
        Levels {
            transactions,
            required,
            is_complete: true,
            lists_all_cycles: false,
            is_effective,
            orders: Orders::new(graph, unordered, are_lists),
            weak: OnceCell::new(),
            violations: observations.into_iter().map(Violation::Observation).collect(),
            omitted,
            holding: Vec::new(),
            cyclic: Vec::new(),
            impossible: Vec::new(),
            limits,
        }
    }

    /// Checks `level`. This costs nothing if a level that implies it was proven before.
    fn check(&mut self, level: Level) -> Result<(), Unproven> {
        if self.is_proven(level) || !level.can_check(self.transactions) {
            return Ok(());
        }
        // Some levels differ only in what they forbid beyond cycles.
        let is_alike = |known: &Level| !level.is_weak() && known.rules() == level.rules();
        if self.cyclic.iter().any(is_alike) {
            self.cyclic.push(level);
            return Ok(());
        }
        if let Some((_, suspects)) = self.impossible.iter().find(|(known, _)| is_alike(known)) {
            self.impossible.push((level, suspects.clone()));
            return Ok(());
        }
        if self.is_too_expensive(level) {
            self.is_complete = false;
            return Ok(());
        }
        self.limits.start(if self.is_optional(level) { Effort::Spare } else { self.effort(level) });
        let order = match level.is_weak() {
            true => self.orders.find_weak(self.transactions, self.weak(), level, &self.limits),
            false => {
                let likely = self.likely_order();
                let is_violated = self.is_violated(level);
                self.orders.find(
                    self.transactions,
                    level,
                    likely.as_deref(),
                    is_violated,
                    &self.limits,
                )
            }
        };
        match order {
            Order::Possible(mut schedule) if !self.is_violated(level) => {
                schedule.retain(|moment| self.is_effective[moment.transaction() as usize]);
                let proven = self.replay(level, &schedule);
                let claim = |why| Unproven { claim: format!("{}, but {why}", level.name()) };
                if proven.map_err(claim)? {
                    self.holding.push((level, schedule));
                }
            }
            Order::Unknown if level.is_weak() => self.is_complete = false,
            Order::Possible(_) | Order::Unknown => {}
            Order::Impossible(suspects) => self.impossible.push((level, suspects)),
            Order::Cyclic(cycles) => {
                self.cyclic.push(level);
                cycles.into_iter().for_each(|cycle| self.add(cycle));
            }
        }
        Ok(())
    }

    fn is_proven(&self, level: Level) -> bool {
        self.holding.iter().any(|(stronger, _)| stronger.implies(level))
    }

    /// Whether the search for an order at `level` gets only spare work.
    fn is_optional(&self, level: Level) -> bool {
        let Some(required) = self.required else { return false };
        if level == required || self.transactions.all.len() <= FEW_TRANSACTIONS {
            return false;
        }
        if !needs_solver(level) {
            return !required.implies(level) && self.transactions.steps.len() > FEW_STEPS;
        }
        // With the order of processes or of real time, the required level is often easier to prove.
        let is_variant = needs_solver(required)
            && level.implies(required)
            && level.rules().is_snapshot == required.rules().is_snapshot;
        let can_decide = is_variant || required.implies(level);
        !can_decide || self.is_decided(required) || self.cyclic.contains(&required)
    }

    /// Whether `level` is not even checked for cycles. The levels that the required one implies
    /// always are, because their cycles are its plainest violations.
    fn is_too_expensive(&self, level: Level) -> bool {
        let steps = self.transactions.steps.len();
        let is_needless = |required: Level| self.is_decided(required) && !required.implies(level);
        self.is_optional(level)
            && steps > FEW_STEPS
            && self.limits.spare() < steps as u64
            && self.required.is_some_and(is_needless)
    }

    fn is_decided(&self, level: Level) -> bool {
        self.is_proven(level) || self.is_violated(level)
    }

    /// The effort for a counterexample at `level`, and for a search that is not optional.
    fn effort(&self, level: Level) -> Effort {
        match self.required {
            None => Effort::Full,
            Some(required) if required == level => Effort::Full,
            Some(required) if needs_solver(required) || required.implies(level) => Effort::Moderate,
            Some(_) => Effort::Slight,
        }
    }

    fn finish(mut self) -> Result<Checked, Unproven> {
        self.find_counterexamples()?;
        if let Some(level) = self.cyclic.iter().find(|&&level| !self.is_violated(level))
            && self.is_complete
        {
            let claim = format!("not {}, but no cycle shows it", level.name());
            return Err(Unproven { claim });
        }
        let weakest =
            |violation: &Violation| Level::all().position(|level| violation.violates(level));
        self.violations.sort_by_key(weakest);
        self.remove_repeated_cycles();
        let levels = Level::all().filter(|&level| level.can_check(self.transactions));
        let levels = levels.map(|level| (level, self.status(level))).collect();
        let is_vacuous = self.is_vacuous();
        let (violations, omitted) = (self.violations, self.omitted);
        Ok(Checked { levels, violations, omitted, is_vacuous, limit: self.limits.reached.get() })
    }

    /// Finds counterexamples for the levels whose violation no single cycle shows.
    fn find_counterexamples(&mut self) -> Result<(), Unproven> {
        // The weakest first, because its violations also violate the others.
        self.impossible.sort_unstable_by_key(|&(level, _)| level);
        for (level, suspects) in std::mem::take(&mut self.impossible) {
            if self.is_violated(level) {
                continue;
            }
            let is_spare = self.is_optional(level)
                && self.required.is_some_and(|required| !required.implies(level));
            self.limits.start(if is_spare { Effort::Spare } else { self.effort(level) });
            let found = Counterexample::find(self.transactions, &suspects, level, &self.limits);
            let Some(counterexample) = found else { continue };
            if !counterexample.is_confirmed(self.transactions) {
                let claim =
                    format!("not {}, but the proof is wrong: {counterexample:?}", level.name());
                return Err(Unproven { claim });
            }
            self.violations.push(Violation::Counterexample(counterexample));
        }
        Ok(())
    }

    /// Returns the place of each transaction in the schedule that proves another level, which
    /// probably needs few changes. `None` if no level is proven yet.
    fn likely_order(&self) -> Option<Vec<u32>> {
        let (_, schedule) = self.holding.last()?;
        let mut places = vec![0; self.transactions.all.len()];
        for (place, moment) in (0..).zip(schedule) {
            places[moment.transaction() as usize] = place;
        }
        Some(places)
    }

    fn status(&self, level: Level) -> Status {
        if let Some(violation) = self.violations.iter().position(|one| one.violates(level)) {
            return Status::Violated(violation);
        }
        let proofs = self.holding.iter().filter(|(stronger, _)| stronger.implies(level));
        let proof = proofs.max_by_key(|(stronger, _)| *stronger != level);
        match proof {
            Some((proven, schedule)) if self.transactions.ambiguous.is_empty() => {
                Status::Holds(if *proven == level { schedule.clone() } else { Vec::new() })
            }
            _ => Status::Unknown,
        }
    }

    /// Verifies `schedule`. Returns false if the limits prevent this.
    fn replay(&self, level: Level, schedule: &[Moment]) -> Result<bool, String> {
        replay::check(self.transactions, &self.is_effective, level, schedule.iter().copied())?;
        if !level.is_weak() {
            return Ok(true);
        }
        match self.weak().allows(level, schedule, &self.limits) {
            Some(false) => Err(String::from("a transaction misses a write that it knew")),
            is_allowed => Ok(is_allowed.is_some()),
        }
    }

    fn weak(&self) -> &Weak<'a> {
        self.weak.get_or_init(|| {
            let is_effective = self.is_effective.clone();
            Weak::new(self.transactions, is_effective, &self.orders.graph, &self.limits)
        })
    }

    fn is_violated(&self, level: Level) -> bool {
        self.violations.iter().any(|violation| violation.violates(level))
    }

    /// Adds `cycle` to the violations. Of all cycles with the same name that violate the same
    /// levels, only the shortest is kept.
    fn add(&mut self, cycle: Cycle) {
        let is_alike = |known: &Cycle| {
            known.name() == cycle.name()
                && Level::all().all(|level| known.violates(level) == cycle.violates(level))
        };
        let mut cycles = self.violations.iter_mut().filter_map(|violation| match violation {
            Violation::Cycle(known) => Some(known),
            _ => None,
        });
        match cycles.find(|known| !self.lists_all_cycles && is_alike(known)) {
            Some(known) if known.links.len() > cycle.links.len() => *known = cycle,
            Some(_) => {}
            None => self.violations.push(Violation::Cycle(cycle)),
        }
    }

    /// Removes each cycle that has the same transactions in the same order as an earlier one, and
    /// violates no further level.
    fn remove_repeated_cycles(&mut self) {
        let mut known: Vec<Cycle> = Vec::new();
        self.violations.retain(|violation| {
            let Violation::Cycle(cycle) = violation else { return true };
            let is_repeated = known.iter().any(|known| {
                known.order().eq(cycle.order())
                    && Level::all().all(|level| known.violates(level) || !cycle.violates(level))
            });
            known.extend((!is_repeated).then(|| cycle.clone()));
            !is_repeated
        });
    }

    /// Whether no committed transaction read a key that a transaction changed. Such a history proves
    /// nothing.
    fn is_vacuous(&self) -> bool {
        let Transactions { all, keys, .. } = self.transactions;
        let is_write = |step: &&Step| matches!(step.access, Access::Write(_));
        let mut is_changed = vec![false; keys.len()];
        for (at, _) in (0..).zip(&self.is_effective).filter(|(_, is_effective)| **is_effective) {
            let writes = self.transactions.steps_of(at).iter().filter(is_write);
            writes.for_each(|step| is_changed[step.key.0 as usize] = true);
        }
        let committed = (0..).zip(all).filter(|(_, one)| one.outcome == Outcome::Committed);
        let mut steps = committed.flat_map(|(at, _)| self.transactions.steps_of(at));
        !steps.any(|step| !is_write(&step) && is_changed[step.key.0 as usize])
    }
}
