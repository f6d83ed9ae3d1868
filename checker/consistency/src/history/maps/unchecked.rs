//! Finds the fields that have a known name, but whose result no check uses for this operation.

use super::super::event::{Datum, Event, Kind};
use super::super::outcome::{self, Answer};
use super::super::roles::Role;
use super::found::{Field, Found};
use super::reported::{Reported, flag};
use super::{is_empty, is_nil, is_read, returns_value};

/// The roles of the fields that can hold a result or a condition.
const RESULTS: [Role; 10] = [
    Role::Value,
    Role::Found,
    Role::Swapped,
    Role::Old,
    Role::New,
    Role::Output,
    Role::Status,
    Role::Success,
    Role::Unknown,
    Role::Error,
];

impl<'a> Found<'a> {
    /// The fields whose content is missing from `event`, the result of the conversion.
    pub(super) fn unchecked(&self, event: &Event<'_>) -> impl Iterator<Item = Field<'a>> {
        // Some harnesses set `ok` only for a `cas`.
        let may_have_succeeded =
            event.kind == Kind::Info && matches!(self.reported(), Ok(Reported::False(_)));
        RESULTS.into_iter().filter_map(move |role| {
            let (name, _, datum) = self.known[role as usize]?;
            let is_dropped = match role {
                Role::Output => self.has_doubtful_output || may_have_succeeded && !is_zero(datum),
                Role::Value if returns_value(event.function) => {
                    may_have_succeeded && !is_zero(datum) && !is_nil(datum)
                }
                Role::Value => self.has_two_arguments,
                _ => false,
            };
            (is_dropped || is_unchecked(role, datum, event)).then_some((name, datum))
        })
    }
}

fn is_zero(datum: Datum<'_>) -> bool {
    matches!(datum, Datum::Nil | Datum::String("") | Datum::Int(0) | Datum::Other("false"))
}

fn is_unchecked(role: Role, datum: Datum<'_>, event: &Event<'_>) -> bool {
    if matches!(datum, Datum::Nil | Datum::String("")) || event.kind == Kind::Fail {
        return false;
    }
    let function = event.function;
    let is_ok = event.kind == Kind::Ok;
    let is_false = flag(datum) == Some(false);
    // Structures have all their fields, so the zero value of a field for `cas` means nothing.
    let is_misplaced = event.kind != Kind::Info && function != "cas" && !is_false;
    let is_missing = Answer::of(datum) == Some(Answer::Missing);
    match role {
        Role::Value => false,
        Role::Old => is_misplaced,
        Role::New => is_misplaced && datum != event.value,
        _ if event.kind == Kind::Invoke => false,
        Role::Found if returns_value(function) => is_ok && is_false != is_empty(event),
        Role::Found => is_ok,
        Role::Swapped => is_misplaced,
        // The output of a delete may show whether the key existed.
        Role::Output => function == "delete" && matches!(datum, Datum::Other("true" | "false")),
        _ if is_missing && is_read(function) => is_ok && !is_empty(event),
        _ if is_missing => is_ok,
        // The type `ok` of an event overrides these fields.
        Role::Status | Role::Success => {
            let is_failure = outcome::kind(datum).is_some_and(|kind| kind != Kind::Ok);
            is_ok && (is_failure || datum == Datum::Other("false"))
        }
        Role::Unknown => is_ok && datum == Datum::Other("true"),
        _ => false,
    }
}
