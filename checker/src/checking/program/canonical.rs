//! One spelling for equal values of JSON, so that texts can be compared.
//!
//! `serde_json::Value` would round large numbers, and so make different states equal.

use std::collections::BTreeMap;

use serde_json::Value as Json;
use serde_json::value::RawValue;

/// Maximum nesting, so that a model cannot exhaust the stack.
const NESTED_MAX: usize = 128;

/// Whether `2.0` equals `2`.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Numbers {
    /// They differ: a model gets its state back as it wrote it.
    AsWritten,
    /// They are equal: the model and the history may come from different languages.
    ByValue,
}

/// Returns `json` without spaces and needless escapes, and with the fields of each object sorted.
pub(super) fn canonical(json: &RawValue, numbers: Numbers) -> serde_json::Result<String> {
    let mut text = String::with_capacity(json.get().len());
    write(json.get(), numbers, NESTED_MAX, &mut text)?;
    Ok(text)
}

fn write(
    json: &str,
    numbers: Numbers,
    nested_max: usize,
    text: &mut String,
) -> serde_json::Result<()> {
    let Some(nested_max) = nested_max.checked_sub(1) else {
        return Err(serde::de::Error::custom(format!("it is nested more than {NESTED_MAX} deep")));
    };
    match json.as_bytes()[0] {
        b'{' => {
            let fields: BTreeMap<String, &RawValue> = serde_json::from_str(json)?;
            text.push('{');
            for (index, (name, value)) in fields.into_iter().enumerate() {
                text.push_str(if index > 0 { "," } else { "" });
                text.push_str(&serde_json::to_string(&name)?);
                text.push(':');
                write(value.get(), numbers, nested_max, text)?;
            }
            text.push('}');
        }
        b'[' => {
            let parts: Vec<&RawValue> = serde_json::from_str(json)?;
            text.push('[');
            for (index, part) in parts.into_iter().enumerate() {
                text.push_str(if index > 0 { "," } else { "" });
                write(part.get(), numbers, nested_max, text)?;
            }
            text.push(']');
        }
        b'"' if json.contains('\\') => *text += &serde_json::from_str::<Json>(json)?.to_string(),
        b'-' | b'0'..=b'9' if numbers == Numbers::ByValue && json.contains(['.', 'e', 'E']) => {
            match json.parse::<f64>() {
                Ok(number) if number.is_finite() => *text += &(number + 0.0).to_string(),
                _ => text.push_str(json),
            }
        }
        _ => text.push_str(json),
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn spelled(json: &str, numbers: Numbers) -> String {
        canonical(serde_json::from_str(json).expect("it is JSON"), numbers).expect("it is flat")
    }

    #[test]
    fn equal_values_have_one_spelling_and_numbers_keep_their_digits() {
        let json = r#"{"b": [2.0, 1e3, -0.0], "a": "\u00e4\n", "c": 18446744073709551617}"#;
        let expected = r#"{"a":"ä\n","b":[2,1000,0],"c":18446744073709551617}"#;
        assert_eq!(spelled(json, Numbers::ByValue), expected);
        assert_eq!(spelled(json, Numbers::AsWritten), expected.replace("2,1000,0", "2.0,1e3,-0.0"));
    }
}
