//! The client library. [`Client`] sends one request at a time and blocks until it has an outcome;
//! [`Pipeline`] has many requests in flight. Both share one implementation.
//!
//! ```text
//!   put ─► open a session in the group, unless one is open
//!       ─► number the command, send it to the leader ─┬─ reply ──────► ok or fail
//!            ▲                                        ├─ redirect ───► that node, at once
//!            │ same session and number                ├─ no leader ──► the next node, after a pause
//!            └────────────────────────────────────────┴─ timeout ────► the next node, longer timeout
//! ```
//!
//! A late reply to an earlier attempt is as good as a reply to the latest one: the session makes
//! them equal. Dropping a client sends nothing; its sessions are evicted when other clients need the
//! space.
//!
//! A client follows its cluster to other addresses. It learns them from the nodes; and while no node has a
//! result for it, a short-lived thread reads the cluster file again and resolves its host names. A client
//! never follows to a cluster that was formatted again: see [`Cause::mismatch`]. It also follows a change
//! of the secret: it reads the file of a secret from [`Cluster::load`] again every five seconds, and when a
//! node refuses the secret.

#[doc(hidden)]
pub mod directory;
pub(crate) mod endpoint;
mod latency;
pub(crate) mod link;
mod outcome;
mod pipeline;
pub(crate) mod proposer;
mod request;
pub(crate) mod requests;
mod search;
mod secrets;
mod service_time;
mod sessions;
#[doc(hidden)]
pub mod transport;

#[doc(hidden)]
pub use self::{
    endpoint::Endpoint,
    link::Link,
    proposer::{Proposer, Question, Sizes, Unfinished},
    requests::AtDeadline,
};
use std::io;
use std::sync::Arc;
use std::time::Duration;

pub use crate::config::{Cluster, Error as ClusterError, Secret};
pub use crate::placement::Table;
pub use crate::socket::Traffic;
pub use crate::wire::Mismatch;
use crate::wire::NodeId;
pub use outcome::{Cause, Failure, Outcome};
pub use pipeline::Pipeline;
pub use request::{Done, Page, Request, Route};
pub use requests::Completion;

/// A client with one request at a time: a [`Pipeline`] that blocks.
///
/// ```no_run
/// use quorate_client::client::{Client, Cluster, Failure, Outcome};
/// use std::time::Duration;
///
/// let (cluster, secret) = Cluster::load("cluster.json".as_ref())?;
/// let mut client = Client::connect(&cluster, secret.as_ref(), Duration::from_secs(5))?;
/// match client.cas(b"door", Some(b"open"), b"closed") {
///     Outcome::Ok(value) => println!("the value is now {value:?}"),
///     Outcome::Fail(Failure::Mismatch(value)) => println!("not swapped: the value is {value:?}"),
///     Outcome::Fail(failure) => println!("nothing changed: {failure}"),
///     Outcome::Indeterminate(why) => println!("outcome unknown: {why}"),
/// }
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
pub struct Client {
    pipeline: Pipeline,
    timeout: Duration,
}

impl Client {
    /// Creates a client whose requests take at most `timeout` each. Sends nothing yet. Errors come
    /// from the socket or the system's random generator.
    pub fn connect(
        cluster: &Cluster,
        secret: Option<&Secret>,
        timeout: Duration,
    ) -> io::Result<Client> {
        Ok(Client { pipeline: Pipeline::connect(cluster, secret, timeout)?, timeout })
    }

    /// Returns the value of a key. Fails if the key is missing.
    pub fn get(&mut self, key: &[u8]) -> Outcome<Arc<[u8]>> {
        match self.run(Request::Get { key }) {
            Outcome::Ok(Done::Found(value)) => Outcome::Ok(value),
            other => other.unexpected(),
        }
    }

    /// Sets a key to a value.
    pub fn put(&mut self, key: &[u8], value: &[u8]) -> Outcome<()> {
        match self.run(Request::Put { key, value }) {
            Outcome::Ok(Done::Put) => Outcome::Ok(()),
            other => other.unexpected(),
        }
    }

    /// Sets a key to `new` and returns `new`, if its value is `old`, or if `old` is none and the
    /// key is missing. Otherwise fails.
    pub fn cas(&mut self, key: &[u8], old: Option<&[u8]>, new: &[u8]) -> Outcome<Arc<[u8]>> {
        match self.run(Request::Cas { key, old, new }) {
            Outcome::Ok(Done::Swapped(value)) => Outcome::Ok(value),
            other => other.unexpected(),
        }
    }

    /// Deletes a key. Succeeds if the key does not exist.
    pub fn delete(&mut self, key: &[u8]) -> Outcome<()> {
        match self.run(Request::Delete { key }) {
            Outcome::Ok(Done::Deleted) => Outcome::Ok(()),
            other => other.unexpected(),
        }
    }

    /// Returns the status of a node as JSON. Panics if the cluster does not have this node.
    pub fn status(&mut self, node: NodeId) -> Outcome<String> {
        match self.run(Request::Status { node }) {
            Outcome::Ok(Done::Status(json)) => Outcome::Ok(json),
            other => other.unexpected(),
        }
    }

    /// Returns the group and the leader of a key, as one of the nodes knows them.
    pub fn route(&mut self, key: &[u8]) -> Outcome<Route> {
        match self.run(Request::Route { key }) {
            Outcome::Ok(Done::Routed(route)) => Outcome::Ok(route),
            other => other.unexpected(),
        }
    }

    /// Returns the lookup table. Clients compute it from the cluster file, without a request.
    pub fn table(&self) -> &Table {
        self.pipeline.table()
    }

    /// Returns the node that has served the latest request, if that has a result.
    #[doc(hidden)]
    pub fn served_by(&self) -> Option<NodeId> {
        self.pipeline.served_by()
    }

    /// Reads a key at one node only. Returns `None` if that node redirects the read.
    #[doc(hidden)]
    pub fn get_at(&mut self, node: NodeId, key: &[u8]) -> Option<Outcome<Arc<[u8]>>> {
        self.pipeline.pin(Some(node));
        let outcome = self.get(key);
        self.pipeline.pin(None);
        // No other read ends in this way.
        let is_redirected = matches!(outcome, Outcome::Fail(Failure::NotSent(_)));
        (!is_redirected).then_some(outcome)
    }

    /// Runs any request, and waits for its outcome.
    pub fn run(&mut self, request: Request<'_>) -> Outcome<Done> {
        self.pipeline.submit(0, request);
        loop {
            if let Some(completion) = self.pipeline.poll(self.timeout) {
                return completion.outcome;
            }
        }
    }
}

#[cfg(test)]
mod tests;
