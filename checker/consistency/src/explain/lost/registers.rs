//! Finds writes to registers that a database lost.
//!
//! A register does not show its past, so a loss looks like a stale read. It counts as a loss only if no later
//! read finds the write or anything as new, and the lag of a replica does not explain that.
//!
//! A lag is not a likely explanation in these cases, for example:
//!
//! - A successful `cas` replaced the older value.
//! - Reads return the older value until the history ends, even at the node that accepted the write.
//! - After a fault, the node that accepted the write returns the older value.

use std::collections::BinaryHeap;

use hashbrown::{HashMap, HashSet};

use super::Loss;
use crate::history::transactions::{Access, Key, Transactions};
use crate::history::{Action, History, KeyHistory, Operation, Rank, Seen, Value};
use crate::linearizability::spec::{observed, written};

/// Returns the value of `newer` if it was lost. `offending`: an operation that found an older value.
pub(crate) fn lost_value(
    history: &History,
    key: &KeyHistory,
    offending: &Operation,
    newer: &Operation,
) -> Option<Value> {
    discarded_value(history, key, offending, newer)
        .or_else(|| value_lost_by_fault(history, key, offending, newer))
}

/// A write that had no effect. A replica may lag for any number of reads, so a compare-and-set must have replaced
/// the older value, or that must remain to the end, also at the node of the write.
fn discarded_value(
    history: &History,
    key: &KeyHistory,
    offending: &Operation,
    newer: &Operation,
) -> Option<Value> {
    let value = written(&newer.action)?;
    let older = observed(&offending.action)?;
    let position = key.operations.partition_point(|other| other.invoke < offending.invoke);
    let is_read =
        |other: &&Operation| !other.is_indeterminate() && observed(&other.action).is_some();
    let mut reads = key.operations[position..].iter().filter(is_read);
    let outdated =
        Vec::from_iter(reads.clone().take_while(|read| observed(&read.action) == Some(older)));

    let remains = outdated.len() > 1
        && reads.nth(outdated.len()).is_none()
        && outdated.iter().any(|read| have_same_node(history, read, newer));
    if !remains && !outdated.into_iter().any(is_successful_cas) {
        return None;
    }
    let mut reads = key.operations.iter().filter(is_read);
    let is_found = reads.any(|read| observed(&read.action) == Some(value))
        || may_have_replaced(key, key.operations.iter(), value);
    (!is_found).then_some(value)
}

/// Whether one of `operations` is an indeterminate compare-and-set from `value` to a value that was read.
fn may_have_replaced<'a>(
    key: &KeyHistory,
    operations: impl Iterator<Item = &'a Operation>,
    value: Value,
) -> bool {
    let open = operations.filter(|other| other.is_indeterminate());
    let swaps = open.filter(|other| observed(&other.action) == Some(value));
    let successors: HashSet<Value> = swaps.filter_map(|swap| written(&swap.action)).collect();
    let completed = key.operations.iter().filter(|other| !other.is_indeterminate());
    let mut values = completed.filter_map(|other| observed(&other.action));
    !successors.is_empty() && values.any(|found| successors.contains(&found))
}

fn have_same_node(history: &History, one: &Operation, other: &Operation) -> bool {
    history.events.node(one.invoke, one.complete)
        == history.events.node(other.invoke, other.complete)
}

fn is_successful_cas(operation: &Operation) -> bool {
    matches!(operation.action, Action::Cas { seen: Seen::Matched, .. })
}

/// Another node may merely lag. So an operation that found the older value must have used the same node or
/// replaced that value, or no write may follow that could hide a return of the newer value.
fn value_lost_by_fault(
    history: &History,
    key: &KeyHistory,
    offending: &Operation,
    newer: &Operation,
) -> Option<Value> {
    let value = written(&newer.action).or(observed(&newer.action))?;
    if !history.has_fault_between(newer.complete, offending.complete) {
        return None;
    }

    let position = key.operations.partition_point(|other| other.invoke < offending.invoke);
    let (earlier, later) = key.operations.split_at(position);
    let mut recent: HashSet<Value> = HashSet::from([value]);
    for other in earlier.iter().filter(|other| other.complete > newer.invoke) {
        let Some(other_value) = written(&other.action) else { continue };
        if newer.complete < other.invoke && other.complete < offending.invoke {
            // The value was properly overwritten.
            return None;
        }
        recent.insert(other_value);
    }
    let older = observed(&offending.action)?;
    recent.remove(&older);

    // After another write of the same value, reads show nothing about this write.
    let found = later.iter().take_while(|other| written(&other.action) != Some(value));
    if may_have_replaced(key, found.clone(), value) {
        return None;
    }
    let found = found.filter(|other| !other.is_indeterminate());
    let mut values = found.clone().filter_map(|other| observed(&other.action));
    if values.any(|value| recent.contains(&value)) {
        return None;
    }

    let is_final =
        |read: &Operation| have_same_node(history, read, newer) || is_successful_cas(read);
    let mut outdated = found.filter(|other| observed(&other.action) == Some(older));
    let is_last_write = later.iter().all(|other| written(&other.action).is_none());
    (is_last_write || outdated.any(is_final)).then_some(value)
}

/// The first transaction that read the same older value as the reader of `loss`, after the last sign of the
/// lost value.
pub(super) fn first_reader(transactions: &Transactions, loss: Loss) -> u32 {
    let value_read = |by: u32| {
        transactions.steps_of(by).iter().find_map(|step| match step.access {
            Access::Read(value) if step.key == loss.key => Some(value),
            _ => None,
        })
    };
    let committed = transactions.all[loss.writer as usize].complete;
    let earlier = (0..loss.reader).rev().take_while(|&by| {
        transactions.all[by as usize].invoke > committed && value_read(by) != Some(loss.element)
    });
    let older = value_read(loss.reader);
    earlier.filter(|&by| value_read(by) == older).min().unwrap_or(loss.reader)
}

/// Returns the losses of transactions on registers.
pub(super) fn losses(history: &History, transactions: &Transactions) -> Vec<Loss> {
    if !transactions.has_real_time || history.faults.is_empty() {
        return Vec::new();
    }
    let mut reads = vec![Vec::new(); transactions.writes.len()];
    for by in 0..transactions.all.len() as u32 {
        for step in transactions.steps_of(by) {
            if let Access::Read(value) = step.access
                && transactions.write(step.key, value).is_none_or(|write| write.transaction != by)
            {
                reads[step.key.0 as usize].push((by, value));
            }
        }
    }
    let keys = (0..).map(Key).zip(reads).filter(|(key, _)| !transactions.ambiguous.contains(key));
    keys.flat_map(|(key, reads)| losses_of(history, transactions, key, &reads)).collect()
}

/// Returns the losses of one register. `reads`: transactions with the values of others that they read,
/// ordered by invocation.
///
/// The read that misses a write must replace the older value, or follow all faults.
fn losses_of(
    history: &History,
    transactions: &Transactions,
    key: Key,
    reads: &[(u32, Value)],
) -> Vec<Loss> {
    let recorded = |at: u32| &transactions.all[at as usize];
    let last_reader: HashMap<Value, u32> = reads.iter().map(|&(by, value)| (value, by)).collect();
    let writes = transactions.writes[key.0 as usize].iter();
    let writes = writes.filter(|(_, write)| !write.is_overwritten);
    let mut writes: Vec<(u32, Value)> =
        writes.map(|(&value, write)| (write.transaction, value)).collect();
    writes.sort_unstable();
    // The earlier writes that this read or a later one finds: completion, and the last reader.
    let mut surviving: BinaryHeap<(Rank, u32)> = BinaryHeap::new();
    let (mut losses, mut invoked, mut judged) = (Vec::new(), 0, 0);
    for &(reader, value) in reads {
        while let Some(&(writer, value)) = writes.get(invoked).filter(|write| write.0 < reader) {
            surviving.extend(last_reader.get(&value).map(|&by| (recorded(writer).complete, by)));
            invoked += 1;
        }
        while surviving.peek().is_some_and(|&(_, by)| by < reader) {
            surviving.pop();
        }
        let invoke = recorded(reader).invoke;
        let is_older = value == Value::MISSING
            || transactions.write(key, value).is_some_and(|write| write.transaction < reader);
        let replaces = writes.get(invoked).is_some_and(|write| write.0 == reader);
        let is_calm = history.faults.last().is_some_and(|fault| fault.before <= invoke);
        if !is_older || !(replaces || is_calm) {
            continue;
        }
        let newest = surviving.peek().map(|&(complete, _)| complete);
        let first = writes.partition_point(|write| Some(recorded(write.0).invoke) < newest);
        let candidates = writes[..invoked].iter().enumerate().skip(first.max(judged));
        for (at, &(writer, element)) in candidates {
            if history.has_fault_between(recorded(writer).complete, invoke) {
                losses.push(Loss { writer, key, element, reader });
                judged = at + 1;
            }
        }
    }
    losses
}
