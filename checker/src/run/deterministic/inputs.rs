//! What a deterministic run depends on beside its settings: its programs and its environment.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::fs::{self, File};
use std::sync::Mutex;
use std::time::SystemTime;

use quorate_lab::internal::lock::lock;
use quorate_scheduler::isolation::DIR;
use quorate_terminal::printable::printable;

use crate::records::Calls;

/// Variables that describe a shell, a terminal or a login, and the beginnings of the names of more. A run does
/// not get them, so that it repeats in another terminal.
const OF_SESSION: [&str; 11] = [
    "_",
    "PWD",
    "OLDPWD",
    "SHLVL",
    "TMPDIR",
    "DISPLAY",
    "COLORTERM",
    "COLUMNS",
    "LINES",
    "STY",
    "LS_COLORS",
];
const SESSION_PREFIXES: [&str; 15] = [
    "TERM", "TMUX", "SSH_", "XDG_", "DBUS_", "WINDOW", "WAYLAND_", "VSCODE_", "VTE_", "GNOME_",
    "KONSOLE_", "GPG_", "GITHUB_", "RUNNER_", "CI_",
];

/// The variables that the guest gets.
pub(super) fn environment() -> BTreeMap<OsString, OsString> {
    let is_of_session = |name: &str| {
        OF_SESSION.contains(&name) || SESSION_PREFIXES.iter().any(|it| name.starts_with(it))
    };
    std::env::vars_os().filter(|(name, _)| !is_of_session(&name.to_string_lossy())).collect()
}

/// Short, because the values may be secret.
pub(super) fn environment_hashes() -> BTreeMap<String, String> {
    let hash = |value: OsString| blake3::hash(value.as_encoded_bytes()).to_hex()[..4].to_string();
    environment()
        .into_iter()
        .map(|(name, value)| (name.to_string_lossy().into_owned(), hash(value)))
        .collect()
}

/// The hash of each program, except those that the run has written itself.
pub(super) fn programs(paths: &[String]) -> BTreeMap<String, String> {
    let own = paths.iter().filter(|path| !path.starts_with(DIR));
    own.filter_map(|path| Some((path.clone(), hash(path)?))).collect()
}

fn hash(path: &str) -> Option<String> {
    static KNOWN: Mutex<BTreeMap<(String, SystemTime), String>> = Mutex::new(BTreeMap::new());
    let key = (path.to_string(), fs::metadata(path).and_then(|file| file.modified()).ok()?);
    let mut known = lock(&KNOWN);
    if !known.contains_key(&key) {
        let mut hasher = blake3::Hasher::new();
        std::io::copy(&mut File::open(path).ok()?, &mut HashInput(&mut hasher)).ok()?;
        known.insert(key.clone(), hasher.finalize().to_hex()[..16].to_string());
    }
    known.get(&key).cloned()
}

struct HashInput<'a>(&'a mut blake3::Hasher);

impl std::io::Write for HashInput<'_> {
    fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
        self.0.update(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> std::io::Result<()> {
        Ok(())
    }
}

/// A line for each program that differs from the one of an earlier run.
pub(super) fn changed_programs(earlier: &Calls) -> Vec<String> {
    let changed = earlier.programs.iter().filter(|(path, then)| hash(path).as_ref() != Some(then));
    let line = |(path, _): (&String, _)| {
        format!(
            "{} has changed since that run, so the replay may differ; to repeat it, use the same build",
            printable(path)
        )
    };
    changed.map(line).collect()
}

/// What is known to differ from an earlier run, or why that could not be repeated.
pub(super) fn likely_cause(earlier: &Calls) -> Option<String> {
    let (now, then) = (environment_hashes(), &earlier.environment);
    let names: BTreeSet<&String> =
        now.keys().chain(then.keys()).filter(|name| now.get(*name) != then.get(*name)).collect();
    let names: Vec<&str> = names.into_iter().map(String::as_str).collect();
    let variables = format!(
        "these variables differ from that run: {}; set them as they were",
        printable(&names.join(", "))
    );
    let caveat = earlier
        .caveats
        .first()
        .map(|caveat| format!("that run was not exact: {}", printable(caveat)));
    changed_programs(earlier)
        .into_iter()
        .next()
        .or(caveat)
        .or((!names.is_empty()).then_some(variables))
}
