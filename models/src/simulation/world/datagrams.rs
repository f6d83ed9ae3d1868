//! Carries datagrams between the addresses of nodes and clients, and starts and ends the faults of links.

use super::World;
use super::checks::Violation;
use super::network::{LinkFault, Links};
use super::queue::Event;
use crate::simulation::plan::Network;
use quorate_client::wire::ClusterId;
use quorate_core::protocol::{Envelope, Message};
use std::net::{IpAddr, SocketAddr};
use std::ops::Range;
use std::rc::Rc;

/// The maximum number of replies kept for each node.
const COPIES_MAX: usize = 200;
const LOOPBACK_US: u64 = 50;

#[derive(Clone)]
pub(crate) struct Datagram {
    pub from: SocketAddr,
    pub to: SocketAddr,
    pub bytes: Rc<[u8]>,
}

/// A message that reaches its replica again. Links drop copies of packets, but only until their node restarts, so
/// the protocol must tolerate any copy. Through the links, too few would arrive to test that.
#[derive(Clone)]
pub(super) struct MessageCopy {
    pub cluster_id: Option<ClusterId>,
    pub envelope: Envelope,
}

/// Returns the address of the node at position `at` on one of its hosts.
pub(crate) fn node_address(at: usize, host: u8) -> SocketAddr {
    ([10, 0, host, at as u8 + 1], 7001).into()
}

/// Returns the address of the client with this number.
pub(super) fn client_address(number: u64) -> SocketAddr {
    let [low, middle, high, ..] = number.to_le_bytes();
    ([11, high, middle, low], 7002).into()
}

/// Returns the position of the node that may run at an address; none for the address of a client.
pub(super) fn node_of(address: SocketAddr) -> Option<usize> {
    let IpAddr::V4(ip) = address.ip() else { return None };
    let [10, _, _, id] = ip.octets() else { return None };
    Some(usize::from(id) - 1)
}

/// Returns the address of a [load](super::Load) on the host of a node.
pub(super) fn load_address(host: usize, load: usize) -> SocketAddr {
    ([12, 0, host as u8, load as u8], 7003).into()
}

/// The reverse of [`load_address`].
fn load_of(address: SocketAddr) -> Option<(usize, usize)> {
    let IpAddr::V4(ip) = address.ip() else { return None };
    let [12, _, host, load] = ip.octets() else { return None };
    Some((host.into(), load.into()))
}

fn host_of(address: SocketAddr) -> Option<usize> {
    node_of(address).or(load_of(address).map(|(host, _)| host))
}

impl World {
    pub(super) fn send(&mut self, from: SocketAddr, to: SocketAddr, bytes: Rc<[u8]>) {
        let size_bytes = bytes.len();
        let datagram = Datagram { from, to, bytes };
        let World { links, queue, random, tally, plan, .. } = self;
        if let Some(link) = host_of(from).zip(host_of(to)) {
            if link.0 == link.1 {
                return queue.after(LOOPBACK_US, Event::Deliver(datagram));
            }
            let now_us = queue.now_us();
            let arrives = |delay_us, datagram| queue.after(delay_us, Event::Deliver(datagram));
            return links.send(link, (datagram, size_bytes), now_us, random, tally, arrives);
        }

        // No partition affects clients.
        if !self.converging {
            if let Some(late_us) = Links::replay_delay_us(&plan.network, random) {
                queue.after(late_us, Event::Deliver(datagram.clone()));
            }
            if random.u64(0..1000) < plan.network.loss {
                return;
            }
        }
        queue.after(random.u64(plan.network.delay_us.clone()), Event::Deliver(datagram));
    }

    /// Handles a datagram that has arrived at the host of its receiver.
    pub(super) fn deliver(&mut self, datagram: Datagram) -> Result<(), Violation> {
        if let Some((_, load)) = load_of(datagram.to) {
            return self.run_load(load, Some(datagram));
        }
        let Some(at) = node_of(datagram.to) else { return self.deliver_to_client(datagram) };
        let node = &mut self.nodes[at];
        if !node.is_up() || node.address != datagram.to {
            return Ok(());
        }
        node.inbox.push(datagram);
        self.wake(at)
    }

    /// Draws whether a message reaches its replica again: soon, much later, or after several changes of leader.
    pub(super) fn copy_message(&mut self, at: usize, envelope: &Envelope) {
        let World { plan, random, queue, nodes, converging: false, .. } = self else { return };
        let node = &mut nodes[at];
        let copy = || {
            Box::new(MessageCopy {
                cluster_id: node.disk.identity.cluster_id,
                envelope: envelope.clone(),
            })
        };
        if random.u64(0..1000) < plan.network.duplicate {
            queue.after(random.u64(0..plan.network.delay_us.end), Event::Repeat(at, copy()));
        }
        if let Some(late_us) = Links::replay_delay_us(&plan.network, random) {
            queue.after(late_us, Event::Repeat(at, copy()));
        }

        let is_reply = matches!(
            envelope.message,
            Message::Confirmed { .. }
                | Message::Accepted { .. }
                | Message::Promise(_)
                | Message::Hello(_)
                | Message::HeartbeatReply { .. }
        );
        if is_reply && plan.network.replay > 0 && random.u8(0..8) == 0 {
            if node.old_replies.len() == COPIES_MAX {
                node.old_replies.swap_remove(random.usize(0..COPIES_MAX));
            }
            node.old_replies.push(*copy());
        }
    }

    pub(super) fn repeat_message(&mut self, at: usize, copy: MessageCopy) -> Result<(), Violation> {
        self.take_turn(at, |driver, host| {
            if copy.cluster_id.is_some() && copy.cluster_id == driver.cluster_id() {
                driver.groups.message(host, copy.envelope, 0);
            }
        })
    }

    /// Starts a fault of links. After `for_us`, it ends; without that, it lasts until all such faults end.
    pub(crate) fn start_link_fault(&mut self, fault: LinkFault, for_us: Option<u64>) {
        let id = self.ids.next();
        self.note(|| match for_us {
            Some(for_us) => format!("links, for {} ms: {fault}", for_us / 1_000),
            None => format!("links: {fault}"),
        });
        self.links.start(id, fault);
        if let Some(for_us) = for_us {
            self.queue.after(for_us, Event::EndFault(id));
        }
    }

    pub(crate) fn end_link_faults(&mut self) {
        if self.links.end_all() {
            self.note(|| String::from("links: all faults end"));
        }
    }

    /// Ends all faults of links. From now on, the links between hosts have a delay of `delay_us`, lose `loss` of
    /// 1000 datagrams, and repeat none.
    pub(crate) fn heal_links(&mut self, delay_us: Range<u64>, loss: u64) {
        self.end_link_faults();
        self.links.set_behaviour(Network { delay_us, loss, duplicate: 0, replay: 0 });
    }

    /// From now on, no link loses, repeats or replays a datagram by chance, not even that of a client.
    pub(crate) fn make_links_reliable(&mut self) {
        let delay_us = self.plan.network.delay_us.clone();
        self.plan.network = Network { delay_us, loss: 0, duplicate: 0, replay: 0 };
        self.links.set_behaviour(self.plan.network.clone());
    }

    /// Sets the delay of datagrams from and to clients.
    pub(crate) fn set_client_delay(&mut self, delay_us: Range<u64>) {
        self.plan.network.delay_us = delay_us;
    }

    /// Sets of how many of 1000 datagrams between hosts a copy arrives much later. Returns the previous number.
    pub(crate) fn set_replay(&mut self, replay: u64) -> u64 {
        self.links.set_replay(replay)
    }

    /// Delivers old replies to a leader again, while it may be deposed.
    pub(crate) fn replay_replies(&mut self, leader: usize, within_us: u64) {
        for copy in &self.nodes[leader].old_replies {
            let late_us = self.random.u64(0..within_us);
            self.queue.after(late_us, Event::Repeat(leader, Box::new(copy.clone())));
            self.tally.replayed += 1;
        }
    }
}
