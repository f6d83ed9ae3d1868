//! Backup files. They contain the pairs of all groups, but no sessions and no log, so a backup can be
//! restored into a cluster with any number of nodes. Format 1 is that of level 1, and fits any number of
//! groups; format 2 is that of level 2, and format 3 adds its users.
//!
//! ```text
//!   offset  bytes
//!        0      8  magic "QUOBACK\n"
//!        8      2  version, 1 to 3; all numbers are little-endian
//!       10         from format 2 on: the revision, 8; number of leases, 4; each id and seconds, 8 and 8;
//!                  in format 3 the size of the users, 4, and their pairs; checksum, 4
//!                  blocks, each: its size, 4, above zero; pairs; checksum, 4
//!                  the end: zero, 4; number of pairs, 8; checksum, 4
//! ```
//! A pair is a key and a value, each after its size, 4. Each checksum is the CRC32C of everything before
//! it, so a lost or moved block is noticed like a damaged one. From format 2 on, each value starts with
//! its stamp: the revisions of its creation and of its latest put, its version and its lease, 8 each.
//!
//! A client that sent a write before a restore, and retries it afterwards, has no session in the
//! new cluster, so the write may be indeterminate.

pub(crate) mod draft;
pub mod mark;
pub mod pages;
pub(crate) mod revision;
pub(crate) mod stamps;

use crate::bytes;
use crate::kv::mvcc::{JOINED_BYTES_MAX, LeaseId, Revision, Stamp};
use crate::protocol::Malformed;
use crate::storage::PIECE_BYTES;
use crate::wire::MESSAGE_BYTES_MAX;
use draft::Draft;
pub use draft::scratch;
pub use revision::continued_revision;
pub use stamps::{Head, stamped};
use std::fmt;
use std::fs::File;
use std::io::{self, BufReader, Read, Write};
use std::path::{Path, PathBuf};

/// The highest limit for a write through etcd's API, and so for a value. It fits an entry and a block of a backup.
pub const REQUEST_BYTES_MAX: usize = 7 << 20;

const MAGIC: [u8; 8] = *b"QUOBACK\n";
const VERSION_OF_LEVEL_1: u16 = 1;
const VERSION_WITHOUT_USERS: u16 = 2;
const VERSION: u16 = 3;

/// The size at which a block is complete. Nodes send pairs in pages of the same size, whose
/// datagrams fit the default buffer of a socket.
pub const BLOCK_BYTES: usize = 48 << 10;

/// A backup that is being written. The file has its name only when it is complete; an incomplete one is
/// removed.
pub struct Writer {
    path: PathBuf,
    file: File,
    /// None for a stream, which gets no name.
    draft: Option<Draft>,
    /// The bytes that were put but not written yet.
    pending: Vec<u8>,
    /// The pairs of [`Writer::pair`] that do not fill a block yet.
    collected: Vec<u8>,
    unsynced_bytes: usize,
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
    head: Option<Head>,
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

impl Writer {
    /// Creates a backup. Fails if the file exists. Of several writers of one file, only the first to
    /// finish succeeds.
    pub fn create(path: &Path) -> io::Result<Writer> {
        let (draft, file) = Draft::create(path)?;
        Ok(Writer { draft: Some(draft), ..Writer::of_stream(file, path) })
    }

    /// Appends a block of at least one pair, encoded as [`pairs`] reads them. Returns the number of
    /// pairs.
    pub fn block(&mut self, block: &[u8]) -> io::Result<u64> {
        assert!(!block.is_empty(), "an empty block is the end");
        let pair_count = pairs(block).count() as u64;
        self.pair_count += pair_count;
        let size_bytes = u32::try_from(block.len()).expect("a block fits a message");
        self.put(&size_bytes.to_le_bytes());
        self.put(block);
        self.put(&self.checksum.to_le_bytes());
        self.write(PIECE_BYTES)?;
        Ok(pair_count)
    }

    /// Completes the file and makes it durable. Returns the number of pairs.
    pub fn finish(mut self) -> io::Result<u64> {
        self.end_block()?;
        self.put(&[0; 4]);
        self.put(&self.pair_count.to_le_bytes());
        self.put(&self.checksum.to_le_bytes());
        self.write(0)?;
        self.draft.map_or(Ok(()), |draft| draft.publish(&self.file))?;
        Ok(self.pair_count)
    }

    fn end_block(&mut self) -> io::Result<()> {
        let block = std::mem::take(&mut self.collected);
        if block.is_empty() { Ok(()) } else { self.block(&block).map(drop) }
    }

    fn put(&mut self, bytes: &[u8]) {
        self.checksum = crc32c::crc32c_append(self.checksum, bytes);
        self.pending.extend_from_slice(bytes);
    }

    /// Writes the pending bytes, and syncs if more than `unsynced_bytes_max` are not synced.
    fn write(&mut self, unsynced_bytes_max: usize) -> io::Result<()> {
        let mut written = self.file.write_all(&self.pending);
        self.unsynced_bytes += self.pending.len();
        self.pending.clear();
        if written.is_ok() && self.unsynced_bytes > unsynced_bytes_max {
            self.unsynced_bytes = 0;
            // A pipe cannot be synced.
            let is_file = self.file.metadata().map(|metadata| metadata.is_file());
            written =
                is_file.and_then(|is_file| if is_file { self.file.sync_data() } else { Ok(()) });
        }
        written.map_err(|error| {
            let remedy = match error.kind() {
                io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded => "; make room",
                io::ErrorKind::BrokenPipe => "; check the program that reads the backup",
                _ => "",
            };
            let message = format!("{}: cannot be written: {error}{remedy}", self.path.display());
            io::Error::new(error.kind(), message)
        })
    }
}

impl Writer {
    /// Creates a backup in an open file or a pipe. `path` stands for it in errors.
    pub fn of_stream(file: File, path: &Path) -> Writer {
        let (path, pending) = (path.to_owned(), Vec::new());
        let mut writer = Writer {
            path,
            file,
            draft: None,
            pending,
            collected: Vec::new(),
            unsynced_bytes: 0,
            checksum: 0,
            pair_count: 0,
        };
        writer.put(&MAGIC);
        writer.put(&VERSION_OF_LEVEL_1.to_le_bytes());
        writer
    }

    /// Selects format 2 or 3, before the first pair. All values must then have stamps.
    pub fn set_head(&mut self, Head { revision, leases, users }: &Head) {
        assert!(self.pair_count == 0 && self.collected.is_empty(), "the head comes first");
        (self.pending, self.checksum) = (Vec::new(), 0);
        self.put(&MAGIC);
        self.put(&if users.is_empty() { VERSION_WITHOUT_USERS } else { VERSION }.to_le_bytes());
        self.put(&revision.to_le_bytes());
        self.put(&u32::try_from(leases.len()).expect("they fit a reply").to_le_bytes());
        for (LeaseId(id), ttl_s) in leases {
            self.put(&[id.to_le_bytes(), ttl_s.to_le_bytes()].concat());
        }
        if !users.is_empty() {
            self.put(&u32::try_from(users.len()).expect("the registry is small").to_le_bytes());
            self.put(users);
        }
        self.put(&self.checksum.to_le_bytes());
    }

    /// Appends a pair of format 2. One of more than [`BLOCK_BYTES`] gets a block of its own.
    pub fn pair(&mut self, key: &[u8], stamp: Stamp, value: &[u8]) -> io::Result<()> {
        if self.collected.len() + key.len() + Stamp::BYTES + value.len() > BLOCK_BYTES {
            self.end_block()?;
        }
        put_stamped(&mut self.collected, key, stamp, value);
        Ok(())
    }
}

impl Reader {
    /// Opens a backup, without reading its pairs.
    pub fn open(path: &Path) -> Result<Reader, Unusable> {
        let file = File::open(path).map_err(|error| Unusable::Machine(path.to_owned(), error))?;
        Reader::of_stream(file, path)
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
    /// incomplete. In both formats, the values are those of the user, without revisions.
    pub fn block(&mut self) -> Result<Option<Vec<u8>>, Unusable> {
        let stored = self.stored_block()?;
        let (Some(_), Some(block)) = (&self.head, &stored) else { return Ok(stored) };
        let mut plain = Vec::with_capacity(block.len());
        for (key, _, value) in stamped(block).flatten() {
            bytes::put_bytes(&mut plain, key);
            bytes::put_bytes(&mut plain, value);
        }
        Ok(Some(plain))
    }

    fn take_head(&mut self, has_users: bool) -> Result<Head, Unusable> {
        let (valid, revision) = (self.offset, Revision::from_le_bytes(self.take()?));
        let mut leases = Vec::new();
        for _ in 0..u32::from_le_bytes(self.take()?) {
            let id = LeaseId(i64::from_le_bytes(self.take()?));
            leases.push((id, u64::from_le_bytes(self.take()?)));
        }
        let size_bytes = if has_users { u32::from_le_bytes(self.take()?) as usize } else { 0 };
        let mut users = vec![0; size_bytes.min(JOINED_BYTES_MAX)];
        self.fill(&mut users)?;
        let is_sound = size_bytes == users.len() && pairs(&users).all(|pair| pair.is_ok());
        match self.checksum == u32::from_le_bytes(self.take()?) && is_sound {
            true => Ok(Head { revision, leases, users }),
            false => Err(Unusable::Damaged(self.path.clone(), valid)),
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

impl Reader {
    /// As [`Reader::open`], for an open file or a pipe. `path` stands for it in errors.
    pub fn of_stream(file: File, path: &Path) -> Result<Reader, Unusable> {
        let (path, file) = (path.to_owned(), BufReader::new(file));
        let mut reader = Reader { path, file, checksum: 0, offset: 0, pair_count: 0, head: None };
        match reader.take().map_err(|unusable| match unusable {
            Unusable::Damaged(path, _) => Unusable::NotABackup(path),
            other => other,
        })? {
            MAGIC => {}
            _ => return Err(Unusable::NotABackup(reader.path)),
        }
        match u16::from_le_bytes(reader.take()?) {
            VERSION_OF_LEVEL_1 => Ok(reader),
            found @ (VERSION_WITHOUT_USERS | VERSION) => {
                Ok(Reader { head: Some(reader.take_head(found == VERSION)?), ..reader })
            }
            found => Err(Unusable::Version(reader.path, found)),
        }
    }

    /// Returns the head; none in format 1.
    pub fn head(&self) -> Option<&Head> {
        self.head.as_ref()
    }

    /// As [`Reader::block`], but a block of format 2 is for [`stamped`].
    pub fn stored_block(&mut self) -> Result<Option<Vec<u8>>, Unusable> {
        let valid = self.offset;
        let damaged = |reader: &Reader| Unusable::Damaged(reader.path.clone(), valid);
        let size_bytes = u32::from_le_bytes(self.take()?) as usize;
        // The tag and the count of a load come in addition.
        let bytes_max = if self.head.is_some() { JOINED_BYTES_MAX - 5 } else { MESSAGE_BYTES_MAX };
        if size_bytes > bytes_max {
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
        let is_sound = match self.head {
            Some(_) => stamped(&block).all(|pair| pair.is_ok()),
            None => pairs(&block).all(|pair| pair.is_ok()),
        };
        match pair_count {
            None if is_sound => Ok(Some(block)),
            Some(count) if count == self.pair_count => Ok(None),
            _ => Err(damaged(self)),
        }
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

/// Appends a pair to a block of format 2.
fn put_stamped(block: &mut Vec<u8>, key: &[u8], stamp: Stamp, value: &[u8]) {
    let size_bytes = u32::try_from(Stamp::BYTES + value.len()).expect("values are far smaller");
    bytes::put_bytes(block, key);
    block.extend_from_slice(&size_bytes.to_le_bytes());
    block.extend_from_slice(&stamp.encode());
    block.extend_from_slice(value);
}

/// Returns the lowest key above `key`.
pub fn successor(key: &[u8]) -> Vec<u8> {
    [key, &[0]].concat()
}

impl fmt::Display for Unusable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Unusable::Machine(path, error) => {
                write!(
                    f,
                    "{}: cannot be read: {error}; check the path and its rights",
                    path.display()
                )
            }
            Unusable::NotABackup(path) => {
                write!(
                    f,
                    "{}: not a backup; use a file that kv backup has written, or etcdctl snapshot save. A snapshot \
                     of etcd cannot be read from a pipe",
                    path.display()
                )
            }
            Unusable::Version(path, found) => crate::formats::describe(f, path, *found, VERSION),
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
    #[ignore = "slow"]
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
        let rival = Writer::create(&path).expect("the name is still free");
        assert_eq!(writer.finish().expect("written"), 2);
        assert!(rival.finish().is_err(), "another command has written it");
        let verify = || Reader::verify(&path, |_, _| {});
        assert_eq!(verify().expect("intact"), 2);
        assert!(Writer::create(&path).is_err(), "backups are not replaced");

        assert_damage_is_noticed(&path);
    }

    #[test]
    #[ignore = "slow"]
    fn damaged_backup_of_level_2_is_refused() {
        let dir = tempfile::tempdir().expect("a directory");
        let path = dir.path().join("a.backup");
        let mut writer = Writer::create(&path).expect("a new file");
        let users = b"\x01\0\0\0u\x01\0\0\0v".to_vec();
        writer.set_head(&Head { revision: 9, leases: vec![(LeaseId(7), 60)], users });
        writer.pair(b"a", Stamp::default(), b"value").expect("written");
        assert_eq!(writer.finish().expect("written"), 1);
        assert_eq!(Reader::verify(&path, |_, _| {}).expect("intact"), 1);
        assert_damage_is_noticed(&path);
    }

    fn assert_damage_is_noticed(path: &Path) {
        let (intact, mut random) = (std::fs::read(path).expect("a file"), Random::seeded());
        for _ in 0..2_000 {
            let damaged = random.damaged(&intact);
            std::fs::write(path, &damaged).expect("it is ours");
            // Bytes after the end do no harm.
            assert!(Reader::verify(path, |_, _| {}).is_err() || damaged.starts_with(&intact));
        }
    }
}
