//! The fields of one map, by their roles.

use super::super::error::start;
use super::super::event::{Arena, Datum, Event, Kind, Process, function_of};
use super::super::roles::{self, Meaning, Role};
use super::super::time::Time;

/// The name and the value of a field.
pub(super) type Field<'a> = (&'a str, Datum<'a>);

#[derive(Default)]
pub(super) struct Found<'a> {
    pub known: [Option<(&'a str, Meaning, Datum<'a>)>; Role::COUNT],
    /// The other fields that are not nil.
    pub unknown: Vec<Field<'a>>,
    /// Those of them that are fields of the input.
    pub inputs: Vec<Field<'a>>,
    /// One of these that has the steps of a transaction.
    pub steps: Option<&'a str>,
    /// Whether the value of a write differs from its input.
    pub has_two_arguments: bool,
    /// Whether the output was taken for an outcome, but may be a result.
    pub has_doubtful_output: bool,
}

impl<'a> Found<'a> {
    pub(super) fn has(&self, role: Role) -> bool {
        self.known[role as usize].is_some()
    }

    pub(super) fn get(&self, role: Role) -> Datum<'a> {
        self.known[role as usize].map_or(Datum::Nil, |(_, _, datum)| datum)
    }

    pub(super) fn is_fault(&self) -> bool {
        self.get(Role::Process).name() == Some("nemesis")
    }

    pub(super) fn looks_like_record(&self) -> bool {
        match roles::kind(self.get(Role::Type)) {
            Some(Kind::Invoke) => false,
            Some(_) => self.has(Role::Call) && !self.has(Role::Time),
            None => self.has(Role::Call) || self.has(Role::Return),
        }
    }

    pub(super) fn index(&self) -> Result<Option<i64>, String> {
        match self.get(Role::Index) {
            Datum::Nil => Ok(None),
            Datum::Int(index) => Ok(Some(index).filter(|index| *index >= 0)),
            other => Err(format!("index is {}; expected a number", shown(other))),
        }
    }

    /// The time of the completion of a record with the outcome `kind`.
    pub(super) fn end(
        &self,
        call: Time,
        returned: Option<Time>,
        kind: Kind,
    ) -> Result<Time, String> {
        let returned = if kind == Kind::Info { call } else { returned.unwrap_or(call) };
        if returned.unit_ns == call.unit_ns && returned < call {
            let [returned, call] = [Role::Return, Role::Call].map(|role| shown(self.get(role)));
            return Err(format!(
                "this operation returns at {returned}, before its call at {call}; if it never \
                 returned, leave the time out"
            ));
        }
        Ok(returned)
    }

    pub(super) fn time(&self, role: Role) -> Result<Option<Time>, String> {
        match self.known[role as usize] {
            None | Some((_, _, Datum::Nil | Datum::String(""))) => Ok(None),
            Some((name, meaning, datum)) => {
                Time::of(datum, meaning.unit_ns).map(Some).ok_or_else(|| {
                    format!(
                        "{} is {}; expected a number, or a date such as 2030-01-31T10:00:00.5Z",
                        start(name),
                        shown(datum)
                    )
                })
            }
        }
    }

    /// Returns the event with the argument of the operation, and without time and index.
    pub(super) fn event(
        &self,
        arena: &'a Arena,
        process: Process,
        kind: Kind,
    ) -> Result<Event<'a>, String> {
        let key = self.get(Role::Key);
        let is_input = self.get(Role::Value) == Datum::Nil && self.has(Role::Input);
        let value = self.get(if is_input { Role::Input } else { Role::Value });
        let function = match self.get(Role::Function) {
            Datum::Nil if value.is_steps() => "txn",
            name => roles::function(function_of(name, process)?),
        };
        let pair = |first, second| Datum::List(arena.alloc_slice_copy(&[first, second]));
        let takes_only_key = matches!(function, "read" | "get" | "delete");
        let value = match value {
            _ if function == "cas" && self.has(Role::Old) && !matches!(value, Datum::List(_)) => {
                pair(
                    self.get(Role::Old),
                    if self.has(Role::New) { self.get(Role::New) } else { value },
                )
            }
            // Structures have all their fields, whatever the operation.
            _ if takes_only_key && is_input && key != Datum::Nil => Datum::Nil,
            Datum::Int(0) | Datum::String("")
                if matches!(function, "dequeue" | "drain") && is_input =>
            {
                Datum::Nil
            }
            Datum::List(&[key]) if takes_only_key && is_input => pair(key, Datum::Nil),
            Datum::Int(_) | Datum::String(_) | Datum::Symbol(_) if takes_only_key && is_input => {
                pair(value, Datum::Nil)
            }
            value => value,
        };
        let has_value = self.has(Role::Value) || self.has(Role::Input);
        if !has_value && kind == Kind::Invoke && matches!(function, "write" | "put") {
            let other = self.unknown.first().map(|(name, _)| format!(", only {:?}", start(name)));
            let other = other.unwrap_or_default();
            return Err(format!(
                "f is {function}, but there is no value{other}; nil must be explicit"
            ));
        }
        let error = match self.get(Role::Error) {
            Datum::String("") | Datum::Other("false") => Datum::Nil,
            error => error,
        };
        let node = self.get(Role::Node);
        Ok(Event { process, kind, function, key, value, error, time: None, index: None, node })
    }

    /// The recorded name of the field with this role; empty if there is none.
    pub(super) fn name(&self, role: Role) -> &'a str {
        self.known[role as usize].map_or("", |(name, ..)| name)
    }

    /// Whether a field is meant for the outcome, so that an output is always a result.
    pub(super) fn is_stated(&self) -> bool {
        self.get(Role::Status) != Datum::Nil || self.get(Role::Success) != Datum::Nil
    }

    /// Removes the value of a field.
    pub(super) fn clear(&mut self, role: Role) {
        if let Some((_, _, datum)) = &mut self.known[role as usize] {
            *datum = Datum::Nil;
        }
    }

    /// Counts the field with this role among the unknown ones.
    pub(super) fn leave_unchecked(&mut self, role: Role) {
        self.unknown.extend(self.known[role as usize].map(|(name, _, datum)| (name, datum)));
    }
}

pub(super) fn shown(datum: Datum<'_>) -> String {
    start(&datum.to_string())
}
