//! The result of a deterministic campaign, which may have thousands of seeds: its findings, grouped
//! by their cause.

use quorate_terminal::counted;

use super::table::Table;
use crate::campaign::results::findings::Findings;
use crate::campaign::results::row::Row;

/// The most seeds that all get a line in the table.
const LISTED_MAX: usize = 20;

pub(crate) fn describe(table: &Table<'_>, survey: Option<&Row>) -> String {
    // In the order of the seeds, whichever has ended first.
    let mut findings = Findings::default();
    for row in table.rows {
        findings.add(row, None);
    }
    if let Some(row) = survey {
        findings.add_survey(row, None);
    }
    let mut text = findings.worst().map(|run| run.text.clone()).unwrap_or_default();
    text += &findings.to_string();

    let caveat = |row: &Row| Some((row.seed, row.finished()?.caveat.clone()?));
    let caveats: Vec<(u64, String)> = table.rows.iter().filter_map(caveat).collect();
    if let Some((seed, why)) = caveats.first() {
        let seeds = counted(caveats.len() as u64, "seed");
        text += &format!("\n{seeds} may not repeat; first {seed}: {why}\n");
    }

    if table.rows.len() <= LISTED_MAX {
        format!("{text}{table}")
    } else {
        format!("{text}\n{}\n", table.label)
    }
}
