//! The loop of a campaign. Each job takes the next seed, runs it, and adds it to the journal.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use queue::Queue;
use quorate_harness::internal::nodes::CrashPoints;
use quorate_lab::internal::lock::lock;
use quorate_terminal::printable::printable;
use quorate_terminal::{counted, quoted, stdio};

use super::execute::worker;
use super::execute::worker::SeedResult;
use super::journal::build::{Base, Build};
use super::journal::merge::StoredJournal;
use super::journal::{FORMAT, Header, Journal, named_files};
use super::results::junit::{Junit, Suite};
use super::results::row::{Row, State};
use super::search::{Copies, Search, Survey, count_or_remove};
use super::single::{hold, print_start};
use super::{Campaign, Seeds};
use crate::error::Error;
use crate::plan::{self, Machine, Mode, Plan, SearchPlanner};
use crate::run::RunOptions;
use crate::storage::Calls;
use crate::verdict::many::{Decision, Requirements, RunResult};

mod progress;
mod queue;
pub(super) mod resume;

/// After this many consecutive runs without a verdict, further ones would probably fail, too.
const FAILURES_MAX: usize = 3;

/// A search ends after this many seeds without a verdict, whose directories remain.
const SEARCH_FAILURES_MAX: u64 = 10;

/// However short `--for` is, the first deterministic seed of each job gets this much real time.
const FIRST_SEED_GRACE: Duration = Duration::from_secs(15);

/// The jobs of a campaign, and all that they share.
pub(super) struct Jobs<'a> {
    pub campaign: &'a Campaign,
    /// The identity of its test.
    pub id: String,
    pub seeds: Seeds,
    pub machine: Machine,
    pub outline: Plan,
    pub base: Base,
    pub options: RunOptions,
    pub started: Instant,
    junit: Junit<'a>,
    /// Present in a search.
    pub survey: Option<Survey>,
    /// The first seed of a search that tests the claims of progress.
    seed_for_claims: Option<u64>,
    copies: Copies,
    shared: Mutex<Shared>,
}

struct Shared {
    journal: Journal,
    /// For the table, by seed. A search has none.
    rows: BTreeMap<u64, Row>,
    /// The journals to resume.
    earlier: Vec<StoredJournal>,
    search: Search,
    /// The counts of all seeds so far.
    crash_points: CrashPoints,
    queue: Queue,
}

/// A seed that a job is to run.
struct Taken {
    /// Its position among the seeds of the shard, from 1.
    number: usize,
    seed: u64,
    deadline: Option<Instant>,
}

impl<'a> Jobs<'a> {
    /// Creates the journal.
    pub fn start(
        campaign: &'a Campaign,
        mut seeds: Seeds,
        machine: Machine,
        outline: Plan,
        junit: Junit<'a>,
        options: RunOptions,
    ) -> Result<Jobs<'a>, Error> {
        let Campaign { test, output, .. } = campaign;
        let options = RunOptions { is_latest: !test.is_search(), ..options };
        let id = test.id(&outline, &named_files::hash(&test.system));
        let mut earlier = Vec::new();
        if campaign.resumes {
            earlier =
                resume::read_journals(&output.store, &id, &junit.name, junit.schedule.as_deref());
        }
        if !campaign.has_stated_seed
            && let Some(latest) = earlier.last()
        {
            seeds = seeds.starting_at(latest.header.seeds.first_of_all());
        }

        let planner = search_planner(campaign, &machine, &outline);
        let seed_for_claims =
            planner.as_ref().and_then(|planner| planner.seed_for_claims(seeds.first_of_all()));
        if let Some(seed) = seed_for_claims {
            seeds = seeds.including(seed);
        }
        let rotation = planner.as_ref().map(SearchPlanner::rotation).unwrap_or_default();
        let survey = planner.as_ref().map(|planner| Survey::new(planner, &output.store, &id));
        let requirements = planner.as_ref().map(|planner| requirements(planner, &outline));

        let header = Header {
            format: FORMAT,
            test: id.clone(),
            name: junit.name.clone(),
            command: test.command.with_seed(seeds.first_of_all()),
            seeds,
            has_time_limit: campaign.budget.is_some(),
            store: output.store.to_string_lossy().into_owned(),
            requirements,
            expected_entries: outline.expected_entries(),
        };
        let shared = Mutex::new(Shared {
            journal: Journal::create(&output.store, header).map_err(Error::io("the store"))?,
            rows: BTreeMap::new(),
            earlier,
            search: Search::default(),
            crash_points: CrashPoints::default(),
            queue: Queue::new(seeds, rotation),
        });
        let started = Instant::now();
        let jobs = Jobs {
            base: Base::of(&outline),
            campaign,
            id,
            seeds,
            machine,
            outline,
            options,
            started,
            junit,
            survey,
            seed_for_claims,
            copies: Copies::new(test.stop_at_first),
            shared,
        };
        jobs.write_junit(&lock(&jobs.shared), None)?;
        Ok(jobs)
    }

    /// Records the result of the survey, and takes over the earlier seeds of that build.
    pub fn set_build_and_resume(&self, mut build: Build) -> Result<(), Error> {
        let mut shared = lock(&self.shared);
        let earlier = std::mem::take(&mut shared.earlier);
        let earlier = resume::of_build(earlier, &mut build, &self.base, self.seeds);
        shared.journal.set_build(build).map_err(Error::io("the store"))?;
        if earlier.is_empty() {
            return Ok(());
        }
        let (merged, rows) = resume::finished(&earlier, self.seeds);
        stdio::print_error(format_args!(
            "resuming after {}",
            counted(merged.finished.len() as u64, "finished seed")
        ));
        shared.journal.results = merged.results;
        shared.queue.resumed = merged.finished;
        shared.rows = rows;
        Ok(())
    }

    pub fn journal(&mut self) -> &mut Journal {
        &mut self.shared.get_mut().unwrap_or_else(PoisonError::into_inner).journal
    }

    /// As [`Jobs::journal`], while the jobs run.
    pub fn with_journal<T>(&self, act: impl FnOnce(&mut Journal) -> T) -> T {
        act(&mut lock(&self.shared).journal)
    }

    /// A planner that knows nothing of the survey; `None` unless the campaign is a search.
    pub fn search_planner(&self) -> Option<SearchPlanner<'_>> {
        search_planner(self.campaign, &self.machine, &self.outline)
    }

    /// Lets no further seed start.
    pub fn close(&self) {
        lock(&self.shared).queue.is_closed = true;
    }

    pub fn has_seeds_left(&self) -> bool {
        let shared = lock(&self.shared);
        !self.must_stop(&shared) && shared.queue.resumed.len() < self.seeds.count()
    }

    /// The time at which the first deterministic run of a job is abandoned.
    pub fn first_deadline(&self) -> Option<Instant> {
        self.campaign.budget.map(|time| self.started + time.max(FIRST_SEED_GRACE))
    }

    /// Runs the seeds. Call it only from the main thread.
    pub fn run(&self) -> Result<(), Error> {
        if self.is_in_foreground() {
            return self.work(0);
        }
        if !self.campaign.test.is_search() {
            self.outline.caveats().iter().for_each(stdio::print_error);
        }
        thread::scope(|scope| {
            let work = |job| self.work(job).inspect_err(|_| self.close());
            let threads =
                Vec::from_iter((0..self.count()).map(|job| scope.spawn(move || work(job))));
            if self.campaign.has_many_seeds() {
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
    pub fn finish(&mut self) -> Result<Decision, Error> {
        let is_interrupted = self.options.interrupts.received();
        if !is_interrupted && self.journal().results.changed_file.is_none() {
            self.journal().end().map_err(Error::io("the store"))?;
        }
        self.journal().results.is_part = self.seeds.shard().count > 1;
        let decision = self.journal().results.decide(is_interrupted, &[]);
        self.write_junit(&lock(&self.shared), Some(&decision))?;
        Ok(decision)
    }

    /// A row for each seed, ascending. With a limit of time, only for those that have started.
    pub fn rows(&self) -> Vec<Row> {
        self.rows_so_far(&lock(&self.shared))
    }

    fn rows_so_far(&self, shared: &Shared) -> Vec<Row> {
        let count =
            if self.campaign.budget.is_some() { shared.queue.position() } else { usize::MAX };
        let mut rows = shared.rows.clone();
        for seed in self.seeds.of_shard().take(count) {
            rows.entry(seed).or_insert_with(|| self.planned_row(seed));
        }
        rows.into_values().collect()
    }

    fn planned_row(&self, seed: u64) -> Row {
        Row::planned(seed, self.campaign.test.command.with_seed(seed))
    }

    /// Number of jobs.
    pub fn count(&self) -> usize {
        // Runs in real time disturb each other, unless their load is as light as in a search.
        let cores = || thread::available_parallelism().map_or(1, usize::from);
        let usual = || if self.campaign.has_many_seeds() { cores() } else { 1 };
        self.campaign.jobs.unwrap_or_else(usual).min(self.seeds.count())
    }

    /// Whether the runs have the terminal for themselves, one after the other.
    fn is_in_foreground(&self) -> bool {
        !self.campaign.has_many_seeds() && self.count() == 1
    }

    fn work(&self, job: usize) -> Result<(), Error> {
        let options = RunOptions { turn: self.options.turn + job, ..self.options.clone() };
        if let Some(survey) = &self.survey {
            survey.take_part(self, job, &options)?;
        }
        while let Some(taken) = self.take_seed()
            && self.run_and_record(taken, &options)?
        {}
        Ok(())
    }

    /// Runs one seed whose plan does not need the survey, if there is one.
    pub fn run_seed_before_survey(&self, options: &RunOptions) -> Result<(), Error> {
        if let Some(taken) = self.take_possible_seed(false) {
            self.run_and_record(taken, options)?;
        }
        Ok(())
    }

    /// Whether the time is over, and some seed has started.
    pub fn is_late(&self) -> bool {
        lock(&self.shared).queue.started > 0
            && self.campaign.budget.is_some_and(|time| self.started.elapsed() >= time)
    }

    /// Returns whether the job may go on.
    fn run_and_record(&self, taken: Taken, options: &RunOptions) -> Result<bool, Error> {
        let Taken { number, seed, deadline } = taken;
        let options = RunOptions { deadline, ..options.clone() };
        let (mut plan, mut row, mut result) = self.plan_and_run(seed, &options)?;
        if let Some(survey) = &self.survey {
            if !survey.await_start() {
                row.remove_run();
                return Ok(false);
            }
            if !survey.confirm_nodes(self, &plan, &row, &options)? {
                row.remove_run();
                if options.is_cut_short() {
                    return Ok(false);
                }
                (plan, row, result) = self.plan_and_run(seed, &options)?;
            }
        }
        let frozen = result.frozen.take();

        let mut shared = lock(&self.shared);
        if !self.campaign.has_many_seeds() {
            let mut position = number.to_string();
            if self.campaign.budget.is_none() {
                position += &format!(" of {}", self.seeds.count());
            }
            progress::announce(&row, &position, &shared.rows)
                .map_err(Error::io("standard output"))?;
        }
        let recorded = self.record(&mut shared, &plan, &row, result);
        self.write_junit(&shared, None)?;
        recorded?;
        let has_rotated = shared.queue.has_rotated();
        drop(shared);

        if let Some(survey) = &self.survey
            && has_rotated
        {
            survey.check_repetition(self, &options)?;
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
        let plan = self.plan_of(seed)?;
        let started = Instant::now();
        let mut result = self
            .run_seed(&plan, RunOptions { copies: self.copies.request(&plan), ..options.clone() });
        for run in self.copies.conclude(&plan, &mut result, started.elapsed(), options) {
            count_or_remove(
                self,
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
            || (test.is_search() && results.findings.count_of(None) >= SEARCH_FAILURES_MAX)
    }

    /// The next seed, if another one may start. Waits if all that are left need the survey.
    fn take_seed(&self) -> Option<Taken> {
        let Some(survey) = self.survey.as_ref().filter(|survey| !survey.is_over()) else {
            return self.take_possible_seed(true);
        };
        self.take_possible_seed(false).or_else(|| {
            survey.await_end();
            self.take_possible_seed(true)
        })
    }

    fn take_possible_seed(&self, has_survey: bool) -> Option<Taken> {
        let is_late = self.is_late();
        let mut shared = lock(&self.shared);
        let end = self.campaign.budget.map(|time| self.started + time);

        if self.must_stop(&shared) || is_late {
            return None;
        }

        let queue = &mut shared.queue;
        let seed = queue.take(has_survey)?;
        let deadline = if queue.started <= self.count() { self.first_deadline() } else { end };
        Some(Taken { number: queue.position(), seed, deadline })
    }

    fn plan_of(&self, seed: u64) -> Result<Plan, Error> {
        let mut machine = self.machine.clone();
        if let Some(survey) = &self.survey {
            survey.add_results(&mut machine);
        }

        let mut shared = lock(&self.shared);
        if self.seed_for_claims != Some(seed)
            && let Some(planner) = search_planner(self.campaign, &machine, &self.outline)
            && let Some(continuation) = shared.search.feedback.next(&planner, seed)
        {
            return Ok(continuation);
        }
        let mut plan = plan::plan(&self.campaign.test, &machine, seed)?.plan;
        if plan.is_new() && self.copies.have_ended(&plan) {
            plan = plan.without_copies();
        }
        Ok(plan.after_seeds(&shared.crash_points).in_campaign(&self.id))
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
        if !is_abandoned || !time.is_some_and(|time| lock(&self.shared).search.may_hang(time)) {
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
        let is_search = self.campaign.test.is_search();
        if let Err(error) = self.check_build(&mut shared.journal, row) {
            shared.journal.results.findings.add(row, None);
            return Err(Error::io("the store")(error));
        }
        let is_changed = shared.journal.results.changed_file.is_some();
        let is_cut_short =
            (self.options.interrupts.received() || is_changed) && !row.has_evidence();
        let is_listed = !is_cut_short || !self.campaign.has_many_seeds();
        if is_listed && !is_search {
            shared.rows.insert(row.seed, row.clone());
        }
        if is_cut_short || !row.has_run() {
            if is_search && let Some(run) = row.finished() {
                run.remove();
            }
            return Ok(());
        }

        let Shared { journal, queue, search, crash_points, .. } = shared;
        if let State::Failed { error, exit_code, is_fatal } = &row.state {
            if *is_fatal
                && journal.results.findings.results().all(|result| result == RunResult::Failed)
            {
                return Err(Error::WithCode(*exit_code, error.clone()));
            }
            queue.consecutive_failures += 1;
            queue.is_closed |= *is_fatal || queue.consecutive_failures >= FAILURES_MAX;
        } else {
            queue.consecutive_failures = 0;
        }
        // A running cluster may still be broken, and further faults would add to that.
        queue.is_closed |=
            plan.running.is_some() && !plan.nemesis.is_empty() && !row.state.result().passes();

        // An added seed must not change the plans of the seeds that the user has asked for.
        if self.seeds.added() != Some(row.seed) {
            crash_points.add(&result.crash_points);
            if let Some(planner) = self.search_planner() {
                let known = &journal.results.coverage;
                search.learn(&planner, plan, row, result.coverage.as_ref(), known);
            }
        }
        journal
            .add_seed(row, result.coverage, self.remark_on(plan, row))
            .map_err(Error::io("the store"))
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
    pub fn remark_on(&self, plan: &Plan, row: &Row) -> Option<String> {
        let result = row.state.result();
        let mut remarks = Vec::new();
        let nodes = self.outline.nodes;
        if result.is_accusation() && plan.nodes > nodes {
            remarks.push(format!(
                "this seed has {} nodes; if the description is only for {nodes}, add --nodes {nodes}",
                plan.nodes
            ));
        }

        if let (Some(own), Some(usual)) = (&plan.system, &self.outline.system)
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
            let rows = (!self.campaign.test.is_search()).then(|| self.rows_so_far(shared));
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

/// `None` unless the campaign is a search.
fn search_planner<'a>(
    campaign: &'a Campaign,
    machine: &'a Machine,
    outline: &Plan,
) -> Option<SearchPlanner<'a>> {
    let Mode::Search(options) = &campaign.test.mode else { return None };
    Some(SearchPlanner::new(&campaign.test, options, machine, outline.clone()))
}

fn requirements(planner: &SearchPlanner<'_>, outline: &Plan) -> Requirements {
    let mut requirements = Requirements::of(outline);
    requirements.styles = planner.style_names().into_iter().map(String::from).collect();
    let workloads = planner.workloads().into_iter();
    requirements.workloads = workloads.map(|workload| workload.name.to_string()).collect();
    requirements
}
