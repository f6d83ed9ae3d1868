//! The page of a summary: for each test its causes, its coverage over time, and its assertions.

use std::path::Path;
use std::time::Duration;

use minijinja::context;
use minijinja::value::Serde;
use quorate_terminal::counted;
use serde::Serialize;

use super::Summary;
use super::campaigns::MergedTest;
use crate::campaign::{AssertionCoverage, Cause, Coverage};
use crate::exit_code::Verdict;
use crate::report;
use crate::storage::REPORT;

/// The most tests on the page, the most assertions of each, and the most other runs.
const TESTS_MAX: usize = 50;
const SHOWN_ASSERTIONS_MAX: usize = 1_000;
const RUNS_MAX: usize = 50;

/// The size of the area of a chart, in the units of its picture.
const CHART_WIDTH: f64 = 800.0;
const CHART_HEIGHT: f64 = 120.0;

#[derive(Serialize)]
struct TestView<'a> {
    title: String,
    verdict: &'static str,
    totals: String,
    command: &'a str,
    journals: String,
    /// What it lacks to be valid or complete.
    gaps: Vec<String>,
    causes: Vec<CauseView<'a>>,
    coverage: Vec<String>,
    charts: Vec<Chart>,
    assertions: Vec<&'a AssertionCoverage>,
    assertions_more: usize,
}

#[derive(Serialize)]
struct CauseView<'a> {
    verdict: &'static str,
    seeds: String,
    reason: String,
    /// The smallest run in words, the address of its report, and its command.
    run: String,
    report: Option<String>,
    replay: &'a str,
    remarks: &'a [String],
}

/// A count that grows with the time of the seeds.
#[derive(Serialize)]
struct Chart {
    title: &'static str,
    /// The path of the line, in SVG.
    line: String,
    most: usize,
    /// The labels of the middle and of the end of the time axis.
    times: [String; 2],
}

#[derive(Serialize)]
struct RunView {
    verdict: &'static str,
    name: String,
    report: Option<String>,
}

pub(super) fn render(summary: &Summary) -> String {
    let Summary { dir, campaigns, must_be_complete, .. } = summary;
    let mut tests = Vec::from_iter(campaigns.tests.iter().rev());
    tests.sort_by_key(|test| {
        !test.decide(*must_be_complete).verdict().is_some_and(Verdict::is_accusation)
    });
    let views = tests.iter().take(TESTS_MAX).map(|test| TestView::of(test, dir, *must_be_complete));

    let others =
        Vec::from_iter(summary.single_runs().filter(|run| run.result().fails_campaign(false)));
    let runs = others.iter().rev().take(RUNS_MAX).map(|run| RunView {
        verdict: run.word(),
        name: format!("{} · seed {}", run.label, run.test.seed),
        report: report_address(dir, &run.dir),
    });
    report::render_page(
        "summary.html",
        context! {
            verdict => summary.shown_verdict().name(),
            tests => Serde(Vec::from_iter(views)),
            tests_more => tests.len().saturating_sub(TESTS_MAX),
            problems => Serde(summary.problems()),
            runs => Serde(Vec::from_iter(runs)),
            runs_count => summary.single_runs().count(),
        },
    )
}

impl<'a> TestView<'a> {
    fn of(test: &'a MergedTest, dir: &Path, must_be_complete: bool) -> TestView<'a> {
        let results = &test.merged.results;
        let decision = test.decide(must_be_complete);
        let mut gaps =
            Vec::from_iter(test.missing.iter().map(|sentence| format!("missing: {sentence}")));
        gaps.extend(decision.shown_gaps().iter().map(|gap| format!("not covered: {gap}")));
        let coverage = results.coverage.to_string() + &results.untested();

        let mut assertions = Vec::from_iter(results.coverage.assertions.values());
        assertions.sort_by_key(|known| (known.failed_seeds == 0, !known.is_unreached()));
        let assertions_more = assertions.len().saturating_sub(SHOWN_ASSERTIONS_MAX);
        assertions.truncate(SHOWN_ASSERTIONS_MAX);

        TestView {
            title: test.title(),
            verdict: decision.word(),
            totals: results.totals(),
            command: &test.header.command,
            journals: format!(
                "{}, up to {}",
                counted(test.journals as u64, "journal"),
                test.latest_journal
            ),
            gaps,
            causes: results.findings.causes().map(|cause| CauseView::of(cause, dir)).collect(),
            coverage: coverage.lines().map(|line| line.trim().to_string()).collect(),
            charts: charts(&results.coverage),
            assertions,
            assertions_more,
        }
    }
}

impl<'a> CauseView<'a> {
    fn of(cause: &'a Cause, dir: &Path) -> CauseView<'a> {
        let row = cause.smallest();
        let mut run = format!("seed {}", row.seed);
        if let Some(finished) = row.finished() {
            // Shrinking may have found nothing smaller.
            if cause.rows.iter().all(|seed| row.size() < seed.size()) {
                run += ", shrunk";
            }
            let (_, faults) = finished.faults;
            let faults = counted(faults as u64, "fault");
            run += &format!(": {faults}, {}", counted(finished.operations, "operation"));
        }
        CauseView {
            verdict: row.word(),
            seeds: cause.seeds(),
            reason: row.reason().unwrap_or_default(),
            run,
            report: row.finished().and_then(|finished| report_address(dir, finished.dir.path())),
            replay: row.replay(),
            remarks: &cause.remarks,
        }
    }
}

/// The address of the report of a run, relative to the page in `dir`; `None` if it has none.
fn report_address(dir: &Path, run: &Path) -> Option<String> {
    let file = run.join(REPORT);
    file.exists().then(|| report::address(dir, &file))?
}

fn charts(coverage: &Coverage) -> Vec<Chart> {
    let behaviours = coverage.growth.iter().map(|point| (point.time, point.behaviours));
    let assertions = coverage.growth.iter().map(|point| (point.time, point.passed_assertions));
    let charts = [
        Chart::of("distinct behaviours", behaviours.collect(), coverage.time),
        Chart::of("assertions that have passed", assertions.collect(), coverage.time),
    ];
    charts.into_iter().flatten().collect()
}

impl Chart {
    /// `None` if the count stays 0. `points`: ascending.
    fn of(title: &'static str, points: Vec<(Duration, usize)>, end: Duration) -> Option<Chart> {
        let most = points.last().map(|(_, count)| *count).filter(|most| *most > 0)?;
        let end = end.max(Duration::from_millis(1));
        let mut steps: Vec<(u32, u32)> = Vec::new();
        for (time, count) in points {
            let x = (CHART_WIDTH * time.div_duration_f64(end)) as u32;
            let y = (CHART_HEIGHT * (1.0 - count as f64 / most as f64)) as u32;
            // At most one step for each unit of the width.
            steps.pop_if(|(last_x, _)| *last_x == x);
            steps.push((x, y));
        }

        let steps: String = steps.iter().map(|(x, y)| format!("H{x}V{y}")).collect();
        let line = format!("M0 {CHART_HEIGHT}{steps}H{CHART_WIDTH}");
        Some(Chart { title, line, most, times: [end / 2, end].map(rounded) })
    }
}

fn rounded(time: Duration) -> String {
    match time.as_secs_f64() {
        seconds if seconds < 120.0 => format!("{seconds:.1} s"),
        seconds if seconds < 7_200.0 => format!("{:.1} min", seconds / 60.0),
        seconds => format!("{:.1} h", seconds / 3_600.0),
    }
}
