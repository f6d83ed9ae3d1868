//! The network between real nodes and clients, in one thread that applies faults to their links.
//!
//! Quorate needs no privilege: its nodes reach each other through UDP sockets of this proxy.
//!
//! ```text
//!            address a>b          address b>a
//!   node a ◄──────────► proxy ◄──────────► node b      a knows b only by the address a>b
//!
//!            address s>b          a socket for the client
//!   client ◄──────────► proxy ◄──────────► node b      b knows the client by that socket
//! ```
//! Each node and each set of clients reaches every node at a proxy address of its own, written
//! `a>b`. A datagram that arrives at `a>b` travels on the link from a to b and leaves by `b>a`. So
//! b receives from the address at which it reaches a. A client may have any address: it gets a
//! socket on the side of the nodes, as behind a NAT, and replies come from the proxy address that
//! it used.
//!
//! Other systems run in a sandbox, where every IP packet passes through here.
//!
//! Each link has its own [`LinkFaults`] and its own seeded generator. So the n-th datagram of a
//! link is treated the same in each run with the same seed and the same faults so far.

pub(crate) mod bottleneck;
mod devices;
mod diverted;
pub(crate) mod late;
mod link;
mod link_faults;
mod links;
mod message_trigger;
pub(crate) mod observer;
mod offload;
pub(crate) mod packet;
mod peers;
pub(crate) mod power;
mod sockets;
mod switch;
pub(crate) mod traffic;
pub(crate) mod transport;
mod vote_trigger;

pub use bottleneck::Bottleneck;
pub use late::{Late, Lateness};
pub use observer::Secrets;
pub use packet::Packet;
pub use power::PowerSwitch;
use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard};
use std::thread::{self, JoinHandle};
pub use traffic::MessageEvent;
pub use transport::Transport;

use mio::{Poll, Registry, Waker};
use quorate_client::wire::NodeId;

use crate::budget::Meter;
pub use devices::Device;
use devices::Devices;
use diverted::Diverted;
pub use link::{Endpoint, Link};
use link_faults::Edits;
pub use link_faults::{Counts, LinkFaults};
use links::Links;
use quorate_scheduler::guest;
use sockets::Sockets;
use switch::{Adapter, WAKER};
use transport::TransportAdapter;
pub use vote_trigger::Triggered;
use vote_trigger::VoteTrigger;

/// The proxy of one cluster. It stops on drop.
pub struct Proxy {
    addresses: BTreeMap<(Endpoint, NodeId), SocketAddr>,
    links: Arc<Mutex<Links>>,
    waker: Waker,
    thread: Option<JoinHandle<()>>,
}

impl Proxy {
    /// Starts a proxy between UDP sockets, for `nodes` and `client_count` sets of clients.
    pub fn of_sockets(
        nodes: &[(NodeId, SocketAddr)],
        client_count: u32,
        seed: u64,
        secrets: Secrets,
    ) -> io::Result<Proxy> {
        let poll = Poll::new()?;
        let ends = nodes.iter().map(|(node, _)| Endpoint::Node(*node));
        let ends: Vec<Endpoint> = ends.chain((0..client_count).map(Endpoint::Client)).collect();
        let sockets = Sockets::bind(poll.registry().try_clone()?, nodes, &ends)?;
        let addresses = sockets.addresses()?;
        let links = Links::new(&ends, seed, Edits::UDP);
        Proxy::run(poll, links, sockets, addresses, secrets)
    }

    /// Starts the proxy of a run whose packets do not pass through the checker.
    pub fn without_links() -> io::Result<Proxy> {
        Proxy::of_sockets(&[], 0, 0, Secrets::default())
    }

    /// Starts the network between the hosts of a sandbox.
    pub fn of_devices(hosts: Vec<Device>, seed: u64, secrets: Secrets) -> io::Result<Proxy> {
        let poll = Poll::new()?;
        let ends: Vec<Endpoint> = hosts.iter().map(|host| host.end).collect();
        let mut links = Links::new(&ends, seed, packet::EDITS);
        if guest::is_scheduled() {
            links.scheduled = hosts.iter().map(|host| (host.end, host.address)).collect();
            let diverted = Diverted::new(poll.registry(), hosts)?;
            return Proxy::run(poll, links, diverted, BTreeMap::new(), secrets);
        }
        let devices = Devices::new(poll.registry(), hosts)?;
        Proxy::run(poll, links, devices, BTreeMap::new(), secrets)
    }

    /// Starts the network between nodes whose messages a transport moves. `create`: gets the registry for its
    /// sources.
    pub fn of_transport<C: Transport>(
        nodes: &[NodeId],
        seed: u64,
        create: impl FnOnce(Registry) -> io::Result<C>,
    ) -> io::Result<Proxy> {
        let poll = Poll::new()?;
        let transport = TransportAdapter(create(poll.registry().try_clone()?)?);
        let ends = Vec::from_iter(nodes.iter().copied().map(Endpoint::Node));
        let links = Links::new(&ends, seed, Edits { corrupt: |_, _| false, reset: |_| false });
        Proxy::run(poll, links, transport, BTreeMap::new(), Secrets::default())
    }

    /// Counts the datagrams and the queues of the proxy against the budgets of a run.
    pub fn set_meter(&self, meter: Meter) {
        self.lock_links().meter = meter;
    }

    /// The bytes that the switch has delivered between nodes, by sender and receiver.
    pub fn delivered_bytes(&self) -> BTreeMap<(NodeId, NodeId), u64> {
        self.lock_links().peers.delivered_bytes.clone()
    }

    /// The secrets with which the vote trigger reads datagrams.
    pub fn secrets(&self) -> Secrets {
        self.lock_links().observer.secrets.clone()
    }

    /// In a sandbox: lets corruption spare TCP, for a system that checks only its datagrams itself.
    pub fn corrupt_only_datagrams(&self) {
        self.lock_links().set_edits(packet::EDITS_OF_DATAGRAMS);
    }
}

impl Proxy {
    fn run(
        poll: Poll,
        mut links: Links,
        adapter: impl Adapter + Send + 'static,
        addresses: BTreeMap<(Endpoint, NodeId), SocketAddr>,
        secrets: Secrets,
    ) -> io::Result<Proxy> {
        links.observer.secrets = secrets;
        let waker = Waker::new(poll.registry(), WAKER)?;
        let links = Arc::new(Mutex::new(links));
        let shared = links.clone();
        let run = move || switch::run(poll, &shared, adapter);
        let thread = thread::Builder::new().name("proxy".to_owned()).spawn(run)?;
        Ok(Proxy { addresses, links, waker, thread: Some(thread) })
    }

    /// Returns the proxy address at which `from` reaches the node `to`. Panics if `from` does not
    /// exist or is `to`, and in a sandbox.
    pub fn address(&self, from: Endpoint, to: NodeId) -> SocketAddr {
        self.addresses[&(from, to)]
    }

    /// All links.
    pub fn links(&self) -> Vec<Link> {
        self.lock_links().links().collect()
    }

    /// Sets the faults of a link for all further datagrams. A cut also drops those that wait.
    /// Panics if the link does not exist.
    pub fn set(&self, link: Link, link_faults: LinkFaults) {
        self.change(|links| links.set(link, link_faults));
    }

    /// The faults of a link. Panics if the link does not exist.
    pub fn link_faults(&self, link: Link) -> LinkFaults {
        self.lock_links().link_faults(link)
    }

    /// Sets a trigger for an election of another node than `leader`, and replaces an earlier
    /// trigger. It waits until `voters` nodes have promised to follow the same candidate, and cuts
    /// the links between each of them and the candidate directly after the promise.
    /// [`Proxy::triggered`] then returns [`Triggered::Promised`]. After that, it waits until each
    /// of these nodes has accepted an entry from `leader`, and cuts their links with `leader` in
    /// the same way. Then it returns [`Triggered::Accepted`].
    pub fn set_vote_trigger(&self, leader: NodeId, voters: usize) {
        self.change(|links| links.set_vote_trigger(VoteTrigger::new(leader, voters)));
    }

    /// Removes the trigger. Links that it has cut stay cut.
    pub fn remove_vote_trigger(&self) {
        self.change(|links| links.vote_trigger = None);
    }

    /// Returns the next event of the trigger, each only once. `None` if there is no new event.
    pub fn triggered(&self) -> Option<Triggered> {
        self.lock_links().vote_trigger.as_mut()?.triggered()
    }

    /// Removes the trigger and all link faults. Delayed datagrams still arrive when they are due.
    pub fn heal(&self) {
        self.change(|links| {
            links.vote_trigger = None;
            links.peers.heal();
            links.queues.clear();
            for link in links.links().collect::<Vec<Link>>() {
                links.set(link, LinkFaults::NONE);
            }
        });
    }

    fn change(&self, change: impl FnOnce(&mut Links)) {
        change(&mut self.lock_links());
        self.wake();
    }

    fn wake(&self) {
        // Packets may wait for this. Without the wake-up, they continue with the next one.
        let _ = self.waker.wake();
    }

    /// Counters of the datagrams of each link.
    pub fn counters(&self) -> BTreeMap<Link, Counts> {
        self.lock_links().counters()
    }

    fn lock_links(&self) -> MutexGuard<'_, Links> {
        self.links.lock().expect("its thread does not panic")
    }
}

impl Drop for Proxy {
    fn drop(&mut self) {
        if let Ok(mut links) = self.links.lock() {
            links.is_stopped = true;
        }
        // Without the wake-up, the thread stops at the next datagram.
        let _ = self.waker.wake();
        let ended = self.thread.take().map(JoinHandle::join);
        assert!(matches!(ended, Some(Ok(()))) || thread::panicking(), "the proxy has panicked");
    }
}
