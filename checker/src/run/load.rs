//! The load phase: clients and nemesis run at the same time until the time limit.

use std::io;
use std::process::ExitStatus;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use quorate_client::wire::NodeId;

use super::context::RunContext;
use super::early::EarlyCheck;
use super::overload::Overload;
use super::pacing::{Pacing, Progress};
use crate::client::{Access, Client};
use crate::error::Error;
use crate::interrupts::Interrupts;
use crate::load::{self, Background, ClientLoad, Shared};
use crate::output::StatusLine;
use crate::output::status_line::state;
use crate::plan::settings::is_pinned;
use crate::stdio;
use crate::verdict::client_mistakes::spoil_history;
use crate::verdict::coverage::Remedy;
use crate::verdict::outcome::LoadResults;
use crate::workloads::RateLimit;

/// Timeout of an operation: longer than some elections, but shorter than a fault, so that some
/// client always continues.
const TIMEOUT: Duration = Duration::from_secs(1);

/// Timeout for clients that use only one node, which is usually not the leader.
const TIMEOUT_PINNED: Duration = Duration::from_millis(250);

/// The least timeout of the background client, whose values are large.
const TIMEOUT_BACKGROUND: Duration = Duration::from_secs(5);

/// Interval at which the state of a run is printed if there is no terminal.
const PRINT: Duration = Duration::from_secs(60);

/// Interval at which the state of the run is checked.
const LOOK: Duration = Duration::from_millis(50);

/// Runs clients and faults until the time limit or longer, an interrupt, the unexpected
/// end of a node, or an error of the history. The nemesis heals its faults, unless it fails.
pub(crate) fn run(context: &RunContext<'_>, interrupts: &Interrupts) -> Result<LoadResults, Error> {
    let RunContext { settings, recorder, .. } = context;
    let clients = clients(context).map_err(Error::io("a client's socket"))?;
    let background = background(context).transpose().map_err(Error::io("a client's socket"))?;
    let (started, progress, demands) = (Instant::now(), Progress::default(), settings.demands());
    let (is_over, phases) = (&progress.is_over, &settings.phases);
    let rate_limit = match settings.as_maelstrom {
        Some(own) => RateLimit::staggered(own.rate, settings.seed),
        None => RateLimit::new(settings.rate).in_phases(phases, recorder.started()),
    };
    let seen_values = settings.seen_values();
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
        let background = background.map(|(load, client)| {
            let shared = &shared;
            thread::Builder::new().spawn_scoped(scope, move || load.run(client, shared))
        });
        let clients = clients.chain(background).collect::<io::Result<Vec<_>>>();
        let clients = clients.map_err(Error::io("a client's thread"))?;
        let monitor = thread::Builder::new().spawn_scoped(scope, || {
            let _until_dropped = UntilDropped(is_over);
            let mut overload = Overload::default();
            let ended = watch(context, interrupts, started, &progress, &mut overload);
            context.nodes.stop_aiming();
            (ended, overload)
        });
        let monitor = monitor.map_err(Error::io("a thread"))?;
        let mut pacing = Pacing::new(context, &progress, &demands);
        let injected = pacing.run();
        drop(until_dropped);
        let (ended, overload) = monitor.join().expect("the monitor does not panic");
        let mut failures = Vec::from_iter(pacing.stall.take());
        // If a node ended unexpectedly, the nemesis may have failed because of that. Report only
        // the node.
        if let Some(error) = injected.err().filter(|_| ended.is_empty()) {
            let error = Error::io("the nemesis")(error);
            let why =
                context.nodes.failed_command().unwrap_or(format!("the checker failed: {error}"));
            failures.push(format!("the load ended early, because {why}"));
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
        if let Some((size_bytes, why)) = context.sizes.refusal() {
            let remedy = if settings.value_bytes.is_some() {
                "--value-size"
            } else {
                "`value_size` in the description"
            };
            stdio::print_error(format_args!(
                "checker: no value of {size_bytes} bytes or more was written ({why}); lower {remedy}"
            ));
        }
        let mut gaps = demands.gaps(&evidence);
        if let Some((_, cause)) = context.nodes.given_up().first() {
            // The run has shown what this kind does, but perhaps not what the others do.
            gaps.retain(
                |gap| matches!(gap.remedy, Remedy::Inject(request) if request.kind != *cause),
            );
        }
        if context.nodes.system().breach().is_some() {
            gaps.clear();
        }
        Ok(LoadResults {
            gaps,
            overload: overload.sentence(thread::available_parallelism().map_or(1, usize::from)),
            is_violated: progress.is_violated.load(Ordering::Relaxed),
            failures,
            unwritten: context.keys_to_write(),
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
    let RunContext { settings, nodes, .. } = context;
    let ids = nodes.ids();
    let client = |client: usize| {
        // In Maelstrom, the clients go to the nodes in turn, and each stays at its node.
        let (is_pinned, turn) = match settings.workload.is_of_maelstrom() {
            true => (true, client),
            false => (is_pinned(client), client / 2),
        };
        let timeout = if is_pinned { TIMEOUT_PINNED } else { TIMEOUT };
        let timeout = nodes.system().operation_timeout(is_pinned).unwrap_or(timeout);
        let node = ids[turn % ids.len()];
        let access = Access { client: client as u32, node, is_pinned, timeout };
        context.client(&access, settings.value_bytes.clone())
    };
    (0..settings.concurrency).map(client).collect()
}

fn background<'a>(
    context: &RunContext<'a>,
) -> Option<io::Result<(Background<'a>, Box<dyn Client>)>> {
    let RunContext { settings, nodes, sizes, .. } = *context;
    let (workload, seed, keys) = (settings.workload, settings.seed, settings.keys);
    let load =
        Background { workload, seed, keys, value_bytes_max: settings.background_bytes_max?, sizes };
    let timeout =
        nodes.system().operation_timeout(false).unwrap_or_default().max(TIMEOUT_BACKGROUND);
    let access = Access {
        client: settings.background_client(),
        node: nodes.ids()[0],
        is_pinned: false,
        timeout,
    };
    Some(context.client(&access, None).map(|client| (load, client)))
}

/// Monitors the load until its end. Returns nodes that ended unexpectedly. Reports the first
/// violation, and freezes the nodes if the plan requests it.
fn watch(
    context: &RunContext<'_>,
    interrupts: &Interrupts,
    started: Instant,
    progress: &Progress,
    overload: &mut Overload,
) -> Vec<(NodeId, ExitStatus)> {
    let line = StatusLine::new(context.settings.time_limit());
    let (mut first, mut printed) = (None, started);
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
        let has_lost_node = !ended.is_empty()
            || !context.nodes.given_up().is_empty()
            || context.nodes.system().breach().is_some();
        if has_lost_node || interrupts.received() || is_over || is_lost || is_decided {
            line.clear();
            return ended;
        }
        line.show(started.elapsed(), || state(context.recorder, first.as_deref()));
        if !line.is_seen() && context.settings.deterministic.is_none() && printed.elapsed() >= PRINT
        {
            printed = Instant::now();
            let state = state(context.recorder, first.as_deref());
            stdio::print_error(format_args!("{} s · {state}", started.elapsed().as_secs()));
        }
        overload.sample();
        context.nodes.watch_starts();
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
