//! A client that builds its datagrams by hand.

use std::net::UdpSocket;
use std::time::Duration;

use quorate_client::wire::{
    CLIENT, DATAGRAM_BYTES, DATAGRAM_BYTES_MAX, GroupId, Keyring, NodeId, Packer, Request,
    RequestBody, ResponseBody,
};

use crate::harness::{Cluster, eventually};

/// A client of one node, which can send any datagram, any number of times.
pub(crate) struct Caller {
    pub socket: UdpSocket,
    keyring: Keyring,
    packer: Packer,
    number: u64,
}

impl Caller {
    /// `to`: the node, which has not verified the address of this client yet.
    pub(crate) fn new(cluster: &Cluster, to: NodeId) -> Caller {
        let socket = UdpSocket::bind("0.0.0.0:0").expect("a socket");
        socket.connect(cluster.config.node(to).expect("a member").address).expect("an address");
        socket.set_read_timeout(Some(Duration::from_millis(300))).expect("it is not zero");
        let secret = cluster.secret.as_ref().expect("init makes one").bytes();
        let mut keyring = Keyring::new([&secret[..]], cluster.config.tag(), CLIENT);
        keyring.add(to);
        let packer = Packer::new(&keyring.keys()[0], to, 1, 0, DATAGRAM_BYTES);
        Caller { socket, keyring, packer, number: 0 }
    }

    /// Returns the token of the node to it, so that the node accepts further requests.
    pub(crate) fn verified(mut self) -> Caller {
        let request = self.seal(GroupId(0), RequestBody::Status);
        let token = eventually("the node sends a token", || {
            let challenge = self.exchange(&request[0])?;
            self.keyring.open(&challenge, &mut Vec::new()).expect("an authentic packet").0.token
        });
        self.packer.present(token);
        self
    }

    /// Returns the datagrams of a request.
    pub(crate) fn seal(&mut self, group: GroupId, body: RequestBody<'_>) -> Vec<Vec<u8>> {
        self.number += 1;
        let request = Request { client: 7, number: self.number, group, body };
        self.packer.request(&request);
        self.packer.seal(1).map(|run| run.contents.to_vec()).collect()
    }

    pub(crate) fn send(&self, datagram: &[u8]) {
        self.socket.send(datagram).expect("loopback takes it");
    }

    /// Sends a datagram and returns the next one that arrives, if one does in time.
    pub(crate) fn exchange(&self, datagram: &[u8]) -> Option<Vec<u8>> {
        let mut reply = [0; DATAGRAM_BYTES_MAX];
        self.send(datagram);
        let size_bytes = self.socket.recv(&mut reply).ok()?;
        Some(reply[..size_bytes].to_vec())
    }

    /// Sends a request. Returns the group that the response names, and the leader if it is a redirect.
    pub(crate) fn redirect(
        &mut self,
        group: GroupId,
        body: RequestBody<'_>,
    ) -> (GroupId, Option<NodeId>) {
        let request = self.seal(group, body);
        let reply = eventually("the node replies", || self.exchange(&request[0]));
        let mut frames = Vec::new();
        let (packet, _) = self.keyring.open(&reply, &mut frames).expect("an authentic packet");
        let response = packet.frames().next().expect("a frame").response().expect("a response");
        match response.body {
            ResponseBody::Redirect(leader) => (response.group, leader),
            ResponseBody::WrongGroup { .. } => (response.group, None),
            other => panic!("{other:?}"),
        }
    }
}
