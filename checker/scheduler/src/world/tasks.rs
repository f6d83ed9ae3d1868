//! What the scheduler knows of each thread and process.

use rustix::event::PollFlags;

use super::descriptors::{Descriptors, Stream};
use super::instructions::SignalAction;
use super::{Call, Change, FutexWait};
use crate::clock::NEVER;
use crate::sys::Tid;

/// Why a thread does not run. The states from `Asleep` to `Child` end at a signal or at `Thread::due`, too;
/// the call is then handled again.
pub(crate) enum State {
    Ready,
    Asleep,
    Futex(FutexWait),
    /// It waits for one of these copies of its files.
    Files(Vec<(Stream, PollFlags)>),
    /// It waits for the events of Linux AIO.
    Completions,
    /// It waits for a change of a child process.
    Child,
    /// It continues only at `Thread::due`.
    Stalled,
    /// It waits until this child loads a program or ends.
    Vfork(Tid),
    /// It is new, and its first stop has not been reported yet.
    Starting,
    /// It waits inside the kernel, in a call that the scheduler does not know.
    Outside,
    /// See [`free_next_thread`](crate::guest::free_next_thread).
    Free,
    /// It was the first thread of its process, and has ended before the others.
    Zombie,
}

pub(crate) struct Thread {
    pub pid: Tid,
    /// Its id in each of its namespaces, from the outermost.
    pub ids: Vec<Tid>,
    pub group: u16,
    pub group_of_children: u16,
    pub frees_next: bool,
    pub state: State,
    /// The true time at which its state ends.
    pub due: u64,
    /// The call at which it has stopped.
    pub call: Option<Call>,
    /// The number of [steps](super::World::steps) at the moment when one of its files was seen to be ready.
    pub seen_ready: Option<u64>,
    /// Whether a signal may be pending for it.
    pub is_signalled: bool,
    /// See [`mark_log_copier`](crate::guest::mark_log_copier).
    pub copies_log: bool,
    /// Number of its recorded calls.
    pub calls: u64,
    /// How often in a row it has yielded, and how often it was preempted.
    pub yields: u32,
    pub preemptions: u32,
}

pub(crate) struct Process {
    pub parent: Tid,
    /// Process 1 of each of its namespaces below that of the scheduler, from the outermost.
    pub inits: Vec<Tid>,
    pub is_paused: bool,
    /// Its latest stop or continuation, until its parent has waited for that.
    pub unreported: Option<Change>,
    pub has_signalfd: bool,
    /// If it owns a file, and so may get SIGIO: the signals that were last seen to be pending.
    pub file_signals: Option<u64>,
    /// Its action for SIGSEGV, unless that is the default.
    pub segv_action: Option<SignalAction>,
    /// Whether it has the filter for programs, which it cannot lose.
    pub has_program_filter: bool,
    /// Whether it has called `mount`.
    pub has_mounted: bool,
    pub descriptors: Descriptors,
}

impl Thread {
    pub(crate) fn new(pid: Tid, ids: Vec<Tid>, group: u16, state: State) -> Thread {
        Thread {
            pid,
            ids,
            group,
            group_of_children: group,
            frees_next: false,
            state,
            due: NEVER,
            call: None,
            seen_ready: None,
            is_signalled: false,
            calls: 0,
            copies_log: false,
            yields: 0,
            preemptions: 0,
        }
    }

    pub(crate) fn wake(&mut self) {
        (self.state, self.due) = (State::Ready, NEVER);
    }

    pub(crate) fn stall(&mut self, until: u64) {
        (self.state, self.due) = (State::Stalled, until);
    }

    pub(crate) fn is_ready(&self) -> bool {
        matches!(self.state, State::Ready)
    }

    /// Whether it waits in a call that a signal can end.
    pub(crate) fn waits(&self) -> bool {
        matches!(
            self.state,
            State::Asleep | State::Futex(_) | State::Files(_) | State::Completions | State::Child
        )
    }

    /// Whether it is in a stop of ptrace.
    pub(crate) fn is_stopped(&self) -> bool {
        !matches!(self.state, State::Starting | State::Outside | State::Free | State::Zombie)
    }
}

impl Process {
    pub(crate) fn new(pid: Tid, parent: Tid, inits: Vec<Tid>) -> rustix::io::Result<Process> {
        let descriptors = Descriptors::of(pid)?;
        Ok(Process {
            parent,
            inits,
            is_paused: false,
            unreported: None,
            has_signalfd: false,
            has_mounted: false,
            file_signals: None,
            segv_action: None,
            has_program_filter: false,
            descriptors,
        })
    }
}
