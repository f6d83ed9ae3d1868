//! Decides and explains by the general search what the rules of an object leave open.

use std::time::Instant;

use super::decide::{self, Verdict, rank};
use super::rules::{CallOf, Calls, Object};
use crate::bounds::{Bounds, Unproven};
use crate::engine::{self, ActionId, Budget, Decision, Describe, Placed, Violation};
use crate::history::{Operation, Values};
use crate::model::machine::Modelled;
use crate::model::prefix;

/// Number of calls up to which a part without an order is its own explanation.
const LISTED_CALLS_MAX: usize = 10;

pub(super) fn decide<S: Object>(calls: &Calls<'_, S>) -> Result<Verdict, Unproven> {
    let budget = &mut budget(calls);
    let machine = &mut Modelled(&calls.all);
    let operations = machine.operations();
    Ok(match engine::decide(machine, &calls.initial, &operations, budget)? {
        Decision::Unknown(undecided) => Verdict::Unknown(undecided),
        Decision::Valid(order) => {
            let invocations = order.iter().map(|&at| rank(calls.all[at as usize].invoked));
            Verdict::Valid { witness: Some(invocations.collect()) }
        }
        Decision::Invalid(violation) => {
            let found = classified(calls, machine, &operations, &violation, budget)?;
            Verdict::Invalid { violations: vec![found], omitted: 0 }
        }
    })
}

/// The shortest prefix of `calls` that is known to have no order at their deadline. All of them must have none.
pub(super) fn impossible_prefix<S: Object>(calls: &Calls<'_, S>) -> Vec<CallOf<S>> {
    let mut ends: Vec<u64> = calls.all.iter().filter_map(completion::<S>).collect();
    ends.sort_unstable();

    let mut shortest = calls.all.clone();
    let mut open = 0..ends.len();
    while !open.is_empty() && !calls.is_late() {
        let middle = open.start.midpoint(open.end);
        let known = prefix(&calls.all, ends[middle]);
        if S::has_order(&known) == Some(false) {
            shortest = known;
            open.end = middle;
        } else {
            open.start = middle + 1;
        }
    }
    shortest
}

/// Explains a long `part` of the [`impossible_prefix`] `known`, by the longest order. `None` if the part is
/// short, or if [`Object::order`] finds no such order in time.
pub(super) fn explain_part<S: Object>(
    calls: &Calls<'_, S>,
    mut known: Vec<CallOf<S>>,
    part: &[CallOf<S>],
) -> Result<Option<decide::Violation>, Unproven> {
    if part.len() <= LISTED_CALLS_MAX {
        return Ok(None);
    }
    let Some((offending, order)) = longest_order(calls, &mut known) else { return Ok(None) };

    let budget = &mut budget(calls);
    let machine = &mut Modelled(&known);
    let operations = machine.operations();
    let order = order.into_iter().map(Placed::new).collect();
    let violation =
        engine::diagnose(machine, &calls.initial, &operations, offending, order, budget)?;
    classified(calls, machine, &operations, &violation, budget).map(Some)
}

/// The index in `known` of a call that completes last, and an order without that call.
///
/// The parts of a drain complete together. The first of them that does not fit ends the order, and the
/// later ones are removed.
fn longest_order<S: Object>(
    calls: &Calls<'_, S>,
    known: &mut Vec<CallOf<S>>,
) -> Option<(u32, Vec<u32>)> {
    let end = known.iter().filter_map(completion::<S>).max()?;
    let is_last = |call: &CallOf<S>| completion::<S>(call) == Some(end);
    while !calls.is_late() {
        let offending = known.iter().rposition(is_last)?;
        let call = known.remove(offending);
        if let Some(order) = S::order(known) {
            known.insert(offending, call);
            let order = order.into_iter().map(|at| at + u32::from(at as usize >= offending));
            let is_certain = S::has_order(known) == Some(false);
            return is_certain.then(|| (offending as u32, order.collect()));
        }
        if known.iter().filter(|call| is_last(call)).count() > LISTED_CALLS_MAX {
            break;
        }
    }
    None
}

fn completion<S: Object>(call: &CallOf<S>) -> Option<u64> {
    call.completed.as_ref().map(|(end, _)| *end)
}

fn budget<S: Object>(calls: &Calls<'_, S>) -> Budget {
    let time = calls.deadline.map(|end| end.saturating_duration_since(Instant::now()));
    Budget::new(&Bounds { time, ..*calls.bounds })
}

fn classified<'a, S: Object>(
    calls: &Calls<'_, S>,
    machine: &mut Modelled<'a, S>,
    operations: &[Operation<ActionId>],
    violation: &Violation<Modelled<'a, S>>,
    budget: &mut Budget,
) -> Result<decide::Violation, Unproven> {
    let texts = Texts::<S> { calls: machine.0, values: calls.values };
    // The search has ranked the events of this object alone.
    let recorded = operations.iter().zip(machine.0).map(|(operation, call)| Operation {
        invoke: rank(call.invoked),
        complete: call.completed.as_ref().map_or(operation.complete, |(end, _)| rank(*end)),
        ..*operation
    });
    let recorded = Vec::from_iter(recorded);
    let words = engine::explain(machine, &texts, &calls.initial, &recorded, violation, budget)?;
    Ok(decide::Violation::without_order(words))
}

struct Texts<'a, S: Object> {
    calls: &'a [CallOf<S>],
    values: &'a Values,
}

impl<S: Object> Describe<Modelled<'_, S>> for Texts<'_, S> {
    fn call(&self, index: u32) -> [String; 2] {
        let call = &self.calls[index as usize];
        let ret = call.ret().cloned().unwrap_or_else(|| S::default().invoke(&call.op));
        S::describe(&call.op, &ret, self.values)
    }

    fn output(&self, index: u32, ret: &S::Ret) -> String {
        let [_, result] = S::describe(&self.calls[index as usize].op, ret, self.values);
        result
    }

    fn state(&self, state: &S) -> Option<String> {
        state.describe_state(self.values)
    }

    fn who(&self, process: u64) -> String {
        self.values.who(process).to_string()
    }
}
