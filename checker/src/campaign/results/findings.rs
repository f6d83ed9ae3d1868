//! The seeds of a campaign that were not valid, grouped by their causes. A seed counts for each of its causes,
//! and the first few of each cause are kept.
//!
//! Beyond 50 causes of a verdict, all further ones count as one.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::fmt::{self, Display};

use quorate_terminal::counted;
use quorate_terminal::printable::printable;

use super::row::{Finished, Row};
use crate::exit_code::Verdict;
use crate::verdict::many::RunResult;

/// Number of the seeds of each cause that are kept.
const KEPT_MAX: usize = 3;

/// Further causes of one verdict count as one. An assertion may have a new message in each seed.
const CAUSES_MAX: usize = 50;

/// The verdict, the name and the lines of a cause, and its entry of `documented`.
/// The worst is the least, and runs without a verdict come last.
type Key = (Reverse<RunResult>, Option<(String, Vec<u32>)>, Option<String>);

#[derive(Default)]
pub(crate) struct Findings {
    /// Numbers of the seeds by their results.
    seeds: BTreeMap<RunResult, u64>,
    causes: BTreeMap<Key, Cause>,
}

#[derive(Default)]
pub(crate) struct Cause {
    /// Number of its seeds.
    pub count: u64,
    /// The first seeds; never empty.
    pub rows: Vec<Row>,
    /// The smallest run that shrinking has found.
    pub shrunk: Option<Row>,
    /// Whether a search has tried to shrink it.
    pub was_replayed: bool,
    /// Further lines about it.
    pub remarks: Vec<String>,
}

impl Findings {
    /// Whether [`Findings::add`] would keep this row.
    pub(crate) fn keeps(&self, row: &Row) -> bool {
        row.by_cause()
            .iter()
            .any(|row| self.causes.get(&self.key(row)).is_none_or(|cause| cause.keeps(row)))
    }

    /// `remark`: a line that follows the row, if that is the first of its cause.
    pub(crate) fn add(&mut self, row: &Row, remark: Option<String>) {
        *self.seeds.entry(row.state.result()).or_default() += 1;
        for row in row.by_cause() {
            let cause = self.causes.entry(self.key(&row)).or_default();
            cause.count += 1;
            if cause.rows.is_empty() {
                cause.remarks.extend(row.known().into_iter().chain(&remark).cloned());
            }
            if cause.keeps(&row) {
                cause.rows.push(row);
            }
        }
    }

    /// Adds the finding of a survey, or of a further run of a seed. That is not counted as a seed.
    pub(crate) fn add_survey(&mut self, row: &Row, remark: Option<String>) {
        for row in row.by_cause() {
            let cause = self.causes.entry(self.key(&row)).or_default();
            if cause.rows.is_empty() {
                if row.seed == 0 {
                    cause.remarks.push(String::from(
                        "the seed 0 stands for the survey, which runs before the first seed",
                    ));
                }
                cause.remarks.extend(row.known().into_iter().chain(&remark).cloned());
                cause.rows.push(row);
            }
        }
    }

    /// Adds the result of shrinking a seed: its smallest run, or the seed itself with a remark.
    pub(crate) fn add_shrunk(&mut self, row: Row, remark: Option<String>) {
        let key = self.key(&row);
        let Some(cause) = self.causes.get_mut(&key) else { return };
        cause.was_replayed = true;
        match remark {
            Some(remark) if cause.remarks.contains(&remark) => {}
            Some(remark) => cause.remarks.push(remark),
            None if cause.shrunk.as_ref().is_some_and(|known| known.size() <= row.size()) => {}
            None => cause.shrunk = Some(row),
        }
    }

    /// The worst first.
    pub(crate) fn causes(&self) -> impl Iterator<Item = &Cause> {
        self.causes.values()
    }

    pub(crate) fn count(&self) -> u64 {
        self.seeds.values().sum()
    }

    /// The results that occur, also in surveys.
    pub(crate) fn results(&self) -> impl Iterator<Item = RunResult> {
        // An accepted cause of a run that has failed otherwise does not show that any run passes.
        let of_causes = self
            .causes
            .keys()
            .map(|(Reverse(result), ..)| *result)
            .filter(|result| !result.passes());
        of_causes.chain(self.seeds.keys().copied())
    }

    /// The run of the survey, if it is worse than all seeds.
    pub(crate) fn deciding_survey(&self) -> Option<&Row> {
        let worst = &self.causes().next()?.rows[0];
        (self.count_of(worst.verdict()) == 0).then_some(worst)
    }

    pub(crate) fn has_cause_of(&self, row: &Row) -> bool {
        row.by_cause().iter().all(|row| self.causes.contains_key(&self.key(row)))
    }

    /// Number of the seeds with the exit code 0.
    pub(crate) fn valid(&self) -> u64 {
        self.count_of(Some(Verdict::Valid))
    }

    /// Number of the seeds whose exit code has this verdict. `None`: without a verdict.
    pub(crate) fn count_of(&self, verdict: Option<Verdict>) -> u64 {
        let has_verdict = |result: RunResult| match verdict {
            Some(verdict) => result != RunResult::Failed && result.verdict_in_summary() == verdict,
            None => result == RunResult::Failed,
        };
        self.seeds.iter().filter(|(result, _)| has_verdict(**result)).map(|(_, count)| count).sum()
    }

    /// Whether some cause has this entry of `documented`.
    pub(crate) fn has_matched(&self, entry: &String) -> bool {
        self.causes.keys().any(|(_, _, known)| known.as_ref() == Some(entry))
    }

    /// The run that stands for the worst cause.
    pub(crate) fn worst(&self) -> Option<&Finished> {
        self.causes().next()?.shown().finished()
    }

    /// The kept seeds, the worst first. The smallest run of a cause takes the place of its first seed.
    pub(crate) fn rows(&self) -> Vec<Row> {
        let of_cause =
            |cause: &Cause| [std::slice::from_ref(cause.shown()), &cause.rows[1..]].concat();
        self.causes().flat_map(of_cause).collect()
    }

    /// The word of each verdict, with the number of its seeds. A word may come several times.
    pub(crate) fn counts(&self) -> impl Iterator<Item = (&'static str, u64)> {
        let mut seeds = Vec::from_iter(self.seeds.iter().rev());
        seeds.sort_by_key(|(result, _)| **result != RunResult::Valid);
        seeds.into_iter().map(|(result, count)| (result.word(), *count))
    }

    fn key(&self, row: &Row) -> Key {
        let result = Reverse(row.state.result());
        let known = row.known().cloned();
        let name = row.finished().and_then(|run| run.cause.clone());
        let key = (result, name.map(|name| (name, row.lines().to_vec())), known.clone());
        let similar =
            self.causes.keys().filter(|(other, _, entry)| *other == result && *entry == known);
        if self.causes.contains_key(&key) || similar.count() < CAUSES_MAX {
            key
        } else {
            (result, None, known)
        }
    }
}

impl Cause {
    /// The first seed whose verdict has this cause, unless that is accepted. The shrinker follows only such a cause.
    pub(crate) fn row_to_shrink(&self) -> Option<&Row> {
        self.rows
            .iter()
            .find(|row| row.state.result().is_accusation() && !row.is_of_further_cause())
    }

    fn keeps(&self, row: &Row) -> bool {
        self.rows.len() < KEPT_MAX
            || (!row.is_of_further_cause() && self.rows.iter().all(Row::is_of_further_cause))
    }

    /// The number of its seeds in words.
    pub(crate) fn seeds(&self) -> String {
        match self.count {
            0 if self.rows[0].seed == 0 => String::from("the first run"),
            0 => String::from("a further run"),
            count => counted(count, "seed"),
        }
    }

    /// The shrunk run, or else the first seed.
    pub(crate) fn shown(&self) -> &Row {
        self.shrunk.as_ref().unwrap_or(&self.rows[0])
    }

    /// The shrunk run, or else the kept seed with the fewest faults.
    pub(crate) fn smallest(&self) -> &Row {
        self.shrunk
            .iter()
            .chain(&self.rows)
            .min_by_key(|row| row.size())
            .expect("a cause has a row")
    }
}

/// A paragraph for each cause, after an empty line.
impl Display for Findings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for cause in self.causes() {
            let shown = cause.shown();
            let reason = shown.reason().unwrap_or_default();
            let seeds = cause.seeds();
            writeln!(
                f,
                "\n{} in {seeds}, first in {}: {}",
                shown.word(),
                cause.rows[0].seed,
                printable(&reason)
            )?;
            writeln!(f, "  replay: {}", printable(shown.replay()))?;
            if let Some(remedy) = shown.remedy() {
                writeln!(f, "  {}", printable(&remedy.to_string()))?;
            }
            for remark in &cause.remarks {
                writeln!(f, "  {}", printable(remark))?;
            }
        }
        Ok(())
    }
}
