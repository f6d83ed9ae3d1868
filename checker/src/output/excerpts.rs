//! Reads the last lines of a log, which a finding quotes: their stable words, and their times.

use std::path::Path;
use std::time::SystemTime;

use quorate_harness::nodes::is_date_word;

use crate::storage::{dated, passwords};

/// The most characters of a message that a sentence quotes.
const QUOTED_CHARS_MAX: usize = 300;
/// The most words of a cause. A limit in characters would depend on the lengths of paths and numbers.
const STABLE_WORDS_MAX: usize = 60;

const SOURCE_EXTENSIONS: [&str; 12] =
    [".js", ".mjs", ".ts", ".rs", ".go", ".c", ".cc", ".cpp", ".h", ".java", ".py", ".zig"];

/// A crash report for a sentence. A long report keeps its start and its last line, which is often fatal.
pub(super) fn in_one_line(report: &str) -> String {
    let whole = report.replace('\n', " ");
    match report.rsplit_once('\n') {
        Some((start, last)) if whole.chars().count() > QUOTED_CHARS_MAX => {
            let start = start.replace('\n', " ");
            format!("{start:.QUOTED_CHARS_MAX$} … {last:.QUOTED_CHARS_MAX$}")
        }
        _ => format!("{whole:.QUOTED_CHARS_MAX$}"),
    }
}

/// The [stable words](stable_words) of all lines of a crash report, without dates. A hash stands for those beyond the
/// limit.
pub(super) fn words_of_report(report: &str, run: &Path) -> String {
    let report = with_short_places(report);
    let mut words = Vec::from_iter(report.lines().flat_map(|line| all_stable_words(line, run)));
    words.retain(|word| !is_date_word(word));
    if words.len() <= STABLE_WORDS_MAX {
        return words.join(" ") + ".";
    }
    let rest = words.split_off(STABLE_WORDS_MAX).join(" ");
    format!("{} #{:.8}.", words.join(" "), blake3::hash(rest.as_bytes()).to_hex().as_str())
}

/// The lines of source code that a crash report names.
pub(super) fn lines_of_source(report: &str) -> Vec<u32> {
    with_short_places(report).split_whitespace().filter_map(line_of_source).collect()
}

/// The word `line` between a file and a number is another way to write a place.
fn with_short_places(report: &str) -> String {
    SOURCE_EXTENSIONS.iter().fold(report.to_string(), |report, extension| {
        report.replace(&format!("{extension} line "), &format!("{extension}:"))
    })
}

/// The words of a message, without directories, passwords, the name of a thread, and numbers. These differ
/// between two crashes with one cause, and a line of source code moves with each edit above it.
/// `run`: the directory of the run, whose name may have spaces.
pub(super) fn stable_words(message: &str, run: &Path) -> String {
    let mut words = all_stable_words(message, run);
    words.truncate(STABLE_WORDS_MAX);
    words.join(" ")
}

fn all_stable_words(message: &str, run: &Path) -> Vec<String> {
    let mut message = without_thread(&passwords::remove(message));
    for dir in run.canonicalize().ok().as_deref().into_iter().chain([run]) {
        message = message.replace(&*dir.to_string_lossy(), "");
    }
    let mut words = Vec::new();
    // JSON and the terms of Erlang have no space before a path.
    let paths = message.split(|c: char| c.is_whitespace() || c == '"' || c == ',');
    for name in paths.filter_map(|path| path.rsplit('/').next()) {
        let parts = name.split(|c: char| !c.is_alphanumeric());
        words.extend(parts.filter(|part| !part.is_empty() && !is_number(part, name)));
    }
    words.into_iter().map(String::from).collect()
}

/// Removes the name of the thread from a heading of Rust or Java.
fn without_thread(message: &str) -> String {
    for (start, quote) in [("thread '", '\''), ("thread \"", '"')] {
        if let Some((before, rest)) = message.split_once(start)
            && let Some((_, after)) = rest.split_once(quote)
        {
            return format!("{before}thread{after}");
        }
    }
    message.to_string()
}

/// Whether a part of `word` is a number. A group of a UUID may have only letters.
fn is_number(part: &str, word: &str) -> bool {
    let has_digit = |text: &str| text.contains(|c: char| c.is_ascii_digit());
    let is_hexadecimal = part.len() >= 4 && part.chars().all(|c| c.is_ascii_hexdigit());
    has_digit(part) || (is_hexadecimal && has_digit(word))
}

/// The number of the line in a place such as `raft.rs:120:5`.
fn line_of_source(word: &str) -> Option<u32> {
    let (_, rest) =
        SOURCE_EXTENSIONS.iter().find_map(|extension| word.split_once(&format!("{extension}:")))?;
    rest.split(|c: char| !c.is_ascii_digit()).next()?.parse().ok()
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
    use std::collections::BTreeSet;

    use quorate_harness::nodes::{error_in_tail, tail_of_log};

    use super::*;

    const CLOSED: &str = "the pool is closed";

    /// The files in `tests/crashes` with another error than [`CLOSED`].
    const OTHER_ERRORS: [(&str, &str); 9] = [
        ("cpp-assert", "n<2"),
        ("cpp-sanitizer", "heap-use-after-free"),
        ("go-deadlock", "all goroutines are asleep"),
        ("go-nil", "db.go:5"),
        ("java-assert", "Db.java:4"),
        ("node-assert", "db.js:3"),
        ("node-file", "no such file"),
        ("node-memory", "heap out of memory"),
        ("python-assert", "len(m) < 3"),
    ];

    /// The output of each real crash, and the words that distinguish its error.
    fn real_crashes() -> Vec<(String, &'static str)> {
        let mut crashes = Vec::new();
        for file in std::fs::read_dir("tests/crashes").unwrap() {
            let path = file.unwrap().path();
            let other = OTHER_ERRORS.iter().find(|(name, _)| path.ends_with(format!("{name}.log")));
            let error = other.map_or(CLOSED, |(_, error)| error);
            crashes.push((std::fs::read_to_string(path).unwrap(), error));
        }
        assert_eq!(crashes.len(), 33);
        crashes
    }

    fn logged(second: u32, process: &str, output: &str) -> String {
        let dated = |line| format!("2027-01-15T00:00:{second:02}.000000Z {process}{line}\n");
        output.lines().map(dated).collect()
    }

    fn message_of(log: &str) -> String {
        error_in_tail(&tail_of_log(log, true), true).unwrap_or_default()
    }

    fn cause_of(log: &str) -> String {
        stable_words(&message_of(log), Path::new("store/run"))
    }

    #[test]
    fn real_crash_is_quoted_with_its_error_and_another_error_has_another_cause() {
        for (output, error) in real_crashes() {
            for log in [logged(1, "", &output), logged(1, "worker: ", &output), output] {
                let message = format!("{:.QUOTED_CHARS_MAX$}", message_of(&log));
                assert!(message.contains(error), "{message}\n{log}");
                assert_ne!(cause_of(&log), cause_of(&log.replace(error, "bank.go:77")), "{log}");
            }
        }
    }

    #[test]
    fn real_crash_keeps_its_cause_after_any_other_and_in_another_thread_directory_and_line() {
        let crashes = real_crashes();
        for (output, _) in &crashes {
            let expected = cause_of(&logged(1, "", output));
            let moved = output.replace("/srv/db", "/opt/x").replace("'main'", "'pool'");
            let moved = moved.replace("\"main\"", "\"pool\"").replace("0x", "0x1");
            let moved = SOURCE_EXTENSIONS.iter().fold(moved, |moved, extension| {
                moved.replace(&format!("{extension}:"), &format!("{extension}:10"))
            });
            let moved = moved.replace("line ", "line 10").replace("{line,", "{line,10");
            for (earlier, _) in &crashes {
                let earlier = earlier.replace(CLOSED, "a retry") + &"serving\n".repeat(5);
                let log = logged(1, "", &earlier) + &logged(9, "", &moved);
                assert_eq!(cause_of(&log), expected, "{log}");
            }
        }
    }

    #[test]
    fn real_trace_keeps_its_cause_among_other_processes_before_a_shutdown_and_at_a_start() {
        for (output, _) in real_crashes().iter().filter(|(output, _)| output.lines().count() > 1) {
            let log = logged(1, "worker: ", output);
            let other = logged(1, "db: ", "error: the worker has gone");
            let mixed = log.replace('\n', &format!("\n{other}"));
            let shutdown = log.clone() + &logged(1, "worker: ", &"closing a file\n".repeat(8));
            for changed in [mixed, shutdown] {
                assert_eq!(cause_of(&changed), cause_of(&log), "{changed}");
            }

            let error = quorate_harness::nodes::Error::Ended {
                id: quorate_client::wire::NodeId(1),
                status: Default::default(),
                log: quorate_harness::nodes::LogExcerpt {
                    tail: tail_of_log(&log, true),
                    advice: None,
                    file: Some("node.log".into()),
                },
            };
            assert_eq!(error.fatal_message(), Some(message_of(&log)));
        }
    }

    #[test]
    fn handled_error_does_not_hide_the_fatal_one() {
        let handled = logged(1, "", include_str!("../../tests/crashes/java-printed.log"));
        for last in ["fatal: bad sum", "the log ends early", "cannot open"] {
            let message_at = |second| message_of(&(handled.clone() + &logged(second, "", last)));
            assert_eq!(message_at(9), last);
            assert_eq!(message_at(1), format!("java.lang.IllegalStateException: {CLOSED}\n{last}"));
        }
    }

    #[test]
    fn error_above_frames_is_found_without_a_heading_whatever_the_frames_are() {
        let frames = [
            "\tfrom db.rb:3:in `abort'\n",
            "   at Db.Abort() in Db.cs:line 3\n",
            "goroutine 7 [select]:\nmain.fatal(0x1, 0x2)\n\tdb.go:3 +0x1\n",
            "    @     0x7f12  abort\n",
        ];
        let logs = frames.map(|frame| format!("serving\nno index\n{}", frame.repeat(40)));
        let messages = BTreeSet::from(logs.map(|log| message_of(&log)));
        assert_eq!(Vec::from_iter(messages), ["no index"]);
    }

    #[test]
    fn cause_keeps_the_words_before_a_path_and_no_part_of_a_uuid() {
        assert_eq!(cause_of(r#"{badarg,[{file,"src/db.erl"}]}"#), "badarg file db erl");
        assert_eq!(cause_of("no face 0c1f77aa-beef-4c1d"), "no face");
    }

    #[test]
    fn crashes_share_a_cause_only_if_their_messages_differ_in_numbers() {
        let cause = |lines: &[&str], has_exit_code| {
            let dated =
                Vec::from_iter(lines.iter().map(|line| format!("2027-01-15T00:00:01.5Z {line}")));
            error_in_tail(&dated.join("\n"), has_exit_code)
                .map(|message| stable_words(&message, Path::new("my store/run")))
        };
        let panic = ["thread 'main' (7) panicked at a.rs:1:5:", "index 9", "note: error"];
        for (lines, expected) in [
            (&["fatal: bad record at 0x1f in log-7", "bye"][..], "fatal bad record at in log"),
            (&panic, "thread panicked at a rs index"),
            (&["panic: nil map", "...", "errors.go:7"], "panic nil map"),
            (&["serving", "the log ends at 7"], "the log ends at"),
            (&["cannot open my store/run/nodes/1/wal"], "cannot open wal"),
            (&["assert a < b", "       ^^^^^", "AssertionError"], "assert a b AssertionError"),
            (&["fatal: bad sum", "shutting down after an error"], "fatal bad sum"),
            (&["Exception in thread x", "FATAL bad log"], "Exception in thread x FATAL bad log"),
        ] {
            assert_eq!(cause(lines, true).as_deref(), Some(expected));
        }
        assert_eq!(cause(&["healthy, errors=0", "cannot reach metrics"], false), None);
        assert_eq!(cause(&[], true), None);
    }

    #[test]
    fn quote_of_a_long_report_has_its_last_line() {
        let quote = in_one_line(&("error: no answer\n".repeat(90) + "fatal: bad sum"));
        assert!(quote.ends_with(" … fatal: bad sum") && quote.len() < 400, "{quote}");
        assert_eq!(in_one_line("DB PANIC\nbad sum"), "DB PANIC bad sum");
    }

    #[test]
    fn cause_does_not_depend_on_the_length_of_the_directory() {
        for dir in ["short", &"long/".repeat(80)] {
            let message = error_in_tail(&format!("fatal: {dir}/wal has a bad sum"), true).unwrap();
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
