//! Finds the members that still wait for a first member which has lost its disk.
//!
//! The flags of the member with which a cluster began name no other one, so it cannot ask whether the cluster is
//! new. But the others keep sending heartbeats to its address. If all of them are down, nothing shows that they
//! exist. Nodes of any cluster count, because the present flags may give another name than the first ones did.

use std::collections::BTreeSet;
use std::io;
use std::net::{IpAddr, SocketAddr, UdpSocket};
use std::time::{Duration, Instant};

use node::config::Timing;
use node::wire::{DATAGRAM_BYTES_MAX, Packet};
use tracing::info;

use crate::cli::Url;
use crate::http::Listener;

/// Number of heartbeats to listen for, so that the loss of some does not matter.
const HEARTBEATS: u32 = 5;
/// The time in which members look up the name of a silent member, and find its new address.
const LOOKUP_TIME: Duration = Duration::from_millis(2_500);
/// The longest wait for the own name. Some name services publish a member only once it serves.
const NAME_TIMEOUT: Duration = Duration::from_secs(10);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Listens at `address`, and returns the senders of datagrams from nodes. `own`: the URL at which they know
/// this member.
pub fn listen(address: SocketAddr, own: &Url, timing: Timing) -> io::Result<BTreeSet<SocketAddr>> {
    let socket = UdpSocket::bind(address)?;
    socket.set_read_timeout(Some(POLL_INTERVAL))?;
    let mut duration = HEARTBEATS * Duration::from_millis(timing.heartbeat_ms);
    if own.name().parse::<IpAddr>().is_err() && own.name() != "localhost" {
        await_name(own);
        duration += LOOKUP_TIME;
    }

    let deadline = Instant::now() + duration;
    let mut senders = BTreeSet::new();
    let mut buffer = vec![0; DATAGRAM_BYTES_MAX];
    while Instant::now() < deadline {
        if let Ok((length, sender)) = socket.recv_from(&mut buffer)
            && Packet::claims_node(&buffer[..length])
        {
            senders.insert(SocketAddr::new(sender.ip().to_canonical(), sender.port()));
        }
    }
    Ok(senders)
}

fn await_name(own: &Url) {
    let deadline = Instant::now() + NAME_TIMEOUT;
    let Err(error) = Listener::resolve(own) else { return };
    info!("waits up to {NAME_TIMEOUT:?} for the name in {own}: {error}");
    while Instant::now() < deadline && Listener::resolve(own).is_err() {
        std::thread::sleep(4 * POLL_INTERVAL);
    }
}
