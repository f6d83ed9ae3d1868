//! The runs of one command line: one run, many seeds, a search, or the runs that shrink a finding.
//! Start with `execute.rs`, which takes one run from its plan to its output.

use std::path::{Path, PathBuf};

use crate::error::Error;
use crate::interrupts::Interrupts;
use crate::run::Frozen;
use crate::storage::{Label, Results, Settings};
use crate::verdict::{BAD_ARGUMENTS, Verdict};
use crate::{doctor, nodes, output, report, stdio, summary};

mod behaviour;
mod causes;
mod coverage;
mod execute;
mod findings;
mod jobs;
mod journal;
mod junit;
mod merge;
mod orders;
mod results;
mod resume;
mod row;
mod search;
mod seeds;
mod shrink;
mod table;
mod worker;

pub(crate) use coverage::{AssertionCoverage, Coverage};
use execute::execute;
pub(crate) use findings::Cause;
use jobs::Jobs;
pub(crate) use journal::{Header, is_journal};
use junit::Junit;
pub(crate) use junit::{Suite, write_suites};
pub(crate) use merge::{Merged, Role, StoredJournal, merge};
pub(crate) use orders::{find_again, replay_quietly};
pub(crate) use resume::Identity;
pub(crate) use row::Row;
use row::State;
pub(crate) use search::SearchOptions;
pub(crate) use seeds::{Seeds, Shard};
pub(crate) use shrink::{shrink, shrink_to};
use table::Table;
pub(crate) use worker::{WORKER, WorkerLine, work};

/// The runs of one command line, and what to do with their results.
#[derive(Clone, Debug, Default)]
pub struct Campaign {
    /// The settings of the first seed, which may belong to another shard.
    pub settings: Settings,
    /// The run to repeat. Then `settings` has only the options that `--replay` allows.
    pub replay: Option<PathBuf>,
    /// The `--tries` of `--shrink`, which keeps only a run with the same verdict.
    pub shrink_tries: Option<u32>,
    /// The seeds of the runs; `None` for a single run, which has no table.
    pub seeds: Option<Seeds>,
    /// The time after which no further seed starts, and at which deterministic ones are given up.
    pub budget: Option<std::time::Duration>,
    /// Number of seeds that run at the same time; `None` for the usual number.
    pub jobs: Option<usize>,
    /// The file for results in the format of JUnit.
    pub junit: Option<PathBuf>,
    /// Whether valid runs keep the data directories of their nodes.
    pub keeps_data: bool,
    /// Present for `checker search`, which also has `seeds`.
    pub search: Option<SearchOptions>,
    pub identity: Identity,
}

impl Campaign {
    /// Performs all runs, prints their results, and returns the exit code. Fails if the arguments
    /// are wrong, or if a single run has no verdict. Needs the main thread, like [`run_once`].
    pub fn run(&self) -> Result<u8, Error> {
        if let (Some(options), Some(seeds)) = (&self.search, self.seeds) {
            return search::run(self, options, seeds);
        }
        let mut settings = self.settings.clone();
        let omissions = match &self.replay {
            Some(dir) => {
                settings = settings.replaying(dir)?;
                settings.fit_replay_to_machine(doctor::probe)
            }
            None => settings.fit_machine(doctor::probe),
        };
        if let Some(running) = settings.running_subject() {
            if self.shrink_tries.is_some() {
                let why = "--shrink needs nodes that the checker starts; for a running cluster, leave it out";
                return Err(Error::WithCode(BAD_ARGUMENTS, why.to_string()));
            }
            running.check_nodes().map_err(|why| Error::WithCode(BAD_ARGUMENTS, why))?;
        }
        if let Some(tries) = self.shrink_tries {
            omissions.iter().for_each(stdio::print_error);
            let stored = self.replay.as_deref().and_then(|dir| Results::read(dir).ok());
            let has_crashed = stored.is_some_and(|results| results.verdict == Verdict::Crashed);
            let wanted = if has_crashed { Verdict::Crashed } else { Verdict::Invalid };
            return shrink_to(wanted, settings, tries).map(Verdict::code);
        }

        let label = Label::of(&settings);
        let junit = self.junit.as_deref().map(|file| Junit::new(file, &settings));
        let interrupts = Interrupts::watch().map_err(Error::io("signals"))?;
        let start = self.seeds.map(|seeds| resume::start(self, &settings, seeds)).transpose()?;
        let seeds = start.as_ref().map(|start| start.seeds);
        let jobs = Jobs::new(self, &settings, start, junit.as_ref(), &interrupts);
        jobs.save_plan()?;
        if !settings.has_impossible_fault() {
            stdio::print_error(output::introduction(&settings));
        }
        omissions.iter().for_each(stdio::print_error);
        if let Some(seeds) = seeds {
            self.print_seeds(seeds);
        }
        let mut rows = jobs.run()?;

        let is_single = self.seeds.is_none();
        match &rows[0].state {
            State::Finished(run) if is_single => return Ok(run.verdict.code()),
            State::NotRun if is_single => return Err(nodes::Error::Cancelled.into()),
            State::Failed { error, exit_code, is_fatal }
                if is_single || (*is_fatal && rows.iter().all(|row| row.finished().is_none())) =>
            {
                jobs.remove_empty_journal();
                return Err(Error::WithCode(*exit_code, error.clone()));
            }
            _ => {}
        }

        if self.has_many_seeds() || self.budget.is_some() {
            rows.retain(Row::has_run);
        }
        if rows.is_empty() && !interrupts.received() {
            stdio::print_error(
                "checker: no seed ended in time; raise --for, or lower --rate or --time-limit. If a node may be stuck, run without --for, which names it",
            );
        }
        if !interrupts.received() {
            jobs.with_journal(|journal| journal.end()).map_err(Error::io("the store"))?;
        }
        if let Some(seeds) = seeds {
            print_pages(&settings.store, seeds);
        }
        let table = Table { label: &label, rows: &rows, is_interrupted: interrupts.received() };
        let text = if self.has_many_seeds() { causes::describe(&table) } else { table.to_string() };
        stdio::print(output::with_colour(&text)).map_err(Error::io("standard output"))?;
        Ok(table.code())
    }

    /// Whether the campaign is a search, or has deterministic seeds. They are too many to print each one.
    fn has_many_seeds(&self) -> bool {
        self.search.is_some() || (self.seeds.is_some() && self.settings.deterministic.is_some())
    }

    fn print_seeds(&self, seeds: Seeds) {
        let Some(time) = self.budget else { return stdio::print_error(seeds) };
        let first = seeds.first();
        stdio::print_error(format_args!(
            "search from seed {first} for {}",
            humantime::format_duration(time)
        ));
    }
}

/// Runs a test, prints the results and returns the verdict. Call it only from the main thread,
/// because nodes end with the thread that starts them.
pub fn run_once(settings: &Settings) -> Result<Verdict, Error> {
    let interrupts = Interrupts::watch().map_err(Error::io("signals"))?;
    print_start(settings);
    let run = execute(settings.clone(), &interrupts, true)?;
    stdio::print(run.headline + &run.details).map_err(Error::io("standard output"))?;
    hold(run.frozen, &interrupts)?;
    Ok(run.results.verdict)
}

/// Writes the list of the runs in a store and its summary, and prints their paths.
fn print_pages(store: &Path, seeds: Seeds) {
    // A thousand shards in one store must not each read the results of all.
    if seeds.shard().count > 1 {
        let store = quorate_terminal::quoted(&store.to_string_lossy());
        stdio::print_error(format_args!("to merge the shards: checker summary --complete {store}"));
    } else {
        match summary::write_page(store) {
            Ok(page) => stdio::print_error(format_args!("summary: {}", page.display())),
            Err(error) => stdio::print_error(format_args!("checker: no summary: {error}")),
        }
    }
    match report::write_list(store) {
        Ok(page) => stdio::print_error(format_args!("list of all runs: {}", page.display())),
        Err(error) => stdio::print_error(format_args!("checker: no list of the runs: {error}")),
    }
}

/// Prints the seed and the caveats of a run.
fn print_start(settings: &Settings) {
    stdio::print_error(format_args!("seed {}", settings.seed));
    for caveat in settings.caveats() {
        stdio::print_error(caveat);
    }
}

/// Lets the user inspect the nodes if they are frozen, and then ends them.
fn hold(frozen: Option<Frozen>, interrupts: &Interrupts) -> Result<(), Error> {
    let Some(frozen) = frozen else { return Ok(()) };
    stdio::ignore_closed_pipe(frozen.hold(interrupts)).map_err(Error::io("standard error"))
}
