//! Converts maps that are not in Jepsen's spelling: events with other names of fields, and records
//! of whole operations.
//!
//! ```text
//! {"client":"ann","type":"ok","op":"get","key":"k","result":4,"ts":"2030-01-01T10:00:00Z"}
//! {"client":"ann","op":"get","key":"k","output":4,"start_ms":100,"end_ms":180}
//! ```
//!
//! The verdict line lists unknown fields as `fields ignored`, except common harmless ones such as
//! `id` and `latency`. A known field is listed, too, if it holds a result that is not checked, such
//! as `found` of a `delete`, or `old` of a `put`; [`results`] finds the results among all these. If the reads have an unknown field and no known
//! field for their result, the file is refused, because the unknown field probably holds the
//! result.

use std::collections::BTreeSet;

use hashbrown::HashMap;

use self::found::Found;
use super::error::start;
use super::event::{Arena, Datum, Event, Fields, Kind, Process};
use super::outcome::{Rivals, StandIns};
use super::roles::{self, Meaning, Role};
use super::time::Time;
use super::{Clients, ReadError, edn};

mod built_in;
mod for_model;
mod found;
mod reported;
mod results;
mod unchecked;

/// An event with its exact time.
pub(super) type Timed<'a> = (Event<'a>, Option<Time>);

/// The contents of a map.
pub(super) enum Converted<'a> {
    Event(Timed<'a>),
    /// The invocation and the completion of an operation.
    Record([Timed<'a>; 2]),
}

/// Converts the maps of one file.
#[derive(Default)]
pub(super) struct Maps {
    meanings: HashMap<String, Option<Meaning>>,
    pub clients: Clients,
    /// The names of the fields that had no effect.
    pub ignored: BTreeSet<String>,
    pub results: results::Results,
    pub statuses: for_model::Statuses,
    /// The lines and the processes of the invocations that are marked as final.
    pub finals: Vec<(u64, u64)>,
    /// Unknown fields of reads without a result: the name, the first line, and whether the read
    /// lacks even a value of nil.
    suspects: Vec<(String, u64, bool)>,
    /// Unknown fields that are not results, because invocations or reads with a result have them.
    cleared: BTreeSet<String>,
    records: u64,
    /// Whether records have clients. Known after the first record.
    has_clients: Option<bool>,
    has_returns: bool,
    /// Whether an invocation had its time in a field such as `call`.
    has_calls: bool,
    /// The line of the current map.
    line: u64,
    /// Whether keys start with a value, so that `""` does not stand for a missing key.
    pub has_initial: bool,
    /// Whether results may be stand-ins. Those of Jepsen's `ok` are not.
    has_stand_ins: bool,
    pub stand_ins: StandIns,
    rivals: Rivals,
    /// The spellings of the name and the key of the open operation of each client.
    open: HashMap<u64, [String; 2]>,
}

/// The field with which Maelstrom marks the reads after the final wait.
const FINAL: &str = "final?";

/// The error for a map that is neither an event nor a record.
const NO_EVENT: &str = "expected an event with the type invoke, ok, fail or info, or an operation with the \
                        times `call` and `return`";

/// Maximum number of unknown names to remember.
const NAMES_MAX: usize = 1_000;

impl Maps {
    /// Converts the map in `line`. `are_records`: whether the maps before it are records; `None` if
    /// there are none.
    pub(super) fn convert<'a>(
        &mut self,
        arena: &'a Arena,
        line: u64,
        fields: Fields<'a>,
        are_records: Option<bool>,
    ) -> Result<Converted<'a>, String> {
        self.line = line;
        let mut found = Found::default();
        self.add(&mut found, fields, Role::Value)?;
        let is_fault = found.is_fault();
        let is_record = !is_fault && are_records.unwrap_or(found.looks_like_record());
        if is_record || !found.has(Role::Value) {
            self.flatten(arena, &mut found)?;
        }
        let converted = match is_record {
            true => Converted::Record(self.record(arena, &mut found)?),
            false => Converted::Event(self.event(arena, &mut found, is_fault)?),
        };
        if !is_fault {
            let (Converted::Event((last, _)) | Converted::Record([_, (last, _)])) = &converted;
            found.unknown.retain(|(name, _)| *name != FINAL);
            self.note_unknown(line, &found, last);
            self.results.note(line, &found, last);
            let is_mark = |[name, mark]: &[Datum<'_>; 2]| {
                name.name() == Some(FINAL) && mark.to_string() == "true"
            };
            if let (Kind::Invoke, Process::Client(process)) = (last.kind, last.process) {
                self.finals.extend(fields.iter().any(is_mark).then_some((line, process)));
            }
        }
        Ok(converted)
    }

    /// Whether `""` stands for a missing key in the whole file.
    pub(super) fn is_empty_missing(&self) -> bool {
        self.has_stand_ins && !self.has_initial && !self.stand_ins.is_written("")
    }

    /// Fails if results or returns seem to be in unknown fields. `has_results`: whether any read
    /// returned something other than nil.
    pub(super) fn finish(&self, has_results: impl FnOnce() -> bool) -> Result<(), ReadError> {
        if self.records > 0 && !self.has_returns {
            let why = "no operation has a field `return` or `end` with the time of its completion";
            return Err(ReadError::malformed(1, why));
        }
        self.rivals.finish()?;
        let has_results = !self.suspects.is_empty() && has_results();
        let suspects = self.suspects.iter().filter(|(name, _, lacks_value)| {
            !self.cleared.contains(name) && (*lacks_value || !has_results)
        });
        let suspects: Vec<_> = suspects.take(3).collect();
        let Some((_, line, _)) = suspects.first() else { return Ok(()) };
        let names: Vec<String> =
            suspects.iter().map(|one| format!("{:?}", start(&one.0))).collect();
        let why = format!(
            "this read has no value, but the unknown field {}; name a result `value`, or remove \
             the field",
            names.join(" and ")
        );
        Err(ReadError::malformed(*line, why))
    }

    /// Adds `fields` to `found`. `value`: the role of a field `value`.
    fn add<'a>(
        &mut self,
        found: &mut Found<'a>,
        fields: Fields<'a>,
        value: Role,
    ) -> Result<(), String> {
        for &[name, datum] in fields {
            let Some(name) = name.name() else { continue };
            let mut unused = Some((name, datum));
            if let Some(meaning) = self.meaning(name) {
                let role = if meaning.role == Role::Value { value } else { meaning.role };
                let place = &mut found.known[role as usize];
                match *place {
                    _ if role == Role::Remark => continue,
                    // In an output, this is the position in a log, and not that in the history.
                    _ if role == Role::Index && value == Role::Output => {}
                    Some((other, ..)) if other == name && value == Role::Value => {
                        return Err(format!("the field {} appears twice", start(name)));
                    }
                    Some((_, other, _)) if other.preference <= meaning.preference => {}
                    _ => unused = place.replace((name, meaning, datum)).map(|old| (old.0, old.2)),
                }
            }
            found.steps =
                found.steps.or(unused.filter(|one| has_read_results(one.1)).map(|one| one.0));
            found.unknown.extend(unused.filter(|one| one.1 != Datum::Nil));
        }
        Ok(())
    }

    fn meaning(&mut self, name: &str) -> Option<Meaning> {
        if let Some(meaning) = self.meanings.get(name) {
            return *meaning;
        }
        let meaning = roles::meaning(name);
        if self.meanings.len() < NAMES_MAX {
            self.meanings.insert(name.to_string(), meaning);
        }
        meaning
    }

    /// Replaces an input and an output that are structures, as in Porcupine, with their fields.
    fn flatten<'a>(&mut self, arena: &'a Arena, found: &mut Found<'a>) -> Result<(), String> {
        use Role::{Error, Function, Input, Key, Output, Status, Type, Unknown, Value};
        for (role, value, telling) in [
            (Input, Input, &[Function, Type, Key, Value][..]),
            (
                Output,
                Output,
                &[Value, Output, Status, Role::Success, Role::Swapped, Error, Role::Found, Unknown],
            ),
        ] {
            let Some(fields) = fields_of(arena, found.get(role)) else { continue };
            let mut meanings = fields.iter().filter_map(|[name, _]| self.meaning(name.name()?));
            if meanings.any(|meaning| telling.contains(&meaning.role)) || fields.is_empty() {
                found.known[role as usize] = None;
                let count = found.unknown.len();
                self.add(found, fields, value)?;
                if role == Input {
                    found.inputs = found.unknown[count..].to_vec();
                }
            }
        }
        Ok(())
    }

    fn event<'a>(
        &mut self,
        arena: &'a Arena,
        found: &mut Found<'a>,
        is_fault: bool,
    ) -> Result<Timed<'a>, String> {
        let process = self.process(found)?.unwrap_or(Process::Only);
        let word = found.get(if found.has(Role::Type) { Role::Type } else { Role::Status });
        let kind = match roles::kind(word) {
            Some(kind) => kind,
            None if is_fault => Kind::Info,
            None if word == Datum::Nil || !found.has(Role::Function) => {
                return Err(String::from(NO_EVENT));
            }
            None => Kind::of(word)?,
        };
        if let Process::Client(client) = process {
            self.recall(arena, found, client, kind);
        }
        self.has_calls |= kind == Kind::Invoke && found.has(Role::Call);
        // Without a time of the call, `returned` is the result.
        if !self.has_calls
            && kind == Kind::Ok
            && !found.has(Role::Output)
            && matches!(found.name(Role::Return), "return" | "returned" | "received")
            && (!returns_value(found.get(Role::Function).name().map_or("", roles::function))
                || is_nil(found.get(Role::Value)))
        {
            found.known[Role::Output as usize] = found.known[Role::Return as usize].take();
        }
        // Jepsen's `ok` is the outcome; `return` only says that there is one.
        let is_final = kind != Kind::Ok || word.name() == Some("ok");
        let mut event = found.event(arena, process, kind)?;
        match kind {
            Kind::Invoke => self.note_written(&event)?,
            Kind::Ok if is_final => event = found.completion(arena, event)?,
            Kind::Ok => event = self.returned(arena, found, event)?,
            Kind::Fail => event = found.failure(event),
            Kind::Info => {}
        }
        let time = if is_fault && !found.has(Role::Time) { Role::Call } else { Role::Time };
        let own = if kind == Kind::Invoke { Role::Call } else { Role::Return };
        let time = found.time(if found.has(time) { time } else { own })?;
        event.index = found.index()?;
        Ok((event, time))
    }

    fn record<'a>(
        &mut self,
        arena: &'a Arena,
        found: &mut Found<'a>,
    ) -> Result<[Timed<'a>; 2], String> {
        let process = self.record_process(found)?;
        let word = found.known[Role::Type as usize];
        let role = match roles::kind(found.get(Role::Type)) {
            Some(_) => Role::Status,
            None => Role::Function,
        };
        if found.has(role) {
            found.leave_unchecked(Role::Type);
        } else {
            found.known[role as usize] = word;
        }
        let (call, returned) = self.record_times(found)?;
        let mut invocation = found.event(arena, process, Kind::Invoke)?;
        self.note_written(&invocation)?;
        let input = found.get(Role::Input);
        // Beside an input, the value may be a result.
        if !returns_value(invocation.function) && input != Datum::Nil && input != invocation.value {
            found.has_two_arguments =
                found.get(Role::Value) != Datum::Nil && !invocation.is_transaction();
        }
        let mut completion = self.returned(arena, found, invocation)?;
        if returns_value(invocation.function) {
            invocation = found.event(arena, process, Kind::Invoke)?;
        }
        // Without a return, only a status can rule out an effect.
        let has_failed = completion.kind == Kind::Fail && found.is_stated();
        if returned.is_none() && has_failed {
            completion.error = Datum::Nil;
        } else if returned.is_none() {
            completion = Event { kind: Kind::Info, ..invocation };
        }
        let returned = found.end(call, returned, completion.kind)?;
        Ok([(invocation, Some(call)), (completion, Some(returned))])
    }

    /// The client of the next record, or a new one if records have none.
    fn record_process(&mut self, found: &Found<'_>) -> Result<Process, String> {
        // A table may have an empty column of clients.
        let is_empty = found.get(Role::Process) == Datum::Nil;
        let process = if is_empty { None } else { self.process(found)? };
        if *self.has_clients.get_or_insert(process.is_some()) != process.is_some() {
            return Err(String::from("only some of the operations have a client"));
        }
        let process = process.unwrap_or(Process::Client(self.records));
        self.records += 1;
        Ok(process)
    }

    /// The time of the call of a record, and that of its return if it has one.
    fn record_times(&mut self, found: &Found<'_>) -> Result<(Time, Option<Time>), String> {
        let call = found.time(if found.has(Role::Call) { Role::Call } else { Role::Time })?;
        let call = call.ok_or("this operation has no time in a field `call` or `start`")?;
        let end = found.get(Role::Return);
        let is_never = Time::is_never(end) || end == Datum::Int(-1) && call.whole >= 0;
        let returned = if is_never { None } else { found.time(Role::Return)? };
        self.has_returns |= returned.is_some();
        Ok((call, returned))
    }

    /// Gives a completion that does not name its operation the name and the key of its invocation.
    fn recall<'a>(&mut self, arena: &'a Arena, found: &mut Found<'a>, client: u64, kind: Kind) {
        let roles = [Role::Function, Role::Key];
        // Jepsen's events, which have an index, name their operation.
        if kind == Kind::Invoke && !found.has(Role::Index) {
            self.open.insert(client, roles.map(|role| found.get(role).to_string()));
        } else if let Some(spellings) = self.open.remove(&client)
            && found.get(Role::Function) == Datum::Nil
        {
            for (role, spelling) in roles.into_iter().zip(spellings) {
                let datum = edn::value(arena, arena.alloc_str(&spelling)).unwrap_or_default();
                if found.get(role) == Datum::Nil && datum != Datum::Nil {
                    let meaning = Meaning { role, preference: 0, unit_ns: None };
                    found.known[role as usize] = Some(("", meaning, datum));
                }
            }
        }
    }

    fn note_written(&mut self, invocation: &Event<'_>) -> Result<(), String> {
        if returns_value(invocation.function) {
            return Ok(());
        }
        self.stand_ins.note_written(invocation.value)
    }

    fn process(&mut self, found: &Found<'_>) -> Result<Option<Process>, String> {
        let datum = found.get(Role::Process);
        match datum.name() {
            _ if !found.has(Role::Process) => Ok(None),
            Some(name) if name != "nemesis" && !name.is_empty() => {
                Ok(Some(Process::Client(self.clients.number(name))))
            }
            _ => Process::of(datum).map(Some),
        }
    }

    fn note_unknown(&mut self, line: u64, found: &Found<'_>, event: &Event<'_>) {
        let is_read = event.kind == Kind::Ok && returns_value(event.function);
        let lacks_steps =
            event.kind == Kind::Ok && event.is_transaction() && !has_read_results(event.value);
        for (name, _) in found.unknown.iter().copied().chain(found.unchecked(event)) {
            if self.ignored.len() < NAMES_MAX && !self.ignored.contains(name) {
                self.ignored.insert(name.to_string());
            }
        }
        for &(name, _) in &found.unknown {
            let has_steps = lacks_steps && found.steps == Some(name);
            if has_steps || is_read && is_empty(event) {
                if self.suspects.len() < NAMES_MAX && self.suspects.iter().all(|one| one.0 != name)
                {
                    let lacks_value =
                        has_steps || !found.has(Role::Value) && !found.has(Role::Output);
                    self.suspects.push((name.to_string(), line, lacks_value));
                }
            } else if (is_read || event.kind == Kind::Invoke) && !self.cleared.contains(name) {
                self.cleared.insert(name.to_string());
            }
        }
    }
}

fn is_empty(event: &Event<'_>) -> bool {
    is_nil(event.value)
}

/// Whether `value` is nil, perhaps beside its key.
fn is_nil(value: Datum<'_>) -> bool {
    matches!(value, Datum::Nil | Datum::List([_, Datum::Nil]))
}

/// Whether `datum` is a list of steps, and one of them a read that returned something.
fn has_read_results(datum: Datum<'_>) -> bool {
    let has_result = |step: &Datum<'_>| matches!(step, Datum::List([f, _, result]) if f.step() == Some("r") && *result != Datum::Nil);
    matches!(datum, Datum::List(steps) if steps.iter().any(has_result))
}

fn is_read(function: &str) -> bool {
    matches!(function, "read" | "get")
}

fn returns_value(function: &str) -> bool {
    matches!(function, "read" | "get" | "dequeue" | "drain" | "generate")
}

/// The fields of `datum`, if it is a map.
pub(super) fn fields_of<'a>(arena: &'a Arena, datum: Datum<'a>) -> Option<Fields<'a>> {
    let Datum::Other(spelling) = datum else { return None };
    let inner = spelling.strip_prefix('{')?.strip_suffix('}')?;
    let Datum::List(parts) = edn::value(arena, arena.alloc_str(&format!("[{inner}]"))).ok()? else {
        return None;
    };
    Some(parts.as_chunks().0)
}
