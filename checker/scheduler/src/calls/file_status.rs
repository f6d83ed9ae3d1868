//! `stat` and `statfs`, with the times and numbers of `world/inodes.rs`.
//!
//! The machine's own disks always appear half full. File systems in memory and simulated disks
//! report their real free space.

use std::mem::offset_of;

use libc::{AT_EMPTY_PATH, S_IFIFO, S_IFMT, S_IFSOCK, major, makedev, minor};

use super::{Action, Outcome, execute};
use crate::clock::SECOND;
use crate::world::{Address, Call, Descriptor, Fd, Inode, NULL, Times, World};

/// The directories below which a run has files of its own, or links to them.
const OWN_DIRS: [&[u8]; 3] = [b"/tmp", b"/dev", b"/proc"];

/// The bytes of a result, whose fields are numbers at fixed positions.
struct Fields(Vec<u8>);

impl Fields {
    fn get<const N: usize>(&self, offset: usize) -> [u8; N] {
        *self.0[offset..].first_chunk().expect("the field is in the struct")
    }

    fn set(&mut self, offset: usize, bytes: &[u8]) {
        self.0[offset..][..bytes.len()].copy_from_slice(bytes);
    }

    fn word(&self, offset: usize) -> u64 {
        u64::from_le_bytes(self.get(offset))
    }

    fn int(&self, offset: usize) -> u32 {
        u32::from_le_bytes(self.get(offset))
    }

    /// Both `stat` and `statx` have the seconds in a word, and then the nanoseconds.
    fn time(&self, offset: usize) -> i128 {
        i128::from(self.word(offset) as i64) * i128::from(SECOND) + i128::from(self.int(offset + 8))
    }

    fn set_time(&mut self, offset: usize, time: i128) {
        self.set(offset, &(time.div_euclid(SECOND.into()) as i64).to_le_bytes());
        self.set(offset + 8, &(time.rem_euclid(SECOND.into()) as u32).to_le_bytes());
    }
}

fn is_stream(mode: u32) -> bool {
    matches!(mode & S_IFMT, S_IFIFO | S_IFSOCK)
}

/// Whether the kernel's result needs no change, which saves a stop. That holds for most calls with which
/// a program looks for its libraries.
fn is_unchanged_path(world: &World, path: &[u8]) -> bool {
    path.starts_with(b"/")
        && !OWN_DIRS.iter().any(|dir| path.starts_with(dir))
        && !world.inodes.has_changed_machine()
}

fn is_unchanged_file(world: &World, call: &Call, fd: Fd) -> bool {
    let Some(Descriptor::Disk(inode)) = world.descriptors(call.tid).get(fd) else { return false };
    !world.inodes.is_of_run(inode.device) && !world.inodes.has_changed_machine()
}

fn is_unchanged(world: &World, call: &Call, dir: Fd, path: Address, flags: i32) -> bool {
    let path = if path == NULL { Some(Vec::new()) } else { call.read_path(path) };
    match path {
        Some(path) if path.is_empty() && flags & AT_EMPTY_PATH != 0 => {
            is_unchanged_file(world, call, dir)
        }
        Some(path) => is_unchanged_path(world, &path),
        None => true,
    }
}

/// See [`Options::line_buffered_dir`](crate::Options::line_buffered_dir).
fn is_line_buffered(world: &World, call: &Call, fd: Fd) -> bool {
    let descriptors = world.descriptors(call.tid);
    let Some(dir) = &world.line_buffered_dir else { return false };
    matches!(descriptors.get(fd), Some(Descriptor::Memory(_)))
        && descriptors.path(fd).is_some_and(|path| path.starts_with(dir))
}

/// glibc takes a device with the number of pseudo-terminals for a terminal, without asking it.
fn change_to_terminal(world: &mut World, fields: &mut Fields) {
    const TERMINAL_MAJOR: u32 = 136;
    change_stat(world, fields);
    let mode = fields.int(offset_of!(libc::stat, st_mode));
    if mode & S_IFMT == libc::S_IFREG {
        fields
            .set(offset_of!(libc::stat, st_mode), &(mode & !S_IFMT | libc::S_IFCHR).to_le_bytes());
        fields.set(offset_of!(libc::stat, st_rdev), &makedev(TERMINAL_MAJOR, 0).to_le_bytes());
    }
}

/// `stat` and `lstat`.
pub(super) fn stat(world: &mut World, call: &mut Call) -> Outcome {
    let (path, result): (Address, Address) = call.arguments();
    if is_unchanged(world, call, libc::AT_FDCWD, path, 0) {
        return Ok(Action::Pass);
    }
    execute_and_change::<libc::stat>(world, call, result, change_stat)
}

pub(super) fn fstat(world: &mut World, call: &mut Call) -> Outcome {
    let (fd, result): (Fd, Address) = call.arguments();
    if is_unchanged_file(world, call, fd) {
        return Ok(Action::Pass);
    }
    let change = if is_line_buffered(world, call, fd) { change_to_terminal } else { change_stat };
    execute_and_change::<libc::stat>(world, call, result, change)
}

pub(super) fn newfstatat(world: &mut World, call: &mut Call) -> Outcome {
    let (dir, path, result, flags): (Fd, Address, Address, i32) = call.arguments();
    if is_unchanged(world, call, dir, path, flags) {
        return Ok(Action::Pass);
    }
    let is_terminal = flags & AT_EMPTY_PATH != 0 && is_line_buffered(world, call, dir);
    execute_and_change::<libc::stat>(
        world,
        call,
        result,
        if is_terminal { change_to_terminal } else { change_stat },
    )
}

pub(super) fn statx(world: &mut World, call: &mut Call) -> Outcome {
    let (dir, path, flags, _, result): (Fd, Address, i32, u32, Address) = call.arguments();
    if is_unchanged(world, call, dir, path, flags) {
        return Ok(Action::Pass);
    }
    execute_and_change::<rustix::fs::Statx>(world, call, result, change_statx)
}

/// `statfs` and `fstatfs`.
pub(super) fn statfs(world: &mut World, call: &mut Call) -> Outcome {
    let (_, result): (u64, Address) = call.arguments();
    execute_and_change::<libc::statfs>(world, call, result, change_statfs)
}

/// Lets the kernel write a `T` to `result`, and changes it.
fn execute_and_change<T>(
    world: &mut World,
    call: &Call,
    result: Address,
    change: fn(&mut World, &mut Fields),
) -> Outcome {
    if execute(world, call)? == 0
        && let Some(bytes) = call.read_bytes(result, size_of::<T>())
    {
        let mut fields = Fields(bytes);
        change(world, &mut fields);
        call.write_bytes(result, &fields.0);
    }
    Ok(Action::Done)
}

/// Where a struct of the kernel has the times of a file.
struct TimeOffsets {
    created: Option<usize>,
    accessed: usize,
    modified: usize,
    changed: usize,
}

fn change_times(world: &mut World, fields: &mut Fields, inode: Inode, offsets: &TimeOffsets) {
    let real = Times {
        created: offsets.created.map_or(0, |offset| fields.time(offset)),
        accessed: fields.time(offsets.accessed),
        modified: fields.time(offsets.modified),
        changed: fields.time(offsets.changed),
    };
    let times = world.inodes.shown_times(inode, real);
    if let Some(offset) = offsets.created {
        fields.set_time(offset, times.created);
    }
    fields.set_time(offsets.accessed, times.accessed);
    fields.set_time(offsets.modified, times.modified);
    fields.set_time(offsets.changed, times.changed);
}

fn change_stat(world: &mut World, fields: &mut Fields) {
    const DEVICE: usize = offset_of!(libc::stat, st_dev);
    const NUMBER: usize = offset_of!(libc::stat, st_ino);
    const MODE: usize = offset_of!(libc::stat, st_mode);
    const TIMES: TimeOffsets = TimeOffsets {
        created: None,
        accessed: offset_of!(libc::stat, st_atime),
        modified: offset_of!(libc::stat, st_mtime),
        changed: offset_of!(libc::stat, st_ctime),
    };

    let device = fields.word(DEVICE);
    let inode = Inode { device: (major(device), minor(device)), number: fields.word(NUMBER) };
    change_times(world, fields, inode, &TIMES);

    let Inode { device: (major, minor), number } =
        world.inodes.shown_inode(inode, is_stream(fields.int(MODE)));
    fields.set(DEVICE, &makedev(major, minor).to_le_bytes());
    fields.set(NUMBER, &number.to_le_bytes());
}

fn change_statx(world: &mut World, fields: &mut Fields) {
    use rustix::fs::Statx;
    const MAJOR: usize = offset_of!(Statx, stx_dev_major);
    const MINOR: usize = offset_of!(Statx, stx_dev_minor);
    const NUMBER: usize = offset_of!(Statx, stx_ino);
    const MODE: usize = offset_of!(Statx, stx_mode);
    const MOUNT: usize = offset_of!(Statx, stx_mnt_id);
    const TIMES: TimeOffsets = TimeOffsets {
        created: Some(offset_of!(Statx, stx_btime)),
        accessed: offset_of!(Statx, stx_atime),
        modified: offset_of!(Statx, stx_mtime),
        changed: offset_of!(Statx, stx_ctime),
    };

    let inode =
        Inode { device: (fields.int(MAJOR), fields.int(MINOR)), number: fields.word(NUMBER) };
    change_times(world, fields, inode, &TIMES);

    let mode = u16::from_le_bytes(fields.get(MODE));
    let Inode { device: (major, minor), number } =
        world.inodes.shown_inode(inode, is_stream(mode.into()));
    fields.set(MAJOR, &major.to_le_bytes());
    fields.set(MINOR, &minor.to_le_bytes());
    fields.set(NUMBER, &number.to_le_bytes());
    // The ids of mounts are counted across the machine, too.
    fields.set(MOUNT, &makedev(major, minor).to_le_bytes());
}

/// A disk of the machine seems to be half full, because other programs change its free space.
fn change_statfs(_: &mut World, fields: &mut Fields) {
    use libc::statfs;
    fields.set(offset_of!(statfs, f_fsid), &[0; 8]);
    let file_system = fields.word(offset_of!(statfs, f_type)) as i64;
    if [libc::TMPFS_MAGIC, libc::FUSE_SUPER_MAGIC].contains(&file_system) {
        return;
    }
    let half_blocks = (fields.word(offset_of!(statfs, f_blocks)) / 2).to_le_bytes();
    fields.set(offset_of!(statfs, f_bfree), &half_blocks);
    fields.set(offset_of!(statfs, f_bavail), &half_blocks);
    let half_files = (fields.word(offset_of!(statfs, f_files)) / 2).to_le_bytes();
    fields.set(offset_of!(statfs, f_ffree), &half_files);
}
