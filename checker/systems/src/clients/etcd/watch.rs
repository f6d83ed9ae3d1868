//! Changes and watches. The names of a range are keys below its own.

use std::time::Instant;

use base64::Engine;
use serde_json::{Value as Json, json};

use super::endpoint::Watch;
use super::{BASE64, Etcd, Performed, below, value};
use crate::workloads::watch::{self, Message, Write, revision};
use crate::workloads::{Completion, Operation};

impl Etcd {
    pub(super) fn watch(&self, operation: &Operation) -> Performed {
        match operation.function.name {
            "change" => self.change(&operation.key_name(), &watch::writes(operation)),
            _ => self.read(operation).map_err(Completion::NotExecuted),
        }
    }

    fn change(&self, range: &str, writes: &[Write]) -> Performed {
        let request = |(name, value): &Write| {
            let key = BASE64.encode(format!("{range}/{name}"));
            match value {
                Some(value) => (
                    "/v3/kv/put",
                    "request_put",
                    json!({ "key": key, "value": BASE64.encode(value) }),
                ),
                None => ("/v3/kv/deleterange", "request_delete_range", json!({ "key": key })),
            }
        };
        let requests: Vec<_> = writes.iter().map(request).collect();
        let reply = match &requests[..] {
            [(path, _, only)] => self.call(path, only, false)?,
            _ => {
                let steps: Json =
                    requests.iter().map(|(_, kind, it)| json!({ *kind: it })).collect();
                self.call("/v3/kv/txn", &json!({ "success": steps }), false)?
            }
        };
        let has_deleted = |at: &usize| {
            let of_step = &reply["responses"][*at]["response_delete_range"];
            let count = &(if writes.len() == 1 { &reply } else { of_step })["deleted"];
            count.as_str().is_some_and(|count| count != "0")
        };
        let deleted = (0..writes.len()).filter(has_deleted).map(|at| writes[at].0.as_str());
        let number = revision(&reply["header"]["revision"]);
        let number = number.ok_or(Completion::Indeterminate(String::from("no revision")))?;
        Ok(Completion::Ok(json!([number, Vec::from_iter(deleted)])))
    }

    /// Reads one stream. It requests progress at its start, while old events are still to come, and at
    /// half time. Fails if the watch is not created; after that, an error only ends the stream.
    fn read(&self, operation: &Operation) -> Result<Completion, String> {
        let (range, (from, lasts)) = (&operation.key_name(), watch::stream(operation));
        let mut create = below(range);
        create["start_revision"] = json!(from.to_string());
        create["progress_notify"] = json!(true);
        let progress = self.requests_progress.then(|| json!({ "progress_request": {} }));
        let first = [json!({ "create_request": create })].into_iter().chain(progress.clone());
        let deadline = Instant::now() + self.timeout;
        let mut stream =
            self.endpoint.watch(&Vec::from_iter(first), progress.as_ref(), self.timeout)?;
        let created = stream.response(deadline)?.ok_or("the watch was not created in time")?;
        if created["created"] != true || created["canceled"] == true {
            return Err(format!("the watch was not created: {}", created["cancel_reason"]));
        }
        let (started, mut messages) = (Instant::now(), Vec::new());
        if receive(&mut stream, range, started + lasts / 2, &mut messages)
            && progress.is_none_or(|progress| stream.send(&progress, started + lasts).is_ok())
        {
            receive(&mut stream, range, started + lasts, &mut messages);
        }
        Ok(Completion::ok(messages))
    }
}

/// Adds the messages that arrive until `deadline`. Returns whether the stream goes on.
fn receive(stream: &mut Watch, range: &str, deadline: Instant, all: &mut Vec<Message>) -> bool {
    loop {
        match stream.response(deadline) {
            Ok(Some(response)) => {
                all.extend(message(range, &response));
                if is_last(&response) {
                    return false;
                }
            }
            ended => return ended.is_ok(),
        }
    }
}

fn is_last(response: &Json) -> bool {
    response["canceled"] == true || revision(&response["compact_revision"]).is_some_and(|it| it > 0)
}

/// The message in a response; `None` if it only ends the stream. The gateway leaves out zeros.
fn message(range: &str, response: &Json) -> Option<Message> {
    let event = |event: &Json| {
        let key = BASE64.decode(event["kv"]["key"].as_str().unwrap_or_default());
        let key = String::from_utf8_lossy(&key.unwrap_or_default()).into_owned();
        let name = key.strip_prefix(&format!("{range}/")).unwrap_or(&key).to_string();
        let value = (event["type"] != "DELETE").then(|| value(&event["kv"]));
        (revision(&event["kv"]["mod_revision"]).unwrap_or(0), (name, value))
    };
    match response["events"].as_array().filter(|events| !events.is_empty()) {
        _ if is_last(response) => {
            revision(&response["compact_revision"]).filter(|it| *it > 0).map(Message::Compacted)
        }
        Some(events) => Some(Message::Events(events.iter().map(event).collect())),
        None => Some(Message::Progress(revision(&response["header"]["revision"]).unwrap_or(0))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn responses_are_events_progress_or_the_end() {
        let of = |fields: &str| {
            let response = format!(r#"{{"header":{{"revision":"9"}},{fields}}}"#);
            let response: Json = serde_json::from_str(&response).expect("it is JSON");
            (message("k7", &response), is_last(&response))
        };
        let put = r#"{"kv":{"key":"azcvYQ==","mod_revision":"5","value":"My4x"}}"#;
        let delete = r#"{"type":"DELETE","kv":{"key":"azcvYg==","mod_revision":"5"}}"#;
        let events = vec![(5, ("a".into(), Some("3.1".into()))), (5, ("b".into(), None))];
        assert_eq!(
            of(&format!(r#""events":[{put},{delete}]"#)),
            (Some(Message::Events(events)), false)
        );
        assert_eq!(of(r#""watch_id":"-1""#), (Some(Message::Progress(9)), false));
        let compacted = r#""canceled":true,"compact_revision":"4""#;
        assert_eq!(of(compacted), (Some(Message::Compacted(4)), true));
        assert_eq!(of(r#""canceled":true"#), (None, true));
    }
}
