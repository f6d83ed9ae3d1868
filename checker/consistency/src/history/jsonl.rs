//! Histories as JSON: any [sequence](super::sequence) of events, or of arrays of events.
//!
//! ```text
//! {"index":0,"time":82150,"process":3,"type":"invoke","f":"cas","value":["k7",["old","new"]]}
//! ```
//! Fields may be in any order, unknown ones are ignored, and null is the nil of EDN.

use std::borrow::Cow;
use std::fmt;
use std::io::Read;

use serde::Deserialize;
use serde::de::{Deserializer, MapAccess, Visitor};
use serde_json::value::RawValue;

use super::event::{Arena, Datum, Event, Fields};
use super::number::{number, numbers};
use super::sequence::{Place, Sequence};
use super::window::{Window, valid_text};
use super::{ReadError, lines, plain};

/// Passes every event and its line number to `take`.
pub(super) fn read(
    window: &mut Window<impl Read>,
    mut take: impl FnMut(u64, &Event<'_>) -> Result<(), ReadError>,
) -> Result<(), ReadError> {
    if window.next_byte()? != Some(b'[') {
        return lines::read_json(window, take);
    }

    // Only a parser can find the end of an element of an array, so threads cannot share the file.
    let mut place = Place::Outside;
    let mut arena = Arena::new();
    loop {
        let is_end = !window.fill()?;
        let line = window.line();
        let text = valid_text(window.unread(), line)?;
        let mut sequence = Sequence { rest: text, line, place };
        arena.reset();
        take_events(&mut sequence, &arena, |line, event| take(line, &event))?;
        if is_end {
            return sequence.finish();
        }
        place = sequence.place;
        window.consume(text.len() - sequence.rest.len(), sequence.line - line);
    }
}

/// Passes each whole event of `sequence` and its line number to `take`.
#[inline(always)]
pub(super) fn take_events<'a>(
    sequence: &mut Sequence<'a>,
    arena: &'a Arena,
    mut take: impl FnMut(u64, Event<'a>) -> Result<(), ReadError>,
) -> Result<(), ReadError> {
    while sequence.advance()? {
        let line = sequence.line;
        if let Some((event, length)) = plain::json(arena, sequence.rest) {
            sequence.pass(length);
            take(line, event)?;
            continue;
        }
        let Some(object) = sequence.parse()? else { break };
        let event = fields(arena, object, NESTED_MAX).and_then(Event::of);
        take(line, event.map_err(|why| ReadError::malformed(line, why))?)?;
    }
    Ok(())
}

/// Parses an event in any valid spelling.
#[cfg(test)]
pub(super) fn any<'a>(arena: &'a Arena, text: &'a str) -> Result<Event<'a>, String> {
    Event::of(fields(arena, parse(text)?, NESTED_MAX)?)
}

/// Parses text that consists of one value.
pub(super) fn value<'a>(arena: &'a Arena, text: &'a str) -> Result<Datum<'a>, String> {
    datum(arena, parse(text)?, NESTED_MAX)
}

fn parse<'a, T: Deserialize<'a>>(text: &'a str) -> Result<T, String> {
    serde_json::from_str(text).map_err(|error| {
        // The parser counts lines within its input, which is one line.
        let error = error.to_string();
        error.replacen(" at line 1 column", ", at column", 1)
    })
}

/// The fields of an object as text. In a map of serde_json, the last of two fields with the same
/// name would win, and numbers would lose digits.
struct Object<'a>(Vec<(Text<'a>, &'a RawValue)>);

#[derive(Deserialize)]
struct Text<'a>(#[serde(borrow)] Cow<'a, str>);

impl<'de: 'a, 'a> Deserialize<'de> for Object<'a> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_map(ObjectVisitor)
    }
}

struct ObjectVisitor;

impl<'de> Visitor<'de> for ObjectVisitor {
    type Value = Object<'de>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Object<'de>, A::Error> {
        let mut fields = Vec::new();
        while let Some(field) = map.next_entry()? {
            fields.push(field);
        }
        Ok(Object(fields))
    }
}

/// Maximum nesting, so that a file cannot exhaust the stack.
const NESTED_MAX: usize = 64;

fn fields<'a>(
    arena: &'a Arena,
    Object(fields): Object<'a>,
    nested_max: usize,
) -> Result<Fields<'a>, String> {
    let field = |(name, value)| Ok([string(arena, name), datum(arena, value, nested_max)?]);
    let fields = fields.into_iter().map(field).collect::<Result<Vec<_>, String>>()?;
    Ok(arena.alloc_slice_copy(&fields))
}

fn string<'a>(arena: &'a Arena, Text(text): Text<'a>) -> Datum<'a> {
    Datum::String(match text {
        Cow::Borrowed(text) => text,
        Cow::Owned(text) => arena.alloc_str(&text),
    })
}

fn datum<'a>(arena: &'a Arena, json: &'a RawValue, nested_max: usize) -> Result<Datum<'a>, String> {
    let text = json.get();
    let Some(nested_max) = nested_max.checked_sub(1) else {
        return Err(format!("a value nested more than {NESTED_MAX} deep"));
    };
    match text.as_bytes()[0] {
        b'n' => Ok(Datum::Nil),
        b't' | b'f' => Ok(Datum::Other(text)),
        b'"' => parse(text).map(|text| string(arena, text)),
        b'[' if nested_max < NESTED_MAX - plain::NESTED_MAX && numbers(text, b',').is_some() => {
            Ok(Datum::Numbers(&text[1..text.len() - 1]))
        }
        b'[' => {
            let parts: Vec<&RawValue> = parse(text)?;
            let parts = parts.into_iter().map(|part| datum(arena, part, nested_max));
            let parts = parts.collect::<Result<Vec<_>, _>>()?;
            Ok(Datum::List(arena.alloc_slice_copy(&parts)))
        }
        b'{' => Datum::map(arena, fields(arena, parse(text)?, nested_max)?),
        _ => number(arena, text).ok_or_else(|| format!("{text} is out of range")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const CAS: &str = r#"{"index":0,"time":82150,"process":3,"type":"fail","f":"cas","value":["k7",["old","new"]],"error":["mismatch","seen"],"node":2}"#;

    const TRANSACTION: &str = r#"{"index":7,"type":"ok","process":3,"f":"txn","value":[["append","x",4],["r","x",[1,20,0,4]],["r",5,[]],["r",6,null]]}"#;

    #[test]
    fn lists_of_numbers_in_transactions_are_kept_as_text() {
        let arena = Arena::new();
        let event = any(&arena, TRANSACTION).expect("it is an event");
        let steps = r#"[["append" "x" 4] ["r" "x" [1 20 0 4]] ["r" 5 []] ["r" 6 nil]]"#;
        assert_eq!(event.value.to_string(), steps);
        for list in ["[01]", "[1,,2]", "[,1]", "[1,]", "[-1]", "[1 ]", "[1.5]", "[[1]]", "[1"] {
            assert_eq!(numbers(list, b','), None, "{list}");
        }
    }

    #[test]
    fn process_may_be_a_whole_number_with_a_point() {
        let process = |number: &str| {
            let line = format!(r#"{{"process":{number},"type":"ok","f":"read"}}"#);
            any(&Arena::new(), &line).map(|event| event.process)
        };
        assert_eq!(process("7.0"), process("7"));
        assert!(process("7.5").is_err() && process("-7.0").is_err());
    }

    #[test]
    #[ignore = "slow"]
    fn errors_describe_the_problem() {
        let why = |text: &str| any(&Arena::new(), text).expect_err("it is wrong");
        assert_eq!(
            why(r#"{"process":1,"type":"done","f":"read"}"#),
            "type is \"done\"; expected invoke, ok, fail or info"
        );
        assert_eq!(
            why(r#"{"process":-1,"type":"ok","f":"read"}"#),
            "process is -1; expected a number from 0, or nemesis"
        );
        assert_eq!(
            why(r#"{"process":null,"type":"ok","f":"read"}"#),
            "process is nil; expected a number from 0, or nemesis"
        );
        assert!(why(&CAS[..50]).starts_with("EOF while parsing"));
        assert_eq!(why(&CAS.replacen("index", "f", 1)), "the field f appears twice");
        assert_eq!(
            why("[3, \"ok\", \"read\"]"),
            "invalid type: sequence, expected an object, at column 0"
        );
        let deep = CAS.replace("\"seen\"", &("[".repeat(100_000) + &"]".repeat(100_000)));
        assert_eq!(why(&deep), "a value nested more than 64 deep");
    }

    #[test]
    fn equal_values_are_equal_in_any_spelling() {
        let value = |text: &str| {
            let line = format!(r#"{{"process":0,"type":"ok","f":"write","value":{text}}}"#);
            any(&Arena::new(), &line).expect("it is right").value.to_string()
        };
        assert_eq!(value(r#"{"a": 1, "b": [2]}"#), value(r#"{"b":[2],"a":1}"#));
        assert_eq!(value("\"\\u0061\""), value("\"a\""));
        assert_ne!(value("1"), value("\"1\""));
        assert_ne!(value("null"), value("\"nil\""));
        assert_eq!(value("18446744073709551617"), "18446744073709551617");
        assert_eq!(value("0.1234567890123456789"), "0.1234567890123456789");
    }
}
