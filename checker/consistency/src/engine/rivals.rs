//! Finds the calls that may be to blame in place of the one that cannot be placed.
//!
//! A search uses the result of a call from its invocation on. So a wrong result that arrives late also
//! blocks a correct call that has seen its effect, and completes earlier.

use super::replay::{Placed, replay};
use super::search::{Found, search};
use super::{ActionId, Budget, Machine, Stop};
use crate::history::{Operation, Rank};

/// Maximum number of indeterminate calls outside the order that may help.
const INDETERMINATE_MAX: usize = 8;

/// A model in which the actions from `count` on stand for those below it, with any result.
struct Relaxed<'a, M> {
    machine: &'a mut M,
    count: ActionId,
}

/// Returns calls that overlap `offending`, such that it could be placed if they had other results.
/// Rearranges only `order` from the position `start` on, before which the state is `state`.
pub(super) fn find<M: Machine>(
    machine: &mut M,
    calls: &[Operation<ActionId>],
    offending: u32,
    order: &[Placed],
    (start, state): &(usize, M::State),
    budget: &mut Budget,
) -> Result<Vec<u32>, Stop<M::Error>> {
    let end = calls[offending as usize].complete;
    let mut is_left = vec![true; calls.partition_point(|call| call.invoke < end)];
    for placed in &order[..*start] {
        is_left[placed.call as usize] = false;
    }
    let mut indeterminate = 0;
    let mut indexes = Vec::from_iter((0..is_left.len() as u32).rev().filter(|&index| {
        let is_recent = order[*start..].iter().any(|placed| placed.call == index);
        let is_spare = !is_recent && calls[index as usize].is_indeterminate();
        indeterminate += usize::from(is_left[index as usize] && is_spare);
        is_left[index as usize] && (!is_spare || indeterminate <= INDETERMINATE_MAX)
    }));
    indexes.reverse();

    let count = calls.len() as ActionId;
    let relax = |&index: &u32| {
        let call = calls[index as usize];
        if call.complete <= end || call.is_indeterminate() {
            return call;
        }
        Operation { complete: Rank::NEVER, action: call.action + count, ..call }
    };
    let relaxed = Vec::from_iter(indexes.iter().map(relax));
    if relaxed.iter().all(|call| call.action < count) {
        return Ok(Vec::new());
    }
    let machine = &mut Relaxed { machine, count };
    let found = budget.briefly(|budget| search(machine, state, &relaxed, budget))?;
    let Some(Found::Complete(order)) = found else { return Ok(Vec::new()) };

    let mut rivals = Vec::new();
    replay(machine, state, &relaxed, &order, budget, |relaxed_machine, step| {
        let call = order[step.position].call as usize;
        let Some(action) = relaxed[call].action.checked_sub(count) else { return Ok(()) };
        let mut fits = false;
        relaxed_machine.machine.successors(step.before, &[action], &mut None, |_, after| {
            fits |= after.as_ref() == step.after;
        })?;
        if !fits {
            rivals.push(indexes[call]);
        }
        Ok(())
    })?;
    Ok(rivals)
}

impl<M: Machine> Machine for Relaxed<'_, M> {
    type State = M::State;
    type Output = M::Output;
    type Error = M::Error;

    fn successors(
        &mut self,
        state: &M::State,
        actions: &[ActionId],
        spare: &mut Option<M::State>,
        mut found: impl FnMut(usize, Option<M::State>),
    ) -> Result<(), Stop<M::Error>> {
        for (index, &action) in actions.iter().enumerate() {
            self.machine
                .successors(state, &[action % self.count], spare, |_, after| found(index, after))?;
            if action >= self.count {
                for after in self.effects(state, action)? {
                    found(index, Some(after));
                }
            }
        }
        Ok(())
    }

    fn outputs(
        &mut self,
        state: &M::State,
        action: ActionId,
    ) -> Result<Vec<M::Output>, Stop<M::Error>> {
        self.machine.outputs(state, action % self.count)
    }

    fn effects(
        &mut self,
        state: &M::State,
        action: ActionId,
    ) -> Result<Vec<M::State>, Stop<M::Error>> {
        self.machine.effects(state, action % self.count)
    }
}
