//! `checker search`: a campaign in which each seed is another test, and of which only the findings and the
//! counts remain.
//!
//! ```text
//!   survey and seeds, by the loop of any campaign ─► shrink the first finding of each cause ─► summary
//! ```

use std::path::PathBuf;
use std::sync::Mutex;
use std::time::Duration;

use quorate_lab::lock::lock;
use quorate_terminal::stdio;

use super::jobs::{Jobs, Review, Setup, Strategy, Taken};
use super::results::coverage::{Coverage, SeedCoverage};
use super::results::row::{Finished, Row, State};
use super::shrink::shrink_finding;
use super::{Conclusion, Prepared, Seeds, plan_replay, print_pages};
use crate::error::Error;
use crate::exit_code::Verdict;
use crate::plan::{Machine, Plan, Replay, SearchOptions, SearchPlanner, Technique};
use crate::run::RunOptions;
use crate::verdict::many::Requirements;
use crate::{output, terminal};

mod failover;
mod feedback;
mod survey;

use feedback::Feedback;
use survey::Survey;

/// A search ends after this many seeds without a verdict, whose directories remain.
const FAILURES_MAX: u64 = 10;

/// A seed may hang if it has run this many times as long as any other.
const HANG_FACTOR: u32 = 4;

/// The shrinking of a finding ends after this time, or after that of this many runs of its seed.
const SHRINK_TIME_MIN: Duration = Duration::from_secs(45);
const SHRINK_RUNS_MIN: u32 = 10;

/// What a search knows and learns, beyond the journal.
struct Search<'a> {
    options: &'a SearchOptions,
    survey: Survey,
    /// `None` if the search leaves out that technique.
    feedback: Option<Mutex<Feedback>>,
    /// The time of the slowest seed that has ended.
    longest: Mutex<Duration>,
}

/// Performs a search, and prints its results.
pub(super) fn run(
    mut prepared: Prepared<'_>,
    seeds: Seeds,
    options: &SearchOptions,
    of_runs: RunOptions,
) -> Result<Conclusion, Error> {
    prepared.remarks.iter().for_each(stdio::print_error);
    prepared.junit.rename(&prepared.outline);
    let mut setup = Setup::new(prepared, seeds, RunOptions { is_latest: false, ..of_runs });
    let Prepared { campaign, machine, outline, .. } = &setup.prepared;
    let planner = SearchPlanner::new(&campaign.test, options, machine, outline.clone());
    let search = Search {
        options,
        survey: Survey::new(&planner, &campaign.output.store, &setup.id),
        feedback: planner.uses(Technique::Feedback).then(Mutex::default),
        longest: Mutex::default(),
    };

    setup.needed = planner.seeds_for_claims(setup.seeds.nearby());
    setup.seeds = setup.needed.iter().copied().fold(setup.seeds, Seeds::including);
    setup.rotation = planner.rotation();
    setup.requirements = Some(requirements(&planner, outline));
    setup.keeps_rows = false;
    setup.failures_max = FAILURES_MAX;

    setup.run(&search, |jobs| run_jobs(jobs, &search))
}

fn run_jobs(jobs: &mut Jobs<'_>, search: &Search<'_>) -> Result<Conclusion, Error> {
    stdio::print_error(output::search_introduction(
        &jobs.outline,
        jobs.seeds.first(),
        jobs.campaign.budget,
    ));
    for seed in jobs.seeds.added() {
        stdio::print_error(format_args!(
            "adding seed {seed}, which tests a workload or the claims of progress"
        ));
    }
    let planner = search.planner(jobs, &jobs.machine);
    planner.omitted_workloads().iter().for_each(stdio::print_error);
    if jobs.outline.target.nodes > 1 && !jobs.outline.target.profile().finds_leader {
        stdio::print_error(
            "the description names no leader, so elections are not counted; faults aim at the busiest node",
        );
    }

    if let Some(why) = jobs.outline.obstacle_to_copies() {
        stdio::print_error(format_args!("leaving out copies of disks: {why}"));
    }
    jobs.run()?;
    search.survey.check_repetition(jobs, &jobs.options)?;
    if jobs.campaign.shrinks {
        shrink_findings(jobs)?;
    }
    if jobs.options.spin.get().is_some() && jobs.journal().results.findings.count() == 0 {
        let obstacle = survey::with_spin(String::from("no seed ended in time"), &jobs.options);
        jobs.journal().results.obstacle.get_or_insert(obstacle);
    }
    let decision = jobs.finish()?;

    let store = &jobs.campaign.output.store;
    let mut text = String::new();
    if let Some(worst) = jobs.journal().results.findings.worst() {
        worst.dir.make_latest(store).map_err(Error::io("the store"))?;
        if worst.verdict.is_accusation() {
            text += &worst.text;
        }
    }
    print_pages(store, jobs.seeds);

    let results = &jobs.journal().results;
    text += &results.describe(&decision);
    text += &results.summary_line(&decision);
    text += if jobs.options.interrupts.received() { " · interrupted\n" } else { "\n" };
    stdio::print(terminal::with_colour(text.trim_start())).map_err(Error::io("standard output"))?;
    Ok(jobs.conclusion(&decision))
}

impl Search<'_> {
    fn planner<'a>(&'a self, jobs: &'a Jobs<'_>, machine: &'a Machine) -> SearchPlanner<'a> {
        SearchPlanner::new(&jobs.campaign.test, self.options, machine, jobs.outline.clone())
    }
}

impl Strategy for Search<'_> {
    fn start_job(&self, jobs: &Jobs<'_>, job: usize) -> Result<(), Error> {
        self.survey.take_part(jobs, job)
    }

    /// Waits if all seeds that are left need the survey.
    fn take_seed(&self, jobs: &Jobs<'_>) -> Option<Taken> {
        if self.survey.is_over() {
            return jobs.take_seed(true);
        }
        jobs.take_seed(false).or_else(|| {
            self.survey.await_end();
            jobs.take_seed(true)
        })
    }

    fn plan(&self, jobs: &Jobs<'_>, seed: u64) -> Result<Plan, Error> {
        let mut machine = jobs.machine.clone();
        self.survey.add_results(&mut machine);
        if !jobs.needed.contains(&seed)
            && let Some(feedback) = &self.feedback
            && let Some(continuation) = lock(feedback).next(&self.planner(jobs, &machine), seed)
        {
            return Ok(continuation);
        }
        jobs.plan_on(&machine, seed)
    }

    fn may_hang(&self, time: Duration) -> bool {
        let longest = *lock(&self.longest);
        !longest.is_zero() && time > HANG_FACTOR * longest
    }

    fn review(
        &self,
        jobs: &Jobs<'_>,
        plan: &Plan,
        row: &Row,
        options: &RunOptions,
    ) -> Result<Review, Error> {
        if !self.survey.await_start() {
            return Ok(Review::EndJob);
        }
        if self.survey.confirm_nodes(jobs, plan, row, options)? {
            return Ok(Review::Counts);
        }
        Ok(if options.is_cut_short() { Review::EndJob } else { Review::Repeat })
    }

    fn learn(&self, plan: &Plan, row: &Row, seed: Option<&SeedCoverage>, known: &Coverage) {
        let mut longest = lock(&self.longest);
        *longest = row.took.max(*longest);
        if let (Some(feedback), Some(run), Some(seed)) = (&self.feedback, row.finished(), seed)
            && run.verdict == Verdict::Valid
        {
            lock(feedback).learn(plan, run, seed, known);
        }
    }

    fn after_rotation(&self, jobs: &Jobs<'_>, options: &RunOptions) -> Result<(), Error> {
        self.survey.check_repetition(jobs, options)
    }
}

fn requirements(planner: &SearchPlanner<'_>, outline: &Plan) -> Requirements {
    let mut requirements = Requirements::of(outline);
    requirements.styles = planner.style_names().into_iter().map(String::from).collect();
    let workloads = planner.workloads().into_iter();
    requirements.workloads = workloads.map(|workload| workload.name.to_string()).collect();
    requirements
}

/// Replays and shrinks the first seed of each accusation.
fn shrink_findings(jobs: &mut Jobs<'_>) -> Result<(), Error> {
    let causes = jobs.journal().results.findings.causes().filter(|cause| !cause.was_replayed);
    let rows = Vec::from_iter(causes.filter_map(|cause| cause.row_to_shrink().cloned()));
    for row in rows {
        let Some(run) = row.finished().filter(|run| run.verdict.is_accusation()) else { continue };
        if jobs.options.interrupts.received() {
            break;
        }
        let time = SHRINK_TIME_MIN.max(row.took * SHRINK_RUNS_MIN);
        stdio::print_error(format_args!(
            "shrinking seed {}, for up to {} s",
            row.seed,
            time.as_secs()
        ));

        let added = match shrink(run, time, jobs) {
            Ok(Some(smallest)) => {
                jobs.journal().add_shrunk(Row { state: State::Finished(smallest), ..row }, None)
            }
            Ok(None) if jobs.options.interrupts.received() => break,
            Ok(None) => jobs
                .journal()
                .add_shrunk(row, Some(String::from("it did not show again in its replays"))),
            Err(error) => jobs.journal().add_shrunk(row, Some(format!("not shrunk: {error}"))),
        };
        added.map_err(Error::io("the store"))?;
    }
    Ok(())
}

fn shrink(run: &Finished, time: Duration, jobs: &Jobs<'_>) -> Result<Option<Finished>, Error> {
    let replay = Replay {
        node_bin: jobs.outline.target.node_bin().map(PathBuf::from),
        ..Replay::of(run.dir.path())
    };
    let plan = plan_replay(&replay)?.in_campaign(&jobs.id);
    shrink_finding(run.dir.path(), plan, time, &jobs.options)
}
