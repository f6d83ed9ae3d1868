//! Finds on the longest legal order why a call cannot be placed.
//!
//! ```text
//!   put a | put b | put c | get → a
//!     │       │       └─ changed_by: the get could have returned c
//!     │       └─ ended_by: before it, a was possible
//!     └─ started_by: after it, a was possible
//! ```

use super::replay::{Placed, replay, unproven};
use super::{ActionId, Budget, Failure, Machine, Stop};
use crate::history::Operation;
use crate::smallest::smallest;

/// A history without a legal order.
pub struct Violation<M: Machine> {
    /// The index of the call that cannot be placed: no legal order has it and all calls that completed
    /// before it.
    pub offending: u32,
    /// The longest legal order. It has all calls that completed before the offending one.
    pub order: Vec<Placed>,
    /// `None` if a bound was exceeded before it was known.
    pub diagnosis: Option<Diagnosis<M>>,
    /// The indexes of calls that have no legal order even without the others, ascending.
    pub counterexample: Vec<u32>,
}

/// What the offending call could do on the longest legal order. Calls are given by their positions there.
pub struct Diagnosis<M: Machine> {
    /// The state at the end of the order.
    pub state: M::State,
    /// The results that the call could have returned in that state. Empty if they are not known.
    pub outputs: Vec<M::Output>,
    /// The last call that changed those results, or the state if they are not known.
    pub changed_by: Option<usize>,
    /// The last call before which the recorded result was possible.
    pub ended_by: Option<usize>,
    /// The call that had made the recorded result possible, unless it was so from the start.
    pub started_by: Option<usize>,
    /// If `ended_by` overlaps the offending call: a call that shows that it took effect earlier.
    pub seen_by: Option<usize>,
    /// The index of an overlapping call outside the order, after which the offending one would fit if that
    /// call had another result. So either result may be the wrong one.
    pub rival: Option<u32>,
}

/// Maximum number of calls to try as [`Diagnosis::seen_by`], or to add to a counterexample.
const CANDIDATES_MAX: usize = 256;

/// Maximum number of calls to try as [`Diagnosis::rival`].
const RIVALS_MAX: usize = 32;

/// Maximum number of calls of which every order is tried, as a second opinion.
const CONFIRMED_MAX: usize = 6;

/// Explains why `offending` cannot follow `order`. A bound that is exceeded only shortens the explanation.
pub(crate) fn diagnose<M: Machine>(
    machine: &mut M,
    initial: &M::State,
    calls: &[Operation<ActionId>],
    offending: u32,
    order: Vec<Placed>,
    budget: &mut Budget,
) -> Result<Violation<M>, Failure<M::Error>> {
    let end = calls[offending as usize].complete;
    let prefix = (0..calls.partition_point(|call| call.invoke < end) as u32).collect();
    let mut violation = Violation { offending, order, diagnosis: None, counterexample: prefix };
    match (Inquiry { machine, initial, calls, budget }).complete(&mut violation) {
        Ok(()) | Err(Stop::Limit(_)) => Ok(violation),
        Err(Stop::Failed(failure)) => Err(failure),
    }
}

impl<M: Machine> Violation<M> {
    /// The indexes of the offending call and of those that the diagnosis names, ascending.
    pub fn named(&self) -> Vec<u32> {
        let positions = self.diagnosis.iter().flat_map(|diagnosis| {
            [diagnosis.started_by, diagnosis.ended_by, diagnosis.seen_by, diagnosis.changed_by]
        });
        let calls = positions.flatten().map(|position| self.order[position].call);
        let rival = self.diagnosis.as_ref().and_then(|diagnosis| diagnosis.rival);
        union(&[self.offending], &Vec::from_iter(calls.chain(rival)))
    }
}

struct Inquiry<'a, M: Machine> {
    machine: &'a mut M,
    initial: &'a M::State,
    calls: &'a [Operation<ActionId>],
    budget: &'a mut Budget,
}

impl<M: Machine> Inquiry<'_, M> {
    fn complete(&mut self, violation: &mut Violation<M>) -> Result<(), Stop<M::Error>> {
        let prefix = &self.calls[..violation.counterexample.len()];
        if prefix.len() <= CONFIRMED_MAX && self.any_order_fits(self.initial, prefix)? {
            return Err(unproven(String::from("the search missed a legal order")));
        }
        violation.diagnosis = Some(self.follow(violation.offending, &violation.order)?);
        if let Some(few) = self.counterexample(violation)? {
            violation.counterexample = few;
        }
        Ok(())
    }

    /// Tries the offending call in each state of `order`.
    fn follow(&mut self, offending: u32, order: &[Placed]) -> Result<Diagnosis<M>, Stop<M::Error>> {
        let action = self.calls[offending as usize].action;
        let mut outputs = self.machine.outputs(self.initial, action)?;
        let mut did_fit = fits(self.machine, self.initial, action)?;
        let mut changed_by = None;
        let mut started_by = None;
        let mut ended = None;
        let state =
            replay(self.machine, self.initial, self.calls, order, self.budget, |machine, step| {
                let Some(after) = step.after else { return Ok(()) };
                let now = machine.outputs(after, action)?;
                if now.is_empty() || !have_same_elements(&now, &outputs) {
                    changed_by = Some(step.position);
                }
                outputs = now;

                let does_fit = fits(machine, after, action)?;
                if does_fit && !did_fit {
                    started_by = Some(step.position);
                } else if did_fit && !does_fit {
                    ended = Some((step.position, step.before.clone()));
                }
                did_fit = does_fit;
                Ok(())
            })?;
        if did_fit {
            return Err(unproven(format!("operation {offending} fits after the longest order")));
        }

        let seen_by = match &ended {
            Some((position, before)) => self.seen_by(offending, order, *position, before)?,
            None => None,
        };
        let ended_by = ended.map(|(position, _)| position);
        let rival = self.rival(offending, order, &state)?;
        Ok(Diagnosis { state, outputs, changed_by, ended_by, started_by, seen_by, rival })
    }

    /// Looks for [`Diagnosis::rival`] in `last`, the state after `order`, and after the overlapping calls
    /// that fit there.
    fn rival(
        &mut self,
        offending: u32,
        order: &[Placed],
        last: &M::State,
    ) -> Result<Option<u32>, Stop<M::Error>> {
        let Operation { complete: end, action: own, .. } = self.calls[offending as usize];
        let overlapping = (0..).zip(self.calls).filter(|(index, call)| {
            let is_open = call.invoke < end && end < call.complete && !call.is_indeterminate();
            is_open && order.iter().rev().all(|placed| placed.call != *index)
        });
        let mut open =
            Vec::from_iter(overlapping.take(RIVALS_MAX).map(|(index, call)| (index, call.action)));

        let mut state = last.clone();
        loop {
            let mut next = None;
            for (place, &(index, action)) in open.iter().enumerate() {
                self.budget.tick()?;
                let mut successors = Vec::new();
                self.machine
                    .successors(&state, &[action], &mut None, |_, after| successors.push(after))?;
                if let Some(after) = successors.pop() {
                    next =
                        next.or(after.filter(|after| *after != state).map(|after| (place, after)));
                    continue;
                }
                for after in self.machine.effects(&state, action)? {
                    if fits(self.machine, &after, own)? {
                        return Ok(Some(index));
                    }
                }
            }
            let Some((place, after)) = next else { return Ok(None) };
            open.remove(place);
            state = after;
        }
    }

    /// Finds a call that keeps `offending` from preceding the call at the position `ended_by`, before
    /// which the state was `before`. `None` if none is needed, or no single one suffices.
    fn seen_by(
        &mut self,
        offending: u32,
        order: &[Placed],
        ended_by: usize,
        before: &M::State,
    ) -> Result<Option<usize>, Stop<M::Error>> {
        let change = order[ended_by].call;
        if !self.has_order(before, &union(&[change], &[offending]))? {
            return Ok(None);
        }
        for (position, placed) in order.iter().enumerate().skip(ended_by + 1).take(CANDIDATES_MAX) {
            let both = union(&[change], &[placed.call]);
            if !self.has_order(before, &union(&both, &[offending]))?
                && self.has_order(before, &both)?
            {
                return Ok(Some(position));
            }
        }
        Ok(None)
    }

    /// Few calls that have no order: the named ones, with some of their predecessors if these have one.
    fn counterexample(
        &mut self,
        violation: &Violation<M>,
    ) -> Result<Option<Vec<u32>>, Stop<M::Error>> {
        let named = violation.named();
        let prefix = &violation.counterexample;
        let mut count = 0;
        let last = loop {
            let last = &prefix[prefix.len().saturating_sub(count)..];
            if !self.has_order(self.initial, &union(&named, last))? {
                break last;
            }
            if count >= CANDIDATES_MAX.min(prefix.len()) {
                return Ok(None);
            }
            count = 2 * count + 2;
        };

        // A read without its write has no order either, but shows nothing. So the other calls must keep
        // an order, if they have one.
        let others = |more: &[u32]| {
            let mut others = union(&named, more);
            others.retain(|&call| call != violation.offending);
            others
        };
        let are_innocent = self.has_order(self.initial, &others(last))?;
        let needed = smallest(last.to_vec(), &mut |fewer| {
            Ok(!self.has_order(self.initial, &union(&named, fewer))?
                && (!are_innocent || self.has_order(self.initial, &others(fewer))?))
        })?;
        Ok(Some(union(&named, &needed)))
    }

    /// Whether the calls with these ascending `indexes` have a legal order from `state`.
    fn has_order(&mut self, state: &M::State, indexes: &[u32]) -> Result<bool, Stop<M::Error>> {
        let calls: Vec<_> = indexes.iter().map(|&index| self.calls[index as usize]).collect();
        super::has_order(self.machine, state, &calls, self.budget)
    }

    /// As [`Self::has_order`], by brute force.
    fn any_order_fits(
        &mut self,
        state: &M::State,
        calls: &[Operation<ActionId>],
    ) -> Result<bool, Stop<M::Error>> {
        for (index, first) in calls.iter().enumerate() {
            if calls.iter().any(|other| other.complete < first.invoke) {
                continue;
            }
            self.budget.tick()?;
            let mut successors = Vec::new();
            self.machine
                .successors(state, &[first.action], &mut None, |_, after| successors.push(after))?;
            let rest = [&calls[..index], &calls[index + 1..]].concat();
            for after in successors {
                if self.any_order_fits(after.as_ref().unwrap_or(state), &rest)? {
                    return Ok(true);
                }
            }
        }
        Ok(calls.iter().all(Operation::is_indeterminate))
    }
}

fn fits<M: Machine>(
    machine: &mut M,
    state: &M::State,
    action: ActionId,
) -> Result<bool, Stop<M::Error>> {
    let mut fits = false;
    machine.successors(state, &[action], &mut None, |_, _| fits = true)?;
    Ok(fits)
}

fn have_same_elements<T: PartialEq>(one: &[T], other: &[T]) -> bool {
    one == other
        || one.iter().all(|element| other.contains(element))
            && other.iter().all(|element| one.contains(element))
}

/// The numbers of both lists, ascending and without repetitions.
fn union(one: &[u32], other: &[u32]) -> Vec<u32> {
    let mut all = [one, other].concat();
    all.sort_unstable();
    all.dedup();
    all
}
