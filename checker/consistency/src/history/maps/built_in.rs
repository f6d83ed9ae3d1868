//! Makes the completion of a call for the built-in models: its outcome, and its result.

use super::super::event::{Arena, Datum, Event, Kind, OWN_MODEL};
use super::super::outcome::{self, Answer};
use super::super::roles::{self, Role};
use super::super::spelled::Workload;
use super::found::{Found, shown};
use super::reported::{MISMATCH, Reported, flag};
use super::{Maps, fields_of, is_read, returns_value};

impl Maps {
    /// Returns the completion of `event`, an operation that returned with any outcome.
    pub(super) fn returned<'a>(
        &mut self,
        arena: &'a Arena,
        found: &mut Found<'a>,
        mut event: Event<'a>,
    ) -> Result<Event<'a>, String> {
        self.has_stand_ins = true;
        let function = event.function;
        let is_cas = function == "cas";
        let kind = match found.reported()? {
            Reported::Outcome(kind) | Reported::Undocumented(Some(kind)) => kind,
            Reported::Undocumented(None) => return Err(found.unknown_status()),
            Reported::Answer(Answer::Missing, _) if is_read(function) => Kind::Ok,
            Reported::Answer(answer, role) if answer.is_result_of(function) => {
                return Ok(found.answered(event, found.get(role)));
            }
            Reported::Answer(..) => match outcome::kind(found.get(Role::Status)) {
                Some(Kind::Fail) => Kind::Fail,
                _ => Kind::Info,
            },
            // Beside `swapped`, this field is about the request.
            Reported::False(_) if is_cas && !found.has(Role::Swapped) => {
                return Ok(found.answered(event, MISMATCH));
            }
            Reported::False(_) => Kind::Info,
        };
        if kind == Kind::Fail {
            return Ok(found.failure(event));
        }
        if kind != Kind::Ok {
            return Ok(Event { kind, ..event });
        }

        let output = found.get(Role::Output);
        let kind = if returns_value(function) {
            let kind = self.settle_read(found, function)?;
            event = found.event(arena, event.process, kind)?;
            kind
        } else if output != event.value && !found.is_stated() && !keeps_both(function) {
            outcome::kind(output).unwrap_or(Kind::Ok)
        } else {
            Kind::Ok
        };
        match kind {
            Kind::Ok => found.completion(arena, Event { kind, ..event }),
            Kind::Fail => Ok(found.failure(event)),
            _ => Ok(Event { kind, ..event }),
        }
    }

    /// Removes from an operation without an argument what only looks like its result. Returns its
    /// outcome.
    fn settle_read(&mut self, found: &mut Found<'_>, function: &str) -> Result<Kind, String> {
        let value = found.get(Role::Value);
        let output = found.get(Role::Output);
        let mut admit =
            |word: Datum<'_>| word.name().is_some_and(|word| self.stand_ins.admit(self.line, word));
        let is_missing = |datum| Answer::of(datum) == Some(Answer::Missing);
        let is_nothing = Answer::of(output).is_some_and(|answer| answer.is_result_of(function));
        let mut is_absent = found.flag(Role::Found)? == Some(false)
            || is_missing(found.get(Role::Status))
            || is_missing(found.get(Role::Error))
            || is_nothing && admit(output);
        match outcome::kind(output) {
            _ if found.is_stated() => {}
            Some(Kind::Ok) if found.has(Role::Value) && admit(output) => found.clear(Role::Output),
            Some(Kind::Ok) | None => {}
            Some(kind) if outcome::is_certain(output) && admit(output) => return Ok(kind),
            // No operation has written this word, so it is an error or an invented value.
            Some(_) if is_read(function) && admit(output) => {
                found.has_doubtful_output = true;
                return Ok(Kind::Info);
            }
            _ => {}
        }

        let output = found.get(Role::Output);
        let has_output = output != Datum::Nil && matches!(value, Datum::Nil | Datum::String(""));
        let result = if has_output { output } else { value };
        let may_be_missing = function != "generate" && !self.has_initial && !found.has(Role::Found);
        is_absent |= result == Datum::String("") && may_be_missing && admit(result);
        if is_absent {
            found.clear(Role::Output);
            if !matches!(value, Datum::List(_)) {
                found.clear(Role::Value);
            }
        } else if value != output && matches!(output, Datum::Int(_)) {
            match value {
                Datum::Int(0) => {
                    self.rivals.zero.get_or_insert(self.line);
                    found.clear(Role::Value);
                }
                Datum::Int(_) => _ = self.rivals.other.get_or_insert(self.line),
                _ => {}
            }
        }
        Ok(Kind::Ok)
    }
}

impl<'a> Found<'a> {
    /// Adds the result to `event`, a completion of the type `ok` with the argument of its operation.
    pub(super) fn completion(
        &mut self,
        arena: &'a Arena,
        event: Event<'a>,
    ) -> Result<Event<'a>, String> {
        if event.function == "cas" {
            return self.compared(event);
        }
        let is_absent = returns_value(event.function) && self.flag(Role::Found)? == Some(false);
        let output = if is_absent { Datum::Nil } else { self.get(Role::Output) };
        let is_token = event.function == "acquire"
            && matches!(output, Datum::Int(_))
            && !self.has_zero_of_go();
        let is_lost = event.function == "release" && output.name() == Some("lost");
        let is_value =
            keeps_both(event.function) || (is_token || is_lost) && event.key != Datum::Nil;
        // Jepsen's clients may keep the whole response of a server beside the value.
        if self.has(Role::Value) && self.has(Role::Index) && fields_of(arena, output).is_some() {
            self.leave_unchecked(Role::Output);
            return Ok(event);
        }
        if is_value && (output != Datum::Nil || self.has(Role::Output) && !self.has(Role::Value)) {
            return Ok(Event { value: output, ..event });
        }
        if output == Datum::Nil {
            return Ok(event);
        }

        if !returns_value(event.function) && !event.is_transaction() {
            let kind = match (output, roles::kind(output)) {
                (Datum::Other("false"), _) if matches!(event.function, "acquire" | "transfer") => {
                    Kind::Fail
                }
                (_, Some(kind @ (Kind::Fail | Kind::Info))) => kind,
                (Datum::Other("false"), _) => {
                    // Beside the outcome `ok`, this is a result.
                    self.has_doubtful_output =
                        self.is_stated() || self.get(Role::Type).name() == Some("ok");
                    Kind::Info
                }
                (Datum::Other("true"), _) | (_, Some(_)) => Kind::Ok,
                _ => {
                    self.leave_unchecked(Role::Output);
                    Kind::Ok
                }
            };
            return Ok(Event { kind, ..event });
        }
        let value = match (event.value, output) {
            (_, Datum::List(_)) if event.is_transaction() && output.is_steps() => output,
            (Datum::List([key, Datum::Nil]), Datum::List([same, _])) if key == same => output,
            (Datum::List(&[key, Datum::Nil]), _) if event.key == Datum::Nil => {
                Datum::List(arena.alloc_slice_copy(&[key, output]))
            }
            (Datum::Nil | Datum::String(""), _) => output,
            (value, _) => {
                if value != output {
                    self.leave_unchecked(Role::Output);
                }
                value
            }
        };
        Ok(Event { value, ..event })
    }

    /// Returns `event` as a failure, with its result if it has one.
    pub(super) fn failure(&mut self, event: Event<'a>) -> Event<'a> {
        match self.answer_of_failure(event.function == "cas") {
            Some((_, answer)) => self.answered(event, answer),
            None => Event { kind: Kind::Fail, ..event },
        }
    }

    /// Whether the output is the 0 with which Go fills the field for the value of a read.
    pub(super) fn has_zero_of_go(&self) -> bool {
        self.get(Role::Output) == Datum::Int(0)
            && roles::meaning(self.name(Role::Output)).is_some_and(|name| name.role == Role::Value)
    }

    /// The completion of a `cas` that was executed. Fails if its output may mean a success or a failure.
    fn compared(&mut self, event: Event<'a>) -> Result<Event<'a>, String> {
        let output = self.get(Role::Output);
        let by_output = if self.has_zero_of_go() { None } else { flag(output) };
        let is_swapped = self.flag(Role::Swapped)?;
        if is_swapped.or(by_output) == Some(false) {
            return Ok(self.answered(event, MISMATCH));
        }
        if Answer::of(output).is_some() {
            return Ok(self.answered(event, output));
        }
        if let Some(kind) = roles::kind(output) {
            return Ok(Event { kind: if kind == Kind::Invoke { Kind::Ok } else { kind }, ..event });
        }

        let is_empty = matches!(output, Datum::Nil | Datum::String("") | Datum::Int(0));
        if is_empty || by_output == Some(true) || output == event.value {
            return Ok(event);
        }
        if is_swapped.is_none() && !self.is_stated() && !self.has(Role::Index) {
            return Err(format!(
                "{} of cas is {}; record true or false there, or add a field `swapped`; {OWN_MODEL}",
                self.name(Role::Output),
                shown(output)
            ));
        }
        self.leave_unchecked(Role::Output);
        Ok(event)
    }

    /// Returns `event` as a failure whose error is `answer`, a spelling of an [`Answer`].
    fn answered(&mut self, event: Event<'a>, answer: Datum<'a>) -> Event<'a> {
        let output = self.get(Role::Output);
        if output != answer && !matches!(output, Datum::Nil | Datum::Other("false")) {
            self.leave_unchecked(Role::Output);
        }
        Event { kind: Kind::Fail, error: answer, ..event }
    }
}

/// Whether `function` has both an argument and a result.
fn keeps_both(function: &str) -> bool {
    Workload::of(function).is_some_and(Workload::keeps_both)
}
