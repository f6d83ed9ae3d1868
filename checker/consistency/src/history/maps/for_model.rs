//! Converts maps for a model of the user: only their clients, times and outcomes are interpreted.

use super::super::calls::{self, Doubt};
use super::super::event::{Arena, Datum, Event, Fields, Kind, Process};
use super::super::outcome::{self, Answer};
use super::super::roles::{self, Role};
use super::found::Found;
use super::reported::Reported;
use super::{Converted, Maps, fields_of, returns_value};

/// The fields of an event, and those of a record, that a model does not get.
const OF_EVENTS: &[Role] =
    &[Role::Process, Role::Time, Role::Call, Role::Return, Role::Index, Role::Node];
const OF_RECORDS: &[Role] = &[Role::Process, Role::Call, Role::Return];

/// What the statuses of a file show about their field.
#[derive(Default)]
pub(in super::super) struct Statuses {
    has_ok: bool,
    /// Whether a status is not a word for any outcome, such as `running`.
    has_other_word: bool,
}

impl Statuses {
    /// Whether the field holds arguments or results, so that `failed` is one of these, too.
    pub(crate) fn are_values(&self) -> bool {
        self.has_other_word && !self.has_ok
    }
}

impl Maps {
    /// As [`Maps::convert`], with events as [`calls::event`] makes them. `is_indeterminate`: whether the
    /// format has shown that the outcome of this record is unknown.
    pub(crate) fn convert_for_model<'a>(
        &mut self,
        arena: &'a Arena,
        line: u64,
        fields: Fields<'a>,
        are_records: Option<bool>,
        is_indeterminate: bool,
    ) -> Result<Converted<'a>, String> {
        self.line = line;
        let mut found = Found::default();
        self.add(&mut found, fields, Role::Value)?;
        if found.is_fault() {
            return self.convert(arena, line, fields, are_records);
        }
        if are_records.unwrap_or(found.looks_like_record()) {
            return self.record_for_model(arena, &mut found, fields, is_indeterminate);
        }

        let has_type = roles::kind(found.get(Role::Type)).is_some();
        let type_role = if has_type { Role::Type } else { Role::Status };
        let word = found.get(type_role);
        let stated = roles::kind(word).ok_or(super::NO_EVENT)?;
        let result = if found.has(Role::Output) { Role::Output } else { Role::Value };
        let (kind, doubt) = match stated {
            Kind::Ok if word.name() != Some("ok") => self.classify(arena, &found, result)?,
            Kind::Fail => (Kind::Fail, found.doubt_of_failure()),
            kind => (kind, None),
        };
        let mut hidden = Vec::from(OF_EVENTS);
        hidden.push(type_role);
        if kind == Kind::Invoke {
            self.note_arguments(arena, &found)?;
        } else {
            hidden.push(result);
        }

        let process = self.process(&found)?.unwrap_or(Process::Only);
        let visible = found.without(arena, fields, &hidden);
        let event = calls::event(process, kind, visible, found.get(result), doubt);
        let event = Event { index: found.index()?, node: found.get(Role::Node), ..event };
        let own = if kind == Kind::Invoke { Role::Call } else { Role::Return };
        let time = found.time(if found.has(Role::Time) { Role::Time } else { own })?;
        Ok(Converted::Event((event, time)))
    }

    fn record_for_model<'a>(
        &mut self,
        arena: &'a Arena,
        found: &mut Found<'a>,
        fields: Fields<'a>,
        is_indeterminate: bool,
    ) -> Result<Converted<'a>, String> {
        let function =
            found.get(if found.has(Role::Function) { Role::Function } else { Role::Type });
        let is_read = function.name().is_some_and(|name| returns_value(roles::function(name)));
        let is_in_value = is_read && found.get(Role::Output) == Datum::Nil;
        let result = if is_in_value { Role::Value } else { Role::Output };
        let mut hidden = Vec::from(OF_RECORDS);
        hidden.extend([result, if found.has(Role::Call) { Role::Call } else { Role::Time }]);
        // Without `f`, the type is the operation, which may be named as an outcome is: `complete`.
        let word = found.get(Role::Type);
        if found.has(Role::Function) && !found.has(Role::Status) && roles::kind(word).is_some() {
            found.known[Role::Status as usize] = found.known[Role::Type as usize];
            hidden.extend(outcome::is_documented(word).then_some(Role::Type));
        }
        if !is_read {
            self.note_arguments(arena, found)?;
        }

        let process = self.record_process(found)?;
        let (call, returned) = self.record_times(found)?;
        let (kind, doubt) = match self.classify(arena, found, result)? {
            (Kind::Fail, _) if returned.is_none() => (Kind::Fail, None),
            _ if returned.is_none() || is_indeterminate => (Kind::Info, None),
            classified => classified,
        };
        let returned = found.end(call, returned, kind)?;
        let visible = found.without(arena, fields, &hidden);
        let invocation = calls::event(process, Kind::Invoke, visible, Datum::Nil, None);
        let completion = calls::event(process, kind, &[], found.get(result), doubt);
        let node = found.get(Role::Node);
        Ok(Converted::Record([
            (Event { node, ..invocation }, Some(call)),
            (Event { node, ..completion }, Some(returned)),
        ]))
    }

    /// The outcome of a call that has returned, and the reason why only the model can be sure of it.
    /// `result`: the role of the field with its result.
    fn classify<'a>(
        &mut self,
        arena: &'a Arena,
        found: &Found<'a>,
        result: Role,
    ) -> Result<(Kind, Option<Doubt<&'a str>>), String> {
        let status = found.get(Role::Status);
        self.statuses.has_ok |= status.name().is_some_and(|word| roles::plain(word) == "ok");
        // Only the model knows what any other value of a field such as `ok` means.
        let reported = found.reported().unwrap_or(Reported::Outcome(Kind::Ok));
        Ok(match reported {
            Reported::Outcome(Kind::Ok) => {
                let is_lost = self.has_lost_reply(arena, found, result);
                (if is_lost { Kind::Info } else { Kind::Ok }, None)
            }
            Reported::Outcome(Kind::Fail) => (Kind::Fail, found.doubt_of_failure()),
            Reported::Outcome(kind) => (kind, None),
            Reported::Answer(_, role) if outcome::kind(status) == Some(Kind::Fail) => {
                (Kind::Fail, Some(Doubt::Answer(found.name(role))))
            }
            Reported::Answer(Answer::Missing, _)
            | Reported::Answer(Answer::Empty, Role::Status) => (Kind::Ok, None),
            Reported::Answer(_, role) => (Kind::Fail, Some(Doubt::Answer(found.name(role)))),
            Reported::False(role) if found.is_cas() => {
                (Kind::Fail, Some(Doubt::Answer(found.name(role))))
            }
            Reported::False(_) => (Kind::Info, None),
            Reported::Undocumented(Some(_)) => {
                (Kind::Ok, Some(Doubt::Status(found.name(Role::Status))))
            }
            Reported::Undocumented(None) => {
                self.statuses.has_other_word = true;
                (Kind::Ok, None)
            }
        })
    }

    /// Whether the result of a call states that no reply has arrived.
    fn has_lost_reply<'a>(&mut self, arena: &'a Arena, found: &Found<'a>, result: Role) -> bool {
        let output = found.get(Role::Output);
        if found.is_stated() || result != Role::Output {
            return false;
        }
        if let Some(word) = output.name() {
            return outcome::is_timeout(output) && self.stand_ins.admit(self.line, word);
        }
        // Other errors in an output are results, such as `ErrVersion`.
        let mut inner = Found::default();
        fields_of(arena, output)
            .is_some_and(|fields| self.add(&mut inner, fields, Role::Output).is_ok())
            && (inner.is_marked_unknown()
                || outcome::is_timeout(inner.get(Role::Status))
                || outcome::is_lost_reply(inner.get(Role::Error)))
    }

    /// Notes if a call has the word `timeout` as an argument, which makes that word a value.
    fn note_arguments<'a>(&mut self, arena: &'a Arena, found: &Found<'a>) -> Result<(), String> {
        let input = found.get(Role::Input);
        let known = [input, found.get(Role::Value), found.get(Role::New)];
        let mut arguments = Vec::from_iter(found.unknown.iter().map(|(_, datum)| *datum));
        arguments.extend(known);
        while let Some(argument) = arguments.pop() {
            match argument {
                Datum::List(parts) => arguments.extend(parts),
                Datum::Other(map)
                    if map.contains("time") || map.contains("TIME") || map.contains("Time") =>
                {
                    let fields = fields_of(arena, argument).unwrap_or_default();
                    arguments.extend(fields.iter().map(|[_, datum]| *datum));
                }
                _ if outcome::is_timeout(argument) => self.stand_ins.note_written(argument)?,
                _ => {}
            }
        }
        Ok(())
    }
}

impl<'a> Found<'a> {
    fn is_cas(&self) -> bool {
        self.get(Role::Function).name().map(roles::function) == Some("cas")
    }

    /// Present if a call that has failed also has a result.
    fn doubt_of_failure(&self) -> Option<Doubt<&'a str>> {
        // A completion need not repeat its function.
        let may_be_cas = self.is_cas() || self.has(Role::Swapped);
        self.answer_of_failure(may_be_cas).map(|(role, _)| Doubt::Answer(self.name(role)))
    }

    /// The names and values of `fields`, except those with the `hidden` roles.
    fn without(&self, arena: &'a Arena, fields: Fields<'a>, hidden: &[Role]) -> Fields<'a> {
        let is_hidden =
            |name: &str| hidden.iter().any(|&role| self.has(role) && self.name(role) == name);
        let visible = fields.iter().filter(|[name, _]| !name.name().is_some_and(is_hidden));
        bumpalo::collections::Vec::from_iter_in(visible.copied(), arena).into_bump_slice()
    }
}
