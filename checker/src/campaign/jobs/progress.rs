//! What a campaign prints while its seeds run.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};
use std::{io, thread};

use quorate_terminal::{counted, stdio};

use crate::campaign::results::row::{Row, State};
use crate::exit_code::Verdict;
use crate::output::StatusLine;
use crate::terminal::with_colour;

/// Interval at which the progress is printed if there is no terminal.
const PRINT_INTERVAL: Duration = Duration::from_secs(30);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Shows a line on a terminal until `is_done`. Elsewhere, prints it from time to time.
/// `counts`: the numbers of the seeds that have ended, and of the valid ones.
pub(crate) fn show(
    budget: Option<Duration>,
    seeds: u64,
    started: Instant,
    counts: impl Fn() -> (u64, u64),
    is_done: impl Fn() -> bool,
) {
    let line = StatusLine::new(budget.unwrap_or(Duration::from_millis(seeds)));
    let mut printed = Instant::now();
    while !is_done() {
        let (done, valid) = counts();
        let elapsed = started.elapsed();
        let text = || {
            format!(
                "{} s · {} · {valid} valid · {} not",
                elapsed.as_secs(),
                counted(done, "seed"),
                done - valid
            )
        };
        let position = if budget.is_some() { elapsed.as_millis() as u64 } else { done };
        line.show_at(position, text);
        if !line.is_seen() && printed.elapsed() >= PRINT_INTERVAL {
            stdio::print_error(text());
            printed = Instant::now();
        }
        thread::sleep(POLL_INTERVAL);
    }
    line.clear();
}

/// Prints the result of a run in real time. Only the first run with each verdict is explained; the table has
/// a line for the others. `position`: as in `2 of 5`.
pub(super) fn announce(row: &Row, position: &str, earlier: &BTreeMap<u64, Row>) -> io::Result<()> {
    match &row.state {
        State::Finished(run) => {
            stdio::print_error(format_args!("{} · run {position}", run.verdict.name()));
            let is_first = earlier.values().all(|other| other.verdict() != row.verdict());
            if run.verdict != Verdict::Valid && is_first {
                stdio::print(with_colour(&run.text))?;
            }
        }
        State::Failed { error, is_fatal: false, .. } => {
            stdio::print_error(format_args!("checker: {error}"))
        }
        State::Failed { .. } | State::NotRun => {}
    }
    Ok(())
}
