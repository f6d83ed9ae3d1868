//! The clients of `checker run`, while a test breaks nodes. Their history must be linearizable.
//!
//! They retry for longer than any fault lasts, so each must learn the outcome of every operation.

use std::collections::BTreeSet;
use std::io;
use std::panic;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::{self, JoinHandle};

use quorate_harness::client::{Access, Client};
use quorate_harness::load::{ClientLoad, Process, Recorder, Shared, run_client};
use quorate_harness::workloads::register::{self, REGISTER};
use quorate_harness::workloads::{Completion, Found, Generator, Operation, RateLimit, SeenValues};
use serde_json::Value as Json;

use crate::harness::shared::{Run, checker};
use crate::harness::{CLIENTS, Cluster, TIMEOUT, eventually};

/// Enough that a lost entry is probably the latest write of its key.
const KEYS: usize = 20;

/// The size of a large value, which takes many datagrams.
const LARGE_BYTES: usize = 60_000;

/// Running clients.
pub(crate) struct Load<'a> {
    cluster: &'a Cluster,
    state: Arc<State>,
    clients: Vec<JoinHandle<io::Result<()>>>,
    /// One value in this many is large.
    every: u64,
}

struct State {
    recorder: Recorder,
    seen_values: SeenValues,
    is_over: AtomicBool,
}

impl<'a> Load<'a> {
    /// Starts the clients. Few of their values are large.
    pub(crate) fn start(cluster: &'a Cluster) -> Load<'a> {
        Load::with_large_values(cluster, 50)
    }

    /// Starts the clients. One value in `every` is large.
    pub(crate) fn with_large_values(cluster: &'a Cluster, every: u64) -> Load<'a> {
        let recorder = Recorder::create(&cluster.dir.path().join("history.jsonl"));
        let (recorder, seen_values) = (recorder.expect("a file"), SeenValues::new(KEYS));
        let state = Arc::new(State { recorder, seen_values, is_over: AtomicBool::new(false) });
        let clients = (0..CLIENTS).map(|number| {
            let (state, client) = (state.clone(), client(cluster, number, every));
            thread::spawn(move || state.run(number as usize, client))
        });
        let clients = clients.collect();
        Load { cluster, state, clients, every }
    }

    /// Waits until `more` further operations are completed. Only a stall is a failure: on a busy machine and
    /// over damaged links, large values make progress slow.
    pub(crate) fn wait_for(&self, more: usize) {
        let completed = || {
            let counts = self.state.recorder.totals();
            counts.ok.sum() + counts.failed
        };
        let goal = completed() + more as u64;
        while let Some(done) = Some(completed()).filter(|done| *done < goal) {
            let what = format!("{} more operations", goal - done);
            eventually(&what, || completed() > done);
        }
    }

    /// Stops the clients, reads all keys, and checks the history and the replicas. All nodes must run.
    pub(crate) fn finish(self) {
        let Load { cluster, state, clients, every } = self;
        state.is_over.store(true, Ordering::Relaxed);
        for client in clients {
            let ended = client.join().unwrap_or_else(|found| panic::resume_unwind(found));
            ended.expect("a socket");
        }
        let recorder = &state.recorder;
        let mut reader = Process::of(CLIENTS.into(), client(cluster, 0, every), recorder);
        for key in 0..KEYS {
            reader.run(&register::read(key));
        }
        recorder.finish().expect("the history is written");
        assert_eq!(recorder.last_error(), None, "an operation without a result");
        let history = cluster.dir.path().join("history.jsonl");
        print!("{}", checker().arg("verify").arg(history).expect(0, &[]));
        assert_eq!(cluster.nodes.ended(), [], "nodes have ended");
        eventually("the replicas of each group are equal", || {
            let ids = cluster.nodes.ids().into_iter();
            let replicas = ids.map(|id| cluster.nodes.status(id)).collect::<Option<Vec<_>>>()?;
            let states = replicas.into_iter().flatten();
            let states: BTreeSet<_> =
                states.map(|one| (one.group, one.applied, one.digest)).collect();
            (states.len() == cluster.config.group_count as usize).then_some(())
        });
    }
}

impl State {
    fn run(&self, number: usize, client: Box<dyn Client>) -> io::Result<()> {
        let State { recorder, seen_values, is_over } = self;
        // Without a limit, so that there are always pending operations.
        let (rate_limit, clients, started) =
            (&RateLimit::new(0), CLIENTS as usize, recorder.started());
        let shared = Shared { recorder, rate_limit, seen_values, clients, started, is_over };
        let generator = Generator::of(&REGISTER, 1, number, KEYS, false);
        run_client(ClientLoad { number, generator, starts: &[] }, client, None, None, &shared)
    }
}

fn client(cluster: &Cluster, client: u32, every: u64) -> Box<dyn Client> {
    let node = cluster.nodes.ids()[0];
    // On links that damage a tenth of the datagrams, the largest replies take many seconds.
    let access = Access { client, node, is_pinned: false, timeout: 4 * TIMEOUT };
    let client = cluster.nodes.system().client(&access, &cluster.proxy).expect("a socket");
    Box::new(Padding { client, every })
}

/// A client that appends padding to one value in `every`. The history has the values without it.
struct Padding {
    client: Box<dyn Client>,
    every: u64,
}

impl Padding {
    /// Returns a value as it is stored. It ends with its number.
    fn padded(&self, value: &str) -> String {
        let number = value.rsplit('.').next().and_then(|number| number.parse::<u64>().ok());
        let is_large = number.is_some_and(|number| number.is_multiple_of(self.every));
        value.to_owned() + &"+".repeat(if is_large { LARGE_BYTES } else { 0 })
    }

    /// Removes the padding. A damaged value stays as it is, so that the history is invalid.
    fn plain(&self, stored: String) -> String {
        let value = stored.trim_end_matches('+');
        if self.padded(value) == stored { value.to_owned() } else { stored }
    }
}

impl Client for Padding {
    fn perform(&mut self, process: u64, operation: &Operation) -> Completion {
        let mut padded = operation.clone();
        let values = match &mut padded.argument {
            Json::Array(old_and_new) => &mut old_and_new[..],
            new => std::slice::from_mut(new),
        };
        for value in values {
            if let Json::String(text) = value {
                *text = self.padded(text);
            }
        }
        match self.client.perform(process, &padded) {
            Completion::Ok(Json::String(value)) => Completion::Ok(self.plain(value).into()),
            Completion::Mismatch(Found::Value(value)) => {
                Completion::Mismatch(Found::Value(self.plain(value)))
            }
            other => other,
        }
    }

    fn reconnect(&mut self) -> io::Result<()> {
        self.client.reconnect()
    }
}
