//! Checks objects that promise less than linearizability, as the checkers of Jepsen and Maelstrom do.
//!
//! The rules count elements, so a valid history has no order as a proof.
//!
//! A history has too little information, and is vacuous, in these cases:
//!
//! - `eventual-register`: no operation returns a value.
//! - `set-full`, `g-set`, `broadcast`, `set-final`: the last read returns no element.
//! - `total-queue`: nothing was dequeued, or an indeterminate `drain` may have taken the missing
//!   elements.
//! - `at-least-once`: the same, or no `drain` follows a missing element.
//! - `counter-bounds`: no read completed.
//! - `pn-counter`, `g-counter`: no read is final. If no read is marked `:final? true`, a read is
//!   final if it follows all adds and is the last operation of its process.
//! - `unique-ids`: `generate` returned fewer than two values.
//! - `echo`: no `echo` completed.
//! - `kafka`: no poll returned a message.
//! - `watch`: no watcher received an event.

use std::collections::BTreeMap;

use super::causes::{Cause, Causes};
use super::counter::{self, Counter, settled};
use super::decide::{Verdict, Violation, check_by, check_function};
use super::rules::VIOLATIONS_MAX;
use crate::bounds::{Bounds, Unproven};
use crate::history::objects::{Data, Done, Function, ObjectHistory};
use crate::history::{Operation, Rank, Value, Values};
use crate::row::Row;

mod echo;
mod finals;
mod ids;
mod kafka;
mod queue;
mod set;
mod watch;

pub use finals::{FinalPhase, Finals, final_reads};

/// What an object promises, if that is less than linearizability.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Weak {
    /// An element may appear late, but the final reads and the read that is invoked last have all known ones.
    SetFull,
    /// As [`Weak::SetFull`], but a read may return a message twice.
    Broadcast,
    /// The read that completes last has all added elements.
    SetFinal,
    /// Each enqueued element is dequeued at least once, in any order.
    TotalQueue,
    /// As [`Weak::TotalQueue`], but an element is lost only if no unknown outcome explains its absence.
    AtLeastOnce,
    /// Each read is between the least and the most that the adds allow.
    CounterBounds,
    /// The final reads return the sum of the adds.
    PnCounter,
    /// No id is generated twice.
    UniqueIds,
    /// Watchers get all changes in the order of their revisions, but may lag.
    Watch,
    /// Each result is its argument.
    Echo,
    /// Logs whose polls may lag, but lose, skip and reorder no message.
    Kafka,
}

/// Numbers of elements or reads, by their fate. The names are Jepsen's, if it has the model.
pub type Tally = BTreeMap<&'static str, u64>;

/// The result of [`Weak::check`].
#[non_exhaustive]
pub struct Tallied {
    /// The verdict, with the first violations.
    pub verdict: Result<Verdict, Unproven>,
    /// The violations that the verdict omits.
    pub omitted: Causes,
    /// The numbers that Jepsen reports.
    pub tally: Tally,
    /// Whether the history lacks the results that could show the promise to be kept.
    pub is_vacuous: bool,
    /// For each stable element of a set: the completion since which it is known, and the invocation of the last
    /// read that lacks it. `None` if no such read came later.
    pub lags: Vec<Option<(Rank, Rank)>>,
}

impl Weak {
    /// The name in the command line.
    pub fn name(self) -> &'static str {
        match self {
            Weak::SetFull => "set-full",
            Weak::Broadcast => "broadcast",
            Weak::SetFinal => "set-final",
            Weak::TotalQueue => "total-queue",
            Weak::AtLeastOnce => "at-least-once",
            Weak::CounterBounds => "counter-bounds",
            Weak::PnCounter => "pn-counter",
            Weak::UniqueIds => "unique-ids",
            Weak::Watch => "watch",
            Weak::Echo => "echo",
            Weak::Kafka => "kafka",
        }
    }

    /// Its other names, most of them from elle-cli and Maelstrom.
    pub const fn aliases(self) -> &'static [&'static str] {
        match self {
            Weak::SetFull => &["jepsen-set-full", "g-set", "eventual"],
            Weak::SetFinal => &["jepsen-set"],
            Weak::TotalQueue => &["jepsen-total-queue"],
            Weak::CounterBounds => &["jepsen-counter"],
            Weak::PnCounter => &["g-counter"],
            _ => &[],
        }
    }

    /// The models for the operations of a `set`, a `queue` or a `counter`.
    pub fn of_object(object: &str) -> &'static [Weak] {
        match object {
            "set" => &[Weak::SetFull, Weak::SetFinal],
            "queue" => &[Weak::AtLeastOnce, Weak::TotalQueue],
            "counter" => &[Weak::CounterBounds, Weak::PnCounter],
            _ => &[],
        }
    }

    /// Whether only the final reads must show all writes.
    pub fn allows_lag(self) -> bool {
        matches!(self, Weak::SetFull | Weak::SetFinal | Weak::Broadcast | Weak::PnCounter)
    }

    /// `initial`: the first value of a counter. Fails with the rank of an event that does not fit the object,
    /// and the reason.
    pub fn check(
        self,
        history: &ObjectHistory,
        values: &Values,
        initial: i128,
        finals: &Finals,
        bounds: &Bounds,
    ) -> Result<Tallied, (Rank, String)> {
        let functions: &[Function] = match self {
            Weak::TotalQueue | Weak::AtLeastOnce => {
                &[Function::Enqueue, Function::Dequeue, Function::Drain]
            }
            Weak::UniqueIds => &[Function::Generate, Function::Read],
            Weak::Echo => &[Function::Echo],
            Weak::Watch => &[Function::Change, Function::Watch],
            Weak::Kafka => &[Function::Send, Function::Poll, Function::Assign, Function::Crash],
            _ => &[Function::Add, Function::Read],
        };
        let mut all = history.operations.iter().chain(&history.failed);
        all.try_for_each(|operation| check_function(operation, functions))?;
        let (violations, omitted, tally, lags) = Default::default();
        let mut found = Found { values, finals, violations, omitted, tally, lags };
        let is_vacuous = match self {
            Weak::SetFull | Weak::Broadcast | Weak::SetFinal => {
                set::check(self, history, &mut found)?
            }
            Weak::TotalQueue | Weak::AtLeastOnce => queue::check(self, history, &mut found)?,
            Weak::UniqueIds => ids::check(history, &mut found),
            Weak::Watch => watch::check(history, &mut found)?,
            Weak::Echo => echo::check(history, &mut found),
            Weak::Kafka => kafka::check(history, &mut found)?,
            Weak::CounterBounds | Weak::PnCounter => {
                return self.check_counter(history, values, Counter(initial), finals, bounds);
            }
        };
        let Found { violations, omitted, tally, lags, .. } = found;
        let verdict = if violations.is_empty() {
            Verdict::Valid { witness: None }
        } else {
            Verdict::Invalid { violations, omitted: omitted.values().sum() }
        };
        Ok(Tallied { verdict: Ok(verdict), omitted, tally, is_vacuous, lags })
    }

    fn check_counter(
        self,
        history: &ObjectHistory,
        values: &Values,
        initial: Counter,
        finals: &Finals,
        bounds: &Bounds,
    ) -> Result<Tallied, (Rank, String)> {
        let is_known = finals.are_missing || !finals.reads.is_empty();
        let finals = if is_known { finals.reads.clone() } else { finals::inferred(history) };
        let finals =
            (self == Weak::PnCounter).then(|| Vec::from_iter(finals.iter().map(|at| at.0.into())));
        let mut omitted = Causes::new();
        let verdict = check_by(initial, history, values, bounds, &mut omitted, |calls| {
            finals
                .as_ref()
                .map_or_else(|| counter::within_bounds(calls), |at| settled::decide(calls, at))
        })?;
        let (name, count) = match finals {
            Some(finals) => ("final-reads", finals.len()),
            None => ("reads", completed(history, Function::Read).count()),
        };
        let tally = Tally::from([(name, count as u64)]);
        Ok(Tallied { verdict, omitted, tally, is_vacuous: count == 0, lags: Vec::new() })
    }
}

type Recorded = Operation<Done>;

/// What the rules have found so far.
struct Found<'a> {
    values: &'a Values,
    finals: &'a Finals,
    lags: Vec<Option<(Rank, Rank)>>,
    violations: Vec<Violation>,
    omitted: Causes,
    tally: Tally,
}

impl Found<'_> {
    fn count(&mut self, name: &'static str, count: usize) {
        *self.tally.entry(name).or_default() += count as u64;
    }

    /// Adds a violation. The last of `operations` contradicts the others. For a loss, the first one is the
    /// lost write.
    fn violation(&mut self, cause: Cause, sentence: String, mut operations: Vec<Row>) {
        // Many violations with one cause must not hide another cause.
        let is_listed = |listed: &Violation| listed.cause == cause;
        if self.violations.len() >= VIOLATIONS_MAX && self.violations.iter().any(is_listed) {
            *self.omitted.entry(cause).or_default() += 1;
            return;
        }
        let is_loss = matches!(cause, Cause::LostElement | Cause::LostWrite | Cause::UnseenWrite);
        let missed_write = is_loss.then(|| operations[0].invoke);
        let last = operations.last().map(|row| row.invoke);
        operations.sort_by_key(|row| row.invoke);
        operations.dedup_by_key(|row| row.invoke);
        let offending = operations.iter().position(|row| Some(row.invoke) == last).unwrap_or(0);
        let violation = Violation::new(cause, sentence, operations, offending);
        self.violations.push(Violation { missed_write, ..violation });
    }
}

fn row(operation: &Recorded, call: impl Into<String>, result: impl Into<String>) -> Row {
    let &Operation { process, invoke, complete, .. } = operation;
    let result = if operation.is_indeterminate() { String::from("?") } else { result.into() };
    Row { process, invoke, complete, call: call.into(), result }
}

fn completed(history: &ObjectHistory, function: Function) -> impl Iterator<Item = &Recorded> {
    let operations = history.operations.iter();
    operations.filter(move |one| one.action.function == function && !one.is_indeterminate())
}

/// The element that `operation` adds or enqueues.
fn element(operation: &Recorded) -> Result<Value, (Rank, String)> {
    match operation.action.data {
        Data::One(element) => Ok(element),
        _ => Err((operation.invoke, super::rules::unexpected(&operation.action, "an element"))),
    }
}
