//! Hides passwords in a log before it is written, because a killed checker cannot do that afterwards.
//!
//! Only the program knows the passwords, so it installs its [`Masker`].

use std::process::Command;
use std::sync::OnceLock;

use quorate_scheduler::guest;

/// The start and the end of the variables from which process 1 of a node learns the passwords.
const VARIABLE_START: &str = "CHECKER_MASKED_";
const VARIABLE_END: &str = "_PASSWORD";

/// Linux limits the size of a variable. No line of a log is longer than this.
const PASSWORD_BYTES_MAX: usize = 64 << 10;

static MASKER: OnceLock<Masker> = OnceLock::new();

/// The program's knowledge of passwords.
pub struct Masker {
    /// Replaces each password in a text.
    pub mask: fn(&str) -> String,
    /// Lists them.
    pub passwords: fn() -> Vec<String>,
}

/// Only the first call has an effect.
pub fn install(masker: Masker) {
    MASKER.get_or_init(|| masker);
}

/// Returns `text` without passwords.
pub fn text(text: &str) -> String {
    MASKER.get().map_or_else(|| text.to_string(), |masker| (masker.mask)(text))
}

/// As [`text`], for output that need not be UTF-8.
pub fn bytes(bytes: &[u8]) -> Vec<u8> {
    let mut masked = Vec::new();
    for part in bytes.utf8_chunks() {
        masked.extend(text(part.valid()).as_bytes());
        masked.extend(part.invalid());
    }
    masked
}

/// Lets the process 1 that `command` starts mask its log. In virtual time, logs stay in memory until
/// the end, and the run must not depend on the passwords that this process happens to know.
pub fn pass_on(command: &mut Command) {
    if guest::is_scheduled() {
        return;
    }
    let Some(masker) = MASKER.get() else { return };
    for (number, password) in (masker.passwords)().into_iter().enumerate() {
        if password.len() <= PASSWORD_BYTES_MAX && !password.contains('\0') {
            command.env(format!("{VARIABLE_START}{number}{VARIABLE_END}"), password);
        }
    }
}

/// The names of the variables that this process has from [`pass_on`].
pub(crate) fn passed_variables() -> impl Iterator<Item = String> {
    let names = std::env::vars_os().filter_map(|(name, _)| name.into_string().ok());
    names.filter(|name| name.starts_with(VARIABLE_START))
}
