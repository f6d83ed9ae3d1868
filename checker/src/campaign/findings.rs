//! The seeds of a campaign that were not valid, grouped by their cause. The first few of each cause are kept.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::fmt::{self, Display};

use quorate_terminal::counted;
use quorate_terminal::printable::printable;

use super::row::{Finished, Row};
use crate::verdict::Verdict;
use crate::verdict::many::RunResult;

/// Number of the seeds of each cause that are kept.
const KEPT_MAX: usize = 3;

/// Further causes count as one for each verdict. An assertion may have a new message in each seed.
const CAUSES_MAX: usize = 50;

/// The verdict and the name of a cause. The worst is the least, and runs without a verdict come last.
type Key = (Reverse<RunResult>, Option<String>);

#[derive(Default)]
pub(crate) struct Findings {
    valid: u64,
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
    pub fn keeps(&self, row: &Row) -> bool {
        row.verdict() != Some(Verdict::Valid)
            && self.causes.get(&self.key(row)).is_none_or(|cause| cause.rows.len() < KEPT_MAX)
    }

    /// `remark`: a line that follows the row, if that is the first of its cause.
    pub fn add(&mut self, row: &Row, remark: Option<String>) {
        if row.verdict() == Some(Verdict::Valid) {
            self.valid += 1;
            return;
        }
        let cause = self.causes.entry(self.key(row)).or_default();
        cause.count += 1;
        if cause.rows.is_empty() {
            cause.remarks.extend(remark);
        }
        if cause.rows.len() < KEPT_MAX {
            cause.rows.push(row.clone());
        }
    }

    /// Adds the finding of a survey. That is not a seed, so it is not counted.
    pub fn add_survey(&mut self, row: &Row, remark: Option<String>) {
        let cause = self.causes.entry(self.key(row)).or_default();
        if cause.rows.is_empty() {
            cause.rows.push(row.clone());
            cause.remarks.push(String::from(
                "the seed 0 stands for the survey, which runs before the first seed",
            ));
            cause.remarks.extend(remark);
        }
    }

    /// Adds the result of shrinking a seed: its smallest run, or the seed itself with a remark.
    pub fn add_shrunk(&mut self, row: Row, remark: Option<String>) {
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
    pub fn causes(&self) -> impl Iterator<Item = &Cause> {
        self.causes.values()
    }

    pub fn count(&self) -> u64 {
        self.valid + self.causes().map(|cause| cause.count).sum::<u64>()
    }

    /// The results that occur, also in surveys.
    pub fn results(&self) -> impl Iterator<Item = RunResult> {
        let others = self.causes.keys().map(|(Reverse(result), _)| *result);
        others.chain((self.valid > 0).then_some(RunResult::Valid))
    }

    /// The run of the survey, if it is worse than all seeds.
    pub fn deciding_survey(&self) -> Option<&Row> {
        let worst = &self.causes().next()?.rows[0];
        (self.count_of(worst.verdict()) == 0).then_some(worst)
    }

    pub fn has_cause_of(&self, row: &Row) -> bool {
        self.causes.contains_key(&self.key(row))
    }

    pub fn valid(&self) -> u64 {
        self.valid
    }

    /// Number of the seeds with this verdict, other than valid. `None`: without a verdict.
    pub fn count_of(&self, verdict: Option<Verdict>) -> u64 {
        let causes = self.causes().filter(|cause| cause.rows[0].verdict() == verdict);
        causes.map(|cause| cause.count).sum()
    }

    /// The run that stands for the worst cause.
    pub fn worst(&self) -> Option<&Finished> {
        self.causes().next()?.shown().finished()
    }

    /// The kept seeds, the worst first. The smallest run of a cause takes the place of its first seed.
    pub fn rows(&self) -> Vec<Row> {
        let of_cause =
            |cause: &Cause| [std::slice::from_ref(cause.shown()), &cause.rows[1..]].concat();
        self.causes().flat_map(of_cause).collect()
    }

    /// The word of each verdict, with the number of its seeds. A word may come several times.
    pub fn counts(&self) -> impl Iterator<Item = (&'static str, u64)> {
        let others = self.causes().map(|cause| (cause.rows[0].word(), cause.count));
        [(Verdict::Valid.name(), self.valid)].into_iter().chain(others)
    }

    fn key(&self, row: &Row) -> Key {
        let key = (Reverse(row.state.result()), row.finished().and_then(|run| run.cause.clone()));
        if self.causes.len() < CAUSES_MAX || self.causes.contains_key(&key) {
            key
        } else {
            (key.0, None)
        }
    }
}

impl Cause {
    /// The number of its seeds in words.
    pub fn seeds(&self) -> String {
        if self.count == 0 { String::from("the first run") } else { counted(self.count, "seed") }
    }

    /// The shrunk run, or else the first seed.
    pub fn shown(&self) -> &Row {
        self.shrunk.as_ref().unwrap_or(&self.rows[0])
    }

    /// The shrunk run, or else the kept seed with the fewest faults.
    pub fn smallest(&self) -> &Row {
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
            for remark in &cause.remarks {
                writeln!(f, "  {}", printable(remark))?;
            }
        }
        Ok(())
    }
}
