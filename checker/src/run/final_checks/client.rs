//! The client of the final operations, which repeats those that fail.

use std::thread;
use std::time::{Duration, Instant};

use quorate_client::wire::NodeId;

use super::{FinalChecks, TIMEOUT};
use crate::error::Error;
use crate::load::{FINAL_READERS, Process};
use crate::run::context::RunContext;
use crate::verdict::record::FinalFailure;
use crate::workloads::{Completion, Operation};

/// The most tries of a final operation whose outcome is unknown, for each node of the system.
const UNKNOWN_TRIES: u64 = 10;

const RETRY_PAUSE: Duration = Duration::from_millis(100);

pub(super) struct FinalClient<'a> {
    checks: &'a FinalChecks<'a>,
    /// The node at which its present process started.
    node: NodeId,
    is_pinned: bool,
    process: Process<'a>,
    /// Number of its processes that have retired.
    pub retired: u64,
    /// Whether a mistake of a client program caused the latest failure.
    is_client_mistake: bool,
}

impl<'a> FinalClient<'a> {
    /// Creates a client that starts at `node`. Unless it is pinned, it moves on after a failure.
    pub fn new(checks: &'a FinalChecks<'a>, node: NodeId, is_pinned: bool) -> Result<Self, Error> {
        let process = new_process(checks, node, is_pinned)?;
        Ok(FinalClient { checks, node, is_pinned, process, retired: 0, is_client_mistake: false })
    }

    /// Performs an operation, and repeats it for a while if a healthy system may fail it.
    /// `request`: creates the operation for each try.
    pub fn perform(&mut self, request: impl Fn() -> Operation) -> Result<Completion, Error> {
        let RunContext { policy, nodes, .. } = self.checks.context;
        let node_count = policy.client_nodes.len() as u64;
        // A replica that is ready may still have to catch up.
        let may_lag = self.is_pinned && node_count > 1;
        let may_fail = policy.has_foreign_client || policy.has_outside_faults;
        let timeout =
            if may_lag || policy.has_outside_faults { policy.recovery_timeout } else { TIMEOUT };
        let deadline = Instant::now() + timeout;

        let mut tries = 0;
        let mut unknown_tries = 0;
        loop {
            let operation = request();
            let lost_before = nodes.system().operations_lost_by_clients();
            let completion = self.process.run(&operation);
            self.is_client_mistake = nodes.system().operations_lost_by_clients() > lost_before;
            tries += 1;

            // The only node that serves may be the last one, behind others that stay silent.
            let has_untried_node = !self.is_pinned && tries < node_count;
            let has_time = has_untried_node || Instant::now() < deadline;
            let is_repeated = match completion {
                // A lock stays taken until the lease of its last holder has expired.
                Completion::NotExecuted(_) => may_fail || operation.function.may_be_refused,
                Completion::Indeterminate(_) => {
                    self.retire()?;
                    unknown_tries += 1;
                    may_fail && unknown_tries < UNKNOWN_TRIES * node_count
                }
                _ => false,
            };
            if !is_repeated || !has_time || self.checks.is_cancelled() {
                return Ok(completion);
            }

            // A node may find the damage of its disk only now.
            nodes.supervise(None)?;
            self.checks.context.restart_after_accepted_exits()?;
            // Growing pauses spread the tries with an unknown outcome over the whole timeout.
            thread::sleep(RETRY_PAUSE * unknown_tries.max(1) as u32);
        }
    }

    /// Describes the failure of the latest operation.
    pub fn failure(&self, operation: &Operation, completion: &Completion) -> FinalFailure {
        FinalFailure {
            function: operation.function.name.to_string(),
            key: Some(operation.key_name()),
            error: completion.to_string(),
            is_client_mistake: self.is_client_mistake,
        }
    }

    fn retire(&mut self) -> Result<(), Error> {
        if !self.is_pinned {
            let nodes = &self.checks.context.policy.client_nodes;
            let next = nodes.iter().find(|node| **node > self.node.0).unwrap_or(&nodes[0]);
            self.node = NodeId(*next);
        }
        self.process = new_process(self.checks, self.node, self.is_pinned)?;
        self.retired += 1;
        Ok(())
    }
}

/// Creates a process with a number of its own. A node may cache its replies by that number.
fn new_process<'a>(
    checks: &FinalChecks<'a>,
    node: NodeId,
    is_pinned: bool,
) -> Result<Process<'a>, Error> {
    let context = checks.context;
    let mut processes = checks.processes.borrow_mut();
    let earlier = processes.entry(node).or_default();
    let number = FINAL_READERS
        + *earlier * u64::from(context.plan.nodes)
        + u64::from(context.index_of(node));
    *earlier += 1;

    let client = context.extra_client(node, is_pinned, TIMEOUT + context.policy.failover);
    Ok(Process::of(number, client.map_err(Error::io("a client's socket"))?, context.recorder))
}
