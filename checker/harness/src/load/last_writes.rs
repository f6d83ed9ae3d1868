//! The last acknowledged write to each register, which all replicas must show sooner or later. Of the keys of
//! transactions, only the cold ones count: a weak level may lose an update of a key that others write, too.

use std::collections::{BTreeMap, HashMap};

use serde_json::Value as Json;

use super::COLD_KEYS;
use crate::workloads::register::REGISTER;
use crate::workloads::{Completion, Operation, transactions};

/// Of the acknowledged writes to a key, the one that was invoked last.
#[derive(Clone)]
#[allow(missing_docs, reason = "the names say all")]
pub struct LastWrite {
    pub key: usize,
    /// Null for a delete.
    pub value: Json,
    pub invoked_ns: u64,
    pub completed_ns: u64,
}

/// The writes of a run to its registers.
#[derive(Default)]
pub struct LastWrites {
    last: BTreeMap<usize, LastWrite>,
    /// For each value of a key, a time by which it was certainly written.
    written_by_ns: HashMap<(usize, Json), u64>,
    /// The latest invocation of each process.
    invoked_ns: HashMap<u64, u64>,
}

impl LastWrites {
    /// The last writes that were acknowledged at this time or later.
    pub fn since(&self, time_ns: u64) -> Vec<LastWrite> {
        self.last.values().filter(|write| write.completed_ns >= time_ns).cloned().collect()
    }

    /// The time of a value that `write` has replaced. `None` for its own value, and for a concurrent or later one.
    pub fn outdated_ns(&self, write: &LastWrite, shown: &Json) -> Option<u64> {
        match self.written_by_ns.get(&(write.key, shown.clone())) {
            Some(&time_ns) => (time_ns < write.invoked_ns).then_some(time_ns),
            None => shown.is_null().then_some(0),
        }
    }

    pub(super) fn invoke(&mut self, process: u64, operation: &Operation, time_ns: u64) {
        let is_cold = operation.workload.has_transactions() && operation.key >= COLD_KEYS;
        if *operation.workload != REGISTER && !is_cold {
            return;
        }
        self.invoked_ns.insert(process, time_ns);
        if operation.function.name == "delete" {
            // A missing value does not show which delete has caused it.
            self.written_by_ns.insert((operation.key, Json::Null), u64::MAX);
        }
    }

    pub(super) fn complete(
        &mut self,
        process: u64,
        operation: &Operation,
        completion: &Completion,
        completed_ns: u64,
    ) {
        let Some(invoked_ns) = self.invoked_ns.remove(&process) else { return };
        let Completion::Ok(result) = completion else { return };
        let key = operation.key;
        let value = match operation.function.name {
            "read" => result,
            _ if operation.workload.has_transactions() => transactions::first_value(result),
            "cas" => &operation.argument[1],
            _ => &operation.argument,
        };
        if !value.is_null() {
            self.written_by_ns.entry((key, value.clone())).or_insert(completed_ns);
        }
        let is_last = self.last.get(&key).is_none_or(|last| last.invoked_ns <= invoked_ns);
        if is_last && !operation.written_keys().is_empty() {
            self.last
                .insert(key, LastWrite { key, value: value.clone(), invoked_ns, completed_ns });
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::workloads::register::{delete, write};

    #[test]
    fn only_values_from_before_the_last_write_are_outdated() {
        let mut writes = LastWrites::default();
        let timeout = Completion::Indeterminate(String::new());
        for (value, from_ns, to_ns, completion) in [
            ("unanswered", 1, 2, timeout),
            ("old", 3, 4, Completion::DONE),
            ("last", 6, 7, Completion::DONE),
            ("concurrent", 5, 8, Completion::DONE),
        ] {
            writes.invoke(0, &write(0, value.into()), from_ns);
            writes.complete(0, &write(0, value.into()), &completion, to_ns);
        }
        let last = &writes.since(0)[0];
        assert_eq!(last.value, "last");
        assert_eq!(writes.outdated_ns(last, &"old".into()), Some(4));
        for value in ["unanswered", "last", "concurrent"] {
            assert_eq!(writes.outdated_ns(last, &value.into()), None, "{value}");
        }
        assert_eq!(writes.outdated_ns(last, &Json::Null), Some(0));
        writes.invoke(0, &delete(0), 9);
        assert_eq!(writes.outdated_ns(last, &Json::Null), None);
    }
}
