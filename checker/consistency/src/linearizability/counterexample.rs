//! Finds, shrinks and verifies counterexamples: few operations that prove a history impossible.
//!
//! Every step from a history to its counterexample only removes constraints. If the history had a
//! linearization, the same order would also explain the operations that are left.

use std::ops::Range;
use std::time::{Duration, Instant};

use hashbrown::HashMap;

use super::appended::Appended;
use super::claims::Claims;
use super::search::{Outcome, search};
use super::spec::{Register, is_observer, observed, written};
use super::verdict::{Cause, Evidence, Violation};
use super::zones::{self, Decision};
use crate::bounds::{Bounds, Undecided, Unproven};
use crate::history::{Action, Operation, Rank, Seen, Value, Values};
use crate::linearizability::replay::Replay;
use crate::proof;

/// Work that may be spent on shrinking, in configurations searched and operations compared.
const EFFORT_MAX: u64 = 2_000_000;

/// Number of operations of a counterexample that is verified in no time.
const FEW_OPERATIONS: usize = 8;

/// Number of operations up to which a search is cheap, even if all are concurrent.
const UNREDUCED_MAX: usize = 24;

/// Shrinks and verifies the counterexamples of one key, within a budget that they share.
pub(crate) struct Shrinker<'a> {
    values: &'a Values,
    initial: Value,
    bounds: &'a Bounds,
    has_appends: bool,
    claims: Claims<'a>,
    numbering: zones::Numbering,
    effort: u64,
    /// Time at which shrinking stops, even if effort is left.
    deadline: Option<Instant>,
    /// Time at which verifying stops, too.
    end: Option<Instant>,
}

/// A violation whose proof was verified, or the bound that prevented this.
pub(crate) type Confirmed = Result<Violation, Undecided>;

/// Searches for a linearization of `operations`, with the specification that they need.
pub(super) fn search_any(
    operations: &[Operation],
    values: &Values,
    initial: Value,
    bounds: &Bounds,
) -> Outcome {
    match operations.iter().any(|op| matches!(op.action, Action::Append(_))) {
        true => search(&mut Appended::new(values, initial), operations, bounds),
        false => search(&mut Register::new(initial), operations, bounds),
    }
}

impl<'a> Shrinker<'a> {
    /// `operations`: all operations of the key.
    pub(crate) fn new(
        operations: &'a [Operation],
        values: &'a Values,
        initial: Value,
        bounds: &'a Bounds,
        end: Option<Instant>,
        has_appends: bool,
    ) -> Shrinker<'a> {
        // Half of the time is kept for verifying.
        let half = end.map(|end| end.saturating_duration_since(Instant::now()) / 2);
        let deadline = half.or(bounds.time).and_then(|time| Instant::now().checked_add(time));
        Shrinker {
            values,
            initial,
            bounds,
            has_appends,
            claims: Claims::new(operations, initial),
            numbering: zones::Numbering::default(),
            effort: EFFORT_MAX,
            deadline,
            end,
        }
    }

    /// Time left for shrinking. `None` if only the effort is limited.
    fn time_left(&self) -> Option<Duration> {
        self.deadline.map(|deadline| deadline.saturating_duration_since(Instant::now()))
    }

    fn is_exhausted(&self) -> bool {
        self.effort == 0 || self.time_left() == Some(Duration::ZERO)
    }

    /// Whether the operations of `evidence` have no legal order. False if the search gives up.
    fn is_impossible(&mut self, evidence: &[Evidence]) -> bool {
        let configurations = self.effort.min(EFFORT_MAX / 10);
        let bounds = Bounds { configurations, time: self.time_left(), ..*self.bounds };
        // An estimate: the search returns its cost only if it gives up.
        self.effort = self.effort.saturating_sub(4 * evidence.len() as u64);
        let is_impossible = self.decide(&counted(evidence), &bounds);
        if is_impossible.is_none() {
            self.effort = self.effort.saturating_sub(configurations);
        }
        is_impossible == Some(true)
    }

    /// Whether `operations` have no legal order. `None` if the search exceeds `bounds`.
    fn decide(&mut self, operations: &[Operation], bounds: &Bounds) -> Option<bool> {
        if !self.has_appends && operations.len() > UNREDUCED_MAX {
            match zones::decide(operations, self.initial, bounds, &mut self.numbering) {
                Decision::Impossible => return Some(true),
                Decision::Linearizable(_) => return Some(false),
                Decision::Undecided(_) => return None,
                Decision::Irreducible => {}
            }
        }
        match search_any(operations, self.values, self.initial, bounds) {
            Outcome::Impossible(_) => Some(true),
            Outcome::Linearizable(_) => Some(false),
            Outcome::Undecided(_) => None,
        }
    }

    /// Shrinks the counterexample of `violation` and verifies it.
    /// `anchor`: the invocation of an operation that must stay, if there is one.
    pub(crate) fn finish(
        &mut self,
        violation: Violation,
        anchor: Option<Rank>,
    ) -> Result<Confirmed, Unproven> {
        let Violation { cause, mut evidence, offending, conflicting } = violation;
        let rank = |at: usize| evidence[at].operation.invoke;
        let (offending, conflicting) = (rank(offending), conflicting.map(rank));
        let is_kept = |one: &Evidence| {
            let rank = Some(one.operation.invoke);
            rank == Some(offending) || rank == conflicting || rank == anchor
        };
        self.shrink(&mut evidence, is_kept);
        // Always verify the result, even if the budget is spent.
        let counted = counted(&evidence);
        // The search of the history may have come close to the bounds, and a counterexample that
        // did not shrink is as hard. If there was no search, the bounds may be too low for any
        // search.
        let bounds = Bounds {
            configurations: self.bounds.configurations.saturating_mul(4).max(EFFORT_MAX),
            memory_bytes: self.bounds.memory_bytes.saturating_mul(4),
            time: match self.end {
                Some(_) if counted.len() <= FEW_OPERATIONS => None,
                Some(end) => Some(end.saturating_duration_since(Instant::now())),
                None => self.bounds.time,
            },
        };
        match search_any(&counted, self.values, self.initial, &bounds) {
            Outcome::Impossible(_) if !self.is_refuted(&counted) => {}
            Outcome::Undecided(undecided) => return Ok(Err(undecided)),
            _ => {
                let claim = format!("{}, but there is a legal order: {evidence:?}", cause.name());
                return Err(Unproven { claim });
            }
        }
        let offending = place(&evidence, offending).expect("it was kept");
        let conflicting = conflicting.and_then(|rank| place(&evidence, rank));
        let mut violation = Violation { cause, evidence, offending, conflicting };
        self.claims.settle(&mut violation);
        Ok(Ok(violation))
    }

    /// Whether a second opinion finds a legal order of `evidence`. False if there are too many
    /// operations.
    fn is_refuted(&self, evidence: &[Operation]) -> bool {
        let recorded = evidence.iter().map(|&Operation { process, invoke, complete, action }| {
            Operation { process, invoke, complete, action: (action, true) }
        });
        let replay = Replay::new(self.values, self.initial);
        proof::has_order(replay, &recorded.collect::<Vec<_>>()) == Some(true)
    }

    /// Builds the violation for a search that found `operations` impossible at the completion of
    /// the operation at index `stuck`.
    pub(super) fn explain(
        &mut self,
        operations: &[Operation],
        stuck: u32,
    ) -> Result<Confirmed, Unproven> {
        let offending = operations[stuck as usize];
        let whole = prefix(operations, offending.complete);
        let (mut evidence, anchor) = match self.end(&whole) {
            Some((end, anchor)) => (end, Some(anchor)),
            None => (whole, None),
        };
        // Without its anchor, a suffix would lack the writes before it, so any read of their values
        // would look impossible.
        self.shrink(&mut evidence, |one| Some(one.operation.invoke) == anchor);
        let named = match anchor {
            Some(anchor) => self.name_suffix(operations, &evidence, anchor),
            None => self.name(&evidence).and_then(|named| match named.cause {
                Cause::Phantom => self.unwritten(operations, named.evidence[named.offending]),
                _ => Some(named),
            }),
        };
        let violation = named.unwrap_or_else(|| {
            // Shrinking may have removed the operation that completed last.
            let offending = place(&evidence, offending.invoke).unwrap_or(evidence.len() - 1);
            let conflicting = anchor.and_then(|anchor| place(&evidence, anchor));
            let conflicting = conflicting.filter(|&conflicting| conflicting != offending);
            Violation { cause: Cause::NoOrder, evidence, offending, conflicting }
        });
        self.finish(violation, anchor)
    }

    /// Classifies the violation that `evidence` proves. `None` if its values are not unique, or if
    /// there are appends.
    fn name(&mut self, evidence: &[Evidence]) -> Option<Violation> {
        if self.has_appends {
            return None;
        }
        let outcome = zones::check(&counted(evidence), &[], self.initial, &mut self.numbering);
        let zones::Outcome::Impossible { violations, .. } = outcome else { return None };
        let mut violation = violations.into_iter().next()?;
        for one in &mut violation.evidence {
            one.operation = evidence[place(evidence, one.operation.invoke)?].operation;
        }
        Some(violation)
    }

    /// Classifies the violation that `evidence` proves, which is a suffix of `operations` that
    /// starts with the state that `anchor` showed. A value without a write in this suffix may have
    /// been written before it.
    fn name_suffix(
        &mut self,
        operations: &[Operation],
        evidence: &[Evidence],
        anchor: Rank,
    ) -> Option<Violation> {
        let [one, _] = evidence else {
            let named = self.name(evidence)?;
            let is_kept = named.evidence.iter().any(|one| one.operation.invoke == anchor);
            let is_of_end = matches!(named.cause, Cause::Phantom | Cause::Aborted);
            return (is_kept && !is_of_end).then_some(named);
        };
        let offending = usize::from(one.operation.invoke == anchor);
        if self.has_appends {
            return None;
        }
        observed(&evidence[offending].counts_as.action)?;
        if let Some(unwritten) = self.unwritten(operations, evidence[offending]) {
            return Some(unwritten);
        }
        let (evidence, conflicting) = (evidence.to_vec(), Some(1 - offending));
        Some(Violation { cause: Cause::Stale, evidence, offending, conflicting })
    }

    /// Returns a violation if no operation of the whole history wrote the value that `offending`
    /// saw, or only after `offending` had completed.
    fn unwritten(&self, operations: &[Operation], offending: Evidence) -> Option<Violation> {
        let seen = observed(&offending.counts_as.action)?;
        let is_writer = |op: &&Operation| {
            // A compare-and-set from a value to the same value writes nothing new.
            written(&op.action) == Some(seen) && observed(&op.action) != Some(seen)
        };
        if seen == self.initial || offending.counts_as.is_indeterminate() {
            return None;
        }
        match operations.iter().find(is_writer) {
            None => {
                let evidence = vec![offending];
                Some(Violation { cause: Cause::Phantom, evidence, offending: 0, conflicting: None })
            }
            Some(&writer) if offending.operation.complete < writer.invoke => {
                let evidence = vec![offending, Evidence::blind(writer)];
                let (cause, conflicting) = (Cause::FromTheFuture, Some(1));
                Some(Violation { cause, evidence, offending: 0, conflicting })
            }
            Some(_) => None,
        }
    }

    /// Returns a suffix of `whole`, an impossible history, that is impossible alone, and its
    /// anchor: the operation that shows the state in which the suffix starts. `None` if none was
    /// found.
    fn end(&mut self, whole: &[Evidence]) -> Option<(Vec<Evidence>, Rank)> {
        let mut completed: Vec<usize> =
            (0..whole.len()).filter(|&index| !whole[index].counts_as.is_indeterminate()).collect();
        completed.sort_unstable_by_key(|&index| whole[index].counts_as.complete);
        let mut distance = 2;
        while distance < completed.len() {
            let mut candidates = completed[..completed.len() - distance].iter().rev();
            let anchor =
                candidates.find(|&&index| state_after(&whole[index].counts_as.action).is_some())?;
            let end = from(whole, *anchor);
            if self.is_impossible(&end) {
                return Some((end, whole[*anchor].operation.invoke));
            }
            if self.is_exhausted() {
                return None;
            }
            distance *= 2;
        }
        None
    }

    /// Removes operations while `evidence` stays impossible: halves, then quarters, and so on, as
    /// far as the effort allows. `is_kept`: whether an operation must stay.
    fn shrink(&mut self, evidence: &mut Vec<Evidence>, is_kept: impl Fn(&Evidence) -> bool) {
        let mut size = evidence.len().div_ceil(2);
        while size > 0 && !self.is_exhausted() {
            let before = evidence.len();
            let mut end = before;
            while end > 0 && !self.is_exhausted() {
                let start = end.saturating_sub(size);
                let rest = self.without(evidence, start..end, &is_kept);
                if rest.len() < evidence.len() && self.is_impossible(&rest) {
                    *evidence = rest;
                }
                end = start;
            }
            if evidence.len() == before {
                size /= 2;
            }
            size = size.min(evidence.len());
        }
    }

    /// Returns `evidence` without the operations in `range` whose effects no remaining operation
    /// observes. `is_kept`: whether an operation must stay in any case.
    ///
    /// An operation whose effect is observed must stay: a read without its write is impossible, but
    /// proves nothing. Removing the other ones is sound: take a linearization and an observer that
    /// stays. The last change before the observer produced the state that it observes. So this
    /// change stays, too, and is still the last one.
    fn without(
        &mut self,
        evidence: &[Evidence],
        range: Range<usize>,
        is_kept: &impl Fn(&Evidence) -> bool,
    ) -> Vec<Evidence> {
        self.effort = self.effort.saturating_sub(evidence.len() as u64);
        let mut needs = Needs::default();
        evidence.iter().for_each(|one| needs.change(&one.counts_as.action, 1));
        let mut stays = vec![true; evidence.len()];
        // Backwards, because a write can be removed once the reads of its value, which follow it,
        // are gone.
        for index in range.rev().filter(|&index| !is_kept(&evidence[index])) {
            let action = &evidence[index].counts_as.action;
            needs.change(action, -1);
            stays[index] = false;
            let is_needed = match self.has_appends {
                true => self.may_be_seen(evidence, &stays, action),
                false => needs.has(action),
            };
            if is_needed {
                needs.change(action, 1);
                stays[index] = true;
            }
        }
        evidence.iter().zip(stays).filter_map(|(one, stays)| stays.then_some(*one)).collect()
    }

    /// Whether a remaining operation can depend on `action`, if values are built by appends.
    fn may_be_seen(&mut self, evidence: &[Evidence], stays: &[bool], action: &Action) -> bool {
        self.effort = self.effort.saturating_sub(evidence.len().div_ceil(16) as u64);
        let bytes = |value| self.values.bytes(value).unwrap_or_default();
        let sees = |observer: &Action| match (observed(observer), *action) {
            (None, _) => is_constraint(observer) && !is_observer(action),
            (Some(seen), Action::Append(value)) => {
                let (seen, value) = (bytes(seen), bytes(value));
                value.is_empty() || seen.windows(value.len()).any(|window| window == value)
            }
            (Some(seen), _) => {
                written(action).is_some_and(|set| bytes(seen).starts_with(bytes(set)))
            }
        };
        let mut others = evidence.iter().zip(stays).filter(|(_, stays)| **stays);
        self.effort == 0 || others.any(|(one, _)| sees(&one.counts_as.action))
    }
}

/// The operations of `evidence`, as far as the proof relies on them.
pub(super) fn counted(evidence: &[Evidence]) -> Vec<Operation> {
    evidence.iter().map(|one| one.counts_as).collect()
}

/// The index in `evidence` of the operation that was invoked at `invoke`. `None` if it was removed.
fn place(evidence: &[Evidence], invoke: Rank) -> Option<usize> {
    evidence.iter().position(|one| one.operation.invoke == invoke)
}

/// Numbers of register operations that depend on each value, and on any change.
#[derive(Default)]
struct Needs {
    values: HashMap<Value, i64>,
    changes: i64,
}

impl Needs {
    /// Adds `by` operations with this action. `by` is negative to remove them.
    fn change(&mut self, action: &Action, by: i64) {
        match observed(action) {
            Some(value) => *self.values.entry(value).or_default() += by,
            None => self.changes += if is_constraint(action) { by } else { 0 },
        }
    }

    /// Whether one of the operations may depend on `action`.
    fn has(&self, action: &Action) -> bool {
        let is_seen = |value| self.values.get(&value).is_some_and(|count| *count > 0);
        (self.changes > 0 && !is_observer(action)) || written(action).is_some_and(is_seen)
    }
}

/// Whether the result of `action` only excludes a value, and names none.
fn is_constraint(action: &Action) -> bool {
    matches!(action, Action::Cas { seen: Seen::NotOld, .. })
}

/// The value after `action`. `None` if it depends on the value before.
pub(super) fn state_after(action: &Action) -> Option<Value> {
    written(action).or_else(|| observed(action))
}

/// The history up to `end`. Operations that complete later count as indeterminate. A prefix of a
/// linearizable history is linearizable.
pub(super) fn prefix(operations: &[Operation], end: Rank) -> Vec<Evidence> {
    let known = operations.iter().take_while(|operation| operation.invoke < end);
    let known = known.map(|&operation| Evidence::plain(operation));
    known.filter_map(|one| one.as_optional_if(|op| op.complete > end)).collect()
}

/// The suffix of the history `whole` that starts with the state that the operation at the index
/// `anchor` showed. Operations that completed before it are gone; those concurrent with it may take
/// effect before or after it.
fn from(whole: &[Evidence], anchor: usize) -> Vec<Evidence> {
    let begin = whole[anchor].counts_as;
    let later = whole.iter().enumerate().filter(|(_, one)| one.counts_as.complete > begin.invoke);
    let later = later.filter_map(|(index, &one)| {
        if index != anchor {
            return one.as_optional_if(|op| op.invoke < begin.complete);
        }
        let mut one = one;
        one.counts_as.action = Action::Write(state_after(&begin.action)?);
        Some(one)
    });
    later.collect()
}

impl Evidence {
    /// Converts the operation to an indeterminate one if `is_optional` returns true. `None` for an
    /// observer, which then constrains nothing.
    fn as_optional_if(mut self, is_optional: impl Fn(&Operation) -> bool) -> Option<Evidence> {
        if is_optional(&self.counts_as) {
            if is_observer(&self.counts_as.action) {
                return None;
            }
            self.counts_as.complete = Rank::NEVER;
        }
        Some(self)
    }
}
