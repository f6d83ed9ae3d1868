//! Pairs each completion with its invocation, for every type of history. A process has at most one open
//! operation.

use hashbrown::HashMap;

use super::clients::Clients;
use super::{Events, Rank};

/// The open operation of each process. `T`: what the type of the history keeps of an invocation.
pub(super) struct Processes<T>(HashMap<u64, State<T>>);

enum State<T> {
    Idle,
    /// It waits for the completion of the operation that it invoked at this rank.
    Busy(Rank, T),
    /// Its last operation completed as indeterminate, at this rank.
    Retired(Rank),
}

/// An event of a process, with what its errors need.
#[derive(Clone, Copy)]
pub(super) struct At<'a> {
    pub process: u64,
    pub rank: Rank,
    pub clients: &'a Clients,
}

impl<T> Default for Processes<T> {
    fn default() -> Processes<T> {
        Processes(HashMap::new())
    }
}

impl<T> Processes<T> {
    /// Whether no process has invoked anything.
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Opens an operation. Fails if the process has an open one, or has retired.
    #[inline(always)]
    pub(super) fn invoke(&mut self, at: At<'_>, invoked: T, events: &Events) -> Result<(), String> {
        let state = self.0.entry(at.process).or_insert(State::Idle);
        let why = match *state {
            State::Idle => {
                *state = State::Busy(at.rank, invoked);
                return Ok(());
            }
            State::Busy(before, _) => {
                format!(
                    "invokes an operation before that of line {} has completed",
                    events.line_of(before)
                )
            }
            State::Retired(before) => format!(
                "continues after its operation completed as indeterminate in line {}; use a new process",
                events.line_of(before)
            ),
        };
        Err(at.error(&why))
    }

    /// Closes the open operation. Fails if there is none, or if `is_same_function` denies that the
    /// completion belongs to it.
    #[inline(always)]
    pub(super) fn complete(
        &mut self,
        at: At<'_>,
        (function, events): (&str, &Events),
        is_same_function: impl FnOnce(&T) -> Result<bool, String>,
    ) -> Result<T, String> {
        let state = self.0.get_mut(&at.process).map(|it| std::mem::replace(it, State::Idle));
        let Some(State::Busy(rank, invoked)) = state else {
            return Err(at.error("completes an operation without invocation"));
        };
        if !is_same_function(&invoked)? {
            let line = events.line_of(rank);
            return Err(
                at.error(&format!("completes {function:?}, but invoked another f in line {line}"))
            );
        }
        Ok(invoked)
    }

    /// Refuses further invocations of a process.
    pub(super) fn retire(&mut self, at: At<'_>) {
        self.0.insert(at.process, State::Retired(at.rank));
    }

    /// Removes the operations that have no completion, with their processes.
    pub(super) fn take_open(&mut self) -> impl Iterator<Item = (u64, T)> + use<T> {
        std::mem::take(&mut self.0).into_iter().filter_map(|(process, state)| match state {
            State::Busy(_, invoked) => Some((process, invoked)),
            _ => None,
        })
    }
}

impl At<'_> {
    #[cold]
    fn error(self, why: &str) -> String {
        format!("process {} {why}", self.clients.who(self.process))
    }
}
