//! Access to data directories without any write, so that they may be on a read-only file system.

use crate::protocol::ImageBytes;
use crate::storage::{Disk, Storage};
use std::io;
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;

/// The file system of the machine, which refuses all changes. Syncs do nothing: a backup does not
/// depend on the files that it was made from.
#[derive(Clone, Copy)]
pub(super) struct ReadOnly;

fn refuse<T>() -> io::Result<T> {
    Err(io::Error::other("salvage must not change a data directory"))
}

impl Storage for ReadOnly {
    type File = ();

    fn list(&self, dir: &Path) -> io::Result<Vec<String>> {
        Disk.list(dir)
    }

    fn read_cached(&self, path: &Path) -> io::Result<Vec<u8>> {
        Disk.read_cached(path)
    }

    fn size_bytes(&self, path: &Path) -> io::Result<u64> {
        Disk.size_bytes(path)
    }

    fn read_part(&self, path: &Path, part: Range<u64>) -> io::Result<Vec<u8>> {
        Disk.read_part(path, part)
    }

    fn drop_cache(&self, (): &mut ()) -> io::Result<()> {
        Ok(())
    }

    fn image(
        &self,
        path: &Path,
        part: Range<usize>,
        checksums: Vec<u32>,
    ) -> io::Result<Arc<dyn ImageBytes>> {
        Disk.image(path, part, checksums)
    }

    fn create(&self, _: &Path) -> io::Result<()> {
        refuse()
    }

    fn open(&self, _: &Path) -> io::Result<()> {
        Ok(())
    }

    fn write_at(&self, (): &mut (), _: &[u8], _: u64) -> io::Result<()> {
        refuse()
    }

    fn set_len(&self, (): &mut (), _: u64) -> io::Result<()> {
        refuse()
    }

    fn sync(&self, (): &mut ()) -> io::Result<()> {
        Ok(())
    }

    fn rename(&self, _: &Path, _: &Path) -> io::Result<()> {
        refuse()
    }

    fn remove(&self, _: &Path) -> io::Result<()> {
        refuse()
    }

    fn sync_dir(&self, _: &Path) -> io::Result<()> {
        Ok(())
    }
}
