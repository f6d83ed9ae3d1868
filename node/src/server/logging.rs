//! The event log of the node, on standard error.

use crate::command_line::{LogFormat, Run};
use crate::driver::buffers::LOG_LINES_MAX;
use std::sync::OnceLock;
use tracing_appender::non_blocking::{ErrorCounter, NonBlockingBuilder, WorkerGuard};

/// Counts the log lines that were dropped.
static DROPPED: OnceLock<ErrorCounter> = OnceLock::new();

/// Starts logging with the options of the command line. To be called once, before the node is
/// opened. Another thread writes the lines, because the reader of standard error may stall; then
/// lines are dropped. When the returned guard is dropped, waiting lines have one second to be
/// written.
pub fn start(run: &Run) -> WorkerGuard {
    let writer = NonBlockingBuilder::default().buffered_lines_limit(LOG_LINES_MAX);
    let (writer, guard) = writer.thread_name("log").finish(std::io::stderr());
    DROPPED.get_or_init(|| writer.error_counter());
    let lines = tracing_subscriber::fmt()
        .with_max_level(run.log)
        .with_writer(writer)
        .with_target(false)
        .with_ansi(false);
    match run.log_format {
        LogFormat::Text => lines.init(),
        LogFormat::Json => lines.json().flatten_event(true).init(),
    }
    guard
}

/// Returns the number of log lines that were dropped because they were not read in time.
pub(crate) fn dropped_lines() -> usize {
    DROPPED.get().map_or(0, ErrorCounter::dropped_lines)
}
