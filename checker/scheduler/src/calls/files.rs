//! Reads, writes and syncs of files that never wait. The same calls on pipes and sockets go to [`streams`].

#![expect(non_upper_case_globals, reason = "the names of libc")]

use std::fs::File;

use libc::*;
use rustix::fs::{SeekFrom, seek};

use super::{Action, Outcome, buffers, execute, streams};
use crate::capture::Event;
use crate::procfs;
use crate::world::{Call, Descriptor, Fd, Inode, Progress, Topic, World};

/// The most random bytes for one call.
const RANDOM_BYTES_MAX: u64 = 32 << 20;

/// The most bytes of one write that a capture gets.
const CAPTURED_BYTES_MAX: usize = 16 << 20;

/// The position in the file that a call names; `None` if it uses the file's own.
fn position(call: &Call) -> Option<u64> {
    let (_, _, _, position): (Fd, u64, u64, i64) = call.arguments();
    match call.number {
        SYS_read | SYS_readv | SYS_write | SYS_writev => None,
        SYS_preadv2 | SYS_pwritev2 if position == -1 => None,
        _ => Some(position as u64),
    }
}

pub(super) fn read(world: &mut World, call: &mut Call) -> Outcome {
    match world.descriptors(call.tid).get(call.fd()) {
        Some(Descriptor::Stream(_)) if position(call).is_none() => streams::receive(world, call),
        Some(Descriptor::Random) => {
            let size_bytes = buffers::total_bytes(&buffers::of(call).ok_or(EFAULT)?);
            let mut bytes = vec![0; size_bytes.min(RANDOM_BYTES_MAX) as usize];
            world.entropy.fill(&mut bytes);
            Ok(Action::Reply(buffers::fill(call, &bytes)? as i64))
        }
        Some(Descriptor::Kernel(path)) => read_replacement(world, call, &path),
        Some(Descriptor::Disk(inode)) => {
            note_read(world, call, inode);
            Ok(Action::Pass)
        }
        _ => Ok(Action::Pass),
    }
}

/// Adds a file to the inputs of the run.
fn note_read(world: &mut World, call: &Call, inode: Inode) {
    let is_new = world.threads[&call.tid].pid != world.guest
        && !world.inodes.is_of_run(inode.device)
        && !world.inodes.read_files.contains_key(&inode);
    if is_new && let Some(path) = world.descriptors(call.tid).path(call.fd()) {
        world.inodes.read_files.insert(inode, path);
    }
}

/// Reads a file of `/proc` or `/sys`.
fn read_replacement(world: &mut World, call: &Call, path: &str) -> Outcome {
    let link = format!("/proc/{}/fd/{}", call.tid, call.fd());
    let real = || File::open(&link).and_then(std::io::read_to_string).unwrap_or_default();
    let uptime_ns = world.clock_of(call.tid).monotonic(world.now);
    let has_mounted = world.processes[&world.threads[&call.tid].pid].has_mounted;
    let text = if has_mounted && path.ends_with("/mountinfo") {
        // A program such as bubblewrap must find its own mounts.
        world.add_caveat(
            Topic::MountTable,
            call.tid,
            "it reads the mounts of the machine, which may change",
        );
        Some(procfs::renumbered_mounts(&real()))
    } else {
        procfs::replacement(path, uptime_ns, world.date_s, &mut world.entropy, real)
    };
    let Some(text) = text else { return Ok(Action::Pass) };

    let file = world.descriptors(call.tid).copy(call.fd()).map_err(|error| error.raw_os_error())?;
    let start = match position(call) {
        Some(start) => start,
        None => seek(&file, SeekFrom::Current(0)).map_err(|error| error.raw_os_error())?,
    };
    let count = buffers::fill(call, text.as_bytes().get(start as usize..).unwrap_or_default())?;
    if position(call).is_none() {
        seek(&file, SeekFrom::Start(start + count as u64)).map_err(|error| error.raw_os_error())?;
    }
    Ok(Action::Reply(count as i64))
}

pub(super) fn write(world: &mut World, call: &mut Call) -> Outcome {
    if position(call).is_none() && world.descriptors(call.tid).stream(call.fd()).is_some() {
        return streams::send(world, call);
    }
    let (fd, _, size): (Fd, u64, u64) = call.arguments();
    if size > 0 {
        note_change(world, call, fd);
        if let Some(file) = world.captured_file(call) {
            let bytes = buffers::written(call, CAPTURED_BYTES_MAX);
            world.capture_write(call, file, position(call), bytes);
        }
    }
    Ok(Action::Pass)
}

/// Gives the file at `fd` the present virtual time, unless it is a stream.
pub(super) fn note_change(world: &mut World, call: &Call, fd: Fd) {
    if let Some(inode) = world.descriptors(call.tid).get(fd).and_then(|file| file.stored_inode()) {
        world.inodes.modify(inode, world.time_of_day(call.tid));
        world.inodes.written.insert(inode, world.now);
    }
}

/// All calls that may close descriptors.
pub(super) fn close(world: &mut World, call: &mut Call) -> Outcome {
    world.forget_closed(call);
    Ok(Action::Pass)
}

pub(super) fn fallocate(world: &mut World, call: &mut Call) -> Outcome {
    let (fd, mode): (Fd, i32) = call.arguments();
    let is_in_memory = matches!(world.descriptors(call.tid).get(fd), Some(Descriptor::Memory(_)));
    if is_in_memory && mode == 0 && extend_by_hole(world, call).is_some() {
        note_change(world, call, fd);
        return Ok(Action::Reply(0));
    }
    if execute(world, call)? == 0 {
        note_change(world, call, fd);
    }
    Ok(Action::Done)
}

/// Programs reserve far more space than they use, and a hole takes no memory. `None` if the call does
/// not extend its file.
fn extend_by_hole(world: &World, call: &Call) -> Option<()> {
    let (fd, _, start, size_bytes): (Fd, i32, i64, i64) = call.arguments();
    let file = File::from(world.descriptors(call.tid).copy(fd).ok()?);
    let end = start.checked_add(size_bytes)? as u64;
    if start < 0 || size_bytes <= 0 || file.metadata().ok()?.len() > end {
        return None;
    }
    file.set_len(end).ok()
}

/// A sync takes virtual time, and has its effect at the end of that.
pub(super) fn sync(world: &mut World, call: &mut Call) -> Outcome {
    if call.progress != Progress::Delayed {
        call.progress = Progress::Delayed;
        return Ok(Action::Stall(world.now + world.stalls.sync()));
    }
    if matches!(call.number, SYS_fsync | SYS_fdatasync)
        && let Some(file) = world.captured_file(call)
    {
        world.capture(Event::Synced(file), Vec::new());
    }
    if matches!(call.number, SYS_sync | SYS_syncfs) && world.captures_writes_of(call) {
        world.capture(Event::SyncedAll(world.threads[&call.tid].group), Vec::new());
    }
    // `sync` would wait for all disks of the machine.
    Ok(if call.number == SYS_sync { Action::Reply(0) } else { Action::Pass })
}
