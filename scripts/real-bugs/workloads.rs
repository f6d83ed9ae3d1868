//! The checker's workloads on top of `get`, and an atomic `put` of several keys.
#![allow(dead_code)]
use serde_json::{json, Value};
use std::collections::BTreeMap;

pub type Changes = BTreeMap<String, Option<String>>;
pub type Result<T> = std::result::Result<T, Box<dyn std::error::Error>>;

pub fn apply(
    request: &Value,
    get: impl Fn(&str) -> Result<Option<String>>,
) -> Result<(Value, Changes)> {
    let has_lists = request["workload"] == "set" || request["workload"] == "append";
    let (f, value) = (&request["f"], &request["value"]);
    let mut steps = if f == "txn" { value.clone() } else { json!([[f, value[0], value[1]]]) };
    let mut changes = Changes::new();
    for step in steps.as_array_mut().unwrap() {
        let key = step[1].as_str().unwrap().to_owned();
        let old = changes.get(&key).cloned().map_or_else(|| get(&key), Ok)?;
        let new = match step[0].as_str().unwrap() {
            "r" | "read" => {
                step[2] = if has_lists {
                    json!(old.as_ref().map(|it| Vec::from_iter(it.split(','))))
                } else {
                    json!(old)
                };
                continue;
            }
            "cas" if step[2][0] != json!(old) => {
                return Ok((
                    json!({"id": request["id"], "type": "fail", "error": "the key has another value"}),
                    changes,
                ));
            }
            "cas" => step[2][1].as_str().map(String::from),
            "add" | "append" => {
                Some(old.map_or(String::new(), |it| it + ",") + step[2].as_str().unwrap())
            }
            _ => step[2].as_str().map(String::from),
        };
        changes.insert(key, new);
    }
    let value = if f == "txn" { steps } else { json!([steps[0][1], steps[0][2]]) };
    Ok((json!({"id": request["id"], "type": "ok", "value": value}), changes))
}

/// Prints the line with one write. `println!` would split a line that exceeds its buffer.
pub fn print_reply(reply: &Value) {
    let line = format!("{reply}\n");
    print!("{line}");
}

/// After an error, the store stays open, as it would in an application.
pub fn serve(
    get: impl Fn(&str) -> Result<Option<String>>,
    put: impl Fn(Changes) -> Result<()>,
) -> Result<()> {
    for line in std::io::stdin().lines() {
        let request: Value = serde_json::from_str(&line?)?;
        let done = apply(&request, &get).and_then(|(reply, changes)| {
            if changes.is_empty() {
                Ok(reply)
            } else {
                put(changes).map(|()| reply)
            }
        });
        let reply = done.unwrap_or_else(
            |error| json!({"id": request["id"], "type": "info", "error": error.to_string()}),
        );
        print_reply(&reply);
    }
    Ok(())
}
