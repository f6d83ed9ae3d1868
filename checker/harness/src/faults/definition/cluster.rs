//! What the nemesis acts on: one trait for each job.

use std::io;
use std::time::Duration;

use quorate_client::wire::NodeId;

use super::Kind;
use crate::disk::DiskFault;

/// Control over all parts of a cluster.
pub trait Cluster: Processes + Disks + Clocks + Membership + OwnCommands {}

impl<C: Processes + Disks + Clocks + Membership + OwnCommands> Cluster for C {}

/// Ends, stops and starts the processes of nodes, and reports their state.
///
/// A signal for a node that has no process fails with [`io::ErrorKind::NotConnected`]. The fault then has
/// no effect on that node, and the plan goes on: the node may be slow to start, or may have crashed, which
/// the owner of the cluster reports.
pub trait Processes {
    /// Kills a node, paused or not, and returns after it has ended.
    fn kill(&mut self, node: NodeId) -> io::Result<()>;
    /// Kills the largest process of a node. Until it is restarted, the node may end.
    fn exhaust_memory(&mut self, node: NodeId) -> io::Result<()>;
    /// Sends SIGTERM to a node. Returns whether it ran.
    fn terminate(&self, node: NodeId) -> bool;
    /// Whether all these nodes have ended after that. Kills those whose grace period is over.
    fn have_terminated(&self, nodes: &[NodeId]) -> bool;
    /// Waits until they have.
    fn await_termination(&self, nodes: &[NodeId]);
    /// Starts a node, unless it runs. Need not wait until the node replies.
    fn restart(&mut self, node: NodeId) -> io::Result<()>;
    /// Stops a node with SIGSTOP.
    fn pause(&mut self, node: NodeId) -> io::Result<()>;
    /// Resumes a node with SIGCONT. The node may already run.
    fn resume(&mut self, node: NodeId) -> io::Result<()>;
    /// Whether a node takes long to start, and has not had time to serve yet.
    fn is_starting(&self) -> bool;
    /// Whether a node serves clients. May take some seconds.
    fn serves(&self, node: NodeId) -> bool;
    /// The current leader, if known. With several groups, `step` selects the group. Called often,
    /// so must return quickly.
    fn leader(&mut self, step: usize) -> Option<NodeId>;
}

/// Lets the simulated disks of nodes fail.
pub trait Disks {
    /// Waits until one of these nodes reaches the crash point that was hit least, and stops it there. The
    /// nodes must then be killed. Returns at once if they have no simulated disks.
    fn stop_at_call(&self, nodes: &[NodeId], request: CrashRequest);
    /// Stops each of these nodes at its next sync. Waits up to `timeout` for the first, and then for `grace`.
    /// The nodes must then lose power.
    fn stall_syncs(&self, nodes: &[NodeId], timeout: Duration, grace: Duration);
    /// May start these nodes, and stop one at a crash point of its recovery. Returns whether it has stopped one.
    fn stop_in_recovery(&self, nodes: &[NodeId], request: CrashRequest) -> io::Result<bool>;
    /// Kills nodes at once, and undoes their writes that were not synced. Returns the number of
    /// nodes that lost writes. Fails if the nodes have no disks that can do this.
    fn lose_power(&mut self, nodes: &[NodeId]) -> io::Result<usize>;
    /// Starts a fault of a node's disk. Until it is healed, the node may end.
    fn start_disk_fault(&mut self, node: NodeId, fault: DiskFault) -> io::Result<()>;
    /// Sets the time of each sync of a disk that has just become slow.
    fn set_sync_time(&self, node: NodeId, time: Duration);
    /// Number of requests to the disk that an active fault has affected; zero if the fault is not
    /// active.
    fn disk_affected(&mut self, node: NodeId, fault: DiskFault) -> u64;
    /// Ends a fault of a node's disk. If the disk was full, the node may have ended.
    fn heal_disk_fault(&mut self, node: NodeId, fault: DiskFault);
    /// Lets one write or sync of these nodes fail. Returns the number of failed calls.
    fn fail_call(&self, nodes: &[NodeId], request: CrashRequest) -> u64;
    /// Whether a file of this node may be damaged without exceeding a minority of the nodes.
    fn may_damage(&self, node: NodeId) -> bool;
    /// Damages a file of a node that is down. Returns whether it has one.
    fn damage(&self, node: NodeId) -> io::Result<bool>;
}

/// Sets the clocks of nodes.
pub trait Clocks {
    /// Makes the clock of a node jump forward by `jump_ms` and run at `percent` of the true rate
    /// from now on, also after a restart. Fails if the machine cannot set clocks.
    fn set_clock(&mut self, node: NodeId, percent: u32, jump_ms: u32) -> io::Result<()>;
    /// Makes the time of day of a node differ from the true time by `offset_ms`, and changes none
    /// of its other clocks. Returns the number of processes that read the new time. Fails if the
    /// node is not in a sandbox.
    fn set_time(&mut self, node: NodeId, offset_ms: i64) -> io::Result<u64>;
    /// Whether readings prove that the clock of a running node has changed since it was set. Called
    /// often, so must return quickly.
    fn clock_is_off(&mut self, node: NodeId) -> bool;
}

/// Changes the members of a cluster.
pub trait Membership {
    /// Starts a change of members, which ends when `node` votes with a new disk. `removes`: whether
    /// the node is removed first. Returns `false` without effect during another change, because the
    /// cluster may need this node.
    fn start_change(&mut self, node: NodeId, removes: bool) -> io::Result<bool>;
    /// The node of a change of members that is not over, if there is one.
    fn changing(&self) -> Option<NodeId>;
    /// Gives the node of the current change an empty disk at its next start.
    fn discard_disk(&mut self);
}

/// Runs the commands of the faults that a description defines.
pub trait OwnCommands {
    /// Whether the node must be down while the first command of this kind runs.
    fn needs_restart(&self, kind: Kind) -> bool;
    /// Notes whether a fault is active that no crash may interrupt.
    fn set_exclusive(&self, is_exclusive: bool);
    /// Runs a command of a fault on the host of a node. Returns whether it has succeeded. Fails if the system
    /// may be left broken.
    fn run_command(&self, kind: Kind, command: Command, node: NodeId) -> io::Result<bool>;
    /// The effect so far of the first command of an active fault.
    fn command_effect(&self, kind: Kind, node: NodeId) -> CommandEffect;
}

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
