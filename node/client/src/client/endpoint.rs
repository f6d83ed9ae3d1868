//! What the links of a client need of its machine: the time, a socket, and the lookup of addresses.

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::time::Instant;

use crate::config::{Cluster, Refresher, is_unresolved};
use crate::socket::{Socket, has_both_families};
use crate::wire::{NodeId, Run};

/// The machine of a client, real or simulated. No method blocks.
pub trait Endpoint {
    /// Returns the time.
    fn now(&self) -> Instant;

    /// Returns the most datagrams in a run.
    fn run_max(&self) -> usize;

    /// Sends datagrams. A failure counts as their loss.
    fn send(&mut self, to: SocketAddr, run: &Run<'_>);

    /// Passes datagrams to `take`, each with its source and the time at which it was read.
    fn receive(&mut self, take: impl FnMut(&[u8], SocketAddr, Instant));

    /// Whether [`Endpoint::receive`] has left datagrams for its next call.
    fn has_more(&self) -> bool;

    /// Starts to read the cluster file again, and to resolve its names, unless that was just done.
    fn resolve(&mut self, now: Instant);

    /// Returns the next node for which addresses were found.
    fn next_resolved(&mut self) -> Option<(NodeId, Vec<SocketAddr>)>;
}

/// The real endpoint.
pub struct Udp {
    pub(super) socket: Socket,
    refresher: Refresher,
}

impl Udp {
    /// Binds a socket that reaches the nodes of a cluster.
    pub(super) fn bind(cluster: &Cluster) -> io::Result<Udp> {
        // A name that does not resolve yet may get an address of either family.
        let has_v6 = cluster.all_nodes().any(|node| node.address.is_ipv6())
            || cluster.all_nodes().any(|node| is_unresolved(node.address)) && has_both_families();
        let any: IpAddr =
            if has_v6 { Ipv6Addr::UNSPECIFIED.into() } else { Ipv4Addr::UNSPECIFIED.into() };
        let local = (any, 0).into();
        Ok(Udp { socket: Socket::bind(local)?, refresher: Refresher::new(cluster, local) })
    }
}

impl Endpoint for Udp {
    fn now(&self) -> Instant {
        Instant::now()
    }

    fn run_max(&self) -> usize {
        self.socket.run_max()
    }

    fn send(&mut self, to: SocketAddr, run: &Run<'_>) {
        self.socket.send(to, run);
    }

    fn receive(&mut self, take: impl FnMut(&[u8], SocketAddr, Instant)) {
        self.socket.receive_with_time(take);
    }

    fn has_more(&self) -> bool {
        self.socket.has_more()
    }

    fn resolve(&mut self, now: Instant) {
        self.refresher.start(now);
    }

    fn next_resolved(&mut self) -> Option<(NodeId, Vec<SocketAddr>)> {
        self.refresher.result()
    }
}
