//! The operations of Maelstrom's workload `kafka`, on logs whose messages have offsets.
//!
//! ```text
//! send [[send KEY MESSAGE]] -> [[send KEY [OFFSET MESSAGE]]]
//! poll [[poll]]             -> [[poll {KEY [[OFFSET MESSAGE] ...]}]]
//! assign [KEY ...], crash                     the client starts to read at other offsets
//! ```
//! In a history of the checker, `assign` returns `{committed {KEY OFFSET}, processed {KEY OFFSET}}`; see
//! [`Committed`].

use std::collections::BTreeMap;

use super::event::{Arena, Datum};
use super::maps::fields_of;
use super::objects::{Done, Function};
use super::spelled::{self, argument_and_result};
use super::{Shown, Values, edn};

/// The position of a message in its log.
pub type Offset = i64;

/// An operation with its result. Keys and messages are as they are printed.
pub enum Call {
    /// Appends a message to a log.
    Send {
        /// The name of the log.
        key: String,
        /// The message.
        message: String,
        /// Its offset, if the operation succeeded.
        offset: Option<Offset>,
    },
    /// Returns the next messages of each key; none unless it succeeded.
    Poll(Vec<(String, Vec<(Offset, String)>)>),
    /// The client chooses other keys or offsets.
    Assign(Vec<Committed>),
}

/// A committed offset that a node has reported.
pub struct Committed {
    /// The name of the log.
    pub key: String,
    /// The offset in the reply.
    pub offset: Offset,
    /// The highest offset that any client had tried to commit when the reply arrived.
    pub processed: Option<Offset>,
}

impl Call {
    /// Parses an operation. Fails with the form that was expected.
    pub fn parse(done: &Done, values: &Values) -> Result<Call, &'static str> {
        let (arena, (argument, result)) = (&Arena::new(), argument_and_result(&done.data));
        let step = |value| match list(arena, spelled::datum(arena, values, value))?[..] {
            [step] => list(arena, step),
            _ => None,
        };
        let has_steps = |value| {
            let steps = list(arena, spelled::datum(arena, values, value)).unwrap_or_default();
            steps.into_iter().any(|step| list(arena, step).is_some())
        };
        let is_poll = (done.function == Function::Poll && argument == super::Value::MISSING)
            || has_steps(argument)
            || result.is_some_and(has_steps);
        let reported = || committed(arena, spelled::datum(arena, values, result?));
        let (argument, result) = (step(argument).unwrap_or_default(), result.map(step));
        if done.function == Function::Send {
            return send(arena, &argument, result).ok_or(
                "expected [[send KEY MESSAGE]] as the value of send, and [[send KEY [OFFSET MESSAGE]]] \
                 with the same key and message as its result",
            );
        }
        match result {
            _ if !is_poll => Ok(Call::Assign(reported().unwrap_or_default())),
            None => Ok(Call::Poll(Vec::new())),
            Some(result) => result
                .and_then(|result| poll(arena, &result))
                .ok_or("expected [[poll {KEY [[OFFSET MESSAGE] …]}]] as the value of poll"),
        }
    }

    /// The call and the result in a few words.
    pub fn describe(&self) -> [String; 2] {
        match self {
            Call::Send { key, message, offset } => [
                format!("send {message} to {key}"),
                offset.map_or(String::new(), |offset| format!("offset {offset}")),
            ],
            Call::Poll(logs) => {
                let count = logs.iter().map(|(_, messages)| messages.len() as u64).sum();
                [String::from("poll"), quorate_terminal::counted(count, "message")]
            }
            Call::Assign(_) => [String::from("assign"), String::from("ok")],
        }
    }
}

fn send<'a>(
    arena: &'a Arena,
    argument: &[Datum<'a>],
    result: Option<Option<Vec<Datum<'a>>>>,
) -> Option<Call> {
    let [_, key, message] = *argument else { return None };
    let offset = match result {
        Some(result) => {
            let [_, same_key, sent] = result?[..] else { return None };
            let (offset, same_message) = entry(arena, sent)?;
            if name(same_key) != name(key) || same_message != shown(message) {
                return None;
            }
            Some(offset)
        }
        None => None,
    };
    Some(Call::Send { key: name(key), message: shown(message), offset })
}

fn poll<'a>(arena: &'a Arena, result: &[Datum<'a>]) -> Option<Call> {
    let logs = match result {
        [_] | [_, Datum::Nil] => &[][..],
        [_, logs] => fields_of(arena, *logs)?,
        _ => return None,
    };
    let log = |[key, entries]: &[Datum<'a>; 2]| {
        let entries = list(arena, *entries)?.into_iter().map(|pair| entry(arena, pair));
        Some((name(*key), entries.collect::<Option<_>>()?))
    };
    logs.iter().map(log).collect::<Option<_>>().map(Call::Poll)
}

/// The committed offsets in the result of an `assign`. `None` if it has another form.
fn committed<'a>(arena: &'a Arena, result: Datum<'a>) -> Option<Vec<Committed>> {
    let fields = fields_of(arena, result)?;
    let offsets = |field: &str| {
        let [_, map] = fields.iter().find(|[name, _]| name.name() == Some(field))?;
        let offsets = fields_of(arena, *map)?.iter().map(|pair| match *pair {
            [key, Datum::Int(offset)] => Some((name(key), offset)),
            _ => None,
        });
        offsets.collect::<Option<BTreeMap<String, Offset>>>()
    };
    let processed = offsets("processed")?;
    let report = |(key, offset)| Committed { processed: processed.get(&key).copied(), key, offset };
    Some(offsets("committed")?.into_iter().map(report).collect())
}

fn entry<'a>(arena: &'a Arena, pair: Datum<'a>) -> Option<(Offset, String)> {
    match list(arena, pair)?[..] {
        [Datum::Int(offset), message] => Some((offset, shown(message))),
        _ => None,
    }
}

/// The parts of a list, however deep it is.
fn list<'a>(arena: &'a Arena, datum: Datum<'a>) -> Option<Vec<Datum<'a>>> {
    match datum {
        Datum::Other(deep) if deep.starts_with('[') => {
            spelled::parts(edn::value(arena, deep).ok()?)
        }
        datum => spelled::parts(datum),
    }
}

/// The name of a log, which is a key of a map in the result of a poll.
fn name(key: Datum<'_>) -> String {
    shown(Datum::String(&key.map_key()))
}

fn shown(datum: Datum<'_>) -> String {
    Shown(datum.bytes(&mut Vec::new())).to_string()
}
