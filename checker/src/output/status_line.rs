//! Progress of a run on a terminal.

use std::io::{self, IsTerminal};
use std::time::Duration;

use indicatif::{ProgressBar, ProgressStyle};
use quorate_harness::load::Recorder;
use quorate_terminal::stdio;

/// A progress bar on standard error. Does nothing if that is not a terminal.
pub(crate) struct StatusLine(Option<ProgressBar>);

impl StatusLine {
    pub(crate) fn new(time_limit: Duration) -> StatusLine {
        let style = ProgressStyle::with_template("[{bar:20}] {wide_msg}");
        let style = style.expect("the template is valid").progress_chars("=> ");
        let bar = || ProgressBar::new(time_limit.as_millis() as u64).with_style(style);
        StatusLine(io::stderr().is_terminal().then(bar))
    }

    /// Whether standard error is a terminal, so that the line is visible.
    pub(crate) fn is_seen(&self) -> bool {
        self.0.is_some()
    }

    /// Updates the line. `state` is called only if there is a terminal.
    pub(crate) fn show(&self, elapsed: Duration, state: impl FnOnce() -> String) {
        self.show_at(elapsed.as_millis() as u64, || {
            format!("{} s · {}", elapsed.as_secs(), state())
        });
    }

    /// As [`StatusLine::show`], at a position in milliseconds of the limit, and with the whole text.
    pub(crate) fn show_at(&self, position: u64, text: impl FnOnce() -> String) {
        let Some(bar) = &self.0 else { return };
        bar.set_position(position);
        bar.set_message(text());
    }

    /// Prints lines that stay.
    pub(crate) fn print_above(&self, lines: &[String]) {
        for line in lines {
            match &self.0 {
                Some(bar) => bar.suspend(|| stdio::print_error(line)),
                None => stdio::print_error(line),
            }
        }
    }

    pub(crate) fn clear(&self) {
        self.0.iter().for_each(ProgressBar::finish_and_clear);
    }
}

/// Returns the state of a run in one line. `first`: the first violation, if one was found.
pub(crate) fn load_state(recorder: &Recorder, first: Option<&str>) -> String {
    let counts = recorder.totals();
    let faults = recorder.active_faults();
    let availability = recorder.availability();
    let normal = availability.mismatches() + availability.redirects();
    format!(
        "{} answered · {} refused · {} indeterminate · {}{}",
        counts.ok.sum() + normal,
        counts.failed.saturating_sub(normal),
        counts.indeterminate,
        if faults.is_empty() { String::from("no faults") } else { faults.join(", ") },
        first.map_or(String::new(), |first| format!(" · INVALID: {first}"))
    )
}
