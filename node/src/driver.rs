//! The parts of a turn: datagrams are received, the replicas act, and datagrams are sent.

mod addresses;
pub mod admission;
pub mod buffers;
pub mod clients;
mod copies;
pub mod departure;
mod gate;
pub mod groups;
mod leaders;
pub mod observed;
pub mod peers;
mod pending_writes;
pub mod recovery;
mod refusals;
mod restores;
mod room;
pub mod sample;
mod senders;
pub mod service;
mod space;
mod stall;
pub mod status;
pub mod timers;

use crate::config::{Cluster, Secret};
use crate::kv::mvcc::Entry;
use crate::protocol::{Body, Envelope, Index, Members, NodeId, Outcome};
use crate::server::recorder::Recorder;
use crate::socket::{Socket, Traffic};
use crate::wire::{
    CLIENT, Dropped, Drops, Mismatch, Packer, Packet, PacketKind, Reply, Request, RequestBody,
    Response, ResponseBody, Token, Tokens,
};
use clients::Clients;
use copies::Copies;
use gate::{Gate, peer_of};
use groups::Groups;
use peers::{Outgoing, Peers, Screened, Sender};
use pending_writes::PendingWrites;
use quorate_client::internal::{ClusterId, DUPLICATE, Format, Greeting, Notice, challenge_in};
use quorate_client::internal::{PeerLink, Received, Refresher, is_unresolved};
use refusals::Refusals;
use restores::{Call, Restores};
use sample::Sample;
use service::{Service, renumbered};
use status::Process;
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
    gate: Gate,
    /// Memory for the decrypted frames of a packet.
    frames: Vec<u8>,
    /// When the current datagram was read. Streams measure round trips with it.
    received: Instant,
    tokens: Tokens,
    datagram_bytes: usize,
    service: Service,
    peers: Peers,
    refresher: Refresher,
    refusals: Refusals,
    restores: Restores,
    recorder: Recorder,
    /// The replicas.
    pub groups: Groups,
    /// The links to other nodes, by ascending id.
    links: Vec<Link>,
    /// Memory for the messages of a packet.
    envelopes: Vec<Envelope>,
    clients: Clients,
    pending_writes: PendingWrites,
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

/// The datagrams from and to another node.
struct Link {
    node: NodeId,
    peer: PeerLink,
    /// The address that the embedder has for the node.
    located: Option<SocketAddr>,
}

impl Driver {
    /// Creates a node without a socket. `token_key`: see [`Tokens::new`].
    pub fn new(
        process: Process,
        cluster: &Cluster,
        secret: Option<&Secret>,
        token_key: [u8; blake3::KEY_LEN],
        peers: Peers,
        recorder: Recorder,
        groups: Groups,
    ) -> Driver {
        let node = process.node;
        let datagram_bytes = cluster.limits.datagram_bytes;
        let mut driver = Driver {
            refresher: Refresher::new(cluster, process.bound),
            refusals: Refusals::new(process.started),
            restores: Restores::new(cluster),
            gate: Gate::new(cluster, secret, node, process.started),
            received: process.started,
            process,
            links: Vec::new(),
            frames: Vec::new(),
            tokens: Tokens::new(token_key),
            datagram_bytes,
            service: Service::new(cluster),
            peers,
            recorder,
            groups,
            envelopes: Vec::new(),
            clients: Clients::new(datagram_bytes),
            pending_writes: PendingWrites::default(),
            copies: Copies::default(),
            report: None,
            challenges: Vec::new(),
            drops: Drops::default(),
            traffic: Traffic::default(),
        };
        for node in cluster.all_nodes() {
            let written = [node.address].into_iter().filter(|address| !is_unresolved(*address));
            driver.peers.set_written(node.id, written.collect());
            driver.add_link(node.id);
        }
        driver.peers.set_encrypts_all(driver.gate.requires_encryption());
        driver.update_members();
        driver
    }

    /// Adds the link to another node, unless there is one.
    fn add_link(&mut self, node: NodeId) {
        let Driver { links, gate, process, datagram_bytes, .. } = self;
        if let Err(at) = links.binary_search_by_key(&node, |link| link.node)
            && node != process.node
        {
            gate.keyring.add(node);
            let peer = PeerLink::new(gate.keys(), node, process.boot, *datagram_bytes);
            links.insert(at, Link { node, peer, located: None });
        }
    }

    /// Uses and accepts other secrets from now on.
    pub fn replace_secret(&mut self, secret: Secret) {
        self.gate.replace(secret, self.groups.now());
        self.peers.set_encrypts_all(self.gate.requires_encryption());
        self.links.iter_mut().for_each(|link| link.peer.set_keys(self.gate.keys()));
    }

    /// Adopts the disks and addresses of the current members.
    fn update_members(&mut self) {
        let groups = self.groups.members();
        groups.iter().flat_map(Members::iter).for_each(|node| self.add_link(node));
        self.warn_unless_member(&groups);
        self.peers.set_members(groups);
        self.clients.set_joined(self.peers.listed().to_vec());
    }

    /// Logs a warning if no group lists this data directory: the node was removed or replaced, or has not
    /// been added yet.
    fn warn_unless_member(&self, groups: &[Members]) {
        let (Process { node, address, .. }, disk) = (&self.process, self.peers.admission.disk());
        if groups.iter().any(|members| members.position_of_disk(*node, disk).is_some()) {
            return;
        }
        // A new disk knows only the founders, even if this node was removed long ago.
        let replace = match groups.iter().any(|members| members.position(*node).is_some()) {
            true => format!("kv member replace {}. If {node} was removed, run instead: ", node.0),
            false => String::new(),
        };
        let erase = if self.peers.admission.is_founder() {
            "start it with an empty directory and "
        } else {
            ""
        };
        let address = match is_unresolved(*address) {
            true => format!("HOST:{}", address.port()),
            false => address.to_string(),
        };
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
    pub fn datagram(&mut self, datagram: &[u8], from: SocketAddr, received: Instant) {
        self.received = received;
        let mut frames = std::mem::take(&mut self.frames);
        match self.gate.keyring.open(datagram, &mut frames) {
            Ok((packet, secret)) => self.packet((&packet, secret), datagram, from),
            Err(Dropped::Source) if self.add_sender(datagram) => {
                self.datagram(datagram, from, received)
            }
            Err(reason) => self.dropped(datagram, from, reason),
        }
        self.frames = frames;
    }

    /// Handles an authentic packet. `secret`: the position of its secret.
    fn packet(
        &mut self,
        (packet, secret): (&Packet<'_>, usize),
        datagram: &[u8],
        from: SocketAddr,
    ) {
        let (now, peer) = (self.groups.now(), peer_of(packet));
        if !self.gate.admits((packet, secret), from, now) {
            self.drops.count(Dropped::Version);
            return self.refusals.refuse((datagram, from), peer, Mismatch::Encryption, now);
        }
        let is_ours = match packet.kind {
            PacketKind::Node | PacketKind::Introduction => self.of_node(packet, from),
            PacketKind::Request => self.requests((packet, secret), (datagram, from)),
            PacketKind::Response | PacketKind::Challenge => {
                return self.drops.count(Dropped::Malformed);
            }
        };
        if !is_ours {
            self.drops.count(Dropped::Cluster);
            self.refusals.refuse((datagram, from), peer, Mismatch::ClusterId, now);
        }
    }

    /// Handles a packet of another node. Returns false if it belongs to another life of the cluster.
    fn of_node(&mut self, packet: &Packet<'_>, address: SocketAddr) -> bool {
        let Packet { source: node, boot, format, .. } = *packet;
        let (sender, is_greeting) =
            (Sender { node, boot, format, address }, packet.kind == PacketKind::Introduction);
        if is_greeting && packet.number == DUPLICATE {
            return true;
        }
        match self.peers.screen(&sender, is_greeting, self.groups.now()) {
            Screened::Foreign => return false,
            _ if is_greeting => match Greeting::decode(packet) {
                Ok(greeting) => self.peers.greeted(&sender, greeting),
                Err(reason) => self.drops.count(reason.into()),
            },
            Screened::Undecided => {}
            // An earlier release cannot read the log beyond the upgrade. If it won an election, it would pull
            // that log forever; and its endless copies would slow the leader down. So it counts as down.
            Screened::Ours if format == Format::Three && self.groups.is_at_level_2() => {
                self.drops.count(Dropped::Version);
                if self.peers.has_earlier_release(node) {
                    self.refusals.lacks_level_2(node, self.groups.now());
                }
            }
            Screened::Ours => {
                let at = self.links.binary_search_by_key(&node, |link| link.node);
                let link = &mut self.links[at.expect("there are keys only for links and clients")];
                link.peer.receive(packet, self.received, &mut self.drops, &mut self.envelopes);
                for envelope in self.envelopes.drain(..) {
                    self.groups.message(envelope, link.peer.pull_bytes());
                }
            }
        }
        true
    }

    /// Adds the sender of a datagram if it proves that it has the secret of the nodes. It may have joined
    /// while this node was away, and all nodes that this one knows may be gone. Returns whether the sender
    /// was added.
    fn add_sender(&mut self, datagram: &[u8]) -> bool {
        let sender = self.gate.keyring.unknown_source(datagram);
        sender.into_iter().for_each(|node| self.add_link(node));
        sender.is_some()
    }

    /// Handles a datagram that is not an authentic packet for this node. If the files of the two ends may
    /// differ, both get the reason; otherwise they would wait for each other without one.
    fn dropped(&mut self, datagram: &[u8], from: SocketAddr, reason: Dropped) {
        let now = self.groups.now();
        if let Ok(Notice { mismatch, node, boot }) = Notice::decode(datagram)
            && boot == self.process.boot
            && self.links.iter().any(|link| link.node == node)
        {
            return self.refusals.refused_by(node, mismatch, now);
        }
        debug!(%from, reason = reason.name(), bytes = datagram.len(), "dropped a datagram");
        self.drops.count(reason);
        if reason == Dropped::Tag {
            self.gate.count_unknown(self.peers.at(from), from, now);
        }
        if let Some(mismatch) = Mismatch::of(reason)
            && Format::number_of(datagram).is_some()
        {
            self.refusals.refuse((datagram, from), self.peers.at(from), mismatch, now);
        }
    }

    /// Runs the replicas. After an error the node must stop.
    pub fn act(&mut self) -> io::Result<()> {
        let now = self.groups.now();
        while let Some(stored) = self.recorder.result()? {
            self.peers.admission.written(stored);
            for (founder, disk) in self.peers.admission.recorded() {
                self.groups.identify(founder, disk);
            }
        }
        if self.peers.misses_a_member(now) {
            self.refresher.start(now);
        }
        while let Some((node, addresses)) = self.refresher.result() {
            self.add_link(node);
            self.peers.set_written(node, addresses);
        }
        let random = || getrandom::u32().expect("the start has drawn random numbers, too");
        self.peers.act(now, random, || self.groups.is_connected());
        self.groups.take_part(|members| self.peers.admission.takes_part_in(members));
        if let Some(stored) = self.peers.admission.take_write() {
            self.recorder.give((Some(stored), self.groups.synced()));
        }
        self.report_addresses();
        self.copies.tidy(&mut self.groups);
        self.groups.act(|replica| {
            self.links.iter().for_each(|link| link.peer.note_transit(replica, now));
        })?;
        self.restores.forget_marks();
        if self.groups.log_changes() {
            self.update_members();
        }
        Ok(())
    }

    /// Passes changed addresses on to the embedder. It has no probes, so it could not follow a member that moves.
    fn report_addresses(&mut self) {
        let Some(embedder) = &self.process.embedder else { return };
        for link in &mut self.links {
            if let Some((address, _)) = self.peers.route(link.node)
                && link.located.replace(address) != Some(address)
            {
                embedder.locate(link.node, address);
            }
        }
    }

    /// Syncs and closes the log, and records its end.
    pub fn close(self) -> io::Result<()> {
        let end = self.groups.close()?;
        self.recorder.give((None, end));
        self.recorder.finish(LAST_RECORD)
    }

    /// Returns the id of the cluster; none until it has formed.
    pub fn cluster_id(&self) -> Option<ClusterId> {
        self.peers.admission.cluster_id()
    }

    /// Returns the numbers for the metrics.
    pub fn sample(&mut self) -> Sample {
        Sample::of(&mut self.groups, &self.gate, (self.traffic, self.drops), self.clients.count())
    }

    /// Whether the node must stop, because its data directory is an older copy after all.
    pub fn is_superseded(&self) -> bool {
        self.peers.admission.is_superseded()
    }

    /// Sends the output of this turn.
    pub fn send(&mut self, socket: &mut Socket) {
        let Driver {
            groups, peers, links, clients, gate, process, restores, pending_writes, ..
        } = self;
        let (keys, mut datagram) = (gate.keys(), Vec::new());
        peers.send(groups.now(), |Outgoing { to, address, greeting, format, is_duplicate }| {
            let number = if is_duplicate { DUPLICATE } else { 0 };
            greeting.encode(keys, to, (format, process.boot, number), &mut datagram);
            socket.send_one(address, &datagram);
        });
        groups.drain(
            |envelope| {
                // A member without a known address cannot be reached.
                if let Ok(at) = links.binary_search_by_key(&envelope.to, |link| link.node)
                    && let Some((_, format)) = peers.route(envelope.to)
                {
                    links[at].peer.set_format(format);
                    links[at].peer.message(envelope);
                }
            },
            |replica, given| {
                let Some((client, call)) = clients.caller(given.client) else { return };
                pending_writes.remove((client, given.number));
                let body = match given.outcome {
                    Outcome::Reply(_) if call == Call::Barrier => service::barrier(replica),
                    Outcome::Reply(_) if restores.refuses(replica, client, call) => {
                        ResponseBody::Busy
                    }
                    Outcome::Reply(reply) => service::response(reply),
                    Outcome::Redirect(node) => ResponseBody::Redirect(node),
                    Outcome::Busy => ResponseBody::Busy,
                };
                clients.reply(given.client, given.number, replica.config().group, body);
            },
        );
        let run_max = socket.run_max();
        // Not the time of the turn, or the work in it would count as a part of each round trip.
        let now = Instant::now();
        for Link { node, peer, .. } in links {
            for run in peer.transmit(now, run_max) {
                if let Some((address, _)) = peers.route(*node) {
                    socket.send(address, &run);
                }
            }
        }
        clients.flush(now, run_max, |address, run| socket.send(address, run));
        for (address, datagram) in self.challenges.drain(..) {
            socket.send_one(address, &datagram);
        }
        self.refusals.send(|address, datagram| socket.send_one(address, datagram));
        self.traffic = socket.traffic;
    }

    /// Returns when a replica or a stream must act.
    pub fn next_timer(&self) -> Instant {
        let of_streams = self.links.iter().filter_map(|link| link.peer.next_timer());
        of_streams.chain(self.clients.next_timer()).fold(self.groups.next_timer(), Instant::min)
    }

    /// Whether more can be sent without waiting for an event.
    pub fn has_more(&self) -> bool {
        self.clients.has_replies()
    }

    /// Handles a client's packet. Returns false if the client belongs to another life of the cluster.
    /// `secret`: the position of its secret, which the replies get, too.
    fn requests(
        &mut self,
        (packet, secret): (&Packet<'_>, usize),
        received: (&[u8], SocketAddr),
    ) -> bool {
        let (client_count, cluster_id) = (self.clients.count(), self.peers.admission.cluster_id());
        let format = match packet.format {
            Format::Four { cluster_id: theirs, .. } if ClusterId::differ(cluster_id, theirs) => {
                return false;
            }
            Format::Three if packet.token != Some(Token::OFFER) => Format::Three,
            _ => Format::of(cluster_id),
        };
        let Some(place) = self.admit(packet, received, (format, secret)) else { return true };
        let Driver {
            process,
            service,
            peers,
            groups,
            copies,
            report,
            drops,
            gate,
            restores,
            pending_writes,
            ..
        } = self;
        let (admission, (reassembly, mut responder)) = (&peers.admission, self.clients.at(place));
        // All nodes of a cluster must renumber alike, and those of format 3 do not.
        let is_renumbered = format == Format::Three && cluster_id != Some(ClusterId::UNNAMED);
        responder.set_format(format, is_renumbered);
        responder.set_keys(&gate.keyring.keys()[secret]);
        let (mut is_first, embedder) = (true, process.embedder.as_deref());
        let is_full = service::is_full(embedder, groups.at(0).replica());
        let streamed = responder.receive(packet, self.received, drops);
        let direct = packet.frames().map(|frame| (frame, false));
        for (frame, is_streamed) in direct.chain(streamed.iter().map(|owned| (owned.frame(), true)))
        {
            let request = match reassembly.receive(packet.boot, frame) {
                Ok(Received::Whole(frame)) => frame.request().map_err(Dropped::from),
                Ok(Received::Fragment) => continue,
                Ok(Received::Gaps(missing)) => {
                    responder.report(&missing);
                    continue;
                }
                Ok(Received::Report(missing)) => {
                    responder.repair(&missing);
                    continue;
                }
                Err(reason) => Err(reason),
            };
            let Request { client, number, group, body } = match request {
                Ok(request) => request,
                Err(reason) => {
                    drops.count(reason);
                    continue;
                }
            };
            let mut forward = |groups: &mut Groups, body: Body<'_>, call| match service
                .find(group, &body, groups)
            {
                Ok(at) if restores.refuses_at_once(groups.at(at).replica(), client, call) => {
                    Some((group, ResponseBody::Busy))
                }
                Ok(at) => {
                    if std::mem::take(&mut is_first) {
                        responder.announce(packet.format, client, group);
                    }
                    if let Body::Write(entry) = body
                        && !pending_writes.admit((client, number), entry, groups.now())
                    {
                        return None;
                    }
                    groups.request(at, responder.register(client, call, is_streamed), number, body);
                    None
                }
                Err(response) => Some(response),
            };
            let response = match body {
                RequestBody::Read(key) => forward(groups, Body::Read(key), Call::of_read(key)),
                RequestBody::Write(bytes) => match Entry::decode(bytes) {
                    Ok(Entry::Barrier) => forward(groups, Body::Read(&[]), Call::Barrier),
                    Ok(Entry::Timer(query)) => Some((group, service::timer(embedder, query))),
                    Ok(entry) if Restores::forbids(&entry, client, groups.replica(group)) => {
                        Some((group, ResponseBody::Reply(Reply::Malformed)))
                    }
                    Ok(entry)
                        if is_full
                            && entry.needs_space()
                            && Call::of_write(&entry) == Call::Ordinary =>
                    {
                        Some((group, ResponseBody::TooLarge { size_bytes_max: 0 }))
                    }
                    entry => {
                        let call = entry.as_ref().map_or(Call::Ordinary, Call::of_write);
                        let renumbered = is_renumbered.then(|| renumbered(bytes, client)).flatten();
                        forward(groups, Body::Write(renumbered.as_deref().unwrap_or(bytes)), call)
                    }
                },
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
                        let (counts, encryption) =
                            ((self.traffic, &*drops), gate.report(groups.now()));
                        status::report(process, admission, groups, client_count, counts, encryption)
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
        true
    }

    /// Verifies the address of a client's packet. Returns the place of the client, or none if the
    /// packet is dropped. `format`, `secret`: those of a challenge.
    fn admit(
        &mut self,
        packet: &Packet<'_>,
        (received, from): (&[u8], SocketAddr),
        (format, secret): (Format, usize),
    ) -> Option<usize> {
        // Above zero: see `Tokens::token`.
        let now_us = 1 + self.process.started.elapsed().as_micros() as u64;
        let token_time = Token::OFFERS_STREAMS | now_us;
        let Driver { gate, process, datagram_bytes, tokens, clients, .. } = self;
        let keys = &gate.keyring.keys()[secret];
        // The address may have had an earlier packer, whose packet numbers must not be used again.
        let fresh = || Packer::new(keys, CLIENT, process.boot, now_us, *datagram_bytes);
        let admitted = tokens
            .verify(packet, from, token_time)
            .and_then(|token_us| clients.admit(from, (token_us, packet.number), fresh));
        let reason = match admitted {
            Ok(place) => return Some(place),
            Err(reason) => reason,
        };
        self.drops.count(reason);
        if reason == Dropped::Unverified {
            debug!(%from, "challenged a client at an address not verified yet");
            let (token, mut datagram) = (tokens.token(from, token_time), Vec::new());
            challenge_in(format, keys, process.boot, token, packet.number, &mut datagram);
            // A malformed request can be smaller than a challenge, which must not amplify it.
            if datagram.len() <= received.len() {
                self.challenges.push((from, datagram));
            }
        }
        None
    }
}
