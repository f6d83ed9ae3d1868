//! The results of the seeds of one test, in one process or in many.
//!
//! Each seed adds a `row` and its `coverage`; out come the `findings` by cause, the decision, and `junit` suites. Their size
//! does not grow with the number of seeds. They do not know whether a seed has just run, or comes from a journal.

use std::fmt::Write;

use coverage::{Coverage, SeedCoverage};
use findings::Findings;
use quorate_terminal::counted;
use quorate_terminal::printable::printable;
use row::Row;

use crate::exit_code::Verdict;
use crate::verdict::many::{Decision, ManyRuns, Requirements, decide_many};

mod behaviour;
mod compaction;
pub(super) mod coverage;
pub(super) mod findings;
pub(super) mod junit;
pub(super) mod row;

pub(crate) struct CampaignResults {
    pub findings: Findings,
    pub coverage: Coverage,
    /// Present for a search. Each seed of another campaign must cover its faults by itself.
    pub requirements: Option<Requirements>,
    /// The reason why no seed of a search has run, if there is one.
    pub obstacle: Option<String>,
    /// The file of the test that has changed while the seeds ran.
    pub changed_file: Option<String>,
    /// Whether other shards have further seeds.
    pub is_part: bool,
    /// The entries of `documented` that some seed should match, in words.
    pub expected_entries: Vec<String>,
}

impl CampaignResults {
    pub(crate) fn new(requirements: Option<Requirements>) -> CampaignResults {
        CampaignResults {
            findings: Findings::default(),
            coverage: Coverage::default(),
            requirements,
            obstacle: None,
            changed_file: None,
            is_part: false,
            expected_entries: Vec::new(),
        }
    }

    /// `remark`: a line that follows the row, if that is the first of its cause.
    pub(crate) fn add_seed(
        &mut self,
        row: &Row,
        coverage: Option<SeedCoverage>,
        remark: Option<String>,
    ) {
        self.findings.add(row, remark);
        if let Some(coverage) = coverage {
            let wants_faults =
                self.requirements.as_ref().is_some_and(|search| !search.kinds.is_empty());
            self.coverage.add(row, coverage, wants_faults);
        }
    }

    /// `missing`: the gaps in the seeds, if they must be complete.
    pub(crate) fn decide(&self, is_interrupted: bool, missing: &[String]) -> Decision {
        decide_many(&ManyRuns {
            results: self.findings.results().collect(),
            valid_seeds: self.findings.valid(),
            vacuous_seeds: self.findings.count_of(Some(Verdict::Vacuous)),
            search: self.requirements.as_ref(),
            covered: Some(&self.coverage.covered),
            is_part: self.is_part,
            obstacle: self.obstacle.as_deref(),
            changed_file: self.changed_file.as_deref(),
            is_interrupted,
            missing,
        })
    }

    /// The kept runs that fail the campaign, or would if their cause were not accepted.
    pub(crate) fn failures(&self) -> Vec<Row> {
        let mut rows = self.findings.rows();
        rows.retain(|row| {
            row.state.result().passes()
                || row.state.result().fails_campaign(self.requirements.is_some())
        });
        rows
    }

    /// The causes, the coverage, and what that lacks.
    pub(crate) fn describe(&self, decision: &Decision) -> String {
        format!(
            "{}\n{}{}{}{}",
            self.findings,
            self.coverage,
            self.untested(),
            self.coverage.assertions_in_words(),
            describe_gaps(decision)
        )
    }

    pub(crate) fn untested(&self) -> String {
        let mut text = self.coverage.untested(self.requirements.as_ref());
        for entry in self.expected_entries.iter().filter(|entry| !self.findings.has_matched(entry))
        {
            text += &format!("matched nothing: {}\n", printable(entry));
        }
        text
    }

    /// The verdict with the numbers of seeds, without a line end.
    pub(crate) fn summary_line(&self, decision: &Decision) -> String {
        summary_line(decision, self.findings.counts())
    }

    pub(crate) fn totals(&self) -> String {
        totals(self.findings.counts())
    }
}

pub(super) fn describe_gaps(decision: &Decision) -> String {
    let mut text = String::new();
    for gap in decision.shown_gaps() {
        let lines = Vec::from_iter(gap.lines().map(printable));
        writeln!(text, "not covered: {}", lines.join("\n")).expect("it is in memory");
    }
    text
}

/// A verdict with the numbers of seeds: `invalid · 3 seeds: 2 valid, 1 invalid`. `counts`: a word may come
/// several times.
pub(super) fn summary_line(
    decision: &Decision,
    counts: impl Iterator<Item = (&'static str, u64)>,
) -> String {
    format!("{} · {}", decision.word(), totals(counts))
}

fn totals(counts: impl Iterator<Item = (&'static str, u64)>) -> String {
    let mut totals: Vec<(&str, u64)> = Vec::new();
    for (word, count) in counts.filter(|(_, count)| *count > 0) {
        match totals.iter_mut().find(|(known, _)| *known == word) {
            Some((_, total)) => *total += count,
            None => totals.push((word, count)),
        }
    }
    let seeds = counted(totals.iter().map(|(_, count)| count).sum(), "seed");
    let parts = Vec::from_iter(totals.iter().map(|(word, count)| format!("{count} {word}")));
    let colon = if parts.is_empty() { "" } else { ": " };
    format!("{seeds}{colon}{}", parts.join(", "))
}

#[cfg(test)]
mod tests {
    use super::row::State;
    use super::*;

    #[test]
    fn exit_code_is_that_of_the_worst_run_and_never_zero_for_a_part() {
        use Verdict::{Crashed, Invalid, Unknown, Vacuous, Valid};
        let failed = || State::failed(String::new());
        for (states, is_interrupted, code) in [
            ([Valid.into(), Valid.into()], false, 0),
            ([Valid.into(), Vacuous.into()], false, 3),
            ([Unknown.into(), Vacuous.into()], false, 2),
            ([Crashed.into(), Invalid.into()], false, 1),
            ([failed(), Invalid.into()], false, 1),
            ([failed(), Crashed.into()], false, 255),
            ([Valid.into(), failed()], false, 255),
            ([Valid.into(), State::NotRun], true, 3),
            ([Invalid.into(), State::NotRun], true, 1),
        ] {
            let rows = states.map(|state| Row::made(1, state));
            let mut results = CampaignResults::new(None);
            for row in rows.iter().filter(|row| row.has_run()) {
                results.add_seed(row, None, None);
            }
            assert_eq!(results.decide(is_interrupted, &[]).code(), code, "{}", results.findings);
        }
    }
}
