//! The environment variables of a deterministic run. Even an unused variable can change a run, because
//! it changes how a program uses its memory.
//!
//! The replay of a run with `--clean-env` uses the stored `HOME`, or the user's if that directory
//! does not exist. It uses the stored `PATH`, or the user's if that leads to other programs. So a
//! replay tests the build in which a bug was fixed.
//!
//! Every run sets `PYTHONDONTWRITEBYTECODE=1` and `LSAN_OPTIONS=detect_leaks=0`, unless the user
//! has set them.

use std::collections::{BTreeMap, BTreeSet};
use std::env;
use std::ffi::{OsStr, OsString};
use std::path::{Path, PathBuf};

use quorate_systems::described::{Omission, Source};

use super::inputs;
use crate::plan::Plan;

pub(super) type Environment = BTreeMap<OsString, OsString>;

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

/// The variables that every run has, unless its user has set them.
const DEFAULTS: [(&str, &str); 2] = [
    // Otherwise the first run of a program would write files that its replay finds.
    ("PYTHONDONTWRITEBYTECODE", "1"),
    // The leak check of AddressSanitizer needs ptrace, which the scheduler already uses.
    ("LSAN_OPTIONS", "detect_leaks=0"),
];

/// A clean environment takes these variables from the user, and has these others with fixed values.
const KEPT: [&str; 2] = ["HOME", "PATH"];
const FIXED: [(&str, &str); 2] = [("LANG", "C.UTF-8"), ("TZ", "UTC")];

/// The values that a run with `--clean-env` stores.
pub(crate) fn clean_values(system: Option<&Source>) -> BTreeMap<String, String> {
    let mut values =
        BTreeMap::from(FIXED.map(|(name, value)| (name.to_string(), value.to_string())));
    for name in named_variables(system).into_iter().chain(KEPT.map(String::from)) {
        if !is_secret(&name)
            && let Ok(value) = env::var(&name)
        {
            values.insert(name, value);
        }
    }
    values
}

/// Those of [`clean_values`] that are the same for a test on any machine.
pub(crate) fn named_values(system: Option<&Source>) -> BTreeMap<String, String> {
    let mut values = clean_values(system);
    values.retain(|name, _| !KEPT.contains(&name.as_str()));
    values
}

/// The variables that the guest of a run gets.
pub(super) fn of(plan: &Plan) -> Environment {
    let mut variables =
        Environment::from_iter(DEFAULTS.map(|(name, value)| (name.into(), value.into())));
    let named = named_variables(plan.target.description());
    let of_user = env::vars_os().filter(|(name, _)| {
        let name = name.to_string_lossy();
        !is_of_session(&name) || named.contains(&*name)
    });

    let Some(stored) = plan.time.stored_environment().cloned() else {
        let is_kept = |name: &OsString| {
            plan.original
                .variables
                .as_ref()
                .is_none_or(|names| names.contains(&*name.to_string_lossy()))
        };
        variables.extend(of_user.filter(|(name, _)| is_kept(name)));
        return variables;
    };
    let secrets = Vec::from_iter(named.iter().filter(|name| is_secret(name)));
    variables
        .extend(of_user.filter(|(name, _)| secrets.iter().any(|secret| name == secret.as_str())));
    for (name, value) in stored {
        let is_usable = match name.as_str() {
            "HOME" => Path::new(&value).is_dir(),
            "PATH" => finds_same_programs(&value, &plan.original.programs),
            _ => true,
        };
        let own = if is_usable { None } else { env::var_os(&name) };
        variables.insert(name.into(), own.unwrap_or(value.into()));
    }
    variables
}

/// Two bytes of a hash of each value, so that no secret is stored.
pub(super) fn hashes(variables: &Environment) -> BTreeMap<String, String> {
    let hash = |value: &OsString| blake3::hash(value.as_encoded_bytes()).to_hex()[..4].to_string();
    variables
        .iter()
        .map(|(name, value)| (name.to_string_lossy().into_owned(), hash(value)))
        .collect()
}

fn is_of_session(name: &str) -> bool {
    OF_SESSION.contains(&name) || SESSION_PREFIXES.iter().any(|prefix| name.starts_with(prefix))
}

fn is_secret(name: &str) -> bool {
    Omission::of_name(Path::new(name)) == Some(Omission::Secret)
}

fn named_variables(system: Option<&Source>) -> BTreeSet<String> {
    let Some(system) = system else { return BTreeSet::new() };
    let mut names = system.used_variables();
    names.retain(|name| !is_of_session(name));
    names.extend(system.listed_variables());
    names
}

/// Whether a stored `PATH` leads to those `programs` of a run that the user's own would find. If not, the
/// user has them elsewhere, or wants to test another build. The checker itself is not searched there.
fn finds_same_programs(stored_path: &str, programs: &BTreeSet<String>) -> bool {
    let own_path = env::var_os("PATH").unwrap_or_default();
    let checker = env::current_exe().unwrap_or_default();
    let find = |path: &OsStr, name: &OsStr| -> Option<PathBuf> {
        let mut files = env::split_paths(path).map(|dir| dir.join(name));
        let file = files.find(|file| file.is_file())?;
        Some(file.parent()?.canonicalize().ok()?.join(name))
    };
    let names = programs.iter().filter_map(|program| Path::new(program).file_name());
    names.filter(|name| Some(*name) != checker.file_name()).all(|name| {
        let Some(own) = find(&own_path, name) else { return true };
        find(stored_path.as_ref(), name).is_some_and(|stored| is_same_program(&stored, &own))
    })
}

/// A link may act in another way than its target, as the Python of a virtual environment does.
fn is_same_program(one: &Path, other: &Path) -> bool {
    let has_link = one.is_symlink() || other.is_symlink();
    one == other || (!has_link && inputs::hash(one) == inputs::hash(other))
}
