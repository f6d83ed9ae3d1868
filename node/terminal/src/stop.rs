//! The end of a program whose command line is wrong, or requests only help or the version.

use std::fmt;
use std::io::{self, Write};
use std::process::ExitCode;

use clap::error::ErrorKind;

use crate::BAD_ARGUMENTS;

/// A usage error, or a request for help or the version.
#[derive(Debug)]
pub struct Stop(clap::Error);

impl Stop {
    /// Returns the exit code: 0 for help and version, [`BAD_ARGUMENTS`] for an error.
    pub fn code(&self) -> u8 {
        if self.0.use_stderr() { BAD_ARGUMENTS } else { 0 }
    }

    /// Returns the error of the parser that refused a value, if it has the type `E`.
    pub fn parser_error<E: std::error::Error + 'static>(&self) -> Option<&E> {
        std::error::Error::source(&self.0)?.downcast_ref()
    }

    /// Prints help to standard output or an error to standard error, and returns the exit code.
    pub fn report(&self) -> ExitCode {
        // Nothing can be done if the stream is closed.
        let _ = match self.0.use_stderr() {
            true => writeln!(io::stderr(), "{self}"),
            false => self.0.print(),
        };
        ExitCode::from(self.code())
    }
}

impl From<clap::Error> for Stop {
    fn from(error: clap::Error) -> Stop {
        Stop(error)
    }
}

impl fmt::Display for Stop {
    /// Help is printed unchanged. An error is one line, like all errors of the program: the mistake
    /// and a possible correction, without the usage, which `--help` prints.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = self.0.to_string();
        if self.0.kind() == ErrorKind::Io {
            // The error is about a file, so `--help` does not help.
            return f.write_str(text.trim_start_matches("error: ").trim_end());
        }
        if !self.0.use_stderr()
            || self.0.kind() == ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand
        {
            return f.write_str(&text);
        }
        let is_general = |part: &&str| part.starts_with("Usage:") || part.starts_with("For more");
        for part in text.split("\n\n").take_while(|part| !is_general(part)) {
            let words: Vec<&str> = part.split_whitespace().collect();
            write!(f, "{}; ", words.join(" "))?;
        }
        write!(f, "try --help")
    }
}
