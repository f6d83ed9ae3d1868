//! Passes each step to the oracle and to the reference of level 2, and checks the history of the clients.

use super::border::node_at;
use super::node::Node;
use super::world::World;
use node::kv::Store;
use node::protocol::Index;
use quorate_consistency::check::{Verdict, check};
use quorate_consistency::linearizability::Bounds;
use quorate_core::oracle::{self, Host};

pub type Violation = String;

/// Limits of the check for linearizability. Without a time limit, a seed always has the same
/// verdict.
const BOUNDS: Bounds = Bounds { configurations: 3_000_000, memory_bytes: 1 << 30, time: None };

impl World {
    /// Checks and forgets the events of a node's latest step or start.
    pub(super) fn check_events(&mut self, at: usize) -> Result<(), Violation> {
        if !self.nodes[at].is_former && !self.oracle.ignores(&self.events) {
            let known = self.oracle.decided().len();
            let checked = self.oracle.check_events(node_at(at), &self.events, &hosts(&self.nodes));
            checked.map_err(|violation| self.record_dispute(&violation))?;
            if let Some(reference) = &mut self.reference {
                for decided in &self.oracle.decided()[known..] {
                    reference.apply(&decided.entry);
                }
            }
        }
        self.events.clear();
        Ok(())
    }

    /// Compares the state of a node, which has just applied the entries `from..to`, with the reference.
    pub(super) fn compare_with_reference(
        &mut self,
        at: usize,
        from: Index,
        to: Index,
    ) -> Result<(), Violation> {
        let (Some(replica), Some(reference)) = (self.nodes[at].replica(), &mut self.reference)
        else {
            return Ok(());
        };
        let compared = reference.compare(replica.machine(), (from, to));
        compared.map_err(|wrong| format!("after {to} entries, {} has {wrong}", node_at(at)))
    }

    /// Checks the whole logs of all nodes.
    pub(super) fn sweep(&mut self) -> Result<(), Violation> {
        let hosts = hosts(&self.nodes);
        let checked = hosts.iter().try_for_each(|host| oracle::check_node(host.node));
        let checked = checked.and_then(|()| self.oracle.check_cluster(&hosts));
        checked.map_err(|violation| self.record_dispute(&violation))
    }

    /// Ends the operations in progress, and checks and forgets all operations so far.
    pub(super) fn check_history(&mut self) -> Result<(), Violation> {
        let now_us = self.queue.now_us();
        for client in self.clients.iter_mut().filter(|client| client.waiting_since().is_some()) {
            self.history.extend(client.restart(None, now_us, &mut self.ids));
        }
        self.tally.operations += self.history.len() as u64;

        let verdict = check(std::mem::take(&mut self.history), None, &BOUNDS)
            .map_err(|unproven| unproven.to_string())?;
        if let Verdict::Invalid { operations, .. } = &verdict {
            self.dispute.until_us = operations.iter().filter_map(|done| done.completed).max();
            return Err(format!("not linearizable (times in microseconds): {verdict}"));
        }
        self.tally.histories_undecided += u64::from(verdict != Verdict::Valid);
        Ok(())
    }

    /// Records the entry and the ballot of a violation, and returns its text.
    pub(super) fn record_dispute(&mut self, violation: &oracle::Violation) -> Violation {
        self.dispute.entry = violation.entry;
        self.dispute.ballot = violation.ballot;
        violation.to_string()
    }
}

/// The nodes of the cluster's present life.
fn hosts(nodes: &[Node]) -> Vec<Host<'_, Store>> {
    let present = nodes.iter().enumerate().filter(|(_, node)| !node.is_former);
    present
        .map(|(at, node)| Host { id: node_at(at), disk: node.disk_id(), node: &node.memory })
        .collect()
}
