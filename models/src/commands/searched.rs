//! A finished search: its verdict, as text and as JSON.

use super::output::{self, HOLDS, INCOMPLETE, VIOLATED};
use crate::explore::pages::Section;
use crate::models::overrides::Overrides;
use crate::numbers::grouped;
use crate::search::Search;
use crate::search::check::{Limits, Report, Watch};
use crate::search::counterexample::Counterexample;
use quorate_terminal::{counted, quoted};
use serde_json::json;

pub(super) struct Searched {
    pub section: Section,
    pub report: Report,
    /// The exit code of this search alone.
    pub code: u8,
    /// The command that opens this search in the explorer.
    explore: String,
}

impl Searched {
    /// Runs a search of `model`. `overrides`: those with which it was created.
    pub(super) fn run(
        model: &'static str,
        search: &Search,
        overrides: &Overrides,
        limits: &Limits,
        watch: &mut Watch<'_>,
    ) -> Searched {
        let report = search.model.check(limits, search.expected_violation, watch);
        let (code, verdict) = verdict(&report, search, overrides.is_empty());
        let explore = format!(
            "{} explore {model}{} --only {}",
            output::program(),
            overrides.arguments(),
            quoted(&search.bounds)
        );
        let section = Section::of(model, search, verdict, report.violations.clone());
        Searched { section, report, code, explore }
    }

    pub(super) fn json(&self) -> serde_json::Value {
        let violations = self
            .report
            .violations
            .iter()
            .map(|found| counterexample_json(found, &self.command(found)));
        json!({
            "model": self.section.model,
            "bounds": self.section.bounds,
            "verdict": self.section.verdict,
            "states": self.report.states,
            "violations": violations.collect::<Vec<_>>(),
        })
    }

    pub(super) fn print(&self) {
        let Searched { report, section: Section { verdict, .. }, .. } = self;
        let states = grouped(report.states as u64);
        if !report.violations.is_empty() {
            println!("  {verdict}: the search stopped after {states} states");
            for found in &report.violations {
                print_counterexample(found, &self.command(found));
            }
            if self.code == HOLDS {
                println!("  this search is meant to show the violation, so its exit code is 0");
            }
            return;
        }

        let properties = if report.properties.len() == 1 { "property" } else { "properties" };
        let which = if report.truncated.is_some() { "the first" } else { "all" };
        println!(
            "  {verdict}: {} {properties} checked in {which} {states} states ({} steps), {} of {} reachability goals reached",
            report.properties.len(),
            grouped(report.transitions as u64),
            report.goals.len() - report.missing.len(),
            report.goals.len(),
        );
        if report.truncated.is_some() {
            println!("  {}", covered(report));
        } else {
            report.missing.iter().for_each(|name| println!("  never reached: {name}"));
        }
    }

    fn command(&self, counterexample: &Counterexample) -> String {
        format!("{} --path {}", self.explore, counterexample.path())
    }
}

/// `command`: the one that opens it in the explorer.
pub(super) fn print_counterexample(counterexample: &Counterexample, command: &str) {
    println!("  VIOLATED: {}", counterexample.property);
    if let Some(meaning) = quorate_core::oracle::meaning(counterexample.property) {
        println!("  {meaning}");
    }
    match counterexample.length {
        0 => println!("  during the fixed steps with which this model starts:"),
        length => println!("  after {}:", counted(length as u64, "step")),
    }
    counterexample.steps.iter().for_each(|line| println!("  {line}"));
    if let Some(blame) = &counterexample.blame {
        println!("  step {} has the bug: {}", blame.step, blame.explanation);
    }
    println!("  step through it in a browser:");
    println!("    {command}");
}

pub(super) fn counterexample_json(
    counterexample: &Counterexample,
    command: &str,
) -> serde_json::Value {
    let Counterexample { property, detail, length, steps, blame, .. } = counterexample;
    json!({ "property": property, "detail": detail, "length": length, "steps": steps, "blame": blame, "command": command })
}

/// Returns the exit code and the verdict of a search. `is_built_in`: whether the user has chosen no bound.
fn verdict(report: &Report, search: &Search, is_built_in: bool) -> (u8, String) {
    let Report { truncated, violations, missing, .. } = report;
    if let Some(expected) = search.expected_violation {
        let found = violations.iter().any(|violation| violation.property == expected);
        return match (found, truncated) {
            (true, _) => (HOLDS, "fault found".into()),
            (false, Some(limit)) => (INCOMPLETE, format!("truncated at {limit}, fault not found")),
            (false, None) if search.may_miss_fault => {
                (HOLDS, "bounds too small for the fault".into())
            }
            (false, None) => (VIOLATED, "FAULT NOT FOUND".into()),
        };
    }
    match truncated {
        _ if !violations.is_empty() => (VIOLATED, "VIOLATED".into()),
        Some(limit) => (INCOMPLETE, format!("truncated at {limit}")),
        None if missing.is_empty() => (HOLDS, "holds".into()),
        None if is_built_in => (VIOLATED, "VACUOUS".into()),
        None => (INCOMPLETE, format!("bounds exclude {}", counted(missing.len() as u64, "goal"))),
    }
}

/// Describes what a truncated search has covered.
fn covered(report: &Report) -> String {
    let Report { states, depth, grown_bytes, complete_depth, .. } = report;
    let paths = match complete_depth {
        Some(complete) => format!("everything within {complete} actions of the start"),
        None => format!("some paths of up to {depth} actions"),
    };
    let each = grown_bytes / (*states as u64).max(1);
    let (states, mib) = (grouped(*states as u64), grown_bytes >> 20);
    format!("covered: {paths}; {states} states in {mib} MiB, {each} bytes each")
}
