//! Parses one line in the format of Antithesis' SDKs.

use serde::{Deserialize, Serialize};
use serde_json::Value as Json;

/// The most characters that are kept of an id, a message or a place, and of the details.
const TEXT_CHARS_MAX: usize = 300;
const DETAILS_CHARS_MAX: usize = 1_000;

/// An assertion in the code of a node, a client or a command.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Assertion {
    /// Distinguishes it from other assertions; usually its message.
    pub id: String,
    /// The sentence that its author has written.
    pub message: String,
    /// What it demands.
    pub kind: AssertionKind,
    /// The file and the line, as in `node.py:7`; empty if they are unknown.
    pub place: String,
}

/// What an assertion demands.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum AssertionKind {
    /// Its condition is never false, and some run reaches it.
    Always,
    /// Its condition is never false.
    AlwaysOrUnreachable,
    /// Its condition is true in some run.
    Sometimes,
    /// Some run reaches it.
    Reachable,
    /// No run reaches it.
    Unreachable,
}

/// What a line states about its assertion.
#[derive(PartialEq, Eq, Debug)]
pub(super) enum Evaluation {
    /// Only that it exists.
    Declared,
    Passed,
    /// With its details as JSON; empty if it has none.
    Failed(String),
}

/// The fields that the checker reads. The defaults keep a line short enough for `echo`.
#[derive(Deserialize)]
struct Fields {
    id: Option<String>,
    message: Option<String>,
    #[serde(default)]
    assert_type: AssertType,
    hit: Option<bool>,
    must_hit: Option<bool>,
    condition: Option<bool>,
    #[serde(default)]
    details: Json,
    #[serde(default)]
    location: Json,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "lowercase")]
enum AssertType {
    #[default]
    Always,
    Sometimes,
    Reachability,
}

/// Returns `None` for a blank line, and for another event than an assertion. Fails with the mistake.
/// `may_be_cut_off`: whether to ignore a line that lacks only its end.
pub(super) fn parse(
    line: &[u8],
    may_be_cut_off: bool,
) -> Result<Option<(Assertion, Evaluation)>, String> {
    let text = String::from_utf8_lossy(line);
    // A file has zeros where another process has emptied it.
    let text = text.trim_matches(|c: char| c.is_whitespace() || ['\0', '\u{feff}'].contains(&c));
    if text.is_empty() {
        return Ok(None);
    }
    let event = match parse_json(text) {
        Ok(event) => event,
        Err(error) if error.is_eof() && may_be_cut_off => return Ok(None),
        Err(_) => return Err(format!("it is not JSON: {}", cut(text, 80))),
    };
    let Some(fields) = event.get("antithesis_assert") else {
        if event.get("condition").is_some() && event.get("message").is_some() {
            return Err(String::from("its fields must be inside \"antithesis_assert\""));
        }
        return Ok(None);
    };

    let fields = Fields::deserialize(fields).map_err(|error| cut(&error.to_string(), 200))?;
    let message = fields.message.as_ref().or(fields.id.as_ref()).ok_or("it has no \"message\"")?;
    let assertion = Assertion {
        id: cut(fields.id.as_ref().unwrap_or(message), TEXT_CHARS_MAX),
        message: cut(message, TEXT_CHARS_MAX),
        kind: fields.kind(),
        place: cut(&fields.place(), TEXT_CHARS_MAX),
    };
    Ok(Some((assertion, fields.evaluation()?)))
}

/// As in `sorted (always in node.py:7)`.
impl std::fmt::Display for Assertion {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} ({}", self.message, self.kind.name())?;
        if !self.place.is_empty() {
            write!(f, " in {}", self.place)?;
        }
        f.write_str(")")
    }
}

impl AssertionKind {
    /// Its name in the manual and in JSON.
    pub fn name(self) -> &'static str {
        match self {
            AssertionKind::Always => "always",
            AssertionKind::AlwaysOrUnreachable => "always-or-unreachable",
            AssertionKind::Sometimes => "sometimes",
            AssertionKind::Reachable => "reachable",
            AssertionKind::Unreachable => "unreachable",
        }
    }

    /// Whether the assertion should pass in some run.
    pub fn must_be_reached(self) -> bool {
        !matches!(self, AssertionKind::AlwaysOrUnreachable | AssertionKind::Unreachable)
    }
}

impl Fields {
    fn kind(&self) -> AssertionKind {
        match (&self.assert_type, self.must_hit.unwrap_or(true)) {
            (AssertType::Always, true) => AssertionKind::Always,
            (AssertType::Always, false) => AssertionKind::AlwaysOrUnreachable,
            (AssertType::Sometimes, _) => AssertionKind::Sometimes,
            (AssertType::Reachability, true) => AssertionKind::Reachable,
            (AssertType::Reachability, false) => AssertionKind::Unreachable,
        }
    }

    fn evaluation(&self) -> Result<Evaluation, &'static str> {
        // A declaration has a false condition.
        if self.hit == Some(false) {
            return Ok(Evaluation::Declared);
        }
        let failed = || Evaluation::Failed(self.details());
        Ok(match (self.kind(), self.condition) {
            (AssertionKind::Unreachable, _) => failed(),
            (AssertionKind::Reachable, _) | (_, Some(true)) => Evaluation::Passed,
            (AssertionKind::Sometimes, Some(false)) => Evaluation::Declared,
            (_, Some(false)) => failed(),
            (_, None) => return Err("it has no \"condition\""),
        })
    }

    fn details(&self) -> String {
        let is_empty = self.details.as_object().is_some_and(|fields| fields.is_empty());
        if self.details.is_null() || is_empty {
            return String::new();
        }
        cut(&self.details.to_string(), DETAILS_CHARS_MAX)
    }

    fn place(&self) -> String {
        let file = self.location["file"].as_str().unwrap_or_default();
        match self.location["begin_line"].as_u64() {
            Some(line) if line > 0 && !file.is_empty() => format!("{file}:{line}"),
            _ => file.to_string(),
        }
    }
}

/// Also accepts the words that Python writes for numbers which JSON lacks.
fn parse_json(text: &str) -> serde_json::Result<Json> {
    serde_json::from_str(text).or_else(|_| {
        let words = ["-Infinity", "Infinity", "NaN"];
        serde_json::from_str(
            &words.iter().fold(text.to_string(), |text, word| text.replace(word, "null")),
        )
    })
}

/// The start of a text, on one line.
fn cut(text: &str, chars_max: usize) -> String {
    let start: String = text.chars().take(chars_max).collect();
    let end = if start.len() < text.len() { "…" } else { "" };
    start.replace(char::is_control, " ") + end
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse_fields(fields: &str) -> Result<Option<(Assertion, Evaluation)>, String> {
        parse(format!(r#"{{"antithesis_assert":{{"message":"m",{fields}}}}}"#).as_bytes(), true)
    }

    #[test]
    fn only_a_false_always_and_a_reached_unreachable_fail() {
        use Evaluation::{Declared, Failed, Passed};
        let failed = || Failed(String::new());
        for (fields, expected) in [
            (r#""condition":false"#, failed()),
            (r#""condition":true"#, Passed),
            (r#""condition":false,"details":[NaN,-Infinity]"#, Failed(String::from("[null,null]"))),
            (r#""condition":false,"hit":false"#, Declared),
            (r#""condition":false,"must_hit":false,"details":{}"#, failed()),
            (r#""condition":false,"details":{"a":1}"#, Failed(String::from(r#"{"a":1}"#))),
            (r#""condition":false,"assert_type":"sometimes""#, Declared),
            (r#""condition":true,"assert_type":"sometimes""#, Passed),
            (r#""condition":true,"assert_type":"reachability""#, Passed),
            (r#""condition":false,"assert_type":"reachability","must_hit":false"#, failed()),
            (r#""condition":true,"assert_type":"reachability","must_hit":false"#, failed()),
            (r#""assert_type":"reachability","must_hit":false,"hit":false"#, Declared),
        ] {
            assert_eq!(parse_fields(fields).expect(fields).expect(fields).1, expected, "{fields}");
        }
    }

    #[test]
    fn line_that_may_hide_a_failure_is_a_mistake_but_other_events_are_not() {
        for fields in [r#""hit":true"#, r#""condition":"false""#, r#""assert_type":"never""#, "{"] {
            assert!(parse_fields(fields).is_err(), "{fields}");
        }
        assert!(parse(br#"{"message":"m","condition":false}"#, true).is_err());
        assert!(parse_fields(r#""condition":False"#).is_err());
        assert!(parse(b"{\"cut", false).is_err());
        assert_eq!(parse(b"{\"cut", true), Ok(None));
        for line in ["", " \r\n", "\u{feff}{\"antithesis_sdk\":{}}\r\n", "\0\0{\"event\":1}"] {
            assert_eq!(parse(line.as_bytes(), false), Ok(None), "{line}");
        }
    }
}
