//! The parts of a turn: datagrams are received, the replicas act, and datagrams are sent.

use super::admission::Admission;
use super::clients::Clients;
use super::copies::Copies;
use super::groups::Groups;
use super::recorder::Recorder;
use super::service::Service;
use super::status::{self, Process};
use crate::config::Cluster;
use crate::protocol::{Body, Index, Member, Members, NodeId, Outcome};
use crate::socket::{Socket, Traffic};
use crate::wire::{
    CLIENT, Dropped, Drops, Inbox, Introduction, Keys, Packer, Packet, PacketKind, Reply, Request,
    RequestBody, Response, ResponseBody, Tokens, challenge,
};
use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tracing::{debug, warn};

/// The longest time for which a node that stops waits for the identity file, whose disk may be full.
/// If it is not written, damage to the last records of the log may go unnoticed.
const LAST_RECORD: Duration = Duration::from_secs(1);

/// A node without its socket.
pub struct Driver {
    /// The identity and start of this process.
    pub process: Process,
    keys: Keys,
    tokens: Tokens,
    datagram_bytes: usize,
    service: Service,
    admission: Admission,
    recorder: Recorder,
    /// The replicas.
    pub groups: Groups,
    peers: Vec<Peer>,
    clients: Clients,
    copies: Copies,
    /// The status of the node, if it was requested in this turn. All clients get the same one.
    report: Option<Arc<str>>,
    /// Challenges to be sent, with their addresses.
    challenges: Vec<(SocketAddr, Vec<u8>)>,
    /// Counts of dropped datagrams.
    pub drops: Drops,
    /// The counts of the socket after the last turn.
    traffic: Traffic,
}

/// Another node.
struct Peer {
    node: NodeId,
    address: SocketAddr,
    packer: Packer,
    inbox: Inbox,
    /// Whether it was logged that datagrams of this node are dropped.
    is_reported: bool,
}

impl Peer {
    fn new(node: NodeId, address: SocketAddr, packer: Packer) -> Peer {
        Peer { node, address, packer, inbox: Inbox::default(), is_reported: false }
    }
}

impl Driver {
    /// Creates a node without a socket. `token_key`: see [`Tokens::new`].
    pub fn new(
        process: Process,
        cluster: &Cluster,
        secret: &[u8],
        token_key: [u8; blake3::KEY_LEN],
        admission: Admission,
        recorder: Recorder,
        groups: Groups,
    ) -> Driver {
        let node = process.node;
        let datagram_bytes = cluster.limits.datagram_bytes;
        let mut driver = Driver {
            process,
            peers: Vec::new(),
            keys: Keys::new(secret, cluster.tag(), node, []),
            tokens: Tokens::new(token_key),
            datagram_bytes,
            service: Service::new(cluster),
            admission,
            recorder,
            groups,
            clients: Clients::new(),
            copies: Copies::default(),
            report: None,
            challenges: Vec::new(),
            drops: Drops::default(),
            traffic: Traffic::default(),
        };
        cluster.all_nodes().for_each(|node| driver.add_peer(node.id, node.address));
        driver.update_members();
        driver
    }

    /// Adds another node, or changes its address.
    fn add_peer(&mut self, node: NodeId, address: SocketAddr) {
        let Driver { peers, keys, process, datagram_bytes, .. } = self;
        match peers.binary_search_by_key(&node, |peer| peer.node) {
            _ if node == process.node => {}
            Ok(at) => peers[at].address = address,
            Err(at) => {
                keys.add(node);
                let packer = Packer::new(keys, node, process.boot, 0, *datagram_bytes);
                peers.insert(at, Peer::new(node, address, packer));
            }
        }
    }

    /// Adopts the disks and addresses of the current members.
    fn update_members(&mut self) {
        let groups = self.groups.members();
        let listed = || groups.iter().flat_map(Members::list);
        let joined = listed().filter_map(|Member { node, address, .. }| Some((*node, (*address)?)));
        let joined: BTreeMap<NodeId, SocketAddr> = joined.collect();
        for Member { node, .. } in listed() {
            // A founder may have moved, and be back at its address in the cluster file.
            let address = joined.get(node).copied().or_else(|| self.service.address(*node));
            address.into_iter().for_each(|address| self.add_peer(*node, address));
        }
        self.clients.set_joined(joined.into_iter().collect());
        self.warn_unless_member(&groups);
        self.admission.set_members(groups);
    }

    /// Logs a warning if no group lists this data directory: the node was removed or replaced, or has not
    /// been added yet.
    fn warn_unless_member(&self, groups: &[Members]) {
        let (Process { node, address, .. }, disk) = (&self.process, self.admission.disk());
        if groups.iter().any(|members| members.position_of_disk(*node, disk).is_some()) {
            return;
        }
        // A new disk knows only the founders, even if this node was removed long ago.
        let replace = match groups.iter().any(|members| members.position(*node).is_some()) {
            true => format!("kv member replace {}. If {node} was removed, run instead: ", node.0),
            false => String::new(),
        };
        let erase =
            if self.admission.is_founder() { "start it with an empty directory and " } else { "" };
        warn!(
            "this node has no vote, because its data directory is not that of a member; stop it, or \
             {erase}run: {replace}kv member add {address}"
        );
    }

    /// Starts a turn at the time `now`.
    pub fn start_turn(&mut self, now: Instant) {
        self.report = None;
        self.groups.start_turn(now);
    }

    /// Handles a datagram from any address.
    pub fn datagram(&mut self, datagram: &[u8], from: SocketAddr) {
        let keys = &self.keys;
        match Packet::open(datagram, keys).map(|packet| (packet.kind, packet)) {
            Ok((PacketKind::Introduction, packet)) => match Introduction::decode(&packet) {
                Ok(introduction) => {
                    self.admission.receive(packet.source, packet.boot, introduction);
                }
                Err(reason) => self.drops.count(reason.into()),
            },
            Ok((PacketKind::Node, packet)) => {
                self.admission.meet(packet.source, self.groups.now());
                let at = self.peers.binary_search_by_key(&packet.source, |peer| peer.node);
                let peer = &mut self.peers[at.expect("there are keys only for peers and clients")];
                let (groups, mut malformed) = (&mut self.groups, 0);
                peer.inbox.receive(&packet, &mut self.drops, |frame| {
                    match frame.envelope(&packet) {
                        Ok(envelope) => groups.message(envelope),
                        Err(_) => malformed += 1,
                    }
                });
                peer.inbox.repair(&mut peer.packer);
                (0..malformed).for_each(|_| self.drops.count(Dropped::Malformed));
            }
            Ok((PacketKind::Request, packet)) => self.requests(&packet, from),
            Ok((PacketKind::Response | PacketKind::Challenge, _)) => {
                self.drops.count(Dropped::Malformed);
            }
            Err(Dropped::Source) if self.add_sender(datagram, from) => {
                self.datagram(datagram, from)
            }
            Err(reason) => {
                debug!(%from, reason = reason.name(), bytes = datagram.len(), "dropped a datagram");
                self.drops.count(reason);
                self.warn_of_peer(from, reason);
            }
        }
    }

    /// Adds the sender of a datagram if it proves that it is a node of the cluster. It may have joined
    /// while this node was away, and all nodes that this one knows may be gone. Returns whether the sender
    /// was added.
    fn add_sender(&mut self, datagram: &[u8], from: SocketAddr) -> bool {
        let sender = Packet::unknown_source(datagram, &self.keys);
        sender.into_iter().for_each(|node| self.add_peer(node, from));
        sender.is_some()
    }

    /// Logs a warning, once for each peer, if a datagram from its address was dropped because the
    /// files of the two nodes may differ. Otherwise both would wait for each other without a reason
    /// in their logs.
    fn warn_of_peer(&mut self, from: SocketAddr, reason: Dropped) {
        let check = match reason {
            Dropped::Version => "check that both run the same version of quorate-node",
            Dropped::Cluster => "check that both have the same cluster file",
            Dropped::Destination => "check the addresses in its cluster file",
            Dropped::Tag => "check that both have the same cluster.secret",
            _ => return,
        };
        let peer = self.peers.iter_mut().find(|peer| peer.address == from && !peer.is_reported);
        if let Some(peer) = peer {
            peer.is_reported = true;
            let reason = reason.name();
            warn!(peer = peer.node.0, reason, "dropped a datagram of a node; {check}");
        }
    }

    /// Runs the replicas. After an error the node must stop.
    pub fn act(&mut self) -> io::Result<()> {
        while let Some(record) = self.recorder.result()? {
            self.admission.written(record);
            for (founder, disk) in self.admission.recorded() {
                self.groups.identify(founder, disk);
            }
        }
        self.admission.act(self.groups.now())?;
        self.groups.take_part(|members| self.admission.takes_part_in(members));
        if let Some(record) = self.admission.take_write() {
            self.recorder.give((Some(record), self.groups.synced()));
        }
        self.copies.tidy(&mut self.groups);
        self.groups.act()?;
        if self.groups.log_changes() {
            self.update_members();
        }
        Ok(())
    }

    /// Syncs and closes the log, and records its end.
    pub fn close(self) -> io::Result<()> {
        let end = self.groups.close()?;
        self.recorder.give((None, end));
        self.recorder.finish(LAST_RECORD)
    }

    /// Whether the node must stop, because its data directory is an older copy after all.
    pub fn is_superseded(&self) -> bool {
        self.admission.is_superseded()
    }

    /// Sends the output of this turn.
    pub fn send(&mut self, socket: &mut Socket) {
        let Driver { groups, peers, clients, admission, .. } = self;
        // A member without a known address cannot be reached.
        let at = |peers: &[Peer], node| peers.binary_search_by_key(&node, |peer| peer.node).ok();
        admission.send(&self.keys, self.process.boot, groups.now(), |node, datagram| {
            if let Some(at) = at(peers, node) {
                socket.send_one(peers[at].address, datagram);
            }
        });
        groups.drain(
            |envelope| {
                if let Some(at) = at(peers, envelope.to) {
                    let packed = peers[at].packer.message(envelope);
                    packed.expect("replicas limit the size of messages");
                }
            },
            |group, given| {
                let body = match given.outcome {
                    Outcome::Reply(reply) => ResponseBody::Reply(reply),
                    Outcome::Redirect(node) => ResponseBody::Redirect(node),
                    Outcome::Busy => ResponseBody::Busy,
                };
                clients.reply(given.client, given.number, group, body);
            },
        );
        let run_max = socket.run_max();
        for Peer { address, packer, .. } in peers.iter_mut().filter(|p| !p.packer.is_empty()) {
            packer.seal(run_max).for_each(|run| socket.send(*address, &run));
        }
        clients.flush(run_max, |address, run| socket.send(address, run));
        for (address, datagram) in self.challenges.drain(..) {
            socket.send_one(address, &datagram);
        }
        self.traffic = socket.traffic;
    }

    /// Whether more can be sent without waiting for an event.
    pub fn has_more(&self) -> bool {
        self.clients.has_replies()
    }

    /// Handles a client's packet.
    fn requests(&mut self, packet: &Packet<'_>, from: SocketAddr) {
        let client_count = self.clients.count();
        let Some(place) = self.admit(packet, from) else { return };
        let Driver { process, service, admission, groups, copies, report, drops, .. } = self;
        let (reassembly, mut responder) = self.clients.at(place);
        for frame in packet.frames() {
            let request = match reassembly.whole(packet.boot, frame) {
                Ok(Some(frame)) => frame.request().map_err(Dropped::from),
                Ok(None) => continue,
                Err(reason) => Err(reason),
            };
            let Request { client, number, group, body } = match request {
                Ok(request) => request,
                Err(reason) => {
                    drops.count(reason);
                    continue;
                }
            };
            let mut forward = |body: Body<'_>| match service.find(group, &body, groups) {
                Ok(at) => {
                    groups.request(at, responder.register(client), number, body);
                    None
                }
                Err(response) => Some(response),
            };
            let response = match body {
                RequestBody::Read(key) => forward(Body::Read(key)),
                RequestBody::Write(entry) => forward(Body::Write(entry)),
                RequestBody::Route(key) => Some(service.route(key, groups)),
                RequestBody::HandOver(to) => {
                    Some((group, ResponseBody::Redirect(groups.hand_over_to(group, to))))
                }
                RequestBody::Page { index, from } => {
                    Some((group, copies.read(groups, group, (Index(index), from))))
                }
                RequestBody::Members(change) => {
                    let body = match (groups.position(group), service.roster(change)) {
                        (Some(at), Ok(next)) => {
                            let refusal = next.and_then(|next| groups.change(at, &next));
                            let members = status::members(admission, at, groups, refusal);
                            ResponseBody::Status(members.to_string().into())
                        }
                        _ => ResponseBody::Reply(Reply::Malformed),
                    };
                    Some((group, body))
                }
                RequestBody::Status => {
                    let report = report.get_or_insert_with(|| {
                        let traffic = self.traffic;
                        status::report(process, admission, groups, client_count, traffic, drops)
                            .into()
                    });
                    Some((group, ResponseBody::Status(report.clone())))
                }
            };
            if let Some((group, body)) = response {
                responder.give(Response { client, number, group, body });
            }
        }
        self.clients.settle(place);
    }

    /// Verifies the address of a client's packet. Returns the place of the client, or none if the
    /// packet is dropped.
    fn admit(&mut self, packet: &Packet<'_>, from: SocketAddr) -> Option<usize> {
        // Above zero: see `Tokens::token`.
        let now_us = 1 + self.process.started.elapsed().as_micros() as u64;
        let Driver { keys, process, datagram_bytes, tokens, clients, .. } = self;
        // The address may have had an earlier packer, whose packet numbers must not be used again.
        let fresh = || Packer::new(keys, CLIENT, process.boot, now_us, *datagram_bytes);
        let admitted = tokens
            .verify(packet, from, now_us)
            .and_then(|token_us| clients.admit(from, (token_us, packet.number), fresh));
        let reason = match admitted {
            Ok(place) => return Some(place),
            Err(reason) => reason,
        };
        self.drops.count(reason);
        if reason == Dropped::Unverified {
            debug!(%from, "challenged a client at an address not verified yet");
            let (token, mut datagram) = (tokens.token(from, now_us), Vec::new());
            challenge(keys, process.boot, token, packet.number, &mut datagram);
            self.challenges.push((from, datagram));
        }
        None
    }
}
