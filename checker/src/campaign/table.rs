//! The table and the exit code of a campaign.

use std::fmt;

use quorate_terminal::counted;

use super::row::{Finished, Row, State};
use crate::storage::Label;
use crate::verdict::{CHECKER_FAILED, Verdict};

pub(super) struct Table<'a> {
    pub label: &'a Label,
    pub rows: &'a [Row],
    /// Whether a signal ended the campaign.
    pub is_interrupted: bool,
}

impl Table<'_> {
    /// The exit code of the worst run. Only a violation matters more than a run without a verdict.
    pub fn code(&self) -> u8 {
        match self.verdict() {
            Some(verdict) => verdict.code(),
            None => CHECKER_FAILED,
        }
    }

    /// The verdict on the campaign; `None` if a failed run prevents one.
    fn verdict(&self) -> Option<Verdict> {
        worst_verdict(self.rows, self.is_interrupted || self.rows.is_empty())
    }

    /// The last line of the table.
    pub fn summary(&self) -> String {
        let line = summary_line(self.verdict(), self.rows.iter().map(|row| (row.word(), 1)));
        line + if self.is_interrupted { " · interrupted\n" } else { "\n" }
    }
}

/// A verdict with the numbers of seeds: `invalid · 3 seeds: 2 valid, 1 invalid`. `counts`: a word may come
/// several times.
pub(super) fn summary_line(
    verdict: Option<Verdict>,
    counts: impl Iterator<Item = (&'static str, u64)>,
) -> String {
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
    format!("{} · {seeds}{colon}{}", verdict.map_or("failed", Verdict::name), parts.join(", "))
}

/// The verdict on these runs together; `None` if a failed run prevents one.
pub(super) fn worst_verdict(rows: &[Row], is_incomplete: bool) -> Option<Verdict> {
    let least = if is_incomplete { Verdict::Vacuous } else { Verdict::Valid };
    let worst = rows.iter().filter_map(Row::verdict).fold(least, Verdict::max);
    (worst >= Verdict::Invalid || !rows.iter().any(Row::has_failed)).then_some(worst)
}

impl fmt::Display for Table<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let width = self.rows.iter().map(|row| row.seed.to_string().len()).fold(4, usize::max);
        writeln!(f, "\n{}", self.label)?;
        writeln!(f, "{:>width$}  verdict     operations  effective  seconds  replay", "seed")?;
        for row in self.rows {
            let (operations, effective) = match &row.state {
                State::NotRun => continue,
                State::Failed { .. } => (String::from("-"), String::from("-")),
                State::Finished(Finished { operations, faults: (effective, all), .. }) => {
                    (operations.to_string(), format!("{effective}/{all}"))
                }
            };
            let (seed, word, seconds) = (row.seed, row.word(), row.took.as_secs_f64());
            let cells = format!("{word:<10}  {operations:>10}  {effective:>9}  {seconds:>7.1}");
            writeln!(f, "{seed:>width$}  {cells}  {}", row.replay())?;
            if let Some(reason) = row.reason() {
                writeln!(f, "{:width$}    {reason}", "")?;
            }
        }
        f.write_str(&self.summary())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::storage::Settings;

    #[test]
    fn exit_code_is_that_of_the_worst_run_and_never_zero_for_a_part() {
        use Verdict::{Crashed, Invalid, Unknown, Vacuous, Valid};
        let failed = || State::failed(String::new());
        let label = Label::of(&Settings::default());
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
            let table = Table { label: &label, rows: &rows, is_interrupted };
            assert_eq!(table.code(), code, "{table}");
        }
    }
}
