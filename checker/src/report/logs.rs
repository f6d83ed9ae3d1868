//! Extracts of the node logs, with times relative to the start of the run.

use std::collections::{BTreeMap, VecDeque};
use std::fs::File;
use std::io::{self, BufRead, BufReader};
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use quorate_client::wire::NodeId;
use serde::Serialize;

use super::text::cut;
use crate::storage::Error;

/// Number of lines shown from the end of each log.
const LAST_LINES: usize = 10;

/// Maximum number of warnings and errors to show. The latest ones are shown.
const WARNINGS: usize = 20;

/// Maximum number of lines to show per node around a violation. The nearest ones are shown.
const AROUND: usize = 60;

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
    /// Lines around the first violation.
    #[serde(skip)]
    pub around: Vec<Line>,
    /// Number of further lines around the violation.
    #[serde(skip)]
    pub around_more: usize,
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

/// The time around a violation, in nanoseconds since the start of the run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Around {
    pub from: i64,
    pub to: i64,
    /// The times of its first and last operation, and of the faults between them. Each gets an equal
    /// share of the lines.
    pub moments: Vec<i64>,
}

/// Reads the logs of all nodes that have one.
/// `started`: start of the run by the system clock, which the logs use.
pub(super) fn read(
    dir: &Path,
    ids: &[NodeId],
    started: SystemTime,
    around: Option<&Around>,
) -> Result<Vec<Log>, Error> {
    let mut logs = Vec::new();
    for &NodeId(node) in ids {
        let path = PathBuf::from("nodes").join(node.to_string()).join("node.log");
        let file = dir.join(&path);
        if !file.exists() {
            continue;
        }
        let failed = |error| Error::io(&file, error);
        let input = BufReader::new(File::open(&file).map_err(failed)?);
        let mut log = scan(input, started, around).map_err(failed)?;
        (log.node, log.path) = (node, path.to_string_lossy().into_owned());
        logs.push(log);
    }
    Ok(logs)
}

/// The first `most` lines of a log in each of `times`, which are ascending.
pub(super) fn lines_in(
    file: &Path,
    started: SystemTime,
    times: &[RangeInclusive<i64>],
    most: usize,
) -> io::Result<Vec<(i64, String)>> {
    let (mut found, mut counts) = (Vec::new(), vec![0; times.len()]);
    for line in BufReader::new(File::open(file)?).split(b'\n') {
        let line = line?;
        let line = String::from_utf8_lossy(&line);
        let (Some(time), text) = dated(line.trim_end(), started) else { continue };
        if times.last().is_none_or(|last| time > *last.end()) {
            break;
        }
        if let Some(at) =
            times.iter().position(|it| it.contains(&time)).filter(|at| counts[*at] < most)
        {
            counts[at] += 1;
            found.push((time, cut(text, CHARS_MAX)));
        }
    }
    Ok(found)
}

/// Reads a log, and keeps only lines that may be shown.
fn scan(input: impl BufRead, started: SystemTime, around: Option<&Around>) -> io::Result<Log> {
    let mut log = Log::default();
    let mut time_ns = None;
    // The lines that are nearest to each moment.
    let mut near: BTreeMap<i64, VecDeque<Line>> = BTreeMap::new();
    for (number, line) in (1..).zip(input.split(b'\n')) {
        let line = line?;
        let text = String::from_utf8_lossy(&line);
        let (time, text) = dated(text.trim_end(), started);
        time_ns = time.or(time_ns);
        let is_warning = ["WARN", "ERROR"].iter().any(|level| text.starts_with(level));
        let line = Line { number, time_ns, is_warning, text: cut(text, CHARS_MAX) };
        if let Some(Around { from, to, moments }) = around
            && let Some(time) = time_ns.filter(|time| (from..=to).contains(&time))
            && let Some(&moment) = moments.iter().min_by_key(|moment| moment.abs_diff(time))
        {
            let lines = near.entry(moment).or_default();
            lines.push_back(line.clone());
            if lines.len() > AROUND / moments.len() {
                if lines[0].time_ns.unwrap_or(0).abs_diff(moment) > time.abs_diff(moment) {
                    lines.pop_front();
                } else {
                    lines.pop_back();
                }
                log.around_more += 1;
            }
        }
        if is_warning {
            log.warnings_count += 1;
            push_last(&mut log.warnings, line.clone(), WARNINGS);
        }
        push_last(&mut log.last, line, LAST_LINES);
    }
    log.around = near.into_values().flatten().collect();
    let first = log.last.first().map_or(0, |line| line.number);
    log.warnings.retain(|line| line.number < first);
    Ok(log)
}

/// Splits a line into its time, in nanoseconds after `started`, and its text. The time is `None` if
/// the line has none.
fn dated(line: &str, started: SystemTime) -> (Option<i64>, &str) {
    let Some((date, text)) = line.split_once(' ') else { return (None, line) };
    let Ok(time) = humantime::parse_rfc3339(date) else { return (None, line) };
    let since = match time.duration_since(started) {
        Ok(after) => after.as_nanos() as i64,
        Err(before) => -(before.duration().as_nanos() as i64),
    };
    (Some(since), text.trim_start())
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

    fn of(text: &str, around: Option<&Around>) -> Log {
        let started = humantime::parse_rfc3339(&at(10)).expect("a date");
        scan(text.as_bytes(), started, around).expect("it can be read")
    }

    #[test]
    fn times_are_relative_to_the_start_of_the_run() {
        let log = of(&format!("{}  INFO a\nno date\n{}  WARN b=\"c\"\n", at(9), at(12)), None);
        let found: Vec<_> = log.last.iter().map(|line| (line.time_ns, &line.text[..])).collect();
        let second = 1_000_000_000;
        assert_eq!(
            found,
            [
                (Some(-second), "INFO a"),
                (Some(-second), "no date"),
                (Some(2 * second), "WARN b=\"c\"")
            ]
        );
        assert_eq!((log.warnings_count, log.warnings.len()), (1, 0), "shown once");
    }

    #[test]
    fn last_lines_warnings_and_lines_near_the_violation_are_kept() {
        let mut text = format!("{} ERROR early\n", at(10));
        for second in 10..50 {
            for number in 0..10 {
                text += &format!("{}  INFO {number}\n", at(second));
            }
        }
        let second = 1_000_000_000;
        let around = Around { from: 0, to: 30 * second, moments: vec![20 * second] };
        let log = of(&text, Some(&around));
        assert_eq!((log.last.len(), log.warnings[0].text.as_str()), (10, "ERROR early"));
        assert_eq!((log.around.len(), log.around_more), (60, 311 - 60));
        let near = |line: &Line| {
            line.time_ns.is_some_and(|t| t.abs_diff(20 * second) <= 3 * second as u64)
        };
        assert!(log.around.iter().all(near), "{:?}", log.around);

        let moments = vec![second, 10 * second, 30 * second];
        let log = of(&text, Some(&Around { moments: moments.clone(), ..around }));
        for moment in moments {
            let lines = log.around.iter().filter(|line| line.time_ns == Some(moment));
            assert_eq!(lines.count(), 10, "the write, the fault and the read all have their lines");
        }
    }
}
