//! Repeats an order step by step. Shares no state with the search, so that it does not repeat its errors.

use super::{ActionId, Budget, Failure, Machine, Stop};
use crate::history::Operation;
use crate::linearizability::proof;

/// A call in an order.
#[derive(Clone, Copy, Debug)]
pub struct Placed {
    /// The index of the call.
    pub call: u32,
    /// The low bits of the hash of the state after it, which select one of several successors.
    pub tag: Option<u32>,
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
    // There are several states only if different successors have the same hash.
    let mut states = vec![initial.clone()];
    let mut spare = None;
    let mut found = Vec::new();
    for (position, placed) in order.iter().enumerate() {
        let action = calls[placed.call as usize].action;
        for (index, state) in states.iter().enumerate() {
            budget.tick()?;
            machine
                .successors(state, &[action], &mut spare, |_, after| found.push((index, after)))?;
            spare.take_if(|_| states.len() > 1);
        }
        if found.len() > 1 {
            found.retain(|(index, after)| {
                let (hash, _) = budget.measure(after.as_ref().unwrap_or(&states[*index]));
                placed.tag.is_none_or(|tag| tag == hash as u32)
            });
        }

        let Some((index, after)) = found.first() else {
            return Err(unproven(format!("operation {} has a wrong result", placed.call)));
        };
        let before = &states[*index];
        let after = after.as_ref().filter(|after| *after != before);
        visit(machine, Step { position, before, after })?;

        if let ([(_, after)], [state]) = (&mut found[..], &mut states[..]) {
            if let Some(after) = after.take() {
                *state = after;
                spare = None;
            }
            found.clear();
            continue;
        }
        let mut next = Vec::new();
        for (index, after) in found.drain(..) {
            let after = after.unwrap_or_else(|| states[index].clone());
            if !next.contains(&after) {
                next.push(after);
            }
        }
        states = next;
        spare = None;
    }
    Ok(states.swap_remove(0))
}

pub(super) fn unproven<E>(error: String) -> Stop<E> {
    Stop::Failed(Failure::Unproven(error))
}
