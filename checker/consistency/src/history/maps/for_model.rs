//! Converts maps for a model of the user: only their clients, times and outcomes are interpreted.

use super::super::calls;
use super::super::event::{Arena, Datum, Event, Fields, Kind, Process};
use super::super::roles::{self, Role};
use super::{Converted, Found, Maps};

/// The fields that a model does not get.
const INTERPRETED: [Role; 6] =
    [Role::Process, Role::Time, Role::Call, Role::Return, Role::Index, Role::Node];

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

        let is_record = are_records.unwrap_or(found.looks_like_record());
        let has_type = roles::kind(found.get(Role::Type)).is_some();
        let type_role = if has_type || is_record { Role::Type } else { Role::Status };
        let word = found.get(type_role);
        let stated = roles::kind(word);
        // An operation may be named as an outcome is: `complete`, `start`.
        let stated = stated.filter(|_| !is_record || found.has(Role::Function));
        let outcome = match stated {
            Some(kind @ (Kind::Fail | Kind::Info)) => kind,
            Some(Kind::Ok) if word.name() == Some("ok") => Kind::Ok,
            // A status that is not known is a result. For a read, so is a missing key.
            _ => found.outcome("read").unwrap_or(Kind::Ok),
        };

        let result_role =
            if is_record || found.has(Role::Output) { Role::Output } else { Role::Value };
        let output = found.get(result_role);
        let name = |role: Role| found.known[role as usize].map(|(name, ..)| name);
        let event = |process, kind| {
            let is_result = is_record || kind != Kind::Invoke;
            let hidden = INTERPRETED.into_iter().chain(stated.map(|_| type_role));
            let hidden =
                Vec::from_iter(hidden.chain(is_result.then_some(result_role)).filter_map(name));
            let shown = fields
                .iter()
                .filter(|[name, _]| name.name().is_none_or(|name| !hidden.contains(&name)));
            let [key, value, error] = [Datum::Nil; 3];
            let node = found.get(Role::Node);
            let event = Event {
                process,
                kind,
                function: "",
                key,
                value,
                error,
                time: None,
                index: None,
                node,
            };
            calls::event(arena, event, shown.copied(), output)
        };

        if is_record {
            let process = self.record_process(&found)?;
            let (call, returned) = self.record_times(&found)?;
            let kind = if returned.is_none() && outcome == Kind::Ok { Kind::Info } else { outcome };
            let returned = found.end(call, returned, kind)?;
            let invocation = (event(process, Kind::Invoke), Some(call));
            return Ok(Converted::Record([invocation, (event(process, kind), Some(returned))]));
        }
        let kind = match stated {
            Some(Kind::Invoke) => Kind::Invoke,
            Some(_) => outcome,
            None => return Err(String::from(super::NO_EVENT)),
        };
        let process = self.process(&found)?.unwrap_or(Process::Only);
        let event = Event { index: found.index()?, ..event(process, kind) };
        let own = if kind == Kind::Invoke { Role::Call } else { Role::Return };
        let time = found.time(if found.has(Role::Time) { Role::Time } else { own })?;
        Ok(Converted::Event((event, time)))
    }
}
