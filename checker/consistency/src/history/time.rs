//! Times and durations, as users record them: integers, decimal numbers and dates.
//!
//! The unit matters only for the output and for `--clock-skew`. It is inferred from a date, from a
//! field name such as `start_ms`, or from the size of a recent Unix timestamp. Integers in a field
//! `time` count as nanoseconds in Jepsen's files, and in other files if the events are on average
//! at least 10,000 units apart.

use std::str::FromStr;
use std::time::UNIX_EPOCH;

use super::event::Datum;

/// Number of [`Time::fraction`]s in a whole.
pub(super) const WHOLE: i128 = 1_000_000_000_000_000_000;

/// Nanoseconds per second.
pub(super) const SECOND_NS: i64 = 1_000_000_000;

/// A recorded time, exact to 18 decimals. A float would make close times since 1970 equal.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct Time {
    /// The time, rounded down.
    pub whole: i64,
    pub fraction: u64,
    /// Nanoseconds per whole, if the field's name or the form of a date shows that.
    pub unit_ns: Option<i64>,
}

/// The greatest difference between the clocks of two clients.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Skew(Time);

impl Time {
    /// Converts a number or a date. `unit_ns`: the unit of a number.
    pub(super) fn of(datum: Datum<'_>, unit_ns: Option<i64>) -> Option<Time> {
        match datum {
            Datum::Int(whole) => Some(Time { whole, fraction: 0, unit_ns }),
            Datum::String(text) | Datum::Other(text) => {
                let text = text.strip_prefix("#inst").unwrap_or(text).trim_matches([' ', '"']);
                decimal(text, unit_ns).or_else(|| date(text))
            }
            _ => None,
        }
    }

    /// Whether `datum` is what programs write in place of a time that never came.
    pub(super) fn is_never(datum: Datum<'_>) -> bool {
        match datum {
            Datum::Int(number) => number == i64::MAX,
            Datum::String(text) | Datum::Other(text) => {
                matches!(text, "inf" | "Infinity" | "+Inf" | "##Inf" | "NaT" | "-")
                    || text.starts_with("0001-01-01")
            }
            _ => false,
        }
    }

    /// The time in fractions.
    pub(super) fn exact(self) -> i128 {
        i128::from(self.whole) * WHOLE + i128::from(self.fraction)
    }
}

impl Skew {
    /// The skew in fractions of the unit of a file. `None` if only the skew has a unit.
    pub(super) fn exact(self, file_unit_ns: Option<i64>) -> Option<i128> {
        match self.0.unit_ns {
            None => Some(self.0.exact()),
            Some(unit_ns) => {
                let exact = self.0.exact().saturating_mul(unit_ns.into());
                Some(exact / i128::from(file_unit_ns?))
            }
        }
    }
}

impl FromStr for Skew {
    type Err = String;

    fn from_str(text: &str) -> Result<Skew, String> {
        let number = text.trim_end_matches(char::is_alphabetic);
        let time = match &text[number.len()..] {
            "" => decimal(number, None),
            "m" | "min" => decimal(number.trim(), Some(60 * SECOND_NS)),
            "h" => decimal(number.trim(), Some(3600 * SECOND_NS)),
            unit => unit_ns(unit).and_then(|unit_ns| decimal(number.trim(), Some(unit_ns))),
        };
        time.filter(|time| time.whole >= 0).map(Skew).ok_or_else(|| {
            String::from("expected a duration such as 50ms, or a number in the unit of the file")
        })
    }
}

/// The nanoseconds of the unit with this name.
pub(super) fn unit_ns(name: &str) -> Option<i64> {
    Some(match name {
        "ns" | "nano" | "nanos" | "nsec" | "nanoseconds" => 1,
        "us" | "µs" | "micro" | "micros" | "usec" | "microseconds" => 1_000,
        "ms" | "milli" | "millis" | "msec" | "milliseconds" => 1_000_000,
        "s" | "sec" | "secs" | "seconds" => SECOND_NS,
        _ => return None,
    })
}

fn decimal(text: &str, unit_ns: Option<i64>) -> Option<Time> {
    let text = text.strip_suffix('M').unwrap_or(text);
    let (number, exponent) = text.split_once(['e', 'E']).unwrap_or((text, "0"));
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    let digits: i128 = format!("{whole}{fraction}").parse().ok()?;
    let shift = 18 + i64::from(exponent.parse::<i16>().ok()?) - fraction.len() as i64;
    let power = 10_i128.checked_pow(shift.unsigned_abs() as u32);
    let exact = match shift >= 0 {
        true => digits.checked_mul(power?)?,
        false => power.map_or(0, |power| digits / power),
    };
    let whole = exact.div_euclid(WHOLE).try_into().ok()?;
    Some(Time { whole, fraction: exact.rem_euclid(WHOLE) as u64, unit_ns })
}

/// Parses a date of RFC 3339. Without an offset, it counts as UTC.
fn date(text: &str) -> Option<Time> {
    // Java adds `[Europe/Paris]`, and Go `CET m=+0.5` after the offset.
    let text = text.split('[').next()?;
    let go_offset =
        text.match_indices(' ').nth(2).filter(|_| text.contains(" +") || text.contains(" -"));
    let mut text = go_offset.map_or(text, |(at, _)| &text[..at]).to_ascii_uppercase();
    // Java omits seconds that are 0.
    if matches!(
        text.as_bytes().get(13..),
        Some([b':', _, _] | [b':', _, _, b'Z' | b'+' | b'-', ..])
    ) {
        text.insert_str(16, ":00");
    }
    let (local, offset_s) = match text.rfind(['+', '-']).filter(|at| *at >= 19) {
        Some(at) => {
            let digits = text[at + 1..].replace(':', "");
            let (hours, minutes) = digits.split_at_checked(2)?;
            let hours = hours.parse::<u8>().ok().filter(|hours| *hours < 24)?;
            let minutes = if minutes.is_empty() { 0 } else { minutes.parse::<u8>().ok()? };
            let offset_s = 3600 * i64::from(hours) + 60 * i64::from(minutes);
            (text[..at].trim_end(), if text[at..].starts_with('-') { -offset_s } else { offset_s })
        }
        None => (text.trim_end_matches(" UTC").trim_end_matches('Z'), 0),
    };
    let (seconds, fraction) = local.split_once(['.', ',']).unwrap_or((local, "0"));
    let since = humantime::parse_rfc3339_weak(seconds).ok()?.duration_since(UNIX_EPOCH).ok()?;
    let fraction = decimal(&format!("0.{fraction}"), Some(SECOND_NS))?;
    Some(Time { whole: since.as_secs() as i64 - offset_s, ..fraction })
}
