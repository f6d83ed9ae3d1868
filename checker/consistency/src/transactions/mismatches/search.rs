//! Searches for a value that each mismatch can have found.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use hashbrown::HashMap;

use super::{guess, mismatch};
use crate::bounds::{Bounds, Limit, Unproven};
use crate::history::Value;
use crate::history::transactions::{Access, Key, Transactions};
use crate::transactions::levels::check_one;
use crate::transactions::{Checked, Level, Link, Status, Violation, Why};

/// The transaction of a mismatch, and the value that it is assumed to have found.
type Choice = (u32, Value);

pub(super) enum Found {
    /// The level holds for these transactions, in which each mismatch has become a read.
    Reads(Box<Transactions>),
    /// This mismatch can have found no value.
    False(u32),
    Unknown(Option<Limit>),
}

/// Invariant: `chosen` contains no known conflict. So each violation adds a conflict, and the search ends.
pub(super) struct Search<'a> {
    transactions: &'a Transactions,
    recorded: &'a Transactions,
    level: Level,
    bounds: Bounds,
    deadline: Option<Instant>,
    chosen: BTreeMap<u32, Value>,
    /// For each choice, the other choices of each of its conflicts.
    conflicts: HashMap<Choice, Vec<Vec<Choice>>>,
}

impl<'a> Search<'a> {
    /// `transactions` must keep `level` as long as their mismatches are ignored.
    pub(super) fn new(
        transactions: &'a Transactions,
        recorded: &'a Transactions,
        level: Level,
        bounds: Bounds,
        deadline: Option<Instant>,
    ) -> Search<'a> {
        let chosen = BTreeMap::new();
        let conflicts = HashMap::new();
        Search { transactions, recorded, level, bounds, deadline, chosen, conflicts }
    }

    pub(super) fn run(&mut self) -> Result<Found, Unproven> {
        // Each round visits each transaction.
        for _ in 0..self.bounds.configurations / self.transactions.all.len() as u64 {
            if self.deadline.is_some_and(|deadline| Instant::now() >= deadline) {
                return Ok(Found::Unknown(Some(Limit::Time)));
            }
            let choices = Vec::from_iter(self.chosen.clone());
            let assumed = self.with(&choices);
            let checked = check_one(&assumed, self.level, &self.bounds_left())?;
            match checked.status(self.level) {
                Some(Status::Holds(_)) if !assumed.has_mismatches() => {
                    return Ok(Found::Reads(Box::new(assumed)));
                }
                Some(Status::Holds(schedule)) => {
                    let fits = |at, value| self.differs(at, value);
                    let guesses = guess::values(&assumed, self.level, schedule, &fits);
                    if let Err(at) = self.choose_more(&guesses) {
                        return Ok(Found::False(at));
                    }
                }
                Some(Status::Violated(_)) => self.learn_from(&checked, &assumed, &choices)?,
                Some(Status::Unknown) | None => return Ok(Found::Unknown(checked.limit)),
            }
        }
        Ok(Found::Unknown(Some(Limit::Configurations)))
    }

    pub(super) fn bounds_left(&self) -> Bounds {
        let left = |deadline: Instant| deadline.saturating_duration_since(Instant::now());
        Bounds { time: self.deadline.map(left), ..self.bounds }
    }

    /// Chooses values for the mismatches without a guess. The others stay open as long as there are such,
    /// because each choice can cause conflicts. Fails with a mismatch that can have no value.
    fn choose_more(&mut self, guesses: &BTreeMap<u32, Option<Value>>) -> Result<(), u32> {
        let is_complete = guesses.values().all(Option::is_some);
        for (&at, &guess) in guesses.iter().filter(|(_, guess)| is_complete || guess.is_none()) {
            let is_free = |value: &Value| self.conflict_of((at, *value)).is_none();
            if let Some(value) = guess.filter(is_free).or_else(|| self.best_value(at)) {
                self.chosen.insert(at, value);
                continue;
            }
            let reasons = self.candidates(at).filter_map(|value| self.conflict_of((at, value)));
            let conflict = BTreeSet::from_iter(reasons.flatten().copied());
            if conflict.is_empty() {
                return Err(at);
            }
            self.learn(&Vec::from_iter(conflict));
        }
        Ok(())
    }

    /// Of the values that no conflict rules out, the one with the fewest conflicts, and then the likeliest.
    fn best_value(&self, at: u32) -> Option<Value> {
        let free = self.candidates(at).filter(|&value| self.conflict_of((at, value)).is_none());
        free.min_by_key(|&value| {
            let conflicts = self.conflicts.get(&(at, value)).map_or(0, Vec::len);
            (conflicts, guess::distance(self.transactions, at, value), value)
        })
    }

    /// All values of its key that a mismatch did not expect.
    fn candidates(&self, at: u32) -> impl Iterator<Item = Value> {
        let (key, _) = self.mismatch(at);
        let written = self.transactions.writes[key.0 as usize].keys().copied();
        written.chain([Value::MISSING]).filter(move |&value| self.differs(at, value))
    }

    /// Whether `value` was recorded as another value than the one that a mismatch expected.
    fn differs(&self, at: u32, value: Value) -> bool {
        let (key, expected) = self.mismatch(at);
        match self.transactions.write(key, value) {
            Some(write) => {
                self.recorded.steps[write.step as usize].access != Access::Write(expected)
            }
            None => value != expected,
        }
    }

    fn mismatch(&self, at: u32) -> (Key, Value) {
        mismatch(self.transactions, at).expect("only these get choices")
    }

    /// The fewest of the current choices that are a conflict together with `choice`.
    fn conflict_of(&self, choice: Choice) -> Option<&Vec<Choice>> {
        let is_current = |(at, value): &Choice| self.chosen.get(at) == Some(value);
        let conflicts = self.conflicts.get(&choice)?.iter();
        conflicts.filter(|others| others.iter().all(is_current)).min_by_key(|others| others.len())
    }

    /// Notes a conflict, and takes its choices back.
    fn learn(&mut self, conflict: &[Choice]) {
        for &choice in conflict {
            let others = conflict.iter().copied().filter(|&other| other != choice);
            self.conflicts.entry(choice).or_default().push(others.collect());
            self.chosen.remove(&choice.0);
        }
    }

    /// Learns a conflict from each violation of `assumed`, which has `choices`.
    fn learn_from(
        &mut self,
        checked: &Checked,
        assumed: &Transactions,
        choices: &[Choice],
    ) -> Result<(), Unproven> {
        let level = self.level;
        for violation in checked.violations.iter().filter(|one| one.violates(level)) {
            if let Some(conflict) = self.conflict_near(&named(violation), assumed, choices)? {
                self.learn(&conflict);
            }
        }
        if self.chosen.len() == choices.len() {
            let all = Vec::from_iter(0..assumed.all.len() as u32);
            self.learn(&self.shrunk(choices.to_vec(), &all)?);
        }
        Ok(())
    }

    /// Looks for a conflict between the first and the last of the transactions `named`. A violation may
    /// rest on more than it names, such as the reads through which one transaction knew another.
    fn conflict_near(
        &self,
        named: &BTreeSet<u32>,
        assumed: &Transactions,
        choices: &[Choice],
    ) -> Result<Option<Vec<Choice>>, Unproven> {
        let (Some(&first), Some(&last)) = (named.first(), named.last()) else { return Ok(None) };
        for members in [named.clone(), BTreeSet::from_iter(first..=last)] {
            let members = with_sources(assumed, members);
            let is_member = |choice: &Choice| members.binary_search(&choice.0).is_ok();
            let suspects = Vec::from_iter(choices.iter().copied().filter(is_member));
            if self.is_conflict(&suspects, &members)? {
                return self.shrunk(suspects, &members).map(Some);
            }
        }
        Ok(None)
    }

    /// Removes the choices that a conflict among the transactions `members` does not need.
    fn shrunk(&self, mut conflict: Vec<Choice>, members: &[u32]) -> Result<Vec<Choice>, Unproven> {
        let mut size = conflict.len();
        while size > 1 {
            size = size.div_ceil(2);
            let mut start = 0;
            while start < conflict.len() {
                let end = conflict.len().min(start + size);
                let fewer = [&conflict[..start], &conflict[end..]].concat();
                if self.is_conflict(&fewer, members)? {
                    conflict = fewer;
                } else {
                    start = end;
                }
            }
        }
        Ok(conflict)
    }

    fn is_conflict(&self, choices: &[Choice], members: &[u32]) -> Result<bool, Unproven> {
        if choices.is_empty() {
            return Ok(false);
        }
        let part = self.with(choices).part(members);
        let checked = check_one(&part, self.level, &self.bounds_left())?;
        Ok(matches!(checked.status(self.level), Some(Status::Violated(_))))
    }

    /// The transactions, with a read in place of the mismatch of each choice.
    fn with(&self, choices: &[Choice]) -> Transactions {
        let mut assumed = self.transactions.clone();
        for &(at, value) in choices {
            assumed.steps[self.transactions.range_of(at).end - 1].access = Access::Read(value);
        }
        assumed
    }
}

/// The transactions in the proof of a violation.
fn named(violation: &Violation) -> BTreeSet<u32> {
    let links = match violation {
        Violation::Cycle(cycle) => cycle.links.clone(),
        Violation::Counterexample(counterexample) => counterexample.proof.links(),
        Violation::Observation(observation) => return BTreeSet::from([observation.by]),
        Violation::NoOrder(impasse) => return BTreeSet::from([impasse.transaction()]),
    };
    let of_link = |link: Link| match link.why {
        Why::Older(older, _) => [link.from, link.to, older.reader],
        _ => [link.from, link.to, link.to],
    };
    links.into_iter().flat_map(of_link).collect()
}

/// `members` in ascending order, with the writer of each value that one of the result has read.
fn with_sources(transactions: &Transactions, mut members: BTreeSet<u32>) -> Vec<u32> {
    let mut open = Vec::from_iter(members.iter().copied());
    while let Some(reader) = open.pop() {
        let sources = guess::sources(transactions, reader);
        open.extend(sources.filter(|&writer| members.insert(writer)));
    }
    Vec::from_iter(members)
}
