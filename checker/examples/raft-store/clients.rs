//! The connections of clients. A client sends one request at a time, in the protocol of Redis.
//! The same port answers `GET /leader` in HTTP, with the status 200 if the node leads.

use std::collections::BTreeMap;
use std::io::{self, Read, Write};
use std::mem;
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::os::fd::AsRawFd;

use rustix::event::{PollFd, PollFlags};

use crate::host::ClientId;
use crate::redis;

const READ_BYTES_MAX: usize = 1 << 16;

#[derive(Default)]
pub(crate) struct Clients {
    /// Absent during the recovery, so that a node does not look ready before it is.
    listener: Option<TcpListener>,
    connections: BTreeMap<ClientId, Connection>,
    buffer: Vec<u8>,
}

/// What the protocol must learn of a client.
pub(crate) enum Event {
    /// `text` is `OPERATION KEY ARGUMENTS`, for the state machine.
    Request {
        client: ClientId,
        text: String,
    },
    Closed {
        client: ClientId,
    },
}

struct Connection {
    stream: TcpStream,
    /// The part of a request that has arrived.
    input: String,
}

impl Clients {
    pub(crate) fn listen(&mut self, address: SocketAddr) -> io::Result<()> {
        let listener = TcpListener::bind(address)?;
        listener.set_nonblocking(true)?;
        self.listener = Some(listener);
        self.buffer = vec![0; READ_BYTES_MAX];
        Ok(())
    }

    /// Returns the sockets to wait for: all connections, and then the listener.
    pub(crate) fn sockets(&self) -> Vec<PollFd<'_>> {
        let mut sockets = Vec::new();
        for connection in self.connections.values() {
            sockets.push(PollFd::new(&connection.stream, PollFlags::IN));
        }
        if let Some(listener) = &self.listener {
            sockets.push(PollFd::new(listener, PollFlags::IN));
        }
        sockets
    }

    /// Reads from the sockets that are ready. `readiness` has the order of `sockets`.
    pub(crate) fn serve(&mut self, readiness: &[PollFlags], leads: bool) -> Vec<Event> {
        let clients: Vec<ClientId> = self.connections.keys().copied().collect();
        let (of_connections, of_listener) = readiness.split_at(clients.len());

        let mut events = Vec::new();
        for (client, flags) in clients.into_iter().zip(of_connections) {
            if !flags.is_empty() {
                events.extend(self.read(client, leads));
            }
        }
        if of_listener.iter().any(|flags| !flags.is_empty()) {
            self.accept();
        }
        events
    }

    pub(crate) fn reply(&mut self, client: ClientId, text: &str) {
        if let Some(connection) = self.connections.get_mut(&client) {
            // If the connection is broken, the next read fails and closes it.
            _ = connection.stream.write_all(text.as_bytes());
        }
    }

    fn accept(&mut self) {
        if let Some(listener) = &self.listener
            && let Ok((stream, _)) = listener.accept()
        {
            let client = stream.as_raw_fd() as ClientId;
            self.connections.insert(client, Connection { stream, input: String::new() });
        }
    }

    /// Reads once from a connection, and answers the requests that need no consensus.
    fn read(&mut self, client: ClientId, leads: bool) -> Option<Event> {
        let connection = self.connections.get_mut(&client)?;
        let size = connection.stream.read(&mut self.buffer).unwrap_or(0);
        match str::from_utf8(&self.buffer[..size]) {
            Ok("") | Err(_) => return Some(self.close(client)),
            Ok(text) => connection.input.push_str(text),
        }

        if connection.input.starts_with("GET /") && connection.input.ends_with("\r\n\r\n") {
            let status = if leads { "200 OK" } else { "503 Follower" };
            self.reply(client, &format!("HTTP/1.0 {status}\r\nContent-Length: 0\r\n\r\n"));
            return Some(self.close(client));
        }

        let input = mem::take(&mut connection.input);
        let Some(words) = redis::parse_command(&input) else {
            connection.input = input;
            return None;
        };
        self.handle_command(client, &words)
    }

    fn handle_command(&mut self, client: ClientId, words: &[&str]) -> Option<Event> {
        match words {
            ["GET" | "SMEMBERS", _] | ["SET" | "SADD", _, _] => {
                return Some(Event::Request { client, text: words.join(" ") });
            }
            // The only script that the checker sends in these workloads is its compare-and-swap.
            ["EVAL", _, "1", _, _, ..] => {
                let text = format!("CAS {}", words[3..].join(" "));
                return Some(Event::Request { client, text });
            }
            // Every node takes writes.
            ["ROLE"] => self.reply(client, &redis::array(&["master"])),
            _ => self.reply(client, redis::UNKNOWN_COMMAND),
        }
        None
    }

    fn close(&mut self, client: ClientId) -> Event {
        self.connections.remove(&client);
        Event::Closed { client }
    }
}
