//! Replies of client programs, and their comparison with requests.

use std::fmt;

use serde_json::Value as Json;

use crate::text::printable;
use crate::workloads::{Completion, Found, Operation, key_number};

/// The form of a reply, for errors.
pub(super) const FORM: &str = "a JSON object with \"type\": \"ok\", \"fail\" or \"info\"";

/// The `error` of a `cas` that did not find the expected value, if the program does not know the other one.
pub(crate) const MISMATCH: &str = "the key has another value";

/// The fields of requests and replies.
const FIELDS: [&str; 7] = ["error", "f", "id", "process", "type", "value", "workload"];

/// A JSON object with the type `ok`, `fail` or `info`, or a copy of a request with a wrong type.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Reply(Json);

impl Reply {
    /// Parses a line; `None` if it is not a reply. Bytes that are not UTF-8 become a text that no client wrote.
    pub(crate) fn parse(line: &[u8]) -> Option<Reply> {
        let line = line.strip_prefix("\u{feff}".as_bytes()).unwrap_or(line);
        let reply: Json = serde_json::from_str(&String::from_utf8_lossy(line)).ok()?;
        let is_reply = match reply["type"].as_str()? {
            "ok" | "fail" | "info" => true,
            "invoke" => false,
            // A line of a log may have a `type`, too.
            _ => {
                let names_request = !reply["id"].is_null() || !reply["f"].is_null();
                names_request && reply.as_object()?.keys().all(|name| FIELDS.contains(&&**name))
            }
        };
        is_reply.then_some(Reply(reply))
    }

    pub(crate) fn id(&self) -> Option<u64> {
        self.0["id"].as_u64()
    }

    pub(crate) fn has_id_of(&self, request: &Json) -> bool {
        self.0["id"] == request["id"]
    }

    /// Returns the name of a part that differs from that of `request`. Parts that the reply leaves
    /// out do not count. `repeats_ids`: whether its `id` is meant to be that of the request.
    pub(crate) fn difference(&self, request: &Json, repeats_ids: bool) -> Option<&'static str> {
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

    /// The completion of `operation`. Fails with the field that is missing or malformed, in words.
    pub(crate) fn completion(&self, operation: &Operation) -> Result<Completion, String> {
        let why = || match &self.0["error"] {
            Json::Null => String::from("no reason given"),
            Json::String(why) => printable(why),
            why => printable(why.to_string()),
        };
        let (workload, function) = operation.names();
        match self.0["type"].as_str() {
            Some("ok") => operation.parse(&self.0["value"]).ok_or_else(|| {
                format!("its `value` is not a result of `{function}` in the workload {workload}")
            }),
            Some("fail") if function == "cas" => Ok(self
                .mismatch()?
                .map_or_else(|| Completion::NotExecuted(why()), Completion::Mismatch)),
            Some("fail") => Ok(Completion::NotExecuted(why())),
            Some("info") => Ok(Completion::Indeterminate(why())),
            _ => Err(String::from("its `type` is not \"ok\", \"fail\" or \"info\"")),
        }
    }

    /// What a failed `cas` has found; `None` if it has failed for another reason.
    fn mismatch(&self) -> Result<Option<Found>, String> {
        let error = &self.0["error"];
        let Some((word, rest)) = error.as_array().and_then(|parts| parts.split_first()) else {
            return Ok((error == MISMATCH).then_some(Found::Unknown));
        };
        Ok(Some(match (word.as_str(), rest) {
            (Some("mismatch"), []) => Found::Unknown,
            (Some("mismatch"), [Json::String(value)]) => Found::Value(value.clone()),
            (Some("mismatch"), [Json::Null]) | (Some("missing"), []) => Found::Missing,
            (Some("mismatch" | "missing"), _) => {
                return Err(String::from(
                    "its `error` is not [\"mismatch\"], [\"mismatch\", STRING] or [\"missing\"]",
                ));
            }
            _ => return Ok(None),
        }))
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
    use crate::workloads::bank::BANK;
    use crate::workloads::lock::LOCK;
    use crate::workloads::register;
    use crate::workloads::set::SET;
    use crate::workloads::transactions::{self, APPEND};

    fn reply(line: &str) -> Reply {
        Reply::parse(line.as_bytes()).expect(line)
    }

    #[test]
    fn reply_is_an_outcome() {
        let of = |operation: Operation, line| reply(line).completion(&operation).ok();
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
    fn only_explicit_mismatch_of_a_cas_is_a_result() {
        let cas = register::cas(7, Some("1"), "2");
        let failed = |operation: &Operation, error: &str| {
            reply(&format!(r#"{{"type":"fail","error":{error}}}"#)).completion(operation)
        };
        for (error, found) in [
            (r#""the key has another value""#, Found::Unknown),
            (r#"["mismatch"]"#, Found::Unknown),
            (r#"["mismatch","3"]"#, Found::Value("3".into())),
            (r#"["mismatch",null]"#, Found::Missing),
            (r#"["missing"]"#, Found::Missing),
        ] {
            assert_eq!(failed(&cas, error), Ok(Completion::Mismatch(found)));
            assert!(matches!(failed(&register::read(7), error), Ok(Completion::NotExecuted(_))));
        }
        for error in ["null", r#""version mismatch""#, r#"["conflict","3"]"#, "[]"] {
            assert!(matches!(failed(&cas, error), Ok(Completion::NotExecuted(_))), "{error}");
        }
        assert!(failed(&cas, r#"["mismatch",3]"#).is_err_and(|why| why.contains("`error`")));
    }

    #[test]
    fn value_that_is_not_the_documented_result_is_malformed() {
        let (acquire, release) = (LOCK.call("acquire", 7, ()), LOCK.call("release", 7, ()));
        let balances = BANK.call("read", 7, ());
        let txn = transactions::of(&APPEND, &[(7, Some("1".into())), (7, None)]);
        for (operation, value, is_malformed) in [
            (&acquire, "null", false),
            (&acquire, "17", true),
            (&release, "null", false),
            (&release, r#""lost""#, true),
            (&release, r#"["lost"]"#, true),
            (&release, r#"["k7","gone"]"#, true),
            (&balances, r#"["k7",null]"#, false),
            (&balances, r#"["k7",{"5":0}]"#, true),
            (&balances, r#"["k7",{"0":"x"}]"#, true),
            (&txn, r#"[null,["r","k7",[]]]"#, false),
            (&txn, r#"[["append","k7","2"],["r","k7",[]]]"#, true),
            (&txn, r#"[["r","k7","1"],["r","k7",[]]]"#, true),
            (&txn, r#"[null,["r","k7",[]],["r","k7",[]]]"#, true),
        ] {
            let reply = reply(&format!(r#"{{"type":"ok","value":{value}}}"#));
            assert_eq!(reply.completion(operation).is_err(), is_malformed, "{reply}");
        }
    }

    #[test]
    fn bytes_that_are_not_text_are_a_result() {
        let reply =
            Reply::parse(b"{\"type\":\"ok\",\"value\":[\"k7\",\"\xff\"]}").expect("a reply");
        assert_eq!(reply.completion(&register::read(7)), Ok(Completion::ok("\u{fffd}")));
    }

    #[test]
    fn other_lines_are_not_replies() {
        let lines: [&[u8]; 6] = [
            b"hello",
            b"{}",
            b"[1]",
            br#"{"type":"invoke"}"#,
            b"{'type': 'ok'}",
            br#"{"type":"request","id":5,"took_ms":3}"#,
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
