//! Performs a run in this process, from the start of the nodes to its record.

use std::fs::File;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::{Duration, SystemTime};

use quorate_lab::internal::budget::Meter;

use super::alarms::Alarms;
use super::assertions::add_to_record;
use super::context::RunContext;
use super::facts::Facts;
use super::observer::Observer;
use super::test_commands::CommandRunner;
use super::{FailedRun, budgets, disks, final_checks, load, seccomp};
use crate::assertions::Assertions;
use crate::described::COMMANDS_LOG;
use crate::error::Error;
use crate::interrupts::Interrupts;
use crate::load::Recorder;
use crate::nodes::clocks::Library;
use crate::nodes::subject::Site;
use crate::nodes::{self, Nodes};
use crate::plan::Policy;
use crate::proxy::Proxy;
use crate::stdio;
use crate::storage::{RunDir, Settings};
use crate::verdict::BAD_ARGUMENTS;
use crate::verdict::record::{CheckerPart, Fact, RunRecord};

/// How long a fault waits at most for a rare call to a disk.
const CALL_TIMEOUT_MAX: Duration = Duration::from_secs(8);

/// The same for a single node without a time limit, where the disk is all that there is to test.
const CALL_TIMEOUT_ALONE: Duration = Duration::from_secs(20);

/// The same in a search, whose later seeds can try again.
const CALL_TIMEOUT_ALONE_IN_SEARCH: Duration = Duration::from_secs(4);

/// Running nodes with their network. They end on drop.
pub(crate) struct Cluster {
    pub nodes: Nodes,
    proxy: Proxy,
}

/// Starts the nodes, and runs the load and the final checks. `clocks`: sets the clocks of the nodes.
/// `is_latest`: whether to link `latest` to `dir`.
pub(super) fn perform(
    settings: &mut Settings,
    dir: &RunDir,
    clocks: Option<Library>,
    interrupts: &Interrupts,
    is_latest: bool,
) -> Result<(RunRecord, Cluster), FailedRun> {
    let meter = &budgets::meter(settings, dir);
    let assertions =
        &Assertions::new(&dir.nodes(), meter.clone()).map_err(Error::io("the store"))?;
    let installed = install(settings, dir, meter, assertions, clocks, is_latest);
    let cluster = budgets::check_start(meter, installed)?;
    let nodes = &cluster.nodes;
    let profile = settings.profile();
    let policy = Policy::of(settings);
    let is_cancelled = |_, _: &str| interrupts.received() || meter.exceeded().is_some();
    let start = || {
        nodes.start_all_or_cancel(&is_cancelled).map_err(|error| match error {
            // As at the first contact with a running cluster.
            nodes::Error::InitFailed(why) if policy.has_outside_faults => {
                Error::WithCode(BAD_ARGUMENTS, why)
            }
            error => Error::Cluster(error),
        })
    };
    let started = budgets::enforce(meter, assertions, nodes, start);
    if let Err(error) = budgets::check_start(meter, started) {
        return record_failed_start(error, assertions, dir).map(|record| (record, cluster));
    }

    let history = dir.history();
    let recorder = Arc::new(Recorder::create(&history).map_err(Error::file(&history))?);
    quorate_scheduler::guest::mark_origin();
    let facts = Facts::new(recorder.clone());
    if policy.has_outside_faults {
        facts.add_at(0, Fact::ClusterOfUser);
    }
    let listener = facts.clone();
    nodes.set_listener(Box::new(move |event| listener.add_node_event(event)));
    let log = dir.nodes().join(COMMANDS_LOG);
    let commands = CommandRunner::new(settings, nodes, &recorder, &facts, assertions, log);
    let context = RunContext {
        settings,
        profile: &profile,
        policy: &policy,
        nodes,
        proxy: &cluster.proxy,
        recorder: &recorder,
        facts: &facts,
        meter,
        assertions,
        commands: commands.as_ref(),
        history: &history,
        sizes: &Arc::default(),
        has_failure: &AtomicBool::new(false),
    };

    let mut record = RunRecord::default();
    let tested =
        budgets::enforce(meter, assertions, nodes, || test(&context, dir, interrupts, &mut record));
    let reported = assertions.finish();
    context.check_aborted();
    complete_record(&context, &mut record);
    add_to_record(reported, &mut record);
    if let Err(error) = tested {
        record.add_at_end(Fact::CheckerFailed {
            part: CheckerPart::Records,
            error: error.to_string(),
        });
        return Err(FailedRun { error, record: Some(Box::new(record)) });
    }
    record.disks = disks::record(&context, dir);
    Ok((record, cluster))
}

/// Returns the record of a run without operations, if an assertion has failed before `error` ended the start.
fn record_failed_start(
    error: Error,
    assertions: &Assertions,
    dir: &RunDir,
) -> Result<RunRecord, FailedRun> {
    let reported = assertions.finish();
    if assertions.failed().is_none() {
        return Err(error.into());
    }
    let history = dir.history();
    File::create(&history).map_err(Error::file(&history))?;
    let mut record = RunRecord::of_failed_start(error.to_string(), true);
    record.started_at = Some(SystemTime::now());
    add_to_record(reported, &mut record);
    Ok(record)
}

/// Creates the hosts, the disks and the files of the nodes, and stores the settings.
fn install(
    settings: &mut Settings,
    dir: &RunDir,
    meter: &Meter,
    assertions: &Assertions,
    clocks: Option<Library>,
    is_latest: bool,
) -> Result<Cluster, Error> {
    let site = Site {
        dir: dir.nodes(),
        nodes: settings.nodes,
        clients: settings.background_client() + 1,
        has_disks: settings.has_disks(),
        needs_sandbox: settings.needs_sandbox(),
        without_sandbox: settings.without_sandbox,
        seed: settings.seed,
        workload: settings.workload.name.to_string(),
        meter: meter.clone(),
        assertions: assertions.clone(),
    };
    let installed = settings.subject().install(&site).map_err(Error::from);
    if installed.as_ref().is_err_and(Error::is_refusal) {
        // A refused run has left nothing to look at. If this fails, only an empty run remains.
        let _ = dir.clone().remove();
    } else if is_latest {
        dir.make_latest(&settings.store).map_err(Error::io("the store"))?;
    }
    let (system, proxy) = installed?;
    proxy.set_meter(meter.clone());

    let mut nodes = <Nodes>::new(system, site.dir, clocks);
    nodes.collect_assertions(site.assertions);
    settings.system_version = nodes.system().version().map(String::from);
    dir.write_settings(settings).map_err(Error::io("the store"))?;

    seccomp::prepare(settings, &nodes);
    for disk in nodes.ids().into_iter().filter_map(|id| nodes.disk(id)) {
        disk.set_rules(settings.disk.unwrap_or_default());
    }
    let call_timeout = if settings.nodes == 1 && settings.search.is_some() {
        CALL_TIMEOUT_ALONE_IN_SEARCH
    } else if settings.nodes == 1 && settings.ends_at_violation {
        CALL_TIMEOUT_ALONE
    } else {
        Duration::from_millis(settings.nemesis_interval_ms).min(CALL_TIMEOUT_MAX)
    };
    nodes.select_crash_points(settings.crash_selection.clone(), call_timeout, settings.seed);
    Ok(Cluster { nodes, proxy })
}

/// Runs the load and the final checks. Fails if the load cannot start, or its history is incomplete.
/// Other failures of the checker are facts of the run.
fn test(
    context: &RunContext<'_>,
    dir: &RunDir,
    interrupts: &Interrupts,
    record: &mut RunRecord,
) -> Result<(), Error> {
    let RunContext { policy, nodes, recorder, history, .. } = context;
    let leaders_failed = Error::io("the record of leaders");
    let observer = if policy.observes_leaders {
        Some(
            Observer::start(nodes, recorder.started(), &dir.leaders(), policy.is_search_seed)
                .map_err(&leaders_failed)?,
        )
    } else {
        None
    };

    let mut alarms = Alarms::new(context);
    let mut run_load_and_final_checks = || {
        record.load = load::run(context, interrupts, &mut alarms)?;
        if !nodes.is_frozen() && !recorder.has_failed() {
            record.final_reads = final_checks::run(context, interrupts);
        }
        Ok(())
    };
    match context.commands {
        None => run_load_and_final_checks()?,
        Some(commands) => {
            if commands.run_first(&|| interrupts.received() || context.check_aborted()) {
                commands.drive_during(run_load_and_final_checks)?;
            }
            record.commands = commands.records();
        }
    }
    context.check_aborted();
    alarms.search(context);

    if let Some(Err(error)) = observer.map(Observer::finish) {
        // Only the report needs this record.
        stdio::print_error(format_args!("checker: {}", leaders_failed(error)));
    }
    recorder.finish().map_err(Error::file(history))
}

/// Adds the facts and the totals at the end of a run.
fn complete_record(context: &RunContext<'_>, record: &mut RunRecord) {
    let RunContext { nodes, recorder, facts, .. } = context;
    seccomp::record_inexact_faults(context);
    if context.has_unreliable_client() {
        facts.add_at(0, Fact::ClientUnreliable);
    }

    if let Some(what) = quorate_lab::internal::dropped_packets() {
        // The time of the loss is unknown.
        facts.add_at(0, Fact::PacketsDropped { what });
    }

    record.started_at = Some(recorder.started_at());
    record.ended_ns = recorder.now_ns();
    record.events = facts.events();
    record.totals = recorder.totals();
    record.ok = recorder.totals().ok;
    record.starts = nodes.start_count();
    record.last_error = recorder.last_error();
    record.client_mistakes = nodes.system().client_mistakes();
    record.lost_by_clients = nodes.system().operations_lost_by_clients();
    record.messages = nodes.system().messages();
}
