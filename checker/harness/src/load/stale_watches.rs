//! Notices a node that accepts watches, but whose streams stand still while writes succeed.
//!
//! That breaks the rule `watch-stale`. The built-in client opens watches that require a leader, as
//! etcdctl does. The rule applies without faults, under partitions and under mild faults. It does
//! not apply to a client program or a running cluster, whose streams may lag for any time.

use std::collections::BTreeMap;

use quorate_client::wire::NodeId;

use crate::workloads::watch::{self, Message, Revision};
use crate::workloads::{Completion, Operation};

/// The consecutive watches of a node that have missed an acknowledged change, while it showed no newer revision.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[allow(missing_docs, reason = "the names say all")]
pub struct StaleWatches {
    pub node: NodeId,
    pub count: u64,
    pub first_ns: u64,
    pub last_ns: u64,
}

#[derive(Default)]
pub(super) struct WatchProgress {
    /// The latest acknowledged put of each key.
    changed: BTreeMap<usize, Revision>,
    /// The revision after the highest one that each node has shown.
    reached: BTreeMap<NodeId, Revision>,
    pub stale: BTreeMap<NodeId, StaleWatches>,
}

impl WatchProgress {
    /// Takes an operation of the workload `watch`.
    pub(super) fn add(
        &mut self,
        operation: &Operation,
        completion: &Completion,
        node: NodeId,
        now_ns: u64,
    ) {
        let changed = self.changed.entry(operation.key).or_default();
        match (operation.function.name, completion) {
            ("change", Completion::Ok(result))
                if watch::writes(operation).iter().any(|(_, value)| value.is_some()) =>
            {
                *changed = watch::revision(&result[0]).unwrap_or(0).max(*changed);
            }
            ("watch", Completion::Ok(result)) => {
                let next =
                    watch::messages(result).iter().flatten().map(Message::next).max().unwrap_or(0);
                let reached = self.reached.entry(node).or_default();
                let (from, _) = watch::stream(operation);
                if next > *reached {
                    *reached = next;
                    self.stale.remove(&node);
                } else if from.max(*reached) <= *changed {
                    let first = StaleWatches { node, count: 0, first_ns: now_ns, last_ns: now_ns };
                    let stale = self.stale.entry(node).or_insert(first);
                    stale.count += 1;
                    stale.last_ns = now_ns;
                }
            }
            // Its client knows that it must go elsewhere.
            ("watch", _) => _ = self.stale.remove(&node),
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::workloads::watch::WATCH;

    #[test]
    fn node_is_stale_until_it_advances_or_refuses() {
        let mut progress = WatchProgress::default();
        let change = WATCH.call("change", 0, json!([["a", "1"]]));
        progress.add(&change, &Completion::Ok(json!([9, []])), NodeId(1), 0);
        let shows = |revision| Completion::Ok(json!([["progress", revision]]));
        let refusal = Completion::NotExecuted(String::new());
        for (completion, count) in [
            (shows(3), 0),
            (shows(3), 1),
            (shows(3), 2),
            (refusal, 0),
            (shows(3), 1),
            (shows(9), 0),
            (shows(9), 0),
        ] {
            progress.add(&WATCH.call("watch", 0, [1, 50]), &completion, NodeId(2), 0);
            assert_eq!(progress.stale.get(&NodeId(2)).map_or(0, |stale| stale.count), count);
        }
    }
}
