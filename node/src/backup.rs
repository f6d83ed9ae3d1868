//! Backup files. They contain the pairs of all groups, but no sessions and no log, so a backup can be
//! restored into a cluster with any number of nodes and groups.
//!
//! ```text
//!   offset  bytes
//!        0      8  magic "QUOBACK\n"
//!        8      2  version, 1; all numbers are little-endian
//!       10         blocks, each: its size, 4, above zero; pairs; checksum, 4
//!                  the end: zero, 4; number of pairs, 8; checksum, 4
//! ```
//! A pair is a key and a value, each after its size, 4. Each checksum is the CRC32C of everything before
//! it, so a lost or moved block is noticed like a damaged one.

use crate::bytes;
use crate::protocol::Malformed;
use crate::storage::{self, Disk, NewFile};
use crate::wire::MESSAGE_BYTES_MAX;
use std::fmt;
use std::fs::{File, OpenOptions};
use std::io::{self, BufReader, Read};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

const MAGIC: [u8; 8] = *b"QUOBACK\n";
const VERSION: u16 = 1;

/// The size at which a block is complete. Nodes send pairs in pages of the same size, whose
/// datagrams fit the default buffer of a socket.
pub const BLOCK_BYTES: usize = 48 << 10;

/// A backup that is being written. The file has its name only when it is complete; an incomplete one is
/// removed.
pub struct Writer {
    file: NewFile<Disk>,
    checksum: u32,
    pair_count: u64,
}

/// A backup that is being read.
pub struct Reader {
    path: PathBuf,
    file: BufReader<File>,
    checksum: u32,
    /// The number of bytes that were read.
    offset: u64,
    pair_count: u64,
}

/// Why a backup cannot be used.
#[derive(Debug)]
pub enum Unusable {
    /// An I/O error, and the path.
    Machine(PathBuf, io::Error),
    /// The file is not a backup.
    NotABackup(PathBuf),
    /// The file has another format version.
    Version(PathBuf, u16),
    /// The file is damaged or incomplete. Contains the position up to which it is valid.
    Damaged(PathBuf, u64),
}

/// Returns the name of the file at `path`. Fails if the file exists.
fn new_name(path: &Path) -> io::Result<&str> {
    // Refuse `a/`: `file_name` returns `a`, but `exists` would miss the file `a`.
    let is_last = |name: &&str| path.to_string_lossy().ends_with(*name);
    match path.file_name().and_then(|name| name.to_str()).filter(is_last) {
        None => Err(path_error(path, "not the name of a file; choose another name")),
        Some(_) if path.exists() => Err(path_error(path, "exists; choose another name")),
        Some(name) => Ok(name),
    }
}

fn path_error(path: &Path, why: &str) -> io::Error {
    io::Error::other(format!("{}: {why}", path.display()))
}

impl Writer {
    /// Creates a backup. Fails if the file exists, or if another command is writing it.
    pub fn create(path: &Path) -> io::Result<Writer> {
        let name = new_name(path)?;
        let dir = path.parent().filter(|dir| !dir.as_os_str().is_empty()).unwrap_or(Path::new("."));
        let unfinished = storage::unfinished(dir, name);
        let reserved =
            OpenOptions::new().write(true).create_new(true).mode(0o600).open(&unfinished);
        if reserved.is_err_and(|error| error.kind() == io::ErrorKind::AlreadyExists) {
            let why = "exists; remove it, unless another command is writing this backup";
            return Err(path_error(&unfinished, why));
        }
        let file = NewFile::create(&Disk, dir, name)?;
        let mut writer = Writer { file, checksum: 0, pair_count: 0 };
        // Another command may have finished it since the first check.
        new_name(path)?;
        writer.put(&MAGIC)?;
        writer.put(&VERSION.to_le_bytes())?;
        Ok(writer)
    }

    /// Appends a block of at least one pair, encoded as [`pairs`] reads them. Returns the number of
    /// pairs.
    pub fn block(&mut self, block: &[u8]) -> io::Result<u64> {
        assert!(!block.is_empty(), "an empty block is the end");
        let pair_count = pairs(block).count() as u64;
        self.pair_count += pair_count;
        let size_bytes = u32::try_from(block.len()).expect("a block fits a message");
        self.put(&size_bytes.to_le_bytes())?;
        self.put(block)?;
        self.put(&self.checksum.to_le_bytes())?;
        Ok(pair_count)
    }

    /// Completes the file and makes it durable. Returns the number of pairs.
    pub fn finish(mut self) -> io::Result<u64> {
        self.put(&[0; 4])?;
        self.put(&self.pair_count.to_le_bytes())?;
        self.put(&self.checksum.to_le_bytes())?;
        self.file.finish()?;
        Ok(self.pair_count)
    }

    fn put(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.checksum = crc32c::crc32c_append(self.checksum, bytes);
        self.file.write(bytes).map(drop)
    }
}

impl Drop for Writer {
    fn drop(&mut self) {
        self.file.discard();
    }
}

impl Reader {
    /// Opens a backup, without reading its pairs.
    pub fn open(path: &Path) -> Result<Reader, Unusable> {
        let file = File::open(path).map_err(|error| Unusable::Machine(path.to_owned(), error))?;
        let (path, file) = (path.to_owned(), BufReader::new(file));
        let mut reader = Reader { path, file, checksum: 0, offset: 0, pair_count: 0 };
        match reader.take().map_err(|unusable| match unusable {
            Unusable::Damaged(path, _) => Unusable::NotABackup(path),
            other => other,
        })? {
            MAGIC => {}
            _ => return Err(Unusable::NotABackup(reader.path)),
        }
        match u16::from_le_bytes(reader.take()?) {
            VERSION => Ok(reader),
            found => Err(Unusable::Version(reader.path, found)),
        }
    }

    /// Reads and verifies a whole backup, and passes each pair to `check`. Returns the number of pairs.
    pub fn verify(path: &Path, mut check: impl FnMut(&[u8], &[u8])) -> Result<u64, Unusable> {
        let mut reader = Reader::open(path)?;
        while let Some(block) = reader.block()? {
            pairs(&block).flatten().for_each(|(key, value)| check(key, value));
        }
        Ok(reader.pair_count)
    }

    /// Returns the next block, for [`pairs`]; none at the end. Fails if the file is damaged or
    /// incomplete.
    pub fn block(&mut self) -> Result<Option<Vec<u8>>, Unusable> {
        let valid = self.offset;
        let damaged = |reader: &Reader| Unusable::Damaged(reader.path.clone(), valid);
        let size_bytes = u32::from_le_bytes(self.take()?) as usize;
        if size_bytes > MESSAGE_BYTES_MAX {
            return Err(damaged(self));
        }
        let mut block = vec![0; size_bytes];
        self.fill(&mut block)?;
        let pair_count = match size_bytes {
            0 => Some(u64::from_le_bytes(self.take()?)),
            _ => None,
        };
        let expected = self.checksum;
        if u32::from_le_bytes(self.take()?) != expected {
            return Err(damaged(self));
        }
        self.pair_count += pairs(&block).count() as u64;
        match pair_count {
            None if pairs(&block).all(|pair| pair.is_ok()) => Ok(Some(block)),
            Some(count) if count == self.pair_count => Ok(None),
            _ => Err(damaged(self)),
        }
    }

    fn take<const SIZE: usize>(&mut self) -> Result<[u8; SIZE], Unusable> {
        let mut bytes = [0; SIZE];
        self.fill(&mut bytes)?;
        Ok(bytes)
    }

    fn fill(&mut self, bytes: &mut [u8]) -> Result<(), Unusable> {
        self.file.read_exact(bytes).map_err(|error| match error.kind() {
            io::ErrorKind::UnexpectedEof => Unusable::Damaged(self.path.clone(), self.offset),
            _ => Unusable::Machine(self.path.clone(), error),
        })?;
        self.checksum = crc32c::crc32c_append(self.checksum, bytes);
        self.offset += bytes.len() as u64;
        Ok(())
    }
}

/// Returns the keys and values in a block. Ends after malformed bytes.
pub fn pairs(block: &[u8]) -> impl Iterator<Item = Result<(&[u8], &[u8]), Malformed>> {
    let mut from = bytes::Reader(block);
    std::iter::from_fn(move || {
        if from.0.is_empty() {
            return None;
        }
        let pair = from.bytes().and_then(|key| Ok((key, from.bytes()?)));
        if pair.is_err() {
            from.rest();
        }
        Some(pair)
    })
}

/// Returns the lowest key above `key`.
pub fn successor(key: &[u8]) -> Vec<u8> {
    [key, &[0]].concat()
}

impl fmt::Display for Unusable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Unusable::Machine(path, error) => {
                write!(f, "{}: cannot be read: {error}", path.display())
            }
            Unusable::NotABackup(path) => {
                write!(f, "{}: not a backup; use a file that kv backup has written", path.display())
            }
            Unusable::Version(path, found) => {
                write!(f, "{}: found format {found}, expected format {VERSION}", path.display())
            }
            Unusable::Damaged(path, offset) => write!(
                f,
                "{}: damaged or incomplete after {offset} bytes; use another backup",
                path.display()
            ),
        }
    }
}

impl std::error::Error for Unusable {}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::random::Random;

    #[test]
    fn damaged_backup_is_refused() {
        let dir = tempfile::tempdir().expect("a directory");
        let path = dir.path().join("a.backup");
        let block = |key: &[u8]| {
            let mut block = Vec::new();
            bytes::put_bytes(&mut block, key);
            bytes::put_bytes(&mut block, b"value");
            block
        };
        let mut writer = Writer::create(&path).expect("a new file");
        assert!(!path.exists(), "it is not complete");
        [block(b"a"), block(b"b")]
            .iter()
            .for_each(|block| _ = writer.block(block).expect("written"));
        assert!(Writer::create(&path).is_err(), "another command is writing it");
        assert_eq!(writer.finish().expect("written"), 2);
        let verify = || Reader::verify(&path, |_, _| {});
        assert_eq!(verify().expect("intact"), 2);
        assert!(Writer::create(&path).is_err(), "backups are not replaced");

        let (intact, mut random) = (std::fs::read(&path).expect("a file"), Random::seeded());
        for _ in 0..2_000 {
            let damaged = random.damaged(&intact);
            std::fs::write(&path, &damaged).expect("it is ours");
            // Bytes after the end do no harm.
            assert!(verify().is_err() || damaged.starts_with(&intact));
        }
    }
}
