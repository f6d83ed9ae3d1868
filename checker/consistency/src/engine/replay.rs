//! Repeats an order step by step. Shares no state with the search, so that it does not repeat its errors.

use super::{ActionId, Budget, Failure, Machine, Stop};
use crate::history::Operation;
use crate::proof;

/// A call in an order.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Placed {
    /// The index of the call.
    pub call: u32,
    /// Which of several successors it has.
    pub(super) choice: Choice,
}

/// Identifies a successor of a step in 32 bits: by its hash, because a model may list its outcomes in any
/// order, or by its index if the hash does not suffice.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Choice(pub u32);

impl Placed {
    /// A call that has only one successor.
    pub(crate) fn new(call: u32) -> Placed {
        Placed { call, choice: Choice::by_index(0) }
    }
}

impl Choice {
    pub(crate) fn by_hash(hash: u64) -> Choice {
        Choice((hash as u32) << 1)
    }

    pub(super) fn by_index(index: u32) -> Choice {
        Choice(index << 1 | 1)
    }
}

/// Fails unless `order` is legal, respects real time, and has all calls that completed.
pub(super) fn check_witness<M: Machine>(
    machine: &mut M,
    initial: &M::State,
    calls: &[Operation<ActionId>],
    order: &[Placed],
    budget: &mut Budget,
) -> Result<(), Stop<M::Error>> {
    let indexes: Vec<u32> = order.iter().map(|placed| placed.call).collect();
    proof::check_witness(calls, &indexes, |_| true).map_err(unproven)?;
    replay(machine, initial, calls, order, budget, |_, _| Ok(()))?;
    Ok(())
}

/// One step of a replay.
pub(super) struct Step<'a, S> {
    /// The index in the order.
    pub position: usize,
    pub before: &'a S,
    /// `None` if the state is unchanged.
    pub after: Option<&'a S>,
}

/// Passes each step of `order` to `visit`, and returns the last state. Fails if a step is not legal.
pub(super) fn replay<M: Machine>(
    machine: &mut M,
    initial: &M::State,
    calls: &[Operation<ActionId>],
    order: &[Placed],
    budget: &mut Budget,
    mut visit: impl FnMut(&mut M, Step<'_, M::State>) -> Result<(), Stop<M::Error>>,
) -> Result<M::State, Stop<M::Error>> {
    let mut state = initial.clone();
    let mut spare = None;
    let mut successors = Vec::new();
    for (position, &Placed { call, choice }) in order.iter().enumerate() {
        budget.tick()?;
        let action = calls[call as usize].action;
        machine.successors(&state, &[action], &mut spare, |_, after| successors.push(after))?;
        let is_only = successors.len() == 1;
        let chosen = (0..).zip(successors.drain(..)).find(|(index, after)| {
            is_only
                || choice == Choice::by_index(*index)
                || choice == Choice::by_hash(budget.measure(after.as_ref().unwrap_or(&state)).0)
        });
        let Some((_, after)) = chosen else {
            return Err(unproven(format!("operation {call} has a wrong result")));
        };

        let after = after.filter(|after| *after != state);
        visit(machine, Step { position, before: &state, after: after.as_ref() })?;
        if let Some(after) = after {
            state = after;
            spare = None;
        }
    }
    Ok(state)
}

pub(super) fn unproven<E>(error: String) -> Stop<E> {
    Stop::Failed(Failure::Unproven(error))
}
