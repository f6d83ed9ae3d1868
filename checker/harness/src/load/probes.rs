//! Sends the probes that the [`Prober`] chooses: through reserved clients, or between the operations of the only
//! client of a run. Probes are a part of the history, and are checked like all other operations.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::mem;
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
    /// Whether all connect at the start, so that no probe waits for a client program.
    pub connect_early: bool,
    /// The most that slow links and disks may add to an operation. For those faults, each client has a second connection.
    pub latency: Duration,
}

enum Message {
    Demand(Option<Demand>, Vec<u16>),
    Finished { client: usize, number: u64, sent_ns: u64, is_served: bool },
    End,
}

struct Job {
    client: usize,
    /// See [`Prober::latest`].
    number: u64,
    operations: Vec<Operation>,
    /// Whether slow links or disks are active.
    is_slowed: bool,
    stopped: Vec<u16>,
}

impl Job {
    /// Stops at the first operation that fails, and returns the message for the dispatcher.
    fn perform(
        &self,
        session: &mut Session<'_>,
        processes: &mut Processes,
        shared: &Shared<'_>,
    ) -> io::Result<Message> {
        session.leave(&self.stopped)?;
        session.prepare();
        let sent_ns = shared.recorder.now_ns();
        // To connect may have taken a whole timeout.
        let mut is_served = !shared.is_over.load(Ordering::Relaxed);
        for operation in &self.operations {
            is_served = is_served && session.perform(processes, operation, shared)?;
        }
        Ok(Message::Finished { client: self.client, number: self.number, sent_ns, is_served })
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
            let mut threads = Vec::new();
            let results = self.sender.clone();
            let mut start = |client: usize, is_early: bool| {
                let (queue, jobs) = mpsc::channel();
                let results = results.clone();
                let work = move || work(client, is_early, jobs, results, reserved, shared);
                threads.push(thread::Builder::new().spawn_scoped(scope, work)?);
                Ok::<Sender<Job>, io::Error>(queue)
            };
            let mut queues = BTreeMap::new();
            if reserved.connect_early {
                for client in 0..PROBE_CLIENTS {
                    queues.insert(client, start(client, true)?);
                }
            }

            let mut openings = self.openings(reserved, shared);
            while let Some(job) = openings.pop().or_else(|| self.next_job(None, shared)) {
                let queue = match queues.entry(job.client) {
                    Entry::Occupied(entry) => entry.into_mut(),
                    Entry::Vacant(entry) => entry.insert(start(job.client, false)?),
                };
                // A client that has failed stays busy, and its thread returns the error.
                let _ = queue.send(job);
            }
            drop(queues);
            threads
                .into_iter()
                .try_for_each(|thread| thread.join().expect("a client does not panic"))
        })
    }

    /// One write for each client, ahead of slow links and disks. A first write may have to find the leader and to open
    /// a session, and an expectation would count those round trips as an outage.
    fn openings(&mut self, reserved: &Reserved<'_>, shared: &Shared<'_>) -> Vec<Job> {
        if !reserved.connect_early || reserved.latency.is_zero() {
            return Vec::new();
        }
        let seen_values = shared.seen_values;
        let probe = self.prober.first_write(&|place| self.generator.key_in_use(place, seen_values));
        let job_of = |client| Job {
            client,
            number: 0,
            operations: self.generator.probe(probe, client, seen_values),
            is_slowed: true,
            stopped: Vec::new(),
        };
        mem::take(&mut self.free).into_iter().map(job_of).collect()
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
            self.handle(job.perform(session, processes, shared)?, shared);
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
                Ok(Job {
                    client,
                    number: self.prober.latest(),
                    operations,
                    is_slowed: demand.latency_ns > 0,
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
            Message::Finished { client, number, sent_ns, is_served } => {
                self.prober.delay(number, sent_ns);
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
    is_early: bool,
    jobs: Receiver<Job>,
    results: Sender<Message>,
    reserved: &Reserved<'_>,
    shared: &Shared<'_>,
) -> io::Result<()> {
    let connect = |position, is_slowed| {
        let latency = if is_slowed { reserved.latency } else { Duration::ZERO };
        Ok::<_, io::Error>(Session::new((reserved.connect)(position, latency)?, shared.recorder))
    };
    let mut processes = processes_of(client);
    let mut position = client;
    let mut first = connect(position, false)?;
    if is_early {
        first.prepare();
    }
    let mut sessions = BTreeMap::from([(false, first)]);
    let mut was_slowed = false;

    for job in jobs {
        if job.is_slowed != was_slowed || !sessions.contains_key(&job.is_slowed) {
            processes.retire();
        }
        was_slowed = job.is_slowed;
        let session = match sessions.entry(job.is_slowed) {
            Entry::Occupied(entry) => entry.into_mut(),
            Entry::Vacant(entry) => entry.insert(connect(position, job.is_slowed)?),
        };
        let finished = job.perform(session, &mut processes, shared)?;
        if matches!(finished, Message::Finished { is_served: false, .. }) && !reserved.can_roam {
            position += 1;
            sessions.remove(&job.is_slowed);
        }
        let _ = results.send(finished);
    }
    Ok(())
}
