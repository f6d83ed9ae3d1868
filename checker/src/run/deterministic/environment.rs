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

use super::inputs;
use crate::plan::Plan;
use crate::storage::variables;

pub(super) type Environment = BTreeMap<OsString, OsString>;

/// The variables that every run has, unless its user has set them.
const DEFAULTS: [(&str, &str); 2] = [
    // Otherwise the first run of a program would write files that its replay finds.
    ("PYTHONDONTWRITEBYTECODE", "1"),
    // The leak check of AddressSanitizer needs ptrace, which the scheduler already uses.
    ("LSAN_OPTIONS", "detect_leaks=0"),
];

/// The variables that the guest of a run gets.
pub(super) fn of(plan: &Plan) -> Environment {
    let named = variables::named(plan.target.description());
    let stored = plan.time.stored_environment();
    let is_passed = |name: &str| {
        let is_wanted =
            named.contains(name) || (stored.is_none() && !variables::is_of_session(name));
        is_wanted && plan.original.variables.as_ref().is_none_or(|names| names.contains(name))
    };

    let mut variables =
        Environment::from_iter(DEFAULTS.map(|(name, value)| (name.into(), value.into())));
    variables.extend(env::vars_os().filter(|(name, _)| is_passed(&name.to_string_lossy())));
    for (name, value) in stored.into_iter().flatten() {
        let is_usable = match name.as_str() {
            "HOME" => Path::new(value).is_dir(),
            "PATH" => finds_same_programs(value, &plan.original.programs),
            _ => true,
        };
        let own = if is_usable { None } else { env::var_os(name) };
        variables.insert(name.into(), own.unwrap_or(value.into()));
    }
    variables
}

pub(super) fn hashes(all: &Environment) -> BTreeMap<String, String> {
    all.iter()
        .map(|(name, value)| (name.to_string_lossy().into_owned(), variables::hash(value)))
        .collect()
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
