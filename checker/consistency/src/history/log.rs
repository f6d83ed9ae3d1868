//! Histories in the logs of Jepsen and Maelstrom. An event is a message of `jepsen.util` or
//! `jepsen.print`, spelled as in [`text`].
//!
//! ```text
//! INFO  jepsen.util - 3  :info  :cas  :timed-out
//! INFO [2026-11-22 10:00:00,123] jepsen worker 3 - jepsen.util 3  :fail  :cas  [1 2]
//! 2026-11-22 10:00:00,123{GMT}  INFO  [jepsen worker 3] jepsen.print: 3  :ok  :read  nil
//! {"logger_name": "jepsen.util", "message": "3\t:ok\t:read\tnil"}
//! ```
//! A worker logs an invocation before it sends it, and a completion after it has arrived. So the
//! order of the lines is sound, and the dates, which are coarse and may jump, are not used.
//!
//! Any other text may stand between the events. It is skipped, unless it looks like the remains of
//! an event, or shows that a second test follows.
//!
//! The input may also be the output of `lein`, have colours, or come from `--logging-json`. A
//! truncated or damaged event, the events of a second test, and a log without events are errors.

use std::io::Read;

use super::ReadError;
use super::event::{Arena, Event, Process};
use super::lines::{self, Found};
use super::text::{self, word};
use super::window::{Line, Window};

/// The loggers of events: the first up to Jepsen 0.3.11, the second since.
const LOGGERS: [&str; 2] = ["jepsen.util", "jepsen.print"];

/// The starts of the messages that Jepsen logs only before or after all events of a test.
const BOUNDARIES: [&str; 7] = [
    "Test version",
    "Command line",
    "Running test",
    "Relative time begins now",
    "Run complete",
    "Analyzing",
    "Analysis complete",
];

/// What a crash or a rotation leaves in place of lines.
const HOLE: &str = "\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0";

/// Maximum number of words before the logger: date, level, thread, and the prefix of a CI system.
const HEAD_WORDS_MAX: usize = 16;

/// Passes every event and its line number to `take`. Fails if there are only other lines.
pub(super) fn read(
    window: &mut Window<impl Read>,
    mut take: impl FnMut(u64, &Event<'_>) -> Result<(), ReadError>,
) -> Result<(), ReadError> {
    let mut log = Log::default();
    let mut arena = Arena::new();
    lines::read_mixed(window, event, |found| match found {
        Found::Event(line, event) => log.admit(line, event).and_then(|()| take(line, event)),
        Found::Other(line) => {
            arena.reset();
            match text::despite_encoding(&arena, &line, event)? {
                Some(event) => {
                    log.admit(line.number, &event).and_then(|()| take(line.number, &event))
                }
                None => log.skip(&arena, &line),
            }
        }
    })?;
    if log.latest_event.is_none() && log.latest_other > 0 {
        let why = "the log ends without any event of jepsen.util or jepsen.print; if the test ran, \
                   check its history.edn";
        return Err(ReadError::malformed(log.latest_other, why));
    }
    Ok(())
}

/// Whether `text` is a line of a log, with a level and a logger, or with an event.
pub(super) fn is_log_line(text: &str) -> bool {
    let arena = Arena::new();
    entry(&arena, text).is_some_and(|entry| entry.has_level || entry.event().is_some())
}

/// What the lines so far mean for the next ones. All fields are line numbers.
#[derive(Default)]
struct Log {
    latest_event: Option<u64>,
    latest_other: u64,
    /// The first of the [`BOUNDARIES`] after an event.
    end: Option<u64>,
    /// The first event without a logger. The analysis of old versions repeats events like this.
    bare_event: Option<u64>,
}

impl Log {
    /// Fails if no event may follow the lines so far.
    fn admit(&mut self, line: u64, event: &Event<'_>) -> Result<(), ReadError> {
        if let Some(end) = self.end.filter(|_| event.process != Process::Nemesis) {
            let why = format!(
                "an event of a second test, as line {end} shows; split the log there, or check the \
                 directory of each test"
            );
            return Err(ReadError::malformed(line, why));
        }
        if let Some(bare) = self.bare_event.filter(|_| self.end.is_none()) {
            return Err(ReadError::malformed(bare, WITHOUT_LOGGER));
        }
        self.latest_event = Some(line);
        Ok(())
    }

    /// Notes a line that is no event. Fails if it may have been one.
    fn skip(&mut self, arena: &Arena, line: &Line<'_>) -> Result<(), ReadError> {
        self.latest_other = line.number;
        let text = String::from_utf8_lossy(line.bytes);
        let text = uncoloured(arena, text.trim_ascii());
        if text.contains(HOLE) {
            let why = "a run of zero bytes, where a part of the log is lost; check history.edn";
            return Err(ReadError::malformed(line.number, why));
        }
        let entry = entry(arena, text);
        let is_damaged = match &entry {
            Some(entry) if LOGGERS.contains(&entry.logger) => text::is_damaged(entry.untimed()),
            _ => LOGGERS.iter().any(|logger| text.contains(logger)) && text::contains_event(text),
        };
        if is_damaged || is_cut(text) {
            let shown = entry.map(|entry| entry.message).filter(|message| !message.is_empty());
            return Err(text::damaged(line.number, shown.unwrap_or(text)));
        }
        match entry.filter(|entry| entry.has_level || entry.logger == "jepsen.core") {
            Some(entry) if entry.is_boundary() && self.latest_event.is_some() => {
                self.end.get_or_insert(line.number);
            }
            None if text::contains_event(text) || text::is_tail_of_event(text) => {
                if self.latest_event == Some(line.number - 1) {
                    return Err(ReadError::malformed(line.number, WITHOUT_LOGGER));
                }
                self.bare_event.get_or_insert(line.number);
            }
            _ => {}
        }
        Ok(())
    }
}

const WITHOUT_LOGGER: &str = "an event without its logger, among events that have one; repair the line, or check history.edn";

/// The first line of a message.
struct Entry<'a> {
    has_level: bool,
    logger: &'a str,
    message: &'a str,
}

impl<'a> Entry<'a> {
    /// The text of the event, if this is one.
    fn event(&self) -> Option<&'a str> {
        let message = self.untimed();
        (LOGGERS.contains(&self.logger) && text::is_event(message)).then_some(message)
    }

    fn untimed(&self) -> &'a str {
        // Some forks of Jepsen put the time first, as `[ 2327886777 ]`.
        let timed = self.message.strip_prefix('[').and_then(|rest| rest.split_once(']'));
        let timed = timed.filter(|(time, _)| time.trim().parse::<u64>().is_ok());
        timed.map_or(self.message, |(_, rest)| rest.trim_start())
    }

    fn is_boundary(&self) -> bool {
        matches!(self.logger, "jepsen.core" | "jepsen.util")
            && BOUNDARIES.iter().any(|boundary| self.message.starts_with(boundary))
    }
}

/// Parses a line. `None` if it is no event.
fn event<'a>(arena: &'a Arena, line: &'a str) -> Result<Option<Event<'a>>, String> {
    let message = entry(arena, line).and_then(|entry| entry.event());
    message.map(|message| text::event(arena, message)).transpose()
}

/// Finds the logger of a line: the first name with a dot, apart from those of threads, and of
/// anything before the level. Users can configure the pattern, so no more is assumed.
fn entry<'a>(arena: &'a Arena, line: &'a str) -> Option<Entry<'a>> {
    let mut rest = uncoloured(arena, line);
    if rest.starts_with('{') {
        return json_entry(arena, rest);
    }
    let mut has_level = false;
    for _ in 0..HEAD_WORDS_MAX {
        if has_level && let Some((inside, after)) = bracketed(rest) {
            // After a date, the thread ends with a dash.
            let is_date = inside.starts_with(|c: char| c.is_ascii_digit());
            let after_thread = after.split_once(" - ").filter(|_| is_date);
            let after_thread = after_thread.filter(|(thread, _)| !thread.contains("jepsen."));
            rest = after_thread.map_or(after, |(_, rest)| rest).trim_start();
            continue;
        }
        let (first, after) = word(rest);
        let name = first.trim_matches(['[', ']', ':']);
        if LOGGERS.contains(&name) || name == "jepsen.core" || has_level && is_logger(name) {
            let message = match word(after) {
                ("-" | ":", message) => message,
                _ => after,
            };
            return Some(Entry { has_level, logger: name, message });
        }
        // Output without a line break may precede the level.
        has_level |= name.ends_with("INFO") || matches!(name, "TRACE" | "DEBUG" | "WARN" | "ERROR");
        // A string, as in the value of an event in EDN, may quote a line.
        if after.is_empty() || first.contains('"') {
            break;
        }
        rest = after;
    }
    None
}

/// Reads a line that Jepsen writes with `--logging-json`.
fn json_entry<'a>(arena: &'a Arena, line: &str) -> Option<Entry<'a>> {
    if !line.contains("\"logger_name\"") {
        return None;
    }
    let fields: serde_json::Value = serde_json::from_str(line).ok()?;
    let field = |name: &str| Some(&*arena.alloc_str(fields.get(name)?.as_str()?));
    Some(Entry { has_level: true, logger: field("logger_name")?, message: field("message")? })
}

/// Splits `[INSIDE]AFTER`.
fn bracketed(text: &str) -> Option<(&str, &str)> {
    text.strip_prefix('[')?.split_once(']').filter(|(inside, _)| !LOGGERS.contains(inside))
}

fn is_logger(name: &str) -> bool {
    name.starts_with(|c: char| c.is_ascii_lowercase())
        && name.contains('.')
        && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b".-_$".contains(&byte))
}

/// Removes the escape sequences of a terminal, except from strings, where they belong to a value.
fn uncoloured<'a>(arena: &'a Arena, line: &'a str) -> &'a str {
    if !line.contains('\x1b') {
        return line;
    }
    let mut plain = String::with_capacity(line.len());
    let (mut is_quoted, mut is_escaped) = (false, false);
    let mut chars = line.chars();
    while let Some(c) = chars.next() {
        if c == '\x1b' && !is_quoted && chars.as_str().starts_with('[') {
            chars.by_ref().skip(1).find(|c| ('@'..='~').contains(c));
            continue;
        }
        is_quoted ^= c == '"' && !is_escaped;
        is_escaped = c == '\\' && !is_escaped;
        plain.push(c);
    }
    arena.alloc_str(plain.trim_ascii())
}

/// Whether `text` is the start of the line of an event in one of Jepsen's own patterns, and ends
/// before the message.
fn is_cut(text: &str) -> bool {
    const HEADS: [(&str, &str); 5] = [
        ("INFO ", " -"),
        ("INFO [0-0-0 0:0:0,0] jepsen worker 0 - ", ""),
        ("INFO [jepsen worker 0] ", ":"),
        ("0-0-0 0:0:0,0 INFO [jepsen worker 0] ", ":"),
        ("0-0-0 0:0:0,0{GMT} INFO [jepsen worker 0] ", ":"),
    ];
    if text.starts_with("{\"@timestamp\"") {
        return !text.ends_with('}');
    }
    if !(4..100).contains(&text.len()) || !text.starts_with(['I', '2']) {
        return false;
    }
    // Each number becomes 0, and each gap one space.
    let shape = text.bytes().map(|byte| match byte {
        b'0'..=b'9' => b'0',
        b'\t' => b' ',
        other => other,
    });
    let mut shape: Vec<u8> = shape.collect();
    shape.dedup_by(|next, last| next == last && matches!(last, b'0' | b' '));
    let starts = |(before, after): (&str, &str), logger: &str| {
        shape.iter().copied().eq(before
            .bytes()
            .chain(logger.bytes())
            .chain(after.bytes())
            .take(shape.len()))
    };
    shape.len() > 1 && HEADS.iter().any(|head| LOGGERS.iter().any(|logger| starts(*head, logger)))
}
