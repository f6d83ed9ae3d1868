//! The result of a deterministic campaign, which may have thousands of seeds: its findings, grouped
//! by their cause.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use quorate_terminal::counted;

use super::row::Row;
use super::table::Table;
use crate::verdict::Verdict;

/// The most seeds that all get a line in the table.
const LISTED_MAX: usize = 20;

pub(super) fn describe(table: &Table<'_>) -> String {
    let mut text = findings(table.rows);

    let caveat = |row: &Row| Some((row.seed, row.finished()?.caveat.clone()?));
    let caveats: Vec<(u64, String)> = table.rows.iter().filter_map(caveat).collect();
    if let Some((seed, why)) = caveats.first() {
        let seeds = counted(caveats.len() as u64, "seed");
        text += &format!("\n{seeds} may not repeat; first {seed}: {why}\n");
    }

    if table.rows.len() <= LISTED_MAX {
        format!("{text}{table}")
    } else {
        format!("{text}\n{}\n{}", table.label, table.summary())
    }
}

/// The whole output of the worst seed, and then a paragraph for each cause, the worst first.
fn findings(rows: &[Row]) -> String {
    let mut causes: BTreeMap<_, Vec<&Row>> = BTreeMap::new();
    for row in rows.iter().filter(|row| row.verdict() != Some(Verdict::Valid)) {
        let cause = row.finished().and_then(|run| run.cause.as_deref());
        causes.entry((Reverse(row.verdict()), cause)).or_default().push(row);
    }

    let worst = causes.values().next().and_then(|rows| rows[0].finished());
    let mut text = worst.map(|run| run.text.clone()).unwrap_or_default();
    for rows in causes.values() {
        text += &paragraph(rows[0], rows.len() as u64);
    }
    text
}

/// Describes a cause that `count` seeds share, after an empty line.
pub(super) fn paragraph(first: &Row, count: u64) -> String {
    format!(
        "\n{} in {}, first in {}: {}\n  replay: {}\n",
        first.word(),
        counted(count, "seed"),
        first.seed,
        first.reason().unwrap_or_default(),
        first.replay()
    )
}
