//! The runs of one command line: one run, many seeds, several schedules, a search, or the runs that shrink a finding.
//!
//! A [`Request`] goes in; the runs in the store, their text and a [`Conclusion`] come out. Start
//! with `execute`, which takes one run from its plan to its output. `jobs` is the loop over the
//! seeds of `series` and `search`, and adds them to the `journal` and the `results`, from which
//! `summary` reads. Nothing here parses a command line, or decides a verdict.

use std::path::{Path, PathBuf};
use std::time::Duration;

use quorate_terminal::stdio;

use crate::error::Error;
use crate::exit_code::BAD_ARGUMENTS;
use crate::plan::{self, Machine, Mode, Plan, Planned, Test};
use crate::run::RunOptions;
use crate::storage::passwords;
use crate::{machine, output, report};

mod conclusion;
mod execute;
mod jobs;
mod journal;
mod results;
mod schedules;
mod search;
mod seeds;
mod series;
mod shrink;
mod single;
pub(crate) mod summary;
#[cfg(test)]
mod tests;

pub(crate) use conclusion::{Conclusion, Failure};
pub(crate) use execute::clean::clean;
pub(crate) use execute::orders::{find_again, replay_quietly};
pub(crate) use execute::worker::{WORKER, WorkerLine, work};
use jobs::Setup;
pub(crate) use journal::Header;
pub(crate) use journal::build::Build;
pub(crate) use journal::merge::{Merged, Role, StoredJournal};
pub(crate) use results::coverage::{AssertionCoverage, Coverage};
pub(crate) use results::findings::Cause;
use results::junit::{Junit, JunitFile};
pub(crate) use results::junit::{Suite, write_suites};
pub(crate) use results::row::Row;
use results::row::State;
pub(crate) use seeds::{Seeds, Shard};
pub(crate) use shrink::shrink;
pub(crate) use single::{ReplayRequest, plan_replay};

/// The runs of one command line.
pub(crate) enum Request {
    Test(Box<Campaign>),
    /// A campaign for each of several schedules, in their order.
    Schedules(Vec<Campaign>),
    Replay(Box<ReplayRequest>),
}

/// A test with its seeds.
#[derive(Clone, Debug)]
pub(crate) struct Campaign {
    pub test: Test,
    /// The first seed, which may belong to another shard.
    pub seed: u64,
    /// If not, `--resume` takes that of the earlier campaign.
    pub has_stated_seed: bool,
    /// `None` for a single run, which has neither a table nor a journal.
    pub(crate) seeds: Option<Seeds>,
    /// The time after which no further seed starts, and at which deterministic ones are abandoned.
    pub budget: Option<Duration>,
    /// Number of seeds that run at the same time; `None` for the usual number.
    pub jobs: Option<usize>,
    pub resumes: bool,
    /// Whether a search shrinks its findings.
    pub shrinks: bool,
    pub output: OutputOptions,
}

/// A campaign that the system and this machine allow.
struct Prepared<'a> {
    campaign: &'a Campaign,
    machine: Machine,
    outline: Plan,
    remarks: Vec<String>,
    junit: Junit<'a>,
}

/// Where the results go.
#[derive(Clone, Debug)]
pub(crate) struct OutputOptions {
    pub store: PathBuf,
    pub junit: Option<PathBuf>,
    /// Whether valid runs keep the data directories of their nodes.
    pub keeps_data: bool,
}

impl Request {
    /// Performs all runs, and prints their results. Fails if the arguments
    /// are wrong, or if a single run has no verdict. Call it only from the main thread, because nodes
    /// end with the thread that starts them.
    pub(crate) fn run(&self) -> Result<Conclusion, Failure> {
        match self {
            Request::Test(campaign) => {
                let junit = JunitFile::new(campaign.output.junit.as_deref());
                campaign.prepare(&junit)?.run(campaign.output.run_options()?)
            }
            Request::Schedules(campaigns) => schedules::run(campaigns),
            Request::Replay(replay) => replay.run(),
        }
    }
}

impl Campaign {
    /// Adds its suite to the JUnit file, and starts no run. Fails if the test is impossible.
    fn prepare<'a>(&'a self, file: &'a JunitFile<'a>) -> Result<Prepared<'a>, Error> {
        let Campaign { test, seed, .. } = self;
        let requested = test.requested(*seed);
        passwords::learn_from_plan(&requested);
        let junit = file.add_suite(&requested);
        let first = Row::planned(*seed, requested.command.clone());
        junit.start(std::slice::from_ref(&first))?;

        let machine = machine::machine_for_test(test);
        let planned = plan::outline(test, &machine, *seed);
        let checked =
            planned.and_then(|planned| check_running_cluster(&planned.plan).map(|()| planned));
        let Planned { plan: outline, remarks } = checked.inspect_err(|error| {
            let state =
                State::Failed { error: error.to_string(), exit_code: error.code(), is_fatal: true };
            // The first error matters more.
            let _ = junit.start(&[Row { state, ..first }]);
        })?;

        Ok(Prepared { campaign: self, machine, outline, remarks, junit })
    }
}

impl Prepared<'_> {
    fn run(self, options: RunOptions) -> Result<Conclusion, Failure> {
        let Prepared { campaign, ref machine, ref outline, ref remarks, ref junit } = self;
        let Campaign { test, seed, .. } = campaign;
        if let (Mode::Search(search), Some(seeds)) = (&test.mode, campaign.seeds) {
            return Ok(search::run(self, seeds, search, options)?);
        }
        stdio::print_error(output::introduction(outline));
        remarks.iter().for_each(stdio::print_error);

        let Some(seeds) = campaign.seeds else {
            let plan_of = |seed| Ok(plan::plan(test, machine, seed)?.plan.into_whole_test());
            let options = RunOptions { captures: test.finding.is_some(), ..options };
            return single::run_until_covered(&plan_of, *seed, &options, junit);
        };
        Ok(series::run(Setup::new(self, seeds, options))?)
    }
}

impl OutputOptions {
    fn run_options(&self) -> Result<RunOptions, Error> {
        Ok(RunOptions {
            is_latest: true,
            keeps_data: self.keeps_data,
            ..RunOptions::new(&self.store)?
        })
    }
}

fn check_running_cluster(plan: &Plan) -> Result<(), Error> {
    let Some(running) = plan.running_subject() else { return Ok(()) };
    running.check_nodes().map_err(|why| Error::WithCode(BAD_ARGUMENTS, why))
}

/// Writes the list of the runs in a store and its summary, and prints their paths.
fn print_pages(store: &Path, seeds: Seeds) {
    // A thousand shards in one store must not each read the results of all.
    if seeds.shard().count > 1 {
        stdio::print_error(
            "to merge the shards, put their stores below one DIR: checker summary DIR",
        );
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
