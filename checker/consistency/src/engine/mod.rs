//! Checks the calls of one object against any model, and explains a violation.
//!
//! ```text
//!   calls ─► search ─┬─► an order of all calls ─► replay ─► valid
//!                    └─► the longest legal order ─► replay ─► diagnosis ─► invalid
//! ```
//! The model is a [`Machine`]: a specification of the library, a built-in object, transactions, or
//! another program. One [`Budget`] covers all stages.

mod budget;
mod diagnosis;
mod gauge;
mod guess;
mod levels;
mod replay;
mod rivals;
mod search;
mod states;
mod words;

use std::hash::Hash;

pub use budget::{Budget, Stop};
pub(crate) use diagnosis::Diagnosis;
pub use diagnosis::Violation;
pub(crate) use diagnosis::diagnose;
pub use guess::Reader;
pub(crate) use replay::Placed;
use search::Found;
pub(crate) use words::debugged;
pub use words::{Describe, Explanation, Step, explain};

use crate::bounds::{Undecided, Unproven};
use crate::history::Operation;

/// The number of an operation with its recorded result, or without one if it is indeterminate.
/// Equal calls should have equal numbers.
pub type ActionId = u32;

/// A model whose steps may have several successors. It must always answer a step in the same way.
pub trait Machine {
    /// A state of the object.
    type State: Clone + PartialEq + Hash;
    /// A result of an operation.
    type Output: PartialEq;
    /// The reason why a step has no answer.
    type Error;

    /// Whether a request costs more than a step, so that it should have all steps that may be needed.
    const IS_REMOTE: bool = false;

    /// Calls `found` with each state to which one of `actions` can lead from `state`, and with the
    /// index of that action. The state may be `None` if it is unchanged. `spare`: `None`, or a copy of
    /// `state` to work on; the machine may leave one there for the next step.
    fn successors(
        &mut self,
        state: &Self::State,
        actions: &[ActionId],
        spare: &mut Option<Self::State>,
        found: impl FnMut(usize, Option<Self::State>),
    ) -> Result<(), Stop<Self::Error>>;

    /// The results that the operation of `action` can return in `state`. Empty if they are not known.
    fn outputs(
        &mut self,
        state: &Self::State,
        action: ActionId,
    ) -> Result<Vec<Self::Output>, Stop<Self::Error>>;

    /// The states to which the operation of `action` can lead from `state` with any result. May leave out
    /// `state` itself.
    fn effects(
        &mut self,
        state: &Self::State,
        action: ActionId,
    ) -> Result<Vec<Self::State>, Stop<Self::Error>>;

    /// Whether `action` changes no state. False is always correct.
    fn is_observer(&self, _action: ActionId) -> bool {
        false
    }

    /// For each call, the first one that has returned its argument; `None` if it has no such argument. This
    /// may be wrong, and only guides the search.
    fn readers(&self, calls: &[Operation<ActionId>]) -> Vec<Option<Reader>> {
        vec![None; calls.len()]
    }
}

/// The verdict on the calls of one object.
pub enum Decision<M: Machine> {
    /// A legal order, as indexes of calls.
    Valid(Vec<u32>),
    /// There is no legal order.
    Invalid(Box<Violation<M>>),
    /// A bound was exceeded.
    Unknown(Undecided),
}

/// The reason why there is no verdict.
#[derive(Debug)]
pub enum Failure<E> {
    /// The model failed.
    Model(E),
    /// An order that the search found is not legal. Contains the error in words.
    Unproven(String),
}

impl From<Failure<!>> for Unproven {
    fn from(Failure::Unproven(error): Failure<!>) -> Unproven {
        Unproven { claim: format!("{error}, unless the model answers one step in two ways") }
    }
}

/// Checks whether `calls`, which are ordered by invocation, have a legal order from `initial`.
pub fn decide<M: Machine>(
    machine: &mut M,
    initial: &M::State,
    calls: &[Operation<ActionId>],
    budget: &mut Budget,
) -> Result<Decision<M>, Failure<M::Error>> {
    let decided = find_order(machine, initial, calls, budget).and_then(|found| match found {
        Found::Complete(order) => {
            replay::check_witness(machine, initial, calls, &order, budget)?;
            Ok(Decision::Valid(order.iter().map(|placed| placed.call).collect()))
        }
        Found::Stuck { offending, order } => {
            let violation = diagnosis::diagnose(machine, initial, calls, offending, order, budget);
            Ok(Decision::Invalid(Box::new(violation.map_err(Stop::Failed)?)))
        }
    });
    match decided {
        Ok(decision) => Ok(decision),
        Err(Stop::Limit(limit)) => Ok(Decision::Unknown(budget.undecided(limit))),
        Err(Stop::Failed(failure)) => Err(failure),
    }
}

/// If the search stalls, and the model can look into its calls, first tries the order that their values suggest.
fn find_order<M: Machine>(
    machine: &mut M,
    initial: &M::State,
    calls: &[Operation<ActionId>],
    budget: &mut Budget,
) -> Result<Found, Stop<M::Error>> {
    const STALL_MAX: u64 = 300;
    const STALL_OF_GUESS_MAX: u64 = 5_000;
    if M::IS_REMOTE {
        let plain = |budget: &mut Budget| search::search(machine, initial, calls, budget);
        if let Some(found) = budget.unless_stalled(STALL_MAX, plain)? {
            return Ok(found);
        }

        if let Some(guessed) = guess::shortened(calls, &machine.readers(calls)) {
            let reached = budget.reached;
            let guided = |budget: &mut Budget| search::search(machine, initial, &guessed, budget);
            let found = budget.unless_stalled(STALL_OF_GUESS_MAX, guided);
            // The guess has ranks of its own.
            budget.reached = reached;
            if let Some(found @ Found::Complete(_)) = found? {
                return Ok(found);
            }
        }
    }
    search::search(machine, initial, calls, budget)
}

/// As [`decide`], without a proof or an explanation.
pub(crate) fn has_order<M: Machine>(
    machine: &mut M,
    initial: &M::State,
    calls: &[Operation<ActionId>],
    budget: &mut Budget,
) -> Result<bool, Stop<M::Error>> {
    Ok(matches!(search::search(machine, initial, calls, budget)?, Found::Complete(_)))
}
