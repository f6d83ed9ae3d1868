//! Refuses files whose format this release does not read, and names the remedy.

use crate::server::Failure;
use crate::snapshot::{self, Unusable};
use crate::storage::{Disk, Storage};
use crate::{identity, migration, wal};
use std::fmt;
use std::fs::File;
use std::io::Read;
use std::path::Path;

/// Fails if a segment or a snapshot in `dir` has a later format. A start writes to the log before it
/// reads the snapshots, so this check must come first. Other faults are left to the readers of the files.
pub(crate) fn refuse_later(dir: &Path) -> Result<(), Failure> {
    for name in Disk.list(dir).unwrap_or_default() {
        let file = dir.join(&name);
        match name.split_once('-').zip(name.rsplit_once('.')) {
            Some((("wal", _), (_, "log"))) => {
                if let Some(found) = later(&file, b"QUORWAL\n", wal::format::VERSION) {
                    return Err(Failure::Log(wal::Refused::Version { file, found }));
                }
            }
            Some((("snapshot", _), (_, "img"))) => {
                if let Some(found) = later(&file, b"QUORIMG\n", snapshot::VERSION) {
                    return Err(Failure::Snapshot(Unusable::Version(file, found)));
                }
            }
            _ => {}
        }
    }
    Ok(())
}

/// Returns the version of a file if it is above `current`. Every format starts with its magic bytes
/// and its version.
fn later(file: &Path, magic: &[u8; 8], current: u16) -> Option<u16> {
    let mut start = [0; 10];
    File::open(file).ok()?.read_exact(&mut start).ok()?;
    let found = u16::from_le_bytes(start.strip_prefix(magic)?.try_into().ok()?);
    (found > current).then_some(found)
}

/// Writes the message for a file that has another format than the `expected` one.
pub(crate) fn describe<V: Ord + fmt::Display>(
    f: &mut fmt::Formatter<'_>,
    file: &Path,
    found: V,
    expected: V,
) -> fmt::Result {
    let remedy = match found > expected {
        true => "a later release wrote it: use that release or a newer one",
        false => "it cannot be converted: use the program that wrote it",
    };
    write!(f, "{}: found format {found}, expected format {expected}; {remedy}", file.display())
}

/// As [`describe`], for the file `identity`.
pub(crate) fn describe_identity(
    f: &mut fmt::Formatter<'_>,
    file: &Path,
    found: u32,
) -> fmt::Result {
    if found != migration::IDENTITY_FORMAT {
        return describe(f, file, found, identity::FORMAT);
    }
    let remedy = "to convert its data, start the node; it needs no `format`";
    write!(f, "{}: found format {found}, which an earlier release wrote; {remedy}", file.display())
}
