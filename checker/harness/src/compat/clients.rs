//! Clients: how a process performs operations on a system under test.

use std::io;

use quorate_client::wire::NodeId;

use super::workload::{Completion, Operation};
pub use crate::client::Access;
use crate::{client, workloads};

/// The connection of one process to a system.
pub trait Client: Send {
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
}

impl client::Client for Box<dyn Client> {
    fn perform(&mut self, process: u64, operation: &workloads::Operation) -> workloads::Completion {
        match Operation::of(operation) {
            Some(released) => (**self).perform(process, &released).current(operation),
            None => operation.unsupported(),
        }
    }

    fn reconnect(&mut self) -> io::Result<()> {
        (**self).reconnect()
    }

    fn current_node(&self) -> Option<NodeId> {
        (**self).current_node()
    }

    fn served_by(&self) -> Option<NodeId> {
        (**self).served_by()
    }
}

impl Client for Box<dyn client::Client> {
    fn perform(&mut self, process: u64, operation: &Operation) -> Completion {
        Completion::of((**self).perform(process, &operation.current()), operation)
    }

    fn reconnect(&mut self) -> io::Result<()> {
        (**self).reconnect()
    }

    fn current_node(&self) -> Option<NodeId> {
        (**self).current_node()
    }

    fn served_by(&self) -> Option<NodeId> {
        (**self).served_by()
    }
}
