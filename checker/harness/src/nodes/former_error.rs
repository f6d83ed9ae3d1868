//! Finds the error with which a program has ended, among the last entries of its log.
//!
//! Most runtimes print an error above indented frames, so that rule needs no knowledge of the language.
//! `checker/tests/crashes` has the output of real crashes.

use std::time::Duration;

use super::log_entries::{Entry, Line, by_process};

/// The last lines of a log, which are always searched and quoted.
pub(super) const TAIL_LINES: usize = 5;

/// An earlier error counts if its process has logged at most this many entries since, within this time.
const SHUTDOWN_ENTRIES_MAX: usize = 20;
const SHUTDOWN_TIME_MAX: Duration = Duration::from_secs(2);

/// The most lines of one message.
const MESSAGE_LINES_MAX: usize = 6;

/// Parts of the lines with which runtimes report an error that the program has not handled.
const HEADINGS: [&str; 8] = [
    "panic: ",
    "fatal error: ",
    " panicked at ",
    "Exception in thread ",
    "terminate called ",
    "terminating due to uncaught ",
    "terminating in do_boot\"",
    "Sanitizer: ",
];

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

/// Parts of errors whose words are the same for many bugs, so that only their place distinguishes them.
const GENERIC_ERRORS: [&str; 4] =
    ["runtime error: ", "NullPointerException", "OutOfBoundsException", "[ERR_ASSERTION]"];

/// The sign that lines are the fatal error, from the weakest to the strongest.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Sign {
    LastLine,
    WeakerWord,
    Consequence,
    /// A stack trace, a heading or a fatal word.
    Report,
}

pub(super) struct FatalError {
    pub sign: Sign,
    /// Positions in the log; ascending, and not empty.
    pub lines: Vec<usize>,
}

/// The latest error with the strongest sign. `None` if the end of the log has no words.
pub(super) fn find(log: &[&str]) -> Option<FatalError> {
    let last = Line::new(log.len().checked_sub(1)?, log.last()?);
    let processes = by_process(log);
    let errors = processes.iter().filter_map(|entries| of_process(entries, &last));
    errors.max_by_key(|error| (error.sign, error.lines[0]))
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

/// The error of the stack trace that ends with this entry, if one does.
pub(super) fn of_trace<'a>(entries: &[Entry<'a>], at: usize) -> Option<Vec<Line<'a>>> {
    let entry = &entries[at];
    if let Some(lines) = indented_error(entry) {
        return Some(lines);
    }
    if at > 0 && entries[at - 1].precedes_error() {
        return Some(below_traceback(entries, at));
    }

    let is_cause = |entry: &Entry<'_>| entry.head.body.starts_with("Caused by:");
    if is_cause(entry) {
        let outer = entries[..at].iter().rfind(|entry| !is_cause(entry));
        return Some(
            outer.map(|outer| outer.head).into_iter().chain(message(entries, at)).collect(),
        );
    }
    if !entry.has_trace() {
        return None;
    }

    let start = start_of_message(entries, at);
    let mut lines = message(entries, start);
    if start < at && lines[0].has(&GENERIC_ERRORS) {
        lines.extend(first_own_frame(entry));
    }
    Some(lines)
}

/// The error within a crash report of Erlang, or within an exception group of Python.
fn indented_error<'a>(entry: &Entry<'a>) -> Option<Vec<Line<'a>>> {
    const CLASSES: [&str; 3] = [" exception error: ", " exception exit: ", " exception throw: "];
    let mut lines = entry.lines().skip_while(|line| !line.has(&CLASSES));
    if let Some(first) = lines.next() {
        let rest = lines.take_while(|line| !line.is_frame() && !line.has(&["ancestors: "]));
        return Some([first].into_iter().chain(rest).take(MESSAGE_LINES_MAX).copied().collect());
    }

    let group = entry.lines().skip_while(|line| !line.has(&["+ Exception Group Traceback"]));
    let errors = group.filter(|line| {
        let text = line.body.trim_start().strip_prefix("| ");
        text.is_some_and(|text| !text.starts_with(' '))
    });
    errors.last().map(|line| vec![*line])
}

/// An error that follows its frames. The error that it wraps comes first, and so does the failed
/// statement if the error has no message.
fn below_traceback<'a>(entries: &[Entry<'a>], at: usize) -> Vec<Line<'a>> {
    let mut lines = Vec::new();
    if let [.., wrapped, link, _] = &entries[..at]
        && link.head.has(&["was the direct cause of"])
    {
        lines.push(wrapped.head);
    }
    if !entries[at].head.body.contains(' ') {
        lines.extend(entries[at - 1].lines().next_back());
    }
    lines.extend(message(entries, at));
    lines
}

/// The entry with the first line of the message above a stack trace.
fn start_of_message(entries: &[Entry<'_>], at: usize) -> usize {
    if at > 0 && announces_message(&entries[at - 1]) {
        return at - 1;
    }
    let is_start = |start: &usize| {
        let head = &entries[*start].head;
        let first_word = head.body.split([' ', ':']).next().unwrap_or_default();
        head.has(&HEADINGS) || has_fatal_level(head) || is_class(first_word)
    };
    let earlier = (0..at).rev().take_while(|earlier| !entries[*earlier].has_trace());
    [at].into_iter().chain(earlier).take(MESSAGE_LINES_MAX).find(is_start).unwrap_or(at)
}

/// The head of an entry, with the line that completes it.
fn message<'a>(entries: &[Entry<'a>], at: usize) -> Vec<Line<'a>> {
    let entry = &entries[at];
    let head = entry.head;
    let inner = entry.details.iter().rfind(|line| line.has(&[" what(): ", " [cause]: "]));
    let completion = if inner.is_some() {
        inner
    } else if head.body.ends_with(':') {
        entry.details.first().or(entries.get(at + 1).map(|next| &next.head))
    } else if head.has(&GENERIC_ERRORS) || is_class(head.body) {
        first_own_frame(entry)
    } else {
        None
    };
    [head].into_iter().chain(completion.copied()).collect()
}

/// The innermost frame outside the runtime.
fn first_own_frame<'e, 'a>(entry: &'e Entry<'a>) -> Option<&'e Line<'a>> {
    entry.frames().find(|frame| !frame.has(&["runtime/", "at java.", "node:"]))
}

/// Rust prints its message in the line below its heading.
fn announces_message(entry: &Entry<'_>) -> bool {
    entry.head.has(&HEADINGS) && entry.head.body.ends_with(':') && entry.details.is_empty()
}

fn is_class(word: &str) -> bool {
    word.ends_with("Error") || word.ends_with("Exception")
}

/// The library glog abbreviates the level, and appends the date: `F0115`.
fn has_fatal_level(line: &Line<'_>) -> bool {
    let first_word = line.body.split(' ').next().unwrap_or_default();
    let date = first_word.strip_prefix('F').unwrap_or_default();
    (date.len() >= 4 && date.bytes().all(|byte| byte.is_ascii_digit()))
        || line.has(&["FATAL", "PANIC", "Fatal ", "fatal: ", "\"fatal\"", "=fatal"])
}
