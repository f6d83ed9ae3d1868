//! The threads of the clients: those of the load, the background client, and the reserved clients of the probes.
//!
//! They take their operations from a [`ClientsPlan`], and write them to the recorder. Their timeouts are those of the
//! system, or else the constants below. They know nothing of the faults.

use std::io;
use std::thread::{self, Scope, ScopedJoinHandle};
use std::time::{Duration, Instant};

use quorate_client::wire::NodeId;
use quorate_harness::client::{Access, Client};
use quorate_harness::load::{
    self, Background, ClientLoad, Dispatcher, ProbeControl, Reserved, Shared,
};
use quorate_harness::service::Prober;
use quorate_harness::workloads::Generator;

use super::context::RunContext;
use crate::error::Error;
use crate::plan::{ClientsPlan, Coverage, Probes, is_pinned};
use crate::verdict::record::{CheckerPart, Fact};

/// Timeout of an operation: longer than some elections, but shorter than a fault, so that some
/// client always continues.
const TIMEOUT: Duration = Duration::from_secs(1);

/// Timeout for clients that use only one node, which is usually not the leader.
const TIMEOUT_PINNED: Duration = Duration::from_millis(250);

/// The least timeout of the background client, whose values are large.
const TIMEOUT_BACKGROUND: Duration = Duration::from_secs(5);

/// If clients take this long to start, those of the probes start before they are needed.
const SLOW_START: Duration = Duration::from_millis(500);

pub(super) struct Clients<'a> {
    plan: &'a ClientsPlan,
    start_slowly: bool,
    regular: Vec<Box<dyn Client>>,
    background: Option<Box<dyn Client>>,
}

pub(super) type ClientThread<'scope> = ScopedJoinHandle<'scope, io::Result<()>>;

impl<'a> Clients<'a> {
    pub(super) fn connect(
        context: &RunContext<'_>,
        plan: &'a ClientsPlan,
    ) -> io::Result<Clients<'a>> {
        let RunContext { load, policy, nodes, .. } = context;
        if !policy.has_client() {
            return Ok(Clients {
                plan,
                start_slowly: false,
                regular: Vec::new(),
                background: None,
            });
        }
        let ids = nodes.ids();

        let started = Instant::now();
        let mut regular = Vec::new();
        for number in 0..load.concurrency {
            let is_patient = number < plan.patient.count;
            // A patient reader follows the leader, where requests wait for a failover.
            let is_pinned = policy.has_maelstrom_nodes() || (is_pinned(number) && !is_patient);
            let turn = if policy.has_maelstrom_nodes() { number } else { number / 2 };
            let usual_timeout = if is_pinned { TIMEOUT_PINNED } else { TIMEOUT };
            let features = nodes.system().features();
            let own_timeout = if is_pinned { features.pinned_timeout } else { features.timeout };
            let mut timeout = own_timeout.unwrap_or(usual_timeout);
            if is_patient {
                timeout += plan.patient.wait;
            }
            let access =
                Access { client: number as u32, node: ids[turn % ids.len()], is_pinned, timeout };
            regular.push(context.client(&access, load.value_bytes.clone())?);
        }
        let start_slowly = started.elapsed() >= SLOW_START * regular.len() as u32;

        let mut background = None;
        if load.background_bytes_max.is_some() {
            let timeout = nodes.system().features().timeout.unwrap_or_default();
            let access = Access {
                client: plan.background_client,
                node: ids[0],
                is_pinned: false,
                timeout: timeout.max(TIMEOUT_BACKGROUND),
            };
            background = Some(context.client(&access, None)?);
        }
        Ok(Clients { plan, start_slowly, regular, background })
    }

    pub(super) fn spawn<'scope>(
        self,
        scope: &'scope Scope<'scope, '_>,
        context: &'scope RunContext<'_>,
        mut dispatcher: Option<Dispatcher>,
        shared: &'scope Shared<'_>,
        of_readers: &'scope Shared<'_>,
    ) -> io::Result<Vec<ClientThread<'scope>>>
    where
        'a: 'scope,
    {
        let Clients { plan, start_slowly, .. } = self;
        let RunContext { load, policy, recorder, sizes, .. } = context;
        let mut threads = Vec::new();
        if let Some(dispatcher) = dispatcher.take_if(|_| policy.probes == Probes::Reserved) {
            let run = move || run_reserved_clients(context, plan, start_slowly, dispatcher, shared);
            threads.push(thread::Builder::new().spawn_scoped(scope, run)?);
        }

        for (number, client) in self.regular.into_iter().enumerate() {
            let starts = plan.starts.get(number).map_or(&[][..], Vec::as_slice);
            let mut generator = plan.generators[number].clone().in_phases(
                &load.phases(),
                recorder.started(),
                starts,
            );
            if number < plan.patient.count && plan.patient.only_write {
                generator = generator.with_only_writes();
            }
            let work = ClientLoad { number, generator, starts };
            let shared = if is_pinned(number) && !policy.has_maelstrom_nodes() {
                of_readers
            } else {
                shared
            };
            let probes = dispatcher.take();
            let chase = if number == 0 { plan.patient.chase } else { None };
            let run = move || load::run_client(work, client, probes, chase, shared);
            threads.push(thread::Builder::new().spawn_scoped(scope, run)?);
        }

        if let Some(client) = self.background {
            let background = Background {
                workload: load.workload,
                seed: plan.seed,
                value_bytes_max: load.background_bytes_max.unwrap_or(0),
                values_per_second: plan.large_values_per_second,
                total_bytes_max: plan.background_total_bytes_max,
                sizes,
            };
            threads.push(
                thread::Builder::new()
                    .spawn_scoped(scope, move || background.run(client, shared))?,
            );
        }
        Ok(threads)
    }
}

/// `None` if the run has no probes.
pub(super) fn prepare_probes(
    context: &RunContext<'_>,
    plan: &ClientsPlan,
) -> Option<(Dispatcher, ProbeControl)> {
    let RunContext { load, policy, recorder, .. } = context;
    if policy.probes == Probes::None {
        return None;
    }
    let timeout_ns = probe_timeout(context).as_nanos() as u64;
    recorder.with_service(|service, _| service.set_probe_timeout(timeout_ns));
    let prober = Prober::new(&policy.probed_functions, policy.probed_places, timeout_ns);
    let generator =
        Generator::of(load.workload, plan.seed, plan.background_client as usize, load.keys, false);
    Some(Dispatcher::new(prober, generator))
}

fn probe_timeout(context: &RunContext<'_>) -> Duration {
    context.nodes.system().features().timeout.unwrap_or(TIMEOUT)
}

fn run_reserved_clients(
    context: &RunContext<'_>,
    plan: &ClientsPlan,
    start_slowly: bool,
    dispatcher: Dispatcher,
    shared: &Shared<'_>,
) -> io::Result<()> {
    let RunContext { load, policy, .. } = context;
    let connect = |position: usize, latency| {
        let access = Access {
            // They share the links of the background client.
            client: plan.background_client,
            node: NodeId(policy.client_nodes[position % policy.client_nodes.len()]),
            is_pinned: policy.has_maelstrom_nodes(),
            timeout: probe_timeout(context) + latency,
        };
        context.client(&access, load.value_bytes.clone())
    };
    let has_conditions =
        matches!(&policy.coverage, Coverage::Written { conditions, .. } if !conditions.is_empty());
    let reserved = Reserved {
        connect: &connect,
        can_roam: !policy.has_maelstrom_nodes(),
        connect_early: start_slowly || has_conditions,
        latency: policy.written_latency,
    };
    dispatcher.run(&reserved, shared)
}

pub(super) fn join(context: &RunContext<'_>, client: ClientThread<'_>) {
    let error = match client.join() {
        Ok(Ok(())) => return,
        Ok(Err(error)) => Error::io("a client's socket")(error).to_string(),
        Err(_) => String::from("it panicked; please report the message above"),
    };
    context.facts.add_once(Fact::CheckerFailed { part: CheckerPart::Client, error });
}
