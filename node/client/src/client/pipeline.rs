//! A client with many requests in flight, from one thread, over one socket.
//!
//! ```text
//!   submit ─► take a session of the group with room ─► pack with others ─► poll: send, receive,
//!             └─ none: wait until one is opened ─┘                         retry, return completions
//! ```
//!
//! Each request has its own timeouts and its own deadline. Requests share datagrams, sessions, the congestion window,
//! and the search for the leader of each group.

use std::io;
use std::time::{Duration, Instant};

use super::link::Link;
use super::outcome::Cause;
use super::request::Request;
use super::requests::{Completion, Requests};
use super::transport::Transport;
use crate::config::{Cluster, Secret};
use crate::placement::Table;
use crate::socket::Traffic;
use crate::wire::NodeId;

/// Longer timeouts count as this long: 34 years. The clock cannot represent the end of every duration.
const TIMEOUT_MAX: Duration = Duration::from_secs(1 << 30);

/// The number of batches into which the requests in flight are split. With one, the client, the nodes
/// and their disks would take turns.
const BATCHES: usize = 4;
/// The fewest requests that are sent while completions wait.
const BATCH_MIN: usize = 16;

/// A client with many requests in flight. Requests are sent and
/// replies received only within [`Pipeline::poll`].
///
/// ```no_run
/// use quorate_client::client::{Request, Cluster, Completion, Done, Outcome, Pipeline};
/// use std::time::Duration;
///
/// let (cluster, secret) = Cluster::load("cluster.json".as_ref())?;
/// let mut pipeline = Pipeline::connect(&cluster, secret.as_ref(), Duration::from_secs(5))?;
/// for number in 0..256_u64 {
///     pipeline.submit(number, Request::Put { key: &number.to_le_bytes(), value: b"v" });
/// }
/// while pipeline.in_flight() > 0 {
///     // Requests that are submitted while completions are ready share datagrams.
///     let Some(completion) = pipeline.poll(Duration::from_secs(1)) else { continue };
///     let Completion { tag, outcome, latency } = completion;
///     match outcome {
///         Outcome::Ok(Done::Put) => println!("{tag}: took {latency:?}"),
///         Outcome::Ok(_) => unreachable!("only puts were submitted"),
///         Outcome::Fail(failure) => println!("{tag}: nothing changed: {failure}"),
///         Outcome::Indeterminate(why) => println!("{tag}: outcome unknown: {why}"),
///     }
/// }
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
pub struct Pipeline {
    link: Link,
    requests: Requests,
    /// Requests whose completion was not returned yet.
    in_flight: usize,
}

impl Pipeline {
    /// Creates a client whose requests take at most `timeout` each. Sends nothing yet. Errors come
    /// from the socket or the system's random generator.
    pub fn connect(
        cluster: &Cluster,
        secret: Option<&Secret>,
        timeout: Duration,
    ) -> io::Result<Pipeline> {
        let link = Link::new(cluster, secret)?;
        let timeout = timeout.min(TIMEOUT_MAX);
        let requests = Requests::new(cluster, link.client(), timeout, Instant::now());
        Ok(Pipeline { link, requests, in_flight: 0 })
    }

    /// Repeats requests as late as if replies took this long.
    #[cfg(test)]
    pub(super) fn expect_latency(&mut self, latency: Duration) {
        self.requests.expect_latency(latency);
    }

    /// Submits a request. It is sent at the latest by the next [`Pipeline::poll`] that has no
    /// completion ready. The completion will carry `tag`.
    /// Panics on a node that the cluster does not have, and on more than a million requests in
    /// flight.
    pub fn submit(&mut self, tag: u64, request: Request<'_>) {
        self.in_flight += 1;
        self.requests.served_by = None;
        self.requests.submit(tag, request, Instant::now());
    }

    /// Returns the next completion; blocks for at most `timeout`, also if nothing is in flight.
    pub fn poll(&mut self, timeout: Duration) -> Option<Completion> {
        if self.requests.unsent() >= (self.in_flight / BATCHES).max(BATCH_MIN) {
            self.requests.send(&mut self.link);
            self.link.flush();
        }
        let completion = self.requests.completion().or_else(|| self.wait(timeout))?;
        self.in_flight -= 1;
        Some(completion)
    }

    /// Returns the number of requests whose completion was not returned yet.
    pub fn in_flight(&self) -> usize {
        self.in_flight
    }

    /// Returns the lookup table. Clients compute it from the cluster file, without a request.
    pub fn table(&self) -> &Table {
        self.requests.table()
    }

    /// Returns the counts of datagrams and bytes so far.
    pub fn traffic(&self) -> Traffic {
        self.link.traffic()
    }

    /// Whether requests may name this node: the cluster file has it, or another node has reported it.
    #[doc(hidden)]
    pub fn knows(&self, node: NodeId) -> bool {
        self.link.knows(node)
    }

    /// See [`Client::served_by`](super::Client::served_by).
    pub(super) fn served_by(&self) -> Option<NodeId> {
        self.requests.served_by
    }

    /// Sends further requests, which must be reads, only to this node.
    pub(super) fn pin(&mut self, node: Option<NodeId>) {
        self.requests.pinned = node;
    }

    fn wait(&mut self, timeout: Duration) -> Option<Completion> {
        let until = Instant::now() + timeout.min(TIMEOUT_MAX);
        loop {
            self.requests.exchange(&mut self.link);
            let completion = self.requests.completion();
            if completion.is_some() {
                return completion;
            }
            let is_over = Instant::now() >= until;
            // Also after the timeout: the socket must notice new datagrams, or a caller that always
            // polls with a timeout of zero would never receive any.
            if let Err(kind) = self.link.wait(until.min(self.requests.next_check())) {
                self.requests.fail(Cause::Socket(kind), Instant::now());
            }
            if is_over {
                return None;
            }
        }
    }
}
