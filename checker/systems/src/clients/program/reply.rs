//! Replies of client programs, and their comparison with requests.

use std::fmt;

use serde_json::Value as Json;

use crate::text::printable;
use crate::workloads::{Completion, Operation, key_number};

/// The form of a reply, for errors.
pub(super) const FORM: &str = "a JSON object with \"type\": \"ok\", \"fail\" or \"info\"";

/// A JSON object with the type `ok`, `fail` or `info`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Reply(Json);

impl Reply {
    /// Parses a line; `None` if it is not a reply.
    pub fn parse(line: &[u8]) -> Option<Reply> {
        let line = line.strip_prefix("\u{feff}".as_bytes()).unwrap_or(line);
        let reply: Json = serde_json::from_slice(line).ok()?;
        matches!(reply["type"].as_str(), Some("ok" | "fail" | "info")).then_some(Reply(reply))
    }

    pub fn id(&self) -> Option<u64> {
        self.0["id"].as_u64()
    }

    pub fn has_id_of(&self, request: &Json) -> bool {
        self.0["id"] == request["id"]
    }

    /// Whether the reply has no `value`.
    pub fn lacks_result(&self) -> bool {
        self.0["value"].is_null()
    }

    /// Returns the name of a part that differs from that of `request`. Parts that the reply leaves
    /// out do not count. `repeats_ids`: whether its `id` is meant to be that of the request.
    pub fn difference(&self, request: &Json, repeats_ids: bool) -> Option<&'static str> {
        let differs = |field| !self.0[field].is_null() && self.0[field] != request[field];
        let (ours, theirs) = (&request["value"], &self.0["value"]);
        // Only a read must have a value, so the first word of another may be anything.
        let is_other_key = |ours: &Json, theirs: &Json| {
            let Some((ours, theirs)) = ours.as_str().zip(theirs.as_str()) else { return false };
            let prefix = ours.rsplit_once('k').map_or("", |(prefix, _)| prefix);
            theirs.strip_prefix(prefix).and_then(key_number).is_some() && ours != theirs
        };
        let mut steps = ours.as_array().into_iter().flatten().enumerate();
        if repeats_ids && differs("id") {
            Some("id")
        } else if differs("f") {
            Some("f")
        } else if is_other_key(&ours[0], &theirs[0])
            || steps.any(|(at, step)| is_other_key(&step[1], &theirs[at][1]))
        {
            Some("key")
        } else {
            None
        }
    }

    /// The completion of `operation`; `None` if its result is missing or malformed.
    pub fn completion(&self, operation: &Operation) -> Option<Completion> {
        let why = || match &self.0["error"] {
            Json::Null => String::from("no reason given"),
            Json::String(why) => printable(why),
            why => printable(why.to_string()),
        };
        match self.0["type"].as_str() {
            Some("ok") => operation.parse(&self.0["value"]),
            Some("fail") => Some(Completion::NotExecuted(why())),
            _ => Some(Completion::Indeterminate(why())),
        }
    }
}

impl fmt::Display for Reply {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&printable(self.0.to_string()))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::workloads::register;
    use crate::workloads::set::SET;
    use crate::workloads::transactions::{self, APPEND};

    fn reply(line: &str) -> Reply {
        Reply::parse(line.as_bytes()).expect(line)
    }

    #[test]
    fn reply_is_an_outcome() {
        let of = |operation: Operation, line| reply(line).completion(&operation);
        let read = |line| of(register::read(7), line);
        let value = Completion::ok("3.1".to_string());
        assert_eq!(read(r#"{"type":"ok","value":["k7","3.1"]}"#), Some(value));
        assert_eq!(read(r#"{"type":"ok","value":["k7",null]}"#), Some(Completion::DONE));
        assert_eq!(read(r#"{"type":"ok"}"#), None);
        assert_eq!(read(r#"{"type":"ok","value":["k7",7]}"#), None);
        let write = |line| of(register::write(7, "3.1".to_string()), line).expect(line);
        assert_eq!(write("\u{feff}{\"type\":\"ok\"}\r"), Completion::DONE);
        let refused = Completion::NotExecuted("re\\u{1b}fused".to_string());
        assert_eq!(write(r#"{"type":"fail","error":"re\u001bfused"}"#), refused);
        let unknown = Completion::Indeterminate("503".into());
        assert_eq!(write(r#"{"type":"info","error":503}"#), unknown);
        let lists = Some(Completion::ok(["3.1".to_string()]));
        assert_eq!(of(SET.call("read", 7, ()), r#"{"type":"ok","value":["k7",["3.1"]]}"#), lists);
        let txn = transactions::of(&APPEND, &[(7, Some("3.1".to_string())), (7, None)]);
        let line = r#"{"type":"ok","value":[["append","k7","3.1"],["r","k7",["3.1"]]]}"#;
        assert_eq!(of(txn.clone(), line), Some(txn.committed([["3.1"]])));
    }

    #[test]
    fn other_lines_are_not_replies() {
        let lines: [&[u8]; 6] = [
            b"hello",
            b"{}",
            b"[1]",
            br#"{"type":"invoke"}"#,
            b"{'type': 'ok'}",
            b"{\"type\":\"ok\",\"error\":\"\xff\"}",
        ];
        assert_eq!(lines.map(Reply::parse), [const { None }; 6]);
    }

    #[test]
    fn only_repeated_parts_are_compared() {
        let read = json!({ "f": "read", "id": 5, "value": ["k7", null] });
        let txn = json!({ "f": "txn", "id": 5, "value": [["r", "k1", null], ["r", "k2", null]] });
        for (request, fields, repeats_ids, part) in [
            (&read, r#""error":null"#, true, None),
            (&read, r#""id":5,"f":"read","value":["k7","3.1"]"#, true, None),
            (&read, r#""value":[null,"3.1"]"#, false, None),
            (&read, r#""value":["/kv/k7","3.1"]"#, false, None),
            (&read, r#""id":4"#, false, None),
            (&read, r#""id":4"#, true, Some("id")),
            (&read, r#""f":"write""#, false, Some("f")),
            (&read, r#""id":5,"value":["k8","3.1"]"#, true, Some("key")),
            (&txn, r#""value":[["r","k1",[]],["r","k2",[]]]"#, false, None),
            (&txn, r#""value":[["r","k1",[]],["r","k3",[]]]"#, false, Some("key")),
        ] {
            let reply = reply(&format!(r#"{{"type":"ok",{fields}}}"#));
            assert_eq!(reply.difference(request, repeats_ids), part, "{reply}");
        }
    }
}
