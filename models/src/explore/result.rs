//! The result of the explorer's search, for its page and for the terminal.

use std::fmt;

use quorate_terminal::counted;
use serde::Serialize;
use stateright::Expectation;

use crate::check::{Report, Violation};
use crate::report::grouped;

#[derive(Serialize)]
pub struct SearchResult {
    pub status: Status,
    headline: String,
    /// What must hold in every state.
    properties: Vec<Property>,
    /// What must hold in some state.
    goals: Vec<Property>,
    pub violation: Option<Violation>,
}

#[derive(Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Status {
    NotStarted,
    Searching,
    Holds,
    Violated,
    Unknown,
}

#[derive(Serialize)]
struct Property {
    name: &'static str,
    status: Status,
    word: &'static str,
    /// The path of its counterexample, or of a goal's example.
    address: Option<String>,
}

impl SearchResult {
    /// `states`: the number of states of the model, if it is known.
    pub fn not_started(states: Option<usize>) -> SearchResult {
        let size =
            states.map_or(String::from("an unknown number of"), |states| grouped(states as u64));
        SearchResult::pending(
            Status::NotStarted,
            format!("not searched yet: these bounds have {size} states"),
        )
    }

    pub fn searching(visited: usize, all: Option<usize>) -> SearchResult {
        let all = all.map(|all| format!(" of {}", grouped(all as u64))).unwrap_or_default();
        SearchResult::pending(
            Status::Searching,
            format!("searching: {}{all} states so far", grouped(visited as u64)),
        )
    }

    pub fn of(report: Report) -> SearchResult {
        let of_kind = |kind| report.properties.iter().filter(move |(other, _)| *other == kind);
        let properties =
            Vec::from_iter(of_kind(Expectation::Always).map(|(_, name)| property(name, &report)));
        let goals = of_kind(Expectation::Sometimes).map(|(_, name)| goal(name, &report)).collect();
        let (status, headline) = headline(&report, properties.len());
        SearchResult {
            status,
            headline,
            properties,
            goals,
            violation: report.violations.into_iter().next(),
        }
    }

    fn pending(status: Status, headline: String) -> SearchResult {
        SearchResult {
            status,
            headline,
            properties: Vec::new(),
            goals: Vec::new(),
            violation: None,
        }
    }
}

impl fmt::Display for SearchResult {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for Property { word, name, .. } in self.properties.iter().chain(&self.goals) {
            writeln!(f, "  {word:<13}  {name}")?;
        }
        f.write_str(&self.headline)
    }
}

fn headline(report: &Report, properties: usize) -> (Status, String) {
    let states = grouped(report.states as u64);
    if let Some(Violation { property, length, .. }) = report.violations.first() {
        let steps = counted(*length as u64, "step");
        return (
            Status::Violated,
            format!("violated in {steps}: {property}; {states} states searched"),
        );
    }
    if let Some(limit) = &report.truncated {
        return (
            Status::Unknown,
            format!("no violation in the first {states} states; the search stopped at {limit}"),
        );
    }

    let all = if properties == 1 {
        String::from("the property holds")
    } else {
        format!("all {properties} properties hold")
    };
    if report.missing.is_empty() {
        return (Status::Holds, format!("{all} in all {states} states"));
    }
    let goals = counted(report.missing.len() as u64, "goal");
    (
        Status::Unknown,
        format!("{all} in all {states} states, but these bounds are too small for {goals}"),
    )
}

fn property(name: &'static str, report: &Report) -> Property {
    let violation = report.violations.iter().find(|violation| violation.property == name);
    let (status, word) = match violation {
        Some(_) => (Status::Violated, "violated"),
        None if is_complete(report) => (Status::Holds, "holds"),
        None => (Status::Unknown, "not decided"),
    };
    Property { name, status, word, address: violation.map(|violation| violation.address.clone()) }
}

fn goal(name: &'static str, report: &Report) -> Property {
    let address = report.examples.get(name).cloned();
    let (status, word) = match address {
        Some(_) => (Status::Holds, "reached"),
        None if is_complete(report) => (Status::Unknown, "never reached"),
        None => (Status::Unknown, "not decided"),
    };
    Property { name, status, word, address }
}

/// A search also ends at its first violation.
fn is_complete(report: &Report) -> bool {
    report.truncated.is_none() && report.violations.is_empty()
}
