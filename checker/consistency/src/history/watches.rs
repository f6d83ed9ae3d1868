//! The operations of watch histories. A key stands for a range of names, whose changes have revisions.
//!
//! ```text
//! change [[NAME VALUE] [NAME nil] ...] -> [REVISION [DELETED ...]]      nil deletes the name
//! watch  FROM, or [FROM MILLISECONDS]  -> [MESSAGE ...]
//!
//! MESSAGE: ["events" [REVISION NAME VALUE] ...], ["progress" REVISION] or ["compacted" REVISION]
//! ```
//! [`Done`] has no form for these, so it holds the spellings of the argument and of the result.

use std::collections::BTreeMap;
use std::fmt;

use super::event::{Arena, Datum};
use super::objects::{Done, Function};
use super::spelled::{self, parts};
use super::{Shown, Value, Values};

/// The position of a change in the order of all changes.
pub type Revision = u64;

/// A name or a value, as [`Values::bytes`] returns it.
pub type Text = Vec<u8>;

/// The new value of each name; `None` if it is deleted.
pub type Writes = BTreeMap<Text, Option<Text>>;

/// An operation with its result.
pub enum Call {
    /// A call of `change`.
    Change(Change),
    /// A call of `watch`.
    Watch(Watch),
}

/// Writes that take effect together.
/// Invariant: `writes` has a put, or exactly one deletion.
pub struct Change {
    /// The writes, as they were invoked.
    pub writes: Writes,
    /// The acknowledged revision, and the writes without deletions of missing names.
    pub result: Option<(Revision, Writes)>,
}

/// One stream of a watcher.
pub struct Watch {
    /// The first revision that the watcher requested.
    pub from: Revision,
    /// Empty unless the operation succeeded. Only the last can be [`Message::Compacted`].
    pub messages: Vec<Message>,
}

/// A part of a stream that arrived at once.
pub enum Message {
    /// At least one event.
    Events(Vec<Event>),
    /// The stream has had all events up to this revision.
    Progress(Revision),
    /// The stream ends, because the node has no events before this revision.
    Compacted(Revision),
}

/// One write, as a watcher received it.
pub struct Event {
    /// The revision of its change.
    pub revision: Revision,
    /// The name that was written.
    pub name: Text,
    /// `None` for a deletion.
    pub value: Option<Text>,
}

/// A write for output: `a="3.1"`, or `a=nil`.
pub struct ShownWrite<'a>(pub &'a Text, pub &'a Option<Text>);

/// Number of writes or messages to print.
const SHOWN_MAX: usize = 3;

impl Call {
    /// Parses an operation. Fails with the form that was expected.
    pub fn parse(done: &Done, values: &Values) -> Result<Call, String> {
        let arena = Arena::new();
        let datum = |value: Value| spelled::datum(&arena, values, value);
        let (argument, result) = spelled::argument_and_result(&done.data);
        let (argument, result) = (datum(argument), result.map(datum));
        match done.function {
            Function::Change => Change::parse(argument, result).map(Call::Change),
            _ => Watch::parse(argument, result).map(Call::Watch),
        }
        .map_err(String::from)
    }

    /// The call and the result in a few words.
    pub fn describe(&self) -> [String; 2] {
        match self {
            Call::Change(change) => change.describe(),
            Call::Watch(watch) => watch.describe(),
        }
    }
}

impl Change {
    fn parse(argument: Datum<'_>, result: Option<Datum<'_>>) -> Result<Change, &'static str> {
        let write = |pair: &Datum<'_>| match parts(*pair)?[..] {
            [name, value] => Some((text(name)?, text(value))),
            _ => None,
        };
        let pairs = parts(argument).unwrap_or_default();
        let writes = pairs.iter().map(write).collect::<Option<Writes>>();
        let writes = writes.filter(|writes| !writes.is_empty() && writes.len() == pairs.len());
        let writes = writes.ok_or("expected [[NAME, VALUE], …] for change, with each name once")?;
        if writes.len() > 1 && writes.values().all(Option::is_none) {
            return Err("a change of several names must put one, whose value identifies it");
        }
        let acknowledged = |result: Datum<'_>| {
            let [number, deleted] = parts(result)?[..] else { return None };
            let mut done = writes.clone();
            done.retain(|_, value| value.is_some());
            for name in parts(deleted)? {
                let name = text(name).filter(|name| writes.get(name) == Some(&None))?;
                done.insert(name, None);
            }
            Some((revision(number)?, done))
        };
        let expected = "expected [REVISION, [NAME, …]] as the result of change, with the names \
                        that it deleted";
        let result = result.map(|result| acknowledged(result).ok_or(expected)).transpose()?;
        Ok(Change { writes, result })
    }

    /// As [`Call::describe`].
    pub fn describe(&self) -> [String; 2] {
        let result = match &self.result {
            Some((revision, done)) if !done.is_empty() => format!("revision {revision}"),
            _ => String::from("no effect"),
        };
        [format!("change {}", shown(&self.writes)), result]
    }
}

impl Watch {
    fn parse(argument: Datum<'_>, result: Option<Datum<'_>>) -> Result<Watch, &'static str> {
        let from = revision(argument.pair().map_or(argument, |[from, _]| from));
        let from = from.ok_or("expected REVISION or [REVISION, MILLISECONDS] for watch")?;
        let messages = result.map_or(Some(Vec::new()), |result| {
            parts(result)?.into_iter().map(Message::parse).collect()
        });
        let messages = messages.ok_or(
            "expected a list of messages as the result of watch: [\"events\", [REVISION, NAME, \
             VALUE], …], [\"progress\", REVISION] or [\"compacted\", REVISION]",
        )?;
        match messages.iter().rev().skip(1).any(|one| matches!(one, Message::Compacted(_))) {
            true => Err("a message follows \"compacted\"; record a new watch for it"),
            false => Ok(Watch { from, messages }),
        }
    }

    /// As [`Call::describe`].
    pub fn describe(&self) -> [String; 2] {
        let result = match self.messages.is_empty() {
            true => String::from("nothing"),
            false => few(self.messages.iter(), ", "),
        };
        [format!("watch from {}", self.from), result]
    }
}

impl Message {
    fn parse(message: Datum<'_>) -> Option<Message> {
        let event = |event: &Datum<'_>| {
            let [number, name, value] = parts(*event)?[..] else { return None };
            Some(Event { revision: revision(number)?, name: text(name)?, value: text(value) })
        };
        let Datum::List([kind, rest @ ..]) = message else { return None };
        match (kind.name()?, rest) {
            ("events", [_, ..]) => {
                rest.iter().map(event).collect::<Option<_>>().map(Message::Events)
            }
            ("progress", [number]) => revision(*number).map(Message::Progress),
            ("compacted", [number]) => revision(*number).map(Message::Compacted),
            _ => None,
        }
    }
}

/// Formats writes; of many, only the first.
pub fn shown(writes: &Writes) -> String {
    few(writes.iter().map(|(name, value)| ShownWrite(name, value)), " ")
}

impl fmt::Display for ShownWrite<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}={}", Shown(Some(self.0)), Shown(self.1.as_deref()))
    }
}

/// Names events only by their first and last revision.
impl fmt::Display for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Message::Events(events) => match &events[..] {
                [first, .., last] if first.revision != last.revision => {
                    write!(f, "{}…{}", first.revision, last.revision)
                }
                _ => write!(f, "{}", events[0].revision),
            },
            Message::Progress(revision) => write!(f, "progress {revision}"),
            Message::Compacted(revision) => write!(f, "compacted {revision}"),
        }
    }
}

fn few(items: impl ExactSizeIterator<Item = impl fmt::Display>, separator: &str) -> String {
    let more = items.len().checked_sub(SHOWN_MAX).filter(|more| *more > 0);
    let texts = items.take(SHOWN_MAX).map(|item| item.to_string());
    texts.chain(more.map(|more| format!("({more} more)"))).collect::<Vec<_>>().join(separator)
}

/// The parts of a list; `None` for anything else.
fn revision(datum: Datum<'_>) -> Option<Revision> {
    let Datum::Int(number) = datum else { return None };
    number.try_into().ok()
}

/// `None` for nil.
fn text(datum: Datum<'_>) -> Option<Text> {
    datum.bytes(&mut Vec::new()).map(<[u8]>::to_vec)
}
