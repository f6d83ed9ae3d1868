//! Checks histories of any object against its specification.
//!
//! Implement [`SequentialSpec`] for the state of the object, record each operation as a [`Call`],
//! and pass them to [`check`]. The front page of `quorate-consistency` has an example.
//!
//! With the feature `stateright`, the specification in a stateright model of a system also checks
//! histories that were recorded from the real system.

use std::collections::HashMap;
use std::fmt::{self, Debug};
use std::hash::Hash;
use std::time::Instant;

use quorate_terminal::counted;

use crate::history::{self, Operation};
use crate::linearizability::proof::{check_witness, has_order};
use crate::linearizability::search::{Outcome, search};
use crate::linearizability::spec::{Spec, State};
use crate::linearizability::{Bounds, Undecided, Unproven};
pub use crate::specification::SequentialSpec;

/// A specification whose states, operations and results can be compared. All such types
/// implement this trait.
pub trait Specification:
    SequentialSpec<Op: Comparable, Ret: Comparable> + Clone + PartialEq + Hash
{
}

impl<S> Specification for S where
    S: SequentialSpec<Op: Comparable, Ret: Comparable> + Clone + PartialEq + Hash
{
}

/// The traits that an operation and a result of a [`Specification`] must implement.
pub trait Comparable: Clone + PartialEq + Hash + Debug {}

impl<T: Clone + PartialEq + Hash + Debug> Comparable for T {}

/// One operation with its recorded result. Times are ticks of one clock that all clients share.
#[derive(Clone, PartialEq, Debug)]
pub struct Call<O, R> {
    /// The client that made the call. The verdict does not depend on it.
    pub process: u64,
    /// The operation.
    pub op: O,
    /// The time at which the client sent the operation.
    pub invoked: u64,
    /// The time at which the client received the result, and the result. `None` if the call is
    /// indeterminate: it may take effect at any time after `invoked`, or never.
    pub completed: Option<(u64, R)>,
}

/// The verdict on one object, from [`check`].
#[derive(Clone, PartialEq, Debug)]
pub enum Verdict<O, R> {
    /// The object is linearizable: this order of the calls explains all results. It lacks
    /// indeterminate calls that never took effect.
    Valid(Vec<Call<O, R>>),
    /// The object is not linearizable: no legal order explains these calls.
    Invalid(Vec<Call<O, R>>),
    /// The search exceeded a bound.
    Unknown(Undecided),
}

/// Checks whether the `calls` of one object, in any order, are linearizable. Check each key of a
/// map as an object of its own.
/// `initial`: the object before the first call.
/// Fails if the proof of the verdict is wrong, which is a bug of the checker.
/// Panics if a call completes before its invocation.
pub fn check<S: Specification>(
    calls: impl IntoIterator<Item = Call<S::Op, S::Ret>>,
    initial: S,
    bounds: &Bounds,
) -> Result<Verdict<S::Op, S::Ret>, Unproven> {
    let started = Instant::now();
    let rest = || {
        let time = bounds.time.map(|time| time.saturating_sub(started.elapsed()));
        Bounds { time, ..*bounds }
    };
    let mut calls: Vec<_> = calls.into_iter().collect();
    calls.sort_by_key(|call| call.invoked);
    let mut states = States::new(initial.clone());
    let stuck = match states.search(&calls, bounds) {
        Outcome::Linearizable(order) => {
            check_order(initial, &calls, &order).map_err(|wrong| Unproven {
                claim: format!("valid, but in the witness {wrong}"),
            })?;
            let order = order.iter().map(|&at| calls[at as usize].clone());
            return Ok(Verdict::Valid(order.collect()));
        }
        Outcome::Undecided(undecided) => return Ok(Verdict::Unknown(undecided)),
        Outcome::Impossible(stuck) => stuck as usize,
    };
    // The history up to this completion is already impossible, unless the search used results that
    // were returned later.
    let (end, _) = *calls[stuck].completed.as_ref().expect("an indeterminate call always fits");
    let mut known = prefix(&calls, end);
    if !states.are_impossible(&known, &rest()) {
        let used = calls.iter().filter(|call| call.invoked <= end);
        let last = used.filter_map(|call| call.completed.as_ref().map(|(at, _)| *at)).max();
        known = prefix(&calls, last.expect("the search was stuck at a completion"));
    }
    let mut calls = known;
    drop_observers(&mut calls, &mut states, rest);
    if is_refuted(initial, &calls) {
        return Err(Unproven {
            claim: format!("impossible, but there is a legal order of {calls:?}"),
        });
    }
    Ok(Verdict::Invalid(calls))
}

impl<O, R> Verdict<O, R> {
    /// Whether the object is linearizable. False if the verdict is unknown.
    pub fn is_valid(&self) -> bool {
        matches!(self, Verdict::Valid(_))
    }
}

/// Prints the verdict. Of a long counterexample, prints the end, which has the contradiction.
impl<O: Debug, R: Debug> fmt::Display for Verdict<O, R> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        const CALLS_MAX: usize = 24;
        let calls = match self {
            Verdict::Valid(_) => return write!(f, "valid"),
            Verdict::Unknown(undecided) => return write!(f, "unknown: {undecided}"),
            Verdict::Invalid(calls) => calls,
        };
        write!(f, "invalid: no order of these operations explains their results")?;
        // The call that completed last may have been invoked long before the others.
        let end = |&at: &usize| calls[at].completed.as_ref().map(|(end, _)| *end);
        let last = (0..calls.len()).max_by_key(end);
        let omitted = calls.len().saturating_sub(CALLS_MAX);
        let slow = last.filter(|&last| last < omitted);
        match omitted - usize::from(slow.is_some()) {
            0 => {}
            count => write!(f, "\n  {} left out", counted(count as u64, "earlier operation"))?,
        }
        let mut shown = slow.into_iter().chain(omitted..calls.len());
        shown.try_for_each(|at| write!(f, "\n  {}", calls[at]))
    }
}

impl<O: Debug, R: Debug> fmt::Display for Call<O, R> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Call { process, op, invoked, completed } = self;
        let (end, result) = match completed {
            Some((end, ret)) => (end.to_string(), format!("{ret:?}")),
            None => (String::new(), String::from("?")),
        };
        write!(f, "{invoked:>8}..{end:<8} process {process:<4} {op:?} -> {result}")
    }
}

/// The history up to `end`. Calls that complete later count as indeterminate.
pub(crate) fn prefix<O: Clone, R: Clone>(calls: &[Call<O, R>], end: u64) -> Vec<Call<O, R>> {
    let mut known: Vec<_> = calls.iter().filter(|call| call.invoked <= end).cloned().collect();
    for call in &mut known {
        call.completed.take_if(|(at, _)| *at > end);
    }
    known
}

/// Removes calls that never change the object, as long as the others are impossible without them.
/// This is sound: a legal order of all calls would also be one of the remaining calls.
/// `rest`: returns the bounds that are left for another search.
fn drop_observers<S: Specification>(
    calls: &mut Vec<Call<S::Op, S::Ret>>,
    states: &mut States<S>,
    rest: impl Fn() -> Bounds,
) {
    const CALLS_MAX: usize = 1_000;
    for at in (0..calls.len()).rev().take(CALLS_MAX) {
        if states.are_kept_by(&calls[at].op) {
            let call = calls.remove(at);
            if !states.are_impossible(calls, &rest()) {
                calls.insert(at, call);
            }
        }
    }
}

/// Checks that `order`, which contains indexes of `calls`, is legal and respects real time.
/// `object`: its initial state. `calls`: sorted by invocation.
/// Fails with a description of the first error.
pub(crate) fn check_order<S: SequentialSpec>(
    mut object: S,
    calls: &[Call<S::Op, S::Ret>],
    order: &[u32],
) -> Result<(), String> {
    check_witness(&ranked(calls, |call| call), order, |call| match &call.completed {
        Some((_, ret)) => object.is_valid_step(&call.op, ret),
        None => {
            object.invoke(&call.op);
            true
        }
    })
}

/// Whether the counterexample `calls` is wrong, because they have a legal order. Every order of few
/// calls is tried. For more calls, only a short search tries to find an order.
/// `calls`: sorted by invocation.
pub(crate) fn is_refuted<S: Specification>(initial: S, calls: &[Call<S::Op, S::Ret>]) -> bool {
    let recorded = ranked(calls, |call| {
        let ret = call.completed.as_ref().map(|(_, ret)| ret.clone());
        // The result of an indeterminate call is ignored.
        (call.op.clone(), ret.unwrap_or_else(|| initial.clone().invoke(&call.op)))
    });
    has_order(initial.clone(), &recorded).unwrap_or_else(|| {
        let bounds = Bounds { configurations: 100_000, ..Bounds::default() };
        matches!(States::new(initial).search(calls, &bounds), Outcome::Linearizable(_))
    })
}

/// Converts `calls`, which are sorted by invocation, to operations, with ranks in place of times.
fn ranked<'a, O, R, A>(
    calls: &'a [Call<O, R>],
    action: impl Fn(&'a Call<O, R>) -> A,
) -> Vec<Operation<A>> {
    let completed = |call: &Call<O, R>| call.completed.as_ref().map(|(completed, _)| *completed);
    let ranks = history::ranks(calls.iter().map(|call| (call.invoked, completed(call))));
    let ranked = calls.iter().zip(ranks).map(|(call, (invoke, complete))| Operation {
        process: call.process,
        invoke,
        complete,
        action: action(call),
    });
    ranked.collect()
}

/// The states of an object, numbered in the order in which the search finds them.
struct States<S> {
    all: Vec<S>,
    numbers: HashMap<Total<S>, u32>,
}

/// A value with `Eq`, which the search needs. Many specifications implement only `PartialEq`.
#[derive(Clone, PartialEq, Hash)]
struct Total<T>(T);

impl<T: PartialEq> Eq for Total<T> {}

impl<S: Specification> States<S> {
    fn new(initial: S) -> States<S> {
        States { numbers: HashMap::from([(Total(initial.clone()), 0)]), all: vec![initial] }
    }

    fn search(&mut self, calls: &[Call<S::Op, S::Ret>], bounds: &Bounds) -> Outcome {
        let operations = ranked(calls, |call| {
            let ret = call.completed.as_ref().map(|(_, ret)| ret.clone());
            Total((call.op.clone(), ret))
        });
        search(self, &operations, bounds)
    }

    /// Whether the search proves within `bounds` that `calls` have no legal order.
    fn are_impossible(&mut self, calls: &[Call<S::Op, S::Ret>], bounds: &Bounds) -> bool {
        matches!(self.search(calls, bounds), Outcome::Impossible(_))
    }

    /// Whether `op` changes none of the states found so far.
    fn are_kept_by(&self, op: &S::Op) -> bool {
        self.all.iter().all(|state| {
            let mut after = state.clone();
            after.invoke(op);
            after == *state
        })
    }
}

impl<S: Specification> Spec for States<S> {
    /// An operation with its result, or without one if it is indeterminate.
    type Action = Total<(S::Op, Option<S::Ret>)>;

    fn initial(&mut self) -> State {
        State(0)
    }

    fn step(&mut self, state: State, Total((op, ret)): &Self::Action) -> Option<State> {
        let before = &self.all[state.0 as usize];
        let mut after = before.clone();
        match ret {
            Some(ret) if !after.is_valid_step(op, ret) => return None,
            Some(_) => {}
            None => {
                after.invoke(op);
                if after == *before {
                    return None;
                }
            }
        }
        let next = u32::try_from(self.all.len()).expect("the search is bounded below that");
        let number = *self.numbers.entry(Total(after.clone())).or_insert(next);
        if number == next {
            self.all.push(after);
        }
        Some(State(number))
    }
}
