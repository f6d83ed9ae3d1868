//! The host of a real node: its clock, its files and its sockets.

use std::hash::{BuildHasher, Hasher, RandomState};
use std::io::{self, Write};
use std::time::Instant;

use crate::clients::Clients;
use crate::disk::Disk;
use crate::host::{ClientId, File, Host, NodeId};
use crate::message::Message;
use crate::transport::Transport;

pub(crate) struct Linux {
    pub clients: Clients,
    pub transport: Box<dyn Transport>,
    started: Instant,
    disk: Disk,
}

impl Linux {
    pub(crate) fn new(transport: Box<dyn Transport>) -> Linux {
        Linux {
            clients: Clients::default(),
            transport,
            started: Instant::now(),
            disk: Disk::open().expect("cannot sync the directory"),
        }
    }
}

impl Host for Linux {
    fn now_ms(&self) -> u64 {
        self.started.elapsed().as_millis() as u64
    }

    fn random(&mut self) -> u64 {
        // Each `RandomState` has other keys, and only the first costs a system call.
        RandomState::new().build_hasher().finish()
    }

    fn say(&mut self, line: &str) {
        // `eprintln!` would make one system call for each piece of the line.
        _ = io::stderr().write_all(format!("{line}\n").as_bytes());
    }

    fn send(&mut self, to: NodeId, message: Message) {
        self.transport.send(to, &message);
    }

    fn reply(&mut self, client: ClientId, text: &str) {
        self.clients.reply(client, text);
    }

    fn read(&mut self, file: File) -> String {
        self.disk.read(file).expect("cannot read a file")
    }

    fn replace(&mut self, file: File, text: &str) {
        self.disk.replace(file, text).expect("cannot replace a file");
    }

    fn append_to_log(&mut self, text: &str) {
        self.disk.append_to_log(text).expect("cannot append to the log");
    }
}
