//! The rows that come from the history and the results: faults, findings, operations and leaders.

use super::{CLIENTS, Kind, Row, Timeline};
use crate::report::contents::Contents;
use crate::report::violations::ViolationView;
use crate::verdict::rules;

/// The start of a note of the nemesis that only repeats its fault.
const EFFECT: &str = "took effect: ";

impl Timeline {
    pub(super) fn add_events(&mut self, contents: &Contents<'_>) {
        for fault in &contents.checked.history.faults {
            if let Some(time_ns) = fault.time {
                let row = Row::new(time_ns, Kind::Fault, None, fault.text().to_string());
                self.rows.push(Row { is_routine: row.text.starts_with(EFFECT), ..row });
            }
        }
        for finding in &contents.results.findings {
            if finding.rule != rules::VIOLATION.name && finding.time_ns > 0 {
                let time_ns = finding.time_ns as i64;
                self.rows.push(Row::new(time_ns, Kind::Violation, None, finding.text.clone()));
            }
        }
        for claim in contents.readings.iter().filter(|reading| reading.leads) {
            let text = match claim.ballot.as_str() {
                "" => String::from("says that it leads"),
                ballot => format!("says that it leads, with the ballot {ballot}"),
            };
            let column = self.columns.of_node(claim.node);
            self.rows.push(Row::new(claim.time as i64, Kind::Claim, column, text));
        }
        if let Some(violation) = contents.violations.first() {
            self.add_operations(violation);
        }
    }

    fn add_operations(&mut self, violation: &ViolationView) {
        for operation in &violation.rows {
            let column = self.columns.0.iter().position(|name| *name == operation.node);
            let column = column.or(Some(CLIENTS));
            let subject = format!("process {}", operation.process);
            let (invoked_ns, completed_ns) = operation.times_ns;

            let open = if operation.is_open { ", with an unknown outcome" } else { "" };
            let text = format!("{subject} invokes {}{open}", operation.call);
            self.rows.push(Row::new(invoked_ns, Kind::Violation, column, text));
            if let Some(time_ns) = completed_ns {
                let mark = if operation.is_offending { "  INCONSISTENT" } else { "" };
                let text = format!("{subject}: {} → {}{mark}", operation.call, operation.result);
                self.rows.push(Row::new(time_ns, Kind::Violation, column, text));
            }
        }
        if let Some((time_ns, sentence)) = &violation.last_sign {
            self.rows.push(Row::new(*time_ns, Kind::Violation, Some(CLIENTS), sentence.clone()));
        }
    }
}
