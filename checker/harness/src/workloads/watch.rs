//! Watches. A key stands for a range of names. Writers change them, and record the revisions. Watchers
//! read the stream of changes for a while, and then continue through whichever client draws them next,
//! and so at any node.

use std::ops::Range;
use std::time::Duration;

use serde::Deserialize;
use serde_json::{Value as Json, json};

use super::operation::integer;
use super::{
    Completion, Draws, Function, Hooks, Operation, PEAK_RATE, SeenValues, Trial, Workload,
};

/// A `change` performs its [`writes`] at one revision, and returns `[revision, deleted]`: the names of
/// its deletions that found a value. A `watch` reads a [`stream`], and returns its [`Message`]s.
pub static WATCH: Workload = Workload {
    name: "watch",
    help: "Put and delete values, and watch the stream of these changes",
    functions: &[
        Function { result: Some(parse_change), ..Function::write("change") },
        Function::read("watch", |_, value| Some(Json::from_iter(messages(&value[1])?))),
    ],
    is_basic: false,
    values: super::Values::Fixed,
    peak_rate: PEAK_RATE,
    next,
    // A stream has no end, and no node needs to have all of it.
    final_read: None,
    final_write: |key, new| WATCH.call("change", key, json!([[NAMES[0], new]])),
    trial,
    hooks: Hooks {
        erase_unseeded: |it| {
            drop(it.pointer_mut("/1/0").filter(|from| from.is_number()).map(Json::take))
        },
        observe,
        foreseeable,
        ..Hooks::PLAIN
    },
};

/// The position of a change in the order of all changes.
pub type Revision = u64;

/// A name with its new value; `None` deletes it.
pub type Write = (String, Option<String>);

/// A part of a stream that arrived at once.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Message {
    /// At least one event.
    Events(Vec<(Revision, Write)>),
    /// The stream has had all events up to this revision.
    Progress(Revision),
    /// The stream ends, because the node has no events before this revision.
    Compacted(Revision),
}

/// Few names, so that most deletions find a value.
const NAMES: [&str; 4] = ["a", "b", "c", "d"];

/// Two watchers for each key, so that their streams can be compared with each other.
const WATCHERS: usize = 2;

/// Below the timeout of a client that only reads. etcd sends old events only every 100 ms.
const LASTS_MS: Range<u64> = 50..150;

/// Some watches start this many revisions earlier, to show that faults left the past unchanged.
const REWIND: Range<Revision> = 1..1_000;

/// The writes of a change.
pub fn writes(change: &Operation) -> Vec<Write> {
    Vec::deserialize(&change.argument).expect("a change has writes")
}

/// The first revision that a watch requests, and how long it reads.
pub fn stream(watch: &Operation) -> (Revision, Duration) {
    let (from, lasts_ms) = Deserialize::deserialize(&watch.argument).expect("a watch has both");
    (from, Duration::from_millis(lasts_ms))
}

/// Parses a revision, which may also be the text of a number.
pub fn revision(number: &Json) -> Option<Revision> {
    integer(number)?.try_into().ok()
}

/// A watch takes as long as many changes, so clients that write seldom watch.
fn next(draws: &mut Draws, seen_values: &SeenValues) -> Operation {
    let key = draws.key();
    if !draws.is_pinned && draws.random.u8(..20) > 0 {
        return WATCH.call("change", key, json!(draw_writes(draws)));
    }
    let random = &mut draws.random;
    let (watcher, lasts_ms) = (random.usize(..WATCHERS) as u64, random.u64(LASTS_MS));
    let rewind = if random.u8(..8) == 0 { random.u64(REWIND) } else { 0 };
    let next = seen_values.cursors().get(&(key, watcher)).copied().unwrap_or_default();
    let from = next.saturating_sub(rewind).max(1);
    Operation { memo: watcher, ..WATCH.call("watch", key, [from, lasts_ms]) }
}

/// Draws one deletion, or a put with up to two more writes. Its value identifies the change.
fn draw_writes(draws: &mut Draws) -> Vec<Write> {
    let (first, count) = (draws.random.usize(..NAMES.len()), [1, 1, 2, 3][draws.random.usize(..4)]);
    let write = |at: usize| {
        let is_deletion = (at > 0 || count == 1) && draws.random.u8(..3) == 0;
        (String::from(NAMES[(first + at) % NAMES.len()]), (!is_deletion).then(|| draws.new_value()))
    };
    (0..count).map(write).collect()
}

fn trial(key: usize) -> Trial {
    let calls = [
        ("change", json!([["a", "1"]]), json!([])),
        ("change", json!([["a", null], ["b", "2"], ["c", null]]), json!(["a"])),
        ("watch", json!([1, 1_000]), json!([[["a", "1"]], [["a", null], ["b", "2"]]])),
    ];
    calls.map(|(name, argument, result)| (WATCH.call(name, key, argument), Some(result))).into()
}

fn parse_change(change: &Operation, value: &Json) -> Option<Json> {
    let (number, deleted): (Json, Vec<String>) = Deserialize::deserialize(&value[1]).ok()?;
    let is_deletion = |name: &String| writes(change).contains(&(name.clone(), None));
    deleted.iter().all(is_deletion).then_some(json!([revision(&number)?, deleted]))
}

/// Moves the watcher past all that it has received.
fn observe(operation: &Operation, completion: &Completion, seen: &SeenValues) {
    let (Completion::Ok(result), "watch") = (completion, operation.function.name) else { return };
    let mut cursors = seen.cursors();
    let cursor = cursors.entry((operation.key, operation.memo)).or_default();
    *cursor = messages(result).iter().flatten().map(Message::next).fold(*cursor, Revision::max);
}

/// The deleted names of a change, or the sorted writes of each revision of a watch.
fn foreseeable(operation: &Operation, result: Json) -> Json {
    if operation.function.name == "change" {
        return result[1].clone();
    }
    let mut events = Vec::new();
    for message in messages(&result).unwrap_or_default() {
        let Message::Events(more) = message else { continue };
        events.extend(more);
    }
    events.sort();
    let revisions = events.chunk_by(|one, other| one.0 == other.0);
    revisions.map(|events| Json::from_iter(events.iter().map(|(_, write)| json!(write)))).collect()
}

impl From<Message> for Json {
    fn from(message: Message) -> Json {
        match message {
            Message::Events(events) => {
                let events = events.iter().map(|(at, (name, value))| json!([at, name, value]));
                [json!("events")].into_iter().chain(events).collect()
            }
            Message::Progress(revision) => json!(["progress", revision]),
            Message::Compacted(revision) => json!(["compacted", revision]),
        }
    }
}

impl Message {
    /// The revision at which a watcher continues after this message.
    pub(crate) fn next(&self) -> Revision {
        match self {
            Message::Events(events) => events.last().map_or(0, |(revision, _)| revision + 1),
            Message::Progress(revision) => revision + 1,
            Message::Compacted(revision) => *revision,
        }
    }

    fn parse(message: &Json) -> Option<Message> {
        let event = |event: &Json| {
            let (number, name, value): (Json, _, _) = Deserialize::deserialize(event).ok()?;
            Some((revision(&number)?, (name, value)))
        };
        let (kind, rest) = message.as_array()?.split_first()?;
        match (kind.as_str()?, rest) {
            ("events", [_, ..]) => {
                rest.iter().map(event).collect::<Option<_>>().map(Message::Events)
            }
            ("progress", [number]) => revision(number).map(Message::Progress),
            ("compacted", [number]) => revision(number).map(Message::Compacted),
            _ => None,
        }
    }
}

/// Parses the result of a watch. `None` if it is malformed, or goes on after its end.
pub(crate) fn messages(result: &Json) -> Option<Vec<Message>> {
    let messages = result.as_array()?.iter().map(Message::parse).collect::<Option<Vec<_>>>()?;
    let goes_on = messages.iter().rev().skip(1).any(|one| matches!(one, Message::Compacted(_)));
    (!goes_on).then_some(messages)
}
