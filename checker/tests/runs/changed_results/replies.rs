//! Spells the calls and outcomes of the reference as the manual does, for client programs and for Maelstrom.

use quorate_harness::workloads::{Operation, Workload};
use serde_json::{Value as Json, json};

use super::cases::Change;
use super::reference::{Call, Outcome};

pub(super) fn operation(workload: &'static Workload, call: &Call, key: usize) -> Operation {
    let argument = match call.function {
        "txn" => steps(workload, &call.argument, key),
        "send" => json!([["send", "0", call.argument]]),
        "poll" => json!([["poll"]]),
        _ => call.argument.clone(),
    };
    workload.call(call.function, key, argument)
}

/// The fields that `puppet.py` puts into its reply.
pub(super) fn reply(operation: &Operation, outcome: &Outcome, change: Option<Change>) -> Json {
    let is_wrong = change == Some(Change::WrongValue);
    let mut fields = if operation.workload.is_of_maelstrom() {
        reply_of_node(operation, outcome, is_wrong)
    } else {
        reply_of_program(operation, outcome, is_wrong)
    };
    if change == Some(Change::WrongType) {
        fields["type"] = json!("done");
    }
    fields
}

fn reply_of_program(operation: &Operation, outcome: &Outcome, is_wrong: bool) -> Json {
    let result = match outcome {
        Outcome::Ok(result) => result,
        Outcome::Failed => return json!({ "type": "fail" }),
        Outcome::Mismatch(found) => {
            let error = match found {
                None => json!("the key has another value"),
                Some(Json::Null) => json!(["missing"]),
                Some(value) => json!(["mismatch", value]),
            };
            return json!({ "type": "fail", "error": error });
        }
    };
    let entries = result.as_array().into_iter().flatten();
    let result = match operation.names() {
        (_, "txn") => return json!({ "type": "ok", "value": done(operation, result, is_wrong) }),
        _ if is_wrong => json!(false),
        ("bank", "read") => {
            entries.enumerate().map(|(account, sum)| (account.to_string(), sum.clone())).collect()
        }
        (_, "change") => json!([result, []]),
        (_, "watch") => {
            entries.map(|entry| json!(["events", [entry[0], "a", entry[1][0][1]]])).collect()
        }
        _ => result.clone(),
    };
    json!({ "type": "ok", "value": [operation.key_name(), result] })
}

fn reply_of_node(operation: &Operation, outcome: &Outcome, is_wrong: bool) -> Json {
    let error = |code: u8| json!({ "type": "error", "code": code });
    let result = match outcome {
        Outcome::Ok(result) => result,
        Outcome::Failed => return error(11),
        Outcome::Mismatch(None) => return error(22),
        Outcome::Mismatch(Some(_)) => return error(20),
    };
    let (field, result) = match operation.names() {
        (_, "txn") => return json!({ "txn": done(operation, result, is_wrong) }),
        ("lin-kv", "read") if result.is_null() && !is_wrong => return error(20),
        ("broadcast", "read") => ("messages", result.clone()),
        (_, "echo") => ("echo", result.clone()),
        (_, "generate") => ("id", result.clone()),
        (_, "send") => ("offset", result.clone()),
        (_, "poll") => ("msgs", json!({ "0": result })),
        _ => ("value", result.clone()),
    };
    json!({ field: if is_wrong { json!(false) } else { result } })
}

/// The steps of a completed transaction. `is_wrong`: whether the first one has `false` as its value.
fn done(transaction: &Operation, result: &Json, is_wrong: bool) -> Json {
    let mut done = steps(transaction.workload, result, transaction.key);
    if is_wrong {
        done[0][2] = json!(false);
    }
    done
}

fn steps(workload: &Workload, pairs: &Json, key: usize) -> Json {
    let key = if workload.is_of_maelstrom() { json!(key) } else { json!(format!("k{key}")) };
    pairs.as_array().into_iter().flatten().map(|pair| json!([pair[0], key, pair[1]])).collect()
}
