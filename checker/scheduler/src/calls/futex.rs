//! Futexes, on which the locks of all languages wait. Their users allow for wake-ups without a reason.

use libc::*;

use super::{Action, Call, fail, finish};
use crate::clock::{Deadline, MILLISECOND};
use crate::sys::{self, Tid};
use crate::world::{State, Thread, World};

/// The progress of a wait that has been woken.
const WOKEN: usize = 1;

fn word(tid: Tid, address: u64) -> Option<u32> {
    let mut bytes = [0; 4];
    sys::read(tid, address, &mut bytes).then_some(u32::from_le_bytes(bytes))
}

fn wake(thread: &mut Thread) {
    thread.call.iter_mut().for_each(|call| call.progress = WOKEN);
    thread.wake();
}

impl World {
    pub(super) fn futex(&mut self, call: &mut Call) -> Action {
        let [address, operation, value, _, second, bits] = call.arguments;
        match operation as i32 & FUTEX_CMD_MASK {
            FUTEX_WAIT => self.wait_on_futex(call, u32::MAX),
            FUTEX_WAIT_BITSET => self.wait_on_futex(call, bits as u32),
            FUTEX_WAKE | FUTEX_WAKE_BITSET => {
                let count = self.wake_futex(call, address, value as u32);
                // A free thread waits inside the kernel.
                if self.threads[&call.tid].pid == self.guest {
                    Action::Pass
                } else {
                    Action::Reply(count)
                }
            }
            FUTEX_REQUEUE | FUTEX_CMP_REQUEUE => {
                Action::Reply(self.wake_futex(call, address, u32::MAX))
            }
            FUTEX_WAKE_OP => {
                self.wake_futex(call, address, u32::MAX);
                self.wake_futex(call, second, u32::MAX);
                Action::Pass
            }
            FUTEX_LOCK_PI => {
                let operation = (FUTEX_TRYLOCK_PI | operation as i32 & FUTEX_PRIVATE_FLAG) as u64;
                match self.attempt(call, SYS_futex, [address, operation, 0, 0, 0, 0]) {
                    Some(result) if result == -i64::from(EAGAIN) => {
                        self.retry(call, Action::Stall(self.now + MILLISECOND))
                    }
                    result => finish(call, result),
                }
            }
            _ => Action::Pass,
        }
    }

    fn wait_on_futex(&mut self, call: &mut Call, bits: u32) -> Action {
        let [address, operation, expected, time, ..] = call.arguments;
        let (operation, expected) = (operation as i32, expected as u32);
        if call.progress == WOKEN {
            return Action::Reply(0);
        }
        if word(call.tid, address) != Some(expected) {
            return fail(EAGAIN);
        }
        let is_over = if operation & FUTEX_CMD_MASK == FUTEX_WAIT {
            self.has_timed_out(call, |call| call.duration(time, 1))
        } else {
            let is_time_of_day = operation & FUTEX_CLOCK_REALTIME != 0;
            self.has_expired(call, |call| Deadline { time: call.duration(time, 1), is_time_of_day })
        };
        if is_over {
            return fail(ETIMEDOUT);
        }
        if self.is_interrupted(call.tid, None) {
            return if time == 0 { Action::Pass } else { fail(EINTR) };
        }
        let is_shared = operation & FUTEX_PRIVATE_FLAG == 0;
        Action::Wait(State::Futex { address, expected, is_shared, bits, ticket: self.tickets })
    }

    /// Wakes at most `count` threads of the caller's process, oldest first. Returns their number.
    pub(super) fn wake_futex(&mut self, call: &Call, at: u64, count: u32) -> i64 {
        let (operation, own) = (call.arguments[1] as i32, &self.threads[&call.tid]);
        let (pid, group, is_private) = (own.pid, own.group, operation & FUTEX_PRIVATE_FLAG != 0);
        let wanted = if operation & FUTEX_CMD_MASK == FUTEX_WAKE_BITSET {
            call.arguments[5] as u32
        } else {
            u32::MAX
        };
        let mut waiting = Vec::new();
        for (tid, thread) in &mut self.threads {
            let State::Futex { address, expected, is_shared, bits, ticket } = thread.state else {
                continue;
            };
            if thread.pid == pid && address == at && bits & wanted != 0 {
                waiting.push((ticket, *tid));
            } else if !is_private && is_shared && thread.pid != pid && thread.group == group {
                // Another process may have the word at another address, or another word at this one.
                if address == at || word(*tid, address) != Some(expected) {
                    wake(thread);
                }
            }
        }
        waiting.sort_unstable();
        waiting.truncate(count.max(1) as usize);
        for (_, tid) in &waiting {
            wake(self.thread_mut(*tid));
        }
        waiting.len() as i64
    }

    /// Wakes the threads whose words the kernel may have changed.
    pub fn wake_changed_futexes(&mut self) {
        for (tid, thread) in &mut self.threads {
            if let State::Futex { address, expected, is_shared: true, .. } = thread.state
                && word(*tid, address).is_some_and(|word| word != expected)
            {
                wake(thread);
            }
        }
    }
}
