//! The real [`PeerLink`] between simulated nodes, in plans with [`Packets`]. It packs messages into encrypted
//! datagrams, and sends large ones in a stream. Other plans pass each message on as one datagram, which is faster.

use super::border::{Content, node_at};
use super::checks::Violation;
use super::plan::{Fault, Packets};
use super::queue::Event;
use super::world::World;
use node::internal::{Keyring, PeerLink};
use node::protocol::NodeId;
use node::wire::Drops;
use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

/// The precision of a node's timers.
const TIMER_US: u64 = 1_000;

/// The links of a running node to the others.
#[derive(Clone)]
pub struct PeerLinks {
    keyring: Keyring,
    boot: u64,
    datagram_bytes: usize,
    links: BTreeMap<NodeId, PeerLink>,
    /// The time of the earliest [`Event::LinkTimeout`].
    timeout_us: Option<u64>,
}

impl PeerLinks {
    pub fn new(node: NodeId, boot: u64, packets: &Packets) -> PeerLinks {
        PeerLinks {
            keyring: Keyring::new([&b"simulated"[..]], 1, node),
            boot,
            datagram_bytes: packets.datagram_bytes,
            links: BTreeMap::new(),
            timeout_us: None,
        }
    }

    /// Returns the link to a peer, which is created at its first use.
    pub fn link(&mut self, peer: NodeId) -> &mut PeerLink {
        match self.links.entry(peer) {
            Entry::Occupied(entry) => entry.into_mut(),
            Entry::Vacant(entry) => {
                self.keyring.add(peer);
                let keys = &self.keyring.keys()[0];
                entry.insert(PeerLink::new(keys, peer, self.boot, self.datagram_bytes))
            }
        }
    }
}

impl World {
    /// Passes a packet to the link of its sender, and its complete messages to the replica.
    pub(super) fn receive_packet(
        &mut self,
        at: usize,
        from: NodeId,
        datagram: &[u8],
    ) -> Result<(), Violation> {
        let now = self.now();
        let node = &mut self.nodes[at];
        let Some(links) = node.peer_links() else { return Ok(()) };
        links.link(from);

        let mut frames = Vec::new();
        let opened = links.keyring.open(datagram, &mut frames);
        let (packet, _) =
            opened.map_err(|why| format!("{} drops a packet: {why:?}", node_at(at)))?;
        let link = links.link(from);
        let mut envelopes = Vec::new();
        link.receive(&packet, now, &mut Drops::default(), &mut envelopes);

        let pull_bytes = link.pull_bytes();
        if let Some(replica) = &mut node.memory.replica {
            replica.set_pull_bytes(pull_bytes);
        }
        envelopes.into_iter().try_for_each(|envelope| self.receive_message(at, envelope))?;
        self.send_packets(at);
        Ok(())
    }

    /// Sends the datagrams that are due on the links of a node, and sets the timer for further ones.
    pub(super) fn send_packets(&mut self, at: usize) {
        let now = self.now();
        let Some(border) = &mut self.nodes[at].border else { return };
        let Some(links) = &mut border.links else { return };
        let mut datagrams = Vec::new();
        for (to, link) in &mut links.links {
            let route = border.peers.route(*to);
            for run in link.transmit(now, 1) {
                if let Some((address, format)) = route {
                    datagrams.push(((*to, address, format), run.contents.to_vec()));
                }
            }
        }

        let timer = links.links.values().filter_map(PeerLink::next_timer).min();
        if let Some(timer) = timer {
            let wait_us = timer.saturating_duration_since(now).as_micros() as u64;
            let delay_us = (wait_us + 1).next_multiple_of(TIMER_US);
            let due_us = self.queue.now_us() + delay_us;
            if links.timeout_us.is_none_or(|timeout_us| due_us < timeout_us) {
                links.timeout_us = Some(due_us);
                self.queue.after(delay_us, Event::LinkTimeout(at));
            }
        }
        for (route, datagram) in datagrams {
            self.transmit(at, route, Content::Packet(datagram));
        }
    }

    pub(super) fn time_out_links(&mut self, at: usize) {
        let now_us = self.queue.now_us();
        if let Some(links) = self.nodes[at].peer_links()
            && links.timeout_us.take_if(|timeout_us| *timeout_us <= now_us).is_some()
        {
            self.send_packets(at);
        }
    }

    /// Reports to a replica which of its messages are still in a stream, before its retransmission tick.
    pub(super) fn note_transit(&mut self, at: usize) {
        let now = self.now();
        let node = &mut self.nodes[at];
        let links = node.border.as_ref().and_then(|border| border.links.as_ref());
        if let (Some(links), Some(replica)) = (links, &mut node.memory.replica) {
            for link in links.links.values() {
                link.note_transit(replica, now);
            }
        }
    }

    /// Limits the rate of all links, until the returned id ends the fault.
    pub(super) fn limit_links(&mut self, fault: Fault) -> u64 {
        let id = self.ids.next();
        let packets = self.plan.packets.as_ref().expect("only packets have a size");
        self.links.limit(id, fault, packets.bottleneck);
        id
    }
}
