//! Lets a load go on after a cause that its description accepts, because a new one may follow.

use std::collections::BTreeMap;
use std::process::ExitStatus;

use quorate_client::wire::NodeId;
use quorate_harness::nodes;
use quorate_lab::lock::lock;

use super::RunContext;
use crate::output::cause_so_far;
use crate::verdict::record::Fact;

/// A node that has served nothing through this many restarts stays down, and the load ends.
const FRUITLESS_RESTARTS_MAX: u32 = 3;

/// For each node, the operations that it had served at its latest accepted exit, and its restarts since
/// that number has changed.
#[derive(Default)]
pub(crate) struct AcceptedExits(BTreeMap<NodeId, (u64, u32)>);

impl RunContext<'_> {
    pub(crate) fn accepts(&self, cause: &str) -> bool {
        self.policy.accepts_causes()
            && self
                .known_causes
                .entry_for(cause, self.recorder.fault_records().iter())
                .is_some_and(|entry| entry.accept)
    }

    pub(crate) fn cause_of(&self, fact: &Fact) -> String {
        cause_so_far(
            fact,
            self.policy,
            self.history.parent().expect("it is in the directory of the run"),
        )
    }

    /// Whether a node has exited that [`RunContext::restart_after_accepted_exits`] leaves down.
    pub(crate) fn has_final_exit(&self) -> bool {
        let exits = lock(self.accepted_exits);
        self.nodes
            .ended()
            .into_iter()
            .any(|(id, status)| self.accepted_exit(&exits, id, status).is_none())
    }

    /// Call it only from the main thread.
    pub(crate) fn restart_after_accepted_exits(&self) -> Result<(), nodes::Error> {
        if !self.policy.accepts_causes() {
            return Ok(());
        }
        let mut exits = lock(self.accepted_exits);
        for (id, status) in self.nodes.ended() {
            let Some(fact) = self.accepted_exit(&exits, id, status) else { continue };
            self.facts.add(fact);
            self.recorder.note(&format!("{id} has ended with an accepted cause, and starts again"));

            let served =
                self.recorder.availability().nodes.get(&id.0).map_or(0, |node| node.served);
            let (served_before, restarts) = exits.0.entry(id).or_default();
            *restarts = if served > *served_before { 0 } else { *restarts + 1 };
            *served_before = served;
            self.nodes.restart_ended(id)?;
        }
        Ok(())
    }

    fn accepted_exit(&self, exits: &AcceptedExits, id: NodeId, status: ExitStatus) -> Option<Fact> {
        let is_hopeless =
            exits.0.get(&id).is_some_and(|(_, restarts)| *restarts >= FRUITLESS_RESTARTS_MAX);
        if !self.policy.accepts_causes() || is_hopeless {
            return None;
        }
        let fact = self.exit_of(id, status);
        self.accepts(&self.cause_of(&fact)).then_some(fact)
    }
}
