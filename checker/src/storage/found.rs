//! Finds the runs and the journals below a directory.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use super::{Error, TEST, time_in_name};

const PREFIX: &str = "campaign-";
const EXTENSION: &str = ".jsonl";

#[derive(Default)]
pub(crate) struct Found {
    pub runs: Vec<PathBuf>,
    pub journals: Vec<PathBuf>,
}

impl Found {
    /// Searches at any depth. Does not follow `latest`, which would list a run twice.
    pub(crate) fn add(&mut self, dir: &Path) -> Result<(), Error> {
        let failed = |error| Error::io(dir, error);
        if dir.join(TEST).exists() {
            self.runs.push(dir.to_path_buf());
            return Ok(());
        }
        for entry in fs::read_dir(dir).map_err(failed)? {
            let entry = entry.map_err(failed)?;
            if is_journal(&entry.file_name().to_string_lossy()) {
                self.journals.push(entry.path());
            } else if entry.file_type().map_err(failed)?.is_dir() {
                // A campaign may have removed a run meanwhile.
                self.add(&entry.path())
                    .or_else(|error| if entry.path().exists() { Err(error) } else { Ok(()) })?;
            }
        }
        Ok(())
    }
}

/// Whether a file in a store with this name is a journal.
pub(crate) fn is_journal(name: &str) -> bool {
    name.starts_with(PREFIX) && name.ends_with(EXTENSION)
}

/// The name for a new journal.
pub(crate) fn journal_name() -> String {
    let time = time_in_name(SystemTime::now());
    format!("{PREFIX}{time}-{:08x}{EXTENSION}", fastrand::u32(..))
}
