//! Selects the last rows with the value of a violation. They may be many screens above the violation.
//!
//! - For a node that wrote the value to disk, the trace shows the last such write.
//! - For another node, it shows the last message with the value, and the last such message that was
//!   dropped.
//! - If no write contains the value, or the value was overwritten, it adds the last write that a
//!   disk lost.
//!
//! The trace has up to five rows with the value. They are only hints: a small number may match by
//! chance, and the lost write need not be the cause.

use super::{CLIENTS, Kind, Row, Timeline};
use crate::capture::Fate;

/// The most rows, and the most characters of their payloads.
const ROWS_MAX: usize = 5;
pub(super) const TRACE_CHARS_MAX: usize = 64;

pub(super) struct LastTrace<'a> {
    pub title: String,
    /// Ascending by time, and not empty.
    pub rows: Vec<&'a Row>,
}

impl Timeline {
    /// For each node, the last row with the first value of the counterexample. If these rows do not
    /// show what the disks did with the value, also the last write that a disk has lost.
    pub(super) fn last_trace(&self) -> Option<LastTrace<'_>> {
        if self.is_valid {
            return None;
        }
        let earlier = &self.rows[..self.rows.partition_point(|row| row.time_ns <= self.focus_ns)];
        let with_value = Vec::from_iter(earlier.iter().filter(|row| row.values & 1 != 0));
        let nodes = CLIENTS + 1..self.columns.0.len();
        let mut rows = Vec::from_iter(nodes.flat_map(|node| last_at(&with_value, node)));
        rows.sort_by_key(|row| (!self.is_lost(row), row.fate() != Some(Fate::Dropped)));
        rows.truncate(ROWS_MAX);

        let mut subjects = Vec::new();
        if !rows.is_empty() {
            subjects.push(format!("trace of {}", self.values[0]));
        }
        // The system may encode the value, or may have overwritten it with one that was lost.
        if rows.iter().all(|row| row.kind != Kind::Write || row.fate() == Some(Fate::Replaced))
            && let Some(lost) = earlier.iter().rfind(|row| self.is_lost(row))
        {
            subjects.push(String::from("write that a disk lost"));
            rows.push(lost);
        }

        rows.sort_by_key(|row| (row.time_ns, row.number));
        rows.dedup_by(|row, other| std::ptr::eq(*row, *other));
        let title = format!("Before the failure: the last {}", subjects.join(", and the last "));
        (!rows.is_empty()).then_some(LastTrace { title, rows })
    }

    /// The fate of a row in words. A fate after the violation must not read as its cause.
    pub(super) fn label_at_violation(&self, row: &Row) -> String {
        match row.kind {
            Kind::Log => String::from("logged"),
            Kind::Write if row.decided_ns() > self.focus_ns => {
                format!("only later {}", row.label())
            }
            _ => row.label(),
        }
    }

    fn is_lost(&self, row: &Row) -> bool {
        row.fate().is_some_and(Fate::is_loss) && row.decided_ns() <= self.focus_ns
    }
}

/// The last write of a node; without one, the last message to it, or else its last row of any kind.
/// The last dropped message to it is then added, because a later one may have the same number by chance.
fn last_at<'a>(rows: &[&'a Row], column: usize) -> Vec<&'a Row> {
    let of_node = rows.iter().filter(|row| [row.from, row.to].contains(&Some(column)));
    let last = of_node.max_by_key(|row| (row.kind == Kind::Write, row.to == Some(column)));
    let is_dropped = |row: &Row| row.to == Some(column) && row.fate() == Some(Fate::Dropped);

    let mut found = Vec::from_iter(last.copied());
    if last.is_some_and(|last| last.kind != Kind::Write && !is_dropped(last)) {
        found.extend(rows.iter().rfind(|row| is_dropped(row)));
    }
    found
}

#[cfg(test)]
mod tests {
    use super::super::{Columns, Payloads};
    use super::*;

    #[test]
    fn trace_has_the_last_write_or_message_of_each_node_or_else_the_last_lost_write() {
        let row = |time_ns, kind, to, fate| Row {
            to,
            fate: Some((fate, 0)),
            values: 1,
            ..Row::new(time_ns, kind, Some(1), String::new())
        };
        let mut timeline = Timeline {
            roles: Vec::new(),
            columns: Columns(["clients", "n1", "n2"].map(String::from).into()),
            rows: vec![
                row(1, Kind::Write, None, Fate::Replaced),
                row(2, Kind::Write, None, Fate::Lost),
                row(3, Kind::Message, Some(2), Fate::Dropped),
                row(4, Kind::Message, Some(CLIENTS), Fate::Delivered),
                Row { values: 0, ..row(5, Kind::Write, None, Fate::Lost) },
                row(7, Kind::Write, None, Fate::Lost),
            ],
            focus_ns: 6,
            outage_ns: None,
            values: vec![String::from("8.17")],
            notes: Vec::new(),
            has_messages: true,
            is_valid: false,
            payloads: Payloads::Shown,
        };
        let times = |timeline: &Timeline| {
            Vec::from_iter(timeline.last_trace().unwrap().rows.iter().map(|row| row.time_ns))
        };
        assert_eq!(times(&timeline), [2, 3]);
        timeline.rows[3].to = Some(2);
        assert_eq!(times(&timeline), [2, 3, 4]);
        timeline.rows.drain(..2);
        assert_eq!(times(&timeline), [3, 4, 5]);
    }
}
