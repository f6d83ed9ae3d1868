//! The end of a command line that runs nothing.

use std::fmt;
use std::process::ExitCode;

use clap::error::ErrorKind;
use quorate_terminal::printable::printable;

/// Text that is printed instead of running a command: a usage error, help, or the version.
#[derive(Debug)]
pub(crate) struct Stop(quorate_terminal::Stop);

impl Stop {
    /// The exit code: 0 for help and version, otherwise [`BAD_ARGUMENTS`](quorate_terminal::BAD_ARGUMENTS).
    pub(crate) fn code(&self) -> u8 {
        self.0.code()
    }

    /// The error without the word before it.
    pub(in crate::commands) fn message(&self) -> String {
        self.to_string().trim_start_matches("error: ").trim_start_matches("checker: ").to_string()
    }

    /// Prints errors to standard error and other text to standard output. Returns the exit code.
    pub(crate) fn report(&self) -> ExitCode {
        if self.code() == 0 {
            return self.0.report();
        }
        // An error may quote the name of a file, which a shell has put there for `*`.
        let text = crate::storage::passwords::mask(&self.to_string());
        quorate_terminal::stdio::print_error(
            text.split('\n').map(printable).collect::<Vec<_>>().join("\n"),
        );
        ExitCode::from(self.code())
    }
}

impl From<clap::Error> for Stop {
    fn from(error: clap::Error) -> Stop {
        Stop(error.into())
    }
}

impl fmt::Display for Stop {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// A usage error that clap does not detect.
pub(crate) fn usage(why: &str) -> clap::Error {
    clap::Error::raw(ErrorKind::ValueValidation, why)
}

/// An error in a description of a system. Help does not explain it.
pub(super) fn unusable(why: String) -> clap::Error {
    clap::Error::raw(ErrorKind::Io, format!("checker: {why}"))
}
