//! Addresses on this machine that stay free while their node is down.

use std::io;
use std::net::{Ipv4Addr, SocketAddr, UdpSocket};
use std::ops::Range;

/// These ports are below the range from which Linux assigns one to each client.
const PORTS: Range<u32> = 10_000..30_000;
const TRIES: usize = 100;

/// Returns `count` free addresses with this IP address.
pub fn free_ports(ip: Ipv4Addr, count: usize) -> io::Result<Vec<SocketAddr>> {
    let mut refused = None;
    for _ in 0..TRIES {
        let base = PORTS.start + random()? % (PORTS.end - PORTS.start);
        let addresses = (base as u16..).take(count).map(|port| SocketAddr::from((ip, port)));
        let addresses: Vec<SocketAddr> = addresses.collect();
        match addresses.iter().try_for_each(|address| UdpSocket::bind(address).map(drop)) {
            Ok(()) => return Ok(addresses),
            Err(error) => refused = Some(error),
        }
    }
    Err(refused.expect("there was at least one attempt"))
}

/// Returns `count` loopback addresses that stay free while a node is down: their ports are below
/// the range from which Linux assigns ports, and they share a random IP address.
pub fn free_addresses(count: usize) -> io::Result<Vec<SocketAddr>> {
    // A child that another thread is starting keeps a probe's socket bound until it calls `exec`.
    // So the probes use another random IP address, where they meet the same wildcard sockets.
    let probed = free_ports(private_ip()?, count)?;
    let ip = private_ip()?;
    Ok(probed.iter().map(|address| SocketAddr::from((ip, address.port()))).collect())
}

/// Returns a random loopback address, so that two clusters do not choose the same ports before they start.
pub fn private_ip() -> io::Result<Ipv4Addr> {
    let [b, c, d, _] = random()?.to_le_bytes();
    Ok(Ipv4Addr::new(127, b, c, 1 + d % 254))
}

fn random() -> io::Result<u32> {
    getrandom::u32().map_err(|error| io::Error::other(error.to_string()))
}
