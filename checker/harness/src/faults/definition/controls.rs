//! What faults need beyond the released interface of a [`Cluster`](super::Cluster).

use std::io;
use std::time::Duration;

use quorate_client::wire::NodeId;

use super::Kind;

/// A fault of the schedule that is aimed at a call to a disk.
#[derive(Clone, Copy, Debug)]
pub struct CrashRequest {
    /// Its kind.
    pub kind: Kind,
    /// Its planned start, by which a replay knows it.
    pub at_ms: u64,
    /// Whether no other fault is active, so that it may wait long for its call.
    pub is_alone: bool,
}

/// A command of a fault that a description defines.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Command {
    /// It starts the fault.
    Run,
    /// It ends the fault.
    Heal,
}

/// What is known about the effect of a command that has succeeded.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum CommandEffect {
    /// The effect was seen, or the exit code is the only evidence for this kind of fault.
    Seen,
    /// The node was to stop serving, and the request that will show whether it has is under way.
    Pending,
    /// The node refuses requests, but did so in the same way before the command.
    Unobservable,
    /// The node was to stop serving, but still serves, or serves again.
    Absent,
}

/// Control over the disks and the starts of real nodes.
pub trait Controls {
    /// Whether a node takes long to start, and has not had time to serve yet.
    fn is_starting(&self) -> bool;
    /// Waits until one of these nodes reaches the crash point that was hit least, and stops it there. The
    /// nodes must then be killed. Returns at once if they have no simulated disks.
    fn stop_at_call(&self, nodes: &[NodeId], request: CrashRequest);
    /// Stops each of these nodes at its next sync. Waits up to `timeout` for the first, and then for `grace`.
    /// The nodes must then lose power.
    fn stall_syncs(&self, nodes: &[NodeId], timeout: Duration, grace: Duration);
    /// May start these nodes, and stop one at a crash point of its recovery. Returns whether it has stopped one.
    fn stop_in_recovery(&self, nodes: &[NodeId], request: CrashRequest) -> io::Result<bool>;
    /// Sends SIGTERM to a node. Returns whether it ran.
    fn terminate(&self, node: NodeId) -> bool;

    /// Whether all these nodes have ended after that. Kills those whose grace period is over.
    fn have_terminated(&self, nodes: &[NodeId]) -> bool;

    /// Waits until they have.
    fn await_termination(&self, nodes: &[NodeId]);

    /// Sets the time of each sync of a disk that has just become slow.
    fn set_sync_time(&self, node: NodeId, time: Duration);

    /// Lets one write or sync of these nodes fail. Returns the number of failed calls.
    fn fail_call(&self, nodes: &[NodeId], request: CrashRequest) -> u64;
    /// Whether a file of this node may be damaged without exceeding a minority of the nodes.
    fn may_damage(&self, node: NodeId) -> bool;
    /// Damages a file of a node that is down. Returns whether it has one.
    fn damage(&self, node: NodeId) -> io::Result<bool>;
    /// Whether the node must be down while the first command of this kind runs.
    fn needs_restart(&self, kind: Kind) -> bool;
    /// Notes whether a fault is active that no crash may interrupt.
    fn set_exclusive(&self, is_exclusive: bool);

    /// Runs a command of a fault on the host of a node. Returns whether it has succeeded. Fails if the system
    /// may be left broken.
    fn run_command(&self, kind: Kind, command: Command, node: NodeId) -> io::Result<bool>;
    /// The effect so far of the first command of an active fault.
    fn command_effect(&self, kind: Kind, node: NodeId) -> CommandEffect;
    /// Whether a node serves clients. May take some seconds.
    fn serves(&self, node: NodeId) -> bool;
}
