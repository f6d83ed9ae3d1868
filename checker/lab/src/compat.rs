//! The interface of releases 0.1 and 0.2, where it differs from the one that the checker uses.

use std::io;
use std::net::SocketAddr;
use std::sync::LazyLock;

use quorate_client::wire::NodeId;

use crate::proxy::{Device, Proxy, Secrets};

/// A program for these releases creates its proxy and its cluster apart, and never passes one to the other.
/// So all such proxies of a process share the secrets of all such clusters.
static SHARED: LazyLock<Secrets> = LazyLock::new(Secrets::default);

impl Proxy {
    /// Starts a proxy without link faults. `nodes`: the nodes, each with its own address. `client_count`:
    /// the number of sets of clients, which are numbered from 0. `seed`: decides which datagrams
    /// later faults affect. Fails if a socket or the thread cannot be created.
    pub fn start(
        nodes: &[(NodeId, SocketAddr)],
        client_count: u32,
        seed: u64,
    ) -> io::Result<Proxy> {
        Proxy::of_sockets(nodes, client_count, seed, SHARED.clone())
    }

    /// Starts the network between the hosts of a sandbox, without link faults. Nodes and clients
    /// use the addresses of their hosts, so there are no proxy addresses. Fails if a device cannot
    /// be polled or the thread cannot be created.
    pub fn start_between(hosts: Vec<Device>, seed: u64) -> io::Result<Proxy> {
        Proxy::of_devices(hosts, seed, SHARED.clone())
    }
}

impl Secrets {
    /// The secrets of the proxies that [`Proxy::start`] and [`Proxy::start_between`] return.
    pub fn shared() -> Secrets {
        SHARED.clone()
    }
}

pub mod proxy {
    /// The faults of a link.
    #[deprecated(note = "use `LinkFaults`")]
    pub type Weather = crate::proxy::LinkFaults;

    /// The votes that triggered a fault.
    #[deprecated(note = "use `Triggered`")]
    pub type Sprung = crate::proxy::Triggered;
}
