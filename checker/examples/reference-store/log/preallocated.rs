//! A log in a file of a fixed size. After a restart, it continues behind its last complete record.
//!
//! It relies on two rules of `docs/reference/disks.md`: a sector is written completely or not at all, and the
//! data of a failed sync is gone at the next start.

use std::fs::File;
use std::io::{self, BufReader};
use std::os::unix::fs::FileExt;

use rustix::fs::{FallocateFlags, fallocate};

use super::{LOG, Log, Values, record, sync_directory};

pub(super) const SIZE_BYTES: usize = 4 << 20;

struct Preallocated {
    file: File,
    /// The offset of the next record.
    end: usize,
}

pub(super) fn open(is_sparse: bool) -> io::Result<(Box<dyn Log>, Values)> {
    let file = open_file(is_sparse)?;
    let (values, end) = record::replay(BufReader::new(&file))?;
    Ok((Box::new(Preallocated { file, end }), values))
}

/// Opens the file of the log, and gives it `SIZE_BYTES`.
pub(super) fn open_file(is_sparse: bool) -> io::Result<File> {
    let file = File::options().read(true).write(true).create(true).truncate(false).open(LOG)?;
    if is_sparse {
        file.set_len(SIZE_BYTES as u64)?;
    } else {
        fallocate(&file, FallocateFlags::empty(), 0, SIZE_BYTES as u64)?;
    }

    // The previous process may have been killed between a write and its sync.
    file.sync_all()?;
    sync_directory()?;
    Ok(file)
}

/// Returns the offset behind a record that starts at `start`, if the record fits into the file.
pub(super) fn end_of(record: &[u8], start: usize) -> io::Result<usize> {
    let end = start + record.len();
    if end > SIZE_BYTES {
        return Err(io::Error::other("the log is full; use a shorter run or smaller values"));
    }
    Ok(end)
}

impl Log for Preallocated {
    fn append(&mut self, record: &[u8]) -> io::Result<()> {
        let start = self.end;
        self.end = end_of(record, start)?;
        if self.file.write_at(record, start as u64)? < record.len() {
            return Err(io::Error::other("a write was short"));
        }
        Ok(())
    }

    fn sync(&mut self) -> io::Result<()> {
        self.file.sync_data()
    }
}
