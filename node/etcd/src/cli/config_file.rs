//! Reads etcd's `--config-file`, in YAML, as names and values of flags.

use std::fs::File;
use std::io::Read;
use std::path::Path;

use yaml_rust2::parser::{Event, Parser};
use yaml_rust2::{Yaml, YamlLoader};

const FILE_BYTES_MAX: u64 = 1 << 20;

/// Leaves out settings without a value. An error is a line for the user.
pub fn read(file: &Path) -> Result<Vec<(String, String)>, String> {
    let failed = |why: &dyn std::fmt::Display| {
        format!(
            "--config-file {file:?}: {why}; give a YAML file with a line such as `name: a` for each setting"
        )
    };
    let mut text = String::new();
    let read =
        File::open(file).and_then(|file| file.take(FILE_BYTES_MAX + 1).read_to_string(&mut text));
    if read.map_err(|error| failed(&error))? as u64 > FILE_BYTES_MAX {
        return Err(failed(&"it has more than 1 MiB"));
    }
    settings(text.trim_start_matches('\u{feff}')).map_err(|why| failed(&why))
}

fn settings(text: &str) -> Result<Vec<(String, String)>, String> {
    check_size(text)?;
    let documents = YamlLoader::load_from_str(text).map_err(|error| error.to_string())?;
    let mut found = Vec::new();
    documents.first().map_or(Ok(()), |top| collect(top, None, &mut found)).map(|()| found)
}

/// Aliases of aliases, and deep nesting, let a small file take any amount of memory.
fn check_size(text: &str) -> Result<(), String> {
    let (mut parser, mut open, mut anchored) = (Parser::new_from_str(text), 0, Vec::new());
    loop {
        match parser.next_token().map_err(|error| error.to_string())?.0 {
            Event::StreamEnd => return Ok(()),
            Event::Scalar(_, _, anchor @ 1.., _) => anchored.push(anchor),
            Event::Alias(anchor) if !anchored.contains(&anchor) => {
                return Err("an alias may name only a single value".into());
            }
            Event::SequenceStart(..) | Event::MappingStart(..) if open == 8 => {
                return Err("it is nested too deeply".into());
            }
            Event::SequenceStart(..) | Event::MappingStart(..) => open += 1,
            Event::SequenceEnd | Event::MappingEnd => open -= 1,
            _ => {}
        }
    }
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
    for (name, value) in entries {
        let name = scalar(name).ok_or("a name is no text")?;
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
        found.extend((!value.is_empty()).then_some((name, value)));
    }
    Ok(())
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
    fn file_that_could_explode_is_refused() {
        for text in ["a: &a [1, 1]\nb: [*a, *a]", &"[".repeat(99), "just words", "a: [", "- a"] {
            assert!(settings(text).is_err(), "{text}");
        }
        assert_eq!(settings("a: &a 1\nb: *a").unwrap().len(), 2);
    }
}
