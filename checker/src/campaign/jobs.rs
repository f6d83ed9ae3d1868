//! The loop of a campaign. Each job takes the next seed, runs it, and saves the results so far.

use std::collections::BTreeSet;
use std::sync::Mutex;
use std::thread;
use std::time::{Duration, Instant};

use quorate_lab::internal::lock::lock;
use quorate_terminal::counted;

use super::coverage::SeedCoverage;
use super::journal::Journal;
use super::junit::Junit;
use super::resume::Start;
use super::row::{Row, State};
use super::search::Search;
use super::worker::SeedResult;
use super::{Campaign, Seeds, hold, print_start, worker};
use crate::error::Error;
use crate::interrupts::Interrupts;
use crate::nodes::CrashPoints;
use crate::output::{StatusLine, with_colour};
use crate::stdio;
use crate::storage::Settings;
use crate::verdict::{BAD_ARGUMENTS, Verdict};

/// After this many consecutive runs without a verdict, further ones would probably fail, too.
const FAILURES_MAX: usize = 3;

/// A search ends after this many seeds without a verdict, whose directories remain.
const SEARCH_FAILURES_MAX: u64 = 10;

/// However short `--for` is, the first deterministic seed of each job gets this much real time.
const FIRST_SEED_GRACE: Duration = Duration::from_secs(15);

/// Interval at which the progress is printed if there is no terminal.
const PRINT_INTERVAL: Duration = Duration::from_secs(30);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// The jobs of a campaign, and all that they share.
pub(super) struct Jobs<'a> {
    campaign: &'a Campaign,
    settings: &'a Settings,
    junit: Option<&'a Junit<'a>>,
    interrupts: &'a Interrupts,
    /// `None` for a single run.
    seeds: Option<Seeds>,
    started: Instant,
    /// Number of jobs.
    count: usize,
    progress: Mutex<Progress>,
}

#[derive(Default)]
struct Progress {
    /// One row for each seed, ascending. A search has none: it keeps only its findings.
    rows: Vec<Row>,
    search: Option<Search>,
    /// `None` for a single run.
    journal: Option<Journal>,
    /// The seeds that earlier processes have finished.
    resumed: BTreeSet<u64>,
    /// The index of the next seed to start, unless that is resumed.
    next: usize,
    /// Number of the seeds that this process has started.
    started: usize,
    /// The counts of all seeds so far.
    crash_points: CrashPoints,
    consecutive_failures: usize,
    /// Whether no further seed may start.
    is_over: bool,
}

/// A seed that a job is to run.
struct Taken {
    /// Its position among the seeds of the shard.
    index: usize,
    /// The settings have another one if they continue an earlier seed.
    seed: u64,
    /// Whether it is the first of a job.
    is_among_first: bool,
    settings: Settings,
}

impl<'a> Jobs<'a> {
    /// `start`: `None` for a single run.
    pub fn new(
        campaign: &'a Campaign,
        settings: &'a Settings,
        start: Option<Start>,
        junit: Option<&'a Junit<'a>>,
        interrupts: &'a Interrupts,
    ) -> Jobs<'a> {
        let seeds = start.as_ref().map(|start| start.seeds);
        let mut progress = Progress {
            crash_points: settings.crash_selection.earlier.clone(),
            ..Progress::default()
        };
        if let Some(Start { seeds, journal, finished, mut rows, .. }) = start {
            if campaign.search.is_none() {
                let row = |seed| rows.remove(&seed).unwrap_or_else(|| Row::planned(settings, seed));
                progress.rows = seeds.of_shard().map(row).collect();
            }
            let worst = journal.results.findings.worst();
            progress.is_over =
                settings.stop_at_first && worst.is_some_and(|run| run.verdict.is_accusation());
            progress.journal = Some(journal);
            progress.resumed = finished;
        } else {
            progress.rows = vec![Row::planned(settings, settings.seed)];
        }

        // Runs in real time disturb each other, unless their load is as light as in a search.
        let cores = thread::available_parallelism().map_or(1, usize::from);
        let usual_count = if campaign.has_many_seeds() { cores } else { 1 };
        Jobs {
            campaign,
            settings,
            junit,
            interrupts,
            seeds,
            started: Instant::now(),
            count: campaign.jobs.unwrap_or(usual_count).min(seeds.map_or(1, Seeds::count)),
            progress: Mutex::new(progress),
        }
    }

    /// Writes the JUnit file before the first run, so that a killed job leaves no stale one.
    pub fn save_plan(&self) -> Result<(), Error> {
        let saved = self.save(&lock(&self.progress));
        saved.map_err(|error| {
            self.remove_empty_journal();
            Error::WithCode(
                BAD_ARGUMENTS,
                format!("--junit {error}; give a file that can be written"),
            )
        })
    }

    /// Runs the seeds, and returns a row for each. Call it only from the main thread.
    pub fn run(&self) -> Result<Vec<Row>, Error> {
        if self.is_in_foreground() {
            self.work(0)?;
        } else {
            for caveat in self.settings.caveats() {
                stdio::print_error(caveat);
            }
            self.work_in_threads()?;
        }
        Ok(std::mem::take(&mut lock(&self.progress).rows))
    }

    /// Runs the seeds of a search.
    pub fn run_search(&self, search: Search) -> Result<(), Error> {
        lock(&self.progress).search = Some(search);
        self.work_in_threads()
    }

    /// Whether earlier processes have left any seed to this one.
    pub fn has_seeds_left(&self) -> bool {
        let progress = lock(&self.progress);
        !progress.is_over && progress.resumed.len() < self.seeds.map_or(1, Seeds::count)
    }

    /// Lets `act` change the journal, if there is one.
    pub fn with_journal(
        &self,
        act: impl FnOnce(&mut Journal) -> std::io::Result<()>,
    ) -> std::io::Result<()> {
        lock(&self.progress).journal.as_mut().map_or(Ok(()), act)
    }

    pub fn remove_empty_journal(&self) {
        if let Some(journal) = &lock(&self.progress).journal {
            journal.remove_if_empty();
        }
    }

    pub fn into_journal(self) -> Option<Journal> {
        lock(&self.progress).journal.take()
    }

    /// The time at which the first deterministic run of a job is given up.
    pub fn first_deadline(&self) -> Option<Instant> {
        self.campaign.budget.map(|time| self.started + time.max(FIRST_SEED_GRACE))
    }

    /// Whether the runs have the terminal for themselves, one after the other.
    fn is_in_foreground(&self) -> bool {
        self.count == 1 && !self.campaign.has_many_seeds()
    }

    fn work_in_threads(&self) -> Result<(), Error> {
        thread::scope(|scope| {
            let work = |job| self.work(job).inspect_err(|_| lock(&self.progress).is_over = true);
            let threads: Vec<_> =
                (0..self.count).map(|job| scope.spawn(move || work(job))).collect();
            if self.campaign.has_many_seeds() {
                self.show_progress(|| threads.iter().all(|thread| thread.is_finished()));
            }
            threads
                .into_iter()
                .try_for_each(|thread| thread.join().expect("runs catch their panics"))
        })
    }

    fn work(&self, job: usize) -> Result<(), Error> {
        while let Some(Taken { index, seed, is_among_first, mut settings }) = self.take_seed() {
            if let Some(mode) = &mut settings.deterministic {
                mode.turn += job;
                let usual = self.campaign.budget.map(|time| self.started + time);
                mode.deadline = if is_among_first { self.first_deadline() } else { usual };
            }
            if self.is_in_foreground() {
                print_start(&settings);
            }

            let started = Instant::now();
            let result = self.run_seed(&mut settings);
            let planned = Row::planned(&settings, seed);
            let row = Row { took: started.elapsed(), state: result.state, ..planned };

            let mut progress = lock(&self.progress);
            progress.crash_points.add(&result.crash_points);
            let is_counted = self.finish_seed(&mut progress, &row.state);
            if is_counted {
                self.record(&mut progress, &settings, &row, result.coverage)
                    .map_err(Error::io("the store"))?;
            }
            if progress.search.is_none() && is_counted {
                progress.rows[index] = row;
            } else if progress.search.is_some()
                && !is_counted
                && let Some(run) = row.finished()
            {
                run.remove();
            }
            self.save(&progress).map_err(Error::io("--junit"))?;
            if !self.campaign.has_many_seeds() {
                self.announce(&progress.rows, index).map_err(Error::io("standard output"))?;
            }
            drop(progress);

            if self.is_in_foreground() {
                hold(result.frozen, self.interrupts)?;
            }
        }
        Ok(())
    }

    fn run_seed(&self, settings: &mut Settings) -> SeedResult {
        let Campaign { keeps_data, .. } = *self.campaign;
        if self.is_in_foreground() {
            return worker::run_here(settings, keeps_data, self.interrupts);
        }
        let started = Instant::now();
        let result = worker::run_beside_others(settings, keeps_data, self.interrupts);

        let is_abandoned = matches!(result.state, State::NotRun) && !self.interrupts.received();
        let may_hang = lock(&self.progress)
            .search
            .as_ref()
            .is_some_and(|search| search.may_hang(started.elapsed()));
        match &mut settings.deterministic {
            Some(mode) if is_abandoned && may_hang => mode.deadline = None,
            _ => return result,
        }
        stdio::print_error(format_args!(
            "seed {} may hang, so it runs again, to its end",
            settings.seed
        ));
        worker::run_here(settings, keeps_data, self.interrupts)
    }

    /// The next seed, if another one may start.
    fn take_seed(&self) -> Option<Taken> {
        let progress = &mut *lock(&self.progress);
        let is_late = self.campaign.budget.is_some_and(|time| self.started.elapsed() >= time);
        if progress.is_over || (progress.started > 0 && (is_late || self.interrupts.received())) {
            return None;
        }
        let seed_at = |index| match self.seeds {
            Some(seeds) => seeds.at(index),
            None => (index == 0).then_some(self.settings.seed),
        };
        while progress.resumed.contains(&seed_at(progress.next)?) {
            progress.next += 1;
        }

        let index = progress.next;
        let seed = seed_at(index)?;
        let settings = if let Some(search) = &mut progress.search {
            search.settings_of(seed, &progress.crash_points)
        } else {
            let mut settings = self.settings.with_seed(seed);
            settings.crash_selection.earlier.clone_from(&progress.crash_points);
            settings
        };
        progress.next += 1;
        progress.started += 1;
        Some(Taken { index, seed, is_among_first: progress.started <= self.count, settings })
    }

    /// Adds a seed to the journal, unless a later process should run it again.
    fn record(
        &self,
        progress: &mut Progress,
        settings: &Settings,
        row: &Row,
        coverage: Option<SeedCoverage>,
    ) -> std::io::Result<()> {
        let Some(journal) = &mut progress.journal else { return Ok(()) };
        let is_cut_short =
            self.interrupts.received() && !row.verdict().is_some_and(Verdict::is_accusation);
        let is_refused =
            matches!(row.state, State::Failed { is_fatal: true, .. }) && progress.search.is_none();
        if !row.has_run() || is_cut_short || is_refused {
            return Ok(());
        }
        let Some(search) = &mut progress.search else {
            return journal.add_seed(row, coverage, None);
        };

        let remark = search.learn(settings, row, coverage.as_ref(), &journal.results.coverage);
        journal.add_seed(row, coverage, remark)?;
        progress.is_over |= journal.results.findings.count_of(None) >= SEARCH_FAILURES_MAX;
        Ok(())
    }

    /// Decides whether further seeds may start. Returns whether this one counts.
    fn finish_seed(&self, progress: &mut Progress, state: &State) -> bool {
        let is_finding = matches!(state, State::Finished(run) if run.verdict.is_accusation());
        if self.campaign.has_many_seeds() && self.interrupts.received() && !is_finding {
            // The interrupt has cut the run short, so it would only add a cause to the list.
            return false;
        }
        if let State::Failed { is_fatal, .. } = state {
            progress.consecutive_failures += 1;
            progress.is_over |= *is_fatal || progress.consecutive_failures >= FAILURES_MAX;
        } else {
            progress.consecutive_failures = 0;
            progress.is_over |= is_finding && self.settings.stop_at_first;
        }
        let is_valid = matches!(state, State::Finished(run) if run.verdict == Verdict::Valid);
        if self.settings.running.is_some() && !self.settings.nemesis.is_empty() && !is_valid {
            // The cluster may still be broken, and further faults would add to that.
            progress.is_over = true;
        }
        true
    }

    fn save(&self, progress: &Progress) -> std::io::Result<()> {
        let Some(junit) = self.junit else { return Ok(()) };
        if let (Some(_), Some(journal)) = (&self.campaign.search, &progress.journal) {
            return junit.write_search(&journal.results);
        }
        // With a limit of time, it is not known which seeds will run.
        let listed =
            if self.campaign.budget.is_some() { progress.next } else { progress.rows.len() };
        junit.write(&progress.rows[..listed])
    }

    /// Prints the result of the run of the row `index`. In a campaign, only the first run with each
    /// verdict is explained; the table has a line for the others.
    fn announce(&self, rows: &[Row], index: usize) -> std::io::Result<()> {
        let is_single = self.seeds.is_none();
        match &rows[index].state {
            State::Finished(run) if is_single => stdio::print(with_colour(&run.text))?,
            State::Finished(run) => {
                let mut line = format!("{} · run {}", run.verdict.name(), index + 1);
                if self.campaign.budget.is_none() {
                    line += &format!(" of {}", rows.len());
                }
                stdio::print_error(line);
                let alike = rows.iter().filter(|row| row.verdict() == Some(run.verdict));
                if run.verdict != Verdict::Valid && alike.count() == 1 {
                    stdio::print(with_colour(&run.text))?;
                }
            }
            State::Failed { error, is_fatal: false, .. } if !is_single => {
                stdio::print_error(format_args!("checker: {error}"));
            }
            State::Failed { .. } | State::NotRun => {}
        }
        Ok(())
    }

    /// Shows a line on a terminal until `is_done`. Elsewhere, prints it from time to time.
    fn show_progress(&self, is_done: impl Fn() -> bool) {
        let seeds = self.seeds.map_or(1, Seeds::count) as u64;
        let line = StatusLine::new(self.campaign.budget.unwrap_or(Duration::from_millis(seeds)));
        let mut printed = Instant::now();
        while !is_done() {
            let (done, valid) = lock(&self.progress).counts();
            let elapsed = self.started.elapsed();
            let text = || {
                format!(
                    "{} s · {} · {valid} valid · {} not",
                    elapsed.as_secs(),
                    counted(done, "seed"),
                    done - valid
                )
            };
            let position =
                if self.campaign.budget.is_some() { elapsed.as_millis() as u64 } else { done };
            line.show_at(position, text);
            if !line.is_seen() && printed.elapsed() >= PRINT_INTERVAL {
                stdio::print_error(text());
                printed = Instant::now();
            }
            thread::sleep(POLL_INTERVAL);
        }
        line.clear();
    }
}

impl Progress {
    /// Numbers of the seeds that have ended, and of the valid ones.
    fn counts(&self) -> (u64, u64) {
        let findings = self.journal.as_ref().map(|journal| &journal.results.findings);
        findings.map_or((0, 0), |findings| (findings.count(), findings.valid()))
    }
}
