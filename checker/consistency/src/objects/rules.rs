//! The rules of an object: they decide a history without a search, if they can.

use std::time::Instant;

use super::causes::Cause;
use crate::bounds::{Bounds, Undecided};
use crate::history::objects::{Data, Done, Function, ObjectHistory};
use crate::history::{Operation, Values};
use crate::model::{Call, Specification};
use crate::specification::SequentialSpec;

/// An operation of an object, with its result and times.
pub(super) type CallOf<S> = Call<<S as SequentialSpec>::Op, <S as SequentialSpec>::Ret>;

/// Operations with their results, without times.
pub(super) type Results<S> = Vec<(<S as SequentialSpec>::Op, <S as SequentialSpec>::Ret)>;

/// The result of the rules of an object.
pub(super) enum Decision<S: SequentialSpec> {
    /// This order, which contains the indexes of calls, is legal. `None`: each part of the object
    /// has its own order.
    Legal(Option<Vec<u32>>),
    /// No order is legal. The most important contradictions come first.
    Impossible(Vec<Contradiction<S>>),
    /// [`Object::has_order`] finds no order of a prefix of the calls, and none of a part of that prefix. No
    /// rule names the reason.
    WithoutOrder { prefix: Vec<CallOf<S>>, part: Vec<CallOf<S>> },
    /// The rules cannot decide this history.
    Open,
    /// A search that is made for this object exceeded a bound.
    Unknown(Undecided),
}

impl<S: SequentialSpec> Decision<S> {
    /// The decision of rules that give no order.
    pub(super) fn of(found: Vec<Contradiction<S>>) -> Decision<S> {
        if found.is_empty() { Decision::Legal(None) } else { Decision::Impossible(found) }
    }
}

/// Results that contradict each other.
pub(super) struct Contradiction<S: SequentialSpec> {
    pub cause: Cause,
    /// The violation in one sentence.
    pub sentence: String,
    /// The calls that prove it. The last one does not fit the others. Results may be reduced to the
    /// parts that matter.
    pub calls: Vec<CallOf<S>>,
    /// The invocation of the write that the last call lacks, if that is the violation.
    pub missed_write: Option<u64>,
    /// The element that was returned although its insertion has failed.
    pub failed_element: Option<crate::history::Value>,
}

impl<S: SequentialSpec<Op: Clone, Ret: Clone>> Contradiction<S> {
    pub(super) fn new(cause: Cause, sentence: String, calls: Vec<CallOf<S>>) -> Contradiction<S> {
        Contradiction { cause, sentence, calls, missed_write: None, failed_element: None }
    }

    /// Creates a contradiction between `calls` that no rule names.
    pub(super) fn without_order(mut calls: Vec<CallOf<S>>) -> Contradiction<S> {
        // Without the result of the call that completed last, there is an order.
        calls.sort_by_key(|call| call.completed.as_ref().map(|(at, _)| *at));
        let sentence = String::from("no order of these operations explains their results");
        Contradiction::new(Cause::NoOrder, sentence, calls)
    }
}

/// An object of which histories can be checked. Its default is the usual state before the first
/// operation.
pub(super) trait Object: Specification + Default {
    const FUNCTIONS: &'static [Function];

    /// Once the listed violations have this many calls, further ones are only counted.
    const LISTED_CALLS_MAX: usize = usize::MAX;

    /// Converts `operation`, which is part of `history`, to the calls that it stands for, with
    /// their results. There are none if it shows nothing. Fails with a description if the operation
    /// does not fit this object.
    fn calls(
        operation: &Operation<Done>,
        history: &ObjectHistory,
        values: &Values,
    ) -> Result<Results<Self>, String>;

    /// Applies the rules of the object to a history.
    fn decide(history: &Calls<'_, Self>) -> Decision<Self>;

    /// Whether `calls`, which are sorted by invocation, have a legal order, by a search that is made
    /// for this object. `None` if there is no such search, or if it gives up.
    fn has_order(_calls: &[CallOf<Self>]) -> Option<bool> {
        None
    }

    /// A legal order of `calls`, as their indexes, by the same search. `None` if it finds none.
    fn order(_calls: &[CallOf<Self>]) -> Option<Vec<u32>> {
        None
    }

    /// Formats this state. `None` if it has no short text.
    fn describe_state(&self, _values: &Values) -> Option<String> {
        None
    }

    /// Formats an operation and its result.
    fn describe(op: &Self::Op, ret: &Self::Ret, values: &Values) -> [String; 2];

    /// Describes what the result of `call` lacks, given the other calls of its contradiction. The
    /// text follows the result. Empty if the result shows its fault by itself.
    fn describe_lack(_call: &CallOf<Self>, _all: &[CallOf<Self>], _values: &Values) -> String {
        String::new()
    }
}

/// The history of one object.
pub(super) struct Calls<'a, S: SequentialSpec> {
    /// The calls that happened or may have happened, ordered by invocation.
    pub all: Vec<CallOf<S>>,
    /// Operations that definitely did not happen.
    pub failed: Vec<S::Op>,
    pub values: &'a Values,
    /// The state before the first operation.
    pub initial: S,
    pub bounds: &'a Bounds,
    /// The end of the time in `bounds`, which all steps of the check share.
    pub deadline: Option<Instant>,
}

impl<S: Object> Calls<'_, S> {
    /// Whether the deadline has passed.
    pub(super) fn is_late(&self) -> bool {
        self.deadline.is_some_and(|end| Instant::now() > end)
    }

    /// The client of the call at `at`, in a sentence.
    pub(super) fn who(&self, at: usize) -> impl std::fmt::Display {
        self.values.who(self.all[at].process)
    }

    /// Creates a contradiction between the calls at the indexes `places`. The last call does not
    /// fit the others.
    pub(super) fn contradiction(
        &self,
        cause: Cause,
        sentence: String,
        places: Vec<usize>,
    ) -> Contradiction<S> {
        Contradiction::new(cause, sentence, self.at(places))
    }

    /// Returns the calls at the indexes `places`, each once. The last call stays the last one.
    pub(super) fn at(&self, mut places: Vec<usize>) -> Vec<CallOf<S>> {
        let last = places.pop();
        places.sort_unstable();
        places.dedup();
        places.retain(|place| Some(*place) != last);
        places.extend(last);
        places.into_iter().map(|place| self.all[place].clone()).collect()
    }

    /// The time at which the call at the index `at` completed; the maximum if its outcome is
    /// unknown.
    pub(super) fn end(&self, at: usize) -> u64 {
        self.all[at].completed.as_ref().map_or(u64::MAX, |(end, _)| *end)
    }

    /// Names the call at the index `at` in a sentence, such as `process 3's read`.
    pub(super) fn name(&self, at: usize, function: &str) -> String {
        format!("process {}'s {function}", self.who(at))
    }
}

/// Maximum number of violations that are listed for one object. Further ones are only counted,
/// without a proof.
pub(super) const VIOLATIONS_MAX: usize = 16;

/// The error of [`Object::calls`] for an operation with other data than `expected`.
pub(super) fn unexpected(done: &Done, expected: &str) -> String {
    let found = match &done.data {
        Data::Nil => "nil",
        Data::One(_) => "a single value",
        Data::Many(_) => "a list",
        Data::Map(_) => "a map",
    };
    let function = done.function.name();
    format!(
        "the value of {function} is {found}; record {expected} there, or choose another --model"
    )
}
