//! Appends to a preallocated file so that the next sync is fast.
//!
//! - Writes bypass the cache of the operating system, which would allocate and fill a page for each
//!   4 KiB that is never read again.
//! - Small writes are followed by zeros, so that the next ones use blocks that the file already has.
//!   Otherwise their syncs would also wait for the journal of the file system.
//!
//! The file gets the same content as with ordinary writes, and a crash can do the same to it: the
//! cache also writes the last block again, with its earlier bytes unchanged.

use super::is_lack_of_room;
use std::fs::{File, OpenOptions};
use std::io;
use std::os::unix::fs::{FileExt, OpenOptionsExt};
use std::path::Path;

/// The alignment of memory, offsets and sizes that common disks accept.
const BLOCK_BYTES: usize = 4 << 10;
/// The number of zeros that are written ahead.
const AHEAD_BYTES: usize = 512 << 10;
/// Larger writes get no zeros, which would take longer than the journal.
const SMALL_BYTES_MAX: usize = 48 << 10;
/// The most bytes of one system call.
const BUFFER_BYTES: usize = 1 << 20;

const _: () = assert!(BLOCK_BYTES + SMALL_BYTES_MAX + AHEAD_BYTES <= BUFFER_BYTES);

/// The end of the content of a file, after which it has only zeros.
///
/// Invariant: the aligned part of `memory` starts with the bytes of the block that contains `end`, up
/// to `end`.
#[derive(Debug)]
pub(super) struct Appender {
    file: File,
    memory: Vec<u8>,
    end: u64,
    /// The end of the blocks that were written, with content or zeros.
    written: u64,
    size_bytes: u64,
}

impl Appender {
    /// Continues the file after its first `end` bytes. Fails if the file system has no direct access.
    pub(super) fn open(path: &Path, end: u64) -> io::Result<Appender> {
        let file = OpenOptions::new().read(true).write(true).custom_flags(direct()?).open(path)?;
        let (memory, size_bytes) = (vec![0; BUFFER_BYTES + BLOCK_BYTES], file.metadata()?.len());
        let mut appender = Appender { file, memory, end, written: end, size_bytes };
        let (start, kept) = block_of(end);
        // Also for no bytes, to find out whether the disk accepts this alignment.
        let read =
            appender.file.read_at(&mut aligned(&mut appender.memory)[..BLOCK_BYTES], start)?;
        if read < kept { Err(io::ErrorKind::UnexpectedEof.into()) } else { Ok(appender) }
    }

    /// Returns the offset of the next byte.
    pub(super) fn end(&self) -> u64 {
        self.end
    }

    /// Appends `bytes`. The file may grow by zeros up to the end of the last block. After an error it
    /// is unknown what was written, and the appender must not be used again.
    pub(super) fn append(&mut self, mut bytes: &[u8]) -> io::Result<()> {
        let (buffer, is_small) = (aligned(&mut self.memory), bytes.len() <= SMALL_BYTES_MAX);
        while !bytes.is_empty() {
            let (start, kept) = block_of(self.end);
            let (piece, rest) = bytes.split_at(bytes.len().min(BUFFER_BYTES - kept));
            let filled = kept + piece.len();
            let needed = filled.next_multiple_of(BLOCK_BYTES);
            let mut padded = needed;
            if is_small && start + padded as u64 > self.written {
                let room = block_of(self.size_bytes).0.saturating_sub(start);
                padded = padded.max(room.min((padded + AHEAD_BYTES) as u64) as usize);
            }
            buffer[kept..filled].copy_from_slice(piece);
            buffer[filled..padded].fill(0);
            match self.file.write_all_at(&buffer[..padded], start) {
                // The disk may still have room without the zeros.
                Err(error) if padded > needed && is_lack_of_room(&error) => {
                    self.file.write_all_at(&buffer[..needed], start)?;
                }
                written => written?,
            }
            buffer.copy_within(filled - filled % BLOCK_BYTES..filled, 0);
            self.written = self.written.max(start + padded as u64);
            (self.end, bytes) = (start + filled as u64, rest);
        }
        Ok(())
    }
}

/// Returns the start of the block that contains `offset`, and the number of its bytes before `offset`.
fn block_of(offset: u64) -> (u64, usize) {
    let within = offset % BLOCK_BYTES as u64;
    (offset - within, within as usize)
}

fn aligned(memory: &mut [u8]) -> &mut [u8] {
    let address = memory.as_ptr().addr();
    &mut memory[address.next_multiple_of(BLOCK_BYTES) - address..][..BUFFER_BYTES]
}

#[cfg(target_os = "linux")]
fn direct() -> io::Result<i32> {
    Ok(rustix::fs::OFlags::DIRECT.bits() as i32)
}

#[cfg(not(target_os = "linux"))]
fn direct() -> io::Result<i32> {
    Err(io::ErrorKind::Unsupported.into())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::random::Random;
    use crate::storage::{Disk, Storage};
    use std::fs;

    #[test]
    #[ignore = "slow"]
    fn appended_file_has_the_content_of_ordinary_writes() {
        let (mut random, dir) = (Random::seeded(), tempfile::tempdir().expect("a directory"));
        let path = dir.path().join("log");
        for size_bytes in [0, 100, 700_001, 16 << 20] {
            let (mut file, mut expected) = (Disk.create(&path).expect("it is ours"), Vec::new());
            Disk.set_len(&mut file, size_bytes).expect("it takes no space");
            for _ in 0..60 {
                let limit = [40, 2 * BLOCK_BYTES, 2 * SMALL_BYTES_MAX][random.below(3) as usize];
                let count = match random.below(20) {
                    0 => BUFFER_BYTES + random.below(BUFFER_BYTES as u64) as usize,
                    1 => BLOCK_BYTES - expected.len() % BLOCK_BYTES,
                    _ => random.below(limit as u64) as usize,
                };
                let (offset, first) = (expected.len() as u64, random.below(255) as usize);
                let bytes: Vec<u8> =
                    (first..first + count).map(|at| 1 + (at % 251) as u8).collect();
                let write = if random.below(6) == 0 { Disk::write_at } else { Disk::append_at };
                write(&Disk, &mut file, &bytes, offset).expect("the disk has room");
                expected.extend(bytes);
            }
            let content = fs::read(&path).expect("it is ours");
            let least = expected.len().max(size_bytes as usize);
            assert!((least..least + BLOCK_BYTES).contains(&content.len()));
            expected.resize(content.len(), 0);
            assert!(content == expected, "the content differs");
        }
    }
}
