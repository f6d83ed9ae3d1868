//! What the results of all commands share: exit codes, files, and the name of this program in commands.

use quorate_terminal::quoted;
use std::fs::{self, File};
use std::io;
use std::path::Path;

/// The exit code if all checks ran to their end, without a violation.
pub(crate) const HOLDS: u8 = 0;
/// The exit code if a property is violated, or if a built-in check has lost a goal.
pub(crate) const VIOLATED: u8 = 1;
/// The exit code if a limit stopped a search, or the user's bounds exclude a goal.
pub(crate) const INCOMPLETE: u8 = 2;

/// The exit code of several checks. A violation outranks a limit, which outranks success.
pub(crate) fn worst(codes: impl IntoIterator<Item = u8>) -> u8 {
    codes.into_iter().max_by_key(|code| (*code == VIOLATED, *code)).unwrap_or(HOLDS)
}

/// This program as the user has called it, so that a printed command runs the same build.
pub(crate) fn program() -> String {
    quoted(&std::env::args_os().next().unwrap_or("models".into()).to_string_lossy())
}

/// Fails if the file of `option` cannot be written, before a long run. Changes no file.
pub(crate) fn check_writable(option: &str, file: &Path) -> Result<(), String> {
    let tried = match File::create_new(file) {
        Ok(_) => fs::remove_file(file),
        Err(_) => File::options().append(true).open(file).map(drop),
    };
    tried.map_err(|error| not_writable(option, file, &error))
}

/// Writes the file of `option`.
pub(crate) fn write(option: &str, file: &Path, content: &str) -> Result<(), String> {
    fs::write(file, content).map_err(|error| not_writable(option, file, &error))
}

fn not_writable(option: &str, file: &Path, error: &io::Error) -> String {
    format!("{option} {file:?}: {error}; give a file that can be written")
}
