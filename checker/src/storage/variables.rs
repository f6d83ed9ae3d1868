//! The environment variables that a description names. Any of them may be a secret, so a run stores only
//! their names and hashes, and a replay takes their values from its own environment.

use std::collections::{BTreeMap, BTreeSet};
use std::env;
use std::ffi::OsStr;

use quorate_systems::described::Source;
use quorate_terminal::printable::printable;
use serde_json::Value as Json;

use crate::plan::Plan;

/// Variables that describe a shell, a terminal or a login, and the beginnings of the names of more. A run gets
/// them only if the field `env` lists them, so that it repeats in another terminal.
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

/// A clean environment takes these variables from the user, and has these others with fixed values.
const KEPT: [&str; 2] = ["HOME", "PATH"];
const FIXED: [(&str, &str); 2] = [("LANG", "C.UTF-8"), ("TZ", "UTC")];

pub(crate) fn is_of_session(name: &str) -> bool {
    OF_SESSION.contains(&name) || SESSION_PREFIXES.iter().any(|prefix| name.starts_with(prefix))
}

pub(crate) fn named(system: Option<&Source>) -> BTreeSet<String> {
    let Some(system) = system else { return BTreeSet::new() };
    let mut names = system.used_variables();
    names.retain(|name| !is_of_session(name));
    names.extend(system.listed_variables());
    names.retain(|name| !KEPT.contains(&name.as_str()));
    names
}

/// Two bytes of a hash: enough to notice a change, but not to guess the value.
pub(crate) fn hash(value: impl AsRef<OsStr>) -> String {
    blake3::hash(value.as_ref().as_encoded_bytes()).to_hex()[..4].to_string()
}

/// The value of [`Source::variables`] in this process.
pub(crate) fn hashes(system: &Source) -> BTreeMap<String, String> {
    let with_hash = |name: String| env::var_os(&name).map(|value| (name, hash(value)));
    named(Some(system)).into_iter().filter_map(with_hash).collect()
}

/// The values that a run with `--clean-env` stores.
pub(crate) fn clean_values(system: Option<&Source>) -> BTreeMap<String, String> {
    let of_user = system.map(hashes).unwrap_or_default();
    let fixed = FIXED.into_iter().filter(|(name, _)| !of_user.contains_key(*name));
    let kept = KEPT.into_iter().filter_map(|name| Some((name.to_string(), env::var(name).ok()?)));
    fixed.map(|(name, value)| (name.to_string(), value.to_string())).chain(kept).collect()
}

/// The names and values of the description's variables in a plan of a release up to 0.8.
pub(super) fn stored_values(plan: &Plan) -> impl Iterator<Item = (&String, &String)> {
    plan.time.stored_environment().into_iter().flatten().filter(|(name, value)| {
        !KEPT.contains(&name.as_str()) && !FIXED.contains(&(name.as_str(), value.as_str()))
    })
}

/// The plan as JSON, with hashes in place of its [`stored_values`].
pub(crate) fn without_values(plan: &Plan) -> Json {
    let mut stored = plan.json();
    for (name, value) in stored_values(plan) {
        stored["deterministic"]["environment"].as_object_mut().expect("a map").remove(name);
        stored["system"]["variables"][name] = hash(value).into();
    }
    stored
}

/// Fails if this process lacks a variable that the run of `earlier` had, and that its replay needs.
pub(crate) fn check_replay(earlier: &Plan) -> Result<(), String> {
    require(earlier.target.description(), |name| has_hash(earlier, name))
}

/// As [`check_replay`], for a new test of `system`, which does not use the [`stored_values`].
pub(crate) fn check_regression(earlier: &Plan, system: Option<&Source>) -> Result<(), String> {
    let has_value = |name: &str| stored_values(earlier).any(|(stored, _)| stored == name);
    require(system, |name| has_hash(earlier, name) || has_value(name))
}

fn has_hash(plan: &Plan, name: &str) -> bool {
    plan.target.description().is_some_and(|system| system.variables.contains_key(name))
}

fn require(system: Option<&Source>, was_set: impl Fn(&str) -> bool) -> Result<(), String> {
    let mut missing = named(system);
    missing.retain(|name| was_set(name) && env::var_os(name).is_none());
    if missing.is_empty() {
        return Ok(());
    }
    let names = Vec::from_iter(missing).join(", ");
    Err(format!("a run does not store the values of variables; set {} again", printable(&names)))
}
