//! Performs a run in this process, from the start of the nodes to its record.
//!
//! This is the one place that holds the whole plan while the nodes run. It creates the [`RunContext`], and hands each
//! phase its part of the plan. In virtual time, the guest of the scheduler calls it.

use std::fs::File;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::SystemTime;

use assertions::add_to_record;
use quorate_harness::assertions::Assertions;
use quorate_harness::load::{ColdKeys, Recorder};
use quorate_harness::nodes::clocks::Library;
use quorate_harness::nodes::subject::{Serving, Site};
use quorate_harness::nodes::{self, Nodes};
use quorate_lab::budget::Meter;
use quorate_lab::proxy::Proxy;
use quorate_systems::described::COMMANDS_LOG;
use quorate_terminal::stdio;

use super::context::RunContext;
use super::context::facts::Facts;
use super::disks::copies;
use super::disks::data_location::FirstFiles;
use super::test_commands::CommandRunner;
use super::watch::Watch;
use super::watch::narrator::Narrator;
use super::watch::observer::Observer;
use super::{CopyReport, FailedRun, RunOptions, disks, final_checks};
use crate::error::Error;
use crate::exit_code::BAD_ARGUMENTS;
use crate::interrupts::Interrupts;
use crate::plan::{DiskPlan, Plan, Policy};
use crate::storage::RunDir;
use crate::verdict::record::{CheckerPart, Fact, RunRecord};

mod assertions;
pub(super) mod budgets;
pub(super) mod hold;
mod load;
use super::context::seccomp;

/// Running nodes with their network. They end on drop.
pub(crate) struct Cluster {
    pub nodes: Nodes,
    proxy: Proxy,
    /// Present if the nodes have ended for tests of copies.
    pub copies: Option<CopyReport>,
}

/// Starts the nodes, and runs the load and the final checks.
pub(super) fn perform(
    plan: &Plan,
    dir: &RunDir,
    options: &RunOptions,
) -> Result<(RunRecord, Cluster), FailedRun> {
    let interrupts = &options.interrupts;
    let meter = &budgets::meter(plan, dir);
    let assertions =
        &Assertions::new(&dir.nodes(), meter.clone()).map_err(Error::io("the store"))?;
    let is_misdescribed = Arc::<AtomicBool>::default();
    let blame_description = |failed: FailedRun| match failed.error {
        Error::Cluster(nodes::Error::InitFailed(_) | nodes::Error::Ended { .. })
            if is_misdescribed.load(Ordering::Relaxed) =>
        {
            FailedRun { error: Error::Description(failed.error.to_string()), ..failed }
        }
        _ => failed,
    };
    let installed = install(plan, dir, meter, assertions, &is_misdescribed, options);
    let cluster =
        budgets::check_start(meter, installed).map_err(|error| blame_description(error.into()))?;
    let nodes = &cluster.nodes;

    let policy = Policy::of(plan);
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
        let record = record_failed_start(error, assertions, dir).map_err(blame_description)?;
        return Ok((record, cluster));
    }

    let single_leader =
        plan.target.description().map_or(Ok(()), |system| system.check_single_leader(nodes));

    let history = dir.history();
    let recorder = Arc::new(Recorder::create(&history).map_err(Error::file(&history))?);
    quorate_scheduler::guest::mark_origin();
    if policy.lag_max.is_some() {
        recorder.allow_lag();
    }
    if policy.awaits_convergence || plan.has_stale_transactions() {
        recorder.keep_last_writes();
    }
    if plan.has_cold_keys() {
        recorder
            .with_cold_keys(|cold| *cold = ColdKeys::new(plan.load.workload, &policy.client_nodes));
    }
    let facts = Facts::new(recorder.clone());
    if policy.has_outside_faults {
        facts.add_at(0, Fact::ClusterOfUser);
    }
    if let Err(what) = single_leader {
        facts.add_at(0, Fact::SeveralLeaders { what });
    }
    let listener = facts.clone();
    nodes.set_listener(Box::new(move |event| {
        listener.add_node_event(event, policy.recovery_timeout)
    }));
    let log = dir.nodes().join(COMMANDS_LOG);
    let commands =
        CommandRunner::new(plan.for_commands(), nodes, &recorder, &facts, assertions, log);
    let context = RunContext {
        accepted_exits: &Default::default(),
        load: &plan.load,
        known_causes: plan.known_causes(),
        policy: &policy,
        nodes,
        proxy: &cluster.proxy,
        recorder: &recorder,
        facts: &facts,
        meter,
        commands: commands.as_ref(),
        history: &history,
        sizes: &Arc::default(),
        digests: &Arc::default(),
        failed_ns: &OnceLock::new(),
    };

    let narrator = Narrator::new(
        options.narrates,
        plan.target.partitions > 1,
        policy.serving == Serving::OnlyLeader,
    );
    let mut watch = Watch::new(&context, plan.for_watch(), assertions, narrator);
    let of_disks = &plan.for_disks();
    let first_files = FirstFiles::save(&context, of_disks);
    let mut record = RunRecord::default();
    let tested = budgets::enforce(meter, assertions, nodes, || {
        test(&context, plan, of_disks, &mut watch, dir, interrupts, &mut record)
    });
    let reported = assertions.finish();
    context.check_aborted();
    complete_record(&context, plan, &mut record);
    record.narration = watch.narrator.lines();
    add_to_record(reported, &mut record);
    if let Err(error) = tested {
        record.add_at_end(Fact::CheckerFailed {
            part: CheckerPart::Records,
            error: error.to_string(),
        });
        return Err(FailedRun { error, record: Some(Box::new(record)) });
    }
    record.disks = disks::record(&context, of_disks, dir);

    let copies = copies::test(&context, of_disks, dir, interrupts).unwrap_or_else(|error| {
        // The verdict stands without them.
        stdio::print_error(format_args!("checker: a copy of a disk cannot be tested: {error}"));
        None
    });
    match first_files.map(|files| files.is_data_elsewhere(&context, of_disks, dir, interrupts)) {
        Some(Ok(true)) => record.add_at_end(Fact::DataElsewhere),
        Some(Err(error)) => record.add_at_end(Fact::CheckerFailed {
            part: CheckerPart::FinalChecks,
            error: error.to_string(),
        }),
        Some(Ok(false)) | None => {}
    }
    drop(commands);
    Ok((record, Cluster { copies, ..cluster }))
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
    let mut record = RunRecord::of_failed_start(&error, true);
    record.started_at = Some(SystemTime::now());
    add_to_record(reported, &mut record);
    Ok(record)
}

/// Creates the hosts, the disks and the files of the nodes, and stores the plan.
fn install(
    plan: &Plan,
    dir: &RunDir,
    meter: &Meter,
    assertions: &Assertions,
    is_misdescribed: &Arc<AtomicBool>,
    options: &RunOptions,
) -> Result<Cluster, Error> {
    let site = Site {
        dir: dir.nodes(),
        nodes: plan.target.nodes,
        clients: plan.background_client() + 1,
        has_disks: plan.has_disks(),
        needs_sandbox: plan.needs_sandbox(),
        without_sandbox: plan.target.is_without_sandbox(),
        seed: plan.seed,
        workload: plan.load.workload.name.to_string(),
        meter: meter.clone(),
        assertions: assertions.clone(),
        is_misdescribed: is_misdescribed.clone(),
    };
    let installed = plan.subject().install(&site).map_err(Error::from);
    if options.is_latest && !installed.as_ref().is_err_and(Error::is_refusal) {
        dir.make_latest(&options.store).map_err(Error::io("the store"))?;
    }
    let (system, proxy) = installed?;
    proxy.set_meter(meter.clone());

    let clocks = if plan.sets_rates() { Library::find() } else { None };
    let mut nodes = <Nodes>::new(system, site.dir, clocks);
    nodes.collect_assertions(site.assertions);
    if plan.target.has_silent_hosts() {
        nodes.set_power_switch(proxy.power_switch());
    }
    let system_version = nodes.system().version().map(String::from);
    dir.write_plan(&plan.with_system_version(system_version)).map_err(Error::io("the store"))?;

    seccomp::prepare(&plan.faults, &plan.kinds_that_need_seccomp(), &nodes);
    for disk in nodes.ids().into_iter().filter_map(|id| nodes.disk(id)) {
        disk.set_rules(plan.target.disk().unwrap_or_default());
    }
    let call_timeout = Policy::of(plan).pace.call_timeout;
    nodes.select_crash_points(plan.faults.crash_selection.clone(), call_timeout, plan.seed);
    Ok(Cluster { nodes, proxy, copies: None })
}

/// Runs the load and the final checks. Fails if the load cannot start, or its history is incomplete.
/// Other failures of the checker are facts of the run.
fn test(
    context: &RunContext<'_>,
    plan: &Plan,
    disks: &DiskPlan<'_>,
    watch: &mut Watch<'_>,
    dir: &RunDir,
    interrupts: &Interrupts,
    record: &mut RunRecord,
) -> Result<(), Error> {
    let RunContext { policy, nodes, recorder, history, .. } = context;
    let leaders_failed = Error::io("the record of leaders");
    let observer = if !policy.has_maelstrom_nodes() {
        let observer =
            Observer::start(context, &watch.leaders, plan.faults.has_audits(), &dir.leaders());
        Some(observer.map_err(&leaders_failed)?)
    } else {
        None
    };

    let mut run_load_and_final_checks = || {
        record.load = load::run(context, plan, disks, watch, interrupts)?;
        if !nodes.is_frozen() && !recorder.has_failed() {
            record.final_reads =
                final_checks::run(context, &plan.for_final_checks(policy), interrupts);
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
            record.ignored = commands.report_ignored();
        }
    }
    context.check_aborted();
    watch.alarms.search_to_end(context);
    record.has_log = watch.alarms.has_log();

    if let Some(Err(error)) = observer.map(Observer::finish) {
        // Only the report needs this record.
        stdio::print_error(format_args!("checker: {}", leaders_failed(error)));
    }
    recorder.finish().map_err(Error::file(history))
}

/// Adds the facts and the totals at the end of a run.
fn complete_record(context: &RunContext<'_>, plan: &Plan, record: &mut RunRecord) {
    let RunContext { nodes, recorder, facts, .. } = context;
    seccomp::record_inexact_faults(context, &plan.kinds_that_need_seccomp());
    if recorder.has_earlier_data() {
        facts.add_at(0, Fact::EarlierData);
    }
    if context.has_unreliable_client() {
        facts.add_at(0, Fact::ClientUnreliable);
    }

    if let Some(what) = quorate_lab::sandbox::dropped_packets() {
        // The time of the loss is unknown.
        facts.add_at(0, Fact::PacketsDropped { what });
    }

    record.started_at = Some(recorder.started_at());
    record.ended_ns = recorder.now_ns();
    record.events = facts.events();
    record.totals = recorder.totals();
    record.ok = recorder.totals().ok;
    record.starts = nodes.start_count();
    if plan.target.has_silent_hosts() {
        record.half_open = context.proxy.half_open();
    }
    record.last_error = recorder.last_error();
    record.client_mistakes = nodes.client_mistakes();
    record.lost_by_clients = nodes.operations_lost_by_clients();
    record.messages = nodes.system().features().router.map(|router| router.messages());
}
