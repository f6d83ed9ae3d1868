//! Histories as text: Jepsen's history.txt.
//!
//! ```text
//! # A comment.
//! 3  :invoke  :cas  [1 2]
//! 3  :info    :cas  [1 2]  ERROR: the server closed the connection
//!   Hint: it may have been restarted
//! ```
//! An event is process, type, f and value in EDN, separated by tabs or spaces. A completion may
//! have an error, which Jepsen prints as it is, with its line breaks. So a line that is no event
//! continues an error or a fault, if one precedes it and the line has no trace of an event.
//!
//! Comments after `#` or `;` are skipped. Any other line is an error.

use std::io::Read;

use super::error::start;
use super::event::{Arena, Datum, Event, Kind, Process, function_of};
use super::lines::{self, Found, Parse};
use super::window::{Line, Window};
use super::{ReadError, edn};

/// Passes every event and its line number to `take`.
pub(super) fn read(
    window: &mut Window<impl Read>,
    mut take: impl FnMut(u64, &Event<'_>) -> Result<(), ReadError>,
) -> Result<(), ReadError> {
    let parse: Parse = |arena, line| is_event(line).then(|| event(arena, line)).transpose();
    let mut arena = Arena::new();
    let mut may_continue = false;
    lines::read_mixed(window, parse, |found| {
        let line = match found {
            Found::Event(line, event) => {
                may_continue = ends_in_prose(event);
                return take(line, event);
            }
            Found::Other(line) => line,
        };
        arena.reset();
        if let Some(event) = despite_encoding(&arena, &line, parse)? {
            may_continue = ends_in_prose(&event);
            return take(line.number, &event);
        }
        let text = String::from_utf8_lossy(line.bytes);
        // A number alone may be part of a list that is printed with an indent.
        let is_number = text.starts_with(' ') && text.trim().parse::<u64>().is_ok();
        match text.trim_ascii() {
            text if text.is_empty() || is_comment(text) => Ok(()),
            text if may_continue && (is_number || !is_damaged(text)) => Ok(()),
            text => Err(damaged(line.number, text)),
        }
    })
}

pub(super) fn is_comment(text: &str) -> bool {
    text.starts_with(['#', ';'])
}

/// Whether `text` starts like an event, with a process and a type.
pub(super) fn is_event(text: &str) -> bool {
    let (process, rest) = word(text);
    let (kind, rest) = word(rest);
    if is_process(process) {
        return is_kind_name(kind.trim_matches([':', '"']));
    }
    // A map in an error may have a line such as `{:type :info :f :read`.
    is_kind(kind) && rest.starts_with(':') && !process.ends_with(":type") && !is_comment(process)
}

/// Whether `text`, which is no event, may be what remains of one.
pub(super) fn is_damaged(text: &str) -> bool {
    let (first, rest) = word(text);
    let is_head = is_process(first)
        && (rest.is_empty() || rest.starts_with(':') || text[first.len()..].starts_with('\t'));
    is_head || is_tail_of_event(text) || contains_event(text)
}

/// Whether `text` is an event that has lost its start.
pub(super) fn is_tail_of_event(text: &str) -> bool {
    text.split('\t').skip(1).any(is_kind) || text.starts_with(':') && text.contains("\t:")
}

/// Whether an event of a client starts anywhere in `text`.
pub(super) fn contains_event(text: &str) -> bool {
    let mut words =
        std::iter::successors(Some(word(text)), |(_, rest)| (!rest.is_empty()).then(|| word(rest)));
    words.any(|(process, rest)| {
        let (kind, function) = word(rest);
        // Only before a tab may the process be the end of another word, as of the node `:n1`.
        let is_whole = is_process(process) || rest[kind.len()..].starts_with('\t');
        is_whole
            && process.ends_with(|c: char| c.is_ascii_digit())
            && is_kind(kind)
            && function.starts_with(':')
    })
}

/// The error for a line that should be an event.
pub(super) fn damaged(line: u64, text: &str) -> ReadError {
    ReadError::malformed(line, format!("{EXPECTED}, found {:?}", start(text)))
}

const EXPECTED: &str = r#"expected process, type, f and value, as in "3\t:ok\t:read\tnil""#;

/// Parses a line that is not UTF-8, as errors may quote any bytes. `None` if it is UTF-8, or no
/// event. Fails if the bytes are in a value, since different values would then become equal.
pub(super) fn despite_encoding<'a>(
    arena: &'a Arena,
    line: &Line<'_>,
    parse: Parse,
) -> Result<Option<Event<'a>>, ReadError> {
    let Err(error) = line.text() else { return Ok(None) };
    let text = arena.alloc_str(String::from_utf8_lossy(line.bytes).trim_ascii());
    let is_intact = |event: &Event<'_>| {
        let value = format!("{:?} {} {}", event.process, event.function, event.value);
        event.process == Process::Nemesis || !value.contains(char::REPLACEMENT_CHARACTER)
    };
    parse(arena, text).ok().filter(|event| event.as_ref().is_none_or(is_intact)).ok_or(error)
}

/// Whether the event ends in text that may have further lines.
fn ends_in_prose(event: &Event<'_>) -> bool {
    let is_prose = |last: Datum<'_>| match last {
        Datum::Nil => false,
        Datum::Symbol(word) => !word.starts_with(':'),
        _ => true,
    };
    match (event.process, event.value) {
        (Process::Nemesis, Datum::Other(text)) => {
            edn::value(&Arena::new(), text).map_or(true, is_prose)
        }
        _ => is_prose(event.error),
    }
}

fn is_process(word: &str) -> bool {
    let is_number = !word.is_empty() && word.bytes().all(|byte| byte.is_ascii_digit());
    is_number || word.trim_matches([':', '"']) == "nemesis"
}

fn is_kind(word: &str) -> bool {
    word.strip_prefix(':').is_some_and(is_kind_name)
}

fn is_kind_name(name: &str) -> bool {
    matches!(name, "invoke" | "ok" | "fail" | "info")
}

/// Parses an event, which consists of process, type, f, value and an optional error.
pub(super) fn event<'a>(arena: &'a Arena, text: &'a str) -> Result<Event<'a>, String> {
    let (process, rest) = word(text);
    let (kind, rest) = word(rest);
    let (function, rest) = word(rest);
    if rest.is_empty() {
        return Err(String::from(EXPECTED));
    }
    let process = Process::of(edn::value(arena, process)?)?;
    let kind = Kind::of(edn::value(arena, kind)?)?;
    let function = function_of(edn::value(arena, function)?, process)?;
    // Errors and events of the nemesis are plain text, and only sometimes EDN.
    let plain = Datum::Other;
    let (value, error) = match (process, kind) {
        (Process::Nemesis, _) => (plain(rest), Datum::Nil),
        (_, Kind::Invoke) => (edn::value(arena, rest)?, Datum::Nil),
        // Clojure prints an exception on several lines.
        (_, Kind::Fail | Kind::Info) if rest == "#error {" => (Datum::Nil, plain(rest)),
        (_, Kind::Ok | Kind::Fail | Kind::Info) => match edn::first_value(arena, rest)? {
            (value, "") => (value, Datum::Nil),
            // After only a space, the text may be a part of the result.
            (_, error) if kind == Kind::Ok && !is_column(rest, error) => {
                (edn::value(arena, rest)?, Datum::Nil)
            }
            (value, error) => (value, edn::value(arena, error).unwrap_or_else(|_| plain(error))),
        },
    };
    let last = if process == Process::Nemesis { value } else { error };
    if let Datum::Other(last) = last
        && contains_event(last)
        && edn::value(arena, last).is_err()
    {
        return Err(String::from("two events in one line; repair it, or check history.edn"));
    }
    let (key, node) = (Datum::Nil, Datum::Nil);
    Ok(Event { process, kind, function, key, value, error, time: None, index: None, node })
}

/// Whether `last`, the end of `text`, follows a tab or several spaces.
fn is_column(text: &str, last: &str) -> bool {
    let before = &text[..text.len() - last.len()];
    before.ends_with('\t') || before.ends_with("  ") || before.ends_with("\t ")
}

/// Splits `text` into its first word and the rest.
pub(super) fn word(text: &str) -> (&str, &str) {
    let (word, rest) = text.split_once(char::is_whitespace).unwrap_or((text, ""));
    (word, rest.trim_start())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn line_without_a_value_is_an_error() {
        let arena = Arena::new();
        assert!(event(&arena, "3\t:ok\t:write\t4").is_ok());
        let why = r#"expected process, type, f and value, as in "3\t:ok\t:read\tnil""#;
        assert_eq!(event(&arena, "3\t:ok\t:write"), Err(why.to_string()));
    }

    #[test]
    fn errors_and_faults_need_not_be_edn() {
        let arena = Arena::new();
        let timeout =
            event(&arena, "3 :info :cas [1 2] indeterminate: Command timed out)").expect("fine");
        assert_eq!(timeout.value.to_string(), "[1 2]");
        assert_eq!(timeout.error.to_string(), "indeterminate: Command timed out)");
        let fault = event(&arena, ":nemesis :info :start Cut off {:n1 #{:n2").expect("fine");
        assert_eq!(fault.process, Process::Nemesis);
        let refused =
            event(&arena, "3 :fail :write 4 [Errno 111] Connection refused").expect("fine");
        assert_eq!(refused.error.to_string(), "[Errno 111] Connection refused");
        let mismatch = event(&arena, "3 :fail :cas [1 2] [:mismatch 3]").expect("fine");
        assert_eq!(mismatch.error.to_string(), "[:mismatch 3]");
    }
}
