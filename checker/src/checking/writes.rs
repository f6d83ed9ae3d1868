//! Finds out whether a valid history has tried to write, and has never succeeded. A system that refuses
//! every write has a legal history.

use quorate_consistency::history::objects::{Done, Function};
use quorate_consistency::history::transactions::{Access, Outcome};
use quorate_consistency::history::{Action, History, Operation, Seen, Transactions, Value};

/// `is_valid`: checks a changed copy of `history`. An indeterminate write has succeeded if the results need it.
pub(super) fn have_all_failed(history: &History, is_valid: impl FnOnce(History) -> bool) -> bool {
    if let Some(transactions) = &history.transactions {
        let mut steps = transactions.steps.iter();
        let has_tried = steps.any(|step| matches!(step.access, Access::Write(_)));
        return (has_tried || history.counts.failed_writes > 0) && !has_write(transactions);
    }

    let of_registers =
        history.keys.iter().flat_map(|key| &key.operations).filter(|one| writes(one));
    let of_objects = history.objects.iter().flat_map(|object| &object.operations);
    let of_objects = of_objects.filter(|one| changes(one));
    let mut are_indeterminate = of_registers
        .map(Operation::is_indeterminate)
        .chain(of_objects.map(Operation::is_indeterminate));
    if are_indeterminate.clone().any(|is_indeterminate| !is_indeterminate) {
        return false;
    }
    if are_indeterminate.next().is_none() {
        let mut failed = history.objects.iter().flat_map(|object| &object.failed);
        return history.counts.failed_writes > 0 || failed.any(changes);
    }

    let mut history = history.clone();
    for key in &mut history.keys {
        key.operations.retain(|one| !writes(one));
    }
    for object in &mut history.objects {
        object.operations.retain(|one| !changes(one));
    }
    is_valid(history)
}

fn writes(operation: &Operation) -> bool {
    match operation.action {
        Action::Read(_) => false,
        Action::Write(_) | Action::Append(_) => true,
        Action::Cas { seen, .. } => seen == Seen::Matched,
    }
}

fn changes(operation: &Operation<Done>) -> bool {
    use Function::{Acquire, Add, Enqueue, Transfer};
    matches!(operation.action.function, Add | Enqueue | Acquire | Transfer)
}

/// Whether a committed transaction has written, or has read another value than the initial one.
fn has_write(transactions: &Transactions) -> bool {
    let committed =
        (0..).zip(&transactions.all).filter(|(_, one)| one.outcome == Outcome::Committed);
    let mut steps = committed.flat_map(|(index, _)| transactions.steps_of(index));
    steps.any(|step| match step.access {
        Access::Write(_) => true,
        Access::Read(value) => value != Value::MISSING,
        Access::ReadOther(value) => value == Value::MISSING,
        Access::ReadList { length, .. } => length > 0,
    })
}
