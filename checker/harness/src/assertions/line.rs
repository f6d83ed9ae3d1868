//! Parses one line in the format of Antithesis' SDKs.

use quorate_terminal::shortened;
use serde::{Deserialize, Serialize};
use serde_json::Value as Json;

use super::json;

/// The most characters that are kept of an id, a message or a place, and of the details.
const TEXT_CHARS_MAX: usize = 300;
const DETAILS_CHARS_MAX: usize = 1_000;

/// The key of an assertion, and the start of the keys of all events of the SDKs themselves.
pub(super) const KEY: &str = "antithesis_assert";
const SDK_PREFIX: &str = "antithesis_";

/// Fields whose default would turn a failure into a pass.
const DECISIVE_FIELDS: [&str; 2] = ["assert_type", "must_hit"];

/// What a line contains.
#[derive(PartialEq, Eq, Debug)]
pub(super) enum Parsed {
    Assertion(Assertion, Evaluation),
    /// An event of the user's own, with its name.
    Event(String),
    /// A blank line, or an event of the SDK.
    Nothing,
}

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

/// Fails with the mistake.
pub(super) fn parse(line: &[u8]) -> Result<Parsed, String> {
    let text = String::from_utf8_lossy(line);
    // A file has zeros where another process has emptied it.
    let text = text.trim_matches(|c: char| c.is_whitespace() || ['\0', '\u{feff}'].contains(&c));
    if text.is_empty() {
        return Ok(Parsed::Nothing);
    }
    let event = json::parse(text).map_err(|_| format!("it is not JSON: {}", cut(text, 80)))?;
    let Some(fields) = event.get(KEY) else { return parse_other_event(&event) };
    for expected in DECISIVE_FIELDS.into_iter().filter(|name| fields.get(name).is_none()) {
        if let Some(found) = keys(fields).find(|key| is_similar(key, expected)) {
            return Err(format!("it has {found:?} in place of {expected:?}"));
        }
    }

    let fields = Fields::deserialize(fields).map_err(|error| cut(&error.to_string(), 200))?;
    let message = fields.message.as_ref().or(fields.id.as_ref()).ok_or("it has no \"message\"")?;
    let assertion = Assertion {
        id: cut(fields.id.as_ref().unwrap_or(message), TEXT_CHARS_MAX),
        message: cut(message, TEXT_CHARS_MAX),
        kind: fields.kind(),
        place: cut(&fields.place(), TEXT_CHARS_MAX),
    };
    Ok(Parsed::Assertion(assertion, fields.evaluation()?))
}

/// Fails if the event seems to be meant as an assertion.
fn parse_other_event(event: &Json) -> Result<Parsed, String> {
    let name = cut(keys(event).next().map_or("", String::as_str), 80);
    if keys(event).any(|key| is_similar(key, KEY)) || has_assertion_inside(event) {
        return Err(format!("its fields must be inside {KEY:?}, but its first key is {name:?}"));
    }
    Ok(if name.starts_with(SDK_PREFIX) { Parsed::Nothing } else { Parsed::Event(name) })
}

fn has_assertion_inside(value: &Json) -> bool {
    match value {
        Json::Array(values) => values.iter().any(has_assertion_inside),
        Json::Object(fields) => {
            let has_name = fields.contains_key("message") || fields.contains_key("id");
            let has_claim = value["condition"].is_boolean() || fields.contains_key("assert_type");
            (has_name && has_claim) || fields.values().any(has_assertion_inside)
        }
        _ => false,
    }
}

fn keys(value: &Json) -> impl Iterator<Item = &String> {
    value.as_object().into_iter().flat_map(|fields| fields.keys())
}

fn is_similar(key: &str, expected: &str) -> bool {
    key.len() < 2 * expected.len() && strsim::osa_distance(&key.to_lowercase(), expected) <= 2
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

/// The start of a text, on one line.
fn cut(text: &str, chars_max: usize) -> String {
    shortened(text, chars_max).replace(char::is_control, " ")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse_fields(fields: &str) -> Result<Evaluation, String> {
        match parse(format!(r#"{{"antithesis_assert":{{"message":"m",{fields}}}}}"#).as_bytes())? {
            Parsed::Assertion(_, evaluation) => Ok(evaluation),
            other => panic!("{other:?}"),
        }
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
            assert_eq!(parse_fields(fields).expect(fields), expected, "{fields}");
        }
    }

    #[test]
    fn line_that_may_hide_a_failure_is_a_mistake_but_other_events_are_not() {
        for fields in [r#""hit":true"#, r#""condition":"false""#, r#""assert_type":"never""#, "{"] {
            assert!(parse_fields(fields).is_err(), "{fields}");
        }
        assert!(parse_fields(r#""condition":False"#).is_err());
        assert!(parse_fields(r#""assert_type":"reachability","mustHit":false"#).is_err());
        for line in [
            r#"{"message":"m","condition":false}"#,
            r#"{"antithesis_asert":{}}"#,
            r#"{"assert":{"message":"m","condition":false}}"#,
            r#"[{"antithesis_assert":{"message":"m","condition":false}}]"#,
            r#"{"cut"#,
        ] {
            assert!(parse(line.as_bytes()).is_err(), "{line}");
        }
        for line in
            ["", " \r\n", "\u{feff}{\"antithesis_sdk\":{}}\r\n", r#"{"antithesis_setup":{}}"#]
        {
            assert_eq!(parse(line.as_bytes()), Ok(Parsed::Nothing), "{line}");
        }
        assert_eq!(parse(b"\0\0{\"event\":1}"), Ok(Parsed::Event(String::from("event"))));
    }
}
