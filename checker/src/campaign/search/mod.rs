//! `checker search`: a campaign in which each seed is another test, and of which only the findings and the
//! counts remain.
//!
//! ```text
//!   survey ─► seeds, by the loop of any campaign ─► shrink the first finding of each cause ─► summary
//! ```

use std::time::Duration;

use super::coverage::{Coverage, SeedCoverage};
use super::jobs::Jobs;
use super::journal::Journal;
use super::junit::Junit;
use super::results::CampaignResults;
use super::row::{Finished, Row, State};
use super::shrink::shrink_finding;
use super::{Campaign, Seeds, print_pages, resume};
use crate::error::Error;
use crate::interrupts::Interrupts;
use crate::nodes::CrashPoints;
use crate::plan::{Fixed, SearchPlan, Technique};
use crate::storage::Settings;
use crate::verdict::{CHECKER_FAILED, Verdict};
use crate::{output, stdio};

mod feedback;
mod survey;

use feedback::Feedback;
use survey::{Survey, Surveyed};

/// A seed may hang if it has run this many times as long as any other.
const HANG_FACTOR: u32 = 4;

/// The shrinking of a finding ends after this time, or after that of this many runs of its seed.
const SHRINK_TIME_MIN: Duration = Duration::from_secs(45);
const SHRINK_RUNS_MIN: u32 = 10;

/// The options of `checker search` that `checker run` lacks.
#[derive(Clone, Debug)]
pub(crate) struct SearchOptions {
    pub fixed: Fixed,
    pub omitted: Vec<Technique>,
    pub shrinks: bool,
}

/// Chooses the run of each seed.
pub(super) struct Search {
    plan: SearchPlan,
    feedback: Feedback,
    /// The time of the slowest seed that has ended.
    longest: Duration,
}

/// Performs a search, prints its results, and returns the exit code.
pub(super) fn run(campaign: &Campaign, options: &SearchOptions, seeds: Seeds) -> Result<u8, Error> {
    let interrupts = Interrupts::watch().map_err(Error::io("signals"))?;
    let SearchOptions { fixed, omitted, shrinks } = options.clone();
    let base = survey::fit_machine(campaign.settings.clone())?;
    let mut plan =
        SearchPlan { base: base.clone(), fixed, omitted, failover_ms: None, has_five_nodes: false };

    let start = resume::start(campaign, &base, seeds)?;
    let seeds = start.seeds;
    let has_earlier_survey = start.has_survey;
    let junit = campaign.junit.as_deref().map(|file| Junit::new(file, &base));
    let jobs = Jobs::new(campaign, &base, Some(start), junit.as_ref(), &interrupts);
    jobs.save_plan()?;
    stdio::print_error(output::search_introduction(&base, seeds.first(), campaign.budget));

    let mut surveyed = Surveyed::default();
    if jobs.has_seeds_left() {
        let survey = Survey { interrupts: &interrupts, deadline: jobs.first_deadline() };
        surveyed = survey.run(&mut plan).inspect_err(|_| jobs.remove_empty_journal())?;
    }
    let may_start = surveyed.may_start;
    jobs.with_journal(|journal| surveyed.add_to(journal, has_earlier_survey))
        .map_err(Error::io("the store"))?;
    if may_start {
        jobs.run_search(Search { plan, feedback: Feedback::default(), longest: Duration::ZERO })?;
    }

    let mut journal = jobs.into_journal().expect("a search has one");
    if shrinks {
        shrink_findings(&mut journal, &base, &interrupts)?;
    }
    if !interrupts.received() {
        journal.end().map_err(Error::io("the store"))?;
    }
    if let Some(junit) = &junit {
        junit.write_search(&journal.results).map_err(Error::io("--junit"))?;
    }
    print(&journal.results, &base, seeds, interrupts.received())
}

impl Search {
    /// The run of a seed. `crash_points`: the counts of all seeds so far.
    pub fn settings_of(&mut self, seed: u64, crash_points: &CrashPoints) -> Settings {
        self.feedback.next(&self.plan, seed).unwrap_or_else(|| {
            let mut settings = self.plan.seed(seed);
            settings.crash_selection.earlier.clone_from(crash_points);
            settings
        })
    }

    /// Learns from a seed, before it is added to `known`. Returns a remark on its finding.
    pub fn learn(
        &mut self,
        settings: &Settings,
        row: &Row,
        coverage: Option<&SeedCoverage>,
        known: &Coverage,
    ) -> Option<String> {
        self.longest = self.longest.max(row.took);
        let run = row.finished()?;
        if run.verdict == Verdict::Valid && self.plan.uses(Technique::Feedback) {
            self.feedback.learn(settings, run, coverage?, known);
        }

        let nodes = self.plan.base.nodes;
        (run.verdict.is_accusation() && settings.nodes > nodes).then(|| {
            format!(
                "this seed has {} nodes; if the description is only for {nodes}, add --nodes {nodes}",
                settings.nodes
            )
        })
    }

    /// Whether a seed that is unfinished after `time` may hang, and so must not be abandoned.
    pub fn may_hang(&self, time: Duration) -> bool {
        !self.longest.is_zero() && time > HANG_FACTOR * self.longest
    }
}

/// Replays and shrinks the first seed of each accusation.
fn shrink_findings(
    journal: &mut Journal,
    base: &Settings,
    interrupts: &Interrupts,
) -> Result<(), Error> {
    let causes = journal.results.findings.causes().filter(|cause| !cause.was_replayed);
    let rows = Vec::from_iter(causes.map(|cause| cause.rows[0].clone()));
    for row in rows {
        let Some(run) = row.finished().filter(|run| run.verdict.is_accusation()) else { continue };
        if interrupts.received() {
            break;
        }
        let time = SHRINK_TIME_MIN.max(row.took * SHRINK_RUNS_MIN);
        stdio::print_error(format_args!(
            "shrinking seed {}, for up to {} s",
            row.seed,
            time.as_secs()
        ));

        let added = match shrink(run, time, base, interrupts) {
            Ok(Some(smallest)) => {
                journal.add_shrunk(Row { state: State::Finished(smallest), ..row }, None)
            }
            Ok(None) if interrupts.received() => break,
            Ok(None) => {
                journal.add_shrunk(row, Some(String::from("it did not show again in its replays")))
            }
            Err(error) => journal.add_shrunk(row, Some(format!("not shrunk: {error}"))),
        };
        added.map_err(Error::io("the store"))?;
    }
    Ok(())
}

fn shrink(
    run: &Finished,
    time: Duration,
    base: &Settings,
    interrupts: &Interrupts,
) -> Result<Option<Finished>, Error> {
    let Settings { store, node_bin, budget_options, .. } = base.clone();
    let options = Settings { store, node_bin, budget_options, ..Settings::default() };
    shrink_finding(run.verdict, options.replaying(run.dir.path())?, time, interrupts)
}

fn print(
    results: &CampaignResults,
    base: &Settings,
    seeds: Seeds,
    is_interrupted: bool,
) -> Result<u8, Error> {
    let verdict = results.verdict(is_interrupted);
    let mut text = String::new();
    if let Some(worst) = results.findings.worst() {
        worst.dir.make_latest(&base.store).map_err(Error::io("the store"))?;
        if worst.verdict.is_accusation() {
            text += &worst.text;
        }
    }
    print_pages(&base.store, seeds);

    text += &results.describe(verdict);
    text += &results.summary_line(verdict);
    text += if is_interrupted { " · interrupted\n" } else { "\n" };
    stdio::print(output::with_colour(text.trim_start())).map_err(Error::io("standard output"))?;
    Ok(verdict.map_or(CHECKER_FAILED, Verdict::code))
}
