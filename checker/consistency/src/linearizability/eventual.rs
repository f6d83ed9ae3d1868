//! Checks a register whose reads may be stale: each must return the initial value, or one that was written.
//! A failed compare-and-set is a read of some value other than the expected one.

use std::collections::HashMap;

use super::spec::{observed, written};
use super::{Cause, Evidence, Verdict, Violation};
use crate::history::{Action, KeyHistory, Operation, Seen, Value};

/// Further violations of a key are only counted.
const VIOLATIONS_MAX: usize = 1_000;

/// The witness of a valid key is empty, because its operations need no order.
pub fn check_eventual(key: &KeyHistory, initial: Value) -> Verdict {
    let mut first_writes: HashMap<Value, &Operation> = HashMap::new();
    for operation in &key.operations {
        if let Some(value) = written(&operation.action) {
            first_writes.entry(value).or_insert(operation);
        }
    }
    let first_change = key
        .operations
        .iter()
        .find(|operation| written(&operation.action).is_some_and(|value| value != initial));
    let violation_of = |read: &Operation| {
        let (write, unwritten) = match read.action {
            Action::Cas { old, seen: Seen::Current(found), .. } if found == old => {
                (None, Cause::Contradiction)
            }
            Action::Cas { old, seen: Seen::NotOld, .. } if old == initial => {
                (first_change, Cause::Phantom)
            }
            action => {
                let value = observed(&action).filter(|value| *value != initial)?;
                let is_aborted = key.aborted.contains(&value);
                let cause = if is_aborted { Cause::Aborted } else { Cause::Phantom };
                (first_writes.get(&value).copied(), cause)
            }
        };
        let cause = match write {
            Some(write) if write.invoke < read.complete => return None,
            Some(_) => Cause::FromTheFuture,
            None => unwritten,
        };
        let evidence = [read].into_iter().chain(write).copied().map(Evidence::plain).collect();
        Some(Violation { cause, evidence, offending: 0, conflicting: write.and(Some(1)) })
    };
    let completed = key.operations.iter().filter(|operation| !operation.is_indeterminate());
    let mut all = completed.filter_map(violation_of);
    let violations = Vec::from_iter(all.by_ref().take(VIOLATIONS_MAX));
    if violations.is_empty() {
        Verdict::Valid { witness: Vec::new() }
    } else {
        Verdict::Invalid { violations, omitted: all.count() as u64 }
    }
}
