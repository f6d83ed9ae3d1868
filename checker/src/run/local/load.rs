//! The load: the clients and the nemesis run at the same time, while a third thread watches them.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Instant;
use std::{io, thread};

use quorate_harness::load::Shared;
use quorate_terminal::stdio;

use crate::error::Error;
use crate::interrupts::Interrupts;
use crate::plan::{Coverage, DiskPlan, Plan};
use crate::run::clients::{self, Clients};
use crate::run::context::RunContext;
use crate::run::disks::final_crash::DiskWatch;
use crate::run::nemesis::{Nemesis, ScheduleLines};
use crate::run::watch::Watch;
use crate::verdict::coverage;
use crate::verdict::record::{CheckerPart, Fact, LoadRecord};

/// Runs clients and faults until the time limit or longer, an interrupt, a failure of the system, or
/// an error of the history. The nemesis heals its faults, unless it fails.
pub(super) fn run(
    context: &RunContext<'_>,
    plan: &Plan,
    disks: &DiskPlan<'_>,
    watch: &mut Watch<'_>,
    interrupts: &Interrupts,
) -> Result<LoadRecord, Error> {
    let RunContext { policy, recorder, facts, .. } = context;
    let of_clients = &plan.for_clients(recorder.started());
    let of_nemesis = &plan.for_nemesis(policy);
    let clients = Clients::connect(context, of_clients).map_err(Error::io("a client's socket"))?;
    let is_over = &AtomicBool::new(false);
    let shared = Shared {
        recorder,
        seen_values: &of_clients.seen_values,
        rate_limit: &of_clients.rate_limit,
        clients: plan.load.concurrency,
        // The recorded times of a replay count from the start of the history.
        started: if of_clients.starts.is_empty() { Instant::now() } else { recorder.started() },
        is_over,
    };

    let of_readers = Shared {
        rate_limit: of_clients.reader_rate_limit.as_ref().unwrap_or(shared.rate_limit),
        ..shared
    };

    let disk_watch = &DiskWatch::start(context, disks);
    let narrator = Arc::clone(&watch.narrator);
    let leaders = Arc::clone(&watch.leaders);
    let record = thread::scope(|scope| {
        let end_of_load = EndOnDrop(is_over);
        let (dispatcher, probes) = clients::prepare_probes(context, of_clients).unzip();
        let clients = clients
            .spawn(scope, context, dispatcher, &shared, &of_readers)
            .map_err(Error::io("a client's thread"))?;
        let monitor = thread::Builder::new().spawn_scoped(scope, || {
            let _end_of_load = EndOnDrop(is_over);
            watch.run(interrupts, is_over, disk_watch);
            context.nodes.stop_waiting_for_calls();
        });
        let monitor = monitor.map_err(Error::io("a thread"))?;

        let lines = ScheduleLines::new(context, shared.seen_values, &narrator, &leaders);
        let mut nemesis = Nemesis::new(context, of_nemesis, disks, lines, is_over, probes);
        let injected = nemesis.run();
        drop(end_of_load);
        if let Some(commands) = context.commands {
            commands.end_load();
        }
        monitor.join().expect("the monitor does not panic");

        let crash = disk_watch.finish().map_err(Error::io("a disk"))?;
        for client in clients {
            clients::join(context, client);
        }
        let restarted = context
            .restart_after_accepted_exits()
            .map_err(|error| io::Error::other(error.to_string()));
        if let Err(error) = injected.and(restarted) {
            record_nemesis_error(context, error);
        }
        recorder.load_ended();
        narrator.finish(recorder).iter().for_each(stdio::print_error);
        let mut record = nemesis.load_record();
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

fn record_nemesis_error(context: &RunContext<'_>, error: io::Error) {
    // A node that has exited makes the nemesis fail, too. A failed command has its own fact.
    let is_recorded = context.has_failure()
        || context.facts.any(|fact| matches!(fact, Fact::CommandFailed { .. }));
    if !is_recorded {
        let error = Error::io("the nemesis")(error).to_string();
        context.facts.add(Fact::CheckerFailed { part: CheckerPart::Nemesis, error });
    }
}

/// Prints the faults and the values that the load has left out.
fn print_omissions(context: &RunContext<'_>, record: &LoadRecord) {
    if context.policy.coverage != Coverage::Shared {
        for (kind, why) in coverage::left_out(context.policy, record) {
            stdio::print_error(format_args!("leaving out {kind} faults: {why}"));
        }
    }
    if let Some((size_bytes, why)) = context.sizes.refusal() {
        let setting = if context.load.value_bytes.is_some() {
            "--value-size"
        } else {
            "`value_size` in the description"
        };
        stdio::print_error(format_args!(
            "checker: no value of {size_bytes} bytes or more was written ({why}); lower {setting}"
        ));
    }
}
