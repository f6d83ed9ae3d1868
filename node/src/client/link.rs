//! The client's socket, and the state of its link to each node: address, token, fragments.

use std::collections::VecDeque;
use std::io;
use std::mem;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::thread;
use std::time::{Duration, Instant};

use crate::config::{Cluster, Secret};
use crate::socket::{Socket, Traffic};
use crate::wire::{
    CLIENT, Keys, MESSAGE_BYTES_MAX, NodeId, Packer, Packet, PacketKind, Reassembly, Request,
    RequestBody, Response, ResponseBody, Token,
};

/// The largest number of incomplete replies kept for each node: those that arrive at the same time,
/// and copies.
const PARTIAL_MAX: usize = 64;

/// The number of datagrams of large messages sent without a pause. The default receive buffer on
/// Linux holds about 90.
const BURST: usize = 32;
/// The pause after a burst, in which a node can read it.
const BURST_PAUSE: Duration = Duration::from_millis(1);

/// After this time without a packet from a node, the client assumes that the node has restarted and
/// no longer accepts its token.
const SILENCE_MAX: Duration = Duration::from_secs(1);

/// After this time without a reply, the client tries another address of the node, if it knows one.
const ADDRESS_TIMEOUT: Duration = Duration::from_millis(200);

/// Bytes of a datagram that a request needs besides its key or command, rounded up.
const OVERHEAD_BYTES: usize = 128;

/// The links of a client to all nodes. They share one socket, so replies to earlier attempts
/// arrive, too.
pub(super) struct Link {
    socket: Socket,
    keys: Keys,
    client: u64,
    boot: u64,
    /// The number of the first packet to each node.
    first_packet: u64,
    /// Whether the socket is for IPv6. It also reaches IPv4 addresses.
    has_v6: bool,
    /// The links to all nodes, by ascending id.
    peers: Vec<Peer>,
    datagram_bytes: usize,
    /// Datagrams of large messages sent since the last pause.
    in_burst: usize,
}

struct Peer {
    node: NodeId,
    address: SocketAddr,
    /// Other addresses at which the node may run, in the order in which they are tried.
    alternatives: VecDeque<SocketAddr>,
    /// When the first request was sent to `address` after the last packet of this node.
    awaited_since: Option<Instant>,
    token: Token,
    /// The number of the first packet with this token.
    token_since: u64,
    /// When the last packet of this node arrived.
    last_received: Instant,
    packer: Packer,
    reassembly: Reassembly,
}

/// An event that a node has caused.
pub(super) enum Event {
    /// The node refused the latest requests and has sent a new token.
    Challenge,
    Response(Response),
}

impl Link {
    pub fn new(cluster: &Cluster, secret: Option<&Secret>) -> io::Result<Link> {
        let secret = secret.map_or(&[][..], |secret| secret.bytes());
        let keys = Keys::new(secret, cluster.tag(), CLIENT, []);
        let (client, boot) = (random_number()?, random_number()?);
        // Another client, which has the same secret, cannot guess this number, and so not forge a
        // challenge. The high bit is free, so that the numbers never end.
        let first_packet = random_number()? >> 1;

        let has_v6 = cluster.all_nodes().any(|node| node.address.is_ipv6());
        let any: IpAddr = match has_v6 {
            true => Ipv6Addr::UNSPECIFIED.into(),
            false => Ipv4Addr::UNSPECIFIED.into(),
        };
        let datagram_bytes = cluster.limits.datagram_bytes;
        let mut link = Link {
            socket: Socket::bind((any, 0).into())?,
            keys,
            client,
            boot,
            first_packet,
            has_v6,
            peers: Vec::new(),
            datagram_bytes,
            in_burst: 0,
        };
        cluster.all_nodes().for_each(|node| link.add(node.id, node.address, true));
        Ok(link)
    }

    /// Adds a node, or changes its address: see [`Peer::relocate`].
    fn add(&mut self, node: NodeId, address: SocketAddr, is_current: bool) {
        let address = if self.has_v6 { to_v6(address) } else { address };
        let at = match self.peers.binary_search_by_key(&node, |peer| peer.node) {
            Ok(at) => return self.peers[at].relocate(address, is_current),
            Err(at) => at,
        };
        self.keys.add(node);
        let first = self.first_packet;
        let peer = Peer {
            node,
            address,
            alternatives: VecDeque::new(),
            awaited_since: None,
            token: Token::NONE,
            token_since: first,
            last_received: Instant::now(),
            packer: Packer::new(&self.keys, node, self.boot, first, self.datagram_bytes),
            reassembly: Reassembly::new(PARTIAL_MAX * MESSAGE_BYTES_MAX, PARTIAL_MAX),
        };
        self.peers.insert(at, peer);
    }

    /// Returns the number that identifies this client in its requests.
    pub fn client(&self) -> u64 {
        self.client
    }

    /// Packs a request to be sent by [`Link::flush`]; a large one is sent at once. Returns whether
    /// the packet has a token: without one, the node does not execute the request.
    /// After a long silence the token is left out. A node that refuses a token cannot know whether
    /// it accepted a copy of the same packet before it restarted. It never accepts a packet without
    /// a token.
    /// Panics on a node that the cluster does not have, and on a key or value above the limits.
    pub fn send(&mut self, node: NodeId, request: &Request<'_>) -> bool {
        let at = self.peers.binary_search_by_key(&node, |peer| peer.node);
        let peer = &mut self.peers[at.expect("requests go only to nodes of the cluster")];
        let size_bytes = match request.body {
            RequestBody::Write(bytes)
            | RequestBody::Read(bytes)
            | RequestBody::Members(bytes)
            | RequestBody::Route(bytes)
            | RequestBody::Page { from: bytes, .. } => bytes.len(),
            RequestBody::Status | RequestBody::HandOver(_) => 0,
        };
        if peer.token != Token::NONE && peer.last_received.elapsed() > SILENCE_MAX {
            peer.flush(&mut self.socket);
            peer.present(Token::NONE);
        }
        peer.select_address();
        // Small requests share datagrams.
        let is_long = size_bytes > self.datagram_bytes - OVERHEAD_BYTES;
        if is_long {
            peer.flush(&mut self.socket);
        }
        peer.packer.request(request).expect("submit checked the sizes");
        if is_long {
            for run in peer.packer.seal(BURST.min(self.socket.run_max())) {
                self.socket.send(peer.address, &run);
                self.in_burst += run.contents.len().div_ceil(run.datagram_bytes);
                if self.in_burst >= BURST {
                    thread::sleep(BURST_PAUSE);
                    self.in_burst = 0;
                }
            }
        }
        peer.token != Token::NONE
    }

    /// Sends the packed requests. A failure to send counts as a lost datagram.
    pub fn flush(&mut self) {
        for peer in &mut self.peers {
            peer.flush(&mut self.socket);
        }
    }

    /// Passes received events, with the node that caused them, to `take`. Drops malformed
    /// datagrams, but not duplicate responses.
    pub fn receive(&mut self, mut take: impl FnMut(NodeId, Event)) {
        let Link { socket, keys, peers, client, .. } = self;
        let mut joined = Vec::new();
        // The tag identifies the node; the source address does not matter.
        socket.receive(|datagram, _| {
            let Ok(packet) = Packet::open(datagram, keys) else { return };
            let at = peers.binary_search_by_key(&packet.source, |peer| peer.node);
            let peer = &mut peers[at.expect("only nodes of the cluster have keys")];
            (peer.last_received, peer.awaited_since) = (Instant::now(), None);
            // A node sends one challenge for each refused datagram, with the number of that
            // datagram. Only the first challenge for packets with the same token causes a retry.
            let with_token = peer.token_since..peer.packer.next_number();
            if packet.kind == PacketKind::Challenge && with_token.contains(&packet.number) {
                peer.present(packet.token.unwrap_or_default());
                take(peer.node, Event::Challenge);
            }
            for frame in packet.frames() {
                let Ok(Some(whole)) = peer.reassembly.whole(packet.boot, frame) else { continue };
                match whole.response() {
                    Ok(response) if response.client == *client => {
                        if let ResponseBody::Joined { nodes, leader } = &response.body {
                            joined.extend(nodes.iter().map(|node| (*node, leader.is_some())));
                        }
                        take(peer.node, Event::Response(response));
                    }
                    _ => {}
                }
            }
        });
        for ((node, address), is_current) in joined {
            self.add(node, address, is_current);
        }
    }

    /// Returns the counts of datagrams and bytes.
    pub fn traffic(&self) -> Traffic {
        self.socket.traffic
    }

    /// Blocks until a datagram arrives or `until` is reached.
    pub fn wait(&mut self, until: Instant) -> Result<(), io::ErrorKind> {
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

impl Peer {
    /// Adopts an address that a node has reported. `is_current`: whether that node knows a leader. If
    /// not, it may have been removed long ago, so the previous address stays as an alternative.
    fn relocate(&mut self, address: SocketAddr, is_current: bool) {
        if is_current {
            self.address = address;
            self.alternatives.clear();
        } else if address != self.address && !self.alternatives.contains(&address) {
            self.alternatives.push_front(mem::replace(&mut self.address, address));
            self.awaited_since = None;
        }
    }

    /// Selects the address for a request: the next one, if the node does not reply at this one.
    fn select_address(&mut self) {
        if !self.alternatives.is_empty()
            && self.awaited_since.get_or_insert_with(Instant::now).elapsed() > ADDRESS_TIMEOUT
        {
            self.alternatives.push_back(self.address);
            self.address = self.alternatives.pop_front().expect("one was just added");
            self.awaited_since = Some(Instant::now());
        }
    }

    /// Uses this token from the next packet on.
    fn present(&mut self, token: Token) {
        (self.token, self.token_since) = (token, self.packer.next_number());
        self.packer.present(token);
    }

    fn flush(&mut self, socket: &mut Socket) {
        if !self.packer.is_empty() {
            let runs = self.packer.seal(socket.run_max());
            runs.for_each(|run| socket.send(self.address, &run));
        }
    }
}

/// Returns a random number, unique for practical purposes.
fn random_number() -> io::Result<u64> {
    getrandom::u64().map_err(io::Error::other)
}

/// Maps an IPv4 address to IPv6, as a socket for both families requires.
fn to_v6(address: SocketAddr) -> SocketAddr {
    match address.ip() {
        IpAddr::V4(ip) => SocketAddr::new(ip.to_ipv6_mapped().into(), address.port()),
        IpAddr::V6(_) => address,
    }
}
