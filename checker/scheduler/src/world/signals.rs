//! What the scheduler knows about signals. The kernel queues and delivers them; the scheduler only
//! wakes their receivers, and stops and continues processes itself.

use libc::{SIGCHLD, SIGCONT, SIGURG, SIGWINCH};

use super::{State, World};
use crate::procfs::Status;
use crate::sys::Tid;

/// The signals that have no effect unless they have a handler.
const HARMLESS: u64 = bit(SIGCHLD) | bit(SIGCONT) | bit(SIGURG) | bit(SIGWINCH);

/// A change of a process that its parent can wait for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Change {
    Stopped,
    Continued,
}

/// The bit of a signal in a set.
pub(super) const fn bit(signal: i32) -> u64 {
    1 << (signal - 1)
}

impl World {
    /// Notes that a signal may be pending for a process, or for one of its threads.
    pub(crate) fn signalled(&mut self, pid: Tid, only: Option<Tid>) {
        for (tid, thread) in &mut self.threads {
            if thread.pid == pid && only.is_none_or(|only| only == *tid) {
                thread.is_signalled = true;
                if thread.waits() {
                    thread.wake();
                }
            }
        }
    }

    /// The status of a thread with its pending signals; `None` if it has none.
    pub(crate) fn pending_signals(&mut self, tid: Tid) -> Option<(Status, u64)> {
        let thread = self.thread_mut(tid);
        let status = thread.is_signalled.then(|| Status::of(tid))?;
        let pending = status.signals("SigPnd") | status.signals("ShdPnd");
        thread.is_signalled = pending != 0;
        thread.is_signalled.then_some((status, pending))
    }

    /// Whether a signal ends a wait of this thread. `mask`: its blocked signals, if the call replaces them.
    pub(crate) fn is_interrupted(&mut self, tid: Tid, mask: Option<u64>) -> bool {
        self.pending_signals(tid).is_some_and(|(status, pending)| {
            let ignored = status.signals("SigIgn") | HARMLESS & !status.signals("SigCgt");
            pending & !mask.unwrap_or(status.signals("SigBlk")) & !ignored != 0
        })
    }

    /// Whether a signalfd of this thread may be ready. Only the thread itself can see that.
    pub(crate) fn may_have_ready_signalfd(&mut self, tid: Tid) -> bool {
        self.process_of(tid).has_signalfd
            && self
                .pending_signals(tid)
                .is_some_and(|(status, pending)| pending & status.signals("SigBlk") != 0)
    }

    /// Wakes the owners of files for the signals that the kernel has sent them, such as SIGIO. Returns
    /// whether there was a new one.
    pub(super) fn collect_file_signals(&mut self) -> bool {
        let mut receivers = Vec::new();
        for (pid, process) in &mut self.processes {
            let Some(seen) = &mut process.file_signals else { continue };
            let status = Status::of(*pid);
            let pending = status.signals("SigPnd") | status.signals("ShdPnd");
            if pending & !*seen != 0 {
                receivers.push(*pid);
            }
            *seen = pending;
        }
        for pid in &receivers {
            self.signalled(*pid, None);
        }
        !receivers.is_empty()
    }

    /// Stops or continues a process, as SIGSTOP and SIGCONT would.
    pub(crate) fn set_paused(&mut self, pid: Tid, is_paused: bool) {
        let Some(process) = self.processes.get_mut(&pid) else { return };
        if process.is_paused == is_paused {
            return;
        }
        process.is_paused = is_paused;
        process.unreported = Some(if is_paused { Change::Stopped } else { Change::Continued });
        for thread in self.threads.values_mut() {
            if thread.pid == process.parent && matches!(thread.state, State::Child) {
                thread.wake();
            }
        }
    }

    /// The thread that `caller` knows by this id.
    pub(crate) fn thread_with_id(&self, caller: Tid, id: Tid) -> Option<Tid> {
        let inits = &self.process_of(caller).inits;
        let found = self.threads.iter().find(|(_, thread)| {
            thread.ids.get(inits.len()) == Some(&id)
                && self.processes[&thread.pid].inits.starts_with(inits)
        });
        found.map(|(tid, _)| *tid)
    }
}
