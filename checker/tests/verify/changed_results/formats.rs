//! Saves a history in each format, with the spellings of the manual.

use serde_json::{Value as Json, json};

use super::reference::{Call, Workload};

#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) enum Format {
    Jsonl,
    IndentedJson,
    Edn,
    Text,
    Log,
    /// Events of calls and returns, with other names of fields than Jepsen's.
    Returns,
    Records,
    Csv,
    Porcupine,
    Etcd,
    Sessions,
}

const TIMEOUT: &str = "context deadline exceeded";

impl Format {
    pub(super) const ALL: [Format; 11] = [
        Format::Jsonl,
        Format::IndentedJson,
        Format::Edn,
        Format::Text,
        Format::Log,
        Format::Returns,
        Format::Records,
        Format::Csv,
        Format::Porcupine,
        Format::Etcd,
        Format::Sessions,
    ];

    /// `None` if the format cannot express the history.
    pub(super) fn save(self, workload: Workload, calls: &[Call]) -> Option<String> {
        // Only an acquire with a key can return a token.
        let key = (workload == Workload::FencedLock).then_some("k");
        let jepsen = || events(calls, key, jepsen_event).into_iter();
        let lines: Vec<String> = match self {
            Format::Jsonl => jepsen().map(|event| event.to_string()).collect(),
            Format::IndentedJson => jepsen().map(|event| format!("{event:#}")).collect(),
            Format::Edn => jepsen().map(|event| edn_event(&event)).collect(),
            Format::Text => jepsen().map(|event| text_event(&event)).collect::<Option<_>>()?,
            Format::Log => {
                let line = |event| Some(format!("INFO  jepsen.util - {}", text_event(&event)?));
                jepsen().map(line).collect::<Option<_>>()?
            }
            Format::Returns => {
                events(calls, key, return_event).iter().map(Json::to_string).collect()
            }
            Format::Records => records(calls, key).iter().map(Json::to_string).collect(),
            Format::Csv => table(&records(calls, key)),
            Format::Porcupine => {
                vec![format!("{:#}", Json::from_iter(records(calls, key).iter().map(porcupine)))]
            }
            Format::Etcd if workload == Workload::Register => etcd(calls)?,
            Format::Sessions if workload == Workload::RwRegister => sessions(calls)?,
            Format::Etcd | Format::Sessions => return None,
        };
        Some(lines.join("\n") + "\n")
    }
}

/// The events in the order of their times. `event` gets a call, its client, and whether it is complete.
fn events(calls: &[Call], key: Option<&str>, event: fn(&Call, usize, bool) -> Json) -> Vec<Json> {
    let mut moments = Vec::new();
    for (client, call) in calls.iter().enumerate() {
        moments.extend([(call.start, false, client), (call.end, true, client)]);
    }
    moments.sort_unstable();
    let events =
        moments.into_iter().map(|(_, is_end, client)| event(&calls[client], client, is_end));
    events.map(|event| with_key(event, key)).collect()
}

fn with_key(mut map: Json, key: Option<&str>) -> Json {
    if let Some(key) = key {
        map["key"] = json!(key);
    }
    map
}

fn jepsen_event(call: &Call, client: usize, is_end: bool) -> Json {
    let mut event = json!({ "process": client, "type": "ok", "f": call.f, "value": call.argument });
    match &call.result {
        _ if !is_end => event["type"] = json!("invoke"),
        None => event["type"] = json!("info"),
        Some(Json::Bool(true)) => {}
        Some(Json::Bool(false)) => {
            event["type"] = json!("fail");
            event["error"] = json!([if call.f == "cas" { "mismatch" } else { "refused" }]);
        }
        Some(result) if call.has_result() => event["value"] = result.clone(),
        Some(Json::Null) => {}
        Some(result) => event["result"] = result.clone(),
    }
    event
}

fn edn_event(event: &Json) -> String {
    let fields = event.as_object().expect("it is a map").iter();
    let fields = fields.map(|(name, value)| match (&**name, value) {
        ("type" | "f", Json::String(word)) => format!(":{name} :{word}"),
        _ => format!(":{name} {}", edn(value)),
    });
    format!("{{{}}}", Vec::from_iter(fields).join(", "))
}

/// The keys of maps become numbers or keywords, which JSON can only spell as strings.
fn edn(value: &Json) -> String {
    match value {
        Json::Null => String::from("nil"),
        Json::Array(parts) => format!("[{}]", Vec::from_iter(parts.iter().map(edn)).join(" ")),
        Json::Object(fields) => {
            let fields = fields.iter().map(|(key, value)| {
                let colon = if key.starts_with(char::is_alphabetic) { ":" } else { "" };
                format!("{colon}{key} {}", edn(value))
            });
            format!("{{{}}}", Vec::from_iter(fields).join(", "))
        }
        other => other.to_string(),
    }
}

fn text_event(event: &Json) -> Option<String> {
    let has_further_field = event.get("result").or(event.get("key")).is_some();
    let error = event.get("error").map(|error| format!("\t{}", edn(error))).unwrap_or_default();
    let (kind, f) = (event["type"].as_str()?, event["f"].as_str()?);
    let line = format!("{}\t:{kind}\t:{f}\t{}{error}", event["process"], edn(&event["value"]));
    (!has_further_field).then_some(line)
}

fn return_event(call: &Call, client: usize, is_end: bool) -> Json {
    match &call.result {
        _ if !is_end => {
            json!({ "client": client, "event": "call", "op": call.f, "args": call.argument })
        }
        None => json!({ "client": client, "event": "return", "error": TIMEOUT }),
        Some(result) => json!({ "client": client, "event": "return", "result": result }),
    }
}

/// The records of writes come first, so that a reader knows which words are values.
fn records(calls: &[Call], key: Option<&str>) -> Vec<Json> {
    let records = calls.iter().enumerate().map(|(client, call)| {
        let record = json!({
            "client": client, "op": call.f, "input": call.argument, "output": call.result,
            "error": call.result.is_none().then_some(TIMEOUT), "start": call.start, "end": call.end,
        });
        with_key(record, key)
    });
    let mut records = Vec::from_iter(records);
    records.sort_by_key(|record| record["op"] == "read");
    records
}

fn table(records: &[Json]) -> Vec<String> {
    let cell = |value: &Json| match value {
        Json::Null => String::new(),
        Json::String(text) => text.clone(),
        other => format!("\"{}\"", other.to_string().replace('"', "\"\"")),
    };
    let fields = |record: &Json| record.as_object().expect("it is a map").clone();
    let header = Vec::from_iter(fields(&records[0]).keys().cloned()).join(",");
    let rows = records.iter().map(|row| Vec::from_iter(fields(row).values().map(cell)).join(","));
    [String::from("Run of Tuesday"), header].into_iter().chain(rows).collect()
}

fn porcupine(record: &Json) -> Json {
    let output = match &record["output"] {
        Json::Bool(is_granted) if record["op"] == "cas" => json!({ "Ok": is_granted }),
        value => json!({ "Value": value, "Error": record["error"] }),
    };
    json!({
        "ClientId": record["client"], "Call": record["start"], "Return": record["end"], "Output": output,
        "Input": { "Op": record["op"], "Key": record["key"], "Value": record["input"] },
    })
}

/// A `cas` compares the revision that has written its expected value. That revision is the number of
/// the writing call, which a read of the value shows.
fn etcd(calls: &[Call]) -> Option<Vec<String>> {
    let writes = |call: &Call, value: &Json| call.argument == *value || call.argument[1] == *value;
    let revision = |value: &Json| {
        let writer = calls.iter().position(|call| writes(call, value));
        if value.is_null() { 0 } else { writer.map_or(99, |index| index + 2) }
    };
    let entry = |value: &Json| json!({ "Key": "k", "Value": { "Value": value }, "ModRevision": revision(value) });
    let is_read = |value: &Json| calls.iter().any(|call| call.result.as_ref() == Some(value));

    let mut records = Vec::new();
    for (client, call) in calls.iter().enumerate() {
        let result = call.result.clone().unwrap_or_default();
        let put = |value: &Json| json!([{ "Type": "put-operation", "Put": entry(value) }]);
        let done = json!({ "Txn": { "Results": [{ "Deleted": 1 }] } });
        let (input, mut output) = match call.f {
            "read" if result.is_number() => return None,
            "read" => {
                let entries = Vec::from_iter((!result.is_null()).then(|| entry(&result)));
                (
                    json!({ "Type": "range", "Range": { "Start": "k" } }),
                    json!({ "Range": { "KVs": entries } }),
                )
            }
            "cas" if !call.argument[0].is_null() && !is_read(&call.argument[0]) => return None,
            "cas" => {
                let condition =
                    json!({ "Key": "k", "ExpectedRevision": revision(&call.argument[0]) });
                let txn = json!({ "Conditions": [condition], "OperationsOnSuccess": put(&call.argument[1]) });
                let output =
                    if result == true { done } else { json!({ "Txn": { "Failure": true } }) };
                (json!({ "Type": "txn", "Txn": txn }), output)
            }
            "write" if result.is_null() => (
                json!({ "Type": "txn", "Txn": { "OperationsOnSuccess": put(&call.argument) } }),
                done,
            ),
            // The number of deleted keys is a result that the other formats lack.
            _ => return None,
        };
        if call.result.is_none() {
            output = json!({ "Error": TIMEOUT });
        }
        let record = json!({
            "ClientId": client, "Input": input, "Output": output, "Call": call.start, "Return": call.end,
        });
        records.push(format!("{record:#}"));
    }
    Some(records)
}

fn sessions(calls: &[Call]) -> Option<Vec<String>> {
    let mut lines = Vec::new();
    for (client, call) in calls.iter().enumerate() {
        for step in call.result.as_ref()?.as_array()? {
            let value = step[2].as_i64().unwrap_or(0);
            lines.push(format!("{}({},{value},{client},{client})", step[0].as_str()?, step[1]));
        }
    }
    Some(lines)
}
