//! Node processes that end with the checker, even if the checker is killed.
//!
//! Linux can send a process a signal when the thread that started it ends. The new process must
//! request this itself, and the request survives an exec. So the checker starts a copy of itself,
//! which requests the signal and then becomes the node.

use std::ffi::{OsStr, OsString};
use std::io;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use rustix::process::{Signal, getppid, set_parent_process_death_signal};

/// The hidden subcommand of the checker that calls [`become_guarded`].
pub const SUBCOMMAND: &str = "guard";

/// Returns a command that runs `program`, and kills it when the thread that spawned it ends. The
/// caller adds the arguments of `program`. Fails if the path of the checker is unknown.
pub fn command(program: &Path) -> io::Result<Command> {
    let this = std::env::current_exe()?;
    let mut command = Command::new(checker_of_test(&this).unwrap_or(this));
    command.arg(SUBCOMMAND).arg(std::process::id().to_string()).arg("--").arg(program);
    Ok(command)
}

/// Replaces this process by `program`, which is killed when its parent ends. `parent`: the expected
/// id of the parent process. Returns only on failure.
pub fn become_guarded(parent: u32, program: &OsStr, arguments: &[OsString]) -> io::Error {
    if let Err(error) = set_parent_process_death_signal(Some(Signal::KILL)) {
        return error.into();
    }
    // The parent may have ended before the request took effect.
    if getppid().is_none_or(|id| id.as_raw_nonzero().get() as u32 != parent) {
        return io::Error::other("the checker that started this has ended");
    }
    Command::new(program).args(arguments).exec()
}

/// Returns `PROFILE/checker` if `program` is a test of cargo, which has a path of the form
/// `PROFILE/build/PACKAGE/HASH/out/NAME-HASH`.
fn checker_of_test(program: &Path) -> Option<PathBuf> {
    let (_, hash) = program.file_name()?.to_str()?.rsplit_once('-')?;
    let is_test = program.parent()?.ends_with(Path::new(hash).join("out"));
    let build = program.ancestors().nth(4)?;
    (is_test && build.ends_with("build")).then(|| build.with_file_name("checker"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_tests_of_cargo_are_guarded_by_another_program() {
        let this = std::env::current_exe().unwrap();
        let checker = checker_of_test(&this).expect("this is a test");
        assert!(checker.with_file_name(".cargo-lock").exists(), "{}", checker.display());

        for installed in ["/checker", "/build/a/b/out/checker", "/build/a/b/out/checker-8"] {
            assert_eq!(checker_of_test(Path::new(installed)), None, "{installed}");
        }
    }
}
