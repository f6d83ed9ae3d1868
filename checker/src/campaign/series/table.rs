//! The table with a line for each seed of a campaign.

use std::fmt;

use quorate_terminal::aligned;
use quorate_terminal::printable::printable;

use crate::campaign::results::row::{Finished, Row, State};
use crate::storage::{Label, RuleWithRemedy};

pub(crate) struct Table<'a> {
    pub label: &'a Label,
    pub rows: &'a [Row],
}

impl Table<'_> {
    /// A line for each rule that some seed has broken, with its remedy.
    pub(crate) fn remedies(&self) -> String {
        let rows = Vec::from_iter(self.rows.iter().flat_map(Row::by_cause));
        let all = RuleWithRemedy::distinct(rows.iter().filter_map(Row::remedy));
        all.iter().map(|remedy| format!("{}\n", printable(&remedy.to_string()))).collect()
    }
}

fn cells(row: &Row) -> [String; 6] {
    let (operations, effective) = match &row.state {
        State::Finished(Finished { operations, faults: (effective, all), .. }) => {
            (operations.to_string(), format!("{effective}/{all}"))
        }
        State::NotRun | State::Failed { .. } => (String::from("-"), String::from("-")),
    };
    let seconds = format!("{:.1}", row.took.as_secs_f64());
    [
        row.seed.to_string(),
        row.word().to_string(),
        operations,
        effective,
        seconds,
        row.replay().to_string(),
    ]
}

impl fmt::Display for Table<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let rows = || self.rows.iter().filter(|row| !matches!(row.state, State::NotRun));
        let head = ["seed", "verdict   ", "operations", "effective", "seconds", "replay"];
        let all = Vec::from_iter([head.map(String::from)].into_iter().chain(rows().map(cells)));
        let lines = aligned(&all, &[0, 2, 3, 4]);
        writeln!(f, "\n{}\n{}", self.label, lines[0])?;
        let indent = " ".repeat(lines[0].find("verdict").expect("it is in the head") + 2);
        for (row, line) in rows().zip(&lines[1..]) {
            writeln!(f, "{line}")?;
            for reason in row.by_cause().iter().filter_map(Row::reason) {
                writeln!(f, "{indent}{reason}")?;
            }
        }
        Ok(())
    }
}
