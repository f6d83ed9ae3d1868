//! Watches. A key stands for a range of names. Writers change them, and record the revisions. Watchers
//! read the stream of changes for a while, and then continue through whichever client draws them next,
//! and so at any node.

use std::ops::Range;
use std::time::Duration;

use serde_json::{Value as Json, json};

use super::{Completion, Draws, Function, Kind, Mix, Origin, Request, SeenValues, Trial};
use super::{integer, key_name};

pub struct Watch;

/// The position of a change in the order of all changes.
pub type Revision = u64;

/// A name with its new value; `None` deletes it.
pub type Write = (String, Option<String>);

/// An operation on the range with this number.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Call {
    /// Performs the writes at one revision. Completes with [`changed`].
    Change(usize, Vec<Write>),
    /// Reads the stream of changes. Completes with [`watched`].
    Watch(usize, Reading),
}

/// The part of a stream that one operation reads.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Reading {
    /// The first revision.
    pub from: Revision,
    pub lasts: Duration,
    /// The number of the watcher among those of its key.
    watcher: usize,
}

/// A part of a stream that arrived at once.
#[derive(Clone, PartialEq, Eq, Debug)]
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

/// The number of watchers of each key. With two, each revision is compared.
const WATCHERS: usize = 2;

/// Below the timeout of a client that only reads. etcd sends old events only every 100 ms.
const LASTS_MS: Range<u64> = 50..150;

/// Some watches start this many revisions earlier, to show that faults left the past unchanged.
const REWIND: Range<Revision> = 1..1_000;

const CHANGE: Function = Function { name: "change", kind: Kind::Write, origin: Origin::Drawn };
const WATCH: Function = Function { name: "watch", kind: Kind::Read, origin: Origin::Drawn };

/// The completion of a change. `deleted`: the names of its deletions that found a value.
pub fn changed(revision: Revision, deleted: &[&str]) -> Completion {
    Completion::Ok(Some(json!([revision, deleted]).to_string()))
}

/// The completion of a watch.
pub fn watched(messages: &[Message]) -> Completion {
    Completion::Ok(Some(messages.iter().map(Message::json).collect::<Json>().to_string()))
}

impl Mix for Watch {
    fn name(&self) -> &'static str {
        "watch"
    }

    fn help(&self) -> &'static str {
        "Put and delete values, and watch the stream of these changes"
    }

    fn functions(&self) -> &'static [Function] {
        &[CHANGE, WATCH]
    }

    /// A watch takes as long as many changes, so clients that write seldom watch.
    fn next(&self, draws: &mut Draws, seen_values: &SeenValues) -> Box<dyn Request> {
        let key = draws.key();
        if !draws.only_reads && draws.random.u8(..20) > 0 {
            return Box::new(Call::Change(key, writes(draws)));
        }
        let random = &mut draws.random;
        let (watcher, lasts) =
            (random.usize(..WATCHERS), Duration::from_millis(random.u64(LASTS_MS)));
        let rewind = if random.u8(..8) == 0 { random.u64(REWIND) } else { 0 };
        let next = seen_values.cursors().get(&(key, watcher)).copied().unwrap_or_default();
        let from = next.saturating_sub(rewind).max(1);
        Box::new(Call::Watch(key, Reading { from, lasts, watcher }))
    }

    /// A stream has no end, and no node needs to have all of it.
    fn final_read(&self, _: usize) -> Option<Box<dyn Request>> {
        None
    }

    fn final_write(&self, key: usize, new: String) -> Box<dyn Request> {
        Box::new(Call::Change(key, vec![(String::from(NAMES[0]), Some(new))]))
    }

    fn trial(&self, key: usize) -> Trial {
        let write = |name: &str, value: Option<&str>| (String::from(name), value.map(String::from));
        let first = vec![write("a", Some("1"))];
        let second = vec![write("a", None), write("b", Some("2")), write("c", None)];
        let reading = Reading { from: 1, lasts: Duration::from_secs(1), watcher: 0 };
        let list = |items: &[&str]| items.iter().copied().map(String::from).collect();
        let events = vec![list(&["a=1"]), list(&["a deleted", "b=2"])];
        vec![
            (Box::new(Call::Change(key, first)), Some(Completion::Lists(vec![list(&[])]))),
            (Box::new(Call::Change(key, second)), Some(Completion::Lists(vec![list(&["a"])]))),
            (Box::new(Call::Watch(key, reading)), Some(Completion::Lists(events))),
        ]
    }

    fn erase_unseeded(&self, value: &mut Json) {
        value.pointer_mut("/1/0").filter(|from| from.is_number()).map(Json::take);
    }
}

/// Draws one deletion, or a put with up to two more writes. Its value identifies the change.
fn writes(draws: &mut Draws) -> Vec<Write> {
    let (first, count) = (draws.random.usize(..NAMES.len()), [1, 1, 2, 3][draws.random.usize(..4)]);
    let write = |at: usize| {
        let is_deletion = (at > 0 || count == 1) && draws.random.u8(..3) == 0;
        (String::from(NAMES[(first + at) % NAMES.len()]), (!is_deletion).then(|| draws.new_value()))
    };
    (0..count).map(write).collect()
}

impl Request for Call {
    fn function(&self) -> Function {
        match self {
            Call::Change(..) => CHANGE,
            Call::Watch(..) => WATCH,
        }
    }

    fn key(&self) -> usize {
        let (Call::Change(key, _) | Call::Watch(key, _)) = *self;
        key
    }

    fn written_keys(&self) -> Vec<usize> {
        match *self {
            Call::Change(key, _) => vec![key],
            Call::Watch(..) => Vec::new(),
        }
    }

    fn invoked(&self) -> Json {
        match self {
            Call::Change(key, writes) => json!([key_name(*key), writes]),
            Call::Watch(key, Reading { from, lasts, .. }) => {
                json!([key_name(*key), [from, lasts.as_millis() as u64]])
            }
        }
    }

    fn completed(&self, completion: &Completion) -> Json {
        let of_result = |result| json!([key_name(self.key()), result]);
        result(completion).map_or_else(|| self.invoked(), of_result)
    }

    fn parse(&self, value: &Json) -> Option<Completion> {
        let Call::Change(_, writes) = self else { return Some(watched(&messages(&value[1])?)) };
        let [number, deleted] = &value[1].as_array()?[..] else { return None };
        let is_deletion = |name: &&str| writes.contains(&(String::from(*name), None));
        let deleted = deleted.as_array()?.iter().map(|name| name.as_str().filter(is_deletion));
        Some(changed(revision(number)?, &deleted.collect::<Option<Vec<&str>>>()?))
    }

    /// Moves the watcher past all that it has received.
    fn observe(&self, completion: &Completion, seen: &SeenValues) {
        let Call::Watch(key, Reading { watcher, .. }) = *self else { return };
        let received = result(completion).and_then(|result| messages(&result)).unwrap_or_default();
        let mut cursors = seen.cursors();
        let cursor = cursors.entry((key, watcher)).or_default();
        *cursor = received.iter().map(Message::next).fold(*cursor, Revision::max);
    }

    /// The deleted names of a change, or the sorted writes of each revision of a watch.
    fn foreseeable(&self, completion: Completion) -> Completion {
        let Some(result) = result(&completion) else { return completion };
        let Call::Watch(..) = self else {
            return Completion::Lists(super::list(&result[1]).into_iter().collect());
        };
        let mut events = Vec::new();
        for message in messages(&result).unwrap_or_default() {
            let Message::Events(more) = message else { continue };
            events.extend(more);
        }
        events.sort();
        let text = |(_, (name, value)): &(Revision, Write)| match value {
            Some(value) => format!("{name}={value}"),
            None => format!("{name} deleted"),
        };
        let revisions = events.chunk_by(|one, other| one.0 == other.0);
        Completion::Lists(revisions.map(|events| events.iter().map(text).collect()).collect())
    }
}

impl Message {
    /// The revision at which a watcher continues after this message.
    fn next(&self) -> Revision {
        match self {
            Message::Events(events) => events.last().map_or(0, |(revision, _)| revision + 1),
            Message::Progress(revision) => revision + 1,
            Message::Compacted(revision) => *revision,
        }
    }

    fn json(&self) -> Json {
        match self {
            Message::Events(events) => {
                let events = events.iter().map(|(at, (name, value))| json!([at, name, value]));
                [json!("events")].into_iter().chain(events).collect()
            }
            Message::Progress(revision) => json!(["progress", revision]),
            Message::Compacted(revision) => json!(["compacted", revision]),
        }
    }

    fn parse(message: &Json) -> Option<Message> {
        let event = |event: &Json| {
            let (number, name, value): (Json, _, _) =
                serde::Deserialize::deserialize(event).ok()?;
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

/// The result in a successful completion, which holds only text.
fn result(completion: &Completion) -> Option<Json> {
    let Completion::Ok(Some(text)) = completion else { return None };
    serde_json::from_str(text).ok()
}

/// Parses the result of a watch. `None` if it is malformed, or goes on after its end.
fn messages(result: &Json) -> Option<Vec<Message>> {
    let messages = result.as_array()?.iter().map(Message::parse).collect::<Option<Vec<_>>>()?;
    let goes_on = messages.iter().rev().skip(1).any(|one| matches!(one, Message::Compacted(_)));
    (!goes_on).then_some(messages)
}

/// Parses a revision, which may also be the text of a number.
pub fn revision(number: &Json) -> Option<Revision> {
    integer(number)?.try_into().ok()
}
