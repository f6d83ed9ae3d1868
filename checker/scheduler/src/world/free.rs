//! The free threads of the guest, which run beside the scheduled ones: see
//! [`free_next_thread`](crate::guest::free_next_thread).

use super::{Address, Call, FutexWake, State, Thread, World};
use crate::guest::Request;
use crate::procfs;
use crate::sys::Tid;

impl World {
    /// Waits until all free threads wait inside the kernel.
    pub(crate) fn await_free_threads(&mut self) {
        let is_busy = |(tid, thread): (&Tid, &Thread)| {
            matches!(thread.state, State::Free)
                && procfs::activity(*tid).is_none_or(|(state, _)| state != 'S')
        };
        while self.threads.iter().any(is_busy) {
            self.let_others_run();
        }
    }

    /// Gives the processor to free threads and to the kernel for a moment.
    pub(crate) fn let_others_run(&mut self) {
        std::thread::yield_now();
        self.take_changes();
        self.watch_input();
    }

    /// Prepares the call of a free thread, which the kernel then executes.
    pub(super) fn prepare_free_call(&mut self, call: &Call) {
        match call.number {
            libc::SYS_prctl => {
                let (_, request, time_ns): (u64, u64, u64) = call.arguments();
                match Request::with_number(request) {
                    Some(Request::Suspend) => self.suspend_running(time_ns),
                    Some(Request::Capture) => self.capture_from_guest(call),
                    Some(Request::EndSoon) => self.real_time.start_ending(),
                    _ => {}
                }
            }
            libc::SYS_futex => {
                let (address, operation): (Address, i32) = call.arguments();
                if operation & libc::FUTEX_CMD_MASK == libc::FUTEX_WAKE {
                    let is_shared = operation & libc::FUTEX_PRIVATE_FLAG == 0;
                    let all =
                        FutexWake { address, is_shared, bits: u32::MAX, count_max: usize::MAX };
                    self.wake_futex(call.tid, all);
                }
            }
            _ => self.forget_closed(call),
        }
    }

    /// Drops the copies of the descriptors that a call is about to close.
    pub(crate) fn forget_closed(&self, call: &Call) {
        let (first, second): (u32, u32) = call.arguments();
        let closed = match call.number {
            libc::SYS_close => first..=first,
            libc::SYS_close_range => first..=second,
            libc::SYS_dup2 | libc::SYS_dup3 => second..=second,
            _ => return,
        };
        self.process_of(call.tid).descriptors.forget(closed);
    }
}
