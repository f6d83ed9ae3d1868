//! The code around the core, as a node drives it: admission, recovery, cluster ids and addresses. All
//! decisions are those of [`node::internal`]. This file only carries their datagrams and writes.

use super::checks::Violation;
use super::lasting::Ailment;
use super::packets::PeerLinks;
use super::queue::Event;
use super::trace::Subject;
use super::world::World;
use node::internal::recovery::{self, Handling};
use node::internal::{Admission, Outgoing, Peers, Screened, Sender, Stored};
use node::internal::{Format, Greeting, members_digest};
use node::protocol::{Envelope, Input, NodeId, Synced};
use std::net::SocketAddr;
use std::time::{Duration, Instant};

/// The state of a running node outside its replica.
#[derive(Clone)]
pub struct Border {
    pub peers: Peers,
    /// The boot number of its packets.
    boot: u64,
    /// The last durable write, while the replica is in recovery; none once it takes part.
    recovering: Option<Synced>,
    /// The number of the roster that `peers` knows.
    roster: u32,
    /// The digest of the addresses in that roster.
    pub digest: u32,
    /// The content of the identity file that is being written.
    pub writing: Option<Stored>,
    /// Present in a plan with packets.
    pub links: Option<PeerLinks>,
}

/// A datagram between two nodes.
#[derive(Clone)]
pub struct Datagram {
    pub sender: Sender,
    /// The position of the receiver, and the address to which the datagram was sent.
    pub to: (usize, SocketAddr),
    pub content: Content,
}

#[derive(Clone)]
pub enum Content {
    Message(Envelope),
    Greeting(Greeting),
    /// The bytes that a real node would send.
    Packet(Vec<u8>),
}

impl Border {
    /// Whether the replica takes part.
    pub fn takes_part(&self) -> bool {
        self.recovering.is_none()
    }
}

/// Returns the position of a node.
pub fn position(node: NodeId) -> usize {
    usize::from(node.0) - 1
}

/// Returns the id of the node at a position.
pub fn node_at(position: usize) -> NodeId {
    NodeId(position as u16 + 1)
}

impl World {
    /// The virtual time, for code that expects an instant.
    pub(super) fn now(&self) -> Instant {
        self.epoch + Duration::from_micros(self.queue.now_us())
    }

    /// Reports a durable write to a replica. The first write after a start opens the socket instead.
    pub(super) fn synced(&mut self, at: usize, synced: Synced) -> Result<(), Violation> {
        let Some(border) = &mut self.nodes[at].border else { return self.open_socket(at, synced) };
        border.recovering = border.recovering.and(Some(synced));
        self.step(at, Input::Synced(synced))
    }

    fn open_socket(&mut self, at: usize, synced: Synced) -> Result<(), Violation> {
        let (now, wait) = (self.now(), Duration::from_micros(self.plan.election_timeout_us()));
        let node = &mut self.nodes[at];
        node.disk.identity.record.renew_with(self.random.u32(..));
        let replica = node.memory.replica.as_ref().expect("it has written");
        let boot = node.disk_id().boot(replica.status().boot);
        let others = self.plan.limits.members.iter().filter(|other| *other != node_at(at));
        let admission = Admission::new(node.disk.identity.clone(), others, wait, now);
        let mut peers = Peers::new(admission, boot, wait, now);
        node.file.iter().for_each(|(other, address)| peers.set_written(*other, vec![*address]));
        peers.set_members(vec![replica.config().members.clone()]);
        let (recovering, roster) = (Some(synced), replica.roster_number());
        let digest = members_digest(peers.listed());
        let packets = self.plan.packets.as_ref();
        let links = packets.map(|packets| PeerLinks::new(node_at(at), boot, packets));
        node.border =
            Some(Border { peers, boot, recovering, roster, digest, writing: None, links });
        self.attend(at)
    }

    /// Handles a datagram that has arrived at the host of its receiver.
    pub(super) fn deliver(&mut self, datagram: Datagram) -> Result<(), Violation> {
        self.keep_copy(&datagram);
        let (Datagram { sender, to: (at, address), content }, now) = (datagram, self.now());
        let node = &mut self.nodes[at];
        let Some(border) = node.border.as_mut().filter(|_| node.address == address) else {
            return Ok(());
        };
        let is_greeting = matches!(content, Content::Greeting(_));
        match (border.peers.screen(&sender, is_greeting, now), content) {
            (Screened::Foreign, _)
            | (Screened::Undecided, Content::Message(_) | Content::Packet(_)) => Ok(()),
            (_, Content::Greeting(greeting)) => {
                border.peers.greeted(&sender, greeting);
                self.trace.note(self.queue.now_us(), Subject::Routine, || {
                    format!("{} -> n{} {greeting:x?}", sender.node, at + 1)
                });
                self.attend(at)
            }
            (Screened::Ours, Content::Message(envelope)) => self.receive_message(at, envelope),
            (Screened::Ours, Content::Packet(bytes)) => {
                self.receive_packet(at, sender.node, &bytes)
            }
        }
    }

    /// Passes a message from its own cluster to a replica, or to its recovery.
    pub(super) fn receive_message(
        &mut self,
        at: usize,
        envelope: Envelope,
    ) -> Result<(), Violation> {
        let node = &mut self.nodes[at];
        let Some(synced) = node.border.as_ref().and_then(|border| border.recovering) else {
            return self.step(at, Input::Message(envelope));
        };
        let replica = node.memory.replica.as_mut().expect("its socket is open");
        match recovery::receive(replica, &envelope, &mut self.output) {
            Handling::Done => {
                self.carry_out(at);
                return Ok(());
            }
            Handling::WakeAndStep => self.step(at, Input::Synced(synced))?,
            Handling::Step => {}
        }
        self.step(at, Input::Message(envelope))
    }

    /// Does the periodic work of a node, after a heartbeat of its replica.
    pub(super) fn tick(&mut self, at: usize) -> Result<(), Violation> {
        let (now, node) = (self.now(), &mut self.nodes[at]);
        let (Some(border), Some(replica)) = (&mut node.border, &node.memory.replica) else {
            return Ok(());
        };
        if border.peers.misses_a_member(now) {
            node.file.iter().for_each(|(other, to)| border.peers.set_written(*other, vec![*to]));
        }
        if !border.takes_part() {
            recovery::tick(replica, &mut self.output);
            self.carry_out(at);
        }
        self.attend(at)
    }

    /// Makes the pending content of an identity file durable.
    pub(super) fn recorded(&mut self, at: usize) -> Result<(), Violation> {
        let node = &mut self.nodes[at];
        let (Some(border), Some(replica)) = (&mut node.border, &mut node.memory.replica) else {
            unreachable!("a write ends with its node");
        };
        node.disk.identity = border.writing.take().expect("a write has started");
        border.peers.admission.written(node.disk.identity.clone());
        border.peers.admission.recorded().for_each(|(other, disk)| replica.identify(other, disk));
        self.attend(at)
    }

    /// Passes a change of members on from the replica, after its step.
    pub(super) fn notice_members(&mut self, at: usize) {
        let node = &mut self.nodes[at];
        if let (Some(border), Some(replica)) = (&mut node.border, &node.memory.replica)
            && std::mem::replace(&mut border.roster, replica.roster_number()) != border.roster
        {
            border.peers.set_members(vec![replica.config().members.clone()]);
            border.digest = members_digest(border.peers.listed());
        }
    }

    /// Lets admission act, and carries out its writes and greetings.
    fn attend(&mut self, at: usize) -> Result<(), Violation> {
        let (now, node) = (self.now(), &mut self.nodes[at]);
        let (Some(border), Some(replica)) = (&mut node.border, &node.memory.replica) else {
            return Ok(());
        };
        let is_connected = || border.recovering.is_none() && replica.status().connected;
        border.peers.act(now, || self.random.u32(..), is_connected);
        if border.peers.admission.is_superseded() {
            node.gone = true;
            self.note(|| format!("n{} stops: its directory is an older copy", at + 1));
            return self.stop_replica(at, 0);
        }
        if let Some(stored) = border.peers.admission.take_write() {
            border.writing = Some(stored);
            // The file is synced, and then its directory.
            let took_us = 2 * match node.ailment {
                Some(Ailment::SlowSyncs(sync_us)) => sync_us,
                _ => self.random.u64(self.plan.sync_us.clone()),
            };
            self.queue.after(took_us, Event::Recorded { node: at, incarnation: node.incarnation });
        }
        let is_admitted = border.peers.admission.takes_part_in(&replica.config().members);
        let admitted = border.recovering.take_if(|_| is_admitted);
        let mut greetings = Vec::new();
        border.peers.send(now, |outgoing| greetings.push(outgoing));
        // All simulated nodes have format 4, and would drop the duplicates.
        for Outgoing { to, address, greeting, format, is_duplicate } in greetings {
            if !is_duplicate {
                self.transmit(at, (to, address, format), Content::Greeting(greeting));
            }
        }
        admitted.map_or(Ok(()), |synced| self.step(at, Input::Synced(synced)))
    }

    /// Sends a message of a replica, if it may and its node knows an address of the receiver.
    pub(super) fn send(&mut self, at: usize, envelope: Envelope) {
        if let Some(border) = &self.nodes[at].border
            && (border.takes_part() || recovery::may_send(&envelope.message))
            && let Some((address, format)) = border.peers.route(envelope.to)
        {
            if let Some(links) = self.nodes[at].peer_links() {
                let link = links.link(envelope.to);
                link.set_format(format);
                link.message(&envelope);
            } else {
                self.transmit(at, (envelope.to, address, format), Content::Message(envelope));
            }
        }
    }

    pub(super) fn transmit(
        &mut self,
        at: usize,
        route: (NodeId, SocketAddr, Format),
        content: Content,
    ) {
        let ((to, address, format), node) = (route, &self.nodes[at]);
        let boot = node.border.as_ref().expect("its socket is open").boot;
        let sender = Sender { node: node_at(at), boot, format, address: node.address };
        let size_bytes = if let Content::Packet(bytes) = &content { bytes.len() } else { 0 };
        let datagram = Datagram { sender, to: (position(to), address), content };
        let (link, now_us, queue) = ((at, position(to)), self.queue.now_us(), &mut self.queue);
        self.links.send(
            link,
            (datagram, size_bytes),
            now_us,
            &mut self.random,
            &mut self.tally,
            |delay, it| {
                queue.after(delay, Event::Deliver(it));
            },
        );
    }
}
