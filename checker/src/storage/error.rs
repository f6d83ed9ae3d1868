//! Errors in the files of a run.

use std::path::{Path, PathBuf};
use std::{fmt, fs, io};

use serde::de::DeserializeOwned;

use crate::verdict::{BAD_ARGUMENTS, CHECKER_FAILED};

pub(crate) const FULL_STORE_REMEDY: &str = "free some space, or use another --store";

/// An error in a file or directory of the store.
#[derive(Debug)]
pub struct Error {
    path: PathBuf,
    why: String,
    code: u8,
}

/// Reads a file of JSON.
pub(super) fn read<T: DeserializeOwned>(file: &Path) -> Result<T, Error> {
    let text = fs::read(file).map_err(|error| Error::io(file, error))?;
    serde_json::from_slice(&text).map_err(|error| Error::malformed(file, error))
}

impl Error {
    /// The exit code of this error.
    pub fn code(&self) -> u8 {
        self.code
    }

    pub(crate) fn io(path: &Path, error: io::Error) -> Error {
        let (why, code) = match error.kind() {
            io::ErrorKind::NotFound => {
                let advice = "use the directory of a finished run, such as store/latest";
                (format!("{error}; {advice}"), BAD_ARGUMENTS)
            }
            io::ErrorKind::StorageFull => (format!("{error}; {FULL_STORE_REMEDY}"), CHECKER_FAILED),
            _ => (error.to_string(), CHECKER_FAILED),
        };
        Error { path: path.to_path_buf(), why, code }
    }

    pub(crate) fn malformed(path: &Path, why: impl fmt::Display) -> Error {
        Error { path: path.to_path_buf(), why: why.to_string(), code: BAD_ARGUMENTS }
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.path.display(), self.why)
    }
}

impl std::error::Error for Error {}
