//! The verdicts on a history at all consistency levels.

use std::collections::BTreeMap;

use super::anomaly::{Anomaly, Observation};
use super::counterexample::Counterexample;
use super::cycle::{Cycle, Link};
use super::level::Level;
use super::reason::Why;
use super::replay::Moment;
use super::serial::{Impasse, Searched};
use crate::bounds::Limit;

/// The result of [`check`](super::check).
#[derive(Clone, Debug)]
pub struct Checked {
    /// The levels at which the history can be checked, each after those that it implies.
    pub levels: Vec<(Level, Status)>,
    /// The violations, sorted by the weakest level that they violate; false mismatches come last. Each
    /// violates at least one level.
    pub violations: Vec<Violation>,
    /// For each anomaly, the number of violations that are not listed.
    pub omitted: BTreeMap<Anomaly, u64>,
    /// Whether the history proves nothing: no committed transaction read a key that a transaction
    /// changed.
    pub is_vacuous: bool,
    /// The first limit that was exceeded, if one was. Then some levels may be undecided.
    pub limit: Option<Limit>,
}

/// The result for one level.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Status {
    /// The history is possible at this level. The schedule proves it; it is empty if a stronger
    /// level holds, too.
    Holds(Vec<Moment>),
    /// The history is impossible at this level. Contains the index in [`Checked::violations`] of a
    /// violation that shows this.
    Violated(usize),
    /// The limits were too low to decide this level.
    Unknown,
}

/// A contradiction in the history. Each kind is impossible at some levels.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Violation {
    /// A single result that is impossible.
    Observation(Observation),
    /// Results that are impossible together: each transaction must come before the next one.
    Cycle(Cycle),
    /// Results that are impossible together, whatever the order in which keys were written.
    Counterexample(Counterexample),
    /// A transaction that fits no strictly serializable order. If values repeat, only a search shows that.
    NoOrder(Impasse),
}

impl Violation {
    /// The name that the checker Elle gives this anomaly, such as `G2-item`; or `no-order`.
    pub fn name(&self) -> String {
        match self {
            Violation::Observation(observation) => String::from(observation.anomaly.name()),
            Violation::Cycle(cycle) => cycle.name(),
            Violation::NoOrder(_) => String::from("no-order"),
            Violation::Counterexample(_) => String::from("cyclic-versions"),
        }
    }

    /// Whether `self` and `other` probably show the same mistake of the database: they share a
    /// dependency that is neither the order of a process nor real time, or are about the same two
    /// transactions.
    pub fn has_cause_of(&self, other: &Violation) -> bool {
        let depends = |link: &Link| !matches!(link.why, Why::Process | Why::RealTime);
        let is_pair_of = |links: &[Link], observation: &Observation| {
            let has = |transaction| links.iter().any(|link| link.from == transaction);
            links.len() == 2 && has(observation.by) && observation.other.is_none_or(has)
        };
        match (self, other) {
            (Violation::Cycle(one), Violation::Cycle(two)) => {
                one.links.iter().any(|link| depends(link) && two.links.contains(link))
            }
            (Violation::Cycle(cycle), Violation::Observation(observation))
            | (Violation::Observation(observation), Violation::Cycle(cycle)) => {
                is_pair_of(&cycle.links, observation)
            }
            _ => false,
        }
    }

    /// Whether the contradiction is impossible at this level.
    pub fn violates(&self, level: Level) -> bool {
        match self {
            Violation::Observation(observation) => observation.anomaly.violates(level),
            Violation::Cycle(cycle) => cycle.violates(level),
            Violation::Counterexample(counterexample) => level.implies(counterexample.level),
            Violation::NoOrder(_) => level == Level::StrictSerializable,
        }
    }
}

impl Checked {
    /// Whether the history is possible at `level`. False if the level is undecided or cannot be
    /// checked.
    pub fn holds(&self, level: Level) -> bool {
        matches!(self.status(level), Some(Status::Holds(_)))
    }

    /// The result for `level`. `None` if the level cannot be checked for this history.
    pub fn status(&self, level: Level) -> Option<&Status> {
        self.levels.iter().find(|(known, _)| *known == level).map(|(_, status)| status)
    }

    /// The strongest levels that hold. Weaker levels that follow from them are left out.
    pub fn strongest(&self) -> Vec<Level> {
        let levels = self.levels.iter().map(|&(level, _)| level);
        let holding: Vec<Level> = levels.filter(|&level| self.holds(level)).collect();
        let is_implied =
            |level: Level| holding.iter().any(|&other| other != level && other.implies(level));
        holding.iter().copied().filter(|&level| !is_implied(level)).collect()
    }

    /// Adds a violation, which decides the unknown levels that it violates.
    pub(super) fn add(&mut self, violation: Violation) {
        for (level, status) in &mut self.levels {
            if *status == Status::Unknown && violation.violates(*level) {
                *status = Status::Violated(self.violations.len());
            }
        }
        self.violations.push(violation);
    }

    /// Takes the verdict of a search for a strictly serializable order.
    pub(super) fn adopt_search(&mut self, searched: Searched) {
        let (_, strict) = self.levels.last_mut().expect("the strongest level is the last");
        match searched {
            Searched::Unknown(limit) => self.limit = Some(limit),
            Searched::Violated(impasse) => {
                *strict = Status::Violated(self.violations.len());
                self.violations.push(Violation::NoOrder(impasse));
            }
            Searched::Holds(schedule) => {
                *strict = Status::Holds(schedule);
                for (_, status) in
                    self.levels.iter_mut().filter(|(_, status)| *status == Status::Unknown)
                {
                    *status = Status::Holds(Vec::new());
                }
            }
        }
    }

    /// Takes the proofs of undecided levels from `guessed`, the result for the same history with
    /// unique values.
    pub(super) fn adopt_proofs(&mut self, guessed: Checked) {
        for ((_, status), (_, proof)) in self.levels.iter_mut().zip(guessed.levels) {
            if *status == Status::Unknown && matches!(proof, Status::Holds(_)) {
                *status = proof;
                self.is_vacuous |= guessed.is_vacuous;
            }
        }
    }
}
