//! Finds the objects in a sequence of JSON values, however it is indented. An array stands for its
//! elements.

use memchr::{memchr_iter, memrchr_iter};
use serde::Deserialize;

use super::ReadError;

/// A position in a sequence.
pub(super) struct Sequence<'a> {
    /// The unread text.
    pub rest: &'a str,
    /// The line number of the start of `rest`.
    pub line: u64,
    pub place: Place,
}

/// What the text before a position has left open.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Place {
    Outside,
    StartOfArray,
    AfterElement,
    AfterComma,
}

impl<'a> Sequence<'a> {
    /// Moves to the start of the next object. Returns false at the end of the text.
    #[inline]
    pub(super) fn advance(&mut self) -> Result<bool, ReadError> {
        loop {
            let mut length = 1;
            match (self.rest.as_bytes(), self.place) {
                ([], _) => return Ok(false),
                ([b'\n', ..], _) => self.line += 1,
                ([b' ' | b'\t' | b'\r', ..], _) => {}
                // Files that were joined have a byte order mark at the start of each.
                ([0xef, 0xbb, 0xbf, ..], _) => length = 3,
                ([b'[', ..], Place::Outside) => self.place = Place::StartOfArray,
                ([b']', ..], Place::StartOfArray | Place::AfterElement) => {
                    self.place = Place::Outside;
                }
                ([b',', ..], Place::AfterElement) => self.place = Place::AfterComma,
                (_, Place::AfterElement) => {
                    let why = "expected a comma or the end of the array after an event";
                    return Err(ReadError::malformed(self.line, why));
                }
                _ => return Ok(true),
            }
            self.rest = &self.rest[length..];
        }
    }

    /// Reads the value at the position. `None` if the text ends within it.
    pub(super) fn parse<T: Deserialize<'a>>(&mut self) -> Result<Option<T>, ReadError> {
        let mut values = serde_json::Deserializer::from_str(self.rest).into_iter();
        match values.next() {
            Some(Ok(value)) => {
                let length = values.byte_offset();
                self.line += memchr_iter(b'\n', &self.rest.as_bytes()[..length]).count() as u64;
                self.pass(length);
                Ok(Some(value))
            }
            Some(Err(error)) if !error.is_eof() => Err(self.located(&error)),
            _ => Ok(None),
        }
    }

    /// Moves past a value of `length` bytes, whose line breaks are counted.
    #[inline]
    pub(super) fn pass(&mut self, length: usize) {
        self.rest = &self.rest[length..];
        if self.place != Place::Outside {
            self.place = Place::AfterElement;
        }
    }

    /// Fails unless the sequence is complete at this position.
    pub(super) fn finish(&self) -> Result<(), ReadError> {
        let why = match self.place {
            Place::Outside if self.rest.is_empty() => return Ok(()),
            Place::Outside => "this event has no end; complete it, or remove it",
            _ => "the file ends within an array",
        };
        Err(ReadError::malformed(self.line, why))
    }

    /// The parser counts lines and columns from the start of the value.
    fn located(&self, error: &serde_json::Error) -> ReadError {
        let text = error.to_string();
        let why = text.rsplit_once(" at line").map_or(&*text, |(why, _)| why);
        let place = match error.line() as u64 {
            ..=1 => format!("at column {}", error.column()),
            line => format!("in line {}", self.line + line - 1),
        };
        ReadError::malformed(self.line, format!("{why}, {place}"))
    }
}

/// The length of the start of `text` up to the last line break that is outside all values.
pub(super) fn whole_values(text: &[u8]) -> Option<usize> {
    // Within a value, a comma or another closing bracket follows a closing bracket.
    let is_outside = |&end: &usize| {
        matches!(text[..end].trim_ascii_end(), [.., b'}' | b']'])
            && !matches!(text[end..].trim_ascii_start(), [] | [b',' | b'}' | b']', ..])
    };
    let mut line_ends = memrchr_iter(b'\n', text).map(|at| at + 1);
    // Testing each of many empty lines would take quadratic time.
    let starts_text = |&end: &usize| {
        let line = text[end..].split(|byte| *byte == b'\n').next().unwrap_or_default();
        !line.trim_ascii().is_empty()
    };
    line_ends.find(|end| starts_text(end) && is_outside(end))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_is_cut_only_between_values() {
        for (whole, rest) in [
            ("{}\n", "{}\n"),
            ("[{}]\r\n\n", " {\n\"a\": [\n{}\n,\n{}\n]\n}\n"),
            ("{}\n", "\u{feff}{\"a\": \"}\""),
        ] {
            assert_eq!(whole_values(format!("{whole}{rest}").as_bytes()), Some(whole.len()));
        }
        assert_eq!(whole_values(b"[{},\n{}\n]\n"), None);
    }
}
