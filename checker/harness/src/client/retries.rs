//! Repeats an operation that must succeed, at one node after another.

use std::time::{Duration, Instant};

use quorate_client::wire::NodeId;

use crate::workloads::{Completion, Operation};

/// The most tries whose outcome is unknown, for each node.
const UNKNOWN_TRIES: usize = 10;
const RETRY_PAUSE: Duration = Duration::from_millis(100);

/// Where and for how long an operation is tried.
pub struct Retries {
    /// The nodes that serve clients, ascending.
    pub nodes: Vec<NodeId>,
    /// The node at which the present process has started.
    pub node: NodeId,
    /// Whether the client uses only that node.
    pub is_pinned: bool,
    /// Whether a healthy system may fail single operations.
    pub may_fail: bool,
    /// The time for all tries of one operation.
    pub timeout: Duration,
}

/// A client whose operations are repeated.
pub trait Retried {
    /// A failure that ends the tries.
    type Error;

    /// Performs one try.
    fn try_once(&mut self, operation: &Operation) -> Completion;

    /// Replaces its process after an indeterminate operation.
    fn restart_at(&mut self, node: NodeId) -> Result<(), Self::Error>;

    /// Waits before the next try. Returns whether that is still wanted.
    fn pause(&mut self, time: Duration) -> Result<bool, Self::Error>;

    /// Whether a successful operation lacks a write that may still show.
    fn is_late(&self, _: &Completion) -> bool {
        false
    }
}

impl Retries {
    /// Returns the completion of the last try. `request`: creates the operation for each.
    pub fn perform<C: Retried>(
        &mut self,
        client: &mut C,
        request: impl Fn() -> Operation,
    ) -> Result<Completion, C::Error> {
        let deadline = Instant::now() + self.timeout;
        let mut tries = 0;
        let mut unknown_tries = 0;
        loop {
            let operation = request();
            let completion = client.try_once(&operation);
            tries += 1;
            // The only node that serves may be the last one, behind others that stay silent.
            let has_untried_node = !self.is_pinned && tries < self.nodes.len();
            let has_time = has_untried_node || Instant::now() < deadline;
            let is_repeated = match completion {
                // A lock stays taken until the lease of its last holder has expired.
                Completion::NotExecuted(_) => self.may_fail || operation.function.may_be_refused,
                Completion::Indeterminate(_) => {
                    client.restart_at(self.next_node())?;
                    unknown_tries += 1;
                    self.may_fail && unknown_tries < UNKNOWN_TRIES * self.nodes.len()
                }
                _ => client.is_late(&completion),
            };
            // Growing pauses spread the tries with an unknown outcome over the whole timeout.
            if !is_repeated
                || !has_time
                || !client.pause(RETRY_PAUSE * unknown_tries.max(1) as u32)?
            {
                return Ok(completion);
            }
        }
    }

    fn next_node(&mut self) -> NodeId {
        if !self.is_pinned {
            self.node =
                *self.nodes.iter().find(|node| **node > self.node).unwrap_or(&self.nodes[0]);
        }
        self.node
    }
}
