//! `checker search`: a campaign in which each seed is another test, and of which only the findings and the
//! counts remain.
//!
//! ```text
//!   survey ─► seeds, by the loop of any campaign ─► shrink the first finding of each cause ─► summary
//! ```

use std::fmt::Write;
use std::time::Duration;

use quorate_terminal::counted;

use super::coverage::{Coverage, SeedCoverage};
use super::findings::Findings;
use super::jobs::Jobs;
use super::junit::Junit;
use super::row::{Row, State};
use super::table::worst_verdict;
use super::{Campaign, Seeds};
use crate::error::Error;
use crate::interrupts::Interrupts;
use crate::plan::{Fixed, SearchPlan, Technique};
use crate::records::Settings;
use crate::verdict::{BAD_ARGUMENTS, CHECKER_FAILED, Verdict};
use crate::{output, report, stdio};

mod survey;

use survey::Survey;

/// A seed may hang if it has run this many times as long as any other.
const HANG_FACTOR: u32 = 4;

/// A search ends after this many seeds without a verdict, whose directories remain.
const FAILED_MAX: u64 = 10;

/// The options of `checker search` that `checker run` lacks.
#[derive(Clone, Debug)]
pub(crate) struct SearchOptions {
    pub fixed: Fixed,
    pub omitted: Vec<Technique>,
    pub shrinks: bool,
}

/// The results of a search so far. Their size does not grow with the number of seeds.
pub(super) struct Search {
    pub plan: SearchPlan,
    findings: Findings,
    coverage: Coverage,
    /// The reason why no seed has run, if there is one.
    obstacle: Option<String>,
    /// The time of the slowest seed that has ended.
    longest: Duration,
}

/// Performs a search, prints its results, and returns the exit code.
pub(super) fn run(campaign: &Campaign, options: &SearchOptions, seeds: Seeds) -> Result<u8, Error> {
    let interrupts = Interrupts::watch().map_err(Error::io("signals"))?;
    let SearchOptions { fixed, omitted, shrinks } = options.clone();
    let base = survey::fit_machine(campaign.settings.clone())?;
    let plan =
        SearchPlan { base: base.clone(), fixed, omitted, failover_ms: None, has_five_nodes: false };
    let mut search = Search {
        plan,
        findings: Findings::default(),
        coverage: Coverage::default(),
        obstacle: None,
        longest: Duration::ZERO,
    };

    let junit = campaign.junit.as_deref().map(|file| Junit::new(file, &base));
    if let Some(Err(error)) = junit.as_ref().map(|junit| search.save(junit)) {
        let message = format!("--junit {error}; give a file that can be written");
        return Err(Error::WithCode(BAD_ARGUMENTS, message));
    }
    stdio::print_error(output::search_introduction(&base, seeds.first(), campaign.budget));

    let jobs = Jobs::new(campaign, &base, junit.as_ref(), &interrupts);
    let survey = Survey { interrupts: &interrupts, deadline: jobs.first_deadline() };
    if survey.run(&mut search)? {
        search = jobs.run_search(search)?;
    }

    if shrinks {
        search.findings.shrink(&base, &interrupts);
    }
    if let Some(junit) = &junit {
        search.save(junit).map_err(Error::io("--junit"))?;
    }
    search.print(&base, interrupts.received())
}

impl Search {
    /// Counts a seed, and removes its directory unless it is one of the first of a finding.
    pub fn add(&mut self, row: Row, coverage: Option<SeedCoverage>) {
        let mut remark = None;
        if let Some(coverage) = coverage {
            if coverage.nodes > self.plan.base.nodes
                && row.verdict().is_some_and(Verdict::is_accusation)
            {
                let nodes = self.plan.base.nodes;
                remark = Some(format!(
                    "this seed has {} nodes; if the description is only for {nodes}, add --nodes {nodes}",
                    coverage.nodes
                ));
            }
            self.coverage.add(coverage, row.verdict());
        }
        if row.has_run() {
            self.longest = self.longest.max(row.took);
        }
        self.findings.add(row, remark);
    }

    /// Whether a seed that is unfinished after `time` may hang, and so must not be abandoned.
    pub fn may_hang(&self, time: Duration) -> bool {
        !self.longest.is_zero() && time > HANG_FACTOR * self.longest
    }

    pub fn has_failed_often(&self) -> bool {
        self.findings.count_of(None) >= FAILED_MAX
    }

    /// Numbers of the seeds that have ended, and of the valid ones.
    pub fn counts(&self) -> (u64, u64) {
        (self.findings.count(), self.findings.valid())
    }

    pub fn save(&self, junit: &Junit<'_>) -> std::io::Result<()> {
        let gap = self.gap();
        junit.write_search(&self.findings.rows(), gap.as_deref(), &self.coverage.to_string())
    }

    /// What the whole search lacks to be valid. Single seeds may prove little, but not most of them.
    fn gap(&self) -> Option<String> {
        let vacuous = self.findings.count_of(Some(Verdict::Vacuous));
        if self.obstacle.is_some() {
            self.obstacle.clone()
        } else if self.findings.valid() == 0 {
            Some(String::from("no seed was valid"))
        } else if vacuous > self.findings.valid() {
            Some(format!("most seeds were vacuous: {vacuous} of {}", self.findings.count()))
        } else {
            self.coverage.gap(&self.plan.base)
        }
    }

    fn print(&self, base: &Settings, is_interrupted: bool) -> Result<u8, Error> {
        let mut rows = self.findings.rows();
        rows.retain(|row| row.verdict() != Some(Verdict::Vacuous));
        let gap = self.gap();
        let verdict = worst_verdict(&rows, is_interrupted || gap.is_some());

        if let Some(State::Finished(worst)) = self.findings.rows().first().map(|row| &row.state) {
            worst.dir.make_latest(&base.store).map_err(Error::io("the store"))?;
            match report::write_list(&base.store) {
                Ok(page) => {
                    stdio::print_error(format_args!("list of all runs: {}", page.display()))
                }
                Err(error) => {
                    stdio::print_error(format_args!("checker: no list of the runs: {error}"))
                }
            }
        }

        let mut text = format!("{}\n{}", self.findings, self.coverage);
        text += &self.coverage.untested(&base.nemesis);
        if let (Some(gap), Some(Verdict::Vacuous)) = (gap, verdict) {
            writeln!(text, "not covered: {gap}").expect("it is in memory");
        }
        text += verdict.map_or("failed", Verdict::name);
        text += &format!(" · {}{}", counted(self.findings.count(), "seed"), self.findings.totals());
        text += if is_interrupted { " · interrupted\n" } else { "\n" };
        stdio::print(output::with_colour(text.trim_start()))
            .map_err(Error::io("standard output"))?;
        Ok(verdict.map_or(CHECKER_FAILED, Verdict::code))
    }
}
