//! A small Raft key-value store with bugs that can be switched on, to measure how many of them the
//! checker finds. Without a bug, the store is meant to be correct.
//!
//! ```text
//! cargo build --release -p checker --bins --examples
//! target/release/checker run scripts/calibration/raft.toml --set bug=early-read
//! ```
//! `scripts/calibration/raft-bugs.tsv` has the source of each bug. Every node serves clients, in
//! the protocol of Redis, and has one thread. Any error of the disk ends the process.
//!
//! System calls, including those that read the clock, dominate the cost of a deterministic run. So
//! the store makes few of them.

use std::collections::VecDeque;
use std::io;
use std::net::SocketAddr;
use std::process::ExitCode;
use std::time::Duration;

use clap::Parser;
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::io::Errno;

mod bugs;
mod clients;
mod disk;
mod host;
mod linux;
mod log;
mod message;
mod options;
mod raft;
mod record;
mod redis;
mod state_machine;
#[cfg(test)]
mod tests;
mod transport;

use bugs::Bug;
use clients::Event;
use host::Host;
use linux::Linux;
use message::Message;
use options::{Options, TransportKind};
use raft::{Config, Raft};
use transport::{Tcp, Transport, Udp};

const PEER_PORT: u16 = 7000;
const CLIENT_PORT: u16 = 6379;

fn main() -> ExitCode {
    let options = Options::parse();
    if options.list_bugs {
        for bug in Bug::all() {
            println!("{bug}");
        }
        return ExitCode::SUCCESS;
    }

    let Err(error) = run(&options);
    eprintln!("raft-store: {error}");
    ExitCode::FAILURE
}

/// Runs a node until a socket fails.
fn run(options: &Options) -> io::Result<!> {
    let me = options.position();
    let nodes = options.addresses.len();
    let peers = options.addresses.iter().map(|ip| SocketAddr::new(*ip, PEER_PORT)).collect();
    let transport: Box<dyn Transport> = match options.transport {
        TransportKind::Udp => Box::new(Udp::bind(me, peers)?),
        TransportKind::Tcp => Box::new(Tcp::bind(me, peers)?),
    };

    let config = Config { me, nodes, bug: options.bug, logs_bug: options.tell };
    let mut raft = Raft::start(Linux::new(transport), config);
    raft.host.clients.listen(SocketAddr::new(options.addresses[me], CLIENT_PORT))?;

    // Each step handles at most one message, even if the transport delivers several at once.
    let mut inbox = VecDeque::new();
    loop {
        raft.step();
        if inbox.is_empty() {
            wait_for_input(&mut raft, &mut inbox)?;
        }
        if let Some(message) = inbox.pop_front() {
            raft.receive(message);
        }
    }
}

/// Waits for a socket or the timer. Passes on the requests of clients, and adds the messages of
/// peers to `inbox`.
fn wait_for_input(raft: &mut Raft<Linux>, inbox: &mut VecDeque<Message>) -> io::Result<()> {
    let timeout = Duration::from_millis(raft.timer_ms().saturating_sub(raft.host.now_ms()));
    let timeout = Timespec::try_from(timeout).expect("the timeouts of Raft are short");

    let mut sockets = raft.host.clients.sockets();
    let client_sockets = sockets.len();
    sockets.extend(raft.host.transport.sockets());
    match poll(&mut sockets, Some(&timeout)) {
        Ok(_) => {}
        Err(Errno::INTR) => return Ok(()),
        Err(error) => return Err(error.into()),
    }
    let readiness: Vec<PollFlags> = sockets.iter().map(PollFd::revents).collect();
    let (of_clients, of_peers) = readiness.split_at(client_sockets);

    let leads = raft.leads();
    for event in raft.host.clients.serve(of_clients, leads) {
        match event {
            Event::Request { client, text } => raft.request(client, text),
            Event::Closed { client } => raft.forget(client),
        }
    }
    inbox.extend(raft.host.transport.receive(of_peers));
    Ok(())
}
