//! The load phase: clients and nemesis run at the same time until the time limit.

use std::io;
use std::process::ExitStatus;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use quorate_client::wire::NodeId;

use super::client_mistakes::spoil_history;
use super::context::RunContext;
use super::early::EarlyCheck;
use super::outcome::LoadResults;
use super::pacing::{Pacing, Progress};
use super::settings::is_pinned;
use super::status_line::state;
use super::{Error, Interrupts, StatusLine};
use crate::client::{Access, Client};
use crate::load::{self, ClientLoad, Shared};
use crate::stdio;
use crate::workloads::{RateLimit, SeenValues};

/// Timeout of an operation: longer than some elections, but shorter than a fault, so that some
/// client always continues.
const TIMEOUT: Duration = Duration::from_secs(1);

/// Timeout for clients that use only one node, which is usually not the leader.
const TIMEOUT_PINNED: Duration = Duration::from_millis(250);

/// Interval at which the state of the run is checked.
const LOOK: Duration = Duration::from_millis(50);

/// Runs clients and faults until the time limit or longer, an interrupt, the unexpected
/// end of a node, or an error of the history. The nemesis heals its faults, unless it fails.
pub(super) fn run(context: &RunContext<'_>, interrupts: &Interrupts) -> Result<LoadResults, Error> {
    let RunContext { settings, recorder, .. } = context;
    let clients = clients(context).map_err(Error::io("a client's socket"))?;
    let (started, progress, demands) = (Instant::now(), Progress::default(), settings.demands());
    let (is_over, phases) = (&progress.is_over, &settings.phases);
    let rate_limit = RateLimit::new(settings.rate).in_phases(phases, recorder.started());
    let seen_values = SeenValues::new(settings.keys);
    let shared = Shared {
        recorder,
        rate_limit: &rate_limit,
        seen_values: &seen_values,
        clients: settings.concurrency,
        started,
        is_over,
    };
    thread::scope(|scope| {
        let until_dropped = UntilDropped(is_over);
        let clients = clients.into_iter().enumerate().map(|(number, client)| {
            let starts = settings.starts.get(number).map_or(&[][..], Vec::as_slice);
            let generator =
                settings.generator(number).in_phases(phases, recorder.started(), starts);
            let load = ClientLoad { number, generator, starts };
            let shared = &shared;
            let run = move || load::run_client(load, client, shared);
            thread::Builder::new().spawn_scoped(scope, run)
        });
        let clients = clients.collect::<io::Result<Vec<_>>>();
        let clients = clients.map_err(Error::io("a client's thread"))?;
        let monitor = thread::Builder::new().spawn_scoped(scope, || {
            let _until_dropped = UntilDropped(is_over);
            watch(context, interrupts, started, &progress)
        });
        let monitor = monitor.map_err(Error::io("a thread"))?;
        let mut pacing = Pacing::new(context, &progress, &demands);
        let injected = pacing.run();
        drop(until_dropped);
        let ended = monitor.join().expect("the monitor does not panic");
        let mut failures = Vec::from_iter(pacing.stall.take());
        // If a node ended unexpectedly, the nemesis may have failed because of that. Report only
        // the node.
        if let Some(error) = injected.err().filter(|_| ended.is_empty()) {
            let error = Error::io("the nemesis")(error);
            failures.push(format!("the load ended early, because the checker failed: {error}"));
        }
        let errors = clients.into_iter().filter_map(|client| match client.join() {
            Ok(done) => Some(Error::io("a client's socket")(done.err()?).to_string()),
            Err(_) => Some(String::from("it panicked; please report the message above")),
        });
        failures.extend(errors.last().map(|why| format!("a client of the checker failed: {why}")));
        recorder.load_ended();
        let evidence = pacing.evidence();
        for (kind, why) in demands.left_out(&evidence) {
            stdio::print_error(format_args!("leaving out {kind} faults: {why}"));
        }
        Ok(LoadResults {
            gaps: demands.gaps(&evidence),
            failures,
            unwritten: recorder.keys_to_write(settings.keys),
            ended,
            is_interrupted: interrupts.received(),
            is_extended: pacing.is_extended,
        })
    })
}

/// Ends the load on drop, so that waiting threads end even after an error or a panic.
struct UntilDropped<'a>(&'a AtomicBool);

impl Drop for UntilDropped<'_> {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Release);
    }
}

/// Creates the clients of a run. Every second client uses only one node.
fn clients(context: &RunContext<'_>) -> io::Result<Vec<Box<dyn Client>>> {
    let RunContext { settings, nodes, proxy, .. } = context;
    let ids = nodes.ids();
    let client = |client: usize| {
        let is_pinned = is_pinned(client);
        let timeout = if is_pinned { TIMEOUT_PINNED } else { TIMEOUT };
        let timeout = nodes.system().operation_timeout(is_pinned).unwrap_or(timeout);
        let node = ids[client / 2 % ids.len()];
        let access = Access { client: client as u32, node, is_pinned, timeout };
        nodes.system().client(&access, proxy)
    };
    (0..settings.concurrency).map(client).collect()
}

/// Monitors the load until its end. Returns nodes that ended unexpectedly. Reports the first
/// violation, and freezes the nodes if the plan requests it.
fn watch(
    context: &RunContext<'_>,
    interrupts: &Interrupts,
    started: Instant,
    progress: &Progress,
) -> Vec<(NodeId, ExitStatus)> {
    let line = StatusLine::new(context.settings.time_limit());
    let mut first = None;
    let mut early = EarlyCheck::new(context.history.to_path_buf(), context.settings.checking());
    loop {
        // Read before `ended`, which must contain a node that has ended just before the load.
        let is_over = progress.is_over.load(Ordering::Acquire);
        let ended = context.nodes.ended();
        let is_lost = context.recorder.has_failed();
        // An active fault may still reveal more, such as the loss of the writes that a read missed.
        let is_decided = first.is_some()
            && context.settings.ends_at_violation
            && context.recorder.active_faults().is_empty();
        if !ended.is_empty() || interrupts.received() || is_over || is_lost || is_decided {
            line.clear();
            return ended;
        }
        line.show(started.elapsed(), || state(context.recorder, first.as_deref()));
        thread::sleep(LOOK);
        if first.is_some() {
            continue;
        }
        let is_trusted = || !spoil_history(&context.nodes.system().client_mistakes());
        first = early.poll(context.recorder).filter(|_| is_trusted());
        let Some(first) = &first else { continue };
        progress.is_violated.store(true, Ordering::Relaxed);
        if context.settings.stop_at_first {
            context.nodes.freeze();
            context.recorder.note("all nodes are frozen");
            line.clear();
            stdio::print_error(format_args!("checker: invalid, nodes are frozen: {first}"));
            return ended;
        }
        if !line.is_seen() {
            let ends = context.settings.ends_at_violation;
            let next = if ends { "the load ends" } else { "the run continues" };
            stdio::print_error(format_args!("checker: invalid, {next}: {first}"));
        }
    }
}
