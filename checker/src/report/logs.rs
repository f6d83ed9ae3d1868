//! Extracts of the node logs, with times relative to the start of the run.

use std::fs::File;
use std::io::{self, BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use quorate_client::wire::NodeId;
use quorate_consistency::page::cut;
use serde::Serialize;

use crate::storage::{Error, dated};

/// Number of lines shown from the end of each log.
const LAST_LINES: usize = 10;

/// Maximum number of warnings and errors to show. The latest ones are shown.
const WARNINGS: usize = 20;

/// Maximum length of a line, in characters. Longer lines are cut.
const CHARS_MAX: usize = 400;

/// Extracts of the log of one node.
#[derive(Clone, Debug, Default, Serialize)]
pub(super) struct Log {
    pub node: u16,
    /// Path relative to the directory of the run.
    pub path: String,
    /// The latest warnings and errors, without those in `last`.
    pub warnings: Vec<Line>,
    /// Number of all warnings and errors.
    pub warnings_count: usize,
    /// The last lines of the log.
    pub last: Vec<Line>,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub(super) struct Line {
    /// Line number, from 1.
    pub number: u64,
    /// Nanoseconds since the start of the run; negative before it. A line without a time has that
    /// of the line above.
    pub time_ns: Option<i64>,
    pub is_warning: bool,
    /// The line without its time.
    pub text: String,
}

/// Reads the logs of all nodes that have one.
/// `started`: start of the run by the system clock, which the logs use.
pub(super) fn read(dir: &Path, ids: &[NodeId], started: SystemTime) -> Result<Vec<Log>, Error> {
    let mut logs = Vec::new();
    for &NodeId(node) in ids {
        let path = PathBuf::from("nodes").join(node.to_string()).join("node.log");
        let file = dir.join(&path);
        if !file.exists() {
            continue;
        }
        let failed = |error| Error::io(&file, error);
        let mut log = scan(lines(&file, started).map_err(failed)?).map_err(failed)?;
        (log.node, log.path) = (node, path.to_string_lossy().into_owned());
        logs.push(log);
    }
    Ok(logs)
}

/// The lines of a log.
pub(super) fn lines(
    file: &Path,
    started: SystemTime,
) -> io::Result<impl Iterator<Item = io::Result<Line>>> {
    Ok(parse(BufReader::new(File::open(file)?), started))
}

fn parse(input: impl BufRead, started: SystemTime) -> impl Iterator<Item = io::Result<Line>> {
    let mut time_ns = None;
    (1..).zip(input.split(b'\n')).map(move |(number, line)| {
        let line = line?;
        let text = String::from_utf8_lossy(&line);
        let (time, text) = dated(text.trim_end(), started);
        time_ns = time.or(time_ns);
        let is_warning = ["WARN", "ERROR"].iter().any(|level| text.starts_with(level));
        Ok(Line { number, time_ns, is_warning, text: cut(text, CHARS_MAX) })
    })
}

/// Keeps the last lines and the last warnings of a log.
fn scan(lines: impl Iterator<Item = io::Result<Line>>) -> io::Result<Log> {
    let mut log = Log::default();
    for line in lines {
        let line = line?;
        if line.is_warning {
            log.warnings_count += 1;
            push_last(&mut log.warnings, line.clone(), WARNINGS);
        }
        push_last(&mut log.last, line, LAST_LINES);
    }
    let first = log.last.first().map_or(0, |line| line.number);
    log.warnings.retain(|line| line.number < first);
    Ok(log)
}

fn push_last(lines: &mut Vec<Line>, line: Line, max: usize) {
    if lines.len() == max {
        lines.remove(0);
    }
    lines.push(line);
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(second: u64) -> String {
        format!("2026-01-02T03:04:{second:02}.500000Z")
    }

    fn of(text: &str) -> Log {
        let started = humantime::parse_rfc3339(&at(10)).expect("a date");
        scan(parse(text.as_bytes(), started)).expect("it can be read")
    }

    #[test]
    fn times_are_relative_to_the_start_of_the_run() {
        let log = of(&format!("{}  INFO a\nno date\n{}  WARN b=\"c\"\n", at(9), at(12)));
        let found: Vec<_> = log.last.iter().map(|line| (line.time_ns, &line.text[..])).collect();
        let line = |time_s: i64, text| (Some(time_s * 1_000_000_000), text);
        assert_eq!(found, [line(-1, "INFO a"), line(-1, "no date"), line(2, "WARN b=\"c\"")]);
        assert_eq!((log.warnings_count, log.warnings.len()), (1, 0), "shown once");
    }

    #[test]
    fn last_lines_and_warnings_are_kept() {
        let mut text = format!("{} ERROR early\n", at(10));
        for second in 10..50 {
            for number in 0..10 {
                text += &format!("{}  INFO {number}\n", at(second));
            }
        }
        let log = of(&text);
        assert_eq!((log.last.len(), log.warnings[0].text.as_str()), (10, "ERROR early"));
    }
}
