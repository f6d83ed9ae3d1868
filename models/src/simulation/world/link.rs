//! The clock and the socket of a simulated client, below the real client library; and what passes through its link.

use super::datagrams::Datagram;
use quorate_client::client;
use quorate_client::client::Endpoint;
use quorate_client::client::directory::Directory;
use quorate_client::client::transport::{Event, Transport, Upload, Way};
use quorate_client::config::Cluster;
use quorate_client::wire::{Request, RequestBody, Run};
use quorate_core::protocol::NodeId;
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::rc::Rc;
use std::time::{Duration, Instant};

/// How much faster the clock of a client runs. Its shortest timeout is then 10 ms, so it retries while
/// a write is still under way.
const SPEED: u32 = 10;

/// The longest time that a search waits for one node.
pub(crate) const WAIT_US_MAX: u64 = 800_000 / SPEED as u64;

/// A copy of the cluster file: the address of each node that it names.
pub(crate) type File = BTreeMap<NodeId, SocketAddr>;

#[derive(Clone)]
pub(crate) struct Socket {
    pub now: Instant,
    pub inbox: Vec<Datagram>,
    pub outbox: Vec<(SocketAddr, Rc<[u8]>)>,
}

/// The real link of a client, with a record of its requests and events.
#[derive(Clone)]
pub(crate) struct Link {
    /// The number of the client.
    pub client: u64,
    pub cluster: Rc<Cluster>,
    pub epoch: Instant,
    real: client::Link<Socket>,
    pub sent: Vec<Sent>,
    pub events: Vec<(NodeId, Event)>,
}

#[derive(Clone)]
pub(crate) struct Sent {
    pub node: NodeId,
    pub number: u64,
    pub may_run: bool,
    /// None unless the request is a write.
    pub entry: Option<Vec<u8>>,
}

/// Returns a virtual time as the clock of a client measures it.
pub(super) fn measured(time_us: u64) -> Duration {
    Duration::from_micros(time_us) * SPEED
}

/// Returns the client and its count of requests, which the number of a simulated request contains.
pub(super) fn request_name(number: u64) -> (u64, u64) {
    ((number >> 40) % (1 << 20), (number >> 20) % (1 << 20))
}

impl Link {
    pub(crate) fn new(client: u64, cluster: Rc<Cluster>, epoch: Instant, now_us: u64) -> Link {
        let socket =
            Socket { now: epoch + measured(now_us), inbox: Vec::new(), outbox: Vec::new() };
        let real = client::Link::with_endpoint(socket, &cluster, None, [client; 3]);
        Link { client, cluster, epoch, real, sent: Vec::new(), events: Vec::new() }
    }

    pub(crate) fn socket(&mut self) -> &mut Socket {
        &mut self.real.endpoint
    }

    /// Returns the virtual time at which the clock of the client reaches `time`.
    pub(crate) fn virtual_us(&self, time: Instant) -> u64 {
        let since = time.saturating_duration_since(self.epoch);
        since.as_nanos().div_ceil(1_000 * u128::from(SPEED)) as u64
    }
}

impl Endpoint for Socket {
    fn now(&self) -> Instant {
        self.now
    }

    fn run_max(&self) -> usize {
        1
    }

    fn send(&mut self, to: SocketAddr, run: &Run<'_>) {
        self.outbox.push((to, run.contents.into()));
    }

    fn receive(&mut self, mut take: impl FnMut(&[u8], SocketAddr, Instant)) {
        for datagram in self.inbox.drain(..) {
            take(&datagram.bytes, datagram.from, self.now);
        }
    }

    fn has_more(&self) -> bool {
        false
    }

    /// Only the operator changes what a client knows of the cluster file.
    fn resolve(&mut self, _: Instant) {}

    fn next_resolved(&mut self) -> Option<(NodeId, Vec<SocketAddr>)> {
        None
    }
}

impl Transport for Link {
    fn send(&mut self, node: NodeId, request: &Request<'_>, way: Way, now: Instant) -> bool {
        let entry =
            if let RequestBody::Write(entry) = request.body { Some(entry.to_vec()) } else { None };
        let may_run = self.real.send(node, request, way, now);
        self.sent.push(Sent { node, number: request.number, entry, may_run });
        may_run
    }

    fn receive(&mut self, now: Instant, mut take: impl FnMut(NodeId, Event)) {
        self.real.receive(now, |node, event| {
            self.events.push((node, event.clone()));
            take(node, event);
        });
    }

    fn now(&self) -> Instant {
        self.real.now()
    }

    fn directory(&mut self) -> &mut Directory {
        self.real.directory()
    }

    fn add(&mut self, node: NodeId) {
        self.real.add(node);
    }

    fn has_room(&self, node: NodeId) -> bool {
        self.real.has_room(node)
    }

    fn upload(&self, node: NodeId, number: u64) -> Upload {
        self.real.upload(node, number)
    }

    fn is_downloading(&self, now: Instant) -> bool {
        self.real.is_downloading(now)
    }

    fn next_timer(&self) -> Option<Instant> {
        self.real.next_timer()
    }

    fn flush(&mut self) {
        self.real.flush();
    }

    fn has_more(&self) -> bool {
        self.real.has_more()
    }
}
