//! What systemd or Kubernetes does for a node: an orderly stop, and a restart after an exit on purpose.
//!
//! With the field `restart`, a supervisor restarts a node that exits, and `results.json` has these
//! exits in `supervised_exits`. A node may exit during a fault, and for two recovery times
//! afterwards. It may also exit in the first 5 s of the load, if it has not yet served a client. To
//! notice a crash loop, the checker watches a restarted node for 15 s, or for up to a minute if it
//! has failed repeatedly.

use std::io::Write;
use std::os::unix::process::ExitStatusExt;
use std::process::ExitStatus;
use std::time::{Duration, Instant};

use quorate_client::wire::NodeId;
use quorate_lab::sandbox::is_crash;
use rustix::process::Signal;
use serde::Deserialize;

use super::state::Phase;
use super::{Error, Node, NodeEvent, Nodes, POLL_INTERVAL};

/// The time from SIGTERM to SIGKILL, as in Docker.
const GRACE: Duration = Duration::from_secs(10);
/// The time from an exit to the next start.
const RESTART_DELAY: Duration = Duration::from_secs(1);
/// A node is out of its crash loop when it has run for twice as long as after its previous restart, within these limits.
const STABLE_TIME_MIN: Duration = Duration::from_secs(15);
const STABLE_TIME_MAX: Duration = Duration::from_secs(60);

/// The exits after which the supervisor of a node starts it again.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum RestartPolicy {
    /// None.
    #[default]
    #[serde(alias = "no")]
    Never,
    /// Those with another code than 0.
    OnFailure,
    /// Those with any code.
    Always,
}

#[derive(Default)]
pub(super) struct Lifecycle {
    /// During an orderly stop: the end of its grace period.
    pub kill_at: Option<Instant>,
    /// When the supervisor last saw an exit.
    exited_at: Option<Instant>,
    /// When the node will be out of its crash loop, unless it fails again.
    stable_at: Option<Instant>,
    /// The number of the start that has ended then.
    exited_start: u64,
    /// Whether the time for a recovery is over, so that the next exit is a crash.
    is_overdue: bool,
}

impl RestartPolicy {
    fn covers(self, status: ExitStatus) -> bool {
        /// A shell cannot start its program, or a signal has killed that.
        const ABNORMAL: std::ops::RangeInclusive<i32> = 126..=159;
        let code = exit_code(status);
        let is_on_purpose = !ABNORMAL.contains(&code) || code == 128 + Signal::TERM.as_raw();
        match self {
            RestartPolicy::Never => false,
            RestartPolicy::OnFailure => is_on_purpose && code != 0,
            RestartPolicy::Always => is_on_purpose,
        }
    }
}

impl Nodes {
    /// Stops these nodes in order, and waits for their ends.
    pub fn stop_in_order(&self, ids: &[NodeId]) {
        for id in ids {
            self.start_stop(*id);
        }
        while !self.finish_stops(ids) {
            std::thread::sleep(5 * POLL_INTERVAL);
        }
    }

    fn restart_policy(&self, id: NodeId) -> RestartPolicy {
        let starts = self.system.features().starts;
        starts.map_or(RestartPolicy::Never, |starts| starts.restart_policy(id))
    }

    /// Whether some node has a supervisor.
    pub fn has_supervisor(&self) -> bool {
        self.ids().into_iter().any(|id| self.restart_policy(id) != RestartPolicy::Never)
    }

    /// Whether a supervisor has lately restarted a node. If that `is_overdue`, its next exit counts as a crash.
    pub fn is_restarting(&self, is_overdue: bool) -> bool {
        let mut is_restarting = false;
        for id in self.ids() {
            self.with_node(id, |Node { lifecycle, .. }| {
                let is_recent = lifecycle.stable_at.is_some_and(|time| Instant::now() < time);
                lifecycle.is_overdue = is_recent && is_overdue;
                is_restarting |= is_recent;
            });
        }
        is_restarting
    }
}

impl Nodes {
    /// Sends SIGTERM to a node. Returns whether it ran.
    pub(super) fn start_stop(&self, id: NodeId) -> bool {
        self.with_node(id, |node| {
            if self.is_frozen() || !self.is_in_service(id, node) {
                return false;
            }
            if node.lifecycle.kill_at.is_none() {
                node.lifecycle.kill_at = Some(Instant::now() + GRACE);
                self.signal(id, node, Signal::CONT);
                match node.live_child().and_then(|child| child.stdin.as_mut()) {
                    // Process 1 of its host does the rest. After an error, that has ended.
                    Some(input) => drop(input.write_all(&[0])),
                    None => drop(self.signal(id, node, Signal::TERM)),
                }
            }
            true
        })
    }

    /// Kills the nodes whose grace period is over. Returns whether all have ended.
    pub(super) fn finish_stops(&self, ids: &[NodeId]) -> bool {
        let mut have_ended = true;
        for &id in ids {
            let Some(kill_at) = self.with_node(id, |node| node.lifecycle.kill_at) else { continue };
            let status = self.with_node(id, Node::exit_status);
            if status.is_none() && Instant::now() < kill_at {
                have_ended = false;
            } else if self.kill(id) {
                self.note(match status {
                    Some(status) => format!("{id} has ended after SIGTERM: {status}"),
                    None => format!(
                        "{id} still runs {} s after SIGTERM, and is killed",
                        GRACE.as_secs()
                    ),
                });
            }
        }
        have_ended || self.is_frozen()
    }

    /// Whether a node runs, or has exited as expected. Counts an exit that its supervisor has not seen yet.
    pub(super) fn is_in_service(&self, id: NodeId, node: &mut Node) -> bool {
        let Some(status) = node.exit_status() else { return node.child.is_some() };
        self.note_exit(id, node, status)
    }

    /// Returns whether the exit of a node's process is expected.
    pub(super) fn note_exit(&self, id: NodeId, node: &mut Node, status: ExitStatus) -> bool {
        let lifecycle = &mut node.lifecycle;
        if lifecycle.kill_at.is_some() {
            return !is_crash(exit_code(status));
        }
        if lifecycle.exited_start != node.starts {
            let is_running = node.state.phase() == Phase::Running;
            if !is_running
                || (lifecycle.is_overdue && !status.success())
                || !self.restart_policy(id).covers(status)
            {
                return false;
            }
            let is_repeated = lifecycle.exited_start + 1 == node.starts;
            let previous = if is_repeated { lifecycle.exited_at } else { None };
            let stable_time = previous.map_or(Duration::ZERO, |time| 2 * time.elapsed());
            if !status.success() {
                lifecycle.stable_at = Some(
                    Instant::now()
                        + RESTART_DELAY
                        + stable_time.clamp(STABLE_TIME_MIN, STABLE_TIME_MAX),
                );
            }
            lifecycle.exited_start = node.starts;
            lifecycle.exited_at = Some(Instant::now());
            self.report(NodeEvent::SupervisedExit(id, status, self.log_end(id, Some(status))));
        }
        true
    }

    /// Restarts a node that has exited on purpose, when that is due. Returns whether the node must be left alone.
    pub(super) fn restart_after_exit(&self, id: NodeId) -> Result<bool, Error> {
        if self.with_node(id, |node| node.lifecycle.kill_at.is_some()) {
            return Ok(true);
        }
        if self.restart_policy(id) == RestartPolicy::Never {
            return Ok(false);
        }
        let exited_at = self.with_node(id, |node| {
            let status = node.exit_status()?;
            if self.note_exit(id, node, status) { node.lifecycle.exited_at } else { None }
        });
        if exited_at.is_some_and(|time| time.elapsed() >= RESTART_DELAY) {
            self.restart_ended(id)?;
        }
        Ok(exited_at.is_some())
    }
}

/// The code that a shell would report.
fn exit_code(status: ExitStatus) -> i32 {
    status.code().unwrap_or_else(|| 128 + status.signal().unwrap_or(0))
}
