//! What the nemesis acts on, and what it reports.

use std::io;

use quorate_client::wire::NodeId;

use super::Controls;
use crate::disk::DiskFault;
use crate::proxy::{Link, Triggered};

/// Control over the nodes of a cluster.
///
/// A signal for a node that has no process fails with [`io::ErrorKind::NotConnected`]. The fault then has
/// no effect on that node, and the plan goes on: the node may be slow to start, or may have crashed, which
/// the owner of the cluster reports.
pub trait Cluster {
    /// Kills a node, paused or not, and returns after it has ended.
    fn kill(&mut self, node: NodeId) -> io::Result<()>;
    /// Waits for the worst moment for [`Cluster::lose_power`], which must follow at once.
    fn arm_power_loss(&mut self, _nodes: &[NodeId]) {}
    /// Kills nodes at once, and undoes their writes that were not synced. Returns the number of
    /// nodes that lost writes. Fails if the nodes have no disks that can do this.
    fn lose_power(&mut self, nodes: &[NodeId]) -> io::Result<usize>;
    /// Starts a fault of a node's disk. Until it is healed, the node may end.
    fn start_disk_fault(&mut self, node: NodeId, fault: DiskFault) -> io::Result<()>;
    /// Number of requests to the disk that an active fault has affected; zero if the fault is not
    /// active.
    fn disk_affected(&mut self, node: NodeId, fault: DiskFault) -> u64;
    /// Ends a fault of a node's disk. If the disk was full, the node may have ended.
    fn heal_disk_fault(&mut self, node: NodeId, fault: DiskFault);
    /// Starts a node, unless it runs. Need not wait until the node replies.
    fn restart(&mut self, node: NodeId) -> io::Result<()>;
    /// Kills the largest process of a node. Until it is restarted, the node may end.
    fn exhaust_memory(&mut self, node: NodeId) -> io::Result<()>;
    /// Starts a change of members, which ends when `node` votes with a new disk. `removes`: whether
    /// the node is removed first. Returns `false` without effect during another change, because the
    /// cluster may need this node.
    fn start_change(&mut self, node: NodeId, removes: bool) -> io::Result<bool>;
    /// The node of a change of members that is not over, if there is one.
    fn changing(&self) -> Option<NodeId>;
    /// Gives the node of the current change an empty disk at its next start.
    fn discard_disk(&mut self);
    /// Stops a node with SIGSTOP.
    fn pause(&mut self, node: NodeId) -> io::Result<()>;
    /// Resumes a node with SIGCONT. The node may already run.
    fn resume(&mut self, node: NodeId) -> io::Result<()>;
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
    /// The current leader, if known. With several groups, `step` selects the group. Called often,
    /// so must return quickly.
    fn leader(&mut self, step: usize) -> Option<NodeId>;
    /// Further controls, which only the checker's own clusters have.
    #[doc(hidden)]
    fn controls(&self) -> Option<&dyn Controls> {
        None
    }
}

/// The clock that a plan follows.
pub trait RunClock {
    /// Milliseconds since the start of the load.
    fn now_ms(&self) -> u64;
    /// Waits until `at_ms`. Returns `false` if the load ends before that.
    fn wait_until(&mut self, at_ms: u64) -> bool;
}

/// An event of one step of the plan.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Event {
    /// Milliseconds since the start of the load.
    pub at_ms: u64,
    /// Position of the step in the plan.
    pub step: usize,
    /// The kind of the event.
    pub kind: EventKind,
}

/// The events of a fault, in the order in which they occur.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum EventKind {
    /// The fault started.
    Started {
        /// The affected nodes. If `leader` is among them, it comes first.
        nodes: Vec<NodeId>,
        /// The links that the fault affects, now or in its second phase.
        links: Vec<Link>,
        /// The leader that was the target. `None` if the target was not the leader, or no leader
        /// was known.
        leader: Option<NodeId>,
    },
    /// The first node or datagram was affected.
    TookEffect,
    /// The vote trigger fired. If nodes have promised, they were already killed and restarted.
    Triggered(Triggered),
    /// The fault is healed, because its time or the load is over.
    Healed {
        /// Number of affected nodes or datagrams. Zero means that the fault had no effect.
        affected: u64,
    },
}
