//! The state of a client's link to each node: secret, token, stream.

use std::io;
use std::net::SocketAddr;
use std::time::{Duration, Instant};

use super::directory::Directory;
use super::endpoint::{Endpoint, Udp};
use super::secrets::{Refreshed, Secrets, TRIAL};
use super::transport::{Event, Transport, Upload, Way};
use crate::config::{Cluster, Secret, is_unresolved};
use crate::socket::{Socket, Traffic};
use crate::wire::{
    Dropped, Frame, Mismatch, NodeId, Notice, Packer, Packet, PacketKind, Request, RequestBody,
    ResponseBody, Stream, TimeLeft, Token, Window, format_of,
};

/// A stream takes further requests while it holds less than this many congestion windows. A request cannot be taken
/// back from a stream, so a longer queue would deliver requests after their deadlines.
const QUEUED_WINDOWS_MAX: usize = 2;

/// After this time without a packet from a node, the client assumes that the node has restarted and
/// no longer accepts its token.
const SILENCE_MAX: Duration = Duration::from_secs(1);

/// After this time of requests without a result, the client reads its cluster file again.
const LOST_MAX: Duration = Duration::from_secs(1);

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
    /// The token of the node. Without one, the stream carries nothing.
    token: Option<Token>,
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
    /// The packets of the node. The stream must get each only once.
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
        let peer = Peer {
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
            window: Window::default(),
        };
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
        self.directory.set_header(node, &mut peer.packer);
        peer.is_after_loss = way.is_after_loss;
        if peer.token.is_none() {
            // A packet without a token only gets a challenge, so the smallest request will do.
            peer.packer.request(&Request { body: RequestBody::Status, ..*request });
            return false;
        }
        peer.stream_request(request, way)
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

    fn next_timer(&self) -> Option<Instant> {
        let streaming = self.peers.iter().filter(|peer| peer.token.is_some());
        streaming.filter_map(|peer| peer.stream.next_timer()).min()
    }

    fn flush(&mut self) {
        for peer in &mut self.peers {
            if !peer.stream.is_idle() && peer.token.is_some() {
                let now = self.endpoint.now();
                self.directory.set_header(peer.node, &mut peer.packer);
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
        // The tag identifies the node, not the source address.
        endpoint.receive(|datagram, source, received| {
            let (packet, secret) = match secrets.keyring.open(datagram, frames) {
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
            if !directory.screen(packet.source, packet.cluster_id) {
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
                peer.present(packet.token);
                take(peer.node, Event::Challenge);
            }
            let node = peer.node;
            peer.receive(&packet, received, |frame| {
                let Ok(response) = frame.response() else { return };
                if response.client != *client {
                    return;
                }
                directory.learn((node, source, packet.cluster_id), &response.body, now);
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
    /// Uses this token from the next packet on.
    fn present(&mut self, token: Option<Token>) {
        (self.token, self.token_since) = (token, self.packer.next_number());
        self.packer.present(token.unwrap_or(Token::NONE));
        // With another token, the node starts another stream, too. It would take an old request twice.
        self.stream.restart();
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
        let time_left = match way.time_left {
            Some(time) => TimeLeft::of(time.saturating_sub(self.stream.delay())),
            None => TimeLeft::UNKNOWN,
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
        packet.messages().for_each(&mut take);
        let is_first_copy = packet.kind == PacketKind::Response
            && self.window.admit_of_node(packet.boot, packet.number);
        if is_first_copy && self.stream.receive(packet, now).is_ok() {
            while let Some(frame) = self.stream.next_message() {
                take(frame);
            }
        }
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
    let is_packet = reason == Dropped::Version && format_of(datagram).is_some();
    let peer = peers.iter().find(|peer| is_packet && peer.address == Some(source))?;
    Some((peer.node, Mismatch::Version))
}

/// Returns a random number, unique for practical purposes.
fn random_number() -> io::Result<u64> {
    getrandom::u64().map_err(io::Error::other)
}
