//! Chooses the one error of a log by which releases up to 0.7 named a crash.
//!
//! Descriptions and stored runs have those names, and must keep matching the same crashes. So this choice must not
//! change. New names come from the whole [report](super::crash_report).

use std::time::Duration;

use super::log_entries::{Entry, Line, by_process};
use super::runtime_errors::{HEADINGS, announces_message, has_fatal_level, message, of_trace};

/// The last lines of a log, which are always searched.
const TAIL_LINES: usize = 5;

/// An earlier error counts if its process has logged at most this many entries since, within this time.
const SHUTDOWN_ENTRIES_MAX: usize = 20;
const SHUTDOWN_TIME_MAX: Duration = Duration::from_secs(2);

/// Parts of the words with which programs say why they end. Harmless lines may have the weaker ones.
const FATAL_WORDS: [&str; 5] = ["fatal", "panic", "assert", "abort", "corrupt"];
const WEAKER_WORDS: [&str; 4] = ["error", "exception", "cannot", "pid terminated"];

/// Parts of errors that often only follow from an earlier one.
const CONSEQUENCES: [&str; 8] = [
    "poisonerror",
    "joinerror",
    "any { .. }",
    "cannot unwind",
    "aborting",
    "aborted",
    "exiting",
    "shutting down",
];

/// The sign that lines are the fatal error, from the weakest to the strongest.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Sign {
    LastLine,
    WeakerWord,
    Consequence,
    /// A stack trace, a heading or a fatal word.
    Report,
}

struct FatalError {
    sign: Sign,
    /// Positions in the log; ascending, and not empty.
    lines: Vec<usize>,
}

/// The latest error with the strongest sign, as one line without times. `has_exit_code`: whether the node has ended
/// itself, in which case even a plain last line probably says why.
pub(super) fn find(log: &[&str], has_exit_code: bool) -> Option<String> {
    let last = Line::new(log.len().checked_sub(1)?, log.last()?);
    let processes = by_process(log);
    let errors = processes.iter().filter_map(|entries| of_process(entries, &last));
    let error = errors.max_by_key(|error| (error.sign, error.lines[0]))?;
    if error.sign < Sign::Consequence && !has_exit_code {
        return None;
    }
    let words = error.lines.iter().flat_map(|at| Line::new(*at, log[*at]).text.split_whitespace());
    Some(Vec::from_iter(words).join(" "))
}

/// `last`: the last line of the whole log.
fn of_process(entries: &[Entry<'_>], last: &Line<'_>) -> Option<FatalError> {
    let first = entries.len().saturating_sub(SHUTDOWN_ENTRIES_MAX + 1);
    let errors = (first..entries.len()).filter_map(|at| Some((at, of_entry(entries, at, last)?)));
    let mut errors = Vec::from_iter(errors);
    let best = (0..errors.len()).max_by_key(|index| errors[*index].1.sign)?;
    let later = errors.split_off(best + 1);
    let (at, mut error) = errors.pop()?;

    // The program may have handled that error, and ended with a later one. Both then belong to the
    // cause, because a cause that is too wide would hide a bug.
    if of_trace(entries, at).is_some_and(|lines| !lines[0].has(&HEADINGS))
        && let Some((_, later)) = later.iter().rfind(|(_, later)| later.sign > Sign::LastLine)
    {
        error.lines.extend(&later.lines);
        error.lines.sort_unstable();
        error.lines.dedup();
    }
    Some(error)
}

fn of_entry(entries: &[Entry<'_>], at: usize, last: &Line<'_>) -> Option<FatalError> {
    let entry = &entries[at];
    let is_in_tail = entry.end.number + TAIL_LINES > last.number;
    let is_recent = match (entry.end.time, last.time) {
        (Some(time), Some(end)) => time + SHUTDOWN_TIME_MAX >= end,
        _ => entries.len() - at <= TAIL_LINES,
    };
    if !is_in_tail && !is_recent {
        return None;
    }

    let is_fatal = entry.head.has(&HEADINGS) || has_fatal_level(&entry.head);
    let (mut sign, lines) = if is_recent && let Some(lines) = of_trace(entries, at) {
        (Sign::Report, lines)
    } else if at > 0 && announces_message(&entries[at - 1]) {
        (Sign::Report, message(entries, at - 1))
    } else if is_fatal {
        (Sign::Report, message(entries, at))
    } else if is_in_tail && !entry.precedes_error() && of_trace(entries, at).is_none() {
        by_words(entries, at)
    } else {
        return None;
    };

    // An error above a stack trace may well have such a word, as in `transaction aborted`.
    let may_follow = of_trace(entries, at).is_none() || lines[0].has(&[" panicked at "]);
    if sign == Sign::Report && may_follow && lines.iter().any(|line| line.has_word(&CONSEQUENCES)) {
        sign = Sign::Consequence;
    }
    Some(FatalError { sign, lines: lines.iter().map(|line| line.number).collect() })
}

fn by_words<'a>(entries: &[Entry<'a>], at: usize) -> (Sign, Vec<Line<'a>>) {
    let entry = &entries[at];
    for (sign, words) in [(Sign::Report, &FATAL_WORDS[..]), (Sign::WeakerWord, &WEAKER_WORDS)] {
        if entry.head.has_word(words) {
            return (sign, message(entries, at));
        }
        if let Some(line) =
            entry.details.iter().rev().take(TAIL_LINES).find(|line| line.has_word(words))
        {
            return (sign, vec![*line]);
        }
    }
    (Sign::LastLine, message(entries, at))
}
