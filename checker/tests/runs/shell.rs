//! Runs commands as a user types them.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use tempfile::TempDir;

use super::machine::{self, Feature};
use super::{node, shared, text};

/// A directory in which a user types commands.
pub struct Shell(TempDir);

impl Shell {
    pub fn new() -> Shell {
        Shell(tempfile::tempdir().expect("a directory"))
    }

    pub fn in_virtual_time() -> Option<Shell> {
        machine::has(Feature::Scheduler).then(Shell::new)
    }

    /// Runs a command, whose output must have `parts` in this order.
    pub fn expect(&self, line: &str, code: i32, parts: &[&str]) -> String {
        let programs = node().parent().expect("a directory");
        let mut command = Command::new("bash");
        command.args(["-c", &format!("exec 2>&1; PATH=$BIN:$PATH; {line}")]).current_dir(&self.0);
        command.env("BIN", programs).env("SCRIPTS", scripts()).env("CHECKER_SEED", shared::seed());
        let output = command.output().expect("bash runs");

        let printed = text(&output);
        assert_eq!(output.status.code(), Some(code), "{line}\n{printed}");
        let mut rest = printed.as_str();
        for part in parts {
            (_, rest) =
                rest.split_once(part).unwrap_or_else(|| panic!("{line}: {part}\n{printed}"));
        }
        printed
    }

    pub fn read(&self, name: &str) -> String {
        String::from_utf8_lossy(&fs::read(self.0.path().join(name)).expect(name)).into_owned()
    }

    pub fn path(&self) -> &Path {
        self.0.path()
    }
}

fn scripts() -> PathBuf {
    Path::new("../scripts").canonicalize().expect("it is there")
}
