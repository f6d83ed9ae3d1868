//! The client of the final operations, which repeats those that fail.

use std::thread;
use std::time::Duration;

use quorate_client::wire::NodeId;
use quorate_harness::client::{Retried, Retries};
use quorate_harness::load::{FINAL_READERS, Process};
use quorate_harness::workloads::{Completion, Operation};

use super::{FinalChecks, TIMEOUT};
use crate::error::Error;
use crate::verdict::record::FinalFailure;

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
    pub(super) fn new(
        checks: &'a FinalChecks<'a>,
        node: NodeId,
        is_pinned: bool,
    ) -> Result<Self, Error> {
        let process = new_process(checks, node, is_pinned)?;
        Ok(FinalClient { checks, node, is_pinned, process, retired: 0, is_client_mistake: false })
    }

    /// Performs an operation, and repeats it for a while if a healthy system may fail it.
    /// `request`: creates the operation for each try.
    pub(super) fn perform(&mut self, request: impl Fn() -> Operation) -> Result<Completion, Error> {
        let policy = self.checks.context.policy;
        let nodes = Vec::from_iter(policy.client_nodes.iter().copied().map(NodeId));
        // A replica that is ready may still have to catch up.
        let may_lag = self.is_pinned && nodes.len() > 1;
        let plan = self.checks.plan;
        let may_fail = plan.may_fail;
        let timeout = if may_lag {
            policy.recovery_timeout
        } else {
            plan.recovery_timeout.unwrap_or(TIMEOUT)
        };
        Retries { nodes, node: self.node, is_pinned: self.is_pinned, may_fail, timeout }
            .perform(self, request)
    }

    /// Describes the failure of the latest operation.
    pub(super) fn failure(&self, operation: &Operation, completion: &Completion) -> FinalFailure {
        FinalFailure {
            function: operation.function.name.to_string(),
            key: Some(operation.key_name()),
            error: completion.to_string(),
            is_client_mistake: self.is_client_mistake,
        }
    }
}

impl Retried for FinalClient<'_> {
    type Error = Error;

    fn try_once(&mut self, operation: &Operation) -> Completion {
        let nodes = self.checks.context.nodes;
        let lost_before = nodes.operations_lost_by_clients();
        let completion = self.process.run(operation);
        self.is_client_mistake = nodes.operations_lost_by_clients() > lost_before;
        completion
    }

    fn restart_at(&mut self, node: NodeId) -> Result<(), Error> {
        self.node = node;
        self.process = new_process(self.checks, node, self.is_pinned)?;
        self.retired += 1;
        Ok(())
    }

    fn pause(&mut self, time: Duration) -> Result<bool, Error> {
        if self.checks.is_cancelled() {
            return Ok(false);
        }
        // A node may find the damage of its disk only now.
        self.checks.context.nodes.supervise(None)?;
        self.checks.context.restart_after_accepted_exits()?;
        thread::sleep(time);
        Ok(true)
    }
}

/// A number that no other process has. A node may cache its replies by that number.
pub(super) fn new_number(checks: &FinalChecks<'_>, node: NodeId) -> u64 {
    let context = checks.context;
    let mut processes = checks.processes.borrow_mut();
    let earlier = processes.entry(node).or_default();
    let number = FINAL_READERS
        + *earlier * u64::from(context.node_count())
        + u64::from(context.index_of(node));
    *earlier += 1;
    number
}

fn new_process<'a>(
    checks: &FinalChecks<'a>,
    node: NodeId,
    is_pinned: bool,
) -> Result<Process<'a>, Error> {
    let context = checks.context;
    let number = new_number(checks, node);
    let client = context.extra_client(node, is_pinned, TIMEOUT + context.policy.failover);
    Ok(Process::of(number, client.map_err(Error::io("a client's socket"))?, context.recorder))
}
