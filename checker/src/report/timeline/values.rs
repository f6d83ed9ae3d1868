//! Finds the values of the counterexample in messages, writes and logs.
//!
//! A value is found only as plain text, of at least three characters.

use memchr::memmem::Finder;
use serde_json::Value as Json;

use super::{Kind, Row, Timeline};
use crate::report::contents::{Contents, invoked_in};
use crate::report::operations::OperationTexts;
use crate::storage::Error;

/// The most values that are followed.
const VALUES_MAX: usize = 4;

/// A shorter value would be found in all kinds of bytes.
const VALUE_BYTES_MIN: usize = 3;

/// The numbers after these keys of Maelstrom are ids of messages.
const KEYS_OF_IDS: [&[u8]; 2] = [br#""msg_id":"#, br#""in_reply_to":"#];

impl Timeline {
    pub(super) fn mark_values(&mut self, contents: &Contents<'_>) -> Result<(), Error> {
        self.values =
            of_counterexample(contents).map_err(|error| Error::io(&contents.history, error))?;
        // The messages of Maelstrom are JSON, in which even a short number has its borders.
        if contents.test.target.maelstrom().is_none() {
            self.values.retain(|value| value.len() >= VALUE_BYTES_MIN);
        }
        self.values.truncate(VALUES_MAX);

        for (bit, value) in self.values.iter().enumerate() {
            let finder = Finder::new(value);
            for row in &mut self.rows {
                let bytes = if row.kind == Kind::Log { row.text.as_bytes() } else { &row.payload };
                row.values |= u8::from(find(&finder, bytes).is_some()) << bit;
            }
        }
        Ok(())
    }

    /// The position in the payload of the first of the values with these `bits`.
    pub(super) fn position_of_value(&self, row: &Row, bits: u8) -> Option<usize> {
        let value = self.values.get((row.values & bits).trailing_zeros() as usize)?;
        find(&Finder::new(value), &row.payload)
    }
}

/// The values that the operations of the first violation have written, those of the contradiction first.
fn of_counterexample(contents: &Contents<'_>) -> std::io::Result<Vec<String>> {
    let Some(violation) = contents.violations.first() else { return Ok(Vec::new()) };
    let mut operations = Vec::from_iter(violation.rows.iter().rev());
    operations.sort_by_key(|operation| (!operation.is_conflicting, !operation.is_offending));

    let mut texts = OperationTexts::of(&contents.history)?;
    let mut values = Vec::new();
    for operation in operations {
        let Some(at) = operation.line.and_then(|line| invoked_in(line, &contents.spans)) else {
            continue;
        };
        let (invoked, completed) = texts.events(&contents.spans[at])?;
        let argument = &invoked["value"];
        if invoked["f"] == "txn" {
            // Each step has its function, its key and its value.
            for step in argument.as_array().into_iter().flatten() {
                add_leaves(&step[2], &mut values);
            }
        } else {
            add_leaves(argument.get(1).unwrap_or(argument), &mut values);
        }

        // A read of a whole set or list would add all that was ever written.
        let result = &completed["value"][1];
        if operation.is_offending && argument.is_array() && !result.is_array() {
            add_leaves(result, &mut values);
        }
    }
    Ok(values)
}

/// Adds the last ones first, because a compare-and-set ends with its new value.
fn add_leaves(json: &Json, values: &mut Vec<String>) {
    let value = match json {
        Json::String(text) => text.clone(),
        Json::Number(number) => number.to_string(),
        Json::Array(elements) => {
            return elements.iter().rev().for_each(|element| add_leaves(element, values));
        }
        _ => return,
    };
    if !value.is_empty() && !values.contains(&value) {
        values.push(value);
    }
}

/// The first position of a value that is not a part of a longer number.
fn find(value: &Finder<'_>, bytes: &[u8]) -> Option<usize> {
    value.find_iter(bytes).find(|at| {
        let (before, rest) = bytes.split_at(*at);
        let after = &rest[value.needle().len()..];
        let is_continued = matches!(after, [b'0'..=b'9', ..] | [b'.', b'0'..=b'9', ..]);
        let is_continuation = matches!(before, [.., b'0'..=b'9'] | [.., b'0'..=b'9', b'.']);
        let is_name = before.ends_with(b"\"n")
            || KEYS_OF_IDS.iter().any(|key| before.trim_ascii_end().ends_with(key));
        !is_continued && !is_continuation && !is_name
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn value_is_not_found_inside_another_number() {
        let position = |value, bytes: &[u8]| find(&Finder::new(value), bytes);
        assert_eq!(position("8.17", b"18.17 8.171 10.8.17 8.17.1 \x048.17."), Some(28));
        assert_eq!(position("7", br#"{"msg_id": 7,"dest":"n7","message":17}"#), None);
    }
}
