//! A file that gets its name when it is complete, in a directory that belongs to the user.
//!
//! Unlike [`NewFile`](crate::storage::NewFile), a draft has no fixed name and replaces nothing. So
//! it cannot block a later command, collide with a concurrent one, or destroy a file of the user.
//! Where the file system allows it, a draft has no name at all, and even `kill -9` leaves nothing.
//!
//! On NFS, an interrupted backup can leave a file `backup-*.new`, which the user may delete.

use crate::storage::{Disk, Storage, UNFINISHED};
use rustix::fs::{AtFlags, CWD, linkat};
use std::fs::{self, File, OpenOptions};
use std::io::{self, ErrorKind};
use std::os::fd::AsRawFd;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

/// Only the owner may read keys and values.
const MODE: u32 = 0o600;

/// The names of an incomplete file. Dropping it removes the temporary one.
pub(crate) struct Draft {
    target: PathBuf,
    temporary: Option<PathBuf>,
}

impl Draft {
    /// Creates an empty file that is to become `target`. Fails if `target` exists.
    pub(crate) fn create(target: &Path) -> io::Result<(Draft, File)> {
        // Refuse `a/` and `a/.`, for which `file_name` returns `a`.
        let whole = target.as_os_str().as_bytes();
        if !target.file_name().is_some_and(|name| whole.ends_with(name.as_bytes())) {
            return Err(refusal(target, "not the name of a file; choose another name"));
        }
        let created = vacant(target).and_then(|()| match unnamed(directory(target)) {
            Some(file) => Ok((Draft { target: target.to_owned(), temporary: None }, file)),
            None => Draft::named(target),
        });
        created.map_err(|error| not_created(target, &error))
    }

    fn named(target: &Path) -> io::Result<(Draft, File)> {
        let (temporary, file) = with_random_name(directory(target))?;
        Ok((Draft { target: target.to_owned(), temporary: Some(temporary) }, file))
    }

    /// Gives `file`, which must be synced, its name durably. Fails if the name was taken meanwhile.
    pub(crate) fn publish(self, file: &File) -> io::Result<()> {
        let target = &self.target;
        let linked = match &self.temporary {
            None => linkat(CWD, link_to(file), CWD, target, AtFlags::SYMLINK_FOLLOW)
                .map_err(io::Error::from),
            // Some file systems have no links. There, of two commands that finish at the same
            // moment, one may replace the complete file of the other.
            Some(temporary) => fs::hard_link(temporary, target)
                .or_else(|_| vacant(target).and_then(|()| fs::rename(temporary, target))),
        };
        linked.map_err(|error| not_created(target, &error))?;
        Disk.sync_dir(directory(target))
    }
}

impl Drop for Draft {
    fn drop(&mut self) {
        // If this fails, only a useless file remains.
        let _ = self.temporary.as_ref().map(fs::remove_file);
    }
}

/// Creates a file in `dir` that disappears when it is closed.
pub fn scratch(dir: &Path) -> io::Result<File> {
    let (path, file) = with_random_name(dir)?;
    fs::remove_file(path).map(|()| file)
}

fn with_random_name(dir: &Path) -> io::Result<(PathBuf, File)> {
    let number = getrandom::u64().map_err(|error| io::Error::other(error.to_string()))?;
    let path = dir.join(format!("backup-{number:016x}{UNFINISHED}"));
    let file = OpenOptions::new().read(true).write(true).create_new(true).mode(MODE).open(&path)?;
    Ok((path, file))
}

/// Creates a file without a name; none if the system cannot do that, or could not name it later.
#[cfg(target_os = "linux")]
fn unnamed(dir: &Path) -> Option<File> {
    let flags = rustix::fs::OFlags::TMPFILE.bits() as i32;
    let file = OpenOptions::new().write(true).custom_flags(flags).mode(MODE).open(dir).ok()?;
    link_to(&file).exists().then_some(file)
}

#[cfg(not(target_os = "linux"))]
fn unnamed(_: &Path) -> Option<File> {
    None
}

fn link_to(file: &File) -> PathBuf {
    format!("/proc/self/fd/{}", file.as_raw_fd()).into()
}

fn directory(path: &Path) -> &Path {
    path.parent().filter(|dir| !dir.as_os_str().is_empty()).unwrap_or(Path::new("."))
}

/// Fails if anything has this name, even a broken link.
fn vacant(path: &Path) -> io::Result<()> {
    match path.symlink_metadata() {
        Ok(_) => Err(ErrorKind::AlreadyExists.into()),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
        Err(error) => Err(error),
    }
}

fn not_created(path: &Path, error: &io::Error) -> io::Error {
    match error.kind() {
        ErrorKind::AlreadyExists => refusal(path, "exists; choose another name"),
        kind => {
            let why = format!("cannot be created: {error}; choose another place");
            io::Error::new(kind, refusal(path, &why))
        }
    }
}

fn refusal(path: &Path, why: &str) -> io::Error {
    io::Error::other(format!("{}: {why}", path.display()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::io::Write;

    #[test]
    fn first_of_several_drafts_gets_the_name_and_nothing_else_is_left() {
        for create in [Draft::create, Draft::named] {
            let dir = tempfile::tempdir().expect("a directory");
            let path = dir.path().join("a");
            let [early, late, abandoned] = ["early", "late", "abandoned"].map(|text| {
                let (draft, mut file) = create(&path).expect("the name is free");
                file.write_all(text.as_bytes()).expect("written");
                (draft, file)
            });
            assert!(!path.exists());
            early.0.publish(&early.1).expect("the name is free");
            let error = late.0.publish(&late.1).expect_err("the name is taken").to_string();
            assert!(error.ends_with("a: exists; choose another name"), "{error}");
            drop(abandoned);
            assert_eq!(fs::read(&path).expect("a file"), b"early");
            assert_eq!(fs::read_dir(dir.path()).expect("it is there").count(), 1);
        }
    }
}
