//! The rows that come from the history and the results: faults, findings, operations and leaders.

use super::{CLIENTS, Kind, Row, Timeline};
use crate::report::contents::Contents;
use crate::report::violations::ViolationView;
use crate::verdict::rules;

/// The start of a note of the nemesis whose time is not that of the effect, but that at which it was noticed.
const EFFECT: &str = "took effect: ";

impl Timeline {
    pub(super) fn add_events(&mut self, contents: &Contents<'_>) {
        for fault in &contents.checked.history.faults {
            if let Some(time_ns) = fault.time
                && !fault.text().starts_with(EFFECT)
            {
                self.rows.push(Row::new(time_ns, Kind::Fault, None, fault.text().to_string()));
            }
        }
        for finding in &contents.results.findings {
            if finding.rule != rules::VIOLATION.name && finding.time_ns > 0 {
                let time_ns = finding.time_ns as i64;
                let text = format!("the checker notices: {}", finding.text);
                self.rows.push(Row::new(time_ns, Kind::Violation, None, text));
            }
            if let Some(since_ns) = finding.since_ns {
                let text = String::from("the outage starts");
                self.rows.push(Row::new(since_ns as i64, Kind::Violation, None, text));
            }
        }
        for claim in contents.readings.iter().filter(|reading| reading.leads) {
            let text = match claim.ballot.as_str() {
                "" => String::from("says that it leads"),
                ballot => format!("says that it leads, with the ballot {ballot}"),
            };
            let column = self.columns.of_node(claim.node);
            self.rows.push(Row::new(claim.time as i64, Kind::ProgressClaim, column, text));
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

            let open = if operation.is_open { ", indeterminate" } else { "" };
            let text = format!("{subject} invokes {}{open}", operation.call);
            self.rows.push(Row::new(invoked_ns, Kind::Violation, column, text));
            if let Some(time_ns) = completed_ns {
                let mark = if operation.is_offending { "  INCONSISTENT" } else { "" };
                let text = format!("{subject}: {} → {}{mark}", operation.call, operation.result);
                self.rows.push(Row::new(time_ns, Kind::Violation, column, text));
            }
        }
        let is_completion =
            |time_ns| violation.rows.iter().any(|operation| operation.times_ns.1 == Some(time_ns));
        if let Some((time_ns, sentence)) = &violation.last_sign
            && !is_completion(*time_ns)
        {
            self.rows.push(Row::new(*time_ns, Kind::Violation, Some(CLIENTS), sentence.clone()));
        }
    }
}
