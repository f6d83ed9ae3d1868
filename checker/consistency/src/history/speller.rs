//! Spells the data of any format as JSON, with the fields of each object sorted.

use core::fmt::NumBuffer;
use std::ops::Range;

use hashbrown::HashMap;

use super::event::{Arena, Datum, Fields};
use super::maps::fields_of;
use super::{Value, Values, edn};

/// Maximum size of the spellings that are kept, in bytes.
const KNOWN_BYTES_MAX: usize = 4 << 20;

#[derive(Default)]
pub(super) struct Speller {
    /// The JSON that is being written.
    pub text: String,
    /// The JSON of recent maps and sets, by their spelling. To convert one, it must be parsed again.
    known: HashMap<String, String>,
    known_bytes: usize,
}

pub(super) fn json(datum: Datum<'_>) -> String {
    let mut speller = Speller::default();
    speller.write(datum);
    speller.text
}

impl Speller {
    /// Replaces the text by an object with those `fields` whose JSON `is_wanted`. Returns their places.
    pub(super) fn object(
        &mut self,
        fields: Fields<'_>,
        is_wanted: impl Fn(&str) -> bool,
    ) -> Vec<Range<usize>> {
        self.text.clear();
        self.write_object(fields, is_wanted)
    }

    pub(super) fn intern(&self, values: &mut Values) -> Value {
        values.intern(self.text.as_bytes())
    }

    /// Sets become lists. Keywords, and other values that JSON lacks, become strings.
    pub(super) fn write(&mut self, datum: Datum<'_>) {
        match datum {
            Datum::Nil => self.text.push_str("null"),
            Datum::Int(number) => self.text.push_str(number.format_into(&mut NumBuffer::new())),
            Datum::String(text) => self.write_string(text),
            Datum::Symbol(name) => self.write_string(name.strip_prefix(':').unwrap_or(name)),
            Datum::List(parts) => self.write_list(parts),
            Datum::Numbers(numbers) => self.text += &format!("[{}]", numbers.replace(' ', ",")),
            Datum::Other(spelling) if let Some(json) = self.known.get(spelling) => {
                self.text.push_str(json);
            }
            Datum::Other(spelling) => {
                let start = self.text.len();
                self.write_other(spelling);
                self.remember(spelling, start);
            }
        }
    }

    fn write_other(&mut self, spelling: &str) {
        let arena = &Arena::new();
        if let Some(fields) = fields_of(arena, Datum::Other(spelling)) {
            self.write_object(fields, |_| true);
        } else if let Some(set) = spelling.strip_prefix("#{").and_then(|set| set.strip_suffix('}'))
            && let Ok(Datum::List(parts)) = edn::value(arena, arena.alloc_str(&format!("[{set}]")))
        {
            // The spelling of a set is sorted as text, with 10 before 9.
            let mut parts = parts.to_vec();
            parts.sort_by_key(
                |part| if let Datum::Int(number) = part { Some(*number) } else { None },
            );
            self.write_list(&parts);
        } else if serde_json::from_str::<serde::de::IgnoredAny>(spelling).is_ok() {
            self.text.push_str(spelling);
        } else {
            self.write_string(spelling);
        }
    }

    fn write_object(
        &mut self,
        fields: Fields<'_>,
        is_wanted: impl Fn(&str) -> bool,
    ) -> Vec<Range<usize>> {
        let mut sorted = Vec::from_iter(fields.iter().map(|&[key, datum]| (key.map_key(), datum)));
        sorted.sort_by(|one, other| one.0.cmp(&other.0));
        let mut places = Vec::with_capacity(sorted.len());
        self.text.push('{');
        for (name, datum) in sorted {
            let end = self.text.len();
            self.text.push_str(if places.is_empty() { "" } else { "," });
            let start = self.text.len();
            self.write_string(&name);
            self.text.push(':');
            self.write(datum);
            if is_wanted(&self.text[start..]) {
                places.push(start..self.text.len());
            } else {
                self.text.truncate(end);
            }
        }
        self.text.push('}');
        places
    }

    fn write_list(&mut self, parts: &[Datum<'_>]) {
        self.text.push('[');
        for (index, &part) in parts.iter().enumerate() {
            self.text.push_str(if index > 0 { "," } else { "" });
            self.write(part);
        }
        self.text.push(']');
    }

    fn write_string(&mut self, text: &str) {
        super::event::write_quoted(&mut self.text, text).expect("a string takes any text");
    }

    /// Keeps the text from `start` on as the JSON of `spelling`.
    fn remember(&mut self, spelling: &str, start: usize) {
        if self.known_bytes > KNOWN_BYTES_MAX {
            self.known.clear();
            self.known_bytes = 0;
        }
        self.known_bytes += 2 * spelling.len() + 128;
        self.known.insert(spelling.to_string(), self.text[start..].to_string());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_value_of_edn_has_a_form_in_json() {
        let arena = Arena::new();
        let text =
            r#"{:b #{10 9} "a" [:x nil true 1.5 [[1 2]] "\"" 1/2], 3 {:c 18446744073709551617}}"#;
        let expected = r#"{"3":{"c":18446744073709551617},"a":["x",null,true,1.5,[[1,2]],"\"","1/2"],"b":[9,10]}"#;
        assert_eq!(json(edn::value(&arena, text).expect("it is EDN")), expected);
    }
}
