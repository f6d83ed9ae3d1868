//! `checker search`: a campaign in which each seed is another test, and of which only the findings and the
//! counts remain.
//!
//! ```text
//!   survey and seeds, by the loop of any campaign ─► shrink the first finding of each cause ─► summary
//! ```

use std::time::Duration;

use quorate_terminal::stdio;

use super::jobs::Jobs;
use super::results::coverage::{Coverage, SeedCoverage};
use super::results::row::{Finished, Row, State};
use super::shrink::shrink_finding;
use super::{plan_replay, print_pages};
use crate::error::Error;
use crate::exit_code::Verdict;
use crate::plan::{Plan, Replay, SearchPlanner, Technique};
use crate::{output, terminal};

mod copies;
mod failover;
mod feedback;
mod survey;

pub(super) use copies::Copies;
use feedback::Feedback;
pub(super) use survey::{Survey, count_or_remove};

/// A seed may hang if it has run this many times as long as any other.
const HANG_FACTOR: u32 = 4;

/// The shrinking of a finding ends after this time, or after that of this many runs of its seed.
const SHRINK_TIME_MIN: Duration = Duration::from_secs(45);
const SHRINK_RUNS_MIN: u32 = 10;

/// What a search learns from its seeds.
#[derive(Default)]
pub(super) struct Search {
    pub feedback: Feedback,
    /// The time of the slowest seed that has ended.
    longest: Duration,
}

/// Performs a search, prints its results, and returns the exit code.
pub(super) fn run(jobs: &mut Jobs<'_>) -> Result<u8, Error> {
    stdio::print_error(output::search_introduction(
        &jobs.outline,
        jobs.seeds.first(),
        jobs.campaign.budget,
    ));
    if let Some(seed) = jobs.seeds.added() {
        stdio::print_error(format_args!("adding seed {seed}, which tests the claims of progress"));
    }
    let planner = jobs.search_planner().expect("it is a search");
    planner.omitted_workloads().iter().for_each(stdio::print_error);
    if jobs.outline.nodes > 1 && !jobs.outline.profile().finds_leader {
        stdio::print_error(
            "the description names no leader, so elections are not counted; faults aim at the busiest node",
        );
    }

    if let Some(why) = jobs.outline.obstacle_to_copies() {
        stdio::print_error(format_args!("leaving out copies of disks: {why}"));
    }
    jobs.run()?;
    if let Some(survey) = &jobs.survey {
        survey.check_repetition(jobs, &jobs.options)?;
    }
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
    Ok(decision.code())
}

impl Search {
    /// Learns from a seed, before it is added to `known`.
    pub fn learn(
        &mut self,
        planner: &SearchPlanner<'_>,
        plan: &Plan,
        row: &Row,
        coverage: Option<&SeedCoverage>,
        known: &Coverage,
    ) {
        self.longest = self.longest.max(row.took);
        if let (Some(run), Some(coverage)) = (row.finished(), coverage)
            && run.verdict == Verdict::Valid
            && planner.uses(Technique::Feedback)
        {
            self.feedback.learn(plan, run, coverage, known);
        }
    }

    /// Whether a seed that is unfinished after `time` may hang, and so must not be abandoned.
    pub fn may_hang(&self, time: Duration) -> bool {
        !self.longest.is_zero() && time > HANG_FACTOR * self.longest
    }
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
    let replay = Replay { node_bin: jobs.outline.node_bin.clone(), ..Replay::of(run.dir.path()) };
    let plan = plan_replay(&replay)?.in_campaign(&jobs.id);
    shrink_finding(run.dir.path(), plan, time, &jobs.options)
}
