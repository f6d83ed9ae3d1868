//! Finds on the longest legal order why a call cannot be placed.
//!
//! ```text
//!   put a | put b | put c | get → a
//!     │       │       └─ changed_by: the get could have returned c
//!     │       └─ ended_by: before it, a was possible
//!     └─ started_by: after it, a was possible
//! ```

use super::replay::{Placed, replay, unproven};
use super::{ActionId, Budget, Failure, Machine, Stop, rivals};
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
    /// The indexes of overlapping calls, such that the offending one could be placed if they had other
    /// results. So one of theirs may be the wrong result.
    pub rivals: Vec<u32>,
    /// The positions of the first calls that changed the state, at most one more than [`LISTED_MAX`].
    changes: Vec<usize>,
}

/// Maximum number of calls to try as [`Diagnosis::seen_by`], or to add to a counterexample.
const CANDIDATES_MAX: usize = 256;

/// Maximum number of rivals to name, and of calls in a counterexample that has all changes of the state.
pub(super) const RIVALS_MAX: usize = 4;
const LISTED_MAX: usize = 10;

/// The order is examined from its end, in parts that grow by this factor. The last part has this length.
const PART_GROWTH: usize = 16;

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
        let rivals = self.diagnosis.iter().flat_map(|diagnosis| &diagnosis.rivals).take(RIVALS_MAX);
        union(&[self.offending], &Vec::from_iter(calls.chain(rivals.copied())))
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
        let mut did_fit = fits(self.machine, self.initial, action)?;
        let mut started_by = None;
        let mut ended = None;
        let mut changes = Vec::new();
        // The start of each part, with the state there.
        let mut parts = vec![(0, self.initial.clone())];
        let state =
            replay(self.machine, self.initial, self.calls, order, self.budget, |machine, step| {
                let left = order.len() - step.position;
                if left > 1 && left == PART_GROWTH.pow(left.ilog(PART_GROWTH)) {
                    parts.push((step.position, step.before.clone()));
                }
                let Some(after) = step.after else { return Ok(()) };
                if changes.len() <= LISTED_MAX {
                    changes.push(step.position);
                }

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

        let outputs = self.machine.outputs(&state, action)?;
        let changed_by = self.changed_by(action, order, &parts)?;
        let seen_by = match &ended {
            Some((position, before)) => self.seen_by(offending, order, *position, before)?,
            None => None,
        };
        let ended_by = ended.map(|(position, _)| position);
        let last = parts.last().expect("the first part is there");
        let rivals = rivals::find(self.machine, self.calls, offending, order, last, self.budget)?;
        Ok(Diagnosis { state, outputs, changed_by, ended_by, started_by, seen_by, rivals, changes })
    }

    /// Finds [`Diagnosis::changed_by`]. To list all results may be expensive, so it starts in the last of
    /// the `parts` of `order`.
    fn changed_by(
        &mut self,
        action: ActionId,
        order: &[Placed],
        parts: &[(usize, M::State)],
    ) -> Result<Option<usize>, Stop<M::Error>> {
        let mut end = order.len();
        for (start, state) in parts.iter().rev() {
            let mut outputs = self.machine.outputs(state, action)?;
            let mut changed_by = None;
            replay(
                self.machine,
                state,
                self.calls,
                &order[*start..end],
                self.budget,
                |machine, step| {
                    let Some(after) = step.after else { return Ok(()) };
                    let now = machine.outputs(after, action)?;
                    if now.is_empty() || !have_same_elements(&now, &outputs) {
                        changed_by = Some(start + step.position);
                    }
                    outputs = now;
                    Ok(())
                },
            )?;
            if changed_by.is_some() {
                return Ok(changed_by);
            }
            end = *start;
        }
        Ok(None)
    }

    /// The named calls. If those alone would give the offending one another result than the whole order
    /// does, as for a counter, also all calls that changed the state, unless there are too many.
    fn essential_calls(&mut self, violation: &Violation<M>) -> Result<Vec<u32>, Stop<M::Error>> {
        let Violation { offending, order, diagnosis, .. } = violation;
        let diagnosis = diagnosis.as_ref().expect("it is known");
        let named = violation.named();
        let all =
            union(&named, &Vec::from_iter(diagnosis.changes.iter().map(|&at| order[at].call)));
        if all.len() > LISTED_MAX || all == named {
            return Ok(named);
        }

        let few =
            Vec::from_iter(order.iter().copied().filter(|placed| named.contains(&placed.call)));
        let action = self.calls[*offending as usize].action;
        let outputs = match replay(
            self.machine,
            self.initial,
            self.calls,
            &few,
            self.budget,
            |_, _| Ok(()),
        ) {
            Ok(state) => self.machine.outputs(&state, action)?,
            Err(Stop::Failed(Failure::Unproven(_))) => return Ok(all),
            Err(stop) => return Err(stop),
        };
        Ok(if have_same_elements(&outputs, &diagnosis.outputs) { named } else { all })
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
        let named = self.essential_calls(violation)?;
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
