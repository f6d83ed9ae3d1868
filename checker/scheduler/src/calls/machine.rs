//! The machine that programs see: one processor, a fixed memory, and clocks and randomness of the scheduler.

#![expect(non_upper_case_globals, reason = "the names of libc")]

use libc::*;

use super::{Action, CALL_NS, Call, fail, split};
use crate::clock::SECOND;
use crate::procfs::MEMORY_KB;
use crate::sys;
use crate::world::World;

pub(super) fn is_time_of_day(clock: i32) -> bool {
    matches!(clock, CLOCK_REALTIME | CLOCK_REALTIME_COARSE | CLOCK_REALTIME_ALARM | CLOCK_TAI)
}

impl World {
    pub(super) fn machine(&mut self, call: &Call) -> Action {
        let ([first, second, third, ..], clock) = (call.arguments, self.clock_of(call.tid));
        let (uptime, date) = (clock.monotonic(self.now), clock.read(self.now, true));
        match call.number {
            SYS_clock_gettime => {
                let time = match first as i32 {
                    CLOCK_THREAD_CPUTIME_ID => self.threads[&call.tid].calls * CALL_NS,
                    CLOCK_PROCESS_CPUTIME_ID | ..0 => self.now / 100,
                    id => clock.read(self.now, is_time_of_day(id)),
                };
                call.put(second, &split(time, 1));
            }
            SYS_gettimeofday => call.put(first, &split(date, 1_000)),
            SYS_time => {
                call.put(first, &[date / SECOND]);
                return Action::Reply((date / SECOND) as i64);
            }
            SYS_times => {
                call.put(first, &[0; 4]);
                return Action::Reply((uptime / (SECOND / 100)) as i64);
            }
            SYS_getrusage => call.put(second, &[0; 18]),
            SYS_sysinfo => {
                let total = MEMORY_KB << 10;
                call.put(
                    first,
                    &[uptime / SECOND, 0, 0, 0, total, total / 2, 0, 0, 0, 0, 1, 0, 0, 1],
                );
            }
            SYS_getrandom => {
                let mut bytes = vec![0; second.min(1 << 20) as usize];
                self.entropy.fill(&mut bytes);
                let is_written = bytes.is_empty() || sys::write(call.tid, first, &bytes);
                return if is_written { Action::Reply(bytes.len() as i64) } else { fail(EFAULT) };
            }
            SYS_getcpu => {
                for address in [first, second] {
                    sys::write(call.tid, address, &[0; 4]);
                }
            }
            SYS_sched_getaffinity => {
                call.put(third, &[1]);
                return Action::Reply(8);
            }
            SYS_sched_setaffinity => {}
            SYS_io_uring_setup | SYS_io_setup => {
                let name =
                    if call.number == SYS_io_setup { "asynchronous I/O" } else { "io_uring" };
                let why = format!(
                    "{}: a program asked for {name}, which deterministic runs lack; if it fails without, \
                     turn that off in its settings, or leave out --deterministic",
                    self.place(call.tid)
                );
                self.refusals.entry(name).or_insert(why);
                return fail(ENOSYS);
            }
            // Programs do without these.
            SYS_rseq | SYS_futex_waitv => return fail(ENOSYS),
            _ => return Action::Pass,
        }
        Action::Reply(0)
    }
}
