//! Errors about the value of a flag: what is expected, in place of the words of Rust's parsers.

use std::any::TypeId;
use std::error::Error as _;
use std::num::{IntErrorKind, ParseFloatError, ParseIntError, TryFromIntError};

use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::{Arg, Command, Error};

use super::{text_of, with_tips};
use crate::spelling::closest;

/// `command`: the one that has refused the value. Other errors are returned unchanged.
pub(super) fn explain(error: Error, command: &Command) -> Error {
    let name = text_of(&error, ContextKind::InvalidArg);
    let flag = command.get_arguments().find(|flag| Some(&*flag.to_string()) == name);
    let (Some(flag), Some(value)) = (flag, text_of(&error, ContextKind::InvalidValue)) else {
        return error;
    };
    let tip = match (error.kind(), error.get(ContextKind::ValidValue)) {
        (ErrorKind::InvalidValue, Some(ContextValue::Strings(known))) => {
            let similar = closest(value, known.iter().map(String::as_str));
            (!similar.is_empty())
                .then(|| format!("a similar value exists: '{}'", similar.join("' or '")))
        }
        (ErrorKind::TooManyValues, _) if !flag.get_action().takes_values() => {
            Some(format!("write '{flag}' alone, or leave it out"))
        }
        (ErrorKind::ValueValidation, _) => {
            let Some(expected) = expectation(&error, flag) else { return error };
            let why = format!("invalid value '{value}' for '{flag}': expected {expected}");
            return Error::raw(ErrorKind::ValueValidation, why);
        }
        _ => None,
    };
    with_tips(error, Vec::from_iter(tip))
}

/// What `flag` accepts. `None` if its parser has an error message of its own.
fn expectation(error: &Error, flag: &Arg) -> Option<String> {
    let source = error.source()?;
    if flag.get_value_parser().type_id() == TypeId::of::<bool>() {
        return Some(String::from("true or false"));
    }
    if source.is::<ParseFloatError>() {
        return Some(String::from("a number"));
    }
    let of_integer = source.downcast_ref::<ParseIntError>();
    if of_integer.is_none() && !source.is::<TryFromIntError>() && bounds(error).is_none() {
        return None;
    }

    // clap reveals the range of a parser only when it refuses a number.
    let refusal = |number: i128| {
        let operand = Arg::new("number").value_parser(flag.get_value_parser().clone());
        let words = ["", "--", &number.to_string()].map(String::from);
        Command::new("").arg(operand).try_get_matches_from(words).err()
    };
    let probes = [-1, 0, i64::MAX.into()];
    let range = probes.into_iter().find_map(|number| bounds(&refusal(number)?));
    let is_too_large = of_integer.is_some_and(|error| *error.kind() == IntErrorKind::PosOverflow);
    Some(match range {
        Some((least, most)) if most < (i64::MAX - 1).into() => {
            format!("a whole number from {least} to {most}")
        }
        _ if is_too_large => String::from("a smaller number"),
        Some((least, _)) => format!("a whole number from {least}"),
        None => format!("a whole number from {}", u8::from(refusal(0).is_some())),
    })
}

/// The least and the greatest number in an error of clap such as `0 is not in 1..=32`.
fn bounds(error: &Error) -> Option<(i128, i128)> {
    let text = error.source()?.to_string();
    let (least, end) = text.split_once(" is not in ")?.1.split_once("..")?;
    let most = match end.strip_prefix('=') {
        Some(most) => most.parse().ok()?,
        None => end.parse::<i128>().ok()? - 1,
    };
    Some((least.parse().ok()?, most))
}
