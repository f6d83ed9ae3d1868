//! Histories as EDN: one collection of maps, or a sequence of maps.
//!
//! ```text
//! [{:process 0, :type :invoke, :f :cas, :value [1 2]}   ; comments
//!  #jepsen.history.Op{:index 1, :process 0, :type :ok, :f :cas, :value [1 2], :time 82150}]
//! ```
//! This module handles only the outermost collection, so that a file need not fit into memory;
//! `reader` reads each map in it.
//!
//! Clojure's `#"regex"`, `#'var` and `#<object>` are accepted.

use std::io::Read;

use memchr::{memchr, memchr_iter};

use super::error::{ReadError, start};
use super::event::{Arena, Datum, Event, Fields};
use super::plain;
use super::window::{Window, valid_text};

mod reader;

use reader::{Reader, Wrong, is_space};

/// Passes every event and its line number to `take`.
pub(super) fn read(
    window: &mut Window<impl Read>,
    mut take: impl FnMut(u64, &Event<'_>) -> Result<(), ReadError>,
) -> Result<(), ReadError> {
    let mut outermost = Outermost::None;
    let mut is_end = false;
    let mut arena = Arena::new();
    loop {
        arena.reset();
        let line = window.line();
        let text = valid_text(window.unread(), line)?;
        let mut forms = Forms { rest: text, line, is_end, arena: &arena };
        loop {
            if !matches!(outermost, Outermost::Closed) {
                forms.take_plain(&mut take)?;
            }
            let Some((line, fields)) = forms.next(&mut outermost)? else { break };
            take(line, &Event::of(fields).map_err(|why| ReadError::malformed(line, why))?)?;
        }
        let (consumed, lines) = (text.len() - forms.rest.len(), forms.line - line);
        window.consume(consumed, lines);
        if is_end {
            break;
        }
        is_end = !window.fill()?;
    }
    if !window.unread().is_empty() {
        return Err(ReadError::malformed(window.line(), "the file ends within a character"));
    }
    match outermost {
        Outermost::Open { line, closed_by } => {
            let why = format!("the collection that starts here has no {closed_by:?}");
            Err(ReadError::malformed(line, why))
        }
        Outermost::None | Outermost::Closed => Ok(()),
    }
}

/// The collection that contains all events, if there is one.
enum Outermost {
    None,
    Open { line: u64, closed_by: char },
    Closed,
}

/// Returns the events in a part of a file, one after another.
struct Forms<'a> {
    /// The unread text.
    rest: &'a str,
    /// The line number of the start of `rest`.
    line: u64,
    /// Whether the file ends with `rest`.
    is_end: bool,
    arena: &'a Arena,
}

impl<'a> Forms<'a> {
    /// Passes the next events to `take`, as long as they have the usual form.
    fn take_plain(
        &mut self,
        mut take: impl FnMut(u64, &Event<'_>) -> Result<(), ReadError>,
    ) -> Result<(), ReadError> {
        loop {
            while let [byte @ (b' ' | b'\r' | b'\n'), ..] = self.rest.as_bytes() {
                self.line += u64::from(*byte == b'\n');
                self.rest = &self.rest[1..];
            }
            let Some((event, length)) = plain::edn(self.arena, self.rest) else { return Ok(()) };
            take(self.line, &event)?;
            self.rest = &self.rest[length..];
        }
    }

    /// The line number and the fields of the next event. `None` if there is none, or only a part of
    /// one.
    fn next(&mut self, outermost: &mut Outermost) -> Result<Option<(u64, Fields<'a>)>, ReadError> {
        loop {
            self.skip(self.rest.len() - self.rest.trim_start_matches(is_space).len());
            let Some(first) = self.rest.chars().next() else { return Ok(None) };
            match (first, &*outermost) {
                (';', _) => match memchr(b'\n', self.rest.as_bytes()) {
                    Some(end) => self.skip(end + 1),
                    None if self.is_end => self.skip(self.rest.len()),
                    None => return Ok(None),
                },
                ('[' | '(', Outermost::None) => {
                    let closed_by = if first == '[' { ']' } else { ')' };
                    *outermost = Outermost::Open { line: self.line, closed_by };
                    self.skip(1);
                }
                (_, Outermost::Open { closed_by, .. }) if first == *closed_by => {
                    *outermost = Outermost::Closed;
                    self.skip(1);
                }
                (_, Outermost::Closed) => {
                    return Err(self.wrong(format!("expected nothing more, found {first:?}")));
                }
                ('#', _) if self.rest.starts_with("#_") => {
                    let discard = |reader: &mut Reader<'a>| {
                        reader.rest = &reader.rest[2..];
                        reader.value()
                    };
                    if self.read(discard)?.is_none() {
                        return Ok(None);
                    }
                }
                ('{' | '#', _) => {
                    let line = self.line;
                    return Ok(self.read(Reader::record)?.map(|fields| (line, fields)));
                }
                _ => {
                    let why = format!("expected a map of :process, :type, ..., found {first:?}");
                    return Err(self.wrong(why));
                }
            }
        }
    }

    /// Reads the next value with `read`. `None` if the value may continue after the end of `rest`.
    fn read<T>(
        &mut self,
        read: impl FnOnce(&mut Reader<'a>) -> Result<T, Wrong>,
    ) -> Result<Option<T>, ReadError> {
        let mut reader = Reader { rest: self.rest, arena: self.arena };
        let result = read(&mut reader);
        let left = result.as_ref().map_or_else(|wrong| wrong.left, |_| reader.rest.len());
        if left == 0 && !self.is_end {
            return Ok(None);
        }
        self.skip(self.rest.len() - left);
        result.map(Some).map_err(|Wrong { why, .. }| self.wrong(why))
    }

    fn wrong(&self, why: String) -> ReadError {
        ReadError::malformed(self.line, why)
    }

    fn skip(&mut self, count: usize) {
        let (passed, rest) = self.rest.split_at(count);
        self.line += memchr_iter(b'\n', passed.as_bytes()).count() as u64;
        self.rest = rest;
    }
}

/// Parses the event at the start of `text`, in any valid spelling. Also returns its length.
#[cfg(test)]
pub(super) fn any<'a>(arena: &'a Arena, text: &'a str) -> Option<(Event<'a>, usize)> {
    let mut reader = Reader { rest: text, arena };
    let event = Event::of(reader.record().ok()?).ok()?;
    Some((event, text.len() - reader.rest.len()))
}

/// Parses text that consists of one value.
pub(super) fn value<'a>(arena: &'a Arena, text: &'a str) -> Result<Datum<'a>, String> {
    match first_value(arena, text)? {
        (value, "") => Ok(value),
        (_, rest) => Err(format!("expected nothing after a value, found {:?}", start(rest))),
    }
}

/// Parses the value at the start of `text`. Returns it with the rest.
pub(super) fn first_value<'a>(
    arena: &'a Arena,
    text: &'a str,
) -> Result<(Datum<'a>, &'a str), String> {
    let mut reader = Reader { rest: text, arena };
    let value = reader.value().map_err(|Wrong { why, .. }| format!("{:?}: {why}", start(text)))?;
    Ok((value, reader.rest.trim_start_matches(is_space)))
}
