//! The load phase: clients and nemesis run at the same time, while a monitor watches them.

use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::{self, Scope, ScopedJoinHandle};
use std::time::{Duration, Instant};

use quorate_client::wire::NodeId;
use quorate_harness::internal::client::{Access, Client};
use quorate_harness::internal::load;
use quorate_harness::internal::load::{
    Background, ClientLoad, Dispatcher, ProbeControl, Reserved, Shared,
};
use quorate_harness::internal::service::Prober;
use quorate_harness::internal::workloads::Generator;
use quorate_terminal::stdio;

use super::context::RunContext;
use super::disks::final_crash::DiskWatch;
use super::nemesis::Pacing;
use super::watch;
use super::watch::alarms::Alarms;
use crate::error::Error;
use crate::interrupts::Interrupts;
use crate::plan::{Probes, is_pinned};
use crate::verdict::coverage;
use crate::verdict::record::{CheckerPart, Fact, LoadRecord};

/// Timeout of an operation: longer than some elections, but shorter than a fault, so that some
/// client always continues.
const TIMEOUT: Duration = Duration::from_secs(1);

/// Timeout for clients that use only one node, which is usually not the leader.
const TIMEOUT_PINNED: Duration = Duration::from_millis(250);

/// The one writer that waits for the slow links and disks of a written schedule. The others still notice a failover soon.
const PATIENT_CLIENT: usize = 0;

/// The least timeout of the background client, whose values are large.
const TIMEOUT_BACKGROUND: Duration = Duration::from_secs(5);

/// The most bytes that the background client writes in a run, and in a seed of a search.
const BACKGROUND_BYTES: usize = 512 << 20;
const BACKGROUND_BYTES_IN_SEARCH: usize = 32 << 20;

/// Runs clients and faults until the time limit or longer, an interrupt, a failure of the system, or
/// an error of the history. The nemesis heals its faults, unless it fails.
pub(super) fn run(
    context: &RunContext<'_>,
    interrupts: &Interrupts,
    alarms: &mut Alarms,
) -> Result<LoadRecord, Error> {
    let RunContext { plan, recorder, facts, .. } = context;
    let clients = Clients::connect(context).map_err(Error::io("a client's socket"))?;
    let is_over = &AtomicBool::new(false);
    let shared = Shared {
        recorder,
        seen_values: &plan.seen_values(),
        rate_limit: &plan.rate_limit(recorder.started()),
        clients: plan.concurrency,
        // The recorded times of a replay count from the start of the history.
        started: if plan.original.starts.is_empty() { Instant::now() } else { recorder.started() },
        is_over,
    };
    let reader_rate_limit = plan.reader_rate_limit();
    let of_readers =
        Shared { rate_limit: reader_rate_limit.as_ref().unwrap_or(shared.rate_limit), ..shared };

    let disk_watch = &DiskWatch::start(context);
    let record = thread::scope(|scope| {
        let end_of_load = EndOnDrop(is_over);
        let (dispatcher, probes) = prepare_probes(context).unzip();
        let clients = clients
            .spawn(scope, context, dispatcher, &shared, &of_readers)
            .map_err(Error::io("a client's thread"))?;
        let monitor = thread::Builder::new().spawn_scoped(scope, || {
            let _end_of_load = EndOnDrop(is_over);
            watch::watch(context, interrupts, is_over, alarms, disk_watch);
            context.nodes.stop_waiting_for_calls();
        });
        let monitor = monitor.map_err(Error::io("a thread"))?;

        let mut pacing = Pacing::new(context, is_over, shared.seen_values, probes);
        let injected = pacing.run();
        drop(end_of_load);
        if let Some(commands) = context.commands {
            commands.end_load();
        }
        monitor.join().expect("the monitor does not panic");

        let crash = disk_watch.finish().map_err(Error::io("a disk"))?;
        for client in clients {
            join_client(context, client);
        }
        let restarted = context
            .restart_after_accepted_exits()
            .map_err(|error| io::Error::other(error.to_string()));
        if let Err(error) = injected.and(restarted) {
            record_nemesis_error(context, error);
        }
        recorder.load_ended();
        context.narrator.finish(recorder).iter().for_each(stdio::print_error);
        let mut record = pacing.load_record();
        record.faults.extend(crash);
        Ok::<_, Error>(record)
    })?;

    if interrupts.received() {
        facts.add(Fact::LoadInterrupted);
    }
    facts.add(Fact::LoadEnded);
    print_omissions(context, &record);
    Ok(record)
}

/// Ends the load on drop, so that waiting threads end even after an error or a panic.
struct EndOnDrop<'a>(&'a AtomicBool);

impl Drop for EndOnDrop<'_> {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Release);
    }
}

struct Clients {
    regular: Vec<Box<dyn Client>>,
    background: Option<Box<dyn Client>>,
}

type ClientThread<'scope> = ScopedJoinHandle<'scope, io::Result<()>>;

impl Clients {
    fn connect(context: &RunContext<'_>) -> io::Result<Clients> {
        let RunContext { plan, policy, nodes, .. } = context;
        if !policy.has_client {
            return Ok(Clients { regular: Vec::new(), background: None });
        }
        let ids = nodes.ids();

        let mut regular = Vec::new();
        for number in 0..plan.concurrency {
            let is_pinned = policy.pins_all_clients || is_pinned(number);
            let turn = if policy.pins_all_clients { number } else { number / 2 };
            let usual_timeout = if is_pinned { TIMEOUT_PINNED } else { TIMEOUT };
            let features = nodes.system().features();
            let own_timeout = if is_pinned { features.pinned_timeout } else { features.timeout };
            let mut timeout = own_timeout.unwrap_or(usual_timeout);
            if number == PATIENT_CLIENT {
                timeout += plan.written_latency();
            }
            let access =
                Access { client: number as u32, node: ids[turn % ids.len()], is_pinned, timeout };
            regular.push(context.client(&access, plan.value_bytes.clone())?);
        }

        let mut background = None;
        if plan.background_bytes_max.is_some() {
            let timeout = nodes.system().features().timeout.unwrap_or_default();
            let access = Access {
                client: plan.background_client(),
                node: ids[0],
                is_pinned: false,
                timeout: timeout.max(TIMEOUT_BACKGROUND),
            };
            background = Some(context.client(&access, None)?);
        }
        Ok(Clients { regular, background })
    }

    fn spawn<'scope>(
        self,
        scope: &'scope Scope<'scope, '_>,
        context: &'scope RunContext<'_>,
        mut dispatcher: Option<Dispatcher>,
        shared: &'scope Shared<'_>,
        of_readers: &'scope Shared<'_>,
    ) -> io::Result<Vec<ClientThread<'scope>>> {
        let RunContext { plan, policy, recorder, sizes, .. } = context;
        let mut threads = Vec::new();
        if let Some(dispatcher) = dispatcher.take_if(|_| policy.probes == Probes::Reserved) {
            let run = move || run_reserved_clients(context, dispatcher, shared);
            threads.push(thread::Builder::new().spawn_scoped(scope, run)?);
        }

        for (number, client) in self.regular.into_iter().enumerate() {
            let starts = plan.original.starts.get(number).map_or(&[][..], Vec::as_slice);
            let mut generator =
                plan.generator(number).in_phases(&plan.phases, recorder.started(), starts);
            // Each function must still succeed at another writer.
            if number == PATIENT_CLIENT && !plan.written_latency().is_zero() && plan.concurrency > 2
            {
                generator = generator.with_only_writes();
            }
            let load = ClientLoad { number, generator, starts };
            let shared =
                if is_pinned(number) && !policy.pins_all_clients { of_readers } else { shared };
            let probes = dispatcher.take();
            let run = move || load::run_client_with_probes(load, client, probes, shared);
            threads.push(thread::Builder::new().spawn_scoped(scope, run)?);
        }

        if let Some(client) = self.background {
            let load = Background {
                workload: plan.workload,
                seed: plan.seed,
                keys: plan.keys,
                value_bytes_max: plan.background_bytes_max.unwrap_or(0),
                values_per_second: (plan.search.as_ref())
                    .and_then(|search| search.large_values_per_second)
                    .map(f64::from),
                total_bytes_max: if plan.search.is_some() {
                    BACKGROUND_BYTES_IN_SEARCH
                } else {
                    BACKGROUND_BYTES
                },
                sizes,
            };
            threads.push(
                thread::Builder::new().spawn_scoped(scope, move || load.run(client, shared))?,
            );
        }
        Ok(threads)
    }
}

/// `None` if the run has no probes.
fn prepare_probes(context: &RunContext<'_>) -> Option<(Dispatcher, ProbeControl)> {
    let RunContext { plan, policy, recorder, .. } = context;
    if policy.probes == Probes::None {
        return None;
    }
    let timeout_ns = probe_timeout(context).as_nanos() as u64;
    recorder.with_service(|service, _| service.set_probe_timeout(timeout_ns));
    let prober = Prober::new(&policy.probed_functions, policy.probed_places, timeout_ns);
    let generator = Generator::of(
        plan.workload,
        plan.seed,
        plan.background_client() as usize,
        plan.keys,
        false,
    );
    Some(Dispatcher::new(prober, generator))
}

fn probe_timeout(context: &RunContext<'_>) -> Duration {
    context.nodes.system().features().timeout.unwrap_or(TIMEOUT)
}

fn run_reserved_clients(
    context: &RunContext<'_>,
    dispatcher: Dispatcher,
    shared: &Shared<'_>,
) -> io::Result<()> {
    let RunContext { plan, policy, .. } = context;
    let connect = |position: usize, latency| {
        let access = Access {
            // They share the links of the background client.
            client: plan.background_client(),
            node: NodeId(policy.client_nodes[position % policy.client_nodes.len()]),
            is_pinned: policy.pins_all_clients,
            timeout: probe_timeout(context) + latency,
        };
        context.client(&access, plan.value_bytes.clone())
    };
    let reserved = Reserved {
        connect: &connect,
        can_roam: !policy.pins_all_clients,
        connect_early: !policy.load.observed_lines.is_empty(),
        latency: policy.written_latency,
    };
    dispatcher.run(&reserved, shared)
}

fn record_nemesis_error(context: &RunContext<'_>, error: io::Error) {
    // A node that has exited makes the nemesis fail, too. A failed command has its own fact.
    let is_recorded = context.has_failure()
        || context.facts.any(|fact| matches!(fact, Fact::CommandFailed { .. }));
    if !is_recorded {
        let error = Error::io("the nemesis")(error).to_string();
        context.facts.add(Fact::CheckerFailed { part: CheckerPart::Nemesis, error });
    }
}

fn join_client(context: &RunContext<'_>, client: ClientThread<'_>) {
    let error = match client.join() {
        Ok(Ok(())) => return,
        Ok(Err(error)) => Error::io("a client's socket")(error).to_string(),
        Err(_) => String::from("it panicked; please report the message above"),
    };
    context.facts.add_once(Fact::CheckerFailed { part: CheckerPart::Client, error });
}

/// Prints the faults and the values that the load has left out.
fn print_omissions(context: &RunContext<'_>, record: &LoadRecord) {
    if context.policy.pace.prints_idle_kinds {
        for (kind, why) in coverage::left_out(context.policy, record) {
            stdio::print_error(format_args!("leaving out {kind} faults: {why}"));
        }
    }
    if let Some((size_bytes, why)) = context.sizes.refusal() {
        let setting = if context.plan.value_bytes.is_some() {
            "--value-size"
        } else {
            "`value_size` in the description"
        };
        stdio::print_error(format_args!(
            "checker: no value of {size_bytes} bytes or more was written ({why}); lower {setting}"
        ));
    }
}
