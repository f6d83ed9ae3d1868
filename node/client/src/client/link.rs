//! The state of a client's link to each node: format, token, stream.

use std::io;
use std::net::SocketAddr;
use std::time::{Duration, Instant};

use super::directory::Directory;
use super::endpoint::{Endpoint, Udp};
use super::secrets::{Refreshed, Secrets, TRIAL};
use super::transport::{Event, Transport, Upload, Way};
use crate::config::{Cluster, Secret, is_unresolved};
use crate::protocol::DiskId;
use crate::socket::{Socket, Traffic};
use crate::wire::reassembly::Received;
use crate::wire::stream::Stream;
use crate::wire::time_left::TimeLeft;
use crate::wire::{
    Dropped, Format, Frame, MESSAGE_BYTES_MAX, Mismatch, NodeId, Notice, Packer, Packet,
    PacketKind, Reassembly, Request, RequestBody, ResponseBody, Token, Window,
};

/// The largest number of incomplete replies kept for each node: those that arrive at the same time,
/// and copies.
const PARTIAL_MAX: usize = 64;

/// A stream takes further requests while it holds less than this many congestion windows. A request cannot be taken
/// back from a stream, so a longer queue would deliver requests after their deadlines.
const QUEUED_WINDOWS_MAX: usize = 2;

/// After this time without a packet from a node, the client assumes that the node has restarted and
/// no longer accepts its token.
const SILENCE_MAX: Duration = Duration::from_secs(1);

/// After this time of requests without a result, the client reads its cluster file again.
const LOST_MAX: Duration = Duration::from_secs(1);

/// Bytes of a datagram that a request needs besides its key or command, rounded up.
const OVERHEAD_BYTES: usize = 128;

/// The links of a client to all nodes. They share one socket, so replies to earlier attempts
/// arrive, too.
#[derive(Clone)]
pub struct Link<E = Udp> {
    /// The client's machine.
    pub endpoint: E,
    secrets: Secrets,
    /// Memory for the decrypted frames of a packet.
    frames: Vec<u8>,
    client: u64,
    boot: u64,
    /// The number of the first packet to each node.
    first_packet: u64,
    directory: Directory,
    /// When the first request was sent after the last result.
    lost_since: Option<Instant>,
    /// The links to all nodes, by ascending id.
    peers: Vec<Peer>,
    datagram_bytes: usize,
}

#[derive(Clone)]
struct Peer {
    node: NodeId,
    /// The address of the packed requests; none if the node has no address yet.
    address: Option<SocketAddr>,
    /// The token of the node, and whether the node uses format 4.
    token: Option<(Token, bool)>,
    /// The number of the first packet with this token.
    token_since: u64,
    /// When the last packet of this node arrived.
    last_received: Instant,
    /// The position of the secret in use, and when it was chosen.
    secret: (usize, Instant),
    /// Whether the node has used the latest secret. The one before is then void for it, so that a forged
    /// notice cannot bring back a leaked secret.
    has_latest: bool,
    packer: Packer,
    /// Its labels are the numbers of the requests.
    stream: Stream<u64>,
    /// Whether the latest request may have followed a loss. It is then sent without segmentation offload.
    is_after_loss: bool,
    reassembly: Reassembly,
    /// The packets of the node. Their copies must not cause the same repair again.
    window: Window,
}

impl<E: Endpoint> Link<E> {
    /// Creates the links of a client. `random`: its number in requests, and two more random numbers.
    pub fn with_endpoint(
        endpoint: E,
        cluster: &Cluster,
        secret: Option<&Secret>,
        random: [u64; 3],
    ) -> Link<E> {
        let [client, boot, first_packet] = random;
        // Another client, which has the same secret, cannot guess this number, and so not forge a
        // challenge. The high bit is free, so that the numbers never end.
        let first_packet = first_packet >> 1;
        let datagram_bytes = cluster.limits.datagram_bytes;
        let now = endpoint.now();
        let mut link = Link {
            endpoint,
            secrets: Secrets::new(secret, cluster.tag(), now),
            frames: Vec::new(),
            client,
            boot,
            first_packet,
            directory: Directory::default(),
            lost_since: None,
            peers: Vec::new(),
            datagram_bytes,
        };
        for node in cluster.all_nodes() {
            let written = [node.address].into_iter().filter(|address| !is_unresolved(*address));
            link.directory.set_written(node.id, written.collect(), now);
            link.add(node.id);
        }
        link
    }

    /// Follows a change of the secret. `refusing`: a node that claims to lack the one in use.
    fn follow_secret(&mut self, refusing: Option<NodeId>, now: Instant) {
        let refreshed = self.secrets.refresh(refusing.is_some(), now);
        if refreshed == Refreshed::No && refusing.is_none() {
            return;
        }
        let keys = self.secrets.keyring.keys();
        for Peer { node, secret, has_latest, packer, .. } in &mut self.peers {
            *has_latest &= refreshed != Refreshed::Changed;
            if refreshed != Refreshed::No {
                *secret = (0, now);
            } else if refusing == Some(*node) && !*has_latest && now >= secret.1 + TRIAL {
                // Notices about earlier datagrams may still arrive, so each choice lasts a while.
                *secret = ((secret.0 + 1) % keys.len(), now);
            }
            packer.set_keys(&keys[secret.0]);
        }
    }

    pub(super) fn knows(&self, node: NodeId) -> bool {
        self.peer(node).is_some()
    }

    fn peer(&self, node: NodeId) -> Option<&Peer> {
        let at = self.peers.binary_search_by_key(&node, |peer| peer.node).ok()?;
        Some(&self.peers[at])
    }
}

impl Link {
    pub(super) fn new(cluster: &Cluster, secret: Option<&Secret>) -> io::Result<Link> {
        let random = [random_number()?, random_number()?, random_number()?];
        Ok(Link::with_endpoint(Udp::bind(cluster)?, cluster, secret, random))
    }

    /// Gives a new link the number of a client that restores.
    pub(super) fn for_restore(mut self) -> Link {
        self.client = crate::reserved::restorer_number(self.client);
        self
    }

    /// Returns the number that identifies this client in its requests.
    pub(super) fn client(&self) -> u64 {
        self.client
    }

    /// Returns the socket, for a caller that waits for it.
    pub(super) fn socket(&mut self) -> &mut Socket {
        &mut self.endpoint.socket
    }

    /// Returns the counts of datagrams and bytes.
    pub(super) fn traffic(&self) -> Traffic {
        self.endpoint.socket.traffic
    }

    /// Blocks until a datagram arrives or `until` is reached.
    pub(super) fn wait(&mut self, until: Instant) -> Result<(), io::ErrorKind> {
        if self.endpoint.socket.has_more() {
            return Ok(());
        }
        let until = self.next_timer().map_or(until, |timer| timer.min(until));
        let timeout = until.saturating_duration_since(Instant::now());
        match self.endpoint.socket.wait(timeout) {
            Err(error) if error.kind() == io::ErrorKind::Interrupted => Ok(()),
            waited => waited.map_err(|error| error.kind()),
        }
    }
}

impl<E: Endpoint> Transport for Link<E> {
    fn now(&self) -> Instant {
        self.endpoint.now()
    }

    fn directory(&mut self) -> &mut Directory {
        &mut self.directory
    }

    fn add(&mut self, node: NodeId) {
        let Err(at) = self.peers.binary_search_by_key(&node, |peer| peer.node) else { return };
        self.secrets.keyring.add(node);
        let (first, keys) = (self.first_packet, &self.secrets.keyring.keys()[0]);
        let mut peer = Peer {
            node,
            address: None,
            token: None,
            token_since: first,
            last_received: self.endpoint.now(),
            secret: (0, self.endpoint.now()),
            has_latest: false,
            packer: Packer::new(keys, node, self.boot, first, self.datagram_bytes),
            stream: Stream::new(self.datagram_bytes),
            is_after_loss: false,
            reassembly: Reassembly::new(PARTIAL_MAX * MESSAGE_BYTES_MAX, PARTIAL_MAX),
            window: Window::default(),
        };
        peer.present(None);
        self.peers.insert(at, peer);
    }

    /// The node executes a request only if its packet has a token.
    /// After a long silence, a command leaves the token out. A node that refuses a token cannot know whether
    /// it accepted a copy of the same packet before it restarted. It never accepts a packet without
    /// a token.
    /// Panics on a node that the cluster does not have, and on a key or value above the limits.
    fn send(&mut self, node: NodeId, request: &Request<'_>, way: Way, now: Instant) -> bool {
        self.follow_secret(None, now);
        let at = self.peers.binary_search_by_key(&node, |peer| peer.node);
        let peer = &mut self.peers[at.expect("requests go only to nodes of the cluster")];
        if now > *self.lost_since.get_or_insert(now) + LOST_MAX {
            self.endpoint.resolve(now);
        }
        let address = self.directory.select(node, now);
        // A request without an effect can be repeated freely, so it saves the round trip for a new token.
        let needs_fresh_token = way.time_left.is_some() || way.is_after_loss;
        let is_silent = peer.token.is_some() && now > peer.last_received + SILENCE_MAX;
        if address != peer.address || is_silent && needs_fresh_token {
            peer.send_packed(&mut self.endpoint);
            peer.present(None);
            peer.address = address;
        }
        if address.is_none() {
            return false;
        }
        if matches!(peer.token, Some((_, true))) || self.secrets.require_encryption() {
            peer.packer.set_format(self.directory.format(node));
        }
        // A packet without a token only gets a challenge. It may be unencrypted, so it has no key or value.
        let body = if peer.token.is_some() { request.body } else { RequestBody::Status };
        let request = &Request { body, ..*request };
        peer.is_after_loss = way.is_after_loss;
        if peer.has_stream() {
            return peer.stream_request(request, way);
        }
        let size_bytes = match body {
            RequestBody::Write(bytes)
            | RequestBody::Read(bytes)
            | RequestBody::Members(bytes)
            | RequestBody::Route(bytes)
            | RequestBody::Page { from: bytes, .. } => bytes.len(),
            RequestBody::Status | RequestBody::HandOver(_) => 0,
        };
        // Small requests share datagrams.
        let is_long = size_bytes > self.datagram_bytes - OVERHEAD_BYTES;
        if is_long {
            peer.send_packed(&mut self.endpoint);
        }
        peer.packer.request(request).expect("submit checked the sizes");
        if is_long {
            peer.send_packed(&mut self.endpoint);
        }
        peer.token.is_some()
    }

    fn has_room(&self, node: NodeId) -> bool {
        // A request for a silent node must reach its timeout, and go on to another one.
        self.peer(node).is_none_or(|peer| {
            peer.has_room() || peer.stream.is_stalled() || peer.stands_still(self.now())
        })
    }

    fn upload(&self, node: NodeId, number: u64) -> Upload {
        match self.peer(node).filter(|peer| peer.stream.queued().any(|queued| *queued == number)) {
            Some(peer) if peer.stream.is_acknowledged() && !peer.stands_still(self.now()) => {
                Upload::Progressing
            }
            Some(_) => Upload::Stalled,
            None => Upload::Ended,
        }
    }

    fn is_downloading(&self, now: Instant) -> bool {
        self.peers.iter().any(|peer| peer.stream.is_arriving(SILENCE_MAX, now))
    }

    fn has_congestion_control(&self, leader: Option<NodeId>) -> bool {
        leader.and_then(|leader| self.peer(leader)).is_some_and(Peer::has_stream)
    }

    fn next_timer(&self) -> Option<Instant> {
        let streaming = self.peers.iter().filter(|peer| peer.has_stream());
        streaming.filter_map(|peer| peer.stream.next_timer()).min()
    }

    fn flush(&mut self) {
        for peer in &mut self.peers {
            if !peer.stream.is_idle() && peer.has_stream() {
                let now = self.endpoint.now();
                peer.packer.set_format(self.directory.format(peer.node));
                // The program may not call the client again for a long time.
                peer.stream.acknowledge(&mut peer.packer, now);
                peer.stream.transmit(&mut peer.packer, now);
            }
            peer.send_packed(&mut self.endpoint);
        }
    }

    fn receive(&mut self, now: Instant, mut take: impl FnMut(NodeId, Event)) {
        let Link { endpoint, secrets, frames, peers, client, directory, lost_since, boot, .. } =
            self;
        let (mut joined, mut refusing) = (Vec::new(), Vec::new());
        let requires_encryption = secrets.require_encryption();
        // The tag identifies the node, not the source address.
        endpoint.receive(|datagram, source, received| {
            let (packet, secret) = match secrets.keyring.open(datagram, frames) {
                Ok((packet, _)) if requires_encryption && packet.format == Format::Three => return,
                Ok(opened) => opened,
                Err(reason) => {
                    let refusal = refusal((datagram, source), reason, *boot, peers);
                    if let Some((node, Mismatch::Secret)) = refusal
                        && !refusing.contains(&node)
                    {
                        refusing.push(node);
                    }
                    return refusal
                        .into_iter()
                        .for_each(|(node, it)| take(node, Event::Refusal(it)));
                }
            };
            if !directory.screen(packet.source, packet.format) {
                return take(packet.source, Event::Refusal(Mismatch::ClusterId));
            }
            let at = peers.binary_search_by_key(&packet.source, |peer| peer.node);
            let peer = &mut peers[at.expect("only nodes of the cluster have keys")];
            if secret > 0 && peer.has_latest {
                return;
            }
            peer.has_latest |= secret == 0 && peer.secret.0 == 0;
            peer.last_received = now;
            // A node sends one challenge for each refused datagram, with the number of that
            // datagram. Only the first challenge for packets with the same token causes a retry.
            let with_token = peer.token_since..peer.packer.next_number();
            if packet.kind == PacketKind::Challenge && with_token.contains(&packet.number) {
                let has_format_4 = packet.format != Format::Three;
                // A node that refuses a token of format 3 may have been upgraded. It gets the offer again.
                let token = packet.token.filter(|_| has_format_4 || peer.token.is_none());
                peer.present(token.map(|token| (token, has_format_4)));
                take(peer.node, Event::Challenge);
            }
            let node = peer.node;
            peer.receive(&packet, received, |frame| {
                let Ok(response) = frame.response() else { return };
                if response.client != *client {
                    return;
                }
                directory.learn((node, source, packet.format), &response.body, now);
                match &response.body {
                    ResponseBody::Joined { nodes, .. } => {
                        joined.extend(nodes.iter().map(|it| it.0))
                    }
                    ResponseBody::Redirect(_) => {}
                    _ => *lost_since = None,
                }
                take(node, Event::Response(response));
            });
        });
        while let Some((node, addresses)) = self.endpoint.next_resolved() {
            self.directory.set_written(node, addresses, now);
            joined.push(node);
            take(node, Event::Listed);
        }
        joined.into_iter().for_each(|node| self.add(node));
        refusing.into_iter().for_each(|node| self.follow_secret(Some(node), now));
    }

    fn has_more(&self) -> bool {
        self.endpoint.has_more()
    }
}

impl Peer {
    /// Uses this token from the next packet on. Without one, and unless encryption is required, packets
    /// have format 3, which the nodes of all releases read, and offer format 4.
    fn present(&mut self, token: Option<(Token, bool)>) {
        (self.token, self.token_since) = (token, self.packer.next_number());
        self.packer.set_format(Format::Three);
        self.packer.present(token.map_or(Token::OFFER, |(token, _)| token));
        self.packer.set_has_stream(self.has_stream());
        // With another token, the node starts another stream, too. It would take an old request twice.
        self.stream.restart();
    }

    /// Whether the node has offered streams with the token in use.
    fn has_stream(&self) -> bool {
        self.token.is_some_and(|(token, has_format_4)| has_format_4 && token.offers_streams())
    }

    fn has_room(&self) -> bool {
        self.stream.queued_bytes() < QUEUED_WINDOWS_MAX * self.stream.window_bytes()
    }

    /// Whether the stream delivers nothing. The node may still acknowledge its probes, which are small.
    fn stands_still(&self, now: Instant) -> bool {
        self.stream.pause(now).is_some_and(|pause| pause > SILENCE_MAX + 2 * self.stream.delay())
    }

    /// Packs a request, or queues it in the stream. Returns false if that is full.
    fn stream_request(&mut self, request: &Request<'_>, way: Way) -> bool {
        let is_read = self.token.is_some_and(|(token, _)| token.reads_time_left());
        let time_left = match way.time_left {
            Some(time) if is_read => TimeLeft::of(time.saturating_sub(self.stream.delay())),
            _ => TimeLeft::UNKNOWN,
        };
        if !way.is_streamed {
            self.stream
                .request(&mut self.packer, request, time_left, request.number)
                .expect("submit checked the sizes");
        } else if self.has_room() {
            self.stream.queue_request(request, time_left, request.number);
        } else {
            return false;
        }
        true
    }

    /// Passes the messages that a packet of the node completes to `take`.
    fn receive(&mut self, packet: &Packet<'_>, now: Instant, mut take: impl FnMut(Frame<'_>)) {
        let is_first_copy = self.is_first_copy(packet);
        // Without a token, a packet may be unencrypted, and the node would ignore it.
        let may_repair = is_first_copy && self.token.is_some();
        for frame in packet.frames() {
            match self.reassembly.receive(packet.boot, frame) {
                Ok(Received::Whole(whole)) => take(whole),
                Ok(Received::Gaps(missing)) if may_repair => self.packer.report(&missing),
                Ok(Received::Report(missing)) if may_repair => self.packer.repair(&missing),
                _ => {}
            }
        }
        if is_first_copy && self.stream.receive(packet, now).is_ok() {
            while let Some(frame) = self.stream.next_message() {
                take(frame);
            }
        }
    }

    /// Whether this is a packet with responses that has not arrived before.
    fn is_first_copy(&mut self, packet: &Packet<'_>) -> bool {
        // Boots of different disks have no order. The node may have been replaced.
        if DiskId::of_boot(packet.boot) != DiskId::of_boot(self.window.boot()) {
            self.window = Window::default();
        }
        packet.kind == PacketKind::Response && self.window.admit(packet.boot, packet.number)
    }

    fn send_packed(&mut self, endpoint: &mut impl Endpoint) {
        if let Some(address) = self.address.filter(|_| !self.packer.is_empty()) {
            let allows_offload = self.stream.allows_offload() && !self.is_after_loss;
            let run_max = if allows_offload { endpoint.run_max() } else { 1 };
            self.packer.seal(run_max).for_each(|run| endpoint.send(address, &run));
        }
    }
}

/// Returns the node that refuses this client and its reason, if a datagram that is not an authentic packet
/// shows that. `boot`: the random number of this client.
fn refusal(
    (datagram, source): (&[u8], SocketAddr),
    reason: Dropped,
    boot: u64,
    peers: &[Peer],
) -> Option<(NodeId, Mismatch)> {
    if let Ok(notice) = Notice::decode(datagram) {
        return (notice.boot == boot).then_some((notice.node, notice.mismatch));
    }
    let is_packet = reason == Dropped::Version && Format::number_of(datagram).is_some();
    let peer = peers.iter().find(|peer| is_packet && peer.address == Some(source))?;
    Some((peer.node, Mismatch::Version))
}

/// Returns a random number, unique for practical purposes.
fn random_number() -> io::Result<u64> {
    getrandom::u64().map_err(io::Error::other)
}
