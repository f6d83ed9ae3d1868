//! The client of Quorate.

use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant};

use quorate_client::client::{Client as Connection, Cluster, Failure, Outcome, Secret};
use quorate_client::wire::NodeId;

use crate::clients::Client;
use crate::workloads::{Completion, Found, Operation, counter, register};

/// A client of Quorate. Its library finds the leader.
pub(crate) struct QuorateClient {
    /// The nodes, each at the address that this client uses.
    cluster: Cluster,
    secret: Option<Secret>,
    timeout: Duration,
    connection: Connection,
    /// The only node that the client can reach, if it is pinned.
    only: Option<NodeId>,
    was_redirected: bool,
}

impl QuorateClient {
    /// Creates a client with a socket of its own. Fails if no socket can be opened.
    pub(super) fn new(
        cluster: Cluster,
        secret: Option<Secret>,
        timeout: Duration,
        only: Option<NodeId>,
    ) -> io::Result<QuorateClient> {
        let connection = Connection::connect(&cluster, secret.as_ref(), timeout)?;
        Ok(QuorateClient { cluster, secret, timeout, connection, only, was_redirected: false })
    }

    /// Returns the value of a key, or else the completion.
    fn get(&mut self, key: &[u8]) -> Result<Option<String>, Completion> {
        let outcome = match self.only {
            Some(node) => self.connection.get_at(node, key),
            None => Some(self.connection.get(key)),
        };
        let Some(outcome) = outcome else {
            self.was_redirected = true;
            return Err(Completion::NotExecuted(String::from("the node is not the leader")));
        };
        match outcome {
            Outcome::Ok(value) => Ok(Some(text(&value))),
            Outcome::Fail(Failure::Missing) => Ok(None),
            failed => Err(completion(failed, |_| None)),
        }
    }

    fn cas(&mut self, key: &[u8], old: Option<&str>, new: &str) -> Completion {
        let swapped = self.connection.cas(key, old.map(str::as_bytes), new.as_bytes());
        completion(swapped, |now| (*now != *new.as_bytes()).then(|| text(&now)))
    }

    /// A mismatch here is a race with another client, and not a result of the `add`.
    fn increment(&mut self, key: &[u8]) -> Result<Completion, Completion> {
        let deadline = Instant::now() + self.timeout;
        while Instant::now() < deadline {
            let old = self.get(key)?;
            match self.cas(key, old.as_deref(), &counter::incremented(old.as_deref())?) {
                Completion::Mismatch(_) => {}
                completion => return Ok(completion),
            }
        }
        Err(Completion::NotExecuted(String::from("the counter changed after each read")))
    }

    fn try_perform(&mut self, operation: &Operation) -> Result<Completion, Completion> {
        let key = &operation.key_name().into_bytes();
        Ok(match operation.names() {
            ("register", "read") => Completion::ok(self.get(key)?),
            ("register", "write") => {
                completion(self.connection.put(key, operation.text().as_bytes()), |()| None)
            }
            ("register", "cas") => {
                let (old, new) = register::swap(operation);
                self.cas(key, old, new)
            }
            ("register", "delete") => completion(self.connection.delete(key), |()| None),
            ("counter", "read") => counter::sum(self.get(key)?.as_deref()),
            ("counter", "add") => self.increment(key)?,
            _ => Completion::NotExecuted(String::from("Quorate has only registers")),
        })
    }
}

impl Client for QuorateClient {
    fn perform(&mut self, _process: u64, operation: &Operation) -> Completion {
        self.was_redirected = false;
        self.try_perform(operation).unwrap_or_else(|failed| failed)
    }

    fn reconnect(&mut self) -> io::Result<()> {
        self.connection = Connection::connect(&self.cluster, self.secret.as_ref(), self.timeout)?;
        Ok(())
    }

    fn current_node(&self) -> Option<NodeId> {
        self.only
    }

    fn was_redirected(&self) -> bool {
        self.was_redirected
    }

    fn served_by(&self) -> Option<NodeId> {
        self.only.or(self.connection.served_by())
    }
}

/// Converts an outcome of the client library. `ok`: returns the contents of [`Completion::Ok`].
fn completion<T>(outcome: Outcome<T>, ok: impl FnOnce(T) -> Option<String>) -> Completion {
    match outcome {
        Outcome::Ok(value) => Completion::ok(ok(value)),
        Outcome::Fail(Failure::Mismatch(value)) => Completion::Mismatch(Found::Value(text(&value))),
        Outcome::Fail(Failure::Missing) => Completion::Mismatch(Found::Missing),
        Outcome::Fail(Failure::Unswapped) => Completion::Mismatch(Found::Unknown),
        Outcome::Fail(failure) => Completion::NotExecuted(failure.to_string()),
        Outcome::Indeterminate(why) => Completion::Indeterminate(why.to_string()),
    }
}

/// A value as text. The workload writes only text, so other bytes are a value that no client wrote.
fn text(value: &Arc<[u8]>) -> String {
    String::from_utf8_lossy(value).into_owned()
}
