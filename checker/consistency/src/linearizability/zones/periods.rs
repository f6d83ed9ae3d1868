//! Gives a repeated value a new name in each period in which it is used.
//!
//! A write can be observed from its invocation until a later write has completed. If neither these
//! times nor those of the observers connect two uses of a value, no linearization connects them.
//! So the renamed history has the same linearizations, and fewer repeated values.

use super::facts::{Facts, INITIAL, NONE};
use crate::history::{Action, Operation, Rank, Seen, Value};

/// A time in which a value can be observed.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Use {
    value: u32,
    from: Rank,
    to: Rank,
    operation: usize,
    is_write: bool,
}

/// Returns the operations of `facts` with renamed values, of which the first is [`INITIAL`].
/// Requires that the result of each compare-and-set names a value, and does not contradict itself.
pub(super) fn renamed(facts: &Facts<'_>) -> Vec<Operation> {
    let replaced = first_completed_writes(facts);
    let mut sees = facts.sees.clone();
    let mut makes = facts.makes.clone();

    let mut unused_name = facts.writer.len() as u32;
    for uses in uses(facts, &replaced).chunk_by(|one, other| one.value == other.value) {
        let mut name = uses[0].value;
        let mut end = if name == INITIAL { replaced[0] } else { uses[0].to };
        for usage in uses {
            if end < usage.from {
                name = unused_name;
                unused_name += 1;
            }
            end = end.max(usage.to);
            let names = if usage.is_write { &mut makes } else { &mut sees };
            names[usage.operation] = name;
        }
    }

    let actions = sees.into_iter().zip(makes).map(|(seen, made)| action(seen, made));
    let operations = facts.operations.iter().zip(actions);
    operations.map(|(&operation, action)| Operation { action, ..operation }).collect()
}

/// The action that observes the value with the number `seen`, and writes `made`. Either may be
/// [`NONE`]; both are for an indeterminate observer, whose value does not matter.
pub(super) fn action(seen: u32, made: u32) -> Action {
    match (seen, made) {
        (NONE, NONE) => Action::Read(Value(INITIAL)),
        (_, NONE) => Action::Read(Value(seen)),
        (NONE, _) => Action::Write(Value(made)),
        _ => Action::Cas { old: Value(seen), new: Value(made), seen: Seen::Matched },
    }
}

/// For each index up to the number of operations, the first completion of a write from there on.
fn first_completed_writes(facts: &Facts<'_>) -> Vec<Rank> {
    let mut first = vec![Rank::NEVER; facts.operations.len() + 1];
    for (index, operation) in facts.operations.iter().enumerate().rev() {
        let own = if facts.makes[index] == NONE { Rank::NEVER } else { operation.complete };
        first[index] = own.min(first[index + 1]);
    }
    first
}

/// The uses of repeated values, sorted. `replaced`: from [`first_completed_writes`].
fn uses(facts: &Facts<'_>, replaced: &[Rank]) -> Vec<Use> {
    let is_repeated = |value: u32| value != NONE && facts.is_unexplained[value as usize];
    let mut uses = Vec::new();
    for (operation, &Operation { invoke, complete, .. }) in facts.operations.iter().enumerate() {
        let value = facts.sees[operation];
        if is_repeated(value) {
            uses.push(Use { value, from: invoke, to: complete, operation, is_write: false });
        }
        let value = facts.makes[operation];
        if is_repeated(value) {
            let later = facts.operations.partition_point(|other| other.invoke <= complete);
            uses.push(Use { value, from: invoke, to: replaced[later], operation, is_write: true });
        }
    }
    uses.sort_unstable();
    uses
}
