//! The outgoing TCP connection to one peer. It never blocks: a frame that cannot be sent or queued
//! is dropped, and Raft repeats it.

use std::io::{self, ErrorKind, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::{Duration, Instant};

use rustix::event::{PollFd, PollFlags};
use rustix::io::Errno;
use rustix::net::{AddressFamily, SocketFlags, SocketType, connect, socket_with, sockopt};

/// The least time between two attempts to connect.
const RECONNECT_INTERVAL: Duration = Duration::from_millis(50);
/// An attempt to connect is given up after this time. The kernel would repeat it only after a
/// second.
const CONNECT_TIMEOUT: Duration = Duration::from_millis(500);
/// A connection is given up if bytes stay unacknowledged for this time. The kernel doubles its
/// pauses between retransmissions, so the connection would stay silent long after the end of a
/// partition.
const ACKNOWLEDGEMENT_TIMEOUT_MS: u32 = 2000;
/// A queue of this size takes no further frame. A shorter one takes a frame of any size.
const QUEUE_FULL_BYTES: usize = 1 << 16;

pub(super) struct Link {
    address: SocketAddr,
    connection: Option<Connection>,
    last_attempt: Option<Instant>,
}

struct Connection {
    stream: TcpStream,
    is_established: bool,
    /// The bytes that the kernel has not taken yet. They may start in the middle of a frame, so
    /// they belong to this connection and end with it.
    queue: Vec<u8>,
}

impl Link {
    pub(super) fn new(address: SocketAddr) -> Link {
        Link { address, connection: None, last_attempt: None }
    }

    /// Sends, queues or drops a whole frame. Starts to connect if necessary.
    pub(super) fn send(&mut self, frame: &[u8]) {
        self.connect_if_due();
        let Some(connection) = &mut self.connection else { return };
        if connection.queue.len() >= QUEUE_FULL_BYTES {
            return;
        }

        let is_writable = connection.is_established && connection.queue.is_empty();
        connection.queue.extend_from_slice(frame);
        if is_writable {
            self.flush();
        }
    }

    /// Returns the socket to wait for, if there is a connection.
    pub(super) fn socket(&self) -> Option<PollFd<'_>> {
        let connection = self.connection.as_ref()?;
        let mut flags = PollFlags::IN;
        if !connection.queue.is_empty() {
            flags |= PollFlags::OUT;
        }
        Some(PollFd::new(&connection.stream, flags))
    }

    /// Handles what `poll` has reported for `socket`.
    pub(super) fn handle(&mut self, flags: PollFlags) {
        if flags == PollFlags::OUT {
            self.flush();
        } else if !flags.is_empty() {
            // The peer never writes, so even input means that the connection has ended.
            self.connection = None;
        }
    }

    fn connect_if_due(&mut self) {
        let pause = match &self.connection {
            Some(connection) if connection.is_established => return,
            Some(_) => CONNECT_TIMEOUT,
            None => RECONNECT_INTERVAL,
        };
        let now = Instant::now();
        if self.last_attempt.is_none_or(|attempt| attempt + pause <= now) {
            self.last_attempt = Some(now);
            self.connection = Connection::start(self.address).ok();
        }
    }

    /// Writes once, to a socket that has finished connecting.
    fn flush(&mut self) {
        let Some(connection) = &mut self.connection else { return };
        connection.is_established = true;
        match connection.stream.write(&connection.queue) {
            Ok(size) => {
                connection.queue.drain(..size);
            }
            Err(error) if error.kind() == ErrorKind::WouldBlock => {}
            Err(_) => self.connection = None,
        }
    }
}

impl Connection {
    /// Starts to connect. The socket becomes writable when that has succeeded.
    fn start(address: SocketAddr) -> io::Result<Connection> {
        let family = if address.is_ipv4() { AddressFamily::INET } else { AddressFamily::INET6 };
        let flags = SocketFlags::NONBLOCK | SocketFlags::CLOEXEC;
        let socket = socket_with(family, SocketType::STREAM, flags, None)?;
        sockopt::set_tcp_nodelay(&socket, true)?;
        sockopt::set_tcp_user_timeout(&socket, ACKNOWLEDGEMENT_TIMEOUT_MS)?;

        match connect(&socket, &address) {
            Ok(()) | Err(Errno::INPROGRESS) => {}
            Err(error) => return Err(error.into()),
        }
        Ok(Connection { stream: socket.into(), is_established: false, queue: Vec::new() })
    }
}

#[cfg(test)]
mod tests {
    use std::io::Read;
    use std::net::TcpListener;

    use rustix::event::{Timespec, poll};

    use super::*;

    /// More than the buffers of the kernel hold.
    const HUGE_BYTES: usize = 1 << 25;

    fn wait_and_handle(link: &mut Link) {
        let mut sockets = [link.socket().expect("the link has a connection")];
        let ready = poll(&mut sockets, Some(&Timespec { tv_sec: 10, tv_nsec: 0 })).unwrap();
        assert_eq!(ready, 1);
        let flags = sockets[0].revents();
        link.handle(flags);
    }

    fn queued_bytes(link: &Link) -> usize {
        link.connection.as_ref().map_or(0, |connection| connection.queue.len())
    }

    /// Returns a link that has written a part of a frame, and the listener of its peer.
    fn stalled_link() -> (Link, TcpListener) {
        let listener = TcpListener::bind("127.0.0.57:0").unwrap();
        let mut link = Link::new(listener.local_addr().unwrap());
        link.send(&vec![0; HUGE_BYTES]);
        wait_and_handle(&mut link);
        assert!((1..HUGE_BYTES).contains(&queued_bytes(&link)));
        (link, listener)
    }

    #[test]
    fn full_queue_drops_frames() {
        let (mut link, _listener) = stalled_link();
        let before = queued_bytes(&link);
        link.send(b"next");
        assert_eq!(queued_bytes(&link), before);
    }

    #[test]
    fn new_connection_starts_with_a_new_frame() {
        let (mut link, listener) = stalled_link();
        drop(listener.accept().unwrap());
        while link.connection.is_some() {
            wait_and_handle(&mut link);
        }

        link.last_attempt = None;
        link.send(b"next");
        wait_and_handle(&mut link);
        drop(link);

        let mut received = Vec::new();
        listener.accept().unwrap().0.read_to_end(&mut received).unwrap();
        assert_eq!(received, b"next");
    }
}
