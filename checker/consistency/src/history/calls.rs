//! Operations that only a model of the user understands. They keep their recorded fields, as JSON.

use std::ops::Range;

use hashbrown::HashMap;

use super::event::{Arena, Datum, Event, Fields, Kind, Process};
use super::maps::fields_of;
use super::outcome::Answer;
use super::processes::{At, Processes};
use super::roles::{self, Role};
use super::speller::{Speller, json};
use super::{Counts, Events, History, Operation, Rank, Value, Values};

/// An operation with its result. Each part is a JSON text in [`History::values`](super::History::values),
/// or [`Value::MISSING`].
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct RecordedCall {
    /// An object with the fields of the invocation or the record, without its client, times and result.
    pub call: Value,
    /// The result. Missing only if the operation is indeterminate.
    pub output: Value,
    /// An object with the other fields of the completion that differ from the invocation, if there are any.
    pub completion: Value,
    /// Present if the call counts as a success only after the model has classified it as one.
    pub doubt: Option<Doubt<Value>>,
}

/// The reason why only a model can know the outcome of a call. Contains the name of a field.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Doubt<Name> {
    /// The call has failed, but the field has a result, such as a mismatch.
    Answer(Name),
    /// The field has a word such as `failed`, which may be an outcome or a value.
    Status(Name),
}

/// Pairs events that [`event`] has made.
#[derive(Default)]
pub(super) struct Builder {
    processes: Processes<Invoked>,
    calls: Vec<Operation<RecordedCall>>,
    /// The first of each different call that has failed.
    failed: HashMap<Value, Operation<RecordedCall>>,
    speller: Speller,
}

struct Invoked {
    rank: Rank,
    call: Value,
    /// The place of each field in the JSON of `call`.
    fields: Vec<Range<usize>>,
}

/// Returns an event with `fields`, `output` and `doubt` in the places where [`Builder`] expects them.
pub(super) fn event<'a>(
    process: Process,
    kind: Kind,
    fields: Fields<'a>,
    output: Datum<'a>,
    doubt: Option<Doubt<&'a str>>,
) -> Event<'a> {
    let error = match doubt {
        None => Datum::Nil,
        Some(Doubt::Answer(name)) => Datum::String(name),
        Some(Doubt::Status(name)) => Datum::Symbol(name),
    };
    let key = Datum::List(fields.as_flattened());
    let node = Datum::Nil;
    Event { process, kind, function: "", key, value: output, error, time: None, index: None, node }
}

/// As [`event`], for an event that has only the fields of Jepsen.
pub(super) fn of_jepsen<'a>(arena: &'a Arena, recorded: &Event<'a>) -> Event<'a> {
    let Event { process, kind, function, key, value, error, time, index, node } = *recorded;
    let given = [("f", Datum::String(function)), ("key", key), ("error", error)];
    let given = given.into_iter().filter(|(_, datum)| *datum != Datum::Nil);
    let fields = given.chain((kind == Kind::Invoke).then_some(("value", value)));
    let fields = fields.map(|(name, datum)| [Datum::String(name), datum]);
    let fields = bumpalo::collections::Vec::from_iter_in(fields, arena).into_bump_slice();
    let doubt =
        (kind == Kind::Fail && Answer::of(error).is_some()).then_some(Doubt::Answer("error"));
    Event { time, index, node, ..event(process, kind, fields, value, doubt) }
}

impl Builder {
    /// Adds an event. A process may continue after an indeterminate operation.
    pub(super) fn take(
        &mut self,
        at: At<'_>,
        event: &Event<'_>,
        (values, events, counts): (&mut Values, &Events, &mut Counts),
    ) -> Result<(), String> {
        let Datum::List(fields) = event.key else { unreachable!("the intake lists the fields") };
        let fields = fields.as_chunks().0;
        if event.kind == Kind::Invoke {
            counts.operations += 1;
            let fields = self.speller.object(fields, |_| true);
            let call = self.speller.intern(values);
            return self.processes.invoke(at, Invoked { rank: at.rank, call, fields }, events);
        }

        let invoked = self.processes.complete(at, ("", events), |_| Ok(true))?;
        let doubt = match event.error {
            Datum::String(name) => Some(Doubt::Answer(values.intern(name.as_bytes()))),
            Datum::Symbol(name) => Some(Doubt::Status(values.intern(name.as_bytes()))),
            _ => None,
        };
        let mut operation = invoked.without_result(at.process);
        if event.kind == Kind::Info {
            counts.indeterminate += 1;
        } else if event.kind == Kind::Fail && doubt.is_none() {
            counts.failed += 1;
            self.failed.entry(invoked.call).or_insert(operation);
            return Ok(());
        } else {
            let call = values.bytes(invoked.call).expect("it was interned");
            let is_new = |field: &str| {
                !invoked.fields.iter().any(|place| call[place.clone()] == *field.as_bytes())
            };
            let has_new_fields = !self.speller.object(fields, is_new).is_empty();
            if has_new_fields {
                operation.action.completion = self.speller.intern(values);
            }
            self.speller.text.clear();
            self.speller.write(event.value);
            operation.action.output = self.speller.intern(values);
            operation.action.doubt = doubt;
            operation.complete = at.rank;
        }
        self.calls.push(operation);
        Ok(())
    }

    /// Lets each status that may be an outcome count as a value.
    pub(super) fn take_statuses_as_values(&mut self) {
        for call in &mut self.calls {
            call.action.doubt.take_if(|doubt| matches!(doubt, Doubt::Status(_)));
        }
    }

    /// Moves the calls to `history`, ordered by invocation.
    pub(super) fn finish(mut self, history: &mut History) {
        for (process, invoked) in self.processes.take_open() {
            history.counts.indeterminate += 1;
            self.calls.push(invoked.without_result(process));
        }
        history.calls = self.calls;
        history.failed_calls = self.failed.into_values().collect();
        for calls in [&mut history.calls, &mut history.failed_calls] {
            calls.sort_unstable_by_key(|call| call.invoke);
        }
    }
}

impl Invoked {
    fn without_result(&self, process: u64) -> Operation<RecordedCall> {
        let missing = Value::MISSING;
        let action =
            RecordedCall { call: self.call, output: missing, completion: missing, doubt: None };
        Operation { process, invoke: self.rank, complete: Rank::NEVER, action }
    }
}

impl RecordedCall {
    /// The operation in few words, such as `put Key="k" Version=3`, and the result as JSON.
    pub fn describe(&self, values: &Values) -> [String; 2] {
        let text = |part| String::from_utf8_lossy(values.bytes(part).unwrap_or_default());
        let arena = Arena::new();
        let call = text(self.call);
        let mut words = Vec::new();
        let fields =
            super::jsonl::value(&arena, &call).ok().and_then(|call| fields_of(&arena, call));
        add_words(&arena, fields.unwrap_or_default(), &mut words);
        let result = [text(self.output), text(self.completion)].join(" ");
        [words.join(" "), result.trim_end().to_string()]
    }
}

/// Puts the name of the operation first. Leaves out empty fields, because structures have all of theirs.
fn add_words<'a>(arena: &'a Arena, fields: &[[Datum<'a>; 2]], words: &mut Vec<String>) {
    for &[name, datum] in fields {
        let name = name.name().unwrap_or_default();
        match (roles::meaning(name).map(|meaning| meaning.role), datum) {
            (_, Datum::Nil | Datum::String("")) => {}
            (Some(Role::Function | Role::Type), Datum::String(word)) => {
                words.insert(0, word.into())
            }
            (Some(Role::Input), _) if let Some(inner) = fields_of(arena, datum) => {
                add_words(arena, inner, words);
            }
            _ => words.push(format!("{name}={}", json(datum))),
        }
    }
}
