//! The protocol by which Linux uses a file system in a program (FUSE).
//!
//! Source: `include/uapi/linux/fuse.h`, version 7.31. Numbers have the byte order of the machine. A
//! request without an implementation here gets ENOSYS. Linux then handles such requests itself, for
//! example to open, close and lock files.
//!
//! The crate `fuser` (0.23) does not fit. Its session reads the device in a loop of its own, and takes no request
//! from elsewhere. In virtual time, the scheduler must not see that read, so it must be [`guest::read_freely`].

use std::ffi::CStr;
use std::fs::File;
use std::io;
use std::ops::Range;
use std::os::fd::AsFd;
use std::time::Duration;

use quorate_scheduler::guest;
use rustix::fs::{FallocateFlags, FileType, RenameFlags};
use rustix::io::Errno;

use super::calls::{Call, Verb};
use super::compaction::Access;
use super::contents::{PAGE, SECTOR};
use super::files::{Entry, Files, Inode, now};
use super::journal::Name;
use crate::budget::FILE_BYTES;

#[derive(Clone, Copy)]
pub(super) struct Request<'a> {
    kind: u32,
    id: u64,
    pub inode: u64,
    body: &'a [u8],
}

/// Larger than the largest request: a write of 128 KiB.
pub(super) const REQUEST_BYTES_MAX: usize = (128 + 4) * 1024;

const HEADER_BYTES: usize = 40;
const PAGE_BYTES: u32 = PAGE as u32;
const NAME_BYTES_MAX: u32 = 255;

/// The size of a disk in pages, 1 TiB, and its number of inodes.
const CAPACITY: u64 = 1 << 28;

/// How long the kernel may use attributes and names: forever, because only it changes them.
const VALID_S: u64 = u32::MAX as u64;

/// The flag of a `struct fuse_setattr_in` that changes the size.
const SETS_SIZE: u32 = 1 << 3;

mod kind {
    pub(crate) const LOOKUP: u32 = 1;
    pub(super) const FORGET: u32 = 2;
    pub(crate) const GETATTR: u32 = 3;
    pub(crate) const SETATTR: u32 = 4;
    pub(crate) const READLINK: u32 = 5;
    pub(crate) const SYMLINK: u32 = 6;
    pub(crate) const MKNOD: u32 = 8;
    pub(crate) const MKDIR: u32 = 9;
    pub(crate) const UNLINK: u32 = 10;
    pub(crate) const RMDIR: u32 = 11;
    pub(crate) const RENAME: u32 = 12;
    pub(super) const LINK: u32 = 13;
    pub(super) const READ: u32 = 15;
    pub(super) const WRITE: u32 = 16;
    pub(crate) const STATFS: u32 = 17;
    pub(crate) const FSYNC: u32 = 20;
    pub(crate) const INIT: u32 = 26;
    pub(crate) const READDIR: u32 = 28;
    pub(crate) const FSYNCDIR: u32 = 30;
    pub(crate) const INTERRUPT: u32 = 36;
    pub(crate) const BATCH_FORGET: u32 = 42;
    pub(crate) const FALLOCATE: u32 = 43;
    pub(crate) const RENAME2: u32 = 45;
    pub(crate) const LSEEK: u32 = 46;
    pub(crate) const TMPFILE: u32 = 51;
}

impl<'a> Request<'a> {
    /// Waits for the next request. Fails if the file system is no longer mounted.
    pub(super) fn receive(device: &File, buffer: &'a mut [u8]) -> io::Result<Request<'a>> {
        let size_bytes = loop {
            match guest::read_freely(device.as_fd(), buffer) {
                // The program that made the request was killed.
                Err(error) if Errno::from_io_error(&error) == Some(Errno::NOENT) => {}
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                read => break read?,
            }
        };
        let (header, body) = buffer[..size_bytes].split_at(HEADER_BYTES);
        Ok(Request {
            kind: u32_at(header, 4),
            id: u64_at(header, 8),
            inode: u64_at(header, 16),
            body,
        })
    }

    /// Whether the request syncs a file or a directory.
    pub(super) fn is_sync(&self) -> bool {
        matches!(self.kind, kind::FSYNC | kind::FSYNCDIR)
    }

    /// Whether Linux writes pages that a program has changed through a mapping. The program can
    /// already read these changes, so the disk must not refuse them.
    fn is_write_back(&self) -> bool {
        /// `FUSE_WRITE_CACHE`.
        const FROM_CACHE: u32 = 1;
        self.kind == kind::WRITE && u32_at(self.body, 20) & FROM_CACHE != 0
    }

    /// The positions of the bytes of a read or a write; `None` for other requests.
    pub(super) fn range(&self) -> Option<Range<u64>> {
        if !matches!(self.kind, kind::READ | kind::WRITE) || self.is_write_back() {
            return None;
        }
        let start = u64_at(self.body, 8);
        Some(start..start + u64::from(u32_at(self.body, 16)))
    }

    /// The positions of the bytes of a write that `reply` refuses, which may be none.
    pub(super) fn refused(&self, reply: &Result<Vec<u8>, Errno>) -> Range<u64> {
        match (self.kind, self.range(), reply) {
            (kind::WRITE, Some(all), Ok(body)) => all.start + u64::from(u32_at(body, 0))..all.end,
            (kind::WRITE, Some(all), Err(_)) => all,
            _ => 0..0,
        }
    }

    /// The call of a program behind the request, if it changes the disk or syncs it.
    pub(super) fn call(&self, files: &Files) -> Option<Call> {
        let Request { kind, inode, body, .. } = *self;
        let named = |at: usize| files.path_of(&(inode, text(body, at).to_vec()));
        let (verb, path) = match kind {
            kind::WRITE if !self.is_write_back() => (Verb::Write, files.path(inode)),
            kind::FSYNC | kind::FSYNCDIR => (Verb::Sync, files.path(inode)),
            kind::SETATTR if u32_at(body, 0) & SETS_SIZE != 0 => (Verb::Resize, files.path(inode)),
            kind::FALLOCATE => (Verb::Resize, files.path(inode)),
            kind::MKNOD => (Verb::Create, named(16)),
            kind::MKDIR | kind::LINK => (Verb::Create, named(8)),
            kind::UNLINK | kind::RMDIR => (Verb::Remove, named(0)),
            kind::RENAME => (Verb::Rename, named(8)),
            kind::RENAME2 => (Verb::Rename, named(16)),
            _ => return None,
        };
        let synced = if kind == kind::FSYNC { files.inode(inode).ok() } else { None };
        Some(Call {
            verb,
            path,
            may_fail: matches!(kind, kind::WRITE | kind::FSYNC),
            can_tear: synced.is_some_and(|file| file.contents.can_tear()),
            syncs_growth: synced.is_some_and(|file| file.contents.is_extended_and_overwritten()),
        })
    }

    /// What the request does to files, as far as that may show a compaction.
    pub(super) fn accesses(&self, files: &Files) -> Vec<Access> {
        /// An emptied file may keep a header of this size.
        const HEADER_BYTES_MAX: u64 = 64;

        let inode = self.inode;
        if let Some([from, to]) = self.renamed() {
            let replaced = files.find(&to).map(Access::Discard);
            return replaced.into_iter().chain(files.find(&from).map(Access::Rename)).collect();
        }
        let size_bytes = files.inode(inode).map_or(0, |file| file.contents.size());
        let is_emptied = |bytes: Range<u64>| bytes.start <= HEADER_BYTES_MAX.min(size_bytes / 2);
        Vec::from_iter(match self.kind {
            kind::WRITE => Some(Access::Write(inode)),
            kind::FSYNC => Some(Access::Sync(inode)),
            kind::UNLINK => {
                files.find(&(inode, text(self.body, 0).to_vec())).ok().map(Access::Discard)
            }
            _ => self.discarded().is_some_and(is_emptied).then_some(Access::Discard(inode)),
        })
    }

    /// The bytes of a write; none for other requests.
    pub(super) fn written(&self) -> &[u8] {
        if self.kind == kind::WRITE { &self.body[40..] } else { &[] }
    }

    /// The position and the bytes of a write, as far as `reply` accepts them. `None` for other requests.
    pub(super) fn accepted(&self, reply: &Result<Vec<u8>, Errno>) -> Option<(u64, &[u8])> {
        if self.kind != kind::WRITE {
            return None;
        }
        let body = reply.as_ref().ok()?;
        Some((u64_at(self.body, 8), &self.written()[..u32_at(body, 0) as usize]))
    }

    /// The positions of the bytes that the request truncates, or sets to zero without a write.
    pub(super) fn discarded(&self) -> Option<Range<u64>> {
        let body = self.body;
        let zeroing = FallocateFlags::PUNCH_HOLE | FallocateFlags::ZERO_RANGE;
        match self.kind {
            kind::SETATTR if u32_at(body, 0) & SETS_SIZE != 0 => Some(u64_at(body, 16)..u64::MAX),
            kind::FALLOCATE if u32_at(body, 24) & zeroing.bits() != 0 => {
                Some(u64_at(body, 8)..u64_at(body, 8) + u64_at(body, 16))
            }
            _ => None,
        }
    }

    /// The old and the new name of a rename; `None` for other requests.
    pub(super) fn renamed(&self) -> Option<[Name; 2]> {
        let at = match self.kind {
            kind::RENAME => 8,
            kind::RENAME2 => 16,
            _ => return None,
        };
        let from = text(self.body, at);
        let to = text(self.body, at + from.len() + 1);
        Some([(self.inode, from.to_vec()), (u64_at(self.body, 0), to.to_vec())])
    }

    /// Applies the first bytes of a write.
    pub(super) fn write(&self, files: &mut Files, size_bytes: usize) -> Result<Vec<u8>, Errno> {
        let file = files.inode_mut(self.inode)?.change();
        file.write(u64_at(self.body, 8), &self.written()[..size_bytes]);
        Ok(u32s(&[size_bytes as u32, 0]))
    }

    /// Returns a copy that suffices to reply, and to apply a sync.
    pub(crate) fn without_body(&self) -> Request<'static> {
        Request { kind: self.kind, id: self.id, inode: self.inode, body: &[] }
    }

    /// About the most memory that the request adds to the disk.
    pub(crate) fn growth_bytes(&self) -> u64 {
        match self.kind {
            kind::WRITE => self.written().len() as u64 + 2 * PAGE,
            kind::MKNOD | kind::MKDIR | kind::SYMLINK | kind::TMPFILE | kind::LINK => {
                FILE_BYTES + PAGE
            }
            kind::FALLOCATE => PAGE,
            _ => 0,
        }
    }

    /// Whether a full disk gives the request another result.
    pub(crate) fn depends_on_space(&self, files: &Files) -> bool {
        let Request { kind, inode, body, .. } = *self;
        let needs_space = |size_bytes| {
            let bytes = u64_at(body, 8)..u64_at(body, 8) + size_bytes;
            files.inode(inode).is_ok_and(|file| file.contents.needs_space(bytes))
        };
        match kind {
            kind::WRITE => !self.is_write_back() && needs_space(u32_at(body, 16).into()),
            kind::FALLOCATE => {
                u32_at(body, 24) & FallocateFlags::PUNCH_HOLE.bits() == 0
                    && needs_space(u64_at(body, 16))
            }
            kind::MKNOD | kind::MKDIR | kind::SYMLINK | kind::TMPFILE | kind::STATFS => true,
            _ => false,
        }
    }

    /// Returns the reply of a full disk to a request that depends on space. A write fills the pages that it has.
    pub(crate) fn without_space(&self, files: &mut Files) -> Result<Vec<u8>, Errno> {
        match self.kind {
            kind::STATFS => Ok(space(0, 0)),
            kind::WRITE => {
                let (start, file) = (u64_at(self.body, 8), &files.inode(self.inode)?.contents);
                let ends = (start / PAGE + 1..).map(|page| page * PAGE);
                let end = ends.take_while(|end| !file.needs_space(start..*end)).last();
                self.write(files, (end.ok_or(Errno::NOSPC)? - start) as usize)
            }
            _ => Err(Errno::NOSPC),
        }
    }

    /// Sends a reply, unless the kernel expects none.
    pub(super) fn reply(&self, device: &File, result: Result<Vec<u8>, Errno>) {
        if matches!(self.kind, kind::FORGET | kind::BATCH_FORGET | kind::INTERRUPT) {
            return;
        }
        let (error, body) = match result {
            Ok(body) => (0, body),
            Err(error) => (-error.raw_os_error(), Vec::new()),
        };
        let size_bytes = 16 + body.len() as u32;
        let header = [&u32s(&[size_bytes, error as u32])[..], &u64s(&[self.id])].concat();
        // An error means that the program which made the request was killed.
        let _ = guest::write_freely(device.as_fd(), &[header, body].concat());
    }

    /// Applies the request to the files, and returns the body of the reply.
    pub(super) fn apply(&self, files: &mut Files) -> Result<Vec<u8>, Errno> {
        let Request { kind, inode, body, .. } = *self;
        let name = |at: usize| (inode, text(body, at).to_vec());
        match kind {
            kind::INIT => {
                /// `FUSE_BIG_WRITES`: the kernel may write more than a page at once.
                const BIG_WRITES: u32 = 1 << 5;
                let read_ahead_bytes = u32_at(body, 8);
                let (version, write_bytes_max) = ([7, 31], 32 * PAGE_BYTES);
                let limits = [read_ahead_bytes, BIG_WRITES, 0, write_bytes_max, 1];
                Ok(u32s(&[&version[..], &limits, &[0; 9]].concat()))
            }
            kind::LOOKUP if name(0).1.len() > NAME_BYTES_MAX as usize => Err(Errno::NAMETOOLONG),
            kind::LOOKUP => entry(files, files.find(&name(0))?),
            kind::FORGET => {
                files.release(inode, u64_at(body, 0));
                Ok(Vec::new())
            }
            kind::BATCH_FORGET => {
                for forgotten in body[8..].as_chunks::<16>().0 {
                    files.release(u64_at(forgotten, 0), u64_at(forgotten, 8));
                }
                Ok(Vec::new())
            }
            kind::GETATTR => attributes(files, inode),
            kind::SETATTR => {
                set_attributes(files.inode_mut(inode)?, body);
                if u32_at(body, 0) & SETS_SIZE != 0 {
                    files.note_resize(inode);
                }
                attributes(files, inode)
            }
            kind::READLINK => Ok(files.inode(inode)?.contents.read(0, usize::MAX)),
            kind::SYMLINK => {
                let (name, mode) = (name(0), FileType::Symlink.as_raw_mode() | 0o777);
                let created = files.create(mode, text(body, name.1.len() + 1));
                link(files, name, created)
            }
            kind::MKNOD => {
                let created = files.create(u32_at(body, 0), &[]);
                link(files, name(16), created)
            }
            kind::MKDIR => {
                let created =
                    files.create(u32_at(body, 0) | FileType::Directory.as_raw_mode(), &[]);
                link(files, name(8), created)
            }
            kind::TMPFILE => {
                /// `FOPEN_KEEP_CACHE`, which Linux also assumes for all other files.
                const KEEP_CACHE: u32 = 1 << 1;
                let created = files.create(u32_at(body, 4), &[]);
                Ok([entry(files, created)?, u32s(&[0, 0, KEEP_CACHE, 0])].concat())
            }
            kind::LINK => link(files, name(8), u64_at(body, 0)),
            kind::UNLINK | kind::RMDIR => {
                check_empty(files, &name(0))?;
                files.rename([(name(0), None)]);
                Ok(Vec::new())
            }
            kind::RENAME | kind::RENAME2 => {
                let flags = if kind == kind::RENAME { 0 } else { u32_at(body, 8) };
                let [from, to] = self.renamed().expect("it is a rename");
                rename(files, from, to, RenameFlags::from_bits_retain(flags)).map(|()| Vec::new())
            }
            kind::READ => {
                let size_bytes = u32_at(body, 16) as usize;
                Ok(files.inode(inode)?.contents.read(u64_at(body, 8), size_bytes))
            }
            kind::WRITE => self.write(files, self.written().len()),
            kind::FALLOCATE => {
                let bytes = u64_at(body, 8)..u64_at(body, 8) + u64_at(body, 16);
                let flags = FallocateFlags::from_bits_retain(u32_at(body, 24));
                allocate(files.inode_mut(inode)?, bytes, flags)?;
                files.note_resize(inode);
                Ok(Vec::new())
            }
            kind::LSEEK => seek(files.inode(inode)?, u64_at(body, 8), u32_at(body, 16)),
            kind::FSYNC | kind::FSYNCDIR => files.sync(inode).map(|()| Vec::new()),
            kind::READDIR => {
                Ok(directory(files, inode, u64_at(body, 8), u32_at(body, 16) as usize))
            }
            kind::STATFS => {
                let (pages, inodes) = files.usage();
                Ok(space(CAPACITY.saturating_sub(pages), CAPACITY.saturating_sub(inodes)))
            }
            _ => Err(Errno::NOSYS),
        }
    }
}

/// Removes pages of a file from the cache of Linux. Waits while a page is locked.
pub(super) fn invalidate(device: &File, inode: u64, pages: Range<u64>) {
    /// `FUSE_NOTIFY_INVAL_INODE`.
    const INVALIDATE_INODE: u32 = 2;
    let body = u64s(&[inode, pages.start * PAGE, (pages.end - pages.start) * PAGE]);
    let header = [u32s(&[16 + body.len() as u32, INVALIDATE_INODE]), u64s(&[0])].concat();
    // An error means that Linux does not know the file, and so has none of its pages.
    let _ = guest::write_freely(device.as_fd(), &[header, body].concat());
}

/// Replies to `SEEK_DATA` or `SEEK_HOLE`. A file system may report any hole as data, and this one reports
/// only the last. A cached page counts as data, because a mapping may have changed it.
fn seek(file: &Inode, offset: u64, whence: u32) -> Result<Vec<u8>, Errno> {
    const SEEK_HOLE: u32 = 4;
    let size = file.contents.size();
    let data_end = (file.contents.pages_end().max(file.cached.end()) * PAGE).min(size);
    if whence == SEEK_HOLE && offset < size {
        Ok(u64s(&[offset.max(data_end)]))
    } else if offset < data_end {
        Ok(u64s(&[offset]))
    } else {
        Err(Errno::NXIO)
    }
}

/// Applies a `struct fuse_setattr_in`.
fn set_attributes(file: &mut Inode, body: &[u8]) {
    const MODE: u32 = 1;
    const ACCESSED: u32 = 1 << 4;
    const MODIFIED: u32 = 1 << 5;
    /// The distance from the flag of a time to the flag that selects the current time.
    const TO_NOW: u32 = 3;
    let has = |flag| u32_at(body, 0) & flag != 0;
    let time = |flag: u32, seconds, nanoseconds| match has(flag << TO_NOW) {
        true => now(),
        false => Duration::new(u64_at(body, seconds), u32_at(body, nanoseconds)),
    };
    if has(MODE) {
        file.mode = u32_at(body, 68);
    }
    if has(SETS_SIZE) {
        file.change().resize(u64_at(body, 16));
    }
    if has(ACCESSED) {
        file.accessed = time(ACCESSED, 32, 56);
    }
    if has(MODIFIED) {
        file.modified = time(MODIFIED, 40, 60);
    }
}

/// Does what fallocate(2) does.
fn allocate(file: &mut Inode, bytes: Range<u64>, flags: FallocateFlags) -> Result<(), Errno> {
    let zeroing = FallocateFlags::PUNCH_HOLE | FallocateFlags::ZERO_RANGE;
    if !(zeroing | FallocateFlags::KEEP_SIZE).contains(flags) {
        return Err(Errno::OPNOTSUPP);
    }
    let reserves = !flags.contains(FallocateFlags::PUNCH_HOLE);
    if reserves && (bytes.end - bytes.start) / PAGE > CAPACITY {
        return Err(Errno::NOSPC);
    }
    if flags.intersects(zeroing) {
        file.change().punch(bytes.clone());
    }
    if !flags.contains(FallocateFlags::KEEP_SIZE) && bytes.end > file.contents.size() {
        file.change().resize(bytes.end);
    }
    if reserves {
        file.contents.reserve(bytes);
    }
    Ok(())
}

/// Does what renameat2(2) does. Linux has already checked the types of the files, and that the new
/// name is free if it must be.
fn rename(files: &mut Files, from: Name, to: Name, flags: RenameFlags) -> Result<(), Errno> {
    let left = match flags {
        RenameFlags::EXCHANGE => Some(files.find(&to)?),
        _ if RenameFlags::NOREPLACE.contains(flags) => check_empty(files, &to).map(|()| None)?,
        _ => return Err(Errno::INVAL),
    };
    let renamed = files.find(&from)?;
    files.rename([(to, Some(renamed)), (from, left)]);
    Ok(())
}

/// Gives `inode` a name, which must be free, and returns its [`entry`].
fn link(files: &mut Files, name: Name, inode: u64) -> Result<Vec<u8>, Errno> {
    files.rename([(name, Some(inode))]);
    entry(files, inode)
}

/// Returns a `struct fuse_statfs_out`.
fn space(free_pages: u64, free_inodes: u64) -> Vec<u8> {
    let counts = u64s(&[CAPACITY, free_pages, free_pages, CAPACITY, free_inodes]);
    [counts, u32s(&[PAGE_BYTES, NAME_BYTES_MAX, PAGE_BYTES, 0, 0, 0, 0, 0, 0, 0])].concat()
}

/// Fails if `name` is that of a directory with files, which must not be removed or replaced.
fn check_empty(files: &Files, name: &Name) -> Result<(), Errno> {
    let is_used = files.find(name).is_ok_and(|inode| files.list(inode).next().is_some());
    if is_used { Err(Errno::NOTEMPTY) } else { Ok(()) }
}

/// Returns a `struct fuse_entry_out`. From then on, the kernel refers to the inode.
fn entry(files: &mut Files, inode: u64) -> Result<Vec<u8>, Errno> {
    let attributes = attributes(files, inode)?;
    files.hold(inode);
    let head = u64s(&[inode, 0, VALID_S]);
    Ok([head, attributes].concat())
}

/// Returns a `struct fuse_attr_out`.
fn attributes(files: &Files, inode: u64) -> Result<Vec<u8>, Errno> {
    let found = files.inode(inode)?;
    let sectors = found.contents.used_pages() * (PAGE / SECTOR);
    let head = u64s(&[VALID_S, 0, inode, found.contents.size(), sectors]);
    let times = [found.accessed, found.modified, found.modified];
    let seconds = u64s(&times.map(|time| time.as_secs()));
    let nanoseconds = u32s(&times.map(|time| time.subsec_nanos()));
    // User 0 in the namespace of the checker is the user who runs it.
    let rest = u32s(&[found.mode, found.links, 0, 0, 0, PAGE_BYTES, 0]);
    Ok([head, seconds, nanoseconds, rest].concat())
}

/// Returns a list of `struct fuse_dirent` after `offset`, in at most `size_bytes_max` bytes.
fn directory(files: &Files, inode: u64, offset: u64, size_bytes_max: usize) -> Vec<u8> {
    let mut bytes = Vec::new();
    for Entry { position, name, inode } in files.list_after(inode, offset) {
        let mode = files.inode(inode).map_or(0, |found| found.mode);
        let mut entry = [u64s(&[inode, position]), u32s(&[name.len() as u32, mode >> 12])].concat();
        entry.extend(name);
        entry.resize(entry.len().next_multiple_of(8), 0);
        if bytes.len() + entry.len() > size_bytes_max {
            break;
        }
        bytes.extend(entry);
    }
    bytes
}

fn u32_at(bytes: &[u8], at: usize) -> u32 {
    u32::from_ne_bytes(bytes[at..at + 4].try_into().expect("four bytes"))
}

fn u64_at(bytes: &[u8], at: usize) -> u64 {
    u64::from_ne_bytes(bytes[at..at + 8].try_into().expect("eight bytes"))
}

fn u32s(numbers: &[u32]) -> Vec<u8> {
    numbers.iter().flat_map(|number| number.to_ne_bytes()).collect()
}

fn u64s(numbers: &[u64]) -> Vec<u8> {
    numbers.iter().flat_map(|number| number.to_ne_bytes()).collect()
}

/// Returns the bytes from `at` up to the next zero byte.
fn text(bytes: &[u8], at: usize) -> &[u8] {
    CStr::from_bytes_until_nul(&bytes[at..]).map_or(&[], CStr::to_bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_end_of_a_file_is_a_hole_unless_a_mapping_may_have_changed_it() {
        let [data, hole] = [3, 4];
        let mut file = Inode::default();
        file.contents.resize(10 * PAGE);
        file.contents.write(2 * PAGE, &[1]);
        assert_eq!(seek(&file, 5, data), Ok(u64s(&[5])));
        assert_eq!(seek(&file, 5, hole), Ok(u64s(&[3 * PAGE])));
        assert_eq!(seek(&file, 3 * PAGE, data), Err(Errno::NXIO));
        assert_eq!(seek(&file, 4 * PAGE, hole), Ok(u64s(&[4 * PAGE])));
        assert_eq!(seek(&file, 10 * PAGE, hole), Err(Errno::NXIO));

        file.cached.add(6 * PAGE..7 * PAGE);
        assert_eq!(seek(&file, 0, hole), Ok(u64s(&[7 * PAGE])));
    }
}
