//! The loop of a campaign. Each job takes the next seed, runs it, and adds it to the journal.
//!
//! A series and a search share this loop, and differ in their [`Setup`] and their [`Strategy`]. The loop does not know
//! which of the two it serves, and prints no final result.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use copies::Copies;
use queue::Queue;
use quorate_harness::nodes::CrashPoints;
use quorate_lab::lock::lock;
use quorate_terminal::printable::printable;
use quorate_terminal::{counted, quoted, stdio};
pub(super) use setup::Setup;

use super::execute::worker;
use super::execute::worker::SeedResult;
use super::journal::Journal;
use super::journal::build::{Base, Build};
use super::journal::merge::StoredJournal;
use super::results::coverage::{Coverage, SeedCoverage};
use super::results::junit::{Junit, Suite};
use super::results::row::{Row, State};
use super::single::{hold, print_start};
use super::{Campaign, Conclusion, Seeds};
use crate::error::Error;
use crate::exit_code::BAD_ARGUMENTS;
use crate::plan::{self, Machine, Plan};
use crate::run::RunOptions;
use crate::storage::Calls;
use crate::verdict::many::{Decision, RunResult};

mod copies;
mod progress;
mod queue;
pub(super) mod resume;
mod setup;

/// After this many consecutive runs without a verdict, further ones would probably fail, too.
const FAILURES_MAX: usize = 3;

/// However short `--for` is, the first deterministic seed of each job gets this much real time.
const FIRST_SEED_GRACE: Duration = Duration::from_secs(15);

/// What a campaign does around its seeds. The defaults run each seed of the test as it is.
pub(super) trait Strategy: Sync {
    /// Performs the runs that come before the first seed of a job.
    fn start_job(&self, _jobs: &Jobs<'_>, _job: usize) -> Result<(), Error> {
        Ok(())
    }

    /// The next seed, if another one may start.
    fn take_seed(&self, jobs: &Jobs<'_>) -> Option<Taken> {
        jobs.take_seed(true)
    }

    fn plan(&self, jobs: &Jobs<'_>, seed: u64) -> Result<Plan, Error> {
        jobs.plan_on(&jobs.machine, seed)
    }

    /// Whether a seed that is unfinished after `time` may hang, and so must not be abandoned.
    fn may_hang(&self, _time: Duration) -> bool {
        false
    }

    fn review(
        &self,
        _jobs: &Jobs<'_>,
        _plan: &Plan,
        _row: &Row,
        _options: &RunOptions,
    ) -> Result<Review, Error> {
        Ok(Review::Counts)
    }

    /// Learns from a seed that counts, before it is added to `known`.
    fn learn(&self, _plan: &Plan, _row: &Row, _seed: Option<&SeedCoverage>, _known: &Coverage) {}

    /// Performs the runs that are due after a seed, once each style has had its turn.
    fn after_rotation(&self, _jobs: &Jobs<'_>, _options: &RunOptions) -> Result<(), Error> {
        Ok(())
    }
}

/// What becomes of a seed that has run.
pub(super) enum Review {
    Counts,
    /// The seed is planned and run again.
    Repeat,
    /// The seed does not count, and its job ends.
    EndJob,
}

/// The jobs of a campaign, and all that they share.
pub(super) struct Jobs<'a> {
    pub campaign: &'a Campaign,
    /// The identity of its test.
    pub id: String,
    pub seeds: Seeds,
    /// Those that test a claim. They run even if the time is over.
    pub needed: Vec<u64>,
    pub machine: Machine,
    pub outline: Plan,
    pub base: Base,
    pub options: RunOptions,
    pub started: Instant,
    junit: Junit<'a>,
    strategy: &'a dyn Strategy,
    /// Number of jobs.
    pub count: usize,
    /// Whether each seed gets a line when it ends. Deterministic seeds are too many for that.
    pub lists_seeds: bool,
    failures_max: u64,
    copies: Copies,
    shared: Mutex<Shared>,
}

struct Shared {
    journal: Journal,
    /// For the table, by seed. `None` without a table.
    rows: Option<BTreeMap<u64, Row>>,
    /// The journals to resume.
    earlier: Vec<StoredJournal>,
    /// The counts of all seeds so far.
    crash_points: CrashPoints,
    queue: Queue,
}

/// A seed that a job is to run.
pub(super) struct Taken {
    /// Its position among the seeds of the shard, from 1.
    number: usize,
    seed: u64,
    deadline: Option<Instant>,
}

impl Jobs<'_> {
    /// Records the result of the survey, and takes over the earlier seeds of that build.
    pub(crate) fn set_build_and_resume(&self, mut build: Build) -> Result<(), Error> {
        let mut shared = lock(&self.shared);
        let earlier = std::mem::take(&mut shared.earlier);
        let earlier = resume::of_build(earlier, &mut build, &self.base, self.seeds);
        shared.journal.set_build(build).map_err(Error::io("the store"))?;
        if earlier.is_empty() {
            return Ok(());
        }
        let merged = resume::finished(&earlier, self.seeds, shared.rows.as_mut());
        stdio::print_error(format_args!(
            "resuming after {}",
            counted(merged.finished.len() as u64, "finished seed")
        ));
        shared.journal.results = merged.results;
        shared.queue.resumed = merged.finished;

        Ok(())
    }

    pub(super) fn journal(&mut self) -> &mut Journal {
        &mut self.shared.get_mut().unwrap_or_else(PoisonError::into_inner).journal
    }

    /// As [`Jobs::journal`], while the jobs run.
    pub(crate) fn with_journal<T>(&self, act: impl FnOnce(&mut Journal) -> T) -> T {
        act(&mut lock(&self.shared).journal)
    }

    /// Lets no further seed start.
    pub(super) fn close(&self) {
        lock(&self.shared).queue.is_closed = true;
    }

    pub(crate) fn has_seeds_left(&self) -> bool {
        let shared = lock(&self.shared);
        !self.must_stop(&shared) && shared.queue.resumed.len() < self.seeds.count()
    }

    /// The time at which the first deterministic run of a job is abandoned.
    pub(crate) fn first_deadline(&self) -> Option<Instant> {
        self.campaign.budget.map(|time| self.started + time.max(FIRST_SEED_GRACE))
    }

    /// Runs the seeds. Call it only from the main thread.
    pub(super) fn run(&self) -> Result<(), Error> {
        if self.is_in_foreground() {
            return self.work(0);
        }

        thread::scope(|scope| {
            let work = |job| self.work(job).inspect_err(|_| self.close());
            let threads = Vec::from_iter((0..self.count).map(|job| scope.spawn(move || work(job))));
            if !self.lists_seeds {
                let counts = || {
                    let findings = &lock(&self.shared).journal.results.findings;
                    (findings.count(), findings.valid())
                };
                let is_done = || threads.iter().all(|thread| thread.is_finished());
                progress::show(
                    self.campaign.budget,
                    self.seeds.count() as u64,
                    self.started,
                    counts,
                    is_done,
                );
            }
            threads
                .into_iter()
                .try_for_each(|thread| thread.join().expect("runs catch their panics"))
        })
    }

    /// Ends the journal and the JUnit file.
    pub(super) fn finish(&mut self) -> Result<Decision, Error> {
        let is_interrupted = self.options.interrupts.received();
        if !is_interrupted && self.journal().results.changed_file.is_none() {
            self.journal().end().map_err(Error::io("the store"))?;
        }
        self.journal().results.is_part = self.seeds.shard().count > 1;
        let decision = self.journal().results.decide(is_interrupted, &[]);
        self.write_junit(&lock(&self.shared), Some(&decision))?;
        Ok(decision)
    }

    /// Lists each seed that has run, or of a search those that are kept.
    pub(crate) fn conclusion(&self, decision: &Decision) -> Conclusion {
        let shared = lock(&self.shared);
        let results = &shared.journal.results;
        let rows = self.rows_so_far(&shared).unwrap_or_else(|| results.findings.rows());
        let runs =
            rows.iter().filter(|row| row.has_run()).map(|row| Conclusion::of_row(row).json());
        Conclusion::of_campaign(&self.id, &self.junit.name, results, decision)
            .in_dir(&self.campaign.output.store)
            .with("first_seed", self.seeds.first_of_all())
            .with("interrupted", self.options.interrupts.received())
            .with("runs", Vec::from_iter(runs))
    }

    /// A row for each seed, ascending. With a limit of time, only for those that have started.
    pub(super) fn rows(&self) -> Vec<Row> {
        self.rows_so_far(&lock(&self.shared)).unwrap_or_default()
    }

    fn rows_so_far(&self, shared: &Shared) -> Option<Vec<Row>> {
        let count =
            if self.campaign.budget.is_some() { shared.queue.position() } else { usize::MAX };
        let mut rows = shared.rows.clone()?;
        for seed in self.seeds.of_shard().take(count) {
            rows.entry(seed).or_insert_with(|| self.planned_row(seed));
        }
        Some(rows.into_values().collect())
    }

    fn planned_row(&self, seed: u64) -> Row {
        Row::planned(seed, self.campaign.test.command.with_seed(seed))
    }

    /// Whether the runs have the terminal for themselves, one after the other.
    pub(crate) fn is_in_foreground(&self) -> bool {
        self.lists_seeds && self.count == 1
    }

    fn work(&self, job: usize) -> Result<(), Error> {
        self.strategy.start_job(self, job)?;
        while let Some(taken) = self.strategy.take_seed(self)
            && self.run_and_record(taken)?
        {}
        Ok(())
    }

    /// Runs one seed whose plan does not need the survey, if there is one.
    pub(crate) fn run_seed_before_survey(&self) -> Result<(), Error> {
        if let Some(taken) = self.take_seed(false) {
            self.run_and_record(taken)?;
        }
        Ok(())
    }

    /// Whether the time is over, and some seed has started.
    pub(super) fn is_late(&self) -> bool {
        lock(&self.shared).queue.started > 0
            && self.campaign.budget.is_some_and(|time| self.started.elapsed() >= time)
    }

    /// Returns whether the job may go on.
    fn run_and_record(&self, taken: Taken) -> Result<bool, Error> {
        let Taken { number, seed, deadline } = taken;
        let options = RunOptions { deadline, ..self.options.clone() };
        let (mut plan, mut row, mut result) = self.plan_and_run(seed, &options)?;
        match self.strategy.review(self, &plan, &row, &options)? {
            Review::Counts => {}
            Review::Repeat => {
                row.remove_run();
                (plan, row, result) = self.plan_and_run(seed, &options)?;
            }
            Review::EndJob => {
                row.remove_run();
                return Ok(false);
            }
        }
        let frozen = result.frozen.take();

        let mut shared = lock(&self.shared);
        if self.lists_seeds
            && let Some(rows) = &shared.rows
        {
            let mut position = number.to_string();
            if self.campaign.budget.is_none() {
                position += &format!(" of {}", self.seeds.count());
            }
            progress::announce(&row, &position, rows).map_err(Error::io("standard output"))?;
        }
        let recorded = self.record(&mut shared, &plan, &row, result);
        self.write_junit(&shared, None)?;
        recorded?;
        let has_rotated = shared.queue.has_rotated();
        drop(shared);

        if has_rotated {
            self.strategy.after_rotation(self, &options)?;
        }
        if self.is_in_foreground() {
            hold(frozen, &self.options.interrupts)?;
        }
        Ok(true)
    }

    fn plan_and_run(
        &self,
        seed: u64,
        options: &RunOptions,
    ) -> Result<(Plan, Row, SeedResult), Error> {
        let plan = self.strategy.plan(self, seed)?;
        let started = Instant::now();
        let mut result = self
            .run_seed(&plan, RunOptions { copies: self.copies.request(&plan), ..options.clone() });
        for run in self.copies.conclude(&plan, &mut result, started.elapsed(), options) {
            self.count_or_remove(
                &plan,
                &Row { state: State::Finished(run), ..self.planned_row(seed) },
            )?;
        }
        let row =
            Row { took: started.elapsed(), state: result.state.clone(), ..self.planned_row(seed) };
        Ok((plan, row, result))
    }

    fn must_stop(&self, shared: &Shared) -> bool {
        let results = &shared.journal.results;
        let test = &self.campaign.test;
        shared.queue.is_closed
            || self.options.interrupts.received()
            || results.changed_file.is_some()
            || (test.stop_at_first && results.findings.results().any(RunResult::is_accusation))
            || results.findings.count_of(None) >= self.failures_max
    }

    /// The next seed, if another one may start. `has_survey`: whether its plan may need the survey.
    pub(crate) fn take_seed(&self, has_survey: bool) -> Option<Taken> {
        let is_late = self.is_late();
        let mut shared = lock(&self.shared);
        let end = self.campaign.budget.map(|time| self.started + time);

        // Without a valid seed, the others may never end.
        let has_valid_seed = shared.journal.results.findings.valid() > 0;
        if self.must_stop(&shared) || (is_late && !has_valid_seed) {
            return None;
        }
        let queue = &mut shared.queue;
        let seed = queue.take(has_survey, |seed| !is_late || self.needed.contains(&seed))?;
        let deadline = if self.needed.contains(&seed) && has_valid_seed {
            None
        } else if queue.started <= self.count {
            self.first_deadline()
        } else {
            end
        };
        Some(Taken { number: queue.position(), seed, deadline })
    }

    /// The plan that a seed has by itself, with what the earlier seeds have tested.
    pub(crate) fn plan_on(&self, machine: &Machine, seed: u64) -> Result<Plan, Error> {
        let mut plan = plan::plan(&self.campaign.test, machine, seed)?.plan;
        if self.copies.have_ended(&plan) {
            plan = plan.without_copies();
        }
        Ok(plan.after_seeds(&lock(&self.shared).crash_points).in_campaign(&self.id))
    }

    fn run_seed(&self, plan: &Plan, options: RunOptions) -> SeedResult {
        if self.is_in_foreground() {
            print_start(plan);
            return worker::run_here(plan, &options);
        }
        let time =
            options.deadline.map(|deadline| deadline.saturating_duration_since(Instant::now()));
        let result = worker::run_beside_others(plan, &options);

        let is_abandoned = matches!(result.state, State::NotRun) && !options.interrupts.received();
        if !is_abandoned || !time.is_some_and(|time| self.strategy.may_hang(time)) {
            return result;
        }
        stdio::print_error(format_args!(
            "seed {} may hang, so it runs again, to its end",
            plan.seed
        ));
        worker::run_beside_others(plan, &RunOptions { deadline: None, ..options })
    }

    /// Adds a seed to the journal, unless a later process should run it again. Fails if no seed can run.
    fn record(
        &self,
        shared: &mut Shared,
        plan: &Plan,
        row: &Row,
        result: SeedResult,
    ) -> Result<(), Error> {
        if let Err(error) = self.check_build(&mut shared.journal, row) {
            shared.journal.results.findings.add(row, None);
            return Err(Error::io("the store")(error));
        }
        let is_changed = shared.journal.results.changed_file.is_some();
        let is_cut_short =
            (self.options.interrupts.received() || is_changed) && !row.has_evidence();
        if let Some(rows) = &mut shared.rows
            && (self.lists_seeds || !is_cut_short)
        {
            rows.insert(row.seed, row.clone());
        }
        if is_cut_short || !row.has_run() {
            if shared.rows.is_none() {
                row.remove_run();
            }
            return Ok(());
        }

        let Shared { journal, queue, crash_points, .. } = shared;
        if let State::Failed { error, exit_code, is_fatal } = &row.state {
            // The seeds of a search have different settings, so a mistake in one need not be in
            // all.
            let is_mistake = *exit_code == BAD_ARGUMENTS && !self.campaign.test.is_search();
            if (*is_fatal || is_mistake)
                && journal.results.findings.results().all(|result| result == RunResult::Failed)
            {
                return Err(Error::WithCode(*exit_code, error.clone()));
            }
            queue.consecutive_failures += 1;
            queue.is_closed |= *is_fatal || queue.consecutive_failures >= FAILURES_MAX;
        } else {
            queue.consecutive_failures = 0;
        }
        queue.is_closed |= plan.may_leave_damage() && !row.state.result().passes();

        // An added seed must not change the plans of the seeds that the user has asked for.
        if self.seeds.added().all(|added| added != row.seed) {
            crash_points.add(&result.crash_points);
            self.strategy.learn(plan, row, result.coverage.as_ref(), &journal.results.coverage);
        }
        journal
            .add_seed(row, result.coverage, self.remark_on(plan, row))
            .map_err(Error::io("the store"))
    }

    /// Adds a run that is not a seed to the journal if it has a new finding. Otherwise removes it.
    pub(crate) fn count_or_remove(&self, plan: &Plan, row: &Row) -> Result<(), Error> {
        if !self.count_if_new(plan, row)? {
            row.remove_run();
        }
        Ok(())
    }

    /// Adds such a run to the journal if it has a new finding. Returns whether it has.
    pub(crate) fn count_if_new(&self, plan: &Plan, row: &Row) -> Result<bool, Error> {
        self.with_journal(|journal| {
            if !row.has_evidence() || journal.results.findings.has_cause_of(row) {
                return Ok(false);
            }
            journal.add_survey(row, self.remark_on(plan, row)).map_err(Error::io("the store"))?;
            Ok(true)
        })
    }

    /// Adds the files of a run to the build, and notes if a known one has changed.
    fn check_build(&self, journal: &mut Journal, row: &Row) -> std::io::Result<()> {
        if let Some(name) = journal.build.changed_file(&self.base) {
            journal.add_change(name.to_string())?;
        } else if let Some(calls) = row.finished().and_then(|run| Calls::read(run.dir.path())) {
            journal.add_files(self.base.files_of(&calls))?;
        }
        Ok(())
    }

    /// A line about an accusation or a failure that may come from the choices of a search.
    fn remark_on(&self, plan: &Plan, row: &Row) -> Option<String> {
        let result = row.state.result();
        let mut remarks = Vec::new();
        let nodes = self.outline.target.nodes;
        if result.is_accusation() && plan.target.nodes > nodes {
            remarks.push(format!(
                "this seed has {} nodes; if the description is only for {nodes}, add --nodes {nodes}",
                plan.target.nodes
            ));
        }

        if let (Some(own), Some(usual)) =
            (plan.target.description(), self.outline.target.description())
            && (result.is_accusation() || result == RunResult::Failed)
        {
            let varied = own.set.iter().filter(|(name, _)| !usual.set.contains_key(*name));
            let options =
                varied.map(|(name, value)| format!("--set {}", quoted(&format!("{name}={value}"))));
            let options = Vec::from_iter(options).join(" ");
            if !options.is_empty() {
                remarks.push(format!("this seed has {}", printable(&options)));
            }
        }
        (!remarks.is_empty()).then(|| remarks.join("; "))
    }

    /// `decision`: `None` while seeds run. If the job is killed then, this file remains.
    fn write_junit(&self, shared: &Shared, decision: Option<&Decision>) -> Result<(), Error> {
        self.junit.write(|name| {
            let results = &shared.journal.results;
            let has_gaps = decision.is_some_and(|decision| !decision.gaps().is_empty());
            let decision = decision.cloned().unwrap_or_else(|| results.decide(true, &[]));
            let rows = self.rows_so_far(shared);
            let mut suite = Suite::of_campaign(name, results, rows.as_deref());
            if rows.is_none() || has_gaps {
                let coverage = &results.coverage;
                suite.add_coverage(
                    &decision,
                    coverage.to_string() + &results.untested() + &coverage.assertions_in_words(),
                );
            }
            suite
        })
    }
}
