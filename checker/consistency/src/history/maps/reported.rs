//! The one reader of outcomes: what the fields of a record, or of a return, report about its call.
//! Built-in models and models of the user both start from that.

use super::super::event::{Datum, Kind};
use super::super::outcome::{self, Answer};
use super::super::roles::{self, Role};
use super::found::{Found, shown};

/// The outcome of a call that has returned, whatever its operation is.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) enum Reported {
    /// A field states this outcome. Without any, the call has succeeded.
    Outcome(Kind),
    /// The status or the error, whichever has this role, is a result.
    Answer(Answer, Role),
    /// The field with this role is false, and there is no error.
    False(Role),
    /// The manual does not list this status. Contains the outcome that such a word usually means.
    Undocumented(Option<Kind>),
}

pub(super) const MISMATCH: Datum<'static> = Datum::String("mismatch");

impl<'a> Found<'a> {
    /// Fails if a field that must be true or false is neither.
    pub(super) fn reported(&self) -> Result<Reported, String> {
        let status = self.get(Role::Status);
        let is_documented = outcome::is_documented(status);
        let stated = outcome::kind(status);
        if self.is_marked_unknown()
            || is_documented && stated == Some(Kind::Info) && status.name() != Some("error")
        {
            return Ok(Reported::Outcome(Kind::Info));
        }
        for role in [Role::Error, Role::Status] {
            if let Some(answer) = Answer::of(self.get(role)) {
                return Ok(Reported::Answer(answer, role));
            }
        }

        let has_error = outcome::is_error(self.get(Role::Error));
        let mut is_stated = false;
        for role in [Role::Status, Role::Success] {
            let datum = self.get(role);
            let kind = match (datum, flag(datum)) {
                (Datum::Nil | Datum::String(""), _) => continue,
                // As a status, 0 means success in some programs and failure in others.
                (Datum::Int(0) | Datum::Other("0.0"), _) if role == Role::Status => {
                    return Ok(Reported::Undocumented(None));
                }
                (_, Some(true)) => Kind::Ok,
                (_, Some(false)) if has_error => Kind::Info,
                (_, Some(false)) => return Ok(Reported::False(role)),
                _ => match outcome::kind(datum) {
                    Some(kind) if kind == Kind::Ok || has_error => kind,
                    Some(kind) if outcome::is_documented(datum) => kind,
                    _ if outcome::is_lost_reply(datum) => Kind::Info,
                    None if role == Role::Success => return Err(self.not_a_flag(role)),
                    usual if role == Role::Status => return Ok(Reported::Undocumented(usual)),
                    usual => usual.unwrap_or(Kind::Info),
                },
            };
            if kind != Kind::Ok {
                return Ok(Reported::Outcome(kind));
            }
            is_stated = true;
        }
        Ok(Reported::Outcome(if has_error && !is_stated { Kind::Info } else { Kind::Ok }))
    }

    /// The result of a call that has failed, as a spelling of an [`Answer`], and the role of its field.
    /// Structures have a false `swapped` after any failure, so that counts only without another reason.
    pub(super) fn answer_of_failure(&self, is_cas: bool) -> Option<(Role, Datum<'a>)> {
        let mut fields = [Role::Error, Role::Status, Role::Type, Role::Output].into_iter();
        if let Some(role) = fields.find(|&role| Answer::of(self.get(role)).is_some()) {
            return Some((role, self.get(role)));
        }

        let is_refusal = |role| {
            let word = self.get(role).name().map(roles::plain);
            matches!(word.as_deref(), Some("aborted" | "rejected"))
        };
        let has_reason = outcome::is_error(self.get(Role::Error))
            || is_refusal(Role::Status)
            || is_refusal(Role::Type);
        if !is_cas || has_reason {
            None
        } else if flag(self.get(Role::Swapped)) == Some(false) {
            Some((Role::Swapped, MISMATCH))
        } else {
            (self.get(Role::Output) == Datum::Other("false")).then_some((Role::Output, MISMATCH))
        }
    }

    /// Whether a field such as `timeout` is true. As a number, that field may be a limit, unless the
    /// call has not succeeded.
    pub(super) fn is_marked_unknown(&self) -> bool {
        let mark = self.get(Role::Unknown);
        let may_be_limit = matches!(mark, Datum::Int(_) | Datum::Other("1.0"))
            && roles::plain(self.name(Role::Unknown)) == "timeout"
            && flag(self.get(Role::Success)) != Some(false);
        flag(mark) == Some(true) && !may_be_limit
    }

    /// Whether the field with this role is true. `None` if it is empty. Fails if it is anything else.
    pub(super) fn flag(&self, role: Role) -> Result<Option<bool>, String> {
        match self.get(role) {
            Datum::Nil | Datum::String("") => Ok(None),
            datum => flag(datum).map(Some).ok_or_else(|| self.not_a_flag(role)),
        }
    }

    /// The error for a status that no built-in model can use.
    pub(super) fn unknown_status(&self) -> String {
        let status = shown(self.get(Role::Status));
        format!("the {} is {status}; expected ok, fail or unknown", self.name(Role::Status))
    }

    fn not_a_flag(&self, role: Role) -> String {
        format!("{} is {}; expected true or false", self.name(role), shown(self.get(role)))
    }
}

/// The truth value of a boolean, of 0 and 1, or of the text of a boolean.
pub(super) fn flag(datum: Datum<'_>) -> Option<bool> {
    match datum {
        Datum::Other("true" | "1.0") | Datum::Int(1) => Some(true),
        Datum::Other("false" | "0.0") | Datum::Int(0) => Some(false),
        _ => roles::plain(datum.name()?).parse().ok(),
    }
}
