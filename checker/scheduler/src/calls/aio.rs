//! Linux AIO. The kernel would complete requests at any real time, so `io_submit` returns only when
//! they are complete.

use libc::EINVAL;

use super::{Action, Outcome, attempt, execute, files, finish, time_left, unmodelled};
use crate::vdso::NO_TIME;
use crate::world::{Address, Call, Fd, State, TimeFormat, World};

/// The commands of a `struct iocb`.
const WRITE: u16 = 1;
const POLL: u16 = 5;
const WRITE_VECTOR: u16 = 8;

/// The number of events in the ring of a context, whose id is the address of that ring. `None` for
/// another address.
fn completed_events(call: &Call, context: Address) -> Option<u64> {
    const MAGIC: u32 = 0xa10a_10a1;
    let [id_and_size, head_and_tail, magic] = call.read_words(context)?;
    let size = id_and_size >> 32;
    let head = head_and_tail & 0xffff_ffff;
    let tail = head_and_tail >> 32;
    (magic as u32 == MAGIC && head < size).then(|| (tail + size - head) % size)
}

pub(super) fn io_submit(world: &mut World, call: &mut Call) -> Outcome {
    let (context, _, requests): (Address, i64, Address) = call.arguments();
    let mut expected = completed_events(call, context).ok_or(EINVAL)?;
    let submitted = execute(world, call)?;

    for index in 0..submitted.max(0) as u64 {
        let request =
            call.read_words(requests + 8 * index).and_then(|[address]| call.read_words(address));
        let Some([_, _, command_and_fd]) = request else { continue };
        let command = command_and_fd as u16;
        if command == POLL {
            unmodelled(world, call, "a poll through Linux AIO");
            continue;
        }
        if [WRITE, WRITE_VECTOR].contains(&command) {
            files::note_change(world, call, (command_and_fd >> 32) as Fd);
        }
        expected += 1;
    }
    while completed_events(call, context).is_some_and(|count| count < expected)
        && !world.real_time.is_kill_due
    {
        world.let_others_run();
    }
    wake_waiters(world, call);
    Ok(Action::Done)
}

/// A thread that waits for events of this context gets `EINVAL`.
pub(super) fn io_destroy(world: &mut World, call: &mut Call) -> Outcome {
    execute(world, call)?;
    wake_waiters(world, call);
    Ok(Action::Done)
}

/// Lets the threads of the caller's process look at their contexts again.
fn wake_waiters(world: &mut World, call: &Call) {
    let Some(pid) = world.threads.get(&call.tid).map(|thread| thread.pid) else { return };
    for thread in world.threads.values_mut().filter(|thread| thread.pid == pid) {
        if matches!(thread.state, State::Completions) {
            thread.wake();
        }
    }
}

pub(super) fn io_getevents(world: &mut World, call: &mut Call) -> Outcome {
    let (context, least, most, _, timeout): (Address, i64, i64, Address, Address) =
        call.arguments();
    let left_ns = time_left(world, call, |call| call.read_timeout(timeout, TimeFormat::Timespec))?;
    let completed = completed_events(call, context).ok_or(EINVAL)?;
    if least > most || completed as i64 >= least || left_ns == 0 {
        return finish(call, attempt(world, call, call.number, call.with(4, NO_TIME))?);
    }
    if world.is_interrupted(call.tid, None) {
        return Ok(Action::Pass);
    }
    Ok(Action::Wait(State::Completions))
}
