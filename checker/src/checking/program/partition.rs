//! Asks a model for the key of each call, and for the outcomes that only it can know.
//!
//! ```text
//! {"type":"key","call":{"op":"get","key":"k"},"output":0}            "k"
//! {"type":"key","call":{"op":"put","key":"k"},"output":"ErrBusy"}    {"key":"k","outcome":"info"}
//! ```

use std::collections::BTreeMap;

use hashbrown::HashMap;
use quorate_consistency::history::{Doubt, History, Operation, Rank, RecordedCall, Value};
use serde::Deserialize;
use serde_json::value::RawValue;

use super::dialogue::{Dialogue, ModelError, Request, quoted};
use super::machine::Calls;

/// The calls of one key.
pub(super) struct Part {
    /// The key as JSON.
    pub key: String,
    pub calls: Vec<Operation<RecordedCall>>,
}

/// The calls of a history, as the model has classified them.
#[derive(Default)]
pub(super) struct Partition {
    /// The keys, in the order of their first calls.
    pub parts: Vec<Part>,
    /// The calls that are left out beside those that the reader has left out.
    pub failed: Vec<Operation<RecordedCall>>,
    /// The fields with results of those calls that the model has not classified, each with its first line.
    pub unchecked_results: BTreeMap<String, u64>,
}

/// The answer of a model that classifies a call.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Classified<'a> {
    #[serde(borrow)]
    key: &'a RawValue,
    #[serde(borrow)]
    outcome: &'a RawValue,
}

#[derive(Clone, Copy, PartialEq, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Outcome {
    Ok,
    Fail,
    #[serde(alias = "unknown")]
    Info,
}

/// Groups the calls of `history` by their keys.
pub(super) fn partition(
    dialogue: &mut Dialogue,
    history: &History,
) -> Result<Partition, ModelError> {
    let calls = Calls { history, all: &history.calls };
    let mut numbers: HashMap<RecordedCall, usize> = HashMap::new();
    let mut first_calls = Vec::new();
    let number = |(index, call): (u32, &Operation<RecordedCall>)| {
        *numbers.entry(call.action).or_insert_with(|| {
            first_calls.push(index);
            first_calls.len() - 1
        })
    };
    let numbers = Vec::from_iter((0..).zip(calls.all).map(number));
    let mut answers = Vec::new();
    dialogue
        .values(first_calls.iter().map(|&index| request(calls, index)), |key| answers.push(key))?;

    let mut partition = Partition::default();
    let mut places: HashMap<&str, usize> = HashMap::new();
    let mut keyless = None;
    // For each different call, its outcome and the index of its part.
    let mut fates = Vec::new();
    for (&index, answer) in first_calls.iter().zip(&answers) {
        let (key, outcome) = partition.classify(dialogue, calls, index, answer)?;
        if outcome == Outcome::Fail {
            fates.push((outcome, 0));
            continue;
        }
        if key == "null" {
            keyless.get_or_insert(index);
        }
        let place = *places.entry(key).or_insert_with(|| {
            partition.parts.push(Part { key: key.to_string(), calls: Vec::new() });
            partition.parts.len() - 1
        });
        fates.push((outcome, place));
    }
    if let Some(index) = keyless
        && partition.parts.len() > 1
    {
        let request = request(calls, index);
        let what = format!(
            "answered {} with null, but named keys for other calls; if a call concerns several keys, \
             answer null for all calls",
            quoted(&request.text)
        );
        return Err(dialogue.wrong(request.line, &what));
    }

    for (call, number) in calls.all.iter().zip(numbers) {
        match fates[number] {
            (Outcome::Ok, place) => partition.parts[place].calls.push(*call),
            (Outcome::Info, place) => partition.parts[place].calls.push(without_result(call)),
            (Outcome::Fail, _) => partition.failed.push(without_result(call)),
        }
    }
    Ok(partition)
}

/// The key in an answer to `key`.
pub(super) fn key_in(answer: &str) -> &str {
    classified(answer).map_or(answer, |classified| classified.key.get())
}

/// The request for the key of the call at `index`.
pub(super) fn request(calls: Calls<'_>, index: u32) -> Request {
    calls.about(index, String::from(r#"{"type":"key""#))
}

impl Partition {
    /// The key and the outcome of the call at `index`, by the `answer` of the model or else by the reader.
    fn classify<'a>(
        &mut self,
        dialogue: &Dialogue,
        calls: Calls<'_>,
        index: u32,
        answer: &'a str,
    ) -> Result<(&'a str, Outcome), ModelError> {
        let line = calls.request(index, String::new()).line;
        if let Some(Classified { key, outcome }) = classified(answer) {
            let outcome = serde_json::from_str(outcome.get()).map_err(|_| {
                let what =
                    format!("named the outcome {}; name ok, fail or info", quoted(outcome.get()));
                dialogue.wrong(line, &what)
            })?;
            return Ok((key.get(), outcome));
        }

        let call = &calls.all[index as usize];
        let name = |field| calls.json(field).unwrap_or_default();
        match call.action.doubt {
            None => Ok((answer, Outcome::Ok)),
            Some(Doubt::Answer(field)) => {
                let line = calls.history.events.line(call.complete).unwrap_or(line);
                self.unchecked_results.entry(name(field).to_string()).or_insert(line.into());
                Ok((answer, Outcome::Fail))
            }
            Some(Doubt::Status(field)) => {
                let fields = [call.action.completion, call.action.call].map(name);
                let fields =
                    fields.map(|json| serde_json::from_str::<serde_json::Value>(json).ok());
                let word = fields.iter().flatten().find_map(|fields| fields.get(name(field)));
                let why = format!(
                    "the {} {} may be an outcome or a value; record an outcome as ok, fail or unknown, \
                     or let the model answer key with {{\"key\": KEY, \"outcome\": ok, fail or info}}",
                    quoted(name(field)),
                    quoted(&word.map(ToString::to_string).unwrap_or_default())
                );
                Err(ModelError::Wrong(line, why))
            }
        }
    }
}

/// `answer`: canonical JSON, whose fields are sorted.
fn classified(answer: &str) -> Option<Classified<'_>> {
    answer.starts_with(r#"{"key":"#).then(|| serde_json::from_str(answer).ok())?
}

fn without_result(call: &Operation<RecordedCall>) -> Operation<RecordedCall> {
    let action = RecordedCall {
        output: Value::MISSING,
        completion: Value::MISSING,
        doubt: None,
        ..call.action
    };
    Operation { complete: Rank::NEVER, action, ..*call }
}
