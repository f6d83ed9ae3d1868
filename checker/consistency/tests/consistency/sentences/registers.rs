//! The claims about registers.

use fastrand::Rng;
use quorate_consistency::explain::{Explainer, narrow_to_missed_writes};
use quorate_consistency::history::{Action, Fault, History, Operation, Rank, Seen, Value};
use quorate_consistency::linearizability::{
    Bounds, Cause, Evidence, Verdict, Violation, check, observed,
};
use stateright::semantics::SequentialSpec;

use super::{Claims, Step, assert_true_claims, has_order};
use crate::oracle::{Key, spelt};
use crate::random::{self, Shape};

/// The distance between the ranks of a drawn history. It leaves a rank for each operation.
const SPACING: u32 = 16;

#[test]
fn explanations_are_true_of_the_whole_history() {
    assert_true_claims(80_000, |random| {
        let history = draw(random);
        let key = &history.keys[0];
        let verdict = check(key, &history.values, Value::MISSING, &Bounds::default());
        let mut claims = Claims::default();
        if let Verdict::Invalid { mut violations, .. } = verdict.expect("its proof is right") {
            // The library returns them as they are; `checker verify` narrows them.
            let found = violations.clone();
            narrow_to_missed_writes(&history, key, Value::MISSING, &mut violations);
            violations.retain(|violation| !found.contains(violation));
            for violation in found.iter().chain(&violations) {
                Case { history: &history, violation }.check(&mut claims);
            }
        }
        claims
    });
}

/// Draws a history of one key that is missing at first, with wrong results, slow calls and faults.
fn draw(random: &mut Rng) -> History {
    let shape = Shape {
        indeterminate_permille: [0, 50, 150][random.usize(..3)],
        values: [0, 2, 3, 5][random.usize(..4)],
        reads_percent: 40,
        cas_percent: [0, 20, 40][random.usize(..3)],
        deletes_percent: [0, 10][random.usize(..2)],
        appends_percent: [0, 0, 0, 0, 10][random.usize(..5)],
        not_old: random.u8(..4) == 0,
        crowded: random.u8(..4) == 0,
        ..Shape::register(random.usize(3..14), random.usize(1..5))
    };
    let mut history = History::default();
    let mut key = random::legal(&shape, Value::MISSING, &mut history.values, random);
    for _ in 0..random.usize(1..4) {
        random::corrupt(&mut key, random);
    }

    for (index, operation) in (0..).zip(&mut key.operations) {
        operation.process = index.into();
        operation.invoke.0 *= SPACING;
        if !operation.is_indeterminate() {
            let delay = if random.u8(..6) == 0 { random.u32(..12) } else { 0 };
            operation.complete.0 = (operation.complete.0 + delay) * SPACING + 1 + index;
        }
    }
    if random.bool() {
        let before = Rank(random.u32(..2 * shape.operations as u32) * SPACING);
        history.faults.push(Fault::new(before, None, String::from("kill")));
    }
    history.keys.push(key);
    history
}

struct Case<'a> {
    history: &'a History,
    violation: &'a Violation,
}

impl Case<'_> {
    fn check(&self, claims: &mut Claims) {
        let Violation { cause, evidence, offending, .. } = self.violation;
        let is_witnessed =
            |part: &Evidence| part.shown_by.is_none_or(|by| self.is_seen_by(part, &evidence[by]));
        // These sentences accuse several operations alike.
        let is_of_all = matches!(cause, Cause::CasCycle | Cause::DoubleCas);
        let all = [
            ("no omitted write explains it", !self.is_possible(None)),
            ("the accused result matters", is_of_all || self.is_possible(Some(*offending))),
            ("its cause applies", self.has_its_cause()),
            ("no later operation found the lost value", self.is_loss_true()),
            ("seen by", evidence.iter().all(is_witnessed)),
        ];
        claims.violations += 1;
        for (claim, holds) in all {
            if !holds {
                claims.wrong.insert(format!("{}: {claim}", cause.name()), self.describe());
            }
        }
    }

    /// Whether the counterexample has a legal order if any of the omitted writes take effect, each
    /// in its time. `excused`: an operation of the counterexample whose result does not count.
    fn is_possible(&self, excused: Option<usize>) -> bool {
        let step = |operation: &Operation, is_optional| {
            let Operation { invoke, complete, action, .. } = spelt(operation, &self.history.values);
            Step { invoke, complete, is_optional, action }
        };
        let evidence = &self.violation.evidence;
        let mut steps = Vec::new();
        for operation in self.operations() {
            let listed = evidence.iter().position(|part| part.operation == *operation);
            if let Some(index) = listed.filter(|&index| Some(index) != excused) {
                steps.push(step(&evidence[index].counts_as, false));
            } else if let Some(value) = written(operation) {
                steps.push(step(&Operation { action: Action::Write(value), ..*operation }, true));
            } else if let Action::Append(_) = operation.action {
                steps.push(step(operation, true));
            }
        }
        has_order(Key(None), &steps, Key::invoke)
    }

    fn has_its_cause(&self) -> bool {
        let Violation { cause, evidence, offending, conflicting } = self.violation;
        let accused = &evidence[*offending].operation;
        let other = conflicting.map(|index| &evidence[index].operation);
        let Some(value) = observed(&accused.action) else {
            let is_mismatch = matches!(accused.action, Action::Cas { .. });
            return *cause == Cause::NoOrder && is_mismatch;
        };
        match (cause, other) {
            (Cause::Phantom | Cause::Aborted, _) => self.sources(value, Rank::NEVER) == 0,
            (Cause::FromTheFuture, Some(other)) => {
                let is_writer = written(other) == Some(value);
                accused.complete < other.invoke
                    && (!is_writer || self.sources(value, accused.complete) == 0)
            }
            (Cause::Stale, Some(other)) => {
                other.complete < accused.invoke && state_after(other) != Some(value)
            }
            (Cause::WentBack, Some(other)) => {
                other.invoke < accused.complete && state_after(other) != Some(value)
            }
            (Cause::LostWrite, Some(other)) => {
                let is_unseen = |new| self.found(new, other.invoke).next().is_none();
                other.complete < accused.invoke && written(other).is_some_and(is_unseen)
            }
            (Cause::DoubleCas, Some(other)) => {
                let are_changes = written(accused).is_some() && written(other).is_some();
                let end = accused.complete.min(other.complete);
                are_changes
                    && observed(&other.action) == Some(value)
                    && self.sources(value, end) > 0
            }
            (Cause::Interleaved, Some(other)) => {
                let mut values = [value].into_iter().chain(state_after(other));
                values.all(|value| self.sources(value, Rank::NEVER) <= 1)
            }
            (Cause::Contradiction, _) => {
                matches!(accused.action, Action::Cas { old, seen, .. } if seen == Seen::Current(old))
            }
            (Cause::CasCycle, _) => self.sources(value, accused.complete) <= 1,
            (Cause::NoOrder, _) => !accused.is_indeterminate(),
            (_, None) => false,
        }
    }

    /// An operation after the accused one may find the lost value only if it was written again.
    fn is_loss_true(&self) -> bool {
        let Some(value) = self.explainer().lost_value(self.violation) else { return true };
        let accused = &self.violation.evidence[self.violation.offending].operation;
        let is_written_again = |reader: &Operation| {
            let mut writes = self.writes(value);
            writes.any(|write| accused.invoke <= write.invoke && write.invoke < reader.complete)
        };
        self.writes(value).next().is_some()
            && self.found(value, accused.invoke).all(is_written_again)
    }

    fn is_seen_by(&self, writer: &Evidence, observer: &Evidence) -> bool {
        let Some(value) = written(&writer.operation) else { return false };
        let has_happened = !observer.operation.is_indeterminate() || observer.shown_by.is_some();
        let sources = self.possible_sources(value, &observer.operation);
        has_happened
            && observed(&observer.operation.action) == Some(value)
            && writer.operation.invoke < observer.operation.complete
            && sources.iter().all(|source| *source == Some(&writer.operation))
    }

    /// The operations from which `observer` may have `value`. `None` stands for the initial value.
    fn possible_sources(&self, value: Value, observer: &Operation) -> Vec<Option<&Operation>> {
        let is_overwritten = |source: &Option<&Operation>| {
            self.operations().any(|other| {
                source.is_none_or(|write| write.complete < other.invoke)
                    && other.complete < observer.invoke
                    && state_after(other).is_some_and(|left| left != value)
            })
        };
        let writes = self.operations().filter(|write| self.may_write(write, value));
        let writes = writes.filter(|write| write.invoke < observer.complete).map(Some);
        let sources = writes.chain((value == Value::MISSING).then_some(None));
        sources.filter(|source| !is_overwritten(source)).collect()
    }

    /// The operations that were invoked after `start`, and certainly found `value`.
    fn found(&self, value: Value, start: Rank) -> impl Iterator<Item = &Operation> {
        let is_read = |new| {
            let mut reads = self.operations().filter(|read| !read.is_indeterminate());
            reads.any(|read| observed(&read.action) == Some(new))
        };
        let is_only_source = move |new| self.sources(new, Rank::NEVER) == 1 && is_read(new);
        self.operations().filter(move |operation| {
            operation.invoke > start
                && observed(&operation.action) == Some(value)
                && (!operation.is_indeterminate() || written(operation).is_some_and(is_only_source))
        })
    }

    /// The number of ways in which the key can get `value` before `end`, including its start.
    fn sources(&self, value: Value, end: Rank) -> usize {
        let writes = self.operations().filter(|write| self.may_write(write, value));
        writes.filter(|write| write.invoke < end).count() + usize::from(value == Value::MISSING)
    }

    fn may_write(&self, operation: &Operation, value: Value) -> bool {
        let bytes = |value| self.history.values.bytes(value).unwrap_or_default();
        match operation.action {
            Action::Append(tail) => bytes(value).ends_with(bytes(tail)),
            _ => written(operation) == Some(value),
        }
    }

    fn writes(&self, value: Value) -> impl Iterator<Item = &Operation> {
        self.operations().filter(move |operation| written(operation) == Some(value))
    }

    fn operations(&self) -> impl Iterator<Item = &Operation> {
        self.history.keys[0].operations.iter()
    }

    fn explainer(&self) -> Explainer<'_> {
        Explainer { history: self.history, key: &self.history.keys[0] }
    }

    /// The sentence and all operations, with the rows of the counterexample beside them.
    fn describe(&self) -> String {
        let explainer = self.explainer();
        let rows = explainer.rows(self.violation);
        let mut text = explainer.sentence(self.violation);
        for operation in self.operations() {
            let Operation { process, invoke, complete, .. } = operation;
            let call = explainer.call(operation);
            let result = explainer.result(operation);
            text += &format!("\n{process}: {invoke}..{complete} {call}: {result}");
            if let Some(row) = rows.iter().find(|row| row.invoke == *invoke) {
                text += &format!("    listed: {}", row.result);
            }
        }
        text
    }
}

fn written(operation: &Operation) -> Option<Value> {
    match operation.action {
        Action::Write(value) => Some(value),
        Action::Cas { old, new, seen: Seen::Matched } if old != new => Some(new),
        _ => None,
    }
}

fn state_after(operation: &Operation) -> Option<Value> {
    written(operation).or(observed(&operation.action))
}
