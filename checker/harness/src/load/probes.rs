//! Sends the probes that the [`Prober`] chooses: through reserved clients, or between the operations of the only
//! client of a run. Probes are a part of the history, and are checked like all other operations.

use std::collections::BTreeSet;
use std::io;
use std::sync::atomic::Ordering;
use std::sync::mpsc::{self, Receiver, Sender};
use std::thread;
use std::time::{Duration, Instant};

use super::session::{Processes, Session};
use super::{AUDIT_PROCESSES, Shared};
use crate::client::Client;
use crate::service::{Demand, NextProbe, PROBE_CLIENTS, Prober};
use crate::workloads::{Generator, Operation};

/// The first process number of probes. The background client has lower numbers, and audits have higher numbers.
pub const PROBE_PROCESSES: u64 = 920_000_000;

/// Sends the demand for probes to the [`Dispatcher`]. The probes end when it is dropped.
pub struct ProbeControl(Sender<Message>);

/// Hands each probe to a client when it is due.
pub struct Dispatcher {
    messages: Receiver<Message>,
    sender: Sender<Message>,
    prober: Prober,
    generator: Generator,
    demand: Option<Demand>,
    /// The clients that can take a probe.
    free: BTreeSet<usize>,
    /// The nodes that are down or paused.
    stopped: Vec<u16>,
    is_over: bool,
}

/// The clients that are reserved for probes.
pub struct Reserved<'a> {
    /// Creates a client that starts at the node with this position, and waits this much longer than usual.
    pub connect: &'a (dyn Fn(usize, Duration) -> io::Result<Box<dyn Client>> + Sync),
    /// Whether a client moves to the next node by itself after a failure.
    pub can_roam: bool,
    /// Whether all connect at the start, so that no expectation waits for a client program.
    pub connect_early: bool,
}

enum Message {
    Demand(Option<Demand>, Vec<u16>),
    Finished { client: usize, number: u64, is_served: bool },
    End,
}

struct Job {
    client: usize,
    /// See [`Prober::latest`].
    number: u64,
    operations: Vec<Operation>,
    latency: Duration,
    stopped: Vec<u16>,
}

impl Job {
    /// Stops at the first operation that fails. Returns whether all have succeeded.
    fn perform(
        &self,
        session: &mut Session<'_>,
        processes: &mut Processes,
        shared: &Shared<'_>,
    ) -> io::Result<bool> {
        for operation in &self.operations {
            if !session.perform(processes, operation, shared)? {
                return Ok(false);
            }
        }
        Ok(true)
    }
}

impl ProbeControl {
    /// Replaces the demand; `None` pauses the probes. `stopped`: the nodes that are down or paused. A probe there
    /// would only measure its own timeout.
    pub fn demand(&self, demand: Option<Demand>, stopped: Vec<u16>) {
        // After an error of a client, the dispatcher is gone, and the run reports that error.
        let _ = self.0.send(Message::Demand(demand, stopped));
    }
}

impl Drop for ProbeControl {
    fn drop(&mut self) {
        let _ = self.0.send(Message::End);
    }
}

impl Dispatcher {
    /// `generator`: one that no client of the load has.
    pub fn new(prober: Prober, generator: Generator) -> (Dispatcher, ProbeControl) {
        let (sender, messages) = mpsc::channel();
        let control = ProbeControl(sender.clone());
        let free = BTreeSet::from([0]);
        let generator = generator.with_only_writes();
        (
            Dispatcher {
                messages,
                sender,
                prober,
                generator,
                demand: None,
                stopped: Vec::new(),
                free,
                is_over: false,
            },
            control,
        )
    }

    /// Sends probes until the load is over. Fails if no thread or socket can be created.
    pub fn run(mut self, reserved: &Reserved<'_>, shared: &Shared<'_>) -> io::Result<()> {
        self.free.extend(0..PROBE_CLIENTS);
        thread::scope(|scope| {
            let mut queues: Vec<Sender<Job>> = Vec::new();
            let mut threads = Vec::new();
            let mut needed = if reserved.connect_early { PROBE_CLIENTS } else { 0 };
            let mut job: Option<Job> = None;
            loop {
                for client in queues.len()..needed {
                    let (queue, jobs) = mpsc::channel();
                    let results = self.sender.clone();
                    let work = move || work(client, jobs, results, reserved, shared);
                    threads.push(thread::Builder::new().spawn_scoped(scope, work)?);
                    queues.push(queue);
                }
                if let Some(job) = job {
                    // A client that has failed stays busy, and its thread returns the error.
                    let _ = queues[job.client].send(job);
                }
                job = self.next_job(None, shared);
                let Some(job) = &job else { break };
                needed = job.client + 1;
            }
            drop(queues);
            threads
                .into_iter()
                .try_for_each(|thread| thread.join().expect("a client does not panic"))
        })
    }

    /// Sends probes through a client of the load until `until`, and at least one if one is due.
    pub(super) fn borrow(
        &mut self,
        session: &mut Session<'_>,
        processes: &mut Processes,
        until: Instant,
        shared: &Shared<'_>,
    ) -> io::Result<()> {
        while let Some(job) = self.next_job(Some(until), shared) {
            session.leave(&job.stopped)?;
            let is_served = job.perform(session, processes, shared)?;
            let Job { client, number, .. } = job;
            self.handle(Message::Finished { client, number, is_served }, shared);
            if Instant::now() >= until {
                break;
            }
        }
        Ok(())
    }

    /// Waits for the next probe. `None` at `until`, and at the end of the load.
    fn next_job(&mut self, until: Option<Instant>, shared: &Shared<'_>) -> Option<Job> {
        loop {
            while let Ok(message) = self.messages.try_recv() {
                self.handle(message, shared);
            }
            if self.is_over || shared.is_over.load(Ordering::Relaxed) {
                return None;
            }
            let due = match self.decide(shared) {
                Ok(job) => return Some(job),
                Err(due) => due,
            };
            if until.is_some_and(|until| until <= Instant::now()) {
                return None;
            }

            let message = match due.into_iter().chain(until).min() {
                Some(time) => {
                    self.messages.recv_timeout(time.saturating_duration_since(Instant::now())).ok()
                }
                None => self.messages.recv().ok(),
            };
            if let Some(message) = message {
                self.handle(message, shared);
            }
        }
    }

    /// Returns the probe that is due, or else the time for the next decision, if no message must come first.
    fn decide(&mut self, shared: &Shared<'_>) -> Result<Job, Option<Instant>> {
        let Shared { recorder, seen_values, .. } = *shared;
        let Some(demand) = self.demand else { return Err(None) };
        if self.free.is_empty() {
            return Err(None);
        }
        let key_at = |place| self.generator.key_in_use(place, seen_values);
        match recorder
            .with_service(|service, now_ns| self.prober.next(service, &demand, &key_at, now_ns))
        {
            NextProbe::Send(probe) => {
                let client = probe.choose_client(self.free.iter().copied()).expect("one is free");
                self.free.remove(&client);
                let operations = self.generator.probe(probe, client, seen_values);
                let latency = Duration::from_nanos(demand.latency_ns);
                Ok(Job {
                    client,
                    number: self.prober.latest(),
                    operations,
                    latency,
                    stopped: self.stopped.clone(),
                })
            }
            NextProbe::WaitUntil(time_ns) => {
                Err(Some(recorder.started() + Duration::from_nanos(time_ns)))
            }
            NextProbe::Done => {
                self.demand = None;
                Err(None)
            }
        }
    }

    fn handle(&mut self, message: Message, shared: &Shared<'_>) {
        match message {
            Message::Demand(demand, stopped) => {
                self.demand = demand;
                self.stopped = stopped;
            }
            Message::Finished { client, number, is_served } => {
                self.prober.finish(number, is_served, shared.recorder.now_ns());
                self.free.insert(client);
            }
            Message::End => self.is_over = true,
        }
    }
}

/// The position of the client of a process among those that send probes; `None` for any other process.
pub fn probe_client(process: u64) -> Option<u64> {
    (PROBE_PROCESSES..AUDIT_PROCESSES)
        .contains(&process)
        .then(|| (process - PROBE_PROCESSES) % PROBE_CLIENTS as u64)
}

/// The processes of the client with this position among those that send probes.
pub(super) fn processes_of(client: usize) -> Processes {
    Processes::new(PROBE_PROCESSES + client as u64, PROBE_CLIENTS as u64)
}

/// The thread of one reserved client. A client program ends with the thread that has started it.
fn work(
    client: usize,
    jobs: Receiver<Job>,
    results: Sender<Message>,
    reserved: &Reserved<'_>,
    shared: &Shared<'_>,
) -> io::Result<()> {
    let connect = |position, latency| {
        let session = Session::new((reserved.connect)(position, latency)?, shared.recorder);
        Ok::<_, io::Error>((session, latency))
    };
    let mut processes = processes_of(client);
    let mut position = client;
    let mut connected = Some(connect(position, Duration::ZERO)?);

    for job in jobs {
        let (session, _) = match &mut connected {
            Some(open) if open.1 == job.latency => open,
            _ => {
                processes.retire();
                connected.insert(connect(position, job.latency)?)
            }
        };
        session.leave(&job.stopped)?;
        // To connect may have taken a whole timeout.
        if shared.is_over.load(Ordering::Relaxed) {
            break;
        }
        let is_served = job.perform(session, &mut processes, shared)?;
        if !is_served && !reserved.can_roam {
            position += 1;
            connected = None;
        }
        let _ = results.send(Message::Finished { client, number: job.number, is_served });
    }
    Ok(())
}
