//! Converts counterexamples to the form in which the page shows them.

use quorate_terminal::counted;
use serde::Serialize;

use super::graph::Graph;
use super::logs::{Around, Log};
use crate::checking::{self, CheckedFile, Violation};
use crate::history::{History, Rank};
use crate::objects;

/// Maximum number of rows per counterexample; `checker verify --proof` has all.
pub(super) const ROWS_MAX: usize = 40;

/// Maximum number of reasons per counterexample. A proof by cases has several for each row.
const REASONS_MAX: usize = 200;

/// Times before and after a violation for which the page shows events.
const BEFORE_NS: i64 = 3_000_000_000;
const AFTER_NS: i64 = 1_000_000_000;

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
    /// The faults around the violation, one line each.
    pub faults: Vec<String>,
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
    let graph = |cycle| Graph::of(cycle, &violation.operations, &history.events);
    let graphs = violation.cycles.iter().map(graph).collect();
    let Violation {
        sentence, operations: rows, offending, conflicting, reasons, text, others, ..
    } = violation;
    let ns = |rank: Rank| history.events.time(rank).map_or(0, |time| time.max(0) as u64);
    let end =
        |row: &objects::Row| if row.complete == Rank::NEVER { row.invoke } else { row.complete };
    let line = |row: &objects::Row| history.events.line(row.invoke).unwrap_or(0);
    let shown = quorate_consistency::internal::shown(rows.len(), offending.unwrap_or(0), ROWS_MAX);
    let ranks = quorate_consistency::internal::row_ranks(&rows[shown.clone()]);
    let row = |index: usize| {
        let [process, node, call, result, invoked, completed] =
            quorate_consistency::internal::cells(&history.events, &rows[index]);
        let operation = &rows[index];
        // The reasons may refer to any part of the operation.
        let call = if text.is_some() { operation.call.clone() } else { call };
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
        others,
        rows_more: rows.len() - shown.len(),
        rows: shown.map(row).collect(),
        reasons_more: reasons.len().saturating_sub(REASONS_MAX),
        reasons: reasons.into_iter().take(REASONS_MAX).collect(),
        from_ns: rows.iter().map(|row| ns(row.invoke)).min().unwrap_or(0),
        to_ns: rows.iter().map(|row| ns(end(row))).max().unwrap_or(0),
        lines: rows.iter().map(line).collect(),
        offending: offending.map(|index| line(&rows[index])),
    }
}

#[derive(Clone, Debug, Serialize)]
pub(super) struct TimelineEvent {
    pub time_ns: i64,
    /// The source: a node, the nemesis or a process.
    pub source: String,
    pub what: String,
    /// CSS class: `node`, `warning`, `fault` or `core`.
    pub class: &'static str,
}

impl ViolationView {
    /// The time around the violation for which the page shows events.
    pub fn around(&self, history: &History) -> Around {
        /// With more events of the nemesis, each would get too few log lines.
        const FAULT_EVENTS_MAX: usize = 6;

        let from = self.from_ns as i64;
        let to = self.to_ns as i64;
        let of_faults = history
            .faults
            .iter()
            .filter_map(|fault| fault.time)
            .filter(|time| (from..=to).contains(time));
        let moments = of_faults.take(FAULT_EVENTS_MAX).chain([from, to]).collect();
        Around { from: from - BEFORE_NS, to: to + AFTER_NS, moments }
    }

    /// Returns the events of nodes, nemesis and operations around the violation, sorted by time,
    /// and the number of log lines that are left out.
    pub fn timeline(&self, history: &History, logs: &[Log]) -> (Vec<TimelineEvent>, usize) {
        let Around { from, to, .. } = self.around(history);
        let mut timeline = Vec::new();
        for log in logs {
            let lines = log.around.iter().map(|line| TimelineEvent {
                time_ns: line.time_ns.unwrap_or(from),
                source: format!("node {}", log.node),
                what: line.text.clone(),
                class: if line.is_warning { "warning" } else { "node" },
            });
            timeline.extend(lines);
        }
        let faults = history.faults.iter().filter_map(|fault| {
            let time_ns = fault.time.filter(|time| (from..=to).contains(time))?;
            let what = fault.text().to_string();
            Some(TimelineEvent { time_ns, source: String::from("nemesis"), what, class: "fault" })
        });
        timeline.extend(faults);
        for row in &self.rows {
            let source = match row.node.as_str() {
                "" => format!("process {}", row.process),
                node => format!("process {} on {node}", row.process),
            };
            let mut add = |time: &str, what: String| {
                let Ok(seconds) = time.parse::<f64>() else { return };
                let time_ns = (seconds * 1e9) as i64;
                timeline.push(TimelineEvent {
                    time_ns,
                    source: source.clone(),
                    what,
                    class: "core",
                });
            };
            add(&row.invoked, format!("invokes {}", row.call));
            add(&row.completed, format!("{} → {}", row.call, row.result));
        }
        timeline.sort_by_key(|event| event.time_ns);
        (timeline, logs.iter().map(|log| log.around_more).sum())
    }
}
