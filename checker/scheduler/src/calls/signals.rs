//! Signals, and the ends of processes.
//!
//! The kernel queues and delivers signals. The scheduler only wakes their receivers. A call that a signal
//! interrupts goes to the kernel, which ends or restarts it at once.

#![expect(non_upper_case_globals, reason = "the names of libc")]

use std::fs;

use libc::*;
use rustix::process::{Pid, getpgid};

use super::{Action, Call, fail, finish};
use crate::procfs::Status;
use crate::sys::Tid;
use crate::vdso::NO_TIME;
use crate::world::{State, World};

/// The signals that have no effect unless they have a handler.
const HARMLESS: u64 =
    1 << (SIGCHLD - 1) | 1 << (SIGCONT - 1) | 1 << (SIGURG - 1) | 1 << (SIGWINCH - 1);

impl World {
    /// Notes that a signal may be pending for a process, or for one of its threads.
    pub fn signalled(&mut self, pid: Tid, only: Option<Tid>) {
        let threads = self
            .threads
            .iter_mut()
            .filter(|(tid, it)| it.pid == pid && only.is_none_or(|only| only == **tid));
        for (_, thread) in threads {
            thread.is_signalled = true;
            if thread.waits() {
                thread.wake();
            }
        }
    }

    /// The status of a thread with its pending signals; `None` if it has none.
    fn pending(&mut self, tid: Tid) -> Option<(Status, u64)> {
        let thread = self.thread_mut(tid);
        let status = thread.is_signalled.then(|| Status::of(tid))?;
        let pending = status.signals("SigPnd") | status.signals("ShdPnd");
        thread.is_signalled = pending != 0;
        thread.is_signalled.then_some((status, pending))
    }

    /// Whether a signal ends a wait of this thread. `mask`: its blocked signals, if the call replaces them.
    pub(super) fn is_interrupted(&mut self, tid: Tid, mask: Option<u64>) -> bool {
        self.pending(tid).is_some_and(|(status, pending)| {
            let ignored = status.signals("SigIgn") | HARMLESS & !status.signals("SigCgt");
            pending & !mask.unwrap_or(status.signals("SigBlk")) & !ignored != 0
        })
    }

    pub(super) fn has_blocked_signal(&mut self, tid: Tid) -> bool {
        self.pending(tid).is_some_and(|(status, pending)| pending & status.signals("SigBlk") != 0)
    }

    /// The thread that the caller knows by this id.
    pub(super) fn named(&self, call: &Call, id: Tid) -> Option<Tid> {
        let inits = &self.process_of(call.tid).inits;
        let mut threads =
            self.threads.iter().filter(|(_, it)| it.ids.get(inits.len()) == Some(&id));
        threads
            .find(|(_, it)| self.processes[&it.pid].inits.starts_with(inits))
            .map(|(tid, _)| *tid)
    }

    /// The processes that `kill` reaches with this first argument.
    fn receivers(&self, call: &Call, id: Tid) -> Vec<Tid> {
        if id > 0 {
            return self.named(call, id).map(|tid| self.threads[&tid].pid).into_iter().collect();
        }
        let (own, inits) = (self.threads[&call.tid].pid, &self.process_of(call.tid).inits);
        let group = |pid: Tid| getpgid(Pid::from_raw(pid)).ok();
        let is_reached = |pid: &Tid| match id {
            0 => group(*pid) == group(own),
            -1 => *pid != own,
            _ => {
                Status::of(*pid).field("NSpgid").split_whitespace().nth(inits.len())
                    == Some(&(-id).to_string())
            }
        };
        let visible = self.processes.iter().filter(|(_, it)| it.inits.starts_with(inits));
        visible.map(|(pid, _)| *pid).filter(is_reached).collect()
    }

    pub(super) fn send_signal(&mut self, call: &Call) -> Action {
        let [first, second, third, ..] = call.arguments.map(|argument| argument as i32);
        let (thread, signal) = match call.number {
            SYS_tkill => (self.named(call, first), second),
            SYS_tgkill | SYS_rt_tgsigqueueinfo => (self.named(call, second), third),
            _ => (None, second),
        };
        let mut receivers = match call.number {
            SYS_kill | SYS_rt_sigqueueinfo => self.receivers(call, first),
            SYS_pidfd_send_signal => {
                let info = fs::read_to_string(format!("/proc/{}/fdinfo/{first}", call.tid))
                    .unwrap_or_default();
                let pid =
                    info.lines().find_map(|line| line.strip_prefix("Pid:")?.trim().parse().ok());
                pid.filter(|pid| self.processes.contains_key(pid)).into_iter().collect()
            }
            _ => thread.map(|tid| self.threads[&tid].pid).into_iter().collect(),
        };
        let (own, init) =
            (self.threads[&call.tid].pid, self.process_of(call.tid).inits.last().copied());
        if matches!(signal, SIGKILL | SIGSTOP) {
            // These cannot reach process 1 from inside its namespace.
            receivers.retain(|pid| Some(*pid) != init);
        }
        match signal {
            _ if signal == 0 || receivers.is_empty() => return Action::Pass,
            SIGSTOP | SIGCONT => {
                receivers.iter().for_each(|pid| self.set_paused(*pid, signal == SIGSTOP))
            }
            SIGKILL => {
                receivers.iter().for_each(|pid| self.kill(*pid));
                self.await_dying();
            }
            _ => {
                let result = self.attempt(call, call.number, call.arguments);
                receivers.iter().for_each(|pid| self.signalled(*pid, thread));
                // As in Linux, the first thread of a process has the first chance to take the signal.
                self.next =
                    receivers.first().copied().filter(|pid| thread.is_none() && *pid != own);
                return finish(call, result);
            }
        }
        call.skip(0);
        Action::Done
    }

    pub(super) fn await_signal(&mut self, call: &mut Call) -> Action {
        let [set, info, time, size, ..] = call.arguments;
        let mask = (call.number == SYS_rt_sigsuspend).then(|| call.words::<1>(set)[0]);
        if self.is_interrupted(call.tid, mask) {
            return Action::Pass;
        }
        if call.number != SYS_rt_sigtimedwait {
            return Action::Wait(State::Asleep);
        }
        if self.pending(call.tid).is_some_and(|(_, pending)| pending & call.words::<1>(set)[0] != 0)
        {
            let result = self.attempt(call, call.number, [set, info, NO_TIME, size, 0, 0]);
            return finish(call, result);
        }
        if self.has_timed_out(call, |call| call.duration(time, 1)) {
            fail(EAGAIN)
        } else {
            Action::Wait(State::Asleep)
        }
    }

    pub(super) fn open_signalfd(&mut self, call: &Call) -> Action {
        let pid = self.threads[&call.tid].pid;
        self.processes.entry(pid).and_modify(|process| process.has_signalfd = true);
        Action::Pass
    }

    pub(super) fn await_child(&mut self, call: &mut Call) -> Action {
        let (mut arguments, at) = (call.arguments, if call.number == SYS_wait4 { 2 } else { 3 });
        let is_patient = arguments[at] as i32 & WNOHANG == 0;
        let is_interrupted = is_patient && self.is_interrupted(call.tid, None);
        arguments[at] |= if is_interrupted { 0 } else { WNOHANG as u64 };
        let usage = arguments[at + 1];
        if !is_patient && usage == 0 {
            return Action::Pass;
        }
        let result = self.attempt(call, call.number, arguments);
        // `waitid` returns 0 in any case, and reports the child in a `siginfo_t`.
        let has_child =
            || call.number == SYS_waitid && call.words::<3>(arguments[2])[2] as u32 != 0;
        if is_patient && result == Some(0) && !has_child() {
            return self.retry(call, Action::Wait(State::Child));
        }
        call.put(usage, &[0; 18]);
        finish(call, result)
    }

    pub(super) fn exit(&mut self, call: &Call) -> Action {
        let pid = self.threads[&call.tid].pid;
        let is_alone = self.threads.values().filter(|thread| thread.pid == pid).count() == 1;
        if call.number == SYS_exit_group || is_alone {
            self.kill_namespace(pid);
            // Copies of its files would keep them open.
            self.threads
                .values_mut()
                .filter(|it| it.pid == pid && it.waits())
                .for_each(|it| it.wake());
            self.resume_to_end(call.tid);
            return Action::Done;
        } else if call.tid == pid {
            self.end_first_thread(pid);
            return Action::Done;
        }
        Action::Pass
    }
}
