//! A client that is connected to one node at a time, and moves to the next one after an error.

use std::io;

use quorate_client::wire::NodeId;

use super::Client;
use crate::workloads::{Completion, Operation};

/// Number of failures in a row, of operations that a healthy node may refuse, after which the node is
/// the likely cause.
const REFUSALS_MAX: u32 = 16;

/// A connection to one node.
pub trait Connection: Send {
    /// Like [`Client::perform`]. Not called again after [`Completion::Indeterminate`].
    fn perform(&mut self, process: u64, operation: &Operation) -> Completion;

    /// The node at the other end, if it may differ from the one that was requested.
    fn redirected_to(&self) -> Option<NodeId> {
        None
    }
}

/// A function that connects to a node.
pub type Connect = Box<dyn Fn(NodeId) -> io::Result<Box<dyn Connection>> + Send>;

/// A client of a system whose client library does not find the right node.
pub struct Roaming {
    connect: Connect,
    connection: Option<Box<dyn Connection>>,
    /// The position of the current node in `nodes`.
    at: usize,
    /// The nodes that serve clients.
    nodes: Vec<NodeId>,
    is_pinned: bool,
    /// Number of operations in a row that the current node did not execute.
    refusals: u32,
}

impl Roaming {
    /// Creates a client that starts at the position `first` of `nodes`. If it is pinned, it stays
    /// there.
    pub fn new(connect: Connect, first: usize, nodes: Vec<NodeId>, is_pinned: bool) -> Roaming {
        let is_pinned = is_pinned || nodes.len() == 1;
        Roaming { connect, connection: None, at: first, nodes, is_pinned, refusals: 0 }
    }

    /// Whether the next operation needs no new connection.
    pub fn is_connected(&self) -> bool {
        self.connection.is_some()
    }

    /// Closes the connection, and moves to the next node unless the client is pinned.
    pub fn leave(&mut self) {
        (self.connection, self.refusals) = (None, 0);
        if !self.is_pinned {
            self.at = (self.at + 1) % self.nodes.len();
        }
    }
}

impl Client for Roaming {
    fn perform(&mut self, process: u64, operation: &Operation) -> Completion {
        if self.connection.is_none() {
            match (self.connect)(self.nodes[self.at]) {
                Ok(connection) => self.connection = Some(connection),
                Err(error) => {
                    self.leave();
                    return Completion::NotExecuted(error.to_string());
                }
            }
        }
        let connection = self.connection.as_mut().expect("it was connected above");
        let completion = connection.perform(process, operation);
        let has_failed = matches!(completion, Completion::NotExecuted(_)) && !self.is_pinned;
        self.refusals = if has_failed { self.refusals + 1 } else { 0 };
        if has_failed && (!operation.may_be_refused() || self.refusals == REFUSALS_MAX) {
            self.leave();
        }
        completion
    }

    fn reconnect(&mut self) -> io::Result<()> {
        self.leave();
        Ok(())
    }

    fn current_node(&self) -> Option<NodeId> {
        let redirected = self.connection.as_ref().and_then(|open| open.redirected_to());
        redirected.or(Some(self.nodes[self.at]))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::workloads::register::{cas, read, write};

    struct Fake(usize);

    impl Connection for Fake {
        fn perform(&mut self, _process: u64, operation: &Operation) -> Completion {
            match operation.function.name {
                "read" => Completion::ok(self.0),
                _ => Completion::NotExecuted(String::new()),
            }
        }
    }

    #[test]
    fn client_moves_to_the_next_node_after_an_error_unless_it_is_pinned() {
        for (is_pinned, nodes) in [(false, [1, 2, 0, 0]), (true, [1; 4])] {
            let connect: Connect = Box::new(|id| Ok(Box::new(Fake(usize::from(id.0) - 1))));
            let mut client = Roaming::new(connect, 1, (1..=3).map(NodeId).collect(), is_pinned);
            assert_eq!(client.perform(0, &read(0)), Completion::ok(nodes[0]));
            client.perform(0, &write(0, String::new()));
            assert_eq!(client.perform(0, &read(0)), Completion::ok(nodes[1]));
            client.reconnect().expect("it needs no socket");
            assert_eq!(client.perform(0, &read(0)), Completion::ok(nodes[2]));
            client.perform(0, &cas(0, None, ""));
            assert_eq!(client.perform(0, &read(0)), Completion::ok(nodes[3]));
        }
    }
}
