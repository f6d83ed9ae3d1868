//! Finds the smallest value of a setting. Most numbers in the field `vary` are thresholds for rare work, such as a
//! snapshot, and a seed reaches only small ones.

/// The units of one quantity, each with its factor.
type Units = [(&'static [&'static str], f64)];

const SIZES: &Units = &[
    (&["", "b"], 1.0),
    (&["k", "kb", "ki", "kib"], 1024.0),
    (&["m", "mb", "mi", "mib"], 1024.0 * 1024.0),
    (&["g", "gb", "gi", "gib"], 1024.0 * 1024.0 * 1024.0),
];

const TIMES: &Units = &[
    (&["us"], 1e-6),
    (&["ms"], 1e-3),
    (&["", "s", "sec"], 1.0),
    (&["m", "min"], 60.0),
    (&["h"], 3_600.0),
    (&["d"], 86_400.0),
];

/// The smallest positive number among `values`, which may have units. `None` if the setting is not numeric.
///
/// Zero and negative numbers mostly switch the work off. A setting with only 0 and 1 is a switch.
pub(super) fn smallest<'a>(values: &[&'a String]) -> Option<&'a String> {
    if values.iter().all(|value| ["0", "1"].contains(&value.as_str())) {
        return None;
    }
    let numbers_in = |units| {
        Vec::from_iter(values.iter().filter_map(|value| Some((parse(value, units)?, *value))))
    };
    // `m` is a unit of both quantities, so the other values decide.
    let numbers = [TIMES, SIZES].map(numbers_in).into_iter().max_by_key(Vec::len)?;
    let positive = numbers.into_iter().filter(|(number, _)| *number > 0.0);
    positive.min_by(|(one, _), (other, _)| one.total_cmp(other)).map(|(_, value)| value)
}

fn parse(value: &str, units: &Units) -> Option<f64> {
    let value = value.trim().to_ascii_lowercase().replace('_', "");
    let number = value.trim_end_matches(char::is_alphabetic);
    let (_, factor) = units.iter().find(|(names, _)| names.contains(&&value[number.len()..]))?;
    Some(number.trim_end().parse::<f64>().ok()? * factor)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn smallest_value_is_the_least_positive_quantity() {
        for (values, expected) in [
            ("1000,20,100", Some("20")),
            (",10,100", Some("10")),
            ("0,-1,auto,64_000,1e3", Some("1e3")),
            ("64mb,4kb,64kb", Some("4kb")),
            ("1M,5000,2 KiB", Some("2 KiB")),
            ("1m,90s,1h", Some("1m")),
            ("2m,1500ms", Some("1500ms")),
            ("0.5,0.25", Some("0.25")),
            ("1,100", Some("1")),
            ("0,1", None),
            ("always,never,v2,nan,inf,ünf", None),
        ] {
            let values = Vec::from_iter(values.split(',').map(String::from));
            let found = smallest(&Vec::from_iter(&values));
            assert_eq!(found.map(String::as_str), expected, "{values:?}");
        }
    }
}
