//! Reads JSON as SDKs write it: with numbers that JSON lacks, and with text that is not Unicode.

use serde_json::Value as Json;

/// Such a number becomes `null`, and half of a surrogate pair becomes the replacement character.
pub(super) fn parse(text: &str) -> serde_json::Result<Json> {
    serde_json::from_str(text).or_else(|_| serde_json::from_str(&repair(text)))
}

fn repair(mut rest: &str) -> String {
    let mut repaired = String::new();
    let mut is_in_string = false;
    while let Some(first) = rest.chars().next() {
        let (token, later) = rest.split_at(token_bytes(rest, first, is_in_string));
        rest = later;
        is_in_string ^= token == "\"";
        if is_in_string
            && (first.is_control()
                || (token.len() == 6 && code_unit(token).is_some_and(is_surrogate)))
        {
            repaired.push(char::REPLACEMENT_CHARACTER);
        } else if !is_in_string && token.parse::<f64>().is_ok_and(|number| !number.is_finite()) {
            repaired += "null";
        } else {
            repaired += token;
        }
    }
    repaired
}

/// The length of the escape, the word or the character at the start of `text`.
fn token_bytes(text: &str, first: char, is_in_string: bool) -> usize {
    let is_of_word = |c: char| c.is_ascii_alphanumeric() || "+-.".contains(c);
    match code_unit(text) {
        Some(0xd800..0xdc00) if matches!(code_unit(&text[6..]), Some(0xdc00..0xe000)) => 12,
        Some(_) => 6,
        None if first == '\\' => text.chars().take(2).map(char::len_utf8).sum(),
        None if !is_in_string && is_of_word(first) => {
            text.find(|c| !is_of_word(c)).unwrap_or(text.len())
        }
        None => first.len_utf8(),
    }
}

/// The value of the `\uXXXX` at the start of `text`.
fn code_unit(text: &str) -> Option<u16> {
    u16::from_str_radix(text.strip_prefix("\\u")?.get(..4)?, 16).ok()
}

fn is_surrogate(unit: u16) -> bool {
    (0xd800..0xe000).contains(&unit)
}

#[cfg(test)]
mod tests {
    #[test]
    fn odd_values_are_replaced_and_all_others_stay() {
        let text =
            r#"[inf, -nan, -Infinity, 1e999, 1.5, "NaN \" inf \\udcff", "\udcff \ud83d\ude00"]"#;
        let expected = serde_json::json!([
            null,
            null,
            null,
            null,
            1.5,
            "NaN \" inf \\udcff",
            "\u{fffd} \u{1f600}"
        ]);
        assert_eq!(super::parse(text).expect("it is repaired"), expected);
    }
}
