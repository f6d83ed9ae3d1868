//! The events that nodes report to their run, at the moment when they happen.

use std::process::ExitStatus;
use std::time::Instant;

use quorate_client::wire::NodeId;

use crate::faults::Kind;

/// An event of the nodes.
#[derive(Clone, Debug)]
pub enum NodeEvent {
    /// A sentence for the history, about the effect of a fault.
    Note(String),
    /// A fault of this kind has failed a call of the node, or has damaged one of its files.
    DiskFailed(NodeId, Kind),
    /// The node has overcome all failures of its disk.
    DiskRecovered(NodeId),
    /// The node has exited after a failure of its disk.
    Exited(NodeId, ExitStatus),
    /// The node has exited, and its supervisor will start it again.
    SupervisedExit(NodeId, ExitStatus, String),
    /// The node runs, but does not serve after a failure of its disk.
    Unresponsive(NodeId),
    /// The node keeps failing after a fault of this kind, and is not started again.
    GivenUp(NodeId, Kind),
    /// A command of a fault has failed, and may have left the system broken.
    CommandFailed {
        /// When the command started.
        started: Instant,
        /// The failure, in one line.
        error: String,
    },
}

/// Receives events. It must not call the nodes, which may be locked.
pub type Listener = Box<dyn Fn(NodeEvent) + Send + Sync>;
