//! Limits the claims of a violation to those that hold in the whole history.
//!
//! A counterexample omits operations. So a value may be unique or unseen in it, but not in the history.

use std::cell::OnceCell;

use hashbrown::HashMap;

use super::counterexample::state_after;
use super::spec::{observed, written};
use super::verdict::{Cause, Evidence, Violation};
use crate::history::{Action, Operation, Rank, Value};

/// Number of operations before a witness that are searched for one that shows another value.
const LOOKBACK_MAX: usize = 16;

/// The history of one key, against which claims are checked.
pub(super) struct Claims<'a> {
    operations: &'a [Operation],
    initial: Value,
    /// Computed for the first violation that needs it.
    uses: OnceCell<Uses>,
}

/// When the operations of a key wrote and found each value.
#[derive(Default)]
struct Uses {
    writes: HashMap<Value, Writes>,
    /// The last completion of an operation that found each value.
    found: HashMap<Value, Rank>,
    has_appends: bool,
}

/// The invocations and the completions of the writes of one value, each in ascending order.
#[derive(Default)]
struct Writes {
    invocations: Vec<Rank>,
    completions: Vec<Rank>,
}

impl<'a> Claims<'a> {
    /// `operations`: all operations of the key, ordered by invocation.
    pub(super) fn new(operations: &'a [Operation], initial: Value) -> Claims<'a> {
        Claims { operations, initial, uses: OnceCell::new() }
    }

    /// Replaces a cause that claims too much, and names the witnesses of indeterminate writes.
    pub(super) fn settle(&self, violation: &mut Violation) {
        let found = observed(&violation.evidence[violation.offending].operation.action);
        let conflicting = violation.conflicting.map(|index| violation.evidence[index].operation);
        match (violation.cause, conflicting) {
            (Cause::Interleaved, Some(other)) => {
                let newer = state_after(&other.action);
                let mut values = found.into_iter().chain(newer);
                if !values.all(|value| self.has_one_source(value, None, Rank::NEVER)) {
                    drop_cause(violation);
                }
            }
            (Cause::LostWrite, Some(other)) if !self.is_unseen_write(&other) => {
                violation.cause = Cause::Stale;
            }
            (Cause::CasCycle, _) if !self.have_known_sources(&violation.evidence) => {
                drop_cause(violation);
            }
            _ => {}
        }
        self.name_witnesses(&mut violation.evidence);
    }

    /// Records for each indeterminate write an operation that certainly saw its effect, if one did.
    fn name_witnesses(&self, evidence: &mut [Evidence]) {
        let mut writers: HashMap<Value, usize> = HashMap::new();
        for (index, part) in evidence.iter_mut().enumerate() {
            part.shown_by = None;
            if part.counts_as.is_indeterminate()
                && let Some(value) = written(&part.counts_as.action)
            {
                writers.entry(value).or_insert(index);
            }
        }

        let mut by_completion = Vec::from_iter(evidence.iter().map(|part| part.operation));
        by_completion.sort_unstable_by_key(|operation| operation.complete);

        // An indeterminate compare-and-set is a witness only if it has one itself.
        let completed = |&index: &usize| !evidence[index].counts_as.is_indeterminate();
        let mut witnesses = Vec::from_iter((0..evidence.len()).rev().filter(completed));
        while let Some(index) = witnesses.pop() {
            let witness = evidence[index];
            let Some(value) = observed(&witness.counts_as.action) else { continue };
            let Some(&writer) = writers.get(&value) else { continue };
            let end = witness.operation.complete;
            let start = last_other_value(&by_completion, value, witness.operation.invoke);
            let write = evidence[writer].operation;
            let is_source = write.invoke < end && start < Some(write.complete);
            if is_source && self.has_one_source(value, start, end) {
                evidence[writer].shown_by = Some(index);
                writers.remove(&value);
                witnesses.push(writer);
            }
        }
    }

    /// Whether each value that `evidence` found can be from only one write.
    fn have_known_sources(&self, evidence: &[Evidence]) -> bool {
        evidence.iter().all(|Evidence { operation, .. }| {
            let found = observed(&operation.action);
            found.is_none_or(|value| self.has_one_source(value, None, operation.complete))
        })
    }

    /// Whether the key can have got `value` in only one way from `start` to `end`. Without a start, the
    /// initial value counts, too. Appends may build any value.
    fn has_one_source(&self, value: Value, start: Option<Rank>, end: Rank) -> bool {
        let uses = self.uses();
        let writes = uses.writes.get(&value).map_or(0, |writes| {
            let invoked = writes.invocations.partition_point(|&invoke| invoke < end);
            invoked - writes.completions.partition_point(|&complete| Some(complete) < start)
        });
        let is_initial = start.is_none() && value == self.initial;
        !uses.has_appends && writes + usize::from(is_initial) <= 1
    }

    /// Whether `operation` wrote a value that no operation can have found afterwards.
    fn is_unseen_write(&self, operation: &Operation) -> bool {
        let Some(value) = written(&operation.action) else { return false };
        self.uses().found.get(&value).is_none_or(|&last| last < operation.invoke)
    }

    fn uses(&self) -> &Uses {
        self.uses.get_or_init(|| Uses::of(self.operations))
    }
}

impl Uses {
    fn of(operations: &[Operation]) -> Uses {
        let mut uses = Uses::default();
        for operation in operations {
            uses.has_appends |= matches!(operation.action, Action::Append(_));
            if let Some(value) = written(&operation.action) {
                let writes = uses.writes.entry(value).or_default();
                writes.invocations.push(operation.invoke);
                writes.completions.push(operation.complete);
            }
            if !operation.is_indeterminate() {
                uses.add_observation(operation, operation.complete);
            }
        }
        for writes in uses.writes.values_mut() {
            writes.completions.sort_unstable();
        }

        // An indeterminate compare-and-set may have found its old value if its new one was found.
        for operation in operations.iter().rev().filter(|operation| operation.is_indeterminate()) {
            if let Some(&end) = written(&operation.action).and_then(|new| uses.found.get(&new)) {
                uses.add_observation(operation, end);
            }
        }
        uses
    }

    fn add_observation(&mut self, operation: &Operation, end: Rank) {
        if let Some(value) = observed(&operation.action) {
            let last = self.found.entry(value).or_insert(end);
            *last = end.max(*last);
        }
    }
}

/// Claims only that there is no order. That accuses a result, so the offending operation must have one.
fn drop_cause(violation: &mut Violation) {
    violation.cause = Cause::NoOrder;
    let evidence = &violation.evidence;
    if evidence[violation.offending].counts_as.is_indeterminate() {
        let has_result = |part: &Evidence| {
            !part.counts_as.is_indeterminate() && observed(&part.counts_as.action).is_some()
        };
        let results = (0..evidence.len()).filter(|&index| has_result(&evidence[index]));
        let last = results.max_by_key(|&index| evidence[index].counts_as.complete);
        violation.offending = last.unwrap_or(violation.offending);
        violation.conflicting = None;
    }
}

/// The last invocation of an operation that completed before `moment`, and left another value than
/// `value`. Writes that completed before it were overwritten. `operations`: ordered by completion.
fn last_other_value(operations: &[Operation], value: Value, moment: Rank) -> Option<Rank> {
    let count = operations.partition_point(|operation| operation.complete < moment);
    let recent = operations[..count].iter().rev().take(LOOKBACK_MAX);
    let others =
        recent.filter(|other| state_after(&other.action).is_some_and(|left| left != value));
    others.map(|other| other.invoke).max()
}
