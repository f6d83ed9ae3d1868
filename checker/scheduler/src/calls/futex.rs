//! Futexes, on which the locks of all languages wait. The waits are the scheduler's own, because the
//! kernel has no form of them that does not block.

use libc::*;

use super::{
    Action, Outcome, WOULD_BLOCK, attempt, execute, finish, rewind, time_left, time_until,
    unmodelled,
};
use crate::clock::Deadline;
use crate::world::{
    Address, Call, FutexWait, FutexWake, NULL, Progress, State, TimeFormat, World, futex_word,
};

const ALL_BITS: u32 = u32::MAX;

struct Futex {
    address: Address,
    /// The command with its flags.
    operation: i32,
    /// The expected word of a wait, or the number of threads to wake.
    value: u32,
    /// The timeout of a wait, or the number of threads at `second_address`.
    timeout_or_count: u64,
    second_address: Address,
    /// The bits of a wait or a wake-up, or the expected word of a requeue.
    third_value: u32,
}

impl Futex {
    fn of(call: &Call) -> Futex {
        let (address, operation, value, timeout_or_count, second_address, third_value) =
            call.arguments();
        Futex { address, operation, value, timeout_or_count, second_address, third_value }
    }

    fn command(&self) -> i32 {
        self.operation & FUTEX_CMD_MASK
    }

    fn is_shared(&self) -> bool {
        self.operation & FUTEX_PRIVATE_FLAG == 0
    }

    fn wake(&self, address: Address, bits: u32, count_max: usize) -> FutexWake {
        FutexWake { address, is_shared: self.is_shared(), bits, count_max }
    }

    /// The absolute timeout of a wait.
    fn deadline(&self, call: &Call) -> Result<Deadline, i32> {
        let time = call.read_timeout(self.timeout_or_count, TimeFormat::Timespec)?;
        let is_time_of_day =
            self.operation & FUTEX_CLOCK_REALTIME != 0 || self.command() == FUTEX_LOCK_PI;
        Ok(Deadline { time, is_time_of_day })
    }
}

/// Whether this is a futex call of the guest that neither suspends nor wakes a scheduled thread. The guest shares locks
/// with its free threads, such as those of the heap, so the number of these calls depends on the machine.
pub(super) fn is_private(world: &mut World, call: &Call) -> bool {
    if call.number != SYS_futex || call.has_started || world.threads[&call.tid].pid != world.guest {
        return false;
    }
    let futex = Futex::of(call);
    match futex.command() {
        // A wait for a lock has no timeout, and an idle free thread holds no lock.
        FUTEX_WAIT | FUTEX_WAIT_BITSET if futex.timeout_or_count == NULL => {
            world.await_free_threads();
            futex_word(call.tid, futex.address) != Some(futex.value)
        }
        FUTEX_WAKE => !world.has_futex_waiter(world.guest, futex.address),
        _ => false,
    }
}

pub(super) fn futex(world: &mut World, call: &mut Call) -> Outcome {
    let futex = Futex::of(call);
    let has_no_bits =
        matches!(futex.command(), FUTEX_WAIT_BITSET | FUTEX_WAKE_BITSET) && futex.third_value == 0;
    if !futex.address.is_multiple_of(4) || has_no_bits {
        return Err(EINVAL.into());
    }
    match futex.command() {
        FUTEX_WAIT => wait(world, call, &futex, ALL_BITS),
        FUTEX_WAIT_BITSET => wait(world, call, &futex, futex.third_value),
        FUTEX_WAKE => wake(world, call, &futex, ALL_BITS),
        FUTEX_WAKE_BITSET => wake(world, call, &futex, futex.third_value),
        FUTEX_REQUEUE | FUTEX_CMP_REQUEUE => requeue(world, call, &futex),
        FUTEX_WAKE_OP => change_and_wake(world, call, &futex),
        FUTEX_LOCK_PI | FUTEX_LOCK_PI2 => lock_with_priority(world, call, &futex),
        FUTEX_WAIT_REQUEUE_PI | FUTEX_CMP_REQUEUE_PI => {
            Ok(unmodelled(world, call, "a condition variable with priority inheritance"))
        }
        _ => Ok(Action::Pass),
    }
}

fn wait(world: &mut World, call: &mut Call, futex: &Futex, bits: u32) -> Outcome {
    if call.progress == Progress::Woken {
        return Ok(Action::Reply(0));
    }
    let left_ns = if futex.command() == FUTEX_WAIT {
        time_left(world, call, |call| {
            call.read_timeout(futex.timeout_or_count, TimeFormat::Timespec)
        })?
    } else {
        time_until(world, call, |call| futex.deadline(call))?
    };
    if futex_word(call.tid, futex.address).ok_or(EFAULT)? != futex.value {
        return Err(EAGAIN.into());
    }
    if left_ns == 0 {
        return Err(ETIMEDOUT.into());
    }
    if world.is_interrupted(call.tid, None) {
        // Linux restarts only a wait without a timeout.
        return if futex.timeout_or_count == NULL { Ok(Action::Pass) } else { Err(EINTR.into()) };
    }
    Ok(Action::Wait(State::Futex(FutexWait {
        address: futex.address,
        expected: futex.value,
        is_shared: futex.is_shared(),
        bits,
        order: world.calls,
    })))
}

fn wake(world: &mut World, call: &Call, futex: &Futex, bits: u32) -> Outcome {
    let count =
        world.wake_futex(call.tid, futex.wake(futex.address, bits, futex.value.max(1) as usize));
    // A free thread of the guest waits inside the kernel.
    let has_free_threads = world.threads[&call.tid].pid == world.guest;
    Ok(if has_free_threads { Action::Pass } else { Action::Reply(count) })
}

/// Wakes the threads that Linux would move to the second address, too.
fn requeue(world: &mut World, call: &Call, futex: &Futex) -> Outcome {
    if futex.command() == FUTEX_CMP_REQUEUE
        && futex_word(call.tid, futex.address).ok_or(EFAULT)? != futex.third_value
    {
        return Err(EAGAIN.into());
    }
    let count_max = futex.value as usize + futex.timeout_or_count as u32 as usize;
    Ok(Action::Reply(world.wake_futex(call.tid, futex.wake(futex.address, ALL_BITS, count_max))))
}

/// The kernel changes the second word. Its threads are woken whatever the comparison of the call says.
fn change_and_wake(world: &mut World, call: &Call, futex: &Futex) -> Outcome {
    let mut result = execute(world, call)?;
    if result >= 0 {
        for (address, count) in
            [(futex.address, futex.value), (futex.second_address, futex.timeout_or_count as u32)]
        {
            result +=
                world.wake_futex(call.tid, futex.wake(address, ALL_BITS, count.max(1) as usize));
        }
    }
    finish(call, result)
}

/// The kernel owns such a lock, and does not announce its release.
fn lock_with_priority(world: &mut World, call: &mut Call, futex: &Futex) -> Outcome {
    let left_ns = time_until(world, call, |call| futex.deadline(call))?;
    let try_lock = FUTEX_TRYLOCK_PI | futex.operation & FUTEX_PRIVATE_FLAG;
    let result = attempt(world, call, SYS_futex, [futex.address, try_lock as u64, 0, 0, 0, 0])?;
    if result != WOULD_BLOCK {
        return finish(call, result);
    }
    if left_ns == 0 {
        return finish(call, super::error(ETIMEDOUT));
    }
    if world.is_interrupted(call.tid, None) {
        // With this result, the kernel runs the handler of the signal, and then restarts the call.
        const RESTART_ALWAYS: i32 = 513;
        return finish(call, super::error(RESTART_ALWAYS));
    }
    rewind(world, call)?;
    Ok(Action::Retry)
}
