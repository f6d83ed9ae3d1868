//! Temporary directories that are removed even if the checker is killed.

use std::io;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use tempfile::TempDir;

/// A shell script that waits until the checker and its nodes have ended, and removes the directory.
const REMOVE: &str = "read _; sleep 1; rm -rf \"$0\"";

/// A temporary directory, which is removed on drop.
pub struct Scratch {
    dir: TempDir,
    /// Runs [`REMOVE`]. Its standard input is closed when this program ends.
    remover: Child,
}

impl Scratch {
    /// Creates a directory whose name starts with `prefix`, in the directory for temporary files.
    pub fn create(prefix: &str) -> io::Result<Scratch> {
        let dir = tempfile::Builder::new().prefix(prefix).tempdir().map_err(|error| {
            let why = format!("{error}; set TMPDIR to a directory that can be written");
            io::Error::new(error.kind(), why)
        })?;
        let mut remover = Command::new("sh");
        remover.args(["-c", REMOVE]).arg(dir.path()).stdin(Stdio::piped()).stdout(Stdio::null());
        // Ctrl-C must reach only the checker.
        let remover = remover.process_group(0).spawn()?;
        Ok(Scratch { dir, remover })
    }

    /// The directory.
    pub fn path(&self) -> &Path {
        self.dir.path()
    }

    /// Keeps the directory, and returns its path.
    pub fn keep(mut self) -> PathBuf {
        self.dir.disable_cleanup(true);
        self.dir.path().to_path_buf()
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        // An error means that the process has ended.
        let _ = self.remover.kill();
        let _ = self.remover.wait();
    }
}
