//! Copies the files of a run.

use std::fs::{self, File};
use std::io::{self, Read};
use std::path::Path;

use rustix::fs::{SeekFrom, seek};

/// Copies files, links and directories.
pub(crate) fn copy(from: &Path, to: &Path) -> io::Result<()> {
    let kind = from.symlink_metadata()?.file_type();
    if kind.is_symlink() {
        std::os::unix::fs::symlink(from.read_link()?, to)?;
    } else if kind.is_file() {
        copy_with_holes(from, to)?;
    } else if kind.is_dir() {
        fs::create_dir_all(to)?;
        for entry in fs::read_dir(from)? {
            let name = entry?.file_name();
            copy(&from.join(&name), &to.join(&name))?;
        }
    }
    Ok(())
}

/// Keeps the holes of a file. The logs of a database may be mostly that.
fn copy_with_holes(from: &Path, to: &Path) -> io::Result<()> {
    let (from, mut to) = (File::open(from)?, File::create(to)?);
    let (metadata, mut end) = (from.metadata()?, 0);
    loop {
        let start = match seek(&from, SeekFrom::Data(end)) {
            Err(rustix::io::Errno::NXIO) => break,
            start => start?,
        };
        end = seek(&from, SeekFrom::Hole(start))?;
        seek(&from, SeekFrom::Start(start))?;
        seek(&to, SeekFrom::Start(start))?;
        io::copy(&mut (&from).take(end - start), &mut to)?;
    }
    to.set_len(metadata.len())?;
    to.set_permissions(metadata.permissions())
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::FileExt;

    use super::*;

    #[test]
    fn copy_has_the_data_between_and_the_size_after_holes() {
        let dir = tempfile::tempdir().expect("a directory");
        let [from, to] = ["from", "to"].map(|name| dir.path().join(name));
        let file = File::create(&from).expect("ours");
        for at in [5_000, 1 << 20] {
            file.write_all_at(b"entry", at).expect("ours");
        }
        file.set_len(3 << 20).expect("ours");
        copy(&from, &to).expect("it copies");
        assert!(fs::read(from).expect("it is there") == fs::read(to).expect("it is there"));
    }
}
