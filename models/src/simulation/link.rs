//! The clock and the socket of a simulated client. Everything above them is the real client library.

use super::border::position;
use super::exchange::{Body, Request, Response};
use node::internal::{Directory, Event, Transport};
use node::protocol::NodeId;
use node::wire::{self, GroupId, Mismatch, RequestBody};
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::{Duration, Instant};

/// How much faster the clock of a client runs. Its shortest timeout is then 10 ms, so it retries while
/// a write is still under way.
const SPEED: u32 = 10;
/// The longest time that a search waits for one node.
pub const WAIT_US_MAX: u64 = 800_000 / SPEED as u64;
/// The number of times in a row that a stubborn link sends a request to the same node.
const STUBBORN_ATTEMPTS: u32 = 4;

/// A copy of the cluster file: the address of each node that it names.
pub type File = BTreeMap<NodeId, SocketAddr>;

#[derive(Clone)]
pub struct Link {
    pub epoch: Instant,
    pub now_us: u64,
    directory: Directory,
    /// Whether repeated requests go to the node that got the first copy and has not replied, wherever the
    /// client sends them. So one leader decides a command several times.
    pub is_stubborn: bool,
    /// The number and the node of the last request, and its copies since the last response.
    last: Option<(u64, NodeId, u32)>,
    pub outbox: Vec<Request>,
    inbox: Vec<(NodeId, Event)>,
}

/// Returns a virtual time as the clock of a client measures it.
pub fn measured(time_us: u64) -> Duration {
    Duration::from_micros(time_us) * SPEED
}

impl Link {
    pub fn new(epoch: Instant, now_us: u64, is_stubborn: bool) -> Link {
        let (directory, outbox, inbox) = Default::default();
        Link { epoch, now_us, directory, is_stubborn, last: None, outbox, inbox }
    }

    /// Returns the virtual time at which the clock of the client reaches `time`.
    pub fn virtual_us(&self, time: Instant) -> u64 {
        let since = time.saturating_duration_since(self.epoch);
        since.as_nanos().div_ceil(1_000 * u128::from(SPEED)) as u64
    }

    /// Takes a datagram. Returns false if its node belongs to another life of the cluster.
    pub fn arrive(&mut self, Response { from, client, id, body }: Response) -> bool {
        let (node, _, format) = from;
        let Some(body) = body.filter(|_| self.directory.screen(node, format)) else {
            self.inbox.push((node, Event::Refusal(Mismatch::ClusterId)));
            return false;
        };
        self.directory.learn(from, &body, self.now());
        self.last = None;
        let response = wire::Response { client, number: id, group: GroupId(0), body };
        self.inbox.push((node, Event::Response(response)));
        true
    }
}

impl Transport for Link {
    fn now(&self) -> Instant {
        self.epoch + measured(self.now_us)
    }

    fn directory(&mut self) -> &mut Directory {
        &mut self.directory
    }

    fn add(&mut self, _: NodeId) {}

    fn send(&mut self, node: NodeId, request: &wire::Request<'_>, now: Instant, _: bool) -> bool {
        let &wire::Request { client, number: id, body, .. } = request;
        let (node, copies) = match self.last {
            Some((last, to, copies))
                if self.is_stubborn && last == id && copies < STUBBORN_ATTEMPTS =>
            {
                (to, copies + 1)
            }
            _ => (node, 1),
        };
        self.last = Some((id, node, copies));
        let Some(address) = self.directory.select(node, now) else { return false };
        let body = match body {
            RequestBody::Write(entry) => Body::Write(entry.to_vec()),
            RequestBody::Read(key) => Body::Read(key.to_vec()),
            RequestBody::Route(_) => Body::Route,
            other => unreachable!("no simulated client sends {other:?}"),
        };
        let format = self.directory.format(node);
        self.outbox.push(Request { node: position(node), address, format, client, id, body });
        true
    }

    fn flush(&mut self) {}

    fn receive(&mut self, _: Instant, mut take: impl FnMut(NodeId, Event)) {
        self.inbox.drain(..).for_each(|(node, event)| take(node, event));
    }

    fn has_more(&self) -> bool {
        false
    }
}
