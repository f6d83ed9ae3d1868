//! Converts counterexamples to the form in which the page shows them.

use quorate_consistency::history::{History, Rank};
use quorate_consistency::objects;
use quorate_consistency::page::Order;
use quorate_terminal::counted;
use serde::Serialize;

use super::graph::Graph;
use crate::checking::{self, CheckedFile, Violation};

/// Maximum number of rows per counterexample; `checker verify --proof` has all.
pub(super) const ROWS_MAX: usize = 40;

/// Maximum number of reasons per counterexample. A proof by cases has several for each row.
const REASONS_MAX: usize = 200;

/// A violation as the page shows it.
#[derive(Clone, Debug, Serialize)]
pub(super) struct ViolationView {
    /// The violation in one sentence: `key k3: stale read: process 4's …`.
    pub sentence: String,
    /// Whether times are in seconds. Otherwise their unit is unknown.
    pub has_unit: bool,
    /// The cycles of transactions; empty for other operations.
    pub graphs: Vec<Graph>,
    pub rows: Vec<Row>,
    /// Number of rows that are left out.
    pub rows_more: usize,
    /// The steps from the rows to the contradiction, and the number of steps that are left out.
    pub reasons: Vec<String>,
    pub reasons_more: usize,
    /// The longest legal order, if only a search has found the violation.
    pub order: Option<Order>,
    /// The faults around the violation, one line each.
    pub faults: Vec<String>,
    /// The time of the last operation that showed data which the offending one lacks, and a sentence about it.
    #[serde(skip)]
    pub last_sign: Option<(i64, String)>,
    /// A sentence about the other violations with the same cause.
    pub others: Option<String>,
    /// The time from the first invocation to the last completion, in nanoseconds.
    pub from_ns: u64,
    pub to_ns: u64,
    /// Line numbers of the invocations of all operations.
    #[serde(skip)]
    pub lines: Vec<u32>,
    /// Line number of the inconsistent operation, if there is a single one.
    #[serde(skip)]
    pub offending: Option<u32>,
}

/// One operation of a counterexample.
#[derive(Clone, Debug, Serialize)]
pub(super) struct Row {
    pub process: String,
    /// The node that served the operation; empty if it is not known.
    pub node: String,
    pub call: String,
    pub result: String,
    pub invoked: String,
    pub completed: String,
    /// The line of the invocation; `None` if `invoked` is that line, for lack of a time.
    pub line: Option<u32>,
    /// The times of the invocation and of the completion; 0 and `None` if they are unknown.
    #[serde(skip)]
    pub times_ns: (i64, Option<i64>),
    pub is_offending: bool,
    pub is_conflicting: bool,
    pub is_open: bool,
    /// Position and length of the bar, in percent. They show the order of the events, not their
    /// times, because some operations would be too short to see.
    pub left: f64,
    pub width: f64,
}

/// Returns one violation for each of the first causes, and the number of further violations.
pub(super) fn of(checked: &CheckedFile<'_>) -> (Vec<ViolationView>, u64) {
    let (shown, more) = checked.violations().shown();
    (shown.into_iter().map(|one| view(&checked.history, one)).collect(), more)
}

/// What the verdict *valid* means for this history.
pub(super) fn guarantee(checked: &CheckedFile<'_>) -> String {
    let operations = counted(checked.history.counts.operations, "operation");
    let keys = counted(checked.keys() as u64, "key");
    format!("the results of {operations} on {keys} {}", checked.terms().guarantee)
}

pub(super) fn view(history: &History, violation: Violation) -> ViolationView {
    let faults = checking::faults_of(history, &violation);
    let last_sign = checking::last_sign_of_data(history, &violation);
    let last_sign =
        last_sign.and_then(|(rank, sentence)| Some((history.events.time(rank)?, sentence)));
    let order = violation.explanation.as_ref().map(|words| Order::of(words, &history.events));
    let graph = |cycle| Graph::of(cycle, &violation.operations, &history.events);
    let graphs = violation.cycles.iter().map(graph).collect();
    let Violation {
        sentence, operations: rows, offending, conflicting, reasons, text, others, ..
    } = violation;
    let ns = |rank: Rank| history.events.time(rank).map_or(0, |time| time.max(0) as u64);
    let end =
        |row: &objects::Row| if row.complete == Rank::NEVER { row.invoke } else { row.complete };
    let line = |row: &objects::Row| history.events.line(row.invoke).unwrap_or(0);
    let shown = quorate_consistency::explain::shown(rows.len(), offending.unwrap_or(0), ROWS_MAX);
    let ranks = quorate_consistency::explain::row_ranks(&rows[shown.clone()]);
    let row = |index: usize| {
        let [process, node, call, result, invoked, completed] =
            quorate_consistency::explain::cells(&history.events, &rows[index]);
        let operation = &rows[index];
        // The reasons may refer to any part of the operation.
        let call = if text.is_some() || order.is_some() { operation.call.clone() } else { call };
        let result = if order.is_some() { operation.result.clone() } else { result };
        let share = |rank: Rank| {
            let place = ranks.partition_point(|&before| before < rank);
            (place as f64 / (ranks.len() - 1).max(1) as f64 * 1000.0).round() / 10.0
        };
        let left = share(operation.invoke);
        Row {
            process,
            node,
            call,
            result,
            invoked,
            completed,
            line: history.events.time(operation.invoke).and(history.events.line(operation.invoke)),
            times_ns: (ns(operation.invoke) as i64, history.events.time(operation.complete)),
            is_offending: Some(index) == offending,
            is_conflicting: Some(index) == conflicting,
            is_open: operation.complete == Rank::NEVER,
            left,
            width: share(operation.complete) - left,
        }
    };
    ViolationView {
        sentence,
        has_unit: history.events.has_unit(),
        graphs,
        faults,
        last_sign,
        others,
        rows_more: rows.len() - shown.len(),
        rows: shown.map(row).collect(),
        order,
        reasons_more: reasons.len().saturating_sub(REASONS_MAX),
        reasons: reasons.into_iter().take(REASONS_MAX).collect(),
        from_ns: rows.iter().map(|row| ns(row.invoke)).min().unwrap_or(0),
        to_ns: rows.iter().map(|row| ns(end(row))).max().unwrap_or(0),
        lines: rows.iter().map(line).collect(),
        offending: offending.map(|index| line(&rows[index])),
    }
}
