//! Runs the [`engine`] on a model that is written in Rust: that of a user, or a built-in object.

mod deterministic;
pub(crate) mod machine;

use std::fmt::{self, Debug};
use std::hash::Hash;

pub use deterministic::Deterministic;
use machine::Modelled;
pub use machine::ObjectModel;
use quorate_terminal::counted;

use crate::bounds::{Bounds, Limit, Undecided, Unproven};
use crate::engine::{self, ActionId, Budget, Decision, Violation};
use crate::history::{self, Operation};
use crate::proof::{check_witness, has_order};
use crate::specification::SequentialSpec;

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
    /// The object is not linearizable: no legal order explains these calls. They are the call that
    /// cannot be placed, and the few that decide what it could have returned; or all calls up to it, if
    /// those few have an order, or a bound was exceeded before they were found. The calls that
    /// built the state before them are left out; [`explain`](crate::object::explain) shows that state.
    Invalid(Vec<Call<O, R>>),
    /// The search exceeded a bound. Or it found no order, but a [`SequentialSpec`] cannot list what an
    /// earlier indeterminate call may have done; see [`Deterministic`].
    Unknown(Undecided),
}

/// Checks whether the `calls` of one object, in any order, are linearizable. Check each key of a
/// map as an object of its own.
/// `initial`: the object before the first call.
/// Fails if the proof of the verdict is wrong, which is a bug of the checker.
/// Panics if a call completes before its invocation.
pub fn check<S: ObjectModel>(
    calls: impl IntoIterator<Item = Call<S::Op, S::Ret>>,
    initial: S,
    bounds: &Bounds,
) -> Result<Verdict<S::Op, S::Ret>, Unproven> {
    let mut budget = Budget::new(bounds);
    let calls = sorted(calls);
    let machine = &mut Modelled(&calls);
    let operations = machine.operations();
    let (verdict, _) = decide(machine, &initial, &operations, &mut budget)?;
    Ok(verdict)
}

pub(crate) fn sorted<O, R>(calls: impl IntoIterator<Item = Call<O, R>>) -> Vec<Call<O, R>> {
    let mut calls = Vec::from_iter(calls);
    calls.sort_by_key(|call| call.invoked);
    calls
}

/// A verdict, and the violation if it is invalid.
type Decided<'a, M> = (
    Verdict<<M as ObjectModel>::Op, <M as ObjectModel>::Ret>,
    Option<Box<Violation<Modelled<'a, M>>>>,
);

pub(crate) fn decide<'a, M: ObjectModel>(
    machine: &mut Modelled<'a, M>,
    initial: &M,
    operations: &[Operation<ActionId>],
    budget: &mut Budget,
) -> Result<Decided<'a, M>, Unproven> {
    let calls = machine.0;
    let at = |indexes: &[u32]| indexes.iter().map(|&at| calls[at as usize].clone()).collect();
    let violation = match engine::decide(machine, initial, operations, budget)? {
        Decision::Valid(order) => return Ok((Verdict::Valid(at(&order)), None)),
        Decision::Unknown(undecided) => return Ok((Verdict::Unknown(undecided), None)),
        Decision::Invalid(violation) => violation,
    };

    let end = operations[violation.offending as usize].complete;
    let mut earlier = operations.iter().take_while(|operation| operation.invoke < end);
    if !M::lists_all_outcomes() && earlier.any(Operation::is_indeterminate) {
        let undecided = Undecided { reached: end, ..budget.undecided(Limit::UnlistedOutcomes) };
        return Ok((Verdict::Unknown(undecided), None));
    }
    Ok((Verdict::Invalid(at(&violation.counterexample)), Some(violation)))
}

impl<O, R> Call<O, R> {
    /// The recorded result. `None` if the call is indeterminate.
    pub(crate) fn ret(&self) -> Option<&R> {
        self.completed.as_ref().map(|(_, ret)| ret)
    }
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

/// Checks that `order`, which contains indexes of `calls`, is legal and respects real time.
/// `object`: its initial state. `calls`: sorted by invocation.
/// Fails with a description of the first error.
pub(crate) fn check_order<S: SequentialSpec>(
    mut object: S,
    calls: &[Call<S::Op, S::Ret>],
    order: &[u32],
) -> Result<(), String> {
    check_witness(&ranked(calls, |_, call| call), order, |call| match &call.completed {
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
    let recorded = ranked(calls, |_, call| {
        let ret = call.ret().cloned();
        // The result of an indeterminate call is ignored.
        (call.op.clone(), ret.unwrap_or_else(|| initial.clone().invoke(&call.op)))
    });
    has_order(initial.clone(), &recorded).unwrap_or_else(|| {
        let budget = &mut Budget::new(&Bounds { configurations: 100_000, ..Bounds::default() });
        let machine = &mut Modelled(calls);
        let operations = machine.operations();
        engine::has_order(machine, &initial, &operations, budget).unwrap_or(false)
    })
}

/// Converts `calls`, which are sorted by invocation, to operations, with ranks in place of times.
/// `action`: gets each call with its index.
fn ranked<'a, O, R, A>(
    calls: &'a [Call<O, R>],
    mut action: impl FnMut(u32, &'a Call<O, R>) -> A,
) -> Vec<Operation<A>> {
    let completed = |call: &Call<O, R>| call.completed.as_ref().map(|(completed, _)| *completed);
    let ranks = history::ranks(calls.iter().map(|call| (call.invoked, completed(call))));
    let ranked = (0..).zip(calls).zip(ranks).map(|((index, call), (invoke, complete))| Operation {
        process: call.process,
        invoke,
        complete,
        action: action(index, call),
    });
    ranked.collect()
}
