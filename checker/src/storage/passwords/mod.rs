//! Keeps passwords out of results and messages.
//!
//! The process learns them from all inputs of its test. Wherever it then prints or stores text, a placeholder
//! takes the place of each. A replay learns them again, and puts them back.
//!
//! That covers messages, results, pages, journals and logs. A replay takes the passwords from the
//! original files and from the environment, for example from `CHECKER_PASSWORD`. Without them, and
//! in a bundle, nodes and clients use the placeholder as their password. The value of each variable
//! that a description names counts as a password.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{self, BufRead, BufReader, BufWriter, Write};
use std::path::Path;
use std::sync::Mutex;

use base64::prelude::{BASE64_STANDARD, Engine};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use quorate_harness::faults::Kind;
use quorate_harness::workloads::Workload;
use quorate_lab::lock::lock;
use quorate_lab::masking::{self, Masker};
use quorate_systems::described::Source;
use serde_json::Value as Json;

mod patterns;
mod plans;

use patterns::Syntax;
pub(crate) use plans::{
    copy_masked, data_of_nodes, learn_from_description, learn_from_plan, learn_variables,
    mask_plan, mask_plan_json, mask_run, restore_plan,
};

/// The start of a placeholder. Two bytes of a hash follow: enough to tell a few passwords apart, but not to
/// guess one. It needs no quotes in any language.
pub(crate) const PLACEHOLDER: &str = "HIDDEN_PASSWORD_";
const HASH_DIGITS: usize = 4;

/// A shorter password, a number, or a word of the checker or of the test may also occur by chance. It is masked only
/// where it stands as a password.
const DISTINCTIVE_BYTES_MIN: usize = 6;
const COMMON_WORDS: &str = "checker client cluster crashed default invalid invoke leader localhost mismatch missing \
    nemesis password process quorate replica search secret server timeout unknown vacuous";

/// The gap in a shortened text, and the least part of a password beside it that is masked.
const ELLIPSIS: char = '…';
const FRAGMENT_BYTES_MIN: usize = 3;

/// Why [`restore_plan`] has failed.
pub(crate) const MISSING: &str = "a run stores no password; restore the file that had it, or put it into the variable CHECKER_PASSWORD";

static KNOWN: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());

/// The options whose value is a path that need not exist yet.
const OUTPUT_OPTIONS: [&str; 3] = ["--store", "--junit", "--to"];

/// The names of the descriptions, and the paths that the user has given, in lower case. The checker prints these for
/// further commands, so a part of one is not a secret.
static PUBLIC: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());

/// Learns the passwords in the arguments and the environment of this process, and lets all logs be masked.
pub(crate) fn learn_from_process() {
    masking::install(Masker { mask, passwords: || lock(&KNOWN).iter().cloned().collect() });
    let arguments =
        Vec::from_iter(std::env::args_os().map(|word| word.to_string_lossy().into_owned()));
    let here = std::env::current_dir().unwrap_or_default();
    lock(&PUBLIC).insert(here.to_string_lossy().to_lowercase());
    for pair in arguments.windows(2) {
        let (option, value) = pair[1].split_once('=').unwrap_or((&pair[0], &pair[1]));
        if OUTPUT_OPTIONS.contains(&option) || Path::new(value).is_dir() {
            lock(&PUBLIC).insert(value.to_lowercase());
        }
        learn_from_text(&pair[1], Syntax::Shell);
        if pair[0].starts_with('-') {
            learn_from_setting(&pair[0], &pair[1]);
        }
    }
    for (name, value) in std::env::vars_os() {
        learn_from_setting(&name.to_string_lossy(), &value.to_string_lossy());
    }
}

/// Learns the passwords in a file that an error may quote.
pub(crate) fn learn_from_file(file: &Path) {
    learn_from_text(&read_small(file), Syntax::Shell);
}

/// Replaces each known password by its placeholder.
pub(crate) fn mask(text: &str) -> String {
    let known = lock(&KNOWN);
    let mut present = Vec::from_iter(known.iter().filter(|password| may_contain(text, password)));
    // One may be a part of another.
    present.sort_by_key(|password| std::cmp::Reverse(password.len()));

    let mut masked = text.to_string();
    for password in present {
        if is_distinctive(password) {
            masked = mask_fragments(&masked.replace(password, &placeholder(password)), password);
            continue;
        }
        for range in patterns::find(&masked, Syntax::Shell).into_iter().rev() {
            if masked.get(range.clone()) == Some(password) {
                masked.replace_range(range, &placeholder(password));
            }
        }
    }
    masked
}

/// Removes each known password, and each placeholder.
pub(crate) fn remove(text: &str) -> String {
    let masked = mask(text);
    let mut parts = masked.split(PLACEHOLDER);
    let start = parts.next().unwrap_or_default().to_string();
    parts.fold(start, |text, part| text + part.get(HASH_DIGITS..).unwrap_or_default())
}

/// As [`mask`], for all texts in a value, except for the paths by which the checker finds its runs.
pub(crate) fn mask_json(value: &mut Json) {
    change_texts(value, "", &|key, text| {
        if ["dir", "store"].contains(&key) {
            text.to_string()
        } else if patterns::names_secret(key) && lock(&KNOWN).contains(text) {
            placeholder(text)
        } else {
            mask(text)
        }
    });
}

/// Whether [`mask`] may change this text. If not, JSON can keep the order of its keys.
pub(crate) fn occur_in(text: &str) -> bool {
    lock(&KNOWN).iter().any(|password| may_contain(text, password))
}

fn may_contain(text: &str, password: &str) -> bool {
    text.contains(password) || text.contains(ELLIPSIS)
}

/// Masks the parts of a password that remain where a text was shortened.
fn mask_fragments(text: &str, password: &str) -> String {
    let mut masked = text.to_string();
    if !text.contains(ELLIPSIS) {
        return masked;
    }
    let hidden = placeholder(password);
    for bytes in (FRAGMENT_BYTES_MIN..password.len()).rev() {
        for space in ["", " "] {
            if let Some(start) = password.get(..bytes) {
                masked = masked.replace(
                    &format!("{start}{space}{ELLIPSIS}"),
                    &format!("{hidden}{space}{ELLIPSIS}"),
                );
            }
            if let Some(end) = password.get(password.len() - bytes..) {
                masked = masked.replace(
                    &format!("{ELLIPSIS}{space}{end}"),
                    &format!("{ELLIPSIS}{space}{hidden}"),
                );
            }
        }
    }
    masked
}

/// Replaces each placeholder by its password, if that is known.
pub(crate) fn restore(text: &str) -> String {
    if !text.contains(PLACEHOLDER) {
        return text.to_string();
    }
    lock(&KNOWN)
        .iter()
        .fold(text.to_string(), |text, password| text.replace(&placeholder(password), password))
}

fn learn(password: &str) {
    if password.trim().is_empty() || password.contains(PLACEHOLDER) {
        return;
    }
    lock(&KNOWN).extend(spellings(password));
}

/// A password as it is, and as programs quote it: in JSON, in a shell, in a URL and in a header of HTTP.
fn spellings(password: &str) -> Vec<String> {
    const IN_URL: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

    let quoted = Json::from(password).to_string();
    let in_json = &quoted[1..quoted.len() - 1];
    let escape = |unit: u16| match u8::try_from(unit) {
        Ok(byte) if byte.is_ascii() => char::from(byte).to_string(),
        _ => format!("\\u{unit:04x}"),
    };
    let in_url = utf8_percent_encode(password, IN_URL).to_string();
    vec![
        password.to_string(),
        in_json.to_string(),
        in_json.encode_utf16().map(escape).collect(),
        password.replace('\'', r"'\''"),
        in_url.replace("%2F", "/"),
        in_url.replace("%20", "+"),
        in_url,
        BASE64_STANDARD.encode(password),
    ]
}

fn learn_from_setting(name: &str, value: &str) {
    if patterns::is_secret_setting(name, value) {
        learn(value);
    }
    learn_from_text(value, Syntax::Shell);
}

fn learn_from_text(text: &str, syntax: Syntax) {
    for range in patterns::find(text, syntax) {
        let value = &text[range];
        if let Some(name) = patterns::variable(value) {
            learn(&std::env::var(name).unwrap_or_default());
        } else if patterns::is_literal(value) {
            learn(value);
        }
    }
}

fn placeholder(password: &str) -> String {
    format!("{PLACEHOLDER}{}", &blake3::hash(password.as_bytes()).to_hex()[..HASH_DIGITS])
}

fn is_distinctive(password: &str) -> bool {
    password.len() >= DISTINCTIVE_BYTES_MIN
        && !password.bytes().all(|byte| byte.is_ascii_digit())
        && !is_common(&password.to_lowercase())
}

fn is_common(word: &str) -> bool {
    COMMON_WORDS.contains(word)
        || Source::built_in_names().contains(word)
        || Workload::all()
            .any(|workload| workload.name == word || workload.function(word).is_some())
        || word.parse::<Kind>().is_ok()
        || lock(&PUBLIC).iter().any(|name| name.contains(word))
}

/// `change`: gets each text with its key.
fn change_texts(value: &mut Json, key: &str, change: &dyn Fn(&str, &str) -> String) {
    match value {
        Json::String(text) => *text = change(key, text),
        Json::Array(values) => values.iter_mut().for_each(|value| change_texts(value, key, change)),
        Json::Object(fields) => {
            fields.iter_mut().for_each(|(key, value)| change_texts(value, key, change))
        }
        _ => {}
    }
}

/// Empty unless it is a plain file of the size of a configuration.
fn read_small(file: &Path) -> String {
    const BYTES_MAX: u64 = 1 << 20;
    if !file.metadata().is_ok_and(|file| file.is_file() && file.len() <= BYTES_MAX) {
        return String::new();
    }
    fs::read_to_string(file).unwrap_or_default()
}

/// Replaces the distinctive passwords in a binary file by stars, so that all sizes stay.
fn overwrite_in_file(path: &Path) -> io::Result<()> {
    let mut bytes = std::fs::read(path)?;
    let mut has_changed = false;
    for password in lock(&KNOWN).iter().filter(|password| is_distinctive(password)) {
        for at in Vec::from_iter(memchr::memmem::find_iter(&bytes, password)) {
            bytes[at..at + password.len()].fill(b'*');
            has_changed = true;
        }
    }
    if has_changed { std::fs::write(path, bytes) } else { Ok(()) }
}

/// Writes `from` without its passwords to `to`, if it has any. Returns whether it has.
fn mask_file(from: &Path, to: &Path) -> io::Result<bool> {
    let lines = || File::open(from).map(|file| BufReader::new(file).split(b'\n'));
    if !lines()?.map_while(Result::ok).any(|line| occur_in(&String::from_utf8_lossy(&line))) {
        return Ok(false);
    }
    // Not through a whole path, which has another mount in the scheduler.
    let new = to.with_added_extension("masked");
    let mut output = BufWriter::new(File::create(&new)?);
    output.get_ref().set_permissions(from.metadata()?.permissions())?;
    for line in lines()? {
        output.write_all(&masking::bytes(&line?))?;
        writeln!(output)?;
    }
    output.flush()?;
    fs::rename(&new, to)?;
    Ok(true)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn common_word_is_masked_only_as_a_password_and_all_can_be_restored() {
        let text = "valkey --pass valkey; login db://ann:Tr0ub4dor@host; echo Tr0ub4dor";
        learn_from_text(text, Syntax::Shell);
        let masked = mask(text);
        assert!(masked.starts_with("valkey --pass HIDDEN_"), "{masked}");
        assert!(!masked.contains("Tr0ub4dor"), "{masked}");
        assert!(mask("long Tr0ub… line").starts_with("long HIDDEN_"));
        assert_eq!(mask("long Tr0ub … b4dor line").matches(PLACEHOLDER).count(), 2);
        assert_eq!(mask(&masked), masked);
        assert_eq!(restore(&masked), text);
    }

    /// The copies are those of Python's `quote`, `quote_plus`, `json.dumps` and `b64encode`.
    #[test]
    fn encoded_copies_are_masked() {
        learn("hunter2 é&x/y=");
        for copy in
            ["hunter2%20%C3%A9%26x/y%3D", "hunter2+%C3%A9%26x%2Fy%3D", r"hunter2 \u00e9&x/y="]
        {
            assert!(!mask(copy).contains("hunter"), "{copy}");
        }
        assert!(mask("Basic aHVudGVyMiDDqSZ4L3k9").starts_with("Basic HIDDEN_"));
    }
}
