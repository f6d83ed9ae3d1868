//! Applies the rules of an object to its history, and verifies their result.

use std::time::Instant;

use super::causes::{Cause, Causes};
use super::rules::{CallOf, Calls, Contradiction, Decision, Object, Results, VIOLATIONS_MAX};
use super::{bank, counter, fenced, mutex, queue, search, set};
use crate::bounds::{Bounds, Unproven};
use crate::engine::Explanation;
use crate::history::objects::{Done, Function, ObjectHistory};
use crate::history::{Operation, Rank, Values};
use crate::linearizability;
use crate::model::{self, Call};
use crate::row::Row;

/// Up to this number of calls, a contradiction is verified against the specification alone.
const FEW_CALLS: usize = 12;

/// The type of an object.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Kind {
    /// A set; a read returns all elements at one moment.
    Set,
    /// A set whose elements are checked separately, because reads are not atomic.
    SetByElement,
    /// A queue: first in, first out.
    Queue,
    /// A lock that one client holds at a time. If acquires return fencing tokens, it may expire.
    Mutex,
    /// A counter that starts at 0.
    Counter,
    /// Accounts whose total never changes.
    Bank,
}

impl Kind {
    /// The name in the command line.
    pub fn name(self) -> &'static str {
        match self {
            Kind::Set => "set",
            Kind::SetByElement => "set-by-element",
            Kind::Queue => "queue",
            Kind::Mutex => "mutex",
            Kind::Counter => "counter",
            Kind::Bank => "bank",
        }
    }
}

/// The verdict on one object. A witness contains the ranks of the invocations, in a legal order.
/// There is none for [`Kind::SetByElement`].
pub type Verdict = linearizability::Verdict<Option<Vec<Rank>>, Violation>;

/// Operations that contradict each other, whatever else happened. If only a search finds that there is no
/// order, they are the call that cannot be placed, and those that decide what it could have returned.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Violation {
    /// The kind of the violation.
    pub cause: Cause,
    /// The violation in one sentence.
    pub sentence: String,
    /// The operations, ordered by invocation.
    pub operations: Vec<Row>,
    /// The index of the operation whose result contradicts the others.
    pub offending: usize,
    /// The invocation of the write that the offending operation lacks, if that is the violation.
    pub missed_write: Option<Rank>,
    /// The longest legal order, if no rule names the violation.
    pub explanation: Option<Explanation>,
    /// The element that was returned although its insertion has failed.
    pub(crate) failed_element: Option<crate::history::Value>,
}

impl Violation {
    /// `offending`: an index into `operations`.
    pub(super) fn new(
        cause: Cause,
        sentence: String,
        operations: Vec<Row>,
        offending: usize,
    ) -> Violation {
        Violation {
            cause,
            sentence,
            operations,
            offending,
            missed_write: None,
            explanation: None,
            failed_element: None,
        }
    }

    /// The violation of a history for which a search has found no order.
    pub fn without_order(explanation: Explanation) -> Violation {
        let Explanation { sentence, rows, offending, .. } = explanation.clone();
        Violation {
            explanation: Some(explanation),
            ..Violation::new(Cause::NoOrder, sentence, rows, offending)
        }
    }
}

/// Checks whether the history of an object of this `kind` is legal. The outer result fails with the
/// rank of an event that does not fit the object, and the reason. The inner result fails if the
/// proof of the verdict is wrong, which is a bug of the checker.
pub fn check(
    kind: Kind,
    history: &ObjectHistory,
    values: &Values,
    bounds: &Bounds,
) -> Result<Result<Verdict, Unproven>, (Rank, String)> {
    check_from(kind, history, values, None, bounds, &mut Causes::new())
}

/// As [`check`]. `initial`: the first value of a counter, or the total of a bank. Adds the violations that the verdict
/// omits to `omitted`.
pub fn check_from(
    kind: Kind,
    history: &ObjectHistory,
    values: &Values,
    initial: Option<i128>,
    bounds: &Bounds,
    omitted: &mut Causes,
) -> Result<Result<Verdict, Unproven>, (Rank, String)> {
    macro_rules! check {
        ($initial:expr) => {
            check_by($initial, history, values, bounds, omitted, Object::decide)
        };
    }
    match kind {
        Kind::Set => check!(set::Set::<true>::default()),
        Kind::SetByElement => check!(set::Set::<false>::default()),
        Kind::Queue => check!(queue::Queue::default()),
        Kind::Mutex if fenced::has_tokens(history) => check!(fenced::Fenced::default()),
        Kind::Mutex => check!(mutex::Mutex::default()),
        Kind::Counter => check!(counter::Counter(initial.unwrap_or(0))),
        Kind::Bank => check!(bank::Bank::with_total(initial)),
    }
}

/// Fails unless `operation` calls one of `functions`.
pub(super) fn check_function(
    operation: &Operation<Done>,
    functions: &[Function],
) -> Result<(), (Rank, String)> {
    if functions.contains(&operation.action.function) {
        return Ok(());
    }
    let names: Vec<&str> = functions.iter().map(|function| function.name()).collect();
    let (name, names) = (operation.action.function.name(), names.join(" or "));
    Err((operation.invoke, format!("f is {name}, but this object has {names}")))
}

/// Checks an object that starts as `initial` by `rules`.
pub(super) fn check_by<S: Object>(
    initial: S,
    history: &ObjectHistory,
    values: &Values,
    bounds: &Bounds,
    omitted: &mut Causes,
    rules: impl FnOnce(&Calls<'_, S>) -> Decision<S>,
) -> Result<Result<Verdict, Unproven>, (Rank, String)> {
    let deadline = bounds.time.and_then(|time| Instant::now().checked_add(time));
    let all = calls_of::<S>(history, values)?;
    let mut failed = Vec::new();
    for operation in &history.failed {
        failed.extend(results_of::<S>(operation, history, values)?.into_iter().map(|(op, _)| op));
    }
    let calls = Calls::<S> { all, failed, values, initial, bounds, deadline };
    Ok(verify(&calls, rules(&calls), omitted))
}

/// The calls that happened or may have happened.
pub(super) fn calls_of<S: Object>(
    history: &ObjectHistory,
    values: &Values,
) -> Result<Vec<CallOf<S>>, (Rank, String)> {
    let mut all = Vec::new();
    for operation in &history.operations {
        let done = results_of::<S>(operation, history, values)?;
        all.extend(done.into_iter().map(|(op, ret)| {
            let complete = operation.complete;
            let completed = (complete != Rank::NEVER).then(|| (u64::from(complete.0), ret));
            Call { process: operation.process, op, invoked: operation.invoke.0.into(), completed }
        }));
    }
    Ok(all)
}

fn results_of<S: Object>(
    operation: &Operation<Done>,
    history: &ObjectHistory,
    values: &Values,
) -> Result<Results<S>, (Rank, String)> {
    check_function(operation, S::FUNCTIONS)?;
    let event = if operation.is_indeterminate() { operation.invoke } else { operation.complete };
    S::calls(operation, history, values).map_err(|why| (event, why))
}

/// Verifies `decision`, or searches if there is none.
fn verify<S: Object>(
    calls: &Calls<'_, S>,
    decision: Decision<S>,
    omitted: &mut Causes,
) -> Result<Verdict, Unproven> {
    let invoked = |call: &CallOf<S>| rank(call.invoked);
    let initial = || calls.initial.clone();
    let is_by_rules = matches!(decision, Decision::Impossible(_));
    let contradictions = match decision {
        Decision::Impossible(contradictions) => contradictions,
        Decision::WithoutOrder { prefix, part } => {
            match search::explain_part(calls, prefix, &part)? {
                Some(found) => {
                    return Ok(Verdict::Invalid { violations: vec![found], omitted: 0 });
                }
                None => vec![Contradiction::without_order(part)],
            }
        }
        Decision::Unknown(undecided) => return Ok(Verdict::Unknown(undecided)),
        Decision::Legal(None) => return Ok(Verdict::Valid { witness: None }),
        Decision::Legal(Some(order))
            if model::check_order(initial(), &calls.all, &order).is_ok() =>
        {
            let order = order.iter().map(|&at| invoked(&calls.all[at as usize]));
            return Ok(Verdict::Valid { witness: Some(order.collect()) });
        }
        Decision::Legal(_) | Decision::Open => return search::decide(calls),
    };
    let mut size = 0;
    let listed = contradictions.iter().take(VIOLATIONS_MAX).take_while(|one| {
        size += one.calls.len();
        size - one.calls.len() < S::LISTED_CALLS_MAX
    });
    let listed = listed.count();
    for one in &contradictions[listed..] {
        *omitted.entry(one.cause).or_default() += 1;
    }
    let omitted = (contradictions.len() - listed) as u64;
    let violations = contradictions.into_iter().take(listed).map(|mut one| {
        let offending = one.calls.last().map(|call| (call.invoked, call.process));
        one.calls.sort_by_key(|call| call.invoked);
        // A search does not confirm its own result.
        let has_order =
            (is_by_rules && one.calls.len() > FEW_CALLS).then(|| S::has_order(&one.calls));
        if has_order.flatten().unwrap_or_else(|| model::is_refuted(initial(), &one.calls)) {
            let claim = format!("{}, but there is a legal order of {:?}", one.sentence, one.calls);
            return Err(Unproven { claim });
        }
        // The parts of an operation with an unknown outcome look alike.
        one.calls.dedup_by(|call, before| call.completed.is_none() && call == before);
        let operations =
            one.calls.iter().map(|call| row::<S>(call, &one.calls, calls.values)).collect();
        let is_offending = |call: &CallOf<S>| Some((call.invoked, call.process)) == offending;
        let offending = one.calls.iter().rposition(is_offending).unwrap_or(0);
        Ok(Violation {
            missed_write: one.missed_write.map(rank),
            failed_element: one.failed_element,
            ..Violation::new(one.cause, one.sentence, operations, offending)
        })
    });
    Ok(Verdict::Invalid { violations: violations.collect::<Result<_, _>>()?, omitted })
}

/// Converts a time of a call back to a rank.
pub(super) fn rank(moment: u64) -> Rank {
    Rank(moment.try_into().expect("it was a rank"))
}

/// Describes `call`, which is one of `all` calls of a contradiction.
fn row<S: Object>(call: &CallOf<S>, all: &[CallOf<S>], values: &Values) -> Row {
    let completed = call.completed.as_ref();
    let any = || S::default().invoke(&call.op);
    let ret = completed.map_or_else(any, |(_, ret)| ret.clone());
    let [op, ret] = S::describe(&call.op, &ret, values);
    let ret = ret + &S::describe_lack(call, all, values);
    Row {
        process: call.process,
        invoke: rank(call.invoked),
        complete: completed.map_or(Rank::NEVER, |(moment, _)| rank(*moment)),
        call: op,
        result: if completed.is_some() { ret } else { String::from("?") },
    }
}
