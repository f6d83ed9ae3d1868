//! What the scheduler knows of each thread and process.

use rustix::event::PollFlags;

use super::descriptors::{Descriptors, Stream};
use crate::calls::Call;
use crate::clock::NEVER;
use crate::sys::Tid;

/// Why a thread does not run. The states from `Asleep` to `Child` end at a signal or at `Thread::due`, too;
/// the call is then handled again.
pub enum State {
    Ready,
    Asleep,
    Futex {
        address: u64,
        expected: u32,
        is_shared: bool,
        bits: u32,
        ticket: u64,
    },
    /// It waits for one of these copies of its files.
    Files(Vec<(Stream, PollFlags)>),
    /// It waits for the end of a process.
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

pub struct Thread {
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
    /// Numbers of its calls: in all, and since it last waited.
    pub calls: u64,
    pub busy_calls: u32,
    /// How often in a row it has yielded, and how often it was preempted.
    pub yields: u32,
    pub preemptions: u32,
}

pub struct Process {
    pub parent: Tid,
    /// Process 1 of each of its namespaces below that of the scheduler, from the outermost.
    pub inits: Vec<Tid>,
    pub is_paused: bool,
    pub has_signalfd: bool,
    pub descriptors: Descriptors,
}

impl Thread {
    pub fn new(pid: Tid, ids: Vec<Tid>, group: u16, state: State) -> Thread {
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
            busy_calls: 0,
            yields: 0,
            preemptions: 0,
        }
    }

    pub fn wake(&mut self) {
        (self.state, self.due) = (State::Ready, NEVER);
    }

    pub fn stall(&mut self, until: u64) {
        (self.state, self.due) = (State::Stalled, until);
    }

    pub fn is_ready(&self) -> bool {
        matches!(self.state, State::Ready)
    }

    /// Whether it waits in a call that a signal can end.
    pub fn waits(&self) -> bool {
        matches!(self.state, State::Asleep | State::Futex { .. } | State::Files(_) | State::Child)
    }

    /// Whether it is in a stop of ptrace.
    pub fn is_stopped(&self) -> bool {
        !matches!(self.state, State::Starting | State::Outside | State::Free | State::Zombie)
    }
}

impl Process {
    pub fn new(pid: Tid, parent: Tid, inits: Vec<Tid>) -> rustix::io::Result<Process> {
        let descriptors = Descriptors::of(pid)?;
        Ok(Process { parent, inits, is_paused: false, has_signalfd: false, descriptors })
    }
}
