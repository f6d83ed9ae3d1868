//! Durations as users write them: `90`, `1.5s`, `250ms` or `1h 30m`. A number without a unit has
//! the unit of its option.

use std::ops::RangeInclusive;
use std::time::Duration;

/// The unit of a number that is written without one.
#[derive(Clone, Copy, Debug)]
#[expect(missing_docs, reason = "the names say all")]
pub enum Unit {
    Milliseconds,
    Seconds,
}

impl Unit {
    fn nanoseconds(self) -> u32 {
        match self {
            Unit::Milliseconds => 1_000_000,
            Unit::Seconds => 1_000_000_000,
        }
    }

    fn name(self) -> &'static str {
        match self {
            Unit::Milliseconds => "milliseconds",
            Unit::Seconds => "seconds",
        }
    }
}

/// Parses a duration, by default in seconds. Fails with what to write instead.
pub fn seconds(text: &str, range_s: RangeInclusive<f64>) -> Result<Duration, String> {
    let time = parse(text, Unit::Seconds).filter(|time| range_s.contains(&time.as_secs_f64()));
    time.ok_or_else(|| {
        let (least, most) = range_s.into_inner();
        format!("expected a number of seconds from {least} to {most}, or a time such as 30s or 2m")
    })
}

/// Returns the parser of an option whose value is a whole number of `unit` within `range`.
pub fn whole(
    unit: Unit,
    range: RangeInclusive<u64>,
) -> impl Fn(&str) -> Result<u64, String> + Clone {
    move |text| {
        count(text, unit).filter(|count| range.contains(count)).ok_or_else(|| {
            let most = if *range.end() == u64::MAX {
                String::new()
            } else {
                format!(" to {}", range.end())
            };
            format!(
                "expected a whole number of {} from {}{most}, or a time such as 5s",
                unit.name(),
                range.start()
            )
        })
    }
}

fn count(text: &str, unit: Unit) -> Option<u64> {
    // Floating point would round a large integer.
    if let Ok(count) = text.parse() {
        return Some(count);
    }
    let time_ns = parse(text, unit)?.as_nanos();
    let unit_ns = u128::from(unit.nanoseconds());
    if time_ns.is_multiple_of(unit_ns) { (time_ns / unit_ns).try_into().ok() } else { None }
}

fn parse(text: &str, unit: Unit) -> Option<Duration> {
    let text = text.trim();
    if let Ok(number) = text.parse::<f64>() {
        return Duration::try_from_secs_f64(number * f64::from(unit.nanoseconds()) / 1e9).ok();
    }
    // humantime refuses some spellings of a number, such as `.5` and `1e3`.
    if let Some(Ok(seconds)) = text.strip_suffix('s').map(str::parse) {
        return Duration::try_from_secs_f64(seconds).ok();
    }
    humantime::parse_duration(text).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn duration_has_its_own_unit_or_that_of_its_option() {
        for text in ["90", "90.0", "90s", " 90 s", "9e1s", "1.5m", "1m30s", "1min 30sec", "90000ms"]
        {
            assert_eq!(seconds(text, 0.0..=90.0), Ok(Duration::from_secs(90)), "{text}");
            assert_eq!(whole(Unit::Seconds, 0..=90)(text), Ok(90), "{text}");
        }
        for text in ["1500", "1500.0", "1.5s", "1500ms"] {
            assert_eq!(whole(Unit::Milliseconds, 1..=u64::MAX)(text), Ok(1_500), "{text}");
        }
    }

    #[test]
    fn other_text_is_refused_with_the_range() {
        for text in ["", "s", "-1", "-1s", "NaN", "inf", "0", "91", "2m", "1x", "1e99", "1,5"] {
            assert!(seconds(text, 1.0..=90.0).is_err_and(|why| why.contains("1 to 90")), "{text}");
            assert!(whole(Unit::Seconds, 1..=90)(text).is_err(), "{text}");
        }
        assert!(whole(Unit::Seconds, 0..=90)("1500ms").is_err(), "it is not rounded");
    }
}
