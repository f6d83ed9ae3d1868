//! Locks of files, and the semaphores and queues of System V. No event announces their changes, so a
//! waiting thread tries again and again.

use libc::*;

use super::{
    Abort, Action, Outcome, WOULD_BLOCK, attempt, error, finish, rewind, signals, time_left,
};
use crate::sys::Tid;
use crate::vdso::NO_TIME;
use crate::world::{Address, Call, Fd, NULL, Progress, TimeFormat, World};

/// `libc` lacks this command of `fcntl`.
const F_SETOWN_EX: i32 = 15;

/// The commands of `fcntl` at which a thread stops.
pub(super) const FCNTL_COMMANDS: &[i32] = &[F_SETLKW, F_OFD_SETLKW, F_SETOWN, F_SETOWN_EX];

/// The position of `l_pid` in a `struct flock`.
const HOLDER_OFFSET: u64 = 24;

/// Attempts a call, and tries again later if it returns `busy`.
fn retry_while_busy(world: &mut World, call: &Call, arguments: [u64; 6], busy: i64) -> Outcome {
    if world.is_interrupted(call.tid, None) {
        return Ok(Action::Pass);
    }
    let result = attempt(world, call, call.number, arguments)?;
    if result != busy {
        return finish(call, result);
    }
    rewind(world, call)?;
    Ok(Action::Retry)
}

pub(super) fn flock(world: &mut World, call: &mut Call) -> Outcome {
    let (_, operation): (Fd, i32) = call.arguments();
    if operation & LOCK_NB != 0 {
        return Ok(Action::Pass);
    }
    retry_while_busy(world, call, call.with(1, (operation | LOCK_NB) as u64), WOULD_BLOCK)
}

pub(super) fn fcntl(world: &mut World, call: &mut Call) -> Outcome {
    let (_, command): (Fd, i32) = call.arguments();
    match command {
        F_OFD_SETLKW => {
            retry_while_busy(world, call, call.with(1, F_OFD_SETLK as u64), WOULD_BLOCK)
        }
        F_SETLKW => lock_record(world, call),
        _ => signals::set_owner(world, call),
    }
}

/// As Linux does, refuses a lock that would close a cycle of waiting processes.
fn lock_record(world: &mut World, call: &mut Call) -> Outcome {
    let action = retry_while_busy(world, call, call.with(1, F_SETLK as u64), WOULD_BLOCK)?;
    if !matches!(action, Action::Retry) {
        return Ok(action);
    }
    let holder = holder(world, call)?;
    call.progress = holder.map_or(Progress::None, Progress::BlockedBy);
    let mut chain = std::iter::successors(holder, |pid| awaited_holder(world, *pid));
    let own = world.threads[&call.tid].pid;
    if chain.by_ref().take(world.processes.len()).any(|pid| pid == own) {
        return Err(EDEADLK.into());
    }
    Ok(Action::Retry)
}

/// Asks the kernel which process holds the lock that a call wants.
fn holder(world: &mut World, call: &Call) -> Result<Option<Tid>, Abort> {
    let (_, _, address): (Fd, i32, Address) = call.arguments();
    let request = call.read_bytes(address, size_of::<flock>()).ok_or(EFAULT)?;
    let result = attempt(world, call, SYS_fcntl, call.with(1, F_GETLK as u64))?;
    let id = if result == 0 { call.read_int(address + HOLDER_OFFSET) } else { None };
    call.write_bytes(address, &request);
    rewind(world, call)?;
    Ok(id.and_then(|id| world.thread_with_id(call.tid, id)))
}

/// The process for whose record lock `pid` waits.
fn awaited_holder(world: &World, pid: Tid) -> Option<Tid> {
    let mut threads = world.threads.values().filter(|thread| thread.pid == pid);
    threads.find_map(|thread| match thread.call.as_ref()?.progress {
        Progress::BlockedBy(holder) => Some(holder),
        _ => None,
    })
}

/// `semop` and `semtimedop`.
pub(super) fn semop(world: &mut World, call: &mut Call) -> Outcome {
    let (id, operations, count, timeout): (u64, Address, u32, Address) = call.arguments();
    let timeout = if call.number == SYS_semtimedop { timeout } else { NULL };
    let left_ns = time_left(world, call, |call| call.read_timeout(timeout, TimeFormat::Timespec))?;
    if world.is_interrupted(call.tid, None) {
        return Ok(Action::Pass);
    }
    let result =
        attempt(world, call, SYS_semtimedop, [id, operations, count.into(), NO_TIME, 0, 0])?;
    if result != WOULD_BLOCK || left_ns == 0 || has_impatient_operation(call, operations, count) {
        return finish(call, result);
    }
    rewind(world, call)?;
    Ok(Action::Retry)
}

/// Whether one of the `struct sembuf` at `operations` has the flag `IPC_NOWAIT`.
fn has_impatient_operation(call: &Call, operations: Address, count: u32) -> bool {
    let bytes =
        call.read_bytes(operations, size_of::<sembuf>() * count as usize).unwrap_or_default();
    let operations = bytes.as_chunks::<{ size_of::<sembuf>() }>().0;
    operations
        .iter()
        .any(|[.., low, high]| i32::from(u16::from_le_bytes([*low, *high])) & IPC_NOWAIT != 0)
}

pub(super) fn msgsnd(world: &mut World, call: &mut Call) -> Outcome {
    use_queue(world, call, 3, WOULD_BLOCK)
}

pub(super) fn msgrcv(world: &mut World, call: &mut Call) -> Outcome {
    use_queue(world, call, 4, error(ENOMSG))
}

fn use_queue(world: &mut World, call: &Call, flags_position: usize, busy: i64) -> Outcome {
    let flags = call.raw[flags_position] as i32;
    if flags & IPC_NOWAIT != 0 {
        return Ok(Action::Pass);
    }
    retry_while_busy(world, call, call.with(flags_position, (flags | IPC_NOWAIT) as u64), busy)
}
