//! Serves the system calls at which threads stop. A call reaches the kernel only when it cannot wait there.
//!
//! A handler looks at the present state, and either ends the call or lets the thread wait. Whenever the thread
//! wakes, the handler runs again.

use libc::*;

use crate::clock::{Deadline, NEVER, SECOND};
use crate::filter;
use crate::sys::{self, Registers, Tid};
use crate::world::{State, Stop, World};

mod control;
mod files;
mod futex;
mod locks;
mod machine;
mod polls;
mod signals;
mod sockets;
mod timers;

pub use timers::Timer;

/// The virtual time that a call takes.
const CALL_NS: u64 = 1_000;

/// The most bytes of one call that enter the record.
const RECORDED_BYTES_MAX: usize = 16 << 10;

/// A system call that has not returned yet.
pub struct Call {
    tid: Tid,
    number: i64,
    arguments: [u64; 6],
    registers: Registers,
    is_recorded: bool,
    /// Set when the call first waits.
    pub deadline: Option<Deadline>,
    /// How far the call has got; the meaning depends on its handler.
    progress: usize,
}

/// What happens to a call.
enum Action {
    /// The kernel executes it.
    Pass,
    /// It returns this, without the kernel.
    Reply(i64),
    /// The thread waits, at most until the deadline of the call.
    Wait(State),
    /// The thread continues at this true time.
    Stall(u64),
    /// The handler has ended the call, or lost the thread.
    Done,
}

fn fail(error: i32) -> Action {
    Action::Reply(-i64::from(error))
}

impl Call {
    pub fn new(tid: Tid, it: Registers) -> Call {
        let (number, arguments) =
            (it.orig_rax as i64, [it.rdi, it.rsi, it.rdx, it.r10, it.r8, it.r9]);
        Call {
            tid,
            number,
            arguments,
            registers: it,
            is_recorded: false,
            deadline: None,
            progress: 0,
        }
    }

    /// Reads words from the memory of the thread; zeros if the address is wrong.
    fn words<const N: usize>(&self, address: u64) -> [u64; N] {
        let mut bytes = [[0; 8]; N];
        sys::read(self.tid, address, bytes.as_flattened_mut());
        bytes.map(u64::from_le_bytes)
    }

    fn bytes(&self, address: u64, count: usize) -> Vec<u8> {
        let mut bytes = vec![0; count];
        sys::read(self.tid, address, &mut bytes);
        bytes
    }

    /// Writes words, unless the address is null.
    fn put(&self, address: u64, words: &[u64]) {
        if address != 0 {
            sys::write(
                self.tid,
                address,
                &words.iter().flat_map(|it| it.to_le_bytes()).collect::<Vec<u8>>(),
            );
        }
    }

    /// Reads a `timespec`, or a `timeval` if `unit_ns` is 1,000. A null pointer means never.
    fn duration(&self, address: u64, unit_ns: u64) -> u64 {
        if address == 0 { NEVER } else { nanoseconds(self.words(address), unit_ns) }
    }

    /// Makes the call return `result` when the thread resumes.
    fn skip(&self, result: i64) {
        sys::set_registers(
            self.tid,
            &Registers { orig_rax: u64::MAX, rax: result as u64, ..self.registers },
        );
    }
}

fn nanoseconds([seconds, part]: [u64; 2], unit_ns: u64) -> u64 {
    seconds.saturating_mul(SECOND).saturating_add(part.saturating_mul(unit_ns))
}

/// The words of a `timespec`, or of a `timeval` if `unit_ns` is 1,000.
fn split(time: u64, unit_ns: u64) -> [u64; 2] {
    [time / SECOND, time % SECOND / unit_ns]
}

#[expect(non_upper_case_globals, reason = "the names of libc")]
impl World {
    /// Handles the call at which a thread has stopped, and lets it run to its next stop unless it waits.
    pub fn serve(&mut self, tid: Tid, mut call: Call) {
        let action = self.begin(&mut call).unwrap_or_else(|| self.handle(&mut call));
        match action {
            Action::Pass => drop(self.resume(tid, false)),
            Action::Reply(result) => {
                call.skip(result);
                self.resume(tid, false);
            }
            Action::Wait(state) => {
                let thread = self.thread_mut(tid);
                (thread.state, thread.call, thread.busy_calls, thread.yields) =
                    (state, Some(call), 0, 0);
                self.set_due(tid);
            }
            Action::Stall(until) => {
                self.thread_mut(tid).call = Some(call);
                self.thread_mut(tid).stall(until);
            }
            Action::Done => {}
        }
    }

    /// Records a new call, and draws whether it is stalled. Reading and closing files leave no trace: their number may
    /// depend on the machine, and they can affect others only through later calls.
    fn begin(&mut self, call: &mut Call) -> Option<Action> {
        if std::mem::replace(&mut call.is_recorded, true) {
            return None;
        }
        if let Some(action) = self.use_own_file(call) {
            return Some(action);
        }
        let (tid, number) = (call.tid, call.number);
        (self.now, self.tickets) = (self.now + CALL_NS, self.tickets + 1);
        let bytes = files::written(call, 0, RECORDED_BYTES_MAX).unwrap_or_default();
        let has_file = !bytes.is_empty() || files::has_file(number);
        let file = has_file.then_some(call.arguments[0] as i32);
        // The free threads of the guest close files at any time, so the numbers of its new ones may differ.
        let recorded_file = file.filter(|_| self.threads[&tid].pid != self.guest).unwrap_or(0);
        let mut record = std::mem::take(&mut self.record);
        record.add(&[tid as u64, number as u64, self.now, recorded_file as u64], &bytes, || {
            let file = file.map_or(String::new(), |fd| format!(" fd {fd}"));
            format!("{}: {}{file}", self.place(tid), filter::name(number))
        });
        self.record = record;
        self.count_busy(tid);
        let thread = self.thread_mut(tid);
        thread.calls += 1;
        if !thread.is_ready() {
            return Some(Action::Stall(thread.due));
        }
        let group = thread.group;
        self.stalls.draw(group, self.now).map(|time| Action::Stall(self.now + time))
    }

    fn handle(&mut self, call: &mut Call) -> Action {
        match call.number {
            SYS_futex => self.futex(call),
            SYS_read | SYS_readv | SYS_recvfrom | SYS_recvmsg | SYS_recvmmsg | SYS_accept
            | SYS_accept4 => self.receive(call),
            SYS_write | SYS_writev | SYS_sendto | SYS_sendmsg | SYS_sendmmsg => self.send(call),
            SYS_sendfile | SYS_splice => self.splice(call),
            SYS_fsync | SYS_fdatasync | SYS_msync | SYS_sync => self.sync(call),
            SYS_epoll_wait | SYS_epoll_pwait | SYS_epoll_pwait2 => self.epoll(call),
            SYS_poll | SYS_ppoll => self.poll(call),
            SYS_select | SYS_pselect6 => self.select(call),
            SYS_connect => self.connect(call),
            SYS_bind => self.bind(call),
            SYS_setsockopt => sockets::set_option(call),
            SYS_flock | SYS_fcntl | SYS_semop | SYS_semtimedop => self.lock(call),
            SYS_nanosleep | SYS_clock_nanosleep => self.sleep(call),
            SYS_sched_yield => self.yield_now(call),
            SYS_alarm | SYS_setitimer | SYS_getitimer => self.alarm(call),
            SYS_timer_create | SYS_timerfd_create | SYS_eventfd2 => self.create_timer(call),
            SYS_timer_settime | SYS_timer_gettime | SYS_timer_getoverrun | SYS_timer_delete
            | SYS_timerfd_settime | SYS_timerfd_gettime => self.use_timer(call),
            SYS_kill
            | SYS_tkill
            | SYS_tgkill
            | SYS_rt_sigqueueinfo
            | SYS_rt_tgsigqueueinfo
            | SYS_pidfd_send_signal => self.send_signal(call),
            SYS_pause | SYS_rt_sigsuspend | SYS_rt_sigtimedwait => self.await_signal(call),
            SYS_signalfd | SYS_signalfd4 => self.open_signalfd(call),
            SYS_restart_syscall => fail(EINTR),
            SYS_wait4 | SYS_waitid => self.await_child(call),
            SYS_exit | SYS_exit_group => self.exit(call),
            SYS_prctl => self.control(call),
            _ => self.machine(call),
        }
    }

    /// Gives a call its deadline, if it has none yet. Returns whether that has passed.
    fn has_expired(&self, call: &mut Call, deadline: impl FnOnce(&Call) -> Deadline) -> bool {
        let deadline = call.deadline.unwrap_or_else(|| deadline(call));
        call.deadline = Some(deadline);
        self.clock_of(call.tid).left(self.now, deadline) == 0
    }

    /// As [`World::has_expired`], for a call that waits for a duration.
    fn has_timed_out(&self, call: &mut Call, duration: impl FnOnce(&Call) -> u64) -> bool {
        self.has_expired(call, |call| self.clock_of(call.tid).after(self.now, duration(call)))
    }

    /// Lets the kernel execute another form of a call, which cannot wait. Returns its result, or `None` if the
    /// thread is lost. Then call [`finish`] or [`World::retry`].
    fn attempt(
        &mut self,
        call: &Call,
        number: i64,
        [rdi, rsi, rdx, r10, r8, r9]: [u64; 6],
    ) -> Option<i64> {
        let orig_rax = number as u64;
        sys::set_registers(
            call.tid,
            &Registers { orig_rax, rdi, rsi, rdx, r10, r8, r9, ..call.registers },
        );
        (self.resume(call.tid, true) == Stop::Return).then(|| sys::registers(call.tid).rax as i64)
    }

    /// After an attempt, puts the thread back to the start of its call, and then does `action`.
    fn retry(&mut self, call: &Call, action: Action) -> Action {
        let Registers { rip, rsp, orig_rax, .. } = call.registers;
        sys::set_registers(call.tid, &Registers { rip: rip - 2, rax: orig_rax, ..call.registers });
        if self.resume(call.tid, false) != Stop::Call {
            return Action::Done;
        }
        // Otherwise it is in the handler of a signal, and repeats the call afterwards.
        let is_same = |it: &mut Call| (it.registers.rip, it.registers.rsp) == (rip, rsp);
        self.thread_mut(call.tid).call.take_if(is_same).map_or(Action::Done, |_| action)
    }
}

/// Ends a call with the result of its attempt.
fn finish(call: &Call, result: Option<i64>) -> Action {
    if let Some(result) = result {
        sys::set_registers(call.tid, &Registers { rax: result as u64, ..call.registers });
    }
    Action::Done
}
