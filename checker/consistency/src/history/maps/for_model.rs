//! Converts maps for a model of the user: only their clients, times and outcomes are interpreted.

use super::super::calls;
use super::super::event::{Arena, Datum, Event, Fields, Kind, Process};
use super::super::outcome;
use super::super::roles::{self, Role};
use super::{Converted, Found, Maps, returns_value};

/// The fields of an event, and those of a record, that a model does not get.
const OF_EVENTS: &[Role] =
    &[Role::Process, Role::Time, Role::Call, Role::Return, Role::Index, Role::Node];
const OF_RECORDS: &[Role] = &[Role::Process, Role::Call, Role::Return];

impl Maps {
    /// As [`Maps::convert`], with events as [`calls::event`] makes them.
    pub fn convert_for_model<'a>(
        &mut self,
        arena: &'a Arena,
        line: u64,
        fields: Fields<'a>,
        are_records: Option<bool>,
    ) -> Result<Converted<'a>, String> {
        let mut found = Found::default();
        self.add(&mut found, fields, Role::Value)?;
        if found.is_fault() {
            return self.convert(arena, line, fields, are_records);
        }

        let reading = Reading::of(&found, are_records);
        let event = |process, kind| reading.event(arena, &found, fields, process, kind);
        if reading.is_record {
            let process = self.record_process(&found)?;
            let (call, returned) = self.record_times(&found)?;
            let is_open = returned.is_none() && reading.outcome == Kind::Ok;
            let kind = if is_open { Kind::Info } else { reading.outcome };
            let returned = found.end(call, returned, kind)?;
            let invocation = (event(process, Kind::Invoke), Some(call));
            return Ok(Converted::Record([invocation, (event(process, kind), Some(returned))]));
        }

        let kind = match reading.stated {
            Some((_, Kind::Invoke)) => Kind::Invoke,
            Some(_) => reading.outcome,
            None => return Err(String::from(super::NO_EVENT)),
        };
        let process = self.process(&found)?.unwrap_or(Process::Only);
        let event = Event { index: found.index()?, ..event(process, kind) };
        let own = if kind == Kind::Invoke { Role::Call } else { Role::Return };
        let time = found.time(if found.has(Role::Time) { Role::Time } else { own })?;
        Ok(Converted::Event((event, time)))
    }
}

/// What the fields of one map mean.
struct Reading {
    /// Whether the map describes a whole operation, instead of one invocation or one completion.
    is_record: bool,
    /// The field that names a kind of event, and that kind.
    stated: Option<(Role, Kind)>,
    /// The kind of the completion, if the map has one.
    outcome: Kind,
    /// The field with the result.
    result: Role,
}

impl Reading {
    fn of(found: &Found<'_>, are_records: Option<bool>) -> Reading {
        let is_record = are_records.unwrap_or(found.looks_like_record());
        let has_type = roles::kind(found.get(Role::Type)).is_some();
        let type_role = if has_type || is_record { Role::Type } else { Role::Status };
        let word = found.get(type_role);
        // An operation may be named as an outcome is: `complete`, `start`.
        let is_name = is_record && !found.has(Role::Function);
        let stated = if is_name { None } else { roles::kind(word) };
        let is_stated =
            stated.is_some() && is_record || found.has(Role::Status) || found.has(Role::Success);
        let outcome = match stated {
            Some(kind @ (Kind::Fail | Kind::Info)) => kind,
            Some(Kind::Ok) if word.name() == Some("ok") => Kind::Ok,
            _ if !is_stated && outcome::kind(found.get(Role::Output)) == Some(Kind::Info) => {
                Kind::Info
            }
            // A status that is not known is a result. For a read, so is a missing key.
            _ => found.outcome("read").unwrap_or(Kind::Ok),
        };
        let stated = stated.map(|kind| (type_role, kind));
        Reading { is_record, stated, outcome, result: result_role(found, is_record) }
    }

    /// An event with the fields that are not interpreted.
    fn event<'a>(
        &self,
        arena: &'a Arena,
        found: &Found<'a>,
        fields: Fields<'a>,
        process: Process,
        kind: Kind,
    ) -> Event<'a> {
        let mut hidden = Vec::from(if self.is_record { OF_RECORDS } else { OF_EVENTS });
        hidden.push(if found.has(Role::Call) { Role::Call } else { Role::Time });
        hidden.extend(self.stated.map(|(role, _)| role));
        if self.is_record || kind != Kind::Invoke {
            hidden.push(self.result);
        }
        let is_hidden = |name: &str| {
            let has_name =
                |role: &Role| found.known[*role as usize].is_some_and(|(known, ..)| known == name);
            hidden.iter().any(has_name)
        };
        let shown = fields.iter().filter(|[name, _]| !name.name().is_some_and(is_hidden));

        let event = Event {
            process,
            kind,
            function: "",
            key: Datum::Nil,
            value: Datum::Nil,
            error: Datum::Nil,
            time: None,
            index: None,
            node: found.get(Role::Node),
        };
        calls::event(arena, event, shown.copied(), found.get(self.result))
    }
}

fn result_role(found: &Found<'_>, is_record: bool) -> Role {
    let function = found.get(if found.has(Role::Function) { Role::Function } else { Role::Type });
    let is_read = function.name().is_some_and(|name| returns_value(roles::function(name)));
    let is_in_value = if is_record {
        is_read && found.get(Role::Output) == Datum::Nil
    } else {
        !found.has(Role::Output)
    };
    if is_in_value { Role::Value } else { Role::Output }
}
