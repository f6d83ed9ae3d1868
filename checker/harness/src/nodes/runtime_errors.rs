//! Finds the lines of one error among the entries of a log, as the runtimes of languages print them.
//!
//! Most runtimes print an error above indented frames, so that rule needs no knowledge of the language.
//! `checker/tests/crashes` has the output of real crashes.

use super::log_entries::{Entry, Line};
use super::log_words::words_of;

/// The most lines of one message.
const MESSAGE_LINES_MAX: usize = 6;

/// Parts of the lines with which runtimes report an error that the program has not handled.
pub(super) const HEADINGS: [&str; 8] = [
    "panic: ",
    "fatal error: ",
    " panicked at ",
    "Exception in thread ",
    "terminate called ",
    "terminating due to uncaught ",
    "terminating in do_boot\"",
    "Sanitizer: ",
];

/// Parts of errors whose words are the same for many bugs, so that only their place distinguishes them.
const GENERIC_ERRORS: [&str; 4] =
    ["runtime error: ", "NullPointerException", "OutOfBoundsException", "[ERR_ASSERTION]"];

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
pub(super) fn message<'a>(entries: &[Entry<'a>], at: usize) -> Vec<Line<'a>> {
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

/// What distinguishes the error in an entry from others with the same [`message`].
pub(super) fn further_lines<'a>(entries: &[Entry<'a>], at: usize) -> Vec<Line<'a>> {
    const CHECKS: [&str; 4] = ["at java.", "Preconditions.", "Assert.", "Validate."];
    let entry = &entries[at];
    let mut lines = Vec::new();
    // The chain of a Rust error ends with its root.
    if entry.head.body == "Caused by:" {
        lines.extend(entry.details.iter().take(MESSAGE_LINES_MAX));
    }
    if entry.head.body.rsplit(' ').next().is_some_and(is_class) {
        lines.extend(entry.frames().find(|frame| !frame.has(&CHECKS)));
    }
    // The failed statement, if the error has only a number.
    if at > 0 && entries[at - 1].precedes_error() && words_of(entry.head.body).len() == 1 {
        lines.extend(entries[at - 1].lines().next_back());
    }
    let next = entries.get(at + 1).map(|next| next.head);
    lines.extend(next.filter(|next| next.has(&["DETAIL: "])));
    lines
}

/// The innermost frame outside the runtime.
fn first_own_frame<'e, 'a>(entry: &'e Entry<'a>) -> Option<&'e Line<'a>> {
    entry.frames().find(|frame| !frame.has(&["runtime/", "at java.", "node:"]))
}

/// Rust prints its message in the line below its heading.
pub(super) fn announces_message(entry: &Entry<'_>) -> bool {
    entry.head.has(&HEADINGS) && entry.head.body.ends_with(':') && entry.details.is_empty()
}

fn is_class(word: &str) -> bool {
    word.ends_with("Error") || word.ends_with("Exception")
}

/// The library glog abbreviates the level, and appends the date: `F0115`.
pub(super) fn has_fatal_level(line: &Line<'_>) -> bool {
    let first_word = line.body.split(' ').next().unwrap_or_default();
    let date = first_word.strip_prefix('F').unwrap_or_default();
    (date.len() >= 4 && date.bytes().all(|byte| byte.is_ascii_digit()))
        || line.has(&["FATAL", "PANIC", "Fatal ", "fatal: ", "\"fatal\"", "=fatal"])
}
