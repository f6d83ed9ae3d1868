//! `checker run --deterministic`: the same run as in real time, but below a scheduler.
//!
//! ```text
//!   checker run                  plans the run, and then checks its history
//!     └─ checker schedule        new namespaces; the scheduler is their process 1
//!          └─ checker guest      nodes, load, faults and final checks, in virtual time
//! ```
//! The guest has its files in memory, at the same path in each run. They are copied to the store at its end.
//!
//! The scheduler also traces the checker's own clients. The checker polls for the leader, so the
//! report may miss a node that leads only briefly.

use std::io::Write;
use std::os::unix::process::CommandExt;
use std::process::{Child, Command, Stdio};
use std::time::Instant;
use std::{fs, io};

use quorate_scheduler::Summary;
use quorate_scheduler::isolation::DIR;

use super::{FailedRun, PerformedRun, RunOptions};
use crate::error::Error;
use crate::exit_code::{BAD_ARGUMENTS, CHECKER_FAILED};
use crate::plan::Plan;
use crate::storage::{Calls, RunDir};
use crate::terminal::print_once;
use crate::verdict::record::{Event, Fact, RunRecord};

mod comparison;
mod environment;
mod frozen;
mod inputs;
mod inside;
mod machine;
mod watchdog;

use comparison::{Comparison, Original};
use environment::Environment;
pub(crate) use frozen::Frozen;
pub(crate) use inputs::{changed_files, hash as hash_of_file};
use inside::{Ended, Seen};
pub(crate) use inside::{GUEST, SCHEDULE, ScheduleLine, guest};
pub(crate) use inside::{probe, schedule};
use watchdog::Waited;

/// The process `checker schedule`. It ends, with all processes of its run, when its input is closed.
struct Scheduler(Child);

impl Drop for Scheduler {
    fn drop(&mut self) {
        // Waiting closes the input.
        let _ = self.0.wait();
    }
}

/// Performs a run in the new directory `dir`.
pub(super) fn perform(
    plan: &Plan,
    dir: &RunDir,
    options: &RunOptions,
) -> Result<PerformedRun, FailedRun> {
    let interrupts = &options.interrupts;
    let original = plan.original.repeats.as_deref().map(Original::read);
    dir.write_plan(plan).map_err(Error::io("the store"))?;

    let started = Instant::now();
    let variables = environment::of(plan);
    let (scheduler, Ended { summary, mut seen, log, .. }) =
        run(plan, original.as_ref(), &variables, dir, options).inspect_err(|failed| {
            if failed.record.is_none() {
                let _ = dir.clone().remove();
            }
        })?;
    if let Some(remark) = &summary.spin {
        options.spin.get_or_init(|| remark.clone());
    }
    let mut calls = calls(&summary, &variables, started.elapsed().as_secs_f64());
    let comparison =
        original.map(|original| original.compare(plan, dir, &mut calls)).unwrap_or_default();
    if !options.is_quiet {
        log.lines().map(String::from).chain(summary.refusals.iter().cloned()).for_each(print_once);
    }

    if let Some(seen) = &mut seen {
        add_limits(seen, &summary);
    }

    let mut frozen = summary
        .frozen
        .as_ref()
        .map(|processes| Frozen::new(scheduler, processes, dir, options.stop_at));
    if seen.is_none()
        && options.stop_at.is_some()
        && let Some(frozen) = frozen.take()
    {
        if let Some(difference) = comparison.difference {
            print_once(difference);
        }
        frozen.hold(interrupts).map_err(Error::io("standard error"))?;
        return Err(FailedRun { error: Error::Stopped, record: None });
    }

    if options.narrates
        && let Some(record) = seen.as_ref().and_then(|seen| seen.record.as_ref())
    {
        record
            .narration
            .iter()
            .map(|line| crate::terminal::folded_narration(line))
            .for_each(quorate_terminal::stdio::print_error);
    }
    let system_version = seen.as_ref().and_then(|seen| seen.system_version.clone());
    let copies = seen.as_mut().and_then(|seen| seen.copies.take());
    let record = record_of(seen, dir);
    if record.as_ref().is_err_and(|failed| failed.record.is_none()) {
        let _ = dir.clone().remove();
    } else if options.is_latest && !options.is_late() && calls.repeated != Some(false) {
        // Otherwise the next replay of the latest run would compare with this one.
        dir.make_latest(&options.store).map_err(Error::io("the store"))?;
    }
    let record = record.inspect_err(|_| {
        if options.is_quiet || options.abandons(plan) {
            return;
        }
        for caveat in &calls.caveats {
            print_once(format!("may not repeat: {caveat}"));
        }
    })?;
    dir.write_plan(&plan.with_system_version(system_version)).map_err(Error::io("the store"))?;

    Ok(PerformedRun {
        record,
        remarks: lines_of(&calls, comparison, options, dir),
        calls: Some(calls),
        copies,
        cluster: None,
        frozen: frozen.map(super::Frozen::Scheduled),
    })
}

/// Adds what only the scheduler knows to the result of the guest.
fn add_limits(seen: &mut Seen, summary: &Summary) {
    let Some(record) = &mut seen.record else { return };
    record.half_open.clone_from(&summary.half_open);
    for limit in &summary.limits {
        let fact = Fact::SchedulerLimit { what: limit.what.clone() };
        record.events.push(Event { time_ns: limit.time_ns, fact });
    }
    if summary.busiest.is_empty() {
        return;
    }
    let busiest = format!(". The busiest threads: {}", summary.busiest.join("; "));
    for event in &mut record.events {
        if let Fact::BudgetExceeded { what } = &mut event.fact {
            if let Some((_, message)) = seen.error.as_mut().filter(|(_, message)| message == what) {
                *message += &busiest;
            }
            *what += &busiest;
        }
    }
}

/// Unpacks the result of the guest.
fn record_of(seen: Option<Seen>, dir: &RunDir) -> Result<RunRecord, FailedRun> {
    match seen {
        // Only a refusal has no record.
        Some(Seen { record: None, error: Some((CHECKER_FAILED, message)), .. }) => {
            Err(FailedRun { error: Error::Unscheduled(message), record: None })
        }
        Some(Seen { record: Some(record), error: Some((BAD_ARGUMENTS, message)), .. }) => {
            Err(FailedRun { error: Error::Description(message), record: Some(Box::new(record)) })
        }
        Some(Seen { record, error: Some((code, message)), .. }) => {
            Err(FailedRun { error: Error::WithCode(code, message), record: record.map(Box::new) })
        }
        Some(Seen { record: Some(record), .. }) => Ok(record),
        _ => {
            let message = format!("the run ended without a result; see {}", dir.path().display());
            Err(Error::WithCode(CHECKER_FAILED, message).into())
        }
    }
}

/// Runs the scheduler. A failure without a record has left nothing in `dir`.
fn run(
    plan: &Plan,
    original: Option<&Original<'_>>,
    variables: &Environment,
    dir: &RunDir,
    options: &RunOptions,
) -> Result<(Scheduler, Ended), FailedRun> {
    let before_run = |error| FailedRun { error, record: None };
    let failed = |error| before_run(Error::io("the scheduler")(error));
    let mut command = command(plan, original, dir, options).map_err(before_run)?;
    let mut scheduler = Scheduler(command.env_clear().envs(variables).spawn().map_err(failed)?);
    // The stored plan lacks its passwords. After an error, the scheduler has ended, which its output shows.
    let _ = scheduler
        .0
        .stdin
        .as_ref()
        .expect("it is piped")
        .write_all(&inside::encode_input(plan, options));

    let line = match watchdog::wait(&mut scheduler.0, plan, dir, options).map_err(failed)? {
        Waited::Line(line) => line,
        Waited::Killed(silence) => {
            let what = format!(
                "the virtual time stood still for {} s, so the run was killed; see the logs in {}",
                silence.as_secs(),
                dir.nodes().display()
            );
            let mut record = RunRecord::default();
            record.add_at_end(Fact::BudgetExceeded { what: what.clone() });
            return Err(FailedRun {
                error: Error::Unscheduled(what),
                record: Some(Box::new(record)),
            });
        }
    };
    // Messages name files by their paths in the guest.
    let path = serde_json::json!(dir.path().to_string_lossy()).to_string();
    let ended: Result<Ended, String> =
        serde_json::from_str(&line.replace(DIR, &path[1..path.len() - 1])).map_err(|_| {
            failed(io::Error::other(
                "it has ended without a result; please report the message above",
            ))
        })?;
    Ok((scheduler, ended.map_err(|why| before_run(Error::Unscheduled(why)))?))
}

/// The command `checker schedule` for a run.
fn command(
    plan: &Plan,
    original: Option<&Original<'_>>,
    dir: &RunDir,
    options: &RunOptions,
) -> Result<Command, Error> {
    let mut command = Command::new(std::env::current_exe().map_err(Error::io("the scheduler"))?);
    command.arg(SCHEDULE);
    command.args(options.stop_at.map(|time| format!("--stop-at-ns={}", time.as_nanos())));
    if let Some(original) = original {
        command.arg("--repeats").arg(original.dir);
    }
    if options.captures {
        let violation_ns = original.and_then(Original::violation_ns);
        command
            .arg("--capture")
            .args(violation_ns.map(|time_ns| format!("--violation-ns={time_ns}")));
    }
    if plan.original.description.is_some() {
        command.arg("--restore-description");
    }
    if let Some(file) = trace_file(options, dir) {
        let unwritable = |error| {
            format!("--trace-calls {}: {error}; give a file that can be written", file.display())
        };
        fs::File::create(&file)
            .map_err(|error| Error::WithCode(BAD_ARGUMENTS, unwritable(error)))?;
        command.arg("--trace").arg(file);
    }
    // Ctrl-C must reach only the checker.
    command.arg("--").arg(dir.path()).process_group(0).stdin(Stdio::piped()).stdout(Stdio::piped());
    Ok(command)
}

fn trace_file(options: &RunOptions, dir: &RunDir) -> Option<std::path::PathBuf> {
    options.trace.clone().map(|file| {
        if file.as_os_str().is_empty() { dir.path().join(crate::storage::TRACE) } else { file }
    })
}

fn calls(summary: &Summary, variables: &Environment, real_s: f64) -> Calls {
    Calls {
        calls: summary.calls,
        virtual_s: summary.virtual_ns as f64 / 1e9,
        real_s,
        caveats: summary.caveats.clone(),
        repeated: None,
        hash: format!("{:016x}", summary.hash),
        difference: summary.difference.clone(),
        same_history: None,
        machine: machine::properties(),
        programs: inputs::hashes(&summary.programs, inputs::PROGRAM_DIGITS),
        files: inputs::hashes(&summary.files, inputs::FILE_DIGITS),
        counts: summary.counts.clone(),
        environment: environment::hashes(variables),
    }
}

/// The lines about determinism in the output of a run.
fn lines_of(calls: &Calls, comparison: Comparison, options: &RunOptions, dir: &RunDir) -> String {
    let Calls { calls: count, hash, virtual_s, real_s, .. } = calls;
    let mut lines = vec![format!(
        "deterministic: {virtual_s:.1} virtual s in {real_s:.1} s · {count} calls · hash {hash}"
    )];
    lines.extend(comparison.lines);
    lines.extend(calls.caveats.iter().map(|caveat| format!("may not repeat: {caveat}")));
    lines.extend(options.stop_at.map(|time| {
        let time = time.as_secs_f64();
        format!("not stopped: the run ended before {time:.3} s; take a time from its history")
    }));
    lines.extend(trace_file(options, dir).map(|file| format!("calls: {}", file.display())));
    lines.iter().map(|line| format!("  {line}\n")).collect()
}
