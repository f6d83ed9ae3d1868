//! Locks of files, and semaphores of System V. Their release is not traced, so a waiting thread tries again
//! and again.

#![expect(non_upper_case_globals, reason = "the names of libc")]

use libc::*;

use super::{Action, Call, finish};
use crate::clock::{MILLISECOND, NEVER};
use crate::vdso::NO_TIME;
use crate::world::World;

/// The pause after the first attempt doubles up to this often.
const DOUBLINGS_MAX: usize = 5;

impl World {
    pub(super) fn lock(&mut self, call: &mut Call) -> Action {
        let [first, second, third, time, ..] = call.arguments;
        let (number, arguments) = match call.number {
            SYS_flock if second as i32 & LOCK_NB != 0 => return Action::Pass,
            SYS_flock => (SYS_flock, [first, second | LOCK_NB as u64, 0, 0, 0, 0]),
            // The command that does not wait has the number before.
            SYS_fcntl => (SYS_fcntl, [first, second - 1, third, 0, 0, 0]),
            _ => (SYS_semtimedop, [first, second, third, NO_TIME, 0, 0]),
        };
        if self.is_interrupted(call.tid, None) {
            return Action::Pass;
        }
        let is_timed = call.number == SYS_semtimedop;
        let is_over =
            self.has_timed_out(call, |call| if is_timed { call.duration(time, 1) } else { NEVER });
        // The flags of the first operation follow its semaphore and its amount.
        let is_impatient =
            number == SYS_semtimedop && call.bytes(second, 6)[5] & (IPC_NOWAIT >> 8) as u8 != 0;
        match self.attempt(call, number, arguments) {
            Some(result) if result == -i64::from(EAGAIN) && !is_over && !is_impatient => {
                call.progress = (call.progress + 1).min(DOUBLINGS_MAX + 1);
                self.retry(call, Action::Stall(self.now + (MILLISECOND << (call.progress - 1))))
            }
            result => finish(call, result),
        }
    }
}
