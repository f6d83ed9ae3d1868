//! The calls that create, truncate, rename and remove files. The kernel executes them, and the scheduler
//! notes their virtual time in `world/inodes.rs`.

#![expect(non_upper_case_globals, reason = "the names of libc")]

use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

use libc::*;
use rustix::fs::{AtFlags, Mode, OFlags, ResolveFlags, Statx, StatxFlags, StatxTimestamp};
use rustix::io::Errno;

use super::{Action, Outcome, execute, files};
use crate::clock::SECOND;
use crate::procfs;
use crate::sys::Tid;
use crate::world::{Address, Call, Fd, Inode, NULL, Times, World};

/// A lookup in the kernel's cache also fails if any program on the machine mounts something meanwhile.
const LOOKUP_TRIES: usize = 50;

/// A path of a thread, with the directory at which it starts unless it is absolute.
struct Name {
    tid: Tid,
    dir: Fd,
    path: PathBuf,
}

impl Name {
    fn read(call: &Call, dir: Fd, address: Address) -> Option<Name> {
        let path = OsStr::from_bytes(&call.read_path(address)?).into();
        Some(Name { tid: call.tid, dir, path })
    }

    /// The name whose path is the argument at `position`.
    fn at(call: &Call, position: usize) -> Option<Name> {
        Name::read(call, AT_FDCWD, call.raw[position])
    }

    /// The name whose directory is the argument at `position`, followed by its path.
    fn in_dir_at(call: &Call, position: usize) -> Option<Name> {
        Name::read(call, call.raw[position] as Fd, call.raw[position + 1])
    }

    fn file(&self, world: &World, follows_link: bool) -> Option<Statx> {
        self.look_up(world, &self.path, follows_link)
    }

    fn directory(&self, world: &World) -> Option<Statx> {
        self.look_up(world, self.path.parent()?, true)
    }

    /// Finds a file without a request to its file system, whose server may be stopped. `None` on a
    /// file system that stamps its files itself.
    fn look_up(&self, world: &World, path: &Path, follows_link: bool) -> Option<Statx> {
        let mut resolve = ResolveFlags::CACHED;
        let start = if path.is_absolute() {
            resolve |= ResolveFlags::IN_ROOT;
            String::from("root")
        } else if self.dir == AT_FDCWD {
            String::from("cwd")
        } else {
            format!("fd/{}", self.dir)
        };
        let flags = OFlags::PATH | OFlags::CLOEXEC;
        let start =
            rustix::fs::open(format!("/proc/{}/{start}", self.tid), flags, Mode::empty()).ok()?;
        let status = |file| {
            let flags = AtFlags::EMPTY_PATH | AtFlags::STATX_DONT_SYNC;
            let status = rustix::fs::statx(file, "", flags, StatxFlags::ALL).ok()?;
            (!world.inodes.has_virtual_times(Inode::of(&status).device)).then_some(status)
        };
        let of_start = status(&start)?;
        if path.as_os_str().is_empty() {
            return Some(of_start);
        }

        let flags = if follows_link { flags } else { flags | OFlags::NOFOLLOW };
        let mut tries = (0..LOOKUP_TRIES)
            .map(|_| rustix::fs::openat2(&start, path, flags, Mode::empty(), resolve));
        let file = tries.find(|file| !matches!(file, Err(Errno::AGAIN)))?.ok()?;
        status(&file)
    }
}

fn real_times(file: &Statx) -> Times {
    let time = |stamp: StatxTimestamp| {
        i128::from(stamp.tv_sec) * i128::from(SECOND) + i128::from(stamp.tv_nsec)
    };
    Times {
        created: time(file.stx_btime),
        accessed: time(file.stx_atime),
        modified: time(file.stx_mtime),
        changed: time(file.stx_ctime),
    }
}

/// Notes that an entry of a directory was added or removed.
fn modify_directory(world: &mut World, name: &Name) {
    if let Some(directory) = name.directory(world) {
        world.inodes.modify(Inode::of(&directory), world.time_of_day(name.tid));
    }
}

/// Notes that a file has got a new name.
fn change_name(world: &mut World, name: &Name) {
    modify_directory(world, name);
    if let Some(file) = name.file(world, false) {
        world.inodes.change(Inode::of(&file), real_times(&file), world.time_of_day(name.tid));
    }
}

pub(super) fn open(world: &mut World, call: &mut Call) -> Outcome {
    let (_, flags): (Address, i32) = call.arguments();
    open_file(world, call, Name::at(call, 0), flags)
}

pub(super) fn openat(world: &mut World, call: &mut Call) -> Outcome {
    let (_, _, flags): (Fd, Address, i32) = call.arguments();
    open_file(world, call, Name::in_dir_at(call, 0), flags)
}

pub(super) fn openat2(world: &mut World, call: &mut Call) -> Outcome {
    let (_, _, how): (Fd, Address, Address) = call.arguments();
    let flags = call.read_int(how).ok_or(EFAULT)?;
    open_file(world, call, Name::in_dir_at(call, 0), flags)
}

pub(super) fn creat(world: &mut World, call: &mut Call) -> Outcome {
    open_file(world, call, Name::at(call, 0), O_CREAT | O_TRUNC)
}

fn open_file(world: &mut World, call: &Call, name: Option<Name>, flags: i32) -> Outcome {
    let Some(name) = name else { return Ok(Action::Pass) };
    let is_unnamed = flags & O_TMPFILE == O_TMPFILE;
    let is_new = is_unnamed || (flags & O_CREAT != 0 && name.file(world, true).is_none());
    let fd = execute(world, call)? as Fd;
    let file = world.descriptors(call.tid).get(fd);
    let Some(inode) = file.and_then(|file| file.stored_inode()) else { return Ok(Action::Done) };

    let now = world.time_of_day(call.tid);
    if is_new {
        world.inodes.create(inode, now);
        if !is_unnamed && !world.inodes.has_virtual_times(inode.device) {
            modify_directory(world, &name);
        }
    } else if flags & O_TRUNC != 0 {
        world.inodes.modify(inode, now);
    }
    Ok(Action::Done)
}

pub(super) fn truncate(world: &mut World, call: &mut Call) -> Outcome {
    if execute(world, call)? == 0
        && let Some(file) = Name::at(call, 0).and_then(|name| name.file(world, true))
    {
        world.inodes.modify(Inode::of(&file), world.time_of_day(call.tid));
    }
    Ok(Action::Done)
}

pub(super) fn ftruncate(world: &mut World, call: &mut Call) -> Outcome {
    files::note_change(world, call, call.fd());
    Ok(Action::Pass)
}

pub(super) fn copy_file_range(world: &mut World, call: &mut Call) -> Outcome {
    let (_, _, to): (Fd, Address, Fd) = call.arguments();
    files::note_change(world, call, to);
    Ok(Action::Pass)
}

/// The calls that create a directory, a link or a special file.
pub(super) fn create(world: &mut World, call: &mut Call) -> Outcome {
    let name = match call.number {
        SYS_mkdir | SYS_mknod => Name::at(call, 0),
        SYS_symlink => Name::at(call, 1),
        SYS_symlinkat => Name::in_dir_at(call, 1),
        _ => Name::in_dir_at(call, 0),
    };
    if execute(world, call)? == 0
        && let Some(name) = name
    {
        modify_directory(world, &name);
        if let Some(file) = name.file(world, false) {
            world.inodes.create(Inode::of(&file), world.time_of_day(call.tid));
        }
    }
    Ok(Action::Done)
}

pub(super) fn remove(world: &mut World, call: &mut Call) -> Outcome {
    let name =
        if call.number == SYS_unlinkat { Name::in_dir_at(call, 0) } else { Name::at(call, 0) };
    if execute(world, call)? == 0
        && let Some(name) = name
    {
        modify_directory(world, &name);
    }
    Ok(Action::Done)
}

pub(super) fn rename(world: &mut World, call: &mut Call) -> Outcome {
    let names = if call.number == SYS_rename {
        Name::at(call, 0).zip(Name::at(call, 1))
    } else {
        Name::in_dir_at(call, 0).zip(Name::in_dir_at(call, 2))
    };
    if execute(world, call)? == 0
        && let Some((old, new)) = names
    {
        if (old.dir, old.path.parent()) != (new.dir, new.path.parent()) {
            modify_directory(world, &old);
        }
        change_name(world, &new);
    }
    Ok(Action::Done)
}

pub(super) fn link(world: &mut World, call: &mut Call) -> Outcome {
    let name = if call.number == SYS_link { Name::at(call, 1) } else { Name::in_dir_at(call, 2) };
    if execute(world, call)? == 0
        && let Some(name) = name
    {
        change_name(world, &name);
    }
    Ok(Action::Done)
}

/// What a call does to one time of a file.
#[derive(Clone, Copy)]
enum NewTime {
    Now,
    Unchanged,
    /// The kernel has the time that the program gave.
    Given,
}

/// `utimensat` and its predecessors.
pub(super) fn set_times(world: &mut World, call: &mut Call) -> Outcome {
    let (dir, path, times): (Fd, Address, Address) = match call.number {
        SYS_utime | SYS_utimes => (AT_FDCWD, call.raw[0], call.raw[1]),
        _ => call.arguments(),
    };
    let is_utimensat = call.number == SYS_utimensat;
    let follows_link = !is_utimensat || call.raw[3] as i32 & AT_SYMLINK_NOFOLLOW == 0;
    let name = match path {
        NULL => Some(Name { tid: call.tid, dir, path: PathBuf::new() }),
        _ => Name::read(call, dir, path),
    };
    let new_time = |nanoseconds: u64| match nanoseconds as i64 {
        UTIME_NOW => NewTime::Now,
        UTIME_OMIT => NewTime::Unchanged,
        _ => NewTime::Given,
    };
    let [accessed, modified] = match times {
        NULL => [NewTime::Now; 2],
        _ if is_utimensat => {
            let [_, accessed_ns, _, modified_ns] = call.read_words(times).ok_or(EFAULT)?;
            [new_time(accessed_ns), new_time(modified_ns)]
        }
        _ => [NewTime::Given; 2],
    };

    if execute(world, call)? == 0
        && let Some(file) = name.and_then(|name| name.file(world, follows_link))
    {
        let now = world.time_of_day(call.tid);
        let real = real_times(&file);
        let apply = |new: NewTime, time: &mut i128, given: i128| match new {
            NewTime::Now => *time = now.into(),
            NewTime::Unchanged => {}
            NewTime::Given => *time = given,
        };
        world.inodes.change(Inode::of(&file), real, now);
        world.inodes.update(Inode::of(&file), |times| {
            apply(accessed, &mut times.accessed, real.accessed);
            apply(modified, &mut times.modified, real.modified);
        });
    }
    Ok(Action::Done)
}

pub(super) fn mount(world: &mut World, call: &mut Call) -> Outcome {
    const OF_EXISTING: u64 =
        MS_BIND | MS_REMOUNT | MS_MOVE | MS_PRIVATE | MS_SHARED | MS_SLAVE | MS_UNBINDABLE;
    let (_, _, _, flags): (Address, Address, Address, u64) = call.arguments();
    let pid = world.threads[&call.tid].pid;
    world.processes.get_mut(&pid).expect("a thread has a process").has_mounted = true;
    if flags & OF_EXISTING != 0 {
        return Ok(Action::Pass);
    }
    if execute(world, call)? == 0
        && let Some((device, file_system)) = procfs::latest_mount(call.tid)
    {
        world.inodes.mount(device, file_system == "fuse");
    }
    Ok(Action::Done)
}
