//! Reads EDN values from text. Source: github.com/edn-format/edn, and the extensions that Clojure
//! prints: fractions, `##NaN`, addresses, regular expressions, vars and `#<objects>`.
//!
//! This is not a library, because the existing ones convert numbers to 64 bits or floats. Then
//! different values would be equal, and an invalid history could seem valid.

use std::fmt;

use crate::history::error::start;
use crate::history::event::{Arena, Datum, Fields};
use crate::history::number::{number, numbers};

/// Reads one value after another.
pub(super) struct Reader<'a> {
    /// The unread text.
    pub rest: &'a str,
    /// Memory for lists, and for texts that differ from the file.
    pub arena: &'a Arena,
}

/// A syntax error.
#[derive(PartialEq, Debug)]
pub(super) struct Wrong {
    /// Number of bytes after the error. Zero means that more text may complete the value.
    pub left: usize,
    pub why: String,
}

/// Maximum nesting, so that a file cannot exhaust the stack.
const NESTED_MAX: usize = 64;

impl<'a> Reader<'a> {
    /// Reads the next value.
    pub(super) fn value(&mut self) -> Result<Datum<'a>, Wrong> {
        self.nested(NESTED_MAX)
    }

    /// Reads the next value, which must be a map or a record, and returns its fields.
    pub(super) fn record(&mut self) -> Result<Fields<'a>, Wrong> {
        self.skip_space(NESTED_MAX)?;
        while self.rest.starts_with('#') && !self.rest.starts_with("#{") {
            self.tag()?;
            self.skip_space(NESTED_MAX)?;
        }
        match self.rest.chars().next() {
            Some('{') => self.fields(NESTED_MAX),
            Some(first) => {
                self.wrong(format_args!("expected a map of :process, :type, ..., found {first:?}"))
            }
            None => self.ended(),
        }
    }

    fn nested(&mut self, more: usize) -> Result<Datum<'a>, Wrong> {
        match self.next(more)? {
            Some(datum) => Ok(datum),
            None => self.wrong("expected a value before the end of a collection"),
        }
    }

    /// Reads the next value in a collection. `None` at the end of the collection.
    /// `more`: number of levels of nesting that may follow.
    fn next(&mut self, more: usize) -> Result<Option<Datum<'a>>, Wrong> {
        let Some(more) = more.checked_sub(1) else {
            return self.wrong(format_args!("a value nested more than {NESTED_MAX} deep"));
        };
        self.skip_space(more)?;
        let Some(first) = self.rest.chars().next() else { return self.ended() };
        Ok(Some(match first {
            ']' | ')' | '}' => return Ok(None),
            // As in JSON, a list of integers in a list of lists is kept as text.
            '[' if more < NESTED_MAX - 2
                && let Some((list, rest)) = numbers(self.rest, b' ') =>
            {
                self.rest = rest;
                list
            }
            // Vectors and lists with equal parts are equal in Clojure.
            '[' => Datum::List(self.parts("[", ']', more)?),
            '(' => Datum::List(self.parts("(", ')', more)?),
            '{' => {
                let fields = self.fields(more)?;
                Datum::map(self.arena, fields).or_else(|why| self.wrong(why))?
            }
            '"' => self.string()?,
            '\\' => self.character()?,
            '#' if self.rest.starts_with("#{") => {
                let parts = self.parts("#{", '}', more)?;
                let mut parts: Vec<String> = parts.iter().map(Datum::to_string).collect();
                parts.sort_unstable();
                self.other(&format!("#{{{}}}", parts.join(" ")))
            }
            '#' if self.rest.starts_with("#\"") => {
                self.rest = &self.rest[1..];
                let pattern = self.quoted()?;
                self.other(&format!("#{}", Datum::String(pattern)))
            }
            '#' if self.rest.starts_with("#<") => self.object()?,
            '#' => match self.tag()? {
                var if var.starts_with("#'") => Datum::Other(var),
                number @ ("##Inf" | "##-Inf" | "##NaN") => Datum::Other(number),
                tag => {
                    let tagged = format!("{tag} {}", self.nested(more)?);
                    self.other(&tagged)
                }
            },
            _ => self.word()?,
        }))
    }

    /// Skips white space, comments and discarded values.
    fn skip_space(&mut self, more: usize) -> Result<(), Wrong> {
        loop {
            self.rest = self.rest.trim_start_matches(is_space);
            if let Some(comment) = self.rest.strip_prefix(';') {
                self.rest = comment.find('\n').map_or("", |end| &comment[end..]);
            } else if let Some(discarded) = self.rest.strip_prefix("#_") {
                self.rest = discarded;
                self.nested(more)?;
            } else {
                return Ok(());
            }
        }
    }

    fn parts(
        &mut self,
        opened_by: &str,
        closed_by: char,
        more: usize,
    ) -> Result<&'a [Datum<'a>], Wrong> {
        self.rest = &self.rest[opened_by.len()..];
        let mut parts = bumpalo::collections::Vec::new_in(self.arena);
        while let Some(part) = self.next(more)? {
            parts.push(part);
        }
        match self.rest.strip_prefix(closed_by) {
            Some(rest) => self.rest = rest,
            None => {
                return self.wrong(format_args!("expected {closed_by:?} to close {opened_by:?}"));
            }
        }
        Ok(parts.into_bump_slice())
    }

    fn fields(&mut self, more: usize) -> Result<Fields<'a>, Wrong> {
        match self.parts("{", '}', more)?.as_chunks() {
            (fields, []) => Ok(fields),
            (_, [name, ..]) => self.wrong(format_args!("a map without a value for {name}")),
        }
    }

    /// Reads an object as old versions of Clojure print it: `#<Class text>`.
    fn object(&mut self) -> Result<Datum<'a>, Wrong> {
        let mut depth = 0;
        let is_end = |c: char| {
            depth += i64::from(c == '<') - i64::from(c == '>');
            c == '>' && depth == 0 || c == '\n'
        };
        let Some(end) = self.rest.find(is_end) else { return self.ended() };
        match self.rest[end..].starts_with('>') {
            true => Ok(Datum::Other(self.cut(end + 1))),
            false => self.wrong("expected '>' to close \"#<\""),
        }
    }

    /// Reads text in quotes, and returns it with its escapes.
    fn quoted(&mut self) -> Result<&'a str, Wrong> {
        let mut is_escaped = false;
        let is_end = |c: char| {
            let is_end = c == '"' && !is_escaped;
            is_escaped = c == '\\' && !is_escaped;
            is_end
        };
        let Some(end) = self.rest[1..].find(is_end) else { return self.ended() };
        let text = &self.rest[1..=end];
        self.rest = &self.rest[end + 2..];
        Ok(text)
    }

    fn string(&mut self) -> Result<Datum<'a>, Wrong> {
        let text = self.quoted()?;
        if !text.contains('\\') {
            return Ok(Datum::String(text));
        }
        match unescaped(text) {
            Some(text) => Ok(Datum::String(self.arena.alloc_str(&text))),
            None => self.wrong("a string with an unknown escape"),
        }
    }

    fn character(&mut self) -> Result<Datum<'a>, Wrong> {
        const NAMES: [(&str, char); 6] = [
            ("newline", '\n'),
            ("return", '\r'),
            ("space", ' '),
            ("tab", '\t'),
            ("formfeed", '\u{c}'),
            ("backspace", '\u{8}'),
        ];
        let mut chars = self.rest[1..].chars();
        let Some(first) = chars.next() else { return self.ended() };
        let length = 1 + first.len_utf8() + token(chars.as_str()).len();
        let spelling = &self.cut(length)[1..];
        let code = spelling.strip_prefix('u').filter(|code| code.len() == 4);
        let code = code.and_then(|code| char::from_u32(u32::from_str_radix(code, 16).ok()?));
        let named = NAMES.iter().find(|(name, named)| *name == spelling || Some(*named) == code);
        let is_one = spelling.len() == first.len_utf8() && !first.is_whitespace();
        Ok(match (named, code) {
            (Some((name, _)), _) => self.other(&format!("\\{name}")),
            (None, Some(code)) => self.other(&format!("\\{code}")),
            (None, None) if is_one => self.other(&format!("\\{first}")),
            (None, None) => return self.wrong(format_args!("\\{spelling} is not a character")),
        })
    }

    /// Reads a tag, which starts with `#`.
    fn tag(&mut self) -> Result<&'a str, Wrong> {
        let tag = self.cut(1 + token(&self.rest[1..]).len());
        match tag.len() {
            1 => self.wrong("expected a tag after #"),
            _ => Ok(tag),
        }
    }

    fn word(&mut self) -> Result<Datum<'a>, Wrong> {
        let word = self.cut(token(self.rest).len());
        let unsigned = word.strip_prefix(['+', '-']).unwrap_or(word);
        Ok(match word {
            "nil" => Datum::Nil,
            "true" | "false" => Datum::Other(word),
            ":" => {
                return self
                    .wrong("a colon alone; JSON needs one object per line, as `jq -c` writes it");
            }
            _ if unsigned.starts_with(|c: char| c.is_ascii_digit()) => {
                match number(self.arena, word) {
                    Some(number) => number,
                    None => return self.wrong(format_args!("{} is not a number", start(word))),
                }
            }
            _ => Datum::Symbol(word),
        })
    }

    fn other(&self, spelling: &str) -> Datum<'a> {
        Datum::Other(self.arena.alloc_str(spelling))
    }

    /// Reads the next `length` bytes.
    fn cut(&mut self, length: usize) -> &'a str {
        let (first, rest) = self.rest.split_at(length);
        self.rest = rest;
        first
    }

    fn wrong<T>(&self, why: impl fmt::Display) -> Result<T, Wrong> {
        Err(Wrong { left: self.rest.len(), why: why.to_string() })
    }

    fn ended<T>(&self) -> Result<T, Wrong> {
        Err(Wrong { left: 0, why: String::from("the file ends within a value") })
    }
}

pub(super) fn is_space(c: char) -> bool {
    c == ',' || c.is_whitespace()
}

/// The word at the start of `text`.
fn token(text: &str) -> &str {
    let is_end =
        |c| matches!(c, '"' | '\\' | ';' | '(' | ')' | '[' | ']' | '{' | '}') || is_space(c);
    &text[..text.find(is_end).unwrap_or(text.len())]
}

/// Replaces escapes, which are those of JSON. Unlike in JSON, control characters need no escape.
/// `None` if an escape is unknown.
fn unescaped(text: &str) -> Option<String> {
    let is_control = |c: char| c < ' ';
    let mut unescaped = String::with_capacity(text.len());
    for part in text.split_inclusive(is_control) {
        let json = part.trim_end_matches(is_control);
        unescaped += &serde_json::from_str::<String>(&format!("\"{json}\"")).ok()?;
        unescaped += &part[json.len()..];
    }
    Some(unescaped)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Result<(String, &str), Wrong> {
        let arena = Arena::new();
        let mut reader = Reader { rest: text, arena: &arena };
        let spelling = reader.value()?.to_string();
        Ok((spelling, &text[text.len() - reader.rest.len()..]))
    }

    #[test]
    fn equal_values_have_one_spelling() {
        for (text, spelling) in [
            ("[1 (2, 3)] x", "[1 [2 3]]"),
            ("#{:b #{2 1} \"a\"}", "#{\"a\" #{1 2} :b}"),
            ("{:b 1.50, :a nil}", "{:a nil, :b 1.5}"),
            ("#a/b #_ ignored #_#_ 1 2 {}", "#a/b {}"),
            ("; a comment\n ##NaN", "##NaN"),
            ("\"\\u00e9 \\ud83d\\ude00 \\\\\n\\\"\"", "\"é 😀 \\\\\\n\\\"\""),
            ("[\\a \\[ \\space]", "[\\a \\[ \\space]"),
            ("[\\u0061 \\u005b \\u0020 \\u]", "[\\a \\[ \\space \\u]"),
            ("[-x +1 - :a:b a.b/c']", "[-x 1 - :a:b a.b/c']"),
        ] {
            assert_eq!(read(text).expect("it is EDN").0, spelling, "{text}");
        }
    }

    #[test]
    fn more_text_may_complete_a_value_that_is_cut_off() {
        let text = "{:a [1.5e3 \"q\\\"\\u00e9\" #{\\newline} ; c\n #_ b #t/x \"é\"]}";
        read(text).expect("it is EDN");
        for end in (0..text.len()).filter(|end| text.is_char_boundary(*end)) {
            assert_eq!(read(&text[..end]).expect_err("it is cut off").left, 0, "{}", &text[..end]);
        }
    }

    #[test]
    fn text_that_is_not_edn_is_an_error_where_it_shows() {
        for (text, rest, why) in [
            ("[1 2) 3", ") 3", "expected ']' to close \"[\""),
            ("} 3", "} 3", "expected a value before the end of a collection"),
            ("{:a 1 :b} 3", " 3", "a map without a value for :b"),
            ("{:a 1 :a 2} 3", " 3", "a map in which :a appears twice"),
            ("007 3", " 3", "007 is not a number"),
            ("\"\\q\" 3", " 3", "a string with an unknown escape"),
            ("\\ab 3", " 3", "\\ab is not a character"),
            ("# 3", " 3", "expected a tag after #"),
            (
                "{\"f\": \"read\"}",
                " \"read\"}",
                "a colon alone; JSON needs one object per line, as `jq -c` writes it",
            ),
        ] {
            let wrong = Wrong { left: rest.len(), why: why.to_string() };
            assert_eq!(read(text), Err(wrong), "{text}");
        }
        let deep = "[".repeat(100_000);
        assert!(read(&deep).expect_err("too deep").why.contains("nested more than 64 deep"));
    }
}
