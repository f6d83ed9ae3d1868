//! Output to the terminal that tolerates a closed pipe, as with `| head`: a reader that stops
//! reading must not change the verdict or the exit code. Also adds the names of files to errors.

use std::fmt;
use std::io::{self, ErrorKind, StdoutLock, Write};
use std::path::Path;
use std::sync::OnceLock;

static FILTER: OnceLock<fn(&str) -> String> = OnceLock::new();

/// Standard output. Ignores a closed pipe, but returns other errors, such as a full disk.
pub struct Stdout(StdoutLock<'static>);

impl Stdout {
    /// Locks standard output for the lifetime of the value.
    pub fn lock() -> Stdout {
        Stdout(io::stdout().lock())
    }
}

impl Write for Stdout {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        ignore_closed_pipe(self.0.write_all(bytes)).map(|()| bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        ignore_closed_pipe(self.0.flush())
    }
}

/// Prints to standard output.
pub fn print(text: impl fmt::Display) -> io::Result<()> {
    let mut out = Stdout::lock();
    match FILTER.get() {
        Some(filter) => out.write_all(filter(&text.to_string()).as_bytes())?,
        None => write!(out, "{text}")?,
    }
    out.flush()
}

/// Prints a line to standard error. Ignores errors, because there is no other place to report them.
pub fn print_error(line: impl fmt::Display) {
    let mut line = format!("{line}\n");
    if let Some(filter) = FILTER.get() {
        line = filter(&line);
    }
    // One write per line, so that lines of different threads do not mix.
    let _ = io::stderr().write_all(line.as_bytes());
}

/// Passes all later text of [`print()`] and [`print_error`] through `filter`. Only the first call counts.
pub fn set_filter(filter: fn(&str) -> String) {
    FILTER.get_or_init(|| filter);
}

/// Returns `written`, but success if its error is a closed pipe.
pub fn ignore_closed_pipe(written: io::Result<()>) -> io::Result<()> {
    match written {
        Err(error) if error.kind() == ErrorKind::BrokenPipe => Ok(()),
        written => written,
    }
}

/// Returns a function for `map_err` that puts `path` before the message of an error.
pub fn located(path: &Path) -> impl Fn(io::Error) -> io::Error {
    let path = path.to_path_buf();
    move |error| io::Error::new(error.kind(), format!("{}: {error}", path.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_closed_pipe_is_ignored() {
        assert!(ignore_closed_pipe(Err(ErrorKind::BrokenPipe.into())).is_ok());
        assert!(ignore_closed_pipe(Err(ErrorKind::StorageFull.into())).is_err());
    }
}
