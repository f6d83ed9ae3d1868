//! The other nodes, as this one knows them: which belong to its cluster, where they run, and whether they
//! admit this node.
//!
//! A driver passes each authentic packet of a node to [`Peers::screen`], and greetings on to
//! [`Peers::greeted`]. Then it calls [`Peers::act`], writes what [`Admission::take_write`] returns, and
//! sends what [`Peers::send`] produces.

use super::addresses::{Addresses, Echo};
use super::admission::Admission;
use crate::protocol::{DiskId, Member, Members, NodeId};
use quorate_client::wire::{ClusterId, Greeting, Probe};
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::{Duration, Instant};
use tracing::info;

/// The time without a packet after which the address of a member may have changed.
const SILENCE: Duration = Duration::from_secs(1);

/// All other nodes.
#[derive(Clone)]
pub(super) struct Peers {
    /// Decides when this node takes part.
    pub admission: Admission,
    peers: BTreeMap<NodeId, Peer>,
    /// The members of all groups of this node, each with every disk that a group lists for it.
    members: Vec<Member>,
    /// The members whose addresses a roster lists, by ascending id.
    listed: Vec<(NodeId, SocketAddr)>,
    boot: u64,
    started: Instant,
    /// The time between two probes of an address.
    interval: Duration,
    next_probe: Instant,
    /// Echoes and first probes that wait to be sent.
    waiting: Vec<Outgoing>,
}

#[derive(Clone, Default)]
struct Peer {
    addresses: Addresses,
    /// The time of its last packet.
    heard: Option<Instant>,
}

/// The sender of an authentic packet of a node.
#[derive(Clone, Copy, Debug)]
pub(super) struct Sender {
    /// The source of the packet.
    pub node: NodeId,
    /// Its disk and its number of starts.
    pub boot: u64,
    /// Its cluster, if it knows that.
    pub cluster_id: Option<ClusterId>,
    /// The source address of the datagram.
    pub address: SocketAddr,
}

/// What to do with the messages of a sender.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Screened {
    /// The sender belongs to this cluster: pass its messages to the replicas.
    Ours,
    /// One of the two nodes does not know its cluster yet: handle only greetings.
    Undecided,
    /// The sender belongs to another life of the cluster: drop the packet.
    Foreign,
}

/// A greeting to be sent.
#[derive(Clone, Copy, Debug)]
#[allow(missing_docs, reason = "the names describe the fields")]
pub(super) struct Outgoing {
    pub to: NodeId,
    pub address: SocketAddr,
    pub greeting: Greeting,
}

impl Peers {
    /// Creates the peers of a starting node, without addresses. `interval`: an election timeout.
    pub(super) fn new(admission: Admission, boot: u64, interval: Duration, now: Instant) -> Peers {
        Peers {
            admission,
            peers: BTreeMap::new(),
            members: Vec::new(),
            listed: Vec::new(),
            boot,
            started: now,
            interval,
            next_probe: now,
            waiting: Vec::new(),
        }
    }

    /// Sets the addresses that the cluster file has for a node.
    pub(super) fn set_written(&mut self, node: NodeId, addresses: Vec<SocketAddr>) {
        if node != self.admission.node() {
            self.peers.entry(node).or_default().addresses.set_written(addresses);
        }
    }

    /// Sets the members of each group that has a replica on this node.
    pub(crate) fn set_members(&mut self, groups: Vec<Members>) {
        self.members = groups.iter().flat_map(Members::list).copied().collect();
        let listed = self.members.iter().filter_map(|member| Some((member.node, member.address?)));
        let listed: BTreeMap<NodeId, SocketAddr> = listed.collect();
        self.members.sort();
        self.members.dedup();
        for Member { node, .. } in &self.members {
            if *node != self.admission.node() {
                let addresses = &mut self.peers.entry(*node).or_default().addresses;
                addresses.set_listed(listed.get(node).copied());
            }
        }
        self.listed = listed.into_iter().collect();
        self.admission.set_members(groups);
    }

    /// Returns the members whose addresses a roster lists, by ascending id. Clients may not know them.
    pub(super) fn listed(&self) -> &[(NodeId, SocketAddr)] {
        &self.listed
    }

    /// Returns the address for messages to a node; none if it cannot be reached yet, or the cluster has not formed.
    pub(super) fn route(&self, node: NodeId) -> Option<SocketAddr> {
        self.admission.cluster_id()?;
        self.peers.get(&node)?.addresses.current()
    }

    /// Returns a node that may run at this address.
    pub(super) fn at(&self, address: SocketAddr) -> Option<NodeId> {
        self.peers.iter().find(|(_, peer)| peer.addresses.contains(address)).map(|(node, _)| *node)
    }

    /// Whether a member has been silent for so long that it may have another address by now. One that sends
    /// from an unknown address, but receives no probe, counts as silent.
    pub(crate) fn misses_a_member(&self, now: Instant) -> bool {
        let is_silent = |peer: &Peer| {
            let last =
                if peer.addresses.has_choice() { peer.addresses.confirmed() } else { peer.heard };
            now > last.unwrap_or(self.started) + SILENCE
        };
        self.members.iter().filter_map(|member| self.peers.get(&member.node)).any(is_silent)
    }

    /// Whether the next [`Peers::act`] probes addresses.
    pub(crate) fn is_probe_due(&self, now: Instant) -> bool {
        now >= self.next_probe
    }

    /// Checks the sender of a packet, and learns its address. `is_greeting`: whether the packet is one.
    pub(super) fn screen(&mut self, sender: &Sender, is_greeting: bool, now: Instant) -> Screened {
        let (ours, theirs) = (self.admission.cluster_id(), sender.cluster_id);
        if ClusterId::differ(ours, theirs) {
            return Screened::Foreign;
        }
        let peer = self.peers.entry(sender.node).or_default();
        peer.heard = Some(now);
        if peer.addresses.see(sender.address) {
            self.probe(sender.node, false, now);
        }
        if !is_greeting {
            self.admission.meet(sender.node);
        }
        if ours.is_some() && ours == theirs { Screened::Ours } else { Screened::Undecided }
    }

    /// Handles a greeting whose sender [`Peers::screen`] has not found foreign.
    pub(crate) fn greeted(&mut self, sender: &Sender, greeting: Greeting) {
        let Sender { node, boot, cluster_id, address } = *sender;
        let Some(peer) = self.peers.get_mut(&node) else { return };
        match greeting {
            Greeting::Introduction(introduction) => {
                self.admission.receive((node, boot, cluster_id), introduction);
            }
            Greeting::Probe(probe) => {
                // Either address may be the only one that works in this direction.
                let current = peer.addresses.current().filter(|current| *current != address);
                for address in current.into_iter().chain([address]) {
                    self.enqueue(node, address, Greeting::Echo(probe));
                }
            }
            Greeting::Echo(Probe { address, boot: own, sent_us }) if own == self.boot => {
                let disks = [DiskId::of_boot(boot), DiskId::FOUNDER];
                let is_it = |member: &Member| member.node == node && disks.contains(&member.disk);
                // While a cluster forms, its disks are not known. A node that has an id is of an earlier life.
                let is_ours = cluster_id == self.admission.cluster_id();
                let is_listed = is_ours && self.members.iter().any(is_it);
                let Some(sent) = self.started.checked_add(Duration::from_micros(sent_us)) else {
                    return;
                };
                if peer.addresses.echoed(address, Echo { sent, is_listed }, self.interval) {
                    info!(peer = node.0, %address, "reaches the node at another address");
                    self.admission.introduce_at_once();
                }
            }
            Greeting::Echo(_) => {}
        }
    }

    /// Advances admission, and probes addresses. `random`: see [`Admission::act`]. `is_connected`: whether
    /// all replicas of this node reach a quorum. If not, the node also probes nodes that it does not know as
    /// members: they may be later ones, which do not know its address.
    pub(super) fn act(
        &mut self,
        now: Instant,
        random: impl FnOnce() -> u32,
        is_connected: impl FnOnce() -> bool,
    ) {
        self.admission.act(now, random);
        if !self.is_probe_due(now) {
            return;
        }
        self.next_probe = now + self.interval;
        let is_connected = is_connected();
        for node in self.peers.keys().copied().collect::<Vec<NodeId>>() {
            let is_member = self.members.iter().any(|member| member.node == node);
            if is_member || !is_connected {
                self.probe(node, !is_member, now);
            }
        }
    }

    /// Passes the greetings that are due to `send`.
    pub(super) fn send(&mut self, now: Instant, mut send: impl FnMut(Outgoing)) {
        self.waiting.drain(..).for_each(&mut send);
        self.admission.send(now, |to, introduction| {
            let Some(peer) = self.peers.get(&to) else { return };
            let Some(address) = peer.addresses.current() else { return };
            send(Outgoing { to, address, greeting: Greeting::Introduction(introduction) });
        });
    }

    /// Probes the addresses of a node that are in doubt; with `always`, even if it has only one.
    fn probe(&mut self, node: NodeId, always: bool, now: Instant) {
        let peer = &self.peers[&node];
        let sent_us = now.duration_since(self.started).as_micros() as u64;
        for address in peer.addresses.to_probe(always, now, self.interval) {
            self.enqueue(
                node,
                address,
                Greeting::Probe(Probe { address, boot: self.boot, sent_us }),
            );
        }
    }

    fn enqueue(&mut self, to: NodeId, address: SocketAddr, greeting: Greeting) {
        self.waiting.push(Outgoing { to, address, greeting });
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::identity::{Identity, Record, Stored};

    const PEER: NodeId = NodeId(2);
    const INTERVAL: Duration = Duration::from_millis(100);

    fn address(host: u8) -> SocketAddr {
        ([10, 0, 0, host], 7001).into()
    }

    /// Returns a founder whose cluster has not formed. Its file names the other one at address 2.
    fn founder(now: Instant) -> Peers {
        let stored = Stored::new(Record::founder(Identity::new("c", NodeId(1), ""), DiskId(1)));
        let admission = Admission::new(stored, [PEER].into_iter(), INTERVAL, now);
        let mut peers = Peers::new(admission, 1, INTERVAL, now);
        peers.set_written(PEER, vec![address(2)]);
        peers.set_members(vec![Members::new([NodeId(1), PEER])]);
        peers
    }

    /// Runs for two seconds. `running`: the senders, and whether each receives probes. Returns the time, and
    /// the address of the last introduction.
    fn run(
        peers: &mut Peers,
        mut now: Instant,
        running: &[(Sender, bool)],
    ) -> (Instant, SocketAddr) {
        let mut introduced = None;
        for _ in 0..20 {
            now += INTERVAL;
            running.iter().for_each(|(sender, _)| _ = peers.screen(sender, true, now));
            peers.act(now, || 7, || false);
            let mut sent = Vec::new();
            peers.send(now, |outgoing| sent.push(outgoing));
            for Outgoing { address, greeting, .. } in sent {
                let receiver =
                    running.iter().find(|(it, receives)| it.address == address && *receives);
                match (greeting, receiver) {
                    (Greeting::Probe(probe), Some((it, _))) => {
                        peers.greeted(it, Greeting::Echo(probe))
                    }
                    (Greeting::Introduction(_), _) => introduced = Some(address),
                    _ => {}
                }
            }
        }
        (now, introduced.expect("the founder waits for the other"))
    }

    fn sender(host: u8, cluster_id: u64) -> Sender {
        let (boot, cluster_id) = (DiskId(host.into()).boot(1), ClusterId::new(cluster_id));
        Sender { node: PEER, boot, cluster_id, address: address(host) }
    }

    #[test]
    fn founder_of_an_earlier_life_does_not_hide_the_new_one() {
        let now = Instant::now();
        let (mut peers, old, new) = (founder(now), (sender(9, 77), true), (sender(2, 0), true));
        let (now, _) = run(&mut peers, now, &[old]);
        assert_eq!(run(&mut peers, now, &[old, new]).1, address(2));
    }

    #[test]
    fn member_that_is_heard_but_not_reached_is_looked_up() {
        for (host, receives, is_missed) in [(2, true, false), (9, true, false), (9, false, true)] {
            let now = Instant::now();
            let mut peers = founder(now);
            let (now, _) = run(&mut peers, now, &[(sender(host, 0), receives)]);
            assert_eq!(peers.misses_a_member(now), is_missed);
        }
    }
}
