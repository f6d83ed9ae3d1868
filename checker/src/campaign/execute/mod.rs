//! The way of one run: from its plan to its record, its verdict and its results.
//!
//! `execute` takes a plan, performs the run in a new directory of the store, and returns it with its text. `orders` and
//! `moved_crashes` try a replay that passes again, and `worker` runs a seed beside others. None knows of other seeds.

use std::time::SystemTime;

use quorate_harness::nodes;
use quorate_lab::lock::lock;
use quorate_terminal::printable::printable;
use quorate_terminal::stdio;

use crate::error::Error;
use crate::exit_code::{BAD_ARGUMENTS, Verdict};
use crate::output::{self, Output};
use crate::plan::{Plan, Policy, volume};
use crate::run::{self, FailedRun, Frozen, PerformedRun, RunOptions};
use crate::storage::{Results, RunDir, passwords};
use crate::verdict::coverage::Covered;
use crate::verdict::disks::Disks;
use crate::verdict::record::{CheckerPart, Fact, LoadRecord, RunRecord};
use crate::verdict::{Finding, HistoryVerdict, Outcome, decide};
use crate::{checking, report, storage};

pub(crate) mod clean;
mod moved_crashes;
pub(super) mod orders;
pub(super) mod worker;

pub(super) struct FinishedRun {
    pub dir: RunDir,
    pub results: Results,
    /// The most important reason why the run is not valid.
    pub main_reason: Option<String>,
    /// A name that runs with the same kind of failure share.
    pub cause: Option<String>,
    /// Text with the verdict and the command to repeat the run.
    pub headline: String,
    /// Text with the reasons and the location of the results.
    pub details: String,
    /// A reason why a deterministic run may not repeat.
    pub caveat: Option<String>,
    pub outcome: Outcome,
    /// Whether an interrupt or the deadline came before its nodes had ended.
    pub was_cut_short: bool,
    pub ignored: Vec<String>,
    pub covered: Covered,
    pub disks: Disks,
    pub copies: Option<run::CopyReport>,
    pub load: LoadRecord,
    /// Number of starts of nodes.
    pub starts: u64,
    /// The nodes, if they were frozen after a violation for a debugger.
    pub frozen: Option<Frozen>,
}

impl FinishedRun {
    /// Removes the data of its nodes, which other runs leave for inspection. Prints a failure.
    pub(crate) fn remove_data_if_valid(&self, plan: &Plan) {
        if self.results.verdict != Verdict::Valid {
            return;
        }
        if let Some(running) = plan.running_subject() {
            if running.check_removal().is_ok()
                && let Err(error) = clean::clean(self.dir.path())
            {
                stdio::print_error(format_args!(
                    "checker: {error}; try again: {}",
                    output::clean_command(&self.dir)
                ));
            }
        } else if let Err(error) = self.dir.remove_data(&plan.target.ids()) {
            stdio::print_error(format_args!("checker: the data of a node remains: {error}"));
        }
    }
}

/// Runs a test and writes the results to the store.
/// In real time, call it only from the main thread, because nodes end with the thread that starts them.
pub(super) fn execute(plan: Plan, options: &RunOptions) -> Result<FinishedRun, Error> {
    passwords::learn_from_plan(&plan);
    let plan = plan.with_new_prefix();
    if let Some(running) = plan.running_subject() {
        // Each seed of a campaign leaves less room to the next.
        running.check_risks(volume(&plan)).map_err(|why| Error::WithCode(BAD_ARGUMENTS, why))?;
        stdio::print_error(output::announce_own_data(&running));
    }
    let dir = RunDir::create(&options.store, &plan.name()).map_err(Error::of_new_store)?;
    *lock(&options.newest_dir) = Some(dir.path().to_path_buf());
    store_description(&plan, &dir)?;

    let performed = run::perform(&plan, &dir, options);
    mask_passwords(&plan, &dir);

    match performed.or_else(|failed| salvage(&plan, &dir, failed)) {
        Ok(mut run) => conclude(&plan, &dir, &mut run, options).map_err(|error| {
            run.record.add_at_end(Fact::CheckerFailed {
                part: CheckerPart::Records,
                error: error.to_string(),
            });
            conclude_failure(&plan, &dir, &run.record, error, options)
        }),
        Err(_) if options.abandons(&plan) => {
            // If this fails, only an unfinished run remains.
            let _ = dir.remove();
            Err(nodes::Error::Cancelled.into())
        }
        Err(FailedRun { error, .. }) if options.is_quiet => {
            let _ = dir.remove();
            Err(error)
        }
        Err(FailedRun { error, record: Some(record) }) => {
            Err(conclude_failure(&plan, &dir, &record, error, options))
        }
        Err(FailedRun { error, record: None }) => Err(error),
    }
}

/// Lets a run whose scheduler was killed have a verdict, if the history that remains is invalid.
fn salvage(plan: &Plan, dir: &RunDir, failed: FailedRun) -> Result<PerformedRun, FailedRun> {
    let (Error::Unscheduled(_), Some(killed)) = (&failed.error, &failed.record) else {
        return Err(failed);
    };
    let checked = checking::check_file(&plan.checking(), &dir.history(), "");
    let Some(violation_ns) = checked.ok().and_then(|checked| checked.shows_at_ns()) else {
        return Err(failed);
    };
    // An element of such a model is lost only if the final reads lack it.
    if plan.checking().model.is_some() {
        return Err(failed);
    }
    let mut record = RunRecord {
        started_at: Some(SystemTime::now()),
        ended_ns: violation_ns + 1,
        ..RunRecord::default()
    };
    for fact in killed.facts() {
        record.add_at_end(fact.clone());
    }
    Ok(PerformedRun::of_record(record))
}

fn mask_passwords(plan: &Plan, dir: &RunDir) {
    if let Err(error) = passwords::mask_run(plan, dir) {
        stdio::print_error(format_args!("checker: a password may remain in the run: {error}"));
    }
}

/// Lets the run be replayed where the directory of its description is missing.
fn store_description(plan: &Plan, dir: &RunDir) -> Result<(), Error> {
    match (&plan.original.description, plan.target.description()) {
        (Some(stored), _) => {
            passwords::copy_masked(stored, &dir.description(), &[]).map_err(Error::io("the store"))
        }
        (None, Some(system)) => Ok(system.store_files(&dir.description())?),
        (None, None) => Ok(()),
    }
}

/// Checks the history, decides the verdict, and writes the output.
fn conclude(
    plan: &Plan,
    dir: &RunDir,
    run: &mut PerformedRun,
    options: &RunOptions,
) -> Result<FinishedRun, Error> {
    let was_cut_short = options.is_cut_short();
    let history = dir.history();
    let name = history.to_string_lossy();
    let checked =
        checking::check_file(&plan.checking(), &history, &name).map_err(Error::History)?;
    let own_failure_ns = run.record.own_failure_ns();
    if plan.stop_at_first && (checked.verdict == Verdict::Invalid || own_failure_ns.is_some()) {
        // The last replies or the final reads may have shown the violation.
        run.freeze();
    }
    let frozen = run.end_unless_frozen();
    // In real time, the nodes have written their logs until now.
    mask_passwords(plan, dir);

    let policy = &Policy::of(plan);
    let record = &run.record;
    let shows_at_ns = checked.shows_at_ns();
    let outcome = &decide(
        policy,
        record,
        HistoryVerdict { verdict: checked.verdict, violation_ns: shows_at_ns },
    );

    let replay = &replay_command(plan, dir, options);
    let output = Output { plan, policy, dir, replay, record, checked: Some(&checked), outcome };
    let is_accepted = |finding: &Finding| {
        policy.accepts_causes() && output.causes_of(finding).iter().all(|cause| cause.is_accepted)
    };
    let outcome =
        &outcome.accepting(is_accepted, policy.accepts_causes() && may_hide_cause(&checked));
    let output = Output { outcome, ..output };
    let results = output.results();
    if let Err(error) = output.write_files(&results, run.calls.as_ref()) {
        for cause in results.causes.iter().filter(|cause| cause.verdict.is_accusation()) {
            stdio::print_error(format_args!(
                "seed {} is {}: {}",
                plan.seed,
                cause.verdict.name(),
                printable(&cause.reason)
            ));
        }
        return Err(Error::io("the store")(error));
    }
    let mut details = output.details(&checked, &results);
    let is_kept = if options.is_quiet {
        outcome.verdict.is_accusation()
    } else {
        outcome.verdict != Verdict::Valid || !plan.is_new_search_seed()
    };
    if is_kept {
        match report::write(dir.path(), &checked) {
            Ok(file) => details += &format!("  report: {}\n", file.display()),
            // The verdict stands without a report.
            Err(error) => stdio::print_error(format_args!("checker: no report: {error}")),
        }
    }

    Ok(FinishedRun {
        dir: dir.clone(),
        cause: results.cause.clone(),
        results,
        main_reason: output.main_reason(),
        headline: output.headline(&checked) + &run.remarks,
        details,
        caveat: run.calls.as_ref().and_then(|calls| calls.caveats.first().cloned()),
        outcome: outcome.clone(),
        was_cut_short,
        ignored: record.ignored.clone(),
        covered: Covered::of_run(policy, record),
        disks: record.disks.clone(),
        copies: run.copies.take(),
        load: record.load.clone(),
        starts: record.starts,
        frozen,
    })
}

/// Whether the history may have a kind of violation that its check has not listed.
fn may_hide_cause(checked: &checking::CheckedFile<'_>) -> bool {
    let violations = checked.violations();
    violations.count > violations.listed.map(|violation| violation.count).sum()
        || !checked.undecided().is_empty()
}

/// Stores the results of a run that has no history to check, and returns its error.
fn conclude_failure(
    plan: &Plan,
    dir: &RunDir,
    record: &RunRecord,
    mut error: Error,
    options: &RunOptions,
) -> Error {
    let policy = &Policy::of(plan);
    let outcome = &decide(policy, record, HistoryVerdict::NONE);
    // Other verdicts say nothing about the system, so the run counts as one that has failed.
    if matches!(outcome.verdict, Verdict::Crashed | Verdict::Unknown) {
        error = Error::WithCode(outcome.verdict.code(), error.to_string());
    }

    let replay = &replay_command(plan, dir, options);
    let output = Output { plan, policy, dir, replay, record, checked: None, outcome };
    let results = Results { exit_code: error.code(), ..output.results() };
    // The disk may be full. The first error matters more.
    if !dir.path().join(storage::TEST).exists() {
        let _ = dir.write_plan(plan);
    }
    let _ = output.write_files(&results, None);
    error
}

fn replay_command(plan: &Plan, dir: &RunDir, options: &RunOptions) -> String {
    options
        .replay_command
        .clone()
        .unwrap_or_else(|| plan.replay_command(dir.path(), &options.store))
}
