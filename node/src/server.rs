//! The node process: feeds its driver with datagrams and the time, and carries out its jobs.
//!
//! One thread runs the driver and the socket. The threads `wal`, `snapshots`, `identity` and `log` write the disk and
//! standard error, and `apply` applies costly entries. They wake the loop when they have a result.
//!
//! Reading order: this file, `machine.rs`, `startup.rs`; then `driver.rs`, which makes all decisions.

mod applier;
mod failure;
mod format;
mod gauge;
mod logging;
mod machine;
pub mod memory;
pub(crate) mod probe;
mod recorder;
mod replay;
mod salvage;
pub(crate) mod saver;
pub(crate) mod startup;
pub mod survivors;
mod worker;

pub use failure::Failure;
pub use format::format;
pub use logging::start as start_logging;
pub use salvage::{Salvaged, salvage};
pub use saver::{Failures, carry_out};
pub use startup::recover;

use crate::command_line::{Member, Run};
use crate::config::Cluster;
use crate::driver::departure::Departure;
use crate::driver::observed::{self, Embedder};
use crate::driver::{Driver, Settings, budget, buffers, status};
use crate::identity::DiskId;
use crate::socket::Socket;
use machine::Machine;
use mio::net::UnixStream;
use mio::{Events, Interest, Poll, Token, Waker};
use probe::{Probe, Sampler};
use quorate_client::config::Refresher;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use signal_hook::consts::{SIGHUP, SIGINT, SIGTERM, SIGXFSZ};
use std::io::{self, Read};
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::{Duration, Instant};
use tracing::{debug, info, warn};

const SOCKET: Token = Token(0);
const WAKER: Token = Token(1);
const SIGNAL: Token = Token(2);
const HANGUP: Token = Token(3);

/// Turns of the loop that take longer are logged. Peers suspect a node that does not reply for 100
/// ms.
const SLOW: Duration = Duration::from_millis(50);

/// A node, ready to run.
pub struct Server {
    poll: Poll,
    events: Events,
    socket: Socket,
    bound: SocketAddr,
    driver: Driver,
    machine: Machine,
    cluster: Cluster,
    waker: Arc<Waker>,
    sampler: Option<Sampler>,
    /// Becomes readable on SIGTERM and SIGINT.
    _signals: UnixStream,
    /// Becomes readable on SIGHUP.
    hangups: UnixStream,
}

impl Server {
    /// Reads the cluster file and the data directory, recovers the replicas, and binds the address.
    pub fn open(member: &Member, run: &Run) -> Result<Server, Failure> {
        Server::open_with(member, run, None)
    }

    /// As [`Server::open`], for a program that may read the history.
    pub fn open_with(
        member: &Member,
        run: &Run,
        history: Option<observed::History>,
    ) -> Result<Server, Failure> {
        raise_file_limit();
        let machine = |what: &'static str| move |error| Failure::Machine(what, error);
        let poll = Poll::new().map_err(machine("cannot wait for events"))?;
        let waker = Waker::new(poll.registry(), WAKER).map_err(machine("cannot make a waker"))?;
        let (_signals, hangups) = signals(&poll).map_err(machine("cannot listen to signals"))?;
        // The address is bound before the data directory is opened, so that a second start of the
        // same node changes nothing.
        let (cluster, secret, address) = startup::load(member, run.listen)?;
        let mut socket = Socket::bind(address).map_err(|error| Failure::Bind(address, error))?;
        socket.reply_from_asked_addresses(buffers::CLIENTS_MAX);
        socket.register(poll.registry(), SOCKET).map_err(machine("cannot wait for datagrams"))?;
        let (secret, waker) = (secret.as_ref(), Arc::new(waker));
        let memory_bytes = memory::limit_bytes();
        if memory_bytes < memory::SMALL_BYTES {
            memory::keep_heap_small();
        }
        let settings = Settings {
            history_bytes: history.and_then(|history| history.size_bytes),
            memory_bytes,
            loaded_bytes: budget::loaded_bytes(memory_bytes),
            ..Settings::default()
        };
        let (files, recovered) = startup::open(
            member,
            run,
            (history.is_some(), &settings),
            &cluster,
            secret,
            &mut socket,
        )?;
        let refresher = Refresher::new(&cluster, address);
        let mut machine = Machine::new(files, run.sync, refresher, socket.kernel_drops(), &waker)
            .map_err(machine("cannot start a thread"))?;
        let driver =
            Driver::new(&mut machine, &cluster, secret, recovered, settings, Instant::now());
        let boot = DiskId::starts(driver.process.boot);
        info!(node = member.id.0, cluster = cluster.name, %address, boot, "started");
        if let Some(bytes) = socket.capped_buffer_bytes() {
            info!(
                bytes,
                "the buffer of the socket is small; for large values, raise net.core.rmem_max to 4194304"
            );
        }
        let events = Events::with_capacity(64);
        Ok(Server {
            poll,
            events,
            socket,
            bound: address,
            driver,
            machine,
            cluster,
            waker,
            sampler: None,
            _signals,
            hangups,
        })
    }

    /// Runs until SIGTERM or SIGINT. Then hands over all leaderships, unless there is a second signal,
    /// and syncs and closes the log.
    pub fn run(self) -> Result<(), Failure> {
        self.serve()
    }

    fn serve(mut self) -> Result<(), Failure> {
        let disk = |error| Failure::Machine("stopped, the disk failed", error);
        let mut departure: Option<Departure> = None;
        loop {
            self.turn().map_err(disk)?;
            if self.driver.is_superseded() {
                return Err(Failure::Superseded);
            }
            let Driver { groups, process, .. } = &mut self.driver;
            if departure.as_mut().is_some_and(|it| {
                it.is_over(&mut self.machine, groups, process.embedder.as_deref())
            }) {
                break;
            }
            if self.wait()? {
                if departure.is_some() {
                    break;
                }
                self.driver.start_turn(Instant::now());
                departure = Some(Departure::start(&mut self.machine, &mut self.driver.groups));
            }
        }
        let by_us = self.driver.drops.iter().map(|(reason, count)| (reason.name(), count));
        let by_kernel = self.machine.kernel_drops.count().map(|count| (status::BY_KERNEL, count));
        for (reason, count) in by_us.chain(by_kernel).filter(|(_, count)| *count > 0) {
            info!(reason, count, "dropped");
        }
        self.machine.close().map_err(disk)?;
        info!("stopped");
        Ok(())
    }

    /// Handles the received datagrams, runs the replicas, and sends their output.
    fn turn(&mut self) -> io::Result<()> {
        let Server { socket, driver, machine, sampler, .. } = self;
        let started = Instant::now();
        driver.start_turn(started);
        socket.receive_with_time(|datagram, from, received| {
            driver.datagram(machine, datagram, from, received)
        });
        let received = started.elapsed();
        driver.act(machine)?;
        machine.set_urgent(driver.groups.is_crowded());
        let acted = started.elapsed();
        driver.transmit(Instant::now(), socket.run_max(), &mut |address, run| {
            socket.send(address, run)
        });
        machine.traffic = socket.traffic;
        sampler.iter().for_each(|sampler| sampler.serve(|| driver.sample(machine)));
        if started.elapsed() > SLOW {
            debug!(?received, ?acted, sent = ?started.elapsed(), "slow turn");
        }
        Ok(())
    }

    /// Waits for a datagram, a timer or another thread. Returns whether there was a signal to stop.
    fn wait(&mut self) -> Result<bool, Failure> {
        let until = self.driver.next_timer();
        let timeout = match self.socket.has_more() || self.driver.has_more() {
            true => Duration::ZERO,
            false => until.saturating_duration_since(Instant::now()),
        };
        match self.poll.poll(&mut self.events, Some(timeout)) {
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            polled => polled.map_err(|error| Failure::Machine("cannot wait for events", error))?,
        }
        let mut stop = false;
        for event in &self.events {
            match event.token() {
                SOCKET => self.socket.ready(),
                SIGNAL => stop = true,
                // Tools send it to make a daemon reload, and shells when their terminal closes.
                // Neither is meant to take a member out of the cluster.
                HANGUP => {
                    while self.hangups.read(&mut [0; 64]).is_ok_and(|count| count > 0) {}
                    reload(&self.cluster, &mut self.driver);
                }
                // Every turn checks the results of the other threads.
                _ => {}
            }
        }
        Ok(stop)
    }
}

impl Server {
    /// Embeds this node in a program.
    pub fn embed(&mut self, embedder: Arc<dyn Embedder>) {
        self.driver.process.embedder = Some(embedder);
    }

    /// Returns a function that causes a turn, from any thread.
    pub fn waker(&self) -> impl Fn() + Send + Sync + use<> {
        let waker = self.waker.clone();
        // The next timer causes one, too.
        move || drop(waker.wake())
    }

    /// Returns the probe for the metrics of this node. An earlier one stops working.
    pub fn probe(&mut self) -> Probe {
        let (probe, sampler) = probe::connect(
            &self.driver.process,
            &self.machine,
            &self.cluster.name,
            self.waker.clone(),
        );
        self.sampler = Some(sampler);
        probe
    }

    /// Returns the cluster, with the address of this node.
    pub fn cluster(&self) -> &Cluster {
        &self.cluster
    }

    /// Returns the address of the node's socket.
    pub fn bound(&self) -> SocketAddr {
        self.bound
    }
}

/// Reads the secrets again. After an error, the node keeps those that it has.
fn reload(cluster: &Cluster, driver: &mut Driver) {
    match cluster.reload_for_node() {
        Ok(secret) => {
            let secrets = secret.names().collect::<Vec<String>>().join(" ");
            info!(secrets, "SIGHUP: read the secrets");
            driver.replace_secret(secret);
        }
        Err(error) => warn!("SIGHUP changes nothing: {error}"),
    }
}

/// Lets this process open as many files as the system allows. Each group keeps one or two snapshots
/// open, and the usual limit is 1,024.
fn raise_file_limit() {
    let Rlimit { maximum, .. } = getrlimit(Resource::Nofile);
    // If this fails, only a node with hundreds of groups may stop later, with an error.
    let _ = setrlimit(Resource::Nofile, Rlimit { current: maximum, maximum });
}

/// Returns a stream for the signals that stop the node, and one for SIGHUP. Both wake `poll`.
fn signals(poll: &Poll) -> io::Result<(UnixStream, UnixStream)> {
    // Ignores this signal, so that a file above the limit of the process causes an error that can
    // be reported.
    signal_hook::flag::register(SIGXFSZ, Arc::<AtomicBool>::default())?;
    let listen = |signals: &[i32], token| -> io::Result<UnixStream> {
        let (receiver, sender) = std::os::unix::net::UnixStream::pair()?;
        receiver.set_nonblocking(true)?;
        for signal in signals {
            signal_hook::low_level::pipe::register(*signal, sender.try_clone()?)?;
        }
        let mut receiver = UnixStream::from_std(receiver);
        poll.registry().register(&mut receiver, token, Interest::READABLE)?;
        Ok(receiver)
    };
    Ok((listen(&[SIGTERM, SIGINT], SIGNAL)?, listen(&[SIGHUP], HANGUP)?))
}
