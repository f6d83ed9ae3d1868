//! `checker run --seeds`: a campaign in which each seed has the same nodes and kinds of faults, and gets a row.

use std::time::Instant;

use quorate_terminal::stdio;
use table::Table;

use super::jobs::{Jobs, Setup, Strategy};
use super::results::row::Row;
use super::results::{describe_gaps, summary_line};
use super::{Conclusion, print_pages};
use crate::error::Error;
use crate::storage::Label;
use crate::terminal;

mod causes;
mod survey;
mod table;

struct Series;

impl Strategy for Series {}

/// Runs the seeds, and prints their results.
pub(super) fn run(setup: Setup<'_>) -> Result<Conclusion, Error> {
    setup.run(&Series, run_jobs)
}

fn run_jobs(jobs: &mut Jobs<'_>) -> Result<Conclusion, Error> {
    let campaign = jobs.campaign;
    match campaign.budget.map(humantime::format_duration) {
        Some(time) => {
            stdio::print_error(format_args!("search from seed {} for {time}", jobs.seeds.first()))
        }
        None => stdio::print_error(jobs.seeds),
    }
    let (build, finding) = survey::run(jobs);
    jobs.set_build_and_resume(build)?;
    jobs.started = Instant::now();
    if !jobs.is_in_foreground() {
        jobs.outline.caveats().iter().for_each(stdio::print_error);
    }
    jobs.run()?;
    if let Some(row) = finding {
        add_unless_known(jobs, &row)?;
    }
    let decision = jobs.finish()?;

    let is_interrupted = jobs.options.interrupts.received();
    let mut rows = jobs.rows();
    if campaign.budget.is_some() {
        rows.retain(Row::has_run);
    }
    if rows.is_empty() && campaign.budget.is_some() && !is_interrupted {
        stdio::print_error(
            "checker: no seed ended in time; raise --for, or lower --rate or --time-limit. If a node may be stuck, run without --for, which names it",
        );
    }
    print_pages(&campaign.output.store, jobs.seeds);

    let label = &Label::of(&jobs.outline);
    let survey = jobs.journal().results.findings.deciding_survey().cloned();
    let mut text = if jobs.lists_seeds {
        let run = survey.as_ref().and_then(Row::finished);
        let of_survey = run.map(|run| format!("the survey before the first seed:\n{}", run.text));
        let table = Table { label, rows: &rows };
        format!("{}{table}{}", of_survey.unwrap_or_default(), table.remedies())
    } else {
        rows.retain(Row::has_run);
        causes::describe(&Table { label, rows: &rows }, survey.as_ref())
    };
    text += &jobs.journal().results.untested();
    if !is_interrupted {
        text += &describe_gaps(&decision);
    }
    text += &summary_line(&decision, rows.iter().map(|row| (row.word(), 1)));
    text += if is_interrupted { " · interrupted\n" } else { "\n" };
    stdio::print(terminal::with_colour(&text)).map_err(Error::io("standard output"))?;
    Ok(jobs.conclusion(&decision))
}

/// Counts the violation of the survey, unless a seed has shown one, too.
fn add_unless_known(jobs: &mut Jobs<'_>, survey: &Row) -> Result<(), Error> {
    let journal = jobs.journal();
    if !journal.results.findings.has_cause_of(survey) {
        return journal.add_survey(survey, None).map_err(Error::io("the store"));
    }
    if let Some(run) = survey.finished() {
        run.remove();
    }
    Ok(())
}
