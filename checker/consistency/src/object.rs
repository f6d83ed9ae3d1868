//! Checks histories of any object against its specification.
//!
//! Implement [`SequentialSpec`] for the state of the object, or [`ObjectModel`] if an operation has
//! several possible outcomes. Record each operation as a [`Call`], and pass them to [`check`], or to
//! [`explain`] for the reasons and a picture. The front page of `quorate-consistency` has an example.
//! If calls may be indeterminate, wrap a [`SequentialSpec`] in [`Deterministic`].
//!
//! With the feature `stateright`, the specification in a stateright model of a system also checks
//! histories that were recorded from the real system.

use std::fmt::{self, Debug};

use crate::bounds::{Bounds, Unproven};
use crate::engine::{self, Budget, Describe, Explanation, Violation, debugged};
use crate::explain::timeline::timeline;
use crate::history::{Events, Operation, Rank};
use crate::model::machine::Modelled;
pub use crate::model::{
    Call, Comparable, Deterministic, ObjectModel, Specification, Verdict, check,
};
use crate::model::{decide, sorted};
use crate::page::page;
pub use crate::specification::SequentialSpec;

/// The result of [`explain`]. Print it to see the reasons.
#[non_exhaustive]
pub struct Explained<M: ObjectModel> {
    /// The verdict that [`check`] returns.
    pub verdict: Verdict<M::Op, M::Ret>,
    /// `None` unless the verdict is invalid, or if a bound was exceeded after the verdict was known.
    pub impasse: Option<Impasse<M>>,
    words: Option<Words>,
}

/// A violation in words, with the times of all events, and the ranks of all invocations.
struct Words {
    explanation: Explanation,
    events: Events,
    invocations: Vec<Rank>,
}

/// The end of the longest legal order, after which a call cannot be placed.
#[derive(Debug)]
#[non_exhaustive]
pub struct Impasse<M: ObjectModel> {
    /// No legal order has this call and all calls that completed before it.
    pub call: Call<M::Op, M::Ret>,
    /// A legal order with all calls that completed before it, and some that overlap it.
    pub order: Vec<Call<M::Op, M::Ret>>,
    /// The state at the end of `order`.
    pub state: M,
    /// What the call could have returned in that state.
    pub possible: Vec<M::Ret>,
    /// The index in `order` of the call that last changed `possible`, if one did.
    pub changed_by: Option<usize>,
    /// The index in `order` of the last call before which the recorded result was possible, if it ever was.
    pub ended_by: Option<usize>,
    /// Overlapping calls, such that `call` could be placed if they had other results. So one of theirs
    /// may be the wrong result.
    pub rivals: Vec<Call<M::Op, M::Ret>>,
}

/// As [`check`], and explains a violation with the states of the object.
pub fn explain<M: ObjectModel + Debug>(
    calls: impl IntoIterator<Item = Call<M::Op, M::Ret>>,
    initial: M,
    bounds: &Bounds,
) -> Result<Explained<M>, Unproven> {
    let mut budget = Budget::new(bounds);
    let calls = sorted(calls);
    let machine = &mut Modelled(&calls);
    let operations = machine.operations();
    let (verdict, violation) = decide(machine, &initial, &operations, &mut budget)?;
    let Some(violation) = violation else {
        return Ok(Explained { verdict, impasse: None, words: None });
    };

    let texts = Modelled(&calls);
    let explanation =
        engine::explain(machine, &texts, &initial, &operations, &violation, &mut budget)?;
    let invocations = operations.iter().map(|operation| operation.invoke).collect();
    let words = Some(Words { explanation, events: events(&calls, &operations), invocations });
    Ok(Explained { verdict, impasse: impasse(&calls, *violation), words })
}

impl<M: ObjectModel> Explained<M> {
    /// Whether the object is linearizable. False if the verdict is unknown.
    pub fn is_valid(&self) -> bool {
        self.verdict.is_valid()
    }

    /// The verdict as an HTML page that works without a network. It draws a violation as
    /// `checker verify --report` does, with the states on the longest legal order.
    pub fn page(&self) -> String {
        match (&self.words, &self.verdict) {
            (Some(Words { explanation, events, invocations }), _) => {
                page("invalid", &explanation.sentence, Some((explanation, invocations, events)))
            }
            (None, Verdict::Unknown(undecided)) => page("unknown", &undecided.to_string(), None),
            (None, _) => {
                page("valid", "the calls have a legal order that respects real time", None)
            }
        }
    }
}

impl<M: ObjectModel> fmt::Display for Explained<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        const COLUMNS: usize = 100;
        let Some(Words { explanation: words, events, .. }) = &self.words else {
            return write!(f, "{}", self.verdict);
        };
        writeln!(f, "invalid: {}\n", words.sentence)?;
        for row in timeline(events, &words.rows, Some(words.offending), COLUMNS).lines() {
            writeln!(f, "  {row}")?;
        }
        words.reasons.iter().try_for_each(|reason| write!(f, "\n  {reason}"))
    }
}

impl<M: ObjectModel> Debug for Explained<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl<'a, M: ObjectModel + Debug> Describe<Modelled<'a, M>> for Modelled<'a, M> {
    fn call(&self, index: u32) -> [String; 2] {
        let call = &self.0[index as usize];
        [debugged(&call.op), call.ret().map(debugged).unwrap_or_default()]
    }

    fn output(&self, _: u32, ret: &M::Ret) -> String {
        debugged(ret)
    }

    fn state(&self, state: &M) -> Option<String> {
        Some(debugged(state))
    }
}

fn impasse<M: ObjectModel>(
    calls: &[Call<M::Op, M::Ret>],
    violation: Violation<Modelled<'_, M>>,
) -> Option<Impasse<M>> {
    let diagnosis = violation.diagnosis?;
    Some(Impasse {
        call: calls[violation.offending as usize].clone(),
        order: violation.order.iter().map(|placed| calls[placed.call as usize].clone()).collect(),
        state: diagnosis.state,
        possible: diagnosis.outputs,
        changed_by: diagnosis.changed_by,
        ended_by: diagnosis.ended_by,
        rivals: diagnosis.rivals.iter().map(|&index| calls[index as usize].clone()).collect(),
    })
}

/// The times of `calls`, by the ranks that they have in `operations`.
fn events<O, R>(calls: &[Call<O, R>], operations: &[Operation<u32>]) -> Events {
    let mut times = vec![0; 2 * calls.len()];
    for (call, operation) in calls.iter().zip(operations) {
        times[operation.invoke.0 as usize] = call.invoked;
        if let Some((completed, _)) = call.completed {
            times[operation.complete.0 as usize] = completed;
        }
    }
    Events::of_ticks(times)
}
