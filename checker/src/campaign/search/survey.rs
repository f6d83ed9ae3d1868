//! The runs of a search that are not seeds. Each omission gets one line, and the search goes on.
//!
//! | run | when | finds out |
//! |---|---|---|
//! | the trial | first, by job 0 | whether the system starts, and which build it is |
//! | the failover | beside it by job 1, or else after the first seed; not if the store has the result | how the system replaces its leader |
//! | the trial with five nodes | after a seed of five nodes that was not valid | whether the description is only for three |
//! | the trial again | after the first rotation of styles | whether the system repeats |
//!
//! The other jobs meanwhile run seeds whose plans do not depend on the failover.
//!
//! The measurement of the failover may take a fifth of `--for`, or 15 s if that is longer. A run
//! with which the output reports a problem keeps its files.

use std::path::Path;
use std::sync::{Mutex, OnceLock};
use std::time::{Duration, Instant};

use quorate_harness::nodes::most_frequent_trace;
use quorate_lab::lock::lock;
use quorate_terminal::stdio;

use super::failover::{Cache, Measurement};
use crate::campaign::Build;
use crate::campaign::execute::worker;
use crate::campaign::jobs::Jobs;
use crate::campaign::results::coverage::SeedCoverage;
use crate::campaign::results::row::{Row, State};
use crate::error::Error;
use crate::exit_code::Verdict;
use crate::plan::{Failover, Machine, Plan, SearchPlanner};
use crate::run::RunOptions;
use crate::storage::Calls;
use crate::verdict::rules::{DESCRIPTION_WRONG, NEVER_SERVED};

/// The run that measures the failover is ended after this share of `--for`, but not before this time.
const FAILOVER_SHARE_MAX: f64 = 0.2;
const FAILOVER_TIME_MIN: Duration = Duration::from_secs(15);

/// If nodes spin, real time follows virtual time, of which a seed has this many times as much as the trial.
const TRIALS_PER_SEED: u32 = 10;

pub(super) struct Survey {
    trial: Plan,
    trial_of_five: Option<Plan>,
    failover_run: Option<Plan>,
    cache: Cache,
    /// Is set after the trial; to `None` if the search cannot go on.
    build: OnceLock<Option<Build>>,
    /// Is set when the survey is over.
    failover: OnceLock<Option<Failover>>,
    /// Is set by the first valid run with five nodes, or by their trial.
    runs_five_nodes: OnceLock<bool>,
    /// Is held during that trial, so that only one job runs it.
    trial_of_five_lock: Mutex<()>,
    /// The calls of the trial, until another run has been compared with them.
    calls_to_repeat: Mutex<Option<Calls>>,
}

/// Sets a result on drop, so that no job waits for it after an error.
struct NoneOnDrop<'a, T>(&'a OnceLock<Option<T>>);

impl<T> Drop for NoneOnDrop<'_, T> {
    fn drop(&mut self) {
        self.0.get_or_init(|| None);
    }
}

impl Survey {
    /// `test`: the identity of the test.
    pub(super) fn new(planner: &SearchPlanner<'_>, store: &Path, test: &str) -> Survey {
        let failover_run = planner.failover_survey();
        Survey {
            trial: planner.trial(None),
            trial_of_five: planner.wants_five_nodes().then(|| planner.trial(Some(5))),
            failover: if failover_run.is_some() { OnceLock::new() } else { OnceLock::from(None) },
            failover_run,
            cache: Cache::open(store, test),
            build: OnceLock::new(),
            runs_five_nodes: OnceLock::new(),
            trial_of_five_lock: Mutex::new(()),
            calls_to_repeat: Mutex::new(None),
        }
    }

    /// Performs the first runs of a job. Adds their findings and any obstacle to the journal. Fails if an
    /// option is wrong.
    pub(crate) fn take_part(&self, jobs: &Jobs<'_>, job: usize) -> Result<(), Error> {
        // Only the trial shows whether a stored result counts, and which seeds are resumed.
        let follows_trial = self.cache.is_filled() || jobs.campaign.resumes || jobs.count == 1;
        let measures = job == usize::from(!follows_trial);
        let _failover = measures.then(|| NoneOnDrop(&self.failover));

        if job == 0 {
            let _build = NoneOnDrop(&self.build);
            self.run_trial(jobs).inspect_err(|_| jobs.close())?;
        } else if jobs.campaign.resumes {
            self.await_start();
        }
        if !measures {
            return Ok(());
        }
        if jobs.count == 1 && self.failover_run.is_some() && self.stored_measurement(jobs).is_none()
        {
            jobs.run_seed_before_survey()?;
        }
        self.measure_failover(jobs)
    }

    /// Waits for the trial. Returns whether the system has started in it.
    pub(crate) fn await_start(&self) -> bool {
        self.build.wait().is_some()
    }

    /// Whether all seeds can be planned.
    pub(super) fn is_over(&self) -> bool {
        self.failover.get().is_some()
    }

    pub(crate) fn await_end(&self) {
        self.failover.wait();
    }

    /// Adds what is known so far.
    pub(crate) fn add_results(&self, machine: &mut Machine) {
        machine.failover = self.failover.get().cloned().flatten();
        machine.fails_with_five_nodes = self.runs_five_nodes.get() == Some(&false);
    }

    /// Returns whether a seed counts. It does not if it has five nodes, and these may fail without any fault.
    /// A wrong result always counts.
    pub(crate) fn confirm_nodes(
        &self,
        jobs: &Jobs<'_>,
        plan: &Plan,
        row: &Row,
        options: &RunOptions,
    ) -> Result<bool, Error> {
        let Some(trial) = &self.trial_of_five else { return Ok(true) };
        if plan.target.nodes != trial.target.nodes || !row.has_run() {
            return Ok(true);
        }
        let is_invalid = row.verdict() == Some(Verdict::Invalid);
        let _guard = lock(&self.trial_of_five_lock);
        if row.verdict() == Some(Verdict::Valid) {
            self.runs_five_nodes.get_or_init(|| true);
            return Ok(true);
        }
        if let Some(runs_five_nodes) = self.runs_five_nodes.get() {
            return Ok(*runs_five_nodes || is_invalid);
        }

        // The end of the time must not discard the finding of the seed.
        let (five, _) = perform(jobs, trial, &RunOptions { deadline: None, ..options.clone() });
        // A crash is the usual end of a node that its description does not expect.
        if five.verdict() == Some(Verdict::Valid) || options.interrupts.received() {
            five.remove_run();
        } else if five.verdict() != Some(Verdict::Crashed) {
            jobs.count_if_new(trial, &five)?;
        }
        if options.interrupts.received() {
            return Ok(is_invalid);
        }

        let is_valid = five.verdict() == Some(Verdict::Valid);
        self.runs_five_nodes.get_or_init(|| is_valid);
        if !is_valid {
            stdio::print_error(format_args!(
                "leaving out five nodes: without faults, their run was {}: {}{}",
                five.word(),
                five.reason().unwrap_or_default(),
                location(&five)
            ));
        }
        Ok(is_valid || is_invalid)
    }

    /// Runs the trial again, unless that was done, and warns if it differs.
    pub(crate) fn check_repetition(
        &self,
        jobs: &Jobs<'_>,
        options: &RunOptions,
    ) -> Result<(), Error> {
        let options = &RunOptions { deadline: jobs.first_deadline(), ..options.clone() };
        if !jobs.has_seeds_left() || options.is_late() {
            return Ok(());
        }
        let Some(first) = lock(&self.calls_to_repeat).take() else { return Ok(()) };

        let (again, _) = perform(jobs, &self.trial, options);
        if let Some(calls) = again.finished().and_then(|run| Calls::read(run.dir.path()))
            && calls.hash != first.hash
            && !options.is_cut_short()
        {
            let other = "its calls differ; the replay of a `checker run --deterministic` names the first difference";
            stdio::print_error(format_args!(
                "the system does not repeat, so a finding may not show again in its replay: {}",
                calls.caveats.first().map_or(other, String::as_str)
            ));
        }
        jobs.count_or_remove(&self.trial, &again)
    }

    fn run_trial(&self, jobs: &Jobs<'_>) -> Result<(), Error> {
        let options = &RunOptions {
            deadline: jobs.first_deadline(),
            spin: Default::default(),
            ..jobs.options.clone()
        };
        let (trial, _) = perform(jobs, &self.trial, options);
        let build = match trial.finished() {
            Some(run) => Build::of_survey(&run.dir, &jobs.base),
            None => Build::unknown("the first run did not end"),
        };
        jobs.set_build_and_resume(build.clone())?;

        let Some(run) = trial.finished() else {
            jobs.close();
            let obstacle = match trial.state {
                _ if options.interrupts.received() => return Ok(()),
                State::Failed { error, exit_code, is_fatal: true } => {
                    return Err(Error::WithCode(exit_code, error));
                }
                State::Failed { error, .. } => format!("the system does not start: {error}"),
                _ if options.spin.get().is_some() => {
                    String::from("not even the first run ended in time")
                }
                _ => String::from("not even the first run ended in time; raise --for"),
            };
            let obstacle = with_spin(obstacle, options);
            jobs.with_journal(|journal| journal.results.obstacle = Some(obstacle));
            return Ok(());
        };
        if let Some(obstacle) = obstacle_in(&trial, jobs, options) {
            jobs.close();
            jobs.count_if_new(&self.trial, &trial)?;
            jobs.with_journal(|journal| journal.results.obstacle = Some(obstacle));
            return Ok(());
        }
        if self.cache.get(&build, &jobs.base).is_none() {
            *lock(&self.calls_to_repeat) = Calls::read(run.dir.path());
        }
        jobs.count_or_remove(&self.trial, &trial)?;
        self.build.get_or_init(|| Some(build));
        Ok(())
    }

    fn stored_measurement(&self, jobs: &Jobs<'_>) -> Option<Measurement> {
        self.cache.get(self.build.get()?.as_ref()?, &jobs.base)
    }

    fn measure_failover(&self, jobs: &Jobs<'_>) -> Result<(), Error> {
        let Some(plan) = &self.failover_run else { return Ok(()) };
        if !jobs.has_seeds_left() {
            return Ok(());
        }
        if let Some(stored) = self.stored_measurement(jobs) {
            stdio::print_error(format_args!("as in an earlier search, {}", stored.line));
            self.failover.get_or_init(|| stored.failover);
            return Ok(());
        }

        if jobs.is_late() {
            return Ok(());
        }
        let time_max = jobs
            .campaign
            .budget
            .map(|time| FAILOVER_TIME_MIN.max(time.mul_f64(FAILOVER_SHARE_MAX)));
        let deadline = time_max.map(|time| Instant::now() + time).min(jobs.first_deadline());
        let options = &RunOptions { deadline, keeps_unfinished: true, ..jobs.options.clone() };
        let (row, coverage) = perform(jobs, plan, options);
        let measurement = Measurement::of(plan, &row, coverage.as_ref(), options.is_late());
        let Some(build) = self.build.wait() else {
            row.remove_run();
            return Ok(());
        };
        // A finding must show in the next search, too.
        if row.verdict() == Some(Verdict::Valid) && build.doubt.is_none() && !options.is_cut_short()
        {
            self.cache.put(build.clone(), measurement.clone());
        }
        if options.interrupts.received() {
            return jobs.count_or_remove(plan, &row);
        }
        if measurement.failover.is_some() {
            stdio::print_error(&measurement.line);
            jobs.count_or_remove(plan, &row)?;
        } else {
            stdio::print_error(format_args!("{}{}", measurement.line, location(&row)));
            jobs.count_if_new(plan, &row)?;
        }
        self.failover.get_or_init(|| measurement.failover);
        Ok(())
    }
}

/// Why no seed can give a verdict after this trial.
fn obstacle_in(trial: &Row, jobs: &Jobs<'_>, options: &RunOptions) -> Option<String> {
    let run = trial.finished()?;
    if [NEVER_SERVED.name, DESCRIPTION_WRONG.name]
        .contains(&run.cause.as_deref().unwrap_or_default())
    {
        let mut obstacle = with_spin(run.reason.clone()?, options) + &location(trial);
        if let Some(trace) = most_frequent_trace(&run.dir.nodes(), &jobs.outline.target.ids()) {
            obstacle += &format!("\n{trace}");
        }
        return Some(obstacle);
    }
    let needed = trial.took * TRIALS_PER_SEED;
    (options.spin.get().is_some() && needed > jobs.campaign.budget?)
        .then(|| with_spin(format!("a seed would need about --for {}s", needed.as_secs()), options))
}

pub(super) fn with_spin(obstacle: String, options: &RunOptions) -> String {
    match options.spin.get() {
        Some(remark) => format!("{obstacle}; a node spins: {remark}"),
        None => obstacle,
    }
}

fn perform(jobs: &Jobs<'_>, plan: &Plan, options: &RunOptions) -> (Row, Option<SeedCoverage>) {
    let plan = plan.clone().in_campaign(&jobs.id);
    let started = Instant::now();
    let result = worker::run_beside_others(&plan, options);
    let planned = Row::planned(plan.seed, plan.command.clone());
    (Row { state: result.state, took: started.elapsed(), ..planned }, result.coverage)
}

/// The end of a line that complains about a run.
fn location(row: &Row) -> String {
    row.finished().map_or(String::new(), |run| format!("; see {}", run.dir.path().display()))
}
