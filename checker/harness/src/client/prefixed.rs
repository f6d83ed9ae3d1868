//! Keeps a client away from the keys of other users of a store.

use std::io;

use quorate_client::wire::NodeId;

use super::Client;
use crate::workloads::{Completion, Operation};

/// A client that adds a prefix to each key. The history has the keys without it.
pub struct Prefixed {
    /// The client that performs the operations.
    pub client: Box<dyn Client>,
    /// The start of each key in the store.
    pub prefix: String,
}

impl Client for Prefixed {
    fn prepare(&mut self) {
        self.client.prepare();
    }

    fn perform(&mut self, process: u64, operation: &Operation) -> Completion {
        let mut completion = self.client.perform(process, &operation.with_key_prefix(&self.prefix));
        // The result of a transaction repeats its steps.
        if let Completion::Ok(result) = &mut completion {
            for (index, step) in operation.steps().iter().enumerate() {
                result[index][1] = step.key.into();
            }
        }
        completion
    }

    fn reconnect(&mut self) -> io::Result<()> {
        self.client.reconnect()
    }

    fn current_node(&self) -> Option<NodeId> {
        self.client.current_node()
    }

    fn served_by(&self) -> Option<NodeId> {
        self.client.served_by()
    }

    fn was_redirected(&self) -> bool {
        self.client.was_redirected()
    }
}
