//! The client's socket, and the state of its link to each node: format, token, fragments.

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::thread;
use std::time::{Duration, Instant};

use super::directory::Directory;
use super::secrets::{Refreshed, Secrets, TRIAL};
use super::transport::{Event, Transport};
use crate::config::{Cluster, Refresher, Secret, is_unresolved};
use crate::protocol::DiskId;
use crate::socket::{Socket, Traffic};
use crate::wire::reassembly::Received;
use crate::wire::{
    Dropped, Format, MESSAGE_BYTES_MAX, Mismatch, NodeId, Notice, Packer, Packet, PacketKind,
    Reassembly, Request, RequestBody, ResponseBody, Token, Window,
};

/// The largest number of incomplete replies kept for each node: those that arrive at the same time,
/// and copies.
const PARTIAL_MAX: usize = 64;

/// The number of datagrams of large messages sent without a pause. The default receive buffer on
/// Linux holds about 90.
const BURST: usize = 32;
/// The pause after a burst, in which a node can read it. Such pauses limit a client to 35 MB/s, and a node
/// with a large buffer needs none, so they are made only after a loss.
const BURST_PAUSE: Duration = Duration::from_millis(1);

/// After this time without a packet from a node, the client assumes that the node has restarted and
/// no longer accepts its token.
const SILENCE_MAX: Duration = Duration::from_secs(1);

/// After this time of requests without a result, the client reads its cluster file again.
const LOST_MAX: Duration = Duration::from_secs(1);

/// Bytes of a datagram that a request needs besides its key or command, rounded up.
const OVERHEAD_BYTES: usize = 128;

/// The links of a client to all nodes. They share one socket, so replies to earlier attempts
/// arrive, too.
pub struct Link {
    socket: Socket,
    secrets: Secrets,
    /// Memory for the decrypted frames of a packet.
    frames: Vec<u8>,
    client: u64,
    boot: u64,
    /// The number of the first packet to each node.
    first_packet: u64,
    directory: Directory,
    refresher: Refresher,
    /// When the first request was sent after the last result.
    lost_since: Option<Instant>,
    /// The links to all nodes, by ascending id.
    peers: Vec<Peer>,
    datagram_bytes: usize,
    /// Datagrams of large messages sent since the last pause.
    in_burst: usize,
    /// False if the caller limits the large requests in flight, and must never be blocked.
    pub(super) may_pause: bool,
}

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
    reassembly: Reassembly,
    /// The packets of the node. Their copies must not cause the same repair again.
    window: Window,
}

impl Link {
    pub(super) fn new(cluster: &Cluster, secret: Option<&Secret>) -> io::Result<Link> {
        let (client, boot) = (random_number()?, random_number()?);
        // Another client, which has the same secret, cannot guess this number, and so not forge a
        // challenge. The high bit is free, so that the numbers never end.
        let first_packet = random_number()? >> 1;

        let has_v6 = cluster.all_nodes().any(|node| node.address.is_ipv6());
        let any: IpAddr = match has_v6 {
            true => Ipv6Addr::UNSPECIFIED.into(),
            false => Ipv4Addr::UNSPECIFIED.into(),
        };
        let (datagram_bytes, local) = (cluster.limits.datagram_bytes, (any, 0).into());
        let mut link = Link {
            socket: Socket::bind(local)?,
            secrets: Secrets::new(secret, cluster.tag(), Instant::now()),
            frames: Vec::new(),
            client,
            boot,
            first_packet,
            directory: Directory::default(),
            refresher: Refresher::new(cluster, local),
            lost_since: None,
            peers: Vec::new(),
            datagram_bytes,
            in_burst: 0,
            may_pause: true,
        };
        for node in cluster.all_nodes() {
            let written = [node.address].into_iter().filter(|address| !is_unresolved(*address));
            link.directory.set_written(node.id, written.collect(), Instant::now());
            link.add(node.id);
        }
        Ok(link)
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

    /// Returns the number that identifies this client in its requests.
    pub(super) fn client(&self) -> u64 {
        self.client
    }

    /// Returns the socket, for a caller that waits for it.
    pub(super) fn socket(&mut self) -> &mut Socket {
        &mut self.socket
    }

    /// Returns the counts of datagrams and bytes.
    pub(super) fn traffic(&self) -> Traffic {
        self.socket.traffic
    }

    /// Blocks until a datagram arrives or `until` is reached.
    pub(super) fn wait(&mut self, until: Instant) -> Result<(), io::ErrorKind> {
        if self.socket.has_more() {
            return Ok(());
        }
        let timeout = until.saturating_duration_since(Instant::now());
        match self.socket.wait(timeout) {
            Err(error) if error.kind() == io::ErrorKind::Interrupted => Ok(()),
            waited => waited.map_err(|error| error.kind()),
        }
    }
}

impl Transport for Link {
    fn now(&self) -> Instant {
        Instant::now()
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
            last_received: Instant::now(),
            secret: (0, Instant::now()),
            has_latest: false,
            packer: Packer::new(keys, node, self.boot, first, self.datagram_bytes),
            reassembly: Reassembly::new(PARTIAL_MAX * MESSAGE_BYTES_MAX, PARTIAL_MAX),
            window: Window::default(),
        };
        peer.present(None);
        self.peers.insert(at, peer);
    }

    /// A large request is sent at once. The node executes a request only if its packet has a token.
    /// After a long silence the token is left out. A node that refuses a token cannot know whether
    /// it accepted a copy of the same packet before it restarted. It never accepts a packet without
    /// a token.
    /// Panics on a node that the cluster does not have, and on a key or value above the limits.
    fn send(
        &mut self,
        node: NodeId,
        request: &Request<'_>,
        now: Instant,
        after_loss: bool,
    ) -> bool {
        self.follow_secret(None, now);
        let is_paced = self.may_pause && after_loss;
        let at = self.peers.binary_search_by_key(&node, |peer| peer.node);
        let peer = &mut self.peers[at.expect("requests go only to nodes of the cluster")];
        if now > *self.lost_since.get_or_insert(now) + LOST_MAX {
            self.refresher.start(now);
        }
        let address = self.directory.select(node, now);
        if address != peer.address || peer.token.is_some() && now > peer.last_received + SILENCE_MAX
        {
            peer.flush(&mut self.socket);
            peer.present(None);
            peer.address = address;
        }
        let Some(address) = address else { return false };
        if matches!(peer.token, Some((_, true))) || self.secrets.require_encryption() {
            peer.packer.set_format(self.directory.format(node));
        }
        // A packet without a token only gets a challenge. It may be unencrypted, so it has no key or value.
        let body = if peer.token.is_some() { request.body } else { RequestBody::Status };
        let request = &Request { body, ..*request };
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
            peer.flush(&mut self.socket);
        }
        peer.packer.request(request).expect("submit checked the sizes");
        if is_long {
            let run_max = self.socket.run_max().min(if is_paced { BURST } else { usize::MAX });
            for run in peer.packer.seal(run_max) {
                self.socket.send(address, &run);
                self.in_burst += run.contents.len().div_ceil(run.datagram_bytes);
                if is_paced && self.in_burst >= BURST {
                    thread::sleep(BURST_PAUSE);
                    self.in_burst = 0;
                }
            }
        }
        peer.token.is_some()
    }

    fn flush(&mut self) {
        for peer in &mut self.peers {
            peer.flush(&mut self.socket);
        }
    }

    fn receive(&mut self, now: Instant, mut take: impl FnMut(NodeId, Event)) {
        let Link { socket, secrets, frames, peers, client, directory, lost_since, boot, .. } = self;
        let (mut joined, mut refusing) = (Vec::new(), Vec::new());
        let requires_encryption = secrets.require_encryption();
        // The tag identifies the node, not the source address.
        socket.receive(|datagram, source| {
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
            // Without a token, a packet may be unencrypted, and the node would ignore it.
            let may_repair = peer.is_first_copy(&packet) && peer.token.is_some();
            for frame in packet.frames() {
                let whole = match peer.reassembly.receive(packet.boot, frame) {
                    Ok(Received::Whole(whole)) => whole,
                    Ok(Received::Gaps(missing)) if may_repair => {
                        peer.packer.report(&missing);
                        continue;
                    }
                    Ok(Received::Report(missing)) if may_repair => {
                        peer.packer.repair(&missing);
                        continue;
                    }
                    _ => continue,
                };
                let Ok(response) = whole.response() else { continue };
                if response.client != *client {
                    continue;
                }
                directory.learn((peer.node, source, packet.format), &response.body, now);
                match &response.body {
                    ResponseBody::Joined { nodes, .. } => {
                        joined.extend(nodes.iter().map(|it| it.0))
                    }
                    ResponseBody::Redirect(_) => {}
                    _ => *lost_since = None,
                }
                take(peer.node, Event::Response(response));
            }
        });
        while let Some((node, addresses)) = self.refresher.result() {
            self.directory.set_written(node, addresses, now);
            joined.push(node);
            take(node, Event::Listed);
        }
        joined.into_iter().for_each(|node| self.add(node));
        refusing.into_iter().for_each(|node| self.follow_secret(Some(node), now));
    }

    fn has_more(&self) -> bool {
        self.socket.has_more()
    }
}

impl Peer {
    /// Uses this token from the next packet on. Without one, and unless encryption is required, packets
    /// have format 3, which the nodes of all releases read, and offer format 4.
    fn present(&mut self, token: Option<(Token, bool)>) {
        (self.token, self.token_since) = (token, self.packer.next_number());
        self.packer.set_format(Format::Three);
        self.packer.present(token.map_or(Token::OFFER, |(token, _)| token));
    }

    /// Whether this is a packet with responses that has not arrived before.
    fn is_first_copy(&mut self, packet: &Packet<'_>) -> bool {
        // Boots of different disks have no order. The node may have been replaced.
        if DiskId::of_boot(packet.boot) != DiskId::of_boot(self.window.boot()) {
            self.window = Window::default();
        }
        packet.kind == PacketKind::Response && self.window.admit(packet.boot, packet.number)
    }

    fn flush(&mut self, socket: &mut Socket) {
        if let Some(address) = self.address.filter(|_| !self.packer.is_empty()) {
            self.packer.seal(socket.run_max()).for_each(|run| socket.send(address, &run));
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
