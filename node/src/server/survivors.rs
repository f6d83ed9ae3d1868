//! Finds the members that still wait for an only founder which has lost its disk.
//!
//! The settings of the node with which a cluster began may name no other one, so it cannot ask whether the cluster
//! is new. But the others keep sending heartbeats to its address. If all of them are down, nothing shows that they
//! exist. Nodes of any cluster count, because the present settings may give another name than the first ones did.

use crate::config::Timing;
use crate::socket::Socket;
use crate::wire::Packet;
use std::collections::BTreeSet;
use std::io;
use std::net::SocketAddr;
use std::time::{Duration, Instant};

/// Number of heartbeats to listen for, so that the loss of some does not matter.
const HEARTBEATS: u32 = 5;
/// The time in which members look up the name of a silent member, and find its new address.
const LOOKUP_TIME: Duration = Duration::from_millis(2_500);

/// The addresses of running members.
pub type Survivors = BTreeSet<SocketAddr>;

/// Returns the members that send to this socket. `has_host_name`: whether they know this node by a name, whose
/// address may have changed.
pub fn listen(socket: &mut Socket, timing: Timing, has_host_name: bool) -> io::Result<Survivors> {
    let mut deadline = Instant::now() + HEARTBEATS * Duration::from_millis(timing.heartbeat_ms);
    if has_host_name {
        deadline += LOOKUP_TIME;
    }

    let mut survivors = Survivors::new();
    while let Some(remaining) = deadline.checked_duration_since(Instant::now()) {
        match socket.wait(remaining) {
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            waited => waited?,
        }
        socket.receive(|datagram, sender| {
            if Packet::claims_formed_cluster(datagram) {
                survivors.insert(sender);
            }
        });
    }
    Ok(survivors)
}

/// Returns the addresses as a list for a message.
pub fn listed(survivors: &Survivors) -> String {
    Vec::from_iter(survivors.iter().map(SocketAddr::to_string)).join(", ")
}
