//! Sleeps and yields, in virtual time.

use libc::{CLOCK_MONOTONIC, CLOCK_THREAD_CPUTIME_ID, EINTR, TIMER_ABSTIME};

use super::machine::{is_clock, is_time_of_day};
use super::{Action, Outcome, time_left, time_until};
use crate::clock::{CALL_NS, Deadline, MILLISECOND};
use crate::world::{Address, Call, Progress, State, TimeFormat, World};

pub(super) fn nanosleep(world: &mut World, call: &mut Call) -> Outcome {
    let (time, left): (Address, Address) = call.arguments();
    sleep(world, call, (CLOCK_MONOTONIC, 0, time, left))
}

pub(super) fn clock_nanosleep(world: &mut World, call: &mut Call) -> Outcome {
    sleep(world, call, call.arguments())
}

fn sleep(world: &mut World, call: &mut Call, arguments: (i32, i32, Address, Address)) -> Outcome {
    let (clock_id, flags, time, left) = arguments;
    if !is_clock(clock_id) || clock_id == CLOCK_THREAD_CPUTIME_ID {
        // The kernel refuses it at once.
        return Ok(Action::Pass);
    }
    let is_absolute = flags & TIMER_ABSTIME != 0;
    let read = |call: &Call| call.read_time(time, TimeFormat::Timespec);
    let left_ns = if is_absolute {
        let is_time_of_day = is_time_of_day(clock_id);
        time_until(world, call, |call| Ok(Deadline { time: read(call)?, is_time_of_day }))?
    } else {
        time_left(world, call, read)?
    };

    if left_ns == 0 {
        return Ok(Action::Reply(0));
    }
    if !world.is_interrupted(call.tid, None) {
        return Ok(Action::Wait(State::Asleep));
    }
    if !is_absolute {
        call.write_optional(left, &TimeFormat::Timespec.words(left_ns));
    }
    Err(EINTR.into())
}

/// A thread that yields again and again waits for something, so it sleeps ever longer.
pub(super) fn sched_yield(world: &mut World, call: &mut Call) -> Outcome {
    if call.progress == Progress::Delayed {
        return Ok(Action::Reply(0));
    }
    call.progress = Progress::Delayed;
    let thread = world.thread_mut(call.tid);
    thread.yields += 1;
    let time_ns = (CALL_NS << thread.yields.min(10)).min(MILLISECOND);
    Ok(Action::Stall(world.now + time_ns))
}
