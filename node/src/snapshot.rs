//! Snapshot images, one per file. A file is written completely or not at all, and verified when it
//! is read.
//!
//! ```text
//!   snapshot-<group>-<index>.img, little-endian
//!    0  magic                  "QUORIMG\n"
//!    8  version                u16
//!   10  group                  u32
//!   14  entries covered        u64
//!   22  the image
//!       checksum of the image  u32, CRC32C
//! ```
//! Images are not held in memory: they are written while they are encoded, and read and verified in
//! pieces when they are sent.

use crate::bytes::Reader;
use crate::protocol::{GroupId, Image, Index, Malformed};
use crate::storage::{self, BLOCK_BYTES, NewFile, Storage};
use std::fmt;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

/// The version of the file format.
pub const VERSION: u16 = 2;

const MAGIC: [u8; 8] = *b"QUORIMG\n";
const HEADER_BYTES: usize = 22;
const CHECKSUM_BYTES: u64 = 4;
/// The size of the parts in which a file is verified.
const READ_BYTES: u64 = 256 << 10;

/// Saves and loads the images in a data directory. Another thread may save images with a clone.
#[derive(Clone)]
pub struct Images<S: Storage> {
    pub(crate) storage: S,
    pub(crate) dir: PathBuf,
    /// Whether images must be saved without pauses, because the logs are filling up.
    pub is_urgent: Arc<AtomicBool>,
}

/// The checksums of an image: of the whole, and of each block.
#[derive(Default)]
struct Checksums {
    size_bytes: usize,
    whole: u32,
    blocks: Vec<u32>,
}

/// Why an image cannot be used.
#[derive(Debug)]
pub enum Unusable {
    /// An I/O error, for example because the file does not exist.
    Machine(io::Error),
    /// The file has another format version.
    Version(PathBuf, u16),
    /// The file is damaged, or contains another image than its name says.
    Damaged(PathBuf),
}

impl<S: Storage> Images<S> {
    /// Accesses the images in `dir`.
    pub fn new(storage: S, dir: &Path) -> Images<S> {
        Images { storage, dir: dir.to_owned(), is_urgent: Arc::default() }
    }

    /// Returns the path of the file that holds the room for the next image of `group`.
    pub(crate) fn next_file(&self, group: GroupId) -> PathBuf {
        storage::unfinished(&self.dir, &name(group, Index::ZERO))
    }

    /// Writes an image durably and returns it. `index`: the number of log entries that it covers.
    /// `encode`: passes the image, in pieces, to the function that it gets.
    pub fn save(
        &self,
        group: GroupId,
        index: Index,
        encode: impl FnOnce(&mut dyn FnMut(&[u8])),
    ) -> io::Result<Image> {
        let saved = self.write(group, index, encode, |_| Ok(()), true)?;
        let (image, ()) = saved.expect("without a check, no image is malformed");
        Ok(image)
    }

    /// As [`Images::save`], for an image from a peer, which may be malformed: `read` parses it, and
    /// it is saved only if that succeeds. Also returns the result of `read`. Does not pause for the
    /// log, because until the image is saved, the group tolerates fewer failures.
    pub(crate) fn save_if_read<T>(
        &self,
        group: GroupId,
        index: Index,
        encode: impl FnOnce(&mut dyn FnMut(&[u8])),
        read: impl FnOnce(&Image) -> Result<T, Malformed>,
    ) -> io::Result<Result<(Image, T), Malformed>> {
        self.write(group, index, encode, read, false)
    }

    /// Writes an image for [`Images::save`] and [`Images::save_if_read`]. `rests`: whether to pause
    /// after each piece, so that the log can use the disk, and to drop the piece from the cache.
    fn write<T>(
        &self,
        group: GroupId,
        index: Index,
        encode: impl FnOnce(&mut dyn FnMut(&[u8])),
        read: impl FnOnce(&Image) -> Result<T, Malformed>,
        rests: bool,
    ) -> io::Result<Result<(Image, T), Malformed>> {
        let name = name(group, index);
        let mut file = NewFile::over(&self.storage, &self.dir, &name, self.next_file(group))?;
        // After a failure, the rest of the file would only fill the disk.
        self.write_to(&mut file, (group, index), encode, read, rests)
            .inspect_err(|_| file.discard())
    }

    fn write_to<T>(
        &self,
        file: &mut NewFile<S>,
        (group, index): (GroupId, Index),
        encode: impl FnOnce(&mut dyn FnMut(&[u8])),
        read: impl FnOnce(&Image) -> Result<T, Malformed>,
        rests: bool,
    ) -> io::Result<Result<(Image, T), Malformed>> {
        let mut written = file.write(&header(group, index)).map(drop);
        let mut checksums = Checksums::default();
        encode(&mut |piece| {
            checksums.add(piece);
            if written.is_ok() {
                written = if rests {
                    file.write_beside_log(piece, &self.is_urgent)
                } else {
                    file.write(piece).map(drop)
                };
            }
        });
        written?;
        file.write(&checksums.whole.to_le_bytes())?;
        let unfinished = file.sync()?;
        let Ok(state) = read(&self.image(&unfinished, &checksums)?) else {
            file.discard();
            return Ok(Err(Malformed));
        };
        file.finish()?;
        // Opened again, so that errors contain its name.
        Ok(Ok((self.image(&self.dir.join(name(group, index)), &checksums)?, state)))
    }

    /// Reads and verifies the image of `group` that covers `index` log entries.
    pub fn load(&self, group: GroupId, index: Index) -> Result<Image, Unusable> {
        let path = self.dir.join(name(group, index));
        let size_bytes = storage::sync_and_drop_cache(&self.storage, &path)
            .and_then(|()| self.storage.size_bytes(&path))
            .map_err(Unusable::Machine)?;
        let read = |part| self.storage.read_part(&path, part).map_err(Unusable::Machine);
        let start = size_bytes.min(HEADER_BYTES as u64);
        let found = read(0..start)?;
        if found == header(group, index) && size_bytes >= start + CHECKSUM_BYTES {
            let end = size_bytes - CHECKSUM_BYTES;
            let mut checksums = Checksums::default();
            for offset in (start..end).step_by(READ_BYTES as usize) {
                checksums.add(&read(offset..end.min(offset + READ_BYTES))?);
            }
            if read(end..size_bytes)? == checksums.whole.to_le_bytes() {
                return self.image(&path, &checksums).map_err(Unusable::Machine);
            }
        }
        let mut fields = Reader(&found);
        let magic = fields.u64().map(u64::to_le_bytes);
        match (magic, fields.u16()) {
            (Ok(MAGIC), Ok(version)) if version != VERSION => Err(Unusable::Version(path, version)),
            _ => Err(Unusable::Damaged(path)),
        }
    }

    fn image(&self, path: &Path, checksums: &Checksums) -> io::Result<Image> {
        let part = HEADER_BYTES..HEADER_BYTES + checksums.size_bytes;
        let bytes = self.storage.image(path, part, checksums.blocks.clone())?;
        Ok(Image::with_digest(bytes, checksums.whole))
    }

    /// Removes the images of the group that are older than `needed`, which must be the image that a
    /// *durable* record names. Newer images stay, because a record that names them may be about to
    /// become durable.
    pub fn retire(&self, group: GroupId, needed: Index) -> io::Result<()> {
        self.remove_if(group, |index| index < needed)
    }

    /// As [`Images::retire`], but keeps the blocks of such an image for the next one, unless that has more.
    pub(crate) fn recycle(&self, group: GroupId, needed: Index) -> io::Result<()> {
        let next = self.next_file(group);
        for path in self.files(group, |index| index < needed)? {
            if self.storage.allocated_bytes(&next) < self.storage.allocated_bytes(&path) {
                self.storage.rename(&path, &next).or_else(|_| self.storage.remove(&path))?;
            } else {
                self.storage.remove(&path)?;
            }
        }
        Ok(())
    }

    /// Removes the images of the group for whose index `is_unused` returns true. No record may name
    /// them, now or later.
    pub(crate) fn remove_if(
        &self,
        group: GroupId,
        is_unused: impl Fn(Index) -> bool,
    ) -> io::Result<()> {
        self.files(group, is_unused)?.iter().try_for_each(|path| self.storage.remove(path))
    }

    fn files(&self, group: GroupId, is_wanted: impl Fn(Index) -> bool) -> io::Result<Vec<PathBuf>> {
        let mut names = self.storage.list(&self.dir)?;
        names.retain(|name| parse(name).is_some_and(|(of, index)| of == group && is_wanted(index)));
        Ok(names.iter().map(|name| self.dir.join(name)).collect())
    }
}

impl Checksums {
    fn add(&mut self, mut bytes: &[u8]) {
        self.whole = crc32c::crc32c_append(self.whole, bytes);
        while !bytes.is_empty() {
            let filled = self.size_bytes % BLOCK_BYTES;
            if filled == 0 {
                self.blocks.push(0);
            }
            let block = bytes.split_off(..bytes.len().min(BLOCK_BYTES - filled));
            let block = block.expect("within the bytes");
            let checksum = self.blocks.last_mut().expect("a block was started");
            *checksum = crc32c::crc32c_append(*checksum, block);
            self.size_bytes += block.len();
        }
    }
}

/// Returns the file name of an image.
pub fn name(group: GroupId, index: Index) -> String {
    format!("snapshot-{}-{:016}.img", group.0, index.0)
}

pub(crate) fn parse(name: &str) -> Option<(GroupId, Index)> {
    let (group, index) = name.strip_prefix("snapshot-")?.strip_suffix(".img")?.split_once('-')?;
    let image = (GroupId(group.parse().ok()?), Index(index.parse().ok()?));
    (self::name(image.0, image.1) == name).then_some(image)
}

fn header(group: GroupId, index: Index) -> [u8; HEADER_BYTES] {
    let mut header = Vec::with_capacity(HEADER_BYTES);
    header.extend_from_slice(&MAGIC);
    header.extend_from_slice(&VERSION.to_le_bytes());
    header.extend_from_slice(&group.0.to_le_bytes());
    header.extend_from_slice(&index.0.to_le_bytes());
    header.try_into().expect("the sizes above add up")
}

impl fmt::Display for Unusable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Unusable::Machine(error) => error.fmt(f),
            Unusable::Version(path, found) => crate::formats::describe(f, path, *found, VERSION),
            Unusable::Damaged(path) => write!(
                f,
                "{}: the snapshot is damaged, or it is another one under this name",
                path.display()
            ),
        }
    }
}

impl std::error::Error for Unusable {}
