//! Errors in the files of a run.

use std::path::{Path, PathBuf};
use std::{fmt, io};

use crate::exit_code::{BAD_ARGUMENTS, CHECKER_FAILED};

pub(crate) const FULL_STORE_REMEDY: &str = "free some space, or use another --store";

/// Whether another path, or other permissions, would avoid `error`. A full or failed disk is not
/// such a mistake.
pub(crate) fn is_wrong_path(error: &io::Error) -> bool {
    use io::ErrorKind as Kind;
    matches!(
        error.kind(),
        Kind::NotFound
            | Kind::AlreadyExists
            | Kind::NotADirectory
            | Kind::IsADirectory
            | Kind::InvalidFilename
            | Kind::PermissionDenied
            | Kind::ReadOnlyFilesystem
    )
}

/// An error in a file or directory of the store.
#[derive(Debug)]
pub(crate) struct FileError {
    path: PathBuf,
    why: String,
    code: u8,
}

impl FileError {
    /// The exit code of this error.
    pub(crate) fn code(&self) -> u8 {
        self.code
    }

    pub(crate) fn io(path: &Path, error: io::Error) -> FileError {
        let (why, code) = match error.kind() {
            io::ErrorKind::PermissionDenied | io::ErrorKind::ReadOnlyFilesystem => {
                let advice = "change the permissions, or use a copy that you may read and write";
                (format!("{error}; {advice}"), BAD_ARGUMENTS)
            }
            _ if is_wrong_path(&error) => {
                let advice = "use the directory of a finished run, such as store/latest";
                (format!("{error}; {advice}"), BAD_ARGUMENTS)
            }
            io::ErrorKind::StorageFull => (format!("{error}; {FULL_STORE_REMEDY}"), CHECKER_FAILED),
            _ => (error.to_string(), CHECKER_FAILED),
        };
        FileError { path: path.to_path_buf(), why, code }
    }

    pub(crate) fn malformed(path: &Path, why: impl fmt::Display) -> FileError {
        FileError { path: path.to_path_buf(), why: why.to_string(), code: BAD_ARGUMENTS }
    }
}

impl fmt::Display for FileError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.path.display(), self.why)
    }
}

impl std::error::Error for FileError {}
