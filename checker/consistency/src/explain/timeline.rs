//! Draws the operations of a counterexample as intervals, one per line.
//!
//! ```text
//! process  operation   result  invoked (s)  completed (s) * inconsistent, > indeterminate
//!       0  write k7 a  ok         0.001000       0.002500   |----|
//!       2  write k7 b  ok         0.006000       0.009000             |----|
//!       4  read k7     a          0.219000       0.221000 *                     |----|
//! ```
//! The drawing shows the order of events and is not to scale, because the operations that matter
//! would be too short to see.

use std::ops::Range;

use super::Explainer;
use crate::history::{Events, Operation, Rank, Shown};
use crate::linearizability::{Evidence, Violation};
use crate::row::Row;
use quorate_terminal::{aligned, shortened};

/// Maximum number of rows; `checker verify --proof` has all operations.
const ROWS_MAX: usize = 24;

/// Maximum width of a cell with text.
const CELL_COLUMNS_MAX: usize = 40;

/// Minimum width of the drawing, even if the terminal is too narrow.
const BAR_COLUMNS_MIN: usize = 16;

/// Maximum distance between two events in the drawing.
const STEP_COLUMNS_MAX: usize = 9;

/// Draws `all` operations of a counterexample, at most `columns` wide if the text leaves room.
/// `offending`: the index of the inconsistent operation, if there is a single one.
pub fn timeline(events: &Events, all: &[Row], offending: Option<usize>, columns: usize) -> String {
    let shown = shown(all.len(), offending.unwrap_or(0), ROWS_MAX);
    let rows = &all[shown.clone()];
    let mut lines = vec![head(events, rows)];
    lines.extend(rows.iter().map(|row| cells(events, row)));
    if lines[1..].iter().all(|[_, node, ..]| node.is_empty()) {
        lines[0][1].clear();
    }
    let lines = aligned(&lines, &[0, 4, 5]);
    let ranks = row_ranks(rows);
    let left = lines[0].chars().count() + 3;
    let room = columns.saturating_sub(left).max(BAR_COLUMNS_MIN);
    let step = (room / ranks.len().max(1)).clamp(1, STEP_COLUMNS_MAX);
    let mut drawn = lines[0].clone() + " * inconsistent, > indeterminate";
    for ((index, row), line) in shown.clone().zip(rows).zip(&lines[1..]) {
        let mark = if Some(index) == offending { '*' } else { ' ' };
        let bar = bar(row, &ranks, step);
        drawn.push_str(&format!("\n{line} {mark} {bar}"));
    }
    if rows.len() < all.len() {
        drawn.push_str(&format!("\nand {} more", all.len() - rows.len()));
    }
    drawn
}

impl Explainer<'_> {
    /// The operations of the counterexample of `violation` in words.
    pub fn rows(&self, violation: &Violation) -> Vec<Row> {
        violation.evidence.iter().map(|one| self.row(one, &violation.evidence)).collect()
    }

    fn row(&self, one: &Evidence, evidence: &[Evidence]) -> Row {
        let Evidence { operation, counts_as, shown_by } = one;
        let mut result = self.result(operation);
        if let Some(witness) = shown_by.and_then(|index| evidence.get(index)) {
            result.push_str(&format!(
                ", seen by {}",
                self.history.events.who(witness.operation.process)
            ));
        }
        if counts_as.action != operation.action {
            result.push_str(&format!(" (as {})", self.call(counts_as)));
        } else if counts_as.is_indeterminate() && !operation.is_indeterminate() {
            result.push_str(" (too late)");
        }
        let Operation { process, invoke, complete, .. } = *operation;
        Row { process, invoke, complete, call: self.call(operation), result }
    }
}

/// Returns the range of the operations to show: at most `rows_max` of a counterexample with
/// `count`. They are the last ones, which show the contradiction, or start with the one at
/// `offending`.
pub fn shown(count: usize, offending: usize, rows_max: usize) -> Range<usize> {
    let first = count.saturating_sub(rows_max).min(offending);
    first..count.min(first + rows_max)
}

/// Returns the texts of a row: process, node, operation, result, and the times of its invocation
/// and completion in seconds, or their lines if the history has no times. The node may be empty.
pub fn cells(events: &Events, row: &Row) -> [String; 6] {
    let [invoked, completed] =
        [row.invoke, row.complete].map(|rank| match (events.time(rank), events.line(rank)) {
            _ if rank == Rank::NEVER => String::from("never"),
            (Some(time), _) => events.shown_time(time),
            (None, Some(line)) => format!("line {line}"),
            (None, None) => format!("#{rank}"),
        });
    let node = events.node(row.invoke, row.complete).unwrap_or_default();
    let [process, result] = [events.who(row.process), row.result.clone()];
    let cut = |text| shortened(text, CELL_COLUMNS_MAX).into_owned();
    [process, cut(&node), cut(&row.call), cut(&result), invoked, completed]
}

/// Returns the ranks of all events of the operations `rows`, in order and without repetitions.
pub fn row_ranks(rows: &[Row]) -> Vec<Rank> {
    let mut ranks: Vec<Rank> = rows.iter().flat_map(|row| [row.invoke, row.complete]).collect();
    ranks.sort_unstable();
    ranks.dedup();
    ranks
}

fn head(events: &Events, rows: &[Row]) -> [String; 6] {
    let is_timed = rows.iter().any(|row| events.time(row.invoke).is_some());
    let [invoked, completed] = match is_timed && events.has_unit() {
        true => ["invoked (s)", "completed (s)"],
        false => ["invoked", "completed"],
    };
    ["process", "node", "operation", "result", invoked, completed].map(String::from)
}

fn bar(row: &Row, ranks: &[Rank], step: usize) -> String {
    let column = |rank: Rank| step * ranks.partition_point(|&before| before < rank);
    let (start, end) = (column(row.invoke), column(row.complete));
    let inner = "-".repeat((end - start).saturating_sub(1));
    let last = if row.complete == Rank::NEVER { '>' } else { '|' };
    format!("{}|{inner}{last}", " ".repeat(start))
}

/// The start of a sentence about a key: `key k7: `. Empty if it has no name.
pub fn prefix(key: Option<&[u8]>) -> String {
    key.map_or(String::new(), |key| format!("key {}: ", Shown(Some(key))))
}
