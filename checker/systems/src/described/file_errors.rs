//! The errors for a description that cannot be found or parsed, each with what could have been meant.

use std::path::Path;
use std::{fs, io};

use quorate_terminal::spelling::{closest, question};
use serde::de;

use super::{Source, catalogue};

/// The error for a system that is not built in, and whose file cannot be read.
pub(super) fn unreadable(name: &str, error: &io::Error) -> String {
    let dir = Path::new(name).parent().unwrap_or(Path::new(""));
    let entries = fs::read_dir(Path::new(".").join(dir)).into_iter().flatten().flatten();
    let files = entries.map(|entry| dir.join(entry.file_name()).to_string_lossy().into_owned());
    let files = Vec::from_iter(files.filter(|file| file.ends_with(".toml")));
    let stems = files.iter().filter_map(|file| file.strip_suffix(".toml"));
    let similar = closest(name.trim_end_matches(".toml"), stems);
    let similar = similar.first().map(|stem| format!("did you mean the description {stem}.toml?"));

    if name.ends_with(".toml") {
        let remedy = match error.kind() {
            io::ErrorKind::NotFound => similar.unwrap_or_else(|| {
                String::from("correct the path, or write a description with `checker new`")
            }),
            _ => return format!("{name}: {error}"),
        };
        return format!("{name}: {error}; {remedy}");
    }
    let remedy = similar.or_else(|| question(name, catalogue::ALL.iter().map(|entry| entry.name)));
    let remedy = remedy.unwrap_or_else(|| {
        let names = Source::built_in_names();
        format!("use {names} or the path of a description, which ends in .toml")
    });
    format!("no system {name:?}; {remedy}")
}

/// Parses the text of the file `name`. Fails with one line.
pub(crate) fn parse_toml<T: de::DeserializeOwned>(name: &str, text: &str) -> Result<T, String> {
    toml::from_str(text).map_err(|error| {
        let line = error.span().map_or(1, |span| line_at(text, span.start));
        format!("{name}:{line}: {}", in_words(error.message()))
    })
}

/// Returns an error of the parser in one line, with the names of types replaced by words.
fn in_words(message: &str) -> String {
    const TYPES: [(&str, &str); 7] = [
        ("u32", "a whole number without quotes"),
        ("a boolean", "true or false without quotes"),
        ("f64", "a number without quotes"),
        ("u16", "a whole number without quotes"),
        ("a string", "text in quotes"),
        ("a sequence", "a list as in [\"a\", \"b\"]"),
        ("a map", "a table as in { name = \"value\" }"),
    ];
    let message = message.replace('\n', "; ");
    let Some((found, expected)) = message.rsplit_once(", expected ") else { return message };
    let quoted = |text| Vec::from_iter(str::split(text, '`').skip(1).step_by(2));
    if let (true, [word]) = (found.starts_with("unknown "), &quoted(found)[..])
        && let Some(question) = question_about_field(word, quoted(expected))
    {
        return format!("{found}; {question}");
    }
    let words = TYPES.iter().find(|(name, _)| *name == expected);
    let found = found.strip_prefix("invalid type: ").unwrap_or(found);
    words.map_or(message.clone(), |(_, words)| format!("expected {words}, found {found}"))
}

/// Suggests one of the `known` fields or values in place of `word`.
fn question_about_field(word: &str, known: Vec<&str>) -> Option<String> {
    // From Docker Compose and systemd. `commands` is close to one of them, but means something
    // else.
    const OTHER_WORDS: [(&[&str], &str); 4] = [
        (&["command", "cmd", "start", "exec", "entrypoint"], "run"),
        (&["replicas", "node_count"], "nodes"),
        (&["environment"], "env"),
        (&["healthcheck", "health"], "ready"),
    ];
    let usual =
        OTHER_WORDS.iter().find(|(words, field)| words.contains(&word) && known.contains(field));
    question(usual.map_or(word, |(_, field)| field), known)
}

pub(super) fn line_at(text: &str, at: usize) -> usize {
    text[..at].lines().count().max(1) + usize::from(text[..at].ends_with('\n'))
}
