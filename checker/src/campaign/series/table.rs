//! The table with a line for each seed of a campaign.

use std::fmt;

use quorate_terminal::printable::printable;

use crate::campaign::results::row::{Finished, Row, State};
use crate::storage::{Label, RuleWithRemedy};

pub(crate) struct Table<'a> {
    pub label: &'a Label,
    pub rows: &'a [Row],
}

impl Table<'_> {
    /// A line for each rule that some seed has broken, with its remedy.
    pub fn remedies(&self) -> String {
        let rows = Vec::from_iter(self.rows.iter().flat_map(Row::by_cause));
        let all = RuleWithRemedy::distinct(rows.iter().filter_map(Row::remedy));
        all.iter().map(|remedy| format!("{}\n", printable(&remedy.to_string()))).collect()
    }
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
            for reason in row.by_cause().iter().filter_map(Row::reason) {
                writeln!(f, "{:width$}    {reason}", "")?;
            }
        }
        Ok(())
    }
}
