//! Quotes the logs of nodes in errors.

use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::path::Path;
use std::process::ExitStatus;

use quorate_client::wire::NodeId;
use quorate_terminal::printable::is_unprintable;

use super::{Error, Nodes, System, files};

const TAIL_LINES: usize = 5;
const LINE_CHARS_MAX: usize = 2_000;

/// The part of a log that is searched for the heading of a stack trace. Go prints the stacks of all
/// its threads.
const SEARCHED_BYTES: u64 = 1 << 20;

/// Words of the lines that Go, Rust and Java print above a stack trace. In a log, each line may start
/// with its time and the name of its process.
#[doc(hidden)]
pub const TRACE_HEADINGS: [&str; 4] =
    ["panic: ", "fatal error: ", " panicked at ", "Exception in thread "];

impl<S: System + ?Sized> Nodes<S> {
    /// The last lines of a node's log. If they belong to a stack trace, its heading comes first.
    pub fn log_tail(&self, id: NodeId) -> String {
        self.system.flush_log(id);
        let log = read_end(&files::log(&self.dir, id)).unwrap_or_default();
        tail(&String::from_utf8_lossy(&log))
    }

    /// The error for a node that has ended during its start.
    #[doc(hidden)]
    pub fn ended_error(&self, id: NodeId, status: ExitStatus) -> Error {
        Error::Ended { id, status, log: self.log_excerpt(id, self.system.advice(status)) }
    }

    /// The error for a node that has not become ready in time.
    pub(super) fn not_ready_error(&self, id: NodeId, why: String) -> Error {
        if self.system.is_already_running() {
            return Error::InitFailed(format!("n{} does not serve: {why}; start it", id.0));
        }
        let log = self.log_excerpt(id, None);
        let Some(advice) = self.system.client_advice() else {
            return Error::NotReady { id, why, log };
        };
        let log = if self.log_tail(id).is_empty() {
            format!("its log is empty: {}", files::log(&self.dir, id).display())
        } else {
            format!("its last log lines:\n{log}")
        };
        let node = id.0;
        Error::InitFailed(format!(
            "{advice}. If the client is right, node {node} is not ready; {log}"
        ))
    }

    /// The last lines of a node's log, followed by indented lines with `advice` and the path of the
    /// log.
    fn log_excerpt(&self, id: NodeId, advice: Option<String>) -> String {
        let tail = self.log_tail(id);
        let tail = if tail.is_empty() { "none" } else { &tail };
        let advice = advice.map_or(String::new(), |advice| format!("\n  {advice}"));
        format!("{tail}{advice}\n  whole log: {}", files::log(&self.dir, id).display())
    }
}

fn read_end(path: &Path) -> io::Result<Vec<u8>> {
    let mut file = File::open(path)?;
    let size_bytes = file.metadata()?.len();
    file.seek(SeekFrom::Start(size_bytes.saturating_sub(SEARCHED_BYTES)))?;
    let mut bytes = Vec::new();
    file.take(SEARCHED_BYTES).read_to_end(&mut bytes)?;
    Ok(bytes)
}

fn tail(log: &str) -> String {
    let lines: Vec<&str> = log.lines().collect();
    let first = lines.len().saturating_sub(TAIL_LINES);
    let last_lines = &lines[first..];

    let mut shown = Vec::new();
    let is_trace = last_lines.iter().any(|line| line.contains('\t') || line.contains("   "));
    let is_heading = |line: &&str| TRACE_HEADINGS.iter().any(|heading| line.contains(heading));
    if is_trace
        && let Some(heading) = lines.iter().rposition(is_heading)
        && heading < first
    {
        // Rust prints its message in the second line.
        shown.extend(lines[heading..first].iter().take(2).filter(|line| !line.is_empty()));
        shown.push("...");
    }
    shown.extend(last_lines);
    shown.into_iter().map(escape).collect::<Vec<String>>().join("\n")
}

fn escape(line: &str) -> String {
    let mut escaped = String::new();
    for character in line.chars().take(LINE_CHARS_MAX) {
        if character == '\t' {
            escaped.push_str("    ");
        } else if is_unprintable(character) {
            escaped.extend(character.escape_default());
        } else {
            escaped.push(character);
        }
    }
    if line.chars().nth(LINE_CHARS_MAX).is_some() {
        escaped.push('…');
    }
    escaped
}

#[cfg(test)]
mod tests {
    use super::*;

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
