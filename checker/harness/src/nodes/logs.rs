//! Quotes the logs of nodes in errors.
//!
//! Each line of a log has the checker's own timestamp, because a fault may have changed the node's
//! clock.

use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::path::Path;
use std::process::ExitStatus;

use quorate_client::wire::NodeId;
use quorate_lab::sandbox::ENDED_PROCESS;
use quorate_terminal::printable::is_unprintable;
use quorate_terminal::shortened;

use super::crash_report::{self, TAIL_LINES};
use super::log_entries::Line;
use super::{Error, FailedStart, LogExcerpt, Nodes, files};
use crate::lock::lock;

const LINE_CHARS_MAX: usize = 2_000;

/// The part of a log that is searched for the error above a stack trace. Go prints the stacks of all
/// its threads.
const SEARCHED_BYTES: u64 = 1 << 20;

/// The line between a crash report, which may be empty, and the last lines of its log.
const GAP: &str = "...";

impl Error {
    /// The message that most likely says why a node did not start.
    pub fn fatal_message(&self) -> Option<String> {
        let (log, has_exit_code) = match self {
            Error::Ended { status, log, .. } => (log, status.code().is_some()),
            Error::NotReady { log, .. } => (log, false),
            _ => return error_in_tail(&self.to_string(), false),
        };
        error_in_tail(&log.tail, has_exit_code).or_else(|| error_in_tail(&self.headline(), false))
    }
}

impl Nodes {
    /// The last lines of a node's log. If they lack a part of its crash report, that report comes first.
    pub fn log_tail(&self, id: NodeId) -> String {
        tail_of_log(&self.log_of_process(id), false)
    }

    /// As [`Nodes::log_tail`]. `status`: that of the node, if it has ended.
    pub fn log_end(&self, id: NodeId, status: Option<ExitStatus>) -> String {
        let has_exit_code = status.is_some_and(|status| status.code().is_some());
        tail_of_log(&self.log_of_process(id), has_exit_code)
    }

    fn log_of_process(&self, id: NodeId) -> String {
        if let Some(router) = self.system.features().router {
            router.flush_log(id);
        }
        // The error of an earlier process must not pass for that of this one.
        let start = lock(&self.log_starts).get(&id).copied().unwrap_or(0);
        let log = read_end(&files::log(&self.dir, id), start).unwrap_or_default();
        String::from_utf8_lossy(&log).into_owned()
    }

    /// The error for a node that has ended during its start.
    pub fn ended_error(&self, id: NodeId, status: ExitStatus) -> Error {
        let advice = self.system.advice(FailedStart::Ended(status));
        Error::Ended { id, status, log: self.log_excerpt(id, Some(status), advice) }
    }

    /// The error for a node that has not become ready in time.
    pub(super) fn not_ready_error(&self, id: NodeId, why: String) -> Error {
        if self.system.features().is_already_running {
            return Error::InitFailed(format!("n{} does not serve: {why}; start it", id.0));
        }
        let log = self.log_excerpt(id, None, None);
        let Some(advice) = self.system.advice(FailedStart::NotReady) else {
            return Error::NotReady { id, why, log };
        };
        let log = if log.tail.is_empty() {
            format!("its log is empty: {}", files::log(&self.dir, id).display())
        } else {
            format!("its last log lines:\n{log}")
        };
        let node = id.0;
        Error::InitFailed(format!(
            "{advice}. If the client is right, node {node} is not ready; {log}"
        ))
    }

    fn log_excerpt(
        &self,
        id: NodeId,
        status: Option<ExitStatus>,
        advice: Option<String>,
    ) -> LogExcerpt {
        LogExcerpt { tail: self.log_end(id, status), advice, file: Some(files::log(&self.dir, id)) }
    }
}

pub(super) fn read_end(path: &Path, start: u64) -> io::Result<Vec<u8>> {
    let mut file = File::open(path)?;
    let size_bytes = file.metadata()?.len();
    file.seek(SeekFrom::Start(size_bytes.saturating_sub(SEARCHED_BYTES).max(start)))?;
    let mut bytes = Vec::new();
    file.take(SEARCHED_BYTES).read_to_end(&mut bytes)?;
    Ok(bytes)
}

/// See [`Nodes::log_tail`]. `has_exit_code`: see [`error_in_tail`].
pub fn tail_of_log(log: &str, has_exit_code: bool) -> String {
    let escaped = Vec::from_iter(lines_of_ended_process(log).into_iter().map(escape));
    let lines = Vec::from_iter(escaped.iter().map(String::as_str));
    let first = lines.len().saturating_sub(TAIL_LINES);
    let tail = lines[first..].join("\n");
    let report = report_lines(&lines, has_exit_code);

    let mut shown = Vec::from_iter(report.iter().map(|at| lines[*at]));
    shown.push(GAP);
    let after_error = report.last().map_or(0, |last| last + 1);
    shown.extend(&lines[first.max(after_error)..]);
    let with_error = shown.join("\n");

    if error_in_tail(&tail, has_exit_code) == error_in_tail(&with_error, has_exit_code) {
        tail
    } else {
        with_error
    }
}

/// If one of several processes has ended, only its lines: the others go on logging, also about its end.
fn lines_of_ended_process(log: &str) -> Vec<&str> {
    let Some(notice) = log.lines().rfind(|line| line.starts_with(ENDED_PROCESS)) else {
        return log.lines().collect();
    };
    let prefix = format!("{}:", &notice[ENDED_PROCESS.len()..]);
    let lines =
        Vec::from_iter(log.lines().filter(|line| Line::new(0, line).text.starts_with(&prefix)));
    if lines.is_empty() { vec![notice] } else { lines }
}

/// The lines of the crash report in a [tail](tail_of_log), without times. `has_exit_code`: whether the
/// node has ended itself, in which case even a plain last line probably says why.
pub fn error_in_tail(tail: &str, has_exit_code: bool) -> Option<String> {
    let lines = Vec::from_iter(tail.lines());
    let positions = match lines.iter().position(|line| *line == GAP) {
        Some(gap) => Vec::from_iter(0..gap),
        None => report_lines(&lines, has_exit_code),
    };
    if positions.is_empty() {
        return None;
    }
    let text_at =
        |at: usize| Vec::from_iter(Line::new(at, lines[at]).text.split_whitespace()).join(" ");
    Some(Vec::from_iter(positions.into_iter().map(text_at)).join("\n"))
}

/// The positions of the lines of the crash report; empty without one.
fn report_lines(log: &[&str], has_exit_code: bool) -> Vec<usize> {
    let report = crash_report::find(log).filter(|report| report.is_alarming || has_exit_code);
    report.map(|report| report.lines).unwrap_or_default()
}

pub(super) fn escape(line: &str) -> String {
    let mut escaped = String::new();
    for character in shortened(line, LINE_CHARS_MAX).chars() {
        if character == '\t' {
            escaped.push_str("    ");
        } else if is_unprintable(character) {
            escaped.extend(character.escape_default());
        } else {
            escaped.push(character);
        }
    }
    escaped
}

#[cfg(test)]
mod tests {
    fn tail(log: &str) -> String {
        super::tail_of_log(log, true)
    }

    #[test]
    fn stack_trace_is_shown_with_its_heading() {
        let frames = "main.f()\n\tmain.go:7\n".repeat(9);
        let log = format!("started\npanic: nil map\n\ngoroutine 1:\n{frames}");
        assert!(tail(&log).starts_with("panic: nil map\n...\n    main.go:7\n"), "{}", tail(&log));
        let with_times = log.replace('\n', "\n2027-01-15T00:00:01Z db: ");
        assert!(tail(&with_times).starts_with("2027-01-15T00:00:01Z db: panic: nil map\n"));
        assert_eq!(tail(&format!("{log}1\n2\n3\n4\n\x1b\n")), "1\n2\n3\n4\n\\u{1b}");
    }
}
