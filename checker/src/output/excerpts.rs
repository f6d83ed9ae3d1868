//! Reads the last lines of a log, which a finding quotes: their fatal message, and their times.

use std::path::Path;
use std::time::SystemTime;

use crate::nodes::TRACE_HEADINGS;
use crate::report::dated;

/// Parts of the words with which programs say why they end, in lower case. Harmless lines may have the weaker ones.
const FATAL_WORDS: [&str; 5] = ["fatal", "panic", "assert", "abort", "corrupt"];
const WEAKER_WORDS: [&str; 3] = ["error", "exception", "cannot"];

/// The most characters of a message that a sentence quotes.
pub(super) const QUOTED_CHARS_MAX: usize = 300;
/// The most words of a cause. A limit in characters would depend on the lengths of paths and numbers.
const STABLE_WORDS_MAX: usize = 40;

/// The line that most likely says why a node has ended. `has_exit_code`: whether it has ended itself, in which
/// case it has probably said why.
pub(super) fn fatal_message(log_tail: &str, has_exit_code: bool) -> Option<String> {
    let lines = log_tail.lines().map(|line| dated(line, SystemTime::UNIX_EPOCH).1.trim());
    let lines = Vec::from_iter(lines.filter(|line| line.contains(char::is_alphanumeric)));
    let last_with = |words: &[&str]| {
        lines.iter().rposition(|line| words.iter().any(|word| line.to_lowercase().contains(word)))
    };

    // The frames below the heading of a stack trace may have any word in their names.
    let is_heading = |line: &&str| TRACE_HEADINGS.iter().any(|heading| line.contains(heading));
    let heading = lines.iter().position(is_heading).filter(|at| last_with(&["fatal"]) <= Some(*at));
    let mut at = heading.or_else(|| last_with(&FATAL_WORDS));
    if has_exit_code {
        at = at.or_else(|| last_with(&WEAKER_WORDS)).or(lines.len().checked_sub(1));
    }
    let at = at?;

    let shown = if lines[at].ends_with(':') {
        // Rust prints its message in the next line.
        &lines[at..lines.len().min(at + 2)]
    } else if !lines[at].contains(' ') {
        // Python prints the failed statement above an error without a message.
        &lines[at.saturating_sub(1)..=at]
    } else {
        &lines[at..=at]
    };
    Some(shown.join(" "))
}

/// The words of a message, without directories and without numbers other than lines of source code. These differ between two
/// crashes with one cause. `run`: the directory of the run, whose name may have spaces.
pub(super) fn stable_words(message: &str, run: &Path) -> String {
    let mut message = message.to_string();
    for dir in run.canonicalize().ok().as_deref().into_iter().chain([run]) {
        message = message.replace(&*dir.to_string_lossy(), "");
    }
    let mut words = Vec::new();
    for name in message.split_whitespace().filter_map(|word| word.rsplit('/').next()) {
        let parts = name.split(|c: char| !c.is_alphanumeric());
        words.extend(
            parts.filter(|word| !word.is_empty() && !word.contains(|c: char| c.is_ascii_digit())),
        );
        words.extend(line_of_source(name));
    }
    words.truncate(STABLE_WORDS_MAX);
    words.join(" ")
}

/// The number of the line in a place such as `raft.rs:120:5`.
fn line_of_source(word: &str) -> Option<&str> {
    const EXTENSIONS: [&str; 9] = [".rs", ".go", ".c", ".cc", ".cpp", ".h", ".java", ".py", ".zig"];
    let (file, rest) = word.split_once(':')?;
    let line = rest.split(|c: char| !c.is_ascii_digit()).next()?;
    (!line.is_empty() && EXTENSIONS.iter().any(|extension| file.ends_with(extension)))
        .then_some(line)
}

/// Replaces the date of each line by its time in the history, which began at `started`.
pub(super) fn on_clock_of_history(log_tail: &str, started: SystemTime) -> String {
    let convert = |line| match dated(line, started) {
        (Some(time_ns), text) => format!("{:.3} s  {text}", time_ns as f64 / 1e9),
        (None, text) => text.to_string(),
    };
    Vec::from_iter(log_tail.lines().map(convert)).join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn crashes_share_a_cause_only_if_their_messages_differ_in_numbers() {
        let cause = |lines: &[&str], has_exit_code| {
            let dated =
                Vec::from_iter(lines.iter().map(|line| format!("2027-01-15T00:00:01.5Z {line}")));
            fatal_message(&dated.join("\n"), has_exit_code)
                .map(|message| stable_words(&message, Path::new("my store/run")))
        };
        for (lines, has_exit_code, expected) in [
            (
                &["fatal: bad record at 0x1f in log-7", "bye"][..],
                true,
                Some("fatal bad record at in log"),
            ),
            (
                &["thread 'main' (7) panicked at a.rs:1:5:", "index 9", "note: error"],
                true,
                Some("thread main panicked at a rs 1 index"),
            ),
            (&["panic: nil map", "...", "errors.go:7"], true, Some("panic nil map")),
            (&["serving", "the log ends at 7"], true, Some("the log ends at")),
            (&["cannot open my store/run/nodes/1/wal"], true, Some("cannot open wal")),
            (
                &["assert a < b", "       ^^^^^", "AssertionError"],
                true,
                Some("assert a b AssertionError"),
            ),
            (&["fatal: bad sum", "shutting down after an error"], true, Some("fatal bad sum")),
            (&["Exception in thread x", "FATAL bad log"], true, Some("FATAL bad log")),
            (&["healthy, errors=0", "cannot reach metrics"], false, None),
            (&[], true, None),
        ] {
            assert_eq!(cause(lines, has_exit_code).as_deref(), expected);
        }
    }

    #[test]
    fn cause_does_not_depend_on_the_length_of_the_directory() {
        for dir in ["short", &"long/".repeat(80)] {
            let message = fatal_message(&format!("fatal: {dir}/wal has a bad sum"), true).unwrap();
            assert_eq!(stable_words(&message, Path::new(dir)), "fatal wal has a bad sum");
        }
    }

    #[test]
    fn quoted_lines_have_the_times_of_the_history() {
        let started = humantime::parse_rfc3339("2027-01-15T00:00:00.290Z").expect("a date");
        let quoted = on_clock_of_history("2027-01-15T00:00:08.947Z sent\n...", started);
        assert_eq!(quoted, "8.657 s  sent\n...");
    }
}
