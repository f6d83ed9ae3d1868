//! The way of one run: plan, run, verdict, output.

use crate::error::Error;
use crate::interrupts::Interrupts;
use crate::output::{self, Output};
use crate::plan::Policy;
use crate::run::{self, FailedRun, Frozen, PerformedRun};
use crate::storage::{self, Disks, Results, RunDir, Settings};
use crate::verdict::record::{CheckerPart, Fact, LoadRecord, RunRecord};
use crate::verdict::{HistoryVerdict, Verdict, decide};
use crate::{checking, clean, doctor, nodes, report, stdio};

pub(super) struct FinishedRun {
    pub dir: RunDir,
    pub results: Results,
    /// The most important reason why the run is not valid.
    pub main_reason: Option<String>,
    /// A name that runs with the same kind of failure share.
    pub cause: Option<String>,
    /// When the first violation becomes visible, in nanoseconds from the start of the history.
    pub shows_at_ns: Option<u64>,
    /// Text with the verdict and the command to repeat the run.
    pub headline: String,
    /// Text with the reasons and the location of the results.
    pub details: String,
    /// A reason why a deterministic run may not repeat.
    pub caveat: Option<String>,
    /// Whether a check of the user may have failed without a finding.
    pub may_hide_failure: bool,
    pub disks: Disks,
    pub load: LoadRecord,
    /// Number of starts of nodes.
    pub starts: u64,
    /// The nodes, if they were frozen after a violation for a debugger.
    pub frozen: Option<Frozen>,
}

impl FinishedRun {
    /// Removes the data of its nodes, which other runs leave for inspection. Prints a failure.
    pub fn remove_data_if_valid(&self, settings: &Settings) {
        if self.results.verdict != Verdict::Valid {
            return;
        }
        if let Some(running) = settings.running_subject() {
            if running.check_removal().is_ok()
                && let Err(error) = clean::clean(self.dir.path())
            {
                stdio::print_error(format_args!(
                    "checker: {error}; try again: {}",
                    output::clean_command(&self.dir)
                ));
            }
        } else if let Err(error) = self.dir.remove_data(&settings.ids()) {
            stdio::print_error(format_args!("checker: the data of a node remains: {error}"));
        }
    }
}

/// Runs a test and writes the results to the store. `is_latest`: whether to link `latest` to them.
/// In real time, call it only from the main thread, because nodes end with the thread that starts them.
pub(super) fn execute(
    mut settings: Settings,
    interrupts: &Interrupts,
    is_latest: bool,
) -> Result<FinishedRun, Error> {
    let mut clocks = None;
    if !settings.deterministic.as_ref().is_some_and(|mode| mode.is_complete) {
        clocks = settings.complete(&settings.ids(), || doctor::probe().disks)?;
        settings.complete_schedule();
    }
    settings.complete_budgets();
    if let Some(cluster) = &mut settings.running {
        cluster.draw_prefix();
    }
    if let Some(running) = settings.running_subject() {
        stdio::print_error(output::announce_own_data(&running));
    }
    let dir = RunDir::create(&settings.store, &settings.name()).map_err(Error::io("the store"))?;
    store_description(&settings, &dir)?;

    let performed = run::perform(&mut settings, &dir, clocks, interrupts, is_latest);

    match performed {
        Ok(mut run) => conclude(&settings, &dir, &mut run).map_err(|error| {
            run.record.add_at_end(Fact::CheckerFailed {
                part: CheckerPart::Records,
                error: error.to_string(),
            });
            conclude_failure(&settings, &dir, &run.record, error)
        }),
        Err(_) if settings.is_new_search_seed() && interrupts.received() => {
            // If this fails, only an unfinished run remains.
            let _ = dir.remove();
            Err(nodes::Error::Cancelled.into())
        }
        Err(FailedRun { error, record: Some(record) }) => {
            Err(conclude_failure(&settings, &dir, &record, error))
        }
        Err(FailedRun { error, record: None }) => Err(error),
    }
}

/// Lets the run be replayed where the directory of its description is missing.
fn store_description(settings: &Settings, dir: &RunDir) -> Result<(), Error> {
    match (&settings.stored_description, &settings.system) {
        (Some(stored), _) => {
            storage::copy(stored, &dir.description()).map_err(Error::io("the store"))
        }
        (None, Some(system)) => Ok(system.store_files(&dir.description())?),
        (None, None) => Ok(()),
    }
}

/// Checks the history, decides the verdict, and writes the output.
fn conclude(
    settings: &Settings,
    dir: &RunDir,
    run: &mut PerformedRun,
) -> Result<FinishedRun, Error> {
    let history = dir.history();
    let name = history.to_string_lossy();
    let checked =
        checking::check_file(&settings.checking(), &history, &name).map_err(Error::History)?;
    let own_failure_ns = run.record.own_failure_ns();
    if settings.stop_at_first && (checked.verdict == Verdict::Invalid || own_failure_ns.is_some()) {
        // The last replies or the final reads may have shown the violation.
        run.freeze();
    }
    let frozen = run.end_unless_frozen();

    let policy = &Policy::of(settings);
    let record = &run.record;
    let shows_at_ns = checked.shows_at_ns();
    let outcome = &decide(
        policy,
        record,
        HistoryVerdict { verdict: checked.verdict, violation_ns: shows_at_ns },
    );

    let output = Output { settings, policy, dir, record, checked: Some(&checked), outcome };
    let results = output.results();
    output.write_files(&results, run.calls.as_ref()).map_err(Error::io("the store"))?;
    let mut details = output.details(&checked);
    if outcome.verdict != Verdict::Valid || !settings.is_new_search_seed() {
        match report::write(dir.path(), &checked) {
            Ok(file) => details += &format!("  report: {}\n", file.display()),
            // The verdict stands without a report.
            Err(error) => stdio::print_error(format_args!("checker: no report: {error}")),
        }
    }

    Ok(FinishedRun {
        dir: dir.clone(),
        results,
        main_reason: output.main_reason(),
        cause: output.cause(),
        shows_at_ns: shows_at_ns.into_iter().chain(own_failure_ns).min(),
        headline: output.headline(&checked) + &run.remarks,
        details,
        caveat: run.calls.as_ref().and_then(|calls| calls.caveats.first().cloned()),
        may_hide_failure: record.facts().any(Fact::may_hide_failure),
        disks: record.disks.clone(),
        load: record.load.clone(),
        starts: record.starts,
        frozen,
    })
}

/// Stores the results of a run that has no history to check, and returns its error.
fn conclude_failure(
    settings: &Settings,
    dir: &RunDir,
    record: &RunRecord,
    mut error: Error,
) -> Error {
    let policy = &Policy::of(settings);
    let outcome = &decide(policy, record, HistoryVerdict::NONE);
    // Other verdicts say nothing about the system, so the run counts as one that has failed.
    if matches!(outcome.verdict, Verdict::Crashed | Verdict::Unknown) {
        error = Error::WithCode(outcome.verdict.code(), error.to_string());
    }

    let output = Output { settings, policy, dir, record, checked: None, outcome };
    let results = Results { exit_code: error.code(), ..output.results() };
    // The disk may be full. The first error matters more.
    let _ = dir.write_settings(settings);
    let _ = output.write_files(&results, None);
    error
}
