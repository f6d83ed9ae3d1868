//! Clients: how a process performs operations on a system under test.

use std::io;
use std::time::Duration;

use quorate_client::wire::NodeId;

use crate::workloads::{Completion, Operation};

mod mistake;
mod prefixed;
mod retries;
mod roaming;

pub use mistake::Mistake;
pub use prefixed::Prefixed;
pub use retries::{Retried, Retries};
pub use roaming::{Connect, Connection, Roaming};

/// The connection of one process to a system.
pub trait Client: Send {
    /// Does the client's own work for the next operation, whose latency must be that of the system. May move to
    /// another node.
    fn prepare(&mut self) {}

    /// Performs an operation for this process. A timeout must be [`Completion::Indeterminate`],
    /// unless the operation was never sent.
    fn perform(&mut self, process: u64, operation: &Operation) -> Completion;

    /// Connects again, for a new process. Called after each indeterminate operation, so that its
    /// late reply cannot be taken for that of another operation. Fails if no socket can be opened.
    fn reconnect(&mut self) -> io::Result<()>;

    /// The node to which the client sends its operations at present; `None` if it does not know.
    fn current_node(&self) -> Option<NodeId> {
        None
    }

    /// The node that has served the latest operation; `None` if the client does not know.
    fn served_by(&self) -> Option<NodeId> {
        self.current_node()
    }

    /// Whether the latest operation was [`Completion::NotExecuted`] because the node does not lead, and
    /// the client may use no other.
    fn was_redirected(&self) -> bool {
        false
    }
}

/// The nodes that a client uses, and how long it waits for them.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Access {
    /// Number of the client, from 0. Each client has its own links on a UDP proxy.
    pub client: u32,
    /// The first node that the client uses.
    pub node: NodeId,
    /// Whether the client uses only this node.
    pub is_pinned: bool,
    /// Time after which the outcome of an operation is indeterminate.
    pub timeout: Duration,
}
