//! The machine that programs see: one processor, a fixed memory, and clocks and randomness of the scheduler.

use libc::*;

use super::{Action, Outcome};
use crate::clock::{CALL_NS, SECOND};
use crate::procfs::MEMORY_KB;
use crate::world::{Address, Call, NULL, TimeFormat, Topic, World};

/// The most bytes that `getrandom` returns at once.
const RANDOM_BYTES_MAX: usize = 32 << 20;

/// A negative id stands for the processor time of another process or thread.
pub(super) fn is_clock(id: i32) -> bool {
    id <= CLOCK_BOOTTIME_ALARM || id == CLOCK_TAI
}

pub(super) fn is_time_of_day(id: i32) -> bool {
    matches!(id, CLOCK_REALTIME | CLOCK_REALTIME_COARSE | CLOCK_REALTIME_ALARM | CLOCK_TAI)
}

pub(super) fn counts_work(id: i32) -> bool {
    matches!(id, ..0 | CLOCK_PROCESS_CPUTIME_ID | CLOCK_THREAD_CPUTIME_ID)
}

/// Ends a call that has tried to write its result.
fn reply(is_written: bool, result: i64) -> Outcome {
    if is_written { Ok(Action::Reply(result)) } else { Err(EFAULT.into()) }
}

pub(super) fn clock_gettime(world: &mut World, call: &mut Call) -> Outcome {
    let (id, result): (i32, Address) = call.arguments();
    let time_ns = match id {
        _ if !is_clock(id) => return Err(EINVAL.into()),
        CLOCK_THREAD_CPUTIME_ID => world.threads[&call.tid].calls * CALL_NS,
        // Each process seems to use 1 % of a processor.
        _ if counts_work(id) => world.now / 100,
        _ => world.clock_of(call.tid).read(world.now, is_time_of_day(id)),
    };
    reply(call.write_words(result, &TimeFormat::Timespec.words(time_ns)), 0)
}

pub(super) fn gettimeofday(world: &mut World, call: &mut Call) -> Outcome {
    let (time, zone): (Address, Address) = call.arguments();
    let words = TimeFormat::Timeval.words(world.time_of_day(call.tid));
    reply(call.write_optional(time, &words) && call.write_optional(zone, &[0]), 0)
}

pub(super) fn time(world: &mut World, call: &mut Call) -> Outcome {
    let (result,): (Address,) = call.arguments();
    let seconds = world.time_of_day(call.tid) / SECOND;
    reply(call.write_optional(result, &[seconds]), seconds as i64)
}

/// `adjtimex` and `clock_adjtime`. The clock seems to be synchronised without an error.
pub(super) fn adjtimex(world: &mut World, call: &mut Call) -> Outcome {
    /// Positions among the words of a `struct timex`.
    const TIME: usize = 9;
    const TICK: usize = 11;
    let (clock_id, address): (i32, Address) =
        if call.number == SYS_adjtimex { (CLOCK_REALTIME, call.raw[0]) } else { call.arguments() };
    let modes = call.read_int(address).ok_or(EFAULT)? as u32;
    if clock_id != CLOCK_REALTIME || ![0, ADJ_OFFSET_SS_READ].contains(&modes) {
        // No node has the right to change the clock.
        return Ok(Action::Pass);
    }
    let mut words = [0; size_of::<timex>() / 8];
    words[TIME..TIME + 2].copy_from_slice(&TimeFormat::Timeval.words(world.time_of_day(call.tid)));
    words[TICK] = 10_000;
    reply(call.write_words(address, &words), TIME_OK.into())
}

pub(super) fn times(world: &mut World, call: &mut Call) -> Outcome {
    const TICK_NS: u64 = SECOND / 100;
    let (result,): (Address,) = call.arguments();
    let ticks = world.clock_of(call.tid).monotonic(world.now) / TICK_NS;
    reply(call.write_optional(result, &[0; size_of::<tms>() / 8]), ticks as i64)
}

pub(super) fn getrusage(_: &mut World, call: &mut Call) -> Outcome {
    let (who, result): (i32, Address) = call.arguments();
    if ![RUSAGE_SELF, RUSAGE_CHILDREN, RUSAGE_THREAD].contains(&who) {
        return Err(EINVAL.into());
    }
    reply(call.write_words(result, &[0; size_of::<rusage>() / 8]), 0)
}

pub(super) fn sysinfo(world: &mut World, call: &mut Call) -> Outcome {
    let (result,): (Address,) = call.arguments();
    let uptime_s = world.clock_of(call.tid).monotonic(world.now) / SECOND;
    let total_bytes = MEMORY_KB << 10;
    // The last values are one process, and a unit of one byte.
    let words = [uptime_s, 0, 0, 0, total_bytes, total_bytes / 2, 0, 0, 0, 0, 1, 0, 0, 1];
    reply(call.write_words(result, &words), 0)
}

pub(super) fn getrandom(world: &mut World, call: &mut Call) -> Outcome {
    let (buffer, size_bytes): (Address, usize) = call.arguments();
    let mut bytes = vec![0; size_bytes.min(RANDOM_BYTES_MAX)];
    world.entropy.fill(&mut bytes);
    reply(call.write_bytes(buffer, &bytes), bytes.len() as i64)
}

pub(super) fn getcpu(_: &mut World, call: &mut Call) -> Outcome {
    let (processor, node): (Address, Address) = call.arguments();
    let write_zero = |address| address == NULL || call.write_bytes(address, &[0; 4]);
    reply(write_zero(processor) && write_zero(node), 0)
}

pub(super) fn sched_getaffinity(_: &mut World, call: &mut Call) -> Outcome {
    let (_, size_bytes, mask): (i32, u32, Address) = call.arguments();
    if size_bytes == 0 || !size_bytes.is_multiple_of(8) {
        return Err(EINVAL.into());
    }
    reply(call.write_words(mask, &[1]), 8)
}

pub(super) fn sched_setaffinity(_: &mut World, _: &mut Call) -> Outcome {
    Ok(Action::Reply(0))
}

/// A call that old kernels lack, and without which programs do.
pub(super) fn missing(_: &mut World, _: &mut Call) -> Outcome {
    Err(ENOSYS.into())
}

pub(super) fn io_uring_setup(world: &mut World, call: &mut Call) -> Outcome {
    let why = "a program asked for io_uring, which deterministic runs lack; if it fails without, \
               turn that off in its settings, or leave out --deterministic";
    world.add_refusal(Topic::Call(call.number), call.tid, why);
    Err(ENOSYS.into())
}
