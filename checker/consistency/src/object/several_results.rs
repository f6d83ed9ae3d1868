//! Finds out whether a [`SequentialSpec`](super::SequentialSpec) allows several results.
//!
//! For an indeterminate call, such a specification shows only the one outcome that `invoke` picks. If
//! `is_valid_step` allows others, a search that finds no order proves nothing. The trait does not say
//! whether that is so, so the specification is probed with results that are likely to be legal.

use std::mem::discriminant;

use hashbrown::HashMap;

use super::model::Doubt;
use super::{Call, Specification};
use crate::engine::Budget;

/// Maximum number of indeterminate operations of one variant to probe, and of operations that lead to
/// further states and results.
const OPS_MAX: usize = 8;

/// Maximum number of recorded results to try, and of results that `invoke` gives.
const RESULTS_MAX: usize = 16;

/// Number of states at the end of the order in which to try them, and maximum number of all states.
const LAST_STATES: usize = 4;
const STATES_MAX: usize = 12;

/// Number of times to repeat an operation, to learn its results in other states.
const REPETITIONS: usize = 4;

/// What is known about the operations of one variant of an enum, or about all of another type.
struct Variant<'a, S: Specification> {
    /// The last indeterminate operations, each once.
    ops: Vec<&'a S::Op>,
    /// Results that they may have had.
    results: Vec<S::Ret>,
}

/// Whether an indeterminate call may have had another effect than `invoke` shows. `None` if the time has
/// expired.
pub(super) fn are_suspected<S: Specification>(
    initial: &S,
    doubt: Doubt<'_, S::Op, S::Ret>,
) -> Option<bool> {
    let Doubt { calls, invoked_count, order, budget } = doubt;
    let mut variants: HashMap<_, Variant<'_, S>> = HashMap::new();
    for call in calls[..invoked_count].iter().rev().filter(|call| call.completed.is_none()) {
        let new = Variant { ops: vec![], results: vec![] };
        let ops = &mut variants.entry(discriminant(&call.op)).or_insert(new).ops;
        if ops.len() < OPS_MAX && !ops.contains(&&call.op) {
            ops.push(&call.op);
        }
    }

    if variants.is_empty() {
        return Some(false);
    }

    let mut states = vec![initial.clone()];
    let mut state = initial.clone();
    for (position, call) in order.iter().enumerate() {
        budget.tick::<()>().ok()?;
        if position + LAST_STATES > order.len() && !states.contains(&state) {
            states.push(state.clone());
        }
        let Some(ret) = call.ret() else {
            state.invoke(&call.op);
            continue;
        };
        let picked =
            variants.contains_key(&discriminant(&call.op)).then(|| invoked(&state, &call.op));
        state.is_valid_step(&call.op, ret);
        if picked.is_some_and(|(picked, after)| picked != *ret || after != state) {
            return Some(true);
        }
    }
    states.push(state);
    // Other orders pass through other states.
    let mut recent: Vec<&Call<S::Op, S::Ret>> = Vec::new();
    for call in calls[..invoked_count].iter().rev() {
        if !recent.iter().any(|other| other.op == call.op && other.ret() == call.ret()) {
            recent.push(call);
        }
        if recent.len() == 2 * OPS_MAX {
            break;
        }
    }
    let mut index = 0;
    while index < states.len() && states.len() < STATES_MAX {
        for call in &recent {
            budget.tick::<()>().ok()?;
            let before = states[index].clone();
            super::ObjectModel::for_each_successor(
                &before,
                &call.op,
                call.ret(),
                &mut None,
                |after| {
                    let new =
                        after.filter(|after| states.len() < STATES_MAX && !states.contains(after));
                    states.extend(new);
                },
            );
        }
        index += 1;
    }

    let (earlier, later) = calls.split_at(invoked_count);
    for variant in variants.values_mut() {
        let (usual, _) = invoked(initial, variant.ops[0]);
        let recorded = earlier.iter().rev().chain(later);
        variant
            .add_results(&usual, recorded.filter_map(|call| Some((&call.op, call.ret()?.clone()))));
        let steps = recent
            .iter()
            .map(|call| &call.op)
            .flat_map(|op| states.iter().map(move |state| (op, invoked(state, op).0)));
        variant.add_results(&usual, steps);
        for state in &states {
            if variant.has_choice(state, budget)? {
                return Some(true);
            }
        }
    }
    Some(false)
}

impl<'a, S: Specification> Variant<'a, S> {
    /// Adds some results of `steps`: those of operations of this variant, and those of the same variant
    /// as its `usual` result. A specification may panic at others, which no client would record.
    fn add_results(&mut self, usual: &S::Ret, steps: impl Iterator<Item = (&'a S::Op, S::Ret)>) {
        let count = self.results.len() + RESULTS_MAX;
        for (op, ret) in steps {
            let is_alike = discriminant(op) == discriminant(self.ops[0])
                || discriminant(&ret) == discriminant(usual);
            if is_alike && !self.results.contains(&ret) {
                self.results.push(ret);
            }
            if self.results.len() == count {
                break;
            }
        }
    }

    /// Whether one of the operations has several results in `state`, and may change it.
    fn has_choice(&self, state: &S, budget: &mut Budget) -> Option<bool> {
        for op in &self.ops {
            let (usual, picked) = invoked(state, op);
            let mut later = state.clone();
            let repeated: Vec<S::Ret> = (0..REPETITIONS).map(|_| later.invoke(op)).collect();
            for ret in self.results.iter().chain(&repeated) {
                budget.tick::<()>().ok()?;
                let mut after = state.clone();
                let fits = after.is_valid_step(op, ret);
                if fits && *ret != usual && (after != *state || picked != *state) {
                    return Some(true);
                }
            }
        }
        Some(false)
    }
}

/// The result of `op` in `state`, and the state after it.
fn invoked<S: Specification>(state: &S, op: &S::Op) -> (S::Ret, S) {
    let mut after = state.clone();
    (after.invoke(op), after)
}
