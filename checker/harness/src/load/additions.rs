//! The acknowledged additions to sets and counters, which reads must show sooner or later.

use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;

use serde_json::Value as Json;

use crate::workloads::Operation;

/// The additions to each key, oldest first. Clones share them.
#[derive(Clone, Default)]
pub struct Additions(BTreeMap<usize, Arc<Vec<Addition>>>);

/// An addition to a set or a counter.
#[derive(Clone)]
pub struct Addition {
    /// The argument of the operation.
    pub element: Json,
    /// When it was acknowledged.
    pub time_ns: u64,
}

impl Additions {
    /// The keys that have an addition, ascending.
    pub fn keys(&self) -> Vec<usize> {
        self.0.keys().copied().collect()
    }

    /// The oldest addition to `key` that the result of a read lacks.
    pub fn first_missing(&self, key: usize, shown: &Json) -> Option<&Addition> {
        let added = self.0.get(&key)?;
        if let Some(sum) = shown.as_u64() {
            return added.get(sum as usize);
        }
        let shown: HashSet<&Json> = shown.as_array().into_iter().flatten().collect();
        added.iter().find(|addition| !shown.contains(&addition.element))
    }

    pub(super) fn push(&mut self, operation: &Operation, time_ns: u64) {
        let added = Arc::make_mut(self.0.entry(operation.key).or_default());
        added.push(Addition { element: operation.argument.clone(), time_ns });
    }
}
