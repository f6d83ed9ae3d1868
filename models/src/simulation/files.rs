//! The files of a simulated node. Each change is durable at once, so the simulator makes it when the sync ends.
//! Only an append to the log can be torn. `node/tests/wal_crash` crashes between all other operations.

use node::protocol::ImageBytes;
use node::storage::Storage;
use std::collections::BTreeMap;
use std::io;
use std::ops::Range;
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard};

/// One directory. Its clones share the files.
#[derive(Clone, Default)]
pub struct Files(Arc<Mutex<Directory>>);

#[derive(Clone, Default)]
struct Directory {
    files: BTreeMap<String, Arc<Vec<u8>>>,
    /// The number of bytes of the next append that reach the disk; none if all do.
    torn_at: Option<usize>,
}

impl Files {
    /// Returns an independent copy.
    pub fn copy(&self) -> Files {
        Files(Arc::new(Mutex::new(self.lock().clone())))
    }

    /// Cuts the next append off after this many bytes.
    pub fn tear_next_append(&self, kept_bytes: usize) {
        self.lock().torn_at = Some(kept_bytes);
    }

    /// Changes the content of an existing file.
    pub fn edit(&self, name: &str, edit: impl FnOnce(&mut Vec<u8>)) -> io::Result<()> {
        edit(Arc::make_mut(self.lock().files.get_mut(name).ok_or_else(|| missing(name))?));
        Ok(())
    }

    fn content(&self, path: &Path) -> io::Result<Arc<Vec<u8>>> {
        self.lock().files.get(name(path)).cloned().ok_or_else(|| missing(name(path)))
    }

    fn take(&self, path: &Path) -> io::Result<Arc<Vec<u8>>> {
        self.lock().files.remove(name(path)).ok_or_else(|| missing(name(path)))
    }

    fn lock(&self) -> MutexGuard<'_, Directory> {
        self.0.lock().expect("a panic ends the run")
    }
}

impl Storage for Files {
    type File = String;

    fn list(&self, _: &Path) -> io::Result<Vec<String>> {
        Ok(self.lock().files.keys().cloned().collect())
    }

    fn read_cached(&self, path: &Path) -> io::Result<Vec<u8>> {
        Ok(self.content(path)?.to_vec())
    }

    fn drop_cache(&self, _: &mut String) -> io::Result<()> {
        Ok(())
    }

    fn image(
        &self,
        path: &Path,
        part: Range<usize>,
        _: Vec<u32>,
    ) -> io::Result<Arc<dyn ImageBytes>> {
        Ok(Arc::new(self.content(path)?[part].to_vec()))
    }

    fn create(&self, path: &Path) -> io::Result<String> {
        self.lock().files.insert(name(path).to_owned(), Arc::default());
        self.open(path)
    }

    fn open(&self, path: &Path) -> io::Result<String> {
        self.content(path).map(|_| name(path).to_owned())
    }

    fn write_at(&self, file: &mut String, bytes: &[u8], offset: u64) -> io::Result<()> {
        let part = offset as usize..offset as usize + bytes.len();
        self.edit(file, |content| {
            content.resize(content.len().max(part.end), 0);
            content[part].copy_from_slice(bytes);
        })
    }

    fn append_at(&self, file: &mut String, bytes: &[u8], offset: u64) -> io::Result<()> {
        let kept_bytes = self.lock().torn_at.take().unwrap_or(bytes.len());
        self.write_at(file, &bytes[..kept_bytes], offset)
    }

    fn set_len(&self, file: &mut String, size_bytes: u64) -> io::Result<()> {
        self.edit(file, |content| content.resize(size_bytes as usize, 0))
    }

    fn sync(&self, _: &mut String) -> io::Result<()> {
        Ok(())
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        let content = self.take(from)?;
        self.lock().files.insert(name(to).to_owned(), content);
        Ok(())
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        self.take(path).map(drop)
    }

    fn sync_dir(&self, _: &Path) -> io::Result<()> {
        Ok(())
    }
}

/// The path of the directory, with which the path of a file is its name.
pub fn directory() -> &'static Path {
    Path::new("")
}

fn name(path: &Path) -> &str {
    path.to_str().expect("the names of a node's files are ASCII")
}

fn missing(name: &str) -> io::Error {
    io::Error::new(io::ErrorKind::NotFound, format!("{name} does not exist"))
}
