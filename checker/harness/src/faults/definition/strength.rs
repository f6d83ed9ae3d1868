//! The strength of a fault, in the units that users write: `400ms`, `30%`, `5Mbit/s`, `+2s`.

use std::fmt::{self, Display};
use std::str::FromStr;

use quorate_terminal::duration;

/// How strong a fault is. Each kind accepts only some of these.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[allow(missing_docs, reason = "the variants describe their fields")]
pub enum Strength {
    /// A time, or a range of times.
    Time { least_ms: u64, most_ms: u64 },
    /// A share of the packets, of the processor time, or of the true rate of a clock.
    Share { per_mille: u64 },
    /// The rate of a link.
    Rate { kbit: u64 },
    /// The jump of a clock.
    Offset { ms: i64 },
}

/// A number of milliseconds as a schedule has it: `2s`, `1500ms`.
pub struct Milliseconds(pub u64);

impl Strength {
    pub(crate) fn time(ms: u64) -> Strength {
        Strength::Time { least_ms: ms, most_ms: ms }
    }
}

impl FromStr for Strength {
    type Err = ();

    fn from_str(text: &str) -> Result<Strength, ()> {
        parse(&text.to_lowercase().replace(' ', "")).ok_or(())
    }
}

fn parse(text: &str) -> Option<Strength> {
    if let Some(time) = text.strip_prefix(['+', '-']) {
        let ms = i64::try_from(whole_ms(time)?).ok()?;
        return Some(Strength::Offset { ms: if text.starts_with('-') { -ms } else { ms } });
    }
    if let Some((least, most)) = text.split_once("..").or(text.split_once('-')) {
        let (_, unit) = split_number(most);
        let least_ms = whole_ms(least).or_else(|| whole_ms(&format!("{least}{unit}")))?;
        let most_ms = whole_ms(most)?;
        return (least_ms <= most_ms).then_some(Strength::Time { least_ms, most_ms });
    }

    let (number, unit) = split_number(text);
    Some(match unit {
        "%" => Strength::Share { per_mille: scaled(number, 10.0)? },
        "kbit/s" | "kbit" | "kbps" => Strength::Rate { kbit: scaled(number, 1.0)? },
        "mbit/s" | "mbit" | "mbps" => Strength::Rate { kbit: scaled(number, 1e3)? },
        "gbit/s" | "gbit" | "gbps" => Strength::Rate { kbit: scaled(number, 1e6)? },
        _ => Strength::time(whole_ms(text)?),
    })
}

fn split_number(text: &str) -> (&str, &str) {
    let end = text.find(|letter: char| !letter.is_ascii_digit() && letter != '.');
    text.split_at(end.unwrap_or(text.len()))
}

/// `None` unless the product is whole: a rounded strength would not be the written one.
fn scaled(number: &str, factor: f64) -> Option<u64> {
    let product = number.parse::<f64>().ok()? * factor;
    ((product - product.round()).abs() < 1e-6).then_some(product.round() as u64)
}

/// `None` without a unit.
fn whole_ms(text: &str) -> Option<u64> {
    if !text.ends_with(char::is_alphabetic) {
        return None;
    }
    duration::whole(duration::Unit::Milliseconds, 0..=u64::MAX)(text).ok()
}

impl Display for Strength {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Strength::Time { least_ms, most_ms } if least_ms == most_ms => {
                Milliseconds(most_ms).fmt(f)
            }
            Strength::Time { least_ms, most_ms } => write!(f, "{least_ms}..{most_ms}ms"),
            Strength::Share { per_mille } => write!(f, "{}%", per_mille as f64 / 10.0),
            Strength::Rate { kbit } if kbit.is_multiple_of(1_000) => {
                write!(f, "{}Mbit/s", kbit / 1_000)
            }
            Strength::Rate { kbit } => write!(f, "{kbit}kbit/s"),
            Strength::Offset { ms } => {
                write!(f, "{}{}", if ms < 0 { '-' } else { '+' }, Milliseconds(ms.unsigned_abs()))
            }
        }
    }
}

impl Display for Milliseconds {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.0.is_multiple_of(1_000) {
            write!(f, "{}s", self.0 / 1_000)
        } else {
            write!(f, "{}ms", self.0)
        }
    }
}
