//! The results of the seeds of one test, in one process or in many. Their size does not grow with the number
//! of seeds.

use std::fmt::Write;

use quorate_terminal::printable::printable;

use super::coverage::{Coverage, Requirements};
use super::findings::Findings;
use super::row::Row;
use super::table::{summary_line, worst_verdict};
use crate::verdict::Verdict;

pub(crate) struct CampaignResults {
    pub findings: Findings,
    pub coverage: Coverage,
    /// Present for a search. Each seed of another campaign must cover its faults by itself.
    pub requirements: Option<Requirements>,
    /// The reason why no seed of a search has run, if there is one.
    pub obstacle: Option<String>,
}

impl CampaignResults {
    pub fn new(requirements: Option<Requirements>) -> CampaignResults {
        CampaignResults {
            findings: Findings::default(),
            coverage: Coverage::default(),
            requirements,
            obstacle: None,
        }
    }

    /// What a whole search lacks to be valid. Single seeds may prove little, but not most of them.
    pub fn gap(&self) -> Option<String> {
        let requirements = self.requirements.as_ref()?;
        let vacuous = self.findings.count_of(Some(Verdict::Vacuous));
        if self.findings.valid() == 0 {
            Some(self.obstacle.clone().unwrap_or_else(|| String::from("no seed was valid")))
        } else if vacuous > self.findings.valid() {
            Some(format!("most seeds were vacuous: {vacuous} of {}", self.findings.count()))
        } else {
            self.coverage.gap(requirements)
        }
    }

    /// The kept seeds that fail the campaign. A single vacuous seed does not fail a search.
    pub fn failures(&self) -> Vec<Row> {
        let mut rows = self.findings.rows();
        if self.requirements.is_some() {
            rows.retain(|row| row.verdict() != Some(Verdict::Vacuous));
        }
        rows
    }

    /// `None` if a failed run prevents a verdict.
    pub fn verdict(&self, is_incomplete: bool) -> Option<Verdict> {
        let is_empty = self.findings.count() == 0;
        worst_verdict(&self.failures(), is_incomplete || is_empty || self.gap().is_some())
    }

    /// The causes, the coverage, and what that lacks.
    pub fn describe(&self, verdict: Option<Verdict>) -> String {
        let mut text = format!("{}\n{}", self.findings, self.coverage);
        if let Some(requirements) = &self.requirements {
            text += &self.coverage.untested(requirements);
        }
        text += &self.coverage.assertions_in_words();
        if let (Some(gap), Some(Verdict::Vacuous)) = (self.gap(), verdict) {
            let lines = Vec::from_iter(gap.lines().map(printable));
            writeln!(text, "not covered: {}", lines.join("\n")).expect("it is in memory");
        }
        text
    }

    /// The verdict with the numbers of seeds, without a line end.
    pub fn summary_line(&self, verdict: Option<Verdict>) -> String {
        summary_line(verdict, self.findings.counts())
    }
}
