//! The lines that nodes print, and the names of their receivers.

use std::borrow::Cow;

use quorate_client::wire::NodeId;
use quorate_terminal::printable::printable;
use quorate_terminal::shortened;
use serde::Deserialize;
use serde_json::value::RawValue;
use serde_json::{Deserializer, json};

/// The most characters of a line that an error quotes.
const QUOTED_MAX: usize = 200;

/// A message as a node prints it. Its body is not parsed.
#[derive(Deserialize)]
pub(super) struct Message<'a> {
    #[serde(borrow)]
    pub src: Cow<'a, str>,
    #[serde(borrow)]
    pub dest: Cow<'a, str>,
    #[serde(borrow)]
    pub body: &'a RawValue,
}

impl Message<'_> {
    /// Fails with the mistake and its remedy.
    pub(super) fn parse(line: &[u8]) -> Result<Message<'_>, &'static str> {
        let is_object = line.trim_ascii_start().starts_with(b"{");
        match serde_json::from_slice::<Message<'_>>(line) {
            Ok(message) if is_object && message.body.get().starts_with('{') => return Ok(message),
            _ => {}
        }
        let mut values = Deserializer::from_slice(line).into_iter::<&RawValue>();
        Err(match (values.next(), values.next()) {
            _ if !is_object => "that is not a message; print logs to standard error",
            (Some(Ok(_)), None) => {
                "a message needs the texts `src` and `dest`, and the object `body`"
            }
            (Some(Ok(_)), Some(Ok(_))) => {
                "that is more than one message in a line; print each message and its line end in one \
                 call, under a lock"
            }
            _ => {
                "that is not valid JSON; print one whole message in each line, under a lock, and logs to \
                 standard error"
            }
        })
    }
}

/// The line that a receiver gets, without its end. It has no spaces, because some nodes have a parser of their own.
pub(super) fn line(id: u64, src: &str, dest: &str, body: &str) -> Vec<u8> {
    let mut line =
        format!(r#"{{"id":{id},"src":{},"dest":{},"body":"#, json!(src), json!(dest)).into_bytes();
    let (mut is_text, mut is_escaped) = (false, false);
    line.extend(body.bytes().filter(|byte| {
        is_text ^= *byte == b'"' && !is_escaped;
        is_escaped = *byte == b'\\' && !is_escaped;
        is_text || !byte.is_ascii_whitespace()
    }));
    line.push(b'}');
    line
}

pub(super) fn node_name(id: NodeId) -> String {
    format!("n{}", id.0)
}

/// The number in a name such as `c4`, if it has this letter.
pub(super) fn number(name: &str, letter: char) -> Option<u64> {
    let digits = name.strip_prefix(letter)?;
    digits.parse().ok().filter(|number: &u64| number.to_string() == digits)
}

/// The start of a line, for an error.
pub(super) fn excerpt(line: &[u8]) -> String {
    let text = String::from_utf8_lossy(&line[..line.len().min(4 * QUOTED_MAX + 4)]);
    format!("'{}'", printable(&shortened(text.trim(), QUOTED_MAX)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn spaces_are_removed_only_outside_of_texts() {
        let body = r#"{"a b": "c \" d\\", "e": [1, 2.50]}"#;
        let expected = r#"{"id":7,"src":"n1","dest":"c2","body":{"a b":"c \" d\\","e":[1,2.50]}}"#;
        assert_eq!(line(7, "n1", "c2", body), expected.as_bytes());
    }

    #[test]
    fn each_mistake_has_its_remedy() {
        let one = r#"{"src":"n1","dest":"c2","body":{}}"#;
        assert!(Message::parse(format!(" {one}\r").as_bytes()).is_ok());
        for (line, words) in [
            ("DEBUG 1", "standard error"),
            (r#"["n1","c2",{}]"#, "not a message"),
            (&one.repeat(2), "more than one"),
            (&one[..20], "not valid JSON"),
            (&one.replace("dest", "dst"), "`dest`"),
            (&one.replace("{}", "1"), "`body`"),
        ] {
            assert!(
                Message::parse(line.as_bytes()).is_err_and(|why| why.contains(words)),
                "{line}"
            );
        }
    }
}
