//! Messages on TCP. A node sends on its own connection to each peer, and receives on the
//! connections that it has accepted. A frame is the length of a message in four bytes, big-endian,
//! and the message.

use std::io::{self, ErrorKind, Read};
use std::net::{SocketAddr, TcpListener, TcpStream};

use rustix::event::{PollFd, PollFlags};
use rustix::net::{SocketFlags, accept_with};

use super::link::Link;
use super::{READ_BYTES_MAX, Transport};
use crate::host::NodeId;
use crate::message::Message;

/// A peer that loses power never closes its connection. Beyond this number of connections, the
/// oldest is closed; if it was still in use, its peer connects again.
const INCOMING_MAX: usize = 64;
/// A greater length means that the other end does not speak this protocol.
const MESSAGE_BYTES_MAX: usize = 1 << 26;

pub(crate) struct Tcp {
    listener: TcpListener,
    /// The oldest connection is first.
    incoming: Vec<Incoming>,
    /// One for each node. That of this node never connects.
    links: Vec<Link>,
    buffer: Vec<u8>,
}

struct Incoming {
    stream: TcpStream,
    /// The part of a frame that has arrived.
    input: Vec<u8>,
}

impl Tcp {
    /// `addresses`: those of all nodes, including `me`.
    pub(crate) fn bind(me: NodeId, addresses: Vec<SocketAddr>) -> io::Result<Tcp> {
        let listener = TcpListener::bind(addresses[me])?;
        listener.set_nonblocking(true)?;
        let links = addresses.into_iter().map(Link::new).collect();
        Ok(Tcp { listener, incoming: Vec::new(), links, buffer: vec![0; READ_BYTES_MAX] })
    }

    fn accept(&mut self) {
        let flags = SocketFlags::NONBLOCK | SocketFlags::CLOEXEC;
        let Ok(socket) = accept_with(&self.listener, flags) else { return };
        if self.incoming.len() == INCOMING_MAX {
            self.incoming.remove(0);
        }
        self.incoming.push(Incoming { stream: socket.into(), input: Vec::new() });
    }
}

impl Transport for Tcp {
    fn send(&mut self, to: NodeId, message: &Message) {
        let text = message.encode();
        let length = text.len() as u32;
        self.links[to].send(&[&length.to_be_bytes(), text.as_bytes()].concat());
    }

    fn sockets(&self) -> Vec<PollFd<'_>> {
        let mut sockets: Vec<PollFd> = self.links.iter().filter_map(Link::socket).collect();
        for incoming in &self.incoming {
            sockets.push(PollFd::new(&incoming.stream, PollFlags::IN));
        }
        sockets.push(PollFd::new(&self.listener, PollFlags::IN));
        sockets
    }

    fn receive(&mut self, readiness: &[PollFlags]) -> Vec<Message> {
        let mut readiness = readiness.iter();
        let mut next_flags = || *readiness.next().expect("each socket has its flags");

        for link in &mut self.links {
            if link.socket().is_some() {
                link.handle(next_flags());
            }
        }

        let mut messages = Vec::new();
        self.incoming.retain_mut(|incoming| {
            next_flags().is_empty() || incoming.read(&mut self.buffer, &mut messages).is_ok()
        });

        if !next_flags().is_empty() {
            self.accept();
        }
        messages
    }
}

impl Incoming {
    /// Reads once, and adds all complete messages. After an error, the connection must be closed.
    fn read(&mut self, buffer: &mut [u8], messages: &mut Vec<Message>) -> io::Result<()> {
        match self.stream.read(buffer) {
            Ok(0) => return Err(ErrorKind::UnexpectedEof.into()),
            Ok(size) => self.input.extend_from_slice(&buffer[..size]),
            Err(error) if error.kind() == ErrorKind::WouldBlock => {}
            Err(error) => return Err(error),
        }

        while let Some((header, rest)) = self.input.split_first_chunk() {
            let length = u32::from_be_bytes(*header) as usize;
            if length > MESSAGE_BYTES_MAX {
                return Err(ErrorKind::InvalidData.into());
            }
            let Some(bytes) = rest.get(..length) else { break };
            messages.push(Message::decode(bytes).ok_or(ErrorKind::InvalidData)?);
            self.input.drain(..header.len() + length);
        }
        Ok(())
    }
}
