//! Lays out a cycle of transactions as a ring on a grid, with the reason on each edge.
//!
//! ```text
//!   T1 ──► T2        T1 ──► T2
//!   ▲       │        ▲       │
//!   │       ▼        │       ▼
//!   T4 ◄── T3        [   T3   ]
//! ```
//! The browser sizes the cells, so texts of any length fit.

use quorate_consistency::explain::CycleInWords;
use quorate_consistency::history::Events;
use quorate_consistency::objects::Row;
use serde::Serialize;

#[derive(Clone, Debug, Serialize)]
pub(super) struct Graph {
    /// The orders of writes that the cycle assumes.
    assumed: Vec<String>,
    /// Each transaction, with the edge to the next one.
    steps: Vec<Step>,
}

#[derive(Clone, Debug, Serialize)]
struct Step {
    /// `T1`, or the transactions of a long cycle that are left out.
    name: String,
    /// The process and the line.
    source: String,
    call: String,
    /// The cells of the transaction and of the edge, as values of CSS's `grid-area`.
    area: String,
    edge_area: String,
    /// The direction of the edge: `right`, `down`, `left` or `up`.
    direction: &'static str,
    kind: &'static str,
    reason: String,
}

impl Graph {
    /// `rows`: the transactions of the violation, whose calls start with their names.
    pub(super) fn of(cycle: &CycleInWords, rows: &[Row], events: &Events) -> Graph {
        let count = cycle.edges.len();
        let steps = cycle.edges.iter().enumerate().map(|(index, edge)| {
            let row = &rows[edge.from];
            let (name, call) = row.call.split_once(": ").unwrap_or(("", &row.call));
            let line = events.line(row.invoke).map_or(String::new(), |at| format!(" · line {at}"));
            let (name, source, call) = match cycle.omitted {
                more if more > 0 && index + 1 == count => (
                    format!("… {name}"),
                    format!("a chain of {} transactions", more + 1),
                    String::new(),
                ),
                _ => (
                    name.into(),
                    format!("process {}", events.who(row.process)) + &line,
                    call.into(),
                ),
            };
            let (area, edge_area, direction) = place(index, count);
            let (kind, reason) = (edge.kind, edge.reason.clone());
            Step { name, source, call, area, edge_area, direction, kind, reason }
        });
        Graph { assumed: cycle.assumed.clone(), steps: steps.collect() }
    }
}

/// The cells of the transaction at `index` in a ring of `count` and of its edge, and the direction
/// of the edge. A level of the ring has three rows: two for transactions, so that two edges fit
/// between them, and one for the edges to the next level.
fn place(index: usize, count: usize) -> (String, String, &'static str) {
    let half = count / 2;
    let top = |level: usize| 3 * level + 1;
    let node = |level: usize, column: &str| format!("{} / {column}", top(level));
    let (left, right, wide) = ("1 / span 2", "3 / span 2", "1 / span 2 / span 3");
    match index {
        0 => (node(0, left), String::from("1 / 2"), "right"),
        _ if index == half && count.is_multiple_of(2) => {
            (node(index - 1, right), format!("{} / 2", top(index - 1) + 1), "left")
        }
        _ if index <= half => (node(index - 1, right), format!("{} / 3", top(index) - 1), "down"),
        _ => {
            let level = count - index;
            let column = if level == half { wide } else { left };
            (node(level, column), format!("{} / 1", top(level) - 1), "up")
        }
    }
}
