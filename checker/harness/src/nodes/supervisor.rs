//! Supervises nodes whose disks have failed, as an operator would. Such a node runs on. If it exits
//! or does not serve, it is restarted.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use quorate_client::wire::NodeId;

use super::state::{DiskFailure, NodeState, Phase, Until};
use super::{Error, Node, NodeEvent, Nodes, files};
use crate::disk::DiskFault;
use crate::faults::Kind;
use crate::stdio;

/// Number of restarts without success after which a node is given up.
const RESTARTS_MAX: u32 = 2;

/// The health of a system, as the clients of the load see it.
pub struct Health {
    /// The time since which no fault is active.
    pub calm_since: Option<Instant>,
    /// The time of the latest successful write.
    pub written: Instant,
    /// For each node, when its latest successful operation was invoked.
    pub served: BTreeMap<NodeId, Instant>,
    /// How long a sound system may need to serve again.
    pub grace: Duration,
}

/// The checker's own part of the interface.
impl Nodes {
    /// Restarts the nodes that have exited on purpose or after a failure of their disk, and with `health` also
    /// those that do not serve. Call it often, from the main thread.
    pub fn supervise(&self, health: Option<&Health>) -> Result<(), Error> {
        for id in self.ids() {
            if health.is_some_and(|health| self.has_new_process_served(id, health)) {
                self.transition(id, NodeState::serve);
            }

            if self.restart_after_exit(id)? {
                continue;
            }
            let state = self.state(id);
            let Some(failure) = state.disk_failure() else { continue };
            if state.phase() != Phase::Running || self.is_disk_full(id) || self.is_frozen() {
                continue;
            }
            if !self.is_alive(id) {
                self.restart_after_disk_failure(id)?;
            } else if let Some(health) = health {
                self.restart_unless_serving(id, failure, health)?;
            }
        }
        Ok(())
    }

    /// Restarts a node if its disk has failed, and returns whether it has. Before the second
    /// restart, undoes the damage to the disk, as an operator with a backup would. Then gives up.
    pub fn restart_after_disk_failure(&self, id: NodeId) -> Result<bool, Error> {
        let Some(failure) = self.state(id).disk_failure() else { return Ok(false) };
        let exit_status = self.with_node(id, Node::exit_status);
        let Some(child) = self.with_node(id, Node::stop) else { return Ok(false) };
        self.end(child);
        self.transition(id, NodeState::count_restart);

        let repaired_file = match self.disk(id) {
            Some(disk) if failure.restarts > 0 => {
                disk.repair().map_err(Error::io(&files::data(&self.dir, id)))?
            }
            _ => None,
        };
        let gives_up = failure.restarts >= RESTARTS_MAX && repaired_file.is_none();
        let action = match repaired_file {
            Some(file) => format!("is restarted with {file} as it was before"),
            None if gives_up => String::from("stays down"),
            None => String::from("is restarted"),
        };

        let cause = failure.cause;
        if let Some(status) = exit_status {
            self.report(NodeEvent::Exited(id, status));
            self.note(format!("n{} has ended after {cause}, and {action}", id.0));
        } else {
            self.report(NodeEvent::Unresponsive(id));
            let line = format!("n{} does not serve after {cause}, and {action}", id.0);
            stdio::print_error(format_args!("checker: {line}"));
            self.note(line);
        }

        if gives_up {
            self.transition(id, NodeState::give_up);
            self.report(NodeEvent::GivenUp(id, cause));
        } else {
            self.start(id)?;
        }
        Ok(true)
    }

    /// The nodes that stay down after a failure of their disk.
    pub fn given_up(&self) -> Vec<NodeId> {
        self.ids().into_iter().filter(|id| self.is_given_up(*id)).collect()
    }

    /// Whether the latest process of a node has met a failure of its disk.
    pub fn has_met_disk_failure(&self, id: NodeId) -> bool {
        let failure = self.state(id).disk_failure();
        failure.is_some_and(|failure| failure.is_same_process) || self.has_met_full_disk(id)
    }

    /// Whether a majority remains without the nodes that were given up.
    pub fn has_quorum_left(&self) -> bool {
        let mut lost = self.given_up().len();
        // A member that is being changed may not vote, and its change needs the others.
        if lost > 0 && self.changing().is_some_and(|id| !self.is_given_up(id)) {
            lost += 1;
        }
        2 * lost < self.ids().len()
    }
}

impl Nodes {
    pub(super) fn fail_disk(&self, id: NodeId, state: &mut NodeState, cause: Kind, until: Until) {
        state.fail_disk(cause, until, Instant::now());
        self.report(NodeEvent::DiskFailed(id, cause));
    }

    pub(super) fn is_disk_full(&self, id: NodeId) -> bool {
        self.disk(id).is_some_and(|disk| disk.affected(DiskFault::Full).is_some())
    }

    /// Whether the disk of a node is full, and has refused one of its calls.
    pub(super) fn has_met_full_disk(&self, id: NodeId) -> bool {
        self.disk(id).is_some_and(|disk| disk.affected(DiskFault::Full) > Some(0))
    }

    pub(super) fn is_given_up(&self, id: NodeId) -> bool {
        self.state(id).phase() == Phase::GivenUp
    }

    /// Whether a process that started after a disk failure has served, while writes succeeded.
    fn has_new_process_served(&self, id: NodeId, health: &Health) -> bool {
        let state = self.state(id);
        let Some(listens_since) = state.latest_start().and_then(|start| start.finished) else {
            return false;
        };
        state.disk_failure().is_some_and(|failure| !failure.is_same_process)
            && health.served.get(&id).is_some_and(|served| *served > listens_since)
            && health.written > listens_since
    }

    /// Tests a node once it has had its grace period without faults.
    fn restart_unless_serving(
        &self,
        id: NodeId,
        failure: DiskFailure,
        health: &Health,
    ) -> Result<(), Error> {
        let Some(calm_since) = health.calm_since else { return Ok(()) };
        let Some(unserved_since) = failure.unserved_since else { return Ok(()) };
        let since = unserved_since.max(calm_since);
        if since.elapsed() < health.grace || self.has_slow_start() || self.changing() == Some(id) {
            return Ok(());
        }

        if health.written > since && self.is_ready(id) {
            self.transition(id, NodeState::serve);
        } else if self.has_silent_start() {
            self.transition(id, |state| state.extend_grace(Instant::now()));
        } else {
            self.restart_after_disk_failure(id)?;
        }
        Ok(())
    }
}
