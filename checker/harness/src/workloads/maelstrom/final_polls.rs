//! The final polls of the workload `kafka`. A poll may lag, so an empty reply does not show the end of a log.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::Value as Json;

use crate::workloads::Operation;

/// The polls of some keys at one node.
pub struct FinalPolls {
    /// The highest offset of each key that a `send` has returned.
    acknowledged: BTreeMap<String, i64>,
    /// The highest offset of each key that these polls have returned.
    polled: BTreeMap<String, i64>,
}

/// The state of the polls after a reply.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Progress {
    /// The reply had a new offset.
    Advanced,
    /// It had none, although an acknowledged offset is still to come.
    Lagging,
    /// It had none, and all acknowledged offsets are reached.
    Complete,
}

impl FinalPolls {
    /// `assigned`: the result of the final `assign`.
    pub(super) fn after(assigned: &Json) -> FinalPolls {
        let acknowledged = BTreeMap::deserialize(&assigned["acknowledged"]).unwrap_or_default();
        FinalPolls { acknowledged, polled: BTreeMap::new() }
    }

    /// Creates the next poll.
    pub fn poll(&self) -> Operation {
        super::poll()
    }

    /// Takes the result of a poll.
    pub fn observe(&mut self, result: &Json) -> Progress {
        let mut has_advanced = false;
        for (key, log) in result[0][1].as_object().into_iter().flatten() {
            let offsets =
                log.as_array().into_iter().flatten().filter_map(|entry| entry[0].as_i64());
            if let Some(highest) = offsets.max()
                && self.is_before(key, highest)
            {
                self.polled.insert(key.clone(), highest);
                has_advanced = true;
            }
        }

        if has_advanced {
            Progress::Advanced
        } else if self.acknowledged.iter().any(|(key, offset)| self.is_before(key, *offset)) {
            Progress::Lagging
        } else {
            Progress::Complete
        }
    }

    fn is_before(&self, key: &str, offset: i64) -> bool {
        self.polled.get(key).is_none_or(|polled| *polled < offset)
    }
}
