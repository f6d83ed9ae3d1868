//! Files of a cluster, and free addresses for its nodes.

use std::io;
use std::net::{Ipv4Addr, SocketAddr, UdpSocket};
use std::path::{Path, PathBuf};

use quorate_client::wire::NodeId;

const CLUSTER_FILE: &str = "cluster.json";

/// Returns `count` loopback addresses that stay free while a node is down: their ports are below
/// the range from which Linux assigns ports, and they share a random IP address.
pub fn free_addresses(count: usize) -> io::Result<Vec<SocketAddr>> {
    const TRIES: usize = 100;
    let mut refused = None;
    for _ in 0..TRIES {
        let ip = Ipv4Addr::new(127, fastrand::u8(..), fastrand::u8(..), fastrand::u8(1..255));
        let base = fastrand::u16(10_000..30_000);
        let addresses = (base..).take(count).map(|port| SocketAddr::from((ip, port)));
        let addresses: Vec<SocketAddr> = addresses.collect();
        match addresses.iter().try_for_each(|address| UdpSocket::bind(address).map(drop)) {
            Ok(()) => return Ok(addresses),
            Err(error) => refused = Some(error),
        }
    }
    Err(refused.expect("there was at least one attempt"))
}

/// Returns the path of the cluster file that lists each node at its own address.
pub fn all(dir: &Path) -> PathBuf {
    dir.join(CLUSTER_FILE)
}

/// Returns the path of the cluster file of one node.
pub fn cluster(dir: &Path, id: NodeId) -> PathBuf {
    dir.join(id.0.to_string()).join(CLUSTER_FILE)
}

/// Returns the data directory of a node.
pub fn data(dir: &Path, id: NodeId) -> PathBuf {
    dir.join(id.0.to_string()).join("data")
}

pub(super) fn clock(dir: &Path, id: NodeId) -> PathBuf {
    dir.join(id.0.to_string()).join("clock")
}

pub(super) fn log(dir: &Path, id: NodeId) -> PathBuf {
    dir.join(id.0.to_string()).join("node.log")
}
