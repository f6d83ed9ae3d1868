//! Checks a register whose reads may be stale: each must return the initial value, or one that was written.

use std::collections::HashMap;

use super::spec::{observed, written};
use super::{Cause, Evidence, Verdict, Violation};
use crate::history::{KeyHistory, Operation, Value};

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
    let violation_of = |read: &Operation| {
        let value = observed(&read.action).filter(|value| *value != initial)?;
        let write = first_writes.get(&value).copied();
        let cause = match write {
            Some(write) if write.invoke < read.complete => return None,
            Some(_) => Cause::FromTheFuture,
            None if key.aborted.contains(&value) => Cause::Aborted,
            None => Cause::Phantom,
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
