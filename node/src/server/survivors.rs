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
    loop {
        let remaining = deadline.saturating_duration_since(Instant::now());
        match socket.wait(remaining) {
            Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
            waited => waited?,
        }
        socket.receive(|datagram, sender| {
            if Packet::claims_formed_cluster(datagram) {
                survivors.insert(sender);
            }
        });
        // The last read begins after the deadline, because this process may have been paused.
        if remaining.is_zero() {
            return Ok(survivors);
        }
    }
}

/// Returns the addresses as a list for a message.
pub fn listed(survivors: &Survivors) -> String {
    Vec::from_iter(survivors.iter().map(SocketAddr::to_string)).join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::{Ballot, DiskId, Envelope, GroupId, Message, NodeId};
    use crate::wire::{ClusterId, DATAGRAM_BYTES, Keys, PeerLink};
    use std::net::UdpSocket;

    #[test]
    fn datagram_that_is_unread_at_the_deadline_counts() {
        let envelope = Envelope {
            group: GroupId(0),
            from: NodeId(2),
            disk: DiskId::FOUNDER,
            to: NodeId(1),
            message: Message::Prepare { ballot: Ballot::default() },
        };
        let keys = Keys::new(&[], 1, envelope.from, [envelope.to]);
        let mut link = PeerLink::new(&keys, envelope.to, 1, DATAGRAM_BYTES);
        link.set_cluster_id(ClusterId::new(7));
        link.message(&envelope);

        let address = quorate_client::loopback::free_addresses(1).expect("an address")[0];
        let mut founder = Socket::bind(address).expect("it is free");
        let survivor = UdpSocket::bind("127.0.0.1:0").expect("a port");
        for run in link.transmit(Instant::now(), 1) {
            survivor.send_to(run.contents, address).expect("loopback");
        }
        founder.wait(Duration::from_secs(60)).expect("it arrives");

        let no_time = Timing { heartbeat_ms: 0, ..Timing::default() };
        let found = listen(&mut founder, no_time, false).expect("it can listen");
        assert_eq!(found, Survivors::from([survivor.local_addr().expect("it is bound")]));
    }
}
