//! Finds the names of files in descriptions and in source code. The files need not exist.

use std::path::Path;

/// The extensions of the source files that a script may load.
const SOURCE_EXTENSIONS: [&str; 10] =
    ["py", "sh", "bash", "js", "mjs", "cjs", "ts", "rb", "lua", "pl"];

/// Words that load another source file in a language other than Python.
const LOADING_WORDS: [&str; 3] = ["import", "require", "require_relative"];

/// The fields of a description that are prose.
const PROSE_FIELDS: [&str; 2] = ["install", "documented"];

/// Every word of `text` as the name of a file or a Python module, also in comments.
pub(crate) fn mentioned(text: &str) -> Vec<String> {
    words(text).flat_map(|word| [word.to_string(), format!("{word}.py")]).collect()
}

/// The files that the commands and settings in a part of a description name.
pub(super) fn declared(value: &toml::Value) -> Vec<String> {
    match value {
        toml::Value::String(text) => in_command(text),
        toml::Value::Array(values) => {
            let command = Vec::from_iter(values.iter().filter_map(toml::Value::as_str)).join(" ");
            values.iter().flat_map(declared).chain(in_command(&command)).collect()
        }
        toml::Value::Table(fields) => {
            let fields = fields.iter().filter(|(name, _)| !PROSE_FIELDS.contains(&name.as_str()));
            fields.flat_map(|(_, value)| declared(value)).collect()
        }
        _ => Vec::new(),
    }
}

/// The files that shell commands name, outside their comments.
pub(crate) fn in_command(text: &str) -> Vec<String> {
    // The text may be a single argument with spaces.
    let mut names = vec![text.trim_start_matches("{{here}}/").to_string()];
    for line in text.lines().map(without_comment) {
        let words = Vec::from_iter(words(line));
        names.extend(words.iter().map(|word| word.to_string()));
        for pair in words.windows(2).filter(|pair| pair[0] == "-m") {
            names.extend(python_module(&format!("{}.__main__", pair[1])));
        }
    }
    names
}

/// The names in `$NAME` and `${NAME}`, outside comments.
pub(super) fn variables(text: &str) -> Vec<String> {
    let uses = text.lines().flat_map(|line| without_comment(line).split('$').skip(1));
    let names = uses.filter_map(|rest| {
        rest.trim_start_matches('{').split(|c: char| !c.is_ascii_alphanumeric() && c != '_').next()
    });
    names.filter(|name| !name.is_empty()).map(String::from).collect()
}

/// The source files that the file `name` with this `text` imports or, as a shell script, runs.
pub(super) fn imported(name: &str, text: &str) -> Vec<String> {
    let interpreter = text.lines().next().and_then(|line| line.strip_prefix("#!")).unwrap_or("");
    let lines = text.lines().map(without_comment);
    let mut names = Vec::new();
    if extension(name) == "py" || interpreter.contains("python") {
        names.extend(lines.flat_map(|line| line.split(';')).flat_map(python_imports));
    } else if ["sh", "bash"].contains(&extension(name))
        || words(interpreter).any(|word| word.ends_with("sh"))
    {
        names = in_command(text);
    } else {
        let loads = |line: &&str| words(line).any(|word| LOADING_WORDS.contains(&word));
        for word in lines.filter(loads).flat_map(words) {
            names.extend([word.to_string(), format!("{word}.{}", extension(name))]);
        }
    }
    names.retain(|name| SOURCE_EXTENSIONS.contains(&extension(name)));
    names
}

/// The files of `import a, b.c` or `from a import b`.
fn python_imports(statement: &str) -> Vec<String> {
    let Some((head, list)) = statement.split_once("import ") else { return Vec::new() };
    let package = match Vec::from_iter(head.split_whitespace())[..] {
        [] => "",
        ["from", package] => package,
        _ => return Vec::new(),
    };
    let modules = list.split(',').map(|item| words(item).next().unwrap_or(""));
    modules.flat_map(|module| python_module(&format!("{package}.{module}"))).collect()
}

/// The possible files of a module such as `a.b`, and of its packages.
fn python_module(module: &str) -> Vec<String> {
    let mut names = Vec::new();
    let mut dir = String::new();
    for part in module.split('.').filter(|part| !part.is_empty()) {
        names.push(format!("{dir}{part}.py"));
        dir = format!("{dir}{part}/");
        names.push(format!("{dir}__init__.py"));
    }
    names
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    let words = text.split(|c: char| !c.is_alphanumeric() && !"._-/$".contains(c));
    words.map(without_directory).filter(|word| !word.is_empty())
}

/// Removes a leading `$variable/`, or the slash that follows `{{here}}`.
fn without_directory(word: &str) -> &str {
    match word.split_once('/') {
        Some((first, rest)) if first.is_empty() || first.starts_with('$') => rest,
        _ => word,
    }
}

fn without_comment(line: &str) -> &str {
    let starts_word = |at: &usize| line[..*at].chars().next_back().is_none_or(char::is_whitespace);
    let marks = ["#", "//", "{#"].into_iter().flat_map(|mark| line.match_indices(mark));
    let start = marks.map(|(at, _)| at).filter(starts_word).min();
    &line[..start.unwrap_or(line.len())]
}

fn extension(name: &str) -> &str {
    Path::new(name).extension().and_then(|extension| extension.to_str()).unwrap_or("")
}
