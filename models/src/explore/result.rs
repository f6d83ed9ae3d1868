//! The result of the explorer's search, for its page and for the terminal.

use crate::numbers::grouped;
use crate::search::check::{Progress, Report};
use crate::search::counterexample::Counterexample;
use quorate_terminal::counted;
use serde::Serialize;
use std::fmt;

#[derive(Serialize)]
pub(super) struct SearchResult {
    pub status: Status,
    pub headline: String,
    /// Whether all states were visited.
    pub is_complete: bool,
    pub counts: Counts,
    /// What must hold in every state.
    properties: Vec<Property>,
    /// What must hold in some state.
    pub goals: Vec<Property>,
    pub violation: Option<Counterexample>,
}

#[derive(Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Status {
    NotStarted,
    /// The model has no bounds, so it cannot be searched.
    Unbounded,
    Searching,
    Holds,
    Violated,
    Unknown,
}

/// The size of the search so far.
#[derive(Default, Serialize)]
pub(super) struct Counts {
    pub states: usize,
    pub transitions: usize,
    pub depth: usize,
}

#[derive(Serialize)]
pub(super) struct Property {
    pub name: &'static str,
    status: Status,
    word: &'static str,
    /// The path of its counterexample, or of a goal's example.
    pub address: Option<String>,
}

impl SearchResult {
    /// `states`: the number of states of the model, if it is known.
    pub(super) fn not_started(states: Option<usize>) -> SearchResult {
        let size =
            states.map_or(String::from("an unknown number of"), |states| grouped(states as u64));
        SearchResult::pending(
            Status::NotStarted,
            format!("not searched yet: these bounds have {size} states"),
        )
    }

    pub(super) fn unbounded() -> SearchResult {
        let headline =
            "free play: each step is checked against all invariants, but a path is not a proof";
        SearchResult::pending(Status::Unbounded, headline.to_owned())
    }

    pub(super) fn searching(progress: &Progress, all: Option<usize>) -> SearchResult {
        let Progress { states, transitions, depth, .. } = *progress;
        // A changed protocol may have more states than were recorded.
        let all = all
            .filter(|all| states <= *all)
            .map(|all| format!(" of {}", grouped(all as u64)))
            .unwrap_or_default();
        let headline = format!("searching: {}{all} states so far", grouped(states as u64));
        let counts = Counts { states, transitions, depth };
        SearchResult { counts, ..SearchResult::pending(Status::Searching, headline) }
    }

    /// The result for a counterexample that was found earlier.
    pub(super) fn opened(counterexample: Counterexample) -> SearchResult {
        let pending = SearchResult::pending(Status::Violated, violation_headline(&counterexample));
        SearchResult { violation: Some(counterexample), ..pending }
    }

    pub(super) fn of(mut report: Report) -> SearchResult {
        if !report.violations.is_empty() {
            // The search has stopped there, so it shows nothing about the other properties.
            report.properties =
                report.violations.iter().map(|violation| violation.property).collect();
            report.goals.clear();
        }
        let properties =
            Vec::from_iter(report.properties.iter().map(|name| property(name, &report)));
        let goals = report.goals.iter().map(|name| goal(name, &report)).collect();
        let (status, headline) = headline(&report, properties.len());
        SearchResult {
            status,
            headline,
            is_complete: report.truncated.is_none() && report.violations.is_empty(),
            counts: Counts {
                states: report.states,
                transitions: report.transitions,
                depth: report.depth,
            },
            properties,
            goals,
            violation: report.violations.into_iter().next(),
        }
    }

    fn pending(status: Status, headline: String) -> SearchResult {
        SearchResult {
            status,
            headline,
            is_complete: false,
            counts: Counts::default(),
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

fn violation_headline(counterexample: &Counterexample) -> String {
    format!(
        "violated in {}: {}",
        counted(counterexample.length as u64, "step"),
        counterexample.property
    )
}

fn headline(report: &Report, properties: usize) -> (Status, String) {
    let states = grouped(report.states as u64);
    if let Some(violation) = report.violations.first() {
        return (
            Status::Violated,
            format!("{}; {states} states searched", violation_headline(violation)),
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
        None if report.truncated.is_none() => (Status::Holds, "holds"),
        None => (Status::Unknown, "unknown"),
    };
    Property { name, status, word, address: violation.map(|violation| violation.address.clone()) }
}

fn goal(name: &'static str, report: &Report) -> Property {
    let address = report.examples.get(name).cloned();
    let (status, word) = match address {
        Some(_) => (Status::Holds, "reached"),
        None if report.truncated.is_none() => (Status::Unknown, "never reached"),
        None => (Status::Unknown, "unknown"),
    };
    Property { name, status, word, address }
}
