//! The adapter for UDP datagrams: one socket for each address of the proxy.
//!
//! Unlike the sandbox, this adapter works where namespaces are forbidden.

use std::collections::{BTreeMap, HashMap};
use std::io;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::time::Duration;

use mio::event::Event;
use mio::net::UdpSocket;
use mio::{Interest, Registry, Token};
use quorate_client::wire::NodeId;
use socket2::SockRef;

use super::link::{Endpoint, Link};
use super::links::Links;
use super::switch::{Adapter, Route, Switch, TURN_MAX, WAKER};

/// Requested size of the receive buffer of a socket. The kernel may use less.
const BUFFER_BYTES: usize = 4 << 20;
/// Maximum number of clients with a socket, unless twice the number of client sets is larger: each
/// set has one active client and one that has just retired. With a lower limit, clients would take
/// each other's sockets, and most replies would be lost.
const CLIENTS_KEPT: usize = 256;

struct ProxySocket {
    udp: UdpSocket,
    kind: SocketKind,
    /// Whether datagrams may be waiting. The kernel reports this only once.
    ready: bool,
}

#[derive(Clone, Copy)]
enum SocketKind {
    /// The socket at the proxy address at which `end` reaches the node.
    Node { end: Endpoint, node: NodeId },
    /// The socket at which nodes reach the client with this address, of the set `group`.
    /// `last_used`: the value of [`Sockets::clock`] at its last datagram.
    Client { group: u32, address: SocketAddr, last_used: u64 },
}

/// The sockets of the proxy, each of which represents a node or a client.
pub(super) struct Sockets {
    registry: Registry,
    nodes: BTreeMap<NodeId, SocketAddr>,
    sockets: BTreeMap<Token, ProxySocket>,
    addresses: BTreeMap<(Endpoint, NodeId), Token>,
    clients: HashMap<(u32, SocketAddr), Token>,
    /// Maximum number of `clients`. If it is exceeded, the one that was silent for longest loses
    /// its socket.
    clients_max: usize,
    next_token: Token,
    /// Number of datagrams received so far, which serves as a clock.
    clock: u64,
    buffer: Box<[u8]>,
}

impl Sockets {
    pub(super) fn bind(
        registry: Registry,
        nodes: &[(NodeId, SocketAddr)],
        ends: &[Endpoint],
    ) -> io::Result<Sockets> {
        let groups = ends.iter().filter(|end| matches!(end, Endpoint::Client(_))).count();
        let mut sockets = Sockets {
            registry,
            nodes: nodes.iter().copied().collect(),
            sockets: BTreeMap::new(),
            addresses: BTreeMap::new(),
            clients: HashMap::new(),
            clients_max: CLIENTS_KEPT.max(2 * groups),
            next_token: Token(WAKER.0 + 1),
            clock: 0,
            buffer: vec![0; 1 << 16].into(),
        };
        for (node, _) in nodes {
            for end in ends.iter().filter(|end| **end != Endpoint::Node(*node)) {
                let token = sockets.open(*node, SocketKind::Node { end: *end, node: *node })?;
                sockets.addresses.insert((*end, *node), token);
            }
        }
        Ok(sockets)
    }

    /// Returns the proxy address at which each endpoint reaches each node.
    pub(super) fn addresses(&self) -> io::Result<BTreeMap<(Endpoint, NodeId), SocketAddr>> {
        let address = |token| self.sockets[token].udp.local_addr();
        self.addresses.iter().map(|(route, token)| Ok((*route, address(token)?))).collect()
    }

    /// Returns the link and the route of a datagram that arrived from `from` at the socket `at`.
    /// `None` if the sender is unexpected, or there is no free socket for a new client.
    fn route(&mut self, at: Token, from: SocketAddr) -> Option<(Link, Route)> {
        match self.sockets[&at].kind {
            SocketKind::Node { end: Endpoint::Node(end), node } => {
                let by = self.addresses[&(Endpoint::Node(node), end)];
                let to = self.nodes[&node];
                (from == self.nodes[&end]).then_some((Link::between(end, node), Route { by, to }))
            }
            SocketKind::Node { end: end @ Endpoint::Client(group), node } => {
                let by = self.client(group, from, node)?;
                let to = self.nodes[&node];
                Some((Link { from: end, to: Endpoint::Node(node) }, Route { by, to }))
            }
            SocketKind::Client { group, address, .. } => {
                let (node, _) = self.nodes.iter().find(|(_, address)| **address == from)?;
                let to = Endpoint::Client(group);
                let by = self.addresses[&(to, *node)];
                let link = Link { from: Endpoint::Node(*node), to };
                Some((link, Route { by, to: address }))
            }
        }
    }

    /// Returns the socket that represents a client, and opens one for a new client. `None` if the
    /// system has no free socket.
    fn client(&mut self, group: u32, address: SocketAddr, node: NodeId) -> Option<Token> {
        let now = self.clock;
        if let Some(token) = self.clients.get(&(group, address)) {
            let socket = self.sockets.get_mut(token).expect("each client in the map has a socket");
            socket.kind = SocketKind::Client { group, address, last_used: now };
            return Some(*token);
        }
        if self.clients.len() == self.clients_max {
            self.forget_a_client();
        }
        let token = self.open(node, SocketKind::Client { group, address, last_used: now }).ok()?;
        self.clients.insert((group, address), token);
        Some(token)
    }

    fn forget_a_client(&mut self) {
        let last_used = |token: &Token| match self.sockets[token].kind {
            SocketKind::Client { last_used, .. } => last_used,
            SocketKind::Node { .. } => unreachable!("`clients` contains only client sockets"),
        };
        let oldest = self.clients.iter().min_by_key(|(_, token)| last_used(token));
        let (client, token) = oldest.map(|(client, token)| (*client, *token)).expect("not empty");
        self.clients.remove(&client);
        self.sockets.remove(&token);
    }

    /// Opens a socket that can send to `node`.
    fn open(&mut self, node: NodeId, kind: SocketKind) -> io::Result<Token> {
        let any = match self.nodes[&node] {
            SocketAddr::V4(_) => SocketAddr::from((Ipv4Addr::LOCALHOST, 0)),
            SocketAddr::V6(_) => SocketAddr::from((Ipv6Addr::LOCALHOST, 0)),
        };
        let mut socket = UdpSocket::bind(any)?;
        SockRef::from(&socket).set_recv_buffer_size(BUFFER_BYTES)?;
        let token = self.next_token;
        self.registry.register(&mut socket, token, Interest::READABLE)?;
        self.next_token = Token(token.0 + 1);
        self.sockets.insert(token, ProxySocket { udp: socket, kind, ready: false });
        Ok(token)
    }
}

impl Adapter for Sockets {
    fn set_ready(&mut self, event: &Event) {
        if let Some(socket) = self.sockets.get_mut(&event.token()) {
            socket.ready = true;
        }
    }

    fn timeout(&self) -> Option<Duration> {
        self.sockets.values().any(|socket| socket.ready).then_some(Duration::ZERO)
    }

    fn receive(&mut self, links: &mut Links, switch: &mut Switch) {
        let mut buffer = std::mem::take(&mut self.buffer);
        let ready = self.sockets.iter().filter(|(_, socket)| socket.ready).map(|(token, _)| *token);
        for token in ready.collect::<Vec<Token>>() {
            for _ in 0..TURN_MAX {
                // A new client may have taken this socket in the meantime.
                let Some(socket) = self.sockets.get_mut(&token) else { break };
                match socket.udp.recv_from(&mut buffer) {
                    Ok((size_bytes, from)) => {
                        self.clock += 1;
                        // Drop datagrams from an unexpected sender.
                        if let Some(way) = self.route(token, from) {
                            switch.forward(links, self, way, &buffer[..size_bytes]);
                        }
                    }
                    Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                    // Either no datagram is left, or a node that is down refused one, as on any
                    // network.
                    Err(error) => {
                        socket.ready = error.kind() != io::ErrorKind::WouldBlock;
                        break;
                    }
                }
            }
        }
        self.buffer = buffer;
    }

    fn send(&self, route: Route, bytes: &[u8]) -> bool {
        // The socket is missing if its client was forgotten. Then the datagram is dropped.
        let socket = self.sockets.get(&route.by);
        socket.is_some_and(|socket| socket.udp.send_to(bytes, route.to).is_ok())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NODE: NodeId = NodeId(1);

    /// A proxy between one node and `groups` sets of clients.
    fn sockets(groups: u32) -> Sockets {
        let nodes = [(NODE, SocketAddr::from((Ipv4Addr::LOCALHOST, 9)))];
        let ends = (0..groups).map(Endpoint::Client).chain([Endpoint::Node(NODE)]);
        let ends: Vec<Endpoint> = ends.collect();
        let poll = mio::Poll::new().expect("a poll");
        let registry = poll.registry().try_clone().expect("a registry");
        Sockets::bind(registry, &nodes, &ends).expect("sockets on loopback")
    }

    fn client(port: usize) -> SocketAddr {
        SocketAddr::from((Ipv4Addr::LOCALHOST, port as u16))
    }

    #[test]
    fn forgotten_clients_release_their_sockets() {
        let mut sockets = sockets(1);
        let first = sockets.client(0, client(1), NODE);
        for port in 2..=CLIENTS_KEPT + 10 {
            sockets.clock += 1;
            sockets.client(0, client(port), NODE).expect("a socket");
            sockets.clock += 1;
            assert_eq!(sockets.client(0, client(1), NODE), first, "it is still active");
        }
        assert_eq!(
            (sockets.clients.len(), sockets.sockets.len()),
            (CLIENTS_KEPT, CLIENTS_KEPT + 1)
        );
    }

    #[test]
    fn client_never_takes_the_socket_of_another_set() {
        let groups = CLIENTS_KEPT as u32 / 2 + 10;
        let mut sockets = sockets(groups);
        let mut speak = |group: u32, number: usize| {
            sockets.clock += 1;
            sockets.client(group, client(1 + 2 * group as usize + number), NODE).expect("a socket")
        };
        let first: Vec<Token> = (0..groups).map(|group| speak(group, 0)).collect();
        for group in 0..groups {
            speak(group, 1);
        }
        let again: Vec<Token> = (0..groups).map(|group| speak(group, 0)).collect();
        assert_eq!(first, again);
    }
}
