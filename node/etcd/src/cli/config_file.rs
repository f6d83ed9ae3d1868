//! Reads etcd's `--config-file`, in YAML, as names and values of flags.

use quorate_terminal::text;
use std::collections::HashMap;
use std::fs::File;
use std::io::Read;
use std::path::Path;

use yaml_rust2::parser::{Event, Parser};
use yaml_rust2::{Yaml, YamlLoader};

const FILE_BYTES_MAX: u64 = 1 << 20;
/// The most memory of the values, with all aliases replaced.
const EXPANDED_BYTES_MAX: usize = 2 << 20;
/// The name of the entry whose maps are merged into its own.
const MERGE: &str = "<<";
/// The ends of the names of applied settings that are integers.
const NUMBERS: [&str; 6] = ["-bytes", "-ops", "-interval", "-timeout", "-ttl", "-cost"];

/// Leaves out settings without a value. An error is a line for the user.
pub(super) fn read(file: &Path) -> Result<Vec<(String, String)>, String> {
    let failed = |why: &dyn std::fmt::Display| {
        format!(
            "--config-file {file:?}: {why}; give a YAML file with a line such as `name: a` for each setting"
        )
    };
    let mut bytes = Vec::new();
    let read =
        File::open(file).and_then(|file| file.take(FILE_BYTES_MAX + 1).read_to_end(&mut bytes));
    if read.map_err(|error| failed(&error))? as u64 > FILE_BYTES_MAX {
        return Err(failed(&"it has more than 1 MiB"));
    }
    let text = text::decode(&bytes).map_err(|error| format!("--config-file {file:?}: {error}"))?;
    settings(&text).map_err(|why| failed(&why))
}

fn settings(text: &str) -> Result<Vec<(String, String)>, String> {
    check_size(text)?;
    let documents = YamlLoader::load_from_str(text).map_err(|error| error.to_string())?;
    let mut found = Vec::new();
    documents.first().map_or(Ok(()), |top| collect(top, None, &mut found)).map(|()| found)
}

/// Aliases of aliases, and deep nesting, let a small file take any amount of memory.
fn check_size(text: &str) -> Result<(), String> {
    let mut parser = Parser::new_from_str(text);
    // The anchor of each open collection, with the total at its start; the size of each anchored value.
    let (mut open, mut anchored, mut total_bytes) = (Vec::new(), HashMap::new(), 0);
    while total_bytes <= EXPANDED_BYTES_MAX {
        let start_bytes = total_bytes;
        total_bytes += size_of::<Yaml>();
        let ended = match parser.next_token().map_err(|error| error.to_string())?.0 {
            Event::StreamEnd => return Ok(()),
            Event::Scalar(text, _, anchor, _) => {
                total_bytes += text.len();
                Some((anchor, start_bytes))
            }
            Event::Alias(anchor) => {
                total_bytes +=
                    anchored.get(&anchor).ok_or("an alias names a value that contains it")?;
                None
            }
            Event::SequenceStart(..) | Event::MappingStart(..) if open.len() == 8 => {
                return Err("it is nested too deeply".into());
            }
            Event::SequenceStart(anchor, _) | Event::MappingStart(anchor, _) => {
                open.push((anchor, start_bytes));
                None
            }
            Event::SequenceEnd | Event::MappingEnd => open.pop(),
            _ => None,
        };
        anchored.extend(ended.map(|(anchor, start_bytes)| (anchor, total_bytes - start_bytes)));
    }
    Err("it has too many values, or too many aliases".into())
}

/// `side`: `client` or `peer`, within the settings for TLS.
fn collect(
    map: &Yaml,
    side: Option<&str>,
    found: &mut Vec<(String, String)>,
) -> Result<(), String> {
    let entries = match map {
        Yaml::Null | Yaml::BadValue => return Ok(()),
        map => map.as_hash().ok_or("expected names with values")?,
    };
    // Own entries override merged ones, and an earlier merged map overrides a later one.
    let merged = map[MERGE].as_vec().map_or(std::slice::from_ref(&map[MERGE]), Vec::as_slice);
    merged.iter().rev().try_for_each(|merged| collect(merged, side, found))?;
    for (name, value) in entries.iter().filter(|(name, _)| name.as_str() != Some(MERGE)) {
        let name = scalar(name).ok_or("a name is not text")?.to_lowercase();
        if let Some(side) = name.strip_suffix("-transport-security") {
            collect(value, Some(side), found)?;
            continue;
        }
        let name = match (side, name.starts_with("allowed-")) {
            (Some(side), true) => format!("{side}-cert-{name}"),
            (Some("peer"), false) => format!("peer-{name}"),
            (Some(_), false) if name == "crl-file" => String::from("client-crl-file"),
            _ => name,
        };
        let value = match value {
            Yaml::Array(items) => Vec::from_iter(items.iter().filter_map(scalar)).join(","),
            value => scalar(value).unwrap_or_default(),
        };
        let is_number = NUMBERS.iter().any(|end| name.ends_with(end));
        let value = integer(&value).filter(|_| is_number).unwrap_or(value);
        found.retain(|(other, _)| *other != name);
        found.extend((!value.is_empty()).then_some((name, value)));
    }
    Ok(())
}

/// Reads `8_000_000`, and `8e+06`, which Helm writes for large integers.
fn integer(text: &str) -> Option<String> {
    let number: f64 = text.replace('_', "").parse().ok()?;
    (number.fract() == 0.0 && number.abs() < 1e15).then(|| (number as i64).to_string())
}

fn scalar(value: &Yaml) -> Option<String> {
    match value {
        Yaml::String(text) | Yaml::Real(text) => Some(text.clone()),
        Yaml::Integer(number) => Some(number.to_string()),
        Yaml::Boolean(is_on) => Some(is_on.to_string()),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sections_and_lists_become_flags() {
        let text = "name: 7\r\nwal-dir:\r\n\r\nlog-outputs: [stderr, a]\nclient-transport-security:\n  cert-file: c\n  \
                    allowed-hostname: [h]\npeer-transport-security:\n  cert-file: p\n  allowed-cn: n\n  auto-tls: false\n";
        let found =
            settings(text).unwrap().into_iter().map(|(name, value)| format!("{name}={value}"));
        let expected = "name=7 log-outputs=stderr,a cert-file=c client-cert-allowed-hostname=h peer-cert-file=p \
                        peer-cert-allowed-cn=n peer-auto-tls=false";
        assert_eq!(Vec::from_iter(found).join(" "), expected);
    }

    #[test]
    fn merges_numbers_and_capitals_are_read_as_etcd_reads_them() {
        let text = "Name: 1e3\nquota-backend-bytes: 8.589934592e+09\nmax-txn-ops: 1_000\nbcrypt-cost: 4.5\n\
                    client-transport-security: &t {cert-file: c, key-file: k, auto-tls: true}\n\
                    peer-transport-security: {key-file: p, auto-tls: '', <<: [{cert-file: d}, *t]}";
        let found =
            settings(text).unwrap().into_iter().map(|(name, value)| format!("{name}={value}"));
        let expected = "name=1e3 quota-backend-bytes=8589934592 max-txn-ops=1000 bcrypt-cost=4.5 cert-file=c \
                        key-file=k auto-tls=true peer-cert-file=d peer-key-file=p";
        assert_eq!(Vec::from_iter(found).join(" "), expected);
    }

    #[test]
    fn file_that_could_explode_is_refused() {
        let doubled = (1..40).map(|at| format!("a{at}: &a{at} [*a{0}, *a{0}]\n", at - 1));
        let doubled = format!("a0: &a0 1\n{}", String::from_iter(doubled));
        let copied = format!("a: &a {}\nb: [{}]", "x".repeat(100_000), "*a,".repeat(100));
        for text in [&doubled, &copied, "a: &a [*a]", &"[".repeat(99), "just words", "a: [", "- a"]
        {
            assert!(settings(text).is_err(), "{text}");
        }
        assert_eq!(settings("a: &a 1\nb: *a").unwrap().len(), 2);
    }
}
