//! Fills the template `page/page.html`, the report of a run.

use std::path::Path;
use std::time::SystemTime;

use minijinja::value::Serde;
use minijinja::{Value as Safe, context};
use quorate_consistency::explain::Duration;
use quorate_terminal::counted;

use super::contents::Contents;
use super::leaders::Leaders;
use super::operations::Span;
use super::selection::Selection;
use super::timeline::View;
use super::{embedded, rates, template, violations};
use crate::exit_code::Verdict;
use crate::storage::Error;
use crate::verdict::disks::Disks;

/// Maximum number of faults in the table; `results.json` has all.
const FAULTS_MAX: usize = 500;
const NARRATED_MAX: usize = 2_000;

const STYLE: [&str; 3] = [
    include_str!("vendor/uPlot.min.css"),
    quorate_consistency::page::STYLE,
    include_str!("page/timeline.css"),
];

/// The scripts of the page, in the order of their dependencies. Each page contains a copy of uPlot,
/// so it must contain the licence, too.
const SCRIPTS: [&str; 8] = [
    concat!("/*\n", include_str!("vendor/uPlot.LICENSE"), "*/"),
    include_str!("vendor/uPlot.iife.min.js"),
    include_str!("page/view.js"),
    include_str!("page/operations.js"),
    include_str!("page/leaders.js"),
    include_str!("page/plots.js"),
    include_str!("page/buttons.js"),
    include_str!("page/timeline.js"),
];

/// Returns the report of the run in `dir` as HTML.
pub(super) fn page(
    dir: &Path,
    contents: &Contents<'_>,
    timeline: Option<View>,
) -> Result<String, Error> {
    let run = embedded::json(contents)?;
    Ok(template::render("page.html", contents.context(run, &Disks::read(dir), timeline)))
}

impl Contents<'_> {
    /// The variables of the template. `run`: the JSON for the scripts.
    fn context(&self, run: String, disks: &Disks, timeline: Option<View>) -> Safe {
        let Contents { test, results, spans, violations, leaders, rates, .. } = self;
        let (verdict, sentence, reasons) = headline(self);
        let drawing = timeline.as_ref().map(|timeline| embedded::inert(&timeline.drawing));
        let faults = &results.faults[..results.faults.len().min(FAULTS_MAX)];
        context! {
            style => Safe::from_safe_string(STYLE.join("\n")),
            script => Safe::from_safe_string(SCRIPTS.join("\n")),
            run => Safe::from_safe_string(run),
            verdict => verdict.name(), sentence, reasons,
            replay => results.replay.as_str(),
            test => Serde(test.json()),
            roles => test.target.roles().to_string(),
            supervised_exits => Serde(Vec::from_iter(&results.supervised_exits)),
            label => Serde(&self.label),
            started_at => minute(self.started_at),
            ended_early => results.ended_early,
            operations => spans.len(),
            end_ns => self.end_ns,
            violations => Serde(violations),
            violations_more => self.violations_more,
            thinned => thinned(spans, &self.selection),
            width_ms => rates.width_ms,
            leaders => !leaders.rows.is_empty(),
            finds_leader => test.target.profile().finds_leader,
            not_tested => crate::output::not_tested(test),
            outages => Serde(&results.outages),
            service_outages => Serde(&results.service_outages),
            leaders_cut_ns => leaders.cut_us.map(|us| us * 1_000),
            overlapping_claims => overlapping_claims(leaders),
            functions => Serde(rates::by_function(&self.functions, spans)),
            faults => Serde(faults),
            faults_more => results.faults.len() - faults.len(),
            is_of_maelstrom => test.target.maelstrom().is_some(),
            has_capture => self.has_capture,
            has_journal => self.has_journal,
            reading_interval_ns => leaders.interval_us * 1_000,
            follows_from_seed => test.follows_from_seed(),
            has_schedule => self.has_schedule,
            expectations => Serde(&results.expectations),
            narration => Serde(&results.narration[..results.narration.len().min(NARRATED_MAX)]),
            narration_more => results.narration.len().saturating_sub(NARRATED_MAX),
            commands => Serde(&results.commands),
            has_client => test.load.workload.has_clients(),
            assertions => Serde(&results.assertions),
            crash_points => Serde(&disks.crash_points),
            power_losses => Serde(&disks.power_losses),
            logs => Serde(&self.logs),
            timeline => Serde(&timeline),
            drawing => Safe::from_safe_string(drawing.unwrap_or_default()),
        }
    }
}

/// Returns the verdict, its main reason, and further reasons.
pub(super) fn headline(contents: &Contents<'_>) -> (Verdict, String, Vec<String>) {
    let Contents { checked, results, violations, .. } = contents;
    let mut reasons = results.reasons.clone();
    let (now, then) = (checked.verdict, results.history["verdict"].as_str().unwrap_or("missing"));
    let verdict = if now.name() == then { results.verdict } else { now };
    if now.name() != then {
        reasons.push(format!(
            "at the end of the run, the verdict on the history was {then}: the history has changed \
             since, or was checked by another version"
        ));
    }
    let why = violations.first().map(|one| one.sentence.clone());
    let why = why.or_else(|| checked.undecided().into_iter().next().map(|one| one.sentence));
    let sentence = match why {
        Some(why) => why,
        None if verdict == Verdict::Valid && now == Verdict::Vacuous => {
            String::from("no command and no assertion failed")
        }
        None if verdict == Verdict::Valid => {
            let replicas = match results.replicas_compared {
                true => ", and all replicas ended in the same state",
                false => "",
            };
            violations::guarantee(checked) + replicas
        }
        None if reasons.is_empty() => String::from("no operation succeeded"),
        None => reasons.remove(0),
    };
    reasons.extend(results.rules_with_remedies().iter().map(ToString::to_string));
    reasons.extend(
        results.waivers.iter().map(|used| format!("waiver {}: {}", used.waiver, used.text)),
    );
    (verdict, sentence, reasons)
}

/// Describes which operations are not shown; empty if all are.
fn thinned(spans: &[Span], selection: &Selection) -> String {
    if selection.shown.len() == spans.len() {
        return String::new();
    }
    let around = selection.around_ns.map_or(String::new(), |ns| {
        format!("all within {} of the violation, ", Duration(ns.into()))
    });
    format!(
        "{} of {} operations are shown individually, {} are left out. Shown are {around}the slowest \
         of each interval, and one in {} of the rest. Rates and latency lines include all \
         operations.",
        selection.shown.len(),
        spans.len(),
        spans.len() - selection.shown.len(),
        selection.every
    )
}

fn overlapping_claims(leaders: &Leaders) -> String {
    match leaders.overlapping_claims() {
        (0, _) => String::from("The readings show no two nodes that led the same group at once."),
        (count, longest_us) => format!(
            "Two nodes claimed to lead the same group at the same time: {}, for up to {}. \
             The verdict does not depend on these claims.",
            counted(count as u64, "time"),
            Duration(i128::from(longest_us) * 1_000)
        ),
    }
}

/// Formats a time: `2026-01-31 12:00:00 UTC`.
fn minute(time: SystemTime) -> String {
    humantime::format_rfc3339_seconds(time).to_string().replace('T', " ").replace('Z', " UTC")
}
