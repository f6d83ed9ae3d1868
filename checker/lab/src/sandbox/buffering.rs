//! Lets Python and C programs write each line at once. They buffer their output to a pipe, so that it arrives late,
//! and a kill discards it. A pseudo-terminal would make programs colourful or interactive.

use std::ffi::OsString;
use std::os::unix::fs::symlink;
use std::path::Path;
use std::process::Command;

/// The variable of process 1 that asks for this.
pub const LINE_BUFFERED: &str = "CHECKER_LINE_BUFFERED";

/// The library of coreutils' `stdbuf`.
const LIBRARIES: [&str; 4] = [
    "/usr/libexec/coreutils/libstdbuf.so",
    "/usr/lib/coreutils/libstdbuf.so",
    "/usr/lib64/coreutils/libstdbuf.so",
    "/usr/lib/x86_64-linux-gnu/coreutils/libstdbuf.so",
];

/// AddressSanitizer ends a program whose first library does not have `libasan.so` in its name. This one replaces no
/// function, so it may come first. Each start of a node has its own `/dev/shm`.
const LINK: &str = "/dev/shm/stdbuf-before-libasan.so";

/// `preload`: the libraries that the command has so far.
pub(super) fn flush_each_line(
    command: &mut Command,
    preload: Option<OsString>,
    has_namespaces: bool,
) {
    command.env_remove(LINE_BUFFERED).env("PYTHONUNBUFFERED", "1");
    let Some(library) = LIBRARIES.into_iter().find(|path| Path::new(path).exists()) else { return };
    if !has_namespaces || (symlink(library, LINK).is_err() && !Path::new(LINK).exists()) {
        return;
    }
    let mut libraries = preload.unwrap_or_default();
    if !libraries.is_empty() {
        libraries.push(":");
    }
    libraries.push(LINK);
    command.env("LD_PRELOAD", libraries).env("_STDBUF_O", "L");
}
