//! Messages as datagrams. A snapshot of more than 64 kB cannot be sent.

use std::io;
use std::net::{SocketAddr, UdpSocket};

use rustix::event::{PollFd, PollFlags};

use super::{READ_BYTES_MAX, Transport};
use crate::host::NodeId;
use crate::message::Message;

pub(crate) struct Udp {
    socket: UdpSocket,
    addresses: Vec<SocketAddr>,
    buffer: Vec<u8>,
}

impl Udp {
    /// `addresses`: those of all nodes, including `me`.
    pub(crate) fn bind(me: NodeId, addresses: Vec<SocketAddr>) -> io::Result<Udp> {
        let socket = UdpSocket::bind(addresses[me])?;
        socket.set_nonblocking(true)?;
        Ok(Udp { socket, addresses, buffer: vec![0; READ_BYTES_MAX] })
    }
}

impl Transport for Udp {
    fn send(&mut self, to: NodeId, message: &Message) {
        _ = self.socket.send_to(message.encode().as_bytes(), self.addresses[to]);
    }

    fn sockets(&self) -> Vec<PollFd<'_>> {
        vec![PollFd::new(&self.socket, PollFlags::IN)]
    }

    fn receive(&mut self, readiness: &[PollFlags]) -> Vec<Message> {
        // A second datagram is rare, so a second read would mostly be a wasted system call.
        if !readiness[0].is_empty()
            && let Ok(size) = self.socket.recv(&mut self.buffer)
            && let Some(message) = Message::decode(&self.buffer[..size])
        {
            return vec![message];
        }
        Vec::new()
    }
}
